/* Test which unhealthy tasks are replaced, how many, and when. */
#include "scheduler/service/unhealthy.h"
#include "tests/unit/cases.h"
#include "tests/unit/sched_world.h"

static struct world world;

/* ---- the numbers */

static const struct {
    const char *why;
    struct unhealthy_now now;
    struct unhealthy_next next;
} cases[] = {
    {"nobody is unhealthy", {.desired_count = 10}, {0}},
    {"one is replaced", {.desired_count = 3, .unhealthy = 1}, {.replace = 1}},
    {"of a small service one at a time", {.desired_count = 3, .unhealthy = 3}, {.replace = 1}},
    {"of a large one a tenth", {.desired_count = 59, .unhealthy = 59}, {.replace = 5}},
    {"not while others are on their way or not judged yet",
     {.desired_count = 3, .unhealthy = 1, .undecided = 1},
     {0}},
    {"not while others are replaced, whose successors are to start",
     {.desired_count = 3, .unhealthy = 1, .replaced = 1, .starts = true},
     {0}},
    {"who has a successor is stopped, whatever that one is",
     {.desired_count = 3, .unhealthy = 1, .replaced = 1},
     {.stop = 1}},
    {"but not before it is judged", {.desired_count = 3, .undecided = 1, .replaced = 1}, {0}},
    {"of many that failed their own checks, as many stay as are desired",
     {.desired_count = 3, .count = 6, .replaced = 6},
     {.stop = 3}},
    {"and without room for successors one goes at a time",
     {.desired_count = 3, .count = 3, .replaced = 3},
     {.stop = 1}},
};

TEST(how_many_follows_from_what_is_known, .rows = ROWS(cases))
{
    struct unhealthy_next next;

    unhealthy_decide(&cases[_i].now, &next);
    ck_assert_msg(next.replace == cases[_i].next.replace && next.stop == cases[_i].next.stop,
                  "%s: %u, %u", cases[_i].why, next.replace, next.stop);
}

/* ---- in a cluster */

static struct world_service *balanced(uint32_t desired)
{
    struct world_service *service = world_add_service(&world, desired, 10, 10);

    service->balanced = true;
    world_put_service(&world, service);
    return service;
}

/* Set the health of all tasks that have no result yet. */
static void set_health_of_new(bool healthy)
{
    for (size_t i = 0; i < world.task_count; i++)
        if (world.tasks[i].healthy_ms == VIEW_NEVER && !world.tasks[i].unhealthy)
            world_report_health(&world, &world.tasks[i], healthy);
}

TEST(a_rollout_is_complete_when_its_targets_are_healthy)
{
    struct world_service *service = balanced(3);

    world_pass(&world, 3600 * 1000);
    ck_assert(!service->steady);
    set_health_of_new(true);
    world_settle(&world);
    ck_assert(service->steady);
}

TEST(an_unhealthy_task_is_replaced_first_and_stopped_then)
{
    struct world_service *service = balanced(3);

    world_settle(&world);
    set_health_of_new(true);
    world_settle(&world);
    world_report_health(&world, &world.tasks[1], false);
    world_settle(&world);
    ck_assert_uint_eq(world_running(&world, service), 4);
    world_pass(&world, 3600 * 1000); /* The new task has no health result. */
    ck_assert_uint_eq(world_running(&world, service), 4);
    set_health_of_new(true);
    world_settle(&world);
    ck_assert_int_eq(world.tasks[1].phase, VIEW_TASK_STOPPED);
    ck_assert_uint_eq(world_running(&world, service), 3);
    ck_assert(service->steady);
}

/* All tasks are unhealthy, and so are their replacements. */
TEST(a_common_cause_ends_a_tenth_at_a_time)
{
    struct world_service *service = balanced(30);

    world_settle(&world);
    set_health_of_new(true);
    world_settle(&world);
    for (size_t i = 0; i < 30; i++)
        world_report_health(&world, &world.tasks[i], false);
    for (int round = 0; round < 10; round++) {
        world_settle(&world);
        ck_assert_uint_eq(world_running(&world, service), 33);
        ck_assert_uint_eq(world.started, 30 + 3 * ((size_t)round + 1));
        set_health_of_new(false);
    }
    world_settle(&world);
    for (size_t i = 0; i < 30; i++) /* Every original task was replaced. */
        ck_assert_int_eq(world.tasks[i].phase, VIEW_TASK_STOPPED);
}

TEST(nothing_is_replaced_in_the_grace_period)
{
    struct world_service *service = balanced(3);

    service->grace_ms = 60000;
    world_put_service(&world, service);
    world_settle(&world);
    set_health_of_new(false);
    world_pass(&world, 50000);
    ck_assert_uint_eq(world.started, 3);
    ck_assert_uint_le(world.next_wakeup_ms, world.tasks[2].started_ms + 60000);
    world_pass(&world, 10000);
    ck_assert_uint_eq(world.started, 4);
}

TEST(without_room_for_another_one_it_is_stopped_first)
{
    struct world_service *service = balanced(4);

    service->minimum = 50;
    service->maximum = 100;
    world_put_service(&world, service);
    world_settle(&world);
    set_health_of_new(true);
    world_settle(&world);
    for (size_t i = 0; i < 4; i++)
        world_report_health(&world, &world.tasks[i], false);
    world_settle(&world);
    ck_assert_uint_eq(world.started, 5);
    ck_assert_uint_eq(world_running(&world, service), 4);
}

TEST(a_daemon_is_replaced_where_it_is)
{
    struct world_service *service = balanced(0);

    service->daemon = true;
    service->minimum = 0;
    service->maximum = 100;
    world_put_service(&world, service);
    world_settle(&world);
    set_health_of_new(true);
    world_settle(&world);
    ck_assert_uint_eq(world_running(&world, service), 6);
    world_report_health(&world, &world.tasks[2], false);
    world_settle(&world);
    ck_assert_uint_eq(world.started, 7);
    ck_assert_uint_eq(world.tasks[6].worker_seq, world.tasks[2].worker_seq);
    ck_assert_int_eq(world.tasks[2].phase, VIEW_TASK_STOPPED);
}

static void set_up(void)
{
    world_init_lab(&world);
}

static void tear_down(void)
{
    world_fini(&world);
}

SUITE(.set_up = set_up, .tear_down = tear_down);
