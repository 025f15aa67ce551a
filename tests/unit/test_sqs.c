/* Tests SQS queues, and messages in standard queues. */
#include "server/services/sqs/api/send_write.h"
#include "tests/unit/queue_world.h"

#define Q                  "'QueueUrl':'http://any/000000000000/q'"
#define TEN                Q ",'MaxNumberOfMessages':10"
#define ALL                Q ",'AttributeNames':['All']"
#define SET_TO(attributes) Q ",'Attributes':{" attributes "}"
#define COUNTS(visible, in_flight, delayed)                                                        \
    "'ApproximateNumberOfMessages':'" #visible                                                     \
    "','ApproximateNumberOfMessagesNotVisible':'" #in_flight                                       \
    "','ApproximateNumberOfMessagesDelayed':'" #delayed "'"

static void set_up(void)
{
    world_open();
    expect("CreateQueue", "'QueueName':'q','tags':{'team':'a'}", "http://m/000000000000/q'");
}

TEST(a_queue_is_made_once_and_keeps_what_it_was_given)
{
    expect("CreateQueue", "'QueueName':'q','Attributes':{'VisibilityTimeout':'30'}", "/q'");
    expect("CreateQueue", "'QueueName':'q','Attributes':{'DelaySeconds':'1'}", "QueueNameExists");
    expect("GetQueueAttributes", ALL,
           "'MaximumMessageSize':'1048576','MessageRetentionPeriod':'345600'");
    expect("GetQueueAttributes", ALL, "!Policy");
    expect("GetQueueAttributes", Q, "{}");
    expect_done("SetQueueAttributes", SET_TO("'DelaySeconds':'7','KmsMasterKeyId':''"));
    expect("GetQueueAttributes", Q ",'AttributeNames':['DelaySeconds','QueueArn']",
           "{'QueueArn':'" ARN "q','DelaySeconds':'7'}");
    expect("GetQueueUrl", "'QueueName':'q','QueueOwnerAWSAccountId':'000000000000'", "/q'");
    expect("GetQueueUrl", "'QueueName':'q','QueueOwnerAWSAccountId':'1'", "QueueDoesNotExist");
    expect_done("TagQueue", Q ",'Tags':{'a':'1','b':'2'}");
    expect_done("UntagQueue", Q ",'TagKeys':['a']");
    expect("ListQueueTags", "'QueueUrl':'https://other:1/0/q/ '", "{'team':'a','b':'2'}");
    expect_done("DeleteQueue", Q);
    expect("ListQueueTags", Q, "QueueDoesNotExist");
}

#define ATTRIBUTE(text) Q ",'MessageBody':'a','MessageAttributes':{" text "}"

