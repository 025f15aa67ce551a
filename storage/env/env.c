#include "storage/env/env.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "storage/env/env_checksum.h"
#include "storage/env/env_value.h"

enum { FULL_BLOCKS = 64 };

/* Name of an empty marker database that every environment has. It shows that values have
 * checksums. */
static const char checksum_marker[] = "checked";
/* Name of the marker database in environments whose values are encrypted. */
static const char sealed_marker[] = "sealed";

struct cursor {
    MDB_cursor *mdb;
    struct txn *txn;
    size_t db;
    bool keys_only;
    struct buffer value; /* The decrypted value. */
};

int env_errno(int rc)
{
    switch (rc) {
    case MDB_SUCCESS:
        return 0;
    case MDB_MAP_FULL:
        return -ENOSPC;
    case MDB_CORRUPTED:
    case MDB_PANIC:
    case MDB_INVALID:
    case MDB_VERSION_MISMATCH:
    case MDB_PAGE_NOTFOUND:
    case MDB_INCOMPATIBLE:
        return -EUCLEAN;
    case MDB_READERS_FULL:
    case MDB_MAP_RESIZED:
        return -EAGAIN;
    default:
        return rc > 0 ? -rc : -EIO;
    }
}

/* Like env_errno, for calls that write. Also records whether the map or the disk was full. */
static int write_errno(struct env *env, int rc)
{
    if (rc == MDB_MAP_FULL || rc == ENOSPC)
        env->map_full = rc == MDB_MAP_FULL;
    return env_errno(rc);
}

bool env_map_is_full(const struct env *env)
{
    return env->map_full;
}

static MDB_val to_val(struct bytes bytes)
{
    return (MDB_val){.mv_size = bytes.len, .mv_data = (void *)bytes.base};
}

static struct bytes from_val(MDB_val val)
{
    return (struct bytes){.base = val.mv_data, .len = val.mv_size};
}

static int begin(struct env *env, unsigned flags, struct txn **out)
{
    struct txn *txn = mem_new(struct txn);
    int r;

    txn->env = env;
    env_hold(env);
    /* Do this before taking the snapshot, because a commit may come in between. */
    pthread_mutex_lock(&env->lock);
    memcpy(txn->missed, env->uncommitted, sizeof txn->missed);
    pthread_mutex_unlock(&env->lock);
    r = env_errno(mdb_txn_begin(env->mdb, NULL, flags, &txn->mdb));
    if (r < 0) {
        env_release(env);
        free(txn);
        return err_new(r);
    }
    value_begin(txn, !(flags & MDB_RDONLY));
    *out = txn;
    return 0;
}

int env_write(struct env *env, struct txn **out)
{
    scope(txn_abort) struct txn *txn = NULL;
    int r = begin(env, 0, &txn);

    if (r == 0)
        r = txn_replay(txn);
    if (r < 0)
        return err_up(r);
    *out = steal(txn);
    return 0;
}

int env_read(struct env *env, struct txn **out)
{
    return err_up(begin(env, MDB_RDONLY, out));
}

/* LMDB reports a short write, as on a full disk, as EIO. */
static bool disk_is_full(const struct env *env)
{
    struct statvfs space;

    return fstatvfs(env->dir_fd, &space) == 0 && space.f_bavail < FULL_BLOCKS;
}

static void end(struct txn *txn)
{
    if (txn->changed) {
        pthread_mutex_lock(&txn->env->lock);
        memset(txn->env->uncommitted, 0, sizeof txn->env->uncommitted);
        pthread_mutex_unlock(&txn->env->lock);
    }
    value_end(txn);
    env_release(txn->env);
    buffer_fini(&txn->journal_ops);
    free(txn);
}

MDB_txn *txn_detach(struct txn *txn)
{
    for (size_t db = 0; db < txn->env->db_count; db++)
        if (txn->positions[db])
            mdb_cursor_close(steal(txn->positions[db]));
    return steal(txn->mdb);
}

int txn_commit(struct txn *txn)
{
    int r = write_errno(txn->env, mdb_txn_commit(txn_detach(txn)));

    if (r == -EIO && disk_is_full(txn->env))
        r = write_errno(txn->env, ENOSPC);
    if (r == 0 && txn->changed && txn->env->journal)
        journal_clear(txn->env->journal);
    end(txn);
    return err_new(r);
}

void txn_abort(struct txn *txn)
{
    if (!txn)
        return;
    mdb_txn_abort(txn_detach(txn));
    end(txn);
}

