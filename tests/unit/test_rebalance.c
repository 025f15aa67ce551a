/* Tests rebalancing among workers for services tagged cais:rebalance: it improves the balance,
 * never lowers the running count, and converges. */
#include "server/base/rng.h"
#include "tests/unit/cases.h"
#include "tests/unit/sched_world.h"

static struct world world;

static void set_up(void)
{
    world_init_lab(&world);
}

static void tear_down(void)
{
    world_fini(&world);
}

static struct world_service *add_service(uint32_t desired, uint32_t cpu, const char *packed_by)
{
    struct world_service *service = world_add_service(&world, desired, cpu, cpu);

    if (packed_by) {
        world_primary(service)->strategy = (struct view_strategy){VIEW_BINPACK, packed_by};
        world_primary(service)->strategy_count = 1;
    }
    service->balances = !packed_by;
    service->tags.rebalance = true;
    world_put_service(&world, service);
    return service;
}

static void run_for(uint64_t ms, const struct world_service *service, uint32_t min_running)
{
    world_hold(&world, ms, 200, service, min_running);
}

/* Return the service's task count on each worker, such as "2 2 0 1 0 0". */
static const char *by_worker(const struct world_service *service)
{
    static char text[64];
    size_t len = 0;

    for (uint64_t worker = 1; worker <= world.worker_count; worker++)
        len += (size_t)snprintf(text + len, sizeof text - len, "%s%u", worker > 1 ? " " : "",
                                world_on_worker(&world, service, worker));
    return text;
}

TEST(a_worker_that_joins_gets_its_share)
{
    struct world_service *service;
    size_t started;

    world_lose(&world, 1);
    service = add_service(12, 10, NULL);
    world_settle(&world);
    ck_assert_str_eq(by_worker(service), "0 4 2 2 2 2");
    world_return(&world, 1);
    started = world.started;
    run_for(120000, service, 12);
    ck_assert_str_eq(by_worker(service), "2 2 2 2 2 2");
    ck_assert_uint_eq(world.started - started, 2);
    ck_assert_uint_eq(world_count_events(&world, "(service s1) is not balanced over its container "
                                                 "instances. Rebalancing in progress."),
                      1);
}

TEST(without_the_tag_all_stay)
{
    struct world_service *service;

    world_lose(&world, 1);
    service = add_service(12, 10, NULL);
    service->tags.rebalance = false;
    world_put_service(&world, service);
    world_settle(&world);
    world_return(&world, 1);
    run_for(120000, service, 12);
    ck_assert_str_eq(by_worker(service), "0 4 2 2 2 2");
}

TEST(rebalancing_skips_a_worker_without_capacity)
{
    struct world_service *service;

    world_lose(&world, 1);
    service = add_service(12, 10, NULL);
    world_settle(&world);
    world_worker(&world, 1)->cpu = 5;
    world_return(&world, 1);
    run_for(120000, service, 12);
    ck_assert_str_eq(by_worker(service), "0 4 2 2 2 2");
    world_worker(&world, 1)->cpu = 4096;
    world_put_worker(&world, 1);
    run_for(120000, service, 12);
    ck_assert_str_eq(by_worker(service), "2 2 2 2 2 2");
}

TEST(protected_tasks_stay)
{
    struct world_service *service;

    world_lose(&world, 1);
    service = add_service(12, 10, NULL);
    world_settle(&world);
    for (size_t i = 0; i < world.task_count; i++) {
        world.tasks[i].protected_until_ms = world.now_ms + 300000;
        world_put_task(&world, &world.tasks[i]);
    }
    world_return(&world, 1);
    run_for(200000, service, 12);
    ck_assert_str_eq(by_worker(service), "0 4 2 2 2 2");
    run_for(200000, service, 12);
    ck_assert_str_eq(by_worker(service), "2 2 2 2 2 2");
}

/* Gaps left by another service are filled until a worker is empty. */
TEST(packed_tasks_make_workers_empty)
{
    struct world_service *other = add_service(2, 1024, "cpu");
    struct world_service *service = add_service(8, 1024, "cpu");

    world_settle(&world);
    ck_assert_str_eq(by_worker(service), "2 4 2 0 0 0");
    other->tags.rebalance = false;
    world_scale(&world, other, 0);
    run_for(120000, service, 8);
    ck_assert_str_eq(by_worker(service), "4 4 0 0 0 0");
}

/* ---- convergence */

static void make_random_change(struct rng *rng, struct world_service *const services[],
                               size_t count)
{
    uint64_t worker = rng_below(rng, 6) + 1;

    if (world_worker(&world, worker)->lost)
        world_return(&world, worker);
    else if (rng_below(rng, 2) == 0)
        world_lose(&world, worker);
    if (rng_below(rng, 3) == 0)
        world_scale(&world, services[rng_below(rng, count)], (uint32_t)rng_below(rng, 14) + 1);
    run_for(rng_below(rng, 30000), services[0], 0);
}

static uint32_t cpu_left(uint64_t worker_seq)
{
    uint32_t left = world_worker(&world, worker_seq)->cpu;

    for (size_t i = 0; i < world.task_count; i++)
        if (world.tasks[i].worker_seq == worker_seq && world.tasks[i].phase != VIEW_TASK_STOPPED)
            left -= world.tasks[i].cpu;
    return left;
}

/* Check that tasks are even within each zone, unless the worker with fewer is full. */
static void ck_assert_even(const struct world_service *service, uint32_t cpu)
{
    for (uint64_t worker = 1; worker <= 6; worker++) {
        uint64_t other = worker % 2 ? worker + 1 : worker - 1;

        ck_assert_msg(cpu_left(worker) < cpu || world_on_worker(&world, service, worker) + 1 >=
                                                    world_on_worker(&world, service, other),
                      "%s", by_worker(service));
    }
}

/* Once the random changes stop, the moves must stop too. Workers are small, so the services compete
 * for capacity. */
/* _i is the seed. With 41, the zones take turns being full. */
TEST(it_comes_to_rest, .first_row = 34, .rows = 44)
{
    struct world_service *const services[] = {add_service(9, 100, NULL), add_service(7, 900, NULL),
                                              add_service(8, 700, "cpu"),
                                              add_service(5, 500, "memory")};
    struct rng rng = {0};
    size_t started;

    rng_seed(&rng, (uint64_t)_i + 1);
    for (int i = 0; i < 60; i++)
        make_random_change(&rng, services, 4);
    for (uint64_t worker = 1; worker <= 6; worker++)
        world_return(&world, worker);
    run_for(3600000, services[0], 0);
    started = world.started;
    run_for(3600000, services[0], world_running(&world, services[0]));
    ck_assert_uint_eq(world.started, started);
    ck_assert_even(services[0], 100);
}

SUITE(.set_up = set_up, .tear_down = tear_down);
