/*
 * A query to a manager about data that it stores locally, or data that it should store
 * (inquiries.h). manager.c offers the query to each subsystem in turn, through a
 * peer_query_handler.
 */
#pragma once

#include <stdint.h>

#include "server/api/operation.h"
#include "server/base/bytes.h"

struct peer_query {
    const char *action;   /* An operation's name, or another name that the managers agree on. */
    struct bytes request; /* Packed. */
    uint64_t at_ms;       /* The sending manager's Unix time, which all managers use as "now". */
};

/* Append the response to `out`. Return -ENOSYS if the query is for another subsystem, -EPROTO if it
 * is malformed, or -ENOENT if this manager stores no such data. Called on any thread. */
typedef int peer_query_handler(void *context, const struct peer_query *peer_query,
                               struct buffer *out);

/* Unpack and validate a query's request for this operation. The caller frees *out. */
int peer_query_unpack(const struct peer_query *peer_query, const struct operation *operation,
                      ProtobufCMessage **out);

/* Pack a message, such as a response, and append it to `out`. */
void peer_query_pack(const ProtobufCMessage *message, struct buffer *out);