bool txn_changed(const struct txn *txn)
{
    return txn->changed;
}

bool txn_changed_db(const struct txn *txn, size_t db)
{
    return txn->env->uncommitted[db];
}

bool txn_missed_changes(const struct txn *txn, size_t db)
{
    return txn->accessed[db] && txn->missed[db];
}

void txn_set_urgent(struct txn *txn)
{
    txn->urgent = true;
}

bool txn_is_urgent(const struct txn *txn)
{
    return txn->urgent;
}

static MDB_dbi dbi(struct txn *txn, size_t db)
{
    must(db < txn->env->db_count);
    txn->accessed[db] = true;
    return txn->env->dbs[db];
}

/* Load a database's root, and return LMDB's code. LMDB does that on the first use in a transaction.
 * If it meets a damaged page, that call still succeeds, with old statistics, and the next fails. */
static int load_root(struct txn *txn, MDB_dbi handle, MDB_stat *out)
{
    int rc = mdb_stat(txn->mdb, handle, out);

    return rc == 0 && mdb_stat(txn->mdb, handle, out) != 0 ? MDB_CORRUPTED : rc;
}

/* Get the cursor through which single records are read and written. It stays at the last key, and
 * LMDB searches from the root only if the next one is on another page. Returns LMDB's code. */
static int position_in(struct txn *txn, size_t db, MDB_cursor **out)
{
    MDB_dbi handle = dbi(txn, db);
    MDB_stat stat;
    int rc = txn->positions[db] ? 0 : load_root(txn, handle, &stat);

    if (rc == 0 && !txn->positions[db])
        rc = mdb_cursor_open(txn->mdb, handle, &txn->positions[db]);
    *out = txn->positions[db];
    return rc;
}

static void mark_changed(struct txn *txn, size_t db)
{
    struct env *env = txn->env;

    txn->changed = true;
    if (env->uncommitted[db])
        return;
    pthread_mutex_lock(&env->lock);
    env->uncommitted[db] = true;
    pthread_mutex_unlock(&env->lock);
}

/* Verify the record at a cursor's position, if there is one. */
static int check_record(size_t db, int rc, MDB_val k, MDB_val v)
{
    struct bytes value;

    if (rc == MDB_NOTFOUND)
        return 0;
    if (rc != 0)
        return err_new(env_errno(rc));
    return err_up(env_checksum_verify(db, from_val(k), from_val(v), &value));
}

/* Find what is stored under a key. If it is missing, verify its neighbours, because a damaged key
 * sits next to where the lookup lands. */
static int find(struct txn *txn, size_t db, struct bytes key, MDB_val *out)
{
    MDB_val k = to_val(key), v = {0};
    MDB_cursor *cursor;
    int rc = position_in(txn, db, &cursor);
    int r;

    if (rc == 0)
        rc = mdb_cursor_get(cursor, &k, &v, MDB_SET_RANGE);
    if (rc == 0 && k.mv_size == key.len && memcmp(k.mv_data, key.base, key.len) == 0) {
        *out = v;
        return 0;
    }
    r = check_record(db, rc, k, v);
    if (r == 0) {
        rc = mdb_cursor_get(cursor, &k, &v, rc == 0 ? MDB_PREV : MDB_LAST);
        r = check_record(db, rc, k, v);
    }
    return r < 0 ? err_up(r) : ENV_ABSENT;
}

int txn_get(struct txn *txn, size_t db, struct bytes key, struct bytes *out)
{
    MDB_val v;
    int r = find(txn, db, key, &v);

    if (r != 0)
        return r < 0 ? err_up(r) : ENV_ABSENT;
    return err_up(value_read_retained(txn, db, key, from_val(v), out));
}

int txn_peek(struct txn *txn, size_t db, struct bytes key, struct bytes *out)
{
    MDB_val v;
    int r = find(txn, db, key, &v);

    if (r != 0)
        return r < 0 ? err_up(r) : ENV_ABSENT;
    return err_up(value_read(txn, db, key, from_val(v), &txn->peeked, out));
}

static int put(struct txn *txn, size_t db, struct bytes key, struct bytes value, unsigned flags,
               bool plain)
{
    MDB_val k = to_val(key);
    MDB_val v = {.mv_size = value_size(txn->env, value, plain)};
    MDB_cursor *cursor;
    int rc = position_in(txn, db, &cursor);
    int r;

    if (rc == 0)
        rc = mdb_cursor_put(cursor, &k, &v, flags | MDB_RESERVE);
    r = write_errno(txn->env, rc);
    mark_changed(txn, db);
    if (r == 0)
        value_write(txn->env, db, key, value, plain, v.mv_data);
    value_free_retained(txn);
    return err_new(r);
}

