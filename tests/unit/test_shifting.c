/* Test traffic-shifting deployments from the first stage to the last, as the scheduler drives
 * them. */
#include <check.h>

#include "tests/unit/cases.h"
#include "tests/unit/sched_world.h"

enum { TASKS = 6, BAKE_MS = 60000 };

static struct world world;

static void set_up(void)
{
    world_init_lab(&world);
}

static void tear_down(void)
{
    world_fini(&world);
}

static uint32_t running(const struct world_service *service, uint64_t deployment_seq)
{
    return world_count(&world, service, deployment_seq, VIEW_TASK_RUNNING);
}

/* Run six tasks of the first revision, then start deploying the second. */
static struct world_service *start_deployment(void)
{
    struct world_service *service = world_add_service(&world, TASKS, 100, 100);

    world_settle(&world);
    service->shifts = true;
    service->shift = (struct view_shift){
        .config = {SHIFT_ALL, SHIFT_ALL, 0, BAKE_MS, 0},
        .at = {.stage = SHIFT_PRE_SCALE_UP, .since_ms = world.now_ms},
        .blue_seq = 1,
        .green_seq = 2,
    };
    world_add_revision(&world, service, 100, 100);
    return service;
}

TEST(both_revisions_are_whole_until_it_has_baked)
{
    struct world_service *service = start_deployment();
    uint64_t baked_ms;

    world_settle(&world);
    ck_assert_int_eq(service->shift.at.stage, SHIFT_BAKE_TIME);
    ck_assert_uint_eq(service->shift.at.production, SHIFT_ALL);
    ck_assert_uint_eq(running(service, 1), TASKS);
    ck_assert_uint_eq(running(service, 2), TASKS);
    ck_assert_str_eq(world_zones(&world, service), "4 4 4");
    ck_assert(!service->steady);
    baked_ms = service->shift.at.since_ms + BAKE_MS;
    ck_assert_uint_eq(world.next_wakeup_ms, baked_ms);
    world.now_ms = baked_ms;
    world_settle(&world);
    ck_assert(!service->shifts);
    ck_assert_int_eq(service->shift_end, SHIFT_SUCCEEDED);
    ck_assert_uint_eq(running(service, 1), 0);
    ck_assert_uint_eq(running(service, 2), TASKS);
    ck_assert_uint_eq(world_count_events(&world, "deployment completed"), 2);
    ck_assert(service->steady);
}

TEST(going_back_costs_the_old_revision_nothing)
{
    struct world_service *service = start_deployment();

    world_settle(&world);
    service->shift.give_up = true;
    world_put_service(&world, service);
    world_turn(&world);
    ck_assert(service->shift.at.back);
    ck_assert_uint_eq(service->shift.at.production, 0);
    ck_assert_uint_eq(running(service, 1), TASKS);
    service->shift.give_up = false;
    world_settle(&world);
    ck_assert_int_eq(service->shift_end, SHIFT_ROLLED_BACK);
    ck_assert_uint_eq(running(service, 1), TASKS);
    ck_assert_uint_eq(world_count(&world, service, 2, VIEW_TASK_STOPPED), TASKS);
    ck_assert_uint_eq(world.started, 2 * TASKS);
}

TEST(traffic_waits_for_the_last_task)
{
    struct world_service *service = start_deployment();

    world_turn(&world);
    ck_assert_int_eq(service->shift.at.stage, SHIFT_SCALE_UP);
    for (int turn = 0; turn < 5; turn++)
        world_turn(&world); /* The tasks were started but are not running yet. */
    ck_assert_uint_eq(world_count(&world, service, 2, VIEW_TASK_PENDING), TASKS);
    ck_assert_int_eq(service->shift.at.stage, SHIFT_SCALE_UP);
    ck_assert_uint_eq(service->shift.at.test, 0);
}

SUITE(.set_up = set_up, .tear_down = tear_down);
