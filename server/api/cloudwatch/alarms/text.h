/*
 * Formats alarm texts: state reasons, topic notifications and history data. They use CloudWatch's
 * wording and JSON, which chat programs parse.
 */
#pragma once

#include "server/api/cloudwatch/alarms/plan.h"
#include "server/base/bytes.h"

/* Append StateReason or StateReasonData for an evaluation of `points` (newest first) at this
 * time. */
void alarm_reason(const Cloudwatch__PutMetricAlarmRequest *alarm, const struct alarm_plan *plan,
                  const struct alarm_point *points, const struct alarm_verdict *verdict,
                  struct buffer *out);
void alarm_reason_data(const Cloudwatch__PutMetricAlarmRequest *alarm,
                       const struct alarm_plan *plan, const struct alarm_point *points,
                       uint64_t now_ms, struct buffer *out);

/* The same for a composite alarm that was created, updated, or re-evaluated because `child`
 * changed. */
enum alarm_cause { ALARM_CREATED, ALARM_UPDATED, ALARM_CHILD_CHANGED };
void alarm_rule_reason(const State__Settings *settings, const State__Alarm *alarm,
                       enum alarm_cause cause, State__AlarmState state, const State__Alarm *child,
                       struct buffer *out);
void alarm_rule_reason_data(const State__Settings *settings, const State__Alarm *child,
                            struct buffer *out);

/* An alarm's state change. `alarm` has the new state. */
struct alarm_change {
    const State__Alarm *alarm;
    State__AlarmState old_state;
    const char *old_reason, *old_reason_data;
};

/* Append the subject or message for a topic, or the data of the history item. */
void alarm_subject(const State__Settings *settings, const State__Alarm *alarm, struct buffer *out);
void alarm_message(const State__Settings *settings, const struct alarm_change *change,
                   struct buffer *out);
void alarm_history_data(const struct alarm_change *change, struct buffer *out);