static const struct {
    const char *action, *members, *answer;
} refusals[] = {
    {"CreateQueue", "'QueueName':'a b'", "InvalidParameterValue: A queue name"},
    {"CreateQueue", "'QueueName':'a.fifo'", "needs the attribute FifoQueue=true"},
    {"CreateQueue", "'QueueName':'a','Attributes':{'FifoQueue':'true'}", "ends with .fifo"},
    {"SetQueueAttributes", SET_TO("'ContentBasedDeduplication':'true'"), "InvalidAttributeName"},
    {"SetQueueAttributes", SET_TO("'QueueArn':'x'"), "InvalidAttributeName"},
    {"SetQueueAttributes", SET_TO("'DelaySeconds':'901'"), "from 0 to 900"},
    {"SetQueueAttributes", SET_TO("'DelaySeconds':'-1'"), "InvalidAttributeValue"},
    {"SetQueueAttributes", SET_TO("'KmsMasterKeyId':'alias/a'"), "no KMS keys"},
    {"SetQueueAttributes", SET_TO("'Policy':'{'"), "InvalidAttributeValue"},
    {"GetQueueAttributes", Q ",'AttributeNames':['Size']", "InvalidAttributeName"},
    {"ListQueues", "'NextToken':'x'", "NextToken"},
    {"SendMessage", "'MessageBody':'a'", "MissingParameter"},
    {"SendMessage", "'QueueUrl':'" ARN "q','MessageBody':'a'", "as returned by GetQueueUrl"},
    {"SendMessage", Q ",'MessageBody':'12345678\\u0001'", "InvalidMessageContents"},
    {"SendMessage", Q ",'MessageBody':'\\uffff'", "InvalidMessageContents"},
    {"SendMessage", Q ",'MessageBody':'a','DelaySeconds':901", "DelaySeconds"},
    {"SendMessage", Q ",'MessageBody':'a','MessageDeduplicationId':'d'",
     "Only a message to a FIFO"},
    {"SendMessage", Q ",'MessageBody':'a','MessageSystemAttributes':{'a':{}}", "AWSTraceHeader"},
    {"SendMessage", ATTRIBUTE("'aws.a':{'DataType':'String','StringValue':'a'}"), "may not begin"},
    {"SendMessage", ATTRIBUTE("'a':{'DataType':'Strings','StringValue':'a'}"), "DataType"},
    {"SendMessage", ATTRIBUTE("'a':{'DataType':'Number','StringValue':'1e'}"), "a number"},
    {"SendMessage", ATTRIBUTE("'a':{'DataType':'Binary','StringValue':'a'}"), "BinaryValue"},
    {"SendMessage", ATTRIBUTE("'a':{'DataType':'String'}"), "StringValue"},
    {"SendMessageBatch", Q ",'Entries':[]", "EmptyBatchRequest"},
    {"SendMessageBatch", Q ",'Entries':[{'Id':'a'},{'Id':'a'}]", "BatchEntryIdsNotDistinct"},
    {"DeleteMessageBatch", Q ",'Entries':[{'Id':'a.b'}]", "InvalidBatchEntryId"},
    {"DeleteMessageBatch", Q ",'Entries':[{},{},{},{},{},{},{},{},{},{},{}]", "TooManyEntries"},
    {"DeleteMessage", Q ",'ReceiptHandle':'00'", "ReceiptHandleIsInvalid"},
    {"ReceiveMessage", Q ",'MaxNumberOfMessages':11", "MaxNumberOfMessages"},
    {"ReceiveMessage", Q ",'WaitTimeSeconds':21", "WaitTimeSeconds"},
};

TEST(invalid_sqs_requests_are_refused_by_name)
{
    for (size_t i = 0; i < sizeof refusals / sizeof *refusals; i++)
        expect(refusals[i].action, refusals[i].members, refusals[i].answer);
    expect("GetQueueAttributes", ALL, COUNTS(0, 0, 0));
}

TEST(lists_go_on_behind_their_pages)
{
    scope(text_free) char *next = NULL;

    expect_done("CreateQueue", "'QueueName':'p1'");
    expect_done("CreateQueue", "'QueueName':'p'");
    expect("ListQueues", "'QueueNamePrefix':'p','MaxResults':1", "/p'],'NextToken'");
    next = mem_format("'QueueNamePrefix':'p','MaxResults':1,%s",
                      strstr((char *)last_response.base, "'NextToken'"));
    next[strlen(next) - 1] = '\0';
    expect("ListQueues", next, "{'QueueUrls':['http://m/000000000000/p1']}");
    expect("ListQueues", "'QueueNamePrefix':'z'", "{}");
}

TEST(permissions_are_statements_of_the_policy)
{
    expect_done("AddPermission", Q ",'Label':'a','AWSAccountIds':['111122223333'],'Actions':['*']");
    expect("GetQueueAttributes", ALL, "arn:aws:iam::111122223333:root\\'},\\'Action\\':\\'SQS:*");
    expect("AddPermission", Q ",'Label':'a','AWSAccountIds':['111122223333'],'Actions':['*']",
           "an existing statement");
    expect("AddPermission", Q ",'Label':'b','AWSAccountIds':['111122223333'],'Actions':['Eat']",
           "Eat");
    expect("RemovePermission", Q ",'Label':'b'", "no statement");
    expect_done("RemovePermission", Q ",'Label':'a'");
    expect("GetQueueAttributes", ALL, "!Policy");
}

