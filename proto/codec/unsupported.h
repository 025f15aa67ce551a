/*
 * Handles request members that are not in the schema, because AWS added them later or Cais does not
 * support them. A request is refused if such a member has a non-default value.
 */
#pragma once

#include <jansson.h>
#include <protobuf-c/protobuf-c.h>
#include <stdbool.h>

#include "proto/command.pb-c.h"

/* Return whether a member that is not in `type` requests a feature. These values do not: null,
 * false, 0, empty strings and lists, objects of such values without numbers, and the defaults
 * listed in unsupported.c. */
bool unsupported_is_requested(const ProtobufCMessageDescriptor *type, const char *member,
                              const json_t *value);

/* Return the message in unsupported.proto that declares the member and its type, or NULL if there
 * is none. */
const ProtobufCMessageDescriptor *unsupported_extension(const ProtobufCMessageDescriptor *type,
                                                        const char *member);

/* Return the error code that AWS's service model uses for unsupported features in this
 * operation. */
Command__ErrorCode unsupported_code(const ProtobufCMessageDescriptor *request);
