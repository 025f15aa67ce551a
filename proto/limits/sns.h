/*
 * Limits on topics and their messages.
 */
#pragma once

#define LIMIT_TOPIC_MESSAGE_BYTES   262144u     /* Including attributes, as in SNS. */
#define LIMIT_TOPIC_MESSAGES        20000u      /* Undelivered messages of all topics. */
#define LIMIT_TOPIC_MESSAGES_BYTES  (64u << 20) /* Total size of those messages. */
/* One topic may use 1/TOPIC_SHARE of each of those two limits. */
#define TOPIC_SHARE                 4u
/* After this an undelivered message is dropped. */
#define LIMIT_TOPIC_MESSAGE_KEPT_MS (8u * 60u * 60u * 1000u)
#define LIMIT_TOPICS                10000u
#define LIMIT_SUBSCRIPTIONS         1000u /* Per topic. */
#define LIMIT_PUBLISH_BATCH         10u   /* As in SNS. */
#define LIMIT_FILTER_POLICY_VALUES  150u  /* Combinations, as in SNS. */
#define LIMIT_ENDPOINT_CHARS        2048u
