/* Test capacity provider strategies: bases, weights, and pools without capacity. */
#include <check.h>
#include <stdlib.h>

#include "scheduler/placement/place.h"
#include "scheduler/placement/pool_reservation.h"
#include "tests/unit/cases.h"
#include "tests/unit/sched_world.h"

static struct world world;

/* Workers 1, 3 and 5 are in pool blue; 2, 4 and 6 in green; 7 and 8 in Fargate; 9 in no pool. */
static void set_up(void)
{
    world_init_lab(&world);
    for (int i = 0; i < 3; i++)
        world_add_worker(&world, "a", 4096, 4096);
    for (uint64_t seq = 1; seq <= 8; seq++) {
        world_worker(&world, seq)->pool = seq > 6 ? "FARGATE" : seq % 2 ? "blue" : "green";
        world_put_worker(&world, seq);
    }
}

static void tear_down(void)
{
    world_fini(&world);
}

static uint32_t in_pool(const struct world_service *service, const char *pool)
{
    uint32_t count = 0;

    for (uint64_t seq = 1; seq <= world.worker_count; seq++) {
        const char *worker_pool = world_worker(&world, seq)->pool;

        if (worker_pool && strcmp(worker_pool, pool) == 0)
            count += world_on_worker(&world, service, seq);
    }
    return count;
}

static struct world_service *add_service(uint32_t desired, const struct view_share *shares,
                                         size_t count)
{
    struct world_service *service = &world.services[world.service_count];

    world_add_service(&world, 0, 100, 100);
    service->shares = shares;
    service->share_count = count;
    world_scale(&world, service, desired);
    world_settle(&world);
    return service;
}

static const struct {
    struct view_share blue, green;
    uint32_t desired;
    uint32_t in_blue, in_green;
} cases[] = {
    {{"blue", 0, 1}, {"green", 0, 1}, 6, 3, 3}, {{"blue", 0, 1}, {"green", 0, 4}, 10, 2, 8},
    {{"blue", 1, 1}, {"green", 0, 4}, 1, 1, 0}, {{"blue", 1, 1}, {"green", 0, 4}, 11, 3, 8},
    {{"blue", 2, 0}, {"green", 0, 1}, 1, 1, 0}, {{"blue", 2, 0}, {"green", 0, 1}, 7, 2, 5},
};

TEST(tasks_are_shared_out_by_base_and_weight, .rows = ROWS(cases))
{
    struct view_share shares[] = {cases[_i].blue, cases[_i].green};
    struct world_service *service = add_service(cases[_i].desired, shares, 2);

    ck_assert_uint_eq(in_pool(service, "blue"), cases[_i].in_blue);
    ck_assert_uint_eq(in_pool(service, "green"), cases[_i].in_green);
    ck_assert_uint_eq(in_pool(service, "FARGATE"), 0);
    /* The distribution survives scaling out and back in. */
    world_scale(&world, service, cases[_i].desired * 3);
    world_settle(&world);
    world_scale(&world, service, cases[_i].desired);
    world_settle(&world);
    ck_assert_uint_eq(in_pool(service, "blue"), cases[_i].in_blue);
    ck_assert_uint_eq(in_pool(service, "green"), cases[_i].in_green);
}

TEST(lost_tasks_are_replaced_in_the_pool_that_lacks_them)
{
    const struct view_share shares[] = {{"blue", 0, 1}, {"green", 0, 1}};
    struct world_service *service = add_service(6, shares, 2);

    world_lose(&world, 1);
    world_settle(&world);
    ck_assert_uint_eq(in_pool(service, "blue"), 3);
    ck_assert_uint_eq(in_pool(service, "green"), 3);
}

static size_t queued_count(void)
{
    struct view_size size;

    view_size(world.view, &size);
    return size.queued;
}

