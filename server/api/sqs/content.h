/*
 * What a message to a queue may hold, and how large it is.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "proto/command.pb-c.h"
#include "proto/sqs.pb-c.h"
#include "proto/state.pb-c.h"

struct queue_sending;

/* As SQS counts: the body, and the name, type and value of each attribute. */
size_t content_bytes(const char *body, Sqs__MessageAttribute *const *attributes, size_t count);

/* Does this queue take this message? NULL: yes. Gives why not, which never quotes its content. */
Command__Problem *content_problem(const State__Queue *queue, const struct queue_sending *message);
/* Only whether it has the members that a FIFO queue needs, and none that it forbids. */
Command__Problem *content_fifo_problem(const State__Queue *queue,
                                       const struct queue_sending *message);

/* Of the system attributes that a sender may set there is only one. *out: its value, borrowed, or
 * NULL. Returns as content_problem(). */
Command__Problem *content_trace_header(Sqs__MessageAttribute *const *attributes, size_t count,
                                       const char **out);

/* May this be the id of a group, for deduplication, or of an attempt? Returns as content_problem().
 */
Command__Problem *content_id_problem(const char *member, const char *id);

/* Does an attribute of this type have a BinaryValue, and no StringValue? */
bool content_is_binary(const char *data_type);
