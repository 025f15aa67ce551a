/*
 * Limits on topics and their messages.
 */
#pragma once

#define LIMIT_TOPIC_MESSAGE_BYTES   262144u     /* As in SNS, with its attributes. */
#define LIMIT_TOPIC_MESSAGES        20000u      /* That wait for their delivery, of all topics. */
#define LIMIT_TOPIC_MESSAGES_BYTES  (64u << 20) /* The same. */
#define TOPIC_SHARE                 4u          /* A topic may have one part in so many of both. */
#define LIMIT_TOPIC_MESSAGE_KEPT_MS (8u * 60u * 60u * 1000u) /* Then it is given up. */
#define LIMIT_TOPICS                10000u
#define LIMIT_SUBSCRIPTIONS         1000u /* Of a topic. */
#define LIMIT_PUBLISH_BATCH         10u   /* As in SNS. */
#define LIMIT_FILTER_POLICY_VALUES  150u  /* Combinations, as in SNS. */
#define LIMIT_ENDPOINT_CHARS        2048u
