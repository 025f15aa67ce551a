/* Tests long polling with three cores: what waiting receives cost, and when they are answered. */
#include "proto/limits/api.h"
#include "proto/sqs.pb-c.h"
#include "server/consensus/core/polls.h"
#include "server/services/sqs/api/errors.h"
#include "tests/unit/cases.h"
#include "tests/unit/core_world.h"

enum { MANY = 1000 };

struct receiver {
    struct call call;
    Sqs__ReceiveMessageRequest request;
    bool is_gone;
    uint64_t answered_ms;
    bool has_message;
};

static struct receiver receivers[LIMIT_API_POLLS + 1];
static size_t receiver_count, answered_count, message_count, frames, forwards;
static char name[] = "q";

static bool count_frame(const Peer__PeerFrame *frame)
{
    frames++;
    forwards += frame->body_case == PEER__PEER_FRAME__BODY_FORWARD;
    return false;
}

static void create_queue(struct server *server)
{
    Sqs__CreateQueueRequest request = SQS__CREATE_QUEUE_REQUEST__INIT;

    request.queue_name = name;
    ask_ok(server, "sqs.CreateQueue", &request);
}

static void set_up_queue(void)
{
    world_loses = count_frame;
    set_up();
    run(200);
    create_queue(leader());
    run(200);
}

static void tear_down_queue(void)
{
    tear_down();
    ck_assert_uint_eq(answered_count, receiver_count);
    for (size_t i = 0; i < receiver_count; i++)
        command__command_result__free_unpacked(receivers[i].call.result, NULL);
}

static void receiver_done(struct call *call)
{
    struct receiver *receiver = list_entry(call, struct receiver, call);

    ck_assert_uint_eq(receiver->answered_ms, 0);
    receiver->answered_ms = now_ms;
    receiver->has_message = call->result && call->result->answer.len > 0;
    answered_count++;
    message_count += receiver->has_message;
}

static bool receiver_is_gone(struct call *call)
{
    return list_entry(call, struct receiver, call)->is_gone;
}

/* Submit a receive. A negative `wait_s` omits WaitTimeSeconds. */
static struct receiver *receive(struct server *server, int wait_s)
{
    struct receiver *receiver = &receivers[receiver_count++];

    sqs__receive_message_request__init(&receiver->request);
    receiver->request.queue_url = name;
    receiver->request.has_wait_time_seconds = wait_s >= 0;
    receiver->request.wait_time_seconds = wait_s;
    receiver->call = (struct call){.operation = operation_named("sqs.ReceiveMessage"),
                                   .write = true,
                                   .request = &receiver->request.base,
                                   .is_abandoned = receiver_is_gone,
                                   .done = receiver_done};
    core_submit(server->core, &receiver->call);
    return receiver;
}

static void send_after(struct server *server, int delay_s)
{
    Sqs__SendMessageRequest request = SQS__SEND_MESSAGE_REQUEST__INIT;

    request.queue_url = request.message_body = name;
    SET(&request, delay_seconds, delay_s);
    ask_ok(server, "sqs.SendMessage", &request);
}

static struct server *server_of(int loop_index)
{
    return loop_index == 0 ? leader() : follower();
}

static uint64_t empty_at(struct server *server)
{
    struct empty_receives receives;
    const struct empty_receive_count *found;
    uint64_t count;

    polls_take_empty(server->core, &receives);
    found = textmap_get(&receives.by_queue, name);
    count = found ? found->count : 0;
    empty_receives_fini(&receives);
    return count;
}

TEST(an_empty_receive_counts_once_at_the_manager_that_was_called)
{
    send_after(leader(), 0);
    receive(leader(), 1);
    receive(follower(), 1);
    receive(follower(), 0);
    receive(follower(), 1);
    run(1500);
    ck_assert_uint_eq(message_count, 1);
    ck_assert_uint_eq(empty_at(leader()), !receivers[0].has_message);
    ck_assert_uint_eq(empty_at(follower()), 2U + receivers[0].has_message);
    ck_assert_uint_eq(empty_at(follower()), 0);
}

TEST(a_thousand_polls_cost_the_leader_nothing_from_their_beginning_to_their_end)
{
    uint64_t index = last_index(), began_ms;
    size_t idle_frames;

    frames = 0;
    run(2500);
    idle_frames = frames;
    frames = forwards = 0;
    began_ms = now_ms;
    for (size_t i = 0; i < MANY; i++)
        receive(&servers[i % CORES], 2);
    run(2500);
    ck_assert_uint_eq(answered_count, MANY);
    ck_assert_uint_eq(receivers[0].answered_ms, began_ms + 2001);
    ck_assert_int_eq(receivers[1].call.outcome, CALL_DONE);
    ck_assert_uint_eq(last_index(), index);
    ck_assert_uint_eq(forwards, 0);
    ck_assert_uint_le(frames, idle_frames + 4); /* Allow for an extra heartbeat. */
}

