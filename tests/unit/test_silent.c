/* Test services that wait longer for silent workers, and services that choose which tasks stop
 * first. */
#include "scheduler/view/silent_workers.h"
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

/* Mark the worker as lost but keep its tasks, as LoseWorkers does for a service with a longer
 * timeout. */
static void fall_silent(uint64_t worker_seq)
{
    world_worker(&world, worker_seq)->lost = true;
    world_worker(&world, worker_seq)->silent_ms = world.now_ms;
    world_put_worker(&world, worker_seq);
}

static struct world_service *add_service_with_timeout(uint64_t lost_after_ms)
{
    struct world_service *service = world_add_service(&world, 6, 10, 10);

    service->tags.lost_after_ms = lost_after_ms;
    world_put_service(&world, service);
    world_settle(&world);
    return service;
}

/* Run the scheduler until it plans to lose worker 1, for at most `max_ms`. Return that time, or
 * 0. */
static uint64_t lost_at(uint64_t max_ms)
{
    for (uint64_t end_ms = world.now_ms + max_ms; world.now_ms < end_ms; world.now_ms += 100) {
        scope(plan_fini) struct plan plan = {0};

        schedule(world.view, world.now_ms, WORLD_BUDGET, &plan);
        for (size_t i = 0; i < plan.count; i++) {
            view_release(world.view, plan.items[i].token, 0);
            if (plan.items[i].kind != PLAN_LOSE)
                continue;
            ck_assert_uint_eq(plan.items[i].seqs[0], 1);
            return world.now_ms;
        }
    }
    return 0;
}

TEST(a_silent_worker_is_lost_when_the_timeout_is_over)
{
    uint64_t began_ms, at_ms;

    add_service_with_timeout(60000);
    began_ms = world.now_ms;
    fall_silent(1);
    at_ms = lost_at(120000);
    ck_assert_uint_ge(at_ms, began_ms + 60000);
    ck_assert_uint_le(at_ms, began_ms + 60000 + SILENT_CHECK_MS + 100);
}

TEST(an_empty_silent_worker_is_checked_again_when_it_has_a_task)
{
    fall_silent(1);
    ck_assert_uint_eq(lost_at(10000), 0);
    view_put_task(world.view, &(struct view_task){.seq = 1, .worker_seq = 1});
    ck_assert_uint_ne(lost_at(10000), 0);
}

TEST(a_lost_timeout_of_never_does_not_apply_to_stopping_tasks)
{
    add_service_with_timeout(SERVICE_TAG_NEVER);
    fall_silent(1);
    ck_assert_uint_eq(lost_at(1000000), 0);
    for (size_t i = 0; i < world.task_count; i++)
        if (world.tasks[i].worker_seq == 1)
            world_set_phase(&world, &world.tasks[i], VIEW_TASK_STOPPING);
    ck_assert_uint_ne(lost_at(10000), 0);
}

TEST(a_new_leader_gives_it_time_to_return)
{
    uint64_t began_ms;

    add_service_with_timeout(10000);
    fall_silent(1);
    world.now_ms += 100000; /* There was no leader. */
    view_release_all(world.view);
    began_ms = world.now_ms;
    ck_assert_uint_ge(lost_at(20000), began_ms + SILENT_GRACE_MS);
}

TEST(many_due_workers_are_lost_by_one_small_command_at_a_time)
{
    enum { WORKERS = 6, TASKS = PLAN_TASKS_MAX / 2 };
    uint64_t seq = 0;

    for (uint64_t worker = 1; worker <= WORKERS; worker++) {
        for (int i = 0; i < TASKS; i++)
            view_put_task(world.view, &(struct view_task){.seq = ++seq, .worker_seq = worker});
        fall_silent(worker);
    }
    ck_assert_uint_eq(lost_at(100), 0);
    world.now_ms += SILENT_GRACE_MS;
    for (uint64_t first = 1; first < WORKERS; first += 2) {
        scope(plan_fini) struct plan plan = {0};

        schedule(world.view, world.now_ms, WORLD_BUDGET, &plan);
        schedule(world.view, world.now_ms, WORLD_BUDGET, &plan);
        ck_assert_uint_eq(plan.count, 1);
        ck_assert_uint_eq(plan.items[0].count, 2);
        ck_assert_uint_eq(plan.items[0].seqs[0], first);
        ck_assert_uint_gt(plan.next_wakeup_ms, world.now_ms);
        view_release(world.view, plan.items[0].token, 0);
    }
}

/* Six tasks with seqs 1 to 6, of which four are stopped. */
static const struct {
    enum service_stop_first first;
    size_t left[2];
} preferences[] = {{STOP_FIRST_OLDEST, {5, 6}}, {STOP_FIRST_NEWEST, {1, 2}}};

TEST(a_service_s_tag_decides_which_tasks_stop_first, .rows = ROWS(preferences))
{
    struct world_service *service = world_add_service(&world, 6, 10, 10);

    service->tags.stop_first = preferences[_i].first;
    world_settle(&world);
    world_scale(&world, service, 2);
    world_settle(&world);
    ck_assert_uint_eq(world_running(&world, service), 2);
    for (size_t i = 0; i < 2; i++)
        ck_assert_int_eq(world.tasks[preferences[_i].left[i] - 1].phase, VIEW_TASK_RUNNING);
}

TEST(the_fullest_worker_gives_first)
{
    struct world_service *service = world_add_service(&world, 6, 10, 10);

    service->tags.stop_first = STOP_FIRST_FULLEST;
    world_settle(&world);
    for (size_t i = 0; i < 3; i++) { /* Other tasks on the first worker. */
        struct world_task *task = &world.tasks[world.task_count++];

        *task = (struct world_task){
            .seq = world.task_count, .worker_seq = 1, .phase = VIEW_TASK_RUNNING};
        world_put_task(&world, task);
    }
    world_scale(&world, service, 5);
    world_settle(&world);
    ck_assert_uint_eq(world_on_worker(&world, service, 1), 0);
}

SUITE(.set_up = set_up, .tear_down = tear_down);
