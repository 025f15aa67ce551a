/*
 * Marks the lists that a service update clears.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "proto/ecs.pb-c.h"

/* Mark the empty lists of a validated request, directly after json_parse(). */
void cleared_fields_mark(Ecs__UpdateServiceRequest *request);

/* Return whether a list with this length and first element is the marker for an empty list. */
bool cleared_fields_is(size_t count, const ProtobufCMessage *first);

/* Return a shallow copy without the markers, which validation would refuse. */
Ecs__UpdateServiceRequest cleared_fields_unmarked(const Ecs__UpdateServiceRequest *request);
