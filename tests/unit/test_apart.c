/* Tests services whose deployments scale independently. */
#include <check.h>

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

/* Add a service with two deployments that have these desired counts. */
static struct world_service *add_independent_service(uint32_t first, uint32_t second)
{
    struct world_service *service = world_add_service(&world, 0, 100, 100);

    service->apart = true;
    world_add_revision(&world, service, 100, 100);
    service->deployments[0].desired = first;
    service->deployments[1].desired = second;
    world_put_service(&world, service);
    return service;
}

TEST(each_of_them_is_scaled_by_itself)
{
    struct world_service *service = add_independent_service(3, 6);

    world_settle(&world);
    ck_assert_uint_eq(world_count(&world, service, 1, VIEW_TASK_RUNNING), 3);
    ck_assert_uint_eq(world_count(&world, service, 2, VIEW_TASK_RUNNING), 6);
    ck_assert(service->steady);
    ck_assert_uint_eq(world_count_events(&world, "steady state"), 1);
    service->deployments[0].desired = 6;
    service->deployments[1].desired = 3;
    world_put_service(&world, service);
    world_settle(&world);
    ck_assert_uint_eq(world_count(&world, service, 1, VIEW_TASK_RUNNING), 6);
    ck_assert_uint_eq(world_count(&world, service, 2, VIEW_TASK_RUNNING), 3);
    ck_assert_str_eq(world_zones(&world, service), "3 3 3");
}

TEST(one_without_room_does_not_hold_up_the_others)
{
    struct world_service *service = add_independent_service(1, 0);

    service->deployments[0].memory = 9999;
    world_put_service(&world, service);
    world_settle(&world);
    ck_assert_uint_eq(world_count_events(&world, "unable to place"), 1);
    service->deployments[1].desired = 4;
    world_put_service(&world, service);
    world_settle(&world);
    ck_assert_uint_eq(world_count(&world, service, 2, VIEW_TASK_RUNNING), 4);
    ck_assert_uint_eq(world_count_events(&world, "unable to place"), 1);
    world_add_worker(&world, "a", 9999, 9999);
    world_settle(&world);
    ck_assert_uint_eq(world_count(&world, service, 1, VIEW_TASK_RUNNING), 1);
}

TEST(one_that_ends_is_noted_once_its_tasks_are_gone)
{
    struct world_service *service = add_independent_service(2, 2);

    world_settle(&world);
    service->deployments[0].desired = 0;
    service->deployments[0].ends = true;
    world_put_service(&world, service);
    world_turn(&world);
    ck_assert(!service->deployments[0].gone);
    ck_assert_uint_eq(world_count(&world, service, 1, VIEW_TASK_STOPPING), 2);
    world_settle(&world);
    ck_assert(service->deployments[0].gone);
    ck_assert(!service->deployments[1].gone);
    ck_assert_uint_eq(world_running(&world, service), 2);
}

TEST(they_leave_a_draining_worker_each_for_itself)
{
    struct world_service *service = add_independent_service(6, 6);

    world_settle(&world);
    world.workers[0].draining = true;
    world_put_worker(&world, 1);
    world_turn(&world);
    ck_assert_uint_eq(world_running(&world, service), 12); /* Replacements start first. */
    world_settle(&world);
    ck_assert_uint_eq(world_on_worker(&world, service, 1), 0);
    ck_assert_uint_eq(world_count(&world, service, 1, VIEW_TASK_RUNNING), 6);
    ck_assert_uint_eq(world_count(&world, service, 2, VIEW_TASK_RUNNING), 6);
}

TEST(all_of_them_go_with_the_service)
{
    struct world_service *service = add_independent_service(2, 2);

    world_settle(&world);
    service->status = VIEW_SERVICE_DRAINING;
    world_put_service(&world, service);
    world_settle(&world);
    ck_assert_uint_eq(world_desired_running(&world, service), 0);
    ck_assert_int_eq(service->status, VIEW_SERVICE_INACTIVE);
}

SUITE(.set_up = set_up, .tear_down = tear_down);
