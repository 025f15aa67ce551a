/*
 * Assembles a fetched snapshot off the core's thread: writes and commits each chunk, verifies and
 * syncs the whole, builds the scheduler's view of it, and removes what is no longer needed. Runs
 * one step at a time. For snapshot_fetch.c only.
 */
#pragma once

#include <stdint.h>

#include "scheduler/view/view.h"
#include "server/consensus/core/core_work.h"
#include "server/manager/planning/view_feed.h"
#include "storage/snapshot.h"

enum snapshot_step {
    SNAPSHOT_STEP_BEGIN, /* Create an empty directory and a writer for it. */
    SNAPSHOT_STEP_WRITE, /* Write a chunk. */
    SNAPSHOT_STEP_FINISH,
    SNAPSHOT_STEP_REMOVE, /* Remove everything, including the directory. */
};

struct snapshot_work {
    struct core_work work; /* Must be first: run() receives a pointer to it. */
    enum snapshot_step step;

    /* Set these before the first step. */
    const char *dir; /* Borrowed. */
    size_t map_bytes;
    bool map_grows;
    struct keyring *keys;  /* The keys of the state to be replaced. Borrowed. */
    struct feed_time time; /* For the view. */

    /* Input of SNAPSHOT_STEP_WRITE. */
    struct buffer chunk;
    uint32_t crc;

    /* The step's result: 0, snapshot_outcome, -errno. */
    int r;
    bool map_full; /* The -ENOSPC was because the LMDB map is full. */

    struct snapshot_writer *writer; /* Set until SNAPSHOT_STEP_FINISH. */
    struct env *complete;           /* The finished environment; `view` is its view. */
    struct view *view;
};

void snapshot_work_init(struct snapshot_work *work);
/* Do not call this during a step. The directory is not removed. */
void snapshot_work_fini(struct snapshot_work *work);
