/*
 * The disk of one simulated manager or worker: how long commits take, when it is full or fails, and
 * at which commit the process dies. A manager's reserve (env_reserve) is not really allocated; it
 * just allows a fixed number of further changes.
 *
 * The storage code is the real one. Its durable operations (commit, securing an entry, replacing an
 * environment) pass through here, because the linker wraps them (--wrap). A failed operation is
 * rolled back, so reopening the directory shows what a crash would have left. Apply is wrapped too,
 * so that a callback can see the tables at each index.
 */
#pragma once

#include "proto/command.pb-c.h"
#include "server/api/state/apply.h"
#include "tests/sim/sim.h"

enum disk_death {
    DISK_LIVES,
    DISK_DIES_BEFORE, /* The process dies before the next durable change. */
    /* The next durable change is made, but the process dies before it learns that. */
    DISK_DIES_AFTER,
    DISK_DEAD, /* No more changes are made. */
};

struct disk {
    uint64_t commit_us; /* Average duration of a commit. */
    uint64_t slow_us;   /* Current extra delay per commit. */
    bool full;          /* Changes fail with -ENOSPC once `spared` is 0. */
    bool has_reserve;
    unsigned spared; /* Changes that still fit on a full disk. Releasing the reserve adds more. */
    bool fails;      /* -EIO */
    enum disk_death death;
    uint64_t spent_us; /* Time spent since the reader last reset it to 0. */
    uint64_t changes;  /* Number of durable changes. */
    struct rng rng;

    /* Called before a command is applied. May be NULL. */
    void (*applying)(void *context, struct bytes command, struct txn *txn);
    /* Called after a command was applied; `txn` shows the tables at this index. May be NULL. */
    void (*applied)(void *context, uint64_t index, struct bytes command,
                    const Command__CommandResult *result, struct txn *txn);
    void *context;
};

/* Direct this thread's storage operations to `disk` from now on. With NULL, no disk is simulated
 * and nothing fails. Borrows `disk` until the next call. */
void disk_use(struct disk *disk);
