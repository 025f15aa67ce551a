/*
 * Delivers a topic's message to the subscribed queues. For use within apply only.
 *
 * One command does a bounded amount of matching and copying, for all its messages together. If
 * subscriptions remain, the message is stored with the position to resume at and gets a timer, and
 * AdvanceQueues continues. A filter policy that is too costly for any command parks the message
 * until the leader has matched it on another thread (verdicts.h).
 */
#pragma once

#include "proto/sns_state.pb-c.h"
#include "server/api/state/apply_internal.h"
#include "server/api/state/timers.h"

/* SUBSCRIPTION_WORK is charged to apply.fan_out_work, so changing it needs a new level. */
enum { SUBSCRIPTION_WORK = 40 };

/* Start delivering a new message. Copies `message`. PUBLISH_FULL: some queues will not get it,
 * because there is no space to store it. */
int fan_out_begin(struct apply *a, const State__TopicMessage *message);

/* Continue with the message of a TIMER_FAN_OUT that is due. */
int fan_out_resume(struct apply *a, const struct state_timer *timer);

/* Continue with a parked message. Verdicts for any other message are ignored. */
int fan_out_unpark(struct apply *a, State__FilterVerdicts *verdicts);

static inline bool is_for_queues(const State__TopicMessage *record)
{
    return record->resume_ms != 0;
}

static inline struct state_timer fan_out_timer(const State__TopicMessage *record)
{
    return (struct state_timer){
        .due_ms = record->resume_ms, .kind = TIMER_FAN_OUT, .seq = record->seq};
}
