/*
 * DIR/lab.json: a lab's options and processes.
 *
 * The file is replaced atomically on each change. It is used to restart a lab that was taken down,
 * and to find the processes of a killed daemon. It remains after the lab is taken down, and marks
 * the directory as a lab's.
 */
#pragma once

#include "server/base/scope.h"
#include "server/lab/layout.h"
#include "server/lab/proc.h"

enum record_outcome {
    RECORD_ABSENT = 1,  /* No lab.json, so no lab. */
    RECORD_DAMAGED = 2, /* The file exists but is invalid. */
};

struct record {
    struct layout_options options;
    struct proc daemon; /* The pid is 0 if the lab is down. */
    struct proc *nodes; /* Indexed by node; the pid is 0 if the node is not running. */
    size_t node_count;
    struct layout_pool
        *spares; /* The pool of each spare worker. An unused spare keeps its cluster. */
};

/* Create a record for a new lab, with nothing running. The caller frees the result. */
struct record *record_new(const struct layout_options *options);
void record_free(struct record *record);

/* Return the pool of `node`, which must be a spare worker. */
struct layout_pool *record_spare(const struct record *record, size_t node);

int record_load(const char *dir, struct record **out);
int record_save(const char *dir, const struct record *record);

SCOPED(struct record *, record_free);
