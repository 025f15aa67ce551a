/*
 * A backup is a snapshot (storage/snapshot.h) in a file, with a digest that shows whether the file
 * is intact (storage/format.md). It is made while a manager runs, and restored where none does. Its
 * chunks may be encrypted with an operator's secret; integrity can be checked without the secret.
 *
 * Memory use is constant, whatever the size. A file is never trusted: any input yields a result,
 * never a crash.
 */
#pragma once

#include "server/base/bytes.h"
#include "storage/env/disk_key.h"
#include "storage/env/env.h"
#include "storage/log.h"

enum {
    BACKUP_FORMAT = 1,
    BACKUP_FORMAT_SEALED = 2,
    BACKUP_CLUSTER_MAX = 64,   /* Characters in a cluster id. */
    BACKUP_READ_MAX = 3 << 20, /* Upper bound, with a margin, on what one backup_read appends. */
    BACKUP_TERMS = 1 << 20,    /* Terms skipped when restoring; see backup_restore. */
};

enum backup_outcome {
    BACKUP_NOTHING = 1, /* The environment has no manager state, or an empty one. */
    BACKUP_END,         /* The file is complete. */
    BACKUP_BAD,         /* Not an intact backup; the report's `problem` says why. */
    BACKUP_EXISTS,      /* The directory already has a state. */
    BACKUP_BUSY,        /* Another process is using the directory. */
};

/* ---- creating a backup */

struct backup;

/* Start a backup of the environment's current state, encrypted with `kek` unless that is NULL. Free
 * *out before the environment and `kek`. */
int backup_open(struct env *env, const struct disk_kek *kek, struct backup **out);
void backup_free(struct backup *backup); /* Accepts NULL. */

/* Append the next bytes of the file, about 128 KiB, to the buffer. BACKUP_END: nothing was
 * appended. -ESTALE: the environment was grown or swapped meanwhile, so discard what was read and
 * start a new backup. */
int backup_read(struct backup *backup, struct buffer *out);

/* Pass the whole file to `write`, which returns 0 or an -errno that is passed up. Otherwise like
 * backup_read. */
int backup_write(struct env *env, const struct disk_kek *kek,
                 int (*write)(void *context, struct bytes bytes), void *context);

/* ---- reading a backup */

struct backup_report {
    char cluster[BACKUP_CLUSTER_MAX + 1];
    bool sealed;                /* The backup is encrypted. */
    struct log_applied applied; /* The last applied log entry in the backup, if it was read. */
    uint64_t bytes;             /* Bytes read. */
    char *problem;              /* Why the backup is not intact, or NULL if it is. */
    char *notes;                /* Lines for the operator about a restored state, or NULL. */
};

/* Read `fd` to its end, and return BACKUP_BAD unless it is an intact backup. `secret` decrypts an
 * encrypted backup; without one (len 0), its contents are not inspected. Always fills *out; release
 * it with backup_report_fini(). */
int backup_verify(int fd, struct bytes secret, struct backup_report *out);
/* Like backup_verify(), for the backup's creator, using the `kek` that was passed to
 * backup_open(). */
int backup_verify_with_kek(int fd, const struct disk_kek *kek, struct backup_report *out);
void backup_report_fini(struct backup_report *report);

/* Prepare this state for a manager, in a write transaction. If none can start from it, set
 * *out_problem to an error message. The caller frees that and *out_notes (see backup_report). */
typedef int backup_prepare(const void *context, struct txn *txn, char **out_problem,
                           char **out_notes);

/* Restore a backup into DIR/state, creating DIR if necessary. The whole file is verified first.
 * Then the tables are built in DIR/incoming, prepared, and moved into place atomically and durably.
 * After any failure, DIR has no state.
 *
 * The state belongs to no manager yet and has no log; see log_restored_get(). Its term is
 * BACKUP_TERMS above the backup's, so that nobody obeys orders issued after the backup. `fd` must
 * be a regular file. If the backup is encrypted with `secret`, so is the directory, with
 * `dir_secret`. */
int backup_restore(int fd, const char *dir, struct bytes secret, struct bytes dir_secret,
                   backup_prepare *prepare, const void *context, struct backup_report *out);

SCOPED(struct backup *, backup_free);
