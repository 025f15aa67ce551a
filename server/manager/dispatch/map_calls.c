#include "server/manager/dispatch/map_calls.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "proto/codec/message.h"
#include "proto/codec/unpacking.h"
#include "proto/limits/rpc.h"
#include "server/api/command_build.h"
#include "server/api/ec2/map/map.h"
#include "server/api/ec2/map/map_encryption.h"
#include "server/api/ec2/map/map_subnets.h"
#include "server/api/operation.h"
#include "server/api/state/tables.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/consensus/core/visibility.h"
#include "server/manager/core_loop.h"
#include "server/manager/dispatch/map_pace.h"
#include "server/manager/dispatch/map_part_calls.h"
#include "server/manager/dispatch/watch_server.h"
#include "server/model/network/map_merge.h"
#include "server/model/network/map_scope.h"
#include "server/net/tls/identity.h"
#include "server/system/log.h"

enum {
    POLL_MS = 20,    /* Interval between checks for changes; changes within it are batched. */
    WAIT_MS = 20000, /* Maximum wait of a call. */
    REQUEST_BYTES = 64 << 10, /* Enough for two scopes with all groups, subnets and VPCs. */
    HOST_BYTES = 1024, /* Small, because a worker's report about itself is sent to all others. */
    /* The thread also serves heartbeats, and each call gets its own copy of the response. So a tick
     * sends and reads about this much, and a longer read is followed by a proportional pause. */
    TICK_SEND_BYTES = 2 << 20,
    TICK_READ_BYTES = 256 << 10,
};

struct waiting {
    struct parked_call parked;
    Network__WatchRequest *request;
    uint64_t worker_seq;
    bool is_due; /* As of the last scan. */
};

struct map_calls {
    struct core *core;
    struct env *env;
    struct map_part_calls *parts;
    struct map_pace pace;
    struct watch_server *server; /* Polls while calls are parked, or during a pause. */
    struct buffer response;      /* The last response that was read. */
    struct list ready;           /* The calls that have yet to receive it. */
    size_t sent_bytes;           /* Bytes sent in this tick. */
    size_t read_bytes;           /* Bytes read, minus TICK_READ_BYTES for each tick since. */
    uint64_t scanned_index;      /* Applied index at the last scan. */
    bool has_new;                /* A call has arrived since the last scan, or was deferred. */
    bool has_failed;             /* The last scan failed, and that was logged. */
    bool is_too_large;           /* The last complete map was too large, and that was logged. */
};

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

static void fail_all(struct map_calls *calls, enum grpc_status status, const char *text)
{
    parked_calls_fail(&calls->ready, status, text);
    parked_calls_fail(&calls->server->parked, status, text);
}

/* ---- responses */

static bool versions_equal(const Network__Version *a, const Network__Version *b)
{
    return a && b ? a->number == b->number && a->time_ms == b->time_ms : a == b;
}

static void send_ready(struct map_calls *calls)
{
    list_each (link, &calls->ready) {
        if (calls->sent_bytes >= TICK_SEND_BYTES)
            return;
        calls->sent_bytes += calls->response.len;
        map_pace_count(&calls->pace);
        parked_call_reply_packed(&waiting_of(link)->parked,
                                 (struct bytes){calls->response.base, calls->response.len});
    }
}

/* Move the due calls that have this version, usually all of them, to the ready list. */
static void gather_same_version(struct map_calls *calls, const Network__Version *since)
{
    list_each (link, &calls->server->parked) {
        const struct waiting *waiting = waiting_of(link);

        if (!waiting->is_due || !versions_equal(waiting->request->version, since))
            continue;
        list_remove(link);
        list_append(&calls->ready, link);
    }
}

/* Other workers keep getting the changes that fit. */
static void refuse_ready(struct map_calls *calls, size_t len)
{
    if (!calls->is_too_large)
        log_error("network.map_too_large bytes=%zu help=\"let fewer workers serve load balancers\"",
                  len);
    calls->is_too_large = true;
    parked_calls_fail(&calls->ready, GRPC_RESOURCE_EXHAUSTED, "the network map is too large");
}

static int respond_same_version(struct map_calls *calls, struct txn *txn,
                                const Network__Version *since)
{
    scope(map_free) Network__Map *map = NULL;
    size_t len;
    int r = map_read(txn, since, &map);

    if (r < 0)
        return err_up(r);
    gather_same_version(calls, since);
    len = network__map__get_packed_size(map);
    calls->read_bytes += len;
    if (len > LIMIT_RPC_BYTES) {
        refuse_ready(calls, len);
        return 0;
    }
    if (map->complete)
        calls->is_too_large = false;
    calls->response.len = 0;
    network__map__pack(map, buffer_extend(&calls->response, len));
    send_ready(calls);
    return 0;
}

