#include "server/manager/features/capacity/capacity_scaler.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "proto/codec/message.h"
#include "proto/operator.pb-c.h"
#include "server/api/ecs/tables.h"
#include "server/api/operation.h"
#include "server/base/mem.h"
#include "server/consensus/core/visibility.h"
#include "server/manager/core_loop.h"
#include "server/manager/features/capacity/capacity_command.h"
#include "server/manager/features/capacity/capacity_machines.h"
#include "server/model/arn/arn.h"
#include "server/model/task/provider.h"
#include "server/services/autoscaling/manager/group_scaler.h"
#include "server/system/log.h"

enum { INTERVAL_MIN_MS = 250, INTERVAL_MAX_MS = 5000 };

/* This leader's state for a pool. */
struct known {
    struct list link;
    struct managed_pool pool; /* As it was last seen. */
    bool is_seen;             /* Seen in the current round. */
    struct pool_memory memory;
    struct capacity_backoff grow, remove;
    uint64_t tried_seq; /* The worker whose removal was last attempted. */
};

struct capacity_scaler {
    struct controller controller;
    struct capacity_command command;
    unsigned interval_ms, in_after_ms;
    struct list known;
    struct group_scaler groups;
};

/* One evaluation of one pool. */
struct evaluation {
    struct capacity_scaler *scaler;
    const struct managed_pool *pool;
    struct known *known;
    const struct capacity_machines *machines;
};

/* A worker chooses its own name, and only its agent has validated it. */
static const char *name_of(const State__Worker *worker)
{
    return name_is_valid(worker->name) ? worker->name : worker->id;
}

/* ---- calls to the core */

/* Returns false if the call was refused or its outcome is unknown; the next run finds out which. */
static bool call_api(struct capacity_scaler *scaler, const ProtobufCMessage *request)
{
    return controller_call(&scaler->controller, operation_of_request(request->descriptor), request);
}

static void build_scale_in(Command__Command *out, const ProtobufCMessage *request, struct rng *rng)
{
    build_drain_worker(out, request, rng);
    out->update_container_instances_state->scale_in = true;
}

static void drain(const struct evaluation *evaluation, const State__Worker *worker)
{
    /* Clients cannot call it, and it is not forwarded to another manager. */
    static const struct operation scale_in = {.name = "ScaleIn",
                                              .request =
                                                  &operator__drain_worker_request__descriptor,
                                              .kind = OPERATION_CHANGES,
                                              .build = build_scale_in};
    Operator__DrainWorkerRequest request = OPERATOR__DRAIN_WORKER_REQUEST__INIT;

    request.name = worker->id;
    if (controller_call(&evaluation->scaler->controller, &scale_in, &request.base))
        log_info("capacity.drains cluster=%s pool=%s worker=%s", evaluation->pool->cluster,
                 evaluation->pool->name, name_of(worker));
}

static void activate(const struct evaluation *evaluation, const State__Worker *worker)
{
    Operator__ActivateWorkerRequest request = OPERATOR__ACTIVATE_WORKER_REQUEST__INIT;

    request.name = worker->id;
    if (call_api(evaluation->scaler, &request.base))
        log_info("capacity.kept cluster=%s pool=%s worker=%s", evaluation->pool->cluster,
                 evaluation->pool->name, name_of(worker));
}

/* Unlike `cais workers remove`, this lets the record expire and the same machine join again. */
static void deregister(const struct evaluation *evaluation, const State__Worker *worker)
{
    Ecs__DeregisterContainerInstanceRequest request =
        ECS__DEREGISTER_CONTAINER_INSTANCE_REQUEST__INIT;
    scope(text_free) char *cluster = mem_string(evaluation->pool->cluster);

    request.cluster = cluster;
    request.container_instance = worker->id;
    request.has_force = request.force = true;
    call_api(evaluation->scaler, &request.base);
}

/* ---- the operator's command */

static bool is_still_leader(void *context, pid_t pid)
{
    (void)pid;
    return controller_leads(context);
}

static bool order(const struct evaluation *evaluation, const char *action, const char *argument,
                  struct capacity_backoff *backoff)
{
    const struct capacity_order order = {action, evaluation->pool->cluster, evaluation->pool->name,
                                         .argument = argument};

    return controller_leads(&evaluation->scaler->controller) &&
           capacity_command_run(&evaluation->scaler->command, &order, backoff);
}

