/* Tests for DAEMON services: one task on each worker, with capacity reserved for it. */
#include <check.h>
#include <stdlib.h>

#include "scheduler/placement/place.h"
#include "tests/unit/cases.h"
#include "tests/unit/sched_world.h"

static struct world world;
static struct world_service *agent;

static struct world_service *add_daemon(uint32_t cpu)
{
    struct world_service *service = &world.services[world.service_count];

    world_add_service(&world, 0, cpu, 100);
    service->daemon = true;
    service->minimum = 0;
    service->maximum = 100;
    world_put_service(&world, service);
    return service;
}

static void set_up(void)
{
    world_init_lab(&world);
    agent = add_daemon(1000);
    world_settle(&world);
}

static void tear_down(void)
{
    world_fini(&world);
}

static void ck_assert_one_each(const struct world_service *service, uint64_t except_seq)
{
    for (uint64_t seq = 1; seq <= world.worker_count; seq++)
        ck_assert_uint_eq(world_on_worker(&world, service, seq), seq != except_seq);
}

static void drain(uint64_t worker_seq, bool draining)
{
    world_worker(&world, worker_seq)->draining = draining;
    world_put_worker(&world, worker_seq);
}

static size_t place_standalone(uint32_t cpu, size_t count)
{
    struct place_request request = {
        .cluster_seq = WORLD_CLUSTER, .cpu = cpu, .memory = 1, .count = count};
    struct place_result result;
    size_t placed;

    place(world.view, &request, &result);
    placed = result.placed;
    view_release(world.view, result.token, 0);
    place_result_fini(&result);
    return placed;
}

TEST(each_worker_has_one)
{
    ck_assert_one_each(agent, 0);
    ck_assert(agent->steady);
    ck_assert(world_primary(agent)->completed);
    ck_assert_uint_eq(agent->desired, 6);
    ck_assert_uint_eq(world_count_events(&world, "steady state"), 1);
    ck_assert_uint_eq(world_turn(&world), 0);
}

TEST(a_worker_that_comes_gets_one_at_once)
{
    uint64_t seq = world_add_worker(&world, "a", 4096, 4096);

    world_turn(&world);
    ck_assert_uint_eq(world_on_worker(&world, agent, seq), 1);
    world_settle(&world);
    ck_assert_one_each(agent, 0);
    ck_assert_uint_eq(agent->desired, 7);
}

TEST(a_task_that_ends_is_replaced_where_it_was)
{
    world_set_phase(&world, &world.tasks[2], VIEW_TASK_STOPPING);
    world_turn(&world); /* No second task starts while the first is stopping. */
    ck_assert_uint_eq(world.started, 6);
    world_settle(&world);
    ck_assert_one_each(agent, 0);
    ck_assert_uint_eq(world.started, 7);
}

TEST(a_lost_worker_is_not_counted_and_gets_its_own_when_it_returns)
{
    world_lose(&world, 4);
    world_settle(&world);
    ck_assert_one_each(agent, 4);
    ck_assert_uint_eq(agent->desired, 5);
    ck_assert(agent->steady);
    world_return(&world, 4);
    world_settle(&world);
    ck_assert_one_each(agent, 0);
    ck_assert_uint_eq(agent->desired, 6);
}

/* Each worker has 4,096 CPU units; the daemon uses 1,000. */
TEST(other_tasks_do_not_use_the_capacity_of_a_missing_daemon_task)
{
    world_set_phase(&world, &world.tasks[0], VIEW_TASK_STOPPED);
    ck_assert_uint_eq(place_standalone(3097, 6), 0);
    ck_assert_uint_eq(place_standalone(3096, 6), 6);
    world_settle(&world);
    ck_assert_one_each(agent, 0);
}

TEST(capacity_is_reserved_as_soon_as_a_daemon_is_created)
{
    struct world_service *second = add_daemon(2000);
    struct world_service *third = add_daemon(1000);

    ck_assert_uint_eq(place_standalone(97, 6), 0);
    ck_assert_uint_eq(place_standalone(96, 6), 6);
    world_settle(&world);
    ck_assert_one_each(second, 0);
    ck_assert_one_each(third, 0);
    ck_assert_uint_eq(place_standalone(96, 6), 6);
}

