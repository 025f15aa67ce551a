/* Tests Watch calls on a leader whose map is large. The core and the gRPC server are mocked. */
#include "proto/limits/rpc.h"
#include "server/api/ec2/map/map.h"
#include "server/manager/core_loop.h"
#include "server/manager/dispatch/map_calls.h"
#include "server/manager/dispatch/map_pace.h"
#include "storage/record.h"
#include "tests/unit/apply_world.h"

enum { CALLERS = 40 };

struct caller {
    bool has_ended;
    enum grpc_status status;
};

static uv_loop_t loop;
static struct map_calls *calls;
static size_t bytes_sent, reads, status_calls;
static uint64_t clock_ms;
static Network__Scope *wanted; /* The scope of all requests. */

/* ---- mocks */

__typeof__(core_status) __wrap_core_status;
__typeof__(core_loop_now_ms) __wrap_core_loop_now_ms;
__typeof__(grpc_call_peer) __wrap_grpc_call_peer;
__typeof__(grpc_call_is_gone) __wrap_grpc_call_is_gone;
__typeof__(grpc_reply) __wrap_grpc_reply;
__typeof__(grpc_fail) __wrap_grpc_fail;
__typeof__(map_read) __wrap_map_read, __real_map_read;

void __wrap_core_status(struct core *core, struct core_status *out)
{
    (void)core;
    status_calls++;
    *out = (struct core_status){.ready = true, .applied_index = w.index};
}

uint64_t __wrap_core_loop_now_ms(void)
{
    return clock_ms;
}

const struct identity *__wrap_grpc_call_peer(const struct grpc_call *call)
{
    (void)call;
    return NULL;
}

bool __wrap_grpc_call_is_gone(const struct grpc_call *call)
{
    (void)call;
    return false;
}

void __wrap_grpc_reply(struct grpc_call *call, struct bytes message)
{
    *(struct caller *)call = (struct caller){true, GRPC_OK};
    bytes_sent += message.len;
}

void __wrap_grpc_fail(struct grpc_call *call, enum grpc_status status, const char *text)
{
    (void)text;
    *(struct caller *)call = (struct caller){true, status};
}

int __wrap_map_read(struct txn *txn, const Network__Version *since, Network__Map **out)
{
    reads++;
    return __real_map_read(txn, since, out);
}

/* ---- the leader */

static void report_host(uint64_t worker_seq)
{
    Command__ReportHost body = COMMAND__REPORT_HOST__INIT;
    Network__Host host = NETWORK__HOST__INIT;

    body.worker_seq = worker_seq;
    body.session = 1;
    body.host = &host;
    APPLY(REPORT_HOST, report_host, &body);
}

/* Add one peer that makes the full map this large. The peer appears in no change record. */
static void inflate_map(size_t bytes)
{
    scope(text_free) char *zone = mem_zeroed(1, bytes + 1);
    Network__Peer peer = NETWORK__PEER__INIT;
    struct key key;

    peer.zone = memset(zone, 'z', bytes);
    key_seq(&key, 99);
    ck_assert_int_eq(record_put(w.txn, TABLE_NETWORK_PEER, &key, &peer.base), 0);
}

/* Returns the version before the last change, which is small. */
static Network__Version lead_with_map_of(size_t bytes)
{
    Network__Version version;

    create_cluster("default");
    report_host(register_worker(1, "default", 1, 1, 1));
    ck_assert_int_eq(map_version(w.txn, &version), 0);
    report_host(register_worker(2, "default", 1, 1, 1));
    if (bytes > 0)
        inflate_map(bytes);
    ck_assert_int_eq(txn_commit(w.txn), 0);
    ck_assert_int_eq(uv_loop_init(&loop), 0);
    calls = map_calls_open(&loop, NULL, w.env);
    bytes_sent = reads = 0;
    return version;
}

static void stop_leading(void)
{
    wanted = NULL;
    map_calls_close(calls);
    uv_run(&loop, UV_RUN_DEFAULT);
    ck_assert_int_eq(uv_loop_close(&loop), 0);
    ck_assert_int_eq(env_write(w.env, &w.txn), 0);
}

/* A NULL `version` requests the full map. */
static void watch_as(unsigned worker, struct caller *caller, Network__Version *version)
{
    Network__WatchRequest request = NETWORK__WATCH_REQUEST__INIT;
    uint8_t packed[128];
    size_t len;

    *caller = (struct caller){0};
    request.worker_id = id_of(worker);
    request.session = 1;
    request.version = version;
    request.scope = wanted;
    len = network__watch_request__pack(&request, packed);
    ck_assert(map_calls_handle(calls, (struct grpc_call *)caller, "/worker.Dispatcher/Watch",
                               (struct bytes){packed, len}));
}

static void watch(struct caller *caller, Network__Version *version)
{
    watch_as(1, caller, version);
}

static void wait_for(const struct caller *caller)
{
    while (!caller->has_ended)
        uv_run(&loop, UV_RUN_ONCE);
}

/* ---- large maps */

TEST(a_map_that_is_too_large_keeps_no_change_from_others)
{
    Network__Version version = lead_with_map_of(LIMIT_RPC_BYTES);
    struct caller joining, follower;

    watch(&joining, NULL);
    watch(&follower, &version);
    wait_for(&follower);
    ck_assert_int_eq(follower.status, GRPC_OK);
    ck_assert(joining.has_ended);
    ck_assert_int_eq(joining.status, GRPC_RESOURCE_EXHAUSTED);
    stop_leading();
}

