/* Tests for the guarantees that three manager cores give to their callers (core_world.h). */
#include "proto/limits/api.h"
#include "server/api/operator/tables.h"
#include "server/consensus/core/calls.h"
#include "tests/unit/cases.h"
#include "tests/unit/core_world.h"

TEST(a_write_to_any_manager_is_on_every_manager)
{
    create_cluster(leader(), "one");
    create_cluster(follower(), "two");
    run(100);
    for (size_t i = 0; i < CORES; i++) {
        ck_assert(has_cluster(&servers[i], "one"));
        ck_assert(has_cluster(&servers[i], "two"));
    }
}

TEST(a_new_cluster_s_settings_are_visible_with_its_first_response)
{
    scope(txn_abort) struct txn *txn = NULL;
    State__Settings *settings;

    create_cluster(leader(), "first");
    ck_assert_int_eq(env_read(leader()->env, &txn), 0);
    ck_assert_int_eq(table_settings(txn, &settings), 0);
    state__settings__free_unpacked(settings, NULL);
}

static bool shows_key(struct server *server, const char *id)
{
    scope(txn_abort) struct txn *txn = NULL;
    State__AccessKey *key;

    ck_assert_int_eq(env_read(server->env, &txn), 0);
    if (table_access_key(txn, id, &key) != 0)
        return false;
    state__access_key__free_unpacked(key, NULL);
    return true;
}

TEST(a_new_access_key_is_visible_when_its_response_arrives)
{
    Operator__CreateAccessKeyRequest request = OPERATOR__CREATE_ACCESS_KEY_REQUEST__INIT;
    struct server *caller = follower();

    request.name = "ann";
    request.id = "AKIAAAAAAAAAAAAAAAAA";
    request.secret = "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa";
    ask_operation(caller, operation_of_request(request.base.descriptor), &request);
    ck_assert_ptr_null(asked.call.result->problem);
    ck_assert(shows_key(caller, request.id));
    ck_assert(shows_key(leader(), request.id));
}

static void expect_key_visible(struct call *call)
{
    ck_assert(shows_key(leader(), ((const Operator__CreateAccessKeyRequest *)call->request)->id));
    call_done(call);
}

TEST(a_write_that_is_not_deferred_never_returns_before_its_commit)
{
    Operator__CreateAccessKeyRequest request = OPERATOR__CREATE_ACCESS_KEY_REQUEST__INIT;

    request.name = "ann";
    request.id = "AKIAAAAAAAAAAAAAAAAA";
    request.secret = "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa";
    asked = (struct test_call){.call = {.operation = operation_of_request(request.base.descriptor),
                                        .write = true,
                                        .request = &request.base,
                                        .done = expect_key_visible}};
    core_submit(leader()->core, &asked.call);
    run_until(is_answered, 1000);
}

/* Terraform looks for its deployment among those created after it sent the request. */
TEST(a_call_that_comes_within_a_turn_makes_nothing_before_it_came)
{
    Ecs__CreateClusterRequest request = ECS__CREATE_CLUSTER_REQUEST__INIT;
    const uint64_t arrived_ms = WALL_MS + now_ms + 30;
    scope(txn_abort) struct txn *txn = NULL;
    State__Cluster *cluster;

    request.cluster_name = "late";
    asked = (struct test_call){.call = {.operation = operation_named("CreateCluster"),
                                        .write = true,
                                        .request = &request.base,
                                        .done = call_done,
                                        .wall_ms = arrived_ms}};
    core_submit(leader()->core, &asked.call);
    run(100);
    ck_assert_int_eq(env_read(leader()->env, &txn), 0);
    ck_assert_int_eq(table_cluster_by_name(txn, "late", &cluster), 0);
    ck_assert_uint_eq(cluster->created_ms, arrived_ms);
    state__cluster__free_unpacked(cluster, NULL);
}

