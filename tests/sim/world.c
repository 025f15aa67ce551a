#include "tests/sim/world.h"

#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/limits/ecs.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/system/log.h"
#include "tests/sim/client_other.h"
#include "tests/sim/faults.h"
#include "tests/sim/operate.h"

enum {
    INSPECT_US = 45 * SIM_S,
    INSPECT_QUIET_US = 20 * SIM_S,
    DEPLOY_US = 70 * SIM_S,
    DEPLOYMENTS = 2,
    CONTROLLED_MS = 225000,
    LEADER_ELECTIONS = 12, /* L1: election timeouts allowed after connections have timed out. */
};

static const char *const zone_names[NET_ZONES] = {"a", "b", "c", "d", "e", "f", "g", "h"};

/* ---- facts */

/* Hash the fields of each fact that are the same on every build. */
static void mix(struct world *world, const struct fact *fact)
{
    sim_mix(&world->sim, fact->at_us);
    sim_mix(&world->sim, (uint64_t)fact->kind << 32 | fact->node);
    switch (fact->kind) {
    case FACT_COMMITTED:
        sim_mix(&world->sim, fact->entry.index ^ fact->entry.hash);
        break;
    case FACT_STATE:
        sim_mix(&world->sim, fact->state.hash);
        break;
    case FACT_RETURN:
        sim_mix(&world->sim,
                fact->returned.outcome << 48 ^ fact->returned.value << 32 ^ fact->returned.index);
        break;
    case FACT_START:
    case FACT_END:
    case FACT_MADE:
        sim_mix(&world->sim, fact->run.id.low);
        break;
    default:
        break;
    }
}

static void print_fact(struct world *world, FILE *to, const struct fact *fact)
{
    char *line = fact_print(fact);

    fprintf(to, "%s\n", line);
    free(line);
    (void)world;
}

void world_report_fact(struct world *world, const struct fact *fact)
{
    struct fact timed = *fact;

    timed.at_us = world->sim.now_us;
    world->facts++;
    mix(world, &timed);
    if (world->facts_to)
        print_fact(world, world->facts_to, &timed);
    check_feed(world->check, &timed);
    if (world->balance)
        balance_on_fact(world->balance, &timed);
    if (world->on_fact)
        world->on_fact(world->on_fact_context, &timed);
}

static void report_fact(void *context, const struct fact *fact)
{
    world_report_fact(context, fact);
}

const struct check_finding *world_found(const struct world *world)
{
    return check_found(world->check);
}

/* ---- nodes */

const char *world_zone(const struct world *world, size_t index)
{
    static const char *const of_region[] = {"us-east-1a", "us-east-1b", "us-east-1c"};

    return (world->plan.is_driven ? of_region : zone_names)[index % world->plan.zones];
}

static const char *manager_zone(const struct world *world, size_t index)
{
    return world->plan.placed ? zone_names[world->plan.manager_zones[index]]
                              : world_zone(world, index);
}

static const char *worker_zone(const struct world *world, size_t index)
{
    return world->plan.placed ? zone_names[world->plan.worker_zones[index]]
                              : world_zone(world, index);
}

struct sim_manager *world_manager(const struct world *world, size_t index)
{
    return index < world->manager_count ? world->managers[index] : NULL;
}

struct sim_manager *world_leader(const struct world *world)
{
    struct sim_manager *leader = NULL;
    uint64_t term = 0;

    for (size_t i = 0; i < world->manager_count; i++) {
        struct core_status status;

        if (!sim_manager_status(world->managers[i], &status) || !status.ready ||
            status.term <= term)
            continue;
        leader = world->managers[i];
        term = status.term;
    }
    return leader;
}

static size_t client_count(const struct world *world)
{
    return world->plan.clients + world->plan.queue_clients;
}

static size_t find_host(void *context, const char *name)
{
    const struct world *world = context;
    size_t index = strtoul(name + 1, NULL, 10) - 1;

    must(index < world->manager_count);
    return world->manager_hosts[index];
}

