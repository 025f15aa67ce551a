/*
 * Compares placement with a naive reference implementation: for each task, filter the workers that
 * can run it, then keep the best ones under each strategy in turn.
 *
 * Histories are random: workers join, change and are lost, tasks start and stop, and placements are
 * applied or refused. Each result must match the reference task by task, so no resource is
 * allocated twice, every constraint holds, and zones differ by at most one where possible. A view
 * rebuilt from the same records must give the same result, whatever the history.
 */
#include "server/base/rng.h"
#include "tests/unit/cases.h"
#include "tests/unit/place_world.h"

enum {
    HISTORIES = 2000,
    LOOPS = 10,
    STEPS = 30,
    WORKERS = 12,
    TASKS = 120,
    ZONES = 3,
    RACKS = 4,
    GROUPS = 3,
    SERVICES = 2,
    PORT = 80,
};

struct task {
    size_t worker;
    size_t owner; /* A service if below SERVICES, otherwise a task group. */
    uint32_t cpu, memory, gpus;
    bool port;
    enum view_phase phase;
};

struct worker {
    struct place_worker row; /* cpu, memory and gpus are totals. */
    bool known, draining;
};

struct task_needs {
    size_t owner;
    uint32_t cpu, memory, gpus;
    bool port, distinct;
    int rack, not_zone; /* -1 for no constraint. */
    struct view_strategy strategies[3];
    size_t strategy_count;
    size_t count;
};

struct world {
    struct rng rng;
    struct view *view;
    struct worker workers[WORKERS];
    struct task tasks[TASKS];
    size_t task_count;
};

static const char *const zones[] = {"a", "b", "c"};
static const char *const racks[] = {NULL, "r1", "r2", "r3"};
static const char *const groups[] = {"service:s1", "service:s2", "family:x", "family:y",
                                     "family:z"};

static uint32_t random_below(struct world *world, uint32_t below)
{
    return (uint32_t)rng_below(&world->rng, below);
}

/* ---- the model */

struct sum {
    int64_t cpu, memory, gpus;
    bool port;
    uint32_t tasks, mine;
};

static bool is_active(const struct task *task)
{
    return task->phase == VIEW_TASK_PENDING || task->phase == VIEW_TASK_RUNNING;
}

static struct sum sum_of(const struct world *world, size_t worker, size_t owner)
{
    struct sum sum = {0};

    for (size_t i = 0; i < world->task_count; i++) {
        const struct task *task = &world->tasks[i];

        if (task->worker != worker || task->phase == VIEW_TASK_STOPPED)
            continue;
        sum.cpu += task->cpu;
        sum.memory += task->memory;
        sum.gpus += task->gpus;
        sum.port |= task->port;
        sum.tasks += is_active(task);
        sum.mine += is_active(task) && task->owner == owner;
    }
    return sum;
}

/* ---- updating a view */

static void put_worker(const struct world *world, struct view *view, size_t at)
{
    const struct worker *worker = &world->workers[at];
    struct sum sum = sum_of(world, at, 0);
    struct query_attribute attributes[] = {{"ecs.availability-zone", worker->row.zone},
                                           {"rack", worker->row.rack}};
    struct view_quantity gpus = {"GPU", worker->row.gpus};
    struct view_quantity gpus_used = {"GPU", (uint32_t)sum.gpus};

    ck_assert_int_le(sum.cpu, worker->row.cpu);
    ck_assert_int_le(sum.memory, worker->row.memory);
    ck_assert_int_le(sum.gpus, worker->row.gpus);
    view_put_worker(view, &(struct view_worker){
                              .seq = at + 1,
                              .cluster_seq = PLACE_CLUSTER,
                              .id = "",
                              .zone = worker->row.zone,
                              .active = !worker->draining,
                              .connected = !worker->row.lost,
                              .cpu = worker->row.cpu,
                              .memory = worker->row.memory,
                              .cpu_used = (uint32_t)sum.cpu,
                              .memory_used = (uint32_t)sum.memory,
                              .ports_used = &(struct view_port){PORT, false},
                              .port_count = sum.port,
                              .resources = &gpus,
                              .resource_count = 1,
                              .resources_used = &gpus_used,
                              .resource_used_count = 1,
                              .attributes = attributes,
                              .attribute_count = worker->row.rack ? 2 : 1,
                          });
}

