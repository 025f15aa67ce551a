/*
 * A node's single LMDB environment: open it, run transactions, and walk its databases in key order.
 *
 * Everything durable is stored here, so one commit covers it: Raft term and vote, log entries, and
 * the tables that the log is applied to. One thread writes; any number read. Rules (evidence: LMDB
 * 0.9.24): only fully synced mode, except while an environment is being filled; no WRITEMAP, no
 * DUPSORT, no nested transactions; the map grows only while no transaction is open; read
 * transactions are short, because pages that they can see are not reused.
 *
 * Every value has a checksum (env_checksum.h). Reading a damaged one returns -EUCLEAN, and so does
 * looking up a missing key next to a damaged record. The checksum includes the database's index, so
 * add new databases at the end.
 *
 * A commit syncs twice. Changes that must be durable immediately, but may become visible later, are
 * journaled instead: recorded as they are made, and written with one sync to a journal next to the
 * data (storage/env/journal.h). Every write transaction starts by replaying the journaled changes
 * that are not committed.
 *
 * A struct env is a handle that stays valid while the environment behind it is swapped (env_swap)
 * or remapped (env_grow). Both wait until no transaction is open. A slow reader uses a long_read,
 * which they abort instead of waiting for it.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "server/base/bytes.h"
#include "server/base/scope.h"

struct env;
struct txn;
struct keyring; /* storage/env/seal.h */

/* Checksums and snapshots store a database's index in one byte. A snapshot's position stores the
 * index plus one, and reserves 255 for its end. */
enum { ENV_DATABASES_MAX = 254 };

enum env_outcome {
    ENV_ABSENT = 1,       /* No value under this key, or no further key. */
    ENV_JOURNAL_FULL = 2, /* Nothing was journaled: commit instead. */
};

/* Open the environment in an existing directory, creating missing databases. `names` lists the
 * databases, and `db` in the calls below is an index into it. Borrows `names`. The caller frees
 * *out after every transaction and long read has ended. -EUSERS: another process has it open for
 * writing. */
int env_open(const char *dir, size_t map_size, const char *const names[], size_t name_count,
             struct env **out);
void env_free(struct env *env); /* Accepts NULL. */

/* Like env_open, for an environment that may be encrypted. A new one is encrypted if `keys` is
 * given: the journal and all values except those from txn_put_plain. An existing one stays as it
 * is. `keys` may be NULL, and is borrowed until env_free. -ENOKEY: it is encrypted, and the keys
 * are missing. */
int env_open_sealed(const char *dir, size_t map_size, const char *const names[], size_t name_count,
                    struct keyring *keys, struct env **out);

/* Return the keys that encrypt its values, or NULL if it is not encrypted. */
struct keyring *env_keys(const struct env *env);

/* Like env_open_sealed, for an environment that is being bulk-loaded. Commits are not durable, and
 * a power failure may leave anything, until env_finish_filling has returned 0. After that it is
 * like any other. */
int env_open_filling(const char *dir, size_t map_size, const char *const names[], size_t name_count,
                     struct keyring *keys, struct env **out);
int env_finish_filling(struct env *env);

/* Open read-only, whether or not another process has it open. Creates and changes nothing in
 * data.mdb; databases that an older program did not create read as empty. -ENOENT: there is no
 * environment here, or its first database is missing. */
int env_open_readonly(const char *dir, const char *const names[], size_t name_count,
                      struct keyring *keys, struct env **out);

/* Begin the write transaction, in the one thread that writes. End *out with exactly one of
 * txn_commit and txn_abort. It starts with the journaled changes that are not committed. Like
 * env_read, it waits while the environment is grown or swapped, so do not begin one while holding a
 * transaction of the other kind. */
int env_write(struct env *env, struct txn **out);

/* Begin a read transaction, a frozen view of the last commit. Any thread may use it, one at a time.
 * End *out with txn_abort within a second. */
int env_read(struct env *env, struct txn **out);

/* A read that may take long: a frozen view of the last commit, accessed in short sections between
 * enter and leave, by one thread at a time. Once the environment has been grown or swapped, enter
 * always returns -ESTALE. Free *out before the environment. While it exists, pages that it can see
 * are not reused, so the file grows. */
