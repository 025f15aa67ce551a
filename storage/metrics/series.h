/*
 * The series of a store: what each is called, and its newest samples.
 *
 * A series' key is any run of bytes that tells what it is. Its id stands for it in files; ids are
 * never used again.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/base/bytes.h"
#include "storage/metrics/columns.h"
#include "storage/metrics/word_index.h"

struct metric_series {
    uint8_t *key;
    uint32_t key_len, hash;
    uint32_t id;
    uint32_t newest_s;     /* Of all its samples. */
    uint32_t before_s;     /* Of the sample that was added last to `fresh`. */
    bool is_transient;     /* See store.h. */
    struct buffer fresh;   /* Samples since the last flush, one after the other. */
    struct buffer leaving; /* Those before, until they are in parts. */
};

struct series_table {
    struct metric_series *items; /* By id. */
    size_t count, room;
    uint32_t *slots; /* A hash table of places in `items`, from 1; 0 is free. */
    size_t slot_count;
    struct word_index words; /* Of places in `items`, from 0. */
    uint32_t next_id;
    bool (*is_transient)(struct bytes key); /* NULL: none is. */
    size_t transient_count;
};

void series_table_fini(struct series_table *table);

/* NULL: there is none. Borrowed until the table changes. */
struct metric_series *series_find(const struct series_table *table, struct bytes key);
/* Add one. id 0: the next one. NULL: the id is not greater than all others. An older one with this
 * key is not found by it any more. */
struct metric_series *series_add(struct series_table *table, struct bytes key, uint32_t id);
struct metric_series *series_of_id(const struct series_table *table, uint32_t id);

/* Forget those without newer samples; transient ones have a time of their own. */
void series_forget(struct series_table *table, uint32_t before_s, uint32_t transient_before_s);
/* The time for series_forget() that leaves about so many transient series; 0: there are no more. */
uint32_t series_transient_cutoff(const struct series_table *table, size_t left);

/* Packs all names; and adds those that are packed to an empty table. */
void series_pack(const struct series_table *table, struct buffer *out);
bool series_unpack(struct series_table *table, struct bytes packed);

/* ---- single samples, as the journal and `fresh` have them */

struct sample {
    struct metric_set set;
    bool is_fine; /* Its time is exact to the second, not to the minute. */
};

/* before_s: the time of the sample before it, or 0. */
void sample_pack(const struct sample *sample, uint32_t before_s, struct buffer *out);
/* Gives out->set.buckets, on failure too. */
bool sample_unpack(struct packed *packed, uint32_t before_s, struct sample *out);