int txn_put(struct txn *txn, size_t db, struct bytes key, struct bytes value)
{
    return err_up(put(txn, db, key, value, 0, false));
}

int txn_put_plain(struct txn *txn, size_t db, struct bytes key, struct bytes value)
{
    return err_up(put(txn, db, key, value, 0, true));
}

int txn_append(struct txn *txn, size_t db, struct bytes key, struct bytes value)
{
    return err_up(put(txn, db, key, value, MDB_APPEND, false));
}

int txn_append_plain(struct txn *txn, size_t db, struct bytes key, struct bytes value)
{
    return err_up(put(txn, db, key, value, MDB_APPEND, true));
}

int txn_del(struct txn *txn, size_t db, struct bytes key)
{
    MDB_val k = to_val(key);
    MDB_cursor *cursor;
    int rc = position_in(txn, db, &cursor);

    if (rc == 0)
        rc = mdb_cursor_get(cursor, &k, NULL, MDB_SET);
    if (rc == 0)
        rc = mdb_cursor_del(cursor, 0);
    if (rc == MDB_NOTFOUND)
        return ENV_ABSENT;
    mark_changed(txn, db);
    return err_new(write_errno(txn->env, rc));
}

int txn_count(struct txn *txn, size_t db, size_t *out)
{
    MDB_stat stat;
    int r = env_errno(load_root(txn, dbi(txn, db), &stat));

    if (r < 0)
        return err_new(r);
    *out = stat.ms_entries;
    return 0;
}

int txn_bounds(struct txn *txn, size_t db, struct bytes *out_first, struct bytes *out_last)
{
    MDB_val first = {0}, last = {0}, value;
    MDB_cursor *cursor;
    int rc = position_in(txn, db, &cursor);

    if (rc == 0)
        rc = mdb_cursor_get(cursor, &first, &value, MDB_FIRST);
    if (rc == 0)
        rc = mdb_cursor_get(cursor, &last, &value, MDB_LAST);
    if (rc == MDB_NOTFOUND)
        return ENV_ABSENT;
    *out_first = from_val(first);
    *out_last = from_val(last);
    return err_new(env_errno(rc));
}

/* The cursor takes over the database's position and leaves its own when it is closed, so a series
 * of short walks does not search from the root each time. */
int cursor_open(struct txn *txn, size_t db, struct cursor **out)
{
    MDB_cursor *position;
    int r = env_errno(position_in(txn, db, &position));

    if (r < 0)
        return err_new(r);
    txn->positions[db] = NULL;
    *out = mem_new(struct cursor);
    **out = (struct cursor){.mdb = position, .txn = txn, .db = db};
    return 0;
}

int cursor_open_keys(struct txn *txn, size_t db, struct cursor **out)
{
    int r = cursor_open(txn, db, out);

    if (r == 0)
        (*out)->keys_only = true;
    return err_up(r);
}

void cursor_close(struct cursor *cursor)
{
    if (!cursor)
        return;
    if (cursor->txn->positions[cursor->db])
        mdb_cursor_close(cursor->mdb);
    else
        cursor->txn->positions[cursor->db] = cursor->mdb;
    buffer_fini(&cursor->value);
    free(cursor);
}

static int move(struct cursor *cursor, MDB_val k, MDB_cursor_op op, struct bytes *out_key,
                struct bytes *out)
{
    MDB_val v;
    int rc = mdb_cursor_get(cursor->mdb, &k, &v, op);

    if (rc == MDB_NOTFOUND)
        return ENV_ABSENT;
    if (rc != 0)
        return err_new(env_errno(rc));
    *out_key = from_val(k);
    if (cursor->keys_only) {
        *out = (struct bytes){"", 0};
        return err_up(check_record(cursor->db, rc, k, v));
    }
    return err_up(value_read(cursor->txn, cursor->db, *out_key, from_val(v), &cursor->value, out));
}

int cursor_seek(struct cursor *cursor, struct bytes from, struct bytes *out_key, struct bytes *out)
{
    return move(cursor, to_val(from), from.len ? MDB_SET_RANGE : MDB_FIRST, out_key, out);
}

int cursor_next(struct cursor *cursor, struct bytes *out_key, struct bytes *out)
{
    return move(cursor, (MDB_val){0}, MDB_NEXT, out_key, out);
}

