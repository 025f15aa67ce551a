/* Tests the leader's tracking of pending SNS messages, with real tables: recipients, retries, and
 * what the next leader knows. */
#include <sys/mman.h>
#include <sys/stat.h>

#include "proto/codec/message.h"
#include "proto/limits/sns.h"
#include "server/api/cloudwatch/alarms/tables.h"
#include "server/services/sns/api/tables.h"
#include "server/services/sns/manager/notifications.h"
#include "server/services/sns/manager/outbox.h"
#include "tests/unit/apply_world.h"
#include "tests/unit/leading.h"

#define TOPIC "arn:aws:sns:us-east-1:000000000000:web"

enum { SECOND = 1000 };

static struct outbox *outbox;
static uint64_t now_ms;
static unsigned id_count; /* Number of ids generated. */

/* ---- commands */

static void change(Command__ChangeTopic *body, size_t ids)
{
    char texts[2][37], *list[2];

    for (size_t i = 0; i < ids; i++) {
        snprintf(texts[i], sizeof texts[i], "00000000-0000-0000-0000-%012u", ++id_count);
        list[i] = texts[i];
    }
    body->ids = list;
    body->n_ids = ids;
    APPLY(CHANGE_TOPIC, change_topic, body);
    ck_assert_done();
}

/* Create a confirmed subscription whose token is its endpoint. Return its id. */
static unsigned subscribe(const char *endpoint, const char *filter)
{
    Sns__SubscribeRequest request = SNS__SUBSCRIBE_REQUEST__INIT;
    Sns__ConfirmSubscriptionRequest confirm = SNS__CONFIRM_SUBSCRIPTION_REQUEST__INIT;
    Command__ChangeTopic body = COMMAND__CHANGE_TOPIC__INIT;
    Ecs__MapEntry entry = ECS__MAP_ENTRY__INIT, *entries[] = {&entry};
    unsigned id;

    entry.key = (char *)"FilterPolicy";
    entry.value = (char *)(uintptr_t)filter;
    request.topic_arn = confirm.topic_arn = (char *)TOPIC;
    request.protocol = (char *)"http";
    request.endpoint = request.token = confirm.token = (char *)(uintptr_t)endpoint;
    request.attributes = entries;
    request.n_attributes = filter ? 1 : 0;
    body.request_case = COMMAND__CHANGE_TOPIC__REQUEST_SUBSCRIBE;
    body.subscribe = &request;
    change(&body, 2);
    id = id_count;
    body.request_case = COMMAND__CHANGE_TOPIC__REQUEST_CONFIRM_SUBSCRIPTION;
    body.confirm_subscription = &confirm;
    change(&body, 0);
    return id;
}

static void publish(const char *message)
{
    Sns__PublishRequest request = SNS__PUBLISH_REQUEST__INIT;
    Command__ChangeTopic body = COMMAND__CHANGE_TOPIC__INIT;

    request.topic_arn = (char *)TOPIC;
    request.message = (char *)(uintptr_t)message;
    body.request_case = COMMAND__CHANGE_TOPIC__REQUEST_PUBLISH;
    body.publish = &request;
    change(&body, 1);
}

static uint64_t messages_left(void)
{
    scope(backlog_record_free) State__Backlog *backlog = NULL;

    ck_assert_int_eq(table_get_or_new(w.txn, &backlog_table, key_text(BACKLOG_OF_ALL), &backlog),
                     0);
    return backlog->messages;
}

/* ---- the leader */

static void scan_outbox(void)
{
    ck_assert_int_eq(outbox_refresh(outbox, w.txn, w.now_ms), 0);
}

/* Return the next delivery as "endpoint:message", or "" if none is due. */
static const char *next(struct delivery *out)
{
    static char text[64];
    struct outbox_item item;
    bool found;

    ck_assert_int_eq(outbox_next(outbox, w.txn, now_ms, false, &item, &found), 0);
    *text = '\0';
    if (found) {
        snprintf(text, sizeof text, "%s:%s", item.subscription->endpoint, item.message->message);
        *out = item.delivery;
    }
    outbox_item_fini(&item);
    return text;
}