static void put_task(const struct world *world, struct view *view, size_t at)
{
    const struct task *task = &world->tasks[at];
    uint64_t service_seq = task->owner < SERVICES ? task->owner + 1 : 0;

    view_put_task(view, &(struct view_task){.seq = at + 1,
                                            .worker_seq = task->worker + 1,
                                            .service_seq = service_seq,
                                            .deployment_seq = service_seq,
                                            .cluster_seq = PLACE_CLUSTER,
                                            .group = groups[task->owner],
                                            .phase = task->phase});
}

static void put_services(struct view *view)
{
    for (uint64_t seq = 1; seq <= SERVICES; seq++)
        view_put_service(
            view,
            &(struct view_service){
                .seq = seq,
                .cluster_seq = PLACE_CLUSTER,
                .name = groups[seq - 1] + 8,
                .deployments = &(struct view_deployment){.seq = seq, .id = "", .primary = true},
                .deployment_count = 1});
}

static struct view *rebuild_view(const struct world *world)
{
    struct view *view = view_new();

    put_services(view);
    for (size_t i = world->task_count; i-- > 0;)
        put_task(world, view, i);
    for (size_t i = 0; i < WORKERS; i++)
        if (world->workers[i].known)
            put_worker(world, view, i);
    return view;
}

/* ---- the reference implementation */

/* Inputs of one decision: the world and each worker's usage. */
struct decision {
    const struct world *world;
    const struct task_needs *needs;
    struct sum sums[WORKERS];
};

static bool can_place(const struct decision *decision, size_t at)
{
    const struct worker *worker = &decision->world->workers[at];
    const struct place_worker *row = &worker->row;
    const struct task_needs *needs = decision->needs;
    const struct sum *sum = &decision->sums[at];

    return worker->known && !worker->draining && !row->lost && sum->cpu + needs->cpu <= row->cpu &&
           sum->memory + needs->memory <= row->memory && sum->gpus + needs->gpus <= row->gpus &&
           !(needs->port && sum->port) && !(needs->distinct && sum->mine > 0) &&
           (needs->rack < 0 || row->rack == racks[needs->rack]) &&
           (needs->not_zone < 0 || row->zone != zones[needs->not_zone]);
}

static const char *value(const struct decision *decision, const char *field, size_t at)
{
    const struct place_worker *row = &decision->world->workers[at].row;
    const char *text = strcmp(field, "rack") == 0 ? row->rack : row->zone;

    return text ? text : "";
}

static bool is_branch(const struct view_strategy *strategy)
{
    return strategy->kind == VIEW_SPREAD && strcmp(strategy->field, "instanceId") != 0;
}

/* Count the group's tasks on workers that share this worker's values for this spread strategy and
 * the earlier ones. */
static int64_t in_branch(const struct decision *decision, size_t strategy, size_t at)
{
    int64_t count = 0;

    for (size_t other = 0; other < WORKERS; other++) {
        bool same = true;

        for (size_t i = 0; i <= strategy && same; i++)
            if (is_branch(&decision->needs->strategies[i]))
                same = strcmp(value(decision, decision->needs->strategies[i].field, other),
                              value(decision, decision->needs->strategies[i].field, at)) == 0;
        count += same ? decision->sums[other].mine : 0;
    }
    return count;
}

static int64_t cpu_left(const struct decision *decision, size_t at)
{
    return decision->world->workers[at].row.cpu - decision->sums[at].cpu;
}

static int64_t memory_left(const struct decision *decision, size_t at)
{
    return decision->world->workers[at].row.memory - decision->sums[at].memory;
}

/* Return the value that the strategy minimizes. */
static int64_t score(const struct decision *decision, size_t strategy, size_t at)
{
    const struct view_strategy *by = &decision->needs->strategies[strategy];

    if (by->kind == VIEW_BINPACK)
        return strcmp(by->field, "cpu") == 0 ? cpu_left(decision, at) : memory_left(decision, at);
    return is_branch(by) ? in_branch(decision, strategy, at) : decision->sums[at].mine;
}

