#include "server/manager/dispatch/volume_calls.h"

#include <stdatomic.h>
#include <string.h>

#include "proto/codec/message.h"
#include "proto/codec/unpacking.h"
#include "proto/limits/volumes.h"
#include "server/api/render.h"
#include "server/api/state/tables.h"
#include "server/api/volumes/apply.h"
#include "server/api/volumes/inventory.h"
#include "server/api/volumes/orders.h"
#include "server/api/volumes/standby/history.h"
#include "server/base/crc32c.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/consensus/core/visibility.h"
#include "server/manager/core_loop.h"
#include "server/manager/dispatch/watch_server.h"
#include "server/net/tls/identity.h"
#include "server/services/efs/api/api.h"

enum {
    POLL_MS = 25,
    /* The thread also serves heartbeats, so a scan is followed by a pause this many times as long.
     */
    REST_FACTOR = 20,
    REQUEST_BYTES = 768 << 10, /* Its report must fit in a command. */
    BUCKETS = 1024,
    ERASER_MS = LIMIT_VOLUME_POLL_MS + 5000,
};

#define UNREADABLE "the volumes cannot be read"

enum progress { IN_PROGRESS, STORED, NOT_STORED };

/* A report on its way through the core. The core's thread and the call each hold a reference. */
struct submission {
    struct call call;
    Volume__Report *report;
    _Atomic enum progress progress;
    atomic_uint references;
};

struct waiting {
    struct parked_call parked;
    struct list bucket_link;
    struct list storing_link; /* In volume_calls.storing while it has a submission. */
    uint64_t worker_seq;
    uint32_t digest;
    bool is_eraser;
    size_t erasure_turn;
    struct submission *submission;
};

struct volume_calls {
    struct core *core;
    struct env *env;
    struct watch_server *server;
    struct list buckets[BUCKETS]; /* All calls, by worker seq. A worker has at most one. */
    struct list storing;
    uint64_t scanned_index, scan_at_ms;
    uint64_t eraser_seq, eraser_until_ms;
    size_t erasure_turn; /* Counts the claims that have ended. */
};

/* ---- submissions */

static void submission_release(struct submission *submission)
{
    if (!submission || atomic_fetch_sub(&submission->references, 1) > 1)
        return;
    message_free(&submission->report->base);
    free(submission);
}

/* Runs on the core's thread. */
static void on_submitted(struct call *call)
{
    struct submission *submission = list_entry(call, struct submission, call);
    bool is_stored = call->outcome == CALL_DONE && call->result && !call->result->problem;

    if (call->result)
        message_free(&call->result->base);
    atomic_store(&submission->progress, is_stored ? STORED : NOT_STORED);
    submission_release(submission);
}

/* Moves the inventory and the results out of `request`. */
static void submit(struct volume_calls *calls, struct waiting *waiting,
                   Volume__SyncRequest *request)
{
    struct submission *submission = mem_new(struct submission);
    Volume__Report *report = (Volume__Report *)message_new(&volume__report__descriptor);

    report->worker_id = mem_string(request->worker_id);
    report->session = request->session;
    report->inventory = steal(request->inventory);
    report->erased_file_system = mem_string(request->erased_file_system);
    report->results = steal(request->results);
    report->n_results = request->n_results;
    request->n_results = 0;
    MOVE_LIST(report, rounds, request, rounds);
    submission->report = report;
    atomic_init(&submission->references, 2);
    submission->call = (struct call){.operation = &report_volumes_operation,
                                     .write = true,
                                     .request = &report->base,
                                     .done = on_submitted};
    waiting->submission = submission;
    list_append(&calls->storing, &waiting->storing_link);
    core_submit(calls->core, &submission->call);
}

/* ---- responses */

/* The tables and the status with which calls are answered. */
struct reading {
    struct txn *txn;
    struct core_status status; /* Read first, so the transaction shows at least its index. */
};

static void add_to_digest(Volume__SyncResponse *response, const ProtobufCMessage *order)
{
    scope(buffer_fini) struct buffer packed = {0};

    protobuf_c_message_pack(order,
                            buffer_extend(&packed, protobuf_c_message_get_packed_size(order)));
    response->digest = crc32c(response->digest, packed.base, packed.len);
}

static void add_orders_to_digest(Volume__SyncResponse *response)
{
    for (size_t i = 0; i < response->n_orders; i++)
        add_to_digest(response, &response->orders[i]->base);
    for (size_t i = 0; i < response->n_standbys; i++)
        add_to_digest(response, &response->standbys[i]->base);
}

enum answer { IF_CHANGED, NOW, NOW_STORED };

static void answer(const struct reading *reading, struct waiting *waiting, enum answer when)
{
    scope(message_free) ProtobufCMessage *message = message_new(&volume__sync_response__descriptor);
    Volume__SyncResponse *response = (Volume__SyncResponse *)message;

    response->index = reading->status.applied_index;
    response->stored = when == NOW_STORED;
    if (inventory_expect(reading->txn, waiting->worker_seq, response) < 0 ||
        volume_orders_of_worker(reading->txn, waiting->worker_seq, response) < 0 ||
        (waiting->is_eraser &&
         efs_erasure_add(reading->txn, waiting->erasure_turn, response) < 0)) {
        parked_call_fail(&waiting->parked, GRPC_INTERNAL, UNREADABLE);
        return;
    }
    add_orders_to_digest(response);
    if (when != IF_CHANGED || response->digest != waiting->digest)
        parked_call_reply(&waiting->parked, message);
}

