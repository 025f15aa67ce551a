/*
 * Tests for managers of different versions (proto/level/level.h). Three cores
 * (tests/unit/core_world.h) are upgraded one at a time. The tests pretend that level 2 introduced
 * DeleteCluster and cluster tags.
 */
#include <errno.h>

#include "proto/peer.pb-c.h"
#include "storage/log.h"
#include "tests/unit/cases.h"
#include "tests/unit/core_world.h"

static const struct level_row rows[] = {
    {&ecs__delete_cluster_request__descriptor, NULL, 2},
    {&ecs__create_cluster_request__descriptor, "tags", 2},
    {&command__register_worker__descriptor, "version", 2},
};

static uint32_t versions[CORES]; /* Highest level that each manager's program supports. */

static void configure(struct core_config *config)
{
    static const struct levels known[] = {
        {.highest = 1},
        {.highest = 2, .rows = rows, .row_count = 3},
        {.previous_release = "0.2.0", .lowest = 1, .previous = 2, .highest = 3},
    };

    config->levels = known[versions[config->id - 1] - 1];
    config->highest_level = config->levels.highest;
}

/* Deliver a Hello, or a disconnect, as the link between two managers would. */
static void greet(struct server *to, const struct server *from, bool is_up)
{
    Peer__Hello hello = PEER__HELLO__INIT;

    hello.highest_level = versions[from->id - 1];
    hello.release = "0.2.0, of the twelfth of December, and longer than there is room for";
    core_peer_hello(to->core, from->id, is_up ? &hello : NULL);
}

static void introduce(struct server *server, bool is_up)
{
    for (size_t i = 0; i < CORES; i++) {
        if (&servers[i] == server || !servers[i].core)
            continue;
        greet(&servers[i], server, is_up);
        if (is_up)
            greet(server, &servers[i], true);
    }
}

static void stop_and_announce(struct server *server)
{
    stop(server);
    introduce(server, false);
}

static void start_with_version(struct server *server, uint32_t version)
{
    versions[server->id - 1] = version;
    start(server);
    introduce(server, true);
}

static uint32_t level_of(const struct server *server)
{
    struct core_status status;

    core_status(server->core, &status);
    return status.level;
}

static void set_up_old(void)
{
    for (size_t i = 0; i < CORES; i++)
        versions[i] = 1;
    world_configures = configure;
    set_up();
    for (size_t i = 0; i < CORES; i++)
        introduce(&servers[i], true);
    run(200);
}

static void assert_refused(struct server *by, const char *action, const void *request,
                           const char *text)
{
    ask(by, action, request);
    ck_assert_int_eq(asked.call.outcome, CALL_DONE);
    ck_assert_ptr_nonnull(asked.call.result->problem);
    ck_assert_int_eq(asked.call.result->problem->code,
                     COMMAND__ERROR_CODE__ERROR_UNSUPPORTED_FEATURE);
    ck_assert_str_eq(asked.call.result->problem->text, text);
}

static void restart(struct server *server, uint32_t version)
{
    stop_and_announce(server);
    run(500);
    run_until(has_leader, 3000);
    start_with_version(server, version);
    run(500);
    run_until(has_leader, 3000);
}

TEST(a_new_cluster_is_of_the_level_of_its_first_leader)
{
    for (size_t i = 0; i < CORES; i++)
        ck_assert_uint_eq(level_of(&servers[i]), 1);
}

TEST(the_level_rises_when_the_last_manager_is_upgraded)
{
    Ecs__DeleteClusterRequest request = ECS__DELETE_CLUSTER_REQUEST__INIT;

    request.cluster = "mine";
    create_cluster(leader(), "mine");
    restart(&servers[0], 2);
    restart(&servers[1], 2);
    ck_assert_uint_eq(level_of(leader()), 1);
    for (size_t i = 0; i < 2; i++) /* The leader may or may not be one of these two. */
        assert_refused(&servers[i], "DeleteCluster", &request,
                       "DeleteCluster has to wait until all managers support it: upgrade m3, or "
                       "start it without --max-level.");
    create_cluster(&servers[2], "meanwhile");
    restart(&servers[2], 2);
    for (size_t i = 0; i < CORES; i++)
        ck_assert_uint_eq(level_of(&servers[i]), 2);
    ask_ok(follower(), "DeleteCluster", &request);
}

static uint64_t first_entry(const struct server *server)
{
    scope(txn_abort) struct txn *txn = NULL;
    uint64_t first, last;

    ck_assert_int_eq(env_read(server->env, &txn), 0);
    ck_assert_int_eq(log_bounds(txn, &first, &last), 0);
    return first;
}

/* A program that no longer supports such low levels could not replay that log. */
TEST(raising_the_level_truncates_the_start_of_the_log)
{
    for (size_t i = 0; i < CORES; i++)
        restart(&servers[i], 2);
    run(2000); /* Wait for the commit. */
    for (size_t i = 0; i < CORES; i++)
        ck_assert_uint_gt(first_entry(&servers[i]), 1);
}