static void send_and_end(const char *expected, enum sent_result end)
{
    struct delivery delivery;

    ck_assert_str_eq(next(&delivery), expected);
    outbox_ended(outbox, &delivery, end, now_ms);
}

static void report_deliveries(void)
{
    Command__EndDeliveries *ends = outbox_report(outbox);
    Command__ChangeTopic body = COMMAND__CHANGE_TOPIC__INIT;

    if (!ends)
        return;
    body.request_case = COMMAND__CHANGE_TOPIC__REQUEST_END_DELIVERIES;
    body.end_deliveries = ends;
    APPLY(CHANGE_TOPIC, change_topic, &body);
    ck_assert_done();
    message_free(&ends->base);
}

static void open_topic(void)
{
    Sns__CreateTopicRequest request = SNS__CREATE_TOPIC_REQUEST__INIT;
    Command__ChangeTopic body = COMMAND__CHANGE_TOPIC__INIT;

    world_open();
    request.name = (char *)"web";
    body.request_case = COMMAND__CHANGE_TOPIC__REQUEST_CREATE_TOPIC;
    body.create_topic = &request;
    change(&body, 0);
    outbox = outbox_new();
    now_ms = SECOND;
}

static void close_topic(void)
{
    outbox_free(outbox);
    world_close();
}

/* ---- tests */

TEST(each_gets_what_it_wants_and_the_message_goes)
{
    struct delivery none;

    subscribe("a", NULL);
    subscribe("b", "{\"x\":[\"y\"]}");
    publish("one");
    scan_outbox();
    send_and_end("a:one", SENT_DONE);
    ck_assert_str_eq(next(&none), "");
    report_deliveries();
    /* Includes the confirmation requests, already confirmed. */
    ck_assert_uint_eq(messages_left(), 0);
    ck_assert(outbox_is_empty(outbox));
}

TEST(a_dead_receiver_holds_up_no_other)
{
    struct delivery hung, none;

    subscribe("dead", NULL);
    subscribe("live", NULL);
    publish("one");
    publish("two");
    scan_outbox();
    ck_assert_str_eq(next(&hung), "dead:one");
    send_and_end("live:one", SENT_DONE);
    send_and_end("live:two", SENT_DONE);
    ck_assert_str_eq(next(&none), "");
    ck_assert(outbox_ended(outbox, &hung, SENT_FAILED, now_ms));
    send_and_end("dead:two", SENT_FAILED);
    ck_assert_str_eq(next(&none), "");
    now_ms += 20 * SECOND;
    send_and_end("dead:one", SENT_DONE);
    send_and_end("dead:two", SENT_DONE);
    report_deliveries();
    ck_assert_uint_eq(messages_left(), 0);
}

TEST(the_next_leader_repeats_only_what_was_not_done)
{
    struct delivery none;

    subscribe("a", NULL);
    subscribe("b", NULL);
    publish("one");
    scan_outbox();
    send_and_end("a:one", SENT_DONE);
    send_and_end("b:one", SENT_FAILED);
    report_deliveries();
    ck_assert_uint_eq(messages_left(), 1);
    outbox_free(outbox);
    outbox = outbox_new();
    scan_outbox();
    send_and_end("b:one", SENT_DONE);
    ck_assert_str_eq(next(&none), "");
    report_deliveries();
    ck_assert_uint_eq(messages_left(), 0);
}

TEST(after_its_last_repeat_a_message_is_given_up)
{
    struct delivery delivery;

    subscribe("a", NULL);
    publish("one");
    scan_outbox();
    for (unsigned i = 0; i < 4; i++) {
        ck_assert_str_eq(next(&delivery), "a:one");
        ck_assert_uint_eq(delivery.failures, i);
        ck_assert(outbox_ended(outbox, &delivery, SENT_FAILED, now_ms) == (i < 3));
        now_ms += 20 * SECOND;
    }
    report_deliveries();
    ck_assert_uint_eq(messages_left(), 0);
}

