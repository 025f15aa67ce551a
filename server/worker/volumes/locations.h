/*
 * The locations where a task can write outside its own directory, as strings that end in a slash.
 * One location is inside another if the other is its prefix.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

struct locations {
    char **items;
    size_t count;
};

/* Takes ownership of `location`. */
void locations_add(struct locations *locations, char *location);

/* Return whether any location in `a` equals, contains or is inside one in `b`. */
bool locations_overlap(const struct locations *a, const struct locations *b);

void locations_fini(struct locations *locations);
