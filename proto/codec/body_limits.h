/*
 * Request size limits, for all codecs. Clients fill batches of log events, metrics and messages up
 * to AWS's limits, so these requests may be larger than others.
 */
#pragma once

#include <protobuf-c/protobuf-c.h>

struct body_limits {
    unsigned bytes;  /* At least LIMIT_BODY_BYTES. */
    unsigned values; /* At least LIMIT_JSON_NODES. */
};

/* Return the limits for a request type. `request` is NULL if the type is unknown. */
struct body_limits body_limits_of(const ProtobufCMessageDescriptor *request);
