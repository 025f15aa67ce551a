/*
 * The child processes of `cais volume-standby`. Each does one piece of work that blocks, and writes
 * volume.StandbyNews to a pipe. It has a process group of its own, and ends with its parent.
 */
#pragma once

#include <sys/types.h>

#include "proto/volume_standby.pb-c.h"
#include "server/base/list.h"
#include "server/net/grpc/frame.h"

enum child_kind {
    CHILD_ROUND,
    CHILD_BACKFILL,
    CHILD_SCAN,
    CHILD_CHECK,
    CHILD_UPKEEP,
    CHILD_MOVE_IN,
    CHILD_CONNECTION
};

struct child {
    struct list link;
    enum child_kind kind;
    Volume__StandbyOrder *order; /* That it acts on, or NULL; for a check, one with its peer. */
    uint64_t started_ms;
    bool is_killed;
    pid_t pid;
    int fd;
    struct frame_reader input;
};

static inline struct child *child_of(struct list *link)
{
    return list_entry(link, struct child, link);
}

/* Start a child and append it to `children`. Copies `order`, which may be NULL. Like fork(), this
 * returns in both processes: the child has `pid` 0 and its end of the pipe, and has closed
 * `unneeded_fd` unless that is -1. Returns NULL on failure. */
struct child *child_fork(struct list *children, enum child_kind kind,
                         const Volume__StandbyOrder *order, int unneeded_fd);

/* Kill it and its descendants. Its pipe then ends. */
void child_kill(struct child *child);

/* Kill it, wait for it, and remove it from its list. */
void child_free(struct child *child);
