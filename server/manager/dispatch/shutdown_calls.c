#include "server/manager/dispatch/shutdown_calls.h"

#include <errno.h>
#include <stdlib.h>

#include "proto/codec/message.h"
#include "proto/codec/unpacking.h"
#include "proto/shutdown.pb-c.h"
#include "server/api/ecs/instance/shutdown.h"
#include "server/api/operation.h"
#include "server/api/render.h"
#include "server/api/volumes/pool.h"
#include "server/api/volumes/standby/standby.h"
#include "server/consensus/core/visibility.h"
#include "server/manager/core_loop.h"
#include "server/model/task/interruption.h"
#include "server/model/task/task_phase.h"
#include "server/net/tls/identity.h"

enum { STOPS_PER_CALL = 50 };

/* The state of one call. */
struct progress {
    const struct core_handle *handle;
    const State__Worker *worker;
    const char *cluster;
    Shutdown__Step step;
    bool has_other_worker; /* Its cluster has one that is ACTIVE and connected. */
    unsigned stop_count;
    bool is_done;
};

/* ---- changes. All are idempotent, and the worker's next call repeats one that has failed. */

static void on_change_done(struct call *call)
{
    message_free((ProtobufCMessage *)call->result);
    message_free((ProtobufCMessage *)call->request);
    free(call);
}

/* Takes ownership of `request`. */
static void submit(struct progress *progress, const char *operation, ProtobufCMessage *request)
{
    struct call *call = mem_new(struct call);

    *call = (struct call){.operation = operation_named(operation),
                          .write = true,
                          .request = request,
                          .done = on_change_done};
    list_init(&call->link);
    progress->handle->submit(progress->handle->core, call);
    progress->is_done = false;
}

/* Validation refuses this deadline, so the call fails if it has to be forwarded to a new leader. */
static void drain(struct progress *progress)
{
    Operator__DrainWorkerRequest *request =
        (void *)message_new(&operator__drain_worker_request__descriptor);

    request->name = mem_string(progress->worker->id);
    SET(request, deadline_seconds, SHUTDOWN_DRAIN_S);
    submit(progress, "DrainWorker", &request->base);
}

static void activate(struct progress *progress)
{
    Operator__ActivateWorkerRequest *request =
        (void *)message_new(&operator__activate_worker_request__descriptor);

    request->name = mem_string(progress->worker->id);
    submit(progress, "ActivateWorker", &request->base);
}

/* Unlike a drain deadline, this lets load balancers finish the task's requests. */
static void stop_task(struct progress *progress, const State__Task *task)
{
    Ecs__StopTaskRequest *request = (void *)message_new(&ecs__stop_task_request__descriptor);

    request->cluster = mem_string(progress->cluster);
    request->task = mem_string(task->id);
    request->reason = mem_string(SHUTDOWN_REASON);
    submit(progress, "StopTask", &request->base);
    progress->stop_count++;
}

/* ---- what is left */

static int find_other_worker(void *context, struct txn *txn, uint64_t seq)
{
    struct progress *progress = context;
    scope(worker_record_free) State__Worker *worker = NULL;
    scope(worker_usage_record_free) State__WorkerUsage *usage = NULL;
    int r = table_worker(txn, seq, &worker);

    if (r == 0)
        r = table_worker_usage(txn, seq, &usage);
    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    progress->has_other_worker = usage->connected &&
                                 worker->status == STATE__WORKER_STATUS__WORKER_ACTIVE &&
                                 worker->cluster_seq == progress->worker->cluster_seq;
    return progress->has_other_worker ? WALK_STOP : WALK_CONTINUE;
}

static bool is_held(const State__Service *service, const State__Worker *worker)
{
    for (size_t i = 0; service->waits && i < service->waits->n_items; i++)
        if (service->waits->items[i]->worker_seq == worker->seq)
            return true;
    return false;
}

/* Return whether waiting may spare a task from being stopped: it may be replaced or, if `service`
 * is NULL, finish. */
static bool may_leave(const struct progress *progress, const State__Service *service)
{
    return !service || (progress->has_other_worker && !is_held(service, progress->worker));
}