TEST(a_message_is_hidden_until_it_is_deleted_or_its_time_is_up)
{
    send_each("q", "abc", "");
    expect_bodies(Q, "a");
    expect_bodies(Q ",'VisibilityTimeout':5", "b");
    expect("GetQueueAttributes", ALL, COUNTS(1, 2, 0));
    expect_bodies(TEN ",'VisibilityTimeout':0", "c");
    expect_bodies(TEN, "c");
    expect_done("DeleteMessage", Q ",'ReceiptHandle':$c");
    pass(4999);
    expect_bodies(TEN, "");
    pass(1);
    expect("ChangeMessageVisibility", Q ",'ReceiptHandle':$b,'VisibilityTimeout':1",
           "MessageNotInflight");
    strcpy(handles['o'], handles['b']);
    expect_bodies(TEN ",'MessageSystemAttributeNames':['ApproximateReceiveCount']", "b");
    ck_assert_ptr_nonnull(strstr((char *)last_response.base, "{'ApproximateReceiveCount':'2'}"));
    expect_done("DeleteMessage", Q ",'ReceiptHandle':$o");
    expect_done("DeleteMessage", Q ",'ReceiptHandle':$c");
    expect("GetQueueAttributes", ALL, COUNTS(0, 2, 0));
    expect_done("ChangeMessageVisibility", Q ",'ReceiptHandle':$a,'VisibilityTimeout':100");
    expect("ChangeMessageVisibility", Q ",'ReceiptHandle':$a,'VisibilityTimeout':43200",
           "since it was received");
    pass(99999);
    expect_bodies(TEN, "b");
    pass(1);
    expect_bodies(TEN, "a");
}

TEST(a_delay_is_the_messages_own_or_the_queues)
{
    expect_done("SetQueueAttributes", SET_TO("'DelaySeconds':'2'"));
    send_each("q", "a", "");
    send_each("q", "b", ",'DelaySeconds':1");
    send_each("q", "c", ",'DelaySeconds':0");
    expect("GetQueueAttributes", ALL, COUNTS(1, 0, 2));
    expect_bodies(TEN, "c");
    pass(1000);
    expect_bodies(TEN, "b");
    pass(1000);
    expect_bodies(TEN, "a");
}

TEST(the_queue_s_visibility_timeout_hides_a_message)
{
    expect_done("SetQueueAttributes", SET_TO("'VisibilityTimeout':'2'"));
    send_each("q", "a", "");
    expect_bodies(Q, "a");
    pass(1999);
    expect_bodies(Q, "");
    pass(1);
    expect_bodies(Q, "a");
}

TEST(the_queue_s_maximum_message_size_is_enforced)
{
    scope(text_free) char *fits = mem_format(Q ",'MessageBody':'%01024d'", 0);
    scope(text_free) char *too_large = mem_format(Q ",'MessageBody':'%01025d'", 0);

    expect("SendMessage", too_large, "MessageId");
    expect_done("SetQueueAttributes", SET_TO("'MaximumMessageSize':'1024'"));
    expect("SendMessage", fits, "MessageId");
    expect("SendMessage", too_large, "InvalidParameterValue");
}

TEST(the_entries_of_a_batch_fail_alone)
{
    expect("SendMessageBatch",
           Q ",'Entries':[{'Id':'1','MessageBody':'a'},{'Id':'2'},{'Id':'3','MessageBody':'b'},"
             "{'Id':'4','MessageBody':'c','DelaySeconds':9}]",
           "'Failed':[{'Id':'2','SenderFault':true,'Code':'MissingParameter'");
    ck_assert_ptr_nonnull(
        strstr((char *)last_response.base, "92eb5ffee6ae2fec3ad71c777531578f")); /* MD5 of "b". */
    expect_bodies(TEN, "ab");
    expect("ChangeMessageVisibilityBatch",
           Q ",'Entries':[{'Id':'1','ReceiptHandle':$a,'VisibilityTimeout':0},{'Id':'2','"
             "ReceiptHandle':$b}]",
           "{'Successful':[{'Id':'1'}],'Failed':[{'Id':'2'");
    expect("DeleteMessageBatch", Q ",'Entries':[{'Id':'1'},{'Id':'2','ReceiptHandle':$b}]",
           "{'Successful':[{'Id':'2'}],'Failed':[{'Id':'1'");
    expect("GetQueueAttributes", ALL, COUNTS(1, 0, 1));
}

