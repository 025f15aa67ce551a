/*
 * A hash map from sequence numbers to pointers, with open addressing and linear probing.
 *
 * seqmap_next() visits entries in no defined order: results must not depend on that.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

struct seqmap_slot {
    uint64_t seq;
    void *value; /* NULL: free. */
};

/* All zeroes is an empty map. */
struct seqmap {
    struct seqmap_slot *slots;
    size_t cap; /* 0 or a power of two. */
    size_t count;
};

/* Multiplicative hashing: 2^64 divided by the golden ratio spreads consecutive numbers. */
static inline uint32_t seq_hash(uint64_t seq)
{
    return (uint32_t)((seq * 0x9e3779b97f4a7c15u) >> 32);
}

/* Does not free the values. */
void seqmap_fini(struct seqmap *map);

/* NULL if there is no such seq. */
void *seqmap_get(const struct seqmap *map, uint64_t seq);

/* The seq must be new, and value not NULL. */
void seqmap_add(struct seqmap *map, uint64_t seq, void *value);

/* Does nothing if there is no such seq. */
void seqmap_remove(struct seqmap *map, uint64_t seq);

/* Visit all entries: start with *at = 0; returns NULL at the end. The map must not change
 * meanwhile. */
void *seqmap_next(const struct seqmap *map, size_t *at);