static bool may_read(const struct map_calls *calls)
{
    return list_is_empty(&calls->ready) && calls->read_bytes < TICK_READ_BYTES;
}

static int mark_due(struct map_calls *calls, struct txn *txn, const Network__Version *current)
{
    int r = map_pace_update(&calls->pace, txn, current->number, core_loop_now_ms());

    list_each (link, &calls->server->parked) {
        struct waiting *waiting = waiting_of(link);
        const Network__Version *known = waiting->request->version;

        waiting->is_due =
            !known || (!versions_equal(known, current) &&
                       !map_pace_holds_for(&calls->pace, waiting->worker_seq, known->number));
    }
    return err_up(r);
}

static struct waiting *first_due(struct map_calls *calls)
{
    list_each (link, &calls->server->parked)
        if (waiting_of(link)->is_due)
            return waiting_of(link);
    return NULL;
}

static int scan_tables(struct map_calls *calls)
{
    scope(txn_abort) struct txn *txn = NULL;
    Network__Version current;
    struct waiting *due;
    int r = read_stale(calls->env, &txn);

    if (r == 0)
        r = map_version(txn, &current);
    if (r == 0)
        r = mark_due(calls, txn, &current);
    while (r == 0 && may_read(calls) && (due = first_due(calls)))
        r = respond_same_version(calls, txn, due->request->version);
    calls->has_new = !may_read(calls) || map_pace_holds(&calls->pace);
    return err_up(r);
}

/* Timed-out calls get an empty change, and their workers call again. */
static void expire_calls(struct map_calls *calls, uint64_t now_ms)
{
    Network__Map nothing = NETWORK__MAP__INIT;
    struct parked_call *parked;

    while ((parked = watch_server_expired(calls->server, now_ms))) {
        nothing.version = waiting_of(&parked->link)->request->version;
        parked_call_reply(parked, &nothing.base);
    }
}

static void scan_if_due(struct map_calls *calls, uint64_t applied_index)
{
    int r;

    if (applied_index == calls->scanned_index && !calls->has_new)
        return;
    calls->scanned_index = applied_index;
    r = scan_tables(calls);
    if (r < 0 && !calls->has_failed)
        log_error("network.map_failed error=\"%s\" trace=\"%s\"", strerror(-r), err_trace());
    calls->has_failed = r < 0;
    if (r < 0)
        fail_all(calls, GRPC_INTERNAL, "the network map cannot be read");
}

static uint64_t tick(void *context)
{
    struct map_calls *calls = context;
    struct core_status status;

    core_status(calls->core, &status);
    if (!status.ready)
        fail_all(calls, GRPC_UNAVAILABLE, "this manager does not lead");
    calls->sent_bytes = 0;
    calls->read_bytes -= calls->read_bytes < TICK_READ_BYTES ? calls->read_bytes : TICK_READ_BYTES;
    send_ready(calls);
    if (status.ready && may_read(calls))
        scan_if_due(calls, status.applied_index);
    expire_calls(calls, core_loop_now_ms());
    if (calls->server->count == 0 && may_read(calls))
        return WATCH_SLEEP;
    if (calls->has_new || calls->read_bytes > 0 || !may_read(calls))
        return POLL_MS;
    return watch_server_rest(calls->server, core_loop_now_ms(), POLL_MS);
}

/* ---- workers' reports about themselves */

struct report {
    struct call call;
    Command__ReportHost command;
};

/* Runs on the core's thread. If the report was refused, the worker's next call repeats it. */
static void report_done(struct call *call)
{
    struct report *report = list_entry(call, struct report, call);

    if (call->result)
        message_free(&call->result->base);
    message_free(&report->command.host->base);
    free(report);
}

/* Internal: clients cannot call it. */
static const struct operation report_host = {.name = "ReportHost",
                                             .request = &command__report_host__descriptor,
                                             .kind = OPERATION_CHANGES,
                                             .build = build_report_host};

static void submit(struct map_calls *calls, const State__Worker *worker, const Network__Host *host)
{
    struct report *report = mem_new(struct report);

    command__report_host__init(&report->command);
    report->command.worker_seq = worker->seq;
    report->command.session = worker->session;
    report->command.host = (Network__Host *)message_copy(&host->base);
    report->call = (struct call){.operation = &report_host,
                                 .write = true,
                                 .request = &report->command.base,
                                 .done = report_done};
    core_submit(calls->core, &report->call);
}

static bool has_changed(struct txn *txn, const State__Worker *worker, const Network__Host *host)
{
    Network__Host granted;
    Network__Peer *peer;
    bool differs;
    int r;

    if (worker->status == STATE__WORKER_STATUS__WORKER_INACTIVE ||
        map_host_granted(txn, worker->seq, host, &granted) < 0)
        return false;
    r = table_get(txn, &map_peer_table, key_number(worker->seq), &peer);
    if (r != 0)
        return r == TABLE_ABSENT;
    differs = !peer->host || !message_equals(&peer->host->base, &granted.base);
    message_free(&peer->base);
    return differs;
}