TEST(a_follower_need_not_wait_for_a_heartbeat)
{
    struct server *caller = follower();
    uint64_t start_ms = now_ms;

    for (int i = 0; i < 10; i++)
        create_cluster(caller, "again");
    /* Waiting for a heartbeat each time would take 500 ms. */
    ck_assert_uint_lt(now_ms - start_ms, 200);
    start_ms = now_ms;
    create_cluster(leader(), "more");
    for (int i = 0; i < 10; i++)
        ask_ok(caller, "DescribeClusters", NULL);
    ck_assert_uint_lt(now_ms - start_ms, 200);
}

static void collect_before_later(struct call *call, const Command__CommandResult *result,
                                 struct txn *txn)
{
    State__Cluster *later = NULL;

    ck_assert_int_eq(table_cluster_by_name(txn, "later", &later), TABLE_ABSENT);
    call_collect_cluster(call, result, txn);
}

TEST(a_slow_follower_renders_a_write_before_it_applies_the_next)
{
    Ecs__CreateClusterRequest request = ECS__CREATE_CLUSTER_REQUEST__INIT;
    struct test_call first = {.call = {.operation = operation_named("CreateCluster"),
                                       .write = true,
                                       .request = &request.base,
                                       .collect = collect_before_later,
                                       .done = call_done}};
    struct server *slow = follower();
    struct core *paused;

    create_cluster(slow, "earlier");
    request.cluster_name = (char *)"first";
    core_submit(slow->core, &first.call);
    tick();
    paused = steal(slow->core);
    tick();
    create_cluster(leader(), "later");
    create_cluster(leader(), "last"); /* Its frame says that the others are committed. */
    slow->core = paused;
    ask_ok(slow, "DescribeClusters", NULL);
    ck_assert(first.answered && first.collected);
    command__command_result__free_unpacked(first.call.result, NULL);
}

TEST(a_read_sees_every_acknowledged_write)
{
    struct server *caller = follower();

    create_cluster(leader(), "new");
    ask_ok(caller, "DescribeClusters", NULL);
    ck_assert(has_cluster(caller, "new"));
}

TEST(a_partitioned_leader_completes_no_read_and_no_write)
{
    struct server *old = leader();
    Ecs__CreateClusterRequest request = ECS__CREATE_CLUSTER_REQUEST__INIT;

    old->cut = true;
    ask(old, "DescribeClusters", NULL);
    ck_assert_int_eq(asked.call.outcome, CALL_NO_LEADER);
    request.cluster_name = "never";
    ask(old, "CreateCluster", &request);
    ck_assert_int_ne(asked.call.outcome, CALL_DONE);
    old->cut = false;
    run(2000);
    ck_assert(!has_cluster(leader(), "never"));
}

TEST(a_stale_read_needs_nobody)
{
    struct server *old = leader();

    old->cut = true;
    memset(&asked, 0, sizeof asked);
    asked.call.operation = operation_named("DescribeClusters");
    asked.call.stale = true;
    asked.call.done = call_done;
    core_submit(old->core, &asked.call);
    tick();
    ck_assert(asked.answered);
    ck_assert_int_eq(asked.call.outcome, CALL_STALE);
}

TEST(acknowledged_writes_survive_the_leader)
{
    struct server *old = leader();

    create_cluster(follower(), "kept");
    stop(old);
    run_until(has_leader, 3000);
    ck_assert_ptr_ne(leader(), old);
    ask_ok(leader(), "DescribeClusters", NULL);
    ck_assert(has_cluster(leader(), "kept"));
    create_cluster(leader(), "after");
    start(old);
    run(1000);
    ck_assert(has_cluster(old, "kept"));
    ck_assert(has_cluster(old, "after"));
}

static struct test_call many[9000];

static size_t count_answered(enum call_outcome outcome)
{
    size_t count = 0;

    for (size_t i = 0; i < sizeof many / sizeof *many; i++)
        count += many[i].answered && many[i].call.outcome == outcome;
    return count;
}

static void free_many_results(void)
{
    for (size_t i = 0; i < sizeof many / sizeof *many; i++)
        if (many[i].call.result)
            command__command_result__free_unpacked(many[i].call.result, NULL);
}