TEST(a_daemon_reports_a_full_worker_and_gets_capacity_when_it_is_freed)
{
    struct world_service *web = world_add_service(&world, 6, 3000, 100);
    struct world_service *late;

    world_settle(&world);
    late = add_daemon(1000);
    world_settle(&world);
    ck_assert_uint_eq(world_desired_running(&world, late), 0);
    ck_assert_uint_eq(late->desired, 6);
    ck_assert(!late->steady);
    ck_assert_uint_eq(world_count_events(&world, "insufficient CPU"), 1);
    world_scale(&world, web, 5);
    world_settle(&world);
    ck_assert_uint_eq(world_running(&world, late), 1);
    /* No other task gets the capacity that a daemon was waiting for. */
    world_scale(&world, web, 6);
    world_settle(&world);
    ck_assert_uint_eq(world_running(&world, web), 5);
    ck_assert_uint_eq(world_running(&world, late), 1);
}

TEST(it_is_the_last_to_leave_a_draining_worker)
{
    struct world_service *web = world_add_service(&world, 6, 100, 100);

    world_settle(&world);
    drain(3, true);
    world_turn(&world);
    ck_assert_uint_eq(world_on_worker(&world, agent, 3), 1);
    ck_assert_uint_eq(world_on_worker(&world, web, 3), 1);
    world_settle(&world);
    ck_assert_uint_eq(world_on_worker(&world, web, 3), 0);
    ck_assert_one_each(agent, 3);
    ck_assert_uint_eq(agent->desired, 5);
    drain(3, false);
    world_settle(&world);
    ck_assert_one_each(agent, 0);
}

/* Run the deployment, checking that at least `min_running` tasks run and no worker has two. Return
 * the number of turns taken. */
static int roll(uint32_t min_running)
{
    int turn_count = 0;

    for (; !world_primary(agent)->completed; turn_count++) {
        ck_assert_int_lt(turn_count, 100);
        world_turn(&world);
        ck_assert_uint_ge(world_running(&world, agent), min_running);
        for (uint64_t seq = 1; seq <= world.worker_count; seq++)
            ck_assert_uint_le(world_on_worker(&world, agent, seq), 1);
        world_run_tasks(&world);
    }
    ck_assert_uint_eq(world_count(&world, agent, world_primary(agent)->seq, VIEW_TASK_RUNNING), 6);
    ck_assert_uint_eq(world_running(&world, agent), 6);
    return turn_count;
}

TEST(it_is_where_its_constraints_allow)
{
    world_primary(agent)->member = "attribute:ecs.availability-zone != b";
    world_put_service(&world, agent);
    world_settle(&world);
    ck_assert_str_eq(world_zones(&world, agent), "2 0 2");
    ck_assert_uint_eq(agent->desired, 4);
    ck_assert(agent->steady);
    /* No capacity is reserved on excluded workers. */
    ck_assert_uint_eq(place_standalone(4096, 6), 2);
}

TEST(a_new_revision_replaces_them_at_once_where_all_may_be_missing)
{
    world_add_revision(&world, agent, 1000, 100);
    ck_assert_int_le(roll(0), 5);
}

TEST(a_new_revision_replaces_as_many_at_a_time_as_may_be_missing)
{
    agent->minimum = 80; /* Five of six. */
    world_add_revision(&world, agent, 1000, 100);
    ck_assert_int_ge(roll(5), 12);
}

TEST(one_that_is_to_be_replaced_is)
{
    world.tasks[2].leaving = true;
    world_put_task(&world, &world.tasks[2]);
    world_settle(&world);
    ck_assert_int_eq(world.tasks[2].phase, VIEW_TASK_STOPPED);
    ck_assert_one_each(agent, 0);
}

TEST(a_protected_task_is_replaced_when_that_is_over)
{
    uint64_t until_ms = world.now_ms + 60000;

    world.tasks[0].protected_until_ms = until_ms;
    world_put_task(&world, &world.tasks[0]);
    world_add_revision(&world, agent, 1000, 100);
    world_settle(&world);
    ck_assert_uint_eq(world_count(&world, agent, 1, VIEW_TASK_RUNNING), 1);
    ck_assert_uint_eq(world_count(&world, agent, 2, VIEW_TASK_RUNNING), 5);
    ck_assert_uint_eq(world.next_wakeup_ms, until_ms);
    ck_assert_uint_eq(world_count_events(&world, "unable to stop"), 0);
    world.now_ms = until_ms;
    world_settle(&world);
    ck_assert_uint_eq(world_count(&world, agent, 2, VIEW_TASK_RUNNING), 6);
}

