/* Tests that the leader's session of a worker agrees with the tables, whenever its registration is
 * applied. */
#include "server/manager/dispatch/dispatch.h"
#include "tests/unit/cases.h"
#include "tests/unit/core_workers.h"

enum { PAST_TIMEOUT_MS = 5000 };

/* Turn each Append into a heartbeat, so that the leader stays but commits nothing. */
static bool strip_entries(const Peer__PeerFrame *frame)
{
    while (frame->body_case == PEER__PEER_FRAME__BODY_APPEND && frame->append->n_entries > 0)
        protobuf_c_message_free_unpacked(&frame->append->entries[--frame->append->n_entries]->base,
                                         NULL);
    return false;
}

/* Send the first worker's registration, and commit nothing for a while. */
static void register_during_stall(uint64_t stall_ms)
{
    world_loses = strip_entries;
    send_register(&workers[0]);
    for (uint64_t i = 0; i < stall_ms; i++) {
        run_with_workers(1);
        ck_assert(has_leader()); /* A new one would load all sessions from the tables. */
    }
    world_loses = NULL;
}

static bool is_connected_in_tables(void)
{
    scope(txn_abort) struct txn *txn = NULL;
    State__WorkerUsage *usage;
    bool is_connected;
    uint64_t seq;

    ck_assert_int_eq(env_read(leader()->env, &txn), 0);
    ck_assert_int_eq(table_worker_seq(txn, workers[0].id, &seq), 0);
    ck_assert_int_eq(table_worker_usage(txn, seq, &usage), 0);
    is_connected = usage->connected;
    state__worker_usage__free_unpacked(usage, NULL);
    return is_connected;
}

static const struct {
    bool is_new;
    uint64_t away_ms;
    uint64_t session;
} late_workers[] = {
    {.is_new = true, .session = 1},
    {.away_ms = PAST_TIMEOUT_MS, .session = 1}, /* It was lost. */
    {.away_ms = 1200, .session = 77},           /* Its agent restarted. */
};

TEST(a_worker_that_dies_before_its_late_registration_is_lost, .rows = ROWS(late_workers))
{
    add_workers();
    workers[0].silent = late_workers[_i].is_new;
    run_with_workers(200);
    workers[0].silent = true;
    run_with_workers(late_workers[_i].away_ms);
    workers[0].session = late_workers[_i].session;
    register_during_stall(DISPATCH_APPLY_MS + 200);
    ck_assert(!workers[0].busy && !workers[0].registered);
    run_with_workers(1000);
    ck_assert(is_connected_in_tables());
    run_with_workers(PAST_TIMEOUT_MS);
    ck_assert(!is_connected_in_tables());
}

static void create_service_that_waits(char *lost_after)
{
    Ecs__CreateServiceRequest request = ECS__CREATE_SERVICE_REQUEST__INIT;
    Ecs__Tag tag = ECS__TAG__INIT, *tags[] = {&tag};

    tag.key = "cais:lost-after";
    tag.value = lost_after;
    request.service_name = request.task_definition = "web";
    request.has_desired_count = true;
    request.desired_count = WORKERS;
    request.n_tags = 1;
    request.tags = tags;
    register_web(leader(), 256);
    ask_ok(leader(), "CreateService", &request);
}

/* The scheduler's LoseWorkers follows the registration, and both are applied in one turn. */
TEST(a_worker_that_returns_as_its_service_stops_waiting_is_connected)
{
    uint64_t index;

    add_workers();
    run_with_workers(200);
    create_service_that_waits("5");
    run_with_workers(1000);
    workers[0].silent = true;
    for (int i = 0; i < PAST_TIMEOUT_MS / 100 && is_connected_in_tables(); i++)
        run_with_workers(100);
    run_with_workers(4000); /* A second less than SILENT_GRACE_MS. */
    ck_assert(!is_connected_in_tables());
    index = last_index();
    register_during_stall(1500);
    ck_assert_uint_ge(last_index(), index + 2);
    workers[0].silent = false;
    run_with_workers(15000);
    ck_assert(is_connected_in_tables());
    ck_assert_uint_eq(starts(), WORKERS);
}

SUITE(.set_up = set_up, .tear_down = tear_down);
