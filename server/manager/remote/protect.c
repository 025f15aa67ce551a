#include "server/manager/remote/protect.h"

#include <stdlib.h>
#include <string.h>

#include "proto/codec/message.h"
#include "proto/codec/problem.h"
#include "proto/codec/unpacking.h"
#include "server/api/operation.h"
#include "server/api/render.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/manager/remote/find_task.h"
#include "server/net/queue.h"
#include "server/net/tls/identity.h"

struct protect_server {
    struct core *core;
    struct env *env;
    struct queue *done;
    void (*closed)(void *context);
    void *context;
};

/* A change that is pending in the core. */
struct change {
    struct call call;
    struct list link;
    struct protect_server *protect;
    struct grpc_call *grpc;
    Ecs__UpdateTaskProtectionRequest *request;
    uint64_t task_seq;
    uint64_t until_ms;
};

static void reply(struct grpc_call *call, const Worker__ProtectResponse *response)
{
    scope(buffer_fini) struct buffer packed = {0};
    size_t len = worker__protect_response__get_packed_size(response);

    worker__protect_response__pack(response, buffer_extend(&packed, len));
    grpc_reply(call, (struct bytes){packed.base, len});
}

static void reply_problem(struct grpc_call *call, const Command__Problem *problem)
{
    Worker__ProtectResponse response = WORKER__PROTECT_RESPONSE__INIT;

    response.code = (char *)problem_name(problem->code);
    response.message = problem->text;
    reply(call, &response);
}

static void reply_failure(struct grpc_call *call, const char *reason)
{
    Worker__ProtectResponse response = WORKER__PROTECT_RESPONSE__INIT;

    response.failure = (char *)reason;
    reply(call, &response);
}

static void reply_until(struct grpc_call *call, uint64_t until_ms)
{
    Worker__ProtectResponse response = WORKER__PROTECT_RESPONSE__INIT;

    response.until_ms = until_ms;
    reply(call, &response);
}

/* ---- changing the protection */

/* This and the next function run on the core's thread. */
static void collect(struct call *call, const Command__CommandResult *result, struct txn *txn)
{
    struct change *change = list_entry(call, struct change, call);
    scope(task_status_record_free) State__TaskStatus *status = NULL;

    (void)result;
    if (table_task_status(txn, change->task_seq, &status) == 0)
        change->until_ms = status->protected_until_ms;
}

static void on_call_done(struct call *call)
{
    struct change *change = list_entry(call, struct change, call);

    must_do(queue_push(change->protect->done, &change->link));
}

static void send_result(struct change *change)
{
    const Command__CommandResult *result = change->call.result;

    if (!result)
        grpc_fail(change->grpc, GRPC_UNAVAILABLE, "no leader could decide it in time");
    else if (result->problem)
        reply_problem(change->grpc, result->problem);
    else if (result->n_failures > 0)
        reply_failure(change->grpc, result->failures[0]->reason);
    else
        reply_until(change->grpc, change->until_ms);
}

static void on_changes_done(void *context, struct list *items)
{
    (void)context;
    list_each (link, items) {
        struct change *change = list_entry(link, struct change, link);

        list_remove(link);
        send_result(change);
        if (change->call.result)
            command__command_result__free_unpacked(change->call.result, NULL);
        message_free(&change->request->base);
        free(change);
    }
}

static Ecs__UpdateTaskProtectionRequest *request_of(const Worker__ProtectRequest *worker_request,
                                                    const char *cluster)
{
    Ecs__UpdateTaskProtectionRequest *out = mem_new(Ecs__UpdateTaskProtectionRequest);

    ecs__update_task_protection_request__init(out);
    out->cluster = mem_string(cluster);
    out->tasks = mem_new_array(char *, 1);
    out->tasks[out->n_tasks++] = mem_string(worker_request->task_id);
    SET(out, protection_enabled, worker_request->enabled);
    if (worker_request->minutes != 0)
        SET(out, expires_in_minutes, worker_request->minutes);
    return out;
}

