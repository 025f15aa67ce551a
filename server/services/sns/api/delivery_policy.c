#include "server/services/sns/api/delivery_policy.h"

#include <jansson.h>
#include <math.h>
#include <stdio.h>
#include <string.h>

#include "proto/codec/json.h"
#include "server/base/mem.h"

enum { RETRIES_MAX = 100, DELAY_MAX_S = 3600, SECOND_MS = 1000 };

const struct delivery_policy delivery_policy_http = {
    .min_delay_s = 20, .max_delay_s = 20, .retries = 3};
const struct delivery_policy delivery_policy_email = {.min_delay_s = 10,
                                                      .max_delay_s = 600,
                                                      .retries = 50,
                                                      .min_delay_retries = 2,
                                                      .max_delay_retries = 38,
                                                      .backoff = BACKOFF_EXPONENTIAL};

static const char *const backoffs[] = {[BACKOFF_LINEAR] = "linear",
                                       [BACKOFF_ARITHMETIC] = "arithmetic",
                                       [BACKOFF_GEOMETRIC] = "geometric",
                                       [BACKOFF_EXPONENTIAL] = "exponential"};

/* ---- parsing */

static void tree_free(json_t *tree)
{
    json_decref(tree);
}

SCOPED(json_t *, tree_free);

static bool read_number(const json_t *value, unsigned min, unsigned max, unsigned *out)
{
    json_int_t number = json_integer_value(value);

    if (!json_is_integer(value) || number < min || number > max)
        return false;
    *out = (unsigned)number;
    return true;
}

static bool read_backoff(const json_t *value, enum backoff *out)
{
    const char *name = json_string_value(value);

    for (size_t i = 0; name && i < sizeof backoffs / sizeof *backoffs; i++)
        if (strcmp(backoffs[i], name) == 0) {
            *out = (enum backoff)i;
            return true;
        }
    return false;
}

/* Parse one member of a retry policy. */
static bool read_retry(struct delivery_policy *out, const char *name, const json_t *value)
{
    if (strcmp(name, "minDelayTarget") == 0)
        return read_number(value, 1, DELAY_MAX_S, &out->min_delay_s);
    if (strcmp(name, "maxDelayTarget") == 0)
        return read_number(value, 1, DELAY_MAX_S, &out->max_delay_s);
    if (strcmp(name, "numRetries") == 0)
        return read_number(value, 0, RETRIES_MAX, &out->retries);
    if (strcmp(name, "numNoDelayRetries") == 0)
        return read_number(value, 0, RETRIES_MAX, &out->no_delay_retries);
    if (strcmp(name, "numMinDelayRetries") == 0)
        return read_number(value, 0, RETRIES_MAX, &out->min_delay_retries);
    if (strcmp(name, "numMaxDelayRetries") == 0)
        return read_number(value, 0, RETRIES_MAX, &out->max_delay_retries);
    return strcmp(name, "backoffFunction") == 0 && read_backoff(value, &out->backoff);
}

static bool read_throttle(struct delivery_policy *out, const char *name, const json_t *value)
{
    return strcmp(name, "maxReceivesPerSecond") == 0 &&
           read_number(value, 1, UINT16_MAX, &out->per_second);
}

/* The value becomes an HTTP header. */
static bool read_request(struct delivery_policy *out, const char *name, const json_t *value)
{
    const char *type = json_string_value(value);

    if (strcmp(name, "headerContentType") != 0 || !type || strlen(type) > CONTENT_TYPE_CHARS)
        return false;
    for (const char *at = type; *at; at++)
        if (*at < ' ' || *at > '~')
            return false;
    snprintf(out->content_type, sizeof out->content_type, "%s", type);
    return strchr(type, '/') != NULL;
}

static const struct part {
    const char *name, *topic_name;
    bool (*read)(struct delivery_policy *out, const char *name, const json_t *value);
} parts[] = {
    {"healthyRetryPolicy", "defaultHealthyRetryPolicy", read_retry},
    {"throttlePolicy", "defaultThrottlePolicy", read_throttle},
    {"requestPolicy", "defaultRequestPolicy", read_request},
};

static char *read_part(const struct part *part, const json_t *members, struct delivery_policy *out)
{
    const char *name;
    json_t *value;

    if (!json_is_object(members))
        return mem_format("%s must be an object", part->name);
    json_object_foreach(
        (json_t *)(uintptr_t)members, name,
        value) if (!part->read(out, name, value)) return mem_format("%s: %.40s is unknown or has "
                                                                    "an invalid value",
                                                                    part->name, name);
    return NULL;
}

static char *read_member(struct delivery_policy *out, bool for_topic, const char *name,
                         const json_t *value)
{
    for (size_t i = 0; i < sizeof parts / sizeof *parts; i++)
        if (strcmp(for_topic ? parts[i].topic_name : parts[i].name, name) == 0)
            return json_is_null(value) ? NULL : read_part(&parts[i], value, out);
    if (for_topic && strcmp(name, "disableSubscriptionOverrides") == 0 && json_is_boolean(value)) {
        out->disables_overrides = json_is_true(value);
        return NULL;
    }
    if (json_is_null(value) || json_is_false(value)) /* sicklyRetryPolicy, guaranteed. */
        return NULL;
    return mem_format("Cais does not support %.40s", name);
}

