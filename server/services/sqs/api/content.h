/*
 * Validation and size of a queue message's content.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "proto/command.pb-c.h"
#include "proto/sqs.pb-c.h"
#include "proto/sqs_state.pb-c.h"
#include "proto/state.pb-c.h"

struct queue_sending;

/* Return the size as SQS counts it: the body plus each attribute's name, type and value. */
size_t content_bytes(const char *body, Sqs__MessageAttribute *const *attributes, size_t count);

/* Return NULL if the queue accepts the message, or a problem that the caller frees. The problem
 * never quotes the message's content. */
Command__Problem *content_problem(const State__Queue *queue, const struct queue_sending *message);
/* Check only that the message has the members that a FIFO queue requires, and none that it
 * forbids. */
Command__Problem *content_fifo_problem(const State__Queue *queue,
                                       const struct queue_sending *message);

/* Extract AWSTraceHeader, the only system attribute that a sender may set. *out points into
 * `attributes`, or is NULL. Returns the same as content_problem(). */
Command__Problem *content_trace_header(Sqs__MessageAttribute *const *attributes, size_t count,
                                       const char **out);

/* Validate a group, deduplication or receive attempt ID. Returns the same as content_problem(). */
Command__Problem *content_id_problem(const char *member, const char *id);

/* Return whether an attribute of this type has a BinaryValue rather than a StringValue. */
bool content_is_binary(const char *data_type);
