/* Test that a returning zone is rebalanced, without dropping below the desired count, and that
 * moves eventually stop. */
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

static struct world_service *add_balanced(uint32_t desired)
{
    struct world_service *service = world_add_service(&world, desired, 10, 10);

    service->balances = true;
    world_put_service(&world, service);
    return service;
}

static void advance(uint64_t ms, const struct world_service *service, uint32_t min_running)
{
    world_hold(&world, ms, 100, service, min_running);
}

static void lose_zone(void)
{
    world_lose(&world, 1);
    world_lose(&world, 2);
    world_settle(&world);
}

static void return_zone(void)
{
    world_return(&world, 1);
    world_return(&world, 2);
}

TEST(a_zone_that_returns_gets_its_share_back)
{
    struct world_service *service = add_balanced(12);

    world_settle(&world);
    lose_zone();
    ck_assert_str_eq(world_zones(&world, service), "0 6 6");
    return_zone();
    advance(1000, service, 12);
    ck_assert_str_eq(world_zones(&world, service), "0 6 6"); /* The zone might fail again soon. */
    advance(20000, service, 12);
    ck_assert_str_eq(world_zones(&world, service), "4 4 4");
    ck_assert_uint_eq(world_count_events(&world,
                                         "(service s1) is not AZ balanced with 0 tasks in a, 6 "
                                         "tasks in b, 6 tasks in c. AZ Rebalancing in progress."),
                      1);
    ck_assert_uint_eq(
        world_count_events(&world, "(service s1) is AZ balanced with 4 tasks in a, 4 tasks in "
                                   "b, 4 tasks in c."),
        1);
    ck_assert_uint_eq(world_turn(&world), 0);
    ck_assert_uint_eq(world.next_wakeup_ms, PLAN_NEVER);
}

/* The second loss leaves the zones as uneven as they were before the move. */
TEST(a_zone_that_is_lost_during_a_move_does_not_pause_rebalancing)
{
    struct world_service *service = add_balanced(3);
    size_t started;

    world_settle(&world);
    lose_zone();
    return_zone();
    world_turn(&world);
    world.now_ms = world.next_wakeup_ms;
    for (started = world.started; world.started == started;)
        world_turn(&world);
    world_lose(&world, 1);
    world_lose(&world, 2);
    world_turn(&world);
    return_zone(); /* The service was never steady without the zone. */
    world_settle(&world);
    ck_assert(strncmp(world_zones(&world, service), "0 ", 2) == 0);
    advance(20000, service, 3);
    ck_assert_str_eq(world_zones(&world, service), "1 1 1");
}

TEST(replacements_come_first_whatever_the_minimum_is)
{
    struct world_service *service = add_balanced(6);

    service->minimum = 0;
    world_settle(&world);
    lose_zone();
    return_zone();
    advance(30000, service, 6);
    ck_assert_str_eq(world_zones(&world, service), "2 2 2");
}

TEST(few_move_at_a_time)
{
    struct world_service *service = add_balanced(60);
    size_t before;

    world_settle(&world);
    lose_zone();
    return_zone();
    world_turn(&world);
    world.now_ms = world.next_wakeup_ms;
    before = world.started;
    for (int i = 0; i < 5; i++)
        world_turn(&world);
    ck_assert_uint_eq(world.started - before, 3);
    ck_assert_uint_eq(world_running(&world, service), 60);
}

/* A service is not rebalanced if it has no headroom above its desired count or has rebalancing
 * disabled. */
static const struct {
    bool balances;
    uint32_t maximum;
} no_rebalance_cases[] = {{false, 200}, {true, 100}, {true, 110}};

TEST(a_service_that_cannot_or_must_not_rebalance_keeps_its_tasks, .rows = ROWS(no_rebalance_cases))
{
    struct world_service *service = add_balanced(6);

    service->balances = no_rebalance_cases[_i].balances;
    service->maximum = no_rebalance_cases[_i].maximum;
    world_put_service(&world, service);
    world_settle(&world);
    lose_zone();
    return_zone();
    advance(60000, service, 6);
    ck_assert_str_eq(world_zones(&world, service), "0 3 3");
}

TEST(a_zone_without_room_is_tried_again)
{
    struct world_service *service = add_balanced(6);
    struct world_worker *worker = world_worker(&world, 1);

    world_settle(&world);
    lose_zone();
    worker->cpu = world_worker(&world, 2)->cpu = 5;
    return_zone();
    advance(60000, service, 6);
    ck_assert_str_eq(world_zones(&world, service), "0 3 3");
    ck_assert_uint_eq(world_count_events(&world, "AZ balanced"), 0);
    worker->cpu = 4096;
    world_put_worker(&world, 1);
    advance(60000, service, 6);
    ck_assert_str_eq(world_zones(&world, service), "2 2 2");
}

/* A capacity provider or a constraint excludes the service from zone c. */
TEST(a_zone_where_it_could_not_run_does_not_count, .rows = 2)
{
    static const struct view_share shares[] = {{"blue", 0, 1}};
    struct world_service *service = add_balanced(0);

    for (uint64_t seq = 1; seq <= 4; seq++) {
        world_worker(&world, seq)->pool = "blue";
        world_put_worker(&world, seq);
    }
    if (_i == 0) {
        service->shares = shares;
        service->share_count = 1;
    } else {
        world_primary(service)->member = "attribute:ecs.availability-zone != c";
    }
    world_scale(&world, service, 6);
    world_settle(&world);
    ck_assert_str_eq(world_zones(&world, service), "3 3 0");
    advance(60000, service, 6);
    ck_assert_uint_eq(world.started, 6);
    lose_zone();
    return_zone();
    advance(60000, service, 6);
    ck_assert_str_eq(world_zones(&world, service), "3 3 0");
    ck_assert_uint_eq(
        world_count_events(&world, "(service s1) is AZ balanced with 3 tasks in a, 3 tasks in b."),
        1);
    if (_i == 1)
        return;
    world_worker(&world, 5)->pool = "blue"; /* The worker re-registers in the service's pool. */
    world_lose(&world, 5);
    world_return(&world, 5);
    advance(60000, service, 6);
    ck_assert_str_eq(world_zones(&world, service), "2 2 2");
}

/* Once workers stop failing and returning, the moves stop too and the zones are balanced. */
TEST(it_comes_to_rest, .rows = 10)
{
    struct world_service *service = add_balanced(9), *other = add_balanced(20);
    struct rng rng = {0};
    size_t started;

    rng_seed(&rng, (uint64_t)_i + 1);
    for (int i = 0; i < 60; i++) {
        uint64_t worker = rng_below(&rng, 6) + 1;

        if (world_worker(&world, worker)->lost)
            world_return(&world, worker);
        else if (rng_below(&rng, 2) == 0)
            world_lose(&world, worker);
        advance(rng_below(&rng, 8000), service, 0);
    }
    for (uint64_t worker = 1; worker <= 6; worker++)
        world_return(&world, worker);
    advance(1300000, service, 0);
    ck_assert_str_eq(world_zones(&world, service), "3 3 3");
    ck_assert_uint_eq(world_desired_running(&world, other), 20);
    started = world.started;
    advance(1300000, service, 9);
    ck_assert_uint_eq(world.started, started);
}

SUITE(.set_up = set_up, .tear_down = tear_down);
