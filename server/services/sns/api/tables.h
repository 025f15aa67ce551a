/*
 * The tables of topics, subscriptions and their pending messages.
 */
#pragma once

#include "proto/sns_state.pb-c.h"
#include "server/api/kit/resource.h"

RECORD(Topic, topic);
RECORD(Subscription, subscription);
RECORD(TopicMessage, topic_message);
RECORD(Cursor, cursor);
RECORD(Backlog, backlog);

extern const struct record_table topic_table, subscription_table, topic_message_table;
/* The delivery progress of each subscription, once the leader has reported it. */
extern const struct record_table cursor_table;
/* The pending message counts, by topic or BACKLOG_OF_ALL. A topic without messages has no
 * record. */
extern const struct record_table backlog_table;

#define BACKLOG_OF_ALL "*" /* No topic has this name. */

extern const struct api_resource topic_kind, subscription_kind; /* They find by ARN. */

/* Scan a topic's subscriptions, in id order. */
static inline struct scan scan_subscriptions(struct txn *txn, const char *topic)
{
    return scan_prefix(txn, &subscription_table, key_under(topic));
}