TEST(a_minimum_percentage_that_blocks_a_deployment_causes_an_event)
{
    agent->minimum = 90;
    world_add_revision(&world, agent, 1000, 100);
    world_settle(&world);
    ck_assert_uint_eq(world_count(&world, agent, 1, VIEW_TASK_RUNNING), 6);
    ck_assert_uint_eq(
        world_count_events(&world, "unable to stop or start tasks during a deployment"), 1);
}

TEST(it_backs_off_after_failed_starts)
{
    world_set_phase(&world, &world.tasks[0], VIEW_TASK_STOPPED);
    world_primary(agent)->start_after_ms = world.now_ms + 60000;
    world_primary(agent)->back_off_ms = 60000;
    world_put_service(&world, agent);
    world_settle(&world);
    ck_assert_uint_eq(world.started, 6);
    ck_assert_uint_le(world.next_wakeup_ms, world_primary(agent)->start_after_ms);
    world.now_ms = world_primary(agent)->start_after_ms;
    world_settle(&world);
    ck_assert_one_each(agent, 0);
}

TEST(a_deleted_one_leaves_no_task_and_no_room_held)
{
    agent->status = VIEW_SERVICE_DRAINING;
    world_put_service(&world, agent);
    world_settle(&world);
    ck_assert_uint_eq(world_desired_running(&world, agent), 0);
    ck_assert_int_eq(agent->status, VIEW_SERVICE_INACTIVE);
    ck_assert_uint_eq(place_standalone(4096, 6), 6);
}

/* ---- random events */

static uint32_t random_state;

static uint32_t random_below(uint32_t below)
{
    random_state = random_state * 1664525u + 1013904223u;
    return (random_state >> 8) % below;
}

static void disturb(struct world_service *web)
{
    uint64_t seq = random_below((uint32_t)world.worker_count) + 1;
    struct world_task *task = &world.tasks[random_below((uint32_t)world.task_count)];

    switch (random_below(7)) {
    case 0:
        world_lose(&world, seq);
        break;
    case 1:
        world_return(&world, seq);
        break;
    case 2:
        drain(seq, !world_worker(&world, seq)->draining);
        break;
    case 3:
        world_scale(&world, web, random_below(20));
        break;
    case 4:
        if (agent->deployment_count < WORLD_REVISIONS)
            world_add_revision(&world, agent, 500 + random_below(1000), 100);
        break;
    default:
        if (task->phase != VIEW_TASK_STOPPED)
            world_set_phase(&world, task, VIEW_TASK_STOPPED);
        break;
    }
}

/* Every connected worker with enough capacity runs one daemon task. */
TEST(each_worker_has_one_whatever_happens, .rows = 100)
{
    struct world_service *web = world_add_service(&world, 12, 700, 100);

    random_state = (uint32_t)_i;
    for (int round = 0; round < 60; round++) {
        for (uint32_t i = random_below(5); i > 0; i--) {
            disturb(web);
            if (random_below(2))
                world_turn(&world);
            if (random_below(2))
                world_run_tasks(&world);
        }
        world_settle(&world);
        for (uint64_t seq = 1; seq <= world.worker_count; seq++) {
            const struct world_worker *worker = world_worker(&world, seq);
            uint32_t has = world_on_worker(&world, agent, seq);
            uint32_t others = world_on_worker(&world, web, seq);
            bool wanted = !worker->lost && others * 700 + world_primary(agent)->cpu <= 4096;

            /* The daemon leaves last, and the other tasks may have nowhere to go. */
            if (worker->draining)
                wanted = has && others > 0;
            ck_assert_msg(has == wanted, "round %d, worker %d: %u beside %u others", round,
                          (int)seq, has, others);
        }
    }
    for (uint64_t seq = 1; seq <= world.worker_count; seq++) {
        world_return(&world, seq);
        drain(seq, false);
    }
    agent->status = web->status = VIEW_SERVICE_DRAINING;
    world_put_service(&world, agent);
    world_put_service(&world, web);
    world_settle(&world);
    ck_assert_uint_eq(place_standalone(4096, 6), 6); /* No capacity remains reserved. */
}

SUITE(.set_up = set_up, .tear_down = tear_down);