static void grow(const struct evaluation *evaluation, uint32_t total)
{
    scope(text_free) char *count = mem_format("%" PRIu32, total);

    if (order(evaluation, "grow", count, &evaluation->known->grow))
        pool_record_request(&evaluation->known->memory, total, core_loop_now_ms());
}

/* Returns false if no other machine should be tried now. */
static bool remove_one(const struct evaluation *evaluation, size_t index)
{
    const State__Worker *worker = evaluation->machines->records[index];

    evaluation->known->tried_seq = worker->seq;
    if (!capacity_machine_is_replaced(evaluation->machines, index) &&
        !order(evaluation, "remove", name_of(worker), &evaluation->known->remove))
        return false;
    deregister(evaluation, worker);
    return true;
}

/* Start after the machine that was tried last, so that one that cannot be removed does not block
 * the others. Stop at `until_ms`, when the evaluation is out of date. */
static void remove_due(const struct evaluation *evaluation, uint64_t until_ms)
{
    const struct capacity_machines *machines = evaluation->machines;
    size_t first = 0;

    if (core_loop_now_ms() < evaluation->known->remove.until_ms)
        return;
    while (first < machines->count && machines->records[first]->seq <= evaluation->known->tried_seq)
        first++;
    for (size_t i = 0; i < machines->count; i++) {
        size_t at = (first + i) % machines->count;

        if (machines->items[at].action == MACHINE_REMOVE &&
            (!remove_one(evaluation, at) || core_loop_now_ms() >= until_ms))
            return;
    }
}

/* ---- rounds */

static void act(const struct evaluation *evaluation)
{
    const struct capacity_machines *machines = evaluation->machines;
    struct pool pool = {.rules = evaluation->pool->rules,
                        .in_after_ms = evaluation->scaler->in_after_ms,
                        .needed = evaluation->pool->reservation.needed,
                        .machines = machines->items,
                        .machine_count = machines->count};
    uint64_t now_ms = core_loop_now_ms(), until_ms = now_ms + INTERVAL_MAX_MS;
    uint32_t total = pool_decide(&pool, &evaluation->known->memory, now_ms);

    for (size_t i = 0; i < machines->count; i++) {
        if (machines->items[i].action == MACHINE_DRAIN)
            drain(evaluation, machines->records[i]);
        else if (machines->items[i].action == MACHINE_ACTIVATE)
            activate(evaluation, machines->records[i]);
    }
    if (total > 0) /* `total` includes the leaving machines, so grow before they are removed. */
        grow(evaluation, total);
    remove_due(evaluation, until_ms);
}

static struct known *find_or_add_pool(struct capacity_scaler *scaler,
                                      const struct managed_pool *pool)
{
    struct known *known;

    list_each (link, &scaler->known) {
        known = list_entry(link, struct known, link);
        if (known->pool.cluster_seq == pool->cluster_seq &&
            strcmp(known->pool.name, pool->name) == 0)
            return known;
    }
    known = mem_new(struct known);
    list_append(&scaler->known, &known->link);
    return known;
}

/* Forget the pools that were not seen since the last call. */
static void forget_unseen(struct capacity_scaler *scaler)
{
    list_each (link, &scaler->known) {
        struct known *known = list_entry(link, struct known, link);

        if (known->is_seen) {
            known->is_seen = false;
            continue;
        }
        list_remove(link);
        free(known);
    }
}

static void evaluate_pool(struct capacity_scaler *scaler, const struct managed_pool *pool)
{
    scope(capacity_machines_fini) struct capacity_machines machines = {0};
    const struct evaluation evaluation = {scaler, pool, find_or_add_pool(scaler, pool), &machines};
    int r;

    evaluation.known->is_seen = true;
    evaluation.known->pool = *pool;
    if (!controller_call(&scaler->controller, NULL, NULL)) /* The tables must show all changes. */
        return;
    r = capacity_machines_read(scaler->controller.host.env, pool, core_loop_wall_ms(), &machines);
    if (r < 0)
        log_error("capacity.unread pool=%s error=\"%s\"", pool->name, strerror(-r));
    /* Otherwise the count is out of date. */
    else if (machines.ready_count == pool->reservation.machines)
        act(&evaluation);
}

static bool is_abandoned(struct env *env, const struct managed_pool *managed)
{
    scope(txn_abort) struct txn *txn = NULL;
    scope(text_free) char *pool = NULL;

    return read_stale(env, &txn) == 0 && table_provider_pool(txn, managed->provider, &pool) == 0 &&
           !pool && group_is_absent(txn, managed->name);
}