static void begin_change(struct protect_server *protect, struct grpc_call *call,
                         const Worker__ProtectRequest *worker_request, uint64_t task_seq,
                         const char *cluster)
{
    Ecs__UpdateTaskProtectionRequest *request = request_of(worker_request, cluster);
    Command__Problem *problem = NULL;
    struct change *change;

    if (validate_request(&request->base, &problem) != 0) {
        reply_problem(call, problem);
        problem_free(problem);
        message_free(&request->base);
        return;
    }
    change = mem_new(struct change);
    change->protect = protect;
    change->grpc = call;
    change->request = request;
    change->task_seq = task_seq;
    list_init(&change->link);
    change->call = (struct call){.operation = operation_named("UpdateTaskProtection"),
                                 .write = true,
                                 .request = &request->base,
                                 .collect = collect,
                                 .done = on_call_done};
    list_init(&change->call.link);
    core_submit(protect->core, &change->call);
}

/* ---- requests */

static void answer(struct protect_server *protect, struct grpc_call *call,
                   const Worker__ProtectRequest *worker_request)
{
    const struct task_caller caller = {worker_request->task_id, worker_request->worker_id,
                                       worker_request->session};
    scope(txn_abort) struct txn *txn = NULL;
    scope(task_record_free) State__Task *task = NULL;
    scope(task_status_record_free) State__TaskStatus *status = NULL;
    scope(cluster_record_free) State__Cluster *cluster = NULL;
    /* So that the task sees its own last change. */
    int r = worker_request->change ? 0 : read_catch_up(&CORE_HANDLE(protect->core));

    if (r == 0)
        r = task_caller_find(&CORE_HANDLE(protect->core), protect->env, &caller, &txn, &task);
    if (r == 0)
        r = table_task_status(txn, task->seq, &status);
    if (r == 0)
        r = table_cluster(txn, task->cluster_seq, &cluster);
    if (r < 0)
        grpc_fail(call, GRPC_UNAVAILABLE, "this manager cannot look up the task now");
    else if (r > 0)
        reply_failure(call, "MISSING");
    else if (task->service_seq == 0)
        reply_failure(call, "TASK_NOT_VALID");
    else if (worker_request->change)
        begin_change(protect, call, worker_request, task->seq, cluster->name);
    else
        reply_until(call, status->protected_until_ms);
}

void protect_server_handle(struct protect_server *protect, struct grpc_call *call,
                           struct bytes message)
{
    Worker__ProtectRequest *worker_request =
        worker__protect_request__unpack(&unpacking, message.len, message.base);
    const struct identity *peer = grpc_call_peer(call);

    if (!worker_request)
        grpc_fail(call, GRPC_INVALID_ARGUMENT, "the request message is invalid");
    else if (peer && strcmp(peer->worker_id, worker_request->worker_id) != 0)
        grpc_fail(call, GRPC_PERMISSION_DENIED, "the certificate belongs to another worker");
    else
        answer(protect, call, worker_request);
    if (worker_request)
        worker__protect_request__free_unpacked(worker_request, NULL);
}

/* ---- lifecycle */

struct protect_server *protect_server_new(uv_loop_t *loop, struct core *core, struct env *env)
{
    struct protect_server *protect = mem_new(struct protect_server);
    const struct queue_config done = {
        .max = SIZE_MAX, .on_items = on_changes_done, .context = protect};

    protect->core = core;
    protect->env = env;
    must_succeed(queue_open(loop, &done, &protect->done));
    return protect;
}

static void on_queue_closed(void *context)
{
    struct protect_server *protect = context;

    queue_free(protect->done);
    protect->closed(protect->context);
    free(protect);
}

void protect_server_close(struct protect_server *protect, void (*closed)(void *context),
                          void *context)
{
    protect->closed = closed;
    protect->context = context;
    queue_close(protect->done, on_queue_closed, protect);
}
