/* Tests that a topic's message reaches each queue once, and that each command does a bounded amount
 * of work. */
#include "server/base/rng.h"
#include "server/services/sns/api/verdicts.h"
#include "tests/unit/cases.h"
#include "tests/unit/queue_world.h"

#define TOPIC_ARN "arn:aws:sns:us-east-1:000000000000:t"
#define TOPIC     "'TopicArn':'" TOPIC_ARN "'"
#define OPEN_POLICY                                                                                \
    "'Policy':'{\\'Statement\\':{\\'Effect\\':\\'Allow\\',\\'Principal\\':\\'*\\',"                \
    "\\'Action\\':\\'sqs:*\\',\\'Resource\\':\\'*\\'}}'"

enum { LARGE = 200000, QUEUES = 30 };

/* Takes ownership of `members`. */
static void sns(const char *action, char *members)
{
    static struct rng rng = {{1, 2, 3, 4}};
    scope(text_free) char *name = mem_format("sns.%s", action);
    const struct operation *operation = operation_named(name);
    scope(problem_free) Command__Problem *problem = NULL;
    scope(message_free) ProtobufCMessage *request = request_of(operation, members, &problem);
    Command__Command *command;

    ck_assert_msg(!problem, "%s", problem ? problem->text : "");
    if (request->descriptor == &sns__subscribe_request__descriptor)
        message_set_text(&((Sns__SubscribeRequest *)request)->token, mem_string("token"));
    command = command_build(operation, request, &(struct stamp){.rng = &rng});
    apply_command(command);
    command_release(command, request);
    ck_assert_done();
    free(members);
}

static void subscribe(int number, const char *attributes)
{
    scope(text_free) char *queue =
        mem_format("'QueueName':'q%d','Attributes':{" OPEN_POLICY "}", number);

    expect_done("CreateQueue", queue);
    sns("Subscribe", mem_format(TOPIC ",'Protocol':'sqs','Endpoint':'" ARN "q%d','Attributes':{%s}",
                                number, attributes));
}

static void open_topic(const char *attributes)
{
    world_open();
    sns("CreateTopic", mem_string("'Name':'t'"));
    for (int i = 0; i < QUEUES; i++)
        subscribe(i, attributes);
}

static void publish(int len)
{
    sns("Publish", mem_format(TOPIC ",'Message':'%0*d'", len, 0));
}

static size_t delivered(void)
{
    return keys_in(TABLE_QUEUE_MESSAGE);
}

/* Act as the leader for one parked message, and return whether there was one. */
static bool match_parked(void)
{
    Command__ChangeTopic body = COMMAND__CHANGE_TOPIC__INIT;

    if (verdicts_reach(w.txn, 0, &body.filter_verdicts) != 0)
        return false;
    body.request_case = COMMAND__CHANGE_TOPIC__REQUEST_FILTER_VERDICTS;
    APPLY(CHANGE_TOPIC, change_topic, &body);
    APPLY(CHANGE_TOPIC, change_topic, &body); /* A deposed leader's may arrive too. */
    message_free(&body.filter_verdicts->base);
    return true;
}

/* Run commands until all messages are delivered, and return the number of commands. The tables are
 * consistent after each. */
static int finish(size_t deliveries_per_command)
{
    int commands = 0;

    for (; keys_in(TABLE_TOPIC_MESSAGE) > 0; commands++) {
        size_t before = delivered();

        ck_assert_int_lt(commands, 1000);
        if (!match_parked())
            advance(500);
        ck_assert_uint_le(delivered() - before, deliveries_per_command);
    }
    return commands;
}

static void expect_in_each_queue(const char *count)
{
    scope(text_free) char *wanted = mem_format("'ApproximateNumberOfMessages':'%s'", count);

    for (int i = 0; i < QUEUES; i++) {
        scope(text_free) char *queue = mem_format("'QueueUrl':'q%d','AttributeNames':['All']", i);

        expect("GetQueueAttributes", queue, wanted);
    }
}

