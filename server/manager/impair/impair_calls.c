#include "server/manager/impair/impair_calls.h"

#include <string.h>

#include "proto/codec/message.h"
#include "proto/codec/unpacking.h"
#include "server/api/impair/injections.h"
#include "server/base/crc32c.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/consensus/core/visibility.h"
#include "server/manager/core_loop.h"
#include "server/manager/dispatch/watch_server.h"
#include "server/manager/impair/outcomes.h"
#include "server/model/task/fault_injection.h"
#include "server/net/tls/identity.h"

enum {
    POLL_MS = 50,
    REQUEST_BYTES = 256 << 10,
    WAITING_MAX = 20000,
};

struct waiting {
    struct parked_call parked;
    Impair__ImpairRequest *request;
};

struct impair_calls {
    struct core *core;
    struct env *env;
    struct watch_server *server;

    /* A copy of the injections table as of this index. */
    uint64_t index;
    Impair__Injection **injections;
    size_t count;
};

/* ---- the table */

static void truncate_injections(struct impair_calls *calls, size_t at)
{
    while (calls->count > at)
        injection_free(calls->injections[--calls->count]);
}

/* Update the copy of the table, and set *out_differs to whether it changed. */
static int copy_injections(struct impair_calls *calls, struct txn *txn, bool *out_differs)
{
    scope(scan_fini) struct scan scan = scan_all(txn, &injection_table);
    Impair__Injection *injection;
    bool differs = false;
    size_t at = 0;

    for (; scan_next(&scan, &injection); at++) {
        if (at < calls->count && message_equals(&calls->injections[at]->base, &injection->base))
            continue;
        if (at < calls->count)
            injection_free(calls->injections[at]);
        else
            calls->injections =
                mem_resize(calls->injections, ++calls->count, sizeof(Impair__Injection *));
        calls->injections[at] = scan_take(&scan);
        differs = true;
    }
    if (scan.error < 0)
        return err_up(scan.error);
    *out_differs = differs || at < calls->count;
    truncate_injections(calls, at);
    return 0;
}

/* Return NULL, or the reason why this manager cannot respond now. */
static const char *refresh(struct impair_calls *calls, bool *out_differs)
{
    scope(txn_abort) struct txn *txn = NULL;
    struct core_status status;

    core_status(calls->core, &status);
    *out_differs = false;
    if (!status.leader)
        return "this manager knows no leader";
    if (status.applied_index == calls->index)
        return NULL;
    if (read_stale(calls->env, &txn) < 0 || copy_injections(calls, txn, out_differs) < 0)
        return "the injections cannot be read";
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
    response->orders = mem_grow(response->orders, response->n_orders, sizeof(Impair__Order *));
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

static struct waiting *waiting_of(struct list *link)
{
    return list_entry(link, struct waiting, parked.link);
}

static void waiting_free(struct parked_call *parked)
{
    struct waiting *waiting = waiting_of(&parked->link);

    message_free(&waiting->request->base);
    free(waiting);
}

static void answer_if_due(struct impair_calls *calls, struct waiting *waiting, uint64_t now_ms)
{
    Impair__ImpairResponse *response = orders_of(calls, waiting->request->worker_id);

    if (response->digest != waiting->request->digest || now_ms >= waiting->parked.deadline_ms)
        parked_call_reply(&waiting->parked, &response->base);
    message_free(&response->base);
}

/* Answer the calls whose orders have changed. Returns the same as refresh(). */
static const char *check_waiting(struct impair_calls *calls)
{
    uint64_t now_ms = core_loop_now_ms();
    bool differs;
    const char *error = refresh(calls, &differs);

    if (error)
        parked_calls_fail(&calls->server->parked, GRPC_UNAVAILABLE, error);
    else if (differs)
        list_each (link, &calls->server->parked)
            answer_if_due(calls, waiting_of(link), now_ms);
    return error;
}

static uint64_t tick(void *context)
{
    struct impair_calls *calls = context;
    uint64_t now_ms = core_loop_now_ms();
    struct parked_call *parked;

    check_waiting(calls);
    while ((parked = watch_server_expired(calls->server, now_ms)))
        answer_if_due(calls, waiting_of(&parked->link), now_ms);
    return calls->server->count == 0 ? WATCH_SLEEP
                                     : watch_server_rest(calls->server, now_ms, POLL_MS);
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
    uint64_t wait_ms = request->digest ? IMPAIR_BUSY_WAIT_MS : IMPAIR_WAIT_MS;

    report.worker_id = request->worker_id;
    report.outcomes = request->outcomes;
    report.n_outcomes = request->n_outcomes;
    if (has_new_outcomes(calls, &report))
        outcomes_submit(calls->core, &report);
    waiting->request = request;
    watch_server_park(calls->server, &waiting->parked, call,
                      request->is_urgent ? now_ms : now_ms + wait_ms);
    answer_if_due(calls, waiting, now_ms);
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
    else if (calls->server->count == WAITING_MAX)
        grpc_fail(call, GRPC_RESOURCE_EXHAUSTED, "too many calls are waiting");
    else if ((error = check_waiting(calls)))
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
    const struct watch_server_config server = {
        .first_poll_ms = POLL_MS, .poll = tick, .release = waiting_free, .context = calls};

    calls->core = core;
    calls->env = env;
    calls->server = watch_server_open(loop, &server);
    return calls;
}

void impair_calls_notify(struct impair_calls *calls)
{
    watch_server_notify(calls->server);
}

void impair_calls_close(struct impair_calls *calls)
{
    if (!calls)
        return;
    watch_server_close(calls->server);
    truncate_injections(calls, 0);
    free(calls->injections);
    free(calls);
}
