#include <check.h>
#include <stdlib.h>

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

/* ---- rolling deployments, with one task changing state per turn */

static const struct {
    uint32_t desired, minimum, maximum;
    uint32_t lower, upper;
} rolls[] = {
    {6, 100, 200, 6, 12}, {6, 100, 150, 6, 9}, {6, 50, 100, 3, 6},  {5, 50, 150, 3, 7},
    {3, 0, 100, 0, 3},    {7, 75, 125, 6, 8},  {1, 100, 200, 1, 2}, {1, 0, 100, 0, 1},
};

static uint32_t tasks_in_transition(const struct world_service *service)
{
    return world_count(&world, service, 0, VIEW_TASK_PENDING) +
           world_count(&world, service, 0, VIEW_TASK_STOPPING);
}

TEST(a_new_revision_rolls_within_its_bounds, .rows = ROWS(rolls))
{
    struct world_service *service = world_add_service(&world, rolls[_i].desired, 100, 100);
    struct rng rng;
    int turn_count;

    rng_seed(&rng, (uint64_t)_i);
    service->minimum = rolls[_i].minimum;
    service->maximum = rolls[_i].maximum;
    world_put_service(&world, service);
    world_settle(&world);
    world_add_revision(&world, service, 200, 200);
    for (turn_count = 0; turn_count < 500; turn_count++) {
        size_t items = world_turn(&world);

        ck_assert_uint_ge(world_running(&world, service), rolls[_i].lower);
        ck_assert_uint_le(world_desired_running(&world, service), rolls[_i].upper);
        if (items == 0 && tasks_in_transition(service) == 0)
            break;
        if (tasks_in_transition(service))
            world_run_one(&world, rng_below(&rng, tasks_in_transition(service)));
    }
    ck_assert_int_lt(turn_count, 500);
    ck_assert_uint_eq(world_count(&world, service, 2, VIEW_TASK_RUNNING), rolls[_i].desired);
    ck_assert_uint_eq(world_desired_running(&world, service), rolls[_i].desired);
    ck_assert(world_primary(service)->completed);
    ck_assert(service->deployments[0].gone);
    ck_assert(service->steady);
    ck_assert_uint_eq(world_count_events(&world, "(deployment ecs-svc/2) deployment completed."),
                      1);
}

TEST(a_rolling_update_leaves_the_tasks_balanced)
{
    struct world_service *service = world_add_service(&world, 6, 100, 100);

    world_lose(&world, 5);
    world_lose(&world, 6);
    world_settle(&world);
    ck_assert_str_eq(world_zones(&world, service), "3 3 0");
    world_return(&world, 5);
    world_return(&world, 6);
    world_add_revision(&world, service, 100, 100);
    world_settle(&world);
    ck_assert_str_eq(world_zones(&world, service), "2 2 2");
    for (uint64_t seq = 1; seq <= 6; seq++)
        ck_assert_uint_eq(world_on_worker(&world, service, seq), 1);
}

TEST(a_blocked_rolling_update_causes_one_event_per_revision)
{
    struct world_service *service = world_add_service(&world, 3, 100, 100);

    service->maximum = 100;
    world_put_service(&world, service);
    world_settle(&world);
    world_add_revision(&world, service, 100, 100);
    world_settle(&world);
    world_put_service(&world, service);
    world_settle(&world);
    ck_assert_uint_eq(world_count_events(&world,
                                         "was unable to stop or start tasks during a deployment "
                                         "because of the service deployment configuration."),
                      1);
    ck_assert_uint_eq(world_count(&world, service, 1, VIEW_TASK_RUNNING), 3);
    world_add_revision(&world, service, 100, 100);
    world_settle(&world);
    ck_assert_uint_eq(world_count_events(&world, "was unable to stop or start"), 2);
    service->maximum = 134; /* 4 tasks. */
    world_put_service(&world, service);
    world_settle(&world);
    ck_assert_uint_eq(world_count(&world, service, 3, VIEW_TASK_RUNNING), 3);
}

TEST(a_revision_that_never_starts_leaves_the_old_one_alone)
{
    struct world_service *service = world_add_service(&world, 4, 100, 100);

    world_settle(&world);
    world_add_revision(&world, service, 9999, 100);
    world_settle(&world);
    ck_assert_uint_eq(world_count(&world, service, 1, VIEW_TASK_RUNNING), 4);
    ck_assert_uint_eq(world_count_events(&world, "insufficient CPU"), 1);
    world_add_revision(&world, service, 50, 50);
    world_settle(&world);
    ck_assert_uint_eq(world_count(&world, service, 3, VIEW_TASK_RUNNING), 4);
    ck_assert(world_primary(service)->completed);
}