TEST(a_small_message_is_in_all_queues_at_once)
{
    open_topic("");
    publish(1000);
    ck_assert_int_eq(finish(0), 0);
    expect_in_each_queue("1");
}

TEST(large_messages_reach_each_queue_once_in_steps)
{
    open_topic("");
    publish(LARGE);
    ck_assert_uint_le(delivered(), 10);
    publish(LARGE);
    ck_assert_int_eq(finish(10), 8);
    expect_in_each_queue("2");
}

TEST(the_messages_of_a_batch_share_the_work_of_one_command)
{
    open_topic("");
    sns("PublishBatch", mem_format(TOPIC ",'PublishBatchRequestEntries':[{'Id':'a','Message':"
                                         "'%0*d'},{'Id':'b','Message':'%0*d'}]",
                                   LARGE / 2, 0, LARGE / 2, 0));
    ck_assert_uint_le(delivered(), 20);
    finish(20);
    expect_in_each_queue("2");
}

TEST(at_level_2_all_is_done_at_once)
{
    world_level = 2;
    open_topic("");
    publish(LARGE);
    ck_assert_int_eq(finish(0), 0);
    expect_in_each_queue("1");
}

#define WANTS(numbers) "'FilterPolicyScope':'MessageBody','FilterPolicy':'{\\'n\\':[" numbers "]}'"

/* Publish a list of 20,000 numbers, of which only the last is 10. */
static void publish_numbers(void)
{
    scope(buffer_fini) struct buffer list = {0};

    for (int i = 0; i < 20000; i++)
        buffer_append_text(&list, "0,");
    sns("Publish", mem_format(TOPIC ",'Message':'{\\'n\\':[%s10]}'", buffer_text(&list)));
}

TEST(costly_filter_policies_are_matched_by_the_leader)
{
    open_topic(WANTS("1,2,3,10"));
    for (int i = QUEUES; i < QUEUES + 5; i++)
        subscribe(i, WANTS("1,2,3,4"));
    publish_numbers();
    advance(500);
    ck_assert_uint_eq(delivered(), 0);
    ck_assert_int_gt(finish(QUEUES), 1);
    ck_assert_uint_eq(delivered(), QUEUES);
    expect_in_each_queue("1");
}

TEST(a_parked_message_holds_up_no_other_and_goes_with_its_topic)
{
    open_topic(WANTS("1,2,3,10"));
    publish_numbers();
    sns("Publish", mem_string(TOPIC ",'Message':'{\\'n\\':1}'"));
    expect_in_each_queue("1");
    sns("DeleteTopic", mem_string(TOPIC));
    ck_assert_int_eq(finish(0), 1);
}

TEST(a_later_subscription_does_not_get_a_message_that_waits)
{
    open_topic("");
    publish(LARGE);
    for (int i = QUEUES; i < 2 * QUEUES; i++)
        subscribe(i, "");
    finish(10);
    ck_assert_uint_eq(delivered(), QUEUES);
    expect_in_each_queue("1");
}

TEST(a_message_that_waits_goes_with_its_topic)
{
    open_topic("");
    publish(LARGE);
    sns("DeleteTopic", mem_string(TOPIC));
    sns("CreateTopic", mem_string("'Name':'t'"));
    subscribe(0, "");
    ck_assert_int_eq(finish(0), 1);
}

TEST(the_leader_cannot_end_a_message_that_is_for_queues)
{
    Command__EndDeliveries end = COMMAND__END_DELIVERIES__INIT;
    Command__ChangeTopic body = COMMAND__CHANGE_TOPIC__INIT;

    open_topic("");
    publish(LARGE);
    end.messages = &(uint64_t){QUEUES + 1};
    end.n_messages = 1;
    body.request_case = COMMAND__CHANGE_TOPIC__REQUEST_END_DELIVERIES;
    body.end_deliveries = &end;
    APPLY(CHANGE_TOPIC, change_topic, &body);
    finish(10);
    expect_in_each_queue("1");
}

SUITE(.tear_down = queues_close);
