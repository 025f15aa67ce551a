/*
 * Takes scheduled backups, copies them elsewhere, and removes old ones (docs/guides/recovery.md).
 *
 * The leader takes a backup when one is due and reports it to the cluster, which accepts one per
 * due time. A manager whose report comes second removes its file. One backup makes up for all
 * missed due times. The manager that took the newest backup copies it, whether or not it is still
 * the leader.
 *
 * Every other manager then saves its own state, which is at least as new. These *twins* are not
 * recorded or copied. They keep a backup from being lost with one machine.
 *
 * Between two backups, the leader sends changes to the place of the copies (interim_copy.h).
 *
 * Taking and copying backups have separate controllers, so that a hanging target does not delay
 * backups.
 */
#pragma once

#include "proto/state.pb-c.h"
#include "server/base/bytes.h"
#include "server/manager/controllers/runner.h"
#include "server/manager/features/backups/backup_options.h"
#include "storage/env/disk_key.h"

struct backups;

/* Everything is borrowed until backups_close(). */
struct backups_config {
    const struct backup_options *options;
    const char *manager_dir; /* May be NULL if the options name a directory. */
    const char *manager, *cluster;
    struct runner *runner; /* The controllers are added to it. */
    struct env *env;
    const struct disk_key *disk_key; /* As in backup_key_choose(). */
    uint64_t manager_id;
    bool is_set_up; /* As in struct disk_options. */
};

/* Return NULL, or an error message about `options` and `manager_dir` that the caller frees. */
char *backups_check(const struct backups_config *config);
/* `config` must have passed backups_check(). The caller closes the result, even without a schedule.
 */
struct backups *backups_open(const struct backups_config *config);
/* Call after runner_free(). Accepts NULL. */
void backups_close(struct backups *backups);

/* Return whether the twin of the newest backup is overdue on this manager. Thread-safe. `config`
 * needs only its options, directory and names. */
bool backups_lack_twin(const struct backups_config *config, const State__Backups *known);

/* The next two functions are thread-safe and accept NULL. */
const struct backup_plan *backups_plan(const struct backups *backups); /* The result is borrowed. */
/* Append lines for /metrics. */
void backups_print(const struct backups *backups, struct buffer *out);
