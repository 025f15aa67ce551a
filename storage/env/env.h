/*
 * The one LMDB environment of a node: open, transact, and walk its databases in key order.
 *
 * Everything durable lives here, so one commit covers it: Raft term and vote, log
 * entries, and the tables the log is applied to. One thread writes; any number read.
 * Rules (evidence: LMDB 0.9.24): fully synced mode only, but for one that is being filled; no
 * WRITEMAP, no DUPSORT, no nested transactions; the map grows only while no transaction is open;
 * read transactions are short, since pages they can see are not used again.
 *
 * Every value has a checksum (env_check.h): reading one that was damaged is -EUCLEAN, and so is
 * looking for a key next to a damaged record. A database's index goes into it: new ones are added
 * behind the others.
 *
 * A commit syncs twice. What must be durable at once, and may become visible later, is secured
 * instead: noted as it is done, and written to a journal beside the data by one sync
 * (storage/env/journal.h). Every write transaction begins with all that was secured and not
 * committed.
 *
 * A struct env is a handle that stays while what it stands for is exchanged (env_adopt) or mapped
 * anew (env_grow). Both wait until no transaction is open; a long reader is a picture, which
 * they take away instead of waiting for it.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/base/bytes.h"
#include "proto/base/scope.h"

struct env;
struct txn;
struct keyring; /* storage/env/seal.h */

enum env_outcome {
    ENV_ABSENT = 1,  /* No value under this key, or no further key. */
    ENV_NO_ROOM = 2, /* Nothing was secured: commit. */
};

/* Open the environment in an existing directory with `names` as its databases, in an order
 * that is the caller's own: db in the calls below is an index into it. Databases that are
 * not there yet are made. Borrows names. Gives *out to the caller, who frees it after every
 * transaction and picture has ended. -EUSERS: another process has it open for writing. */
int env_open(const char *dir, size_t map_size, const char *const names[], size_t name_count,
             struct env **out);
void env_free(struct env *env); /* NULL is fine. */

/* The same for one that may be enciphered. A new one is, if there are keys: all values but those
 * put by txn_put_plain, and the journal. One that is there stays what it is, with keys or without.
 * keys is borrowed until env_free, and may be NULL. -ENOKEY: it is enciphered, and has not the keys
 * for it. */
int env_open_sealed(const char *dir, size_t map_size, const char *const names[], size_t name_count,
                    struct keyring *keys, struct env **out);

/* By which keys its values are enciphered; NULL: they are not. */
struct keyring *env_keys(const struct env *env);

/* env_open_sealed for an environment that is being filled: commits are not durable, and a power cut
 * may leave anything, until env_settle has returned 0; from then on it is like any other. */
int env_open_filling(const char *dir, size_t map_size, const char *const names[], size_t name_count,
                     struct keyring *keys, struct env **out);
int env_settle(struct env *env);

/* Open for reading only, beside a process that has it open or without one. Neither makes nor
 * changes anything in data.mdb: databases that it lacks, as an older program made it, are read as
 * empty ones. -ENOENT: there is no environment here, or it lacks the first of them. */
int env_open_readonly(const char *dir, const char *const names[], size_t name_count,
                      struct keyring *keys, struct env **out);

/* Begin the write transaction, in the one thread that writes. Gives *out; end it with exactly one
 * of txn_commit and txn_abort. It begins with what was secured and not committed. Waits, as
 * env_read, while the environment is grown or exchanged: begin none while holding one of another
 * kind. */
int env_write(struct env *env, struct txn **out);

/* Begin a read transaction: a frozen picture of the last commit. Any thread, used by one
 * at a time. Gives *out; end it with txn_abort, within a second. */
int env_read(struct env *env, struct txn **out);

/* A reader that may take long: a frozen picture of the last commit, looked at between enter and
 * leave, which are short, in one thread at a time. -ESTALE from enter, for ever: the environment
 * was grown or exchanged meanwhile and the picture is gone. Gives *out; free it before the
 * environment. While it lives, pages it can see are not used again: the file grows. */