TEST(a_large_response_is_read_once_and_copied_for_a_few_callers_at_a_time)
{
    struct caller callers[CALLERS];

    lead_with_map_of(1 << 20);
    for (size_t i = 0; i < CALLERS; i++)
        watch(&callers[i], NULL);
    wait_for(&callers[0]);
    ck_assert_uint_lt(bytes_sent, 10 << 20);
    for (size_t i = 0; i < CALLERS; i++) {
        wait_for(&callers[i]);
        ck_assert_int_eq(callers[i].status, GRPC_OK);
    }
    ck_assert_uint_eq(reads, 1);
    stop_leading();
}

TEST(the_thread_has_other_turns_between_two_large_reads)
{
    struct caller first, second;

    lead_with_map_of(2 << 20);
    watch(&first, NULL);
    wait_for(&first);
    watch(&second, NULL);
    uv_run(&loop, UV_RUN_ONCE);
    ck_assert_uint_eq(reads, 1);
    wait_for(&second);
    ck_assert_int_eq(second.status, GRPC_OK);
    stop_leading();
}

TEST(calls_whose_response_is_ready_end_when_the_manager_stops)
{
    struct caller callers[CALLERS];

    lead_with_map_of(1 << 20);
    for (size_t i = 0; i < CALLERS; i++)
        watch(&callers[i], NULL);
    wait_for(&callers[0]);
    stop_leading();
    ck_assert_int_eq(callers[CALLERS - 1].status, GRPC_UNAVAILABLE);
}

/* ---- pacing */

static void begin_change(void)
{
    ck_assert_int_eq(env_write(w.env, &w.txn), 0);
}

static Network__Version end_change(void)
{
    Network__Version version;

    ck_assert_int_eq(map_version(w.txn, &version), 0);
    ck_assert_int_eq(txn_commit(w.txn), 0);
    return version;
}

static Network__Version join(unsigned worker)
{
    begin_change();
    report_host(register_worker(worker, "default", 1, 1, 1));
    return end_change();
}

/* Notify the workers of a change and let them watch again. Return the version that they have. */
static Network__Version pause_with(struct caller callers[CALLERS])
{
    Network__Version before = lead_with_map_of(0), notified = join(3);

    for (size_t i = 0; i < CALLERS; i++)
        watch(&callers[i], &before);
    wait_for(&callers[CALLERS - 1]);
    for (size_t i = 0; i < CALLERS; i++)
        watch(&callers[i], &notified);
    return notified;
}

static void wait_for_poll(void)
{
    for (size_t before = status_calls; status_calls == before;)
        uv_run(&loop, UV_RUN_ONCE);
}

TEST(workers_that_join_one_by_one_are_announced_together)
{
    struct caller callers[CALLERS];

    pause_with(callers);
    reads = 0;
    for (unsigned worker = 4; worker < 8; worker++) {
        join(worker);
        wait_for_poll();
        ck_assert(!callers[0].has_ended);
    }
    clock_ms += (uint64_t)CALLERS * MAP_PAUSE_PER_ANSWER_MS;
    wait_for_poll();
    ck_assert(callers[0].has_ended && callers[CALLERS - 1].has_ended);
    ck_assert_uint_eq(reads, 1);
    stop_leading();
}

TEST(a_worker_receives_its_own_entry_during_a_pause)
{
    struct caller callers[CALLERS], joining, without_map;
    Network__Version notified = pause_with(callers), with_itself = join(4);

    watch_as(4, &joining, &notified);
    watch_as(4, &without_map, NULL);
    wait_for_poll();
    ck_assert(joining.has_ended && without_map.has_ended);
    join(5);
    watch_as(4, &joining, &with_itself);
    wait_for_poll();
    ck_assert(!joining.has_ended && !callers[0].has_ended);
    stop_leading();
}

TEST(a_change_of_rules_does_not_wait_for_a_pause)
{
    Network__Change change = NETWORK__CHANGE__INIT;
    struct caller callers[CALLERS];
    struct key key;

    pause_with(callers);
    key_seq(&key, join(4).number + 1);
    wait_for_poll();
    begin_change();
    change.kind = NETWORK__CHANGE_KIND__CHANGE_LAYOUT;
    change.time_ms = 1;
    ck_assert_int_eq(record_put(w.txn, TABLE_NETWORK_CHANGE, &key, &change.base), 0);
    end_change();
    wait_for_poll();
    ck_assert(callers[0].has_ended);
    stop_leading();
}

/* ---- parts */

TEST(a_wider_scope_replaces_the_call_and_gets_a_response_at_once)
{
    static uint64_t keys[] = {2, 1};
    static Network__Scope none = NETWORK__SCOPE__INIT, some = NETWORK__SCOPE__INIT;
    struct caller first, second;
    Network__Version version;

    wanted = &none;
    lead_with_map_of(0);
    version = join(3);
    version.scope = &none;
    watch(&first, &version);
    wait_for_poll();
    ck_assert(!first.has_ended);
    wanted = &some;
    some.keys = keys;
    some.n_keys = 2;
    watch(&second, &version);
    ck_assert_int_eq(second.status, GRPC_INVALID_ARGUMENT);
    some.n_keys = 1;
    watch(&second, &version);
    ck_assert_int_eq(first.status, GRPC_CANCELLED);
    ck_assert(second.has_ended && second.status == GRPC_OK);
    stop_leading();
}

SUITE(.set_up = world_open, .tear_down = world_close);
