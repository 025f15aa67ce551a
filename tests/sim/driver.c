#include "tests/sim/driver.h"

#include "proto/codec/json.h"
#include "server/base/must.h"
#include "server/base/text.h"
#include "server/manager/http/composed.h"
#include "server/system/log.h"
#include "tests/sim/sim_manager_internal.h"
#include "tests/sim/world.h"

enum {
    NODES = 3,
    FAULT_DURING_PPM = 500000, /* Of the writes whose response may be lost. */
    FAULT_BEFORE_PPM = 30000,  /* Of the other writes. */
    WRITE_US = 3 * SIM_MS,     /* About the duration of a write. */
    REACTION_US = 50 * SIM_MS, /* The scheduler reacts to a command within this time. */
    IDLE_US = 4 * SIM_S,       /* Controllers and workers do so within this time. */
    HANG_US = 600 * SIM_S,
};

struct driver {
    struct world *world;
    struct rng rng;
    uint64_t applied, applied_us; /* The highest applied index, and when it was reached. */
    void (*observer)(struct txn *txn);
};

/* ---- time */

static void exit_on_violation(const struct world *world)
{
    const struct check_finding *found = world_found(world);

    if (!found)
        return;
    fprintf(stderr, "%s: %s\n", found->name, found->text);
    exit(EXIT_FAILURE);
}

static void show_tables(struct driver *driver)
{
    scope(txn_abort) struct txn *txn = NULL;

    if (!driver->observer || !world_leader(driver->world))
        return;
    txn = driver_read(driver);
    driver->observer(txn);
}

void driver_observe(struct driver *driver, void (*observer)(struct txn *txn))
{
    driver->observer = observer;
}

/* Fire the next event. Return false if none is due by `until_us`. */
static bool step(struct driver *driver, uint64_t until_us)
{
    struct world *world = driver->world;
    const bool has_fired = sim_step(&world->sim, until_us);

    exit_on_violation(world);
    if (driver->applied != world->applied) {
        driver->applied_us = world->sim.now_us;
        show_tables(driver);
    }
    driver->applied = world->applied;
    return has_fired;
}

#define run_until(driver, condition)                                                               \
    for (const uint64_t end_us = (driver)->world->sim.now_us + HANG_US; !(condition);)             \
    must_do(step(driver, end_us))

static void run_for(struct driver *driver, uint64_t us)
{
    const uint64_t until_us = driver->world->sim.now_us + us;

    while (step(driver, until_us))
        ;
}

/* Return whether all managers and workers follow one leader, and the managers have applied its
 * whole log. */
static bool is_stable(const struct world *world)
{
    const struct sim_manager *leader = world_leader(world);
    struct core_status first, each;

    if (!leader || !sim_manager_status(leader, &first) || first.workers_awaited > 0)
        return false;
    for (size_t i = 0; i < NODES; i++)
        if (!sim_manager_status(world->managers[i], &each) || each.leader != first.id ||
            each.term != first.term || each.applied_index != first.last_index)
            return false;
    return true;
}

/* Run until no command has been applied for `us`. */
static void settle(struct driver *driver, uint64_t us)
{
    const struct world *world = driver->world;

    run_until(driver, world->sim.now_us >= driver->applied_us + us && is_stable(world));
}

/* ---- faults */

static struct sim_manager *any_manager(struct driver *driver)
{
    return driver->world->managers[rng_below(&driver->rng, NODES)];
}

static void isolate(struct world *world, const struct sim_manager *manager)
{
    struct net_group one = {0}, others = {0};

    for (size_t i = 0; i < NODES; i++)
        (world->managers[i] == manager ? &one : &others)->has[world->manager_hosts[i]] = true;
    net_cut(world->net, &one, &others);
    net_cut(world->net, &others, &one);
}

static void restart_managers(struct driver *driver)
{
    for (size_t i = 0; i < NODES; i++)
        sim_manager_start(driver->world->managers[i], 0);
    run_until(driver, is_stable(driver->world));
}

/* Isolate the leader, crash it or cut its power, until another manager leads. */
static void replace_leader(struct driver *driver)
{
    struct world *world = driver->world;
    struct sim_manager *old = world_leader(world);
    const uint64_t fault = rng_below(&driver->rng, 8);

    sim_trace(&world->sim, "%s %s", old->name, fault == 0 ? "is isolated" : "crashes");
    if (fault == 0)
        isolate(world, old);
    else
        sim_manager_crash(old, (enum plan_moment)rng_below(&driver->rng, MOMENTS), fault != 1);
    run_until(driver, world_leader(world) && world_leader(world) != old);
    net_heal_all(world->net);
    restart_managers(driver);
}

