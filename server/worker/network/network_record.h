/*
 * Records of the networks of a worker's tasks, and the packet filter rules that are derived from
 * them.
 *
 * Files in a task's directory: `network` is its record, and `left` is the record after removal has
 * started. `ruled` exists while there may be rules for the task, and `live` while there definitely
 * are.
 */
#pragma once

#include "proto/supervise.pb-c.h"
#include "server/base/bytes.h"
#include "server/worker/network/network_subnet.h"

enum network_record_outcome {
    RECORDS_REFUSED = 1, /* nft failed; the caller frees *out_problem. */
    RECORD_ABSENT = 2,   /* There is no record, or it is damaged. */
};

struct records {
    Supervise__Network **list;
    size_t count;
    char **bare; /* Tasks with a directory but no record: half created or half removed. */
    size_t bare_count;
};

/* Read all records of `net`, which must be locked. Call records_free() on *out even after a
 * failure. */
int records_read(const struct worker_net *net, struct records *out);
void records_free(struct records records);

/* Write a task's record, mark it as removed, and read it in either state. The task must have a
 * directory in `net`, which need not be locked. The read functions return RECORD_ABSENT, or set
 * *out, which the caller frees. */
int record_write(const struct worker_net *net, const Supervise__Network *network);
int record_remove(const struct worker_net *net, const char *task_id);
int record_read(const struct worker_net *net, const char *task_id, Supervise__Network **out);
int record_read_removed(const struct worker_net *net, const char *task_id,
                        Supervise__Network **out);

/* Update the packet filter if the task's record has been added or removed since the last update.
 * `net` must be locked. One update covers all tasks whose callers are waiting for the lock, so that
 * the others find nothing to do. On RECORDS_REFUSED the caller frees *out_problem. */
int record_apply(const struct worker_net *net, const char *task_id, char **out_problem);

/* Write all rules, whether or not anything has changed. */
int records_apply(const struct worker_net *net, char **out_problem);

/* Set the commands that fill the table's peer sets, now and whenever the table is created. `net`
 * must be locked. */
int records_apply_peers(const struct worker_net *net, const struct buffer *commands,
                        char **out_problem);

/* Run arbitrary commands with nft. */
int records_run(const struct worker_net *net, const struct buffer *commands, char **out_problem);

/* Remove all rules of `net`. */
int records_remove_rules(const struct worker_net *net, char **out_problem);

/* Set the rules inside this thread's network namespace: rules_write_netns(), and
 * rules_write_netns_dns() unless `dns_server` is 0. */
int record_apply_netns(bool short_loopback, uint32_t dns_server, char **out_problem);

SCOPED(struct records, records_free);
