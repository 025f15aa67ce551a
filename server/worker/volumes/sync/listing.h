/*
 * The shared volumes in DIR/volumes, and their sizes.
 *
 * A volume is a directory, or an operator's symbolic link to one, that has a valid stored name.
 * Sizes come from du(1), which runs for one volume at a time: when it is first listed, and then at
 * intervals that double from 2 seconds to 5 minutes. An interval is never shorter than 50 times the
 * faster of the last two measurements: one slow one may only mean that the machine stalled.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "server/worker/volumes/sync/chore.h"

struct listed_volume {
    char *name;
    uint64_t inode; /* It changes when a restore replaces the directory. */
    uint64_t size_bytes;
    bool is_measured;
    uint64_t due_ms, interval_ms; /* For the next measurement. */
    uint64_t took_ms;             /* The duration of the last one. */
};

/* Initialize it with zeroes and `dir`. */
struct listing {
    const char *dir;             /* The worker's directory. Borrowed. */
    struct listed_volume *items; /* Sorted by name. */
    size_t count;
    bool is_truncated; /* There are more than LIMIT_WORKER_VOLUMES. */

    /* Private. */
    struct chore chore;
    uint64_t measured_inode, started_ms;
    char *measured_name;
};

/* Read the directory again. It need not exist. After an error the list is unchanged. */
int listing_read(struct listing *listing);

/* Continue measuring. Returns true after the last of the measurements that were due. */
bool listing_poll(struct listing *listing, uint64_t now_ms);

/* Return when the next poll is due: 0 while a process runs, UINT64_MAX for never. */
uint64_t listing_due_ms(const struct listing *listing);

void listing_fini(struct listing *listing);
