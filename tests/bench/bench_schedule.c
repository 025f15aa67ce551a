/*
 * Benchmark of the scheduler in isolation: workers in three zones, each with ten racks and four
 * instance types.
 *
 *   spread       services of 10,000 tasks on 5,000 workers, zones balanced
 *   constrained  the same, on the workers of half of the types, packed by memory in each zone
 *   single       RunTask of one task at a time, each in its own group with its own constraint
 *   N workers    spread again with two tasks per worker, from 1,000 to 50,000 workers
 *
 * `per_s` counts the leader thread's time: the decision, and releasing it once applied. `fed_per_s`
 * adds the time that every manager spends updating the view for each task. The result is checked:
 * every task placed, no worker overcommitted, zones within one task of each other, constraints
 * satisfied.
 */
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "scheduler/placement/place.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "tests/bench/size.h"

enum {
    CLUSTER = 1,
    ZONES = 3,
    RACKS = 10,
    TYPES = 4,
    GROUPS = 10,
    TRIES = 5,
    TASK_CPU = 64,
    TASK_MEMORY = 32,
    TASKS_PER_WORKER = 128, /* Tasks that fit on a worker. */
};

#define WORKERS bench_size(5000, 120)
#define GROUP   bench_size(10000, 240)
#define SINGLES bench_size(30000, 30)

struct world {
    struct view *view;
    size_t worker_count;
    uint32_t *on_worker;
    uint64_t task_count;
    uint64_t deciding_ns;
    uint64_t feeding_ns;
};

static uint64_t now_ns(void)
{
    struct timespec now;

    clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000000000u + (uint64_t)now.tv_nsec;
}

/* ---- updating the view */

static uint64_t zone_of(uint64_t worker_seq)
{
    return worker_seq % ZONES;
}

static uint64_t type_of(uint64_t worker_seq)
{
    return worker_seq / ZONES % TYPES;
}

static void put_worker(struct world *world, uint64_t seq)
{
    static const char *const zones[ZONES] = {"us-east-1a", "us-east-1b", "us-east-1c"};
    static const char *const types[TYPES] = {"c5.large", "c5.xlarge", "m5.large", "m5.xlarge"};
    static const char *const racks[RACKS] = {"r0", "r1", "r2", "r3", "r4",
                                             "r5", "r6", "r7", "r8", "r9"};
    uint32_t tasks = world->on_worker[seq - 1];
    struct query_attribute attributes[] = {
        {"ecs.availability-zone", zones[zone_of(seq)]},
        {"ecs.instance-type", types[type_of(seq)]},
        {"rack", racks[seq / ZONES / TYPES % RACKS]},
    };
    char id[33];

    must(tasks <= TASKS_PER_WORKER);
    snprintf(id, sizeof id, "%032llx", (unsigned long long)seq);
    view_put_worker(world->view, &(struct view_worker){
                                     .seq = seq,
                                     .cluster_seq = CLUSTER,
                                     .id = id,
                                     .zone = zones[zone_of(seq)],
                                     .active = true,
                                     .connected = true,
                                     .cpu = TASKS_PER_WORKER * TASK_CPU,
                                     .memory = TASKS_PER_WORKER * TASK_MEMORY,
                                     .cpu_used = tasks * TASK_CPU,
                                     .memory_used = tasks * TASK_MEMORY,
                                     .attributes = attributes,
                                     .attribute_count = sizeof attributes / sizeof *attributes,
                                 });
}

static void put_service(struct world *world, uint64_t seq)
{
    struct view_deployment deployment = {
        .seq = seq, .id = "", .primary = true, .cpu = TASK_CPU, .memory = TASK_MEMORY};

    view_put_service(world->view, &(struct view_service){.seq = seq,
                                                         .cluster_seq = CLUSTER,
                                                         .name = "s",
                                                         .deployments = &deployment,
                                                         .deployment_count = 1});
}

/* Update the view as applied changes do: each worker once, however many tasks it got. */
static void feed(struct world *world, const struct place_request *request,
                 const struct place_result *result)
{
    bool *updated = mem_new_array(bool, world->worker_count);

    for (size_t i = 0; i < result->placed; i++) {
        world->on_worker[result->workers[i] - 1]++;
        view_put_task(world->view, &(struct view_task){.seq = ++world->task_count,
                                                       .worker_seq = result->workers[i],
                                                       .service_seq = request->service_seq,
                                                       .deployment_seq = request->deployment_seq,
                                                       .cluster_seq = CLUSTER,
                                                       .group = request->group,
                                                       .phase = VIEW_TASK_PENDING});
    }
    for (size_t i = 0; i < result->placed; i++) {
        if (!updated[result->workers[i] - 1])
            put_worker(world, result->workers[i]);
        updated[result->workers[i] - 1] = true;
    }
    free(updated);
}

static void world_init(struct world *world, size_t worker_count)
{
    *world = (struct world){.view = view_new(), .worker_count = worker_count};
    world->on_worker = mem_new_array(uint32_t, worker_count);
    for (uint64_t seq = 1; seq <= worker_count; seq++)
        put_worker(world, seq);
}

