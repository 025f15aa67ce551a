/* Test the Simple Notification Service API as clients use it: form requests and XML responses. */
#include <ctype.h>

#include "proto/codec/message.h"
#include "server/api/state/tables_check.h"
#include "server/services/sns/api/tables.h"
#include "tests/unit/api_world.h"
#include "tests/unit/cases.h"

#define TOPIC "arn:aws:sns:us-east-1:000000000000:web"
#define FORM  "Content-Type: application/x-www-form-urlencoded\r\n"

/* Percent-encode a form, except for its separator characters. */
static char *encoded(const char *form)
{
    struct buffer out = {0};

    for (; *form; form++)
        if (isalnum((unsigned char)*form) || strchr("=&.-_", *form))
            buffer_append_format(&out, "%c", *form);
        else
            buffer_append_format(&out, "%%%02X", (unsigned char)(*form == '\'' ? '"' : *form));
    return (char *)(uintptr_t)buffer_text(&out);
}

/* Send a form in which ' stands for ". Return the response body, which the caller frees. */
static char *sns(const char *form, int *out_status)
{
    scope(text_free) char *values = encoded(form);
    scope(text_free) char *body = mem_format("Version=2010-03-31&Action=%s", values);
    struct reply reply = ask("POST / HTTP/1.1\r\n" FORM AUTHORIZATION, body);

    *out_status = reply.status;
    return reply.body;
}

struct step {
    const char *form;
    int status;
    /* Expected substring of the response; a leading ! means it must be absent. */
    const char *substring;
};

static void run_step(const struct step *step)
{
    int status;
    scope(text_free) char *body = sns(step->form, &status);
    bool is_absent = *step->substring == '!';

    ck_assert_msg(status == step->status, "%s: %d %s", step->form, status, body);
    ck_assert_msg((strstr(body, step->substring + is_absent) == NULL) == is_absent,
                  "%s: %s is in %s", step->form, step->substring, body);
}

#define run_steps(steps)                                                                           \
    do {                                                                                           \
        for (size_t s = 0; s < sizeof(steps) / sizeof *(steps); s++)                               \
            run_step(&(steps)[s]);                                                                 \
    } while (0)

#define ENTRY(name, value) "<entry><key>" name "</key><value>" value "</value></entry>"

TEST(a_topic_is_made_once_and_keeps_what_it_was_given)
{
    static const struct step steps[] = {
        {"CreateTopic&Name=web&Attributes.entry.1.key=DisplayName&Attributes.entry.1.value=0"
         "&Tags.member.1.Key=team&Tags.member.1.Value=a",
         200, "<TopicArn>" TOPIC "</TopicArn>"},
        {"CreateTopic&Name=web", 200, TOPIC},
        {"CreateTopic&Name=web&Tags.member.1.Key=team&Tags.member.1.Value=b", 400,
         "different tags"},
        {"CreateTopic&Name=web&Attributes.entry.1.key=DisplayName&Attributes.entry.1.value=x", 400,
         "different attributes"},
        {"GetTopicAttributes&TopicArn=" TOPIC, 200, ENTRY("DisplayName", "0")},
        {"GetTopicAttributes&TopicArn=" TOPIC, 200, "__default_policy_ID"},
        {"SetTopicAttributes&TopicArn=" TOPIC "&AttributeName=DisplayName&AttributeValue=Web", 200,
         "SetTopicAttributesResponse"},
        {"GetTopicAttributes&TopicArn=" TOPIC, 200, ENTRY("DisplayName", "Web")},
        {"SetTopicAttributes&TopicArn=" TOPIC "&AttributeName=DeliveryPolicy&AttributeValue={'http'"
         ":{'defaultHealthyRetryPolicy':{'numRetries':7}}}",
         200, ""},
        {"GetTopicAttributes&TopicArn=" TOPIC, 200,
         "EffectiveDeliveryPolicy</key><value>{&quot;http&quot;:{&quot;defaultHealthyRetryPolicy"
         "&quot;:{&quot;minDelayTarget&quot;:20,&quot;maxDelayTarget&quot;:20,&quot;numRetries"
         "&quot;:7"},
        {"TagResource&ResourceArn=" TOPIC "&Tags.member.1.Key=x&Tags.member.1.Value=y", 200, ""},
        {"UntagResource&ResourceArn=" TOPIC "&TagKeys.member.1=team", 200, ""},
        {"ListTagsForResource&ResourceArn=" TOPIC, 200, "<Key>x</Key><Value>y</Value>"},
        {"ListTagsForResource&ResourceArn=" TOPIC, 200, "!team"},
        {"ListTopics", 200, TOPIC},
        {"DeleteTopic&TopicArn=" TOPIC, 200, "DeleteTopicResponse"},
        {"DeleteTopic&TopicArn=" TOPIC, 200, "DeleteTopicResponse"},
        {"GetTopicAttributes&TopicArn=" TOPIC, 404, "<Code>NotFound</Code>"},
        {"ListTagsForResource&ResourceArn=" TOPIC, 404, "<Code>ResourceNotFound</Code>"},
        {"ListTopics", 200, "!" TOPIC},
    };

    run_steps(steps);
}

