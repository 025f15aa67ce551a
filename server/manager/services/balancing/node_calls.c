#include "server/manager/services/balancing/node_calls.h"

#include <openssl/sha.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "proto/base/endian.h"
#include "proto/base/err.h"
#include "proto/base/mem.h"
#include "proto/base/must.h"
#include "proto/codec/unpacking.h"
#include "server/api/elbv2/configuration.h"
#include "server/api/operation.h"
#include "server/base/log.h"
#include "server/manager/consensus/core/visibility.h"
#include "server/manager/core_loop.h"
#include "server/manager/services/balancing/group_traffic.h"
#include "server/manager/services/balancing/verdicts.h"
#include "server/net/tls/identity.h"

enum {
    POLL_MS = 10,           /* Interval between checks for changes. */
    IDLE_MS = 500,          /* The interval while no node is calling. */
    SCAN_PAUSE_FACTOR = 10, /* The pause after a scan is at least this multiple of its CPU time. */
    WAIT_MS = 1000, /* Maximum wait of a call; the calls also serve as a node's heartbeat. */
    VERSION_BYTES = 8,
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
    uint64_t since_ms;
    struct grpc_call *call; /* The waiting call, or NULL. */
};

struct node_calls {
    struct node_calls_config config;
    uv_loop_t *loop;
    uv_timer_t timer;
    struct list nodes;
    struct verdicts *verdicts; /* NULL if this manager is not the leader. */
    uint64_t scanned_index;    /* Applied index at the last scan. */
    uint64_t next_ms;          /* Earliest time of the next scan. */
    bool has_updates;          /* A node has reported something new since the last scan. */
    bool has_deadline;         /* The passage of time alone may change something. */
    uint64_t reported_index;   /* The tables contain the last report from this index on. */
    bool is_reporting;
    atomic_bool report_done; /* Set by the core's thread once that report was applied or refused. */
};

static void node_free(struct node *node)
{
    if (node->call)
        grpc_fail(node->call, GRPC_UNAVAILABLE, "this manager does not lead");
    list_remove(&node->link);
    free(node->worker_id);
    free(node);
}

static void forget_all(struct node_calls *calls)
{
    while (!list_is_empty(&calls->nodes))
        node_free(list_entry(calls->nodes.next, struct node, link));
    if (calls->verdicts && calls->config.traffic)
        group_traffic_forget(calls->config.traffic);
    verdicts_free(steal(calls->verdicts));
}

/* ---- responses */

static void respond(struct node *node, uint64_t version, Balancer__Configuration *configuration)
{
    Balancer__BalanceResponse response = BALANCER__BALANCE_RESPONSE__INIT;
    scope(buffer_fini) struct buffer packed = {0};
    size_t len;

    response.version = version;
    response.configuration = configuration;
    len = protobuf_c_message_get_packed_size(&response.base);
    protobuf_c_message_pack(&response.base, buffer_extend(&packed, len));
    grpc_reply(steal(node->call), (struct bytes){packed.base, len});
}

/* Never returns 0, which means that a node has no configuration. */
static uint64_t version_of(const Balancer__Configuration *configuration)
{
    scope(buffer_fini) struct buffer packed = {0};
    size_t len = protobuf_c_message_get_packed_size(&configuration->base);
    uint8_t digest[SHA256_DIGEST_LENGTH];
    uint64_t version;

    protobuf_c_message_pack(&configuration->base, buffer_extend(&packed, len));
    SHA256(packed.base, packed.len, digest);
    version = be64_get(digest);
    return version ? version : 1;
}

/* Compute the node's configuration, and send it if the node has a different one. */
static int serve(struct node_calls *calls, struct txn *txn, const State__Settings *settings,
                 struct node *node)
{
    scope(worker_record_free) State__Worker *worker = NULL;
    Balancer__Configuration *configuration = NULL;
    uint64_t version;
    int r = table_worker(txn, node->worker_seq, &worker);

    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    r = configuration_read(txn, settings, worker, &configuration);
    if (r < 0)
        return err_up(r);
    version = version_of(configuration);
    verdicts_expect(calls->verdicts, node->worker_seq, version, core_loop_now_ms());
    node->is_behind |= version != node->applied_version;
    if (node->call && version != node->applied_version)
        respond(node, version, configuration);
    balancer__configuration__free_unpacked(configuration, NULL);
    return 0;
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
    atomic_store(&change->calls->report_done, true);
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
    core_submit(calls->config.core, &change->call);
}

static int decide(struct node_calls *calls, struct txn *txn)
{
    const struct verdict_time time = {core_loop_now_ms(), core_loop_wall_ms()};
    Command__ReportTargets *command = NULL;
    int r = verdicts_decide(calls->verdicts, txn, time, &command, &calls->has_deadline);

    if (r == 0 && command)
        submit(calls, command);
    return err_up(r);
}

/* ---- scans */

static int scan_tables(struct node_calls *calls)
{
    scope(txn_abort) struct txn *txn = NULL;
    scope(settings_record_free) State__Settings *settings = NULL;
    int r = read_stale(calls->config.env, &txn);

    if (r == 0)
        r = table_settings(txn, &settings);
    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    list_each (link, &calls->nodes) {
        r = serve(calls, txn, settings, list_entry(link, struct node, link));
        if (r < 0)
            return err_up(r);
    }
    return calls->is_reporting ? 0 : err_up(decide(calls, txn));
}

