/*
 * Alarm states, ARNs and actions.
 *
 * An alarm's ARN is arn:aws:cloudwatch:REGION:ACCOUNT:alarm:NAME. An action is the ARN of a topic
 * or of a service's scaling policy.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "proto/state.pb-c.h"

#define ALARM_METRIC_TYPE    "MetricAlarm"
#define ALARM_COMPOSITE_TYPE "CompositeAlarm"

/* Return the static string "OK", "ALARM" or "INSUFFICIENT_DATA". */
const char *alarm_state_name(State__AlarmState state);
/* Return false if `text` is NULL or not a state name. */
bool alarm_state_read(const char *text, State__AlarmState *out);

/* The caller frees the result. */
char *alarm_arn(const State__Settings *settings, const char *name);
/* Return a pointer to the name within an alarm ARN, or NULL for any other string. Region and
 * account are not checked. */
const char *alarm_name_from_arn(const char *arn);

bool alarm_action_is_topic(const char *arn);
bool alarm_action_is_policy(const char *arn);

/* The actions of a metric or composite alarm, borrowed from its record. */
struct alarm_actions {
    char *const *arns;
    size_t count;
};
struct alarm_actions alarm_actions_of(const State__Alarm *alarm, State__AlarmState state);
bool alarm_actions_enabled(const State__Alarm *alarm);
const char *alarm_description(const State__Alarm *alarm); /* May return NULL. */
