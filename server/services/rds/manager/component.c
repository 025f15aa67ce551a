#include "server/services/rds/manager/component.h"

#include "server/services/rds/manager/databases.h"
#include "server/services/rds/manager/failovers.h"

static char *start_controllers(struct component_start *start)
{
    runner_add(start->runner, databases_new());
    runner_add(start->runner, failovers_new());
    return NULL;
}

const struct component rds_component = {.start = start_controllers};