/* In a lab, nobody else would stop the idle workers of a deleted provider that had no group, and
 * they would block DeleteCluster. So its pool is remembered until it is empty. */
static void empty_abandoned_pool(struct capacity_scaler *scaler, struct known *known)
{
    scope(capacity_machines_fini) struct capacity_machines machines = {0};
    const struct evaluation evaluation = {scaler, &known->pool, known, &machines};
    struct env *env = scaler->controller.host.env;

    if (known->is_seen ||
        capacity_machines_read(env, &known->pool, core_loop_wall_ms(), &machines) < 0)
        return;
    known->is_seen = machines.count > 0;
    known->memory = (struct pool_memory){0};
    if (!is_abandoned(env, &known->pool))
        return;
    for (size_t i = 0; i < machines.count; i++)
        if (!machines.items[i].has_tasks) {
            machines.items[i].state = MACHINE_LEAVING;
            machines.items[i].action = MACHINE_REMOVE;
        }
    remove_due(&evaluation, core_loop_now_ms() + INTERVAL_MAX_MS);
}

static struct capacity_scaler *scaler_of(struct controller *controller)
{
    return list_entry(controller, struct capacity_scaler, controller);
}

static uint64_t capacity_run(struct controller *controller)
{
    struct capacity_scaler *scaler = scaler_of(controller);
    struct core *core = controller->host.handle.core;
    struct managed_pool pool;

    group_scaler_run(&scaler->groups);
    for (size_t i = 0; controller_leads(controller) && core_managed_pool(core, i, &pool); i++)
        if (scaler->command.line && !pool.has_group)
            evaluate_pool(scaler, &pool);
    list_each (link, &scaler->known)
        if (scaler->groups.is_lab)
            empty_abandoned_pool(scaler, list_entry(link, struct known, link));
    forget_unseen(scaler);
    return core_loop_now_ms() + scaler->interval_ms;
}

static void capacity_stop(struct controller *controller)
{
    forget_unseen(scaler_of(controller));
    group_scaler_stop(&scaler_of(controller)->groups);
}

static void capacity_free(struct controller *controller)
{
    free(scaler_of(controller));
}

/* ---- lifecycle */

unsigned capacity_scaler_interval_ms(const struct manager_options *options)
{
    unsigned ms = options->capacity_in_after_ms / POOL_SCALE_IN_STEPS;

    if (!options->capacity_command)
        return 0;
    if (ms < INTERVAL_MIN_MS)
        return INTERVAL_MIN_MS;
    return ms < INTERVAL_MAX_MS ? ms : INTERVAL_MAX_MS;
}

struct controller *capacity_scaler_new(const struct manager_options *options)
{
    static const struct controller_type type = {
        .name = "capacity",
        .run = capacity_run,
        .stop = capacity_stop,
        .free = capacity_free,
    };
    struct capacity_scaler *scaler = mem_new(struct capacity_scaler);

    scaler->controller.type = &type;
    scaler->in_after_ms = options->capacity_in_after_ms;
    scaler->command.line = options->capacity_command;
    scaler->command.timeout_ms = options->capacity_timeout_ms;
    scaler->command.should_continue = is_still_leader;
    scaler->command.context = &scaler->controller;
    scaler->interval_ms =
        options->capacity_command ? capacity_scaler_interval_ms(options) : INTERVAL_MAX_MS;
    scaler->groups = (struct group_scaler){.controller = &scaler->controller,
                                           .command = &scaler->command,
                                           .in_after_ms = scaler->in_after_ms,
                                           .is_lab = options->lab_panel != NULL};
    list_init(&scaler->groups.known);
    list_init(&scaler->known);
    return &scaler->controller;
}

void capacity_scaler_print(struct controller *controller, struct buffer *out)
{
    if (!controller || !scaler_of(controller)->command.line)
        return;
    buffer_append_format(out,
                         "# HELP cais_capacity_commands_total Runs of --capacity-command, by how "
                         "they ended.\n# TYPE cais_capacity_commands_total counter\n"
                         "cais_capacity_commands_total{outcome=\"done\"} %" PRIuFAST64 "\n"
                         "cais_capacity_commands_total{outcome=\"failed\"} %" PRIuFAST64 "\n",
                         atomic_load(&scaler_of(controller)->command.done_count),
                         atomic_load(&scaler_of(controller)->command.failed_count));
}