/* ---- health */

TEST(old_tasks_stay_until_as_many_new_ones_are_healthy)
{
    struct world_service *service = world_add_service(&world, 4, 100, 100);

    world.healthy_after_ms = 1000;
    world_settle(&world);
    ck_assert(!service->steady);
    world_pass(&world, 1100);
    ck_assert(service->steady);
    world_add_revision(&world, service, 100, 100);
    world_settle(&world);
    world_pass(&world, 500);
    ck_assert_uint_eq(world_count(&world, service, 1, VIEW_TASK_RUNNING), 4);
    ck_assert_uint_eq(world_count(&world, service, 2, VIEW_TASK_RUNNING), 4);
    ck_assert_uint_le(world.next_wakeup_ms, world.now_ms + 600);
    world_pass(&world, 600);
    ck_assert_uint_eq(world_count(&world, service, 1, VIEW_TASK_RUNNING), 0);
    ck_assert(world_primary(service)->completed);
    ck_assert(service->steady);
    ck_assert_uint_eq(world.next_wakeup_ms, PLAN_NEVER); /* A steady service needs no wakeup. */
}

TEST(a_task_that_fails_its_health_checks_is_replaced_first)
{
    struct world_service *service = world_add_service(&world, 3, 100, 100);
    struct world_task *unhealthy = &world.tasks[0];

    world_settle(&world);
    unhealthy->leaving = true;
    unhealthy->healthy_ms = VIEW_NEVER;
    service->steady = false;
    world_put_task(&world, unhealthy);
    world_turn(&world);
    ck_assert_uint_eq(world_count(&world, service, 0, VIEW_TASK_PENDING), 1);
    ck_assert_int_eq(unhealthy->phase, VIEW_TASK_RUNNING);
    world_settle(&world);
    ck_assert_int_eq(unhealthy->phase, VIEW_TASK_STOPPED);
    ck_assert_uint_eq(world_running(&world, service), 3);
    ck_assert(service->steady);
}

/* ---- failed deployments and rollbacks */

TEST(a_failed_revision_starts_nothing_and_the_old_one_serves_on)
{
    struct world_service *service = world_add_service(&world, 4, 100, 100);

    world_settle(&world);
    world_add_revision(&world, service, 100, 100)->failed = true;
    world_put_service(&world, service);
    world_settle(&world);
    ck_assert_uint_eq(world_count(&world, service, 1, VIEW_TASK_RUNNING), 4);
    ck_assert_uint_eq(world_desired_running(&world, service), 4);
    ck_assert(!service->steady);
}

TEST(after_a_rollback_the_old_tasks_are_the_service_again)
{
    struct world_service *service = world_add_service(&world, 4, 100, 100);
    size_t started;

    world_settle(&world);
    world_add_revision(&world, service, 100, 100);
    world_turn(&world); /* Four new tasks are starting. */
    started = world.started;
    world_roll_back(&world, service);
    world_settle(&world);
    ck_assert_uint_eq(world_count(&world, service, 1, VIEW_TASK_RUNNING), 4);
    ck_assert_uint_eq(world_desired_running(&world, service), 4);
    ck_assert_uint_eq(world.started, started); /* No task was replaced. */
    ck_assert(service->steady);
    ck_assert_uint_eq(world_count_events(&world, "(deployment ecs-svc/1) deployment completed."),
                      2);
}

/* Build the same view in a different order. */
TEST(the_same_view_gives_the_same_plan)
{
    scope(view_free) struct view *other = view_new();
    scope(plan_fini) struct plan plan = {0};
    scope(plan_fini) struct plan same = {0};
    struct world_service *service = world_add_service(&world, 7, 100, 100);
    struct view *own = world.view;

    world_settle(&world);
    world_lose(&world, 3);
    world_scale(&world, service, 11);
    world.view = other;
    for (size_t i = world.task_count; i-- > 0;)
        world_put_task(&world, &world.tasks[i]);
    world_put_service(&world, service);
    for (uint64_t seq = world.worker_count; seq > 0; seq--)
        world_put_worker(&world, seq);
    world.view = own;
    schedule(own, world.now_ms, WORLD_BUDGET, &plan);
    schedule(other, world.now_ms, WORLD_BUDGET, &same);
    ck_assert_uint_eq(plan.count, same.count);
    ck_assert_int_eq(plan.items[0].kind, PLAN_START);
    ck_assert_uint_eq(plan.items[0].count, same.items[0].count);
    ck_assert_mem_eq(plan.items[0].seqs, same.items[0].seqs,
                     plan.items[0].count * sizeof(uint64_t));
}

SUITE(.set_up = set_up, .tear_down = tear_down);
