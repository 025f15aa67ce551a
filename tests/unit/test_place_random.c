/*
 * Placing against a plain reading of its rules: for each task, look at every worker, keep those
 * that can take it, and of these, strategy by strategy, those that are best.
 *
 * Histories are random: workers come, change and are lost, tasks start and stop, placements are
 * applied or refused. Each answer must be the plain reading's, task by task; so nothing is ever
 * given twice, every constraint holds, and zones differ by one where that is possible. A view that
 * is made anew from the same records must give the same answer: history leaves no trace.
 */
#include "proto/base/rng.h"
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
    size_t owner; /* Below SERVICES a service, else a task group. */
    uint32_t cpu, memory, gpus;
    bool port;
    enum view_phase phase;
};

struct worker {
    struct place_worker row; /* cpu, memory, gpus: in all. */
    bool known, draining;
};

struct task_needs {
    size_t owner;
    uint32_t cpu, memory, gpus;
    bool port, distinct;
    int rack, not_zone; /* -1: whatever. */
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

static uint32_t any(struct world *world, uint32_t below)
{
    return (uint32_t)rng_below(&world->rng, below);
}

/* ---- the truth */

struct sum {
    int64_t cpu, memory, gpus;
    bool port;
    uint32_t tasks, mine;
};

static bool stays(const struct task *task)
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
        sum.tasks += stays(task);
        sum.mine += stays(task) && task->owner == owner;
    }
    return sum;
}

/* ---- telling a view */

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
                              .pieces = &gpus,
                              .piece_count = 1,
                              .pieces_used = &gpus_used,
                              .piece_used_count = 1,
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

static struct view *made_anew(const struct world *world)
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

/* ---- the plain reading */

/* One decision: the world and what is on each worker. */
struct sight {
    const struct world *world;
    const struct task_needs *wish;
    struct sum sums[WORKERS];
};

static bool can(const struct sight *sight, size_t at)
{
    const struct worker *worker = &sight->world->workers[at];
    const struct place_worker *row = &worker->row;
    const struct task_needs *wish = sight->wish;
    const struct sum *sum = &sight->sums[at];

    return worker->known && !worker->draining && !row->lost && sum->cpu + wish->cpu <= row->cpu &&
           sum->memory + wish->memory <= row->memory && sum->gpus + wish->gpus <= row->gpus &&
           !(wish->port && sum->port) && !(wish->distinct && sum->mine > 0) &&
           (wish->rack < 0 || row->rack == racks[wish->rack]) &&
           (wish->not_zone < 0 || row->zone != zones[wish->not_zone]);
}

static const char *value(const struct sight *sight, const char *field, size_t at)
{
    const struct place_worker *row = &sight->world->workers[at].row;
    const char *text = strcmp(field, "rack") == 0 ? row->rack : row->zone;

    return text ? text : "";
}

static bool is_branch(const struct view_strategy *strategy)
{
    return strategy->kind == VIEW_SPREAD && strcmp(strategy->field, "instanceId") != 0;
}

/* Tasks of the group with the worker's value, and those of the spreads before. */
static int64_t in_branch(const struct sight *sight, size_t strategy, size_t at)
{
    int64_t count = 0;

    for (size_t other = 0; other < WORKERS; other++) {
        bool same = true;

        for (size_t i = 0; i <= strategy && same; i++)
            if (is_branch(&sight->wish->strategies[i]))
                same = strcmp(value(sight, sight->wish->strategies[i].field, other),
                              value(sight, sight->wish->strategies[i].field, at)) == 0;
        count += same ? sight->sums[other].mine : 0;
    }
    return count;
}

static int64_t cpu_left(const struct sight *sight, size_t at)
{
    return sight->world->workers[at].row.cpu - sight->sums[at].cpu;
}

static int64_t memory_left(const struct sight *sight, size_t at)
{
    return sight->world->workers[at].row.memory - sight->sums[at].memory;
}