void world_add_fatal_entry(struct world *world, uint32_t number)
{
    if (world->fatal_count == WORLD_FATAL)
        return;
    world->fatal[world->fatal_count].index = 0;
    world->fatal[world->fatal_count++].number = number;
}

static bool is_fatal(void *context, uint32_t number, uint64_t index)
{
    struct world *world = context;
    bool is_new = index > world->applied, ends = false;

    if (is_new)
        world->applied = index;
    for (size_t i = 0; i < world->fatal_count; i++) {
        if (is_new && world->fatal[i].index == 0)
            world->fatal[i].index = index;
        ends = ends || (world->fatal[i].index == index &&
                        (world->fatal[i].number == 0 || world->fatal[i].number == number));
    }
    return ends;
}

static struct sim_manager *add_manager(struct world *world, bool is_first)
{
    size_t index = world->manager_count;
    struct sim_manager_config config = {
        .sim = &world->sim,
        .net = world->net,
        .plan = &world->plan,
        .number = (uint32_t)index + 1,
        .zone = manager_zone(world, index),
        .dir = world->dir,
        .first = world->first,
        .first_count = is_first ? world->plan.managers : 0,
        .check = world->check,
        .report = report_fact,
        .find = find_host,
        .is_fatal = is_fatal,
        .context = world,
        .queues_index = world->plan.queue_clients > 0 ? &world->queues_index : NULL,
        .automation = world->automation,
        .workloads = world->workloads,
    };

    world->managers[index] = sim_manager_new(&config);
    world->manager_hosts[index] = sim_manager_host(world->managers[index]);
    world->manager_count++;
    return world->managers[index];
}

struct sim_manager *world_join(struct world *world, size_t via)
{
    struct sim_manager *manager;

    if (world->manager_count == PLAN_MANAGERS)
        return NULL;
    manager = add_manager(world, false);
    sim_manager_start(manager, world->manager_hosts[via % (world->manager_count - 1)]);
    return manager;
}

bool world_operate(struct world *world, const char *action, size_t target, bool force)
{
    struct sim_manager *leader = world_leader(world);

    if (!leader || target >= world->manager_count)
        return false;
    operate_request(world->operate, action, sim_manager_name(world->managers[target]), force,
                    sim_manager_host(leader));
    return true;
}

/* ---- inspections: checks that are too expensive for every turn */

static bool is_manager(const struct sim_manager *manager)
{
    struct core_status status;

    return sim_manager_status(manager, &status);
}

static void inspect_all_managers(struct world *world)
{
    for (size_t i = 0; i < world->manager_count; i++)
        if (is_manager(world->managers[i]))
            must_succeed(sim_manager_inspect(world->managers[i], INSPECT_ALL));
}

/* Inspect one manager fully, in rotation, and only the hash of the others. */
static void inspect_one_manager(struct world *world)
{
    size_t one = world->inspections++ % world->manager_count;

    for (size_t i = 0; i < world->manager_count; i++)
        if (i != one && is_manager(world->managers[i]))
            must_succeed(sim_manager_report_state(world->managers[i]));
    if (is_manager(world->managers[one]))
        must_succeed(sim_manager_inspect(world->managers[one], INSPECT_ALL));
}

/* Exercise task spreading (L3) in the quiet period: first scale out the services that a zone
 * failure left uneven, then start new deployments. */
static void deployment_due(struct event *event)
{
    struct world *world = list_entry(event, struct world, deployment);

    if (world->plan.clients == 0)
        return;
    if (world->deployments == 0)
        sim_client_grow(world->clients[0]);
    else
        sim_client_deploy(world->clients[0]);
    sim_client_hurry(world->clients[0], world->sim.now_us + DEPLOY_US / 2);
    if (world->deployments++ < DEPLOYMENTS)
        sim_set(&world->sim, &world->deployment, world->sim.now_us + DEPLOY_US);
}

static void inspection_due(struct event *event)
{
    struct world *world = list_entry(event, struct world, inspection);
    struct sim_manager *leader = world->is_quiet ? world_leader(world) : NULL;

    if (!world->is_quiet)
        inspect_one_manager(world);
    else if (leader)
        must_succeed(sim_manager_inspect(leader, INSPECT_ROWS));
    sim_set(&world->sim, event,
            world->sim.now_us + (world->is_quiet ? INSPECT_QUIET_US : INSPECT_US));
}

