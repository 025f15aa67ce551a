/* Tests the scheduler when members fail, and when tasks must wait for a particular worker. */
#include "tests/unit/cases.h"
#include "tests/unit/sched_world.h"

enum { GRACE_MS = 60000, MINUTE_MS = 60000 };

static struct world world;
static struct world_service *service;

static void set_up(void)
{
    world_init(&world);
    for (int i = 0; i < 3; i++)
        world_add_worker(&world, "a", 1024, 1024);
}

static void tear_down(void)
{
    world_fini(&world);
}

/* ---- members */

/* Each member fills a worker. The tasks are those of members 0 to 2, in order. */
static void run_members(void)
{
    service = world_add_service(&world, 3, 1024, 1024);
    service->tags.members = true;
    service->grace_ms = GRACE_MS;
    world_put_service(&world, service);
    world_settle(&world);
    ck_assert_uint_eq(world_running(&world, service), 3);
}

TEST(unhealthy_members_are_replaced_one_by_one_after_their_grace_period)
{
    run_members();
    for (size_t i = 0; i < 2; i++) {
        world.tasks[i].started_ms = world.now_ms;
        world_report_health(&world, &world.tasks[i], false);
    }
    world_settle(&world);
    ck_assert_uint_eq(world.stopped, 0);
    ck_assert_uint_eq(world.next_wakeup_ms, world.tasks[0].started_ms + GRACE_MS);

    world.now_ms += GRACE_MS;
    world_turn(&world);
    world_turn(&world);
    ck_assert_int_eq(world.tasks[0].phase, VIEW_TASK_STOPPING);
    ck_assert_uint_eq(world.stopped, 1);
    world_hold(&world, 200, 10, service, 2);
    ck_assert_uint_eq(world.stopped, 2);
    ck_assert_uint_eq(world_running(&world, service), 3);
}

/* Without a load balancer, the view has such a task as leaving. */
TEST(a_member_that_fails_its_own_checks_stays_for_its_grace_period)
{
    run_members();
    world.tasks[0].started_ms = world.now_ms;
    world.tasks[0].leaving = true;
    world_report_health(&world, &world.tasks[0], false);
    world_settle(&world);
    ck_assert_uint_eq(world.stopped, 0);
    world.now_ms += GRACE_MS;
    world_settle(&world);
    ck_assert_uint_eq(world.stopped, 1);
}

TEST(a_member_leaves_a_draining_worker_only_when_another_has_room)
{
    uint64_t drained;

    run_members();
    drained = world.tasks[0].worker_seq;
    world_worker(&world, drained)->draining = true;
    world_put_worker(&world, drained);
    world_pass(&world, MINUTE_MS);
    ck_assert_uint_eq(world.stopped, 0);

    world_add_worker(&world, "b", 1024, 1024);
    world_pass(&world, MINUTE_MS);
    ck_assert_uint_eq(world_on_worker(&world, service, drained), 0);
    ck_assert_uint_eq(world_running(&world, service), 3);
}

TEST(a_protected_member_is_scaled_in_when_its_protection_ends)
{
    run_members();
    world.tasks[2].protected_until_ms = world.now_ms + MINUTE_MS;
    world_put_task(&world, &world.tasks[2]);
    world_scale(&world, service, 2);
    world_settle(&world);
    ck_assert_uint_eq(world.stopped, 0);
    world_pass(&world, MINUTE_MS);
    ck_assert_int_eq(world.tasks[2].phase, VIEW_TASK_STOPPED);
}

TEST(no_member_starts_with_a_revision_that_has_failed)
{
    run_members();
    world_add_revision(&world, service, 512, 512)->failed = true;
    world_put_service(&world, service);
    world_set_phase(&world, &world.tasks[0], VIEW_TASK_STOPPED);
    world_pass(&world, MINUTE_MS);
    ck_assert_uint_eq(world.started, 3);
    ck_assert_uint_eq(world.stopped, 0);
}

/* ---- volumes */

/* Add a service whose one task fills a worker, and writes to the volumes 1 and 2. */
static void add_service_with_volumes(enum service_volumes policy)
{
    static const char *const names[] = {"data", "log"};

    for (uint64_t i = 0; i < 2; i++)
        view_put_volume(world.view, &(struct view_volume){i + 1, WORLD_CLUSTER, names[i],
                                                          VIEW_UNLOCKED, false, false});
    service = world_add_service(&world, 1, 1024, 1024);
    world_primary(service)->volumes = (struct view_volumes){WORLD_CLUSTER, names, 2, 2};
    world_primary(service)->policy = policy;
    world_put_service(&world, service);
}

