/*
 * The samples of all metrics on one manager, in their own directory.
 *
 * New samples are held in memory and reach a journal within a second, so a crash loses at most that
 * much. Every hour, or when memory fills, they become one part (part.h) for each of CloudWatch's
 * retention tiers: 1-second data is kept for 3 hours, 1-minute data for 15 days, 5-minute data for
 * 63 days, and 1-hour data for 455 days. Sixteen parts are merged into one longer part, and so on,
 * so that a day of a series is in few files. A part that a crash left half written is rebuilt from
 * the journal.
 *
 * The total size of the files is limited. Beyond it, the oldest part of the largest tier is
 * removed.
 *
 * Transient series belong to short-lived things such as tasks. They have their own limit, so that
 * they do not crowd out others. They are dropped 15 days after their last sample, or sooner, oldest
 * first, when they approach that limit. They have no percentiles, because the histograms of their
 * longer periods would take more space than everything else.
 *
 * Any thread may add and read. One thread calls metric_store_maintain(), for example every second.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "server/base/bytes.h"
#include "storage/env/seal.h"
#include "storage/metrics/set.h"

struct metric_store;

enum metric_store_outcome {
    METRIC_STORE_FULL = 1,      /* There are too many series, or the disk is not keeping up. */
    METRIC_STORE_DUPLICATE = 2, /* The set was already stored. */
};

enum { METRIC_STEPS_MAX = 4, METRIC_MERGE_MAX = 16 };

/* The period lengths that a store keeps, from one second upward, and their retention. */
struct metric_tiers {
    size_t count;
    struct metric_step {
        uint32_t step_s, retention_s;
        uint32_t merge_count; /* Number of parts merged into one; at most METRIC_MERGE_MAX. */
        uint32_t max_level;   /* How often a part may be merged. */
    } steps[METRIC_STEPS_MAX];
};

struct metric_store_config {
    const struct metric_tiers *tiers; /* NULL: CloudWatch's. Copied. */
    const char *dir;                  /* Created if it is missing. */
    uint64_t max_bytes;               /* Limit for all files together. */
    size_t max_series, max_transient;
    bool (*is_transient)(struct bytes key); /* NULL: no series is transient. */
    unsigned flush_s;                       /* 0: 3,600. */
    struct keyring *keys;                   /* For decrypting files, or NULL. Borrowed. */
    bool encrypts;                          /* Encrypt new files with `keys`. */
    /* Called when a damaged file, or part of one, is skipped. May run in any thread that uses the
     * store. */
    void (*on_damaged)(void *context, const char *file, int r);
    void *context;
};

/* The caller closes *out. Replaying the journal may take a second. */
int metric_store_open(const struct metric_store_config *config, struct metric_store **out);
/* Write pending records and close the store. Accepts NULL. */
void metric_store_close(struct metric_store *store);

/* Add a copy of a set to the series that `key`, any byte string, identifies. `is_high_resolution`
 * means that its time is exact to the second instead of the minute. */
int metric_store_add(struct metric_store *store, struct bytes key, const struct metric_set *set,
                     bool is_high_resolution);

/* Add a high-resolution set, unless the series has one for that second, so that duplicate reports
 * count once. The second must be within the retention of the first tier. */
int metric_store_add_once(struct metric_store *store, struct bytes key,
                          const struct metric_set *set);

struct metric_range {
    uint32_t from_s, to_s; /* Samples in [from_s, to_s). */
    uint32_t step_s;       /* Period length. Periods start at from_s. */
    uint32_t now_s;        /* Data that has expired by this time is not read. */
};

/* Append a set for each period that has samples, in order. */
void metric_store_read(struct metric_store *store, struct bytes key,
                       const struct metric_range *range, struct metric_sets *out);

/* Call `each` for every series, with the time of its newest sample. Adds and reads block meanwhile,
 * so `each` must do neither. */
void metric_store_each(struct metric_store *store,
                       void (*each)(void *context, struct bytes key, uint32_t newest_s),
                       void *context);
/* The same for series whose keys, as sequences of NUL-terminated strings, contain all these words,
 * and possibly a few others. The cost is proportional to the number of series with the rarest
 * word. */
void metric_store_each_with(struct metric_store *store, const char *const *words, size_t word_count,
                            void (*each)(void *context, struct bytes key, uint32_t newest_s),
                            void *context);

/* Write new samples to the journal, and flush, merge and expire when due. After a disk error,
 * returns -errno and retries later. */
int metric_store_maintain(struct metric_store *store, uint32_t now_s);

/* Return how many more bytes of samples fit in memory before a flush must end. It takes no lock. */
size_t metric_store_free_bytes(struct metric_store *store);

struct metric_store_size {
    uint64_t bytes, max_bytes;
    size_t series;
    uint64_t dropped; /* Samples rejected because the store was full. */
};

void metric_store_size(struct metric_store *store, struct metric_store_size *out);