TEST(a_new_member_of_an_old_request_is_named)
{
    Ecs__CreateClusterRequest request = ECS__CREATE_CLUSTER_REQUEST__INIT;
    Ecs__Tag tag = ECS__TAG__INIT, *tags[] = {&tag};

    request.cluster_name = "mine";
    request.tags = tags;
    request.n_tags = 1;
    restart(&servers[0], 2);
    assert_refused(&servers[0], "CreateCluster", &request,
                   "tags of CreateCluster has to wait until all managers support it: upgrade m2 "
                   "and m3, or start them without --max-level.");
    request.n_tags = 0;
    ask_ok(&servers[0], "CreateCluster", &request);
}

static struct rpc rpc;
static bool rpc_ended;

static void newer_done(struct rpc *done)
{
    ck_assert_ptr_eq(done, &rpc);
    rpc_ended = true;
}

static void call(struct server *server, enum rpc_kind kind, ProtobufCMessage *request)
{
    rpc = (struct rpc){.kind = kind, .request = request, .done = newer_done};
    rpc_ended = false;
    core_rpc(server->core, &rpc);
    for (int i = 0; i < 2000 && !rpc_ended; i++)
        tick();
    ck_assert(rpc_ended);
}

/* Register a worker, and expect it to be accepted or, with `refusal`, to be refused. These tests
 * treat its version as a field that is new in level 2. */
static void register_worker(struct server *server, uint64_t session, const char *version,
                            const char *refusal)
{
    Worker__RegisterRequest request = WORKER__REGISTER_REQUEST__INIT;
    Worker__RegisterResponse *response;

    request.worker_id = "000000000000000000000000000000a1";
    request.session = session;
    request.cluster = "default";
    request.name = "newer";
    request.zone = "a";
    request.address = "127.0.0.1";
    request.cpu = request.memory = 4096;
    request.version = (char *)version;
    call(server, RPC_REGISTER, &request.base);
    response = (Worker__RegisterResponse *)rpc.response;
    ck_assert_int_eq(response->outcome, refusal ? WORKER__OUTCOME__REFUSED : WORKER__OUTCOME__OK);
    ck_assert_msg(!refusal || strstr(response->message, refusal), "%s", response->message);
    worker__register_response__free_unpacked(response, NULL);
}

static void check_version(struct server *server, const char *version)
{
    scope(txn_abort) struct txn *txn = NULL;
    State__Worker *worker = NULL;

    run(200);
    ck_assert_int_eq(env_read(server->env, &txn), 0);
    ck_assert_int_eq(table_worker(txn, 1, &worker), 0);
    ck_assert_str_eq(worker->name, "newer");
    ck_assert_str_eq(worker->version, version);
    state__worker__free_unpacked(worker, NULL);
}

TEST(a_newer_worker_is_accepted_with_the_fields_that_all_managers_know)
{
    restart(&servers[0], 2);
    restart(&servers[1], 2);
    stop_and_announce(&servers[2]); /* Stop the older manager so that it cannot become leader. */
    run(500);
    run_until(has_leader, 3000);
    ck_assert_uint_eq(level_of(leader()), 1);
    register_worker(leader(), 1, "9", NULL);
    check_version(&servers[0], "");
    start_with_version(&servers[2], 2);
    run(500);
    register_worker(leader(), 2, "9", NULL);
    check_version(&servers[0], "9");
}

TEST(a_manager_that_is_away_holds_it_back)
{
    struct server *away = follower();

    stop_and_announce(away);
    for (size_t i = 0; i < CORES; i++)
        if (&servers[i] != away)
            greet(&servers[i], away, false);
    for (size_t i = 0; i < CORES; i++) {
        if (&servers[i] == away)
            continue;
        stop_and_announce(&servers[i]);
        start_with_version(&servers[i], 2);
        run_until(has_leader, 5000);
    }
    run(2000);
    ck_assert_uint_eq(level_of(leader()), 1);
    start_with_version(away, 2);
    run(500);
    ck_assert_uint_eq(level_of(away), 2);
}

TEST(an_older_program_does_not_open_a_newer_state)
{
    struct core_config config = {.id = 1, .env = servers[0].env, .levels = {.highest = 1}};

    for (size_t i = 0; i < CORES; i++)
        restart(&servers[i], 2);
    ck_assert_uint_eq(level_of(&servers[0]), 2);
    stop_and_announce(&servers[0]);
    config.highest_level = 1;
    ck_assert_int_eq(core_open(&config, now_ms, WALL_MS, &servers[0].core), -ENOPKG);
    config.levels.lowest = 3; /* A program that is too new is refused as well. */
    config.highest_level = config.levels.highest = 4;
    ck_assert_int_eq(core_open(&config, now_ms, WALL_MS, &servers[0].core), -ENOPKG);
    start_with_version(&servers[0], 2);
}

