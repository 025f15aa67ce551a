/*
 * Converts placement strategies to a sort order for workers.
 *
 * A strategy either spreads tasks over the values of an attribute (a level: the value with the
 * fewest tasks of the group comes first), or scores each worker on its own (a part of its key: the
 * smallest comes first). Strategies apply in the given order; remaining ties go to the lowest seq.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "scheduler/view/view.h"

#define ORDER_LEVELS 5u /* ECS's limit on strategies. */
#define ORDER_PARTS  4u

enum order_part {
    ORDER_GROUP_TASKS, /* Tasks of the group on the worker. */
    ORDER_TASKS,       /* All tasks on the worker. */
    ORDER_CPU,         /* Free cpu. */
    ORDER_MEMORY,      /* Free memory. */
    ORDER_RANDOM,      /* Random. */
};

struct order_level {
    char *attribute; /* NULL: the zone. */
    size_t after;    /* How many parts of the key are compared before it. */
};

struct order {
    bool is_explicit; /* Strategies were specified. */
    struct order_level levels[ORDER_LEVELS];
    size_t level_count;
    enum order_part parts[ORDER_PARTS];
    size_t part_count;
};

/* Build the order, copying what it needs from `strategies`. The default is the zone, then the
 * worker, with the fewest tasks of the group. */
void order_init(struct order *order, const struct view_strategy *strategies, size_t count);
void order_fini(struct order *order);

bool order_has(const struct order *order, enum order_part part);

/* Whether the only level is the zone, or there is none. */
bool order_is_by_zone(const struct order *order);
