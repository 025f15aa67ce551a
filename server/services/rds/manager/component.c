#include "server/services/rds/manager/component.h"

#include "server/base/err.h"
#include "server/consensus/core/visibility.h"
#include "server/manager/features/backups/vault_store.h"
#include "server/services/rds/manager/databases.h"
#include "server/services/rds/manager/failovers.h"
#include "server/services/rds/manager/replica_metrics.h"
#include "server/services/rds/manager/vault_gateway.h"
#include "server/services/rds/manager/vault_repair.h"

static char *start_controllers(struct component_start *start)
{
    runner_add(start->runner, databases_new());
    runner_add(start->runner, failovers_new());
    runner_add(start->runner, vault_repair_new(start->options->dir, start->self->id));
    return NULL;
}

static int print_replicas(const struct api_config *config, const void *state, struct buffer *out)
{
    scope(txn_abort) struct txn *txn = NULL;
    int r = read_stale(config->env, &txn);

    (void)state;
    return err_up(r < 0 ? r : db_replica_metrics_print(txn, out));
}

const struct component rds_component = {.start = start_controllers,
                                        .gateway = &vault_gateway,
                                        .handle_query = vault_query_handle,
                                        .print_metrics = print_replicas};
