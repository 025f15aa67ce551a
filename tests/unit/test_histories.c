/*
 * Histories of services, by chance: they are scaled, deployed, fail and are rolled back; tasks die;
 * workers are lost, drained and return; plans are applied late, in any order, or refused. At each
 * step the bounds hold and no worker has more than it can take, and in the end all is as desired.
 * In every fourth history the services are deleted instead, as they are then, and come to their
 * end.
 *
 * CAIS_HISTORIES says how many there are (10000).
 */
#include <check.h>
#include <stdlib.h>

#include "proto/base/rng.h"
#include "tests/unit/cases.h"
#include "tests/unit/sched_world.h"

enum {
    FLYING_MAX = 64,
    PARTS = 20, /* Tests, each with its share of the histories. */
    STEPS = 60,
};

static struct world world;

/* Plans whose items wait to be applied, each in its own time. */
struct flying {
    struct plan_item *items[FLYING_MAX];
    struct plan plans[FLYING_MAX];
    size_t count;
    size_t plan_count;
};

/* ---- what must hold of every plan */

static bool is_healthy(const struct world_task *task)
{
    return task->phase == VIEW_TASK_RUNNING && task->healthy_ms <= world.now_ms;
}

static uint32_t healthy_of(const struct world_service *service)
{
    uint32_t count = 0;

    for (size_t i = 0; i < world.task_count; i++)
        count += world.tasks[i].service_seq == service->seq && is_healthy(&world.tasks[i]);
    return count;
}

static uint32_t primary_staying(struct world_service *service)
{
    uint64_t seq = world_primary(service)->seq;

    return world_count(&world, service, seq, VIEW_TASK_PENDING) +
           world_count(&world, service, seq, VIEW_TASK_RUNNING);
}

/* Scaling in may leave fewer than the minimum of a moment ago: it is for the deployment's steps. */
static void check_stop(const struct plan_item *item, struct world_service *service)
{
    uint32_t minimum = world_primary(service)->failed ? 100 : service->minimum, stopped = 0;

    for (size_t i = 0; i < item->count; i++)
        stopped += is_healthy(&world.tasks[item->seqs[i] - 1]);
    if (stopped && primary_staying(service) <= service->desired)
        ck_assert_uint_ge((healthy_of(service) - stopped) * 100, service->desired * minimum);
}

static void check_item(const struct plan_item *item)
{
    struct world_service *service = &world.services[item->service_seq - 1];

    if (item->kind == PLAN_START) {
        ck_assert(!world_primary(service)->failed);
        ck_assert_uint_le((world_staying(&world, service) + item->count) * 100,
                          service->desired * service->maximum);
    }
    if (item->kind == PLAN_STOP)
        check_stop(item, service);
}

/* ---- plans on their way */

static void plan_some(struct flying *flying)
{
    struct plan *plan = &flying->plans[flying->plan_count];

    if (flying->plan_count == FLYING_MAX || flying->count + 8 > FLYING_MAX)
        return;
    schedule(world.view, world.now_ms, WORLD_BUDGET, plan);
    ck_assert_uint_le(plan->count, 3 * world.service_count);
    flying->plan_count++;
    for (size_t i = 0; i < plan->count; i++) {
        check_item(&plan->items[i]);
        flying->items[flying->count++] = &plan->items[i];
    }
}

/* One item is applied, or refused. */
static void land_one(struct flying *flying, struct rng *rng)
{
    size_t at;

    if (flying->count == 0)
        return;
    at = rng_below(rng, flying->count);
    if (rng_below(rng, 5))
        world_apply(&world, flying->items[at]);
    view_release(world.view, flying->items[at]->token, rng_below(rng, 4) ? 0 : world.now_ms + 50);
    flying->items[at] = flying->items[--flying->count];
}

static void land_all(struct flying *flying, struct rng *rng)
{
    while (flying->count)
        land_one(flying, rng);
    for (size_t i = 0; i < flying->plan_count; i++)
        plan_fini(&flying->plans[i]);
    flying->plan_count = 0;
}

/* ---- what happens */

static void kill_one_task(struct rng *rng)
{
    if (world.task_count > 0)
        world_set_phase(&world, &world.tasks[rng_below(rng, world.task_count)], VIEW_TASK_STOPPED);
}

static void deploy(struct world_service *service, struct rng *rng)
{
    if (service->deployment_count < WORLD_REVISIONS)
        world_add_revision(&world, service, 50 + 50 * (uint32_t)rng_below(rng, 8),
                           50 + 50 * (uint32_t)rng_below(rng, 8));
}

static void change_service(struct rng *rng)
{
    struct world_service *service = &world.services[rng_below(rng, world.service_count)];
    bool going = !world_primary(service)->completed && !world_primary(service)->failed;

    switch (rng_below(rng, 4)) {
    case 0:
        world_scale(&world, service, (uint32_t)rng_below(rng, 13));
        break;
    case 1:
        if (going && service->deployment_count > 1 && !service->back_to)
            world_roll_back(&world, service);
        break;
    case 2:
        world_primary(service)->failed = going;
        break;
    default:
        deploy(service, rng);
    }
    world_put_service(&world, service);
}

