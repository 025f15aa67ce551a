/*
 * Countable resources that workers have and tasks need: lists of names with counts, such as "GPU".
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/state.pb-c.h"

/* Return the count for a name, capped at UINT32_MAX, or 0 if it is not in the list. */
uint32_t quantity_of(State__Quantity *const *list, size_t count, const char *name);

/* IP addresses for tasks and containers: ECS's elastic network interfaces. A worker that does not
 * list this resource has no limit. */
#define QUANTITY_ENI "ENI"

/* Return how many units of a resource a worker with this list can provide. */
uint32_t quantity_offered(State__Quantity *const *list, size_t count, const char *name);

/* Add to the count of a name, or subtract from it; the list stays sorted by name, without zero
 * counts. Returns false, with the list unchanged, if the count would be negative. */
bool quantity_change(State__Quantity ***list, size_t *count, const char *name, int64_t delta);

void quantities_free(State__Quantity **list, size_t count);

/* Copy a list. The caller frees the result with quantities_free(). */
State__Quantity **quantities_copy(State__Quantity *const *list, size_t count);