/* What the strategy wants to be small. */
static int64_t score(const struct sight *sight, size_t strategy, size_t at)
{
    const struct view_strategy *by = &sight->wish->strategies[strategy];

    if (by->kind == VIEW_BINPACK)
        return strcmp(by->field, "cpu") == 0 ? cpu_left(sight, at) : memory_left(sight, at);
    return is_branch(by) ? in_branch(sight, strategy, at) : sight->sums[at].mine;
}

/* What decides between those that the strategies find equal. */
static int64_t rest(const struct sight *sight, int last, size_t at)
{
    for (size_t i = 0; i < sight->wish->strategy_count; i++)
        if (sight->wish->strategies[i].kind == VIEW_BINPACK)
            return last ? memory_left(sight, at) : cpu_left(sight, at);
    return last ? sight->sums[at].tasks : sight->sums[at].mine;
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

/* WORKERS: nobody. */
static size_t choose(const struct world *world, const struct task_needs *wish)
{
    struct sight sight = {.world = world, .wish = wish};
    int64_t scores[WORKERS];
    bool in[WORKERS];

    for (size_t i = 0; i < WORKERS; i++)
        sight.sums[i] = sum_of(world, i, wish->owner);
    for (size_t i = 0; i < WORKERS; i++)
        in[i] = can(&sight, i);
    for (size_t s = 0; s < wish->strategy_count + 2; s++) {
        for (size_t i = 0; i < WORKERS; i++)
            scores[i] = s < wish->strategy_count ? score(&sight, s, i)
                                                 : rest(&sight, (int)(s - wish->strategy_count), i);
        keep_best(scores, in);
    }
    for (size_t i = 0; i < WORKERS; i++)
        if (in[i])
            return i;
    return WORKERS;
}

/* ---- asking */

static void ask(struct view *view, const struct task_needs *wish, struct place_result *out)
{
    char rack[40], zone[60];
    const char *members[] = {rack, zone};
    struct view_port port = {PORT, false};
    struct view_quantity gpus = {"GPU", wish->gpus};
    uint64_t service_seq = wish->owner < SERVICES ? wish->owner + 1 : 0;
    struct place_request request = {
        .cluster_seq = PLACE_CLUSTER,
        .service_seq = service_seq,
        .deployment_seq = service_seq,
        .cpu = wish->cpu,
        .memory = wish->memory,
        .ports = &port,
        .port_count = wish->port,
        .pieces = &gpus,
        .piece_count = wish->gpus > 0,
        .rules = {.distinct = wish->distinct,
                  .members = members,
                  .member_count = 2,
                  .strategies = wish->strategies,
                  .strategy_count = wish->strategy_count},
        .group = groups[wish->owner],
        .count = wish->count,
    };

    if (wish->rack < 0)
        snprintf(rack, sizeof rack, "runningTasksCount >= 0");
    else if (racks[wish->rack])
        snprintf(rack, sizeof rack, "attribute:rack == %s", racks[wish->rack]);
    else
        snprintf(rack, sizeof rack, "attribute:rack !exists");
    snprintf(zone, sizeof zone, "attribute:ecs.availability-zone != %s",
             wish->not_zone < 0 ? "none" : zones[wish->not_zone]);
    place(view, &request, out);
}

static struct task_needs any_wish(struct world *world)
{
    static const struct view_strategy strategies[] = {{VIEW_SPREAD, "ecs.availability-zone"},
                                                      {VIEW_SPREAD, "rack"},
                                                      {VIEW_SPREAD, "instanceId"},
                                                      {VIEW_BINPACK, "cpu"},
                                                      {VIEW_BINPACK, "memory"}};
    struct task_needs wish = {
        .owner = any(world, SERVICES + GROUPS),
        .cpu = any(world, 300),
        .memory = any(world, 300),
        .gpus = any(world, 4) ? 0 : any(world, 3),
        .port = any(world, 6) == 0,
        .distinct = any(world, 4) == 0,
        .rack = (int)any(world, 3 * RACKS) - 2 * RACKS,
        .not_zone = (int)any(world, 3 * ZONES) - 2 * ZONES,
        .strategy_count = 1 + any(world, 3),
        .count = 1 + any(world, 10),
    };

    for (size_t i = 0; i < wish.strategy_count; i++)
        wish.strategies[i] = strategies[any(world, sizeof strategies / sizeof *strategies)];
    if (wish.rack < 0)
        wish.rack = -1;
    if (wish.not_zone < 0)
        wish.not_zone = -1;
    return wish;
}

static void add_task(struct world *world, const struct task_needs *wish, size_t worker)
{
    ck_assert_uint_lt(world->task_count, TASKS);
    world->tasks[world->task_count++] = (struct task){.worker = worker,
                                                      .owner = wish->owner,
                                                      .cpu = wish->cpu,
                                                      .memory = wish->memory,
                                                      .gpus = wish->gpus,
                                                      .port = wish->port,
                                                      .phase = VIEW_TASK_PENDING};
}

static void must_be_plain(struct world *world, const struct task_needs *wish,
                          const struct place_result *result)
{
    for (size_t i = 0; i < result->placed; i++) {
        ck_assert_uint_eq(result->workers[i], choose(world, wish) + 1);
        add_task(world, wish, result->workers[i] - 1);
    }
    if (result->unplaced)
        ck_assert_uint_eq(choose(world, wish), WORKERS);
}

static void must_be_without_history(const struct world *world, const struct task_needs *wish,
                                    const struct place_result *result)
{
    scope(view_free) struct view *view = made_anew(world);
    scope(place_result_fini) struct place_result again = {0};

    ask(view, wish, &again);
    ck_assert_uint_eq(again.placed, result->placed);
    for (size_t i = 0; i < again.placed; i++)
        ck_assert_uint_eq(again.workers[i], result->workers[i]);
}

static void place_some(struct world *world)
{
    scope(place_result_fini) struct place_result result = {0};
    struct task_needs wish = any_wish(world);
    size_t first = world->task_count;

    ask(world->view, &wish, &result);
    if (any(world, 4) == 0)
        must_be_without_history(world, &wish, &result);
    must_be_plain(world, &wish, &result);
    if (any(world, 4) == 0)
        world->task_count = first; /* Refused. */
    for (size_t i = first; i < world->task_count; i++) {
        put_task(world, world->view, i);
        put_worker(world, world->view, world->tasks[i].worker);
    }
    view_release(world->view, result.token, 0);
}

/* ---- what else happens */

static void change_worker(struct world *world)
{
    size_t at = any(world, WORKERS);
    struct worker *worker = &world->workers[at];
    struct sum sum = sum_of(world, at, 0);

    worker->known = true;
    worker->draining = any(world, 10) == 0;
    worker->row = (struct place_worker){.zone = zones[any(world, ZONES)],
                                        .rack = racks[any(world, RACKS)],
                                        .cpu = (uint32_t)sum.cpu + any(world, 1000),
                                        .memory = (uint32_t)sum.memory + any(world, 1000),
                                        .gpus = (uint32_t)sum.gpus + any(world, 4),
                                        .lost = any(world, 10) == 0};
    put_worker(world, world->view, at);
}

static void move_tasks(struct world *world)
{
    for (size_t i = 0; i < world->task_count; i++) {
        struct task *task = &world->tasks[i];

        if (task->phase == VIEW_TASK_STOPPED || any(world, 3))
            continue;
        task->phase++;
        put_task(world, world->view, i);
        put_worker(world, world->view, task->worker);
    }
}

static void step(struct world *world)
{
    switch (any(world, 4)) {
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

static void live_through(uint64_t seed)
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
        live_through((uint64_t)_i * HISTORIES + i);
}
