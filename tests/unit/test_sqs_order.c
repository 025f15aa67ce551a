/* Tests FIFO queues, dead-letter queues, and message move tasks. */
#include "server/base/rng.h"
#include "tests/unit/queue_world.h"

#define F        "'QueueUrl':'f.fifo'"
#define TEN      ",'MaxNumberOfMessages':10"
#define IN(name) ",'MessageGroupId':'" name "'"
#define FIFO     "'FifoQueue':'true','ContentBasedDeduplication':'true'"
#define REDRIVE(target, count)                                                                     \
    "'RedrivePolicy':'{\\'deadLetterTargetArn\\':\\'" ARN target                                   \
    "\\',\\'maxReceiveCount\\':" count "}'"
#define ALLOW(text)                                                                                \
    "'QueueUrl':'dead','Attributes':{'RedriveAllowPolicy':'{\\'redrivePermission\\':" text "}'}"
#define FROM_DEAD "'SourceArn':'" ARN "dead'"

static void set_up(void)
{
    world_open();
    expect_done("CreateQueue", "'QueueName':'dead.fifo','Attributes':{" FIFO "}");
    expect_done("CreateQueue", "'QueueName':'f.fifo','Attributes':{" FIFO "}");
    expect_done("CreateQueue", "'QueueName':'dead'");
    expect_done("CreateQueue", "'QueueName':'q','Attributes':{" REDRIVE("dead", "\\'1\\'") "}");
}

TEST(a_group_gives_nothing_while_one_of_its_messages_is_in_flight)
{
    send_each("f.fifo", "ab", IN("one"));
    send_each("f.fifo", "x", IN("two"));
    send_each("f.fifo", "cd", IN("one"));
    expect_bodies(F ",'MaxNumberOfMessages':3", "abc");
    expect_bodies(F TEN, "x");
    expect_done("DeleteMessage", F ",'ReceiptHandle':$b");
    expect_done("ChangeMessageVisibility", F ",'ReceiptHandle':$a,'VisibilityTimeout':0");
    expect_bodies(F TEN, "");
    expect_done("DeleteMessage", F ",'ReceiptHandle':$c");
    expect_bodies(F TEN, "ad");
    pass(30000);
    expect_bodies(F TEN, "adx");
    expect("SendMessage", F ",'MessageBody':'a'", "MissingParameter");
    expect("SendMessage", F ",'MessageBody':'a','DelaySeconds':1" IN("one"), "DelaySeconds");
}

TEST(a_repetition_is_not_delivered_for_five_minutes)
{
    scope(text_free) char *first = mem_string(sqs("SendMessage", F ",'MessageBody':'a'" IN("one")));

    ck_assert_ptr_nonnull(strstr(first, "'SequenceNumber':'1000000"));
    expect_bodies(F TEN, "a");
    expect_done("DeleteMessage", F ",'ReceiptHandle':$a");
    expect_done("PurgeQueue", F);
    pass(299999);
    expect("SendMessage", F ",'MessageBody':'a'" IN("two"), first);
    expect_bodies(F TEN, "");
    pass(1);
    send_each("f.fifo", "a", IN("one"));
    send_each("f.fifo", "bc", IN("one") ",'MessageDeduplicationId':'same'");
    expect_done("SetQueueAttributes", F ",'Attributes':{'DeduplicationScope':'messageGroup'}");
    send_each("f.fifo", "dd", IN("one"));
    send_each("f.fifo", "d", IN("two"));
    expect_bodies(F TEN, "abdd");
    pass(310000);
    ck_assert_uint_eq(keys_in(TABLE_QUEUE_TOKEN), 0);
    expect_done("SetQueueAttributes", F ",'Attributes':{'ContentBasedDeduplication':'false'}");
    expect("SendMessage", F ",'MessageBody':'a'" IN("one"), "MessageDeduplicationId provided");
}

TEST(an_attempt_is_repeated_until_its_messages_change)
{
    scope(text_free) char *first = NULL;

    send_each("f.fifo", "ab", IN("one"));
    first = mem_string(sqs("ReceiveMessage", F TEN ",'ReceiveRequestAttemptId':'1'"));
    pass(20000);
    expect("ReceiveMessage", F TEN ",'ReceiveRequestAttemptId':'1'", first);
    pass(20000);
    expect_bodies(F TEN ",'ReceiveRequestAttemptId':'2'", "");
    expect_bodies(F TEN ",'ReceiveRequestAttemptId':'1'", "ab");
    expect_done("DeleteMessage", F ",'ReceiptHandle':$a");
    expect_bodies(F TEN ",'ReceiveRequestAttemptId':'1'", "");
}