static void world_fini(struct world *world)
{
    view_free(world->view);
    free(world->on_worker);
}

/* ---- deciding */

static void must_be_balanced(const struct place_result *result)
{
    uint32_t in_zone[ZONES] = {0};

    for (size_t i = 0; i < result->placed; i++)
        in_zone[zone_of(result->workers[i])]++;
    for (size_t a = 0; a < ZONES; a++)
        for (size_t b = 0; b < ZONES; b++)
            must(in_zone[a] <= in_zone[b] + 1);
}

static void place_and_feed(struct world *world, const struct place_request *request,
                           struct place_result *out)
{
    uint64_t began = now_ns(), decided, fed;

    place(world->view, request, out);
    decided = now_ns();
    must(out->placed == request->count);
    feed(world, request, out);
    fed = now_ns();
    view_release(world->view, out->token, 0);
    world->deciding_ns += decided - began + now_ns() - fed;
    world->feeding_ns += fed - decided;
}

static void print_rates(const char *name, const struct world *world)
{
    double tasks = (double)world->task_count;

    printf("schedule_%s_per_s: %.0f\nschedule_%s_fed_per_s: %.0f\n", name,
           tasks / ((double)world->deciding_ns / 1e9), name,
           tasks / ((double)(world->deciding_ns + world->feeding_ns) / 1e9));
}

static struct place_request group_request(uint64_t service_seq, size_t count)
{
    return (struct place_request){.cluster_seq = CLUSTER,
                                  .service_seq = service_seq,
                                  .deployment_seq = service_seq,
                                  .cpu = TASK_CPU,
                                  .memory = TASK_MEMORY,
                                  .count = count};
}

static void spread(struct world *world)
{
    for (uint64_t seq = 1; seq <= GROUPS; seq++) {
        scope(place_result_fini) struct place_result result = {0};
        struct place_request request = group_request(seq, GROUP);

        put_service(world, seq);
        place_and_feed(world, &request, &result);
        must_be_balanced(&result);
    }
}

static void constrained(struct world *world)
{
    static const char *const member = "attribute:ecs.instance-type =~ m5.*";
    static const struct view_strategy strategies[] = {
        {VIEW_SPREAD, "attribute:ecs.availability-zone"}, {VIEW_BINPACK, "memory"}};

    for (uint64_t seq = 1; seq <= GROUPS; seq++) {
        scope(place_result_fini) struct place_result result = {0};
        struct place_request request = group_request(seq, GROUP);

        request.rules = (struct view_rules){
            .members = &member, .member_count = 1, .strategies = strategies, .strategy_count = 2};
        put_service(world, seq);
        place_and_feed(world, &request, &result);
        must_be_balanced(&result);
        for (size_t i = 0; i < result.placed; i++)
            must(type_of(result.workers[i]) >= TYPES / 2);
    }
}

static void single(struct world *world)
{
    for (uint64_t i = 0, count = SINGLES; i < count; i++) {
        scope(place_result_fini) struct place_result result = {0};
        struct place_request request = group_request(0, 1);
        char text[96], group[32];
        const char *const member = text;

        snprintf(group, sizeof group, "g%u", (unsigned)i);
        snprintf(text, sizeof text, "attribute:rack != r%u && attribute:not-%u !exists",
                 (unsigned)(i % RACKS), (unsigned)i);
        request.group = group;
        request.rules = (struct view_rules){.members = &member, .member_count = 1};
        place_and_feed(world, &request, &result);
        must(result.workers[0] / ZONES / TYPES % RACKS != i % RACKS);
    }
}

static void measure(const char *name, void (*run)(struct world *world))
{
    struct world world;

    world_init(&world, WORKERS);
    run(&world);
    print_rates(name, &world);
    world_fini(&world);
}

static double ns_per_task(size_t worker_count)
{
    struct place_request request = group_request(1, worker_count * 2);
    scope(place_result_fini) struct place_result result = {0};
    struct world world;

    world_init(&world, worker_count);
    put_service(&world, 1);
    place_and_feed(&world, &request, &result);
    world_fini(&world);
    return (double)world.deciding_ns / (double)world.task_count;
}

/* Measure the cost per task at one cluster size. A run takes only a few milliseconds, so report the
 * best of several. */
static void measure_scaling(size_t worker_count)
{
    double best = ns_per_task(worker_count);

    for (int i = 1; i < TRIES; i++) {
        double again = ns_per_task(worker_count);

        best = again < best ? again : best;
    }
    printf("schedule_%zu_workers_ns: %.0f\n", worker_count, best);
}

int main(void)
{
    static const size_t sizes[] = {1000, 2000, 5000, 10000, 20000, 50000};

    measure("spread", spread);
    measure("constrained", constrained);
    measure("single", single);
    for (size_t i = 0; i < bench_size(sizeof sizes / sizeof *sizes, 1); i++)
        measure_scaling(sizes[i]);
    return 0;
}