#define RETRIES(count)  "{\"minDelayTarget\":1,\"maxDelayTarget\":1,\"numRetries\":" #count "}"
#define OF_TOPIC(more)  "{\"http\":{\"defaultHealthyRetryPolicy\":" RETRIES(1) more "}}"
#define OF_SUBSCRIPTION "{\"healthyRetryPolicy\":" RETRIES(5) "}"

static const struct {
    const char *of_topic, *of_subscription;
    unsigned attempts;
} policies[] = {
    {OF_TOPIC(""), "", 2},
    {OF_TOPIC(""), OF_SUBSCRIPTION, 6},
    {OF_TOPIC(",\"disableSubscriptionOverrides\":true"), OF_SUBSCRIPTION, 2},
};

TEST(delivery_policies_determine_how_often_a_message_is_sent, .rows = ROWS(policies))
{
    Sns__SetTopicAttributesRequest topic = SNS__SET_TOPIC_ATTRIBUTES_REQUEST__INIT;
    Sns__SetSubscriptionAttributesRequest own = SNS__SET_SUBSCRIPTION_ATTRIBUTES_REQUEST__INIT;
    Command__ChangeTopic body = COMMAND__CHANGE_TOPIC__INIT;
    scope(text_free) char *arn =
        mem_format(TOPIC ":00000000-0000-0000-0000-%012u", subscribe("a", NULL));
    struct delivery delivery;
    unsigned attempts = 0;

    topic.topic_arn = (char *)TOPIC;
    own.subscription_arn = arn;
    topic.attribute_name = own.attribute_name = (char *)"DeliveryPolicy";
    topic.attribute_value = (char *)policies[_i].of_topic;
    own.attribute_value = (char *)policies[_i].of_subscription;
    body.request_case = COMMAND__CHANGE_TOPIC__REQUEST_SET_TOPIC_ATTRIBUTES;
    body.set_topic_attributes = &topic;
    change(&body, 0);
    body.request_case = COMMAND__CHANGE_TOPIC__REQUEST_SET_SUBSCRIPTION_ATTRIBUTES;
    body.set_subscription_attributes = &own;
    change(&body, 0);
    publish("one");
    scan_outbox();
    for (; *next(&delivery); attempts++, now_ms += SECOND)
        outbox_ended(outbox, &delivery, SENT_FAILED, now_ms);
    ck_assert_uint_eq(attempts, policies[_i].attempts);
}

TEST(a_throttled_subscriber_is_served_at_its_rate)
{
    Sns__SetTopicAttributesRequest topic = SNS__SET_TOPIC_ATTRIBUTES_REQUEST__INIT;
    Command__ChangeTopic body = COMMAND__CHANGE_TOPIC__INIT;
    struct delivery none;

    topic.topic_arn = (char *)TOPIC;
    topic.attribute_name = (char *)"DeliveryPolicy";
    topic.attribute_value =
        (char *)OF_TOPIC(",\"defaultThrottlePolicy\":{\"maxReceivesPerSecond\":30}");
    body.request_case = COMMAND__CHANGE_TOPIC__REQUEST_SET_TOPIC_ATTRIBUTES;
    body.set_topic_attributes = &topic;
    change(&body, 0);
    subscribe("a", NULL);
    publish("one");
    publish("two");
    scan_outbox();
    send_and_end("a:one", SENT_DONE);
    now_ms += SECOND / 30;
    ck_assert_str_eq(next(&none), "");
    ck_assert_uint_eq(outbox_wake_ms(outbox, now_ms, UINT64_MAX), now_ms + 1);
    now_ms++;
    ck_assert_uint_eq(outbox_wake_ms(outbox, now_ms, UINT64_MAX), UINT64_MAX);
    send_and_end("a:two", SENT_DONE);
}

