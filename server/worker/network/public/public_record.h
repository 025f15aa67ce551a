/*
 * Records of how tasks are reached from outside: the file `public` in each task's subdirectory of
 * the worker's network directory.
 *
 * It is separate from the task's network record because processes other than the task's own may
 * change it. It is written only while `net` is locked, and stays until the directory is removed, so
 * an address or port is not reassigned before all its rules and routes are gone.
 */
#pragma once

#include "proto/supervise.pb-c.h"
#include "server/worker/network/network_subnet.h"

/* Read a task's record. The caller frees *out, which is NULL if the task has not requested a public
 * address. */
int public_read(const struct worker_net *net, const char *task_id, Supervise__Public **out);
int public_write(const struct worker_net *net, const Supervise__Public *public);
void public_free(Supervise__Public *public);

struct public_records {
    Supervise__Public **list;
    size_t count;
};

/* Read the records of all tasks. `net` must be locked. Call public_records_free() on *out even
 * after a failure. */
int public_records_read(const struct worker_net *net, struct public_records *out);
void public_records_free(struct public_records public_records);

SCOPED(Supervise__Public *, public_free);
SCOPED(struct public_records, public_records_free);
