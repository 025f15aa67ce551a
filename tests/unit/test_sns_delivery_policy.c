/* Tests for how often and when a delivery is retried. */
#include <string.h>

#include "server/base/mem.h"
#include "server/services/sns/api/delivery_policy.h"
#include "tests/unit/cases.h"

#define RETRY(members) "{\"healthyRetryPolicy\":{" members "}}"

/* Return the delay in seconds before each retry, as a string. */
static char *delays(const struct delivery_policy *policy)
{
    struct buffer out = {0};
    uint64_t ms;

    for (unsigned i = 1; delivery_policy_delay(policy, i, &ms); i++)
        buffer_append_format(&out, "%s%llu", i > 1 ? " " : "", (unsigned long long)ms / 1000);
    buffer_append_text(&out, "");
    return (char *)(uintptr_t)buffer_text(&out);
}

static const struct {
    const char *policy, *delays;
} accepted[] = {
    {"{}", "20 20 20"},
    {RETRY("\"numRetries\":0"), ""},
    {RETRY("\"numRetries\":5,\"minDelayTarget\":1,\"maxDelayTarget\":5"), "1 2 3 4 5"},
    {RETRY("\"numRetries\":5,\"minDelayTarget\":1,\"maxDelayTarget\":16,"
           "\"backoffFunction\":\"exponential\""),
     "1 2 4 8 16"},
    {RETRY("\"numRetries\":7,\"minDelayTarget\":1,\"maxDelayTarget\":9,\"numNoDelayRetries\":2,"
           "\"numMinDelayRetries\":1,\"numMaxDelayRetries\":1"),
     "0 0 1 1 5 9 9"},
};

TEST(a_policy_determines_the_retry_delays, .rows = ROWS(accepted))
{
    struct delivery_policy policy = delivery_policy_http;
    scope(text_free) char *error = delivery_policy_parse(accepted[_i].policy, false, &policy);
    scope(text_free) char *found = delays(&policy);

    ck_assert_msg(!error, "%s: %s", accepted[_i].policy, error);
    ck_assert_str_eq(found, accepted[_i].delays);
}

TEST(mail_is_tried_for_six_hours)
{
    uint64_t ms, total_ms = 0;
    unsigned tries = 0;

    for (; delivery_policy_delay(&delivery_policy_email, tries + 1, &ms); tries++)
        total_ms += ms;
    ck_assert_uint_eq(tries, 50);
    ck_assert_uint_ge(total_ms, UINT64_C(6) * 3600 * 1000);
    ck_assert_uint_lt(total_ms, UINT64_C(8) * 3600 * 1000);
}

TEST(a_topic_s_policy_has_its_own_form_and_round_trips)
{
    static const char text[] =
        "{\"http\":{\"defaultHealthyRetryPolicy\":{\"numRetries\":1},"
        "\"disableSubscriptionOverrides\":true,\"defaultThrottlePolicy\":{"
        "\"maxReceivesPerSecond\":3},\"defaultRequestPolicy\":{\"headerContentType\":"
        "\"application/json\"}}}";
    struct delivery_policy policy = delivery_policy_http, again = delivery_policy_http;
    scope(buffer_fini) struct buffer printed = {0}, twice = {0};

    ck_assert_ptr_null(delivery_policy_parse(text, true, &policy));
    ck_assert_uint_eq(policy.retries, 1);
    ck_assert_uint_eq(policy.per_second, 3);
    ck_assert(policy.disables_overrides);
    delivery_policy_print(&policy, true, &printed);
    ck_assert_ptr_null(delivery_policy_parse(buffer_text(&printed), true, &again));
    delivery_policy_print(&again, true, &twice);
    ck_assert_str_eq(buffer_text(&printed), buffer_text(&twice));
    ck_assert_uint_eq(again.per_second, 3);
    ck_assert(again.disables_overrides);
}

static const struct {
    const char *policy, *piece;
} refused[] = {
    {"[]", "must be a JSON object"},
    {RETRY("\"numRetries\":101"), "numRetries"},
    {RETRY("\"minDelayTarget\":30"), "maxDelayTarget must be greater"},
    {RETRY("\"numNoDelayRetries\":4"), "numRetries must be greater"},
    {RETRY("\"numRetries\":100,\"maxDelayTarget\":3600"), "greater than 3600 seconds"},
    {RETRY("\"backoffFunction\":\"random\""), "backoffFunction"},
    {"{\"sicklyRetryPolicy\":{\"numRetries\":1}}", "does not support sicklyRetryPolicy"},
    {"{\"requestPolicy\":{\"headerContentType\":\"a/b\\r\\nX: y\"}}", "headerContentType"},
};

TEST(a_policy_that_makes_no_sense_is_refused, .rows = ROWS(refused))
{
    struct delivery_policy policy = delivery_policy_http;
    scope(text_free) char *error = delivery_policy_parse(refused[_i].policy, false, &policy);

    ck_assert_msg(error && strstr(error, refused[_i].piece), "%s: %s", refused[_i].policy,
                  error ? error : "taken");
}
