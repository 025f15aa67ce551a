/*
 * Messages to topics, from apply: for the commands of all APIs, such as those of alarms.
 *
 * A message that sns_publish() takes is part of the replicated state, so it is as durable as what
 * else the command changes. The leader delivers it (server/manager/notifications) to whoever is
 * subscribed by then, and removes it after that. Queues get it by fan_out.h.
 */
#pragma once

#include "server/api/state/apply_internal.h"

enum publish_outcome {
    PUBLISH_NO_TOPIC = 1, /* There is no such topic, or the text is no topic's ARN. */
    PUBLISH_FULL =
        2, /* Too many messages wait (proto/limits/sns.h). It was counted, and dropped. */
};

struct publication {
    const char *topic_arn;
    const char *id;      /* A UUID, which came with the command. */
    const char *subject; /* One line; or NULL. */
    const char *message;
    bool structured; /* The message is a JSON object with a text for each protocol. */
    Sns__MessageAttribute **attributes;
    size_t attribute_count;
    size_t reserved; /* For how many messages the caller has asked messages_room(), or 0. */
};

/* Publish at the command's time. Writes at once, so call it where the command is not refused any
 * more. Copies. Outcomes: enum publish_outcome, which stop at the caller. */
int sns_publish(struct apply *a, const struct publication *publication);
