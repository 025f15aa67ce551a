/*
 * An environment's journal, which makes changes durable before the next commit with a single write.
 *
 * An LMDB commit syncs twice: the data pages, then the meta page. A journal batch is durable after
 * one synced in-place write, so the commit can come later and cover many batches. A batch belongs
 * to the write transaction that made it, identified by its id, which grows by one with each commit.
 * Once that commit is on disk its batches are obsolete, and the file is overwritten from the start.
 * Nothing is ever erased.
 *
 * The file, in pages of 4 KiB (storage/format.md):
 *   header | batch 0 of transaction n | batch 1 | ... | obsolete batches of transaction n - 1 | ...
 *
 *   J1  Batch k + 1 is written only after batch k is durable. So a batch with a bad checksum is
 *       the last one, torn and never acknowledged. If a later batch of the same transaction
 *       follows it, the file is damaged.
 *   J2  A batch of a future transaction means that commits were lost: the data file does not
 *       belong to this journal.
 *   J3  Each batch carries the file's random salt, so user data is never mistaken for a batch.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "server/base/bytes.h"
#include "server/base/scope.h"

struct journal;

enum journal_outcome {
    JOURNAL_ABSENT = 1, /* There is no journal. */
    JOURNAL_FULL = 2,   /* There is no space for this batch: commit instead. */
};

/* Open a directory's journal, or durably create one with at least `capacity` bytes. `sealed` marks
 * its batches as encrypted, so that older programs refuse it. The caller frees *out. -EBADMSG: the
 * file is not a journal. -EPROTONOSUPPORT: it is from a newer version. */
int journal_open(int dir_fd, bool readonly, struct journal **out); /* May return JOURNAL_ABSENT. */
int journal_create(int dir_fd, size_t capacity, bool sealed,
                   struct journal **out);   /* -EEXIST: it already exists. */
void journal_free(struct journal *journal); /* Accepts NULL. */

/* Pass a transaction's batches to `each` in order, and position the next write after them. A batch
 * is valid during the call. `each` returns 0 to continue or an -errno that is passed up, and may be
 * NULL to only scan. -EBADMSG: J1 or J2 is violated. */
int journal_read(struct journal *journal, uint64_t transaction,
                 int (*each)(void *context, struct bytes batch), void *context);

/* Write one more batch, which is durable on return, or return JOURNAL_FULL. After any other failure
 * it may or may not be on disk, and the next batch overwrites it. */
int journal_write(struct journal *journal, uint64_t transaction, struct bytes batch);

/* Mark all batches as obsolete, after their transaction was committed. */
void journal_clear(struct journal *journal);

/* Return the number and total size of the batches written or found since the last clear. */
size_t journal_count(const struct journal *journal);
size_t journal_bytes(const struct journal *journal);

SCOPED(struct journal *, journal_free);