TEST(a_later_subscriber_does_not_get_older_messages)
{
    struct delivery none;

    subscribe("a", NULL);
    publish("one");
    subscribe("b", NULL);
    publish("two");
    scan_outbox();
    send_and_end("a:one", SENT_DONE);
    send_and_end("b:two", SENT_DONE);
    send_and_end("a:two", SENT_DONE);
    ck_assert_str_eq(next(&none), "");
}

TEST(messages_of_a_deleted_topic_are_removed)
{
    Sns__DeleteTopicRequest request = SNS__DELETE_TOPIC_REQUEST__INIT;
    Command__ChangeTopic body = COMMAND__CHANGE_TOPIC__INIT;
    struct delivery sent;

    subscribe("a", NULL);
    publish("one");
    scan_outbox();
    ck_assert_str_eq(next(&sent), "a:one");
    request.topic_arn = (char *)TOPIC;
    body.request_case = COMMAND__CHANGE_TOPIC__REQUEST_DELETE_TOPIC;
    body.delete_topic = &request;
    change(&body, 0);
    scan_outbox();
    ck_assert(outbox_ended(outbox, &sent, SENT_DONE, now_ms));
    report_deliveries();
    ck_assert_uint_eq(messages_left(), 0);
}

TEST(expired_messages_are_given_up)
{
    struct delivery none;

    subscribe("a", NULL);
    publish("one");
    scan_outbox();
    send_and_end("a:one", SENT_FAILED);
    w.now_ms += LIMIT_TOPIC_MESSAGE_KEPT_MS;
    publish("two");
    scan_outbox();
    ck_assert_uint_eq(outbox_given_up(outbox), 1);
    now_ms += LIMIT_TOPIC_MESSAGE_KEPT_MS;
    send_and_end("a:two", SENT_DONE);
    ck_assert_str_eq(next(&none), "");
    report_deliveries();
    ck_assert_uint_eq(messages_left(), 0);
}

static void raise_alarm(void)
{
    Cloudwatch__PutCompositeAlarmRequest request = CLOUDWATCH__PUT_COMPOSITE_ALARM_REQUEST__INIT;
    Command__ChangeAlarm body = COMMAND__CHANGE_ALARM__INIT;
    char *topic = (char *)TOPIC;

    request.alarm_name = (char *)"down";
    request.alarm_rule = (char *)"TRUE";
    request.alarm_actions = &topic;
    request.n_alarm_actions = 1;
    body.request_case = COMMAND__CHANGE_ALARM__REQUEST_PUT_COMPOSITE_ALARM;
    body.put_composite_alarm = &request;
    APPLY(CHANGE_ALARM, change_alarm, &body);
    ck_assert_done();
}

static unsigned history_count(const char *text)
{
    scope(scan_fini) struct scan scan = scan_all(w.txn, &alarm_event_table);
    const State__AlarmEvent *event;
    unsigned count = 0;

    while (scan_next(&scan, &event))
        count += strstr(event->summary, text) != NULL;
    return count;
}

/* One subscription got the message, one has failed, and one was never tried. */
TEST(an_alarms_history_has_each_expired_delivery_once)
{
    struct delivery delivery;

    subscribe("a", NULL);
    subscribe("b", NULL);
    subscribe("c", NULL);
    raise_alarm();
    scan_outbox();
    ck_assert_str_ne(next(&delivery), "");
    outbox_ended(outbox, &delivery, SENT_DONE, now_ms);
    ck_assert_str_ne(next(&delivery), "");
    outbox_ended(outbox, &delivery, SENT_FAILED, now_ms);
    w.now_ms += LIMIT_TOPIC_MESSAGE_KEPT_MS;
    scan_outbox();
    scan_outbox();
    report_deliveries();
    ck_assert_uint_eq(messages_left(), 0);
    ck_assert_uint_eq(history_count("the message has expired"), 2);
}