static int check_task(void *context, struct txn *txn, uint64_t seq)
{
    struct progress *progress = context;
    scope(task_record_free) State__Task *task = NULL;
    scope(task_status_record_free) State__TaskStatus *status = NULL;
    scope(service_record_free) State__Service *service = NULL;
    int r = table_task(txn, seq, &task);

    if (r == 0)
        r = table_task_status(txn, seq, &status);
    if (r == 0 && task->service_seq != 0)
        r = table_service(txn, task->service_seq, &service);
    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    /* The scheduler stops a daemon's task when all others have gone. */
    const bool is_daemon =
        service && service->spec->scheduling_strategy == ECS__SCHEDULING_STRATEGY__VALUE__DAEMON;

    if (progress->step == SHUTDOWN__STEP__MOVE) {
        progress->is_done = is_daemon || !may_leave(progress, service);
        return progress->is_done ? WALK_CONTINUE : WALK_STOP;
    }
    progress->is_done = false;
    if (!is_daemon && task_is_wanted(status))
        stop_task(progress, task);
    return progress->stop_count < STOPS_PER_CALL ? WALK_CONTINUE : WALK_STOP;
}

static int advance(struct progress *progress, struct txn *txn)
{
    const State__Worker *worker = progress->worker;
    bool has_moves = false;
    int r;

    if (progress->step == SHUTDOWN__STEP__RESUME) {
        if (worker_is_shutting_down(worker))
            activate(progress);
        return 0;
    }
    if (worker->status == STATE__WORKER_STATUS__WORKER_ACTIVE) {
        drain(progress);
        return 0;
    }
    r = table_all_workers(txn, 0, find_other_worker, progress);
    if (r == 0)
        r = table_tasks_of_worker(txn, worker->seq, 0, check_task, progress);
    if (r == 0 && progress->has_other_worker)
        r = standby_moves_remain(txn, worker, core_loop_wall_ms(), &has_moves);
    progress->is_done &= !has_moves;
    return err_up(r);
}

/* ---- requests */

/* Every agent sends RESUME when it starts, so that step does not wait for the core. Tables that
 * show the agent's session also show the drain before it. */
static int run_step(const struct core_handle *handle, struct env *env, struct usages *usages,
                    const Shutdown__ShutdownRequest *request, Shutdown__ShutdownResponse *out)
{
    scope(txn_abort) struct txn *txn = NULL;
    scope(worker_record_free) State__Worker *worker = NULL;
    scope(cluster_record_free) State__Cluster *cluster = NULL;
    struct core_status status;
    struct progress progress;
    uint64_t seq;
    int r = request->step == SHUTDOWN__STEP__RESUME ? read_stale(env, &txn)
                                                    : read_latest(handle, env, &txn);

    if (r == 0)
        r = table_worker_seq(txn, request->worker_id, &seq);
    if (r == 0)
        r = table_worker(txn, seq, &worker);
    if (r == 0)
        r = table_cluster(txn, worker->cluster_seq, &cluster);
    handle->status(handle->core, &status);
    if (r != 0 || worker->session != request->session || !status.ready)
        return r < 0 ? err_up(r) : err_new(-EAGAIN);
    progress = (struct progress){handle, worker, cluster->name, request->step, .is_done = true};
    r = advance(&progress, txn);
    if (usages && progress.step == SHUTDOWN__STEP__MOVE && progress.has_other_worker &&
        pool_is_on_worker(worker))
        out->pool_problem = usages_pool_obstacle(usages, worker->id, core_loop_now_ms());
    out->is_done = progress.is_done && !out->pool_problem;
    return err_up(r);
}

static void reply(struct grpc_call *call, const Shutdown__ShutdownResponse *response)
{
    scope(buffer_fini) struct buffer packed = {0};
    size_t len = shutdown__shutdown_response__get_packed_size(response);

    shutdown__shutdown_response__pack(response, buffer_extend(&packed, len));
    grpc_reply(call, (struct bytes){packed.base, len});
}

void shutdown_calls_handle(const struct core_handle *handle, struct env *env, struct usages *usages,
                           struct grpc_call *call, struct bytes message)
{
    Shutdown__ShutdownRequest *request =
        shutdown__shutdown_request__unpack(&unpacking, message.len, message.base);
    Shutdown__ShutdownResponse response = SHUTDOWN__SHUTDOWN_RESPONSE__INIT;
    const struct identity *peer = grpc_call_peer(call);

    response.pool_problem = NULL;
    if (!request || (unsigned)request->step > SHUTDOWN__STEP__STOP)
        grpc_fail(call, GRPC_INVALID_ARGUMENT, "the request message is invalid");
    else if (peer && strcmp(peer->worker_id, request->worker_id) != 0)
        grpc_fail(call, GRPC_PERMISSION_DENIED, "the certificate belongs to another worker");
    else if (run_step(handle, env, usages, request, &response) < 0)
        grpc_fail(call, GRPC_UNAVAILABLE, "the worker is not registered with this manager");
    else
        reply(call, &response);
    free(response.pool_problem);
    message_free((ProtobufCMessage *)request);
}
