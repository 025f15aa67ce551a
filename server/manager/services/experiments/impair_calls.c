#include "server/manager/services/experiments/impair_calls.h"

#include <string.h>

#include "proto/base/crc32c.h"
#include "proto/base/err.h"
#include "proto/base/mem.h"
#include "proto/base/must.h"
#include "proto/codec/message.h"
#include "proto/codec/unpacking.h"
#include "proto/task/fault_injection.h"
#include "server/api/fis/machines/injections.h"
#include "server/manager/consensus/core/visibility.h"
#include "server/manager/core_loop.h"
#include "server/manager/services/experiments/outcomes.h"
#include "server/net/tls/identity.h"

enum {
    POLL_MS = 50,
    REQUEST_BYTES = 256 << 10,
    WAITING_MAX = 20000,
};

struct waiting {
    struct list link;
    struct grpc_call *call;
    Impair__ImpairRequest *request;
    uint64_t until_ms;
};

struct impair_calls {
    struct core *core;
    struct env *env;
    uv_timer_t timer; /* Runs while calls are waiting. */
    struct list waiting;
    size_t waiting_count;

    /* A copy of the injections table as of this index. */
    uint64_t index;
    Impair__Injection **injections;
    size_t count;
};

/* ---- the table */

struct table_copy {
    struct impair_calls *calls;
    size_t at;
    bool differs;
};

static int copy_injection(void *context, const Impair__Injection *injection)
{
    struct table_copy *table_copy = context;
    struct impair_calls *calls = table_copy->calls;
    size_t at = table_copy->at++;

    if (at < calls->count && message_equals(&calls->injections[at]->base, &injection->base))
        return 0;
    if (at < calls->count)
        injection_free(calls->injections[at]);
    else
        calls->injections =
            mem_resize(calls->injections, ++calls->count, sizeof(Impair__Injection *));
    calls->injections[at] = (Impair__Injection *)message_copy(&injection->base);
    table_copy->differs = true;
    return 0;
}

static void truncate_injections(struct impair_calls *calls, size_t at)
{
    while (calls->count > at)
        injection_free(calls->injections[--calls->count]);
}

/* Return NULL, or the reason why this manager cannot respond now. */
static const char *refresh(struct impair_calls *calls, bool *out_differs)
{
    scope(txn_abort) struct txn *txn = NULL;
    struct table_copy table_copy = {.calls = calls};
    struct core_status status;

    core_status(calls->core, &status);
    *out_differs = false;
    if (!status.leader)
        return "this manager knows no leader";
    if (status.applied_index == calls->index)
        return NULL;
    if (read_stale(calls->env, &txn) < 0 || table_injections(txn, copy_injection, &table_copy) < 0)
        return "the injections cannot be read";
    *out_differs = table_copy.differs || table_copy.at < calls->count;
    truncate_injections(calls, table_copy.at);
    calls->index = status.applied_index;
    return NULL;
}

/* ---- responses */

static void add_order(Impair__ImpairResponse *response, const Impair__Injection *injection,
                      size_t index)
{
    const Impair__Part *part = injection->parts[index];
    const uint64_t identity[] = {injection->seq, index, (uint64_t)part->progress};
    Impair__Order *order = (Impair__Order *)message_new(&impair__order__descriptor);

    order->injection_seq = injection->seq;
    order->part = (uint32_t)index;
    order->experiment_id = mem_string(injection->experiment_id);
    order->task_id = mem_string(part->task_id);
    order->fault = (Impair__Fault *)message_copy(&injection->fault->base);
    order->remaining_ms = injection_remaining_ms(injection, core_loop_wall_ms());
    order->progress = part->progress;
    response->orders =
        message_array_grow(response->orders, response->n_orders, sizeof(Impair__Order *));
    response->orders[response->n_orders++] = order;
    response->digest = crc32c(response->digest, identity, sizeof identity);
}

/* The caller frees the result. */
static Impair__ImpairResponse *orders_of(const struct impair_calls *calls, const char *worker_id)
{
    Impair__ImpairResponse *response =
        (Impair__ImpairResponse *)message_new(&impair__impair_response__descriptor);

    response->index = calls->index;
    for (size_t i = 0; i < calls->count; i++) {
        const Impair__Injection *injection = calls->injections[i];
        size_t count = injection_may_proceed(injection) ? injection->n_parts : 0;

        for (size_t j = 0; j < count; j++)
            if (strcmp(injection->parts[j]->worker_id, worker_id) == 0)
                add_order(response, injection, j);
    }
    return response;
}

static void waiting_free(struct impair_calls *calls, struct waiting *waiting)
{
    calls->waiting_count--;
    list_remove(&waiting->link);
    message_free(&waiting->request->base);
    free(waiting);
}

static void answer_if_due(struct impair_calls *calls, struct waiting *waiting, uint64_t now_ms)
{
    Impair__ImpairResponse *response = orders_of(calls, waiting->request->worker_id);
    scope(buffer_fini) struct buffer packed = {0};

    if (response->digest != waiting->request->digest || now_ms >= waiting->until_ms) {
        impair__impair_response__pack(
            response, buffer_extend(&packed, impair__impair_response__get_packed_size(response)));
        grpc_reply(waiting->call, (struct bytes){packed.base, packed.len});
        waiting_free(calls, waiting);
    }
    message_free(&response->base);
}