static void expire_calls(struct node_calls *calls, uint64_t now_ms)
{
    list_each (link, &calls->nodes) {
        struct node *node = list_entry(link, struct node, link);

        if (node->call && now_ms >= node->since_ms + WAIT_MS)
            respond(node, node->applied_version, NULL);
        else if (!node->call && now_ms >= node->since_ms + NODE_SILENT_MS)
            node_free(node);
    }
}

/* Check whether the last report has been applied or refused. Its changes are visible once the
 * tables reach the current commit index. */
static void check_report_done(struct node_calls *calls, const struct core_status *status)
{
    if (!atomic_exchange(&calls->report_done, false))
        return;
    calls->is_reporting = false;
    calls->reported_index = status->commit_index;
    calls->has_updates = true;
}

static bool is_due(const struct node_calls *calls, const struct core_status *status,
                   uint64_t now_ms)
{
    return now_ms >= calls->next_ms && status->applied_index >= calls->reported_index &&
           (status->applied_index != calls->scanned_index || calls->has_updates ||
            calls->has_deadline);
}

/* Unlike elapsed time, this does not grow while other programs use the CPU. */
static uint64_t thread_cpu_ns(void)
{
    struct timespec used;

    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &used);
    return (uint64_t)used.tv_sec * 1000000000 + (uint64_t)used.tv_nsec;
}

static void tick(uv_timer_t *timer)
{
    struct node_calls *calls = timer->data;
    struct core_status status;
    uint64_t now_ms = core_loop_now_ms(), took_ns;
    int r;

    core_status(calls->config.core, &status);
    check_report_done(calls, &status);
    if (!status.ready) {
        forget_all(calls);
    } else {
        if (!calls->verdicts)
            calls->verdicts = verdicts_new(now_ms);
        expire_calls(calls, now_ms);
        if (is_due(calls, &status, now_ms)) {
            calls->scanned_index = status.applied_index;
            calls->has_updates = false;
            took_ns = thread_cpu_ns();
            r = scan_tables(calls);
            took_ns = thread_cpu_ns() - took_ns;
            calls->next_ms = now_ms + took_ns * SCAN_PAUSE_FACTOR / 1000000;
            if (r < 0)
                log_error("balancing.failed error=\"%s\"", strerror(-r));
        }
    }
    must_succeed(uv_timer_start(timer, tick, list_is_empty(&calls->nodes) ? IDLE_MS : POLL_MS, 0));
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

static void handle_balance(struct node_calls *calls, struct grpc_call *call,
                           Balancer__BalanceRequest *request)
{
    const struct identity *peer = grpc_call_peer(call);
    struct node *node;

    if (peer && strcmp(peer->worker_id, request->worker_id) != 0) {
        grpc_fail(call, GRPC_PERMISSION_DENIED, "the certificate belongs to another worker");
        return;
    }
    node = calls->verdicts ? identify(calls, request) : NULL;
    if (!node) {
        grpc_fail(call, calls->verdicts ? GRPC_FAILED_PRECONDITION : GRPC_UNAVAILABLE,
                  calls->verdicts ? "the tables do not show this session"
                                  : "this manager does not lead");
        return;
    }
    if (node->call)
        grpc_fail(steal(node->call), GRPC_CANCELLED, "superseded by a newer call");
    log_problems(node, request);
    calls->has_updates |= node->applied_version != request->version || node->is_behind;
    node->is_behind = false;
    node->call = call;
    node->applied_version = request->version;
    node->since_ms = core_loop_now_ms();
    if (calls->config.traffic)
        group_traffic_put(calls->config.traffic, request, node->since_ms);
    calls->has_updates |=
        verdicts_record(calls->verdicts, node->worker_seq, request, node->since_ms);
}

bool node_calls_handle(struct node_calls *calls, struct grpc_call *call, const char *path,
                       struct bytes message)
{
    Balancer__BalanceRequest *request;

    if (strcmp(path, "/worker.Dispatcher/Balance") != 0)
        return false;
    request = (Balancer__BalanceRequest *)protobuf_c_message_unpack(
        &balancer__balance_request__descriptor, &unpacking, message.len, message.base);
    if (!request) {
        grpc_fail(call, GRPC_INVALID_ARGUMENT, "the message is not this call's request");
        return true;
    }
    handle_balance(calls, call, request);
    balancer__balance_request__free_unpacked(request, NULL);
    return true;
}

/* ---- lifecycle */

struct node_calls *node_calls_open(uv_loop_t *loop, const struct node_calls_config *config)
{
    struct node_calls *calls = mem_new(struct node_calls);

    calls->config = *config;
    calls->loop = loop;
    list_init(&calls->nodes);
    must_succeed(uv_timer_init(loop, &calls->timer));
    calls->timer.data = calls;
    must_succeed(uv_timer_start(&calls->timer, tick, POLL_MS, 0));
    return calls;
}

static void on_closed(uv_handle_t *handle)
{
    free(handle->data);
}

void node_calls_close(struct node_calls *calls)
{
    if (!calls)
        return;
    forget_all(calls);
    uv_close((uv_handle_t *)&calls->timer, on_closed);
}