/* The volume 1 is on worker 1, where the service used it at time 5. Each row adds another copy. */
static const struct {
    uint64_t volume_seq;
    struct view_copy copy;
    enum view_wait_reason reason;
} doubts[] = {
    {1, {.used_ms = 6, .service = "other"}, VIEW_WAIT_AMBIGUOUS},
    {1, {.used_ms = 5, .service = "s1"}, VIEW_WAIT_AMBIGUOUS},
    {2, {.used_ms = 5, .service = "s1"}, VIEW_WAIT_APART},
};

TEST(a_held_task_waits_unless_one_worker_is_known_to_have_its_data, .rows = ROWS(doubts))
{
    scope(plan_fini) struct plan plan = {0};

    add_service_with_volumes(VOLUMES_HOLD);
    view_put_copy(world.view, 1, 1, &(struct view_copy){.used_ms = 5, .service = "s1"});
    view_put_copy(world.view, doubts[_i].volume_seq, 2, &doubts[_i].copy);
    schedule(world.view, world.now_ms, WORLD_BUDGET, &plan);
    ck_assert_uint_eq(plan.count, 1);
    ck_assert_uint_eq(plan.items[0].waits.count, 1);
    ck_assert_int_eq(plan.items[0].waits.items[0].reason, doubts[_i].reason);
}

TEST(a_task_waits_for_its_predecessor_to_free_the_worker_with_its_volume, .rows = 2)
{
    add_service_with_volumes(_i == 0 ? VOLUMES_HOLD : VOLUMES_PREFER);
    view_put_copy(world.view, 1, 2, &(struct view_copy){.service = "s1"});
    world_settle(&world);
    world_set_phase(&world, &world.tasks[0], VIEW_TASK_STOPPING);
    world_turn(&world);
    ck_assert_uint_eq(world.started, 1);
    world_settle(&world);
    ck_assert_uint_eq(world.started, 2);
    ck_assert_uint_eq(world_on_worker(&world, service, 2), 1);
}

static const char *const volume_names[] = {"a", "new", "b"};

/* Give a held service's primary deployment `count` of those volumes. */
static void mount_volumes(struct world_service *held, size_t first, size_t count, size_t written)
{
    world_primary(held)->volumes =
        (struct view_volumes){WORLD_CLUSTER, volume_names + first, count, written};
    world_primary(held)->policy = VOLUMES_HOLD;
    world_put_service(&world, held);
}

static void add_volume(uint64_t seq, uint64_t worker_seq, const char *user)
{
    view_put_volume(world.view,
                    &(struct view_volume){seq, WORLD_CLUSTER, .name = volume_names[seq - 1]});
    view_put_copy(world.view, seq, worker_seq, &(struct view_copy){.used_ms = 5, .service = user});
}

TEST(readers_go_to_the_data_and_not_to_their_own_empty_copy)
{
    add_volume(1, 1, "writer");
    view_put_copy(world.view, 1, 2,
                  &(struct view_copy){.started_empty = true, .used_ms = 6, .service = "s1"});
    service = world_add_service(&world, 3, 256, 256);
    mount_volumes(service, 0, 1, 0);
    world_settle(&world);
    ck_assert_uint_eq(world_on_worker(&world, service, 1), 3);
}

TEST(no_task_stops_for_a_new_volume_that_services_on_two_workers_would_share)
{
    struct world_service *pair[2];

    for (size_t i = 0; i < 2; i++) {
        pair[i] = world_add_service(&world, 1, 256, 256);
        pair[i]->minimum = 0;
        pair[i]->maximum = 100;
        add_volume(2 * i + 1, i + 1, pair[i]->name);
        mount_volumes(pair[i], 2 * i, 1, 1);
    }
    world_settle(&world);
    for (size_t i = 0; i < 2; i++) {
        world_add_revision(&world, pair[i], 256, 256);
        mount_volumes(pair[i], i, 2, 2);
    }
    world_turn(&world);
    world_turn(&world);
    ck_assert_uint_eq(world.stopped, 0);
    view_put_copy(world.view, 3, 2, NULL);
    add_volume(3, 1, pair[1]->name);
    world_pass(&world, MINUTE_MS);
    ck_assert_uint_eq(world.stopped, 2);
    ck_assert_uint_eq(world_on_worker(&world, pair[1], 1), 1);
}

/* ---- task groups */

TEST(a_task_waits_for_the_group_that_it_must_run_beside)
{
    struct world_service *other;

    service = world_add_service(&world, 1, 256, 256);
    world_primary(service)->member = "task:group == service:s2";
    world_put_service(&world, service);
    world_settle(&world);
    ck_assert_uint_eq(world.started, 0);
    other = world_add_service(&world, 1, 256, 256);
    world_settle(&world);
    ck_assert_uint_eq(world_running(&world, other), 1);
    ck_assert_uint_eq(world_on_worker(&world, service, world.tasks[0].worker_seq), 1);
}

SUITE(.set_up = set_up, .tear_down = tear_down);