TEST(a_topic_may_have_its_share_of_waiting_messages)
{
    scope(text_free) char *large = mem_zeroed(1, LIMIT_TOPIC_MESSAGE_BYTES);
    Sns__PublishRequest request = SNS__PUBLISH_REQUEST__INIT;
    Command__ChangeTopic body = COMMAND__CHANGE_TOPIC__INIT;
    char *id = (char *)"00000000-0000-0000-0000-000000000000";
    unsigned accepted = 0;

    subscribe("a", NULL);
    memset(large, 'x', LIMIT_TOPIC_MESSAGE_BYTES - 1);
    request.topic_arn = (char *)TOPIC;
    request.message = large;
    body.request_case = COMMAND__CHANGE_TOPIC__REQUEST_PUBLISH;
    body.publish = &request;
    body.ids = &id;
    body.n_ids = 1;
    do
        APPLY(CHANGE_TOPIC, change_topic, &body);
    while (!w.result->problem && ++accepted < LIMIT_TOPIC_MESSAGES);
    ck_assert_refused(COMMAND__ERROR_CODE__ERROR_LIMIT_EXCEEDED,
                      "Too many messages are waiting for delivery: try again later.");
    ck_assert_uint_eq(accepted,
                      LIMIT_TOPIC_MESSAGES_BYTES / TOPIC_SHARE / LIMIT_TOPIC_MESSAGE_BYTES - 1);
}

/* ---- the controller */

static struct notification_counts counts;
static unsigned report_count;

static void lose_first_report(struct core *core, struct call *call)
{
    Command__ChangeTopic body = COMMAND__CHANGE_TOPIC__INIT;

    (void)core;
    body.request_case = COMMAND__CHANGE_TOPIC__REQUEST_END_DELIVERIES;
    body.end_deliveries = (Command__EndDeliveries *)call->request;
    call->outcome = report_count++ == 0 ? CALL_NO_LEADER : CALL_DONE;
    if (call->outcome == CALL_DONE)
        change(&body, 0);
    call->done(call);
}

/* The subscription is already confirmed, so nothing is sent. */
TEST(a_lost_report_leaves_no_message_behind)
{
    struct controller *controller;

    subscribe("a", NULL);
    ck_assert_uint_eq(messages_left(), 1); /* The confirmation request. */
    ck_assert_int_eq(txn_commit(w.txn), 0);
    ck_assert_int_eq(env_write(w.env, &w.txn), 0);
    ck_assert_ptr_null(
        notifications_new(&(struct notifications_config){&counts, .url = ""}, &controller));
    leading_start(controller, w.env, lose_first_report);
    for (int i = 0; i < 4; i++, now_ms += SECOND)
        controller_step(controller, now_ms, w.now_ms);
    leading_stop(controller);
    ck_assert_uint_eq(report_count, 2);
    ck_assert_uint_eq(messages_left(), 0);
}

static const struct {
    const char *content;
    mode_t mode;
    const char *error;
} logins[] = {
    {"user:password\n", 0600, NULL},       {"user:password\n", 0640, "accessible to others"},
    {"password\n", 0600, "USER:PASSWORD"}, {"\xff\xfeu", 0600, "the file is UTF-16"},
    {"", 0600, "the file is empty"},
};

/* The controller never runs, so it contacts no relay. */
TEST(the_login_of_the_mail_relay_must_be_complete_and_private, .rows = ROWS(logins))
{
    int fd = memfd_create("login", 0);
    scope(text_free) char *path = mem_format("/proc/self/fd/%d", fd), *error = NULL;
    const struct notifications_config config = {&counts, .url = "", .smtp = "smtp://relay.invalid",
                                                .smtp_login = path};
    struct controller *controller;

    ck_assert_int_ge(dprintf(fd, "%s", logins[_i].content), 0);
    ck_assert_int_eq(fchmod(fd, logins[_i].mode), 0);
    error = notifications_new(&config, &controller);
    close(fd);
    ck_assert_msg(logins[_i].error ? error && strstr(error, logins[_i].error) : !error, "%s",
                  error ?: "accepted");
    if (!error)
        leading_stop(leading_start(controller, w.env, NULL));
}

SUITE(.set_up = open_topic, .tear_down = close_topic);