static struct waiting *waiting_of(struct parked_call *parked)
{
    return list_entry(parked, struct waiting, parked);
}

/* Each response is read after its command was committed. */
static void answer_stored(struct volume_calls *calls)
{
    list_each (link, &calls->storing) {
        struct waiting *waiting = list_entry(link, struct waiting, storing_link);
        enum progress progress = atomic_load(&waiting->submission->progress);
        struct reading reading = {0};

        if (progress == IN_PROGRESS)
            continue;
        core_status(calls->core, &reading.status);
        if (progress == STORED && read_stale(calls->env, &reading.txn) == 0)
            answer(&reading, waiting, NOW_STORED);
        else
            parked_call_fail(&waiting->parked, GRPC_UNAVAILABLE, "the report was not stored");
        txn_abort(reading.txn);
    }
}

/* Without any volume, nothing is read for a worker that already knows that. */
static void answer_changed(struct volume_calls *calls, const struct reading *reading)
{
    uint64_t start_ms = core_loop_now_ms();
    size_t count = 1;

    (void)txn_count(reading->txn, TABLE_VOLUME, &count);
    list_each (link, &calls->server->parked) {
        struct waiting *waiting = waiting_of(list_entry(link, struct parked_call, link));

        if (!waiting->submission && (count > 0 || waiting->digest != 0 || waiting->is_eraser))
            answer(reading, waiting, IF_CHANGED);
    }
    calls->scanned_index = reading->status.applied_index;
    calls->scan_at_ms = start_ms + REST_FACTOR * (core_loop_now_ms() - start_ms);
}

static void answer_waiting(struct volume_calls *calls, struct reading *reading)
{
    uint64_t now_ms = core_loop_now_ms();
    bool scans =
        reading->status.applied_index != calls->scanned_index && now_ms >= calls->scan_at_ms;
    struct parked_call *expired;

    if (!scans && !watch_server_expired(calls->server, now_ms))
        return;
    if (read_stale(calls->env, &reading->txn) < 0) {
        parked_calls_fail(&calls->server->parked, GRPC_INTERNAL, UNREADABLE);
        return;
    }
    if (scans)
        answer_changed(calls, reading);
    while ((expired = watch_server_expired(calls->server, now_ms)))
        answer(reading, waiting_of(expired), NOW);
    txn_abort(reading->txn);
}

static uint64_t tick(void *context)
{
    struct volume_calls *calls = context;
    struct reading reading = {0};

    core_status(calls->core, &reading.status);
    if (!reading.status.ready)
        parked_calls_fail(&calls->server->parked, GRPC_UNAVAILABLE, "this manager does not lead");
    answer_stored(calls);
    answer_waiting(calls, &reading);
    if (calls->server->count == 0)
        return WATCH_SLEEP;
    if (!list_is_empty(&calls->storing) || calls->scanned_index != reading.status.applied_index)
        return POLL_MS;
    return watch_server_rest(calls->server, core_loop_now_ms(), POLL_MS);
}

/* ---- calls */

static void waiting_free(struct parked_call *parked)
{
    struct waiting *waiting = waiting_of(parked);

    list_remove(&waiting->bucket_link);
    if (waiting->submission)
        list_remove(&waiting->storing_link);
    submission_release(waiting->submission);
    free(waiting);
}

/* The worker's previous call is ended, since its connection allows only a few at a time. */
static struct waiting *park(struct volume_calls *calls, struct grpc_call *call, uint64_t worker_seq)
{
    struct list *bucket = &calls->buckets[worker_seq % BUCKETS];
    struct waiting *waiting = mem_new(struct waiting);

    list_each (link, bucket) {
        struct waiting *other = list_entry(link, struct waiting, bucket_link);

        if (other->worker_seq == worker_seq)
            parked_call_fail(&other->parked, GRPC_CANCELLED, "a newer call has replaced it");
    }
    waiting->worker_seq = worker_seq;
    list_append(bucket, &waiting->bucket_link);
    watch_server_park(calls->server, &waiting->parked, call,
                      core_loop_now_ms() + LIMIT_VOLUME_POLL_MS);
    return waiting;
}

/* After an error, apply decides. */
static bool needs_command(struct txn *txn, const State__Worker *worker,
                          const Volume__SyncRequest *request)
{
    scope(copy_edits_fini) struct copy_edits edits = {0};
    bool has_news;

    return request->n_results > 0 || request->n_rounds > 0 || *request->erased_file_system ||
           history_compare(txn, worker->seq, request->inventory, &has_news) < 0 || has_news ||
           inventory_compare(txn, worker, request->inventory, core_loop_wall_ms(), &edits) < 0 ||
           edits.count > 0;
}

/* One worker erases all deleted file systems, for as long as its calls offer that. After a failure
 * its claim ends, and the next one starts with another file system. */