/* Return the score that breaks ties left by the strategies. */
static int64_t tie_breaker(const struct decision *decision, int last, size_t at)
{
    for (size_t i = 0; i < decision->needs->strategy_count; i++)
        if (decision->needs->strategies[i].kind == VIEW_BINPACK)
            return last ? memory_left(decision, at) : cpu_left(decision, at);
    return last ? decision->sums[at].tasks : decision->sums[at].mine;
}

static void keep_best(const int64_t scores[WORKERS], bool in[WORKERS])
{
    int64_t best = INT64_MAX;

    for (size_t i = 0; i < WORKERS; i++)
        if (in[i] && scores[i] < best)
            best = scores[i];
    for (size_t i = 0; i < WORKERS; i++)
        in[i] = in[i] && scores[i] == best;
}

/* Return the chosen worker's index, or WORKERS if none fits. */
static size_t choose(const struct world *world, const struct task_needs *needs)
{
    struct decision decision = {.world = world, .needs = needs};
    int64_t scores[WORKERS];
    bool in[WORKERS];

    for (size_t i = 0; i < WORKERS; i++)
        decision.sums[i] = sum_of(world, i, needs->owner);
    for (size_t i = 0; i < WORKERS; i++)
        in[i] = can_place(&decision, i);
    for (size_t s = 0; s < needs->strategy_count + 2; s++) {
        for (size_t i = 0; i < WORKERS; i++)
            scores[i] = s < needs->strategy_count
                            ? score(&decision, s, i)
                            : tie_breaker(&decision, (int)(s - needs->strategy_count), i);
        keep_best(scores, in);
    }
    for (size_t i = 0; i < WORKERS; i++)
        if (in[i])
            return i;
    return WORKERS;
}

/* ---- placement requests */

static void request_placement(struct view *view, const struct task_needs *needs,
                              struct place_result *out)
{
    char rack[40], zone[60];
    const char *members[] = {rack, zone};
    struct view_port port = {PORT, false};
    struct view_quantity gpus = {"GPU", needs->gpus};
    uint64_t service_seq = needs->owner < SERVICES ? needs->owner + 1 : 0;
    struct place_request request = {
        .cluster_seq = PLACE_CLUSTER,
        .service_seq = service_seq,
        .deployment_seq = service_seq,
        .cpu = needs->cpu,
        .memory = needs->memory,
        .ports = &port,
        .port_count = needs->port,
        .resources = &gpus,
        .resource_count = needs->gpus > 0,
        .rules = {.distinct = needs->distinct,
                  .members = members,
                  .member_count = 2,
                  .strategies = needs->strategies,
                  .strategy_count = needs->strategy_count},
        .group = groups[needs->owner],
        .count = needs->count,
    };

    if (needs->rack < 0)
        snprintf(rack, sizeof rack, "runningTasksCount >= 0");
    else if (racks[needs->rack])
        snprintf(rack, sizeof rack, "attribute:rack == %s", racks[needs->rack]);
    else
        snprintf(rack, sizeof rack, "attribute:rack !exists");
    snprintf(zone, sizeof zone, "attribute:ecs.availability-zone != %s",
             needs->not_zone < 0 ? "none" : zones[needs->not_zone]);
    place(view, &request, out);
}

static struct task_needs random_needs(struct world *world)
{
    static const struct view_strategy strategies[] = {{VIEW_SPREAD, "ecs.availability-zone"},
                                                      {VIEW_SPREAD, "rack"},
                                                      {VIEW_SPREAD, "instanceId"},
                                                      {VIEW_BINPACK, "cpu"},
                                                      {VIEW_BINPACK, "memory"}};
    struct task_needs needs = {
        .owner = random_below(world, SERVICES + GROUPS),
        .cpu = random_below(world, 300),
        .memory = random_below(world, 300),
        .gpus = random_below(world, 4) ? 0 : random_below(world, 3),
        .port = random_below(world, 6) == 0,
        .distinct = random_below(world, 4) == 0,
        .rack = (int)random_below(world, 3 * RACKS) - 2 * RACKS,
        .not_zone = (int)random_below(world, 3 * ZONES) - 2 * ZONES,
        .strategy_count = 1 + random_below(world, 3),
        .count = 1 + random_below(world, 10),
    };

