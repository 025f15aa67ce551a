/*
 * Queue attributes, which are all strings on the wire: their names, their valid values, and where
 * the queue record stores them.
 */
#pragma once

#include <stdbool.h>

#include "proto/command.pb-c.h"
#include "proto/sqs_state.pb-c.h"
#include "proto/state.pb-c.h"

/* Create a queue record with default attributes. `name` must be valid. The caller frees the
 * result. */
State__Queue *queue_record_new(const char *name);

/* Set one attribute in a heap-allocated record; "" removes a policy. Return NULL, or a problem that
 * the caller frees. */
Command__Problem *queue_attribute_set(State__Queue *queue, const char *name, const char *value);
/* Set all attributes of a request, stopping at the first problem. */
Command__Problem *queue_attributes_set(State__Queue *queue, Ecs__MapEntry *const *entries,
                                       size_t count);

/* Return the name of the settable attribute at `index` (from 0), or NULL past the last one. */
const char *queue_attribute_name(size_t index);
/* Return the value of a settable attribute, or NULL if the queue has none. The caller frees the
 * result. */
char *queue_attribute_get(const State__Queue *queue, const char *name);

/* Return whether the queue's RedriveAllowPolicy lets the queue named `source` use it as a dead
 * letter queue. */
bool queue_accepts_dead_letters(const State__Queue *queue, const char *source);