/* ---- calls; this takes the place of server/manager/http/request.c */

struct driven_call {
    struct pending_call pending;
    struct sim_manager *manager;
    bool may_lose, is_done;
};

static void driven_call_fini_scoped(struct driven_call *driven)
{
    message_free(driven->pending.request);
    message_free(driven->pending.response);
    problem_free(driven->pending.problem);
}

static void call_done(struct call *call)
{
    struct driven_call *driven = list_entry(call, struct driven_call, pending.call);

    driven->is_done = true;
    if (!driven->manager->up)
        call->outcome = CALL_UNKNOWN;
    else if (call->result && call->result->problem)
        driven->pending.problem = steal(call->result->problem);
    command__command_result__free_unpacked(steal(call->result), NULL);
}

/* Return false if the response is lost. */
static bool submit(struct driver *driver, struct driven_call *driven)
{
    struct pending_call *pending = &driven->pending;
    const struct operation *operation = pending->operation;
    const bool writes = operation_writes(operation);

    if (writes && !driven->may_lose && sim_chance(&driver->rng, FAULT_BEFORE_PPM))
        replace_leader(driver);
    driven->is_done = false;
    pending->call =
        (struct call){.operation = operation,
                      .write = writes,
                      .request = pending->request,
                      .collect = operation->renders_as_read ? NULL : pending_call_collect,
                      .done = call_done};
    core_submit(driven->manager->core, &pending->call);
    if (writes && driven->may_lose && sim_chance(&driver->rng, FAULT_DURING_PPM)) {
        run_for(driver, rng_below(&driver->rng, WRITE_US));
        replace_leader(driver);
    }
    run_until(driver, driven->is_done);
    return pending->call.outcome == CALL_DONE;
}

/* Submit the steps of a composed operation, each after a read. Return false if one is lost. */
static bool compose(struct driver *driver, struct driven_call *driven)
{
    struct pending_call *pending = &driven->pending;

    for (unsigned count = 0; submit(driver, driven); count++) {
        scope(driven_call_fini) struct driven_call next = {.manager = driven->manager,
                                                           .may_lose = driven->may_lose};
        struct txn *txn;

        must_succeed(sim_manager_read(driven->manager, &txn));
        must_do(composed_next(pending->operation, pending->request, NULL, count, txn,
                              &next.pending.request, &pending->problem) >= 0);
        txn_abort(txn);
        if (!next.pending.request)
            return true;
        next.pending.operation = operation_of_request(next.pending.request->descriptor);
        if (!submit(driver, &next))
            return false;
        pending->problem = steal(next.pending.problem);
        if (pending->problem)
            return true;
    }
    return false;
}

static int respond(struct driven_call *driven, struct buffer *out)
{
    struct pending_call *pending = &driven->pending;
    scope(txn_abort) struct txn *txn = NULL;

    if (!pending->problem && !pending->response) {
        must_succeed(sim_manager_read(driven->manager, &txn));
        pending_call_collect(&pending->call, NULL, txn);
    }
    must(pending->problem || pending->rendered == 0);
    json_print(pending->problem ? &pending->problem->base : pending->response, out);
    return pending->problem ? problem_status(pending->problem->code) : MHD_HTTP_OK;
}

int driver_call(struct driver *driver, const struct operation *operation, const char *json,
                bool may_lose, struct buffer *out)
{
    const struct http_request http = {.method = "POST", .uri = "/", .body = text_bytes(json)};
    scope(driven_call_fini) struct driven_call driven = {
        .pending.operation = operation, .manager = any_manager(driver), .may_lose = may_lose};
    struct pending_call *pending = &driven.pending;
    struct sim *sim = &driver->world->sim;
    int status = DRIVER_LOST;

    if (operation_reads(operation))
        settle(driver, REACTION_US);
    sim_trace(sim, "c1 calls %s %s %s", driven.manager->name, operation->name, json);
    if (operation_read(operation, API_JSON, &http, pending->secret, &pending->request,
                       &pending->problem) != 0 ||
        (operation->compose ? compose : submit)(driver, &driven))
        status = respond(&driven, out);
    sim_trace(sim, "c1 receives %d %s", status, buffer_text(out));
    must(status != DRIVER_LOST || may_lose);
    return status;
}

