/*
 * Verifies a manager's storage. It reads everything and changes nothing, whether the manager is
 * stopped or running.
 *
 * LMDB has no page checksums, so a corrupt page can crash the process that reads it. Verify a
 * possibly damaged file in a child process.
 */
#pragma once

#include "server/api/state/tables.h"
#include "storage/log.h"

struct storage_report {
    struct log_identity identity;
    struct log_vote vote;
    struct log_applied applied;
    uint64_t log_first, log_last; /* 0 if the log is empty. */
    uint64_t damaged_entry; /* The first entry that is missing or has a bad checksum; 0 if none. */
    size_t records[TABLE_COUNT];
    char *problem; /* Description of the first error found; NULL if the storage is intact. */
};

/* Verify the format, the checksum of every log entry and record, that the log has no gap to the
 * tables, and that the tables are consistent. Release *out with storage_report_fini(). Fails only
 * on a read error. */
int storage_verify(struct txn *txn, struct storage_report *out);
void storage_report_fini(struct storage_report *report);

/* Check that this version can run a manager from a restored state (storage/backup.h). If not, set
 * *out_problem to an error message that the caller frees. Otherwise drop the state's orders for
 * volumes, and describe its settings in *out_notes, which the caller frees. `context` is a
 * struct restore_options, or NULL for the defaults. */
int storage_prepare_restored(const void *context, struct txn *txn, char **out_problem,
                             char **out_notes);

/* Pass every log entry and record as one line of JSON to `line`, which returns 0, or -errno to be
 * passed up. */
int storage_dump(struct txn *txn, int (*line)(void *context, struct bytes json), void *context);