static void submit_one(struct server *server, struct test_call *to,
                       Ecs__CreateClusterRequest *request, struct fair_item share)
{
    *to = (struct test_call){.call = {.operation = operation_named("CreateCluster"),
                                      .write = true,
                                      .request = &request->base,
                                      .share = share,
                                      .done = call_done}};
    core_submit(server->core, &to->call);
}

static void submit_many(struct server *server, size_t count, Ecs__CreateClusterRequest *request)
{
    for (size_t i = 0; i < count; i++)
        submit_one(server, &many[i], request, (struct fair_item){0});
}

enum { FLOOD = 100, FLOOD_WAITING = CALLS_WAITING_BYTES / CALLS_WINDOW_BYTES };

/* Submit many writes from one caller, each large enough to fill the window. */
static void flood(struct server *server)
{
    static Ecs__CreateClusterRequest request = ECS__CREATE_CLUSTER_REQUEST__INIT;

    for (size_t i = 0; i < FLOOD; i++)
        submit_one(server, &many[i], &request,
                   (struct fair_item){.caller = 1, .bytes = CALLS_WINDOW_BYTES});
}

static void flood_with_another_caller(struct server *server)
{
    Ecs__CreateClusterRequest request = ECS__CREATE_CLUSTER_REQUEST__INIT;

    flood(server);
    submit_one(server, &asked, &request, (struct fair_item){.caller = 2});
    run_until(is_answered, 1000);
    ck_assert_int_eq(asked.call.outcome, CALL_DONE);
    ck_assert_uint_le(count_answered(CALL_DONE), 3);
    run(1000);
    ck_assert_uint_eq(count_answered(CALL_DONE), 1 + FLOOD_WAITING);
    ck_assert_uint_eq(count_answered(CALL_THROTTLED), FLOOD - 1 - FLOOD_WAITING);
    free_many_results();
}

TEST(a_flood_at_the_leader_is_throttled_and_others_go_first)
{
    flood_with_another_caller(leader());
}

TEST(a_flood_at_a_follower_is_throttled_and_others_go_first)
{
    flood_with_another_caller(follower());
}

TEST(writes_that_wait_without_a_leader_are_not_called_throttled)
{
    struct server *alone = follower();

    alone->cut = true;
    run(2000);
    flood(alone);
    run(LIMIT_API_TIMEOUT_MS + 200);
    ck_assert_uint_eq(count_answered(CALL_NO_LEADER), FLOOD);
}

TEST(waiting_writes_fail_when_the_manager_stops)
{
    struct server *server = leader();

    flood(server);
    tick();
    stop(server);
    ck_assert_uint_eq(count_answered(CALL_NO_LEADER), FLOOD_WAITING);
}

TEST(calls_beyond_the_limit_are_refused_and_the_others_done)
{
    Ecs__CreateClusterRequest request = ECS__CREATE_CLUSTER_REQUEST__INIT;

    request.cluster_name = "same";
    submit_many(leader(), sizeof many / sizeof *many, &request);
    run(200);
    ck_assert_uint_eq(count_answered(CALL_DONE), LIMIT_API_CALLS);
    ck_assert_uint_eq(count_answered(CALL_NO_LEADER), sizeof many / sizeof *many - LIMIT_API_CALLS);
    free_many_results();
}

static bool is_append(const Peer__PeerFrame *frame)
{
    return frame->body_case == PEER__PEER_FRAME__BODY_APPEND;
}

/* The leader's limit also counts the calls that followers forward. */
TEST(clients_calls_beyond_the_limit_are_throttled, .rows = 2)
{
    Ecs__CreateClusterRequest request = ECS__CREATE_CLUSTER_REQUEST__INIT;

    request.cluster_name = "same";
    world_loses = is_append;
    submit_many(leader(), LIMIT_API_CALLS, &request);
    submit_one(_i ? follower() : leader(), &asked, &request, (struct fair_item){.caller = 2});
    run_until(is_answered, 100);
    ck_assert_int_eq(asked.call.outcome, CALL_THROTTLED);
    world_loses = NULL;
    run(1000);
    ck_assert_uint_eq(count_answered(CALL_DONE), LIMIT_API_CALLS);
    free_many_results();
}

static uint64_t acknowledged_max;

