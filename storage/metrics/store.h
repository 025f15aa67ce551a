/*
 * The samples of all metrics that a manager has, in a directory of its own.
 *
 * What is added lies in memory, and within a second in a journal: that much is lost in a crash.
 * Each hour, or when there is much of it, it becomes a part (part.h) for each step of CloudWatch's
 * ladder: samples of single seconds are kept for 3 hours, those of minutes for 15 days, of 5
 * minutes for 63 days, and of hours for 455 days. Sixteen parts are merged into one that is longer,
 * and so on, so that a series' day is in few places. A part that a crash has left half written is
 * made again from the journal.
 *
 * The files together have a greatest size, beyond which the oldest part of the step goes that has
 * most.
 *
 * Transient series are those of things that come and go, such as tasks. They have a limit of their
 * own, so that they crowd out no others. They are forgotten 15 days after their last sample, or
 * sooner, the oldest first, when they near that limit. They have no percentiles: the spreads of
 * their longer periods would take more room than all else.
 *
 * Any thread may add and read. One thread tends the store: each second, say.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/base/bytes.h"
#include "storage/env/seal.h"
#include "storage/metrics/set.h"

struct metric_store;

enum metric_store_outcome {
    METRIC_STORE_FULL = 1,  /* There are too many series, or the disk does not take what comes. */
    METRIC_STORE_KNOWN = 2, /* It was there already. */
};

enum { METRIC_STEPS_MOST = 4, METRIC_MERGED_MOST = 16 };

/* The lengths of periods that a store keeps, from one second upward, and for how long. */
struct metric_ladder {
    size_t count;
    struct metric_step {
        uint32_t step_s, kept_s;
        uint32_t merged;     /* So many parts become one, METRIC_MERGED_MOST at most; */
        uint32_t level_most; /* and a part may have been merged so often. */
    } steps[METRIC_STEPS_MOST];
};

struct metric_store_config {
    const struct metric_ladder *ladder; /* NULL: CloudWatch's. Copied. */
    const char *dir;                    /* Made if it is missing. */
    uint64_t most_bytes;                /* Of all files. */
    size_t series_most, transient_most;
    bool (*is_transient)(struct bytes key); /* NULL: no series is. */
    unsigned flush_s;                       /* 0: 3,600. */
    struct keyring *keys; /* By which files may be enciphered, or NULL. Borrowed. */
    bool enciphers;       /* They are from now on. */
    /* A file, or something in it, is damaged, and passed over. From any thread that uses the store.
     */
    void (*damaged)(void *context, const char *file, int r);
    void *context;
};

/* Gives *out. What the journal has may take a second to read. */
int metric_store_open(const struct metric_store_config *config, struct metric_store **out);
/* Writes what waits. NULL is fine. */
void metric_store_close(struct metric_store *store);

/* Add a set to a series, of which a key of any bytes tells what it is. is_fine: its time is exact
 * to the second, not to the minute. Copies. */
int metric_store_add(struct metric_store *store, struct bytes key, const struct metric_set *set,
                     bool is_fine);

/* Add a set, exact to the second, unless the series has one of that second: whoever may be told the
 * same thing twice counts it once. The second has to be one that the ladder's first step keeps. */
int metric_store_add_once(struct metric_store *store, struct bytes key,
                          const struct metric_set *set);

struct metric_range {
    uint32_t from_s, to_s; /* Samples in [from_s, to_s). */
    uint32_t step_s;       /* The length of a period; they are counted from from_s. */
    uint32_t now_s;        /* What is kept no longer at this time is not read. */
};

/* Append a set for each period that has samples, in their order. */
void metric_store_read(struct metric_store *store, struct bytes key,
                       const struct metric_range *range, struct metric_sets *out);

/* Call for each series; newest_s: when its newest sample is of. Adding or reading has to wait
 * meanwhile, and the function must do neither. */
void metric_store_each(struct metric_store *store,
                       void (*each)(void *context, struct bytes key, uint32_t newest_s),
                       void *context);
/* The same for those whose keys, as texts that each end with a NUL, have all these words; and
 * perhaps for a few others. It costs as much as there are series with the rarest word. */
void metric_store_each_with(struct metric_store *store, const char *const *words, size_t word_count,
                            void (*each)(void *context, struct bytes key, uint32_t newest_s),
                            void *context);

/* Write what was added, and do what is due. -errno: the disk does not take it; it is tried again.
 */
int metric_store_tend(struct metric_store *store, uint32_t now_s);

struct metric_store_size {
    uint64_t bytes, most_bytes;
    size_t series;
    uint64_t dropped; /* Samples that found the store full. */
};

void metric_store_size(struct metric_store *store, struct metric_store_size *out);
