/*
 * Ranges of 65,536 host user and group ids, one per task. A task's range backs the users and groups
 * 0 to 65535 of its containers. No other live task on the host has it, whichever worker runs that
 * task.
 *
 *   /run/cais/users/N      symlink to the directory of the task that has range N
 *
 * A range is in use as long as that directory exists, so it is freed even if its owner was killed
 * or the host rebooted.
 */
#pragma once

#include <stdint.h>

enum id_range_outcome {
    ID_RANGE_NONE_FREE = 1,
};

enum id_range_limit {
    ID_RANGE_SIZE = 65536,
    /* systemd leaves ids from 0x70000000 to 0x7ffe0000 unused (UIDS-GIDS). */
    ID_RANGE_FIRST = 0x70000000,
    ID_RANGE_COUNT = 4094,
    /* Ids in each range that no system assigns (systemd's UIDS-GIDS). */
    ID_RANGE_SPARE_FIRST = 65520,
    ID_RANGE_SPARE = 14,
};

/* Acquire a range for the task with this absolute directory path, and return its first id. May
 * return ID_RANGE_NONE_FREE. */
int id_range_acquire(const char *task_path, uint32_t *out_first);

/* Release the task's range, if it has one. */
int id_range_release(const char *task_path);

/* Release the ranges of tasks whose directories no longer exist. */
int id_range_sweep(void);