struct picture;
int env_picture(struct env *env, struct picture **out);
int picture_enter(struct picture *picture, struct txn **out); /* *out is borrowed until leave. */
void picture_leave(struct picture *picture);
void picture_free(struct picture *picture); /* NULL is fine. */

int txn_commit(struct txn *txn); /* Takes txn, on failure too. Durable on return. -ENOSPC: disk
                                    full, nothing done. */
void txn_abort(struct txn *txn); /* Takes txn. NULL is fine. */

/* Has anything been stored or removed in this transaction? */
bool txn_changed(const struct txn *txn);

/* Has the write transaction changed this database? */
bool txn_changed_db(const struct txn *txn, size_t db);

/* Has a read transaction read this database without its newest changes, because the write
 * transaction had not committed them when the reader began? */
bool txn_missed_changes(const struct txn *txn, size_t db);

/* A mark on the write transaction, for the writer: its changes should not wait for their commit. */
void txn_set_urgent(struct txn *txn);
bool txn_is_urgent(const struct txn *txn);

/* Space used and space mapped, in bytes. */
void env_size(struct env *env, size_t *out_used, size_t *out_map);

/* Free bytes on the disk. */
int env_space(const struct env *env, uint64_t *out);

/* Keep so many bytes of the disk in reserve, in a file beside the data; or give them back to the
 * disk (false: there were none). Between transactions. -ENOSPC: there are not so many, and none are
 * kept. */
int env_reserve(struct env *env, uint64_t size);
bool env_release_reserve(struct env *env);

/* Have the first `size` bytes of the data on the disk, whatever fills it later: writes among them
 * need no more space, on file systems that overwrite in place. Between transactions. -ENOSPC: there
 * are not so many. */
int env_allocate(struct env *env, uint64_t size);

/* Map more of the file. Waits for transactions to end, takes pictures away; the caller's thread may
 * have no transaction open. -EBUSY: one did not end within a second; nothing was done. */
int env_grow(struct env *env, size_t map_size);

/* For the writer: what was full when it last got -ENOSPC, the map (env_grow mends it) or the disk?
 */
bool env_map_is_full(const struct env *env);

/* Is more than three quarters of the map in use, as of the last commit? */
bool env_lacks_room(struct env *env);

/* Between transactions: map twice as much if env_lacks_room. Outcomes as env_grow. */
int env_make_room(struct env *env);

/* Exchange the environments behind two handles, on disk too: their directories, which have one
 * parent, change places in one step that is durable on return. `next` must be settled and without
 * transactions; to be rid of the old one, free next and remove its directory. Waits as env_grow.
 * -EBUSY, -ENOSPC: nothing was done. Any other error: end the process; either may be in place. */
int env_adopt(struct env *env, struct env *next);

/* Rename a closed environment's directory to a name that is free; durable on return. -EEXIST: it is
 * not. */
int env_place(const char *from, const char *to);

const char *env_dir(const struct env *env); /* Borrowed until env_free. */

size_t env_mapped(const struct env *env); /* Bytes mapped, as env_size. */

/* Remove a closed environment with its directory and journal. After a power cut the directory may
 * be back, empty. There may be none; a file that is not an environment's stays, and -ENOTEMPTY
 * tells. */
int env_remove(const char *dir);

/* Free the reader slots of processes that died. Call at start and now and then. */
int env_reap_readers(struct env *env);

/* Read one value. Returns ENV_ABSENT if there is none; *out is then untouched. *out is
 * borrowed: in a read transaction until it ends, in a write transaction until the next write. */
int txn_get(struct txn *txn, size_t db, struct bytes key, struct bytes *out);

/* txn_get for a value that is used at once: borrowed until the next txn_peek at the latest. */
int txn_peek(struct txn *txn, size_t db, struct bytes key, struct bytes *out);