static void fail_all(struct impair_calls *calls, const char *error)
{
    list_each (link, &calls->waiting) {
        struct waiting *waiting = list_entry(link, struct waiting, link);

        grpc_fail(waiting->call, GRPC_UNAVAILABLE, error);
        waiting_free(calls, waiting);
    }
}

/* Returns the same as refresh(). */
static const char *check_waiting(struct impair_calls *calls, bool check_deadlines)
{
    uint64_t now_ms = core_loop_now_ms();
    bool differs;
    const char *error = refresh(calls, &differs);

    if (error)
        fail_all(calls, error);
    if (!differs && !check_deadlines)
        return error;
    list_each (link, &calls->waiting) {
        struct waiting *waiting = list_entry(link, struct waiting, link);

        if (differs || now_ms >= waiting->until_ms)
            answer_if_due(calls, waiting, now_ms);
    }
    return error;
}

static void tick(uv_timer_t *timer)
{
    struct impair_calls *calls = timer->data;

    check_waiting(calls, true);
    if (list_is_empty(&calls->waiting))
        uv_timer_stop(timer);
}

/* ---- calls */

static bool has_new_outcomes(const struct impair_calls *calls, const Impair__Report *report)
{
    for (size_t i = 0; i < report->n_outcomes; i++)
        for (size_t j = 0; j < calls->count; j++)
            if (calls->injections[j]->seq == report->outcomes[i]->injection_seq &&
                injection_part_changed(calls->injections[j], report, report->outcomes[i]))
                return true;
    return false;
}

/* Takes ownership of `request`. */
static void add_call(struct impair_calls *calls, struct grpc_call *call,
                     Impair__ImpairRequest *request)
{
    struct waiting *waiting = mem_new(struct waiting);
    Impair__Report report = IMPAIR__REPORT__INIT;
    uint64_t now_ms = core_loop_now_ms();

    report.worker_id = request->worker_id;
    report.outcomes = request->outcomes;
    report.n_outcomes = request->n_outcomes;
    if (has_new_outcomes(calls, &report))
        outcomes_submit(calls->core, &report);
    waiting->call = call;
    waiting->request = request;
    if (!request->is_urgent)
        waiting->until_ms = now_ms + (request->digest ? IMPAIR_BUSY_WAIT_MS : IMPAIR_WAIT_MS);
    list_append(&calls->waiting, &waiting->link);
    calls->waiting_count++;
    answer_if_due(calls, waiting, now_ms);
    if (!uv_is_active((uv_handle_t *)&calls->timer))
        must_succeed(uv_timer_start(&calls->timer, tick, POLL_MS, POLL_MS));
}

bool impair_calls_handle(struct impair_calls *calls, struct grpc_call *call, const char *path,
                         struct bytes message)
{
    const struct identity *peer = grpc_call_peer(call);
    scope(message_free) ProtobufCMessage *unpacked = NULL;
    const Impair__ImpairRequest *request;
    const char *error;

    if (strcmp(path, "/worker.Dispatcher/Impair") != 0)
        return false;
    if (message.len <= REQUEST_BYTES)
        unpacked = protobuf_c_message_unpack(&impair__impair_request__descriptor, &unpacking,
                                             message.len, message.base);
    request = (const Impair__ImpairRequest *)unpacked;
    if (!request || !*request->worker_id)
        grpc_fail(call, GRPC_INVALID_ARGUMENT, "the request message is invalid");
    else if (peer && strcmp(peer->worker_id, request->worker_id) != 0)
        grpc_fail(call, GRPC_PERMISSION_DENIED, "the certificate belongs to another worker");
    else if (calls->waiting_count == WAITING_MAX)
        grpc_fail(call, GRPC_RESOURCE_EXHAUSTED, "too many calls are waiting");
    else if ((error = check_waiting(calls, false)))
        grpc_fail(call, GRPC_UNAVAILABLE, error);
    else if (calls->index < request->index)
        grpc_fail(call, GRPC_UNAVAILABLE, "this manager is behind");
    else
        add_call(calls, call, (Impair__ImpairRequest *)steal(unpacked));
    return true;
}

/* ---- lifecycle */

struct impair_calls *impair_calls_open(uv_loop_t *loop, struct core *core, struct env *env)
{
    struct impair_calls *calls = mem_new(struct impair_calls);

    calls->core = core;
    calls->env = env;
    list_init(&calls->waiting);
    must_succeed(uv_timer_init(loop, &calls->timer));
    calls->timer.data = calls;
    return calls;
}

static void on_closed(uv_handle_t *handle)
{
    free(handle->data);
}

void impair_calls_close(struct impair_calls *calls)
{
    if (!calls)
        return;
    fail_all(calls, "this manager is stopping");
    truncate_injections(calls, 0);
    free(calls->injections);
    uv_close((uv_handle_t *)&calls->timer, on_closed);
}