/* ---- between calls */

void driver_pause(struct driver *driver)
{
    run_for(driver, IDLE_US >> rng_below(&driver->rng, 12));
}

struct txn *driver_read(struct driver *driver)
{
    struct txn *txn;

    must_succeed(sim_manager_read(world_leader(driver->world), &txn));
    return txn;
}

static size_t count_tasks(struct driver *driver)
{
    scope(txn_abort) struct txn *txn = driver_read(driver);
    size_t count;

    must_succeed(txn_count(txn, TABLE_TASK, &count));
    return count;
}

/* Some work is done once a minute, and at once after a restart, which is cheaper to simulate. */
static void crash_managers(struct driver *driver)
{
    for (size_t i = 0; i < NODES; i++)
        sim_manager_crash(driver->world->managers[i], MOMENT_BETWEEN, true);
    restart_managers(driver);
    settle(driver, IDLE_US);
}

void driver_skip(struct driver *driver, uint64_t ms)
{
    struct world *world = driver->world;
    const bool has_tasks = count_tasks(driver) > 0;

    if (has_tasks) { /* S3 must see that a task has stopped before it expires. */
        settle(driver, IDLE_US);
        must_succeed(sim_manager_inspect(world_leader(world), INSPECT_ROWS));
    }
    for (size_t i = 0; i < NODES; i++) {
        sim_manager_wall_jump(world->managers[i], (int64_t)ms);
        sim_worker_wall_jump(world->workers[i], (int64_t)ms);
    }
    crash_managers(driver);
    if (has_tasks) /* Their definitions are unused only now. */
        crash_managers(driver);
    for (size_t i = 0; i < NODES; i++)
        must_succeed(sim_manager_report_state(world->managers[i]));
    exit_on_violation(world);
}

void driver_reset_worker(struct driver *driver, bool on)
{
    struct sim_worker *worker = driver->world->workers[0];

    world_report_fact(driver->world, &(struct fact){.kind = FACT_HINDERED, .node = 1});
    sim_worker_power_off(worker);
    sim_worker_erase_store(worker);
    if (on)
        sim_worker_start(worker);
    run_until(driver, sim_worker_is_registered(worker) == on);
    if (on)
        world_report_fact(driver->world, &(struct fact){.kind = FACT_FREE, .node = 1});
}

/* ---- lifecycle */

struct driver *driver_new(uint64_t seed, const char *dir, bool has_all_controllers, FILE *trace)
{
    const struct sim_plan plan = {
        .seed = seed,
        .managers = NODES,
        .zones = NODES,
        .workers = NODES,
        .election_ms = 1500,
        .raft_heartbeat_ms = 500,
        .worker_heartbeat_ms = 10000,
        .worker_lost_ms = 60000,
        .journal_bytes = seed % 2 ? 64 << 10 : 0,
        .net = {.near_us = 100, .far_us = 500, .jitter_us = 50, .resend_us = 200 * SIM_MS},
        .disk_us = 300,
        .task_start_us = 200 * SIM_MS,
        .balanced = true,
        .has_volumes = true,
        .has_standbys = true,
        .is_driven = true,
        .has_map = has_all_controllers,
        .has_backups = has_all_controllers,
        .has_metrics = has_all_controllers,
        .has_certificates = has_all_controllers,
        .has_images = has_all_controllers,
        .has_health_checks = has_all_controllers,
        .has_settings = has_all_controllers,
    };
    struct driver *driver = mem_new(struct driver);

    log_setup("sim", trace ? LOG_INFO : LOG_ERROR);
    driver->world = world_new(&(struct world_config){.plan = &plan, .trace = trace, .dir = dir});
    driver->world->is_calm = has_all_controllers;
    sim_stream(&driver->world->sim, SIM_CLIENT, 0, &driver->rng);
    for (size_t i = 0; i < NODES; i++)
        run_until(driver, sim_worker_is_registered(driver->world->workers[i]));
    settle(driver, IDLE_US);
    return driver;
}

void driver_free(struct driver *driver)
{
    if (!driver)
        return;
    world_finish(driver->world);
    exit_on_violation(driver->world);
    world_free(driver->world);
    free(driver);
}