TEST(a_pool_without_room_is_waited_for)
{
    const struct view_share shares[] = {{"blue", 0, 1}, {"FARGATE_SPOT", 0, 1}};
    struct world_service *service = add_service(6, shares, 2);
    uint64_t seq;

    ck_assert_uint_eq(in_pool(service, "blue"), 3);
    ck_assert_uint_eq(world_running(&world, service), 3);
    ck_assert_uint_eq(world_count_events(&world, "Capacity is unavailable"), 1);
    world_put_worker(&world, 1); /* The worker has capacity, but its pool already has its share. */
    ck_assert_uint_eq(queued_count(), 0);
    seq = world_add_worker(&world, "b", 4096, 4096);
    world_worker(&world, seq)->pool = "FARGATE_SPOT";
    world_put_worker(&world, seq);
    world_settle(&world);
    ck_assert_uint_eq(in_pool(service, "blue"), 3);
    ck_assert_uint_eq(in_pool(service, "FARGATE_SPOT"), 3);
}

TEST(fargate_machines_run_only_fargate_tasks)
{
    const struct view_share fargate = {"FARGATE", 0, 0};
    struct world_service *other = add_service(12, NULL, 0);
    struct world_service *service = add_service(4, &fargate, 1);

    ck_assert_uint_eq(world_running(&world, other), 12);
    ck_assert_uint_eq(in_pool(other, "FARGATE"), 0);
    ck_assert_uint_eq(in_pool(service, "FARGATE"), 4);
}

static struct place_result place_in(const struct view_share *shares, size_t share_count,
                                    uint32_t cpu, size_t count)
{
    struct place_request request = {.cluster_seq = WORLD_CLUSTER,
                                    .cpu = cpu,
                                    .memory = 1,
                                    .count = count,
                                    .shares = shares,
                                    .share_count = share_count};
    struct place_result result;

    place(world.view, &request, &result);
    return result;
}

static size_t flights(void)
{
    struct view_size size;

    view_size(world.view, &size);
    return size.flights;
}

TEST(standalone_tasks_of_several_pools_are_one_result)
{
    const struct view_share shares[] = {{"blue", 0, 1}, {"green", 0, 1}};
    struct place_result result = place_in(shares, 2, 4096, 8);

    ck_assert_uint_eq(result.placed, 6);
    ck_assert_uint_eq(result.unplaced, 2);
    ck_assert_int_eq(result.reason, PLACE_CPU);
    ck_assert_uint_eq(flights(), 2);
    view_release(world.view, result.token, 0);
    ck_assert_uint_eq(flights(), 0);
    place_result_fini(&result);
    result = place_in(shares, 2, 4096, 6); /* All capacity is free again. */
    ck_assert_uint_eq(result.placed, 6);
    view_release(world.view, result.token, 0);
    place_result_fini(&result);
}

TEST(an_empty_pool_is_given_as_the_reason)
{
    const struct view_share red = {"red", 0, 1}, spot = {"FARGATE_SPOT", 0, 1};
    struct place_result result = place_in(&red, 1, 1, 2);
    char *text = place_reason_text(result.reason, NULL);

    ck_assert_uint_eq(result.unplaced, 2);
    ck_assert_uint_eq(result.closest_seq, 0);
    ck_assert_str_eq(text, "EMPTY CAPACITY PROVIDER");
    free(text);
    place_result_fini(&result);
    result = place_in(&spot, 1, 1, 1);
    ck_assert_int_eq(result.reason, PLACE_NO_FARGATE);
    text = place_reason_text(result.reason, result.missing);
    ck_assert_str_eq(text, "Capacity is unavailable at this time: no worker is of FARGATE_SPOT "
                           "(cais worker --capacity-provider FARGATE_SPOT)");
    free(text);
    text = place_hint_text(result.reason, result.missing);
    ck_assert_ptr_nonnull(strstr(text, "--capacity-providers"));
    free(text);
    place_result_fini(&result);
}