TEST(unsupported_sns_features_are_refused_by_name)
{
    static const struct step steps[] = {
        {"CreateTopic&Name=web.fifo", 400, "no FIFO topics"},
        {"CreateTopic&Name=w/b", 400, "<Code>InvalidParameter</Code>"},
        {"CreateTopic&Name=web&Attributes.entry.1.key=FifoTopic&Attributes.entry.1.value=true", 400,
         "no FIFO topics"},
        {"CreateTopic&Name=web&Attributes.entry.1.key=KmsMasterKeyId&Attributes.entry.1.value=k",
         400, "KmsMasterKeyId: Cais has no KMS keys"},
        {"CreateTopic&Name=web&Attributes.entry.1.key=Colour&Attributes.entry.1.value=red", 400,
         "Colour: there is no such attribute"},
        {"CreateTopic&Name=web&Attributes.entry.1.key=HTTPSuccessFeedbackSampleRate"
         "&Attributes.entry.1.value=0",
         200, TOPIC},
        {"SetTopicAttributes&TopicArn=" TOPIC "&AttributeName=Policy&AttributeValue={}x", 400,
         "Policy"},
        {"Subscribe&TopicArn=" TOPIC "&Protocol=sqs&Endpoint=http://host/0/q", 400, "not a URL"},
        {"Subscribe&TopicArn=" TOPIC "&Protocol=sqs&Endpoint=arn:aws:sqs:us-east-1:0:q.fifo", 400,
         "FIFO"},
        {"Subscribe&TopicArn=" TOPIC "&Protocol=sms&Endpoint=123", 400, "does not deliver to sms"},
        {"Subscribe&TopicArn=" TOPIC "&Protocol=pigeon&Endpoint=x", 400, "pigeon"},
        {"Subscribe&TopicArn=" TOPIC "&Protocol=http&Endpoint=https://a.example/", 400,
         "must match the specified protocol"},
        {"Subscribe&TopicArn=" TOPIC "&Protocol=http&Endpoint=http://a.example/#a.b", 400,
         "after #"},
        {"Subscribe&TopicArn=" TOPIC "&Protocol=email&Endpoint=a@b@c", 400, "Email address"},
        {"Subscribe&TopicArn=" TOPIC "&Protocol=email&Endpoint=a@b&Attributes.entry.1.key="
         "RawMessageDelivery&Attributes.entry.1.value=true",
         400, "does not support raw"},
        {"Subscribe&TopicArn=" TOPIC "&Protocol=http&Endpoint=http://a/&Attributes.entry.1.key="
         "RedrivePolicy&Attributes.entry.1.value={'deadLetterTargetArn':'x'}",
         400, "RedrivePolicy: Cais does not support"},
        {"Publish&TopicArn=" TOPIC "&Message=", 400, "Empty message"},
        {"Publish&TopicArn=" TOPIC "&Message=a&Subject=a\nb", 400, "Subject"},
        {"Publish&TopicArn=" TOPIC "&Message=a&MessageStructure=json", 400, "No default entry"},
        {"Publish&TopicArn=" TOPIC "&Message=a&MessageAttributes.entry.1.Name=n"
         "&MessageAttributes.entry.1.Value.DataType=Number"
         "&MessageAttributes.entry.1.Value.StringValue=x",
         400, "Could not cast"},
        {"Publish&PhoneNumber=123&Message=a", 400, "PhoneNumber"},
        {"Publish&TopicArn=" TOPIC "x&Message=a", 404, "Topic does not exist"},
        {"PublishBatch&TopicArn=" TOPIC "&PublishBatchRequestEntries.member.1.Id=a"
         "&PublishBatchRequestEntries.member.1.Message=x&PublishBatchRequestEntries.member.2.Id=a"
         "&PublishBatchRequestEntries.member.2.Message=y",
         400, "same Id"},
    };

    run_steps(steps);
}

/* ---- subscriptions */

