/*
 * Delivers a topic's message to the subscribed queues. For use within apply only.
 *
 * One command does a bounded amount of matching and copying. If subscriptions remain, the message
 * is stored with the position to resume at and gets a timer, and AdvanceQueues continues.
 */
#pragma once

#include "server/api/sqs/tables.h"
#include "server/api/state/apply_internal.h"

/* Start delivering a new message, using 1/`share` of a command's work budget. If `share` is 0 the
 * message must not be stored, and its budget is unlimited. Copies `message`. */
int fan_out_begin(struct apply *a, const State__TopicMessage *message, size_t share);

/* Continue with the message of a TIMER_FAN_OUT that is due. */
int fan_out_resume(struct apply *a, const struct queue_timer *timer);

static inline bool is_for_queues(const State__TopicMessage *record)
{
    return record->resume_ms != 0;
}

static inline struct queue_timer fan_out_timer(const State__TopicMessage *record)
{
    return (struct queue_timer){
        .due_ms = record->resume_ms, .kind = TIMER_FAN_OUT, .message_seq = record->seq};
}
