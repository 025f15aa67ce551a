/*
 * Sets of port numbers, as lists of ranges.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "server/base/scope.h"

/* All zeroes is an empty set. */
struct port_ranges {
    struct port_range {
        uint16_t first, last;
    } * list;
    size_t count;
};

void port_ranges_free(struct port_ranges ranges);
SCOPED(struct port_ranges, port_ranges_free);

/* Add a range. One that is empty or has invalid ports is ignored. */
void port_ranges_add(struct port_ranges *ranges, uint32_t first, uint32_t last);
void port_ranges_add_all(struct port_ranges *ranges, const struct port_ranges *more);

/* Sort the ranges, and join those that overlap or touch. If more than `max` remain, also join
 * the closest ones, which adds the ports between them. `max` must be above 0. */
void port_ranges_join(struct port_ranges *ranges, size_t max);
