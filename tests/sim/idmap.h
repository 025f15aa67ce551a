/*
 * A map from ids to fixed-size records. Records keep their address until the map is freed and are
 * never removed.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "tests/sim/fact.h"

/* An empty map is all zeroes except for `size`, the record size in bytes. Records are iterated in
 * insertion order. */
struct idmap {
    size_t size;
    struct idmap_item **items;
    size_t count, capacity;
    size_t *slots; /* Index of an item plus one; 0 is free. */
    size_t slot_count;
};

void idmap_fini(struct idmap *map);

/* Return the record with this id, or NULL. */
void *idmap_find(const struct idmap *map, struct fact_id id);

/* Return the record with this id, adding a zeroed one if it is missing. */
void *idmap_find_or_add(struct idmap *map, struct fact_id id);

/* Return the n-th record added, and its id. */
void *idmap_at(const struct idmap *map, size_t n, struct fact_id *out_id);

/* Convert a number or a string to an id. Strings are hashed to 128 bits. */
struct fact_id id_of_number(uint64_t number);
struct fact_id id_of_text(const char *text);
/* Combine two ids into one. */
struct fact_id id_combine(struct fact_id a, struct fact_id b);
