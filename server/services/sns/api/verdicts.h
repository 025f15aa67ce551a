/*
 * Decides which queues want a topic's message. Apply does so itself while that is cheap
 * (fan_out.h). Otherwise it parks the message, and the leader proposes verdicts that it has reached
 * on another thread.
 */
#pragma once

#include "proto/sns_state.pb-c.h"
#include "server/services/sns/api/filter.h"
#include "server/services/sns/api/tables.h"

/* The due time of a parked message's timer. It never comes, but the timers index such messages. */
#define PARKED_MS (UINT64_C(1) << 62)

/* Return whether the subscription is a queue's, and older than the message. */
bool is_queue_recipient(const State__Subscription *subscription,
                        const State__TopicMessage *message);

/* Like filter_match(), with the subscription's policy. Without one, every message matches. */
enum event_pattern_result subscription_match(const State__Subscription *subscription,
                                             struct filter_input *input, size_t max_steps,
                                             size_t *steps);

/* Match the next parked message after `after_seq`, or else the first, against as many policies as
 * take some tens of milliseconds. TABLE_ABSENT: none is parked. The caller frees *out. */
int verdicts_reach(struct txn *txn, uint64_t after_seq, State__FilterVerdicts **out);

bool verdicts_reject(const State__FilterVerdicts *verdicts,
                     const State__Subscription *subscription);