struct long_read;
int env_long_read(struct env *env, struct long_read **out);
/* *out is valid until long_read_leave(). */
int long_read_enter(struct long_read *long_read, struct txn **out);
void long_read_leave(struct long_read *long_read);
void long_read_free(struct long_read *long_read); /* Accepts NULL. */

/* Frees `txn`, even on failure. Durable on return. -ENOSPC: disk full, nothing done. */
int txn_commit(struct txn *txn);
void txn_abort(struct txn *txn); /* Frees `txn`. Accepts NULL. */

/* Return whether this transaction has stored or removed anything. */
bool txn_changed(const struct txn *txn);

/* Return whether the write transaction has changed this database. */
bool txn_changed_db(const struct txn *txn, size_t db);

/* Return whether a read transaction has read this database without its newest changes, because they
 * were uncommitted when it began. */
bool txn_missed_changes(const struct txn *txn, size_t db);

/* A flag on the write transaction that tells the writer not to delay its commit. */
void txn_set_urgent(struct txn *txn);
bool txn_is_urgent(const struct txn *txn);

/* Space used and space mapped, in bytes. */
void env_size(struct env *env, size_t *out_used, size_t *out_map);

/* Get the free bytes on the disk. */
int env_space(const struct env *env, uint64_t *out);

/* Reserve `size` bytes of disk in a file next to the data, or release them (false: none were
 * reserved). Call between transactions. -ENOSPC: there is not enough space, and nothing is
 * reserved. */
int env_reserve(struct env *env, uint64_t size);
bool env_release_reserve(struct env *env);

/* Keep disk space allocated beyond the end of the data file, so that it can grow after others have
 * filled the disk: `size` bytes, or a sixteenth of a small disk. Allocates only while plenty of
 * space is free. Returns the bytes that it has, which is 0 on a file system that cannot do this. */
uint64_t env_keep_headroom(struct env *env, uint64_t size);

/* Preallocate the first `size` bytes of the data file, so that writes there need no more space on
 * file systems that overwrite in place. Call between transactions. -ENOSPC: there is not enough
 * space. */
int env_allocate(struct env *env, uint64_t size);

/* Map more of the file. Waits for transactions to end and aborts long reads. The calling thread
 * must have no open transaction. -EBUSY: a transaction did not end within a second, and nothing was
 * done. */
int env_grow(struct env *env, size_t map_size);

/* For the writer: return whether its last -ENOSPC was due to the map (which env_grow fixes) rather
 * than the disk. */
bool env_map_is_full(const struct env *env);

/* Return whether more than three quarters of the map are in use, as of the last commit. */
bool env_map_is_nearly_full(struct env *env);

/* Double the map if env_map_is_nearly_full. Call between transactions. Returns the same as
 * env_grow. */
int env_grow_if_needed(struct env *env);

/* Swap the environments behind two handles, and atomically and durably exchange their directories,
 * which must have the same parent. `next` must be completely filled and have no transactions. To
 * remove the old environment, free `next` and remove its directory. Waits like env_grow. -EBUSY,
 * -ENOSPC: nothing was done. After any other error, exit the process: either may be in place. */
int env_swap(struct env *env, struct env *next);

/* Durably rename a closed environment's directory. -EEXIST: the new name is taken. */
int env_rename(const char *from, const char *to);

const char *env_dir(const struct env *env); /* Borrowed until env_free. */

size_t env_mapped(const struct env *env); /* Bytes mapped, as in env_size. */

/* Remove a closed environment with its directory and journal, if it exists. After a power failure
 * the directory may reappear, empty. Foreign files are left alone and cause -ENOTEMPTY. */
int env_remove(const char *dir);

/* Free the reader slots of dead processes. Call at startup and periodically. */
int env_reap_readers(struct env *env);

/* Read one value. Returns ENV_ABSENT if there is none; *out is then untouched. *out is
 * borrowed: in a read transaction until it ends, in a write transaction until the next write. */
int txn_get(struct txn *txn, size_t db, struct bytes key, struct bytes *out);

/* Like txn_get, for a value that is used immediately. It is valid until the next txn_peek at the
 * latest. */