/* ---- time */

void world_run(struct world *world, uint64_t until_us)
{
    while (!world_found(world) && sim_step(&world->sim, until_us))
        ;
}

void world_calm(struct world *world)
{
    world->is_calm = true;
    for (size_t i = 0; i < client_count(world); i++)
        sim_client_calm(world->clients[i]);
    if (world->automation)
        automation_quiesce(world->automation);
}

static void calm_tasks(struct sim_plan *plan)
{
    plan->task_fails_ppm = plan->task_unhealthy_ppm = 0;
    plan->task_life_us = 0;
}

void world_quiet(struct world *world)
{
    struct net_quality *quality = net_quality(world->net);

    quality->lost_ppm = quality->duplicated_ppm = quality->reordered_ppm = quality->resent_ppm = 0;
    calm_tasks(&world->plan);
    faults_end_all(world->faults);
    workloads_quiet(world->workloads);
    world->is_quiet = true;
    sim_set(&world->sim, &world->deployment, world->sim.now_us + DEPLOY_US);
    world_report_fact(world, &(struct fact){.kind = FACT_QUIET});
    sim_set(&world->sim, &world->inspection, 0);
}

uint64_t world_finish(struct world *world)
{
    if (!world_found(world))
        inspect_all_managers(world);
    check_finish(world->check);
    sim_mix(&world->sim, world->sim.events);
    return world->sim.hash;
}

/* ---- lifecycle */

/* Return the maximum difference between two managers' wall clocks. */
static uint64_t skew_ms(const struct sim_plan *plan)
{
    uint64_t ms = 2 * (plan->noise_us / SIM_S) * plan->drift_ppm / 1000;

    for (size_t i = 0; i < plan->fault_count; i++)
        if (plan->faults[i].kind == FAULT_WALL_JUMP)
            ms += plan->faults[i].amount;
    return ms;
}

/* A skipped command is refused for ten minutes, which is longer than the quiet period. So whoever
 * must repeat it has no bound. */
static bool skips_command(const struct sim_plan *plan)
{
    for (size_t i = 0; i < plan->fault_count; i++)
        if (plan->faults[i].kind == FAULT_FATAL_ENTRY)
            return true;
    return false;
}

/* The bound for L8. A message stays invisible longer by as much as the leader's clock is behind the
 * clock that hid it. */
static uint64_t consumed_ms(const struct sim_plan *plan)
{
    return skips_command(plan) ? 0 : plan->quiet_us / SIM_MS * 3 / 4 + skew_ms(plan);
}

/* The bound for L9. Schedules and cooldowns suffer from clock skew as messages do, and take up to
 * three minutes. */
static uint64_t controlled_ms(const struct sim_plan *plan)
{
    return skips_command(plan) ? 0 : CONTROLLED_MS + skew_ms(plan);
}

static void make_check(struct world *world)
{
    const struct sim_plan *plan = &world->plan;
    uint64_t leader_ms = (uint64_t)plan->election_ms * LEADER_ELECTIONS + NET_DEAD_MS;
    struct check_config config = {
        .leader_ms = leader_ms,
        .desired_ms = plan->quiet_us / SIM_MS * 3 / 4,
        .vanish_ms = plan->quiet_us / SIM_MS * 3 / 4,
        .consumed_ms = consumed_ms(plan),
        .controlled_ms = controlled_ms(plan),
        .hindered_ms = plan->worker_lost_ms * 2 + NET_DEAD_MS + leader_ms,
        .grace_ms = plan->worker_grace_ms,
        .kept_ms = plan->is_driven ? 1 : LIMIT_TASK_KEPT_MS, /* See driver_skip(). */
    };

    /* Retention is measured by the managers' clocks. */
    for (size_t i = 0; i < plan->fault_count; i++)
        if (plan->faults[i].kind == FAULT_WALL_JUMP)
            config.kept_ms -= config.kept_ms > plan->faults[i].amount ? plan->faults[i].amount
                                                                      : config.kept_ms - 1;

    world->check = check_new(&config);
}

