/*
 * Names and ARNs of topics and subscriptions: arn:aws:sns:REGION:ACCOUNT:TOPIC, followed by :UUID
 * for a subscription.
 */
#pragma once

#include <stdbool.h>

#include "proto/sns_state.pb-c.h"
#include "proto/state.pb-c.h"

enum { TOPIC_NAME_CHARS = 256, SUBSCRIPTION_ID_CHARS = 36 };

/* A name has letters, digits, - and _. */
bool topic_name_is_valid(const char *name);

/* The caller frees each result. */
char *topic_arn(const State__Settings *settings, const char *name);
char *subscription_arn(const State__Settings *settings, const State__Subscription *record);

/* A parsed ARN. The region and account are ignored. */
struct topic_reference {
    char topic[TOPIC_NAME_CHARS + 1];
    char subscription[SUBSCRIPTION_ID_CHARS + 1]; /* "" if the ARN names the topic itself. */
};

/* Return false if `arn` is NULL or is not such an ARN. */
bool topic_reference_parse(const char *arn, struct topic_reference *out);