/* Both ends of a route read this from the map, so they agree whatever they know of the setting. */
static int choose_overlay(struct txn *txn, Network__Host *host)
{
    Network__TaskEncryption encryption;
    int r;

    if (!host || !host->subnet || host->overlay != NETWORK__OVERLAY__OVERLAY_AUTO)
        return 0;
    r = map_encryption(txn, &encryption);
    if (r == 0 && encryption == NETWORK__TASK_ENCRYPTION__ENCRYPTION_ON)
        host->overlay = NETWORK__OVERLAY__OVERLAY_ALWAYS;
    return err_up(r);
}

/* Returns false if the caller's session is not in the tables. */
static bool handle_host_report(struct map_calls *calls, Network__WatchRequest *request,
                               uint64_t *out_seq)
{
    scope(txn_abort) struct txn *txn = NULL;
    scope(worker_record_free) State__Worker *worker = NULL;
    uint64_t seq;

    if (read_stale(calls->env, &txn) != 0 || table_worker_seq(txn, request->worker_id, &seq) != 0 ||
        table_worker(txn, seq, &worker) != 0 || worker->session != request->session ||
        choose_overlay(txn, request->host) < 0)
        return false;
    if (request->host && !request->version) /* It has no map yet. */
        request->host->isolation = NETWORK__ISOLATION__ISOLATION_PENDING;
    if (request->host && has_changed(txn, worker, request->host))
        submit(calls, worker, request->host);
    *out_seq = seq;
    return true;
}

/* ---- calls */

/* Takes ownership of `request`. */
static void park_call(struct map_calls *calls, struct grpc_call *call,
                      Network__WatchRequest *request, uint64_t worker_seq)
{
    struct waiting *waiting = mem_new(struct waiting);

    waiting->request = request;
    waiting->worker_seq = worker_seq;
    watch_server_park(calls->server, &waiting->parked, call, core_loop_now_ms() + WAIT_MS);
    calls->has_new = true;
}

static bool is_valid(const Network__WatchRequest *request)
{
    return request && map_scope_is_valid(request->scope) &&
           (!request->version || map_scope_is_valid(request->version->scope)) &&
           (!request->host || network__host__get_packed_size(request->host) <= HOST_BYTES);
}

bool map_calls_handle(struct map_calls *calls, struct grpc_call *call, const char *path,
                      struct bytes message)
{
    const struct identity *peer = grpc_call_peer(call);
    scope(message_free) ProtobufCMessage *unpacked = NULL;
    Network__WatchRequest *request;
    uint64_t seq;

    if (strcmp(path, "/worker.Dispatcher/Watch") != 0)
        return false;
    if (message.len <= REQUEST_BYTES)
        unpacked = protobuf_c_message_unpack(&network__watch_request__descriptor, &unpacking,
                                             message.len, message.base);
    request = (Network__WatchRequest *)unpacked;
    if (!is_valid(request))
        grpc_fail(call, GRPC_INVALID_ARGUMENT, "the message is not this call's request");
    else if (peer && strcmp(peer->worker_id, request->worker_id) != 0)
        grpc_fail(call, GRPC_PERMISSION_DENIED, "the certificate belongs to another worker");
    else if (!handle_host_report(calls, request, &seq))
        grpc_fail(call, GRPC_FAILED_PRECONDITION, "the tables do not show this session");
    else if (request->scope)
        map_part_calls_handle(calls->parts, call, (Network__WatchRequest *)steal(unpacked), seq);
    else
        park_call(calls, call, (Network__WatchRequest *)steal(unpacked), seq);
    return true;
}

/* ---- lifecycle */

struct map_calls *map_calls_open(uv_loop_t *loop, struct core *core, struct env *env)
{
    struct map_calls *calls = mem_new(struct map_calls);
    const struct watch_server_config server = {
        .poll = tick, .release = waiting_free, .context = calls};

    calls->core = core;
    calls->env = env;
    calls->server = watch_server_open(loop, &server);
    calls->parts = map_part_calls_open(loop, core, env);
    list_init(&calls->ready);
    return calls;
}

void map_calls_notify(struct map_calls *calls)
{
    watch_server_notify(calls->server);
    map_part_calls_notify(calls->parts);
}

void map_calls_close(struct map_calls *calls)
{
    if (!calls)
        return;
    map_part_calls_close(calls->parts);
    list_splice(&calls->server->parked, &calls->ready);
    watch_server_close(calls->server);
    buffer_fini(&calls->response);
    map_pace_fini(&calls->pace);
    free(calls);
}
