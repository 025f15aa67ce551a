/*
 * The resources that a task needs on a worker, and sets of fixed ports.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "scheduler/view/view.h"

/* A multiset of ports, unsorted. All zeroes is an empty set. */
struct port_set {
    uint32_t *keys; /* number * 2 + udp */
    size_t count;
    size_t cap;
};

/* Amounts of countable resources, one per name. All zeroes is an empty set. */
struct resource_amount {
    uint32_t name; /* Index into view.resource_names. */
    int64_t count;
};

struct resource_set {
    struct resource_amount *resources;
    size_t count;
    size_t cap;
};

/* All zeroes means that nothing is needed. */
struct need {
    uint32_t cpu;
    uint32_t memory;
    uint32_t pool; /* Which pool's workers may be used (scheduler/view/pool.h). */
    struct port_set ports;
    struct resource_set resources;
};

void port_set_fini(struct port_set *set);
void port_set_copy(struct port_set *set, const struct view_port *ports,
                   size_t count); /* Replaces the set's content. */
void port_set_add(struct port_set *set, const struct port_set *more);
/* Removes one instance of each. */
void port_set_remove(struct port_set *set, const struct port_set *less);
bool port_set_intersects(const struct port_set *a, const struct port_set *b);

void resource_set_fini(struct resource_set *set);
void resource_set_copy(struct view *view, struct resource_set *set,
                       const struct view_quantity *from,
                       size_t count); /* Replaces the set's content. */
/* Add `times` times; -1 subtracts. */
void resource_set_add(struct resource_set *set, const struct resource_set *more, int times);
int64_t resource_set_get(const struct resource_set *set, uint32_t name);

void need_fini(struct need *need);
void need_copy(struct need *to, const struct need *from); /* `to` must be all zeroes. */
