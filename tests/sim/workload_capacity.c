#include "tests/sim/workload_capacity.h"

#include <inttypes.h>
#include <string.h>

#include "server/api/state/tables.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/manager/features/capacity/capacity_scaler.h"
#include "server/system/program.h"
#include "tests/sim/api_client.h"
#include "tests/sim/idmap.h"
#include "tests/sim/sim_controllers.h"
#include "tests/sim/world.h"

enum {
    MACHINES = 10,
    FIRST_MACHINE = PLAN_WORKERS + 1, /* Its worker's number. */
    DEMAND_MAX = 3,
    TICK_US = SIM_S,
    DEMAND_US = 150 * SIM_S, /* Average time between two changes of the desired count. */
    BOOT_MAX_US = 15 * SIM_S,
    COMMAND_US = 2 * SIM_S, /* On average. */
    FAILS_PPM = 200000,
};

struct machine {
    struct sim_worker *worker; /* NULL until it is first started. */
    bool is_on;
    uint64_t boot_us; /* When its agent starts; 0 if it is not booting. */
};

struct pool {
    struct workload workload;
    struct api_client client;
    struct manager_options options;
    struct sim_plan plan; /* For the machines: the world's, with tasks that never fail. */
    struct machine machines[MACHINES];
    size_t next;         /* Machines are started in turn. */
    uint64_t demand_us;  /* When the desired count changes next. */
    struct idmap states; /* By worker seq: the enum fact_kind that was last reported. */
};

static const struct api_step setup[] = {
    {.action = "CreateCapacityProvider",
     "'name':'machines','autoScalingGroupProvider':{'autoScalingGroupArn':'machines',"
     "'managedScaling':{'status':'ENABLED','instanceWarmupPeriod':0}}"},
    {.action = "CreateCluster",
     "'clusterName':'" POOL_CLUSTER "','capacityProviders':['machines']"},
    {.action = "RegisterTaskDefinition",
     "'family':'large','containerDefinitions':[{'name':'c','image':'c','cpu':4000,'memory':64}]"},
    {.action = "CreateService",
     "'cluster':'" POOL_CLUSTER "','serviceName':'large','taskDefinition':'large','desiredCount':0,"
     "'capacityProviderStrategy':[{'capacityProvider':'machines','weight':1}]"},
};

static void report(struct pool *pool, enum fact_kind kind, uint64_t machine, uint64_t count)
{
    world_report_fact(pool->workload.world, &(struct fact){.kind = kind, .pool = {machine, count}});
}

/* ---- machines */

static uint64_t count_on(const struct pool *pool)
{
    uint64_t count = 0;

    for (size_t i = 0; i < MACHINES; i++)
        count += pool->machines[i].is_on;
    return count;
}

static uint64_t machine_named(const char *name)
{
    uint64_t index = strtoull(name + 1, NULL, 10) - FIRST_MACHINE;

    must(index < MACHINES);
    return index;
}

static void ignore_fact(void *context, const struct fact *fact)
{
    (void)context, (void)fact;
}

static void boot(struct pool *pool, uint32_t index)
{
    struct machine *machine = &pool->machines[index];
    struct sim_worker_config config = world_worker_config(pool->workload.world, index);

    config.plan = &pool->plan;
    config.number = FIRST_MACHINE + index;
    config.cluster = POOL_CLUSTER;
    config.pool = "machines";
    config.report = ignore_fact;
    if (!machine->worker)
        machine->worker = sim_worker_new(&config);
    machine->boot_us = 0;
    sim_worker_name_managers(machine->worker);
    sim_worker_start(machine->worker);
}

static void grow(struct pool *pool, uint64_t total)
{
    while (count_on(pool) < total && count_on(pool) < MACHINES) {
        const size_t index = pool->next++ % MACHINES;
        struct machine *machine = &pool->machines[index];

        if (machine->is_on)
            continue;
        machine->is_on = true;
        machine->boot_us =
            pool->workload.world->sim.now_us + sim_between(&pool->workload.rng, 1, BOOT_MAX_US);
        report(pool, FACT_POWERED_ON, index, count_on(pool));
    }
}

static void power_off(struct pool *pool, uint64_t index)
{
    struct machine *machine = &pool->machines[index];

    machine->is_on = false;
    machine->boot_us = 0;
    sim_worker_power_off(machine->worker);
    report(pool, FACT_POWERED_OFF, index, count_on(pool));
}

/* The command is `sh -c SCRIPT sh ACTION CLUSTER POOL ARGUMENT`. It may be killed before or after
 * it has had its effect. */
static bool run_program(struct workload *workload, const struct program *program,
                        struct buffer *output)
{
    struct pool *pool = (struct pool *)workload;
    const char *action = program->argv[4], *argument = program->argv[7];

    (void)output;
    if (!sim_program_takes(program, sim_around(&workload->rng, COMMAND_US)) ||
        workload_injects(workload, FAILS_PPM))
        return false;
    if (strcmp(action, "grow") == 0)
        grow(pool, strtoull(argument, NULL, 10));
    else
        power_off(pool, machine_named(argument));
    return sim_program_takes(program, COMMAND_US / 4);
}