struct sim_worker_config world_worker_config(struct world *world, size_t index)
{
    return (struct sim_worker_config){
        .sim = &world->sim,
        .net = world->net,
        .plan = &world->plan,
        .number = (uint32_t)index + 1,
        .zone = worker_zone(world, index),
        .cluster = "default",
        .dir = world->dir,
        .managers = world->manager_hosts,
        .manager_count = &world->manager_count,
        .find = find_host,
        .report = report_fact,
        .context = world,
    };
}

static void add_workers(struct world *world)
{
    for (size_t i = 0; i < world->plan.workers; i++) {
        const struct sim_worker_config config = world_worker_config(world, i);

        world->workers[i] = sim_worker_new(&config);
        sim_worker_start(world->workers[i]);
    }
}

static void add_clients(struct world *world)
{
    world->others = others_new(&world->sim);
    for (size_t i = 0; i < client_count(world); i++) {
        struct sim_client_config config = {
            .sim = &world->sim,
            .net = world->net,
            .plan = &world->plan,
            .number = (uint32_t)i + 1,
            .zone = world_zone(world, i),
            .managers = world->manager_hosts,
            .manager_count = &world->manager_count,
            .others = world->others,
            .uses_queues = i >= world->plan.clients,
            .group = world->group,
            .calls = &world->calls,
            .report = report_fact,
            .context = world,
        };

        world->clients[i] = sim_client_new(&config);
    }
}

static void on_log_event(void *context, enum log_level level, const char *event)
{
    struct world *world = context;

    (void)level;
    sim_trace(&world->sim, "%s %s", world->sim.current_node, event);
}

struct world *world_new(const struct world_config *config)
{
    struct world *world = mem_new(struct world);

    world->plan = *config->plan;
    world->facts_to = config->facts;
    world->on_fact = config->on_fact;
    world->on_fact_context = config->context;
    snprintf(world->dir, sizeof world->dir, "%s",
             config->dir ? config->dir : "/dev/shm/cais-sim-XXXXXX");
    must((config->dir ? mkdir(world->dir, 0700) == 0 : mkdtemp(world->dir) != NULL));
    sim_init(&world->sim, world->plan.seed, config->trace);
    if (config->trace)
        log_divert(on_log_event, world);
    world->net = net_new(&world->sim, &world->plan.net);
    make_check(world);
    if (world->plan.has_controllers)
        world->automation = automation_new(world);
    world->workloads = workloads_new(world);
    for (size_t i = 0; i < world->plan.managers; i++)
        sim_manager_describe((uint32_t)i + 1, manager_zone(world, i), &world->first[i]);
    for (size_t i = 0; i < world->plan.managers; i++)
        add_manager(world, true);
    world->operate = operate_new(&world->sim, world->net, world_zone(world, 0));
    add_workers(world);
    add_clients(world);
    if (world->plan.balanced)
        world->balance = balance_new(world);
    world->faults = faults_new(world);
    for (size_t i = 0; i < world->manager_count; i++)
        sim_manager_start(world->managers[i], 0);
    world->inspection.due = inspection_due;
    world->deployment.due = deployment_due;
    sim_set(&world->sim, &world->inspection, INSPECT_US);
    return world;
}

void world_free(struct world *world)
{
    if (!world)
        return;
    faults_free(world->faults);
    for (size_t i = 0; i < world->manager_count; i++)
        sim_manager_free(world->managers[i]);
    for (size_t i = 0; i < world->plan.workers; i++)
        sim_worker_free(world->workers[i]);
    for (size_t i = 0; i < client_count(world); i++)
        sim_client_free(world->clients[i]);
    others_free(world->others);
    operate_free(world->operate);
    workloads_free(world->workloads);
    automation_free(world->automation);
    balance_free(world->balance);
    net_free(world->net);
    sim_fini(&world->sim);
    log_divert(NULL, NULL);
    check_free(world->check);
    must(rmdir(world->dir) == 0);
    free(world);
}
