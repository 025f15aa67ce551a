/*
 * Stops tasks whose own files take too much of the worker's disk, as the kubelet does. These are
 * the files that end with the task: what its containers have changed, and its task-scoped volumes.
 * On a nearly full disk, its EBS volumes, its logs and its deleted files count too. Shared volumes
 * are not counted, because stopping a task would not free them.
 *
 * A default ext4 has no quotas for directories, so the agent measures periodically, on a pool
 * thread. It sends EVICTION_SIGNAL to the supervisor, with the cause as the signal's value. That
 * needs no disk space, and a supervisor that does not know the signal ignores it.
 */
#pragma once

#include <signal.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/statvfs.h>
#include <uv.h>

#include "server/worker/runtime/tree.h"

#define EVICTION_SIGNAL SIGURG

enum eviction_cause {
    EVICTION_NONE,
    EVICTION_OVER_LIMIT,   /* The task exceeds its ephemeralStorage. */
    EVICTION_DISK_FULL,    /* The disk is nearly full, and the task exceeds its share. */
    EVICTION_STORE_FAILED, /* The file system of its volumes must be mounted again. */
    EVICTION_MEMORY_FULL,  /* See memory_guard.h. */
    EVICTION_UNMEASURED,   /* Some of its files cannot be measured, and may be too large. */
};

/* Return whether a task of this size is to be stopped. `limit_bytes` is 0 if it has no limit.
 * A task that has not written since `since_s`, the previous check, has not filled the disk. Files
 * that a task keeps from being measured may be all that the disk holds. */
enum eviction_cause eviction_decide(const struct statvfs *disk, struct tree_size size,
                                    uint64_t limit_bytes, int64_t since_s);

/* Return the stoppedReason for a cause, or NULL if `cause` is not one. */
const char *eviction_reason(int cause);

/* Make the supervisor of a task of the worker in `dir` stop it. `size` is only logged. */
void eviction_send(const char *dir, const char *task_id, struct tree_size size,
                   enum eviction_cause cause);

/* Watch the tasks of the worker in `dir`, which is copied. */
struct evictor *evictor_open(uv_loop_t *loop, const char *dir, bool is_fargate);

/* Close `evictor`, which may be NULL. It is freed in a later iteration of the loop. */
void evictor_close(struct evictor *evictor);