/* Return the text between <name> and </name>. The caller frees the result. */
static char *element(const char *body, const char *name)
{
    scope(text_free) char *open = mem_format("<%s>", name), *close = mem_format("</%s>", name);
    const char *begin = strstr(body, open), *end = begin ? strstr(begin, close) : NULL;

    ck_assert_msg(end != NULL, "no %s in %s", name, body);
    begin += strlen(open);
    return mem_format("%.*s", (int)(end - begin), begin);
}

static char *subscribe(const char *more)
{
    scope(text_free) char *form =
        mem_format("Subscribe&TopicArn=" TOPIC "&ReturnSubscriptionArn=true%s", more);
    int status;
    scope(text_free) char *body = sns(form, &status);

    ck_assert_msg(status == 200, "%s", body);
    return element(body, "SubscriptionArn");
}

/* Return the confirmation token that was sent to the newest subscription's endpoint. */
static char *newest_token(void)
{
    scope(txn_abort) struct txn *txn = NULL;
    const State__Subscription *record;
    struct scan scan;
    uint64_t seq = 0;
    char *token = NULL;

    ck_assert_int_eq(env_read(world.env, &txn), 0);
    for (scan = scan_subscriptions(txn, "web"); scan_next(&scan, &record);)
        if (record->seq > seq) {
            free(token);
            token = mem_string(record->token);
            seq = record->seq;
        }
    ck_assert_int_eq(scan.error, 0);
    ck_assert_ptr_nonnull(token);
    return token;
}

static uint64_t messages_waiting(void)
{
    scope(txn_abort) struct txn *txn = NULL;
    scope(backlog_record_free) State__Backlog *backlog = NULL;

    ck_assert_int_eq(env_read(world.env, &txn), 0);
    ck_assert_int_eq(table_get_or_new(txn, &backlog_table, key_text(BACKLOG_OF_ALL), &backlog), 0);
    return backlog->messages;
}

static void check_step(const char *format, const char *arn, const char *substring)
{
    scope(text_free) char *form = mem_format("%s%s", format, arn);

    run_step(&(struct step){form, 200, substring});
}

/* Send an unsigned GET request, like following a link. Return the status. */
static int get_unsigned(const char *action, const char *more)
{
    scope(text_free) char *values = encoded(more);
    scope(text_free) char *head =
        mem_format("GET /?Action=%s&Version=2010-03-31&%s HTTP/1.1\r\n", action, values);
    struct reply reply = ask(head, "");

    free(reply.body);
    return reply.status;
}

static char *confirmation_query(void)
{
    scope(text_free) char *token = newest_token();

    return mem_format("TopicArn=" TOPIC "&Token=%s", token);
}

TEST(an_endpoint_gets_a_confirmation_request_and_confirms_by_a_link)
{
    int status;

    free(sns("CreateTopic&Name=web", &status));
    scope(text_free) char *arn = subscribe("&Protocol=https&Endpoint=https://a.example/x");
    scope(text_free) char *same = subscribe("&Protocol=https&Endpoint=https://a.example/x");
    scope(text_free) char *link = confirmation_query();

    ck_assert_str_eq(arn, same);
    ck_assert_uint_eq(messages_waiting(), 2);
    run_step(&(struct step){"ListSubscriptions", 200, "<SubscriptionArn>PendingConfirmation<"});
    check_step("GetSubscriptionAttributes&SubscriptionArn=", arn,
               ENTRY("PendingConfirmation", "true"));
    run_step(&(struct step){"Publish&TopicArn=" TOPIC "&Message=a", 200, "<MessageId>"});
    ck_assert_uint_eq(messages_waiting(), 2); /* No confirmed subscriber receives that message. */
    ck_assert_int_eq(get_unsigned("ConfirmSubscription", "TopicArn=" TOPIC "&Token=no"), 400);
    ck_assert_int_eq(get_unsigned("ConfirmSubscription", link), 200);
    ck_assert_int_eq(get_unsigned("ConfirmSubscription", link), 200);
    check_step("GetSubscriptionAttributes&SubscriptionArn=", arn,
               ENTRY("ConfirmationWasAuthenticated", "false"));
    check_step("ListSubscriptionsByTopic&TopicArn=" TOPIC, "", arn);
    run_step(&(struct step){"Publish&TopicArn=" TOPIC "&Message=a", 200, "<MessageId>"});
    ck_assert_uint_eq(messages_waiting(), 3);
    /* Only ConfirmSubscription and Unsubscribe work unsigned. */
    ck_assert_int_eq(get_unsigned("DeleteTopic", "TopicArn=" TOPIC), 403);
}

