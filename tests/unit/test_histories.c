/*
 * Randomized service histories: services are scaled, deployed, fail and are rolled back; tasks die;
 * workers are lost, drained and return; plans are applied late, out of order, or refused. At each
 * step the bounds hold and no worker is over capacity, and at the end the desired state is reached.
 * In a quarter of the histories the services are instead deleted in whatever state they are in, and
 * must become inactive.
 *
 * CAIS_HISTORIES sets the number of histories (default 10000).
 */
#include <check.h>
#include <stdlib.h>

#include "server/base/rng.h"
#include "tests/unit/cases.h"
#include "tests/unit/sched_world.h"

enum {
    IN_FLIGHT_MAX = 64,
    PARTS = 20, /* Number of test rows that the histories are split across. */
    STEPS = 60,
};

static struct world world;

/* Plans whose items are waiting to be applied, in any order. */
struct in_flight {
    struct plan_item *items[IN_FLIGHT_MAX];
    struct plan plans[IN_FLIGHT_MAX];
    size_t count;
    size_t plan_count;
};

/* ---- invariants of every plan */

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

/* The minimum applies only to deployment steps, so scaling in may go below the previous minimum. */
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
        ck_assert_uint_le((world_desired_running(&world, service) + item->count) * 100,
                          service->desired * service->maximum);
    }
    if (item->kind == PLAN_STOP)
        check_stop(item, service);
}

/* ---- plans in flight */

static void plan_some(struct in_flight *in_flight)
{
    struct plan *plan = &in_flight->plans[in_flight->plan_count];

    if (in_flight->plan_count == IN_FLIGHT_MAX || in_flight->count + 8 > IN_FLIGHT_MAX)
        return;
    schedule(world.view, world.now_ms, WORLD_BUDGET, plan);
    ck_assert_uint_le(plan->count, 3 * world.service_count);
    in_flight->plan_count++;
    for (size_t i = 0; i < plan->count; i++) {
        check_item(&plan->items[i]);
        in_flight->items[in_flight->count++] = &plan->items[i];
    }
}

/* Apply or refuse one random item. */
static void apply_one(struct in_flight *in_flight, struct rng *rng)
{
    size_t at;

    if (in_flight->count == 0)
        return;
    at = rng_below(rng, in_flight->count);
    if (rng_below(rng, 5))
        world_apply(&world, in_flight->items[at]);
    view_release(world.view, in_flight->items[at]->token,
                 rng_below(rng, 4) ? 0 : world.now_ms + 50);
    in_flight->items[at] = in_flight->items[--in_flight->count];
}

static void apply_all(struct in_flight *in_flight, struct rng *rng)
{
    while (in_flight->count)
        apply_one(in_flight, rng);
    for (size_t i = 0; i < in_flight->plan_count; i++)
        plan_fini(&in_flight->plans[i]);
    in_flight->plan_count = 0;
}

/* ---- random events */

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

static void random_step(struct in_flight *in_flight, struct rng *rng)
{
    uint64_t draw = rng_below(rng, 100);

    world.now_ms += rng_below(rng, 40);
    if (draw < 30)
        plan_some(in_flight);
    else if (draw < 60)
        apply_one(in_flight, rng);
    else if (draw < 88)
        world_run_one(&world, rng_below(rng, 8));
    else if (draw < 92)
        kill_one_task(rng);
    else if (draw < 95)
        change_worker(rng);
    else
        change_service(rng);
}

/* ---- one history */

static void begin_history(struct rng *rng)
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

/* End all faults, and give each service a final revision that fits. */
static void end_history(void)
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
    unsigned a, b, c, min_count, max_count;

    ck_assert_int_eq(sscanf(world_zones(&world, service), "%u %u %u", &a, &b, &c), 3);
    min_count = a < b ? a : b;
    max_count = a > b ? a : b;
    min_count = c < min_count ? c : min_count;
    max_count = c > max_count ? c : max_count;
    ck_assert_uint_le(max_count - min_count, 1);
}

static void check_end(void)
{
    struct view_size size;

    for (size_t i = 0; i < world.service_count; i++) {
        struct world_service *service = &world.services[i];

        ck_assert_uint_eq(
            world_count(&world, service, world_primary(service)->seq, VIEW_TASK_RUNNING),
            service->desired);
        ck_assert_uint_eq(world_desired_running(&world, service), service->desired);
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
        ck_assert_uint_eq(world_desired_running(&world, &world.services[i]), 0);
    }
}

static void run_history(uint64_t seed)
{
    struct in_flight in_flight = {0};
    struct rng rng;

    rng_seed(&rng, seed);
    begin_history(&rng);
    for (int step = 0; step < STEPS; step++)
        random_step(&in_flight, &rng);
    apply_all(&in_flight, &rng);
    if (rng_below(&rng, 4) == 0) {
        delete_all();
    } else {
        end_history();
        check_end();
    }
    world_fini(&world);
}

TEST(random_histories_keep_their_bounds_and_converge, .rows = PARTS)
{
    const char *setting = getenv("CAIS_HISTORIES");
    uint64_t count = setting ? strtoull(setting, NULL, 10) : 10000;

    for (uint64_t seed = (uint64_t)_i; seed < count; seed += PARTS)
        run_history(seed);
}

SUITE(.timeout_s = NO_TIMEOUT);
