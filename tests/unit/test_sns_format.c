/* Tests the notifications that are sent to subscribers. */
#include <jansson.h>
#include <string.h>

#include "server/base/base64.h"
#include "server/base/mem.h"
#include "server/services/sns/manager/notification_format.h"
#include "tests/unit/cases.h"

#define TOPIC "arn:aws:sns:us-east-1:000000000000:web"
#define ID    "00000000-0000-0000-0000-000000000001"

static State__Settings settings = STATE__SETTINGS__INIT;
static State__Topic topic = STATE__TOPIC__INIT;
static State__Subscription to = STATE__SUBSCRIPTION__INIT;
static State__TopicMessage message = STATE__TOPIC_MESSAGE__INIT;
static struct authority *authority;
static struct notification letter;

static void set_up(void)
{
    scope(buffer_fini) struct buffer certificate = {0}, key = {0};

    authority_create("0123456789abcdef0123456789abcdef", 1700000000, &certificate, &key);
    ck_assert_int_eq(authority_open((struct bytes){certificate.base, certificate.len},
                                    (struct bytes){key.base, key.len}, &authority),
                     0);
    settings.region = (char *)"us-east-1";
    settings.account = (char *)"000000000000";
    topic.name = to.topic = message.topic = (char *)"web";
    to.id = (char *)ID;
    to.protocol = (char *)"http";
    to.endpoint = (char *)"http://a.example/";
    to.token = (char *)"t0ken";
    to.confirmed_ms = 1;
    message.id = (char *)"00000000-0000-0000-0000-000000000002";
    message.created_ms = 1700000000123;
    message.message = (char *)"Hello \"you\"";
    message.subject = (char *)"Greeting";
}

static void tear_down(void)
{
    notification_fini(&letter);
    authority_free(authority);
}

static const char *render_body(void)
{
    const struct notification_origin office = {&settings, authority, "https://cais.example:4510",
                                               "SimpleNotificationService-x.pem",
                                               "cais@example.com"};

    notification_fini(&letter);
    notification_format(&office, &topic, &to, &message, &delivery_policy_http, &letter);
    return buffer_text(&letter.body);
}

static bool has_header(const char *header)
{
    for (size_t i = 0; i < letter.header_count; i++)
        if (strcmp(letter.headers[i], header) == 0)
            return true;
    return false;
}

#define ck_member(json, name, value)                                                               \
    ck_assert_str_eq(json_string_value(json_object_get(json, name)), value)

TEST(a_notification_has_all_that_was_published)
{
    Sns__MessageAttributeValue value = SNS__MESSAGE_ATTRIBUTE_VALUE__INIT;
    Sns__MessageAttribute one = SNS__MESSAGE_ATTRIBUTE__INIT, *all[] = {&one};
    json_t *json;

    one.name = (char *)"raw";
    one.value = &value;
    value.data_type = (char *)"Binary";
    value.has_binary_value = true;
    value.binary_value = (ProtobufCBinaryData){3, (uint8_t *)(uintptr_t) "abc"};
    message.attributes = all;
    message.n_attributes = 1;
    json = json_loads(render_body(), JSON_REJECT_DUPLICATES, NULL);
    ck_member(json, "Type", "Notification");
    ck_member(json, "MessageId", message.id);
    ck_member(json, "TopicArn", TOPIC);
    ck_member(json, "Subject", "Greeting");
    ck_member(json, "Message", "Hello \"you\"");
    ck_member(json, "Timestamp", "2023-11-14T22:13:20.123Z");
    ck_member(json, "SigningCertURL", "https://cais.example:4510/SimpleNotificationService-x.pem");
    ck_member(json, "UnsubscribeURL",
              "https://cais.example:4510/?Action=Unsubscribe&Version=2010-03-31"
              "&SubscriptionArn=" TOPIC ":" ID);
    json_t *attribute = json_object_get(json_object_get(json, "MessageAttributes"), "raw");
    ck_member(attribute, "Type", "Binary");
    ck_member(attribute, "Value", "YWJj");
    json_decref(json);
    ck_assert(has_header("x-amz-sns-message-type: Notification"));
    ck_assert(has_header("x-amz-sns-subscription-arn: " TOPIC ":" ID));
    ck_assert(has_header("Content-Type: text/plain; charset=UTF-8"));
}

TEST(a_confirmation_request_contains_the_subscribe_link)
{
    json_t *json;

    message.subscription_seq = 7;
    message.message = message.subject = (char *)"";
    json = json_loads(render_body(), JSON_REJECT_DUPLICATES, NULL);
    ck_member(json, "Type", "SubscriptionConfirmation");
    ck_member(json, "Token", "t0ken");
    ck_member(json, "SubscribeURL",
              "https://cais.example:4510/?Action=ConfirmSubscription&Version=2010-03-31"
              "&TopicArn=" TOPIC "&Token=t0ken");
    ck_assert_ptr_null(json_object_get(json, "UnsubscribeURL"));
    json_decref(json);
}

TEST(raw_messages_and_chats_have_the_text_alone)
{
    Ecs__MapEntry raw = ECS__MAP_ENTRY__INIT, *entries[] = {&raw};

    raw.key = (char *)"RawMessageDelivery";
    raw.value = (char *)"true";
    to.attributes = entries;
    to.n_attributes = 1;
    ck_assert_str_eq(render_body(), "Hello \"you\"");
    ck_assert(has_header("x-amz-sns-rawdelivery: true"));
    to.endpoint = (char *)"http://a.example/hook#text";
    ck_assert_str_eq(render_body(), "{\"text\":\"Greeting\\nHello \\\"you\\\"\"}");
    ck_assert(has_header("Content-Type: application/json"));
}

TEST(each_protocol_has_its_text)
{
    message.structured = true;
    message.message = (char *)"{\"default\":\"d\",\"http\":\"h\"}";
    to.endpoint = (char *)"http://a.example/hook#content";
    message.subject = (char *)"";
    ck_assert_str_eq(render_body(), "{\"content\":\"h\"}");
    to.protocol = (char *)"https";
    ck_assert_str_eq(render_body(), "{\"content\":\"d\"}");
}

TEST(a_mail_has_no_line_that_a_server_could_change)
{
    const char *mail, *body;
    scope(buffer_fini) struct buffer plain = {0};
    scope(text_free) char *packed = NULL;
    char *end;

    to.protocol = (char *)"email";
    to.endpoint = (char *)"ann@example.com";
    message.message = (char *)"From here\n.\n\xe2\x82\xac";
    mail = render_body();
    ck_assert_uint_eq(letter.header_count, 0);
    ck_assert_ptr_nonnull(strstr(mail, "\r\nTo: ann@example.com\r\nSubject: Greeting\r\n"));
    for (const char *line = mail; *line; line = strstr(line, "\r\n") + 2)
        ck_assert_uint_le(strcspn(line, "\r"), 120);
    body = strstr(mail, "\r\n\r\n") + 4;
    packed = end = mem_zeroed(1, strlen(body) + 1);
    for (; *body; body++)
        if (*body != '\r' && *body != '\n')
            *end++ = *body;
    ck_assert(base64_read(packed, &plain));
    ck_assert_int_eq(strncmp(buffer_text(&plain), message.message, strlen(message.message)), 0);
}

SUITE(.set_up = set_up, .tear_down = tear_down);