/* The followers respond, but seem to store nothing more. */
static bool limit_acknowledgements(const Peer__PeerFrame *frame)
{
    if (frame->body_case == PEER__PEER_FRAME__BODY_APPEND_RESULT)
        frame->append_result->last_log_index = acknowledged_max;
    return false;
}

/* The leader keeps its office, but commits nothing until world_loses is reset. */
static void write_to_slow_leader(struct server *server, struct fair_item share)
{
    static Ecs__CreateClusterRequest request = ECS__CREATE_CLUSTER_REQUEST__INIT;

    run(100);
    acknowledged_max = last_index();
    world_loses = limit_acknowledgements;
    submit_one(server, &asked, &request, share);
    run(LIMIT_API_TIMEOUT_MS + 200);
}

TEST(a_write_waits_for_the_result_from_a_slow_leader, .rows = 2)
{
    write_to_slow_leader(_i ? follower() : leader(), (struct fair_item){.caller = 1});
    ck_assert(!is_answered());
    world_loses = NULL;
    run_until(is_answered, 2000);
    ck_assert_int_eq(asked.call.outcome, CALL_DONE);
}

TEST(the_wait_for_a_slow_leader_ends, .rows = 2)
{
    write_to_slow_leader(leader(), (struct fair_item){.caller = 1, .is_urgent = _i});
    ck_assert_int_eq(is_answered(), _i);
    run_until(is_answered, LIMIT_API_OVERTIME_MS);
    ck_assert_int_eq(asked.call.outcome, CALL_UNKNOWN);
    world_loses = NULL;
}

TEST(the_wait_for_a_slow_leader_ends_with_its_office)
{
    struct server *server = leader();

    write_to_slow_leader(follower(), (struct fair_item){.caller = 1});
    server->cut = true;
    run_until(is_answered, 2000);
    ck_assert_int_eq(asked.call.outcome, CALL_UNKNOWN);
    world_loses = NULL;
    server->cut = false;
}

static bool is_forward(const Peer__PeerFrame *frame)
{
    return frame->body_case == PEER__PEER_FRAME__BODY_FORWARD;
}

/* The link from the leader can break alone, and the follower's own link does not show that. */
TEST(a_write_does_not_wait_longer_for_a_response_that_may_be_lost)
{
    struct server *server = follower();

    write_to_slow_leader(server, (struct fair_item){.caller = 1});
    core_peer_hello(server->core, leader()->id, NULL);
    run_until(is_answered, 200);
    ck_assert_int_eq(asked.call.outcome, CALL_UNKNOWN);
    world_loses = NULL;
}

static bool deny_leadership(const Peer__PeerFrame *frame)
{
    if (frame->body_case == PEER__PEER_FRAME__BODY_FORWARDED)
        frame->forwarded->not_leader = true;
    return false;
}

static void submit_read(struct server *server)
{
    asked = (struct test_call){.call = {.operation = operation_named("ListClusters"),
                                        .share.caller = 1,
                                        .done = call_done}};
    core_submit(server->core, &asked.call);
}

TEST(a_read_is_not_throttled_if_the_leader_has_stepped_down)
{
    run(100);
    world_loses = deny_leadership;
    submit_read(follower());
    run_until(is_answered, LIMIT_API_TIMEOUT_MS + 200);
    ck_assert_int_eq(asked.call.outcome, CALL_NO_LEADER);
    world_loses = NULL;
}

TEST(a_read_that_times_out_is_throttled_unless_the_leader_was_lost, .rows = 2)
{
    struct server *server = follower();

    run(100);
    world_loses = is_forward;
    submit_read(server);
    server->cut = _i;
    run(2000);
    server->cut = false;
    run_until(is_answered, LIMIT_API_TIMEOUT_MS);
    ck_assert_int_eq(asked.call.outcome, _i ? CALL_NO_LEADER : CALL_THROTTLED);
    world_loses = NULL;
}