/* Drop the packets that were sent to a manager while it was down. */
static void lose_packets(const struct server *to)
{
    list_each (link, &network) {
        struct packet *packet = list_entry(link, struct packet, link);

        if (packet->to != to->id)
            continue;
        list_remove(link);
        free(packet);
    }
}

static bool fetched; /* Whether a snapshot was transferred. */

static bool note_snapshot_chunks(const Peer__PeerFrame *frame)
{
    fetched = fetched || frame->body_case == PEER__PEER_FRAME__BODY_IMAGE_CHUNK;
    return false;
}

/* The manager was down when the level rose, and is older than it had announced. With _i == 1 the
 * command that raised the level is no longer in the log, so the manager learns the level from a
 * snapshot. */
TEST(an_older_program_ends_where_the_level_rises, .rows = 2)
{
    struct server *old = follower();
    char name[] = "a";
    int r = 0;

    world_keep_entries = _i ? 5 : 0;
    world_loses = note_snapshot_chunks;

    for (size_t i = 0; i < CORES; i++)
        if (&servers[i] != old)
            restart(&servers[i], 2);
    stop_and_announce(old);
    versions[old->id - 1] = 2; /* It announces version 2. */
    for (size_t i = 0; i < CORES; i++)
        if (&servers[i] != old)
            greet(&servers[i], old, true);
    run_until(has_leader, 3000);
    run(500);
    ck_assert_uint_eq(level_of(leader()), 2);
    for (; _i && name[0] <= 'z'; name[0]++)
        create_cluster(leader(), name);
    lose_packets(old);
    versions[old->id - 1] = 1; /* It really runs version 1. */
    start(old);
    for (int i = 0; i < 2000 && r == 0; i++) {
        struct core *core = steal(old->core);

        tick();
        old->core = core;
        deliver(old);
        r = core_turn(old->core, now_ms, WALL_MS + now_ms);
    }
    ck_assert_int_eq(r, -ENOPKG);
    ck_assert_uint_eq(level_of(old), 1);
    ck_assert_int_eq(fetched, _i);
}

/* ---- from two releases back */

/* Stop all managers, and start all but the last with version 3. Return their leader. */
static struct server *skip_a_release(void)
{
    struct core_status status;

    create_cluster(leader(), "old");
    for (size_t i = 0; i < CORES; i++)
        stop_and_announce(&servers[i]);
    for (size_t i = 0; i < CORES - 1; i++)
        start_with_version(&servers[i], 3);
    run(3000);
    core_status(servers[0].core, &status);
    ck_assert(status.upgrading && !status.ready);
    ck_assert_uint_ne(status.leader, 0);
    return &servers[status.leader - 1];
}

static void assert_unavailable(struct server *server, const char *action, const void *request)
{
    ask(server, action, request);
    ck_assert_int_eq(asked.call.outcome, CALL_NO_LEADER);
}

TEST(below_the_previous_level_nobody_is_served_until_the_last_manager_is_back)
{
    Ecs__CreateClusterRequest request = ECS__CREATE_CLUSTER_REQUEST__INIT;
    struct server *waiting = skip_a_release();

    request.cluster_name = "new";
    for (size_t i = 0; i < CORES - 1; i++) {
        assert_unavailable(&servers[i], "CreateCluster", &request);
        assert_unavailable(&servers[i], "ListClusters", NULL);
    }
    register_worker(waiting, 1, "0.3.0", LEVEL_UPGRADING);
    ck_assert_uint_eq(level_of(waiting), 1);
    start_with_version(&servers[CORES - 1], 3);
    run_until(has_leader, 3000);
    ck_assert_uint_eq(level_of(leader()), 3);
    ask_ok(follower(), "CreateCluster", &request);
    register_worker(leader(), 1, "0.3.0", NULL);
}

TEST(removing_a_dead_manager_ends_the_wait, .rows = CORES - 1)
{
    Operator__RemoveManagerRequest request = OPERATOR__REMOVE_MANAGER_REQUEST__INIT;

    skip_a_release();
    request.name = members[CORES - 1].name;
    ask_ok(&servers[_i], "RemoveManager", &request); /* One of them forwards it. */
    run_until(has_leader, 3000);
    ck_assert_uint_eq(level_of(leader()), 3);
}

TEST(a_worker_from_before_the_previous_release_is_refused)
{
    register_worker(leader(), 1, "0.1.0", NULL);
    skip_a_release();
    start_with_version(&servers[CORES - 1], 3);
    run_until(has_leader, 3000);
    register_worker(leader(), 1, "0.1.0", "0.1.0 is too old for the managers, which need 0.2.0");
    register_worker(leader(), 2, "0.2.0", NULL);
}

SUITE(.set_up = set_up_old, .tear_down = tear_down);