int txn_peek(struct txn *txn, size_t db, struct bytes key, struct bytes *out);

/* Get the first and last key of a database without reading their values. ENV_ABSENT: it is empty.
 * Borrowed, as from txn_get. */
int txn_bounds(struct txn *txn, size_t db, struct bytes *out_first, struct bytes *out_last);

/* Count the keys in a database. */
int txn_count(struct txn *txn, size_t db, size_t *out);

/* Store a copy of one value. -ENOSPC: the map is full (env_grow), and the transaction must be
 * aborted. */
int txn_put(struct txn *txn, size_t db, struct bytes key, struct bytes value);

/* Like txn_put, for a value of at most 16 bytes that reveals no more than its key, such as a
 * number. It is never encrypted. */
int txn_put_plain(struct txn *txn, size_t db, struct bytes key, struct bytes value);

/* Like txn_put, for a key above all others in the database. Fills pages in order. */
int txn_append(struct txn *txn, size_t db, struct bytes key, struct bytes value);
int txn_append_plain(struct txn *txn, size_t db, struct bytes key, struct bytes value);

/* Remove one key, or return ENV_ABSENT. */
int txn_del(struct txn *txn, size_t db, struct bytes key);

/* ---- the journal */

/* Create the journal with `capacity` bytes, unless it is already open. Until then nothing is
 * journaled. Call between transactions, in the thread that writes. */
int env_journal_enable(struct env *env, size_t capacity);

/* Put, append or truncate, and record the change for txn_sync_journal. Truncating removes all keys
 * from `from` on. */
int txn_put_journaled(struct txn *txn, size_t db, struct bytes key, struct bytes value);
int txn_append_journaled(struct txn *txn, size_t db, struct bytes key, struct bytes value);
int txn_truncate_journaled(struct txn *txn, size_t db, struct bytes from);

/* Make this transaction's journaled changes, and only those, durable. The transaction continues.
 * ENV_JOURNAL_FULL: there is no journal, it is full, or this transaction began by replaying it.
 * Errors are those of a commit. */
int txn_sync_journal(struct txn *txn);

/* Count the journal batches that the next write transaction would replay, and their bytes in the
 * file. Call while no write transaction is open. -EBADMSG, as when opening: the journal is damaged,
 * or belongs to a newer state than this one. */
int env_journal_scan(struct env *env, size_t *out_count, size_t *out_bytes);

/* Walk the operations in these batches, which are valid during the call. `each` returns 0 to
 * continue, or an -errno that is passed up. -EBADMSG can also occur spuriously while another
 * process writes. */
struct env_journal_op {
    bool truncates; /* All keys from `key` on were removed. Otherwise `key` was put. */
    size_t db;
    struct bytes key, value;
};
int env_journal_walk(struct env *env, int (*each)(void *context, const struct env_journal_op *op),
                     void *context);

/* A cursor over one database. While it is open, the write transaction may only change that database
 * through cursor_del. Close *out before its transaction ends. Values also become invalid when it
 * moves or closes. Its first move must be cursor_seek or cursor_last. */
struct cursor;
int cursor_open(struct txn *txn, size_t db, struct cursor **out);
int cursor_open_keys(struct txn *txn, size_t db, struct cursor **out); /* Returns empty values. */
void cursor_close(struct cursor *cursor);                              /* Accepts NULL. */

/* Move to the first key >= `from`, the next key, the previous one, or the last one. ENV_ABSENT:
 * there is none. Outputs are borrowed, as from txn_get. */
int cursor_seek(struct cursor *cursor, struct bytes from, struct bytes *out_key, struct bytes *out);
int cursor_next(struct cursor *cursor, struct bytes *out_key, struct bytes *out);
int cursor_prev(struct cursor *cursor, struct bytes *out_key, struct bytes *out);
int cursor_last(struct cursor *cursor, struct bytes *out_key, struct bytes *out);
int cursor_del(struct cursor *cursor); /* Remove the current record; continue with cursor_next. */

SCOPED(struct env *, env_free);
SCOPED(struct txn *, txn_abort);
SCOPED(struct long_read *, long_read_free);
SCOPED(struct cursor *, cursor_close);
