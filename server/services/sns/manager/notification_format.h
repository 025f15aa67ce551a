/*
 * Formats what is sent to a subscription's endpoint: a message as SNS's JSON, as raw text, as a
 * line for a chat program, or as an email; or a subscription confirmation request.
 */
#pragma once

#include "proto/sns_state.pb-c.h"
#include "proto/state.pb-c.h"
#include "server/base/bytes.h"
#include "server/net/tls/authority.h"
#include "server/services/sns/api/delivery_policy.h"

struct notification_origin {
    const State__Settings *settings;
    const struct authority *authority; /* Signs notifications; NULL for no signature. */
    const char *url;    /* The API's public URL, such as "https://cais.example:4510". */
    const char *signer; /* The name of the authority's certificate under that URL. */
    const char *from;   /* The sender address for emails. */
};

enum { NOTIFICATION_HEADERS = 8 };

struct notification {
    struct buffer body;
    /* "Name: value". Empty for an email, whose headers are in its body. */
    char *headers[NOTIFICATION_HEADERS];
    size_t header_count;
};

/* Format a notification for subscription `to`, whose delivery policy is `policy`. Release `out`
 * with notification_fini(). */
void notification_format(const struct notification_origin *origin, const State__Topic *topic,
                         const State__Subscription *to, const State__TopicMessage *message,
                         const struct delivery_policy *policy, struct notification *out);
void notification_fini(struct notification *notification);
