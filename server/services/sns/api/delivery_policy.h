/*
 * Delivery policies, as in SNS's documentation: how often and when a failed delivery is retried.
 * Topics and subscriptions have one for http and https. Email has a fixed policy of its own.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "server/base/bytes.h"

enum backoff { BACKOFF_LINEAR, BACKOFF_ARITHMETIC, BACKOFF_GEOMETRIC, BACKOFF_EXPONENTIAL };

enum { CONTENT_TYPE_CHARS = 127 };

struct delivery_policy {
    unsigned min_delay_s, max_delay_s; /* The delays at the start and the end of the backoff. */
    unsigned retries; /* The total, including the three kinds below, which have no backoff. */
    unsigned no_delay_retries, min_delay_retries, max_delay_retries;
    enum backoff backoff;
    unsigned per_second;                       /* Deliveries per subscription; 0 for unlimited. */
    char content_type[CONTENT_TYPE_CHARS + 1]; /* For the HTTP requests; "" means text/plain. */
    bool disables_overrides; /* In a topic's policy: subscriptions cannot override it. */
};

extern const struct delivery_policy delivery_policy_http, delivery_policy_email;

/* Parse a policy and apply its settings to *out. `for_topic` selects the format of a topic's
 * policy. Return NULL, or an error message that the caller frees, in which case *out is
 * undefined. */
char *delivery_policy_parse(const char *text, bool for_topic, struct delivery_policy *out);

/* Append the policy in the format of EffectiveDeliveryPolicy. */
void delivery_policy_print(const struct delivery_policy *policy, bool for_topic,
                           struct buffer *out);

/* Get the delay after this many failures, counted from 1. Return false if there are no more
 * retries. */
bool delivery_policy_delay(const struct delivery_policy *policy, unsigned failures,
                           uint64_t *out_ms);
