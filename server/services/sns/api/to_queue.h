/*
 * Puts a topic's message into one queue. For use within apply only.
 */
#pragma once

#include "proto/sns_state.pb-c.h"
#include "server/api/state/apply_internal.h"

/* A message that the queue rejects is counted and dropped. */
int deliver_to_queue(struct apply *a, const State__Subscription *subscription,
                     const State__TopicMessage *message);