/* Send messages and receive each once, so that they move to the dead-letter queue. */
static void make_dead_letters(const char *letters)
{
    send_each("q", letters, "");
    expect_bodies("'QueueUrl':'q','VisibilityTimeout':0" TEN, letters);
    expect_bodies("'QueueUrl':'q'" TEN, "");
}

TEST(a_dead_letter_keeps_its_id_and_its_age)
{
    char id[60];

    expect_done("SetQueueAttributes",
                "'QueueUrl':'dead','Attributes':{'MessageRetentionPeriod':'60'}");
    snprintf(id, sizeof id, "%.50s",
             strstr(sqs("SendMessage", "'QueueUrl':'q','MessageBody':'a'"), "'MessageId'"));
    expect_bodies("'QueueUrl':'q'", "a");
    send_each("q", "b", "");
    pass(30000);
    expect_bodies("'QueueUrl':'q'", "b");
    expect("ReceiveMessage", "'QueueUrl':'dead','VisibilityTimeout':0", id);
    expect("ReceiveMessage", "'QueueUrl':'dead','VisibilityTimeout':0,'AttributeNames':['All']",
           "'DeadLetterQueueSourceArn':'" ARN "q'");
    pass(30000);
    expect_bodies("'QueueUrl':'dead'", "");
    expect_done("DeleteQueue", "'QueueUrl':'dead'");
    expect_bodies("'QueueUrl':'q'", "b");
}

TEST(a_dead_letter_queue_has_to_exist_and_to_agree)
{
    expect("ListDeadLetterSourceQueues", "'QueueUrl':'dead','MaxResults':1",
           "{'queueUrls':['http://m/000000000000/q']}");
    expect("GetQueueAttributes", "'QueueUrl':'q','AttributeNames':['RedrivePolicy']",
           REDRIVE("dead", "1"));
    expect("CreateQueue", "'QueueName':'p','Attributes':{" REDRIVE("none", "1") "}",
           "does not exist");
    expect("CreateQueue", "'QueueName':'p','Attributes':{" REDRIVE("p", "1") "}",
           "another standard");
    expect("CreateQueue", "'QueueName':'p','Attributes':{" REDRIVE("f.fifo", "1") "}",
           "another standard");
    expect("CreateQueue", "'QueueName':'p','Attributes':{" REDRIVE("dead", "0") "}",
           "maxReceiveCount");
    expect("SetQueueAttributes", ALLOW("\\'byQueue\\'"), "InvalidAttributeValue");
    expect_done("SetQueueAttributes",
                ALLOW("\\'byQueue\\',\\'sourceQueueArns\\':[\\'" ARN "r\\']"));
    expect("CreateQueue", "'QueueName':'p','Attributes':{" REDRIVE("dead", "1") "}",
           "does not allow");
    expect_done("CreateQueue", "'QueueName':'r','Attributes':{" REDRIVE("dead", "1") "}");
    expect_done("SetQueueAttributes", "'QueueUrl':'q','Attributes':{'RedrivePolicy':''}");
    expect("ListDeadLetterSourceQueues", "'QueueUrl':'dead'", "!/q'");
}

TEST(a_task_moves_messages_back_at_its_rate)
{
    scope(text_free) char *handle = NULL;

    make_dead_letters("abcde");
    expect("StartMessageMoveTask", "'SourceArn':'" ARN "q'", "Dead Letter Queue");
    handle =
        mem_string(sqs("StartMessageMoveTask", FROM_DEAD ",'MaxNumberOfMessagesPerSecond':2") + 1);
    handle[strlen(handle) - 1] = '\0';
    expect("StartMessageMoveTask", FROM_DEAD, "UnsupportedOperation");
    pass(999);
    expect("ListMessageMoveTasks", FROM_DEAD, handle);
    expect("CancelMessageMoveTask", handle, "'ApproximateNumberOfMessagesMoved':2");
    expect("CancelMessageMoveTask", handle, "ResourceNotFoundException");
    pass(5000);
    expect_bodies("'QueueUrl':'q'" TEN, "ab");
    expect_done("CreateQueue", "'QueueName':'other'");
    expect("StartMessageMoveTask", FROM_DEAD ",'DestinationArn':'" ARN "f.fifo'",
           "another standard");
    expect_done("StartMessageMoveTask", FROM_DEAD ",'DestinationArn':'" ARN "other'");
    pass(0);
    expect_bodies("'QueueUrl':'other'" TEN, "cde");
    expect("ListMessageMoveTasks", FROM_DEAD, "'Status':'COMPLETED'");
    expect("ListMessageMoveTasks", FROM_DEAD, "!CANCELLED");
    expect("ListMessageMoveTasks", FROM_DEAD ",'MaxResults':2", "CANCELLED");
}

