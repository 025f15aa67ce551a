/* The work is to remove a deleted revision that nothing uses. It has no steps. */
#include "tests/sim/workload_definitions.h"

#include <string.h>

#include "server/api/ecs/tables.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/manager/features/definition_cleanup/unused_definitions.h"
#include "tests/sim/api_client.h"
#include "tests/sim/sim_controllers.h"
#include "tests/sim/world.h"

#define DEFINITION "definition %s"
#define CONTAINERS "'containerDefinitions':[{'name':'c','image':'c','memory':16}]"

enum {
    TICK_US = 5 * SIM_S,
    REQUEST_PPM = 200000, /* Per tick. */
};

struct definition_workload {
    struct workload workload;
    struct api_client client;
    unsigned sent;
};

static const struct api_step setup[] = {
    {.action = "RegisterTaskDefinition", "'family':'used'," CONTAINERS},
    {.action = "CreateService", "'serviceName':'user','taskDefinition':'used:1','desiredCount':0"},
    {.action = "DeregisterTaskDefinition", "'taskDefinition':'used:1'"},
    {.action = "DeleteTaskDefinitions", "'taskDefinitions':['used:1']"},
};

/* Each round has a new family. If one request is lost, the rest of its round is refused. */
static const struct api_step requests[] = {
    {.action = "RegisterTaskDefinition", "'family':'unused$'," CONTAINERS},
    {.action = "DeregisterTaskDefinition", "'taskDefinition':'unused$:1'"},
    {.action = "DeleteTaskDefinitions", "'taskDefinitions':['unused$:1']"},
};

enum { REQUESTS = sizeof requests / sizeof *requests };

/* Return whether the tables have the first revision of this family, as deleted. */
static bool awaits_removal(struct txn *txn, const char *name)
{
    scope(task_definition_record_free) State__TaskDefinition *definition = NULL;
    scope(text_free) char *family = mem_format("%.*s", (int)strcspn(name, ":"), name);

    return table_task_definition(txn, family, 1, &definition) == 0 &&
           definition->delete_requested_ms != 0;
}

/* The families of DB instances are another workload's. */
static void report_removed(struct workload *workload, const Command__RemoveTaskDefinitions *remove,
                           struct txn *txn)
{
    for (size_t i = 0; i < remove->n_task_definitions; i++) {
        const char *name = remove->task_definitions[i];

        if (!text_starts_with(name, "rds-") && !awaits_removal(txn, name))
            workload_report(workload, FACT_WORK_DONE, 0, DEFINITION, name);
    }
}

static void applied(struct workload *workload, const Command__Command *command, struct txn *txn)
{
    const char *name;

    if (command->body_case == COMMAND__COMMAND__BODY_REMOVE_TASK_DEFINITIONS)
        report_removed(workload, command->remove_task_definitions, txn);
    if (command->body_case != COMMAND__COMMAND__BODY_DELETE_TASK_DEFINITIONS)
        return;
    name = command->delete_task_definitions->request->task_definitions[0];
    if (text_starts_with(name, "unused") && awaits_removal(txn, name))
        workload_report(workload, FACT_WORK_DUE, 0, DEFINITION, name);
}

static uint64_t tick(struct workload *workload)
{
    struct definition_workload *definitions = (struct definition_workload *)workload;

    if (api_client_poll(&definitions->client) && workload_injects(workload, REQUEST_PPM)) {
        scope(text_free) char *round = mem_format("%u", definitions->sent / REQUESTS);

        api_client_send(&definitions->client, &requests[definitions->sent++ % REQUESTS], round);
    }
    return TICK_US;
}

static void add_controllers(struct workload *workload, struct sim_manager *manager)
{
    sim_controllers_add(manager, workload, unused_definitions_new());
}

struct workload *workload_definitions_new(struct world *world)
{
    static const struct workload_type type = {
        .tick = tick, .applied = applied, .add_controllers = add_controllers};
    struct definition_workload *definitions = mem_new(struct definition_workload);

    definitions->workload.type = &type;
    api_client_init(&definitions->client, world, "definitions", setup,
                    sizeof setup / sizeof *setup);
    return &definitions->workload;
}
