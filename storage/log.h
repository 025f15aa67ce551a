/*
 * The Raft log and Raft's other persistent state: term and vote, the last entry applied to the
 * tables, and the configuration as of that entry.
 *
 * Entries have consecutive indexes. Each has a CRC-32C over its term, type and bytes, which is
 * checked on every read. An entry is {index, term, type, bytes}; its meaning is opaque here. All
 * calls work within the caller's transaction. Changes to the vote and entries, including
 * truncation, are journaled, so txn_sync_journal makes them durable without a commit.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "storage/env/env.h"

/* The format of this log. Format 1 can no longer be read. */
enum { LOG_FORMAT = 2 };

enum log_outcome {
    LOG_ABSENT = 1, /* No entry at this index, or nothing stored yet. */
};

struct log_entry {
    uint64_t term;
    uint8_t type;      /* Numbered as in libraft. */
    struct bytes data; /* Borrowed, as from txn_get. */
};

/* Raft 3.4: must be durable before any message that depends on it. Initially all zeroes. */
struct log_vote {
    uint64_t term;
    uint64_t voted_for;
};

/* The last entry that was applied to the tables. Initially all zeroes. */
struct log_applied {
    uint64_t index;
    uint64_t term;
    uint64_t configuration_index; /* Index of the newest applied configuration; 0: none. */
};

/* The unchecked values that log_format() and log_owner() wrote. Initially all zeroes. */
struct log_identity {
    uint64_t format;
    uint64_t owner;
};
int log_identity_get(struct txn *txn, struct log_identity *out);

/* Write or check the format version. -EPROTONOSUPPORT: the database has a newer format.
 * -EPROTOTYPE: it has an older one that is no longer supported. */
int log_format(struct txn *txn);
int log_format_check(struct txn *txn); /* Only checks; a missing version is accepted. */

/* Write or check the id of the manager that owns this state. -ENOTUNIQ: it is another manager's.
 * Two managers with one id would vote twice in a term. */
int log_owner(struct txn *txn, uint64_t id);

/* This manager's identity, stored before it has a log: its id, which log_owner then checks, its
 * cluster, and its original member record (server/consensus/members/member.h). LOG_ABSENT:
 * there is none yet. Strings are NUL-terminated and borrowed, as from txn_get. */
struct log_self {
    uint64_t id;
    const char *cluster;
    const char *record;
};

int log_self_get(struct txn *txn, struct log_self *out);
int log_self_put(struct txn *txn, const struct log_self *identity);

/* Get the cluster of a restored backup from which no manager has started yet. LOG_ABSENT: the state
 * is not such a backup. The string is NUL-terminated and borrowed, as from txn_get. */
int log_restored_get(struct txn *txn, const char **out_cluster);
/* Pass NULL when a manager starts from the backup. */
int log_restored_put(struct txn *txn, const char *cluster);

/* Whether this manager has restarted the cluster alone, from a backup or after the majority was
 * lost. Workers may then not have found it yet. */
int log_alone_get(struct txn *txn, bool *out);
int log_alone_put(struct txn *txn, bool alone);

int log_vote_get(struct txn *txn, struct log_vote *out);
int log_vote_put(struct txn *txn, const struct log_vote *vote);

int log_applied_get(struct txn *txn, struct log_applied *out);
int log_applied_put(struct txn *txn, const struct log_applied *applied);

/* The configuration as of applied.configuration_index. LOG_ABSENT: none. */
int log_configuration_get(struct txn *txn, struct bytes *out);
int log_configuration_put(struct txn *txn, struct bytes configuration);

/* Get the first and last index, or return LOG_ABSENT if the log is empty. */
int log_bounds(struct txn *txn, uint64_t *out_first, uint64_t *out_last);

/* Store a copy of an entry after the last one, or as the first. */
int log_append(struct txn *txn, uint64_t index, const struct log_entry *entry);

/* Remove every entry from `index` on. */
int log_truncate(struct txn *txn, uint64_t index);

/* Remove at most `max_count` of the oldest entries, up to and including `up_to`. Stores their
 * number in *out_removed. */
int log_trim(struct txn *txn, uint64_t up_to, uint64_t max_count, uint64_t *out_removed);

/* Read one entry. LOG_ABSENT: there is none. -EUCLEAN: its checksum does not match. */
int log_get(struct txn *txn, uint64_t index, struct log_entry *out);

/* Read every entry. -EUCLEAN: the one at *out_index is damaged or missing. */
int log_verify(struct txn *txn, uint64_t *out_index);

/* Changes that are in the journal but not committed (storage/env/env.h): how the log continues
 * beyond what transactions show. All zeroes if there are none. Returns the same as
 * env_journal_walk. */
struct log_journaled {
    size_t batches;
    uint64_t last; /* The last entry's index; 0: no entries were stored or removed. */
    struct log_vote vote;
};
int log_journaled_get(struct env *env, struct log_journaled *out);

/* What a snapshot needs besides its tables to become a manager's state with an empty log. */
struct log_head {
    uint64_t owner;
    const char *cluster; /* As in log_self; NULL: not known. */
    const char *record;
    struct log_vote vote;
    struct log_applied applied;
    struct bytes configuration;
};

/* Write the head and the format into an environment that has none, or has another manager's. */
int log_install(struct txn *txn, const struct log_head *head);

/* Walk the entries from an index on. `each` returns 0 to continue, or an -errno that is passed
 * up. */
int log_walk(struct txn *txn, uint64_t from,
             int (*each)(void *context, uint64_t index, const struct log_entry *entry),
             void *context);