static char *check(const struct delivery_policy *policy)
{
    uint64_t total_ms = 0, ms;

    if (policy->min_delay_s > policy->max_delay_s)
        return mem_string("maxDelayTarget must be greater than or equal to minDelayTarget");
    if (policy->no_delay_retries + policy->min_delay_retries + policy->max_delay_retries >
        policy->retries)
        return mem_string("numRetries must be greater than or equal to total of "
                          "numMinDelayRetries, numNoDelayRetries and numMaxDelayRetries");
    for (unsigned i = 1; delivery_policy_delay(policy, i, &ms); i++)
        total_ms += ms;
    return total_ms > (uint64_t)DELAY_MAX_S * SECOND_MS
               ? mem_format("the total policy retry time is greater than %d seconds", DELAY_MAX_S)
               : NULL;
}

char *delivery_policy_parse(const char *text, bool for_topic, struct delivery_policy *out)
{
    scope(tree_free) json_t *tree = json_loads(text, JSON_REJECT_DUPLICATES, NULL);
    const json_t *members = for_topic ? json_object_get(tree, "http") : tree;
    const char *name;
    json_t *value;
    char *error = NULL;

    if (!json_is_object(members) || (for_topic && json_object_size(tree) != 1))
        return mem_string(for_topic ? "it must be a JSON object with \"http\""
                                    : "it must be a JSON object");
    json_object_foreach((json_t *)(uintptr_t)members, name, value)
    {
        error = read_member(out, for_topic, name, value);
        if (error)
            return error;
    }
    return check(out);
}

/* ---- printing */

void delivery_policy_print(const struct delivery_policy *policy, bool for_topic, struct buffer *out)
{
    buffer_append_format(
        out,
        "%s\"%s\":{\"minDelayTarget\":%u,\"maxDelayTarget\":%u,\"numRetries\":%u,"
        "\"numMaxDelayRetries\":%u,\"numNoDelayRetries\":%u,\"numMinDelayRetries\":%u,"
        "\"backoffFunction\":\"%s\"}",
        for_topic ? "{\"http\":{" : "{", for_topic ? parts[0].topic_name : parts[0].name,
        policy->min_delay_s, policy->max_delay_s, policy->retries, policy->max_delay_retries,
        policy->no_delay_retries, policy->min_delay_retries, backoffs[policy->backoff]);
    if (for_topic)
        buffer_append_format(out, ",\"disableSubscriptionOverrides\":%s",
                             policy->disables_overrides ? "true" : "false");
    if (policy->per_second)
        buffer_append_format(out, ",\"%s\":{\"maxReceivesPerSecond\":%u}",
                             for_topic ? parts[1].topic_name : parts[1].name, policy->per_second);
    buffer_append_format(
        out, ",\"%s\":{\"headerContentType\":", for_topic ? parts[2].topic_name : parts[2].name);
    json_print_text(*policy->content_type ? policy->content_type : "text/plain; charset=UTF-8",
                    out);
    buffer_append_text(out, for_topic ? "}}}" : "}}");
}

/* ---- the delays */

/* Return how far the delay has grown, from 0 to 1, after this fraction of the backoff retries. */
static double growth(const struct delivery_policy *policy, double fraction)
{
    double ratio = (double)policy->max_delay_s / policy->min_delay_s;

    switch (policy->backoff) {
    case BACKOFF_ARITHMETIC:
        return fraction * fraction;
    case BACKOFF_GEOMETRIC:
        return fraction * fraction * fraction;
    case BACKOFF_EXPONENTIAL:
        return ratio > 1 ? (pow(ratio, fraction) - 1) / (ratio - 1) : 0;
    default:
        return fraction;
    }
}

bool delivery_policy_delay(const struct delivery_policy *policy, unsigned failures,
                           uint64_t *out_ms)
{
    unsigned growing = policy->retries - policy->no_delay_retries - policy->min_delay_retries -
                       policy->max_delay_retries;
    unsigned at = failures - 1;
    double span_ms = (double)(policy->max_delay_s - policy->min_delay_s) * SECOND_MS;

    if (failures == 0 || failures > policy->retries)
        return false;
    *out_ms = (uint64_t)policy->min_delay_s * SECOND_MS;
    if (at < policy->no_delay_retries)
        *out_ms = 0;
    else if (at >= policy->retries - policy->max_delay_retries)
        *out_ms = (uint64_t)policy->max_delay_s * SECOND_MS;
    else if (at >= policy->no_delay_retries + policy->min_delay_retries && growing > 1)
        *out_ms += (uint64_t)(span_ms * growth(policy, (double)(at - policy->no_delay_retries -
                                                                policy->min_delay_retries) /
                                                           (growing - 1)));
    return true;
}