TEST(a_message_wakes_one_poll_and_costs_two_entries)
{
    uint64_t index = last_index();

    for (size_t i = 0; i < MANY; i++)
        receive(&servers[i % CORES], 20);
    run(10);
    forwards = 0;
    send_after(leader(), 0);
    run(200);
    ck_assert_uint_eq(answered_count, 1);
    ck_assert_uint_eq(message_count, 1);
    ck_assert_uint_eq(last_index(), index + 2);
    ck_assert_uint_le(forwards, CORES - 1);
    for (int i = 0; i < 20; i++)
        send_after(follower(), 0);
    run(20);
    ck_assert_uint_eq(answered_count, 21);
    ck_assert_uint_eq(last_index(), index + 42);
}

TEST(a_poll_does_not_wait_for_a_heartbeat, .rows = 2)
{
    for (int i = 0; i < 5; i++) {
        const struct receiver *receiver = receive(server_of(_i), 20);

        run(7);
        send_after(leader(), 0);
        run(5 * DELAY_MS); /* Five hops: notification, call, entry, acknowledgement, response. */
        ck_assert(receiver->has_message);
    }
}

TEST(a_receive_that_does_not_wait_sees_what_was_sent_and_writes_nothing_otherwise, .rows = 2)
{
    struct server *behind = follower();
    uint64_t index = last_index();
    const struct receiver *none = receive(server_of(_i), 0), *one;

    run(20);
    ck_assert(none->call.outcome == CALL_DONE && none->answered_ms && !none->has_message);
    ck_assert_uint_eq(last_index(), index);
    behind->cut = true;
    send_after(leader(), 0);
    behind->cut = false;
    one = receive(behind, 0);
    run(200);
    ck_assert(one->has_message);
}

TEST(a_poll_whose_client_has_gone_receives_no_message, .rows = 2)
{
    struct receiver *gone = receive(server_of(_i), 20), *staying = receive(server_of(_i), 20);

    run(10);
    gone->is_gone = true;
    send_after(leader(), 0);
    run(20);
    ck_assert(gone->answered_ms && !gone->has_message);
    ck_assert(staying->has_message);
}

TEST(a_poll_uses_the_queue_s_wait_time_and_ends_on_its_deletion, .rows = 2)
{
    Ecs__MapEntry wait = ECS__MAP_ENTRY__INIT, *list = &wait;
    Sqs__SetQueueAttributesRequest set = SQS__SET_QUEUE_ATTRIBUTES_REQUEST__INIT;
    Sqs__DeleteQueueRequest drop = SQS__DELETE_QUEUE_REQUEST__INIT;
    const struct receiver *receiver;

    wait.key = (char *)"ReceiveMessageWaitTimeSeconds";
    wait.value = (char *)"20";
    set.queue_url = drop.queue_url = name;
    set.attributes = &list;
    set.n_attributes = 1;
    ask_ok(server_of(_i), "sqs.SetQueueAttributes", &set);
    receiver = receive(server_of(_i), -1);
    run(LIMIT_API_TIMEOUT_MS + 500);
    ck_assert_uint_eq(answered_count, 0);
    ask_ok(leader(), "sqs.DeleteQueue", &drop);
    run(20);
    ck_assert_str_eq(receiver->call.result->problem->name, SQS_NO_QUEUE);
}

TEST(a_new_queue_is_found_by_a_follower_that_lacks_it)
{
    struct server *behind = follower();
    const struct receiver *receiver;

    name[0] = 'n';
    behind->cut = true;
    create_queue(leader());
    behind->cut = false;
    receiver = receive(behind, 1);
    run(1200);
    ck_assert_int_eq(receiver->call.outcome, CALL_DONE);
    ck_assert_ptr_null(receiver->call.result->problem);
}

TEST(the_next_leader_ends_a_delay_for_a_poll_that_has_stayed)
{
    const struct receiver *receiver = receive(follower(), 20);
    uint64_t sent_ms = now_ms;

    send_after(leader(), 2);
    stop(leader());
    run(2100);
    ck_assert(receiver->has_message);
    ck_assert_uint_ge(receiver->answered_ms, sent_ms + 2000);
}

TEST(a_partitioned_manager_does_not_report_an_empty_queue, .rows = 2)
{
    struct server *alone = server_of(_i);
    const struct receiver *receiver = receive(alone, 2);

    alone->cut = true;
    run(2100);
    ck_assert(receiver->answered_ms && receiver->call.outcome == CALL_NO_LEADER);
}

TEST(one_poll_too_many_is_refused_and_other_calls_are_not)
{
    for (size_t i = 0; i <= LIMIT_API_POLLS; i++)
        receive(leader(), 20);
    run(10);
    ck_assert_uint_eq(answered_count, 1);
    ck_assert_str_eq(receivers[LIMIT_API_POLLS].call.result->problem->name, SQS_THROTTLED);
    create_cluster(leader(), "still");
}

SUITE(.set_up = set_up_queue, .tear_down = tear_down_queue);