TEST(a_manager_that_is_far_behind_applies_in_portions)
{
    Ecs__CreateClusterRequest request = ECS__CREATE_CLUSTER_REQUEST__INIT;
    struct server *late = follower();
    struct core_status status, goal;
    uint64_t turn_count = 0;

    request.cluster_name = "same";
    stop(late);
    submit_many(leader(), LIMIT_API_CALLS, &request);
    run(200);
    ck_assert_uint_eq(count_answered(CALL_DONE), LIMIT_API_CALLS);
    core_status(leader()->core, &goal);
    start(late);
    core_status(late->core, &status);
    while (status.commit_index < goal.commit_index) {
        tick();
        core_status(late->core, &status);
    }
    for (; status.applied_index < goal.applied_index; turn_count++) {
        tick();
        core_status(late->core, &status);
        ck_assert_uint_lt(turn_count, 1000);
    }
    /* 512 entries per turn, two turns per millisecond. */
    ck_assert_uint_ge(turn_count, LIMIT_API_CALLS / 1024);
    free_many_results();
}

/* These are requests that a follower would forward if it did not validate them. */
TEST(a_forwarded_request_of_bad_form_is_not_done)
{
    Ecs__RunTaskRequest request = ECS__RUN_TASK_REQUEST__INIT;
    Ecs__CreateClusterRequest name = ECS__CREATE_CLUSTER_REQUEST__INIT;

    request.task_definition = "web";
    request.has_count = 1;
    request.count = -1;
    ask(follower(), "RunTask", &request);
    ck_assert_int_ne(asked.call.outcome, CALL_DONE);
    name.cluster_name = "not a name";
    ask(follower(), "CreateCluster", &name);
    ck_assert_int_ne(asked.call.outcome, CALL_DONE);
}

TEST(an_operation_of_a_newer_manager_is_refused_by_its_name)
{
    static const struct operation fold = {.name = "FoldCluster",
                                          .request = &ecs__create_cluster_request__descriptor,
                                          .kind = OPERATION_CHANGES};
    Ecs__CreateClusterRequest request = ECS__CREATE_CLUSTER_REQUEST__INIT;

    ask_operation(follower(), &fold, &request);
    ck_assert_int_eq(asked.call.outcome, CALL_DONE);
    ck_assert_str_eq(asked.call.result->problem->text,
                     "The leader runs an older version of cais, which does not support "
                     "FoldCluster: upgrade it.");
}

static bool is_append_result(const Peer__PeerFrame *frame)
{
    return frame->body_case == PEER__PEER_FRAME__BODY_APPEND_RESULT;
}

static void submit_create(struct server *server, struct test_call *out, const void *request)
{
    *out = (struct test_call){
        .call = {.operation = operation_named("CreateCluster"), .write = true, .done = call_done}};
    out->call.request = request;
    core_submit(server->core, &out->call);
}

static struct test_call renewed;

static bool is_renewed_answered(void)
{
    return renewed.answered;
}

/* Simulator seed 49: the leader responds late, after the manager that forwarded the call has
 * restarted and forwarded another call. */
TEST(a_late_response_is_not_matched_to_a_call_after_a_restart)
{
    Ecs__CreateClusterRequest before = ECS__CREATE_CLUSTER_REQUEST__INIT;
    Ecs__CreateClusterRequest after = ECS__CREATE_CLUSTER_REQUEST__INIT;
    struct server *forwarder = follower();
    struct test_call lost;

    before.cluster_name = "before";
    after.cluster_name = "after";
    world_loses = is_append_result; /* The leader receives the call but cannot commit it. */
    submit_create(forwarder, &lost, &before);
    run(20);
    stop(forwarder);
    ck_assert(lost.answered);
    ck_assert_int_eq(lost.call.outcome, CALL_UNKNOWN);
    start(forwarder);
    submit_create(forwarder, &renewed, &after);
    run(100); /* The follower has found the leader and forwarded the call. */
    world_loses = NULL;
    run_until(is_renewed_answered, 2000);
    ck_assert_int_eq(renewed.call.outcome, CALL_DONE);
    ck_assert_str_eq(renewed.call.result->name, "after");
    command__command_result__free_unpacked(renewed.call.result, NULL);
}

SUITE(.set_up = set_up, .tear_down = tear_down);
