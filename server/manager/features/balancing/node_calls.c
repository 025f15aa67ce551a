#include "server/manager/features/balancing/node_calls.h"

#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "proto/codec/message.h"
#include "proto/codec/unpacking.h"
#include "server/api/operation.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/consensus/core/visibility.h"
#include "server/manager/core_loop.h"
#include "server/manager/dispatch/watch_server.h"
#include "server/manager/features/balancing/address_reports.h"
#include "server/manager/features/balancing/group_traffic.h"
#include "server/manager/features/balancing/node_scan.h"
#include "server/net/tls/identity.h"
#include "server/system/clock.h"
#include "server/system/log.h"

enum {
    POLL_MS = 10,           /* Interval between checks for changes. */
    IDLE_MS = 500,          /* The interval while no node is calling. */
    SCAN_PAUSE_FACTOR = 10, /* The pause after a scan is at least this multiple of its CPU time. */
    WAIT_MS = 1000, /* Maximum wait of a call; the calls also serve as a node's heartbeat. */
    COMMAND_VERDICTS = 500,
    COMMANDS_IN_FLIGHT = 8,
};

/* A node that has called this leader. */
struct node {
    struct list link;
    char *worker_id;
    uint64_t worker_seq;
    uint64_t session;
    uint64_t applied_version; /* The configuration version that it has applied. */
    /* A scan found a new configuration for it. The response may have been lost, or no call was
     * waiting, so its next call always triggers a scan. */
    bool is_behind;
    bool has_new_rivals; /* Since its last response. */
    uint64_t since_ms;
    Balancer__BalanceRequest *request; /* Its last one, until a scan takes it; or NULL. */
    struct parked_call parked;
};

struct node_calls {
    struct node_calls_config config;
    struct watch_server *server; /* Never sleeps, because verdicts are due without calls too. */
    struct list nodes;
    struct node_scanner *scanner;
    bool is_leader, is_scanning;
    struct verdicts *verdicts; /* NULL if this manager is not the leader, or a scan has them. */
    bool has_requests;         /* A node has called since the last scan. */
    uint64_t scanned_index;    /* Applied index at the last scan. */
    uint64_t next_ms;          /* Earliest time of the next scan. */
    bool has_updates;          /* The next scan must read the tables. */
    bool has_deadline;         /* The passage of time alone may change something. */
    uint64_t reported_index;   /* The tables contain the last report from this index on. */
    bool is_reporting;
    Command__ReportTargets *unsent; /* The rest of that report, or NULL. */
    atomic_uint in_flight;          /* Its commands that the core has not applied or refused yet. */
};

static void node_free(struct node *node)
{
    if (node->parked.call)
        parked_call_fail(&node->parked, GRPC_UNAVAILABLE, "this manager does not lead");
    list_remove(&node->link);
    message_free((ProtobufCMessage *)node->request);
    free(node->worker_id);
    free(node);
}

static void forget_all(struct node_calls *calls)
{
    while (!list_is_empty(&calls->nodes))
        node_free(list_entry(calls->nodes.next, struct node, link));
    if (calls->is_leader && calls->config.traffic)
        group_traffic_forget(calls->config.traffic);
    message_free((ProtobufCMessage *)steal(calls->unsent));
    verdicts_free(steal(calls->verdicts));
    calls->is_leader = false;
}

/* ---- responses */

/* Append the remaining fields to a `packed` response, which may be empty, and send it. */
static void respond(const struct node_calls *calls, struct node *node, uint64_t version,
                    struct buffer *packed)
{
    scope(message_free) ProtobufCMessage *message =
        message_new(&balancer__balance_response__descriptor);
    Balancer__BalanceResponse *response = (Balancer__BalanceResponse *)message;

    if (calls->config.addresses)
        address_reports_add_rivals(calls->config.addresses, node->worker_seq, clock_steady_ms(),
                                   response);
    node->has_new_rivals = false;
    response->version = version;
    protobuf_c_message_pack(message,
                            buffer_extend(packed, protobuf_c_message_get_packed_size(message)));
    parked_call_reply_packed(&node->parked, (struct bytes){packed->base, packed->len});
}