static bool claim_erasures(struct volume_calls *calls, uint64_t worker_seq)
{
    uint64_t now_ms = core_loop_now_ms();

    if (worker_seq != calls->eraser_seq && now_ms < calls->eraser_until_ms)
        return false;
    if (calls->eraser_seq && now_ms >= calls->eraser_until_ms)
        calls->erasure_turn++;
    calls->eraser_seq = worker_seq;
    calls->eraser_until_ms = now_ms + ERASER_MS;
    return true;
}

static void accept_call(struct volume_calls *calls, const struct reading *reading,
                        struct grpc_call *call, const State__Worker *worker,
                        Volume__SyncRequest *request)
{
    struct waiting *waiting = park(calls, call, worker->seq);
    bool reports;

    waiting->digest = request->digest;
    waiting->is_eraser =
        request->can_erase && efs_worker_has_pool(worker) && claim_erasures(calls, worker->seq);
    waiting->erasure_turn = calls->erasure_turn;
    if (!waiting->is_eraser && *request->erased_file_system)
        *request->erased_file_system = '\0';
    reports = request->inventory || request->n_results > 0 || request->n_rounds > 0 ||
              *request->erased_file_system;
    if (!reports)
        answer(reading, waiting, IF_CHANGED);
    else if (needs_command(reading->txn, worker, request))
        submit(calls, waiting, request);
    else
        answer(reading, waiting, NOW_STORED);
}

/* Orders contain secrets, so the caller must be the worker's current agent. */
static bool find_caller(struct txn *txn, const Volume__SyncRequest *request,
                        const struct identity *peer, State__Worker **out)
{
    uint64_t seq;

    return table_worker_seq(txn, request->worker_id, &seq) == 0 &&
           table_worker(txn, seq, out) == 0 && (*out)->session == request->session &&
           (*out)->removed_ms == 0 && (!peer || strcmp(peer->key, (*out)->key) == 0);
}

static void handle_request(struct volume_calls *calls, struct grpc_call *call,
                           Volume__SyncRequest *request)
{
    scope(worker_record_free) State__Worker *worker = NULL;
    struct reading reading = {0};

    core_status(calls->core, &reading.status);
    if (!reading.status.ready)
        grpc_fail(call, GRPC_UNAVAILABLE, "this manager does not lead");
    else if (reading.status.applied_index < request->index)
        grpc_fail(call, GRPC_UNAVAILABLE, "this manager is behind");
    else if (read_stale(calls->env, &reading.txn) < 0)
        grpc_fail(call, GRPC_INTERNAL, UNREADABLE);
    else if (!find_caller(reading.txn, request, grpc_call_peer(call), &worker))
        grpc_fail(call, GRPC_FAILED_PRECONDITION, "the tables do not show this session");
    else
        accept_call(calls, &reading, call, worker, request);
    txn_abort(reading.txn);
}

/* Return NULL, or why the request is invalid. */
static const char *check_request(const Volume__SyncRequest *request)
{
    if (!request)
        return "the message is not this call's request";
    if (request->n_results > LIMIT_WORKER_VOLUMES || request->n_rounds > LIMIT_WORKER_VOLUMES)
        return "there are too many results";
    return request->inventory ? inventory_problem(request->inventory) : NULL;
}

bool volume_calls_handle(struct volume_calls *calls, struct grpc_call *call, const char *path,
                         struct bytes message)
{
    const struct identity *peer = grpc_call_peer(call);
    scope(message_free) ProtobufCMessage *unpacked = NULL;
    Volume__SyncRequest *request;
    const char *invalid;

    if (strcmp(path, "/worker.Dispatcher/SyncVolumes") != 0)
        return false;
    if (message.len <= REQUEST_BYTES)
        unpacked = protobuf_c_message_unpack(&volume__sync_request__descriptor, &unpacking,
                                             message.len, message.base);
    request = (Volume__SyncRequest *)unpacked;
    if ((invalid = check_request(request)))
        grpc_fail(call, GRPC_INVALID_ARGUMENT, invalid);
    else if (peer && strcmp(peer->worker_id, request->worker_id) != 0)
        grpc_fail(call, GRPC_PERMISSION_DENIED, "the certificate belongs to another worker");
    else
        handle_request(calls, call, request);
    return true;
}

/* ---- lifecycle */

struct volume_calls *volume_calls_open(uv_loop_t *loop, struct core *core, struct env *env)
{
    struct volume_calls *calls = mem_new(struct volume_calls);
    const struct watch_server_config server = {
        .first_poll_ms = POLL_MS, .poll = tick, .release = waiting_free, .context = calls};

    calls->core = core;
    calls->env = env;
    calls->server = watch_server_open(loop, &server);
    for (size_t i = 0; i < BUCKETS; i++)
        list_init(&calls->buckets[i]);
    list_init(&calls->storing);
    return calls;
}

void volume_calls_notify(struct volume_calls *calls)
{
    watch_server_notify(calls->server);
}

void volume_calls_close(struct volume_calls *calls)
{
    if (!calls)
        return;
    watch_server_close(calls->server);
    free(calls);
}