/* ---- facts from applied commands */

static enum fact_kind state_of(const State__Worker *worker)
{
    if (worker->status == STATE__WORKER_STATUS__WORKER_INACTIVE)
        return FACT_DEREGISTERED;
    return worker->scaled_in ? FACT_SCALED_IN : FACT_IN_SERVICE;
}

static int report_worker(void *context, struct txn *txn, uint64_t seq)
{
    struct pool *pool = context;
    enum fact_kind *state = idmap_find_or_add(&pool->states, id_of_number(seq));
    scope(worker_record_free) State__Worker *worker = NULL;
    scope(worker_usage_record_free) State__WorkerUsage *usage = NULL;

    must_do(table_worker(txn, seq, &worker) == 0);
    if (!*worker->capacity_provider || state_of(worker) == *state)
        return 0;
    must_do(table_worker_usage(txn, seq, &usage) == 0);
    *state = state_of(worker);
    report(pool, *state, machine_named(worker->name), usage->running_tasks + usage->pending_tasks);
    return 0;
}

static void applied(struct workload *workload, const Command__Command *command, struct txn *txn)
{
    struct pool *pool = (struct pool *)workload;
    const Ecs__UpdateServiceRequest *update;

    switch (command->body_case) {
    case COMMAND__COMMAND__BODY_UPDATE_SERVICE:
        update = command->update_service->request;
        if (update->cluster && strcmp(update->cluster, POOL_CLUSTER) == 0)
            report(pool, FACT_DEMAND, 0, (uint64_t)update->desired_count);
        break;
    case COMMAND__COMMAND__BODY_REGISTER_WORKER:
    case COMMAND__COMMAND__BODY_UPDATE_CONTAINER_INSTANCES_STATE:
    case COMMAND__COMMAND__BODY_DEREGISTER_CONTAINER_INSTANCE:
        must_succeed(table_all_workers(txn, 0, report_worker, pool));
        break;
    default:
        break;
    }
}

/* ---- the workload */

static void change_demand(struct pool *pool)
{
    static const struct api_step update = {.action = "UpdateService",
                                           "'cluster':'" POOL_CLUSTER
                                           "','service':'large','desiredCount':$"};
    struct rng *rng = &pool->workload.rng;
    scope(text_free) char *count = mem_format("%" PRIu64, sim_between(rng, 0, DEMAND_MAX));

    pool->demand_us = pool->workload.world->sim.now_us + sim_around(rng, DEMAND_US);
    api_client_send(&pool->client, &update, count);
}

static uint64_t tick(struct workload *workload)
{
    struct pool *pool = (struct pool *)workload;
    const uint64_t now_us = workload->world->sim.now_us;

    for (uint32_t i = 0; i < MACHINES; i++)
        if (pool->machines[i].boot_us != 0 && pool->machines[i].boot_us <= now_us)
            boot(pool, i);
    if (!workload->world->is_calm && api_client_poll(&pool->client) && now_us >= pool->demand_us)
        change_demand(pool);
    return TICK_US;
}

/* All managers that a machine knows may have been replaced, as for other workers (faults.c). */
static void quiet(struct workload *workload)
{
    struct pool *pool = (struct pool *)workload;

    for (uint32_t i = 0; i < MACHINES; i++) {
        if (!pool->machines[i].is_on || pool->machines[i].boot_us != 0)
            continue;
        sim_worker_end_agent(pool->machines[i].worker);
        boot(pool, i);
    }
}

static void add_controllers(struct workload *workload, struct sim_manager *manager)
{
    struct pool *pool = (struct pool *)workload;

    must(capacity_scaler_interval_ms(&pool->options) == POOL_INTERVAL_MS);
    sim_controllers_add(manager, workload, capacity_scaler_new(&pool->options));
}

static void pool_free(struct workload *workload)
{
    struct pool *pool = (struct pool *)workload;

    for (size_t i = 0; i < MACHINES; i++)
        sim_worker_free(pool->machines[i].worker);
    idmap_fini(&pool->states);
    free(pool);
}

struct workload *workload_capacity_new(struct world *world)
{
    static const struct workload_type type = {.tick = tick,
                                              .applied = applied,
                                              .quiet = quiet,
                                              .add_controllers = add_controllers,
                                              .run_program = run_program,
                                              .free = pool_free};
    struct pool *pool = mem_new(struct pool);

    pool->workload.type = &type;
    pool->options.capacity_command = "simulated";
    pool->options.capacity_in_after_ms = POOL_IN_AFTER_MS;
    pool->plan = world->plan;
    pool->plan.task_fails_ppm = pool->plan.task_unhealthy_ppm = 0;
    pool->plan.task_life_us = 0;
    pool->states.size = sizeof(enum fact_kind);
    api_client_init(&pool->client, world, "capacity", setup, sizeof setup / sizeof *setup);
    return &pool->workload;
}