/* Send a configuration to its node, if that has a different one. */
static void serve(struct node_calls *calls, struct scanned_node *scanned)
{
    list_each (link, &calls->nodes) {
        struct node *node = list_entry(link, struct node, link);

        if (node->worker_seq != scanned->worker_seq || node->applied_version == scanned->version)
            continue;
        node->is_behind = true;
        if (node->parked.call)
            respond(calls, node, scanned->version, &scanned->response);
    }
}

/* ---- reports to the log */

struct change {
    struct call call;
    struct node_calls *calls;
    Command__ReportTargets *command;
};

/* On the core's thread. */
static void change_done(struct call *call)
{
    struct change *change = list_entry(call, struct change, call);

    if (call->result)
        command__command_result__free_unpacked(call->result, NULL);
    command__report_targets__free_unpacked(change->command, NULL);
    atomic_fetch_sub(&change->calls->in_flight, 1);
    free(change);
}

/* Internal: clients cannot call it. */
static const struct operation report_targets = {.name = "ReportTargets",
                                                .request = &command__report_targets__descriptor,
                                                .kind = OPERATION_CHANGES,
                                                .build = build_report_targets};

/* Takes ownership of `command`. */
static void submit(struct node_calls *calls, Command__ReportTargets *command)
{
    struct change *change = mem_new(struct change);

    change->calls = calls;
    change->command = command;
    change->call = (struct call){.operation = &report_targets,
                                 .write = true,
                                 .request = &command->base,
                                 .done = change_done};
    calls->is_reporting = true;
    atomic_fetch_add(&calls->in_flight, 1);
    core_submit(calls->config.core, &change->call);
}

/* A scan is expensive, so all of its verdicts are used, in commands that are quick to apply. */
static void submit_unsent(struct node_calls *calls)
{
    while (calls->unsent && atomic_load(&calls->in_flight) < COMMANDS_IN_FLIGHT) {
        Command__ReportTargets *rest = calls->unsent;
        Command__ReportTargets *command = (void *)message_new(&command__report_targets__descriptor);

        command->n_verdicts = MIN(rest->n_verdicts, COMMAND_VERDICTS);
        rest->n_verdicts -= command->n_verdicts;
        command->verdicts =
            mem_copy(rest->verdicts + rest->n_verdicts, command->n_verdicts * sizeof(void *));
        if (rest->n_verdicts == 0)
            message_free((ProtobufCMessage *)steal(calls->unsent));
        submit(calls, command);
    }
}

/* ---- scans */

static bool must_read(const struct node_calls *calls, const struct core_status *status)
{
    return status->applied_index != calls->scanned_index || calls->has_updates ||
           calls->has_deadline;
}

static void start_scan(struct node_calls *calls, const struct core_status *status, uint64_t now_ms)
{
    struct node_scan *scan = mem_new(struct node_scan);

    *scan = (struct node_scan){.verdicts = steal(calls->verdicts),
                               .time = {now_ms, core_loop_wall_ms()},
                               .must_read = must_read(calls, status),
                               .may_decide = !calls->is_reporting};
    list_each (link, &calls->nodes) {
        struct node *node = list_entry(link, struct node, link);

        scan->nodes = mem_resize(scan->nodes, scan->count + 1, sizeof *scan->nodes);
        scan->nodes[scan->count++] = (struct scanned_node){.worker_seq = node->worker_seq,
                                                           .request = steal(node->request),
                                                           .called_ms = node->since_ms};
    }
    calls->scanned_index = status->applied_index;
    calls->has_updates = calls->has_requests = false;
    calls->is_scanning = true;
    node_scanner_start(calls->scanner, scan);
}

/* A scan is measured in CPU time, which does not grow while other programs use the CPU. */
static void use_scan(struct node_calls *calls, struct node_scan *scan)
{
    calls->verdicts = steal(scan->verdicts);
    calls->next_ms = scan->time.now_ms + scan->cpu_ns * SCAN_PAUSE_FACTOR / 1000000;
    for (size_t i = 0; i < scan->count; i++)
        if (scan->nodes[i].version != 0)
            serve(calls, &scan->nodes[i]);
    if (!scan->has_decided)
        return;
    calls->has_deadline = scan->has_deadline;
    calls->unsent = steal(scan->command);
    submit_unsent(calls);
}