/* The first and the last key of a database, whatever is under them. ENV_ABSENT: it has none.
 * Borrowed as by txn_get. */
int txn_bounds(struct txn *txn, size_t db, struct bytes *out_first, struct bytes *out_last);

/* How many keys a database has. */
int txn_count(struct txn *txn, size_t db, size_t *out);

/* Store one value. Copies. -ENOSPC: the map is full (env_grow), the transaction must be aborted. */
int txn_put(struct txn *txn, size_t db, struct bytes key, struct bytes value);

/* txn_put for a value that tells no more than its key, a number for example: it is never
 * enciphered. At most 16 bytes. */
int txn_put_plain(struct txn *txn, size_t db, struct bytes key, struct bytes value);

/* txn_put for a key above all others in the database: fills pages in order. */
int txn_append(struct txn *txn, size_t db, struct bytes key, struct bytes value);
int txn_append_plain(struct txn *txn, size_t db, struct bytes key, struct bytes value);

/* Remove one key; ENV_ABSENT if there was none. */
int txn_del(struct txn *txn, size_t db, struct bytes key);

/* ---- the journal */

/* Open the journal, or make it with room for so many bytes; until then nothing is secured. Between
 * transactions, in the thread that writes. */
int env_journal(struct env *env, size_t room);

/* Put, append or remove, as above, and note it for txn_secure. Cut removes the keys from one on. */
int txn_put_noted(struct txn *txn, size_t db, struct bytes key, struct bytes value);
int txn_append_noted(struct txn *txn, size_t db, struct bytes key, struct bytes value);
int txn_cut_noted(struct txn *txn, size_t db, struct bytes from);

/* Make durable what this transaction has noted, and only that; it goes on. ENV_NO_ROOM: there is no
 * journal, its room is used up, or this transaction began with what is in it. -errno: as of a
 * commit. */
int txn_secure(struct txn *txn);

/* The batches in the journal with which the next write transaction would begin, and their bytes in
 * the file. Call it when none is open. -EBADMSG, as of opening: the journal is damaged, or belongs
 * to a newer state than this one. */
int env_journal_look(struct env *env, size_t *out_count, size_t *out_bytes);

/* Walk the notes in these batches. Borrowed during the call; `each` returns 0 to go on, or -errno,
 * which is passed up. -EBADMSG, and beside a process that writes, also by chance. */
struct env_note {
    bool cuts; /* Every key from this one on was removed; or else it was put. */
    size_t db;
    struct bytes key, value;
};
int env_journal_walk(struct env *env, int (*each)(void *context, const struct env_note *note),
                     void *context);

/* A cursor over one database. The write transaction may change the database while a cursor
 * is open only through cursor_del. Gives *out; close it before its transaction ends. Values are
 * borrowed until it moves or closes, too. */
struct cursor;
int cursor_open(struct txn *txn, size_t db, struct cursor **out);
int cursor_open_keys(struct txn *txn, size_t db, struct cursor **out); /* Values come empty. */
void cursor_close(struct cursor *cursor);                              /* NULL is fine. */

/* Move to the first key >= from, the next key, the previous one, or the last one. ENV_ABSENT: there
 * is none. Outputs are borrowed as by txn_get. */
int cursor_seek(struct cursor *cursor, struct bytes from, struct bytes *out_key, struct bytes *out);
int cursor_next(struct cursor *cursor, struct bytes *out_key, struct bytes *out);
int cursor_prev(struct cursor *cursor, struct bytes *out_key, struct bytes *out);
int cursor_last(struct cursor *cursor, struct bytes *out_key, struct bytes *out);
int cursor_del(struct cursor *cursor); /* Remove where it stands; go on with cursor_next. */

SCOPED(struct env *, env_free);
SCOPED(struct txn *, txn_abort);
SCOPED(struct picture *, picture_free);
SCOPED(struct cursor *, cursor_close);
