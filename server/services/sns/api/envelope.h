/*
 * The JSON envelope in which SNS wraps a message for its subscribers.
 */
#pragma once

#include "proto/sns_state.pb-c.h"
#include "proto/state.pb-c.h"
#include "server/base/bytes.h"

/* The envelope's members other than the message's own id, time and attributes. NULL fields are
 * omitted. All are borrowed. */
struct envelope {
    const char *type; /* "Notification", "SubscriptionConfirmation" */
    const char *token;
    const char *topic_arn;
    const char *subject;
    const char *text;
    const char *subscribe_url;
    const char *signature, *signer_url;
    const char *unsubscribe_url;
};

/* `out` must be empty. */
void envelope_print(const struct envelope *envelope, const State__TopicMessage *message,
                    struct buffer *out);

/* Return the message's text for subscribers with this protocol. The caller frees the result. */
char *envelope_text(const State__TopicMessage *message, const char *protocol);