/* A scan is discarded if this manager has stopped leading meanwhile, even if it leads again. */
static void on_scan_done(void *context, struct node_scan *scan)
{
    struct node_calls *calls = context;

    calls->is_scanning = false;
    if (calls->is_leader && !calls->verdicts)
        use_scan(calls, scan);
    node_scan_free(scan);
    watch_server_wake(calls->server);
}

/* ---- polling */

static void respond_unchanged(const struct node_calls *calls, struct node *node)
{
    scope(buffer_fini) struct buffer packed = {0};

    respond(calls, node, node->applied_version, &packed);
}

static void expire_calls(struct node_calls *calls, uint64_t now_ms)
{
    struct parked_call *parked;

    list_each (link, &calls->nodes) {
        struct node *node = list_entry(link, struct node, link);

        if (!node->parked.call && now_ms >= node->since_ms + NODE_SILENT_MS)
            node_free(node);
    }
    while ((parked = watch_server_expired(calls->server, now_ms)))
        respond_unchanged(calls, list_entry(parked, struct node, parked));
}

/* Check whether the last report has been applied or refused. Its changes are visible once the
 * tables reach the current commit index. */
static void check_report_done(struct node_calls *calls, const struct core_status *status)
{
    if (!calls->is_reporting || calls->unsent || atomic_load(&calls->in_flight) > 0)
        return;
    calls->is_reporting = false;
    calls->reported_index = status->commit_index;
    calls->has_updates = true;
}

static bool needs_scan(const struct node_calls *calls, const struct core_status *status)
{
    return calls->has_requests || must_read(calls, status);
}

static bool is_due(const struct node_calls *calls, const struct core_status *status,
                   uint64_t now_ms)
{
    return !calls->is_scanning && now_ms >= calls->next_ms &&
           status->applied_index >= calls->reported_index && needs_scan(calls, status);
}

static uint64_t tick(void *context)
{
    struct node_calls *calls = context;
    struct core_status status;
    uint64_t now_ms = core_loop_now_ms();

    core_status(calls->config.core, &status);
    check_report_done(calls, &status);
    if (!status.ready) {
        forget_all(calls);
    } else {
        if (!calls->is_leader)
            calls->verdicts = verdicts_new(now_ms);
        calls->is_leader = true;
        expire_calls(calls, now_ms);
        if (is_due(calls, &status, now_ms))
            start_scan(calls, &status, now_ms);
        submit_unsent(calls);
    }
    if (list_is_empty(&calls->nodes) && !calls->unsent)
        return IDLE_MS;
    if (calls->is_reporting || calls->unsent || needs_scan(calls, &status))
        return POLL_MS;
    return watch_server_rest(calls->server, now_ms, POLL_MS);
}

/* ---- calls */

static struct node *node_of(struct node_calls *calls, const char *worker_id)
{
    list_each (link, &calls->nodes) {
        struct node *node = list_entry(link, struct node, link);

        if (strcmp(node->worker_id, worker_id) == 0)
            return node;
    }
    return NULL;
}

/* Return the worker's sequence number if `session` is its current registration, or else 0. */
static uint64_t seq_of(const struct node_calls *calls, const char *worker_id, uint64_t session)
{
    scope(txn_abort) struct txn *txn = NULL;
    scope(worker_record_free) State__Worker *worker = NULL;
    uint64_t seq;

    if (read_stale(calls->config.env, &txn) != 0 || table_worker_seq(txn, worker_id, &seq) != 0 ||
        table_worker(txn, seq, &worker) != 0)
        return 0;
    return worker->session == session ? seq : 0;
}

/* Return the calling node, or NULL if its session is not in the tables. */
static struct node *identify(struct node_calls *calls, const Balancer__BalanceRequest *request)
{
    struct node *node = node_of(calls, request->worker_id);
    uint64_t seq;

    if (node && node->session == request->session)
        return node;
    seq = seq_of(calls, request->worker_id, request->session);
    if (seq == 0)
        return NULL;
    if (!node) {
        node = mem_new(struct node);
        node->worker_id = mem_string(request->worker_id);
        list_append(&calls->nodes, &node->link);
    }
    node->worker_seq = seq;
    node->session = request->session;
    return node;
}

