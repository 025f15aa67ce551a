/*
 * The series of a store: their keys and their newest samples.
 *
 * A series' key is any byte string that identifies it. Its id represents it in files. Ids are never
 * reused.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "server/base/bytes.h"
#include "storage/metrics/columns.h"
#include "storage/metrics/word_index.h"

struct metric_series {
    uint8_t *key;
    uint32_t key_len, hash;
    uint32_t id;
    uint32_t newest_s;      /* Time of its newest sample. */
    uint32_t before_s;      /* Time of the sample last added to `fresh`. */
    bool is_transient;      /* See store.h. */
    struct buffer fresh;    /* Packed samples since the last flush. */
    struct buffer flushing; /* Earlier samples, until they are in parts. */
};

struct series_table {
    struct metric_series *items; /* Sorted by id. */
    size_t count, capacity;
    uint32_t *slots; /* Hash table of 1-based indexes into `items`; 0 is free. */
    size_t slot_count;
    struct word_index words; /* Maps words to 0-based indexes into `items`. */
    uint32_t next_id;
    bool (*is_transient)(struct bytes key); /* NULL: no series is transient. */
    size_t transient_count;
};

void series_table_fini(struct series_table *table);

/* Return the series with this key, or NULL. Valid until the table changes. */
struct metric_series *series_find(const struct series_table *table, struct bytes key);
/* Add a series; `id` 0 means the next id. Returns NULL if `id` is not greater than all others. It
 * hides any older series with the same key. */
struct metric_series *series_add(struct series_table *table, struct bytes key, uint32_t id);
struct metric_series *series_of_id(const struct series_table *table, uint32_t id);

/* Drop series with no samples since `before_s`, or since `transient_before_s` if they are
 * transient. */
void series_drop_old(struct series_table *table, uint32_t before_s, uint32_t transient_before_s);
/* Return the time for series_drop_old() that leaves about `left` transient series, or 0 if there
 * are no more than that. */
uint32_t series_transient_cutoff(const struct series_table *table, size_t left);

/* Pack the names of all series, and unpack them into an empty table. */
void series_pack(const struct series_table *table, struct buffer *out);
bool series_unpack(struct series_table *table, struct bytes packed);

/* ---- single samples, as stored in the journal and in `fresh` */

struct sample {
    struct metric_set set;
    bool is_high_resolution; /* Its time has a resolution of a second instead of a minute. */
};

/* `before_s` is the time of the previous sample, or 0. */
void sample_pack(const struct sample *sample, uint32_t before_s, struct buffer *out);
/* The caller frees out->set.buckets, even on failure. */
bool sample_unpack(struct packed *packed, uint32_t before_s, struct sample *out);