TEST(the_hint_for_subnet_ids_is_about_zones)
{
    char *text = place_hint_text(
        PLACE_ATTRIBUTE,
        "attribute:ecs.capability.task-eni exists and attribute:cais.subnet-id in [subnet-1]");

    ck_assert_ptr_nonnull(strstr(text, "--zone"));
    ck_assert_ptr_null(strstr(text, "--runtime"));
    free(text);
}

static double reservation(const char *pool)
{
    struct reservation totals;

    reservation_of(world.view, WORLD_CLUSTER, pool, &totals);
    return reservation_percent(&totals);
}

TEST(a_pool_s_reservation_is_what_is_needed_of_what_is_there)
{
    const struct view_share blue = {"blue", 0, 1}, red = {"red", 0, 1};
    struct world_service *service;

    ck_assert_double_eq(reservation("red"), 100); /* No machine exists and none is needed. */
    ck_assert_double_eq(reservation("blue"), 0);
    service = add_service(1, &blue, 1);
    ck_assert_double_eq_tol(reservation("blue"), 100.0 / 3, 0.01);
    ck_assert_double_eq(reservation("green"), 0);
    world_scale(&world, service, 3 * 40 + 41); /* 40 fit on each; two more machines would do. */
    world_settle(&world);
    ck_assert_double_eq_tol(reservation("blue"), 100.0 * 5 / 3, 0.01);
    add_service(1, &red, 1);
    ck_assert_double_eq(reservation("red"), 200);
}

/* Blue has three machines of 4096 CPU units, each filled by one task. Then two services with the
 * row's parameters are added. */
static const struct {
    const char *why;
    uint32_t desired, cpu;
    uint16_t port;
    const char *member;
    uint32_t needed;
} shortfalls[] = {
    {"services share machines", 1, 2048, 0, NULL, 4},
    {"and add up", 2, 4096, 0, NULL, 7},
    {"what is left of a machine is of no use", 10, 2049, 0, NULL, 3 + 11},
    {"a port is there once on each", 5, 100, 80, NULL, 8},
    {"a task fits on no machine", 5, 4097, 0, NULL, 3},
    {"a task is allowed on none", 5, 100, 0, "attribute:rack == r7", 3},
};

static struct world_service *add_sized(uint32_t desired, uint32_t cpu, uint16_t port,
                                       const char *member)
{
    static const struct view_share blue = {"blue", 0, 1};
    struct world_service *service = add_service(0, &blue, 1);

    world_primary(service)->cpu = cpu;
    world_primary(service)->port = port;
    world_primary(service)->member = member;
    world_scale(&world, service, desired);
    world_settle(&world);
    return service;
}

static uint32_t blue_needs(void)
{
    struct reservation totals;

    reservation_of(world.view, WORLD_CLUSTER, "blue", &totals);
    return totals.needed;
}

TEST(unplaced_tasks_count_the_machines_that_would_fit_them, .rows = ROWS(shortfalls))
{
    add_sized(3, 4096, 0, NULL);
    for (int i = 0; i < 2; i++)
        add_sized(shortfalls[_i].desired, shortfalls[_i].cpu, shortfalls[_i].port,
                  shortfalls[_i].member);
    ck_assert_msg(blue_needs() == shortfalls[_i].needed, "%s: %u", shortfalls[_i].why,
                  blue_needs());
}

TEST(tasks_that_fit_nowhere_keep_one_machine)
{
    add_sized(5, 4097, 0, NULL);
    ck_assert_uint_eq(blue_needs(), 1);
}

TEST(a_machine_that_has_just_come_is_not_needed_twice)
{
    uint64_t seq;

    add_sized(4, 4096, 0, NULL);
    ck_assert_uint_eq(blue_needs(), 4);
    seq = world_add_worker(&world, "a", 4096, 4096);
    world_worker(&world, seq)->pool = "blue";
    world_put_worker(&world, seq);
    ck_assert_uint_le(blue_needs(), 4);
    world_settle(&world);
    ck_assert_uint_eq(blue_needs(), 4);
}

SUITE(.set_up = set_up, .tear_down = tear_down);
