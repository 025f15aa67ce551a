/*
 * A hash map from strings to pointers, with open addressing and linear probing.
 *
 * Keys are borrowed, and must not change while they are in the map.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

struct textmap_slot {
    const char *key; /* NULL: free. */
    uint64_t hash;
    void *value;
};

/* All zeroes is an empty map. */
struct textmap {
    struct textmap_slot *slots;
    size_t cap; /* 0 or a power of two. */
    size_t count;
};

/* Does not free the values. */
void textmap_fini(struct textmap *map);

/* NULL if there is no such key. */
void *textmap_get(const struct textmap *map, const char *key);

/* The key must be new. */
void textmap_add(struct textmap *map, const char *key, void *value);

/* Does nothing if there is no such key. */
void textmap_remove(struct textmap *map, const char *key);
