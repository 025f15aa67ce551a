/*
 * Receives a snapshot between a manager's turns and replaces the manager's state with it:
 * DIR/incoming is filled, env_swap makes it DIR/state, and the old state is removed. This happens
 * in steps with turns in between, so that a power cut can find both half done.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "storage/log.h"
#include "storage/snapshot.h"

enum { ADOPTION_CHUNKS_MAX = 4096 };

struct adoption {
    char *incoming; /* NULL if no adoption is in progress. */
    struct buffer *chunks;
    size_t chunk_count;
    size_t written;
    uint64_t index; /* The snapshot's applied index. */
    struct snapshot_writer *writer;
    struct env *next; /* The completed snapshot; after adoption, the old state. */
};

/* Take a snapshot of `env`, as if from another manager, and start filling DIR/incoming with it. */
int adoption_begin(struct adoption *adoption, struct env *env, const char *dir);

/* Write up to `count` more chunks. */
int adoption_write(struct adoption *adoption, size_t count);

/* Make the snapshot durable and ready for env_swap. Call after the last chunk. */
int adoption_finish(struct adoption *adoption);

/* Store this manager's id and vote in the snapshot, with one more commit. */
int adoption_own(struct adoption *adoption, uint64_t owner, const struct log_vote *vote);

/* Abandon the adoption at any stage and leave its files, as an exiting process does. */
void adoption_drop(struct adoption *adoption);

/* Like adoption_drop(), but also remove DIR/incoming. */
int adoption_end(struct adoption *adoption);