TEST(a_receive_returns_the_requested_attributes)
{
    send_each(
        "q", "a",
        ",'MessageGroupId':'g','MessageAttributes':{'x.y':{'DataType':'Number.int','StringValue':'"
        "1'},"
        "'z':{'DataType':'Binary','BinaryValue':'AP8=','StringListValues':[]}},"
        "'MessageSystemAttributes':{'AWSTraceHeader':{'DataType':'String','StringValue':'t'}}");
    expect("ReceiveMessage", Q ",'VisibilityTimeout':0", "!Attributes");
    expect("ReceiveMessage", Q ",'VisibilityTimeout':0,'MessageAttributeNames':['x.*']",
           "'MessageAttributes':{'x.y':{'StringValue':'1','DataType':'Number.int'}}");
    expect("ReceiveMessage", Q ",'VisibilityTimeout':0,'MessageAttributeNames':['z']",
           "'MessageAttributes':{'z':{'BinaryValue':'AP8=','DataType':'Binary'}}");
    expect("ReceiveMessage", ALL, "'MessageGroupId':'g','AWSTraceHeader':'t'}");
}

TEST(messages_expire_in_any_state)
{
    uint64_t oldest_ms, second_ms;

    send_each("q", "ab", "");
    send_each("q", "c", ",'DelaySeconds':900");
    expect_bodies(Q ",'VisibilityTimeout':900", "a");
    pass(30000);
    second_ms = w.now_ms;
    send_each("q", "d", "");
    expect_done("SetQueueAttributes", SET_TO("'MessageRetentionPeriod':'60'"));
    pass(29999);
    expect("GetQueueAttributes", ALL, COUNTS(2, 1, 1));
    pass(1);
    expect("GetQueueAttributes", ALL, COUNTS(1, 0, 0));
    scope(queue_record_free) State__Queue *queue = NULL;
    ck_assert_int_eq(table_get(w.txn, &queue_table, key_text("q"), &queue), 0);
    ck_assert_int_eq(table_queue_oldest(w.txn, queue->seq, &oldest_ms), 0);
    ck_assert_uint_eq(oldest_ms, second_ms);
    pass(30000);
    ck_assert_uint_eq(keys_in(TABLE_QUEUE_BODY) + keys_in(TABLE_QUEUE_TIMER), 0);
}

TEST(a_purge_is_done_at_once_and_its_records_go_in_steps)
{
    send_each("q", "abcdefgh", "");
    expect_bodies(Q, "a");
    expect_done("PurgeQueue", Q);
    send_each("q", "z", "");
    expect_done("DeleteMessage", Q ",'ReceiptHandle':$a");
    expect_bodies(TEN, "z");
    advance(4);
    ck_assert_uint_eq(keys_in(TABLE_QUEUE_BODY), 6);
    expect_done("DeleteQueue", Q);
    expect_done("CreateQueue", "'QueueName':'q'");
    expect("DeleteMessage", Q ",'ReceiptHandle':$z", "ReceiptHandleIsInvalid");
    pass(0);
    ck_assert_uint_eq(keys_in(TABLE_QUEUE_BODY) + keys_in(TABLE_QUEUE_TIMER), 0);
    ck_assert_uint_eq(keys_in(TABLE_QUEUE_COUNT), 2); /* The new queue's count, and the total. */
}

TEST(a_queue_warns_once_that_it_is_filling_and_refuses_when_full)
{
    scope(queue_record_free) State__Queue *queue = NULL;

    expect_done("SetQueueAttributes", SET_TO("'CaisMaximumQueueSize':'2570'"));
    ck_assert_int_eq(table_get(w.txn, &queue_table, key_text("q"), &queue), 0);
    for (int i = 1; i <= 10; i++) {
        send_each("q", "a", "");
        ck_assert(changed(CHANGE_QUEUE_FILLING, queue->seq) == (i == 8));
    }
    expect("SendMessage", Q ",'MessageBody':'b'", "RequestThrottled: The queue q is full");
    expect("SendMessageBatch", Q ",'Entries':[{'Id':'1','MessageBody':'b'}]",
           "'SenderFault':false,'Code':'RequestThrottled'");
    expect_bodies(Q, "a");
    expect_done("DeleteMessage", Q ",'ReceiptHandle':$a");
    send_each("q", "b", "");
    ck_assert(!changed(CHANGE_QUEUE_FILLING, queue->seq));
}

