/*
 * Puts a topic's message into one queue, within apply only.
 */
#pragma once

#include "server/api/state/apply_internal.h"

/* What the queue does not take is counted and given up. */
int deliver_to_queue(struct apply *a, const State__Subscription *to,
                     const State__TopicMessage *message);
