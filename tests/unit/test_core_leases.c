/* Tests for the leader's side of leases (docs/dev/leases.md), with one worker that the test
 * controls. The simulator checks the timing. */
#include "proto/codec/message.h"
#include "proto/lease.pb-c.h"
#include "proto/level/version.h"
#include "server/api/ecs/task/leased.h"
#include "server/consensus/core/core_internal.h"
#include "tests/unit/cases.h"
#include "tests/unit/core_world.h"

#define WORKER_ID "00000000000000000000000000000001"

enum { LEASE_MS = 2000, FIRST = 1, SECOND = 2 };
enum answer { WAITS, GRANTED, REFUSED };

static struct rpc rpc;
static bool is_rpc_done;
static char task_id[33];

static void on_rpc_done(struct rpc *done)
{
    (void)done;
    is_rpc_done = true;
}

static bool has_response(void)
{
    return is_rpc_done;
}

/* Make a call. Borrows `request`; the caller frees the result. */
static ProtobufCMessage *call(enum rpc_kind kind, const ProtobufCMessage *request)
{
    is_rpc_done = false;
    rpc = (struct rpc){.kind = kind, .request = message_copy(request), .done = on_rpc_done};
    core_rpc(leader()->core, &rpc);
    run_until(has_response, HANG_MS);
    message_free(rpc.request);
    return rpc.response;
}

static void register_as(uint64_t session)
{
    Worker__RegisterRequest request = WORKER__REGISTER_REQUEST__INIT;

    request.worker_id = WORKER_ID;
    request.session = session;
    request.name = "w";
    request.zone = "us-east-1a";
    request.address = "127.0.0.1";
    request.version = (char *)version_text;
    request.cpu = request.memory = 4096;
    message_free(call(RPC_REGISTER, &request.base));
}

static enum answer renew(uint64_t session, bool is_held)
{
    Lease__RenewRequest request = LEASE__RENEW_REQUEST__INIT;
    Lease__Claim claim = LEASE__CLAIM__INIT, *claims = &claim;
    scope(message_free) ProtobufCMessage *message = NULL;
    const Lease__RenewResponse *response;

    claim.task_id = task_id;
    claim.is_held = is_held;
    request.worker_id = WORKER_ID;
    request.session = session;
    request.claims = &claims;
    request.n_claims = 1;
    message = call(RPC_RENEW, &request.base);
    response = (const Lease__RenewResponse *)message;
    ck_assert_int_eq(response->outcome, WORKER__OUTCOME__OK);
    return response->n_granted ? GRANTED : response->n_refused ? REFUSED : WAITS;
}

static void report_stopped(uint64_t session)
{
    Worker__ReportRequest request = WORKER__REPORT_REQUEST__INIT;
    Command__TaskReport report = COMMAND__TASK_REPORT__INIT, *reports = &report;

    report.task_id = task_id;
    report.state = STATE__TASK_STATE__TASK_STOPPED;
    report.reason = "exited";
    request.worker_id = WORKER_ID;
    request.session = session;
    request.reports = &reports;
    request.n_reports = 1;
    message_free(call(RPC_REPORT, &request.base));
}

/* Return the task's stopped reason in a static buffer, or NULL if it is not STOPPED. */
static const char *stopped_reason(void)
{
    static char reason[200];
    scope(txn_abort) struct txn *txn = NULL;
    State__TaskStatus *status;
    bool is_stopped;
    uint64_t seq;

    run(200); /* Until readers see what was applied. */
    ck_assert_int_eq(env_read(leader()->env, &txn), 0);
    ck_assert_int_eq(table_task_seq(txn, task_id, &seq), 0);
    ck_assert_int_eq(table_task_status(txn, seq, &status), 0);
    is_stopped = status->state == STATE__TASK_STATE__TASK_STOPPED;
    snprintf(reason, sizeof reason, "%s", status->stopped_reason);
    state__task_status__free_unpacked(status, NULL);
    return is_stopped ? reason : NULL;
}

static int note_task(void *context, struct txn *txn, uint64_t seq)
{
    State__Task *task;

    (void)context;
    ck_assert_int_eq(table_task(txn, seq, &task), 0);
    snprintf(task_id, sizeof task_id, "%s", task->id);
    state__task__free_unpacked(task, NULL);
    return 0;
}