    for (size_t i = 0; i < needs.strategy_count; i++)
        needs.strategies[i] =
            strategies[random_below(world, sizeof strategies / sizeof *strategies)];
    if (needs.rack < 0)
        needs.rack = -1;
    if (needs.not_zone < 0)
        needs.not_zone = -1;
    return needs;
}

static void add_task(struct world *world, const struct task_needs *needs, size_t worker)
{
    ck_assert_uint_lt(world->task_count, TASKS);
    world->tasks[world->task_count++] = (struct task){.worker = worker,
                                                      .owner = needs->owner,
                                                      .cpu = needs->cpu,
                                                      .memory = needs->memory,
                                                      .gpus = needs->gpus,
                                                      .port = needs->port,
                                                      .phase = VIEW_TASK_PENDING};
}

static void must_match_reference(struct world *world, const struct task_needs *needs,
                                 const struct place_result *result)
{
    for (size_t i = 0; i < result->placed; i++) {
        ck_assert_uint_eq(result->workers[i], choose(world, needs) + 1);
        add_task(world, needs, result->workers[i] - 1);
    }
    if (result->unplaced)
        ck_assert_uint_eq(choose(world, needs), WORKERS);
}

static void must_match_rebuilt_view(const struct world *world, const struct task_needs *needs,
                                    const struct place_result *result)
{
    scope(view_free) struct view *view = rebuild_view(world);
    scope(place_result_fini) struct place_result again = {0};

    request_placement(view, needs, &again);
    ck_assert_uint_eq(again.placed, result->placed);
    for (size_t i = 0; i < again.placed; i++)
        ck_assert_uint_eq(again.workers[i], result->workers[i]);
}

static void place_some(struct world *world)
{
    scope(place_result_fini) struct place_result result = {0};
    struct task_needs needs = random_needs(world);
    size_t first = world->task_count;

    request_placement(world->view, &needs, &result);
    if (random_below(world, 4) == 0)
        must_match_rebuilt_view(world, &needs, &result);
    must_match_reference(world, &needs, &result);
    if (random_below(world, 4) == 0)
        world->task_count = first; /* Refused. */
    for (size_t i = first; i < world->task_count; i++) {
        put_task(world, world->view, i);
        put_worker(world, world->view, world->tasks[i].worker);
    }
    view_release(world->view, result.token, 0);
}

/* ---- other events */

static void change_worker(struct world *world)
{
    size_t at = random_below(world, WORKERS);
    struct worker *worker = &world->workers[at];
    struct sum sum = sum_of(world, at, 0);

    worker->known = true;
    worker->draining = random_below(world, 10) == 0;
    worker->row = (struct place_worker){.zone = zones[random_below(world, ZONES)],
                                        .rack = racks[random_below(world, RACKS)],
                                        .cpu = (uint32_t)sum.cpu + random_below(world, 1000),
                                        .memory = (uint32_t)sum.memory + random_below(world, 1000),
                                        .gpus = (uint32_t)sum.gpus + random_below(world, 4),
                                        .lost = random_below(world, 10) == 0};
    put_worker(world, world->view, at);
}

static void move_tasks(struct world *world)
{
    for (size_t i = 0; i < world->task_count; i++) {
        struct task *task = &world->tasks[i];

        if (task->phase == VIEW_TASK_STOPPED || random_below(world, 3))
            continue;
        task->phase++;
        put_task(world, world->view, i);
        put_worker(world, world->view, task->worker);
    }
}

static void step(struct world *world)
{
    switch (random_below(world, 4)) {
    case 0:
        change_worker(world);
        break;
    case 1:
        move_tasks(world);
        break;
    default:
        place_some(world);
        break;
    }
}

static void run_history(uint64_t seed)
{
    struct world world = {.view = view_new()};

    rng_seed(&world.rng, seed);
    put_services(world.view);
    for (size_t i = 0; i < WORKERS; i++)
        change_worker(&world);
    for (int i = 0; i < STEPS && world.task_count + 10 < TASKS; i++)
        step(&world);
    view_free(world.view);
}

TEST(placing_is_as_plainly_read, .rows = LOOPS)
{
    for (uint64_t i = 0; i < HISTORIES / LOOPS; i++)
        run_history((uint64_t)_i * HISTORIES + i);
}