TEST(authenticate_on_unsubscribe_requires_a_signed_request)
{
    int status;

    free(sns("CreateTopic&Name=web", &status));
    scope(text_free) char *arn = subscribe("&Protocol=email&Endpoint=a@example.com");
    scope(text_free) char *token = newest_token();
    scope(text_free) char *link = mem_format("SubscriptionArn=%s", arn);

    check_step(
        "ConfirmSubscription&TopicArn=" TOPIC "&AuthenticateOnUnsubscribe=true&Token=", token, arn);
    check_step("GetSubscriptionAttributes&SubscriptionArn=", arn,
               ENTRY("ConfirmationWasAuthenticated", "true"));
    ck_assert_int_eq(get_unsigned("Unsubscribe", link), 403);
    check_step("Unsubscribe&SubscriptionArn=", arn, "UnsubscribeResponse");
    check_step("Unsubscribe&SubscriptionArn=", arn, "UnsubscribeResponse");
    run_step(&(struct step){"ListSubscriptions", 200, "!a@example.com"});
}

TEST(a_subscription_is_read_back_as_it_was_written)
{
    int status;

    free(sns("CreateTopic&Name=web", &status));
    scope(text_free) char *arn =
        subscribe("&Protocol=http&Endpoint=http://a.example/&Attributes.entry.1.key=FilterPolicy"
                  "&Attributes.entry.1.value={'a':['b']}&Attributes.entry.2.key="
                  "RawMessageDelivery&Attributes.entry.2.value=true");
    scope(text_free) char *set = mem_format("SetSubscriptionAttributes&SubscriptionArn=%s", arn);
    scope(text_free) char *nested =
        mem_format("%s&AttributeName=FilterPolicy&AttributeValue={'a':{'b':['c']}}", set);

    check_step("GetSubscriptionAttributes&SubscriptionArn=", arn,
               ENTRY("FilterPolicy", "{&quot;a&quot;:[&quot;b&quot;]}"));
    check_step("GetSubscriptionAttributes&SubscriptionArn=", arn,
               ENTRY("FilterPolicyScope", "MessageAttributes"));
    check_step("GetSubscriptionAttributes&SubscriptionArn=", arn,
               ENTRY("RawMessageDelivery", "true"));
    run_step(&(struct step){nested, 400, "nested"});
    check_step(set, "&AttributeName=FilterPolicyScope&AttributeValue=MessageBody", "");
    run_step(&(struct step){nested, 200, ""});
    check_step(set, "&AttributeName=FilterPolicy&AttributeValue={}", "");
    check_step(set, "&AttributeName=RawMessageDelivery&AttributeValue=false", "");
    check_step("GetSubscriptionAttributes&SubscriptionArn=", arn, "!FilterPolicy");
    check_step("GetSubscriptionAttributes&SubscriptionArn=", arn,
               ENTRY("RawMessageDelivery", "false"));
}

/* ---- messages */

TEST(messages_wait_with_their_attributes_until_they_are_delivered)
{
    uint64_t seqs[3];
    Command__EndDeliveries ends = COMMAND__END_DELIVERIES__INIT;
    Command__ChangeTopic body = COMMAND__CHANGE_TOPIC__INIT;
    Command__Command command = COMMAND__COMMAND__INIT;
    scope(topic_message_record_free) State__TopicMessage *message = NULL;
    scope(txn_abort) struct txn *txn = NULL;
    scope(text_free) char *differs = NULL;
    int status;

    free(sns("CreateTopic&Name=web", &status));
    free(subscribe("&Protocol=http&Endpoint=http://a.example/"));
    scope(text_free) char *link = confirmation_query();
    ck_assert_int_eq(get_unsigned("ConfirmSubscription", link), 200);
    run_step(&(struct step){
        "PublishBatch&TopicArn=" TOPIC "&PublishBatchRequestEntries.member.1.Id=a"
        "&PublishBatchRequestEntries.member.1.Message=x&PublishBatchRequestEntries.member.2.Id=b"
        "&PublishBatchRequestEntries.member.2.Message=y"
        "&PublishBatchRequestEntries.member.1.MessageAttributes.entry.1.Name=n"
        "&PublishBatchRequestEntries.member.1.MessageAttributes.entry.1.Value.DataType=String"
        "&PublishBatchRequestEntries.member.1.MessageAttributes.entry.1.Value.StringValue=v",
        200, "<Successful><member><Id>a</Id><MessageId>"});
    ck_assert_uint_eq(messages_waiting(), 3); /* Includes the confirmation request. */
    ck_assert_int_eq(env_read(world.env, &txn), 0);
    ck_assert_int_eq(table_get(txn, &topic_message_table, key_number(4), &message), 0);
    ck_assert_str_eq(message->message, "x");
    ck_assert_str_eq(message->attributes[0]->value->string_value, "v");
    txn_abort(steal(txn));
    for (size_t i = 0; i < 3; i++)
        seqs[i] = message->seq + i - 1;
    seqs[0] = 2;
    ends.messages = seqs;
    ends.n_messages = 3;
    body.request_case = COMMAND__CHANGE_TOPIC__REQUEST_END_DELIVERIES;
    body.end_deliveries = &ends;
    command.body_case = COMMAND__COMMAND__BODY_CHANGE_TOPIC;
    command.change_topic = &body;
    world_do(&command);
    world_do(&command); /* A new leader may repeat the command. */
    ck_assert_uint_eq(messages_waiting(), 0);
    ck_assert_int_eq(env_read(world.env, &txn), 0);
    ck_assert_int_eq(tables_check(txn, &differs), 0);
    ck_assert_msg(!differs, "%s", differs);
}