static bool has_task(void)
{
    scope(txn_abort) struct txn *txn = NULL;

    ck_assert_int_eq(env_read(leader()->env, &txn), 0);
    ck_assert_int_eq(table_leased_tasks(txn, 0, note_task, NULL), 0);
    return *task_id;
}

static void place_task(void)
{
    Ecs__CreateServiceRequest request = ECS__CREATE_SERVICE_REQUEST__INIT;
    Ecs__Tag tags[] = {ECS__TAG__INIT, ECS__TAG__INIT}, *pointers[] = {&tags[0], &tags[1]};

    register_as(FIRST);
    register_web(leader(), 256);
    tags[0].key = "cais:exclusive";
    tags[0].value = "on";
    tags[1].key = "cais:lease";
    tags[1].value = "2";
    request.service_name = request.task_definition = "web";
    request.has_desired_count = true;
    request.desired_count = 1;
    request.tags = pointers;
    request.n_tags = 2;
    ask_ok(leader(), "CreateService", &request);
    run_until(has_task, HANG_MS);
}

static void change_leader(void)
{
    struct server *old = leader();

    stop(old);
    run_until(has_leader, HANG_MS);
    start(old);
}

TEST(the_holder_is_believed_that_its_task_has_stopped)
{
    place_task();
    ck_assert_int_eq(renew(FIRST, false), GRANTED);
    register_as(SECOND);
    ck_assert_int_eq(renew(SECOND, true), GRANTED);
    report_stopped(SECOND);
    ck_assert_str_eq(stopped_reason(), "exited");
    ck_assert_int_eq(renew(SECOND, true), REFUSED);
}

TEST(a_task_that_never_had_its_lease_stops_at_once)
{
    place_task();
    report_stopped(FIRST);
    ck_assert_str_eq(stopped_reason(), "exited");
}

TEST(a_copy_of_the_worker_gets_no_lease_and_is_not_believed)
{
    place_task();
    ck_assert_int_eq(renew(FIRST, false), GRANTED);
    register_as(SECOND);
    ck_assert_int_eq(renew(SECOND, false), REFUSED);
    report_stopped(SECOND);
    ck_assert_ptr_null(stopped_reason());
    run(LEASE_MS);
    ck_assert_ptr_nonnull(strstr(stopped_reason(), "Lease expired"));
}

TEST(a_new_leader_renews_a_lease_but_gives_no_first_grant)
{
    place_task();
    change_leader();
    ck_assert_int_eq(renew(FIRST, false), REFUSED);
    ck_assert_int_eq(renew(FIRST, true), GRANTED);
}

static bool is_append(const Peer__PeerFrame *frame)
{
    return frame->body_case == PEER__PEER_FRAME__BODY_APPEND && frame->append->n_entries > 0;
}

TEST(a_lease_is_not_granted_while_its_expiry_is_in_flight)
{
    place_task();
    ck_assert_int_eq(renew(FIRST, false), GRANTED);
    run(LEASE_MS - 50);
    world_loses = is_append;
    run(100);
    ck_assert_int_eq(renew(FIRST, true), REFUSED);
    ck_assert(!list_is_empty(&leader()->core->proposals.proposed));
    world_loses = NULL;
    run(LEASE_MS);
    ck_assert_ptr_nonnull(strstr(stopped_reason(), "Lease expired"));
}

TEST(after_a_recovery_no_task_starts_for_a_lease)
{
    uint64_t since_ms;

    /* As after `cais restore`: worker_timeouts_load() sets this, and the leader passes it on. */
    leader()->core->dispatch.timeouts.return_until_ms = now_ms + NEVER_MS;
    run(LEASE_MS);
    since_ms = now_ms;
    change_leader();
    place_task();
    ck_assert_int_eq(renew(FIRST, false), WAITS);
    while (renew(FIRST, false) == WAITS)
        run(100);
    ck_assert_uint_ge(now_ms, since_ms + LEASE_MS);
    ck_assert_int_eq(renew(FIRST, false), GRANTED);
}

SUITE(.set_up = set_up, .tear_down = tear_down);
