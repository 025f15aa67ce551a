/* An instance is two pieces of work. Its creation has one step: a task that serves is healthy. Its
 * deletion has one too: its service has ended. A creation may wait for a worker for ever, so it
 * ends when the instance is deleted. */
#include "tests/sim/workload_databases.h"

#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/services/rds/api/parts.h"
#include "server/services/rds/manager/databases.h"
#include "tests/sim/api_client.h"
#include "tests/sim/sim_controllers.h"
#include "tests/sim/world.h"

#define CREATION "creation of DB instance %u"
#define DELETION "deletion of DB instance %u"

enum {
    TICK_US = 5 * SIM_S,
    CREATE_PPM = 200000, /* Per tick. */
    DELETE_PPM = 30000,
};

enum instance_stage { INSTANCE_ABSENT, INSTANCE_CREATING, INSTANCE_AVAILABLE, INSTANCE_DELETING };

struct database_workload {
    struct workload workload;
    struct api_client client;
    unsigned number; /* Counts the instances. */
    enum instance_stage stage;
    bool has_step; /* The work of this stage has taken its step. */
};

static enum instance_stage stage_of(const Database__Instance *instance)
{
    if (!instance)
        return INSTANCE_ABSENT;
    if (instance->phase > DB_PHASE(SERVE))
        return INSTANCE_DELETING;
    return *instance->transition ? INSTANCE_CREATING : INSTANCE_AVAILABLE;
}

static void report_work(struct database_workload *databases, enum fact_kind kind, uint64_t value)
{
    if (databases->stage == INSTANCE_CREATING)
        workload_report(&databases->workload, kind, value, CREATION, databases->number);
    if (databases->stage == INSTANCE_DELETING)
        workload_report(&databases->workload, kind, value, DELETION, databases->number);
}

static bool has_taken_step(struct txn *txn, const Database__Instance *instance)
{
    scope(db_parts_fini) struct db_parts parts = {0};

    must_succeed(db_parts_read(txn, instance, &parts));
    return instance->phase == DB_PHASE(SERVE)
               ? parts.is_healthy
               : instance->phase == DB_PHASE(REMOVE) && !parts.service;
}

static void applied(struct workload *workload, const Command__Command *command, struct txn *txn)
{
    struct database_workload *databases = (struct database_workload *)workload;
    scope(db_instance_free) Database__Instance *instance = NULL;
    enum instance_stage stage;

    (void)command;
    must_do(db_get(txn, &db_instances, "db", &instance) >= 0);
    stage = stage_of(instance);
    if (stage != databases->stage) {
        report_work(databases, FACT_WORK_DONE, stage == INSTANCE_DELETING ? 0 : 1);
        databases->number += databases->stage == INSTANCE_ABSENT;
        databases->stage = stage;
        databases->has_step = stage == INSTANCE_ABSENT || stage == INSTANCE_AVAILABLE;
        report_work(databases, FACT_WORK_DUE, 0);
    }
    if (instance && !databases->has_step && has_taken_step(txn, instance)) {
        databases->has_step = true;
        report_work(databases, FACT_WORK_STEP, 0);
    }
}

static uint64_t tick(struct workload *workload)
{
    static const struct api_step create = {
        .action = "rds.CreateDBInstance",
        "'DBInstanceIdentifier':'db','Engine':'postgres','DBInstanceClass':'db.t3.micro',"
        "'MasterUsername':'app','MasterUserPassword':'simulated','AllocatedStorage':20,"
        "'BackupRetentionPeriod':0"};
    static const struct api_step delete = {.action = "rds.DeleteDBInstance",
                                           "'DBInstanceIdentifier':'db','SkipFinalSnapshot':true"};
    struct database_workload *databases = (struct database_workload *)workload;

    if (!api_client_poll(&databases->client) || databases->stage == INSTANCE_DELETING)
        return TICK_US;
    if (databases->stage == INSTANCE_ABSENT) {
        if (workload_injects(workload, CREATE_PPM))
            api_client_send(&databases->client, &create, "");
    } else if (workload->world->is_quiet || workload_injects(workload, DELETE_PPM)) {
        api_client_send(&databases->client, &delete, "");
    }
    return TICK_US;
}

static void add_controllers(struct workload *workload, struct sim_manager *manager)
{
    sim_controllers_add(manager, workload, databases_new());
}

struct workload *workload_databases_new(struct world *world)
{
    static const struct workload_type type = {
        .tick = tick, .applied = applied, .add_controllers = add_controllers};
    struct database_workload *databases = mem_new(struct database_workload);

    databases->workload.type = &type;
    api_client_init(&databases->client, world, "databases", NULL, 0);
    return &databases->workload;
}