TEST(a_failed_move_task_reports_why_and_loses_nothing)
{
    make_dead_letters("a");
    send_each("dead", "b", "");
    for (int i = 0; i <= QUEUE_MOVE_TASKS; i++) {
        expect_done("StartMessageMoveTask", FROM_DEAD);
        pass(0);
        expect("ListMessageMoveTasks", FROM_DEAD,
               "'FailureReason':'CouldNotDetermineMessageSource'");
    }
    expect_bodies("'QueueUrl':'q'" TEN, "a");
    expect_bodies("'QueueUrl':'dead'" TEN, "b");
}

/* The caller that starts the task needs sqs:SendMessage only on the queues that are sources at that
 * time. */
TEST(a_task_sends_nothing_to_a_queue_that_is_no_source_any_more)
{
    make_dead_letters("a");
    expect_done("CreateQueue", "'QueueName':'own','Attributes':{" REDRIVE("dead", "1") "}");
    expect_done("SetQueueAttributes", "'QueueUrl':'q','Attributes':{'RedrivePolicy':''}");
    expect_done("StartMessageMoveTask", FROM_DEAD);
    pass(0);
    expect_bodies("'QueueUrl':'q'" TEN, "");
    expect("ListMessageMoveTasks", FROM_DEAD, "'FailureReason':'CouldNotDetermineMessageSource'");
    expect_done("StartMessageMoveTask", FROM_DEAD ",'DestinationArn':'" ARN "q'");
    pass(0);
    expect_bodies("'QueueUrl':'q'" TEN, "a");
}

TEST(a_group_keeps_its_order_through_a_dead_letter_queue)
{
    expect_done("SetQueueAttributes", F ",'Attributes':{" REDRIVE("dead.fifo", "1") "}");
    send_each("f.fifo", "abc", IN("one"));
    expect_bodies(F ",'MaxNumberOfMessages':2,'VisibilityTimeout':0", "ab");
    expect_bodies(F TEN, "c");
    expect_done("StartMessageMoveTask", "'SourceArn':'" ARN "dead.fifo'");
    pass(0);
    expect_bodies(F TEN, "");
    expect_done("DeleteMessage", F ",'ReceiptHandle':$c");
    expect_bodies(F TEN, "ab");
}

static void do_random_operation(struct rng *rng)
{
    static const char *const queues[] = {"f.fifo", "f.fifo", "dead.fifo", "q", "dead"};
    const char *queue = queues[rng_below(rng, 5)];
    unsigned what = (unsigned)rng_below(rng, 40), number = (unsigned)rng_below(rng, 4);
    char letter = (char)('a' + rng_below(rng, 6));
    scope(buffer_fini) struct buffer members = {0};

    buffer_append_format(&members, what == 39 ? "'SourceArn':'" ARN "%s'" : "'QueueUrl':'%s'",
                         queue);
    if (what < 12) {
        buffer_append_format(&members, ",'MessageBody':'%c','MessageGroupId':'%u'", letter, number);
        buffer_append_format(
            &members, strchr(queue, '.') ? ",'MessageDeduplicationId':'%u'" : ",'DelaySeconds':%u",
            (unsigned)rng_below(rng, 90));
        sqs("SendMessage", buffer_text(&members));
    } else if (what < 24) {
        buffer_append_format(
            &members,
            ",'MaxNumberOfMessages':3,'VisibilityTimeout':%u,'ReceiveRequestAttemptId':'%c'",
            number, letter);
        receive(buffer_text(&members));
    } else if (what < 32) {
        buffer_append_format(&members, ",'ReceiptHandle':$%c%s", letter,
                             what % 2 ? "" : ",'VisibilityTimeout':0");
        sqs(what % 2 ? "DeleteMessage" : "ChangeMessageVisibility", buffer_text(&members));
    } else if (what < 38) {
        pass(number * UINT64_C(1500));
    } else {
        sqs(what == 39 ? "StartMessageMoveTask" : "PurgeQueue", buffer_text(&members));
    }
}

/* The tables are checked after each command. */
TEST(the_tables_hold_whatever_is_done, .rows = 4)
{
    struct rng rng;

    rng_seed(&rng, (uint64_t)_i);
    expect_done("SetQueueAttributes",
                F ",'Attributes':{'MessageRetentionPeriod':'60'," REDRIVE("dead.fifo", "2") "}");
    for (int i = 0; i < 400; i++)
        do_random_operation(&rng);
    pass(15 * UINT64_C(86400000));
    ck_assert_uint_eq(keys_in(TABLE_QUEUE_BODY) + keys_in(TABLE_QUEUE_TIMER), 0);
}

SUITE(.set_up = set_up, .tear_down = queues_close);