static void log_problems(const struct node *node, const Balancer__BalanceRequest *request)
{
    for (size_t i = 0; i < request->n_problems && node->applied_version != request->version; i++)
        log_warning("balancing.listener worker=%s problem=\"%s\"", node->worker_id,
                    request->problems[i]->text);
}

/* A node that releases an address becomes a rival. The next holder must know that at once, because
 * it hands the address back if it is stopped. */
static void record_addresses(struct node_calls *calls, const struct node *caller,
                             const Balancer__BalanceRequest *request)
{
    bool has_released = address_reports_put(calls->config.addresses, caller->worker_seq, request,
                                            clock_steady_ms());

    list_each (link, &calls->nodes) {
        struct node *node = list_entry(link, struct node, link);

        node->has_new_rivals |= has_released && node != caller;
        if (node->has_new_rivals && node->parked.call)
            respond_unchanged(calls, node);
    }
}

/* Return the calling node, or NULL if the call has failed. */
static struct node *park_call(struct node_calls *calls, struct grpc_call *call,
                              Balancer__BalanceRequest *request)
{
    const struct identity *peer = grpc_call_peer(call);
    struct node *node;

    if (peer && strcmp(peer->worker_id, request->worker_id) != 0) {
        grpc_fail(call, GRPC_PERMISSION_DENIED, "the certificate belongs to another worker");
        return NULL;
    }
    node = calls->is_leader ? identify(calls, request) : NULL;
    if (!node) {
        grpc_fail(call, calls->is_leader ? GRPC_FAILED_PRECONDITION : GRPC_UNAVAILABLE,
                  calls->is_leader ? "the tables do not show this session"
                                   : "this manager does not lead");
        return NULL;
    }
    if (node->parked.call)
        parked_call_fail(&node->parked, GRPC_CANCELLED, "superseded by a newer call");
    log_problems(node, request);
    calls->has_updates |= node->applied_version != request->version || node->is_behind;
    node->is_behind = false;
    node->applied_version = request->version;
    node->since_ms = core_loop_now_ms();
    watch_server_park(calls->server, &node->parked, call, node->since_ms + WAIT_MS);
    if (calls->config.traffic)
        group_traffic_put(calls->config.traffic, request, node->since_ms);
    if (calls->config.addresses)
        record_addresses(calls, node, request);
    return node;
}

bool node_calls_handle(struct node_calls *calls, struct grpc_call *call, const char *path,
                       struct bytes message)
{
    Balancer__BalanceRequest *request;
    struct node *node;

    if (strcmp(path, "/worker.Dispatcher/Balance") != 0)
        return false;
    request = (Balancer__BalanceRequest *)protobuf_c_message_unpack(
        &balancer__balance_request__descriptor, &unpacking, message.len, message.base);
    if (!request) {
        grpc_fail(call, GRPC_INVALID_ARGUMENT, "the message is not this call's request");
        return true;
    }
    node = park_call(calls, call, request);
    if (node) {
        message_free((ProtobufCMessage *)node->request);
        node->request = steal(request);
        calls->has_requests = true;
    }
    message_free((ProtobufCMessage *)request);
    return true;
}

/* ---- lifecycle */

int node_calls_open(uv_loop_t *loop, const struct node_calls_config *config,
                    struct node_calls **out)
{
    struct node_calls *calls = mem_new(struct node_calls);
    const struct watch_server_config server = {
        .first_poll_ms = POLL_MS, .poll = tick, .context = calls};
    int r = node_scanner_open(loop, &(struct node_scanner_config){config->env, on_scan_done, calls},
                              &calls->scanner);

    if (r < 0) {
        free(calls);
        return err_up(r);
    }
    calls->config = *config;
    calls->server = watch_server_open(loop, &server);
    list_init(&calls->nodes);
    watch_server_wake(calls->server);
    *out = calls;
    return 0;
}

void node_calls_notify(struct node_calls *calls)
{
    watch_server_notify(calls->server);
}

void node_calls_close(struct node_calls *calls)
{
    if (!calls)
        return;
    forget_all(calls);
    node_scanner_close(calls->scanner);
    watch_server_close(calls->server);
    free(calls);
}
