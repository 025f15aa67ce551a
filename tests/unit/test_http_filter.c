/*
 * Tests for HTTP faults: from their statements to what becomes of a connection's bytes.
 */
#include <check.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/lab/faults/fault.h"
#include "server/lab/network/conditions/http_filter.h"
#include "tests/unit/cases.h"

#define GET(path) "GET " path " HTTP/1.1\r\nHost: web\r\n\r\n"
#define SIGNED(service, headers)                                                                   \
    "POST / HTTP/1.1\r\nAuthorization: AWS4-HMAC-SHA256 Credential=K/20270101/us-east-1/" service  \
    "/aws4_request\r\n" headers "\r\n"
#define FORM   "Content-Type: application/x-www-form-urlencoded\r\nContent-Length: 99\r\n"
#define TARGET "X-Amz-Target: AmazonSQS.SendMessageBatch\r\n"

static const struct traffic_peer web = {.kind = TRAFFIC_PEER_TASK, .service = "web", .port = 80};

static struct layout *layout;
static struct conditions *conditions;
static struct http_filter filter;
static struct buffer passed; /* The bytes that the filter has returned. */
static unsigned hit_count;

static void set_up(void)
{
    struct layout_options options;

    layout_options_default(&options);
    layout = layout_new(&options);
    conditions = conditions_new(layout, &(struct latencies){0});
}

static void tear_down(void)
{
    buffer_fini(&passed);
    http_filter_fini(&filter);
    conditions_free(conditions);
    layout_free(layout);
}

static void add_fault(const char *statement)
{
    scope(text_free) char *text = mem_string(statement);
    scope(fault_free) struct fault *fault = NULL;
    struct words words = {0};

    words_split(&words, text);
    fault = fault_read(&words, layout);
    ck_assert_msg(fault, "%s", words.problem);
    fault->targets[0].nodes = mem_new_array(bool, layout->node_count);
    fault->targets[0].nodes[web.node] = true;
    conditions_add(conditions, 1, fault->own);
    words_fini(&words);
}

static void count_hit(void *owner, unsigned key)
{
    (void)owner;
    hit_count += key;
}

static enum relay_action feed(int direction, const char *text)
{
    struct rng rng;
    const struct http_filter_call call = {conditions, &web, &web, &rng, count_hit, NULL};
    struct bytes bytes = text_bytes(text);
    enum relay_action action;

    rng_seed(&rng, 1);
    action = http_filter_inspect(&filter, &call, direction, &bytes);
    buffer_append(&passed, bytes.base, bytes.len);
    return action;
}

static const struct {
    const char *fault, *request;
    const char *status, *text; /* Of the response; NULL if the request passes. */
} requests[] = {
    {"http-error web", GET("/"), "503 Service Unavailable", "Connection: close"},
    {"http-error web path /a 418 port 80", GET("/a/1"), "418 ", "\r\n\r\n418 Error\n"},
    {"http-error web path /a", GET("/b"), NULL, NULL},
    {"http-error web port 81", GET("/"), NULL, NULL},
    {"http-error db", GET("/"), NULL, NULL},
    {"http-error web 0.001%", GET("/"), NULL, NULL},
    {"http-error web", "GET key\r\n", NULL, NULL},
    {"http-error web", "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n", NULL, NULL},
    {"http-error web", "GET / HTTP/1.0\n\n", NULL, NULL},
    {"aws-error web", GET("/v2/credentials"), NULL, NULL},
    {"aws-error web sns", SIGNED("sqs", TARGET), NULL, NULL},
    {"aws-error web sqs:SendMessage", SIGNED("sqs", TARGET), NULL, NULL},
    {"aws-error web 500 sqs:SendMessageBatch", SIGNED("sqs", TARGET), "500 ", "InternalFailure"},
    {"aws-throttle web sns:Publish", SIGNED("sns", FORM) "Action=Publish&A=1", "400 ",
     "<Code>Throttling</Code>"},
    {"aws-throttle web ec2", SIGNED("ec2", FORM) "Action=A", "503 ", "RequestLimitExceeded"},
    {"aws-throttle web s3", GET("/b/k?X-Amz-Credential=K%2F1%2Fr%2Fs3%2Faws4_request"), "503 ",
     "SlowDown"},
    {"aws-throttle web efs", SIGNED("elasticfilesystem", ""), "429 ", "x-amzn-ErrorType: Thr"},
    {"aws-throttle web cloudwatch", SIGNED("monitoring", "smithy-protocol: rpc-v2-cbor\r\n"),
     "400 ", "\r\n\r\n\xa2\x78\x06__type\x78\x13ThrottlingException\x78\x07message"},
};

TEST(a_selected_request_gets_an_error_and_others_pass_unchanged, .rows = ROWS(requests))
{
    enum relay_action action;

    add_fault(requests[_i].fault);
    action = feed(RELAY_OUT, requests[_i].request);
    ck_assert_int_eq(action, requests[_i].status ? RELAY_RESPOND : RELAY_FORWARD);
    ck_assert_uint_eq(hit_count, action == RELAY_RESPOND);
    if (action == RELAY_FORWARD) {
        ck_assert_str_eq(buffer_text(&passed), requests[_i].request);
        return;
    }
    ck_assert(text_starts_with(buffer_text(&passed) + strlen("HTTP/1.1 "), requests[_i].status));
    ck_assert_msg(strstr(buffer_text(&passed), requests[_i].text), "%s", buffer_text(&passed));
}

TEST(a_request_in_pieces_waits_until_its_operation_is_known)
{
    add_fault("aws-throttle web sns:Publish");
    feed(RELAY_OUT, SIGNED("sns", FORM));
    ck_assert_uint_eq(passed.len, 0);
    feed(RELAY_OUT, "Action=ListTopics");
    ck_assert_str_eq(buffer_text(&passed), SIGNED("sns", FORM) "Action=ListTopics");
    feed(RELAY_BACK, "HTTP/1.1 200 OK\r\n\r\n");
    feed(RELAY_OUT, SIGNED("sns", FORM));
    ck_assert_int_eq(feed(RELAY_OUT, "Action=Publish"), RELAY_RESPOND);
}

TEST(a_body_is_not_a_request)
{
    add_fault("http-error web path /a");
    feed(RELAY_OUT, GET("/b"));
    ck_assert_int_eq(feed(RELAY_OUT, GET("/a")), RELAY_FORWARD);
}

TEST(only_the_final_response_is_lost)
{
    add_fault("lost-response web");
    ck_assert_int_eq(feed(RELAY_OUT, GET("/")), RELAY_FORWARD);
    ck_assert_int_eq(feed(RELAY_BACK, "HTTP/1.1 100 Continue\r\n\r\n"), RELAY_FORWARD);
    ck_assert_int_eq(feed(RELAY_OUT, "body"), RELAY_FORWARD);
    ck_assert_int_eq(feed(RELAY_BACK, "HTTP/1.1 204 No Content\r\n\r\n"), RELAY_RESET);
}

SUITE(.set_up = set_up, .tear_down = tear_down);
