/*
 * A model of a disk under power loss. Fed with a trace, it can write out, at any point, one of the
 * states that the directory could be in when power returns.
 *
 * It guarantees what POSIX and Linux file systems do, and nothing more:
 *
 *   1. Data written to a file before its last fsync or fdatasync survives.
 *   2. A write through O_DSYNC or O_SYNC survives once it has returned; other writes may not.
 *   3. Of every other write, any combination of 512-byte sectors may survive.
 *   4. A name is durable once its directory is synced; syncing the file is not enough. Until then,
 *      a prefix of each directory's changes survives, independently for each directory. A rename
 *      or an exchange is atomic.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "server/base/rng.h"
#include "server/base/scope.h"
#include "tests/crash/trace.h"

/* Ways for a disk or a program to break these guarantees, used to show that the test can fail. */
enum disk_mutant {
    DISK_HONEST,
    DISK_NO_SYNC,      /* Syncing a file does nothing, and O_DSYNC is ignored. */
    DISK_NO_META_SYNC, /* O_DSYNC is ignored. */
    DISK_NO_DIR_SYNC,  /* Syncing a directory does nothing. */
};

struct disk;

struct disk *disk_new(enum disk_mutant mutant); /* The caller frees the result. */
void disk_free(struct disk *disk);

/* The bytes that follow an event in the trace. disk_feed() borrows them. */
struct disk_bytes {
    const char *name;
    const char *to_name;
    const uint8_t *data;
};

/* Replay one event. Return NULL, or a static error message if it cannot be replayed. */
const char *disk_feed(struct disk *disk, const struct trace_event *event, struct disk_bytes bytes);

/* Return the number of changes that are not yet durable. */
size_t disk_pending(const struct disk *disk);

/* Selects one of the possible states after a power cut. */
enum disk_choice {
    DISK_NOTHING,    /* Only durable changes survive. */
    DISK_EVERYTHING, /* Every change that was started survives. */
    DISK_RANDOM,     /* A random subset survives. */
};

/* Write one state into the existing, empty directory `path`. Return 0 or -errno. */
int disk_write(const struct disk *disk, enum disk_choice choice, struct rng *rng, const char *path);

SCOPED(struct disk *, disk_free);