static void change_worker(struct rng *rng)
{
    struct world_worker *worker = &world.workers[rng_below(rng, world.worker_count)];

    if (worker->lost)
        world_return(&world, worker->seq);
    else if (rng_below(rng, 2))
        world_lose(&world, worker->seq);
    else
        worker->draining = !worker->draining;
    world_put_worker(&world, worker->seq);
}

static void something_happens(struct flying *flying, struct rng *rng)
{
    uint64_t chance = rng_below(rng, 100);

    world.now_ms += rng_below(rng, 40);
    if (chance < 30)
        plan_some(flying);
    else if (chance < 60)
        land_one(flying, rng);
    else if (chance < 88)
        world_run_one(&world, rng_below(rng, 8));
    else if (chance < 92)
        kill_one_task(rng);
    else if (chance < 95)
        change_worker(rng);
    else
        change_service(rng);
}

/* ---- one history */

static void begin(struct rng *rng)
{
    static const uint32_t bounds[][2] = {{100, 200}, {100, 150}, {50, 100}, {50, 200}, {0, 100}};

    world_init_lab(&world);
    world.healthy_after_ms = rng_below(rng, 3) * 100;
    for (uint64_t i = 0; i <= rng_below(rng, 2); i++) {
        struct world_service *service =
            world_add_service(&world, (uint32_t)rng_below(rng, 10), 300, 300);
        const uint32_t *bound = bounds[rng_below(rng, sizeof bounds / sizeof *bounds)];

        service->minimum = bound[0];
        service->maximum = bound[1];
        world_put_service(&world, service);
    }
}

/* All faults end, and each service gets a last revision, for which there is room. */
static void end(void)
{
    for (uint64_t seq = 1; seq <= world.worker_count; seq++) {
        world.workers[seq - 1].draining = false;
        world_return(&world, seq);
    }
    for (size_t i = 0; i < world.service_count; i++) {
        world.services[i].desired = 2 + (uint32_t)i * 3;
        world_add_revision(&world, &world.services[i], 100, 100);
    }
    for (int i = 0; i < 20; i++)
        world_pass(&world, 250);
    world_pass(&world, SCHEDULE_REPEAT_MS);
    world_pass(&world, 250);
}

static void check_balance(const struct world_service *service)
{
    unsigned a, b, c, least, most;

    ck_assert_int_eq(sscanf(world_zones(&world, service), "%u %u %u", &a, &b, &c), 3);
    least = a < b ? a : b;
    most = a > b ? a : b;
    least = c < least ? c : least;
    most = c > most ? c : most;
    ck_assert_uint_le(most - least, 1);
}

static void check_end(void)
{
    struct view_size size;

    for (size_t i = 0; i < world.service_count; i++) {
        struct world_service *service = &world.services[i];

        ck_assert_uint_eq(
            world_count(&world, service, world_primary(service)->seq, VIEW_TASK_RUNNING),
            service->desired);
        ck_assert_uint_eq(world_staying(&world, service), service->desired);
        ck_assert(service->steady);
        ck_assert(world_primary(service)->completed);
        check_balance(service);
    }
    view_size(world.view, &size);
    ck_assert_uint_eq(size.flights, 0);
    ck_assert_uint_eq(size.queued, 0);
    ck_assert_uint_eq(world.next_wakeup_ms, PLAN_NEVER);
}

static void delete_all(void)
{
    for (size_t i = 0; i < world.service_count; i++) {
        world.services[i].status = VIEW_SERVICE_DRAINING;
        world_put_service(&world, &world.services[i]);
    }
    for (uint64_t seq = 1; seq <= world.worker_count; seq++)
        world_return(&world, seq);
    for (int i = 0; i < 4; i++)
        world_pass(&world, 250);
    for (size_t i = 0; i < world.service_count; i++) {
        ck_assert_int_eq(world.services[i].status, VIEW_SERVICE_INACTIVE);
        ck_assert_uint_eq(world_staying(&world, &world.services[i]), 0);
    }
}

static void tell_history(uint64_t seed)
{
    struct flying flying = {0};
    struct rng rng;

    rng_seed(&rng, seed);
    begin(&rng);
    for (int step = 0; step < STEPS; step++)
        something_happens(&flying, &rng);
    land_all(&flying, &rng);
    if (rng_below(&rng, 4) == 0) {
        delete_all();
    } else {
        end();
        check_end();
    }
    world_fini(&world);
}

TEST(whatever_happens_bounds_hold_and_in_the_end_all_is_as_desired, .rows = PARTS)
{
    const char *asked = getenv("CAIS_HISTORIES");
    uint64_t count = asked ? strtoull(asked, NULL, 10) : 10000;

    for (uint64_t seed = (uint64_t)_i; seed < count; seed += PARTS)
        tell_history(seed);
}

SUITE(.timeout_s = NO_TIMEOUT);
