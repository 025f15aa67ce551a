/*
 * Internals shared by the files of the metric store.
 */
#pragma once

#include <pthread.h>

#include "storage/metrics/part.h"
#include "storage/metrics/series.h"
#include "storage/metrics/store.h"

enum {
    /* A transient series with a sample newer than this is never dropped. */
    TRANSIENT_MIN_IDLE_S = 600,
};

extern const struct metric_tiers cloudwatch_tiers;

struct metric_store {
    struct metric_store_config config;
    struct metric_tiers tiers;
    char *dir;

    pthread_mutex_t
        lock; /* Guards the following fields. A series' `flushing` is unchanged during a flush. */
    struct series_table series;
    _Atomic size_t fresh_bytes; /* May be read without the lock. */
    uint64_t dropped;
    struct buffer pending; /* Records not yet written to the journal. */
    struct metric_part **parts;
    size_t part_count;

    /* Only the maintenance thread uses the remaining fields. */
    uint64_t journal;  /* Number of the current journal. */
    int journal_fd;    /* -1: not open. */
    uint64_t flushing; /* Number of the journal being flushed to parts; 0: none. */
    uint32_t flushed_s;
    uint32_t retry_s; /* When to retry after a failure. */
};

/* Return the keys for new files, or NULL if they are not encrypted. */
static inline struct keyring *store_write_keys(const struct metric_store *store)
{
    return store->config.encrypts ? store->config.keys : NULL;
}

/* ---- the journal (sample_journal.c) */

/* Open or create the current journal. */
int sample_journal_open(struct metric_store *store);
/* Append records durably. */
int sample_journal_write(struct metric_store *store, struct bytes records);
/* Add a record: a sample, and the series' key if it is new. */
void sample_journal_add_record(const struct metric_series *series, bool is_new,
                               const struct sample *sample, struct buffer *out);
/* Replay a journal up to the first damaged or truncated cell. */
int sample_journal_replay(struct metric_store *store, uint64_t number);
int sample_journal_remove(struct metric_store *store, uint64_t number);
/* Parse a journal's file name. Returns false if it is not one. */
bool sample_journal_parse(const char *file, uint64_t *out);

/* Add a sample in memory. Call with the lock held. */
void store_add_to_memory(struct metric_store *store, struct metric_series *series,
                         const struct sample *sample);

/* ---- parts (flush.c) */

/* Write all samples in memory to parts, and remove their journal. */
int store_flush(struct metric_store *store, uint32_t now_s);
/* Merge some parts, if there are enough. */
int store_merge(struct metric_store *store, uint32_t now_s);
/* Remove parts that have expired or exceed the size limit. */
void store_expire(struct metric_store *store, uint32_t now_s);
int store_open_parts(struct metric_store *store);
void store_remove_parts(struct metric_store *store);

/* Return whether a part of this step has the samples of a journal. */
bool store_covers(const struct metric_store *store, uint32_t step_s, uint64_t journal);
/* Call with the lock held. */
void store_release(struct metric_store *store, struct metric_part *part);
void store_report_damage(const struct metric_store *store, const char *file, int r);

/* Append the packed samples that fall within `range`. */
void samples_read(const struct buffer *samples, const struct metric_range *range,
                  struct metric_sets *out);
