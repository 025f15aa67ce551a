/*
 * The state that an agent keeps across restarts: its id, the highest term, its tasks and their last
 * reports. Stored in LMDB, in DIR/db.
 *
 * Changes are buffered and written by one synced commit. Do not act on a change before it is
 * committed.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "proto/supervise.pb-c.h"
#include "server/base/list.h"
#include "server/base/scope.h"

struct store;

enum store_outcome {
    STORE_ABSENT = 1,
};

/* Open the database, or create it with a worker id derived from `seed`. The caller frees *out.
 * -EUSERS: another agent uses this directory. -EUCLEAN: the database is not a worker's, or is from
 * a newer version. */
int store_open(const char *dir, uint64_t seed, struct store **out);
void store_free(struct store *store);

/* Like store_open(), for a worker whose directory may be encrypted. Converts it to the state that
 * `encryption` specifies. `encryption` must be unlocked and is borrowed until store_free(); NULL
 * means plaintext. -ENOKEY: the directory is encrypted and the key is missing. */
struct encryption;
int store_open_sealed(const char *dir, uint64_t seed, struct encryption *encryption,
                      struct store **out);

/* Reserve disk space, so that the agent can continue when the disk is full. If there is too little
 * now, each commit tries again. */
void store_reserve_space(struct store *store);

/* 32 hex digits. Borrowed until store_free(). */
const char *store_worker_id(const struct store *store);

/* The highest term seen, 0 at first. */
uint64_t store_term(const struct store *store);

/* Buffer changes. Each function copies its arguments. */
void store_put_term(struct store *store, uint64_t term);
void store_put_encryption_due(struct store *store); /* The next start encrypts the directory. */
void store_put_managers(struct store *store, const Supervise__Managers *managers);
void store_put_credentials(struct store *store, const Supervise__Credentials *credentials);
void store_put_task(struct store *store, const Supervise__Task *task);
void store_put_definition(struct store *store, const Worker__Definition *definition);
void store_put_report(struct store *store, const Command__TaskReport *report);
void store_drop_task(struct store *store, const char *task_id); /* Also drops its report. */

/* Roll back the changes buffered since the mark. A commit invalidates the mark. */
struct list *store_mark(struct store *store);
void store_roll_back(struct store *store, struct list *mark);

/* Whether there are changes that were not committed. */
bool store_has_changes(const struct store *store);

/* Commit the buffered changes, if any. On failure they stay buffered for the next call. -ENOSPC:
 * the disk is full. */
int store_commit(struct store *store);

/* Call each(context, task, report) for every task; report is NULL if there is none. Both are
 * borrowed during the call. Removes definitions that no task uses. */
int store_each_task(struct store *store,
                    void (*each)(void *context, const Supervise__Task *task,
                                 const Command__TaskReport *report),
                    void *context);

/* Read a definition, or return STORE_ABSENT. The caller frees *out. */
int store_get_definition(struct store *store, const char *family, uint32_t revision,
                         Worker__Definition **out);

/* Read the last stored value, or return STORE_ABSENT. The caller frees *out. */
int store_get_managers(struct store *store, Supervise__Managers **out);
int store_get_credentials(struct store *store, Supervise__Credentials **out);

SCOPED(struct store *, store_free);
