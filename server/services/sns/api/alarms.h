/*
 * The actions of CloudWatch alarms that publish to topics. For use within apply only.
 */
#pragma once

#include "proto/sns_state.pb-c.h"
#include "server/api/cloudwatch/alarms/write.h"

/* Publish to the topics of the alarm's new state. Scaling policies, its other actions, poll the
 * state themselves. */
int alarm_notify_topics(struct apply *a, const struct alarm_change *change);

/* If an existing alarm published the message, add to its history that the subscription with this id
 * will never get it. */
int alarm_note_undelivered(struct apply *a, const State__TopicMessage *message,
                           const char *subscription, const char *error);