/* Call SQS in its JSON protocol. The caller frees the result. */
static json_t *sqs(const char *action, const char *body)
{
    scope(text_free) char *head = mem_format(
        "POST / HTTP/1.1\r\n" JSON_TYPE AUTHORIZATION "X-Amz-Target: AmazonSQS.%s\r\n", action);
    struct reply reply = ask(head, body);
    scope(text_free) char *text = reply.body;

    ck_assert_msg(reply.status == 200, "%s: %s", action, text);
    return json_loads(text, 0, NULL);
}

static void expect_delivered(const char *subject, const char *message)
{
    json_t *received = sqs("ReceiveMessage", "{\"QueueUrl\":\"q\"}");
    json_t *envelope = json_loads(text_at(received, "Messages.0.Body"), 0, NULL);

    ck_assert_str_eq(text_at(envelope, "Subject"), subject);
    ck_assert_str_eq(text_at(envelope, "Message"), message);
    json_decref(envelope);
    json_decref(received);
}

TEST(each_entry_of_a_batch_is_delivered_with_its_subject_and_structure)
{
    json_decref(sqs("CreateQueue",
                    "{\"QueueName\":\"q\",\"Attributes\":{\"Policy\":\"{"
                    "\\\"Version\\\":\\\"2012-10-17\\\",\\\"Statement\\\":{"
                    "\\\"Effect\\\":\\\"Allow\\\",\\\"Action\\\":\\\"sqs:SendMessage\\\","
                    "\\\"Principal\\\":{\\\"Service\\\":\\\"sns.amazonaws.com\\\"},"
                    "\\\"Resource\\\":\\\"*\\\"}}\"}}"));
    run_step(&(struct step){"CreateTopic&Name=web", 200, TOPIC});
    free(subscribe("&Protocol=sqs&Endpoint=arn:aws:sqs:us-east-1:000000000000:q"));
    check_step("PublishBatch&TopicArn=" TOPIC,
               "&PublishBatchRequestEntries.member.1.Id=a"
               "&PublishBatchRequestEntries.member.1.Subject=first"
               "&PublishBatchRequestEntries.member.1.MessageStructure=json"
               "&PublishBatchRequestEntries.member.1.Message={'default':'x','sqs':'y'}"
               "&PublishBatchRequestEntries.member.2.Id=b"
               "&PublishBatchRequestEntries.member.2.Subject=second"
               "&PublishBatchRequestEntries.member.2.Message={'default':'x','sqs':'y'}",
               "<Successful>");
    expect_delivered("first", "y");
    expect_delivered("second", "{\"default\":\"x\",\"sqs\":\"y\"}");
}

TEST(lists_go_on_behind_their_pages)
{
    int status;
    scope(text_free) char *first = NULL;

    for (int i = 0; i < 101; i++) {
        scope(text_free) char *form = mem_format("CreateTopic&Name=t%03d", i);

        free(sns(form, &status));
    }
    first = sns("ListTopics", &status);
    ck_assert_ptr_nonnull(strstr(first, ":t099<"));
    ck_assert_ptr_null(strstr(first, ":t100<"));
    scope(text_free) char *token = element(first, "NextToken");
    check_step("ListTopics&NextToken=", token, ":t100<");
    run_step(&(struct step){"ListTopics&NextToken=x", 400, "NextToken"});
}

SUITE(.set_up = world_open, .tear_down = world_close);
