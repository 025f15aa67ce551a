/*
 * The messages waiting for delivery, and their counts. For use within apply only.
 */
#pragma once

#include "proto/sns_state.pb-c.h"
#include "server/api/kit/tables_write.h"
#include "server/api/state/apply_internal.h"
#include "server/services/sns/api/tables.h"

/* Queue a confirmation request to a new subscription's endpoint. Return an enum publish_outcome. */
int messages_request_confirmation(struct apply *a, const State__Subscription *subscription,
                                  const char *id);

/* Return PUBLISH_FULL if `count` messages with a total of `bytes` would not fit, or else 0. */
int messages_check_space(struct apply *a, const char *topic, size_t count, size_t bytes);

/* Store and count a message, whether or not it fits. It gets a seq if it has none. */
int messages_put(struct apply *a, State__TopicMessage *record);
int messages_remove(struct apply *a, const State__TopicMessage *record);

/* Remove a message whose deliveries are finished. Ignore one that does not exist or is for
 * queues. */
int messages_end(struct apply *a, uint64_t seq);

/* Check the space for a message that waits for further queues. PUBLISH_FULL: there is none, and the
 * message was counted as dropped. */
int messages_admit_for_queues(struct apply *a, const State__TopicMessage *record);