static int send_as(const char *arn, const struct queue_sender *sender, const char *body)
{
    struct apply a = {.txn = w.txn, .now_ms = w.now_ms, .last[COUNTER_MESSAGE] = ++w.index * 100};
    int r;

    a.memory = arena_allocator(&a.arena);
    r = sqs_send(&a, arn, sender, &(struct queue_sending){.body = body}, NULL);
    settings_record_free(a.settings);
    changes_fini(&a.changes);
    arena_fini(&a.arena);
    world_check_tables();
    return r;
}

#define POLICY(effect, principal)                                                                  \
    SET_TO("'Policy':'{\\'Statement\\':{\\'Effect\\':\\'" effect "\\',\\'Principal\\':" principal  \
           ",\\'Action\\':\\'sqs:*\\',\\'Resource\\':\\'*\\',"                                     \
           "\\'Condition\\':{\\'ArnLike\\':{\\'aws:SourceArn\\':\\'arn:aws:events:*:*:rule/"       \
           "a\\'}}}}'")

TEST(the_queue_policy_controls_sends_by_other_services)
{
    const struct queue_sender rule = {"events.amazonaws.com",
                                      .source_arn = "arn:aws:events:r:0:rule/a"};
    const struct queue_sender other = {"events.amazonaws.com",
                                       .source_arn = "arn:aws:events:r:0:rule/b"};
    const struct queue_sender in_role = {"events.amazonaws.com", rule.source_arn,
                                         "arn:aws:iam::000000000000:role/r"};

    ck_assert_int_eq(send_as(ARN "none", &rule, "a"), SEND_NO_QUEUE);
    ck_assert_int_eq(send_as(ARN "q", &rule, "a"), SEND_DENIED);
    ck_assert_int_eq(send_as(ARN "q", &in_role, "b"), 0);
    expect_done("SetQueueAttributes",
                POLICY("Allow", "{\\'Service\\':\\'events.amazonaws.com\\'}"));
    ck_assert_int_eq(send_as(ARN "q", &rule, "c"), 0);
    ck_assert_int_eq(send_as(ARN "q", &rule, ""), SEND_INVALID);
    ck_assert_int_eq(send_as(ARN "q", &other, "d"), SEND_DENIED);
    expect_done("SetQueueAttributes", POLICY("Deny", "\\'*\\'"));
    ck_assert_int_eq(send_as(ARN "q", &in_role, "e"), SEND_DENIED);
    expect_bodies(TEN, "bc");
}

TEST(the_check_finds_that_a_key_is_missing, .rows = 8)
{
    static const enum table tables[] = {TABLE_QUEUE,       TABLE_QUEUE_COUNT, TABLE_QUEUE_MESSAGE,
                                        TABLE_QUEUE_BODY,  TABLE_QUEUE_READY, TABLE_QUEUE_GROUP,
                                        TABLE_QUEUE_TOKEN, TABLE_QUEUE_TIMER};
    scope(text_free) char *wrong = NULL;
    struct bytes first, last;
    uint8_t key[64];

    expect_done("CreateQueue", "'QueueName':'f.fifo','Attributes':{'FifoQueue':'true'}");
    send_each("f.fifo", "a", ",'MessageGroupId':'g','MessageDeduplicationId':'d'");
    send_each("q", "a", "");
    ck_assert_int_eq(txn_bounds(w.txn, tables[_i], &first, &last), 0);
    last.base = memcpy(key, last.base, last.len);
    ck_assert_int_eq(txn_del(w.txn, tables[_i], last), 0);
    ck_assert_int_eq(tables_check(w.txn, &wrong), 0);
    ck_assert_ptr_nonnull(wrong);
}

SUITE(.set_up = set_up, .tear_down = queues_close);
