/* Test that avoided and impaired workers are used last, but never block a service. */
#include "scheduler/placement/place.h"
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

/* Mark workers on which tasks of the service's revision keep failing. */
static void avoid(struct world_service *service, size_t count, const uint64_t *workers,
                  uint64_t until_ms)
{
    struct world_deployment *deployment = world_primary(service);

    for (size_t i = 0; i < count; i++)
        deployment->avoided[i] = (struct view_avoided){workers[i], until_ms};
    deployment->avoided_count = count;
    world_put_service(&world, service);
}

TEST(they_get_nothing_while_others_have_room)
{
    struct world_service *service = world_add_service(&world, 10, 100, 100);
    struct world_service *other = world_add_service(&world, 6, 100, 100);

    avoid(service, 2, (const uint64_t[]){1, 5}, world.now_ms + 1000);
    world_settle(&world);
    ck_assert_uint_eq(world_desired_running(&world, service), 10);
    ck_assert_uint_eq(world_on_worker(&world, service, 1), 0);
    ck_assert_uint_eq(world_on_worker(&world, service, 5), 0);
    ck_assert_str_eq(world_zones(&world, service), "3 4 3"); /* Zones stay balanced. */
    ck_assert_uint_gt(world_on_worker(&world, other, 1), 0); /* Other services are not affected. */
}

TEST(avoided_workers_are_used_when_no_other_fits)
{
    struct world_service *service = world_add_service(&world, 11, 2048, 2048);

    avoid(service, 2, (const uint64_t[]){1, 5}, world.now_ms + 1000);
    world_settle(&world);
    ck_assert_uint_eq(world_desired_running(&world, service), 11);
    ck_assert_uint_eq(world_on_worker(&world, service, 1) + world_on_worker(&world, service, 5), 3);
    ck_assert_uint_eq(world_count_events(&world, "unable to place"), 0);
}

TEST(a_service_that_avoids_all_runs_all_the_same)
{
    struct world_service *service = world_add_service(&world, 6, 100, 100);

    avoid(service, 6, (const uint64_t[]){1, 2, 3, 4, 5, 6}, world.now_ms + 1000);
    world_settle(&world);
    ck_assert_str_eq(world_zones(&world, service), "2 2 2");
}

TEST(it_ends_with_time)
{
    struct world_service *service = world_add_service(&world, 5, 100, 100);

    avoid(service, 1, (const uint64_t[]){1}, world.now_ms + 1000);
    world_settle(&world);
    ck_assert_uint_eq(world_on_worker(&world, service, 1), 0);
    world_pass(&world, 1000);
    world_scale(&world, service, 6);
    world_settle(&world);
    ck_assert_uint_eq(world_on_worker(&world, service, 1), 1);
}

/* Rebalancing must not move healthy tasks to workers where they fail. */
TEST(balance_does_not_move_tasks_there)
{
    /* 3 tasks per worker. */
    struct world_service *service = world_add_service(&world, 12, 1365, 1365);

    service->balances = true;
    world_put_service(&world, service);
    world_lose(&world, 1);
    world_lose(&world, 2);
    world_settle(&world);
    avoid(service, 2, (const uint64_t[]){1, 2}, world.now_ms + 60000);
    world_return(&world, 1);
    world_return(&world, 2);
    for (int i = 0; i < 50; i++)
        world_pass(&world, 1000);
    ck_assert_str_eq(world_zones(&world, service), "0 6 6");
    for (int i = 0; i < 100; i++)
        world_pass(&world, 1000);
    ck_assert_str_eq(world_zones(&world, service), "4 4 4");
}

/* A version that failed on every worker has been fixed. Its failures must not leave a zone
 * empty. */
TEST(balance_minds_no_failures_that_all_workers_had)
{
    /* 3 tasks per worker. */
    struct world_service *service = world_add_service(&world, 12, 1365, 1365);

    service->balances = true;
    world_put_service(&world, service);
    avoid(service, 6, (const uint64_t[]){1, 2, 3, 4, 5, 6}, world.now_ms + 300000);
    world_lose(&world, 1);
    world_lose(&world, 2);
    world_settle(&world);
    ck_assert_str_eq(world_zones(&world, service), "0 6 6");
    world_return(&world, 1);
    world_return(&world, 2);
    for (int i = 0; i < 50; i++)
        world_pass(&world, 1000);
    ck_assert_str_eq(world_zones(&world, service), "4 4 4");
}

/* ---- impaired workers, which cannot start tasks of any service */

static void impair(uint64_t worker, bool impaired)
{
    world_worker(&world, worker)->impaired = impaired;
    world_put_worker(&world, worker);
}

TEST(an_impaired_worker_gets_nothing_while_others_have_room)
{
    struct world_service *service = world_add_service(&world, 5, 100, 100);

    impair(1, true);
    impair(4, true);
    world_settle(&world);
    ck_assert_uint_eq(world_on_worker(&world, service, 1), 0);
    ck_assert_uint_eq(world_on_worker(&world, service, 4), 0);
    ck_assert_uint_eq(world_desired_running(&world, service), 5);
    impair(1, false);
    world_scale(&world, service, 12);
    world_settle(&world);
    ck_assert_uint_gt(world_on_worker(&world, service, 1), 0);
    ck_assert_uint_eq(world_on_worker(&world, service, 4), 0);
}

TEST(standalone_tasks_go_to_an_impaired_worker_last)
{
    const struct place_request request = {
        .cluster_seq = WORLD_CLUSTER, .cpu = 4096, .memory = 1, .group = "g", .count = 6};
    scope(place_result_fini) struct place_result result = {0};

    impair(1, true);
    place(world.view, &request, &result);
    ck_assert_uint_eq(result.placed, 6);
    ck_assert_uint_eq(result.workers[5], 1);
    view_release(world.view, result.token, 0);
}

/* The impairment may be harmless, for example when all disks are nearly full but tasks run well. */
TEST(where_all_are_impaired_they_are_like_any_other)
{
    /* 3 tasks per worker. */
    struct world_service *service = world_add_service(&world, 12, 1365, 1365);

    for (uint64_t worker = 1; worker <= 6; worker++)
        impair(worker, true);
    service->balances = true;
    world_put_service(&world, service);
    world_lose(&world, 1);
    world_lose(&world, 2);
    world_settle(&world);
    ck_assert_str_eq(world_zones(&world, service), "0 6 6");
    world_return(&world, 1);
    world_return(&world, 2);
    for (int i = 0; i < 50; i++)
        world_pass(&world, 1000);
    ck_assert_str_eq(world_zones(&world, service), "4 4 4");
}

SUITE(.set_up = set_up, .tear_down = tear_down);