int cursor_prev(struct cursor *cursor, struct bytes *out_key, struct bytes *out)
{
    return move(cursor, (MDB_val){0}, MDB_PREV, out_key, out);
}

int cursor_last(struct cursor *cursor, struct bytes *out_key, struct bytes *out)
{
    return move(cursor, (MDB_val){0}, MDB_LAST, out_key, out);
}

int cursor_del(struct cursor *cursor)
{
    mark_changed(cursor->txn, cursor->db);
    return err_new(write_errno(cursor->txn->env, mdb_cursor_del(cursor->mdb, 0)));
}

static bool is_new(struct txn *txn)
{
    MDB_stat stat = {0};
    MDB_dbi all;

    return mdb_dbi_open(txn->mdb, NULL, 0, &all) == 0 && mdb_stat(txn->mdb, all, &stat) == 0 &&
           stat.ms_entries == 0;
}

/* Open the marker database. An environment without it was not created by Cais. */
static int open_checksum_marker(struct txn *txn, bool readonly, MDB_dbi *out)
{
    bool creates = !readonly && is_new(txn);
    int rc = mdb_dbi_open(txn->mdb, checksum_marker, creates ? MDB_CREATE : 0, out);

    txn->changed = txn->changed || creates;
    if (rc == MDB_NOTFOUND)
        return is_new(txn) ? 0 : err_new(-EUCLEAN);
    return err_new(env_errno(rc));
}

/* Determine whether this environment is encrypted, or is new and should be. */
static int open_sealed_marker(struct txn *txn, bool is_created)
{
    struct env *env = txn->env;
    MDB_dbi found;
    int rc =
        mdb_dbi_open(txn->mdb, sealed_marker, is_created && env->keys ? MDB_CREATE : 0, &found);

    if (rc == MDB_NOTFOUND) {
        value_end(txn);
        env->keys = NULL;
        return 0;
    }
    return err_new(rc == 0 && !env->keys ? -ENOKEY : env_errno(rc));
}

static int open_database(struct txn *txn, bool readonly, const char *name, MDB_dbi *out)
{
    int rc = mdb_dbi_open(txn->mdb, name, 0, out);

    if (rc == MDB_NOTFOUND && !readonly) {
        txn->changed = true;
        rc = mdb_dbi_open(txn->mdb, name, MDB_CREATE, out);
    }
    return err_new(rc == MDB_NOTFOUND ? -ENOENT : env_errno(rc));
}

int env_open_databases(struct env *env, bool readonly, const char *const names[], size_t name_count)
{
    scope(txn_abort) struct txn *txn = NULL;
    MDB_dbi empty;
    int r;

    must(name_count <= ENV_DATABASES_MAX);
    r = begin(env, readonly ? MDB_RDONLY : 0, &txn);
    if (r == 0)
        r = open_checksum_marker(txn, readonly, &empty);
    if (r == 0)
        r = open_sealed_marker(txn, txn->changed);
    for (size_t i = 0; r == 0 && i < name_count; i++) {
        r = open_database(txn, readonly, names[i], &env->dbs[i]);
        /* An older program did not create this database, so read the empty marker instead. */
        if (r == -ENOENT && i > 0) {
            env->dbs[i] = empty;
            r = 0;
        }
        env->names[i] = mem_string(names[i]);
        env->db_count = i + 1;
    }
    /* The commit invalidates the journal, so it must include the journaled changes. */
    if (r == 0 && txn->changed)
        r = txn_replay(txn);
    if (r < 0)
        return err_up(r);
    return err_up(txn_commit(steal(txn)));
}

struct keyring *env_keys(const struct env *env)
{
    return env->keys;
}

const char *env_dir(const struct env *env)
{
    return env->dir;
}

void env_size(struct env *env, size_t *out_used, size_t *out_map)
{
    MDB_envinfo info;
    MDB_stat stat;

    mdb_env_info(env->mdb, &info);
    mdb_env_stat(env->mdb, &stat);
    *out_used = (info.me_last_pgno + 1) * stat.ms_psize;
    *out_map = info.me_mapsize;
}

int env_reap_readers(struct env *env)
{
    int dead;

    return err_new(env_errno(mdb_reader_check(env->mdb, &dead)));
}

size_t env_mapped(const struct env *env)
{
    MDB_envinfo info;

    mdb_env_info(env->mdb, &info);
    return info.me_mapsize;
}
