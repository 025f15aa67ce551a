/*
 * Locking of an environment: transactions share it, and growing or swapping locks it exclusively.
 */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "storage/env/env_value.h"
#include "storage/files/directory.h"

enum { MAX_SLEEPS = 1000 }; /* Sleeps of one millisecond each. */

/* A read transaction that another thread may abort. Its MDB_txn changes only under the exclusive
 * lock, or in its creator. */
struct long_read {
    struct list link;
    struct txn txn; /* txn.mdb is NULL once aborted. */
};

void env_hold(struct env *env)
{
    pthread_mutex_lock(&env->lock);
    while (env->is_exclusive)
        pthread_cond_wait(&env->unlocked, &env->lock);
    env->holders++;
    pthread_mutex_unlock(&env->lock);
}

void env_release(struct env *env)
{
    pthread_mutex_lock(&env->lock);
    must(env->holders > 0);
    env->holders--;
    pthread_mutex_unlock(&env->lock);
}

/* Wait for a bounded number of short sleeps, because there is no clock here. No new holder enters
 * meanwhile. */
static bool wait_for_holders(struct env *env)
{
    for (int sleeps = 0; env->holders > 0 && sleeps < MAX_SLEEPS; sleeps++) {
        pthread_mutex_unlock(&env->lock);
        poll(NULL, 0, 1);
        pthread_mutex_lock(&env->lock);
    }
    return env->holders == 0;
}

static void abort_long_reads(struct env *env)
{
    list_each (link, &env->long_reads) {
        struct long_read *long_read = list_entry(link, struct long_read, link);

        if (long_read->txn.mdb)
            mdb_txn_abort(txn_detach(&long_read->txn));
    }
}

static void unlock_exclusive(struct env *env)
{
    pthread_mutex_lock(&env->lock);
    env->is_exclusive = false;
    pthread_cond_broadcast(&env->unlocked);
    pthread_mutex_unlock(&env->lock);
}

static int lock_exclusive(struct env *env)
{
    bool held;

    pthread_mutex_lock(&env->lock);
    must(!env->is_exclusive); /* Only the writing thread grows and swaps. */
    env->is_exclusive = true;
    held = wait_for_holders(env);
    if (held)
        abort_long_reads(env);
    pthread_mutex_unlock(&env->lock);
    if (!held) {
        unlock_exclusive(env);
        return err_new(-EBUSY);
    }
    return 0;
}

/* ---- long reads */

int env_long_read(struct env *env, struct long_read **out)
{
    struct long_read *long_read = mem_new(struct long_read);
    int r;

    env_hold(env);
    long_read->txn.env = env;
    r = env_errno(mdb_txn_begin(env->mdb, NULL, MDB_RDONLY, &long_read->txn.mdb));
    if (r == 0) {
        value_begin(&long_read->txn, false);
        pthread_mutex_lock(&env->lock);
        list_append(&env->long_reads, &long_read->link);
        pthread_mutex_unlock(&env->lock);
    }
    env_release(env);
    if (r < 0) {
        free(long_read);
        return err_new(r);
    }
    *out = long_read;
    return 0;
}

int long_read_enter(struct long_read *long_read, struct txn **out)
{
    env_hold(long_read->txn.env);
    if (!long_read->txn.mdb) {
        env_release(long_read->txn.env);
        return err_new(-ESTALE);
    }
    *out = &long_read->txn;
    return 0;
}

void long_read_leave(struct long_read *long_read)
{
    value_free_retained(&long_read->txn);
    env_release(long_read->txn.env);
}

void long_read_free(struct long_read *long_read)
{
    struct env *env;

    if (!long_read)
        return;
    env = long_read->txn.env;
    env_hold(env);
    pthread_mutex_lock(&env->lock);
    list_remove(&long_read->link);
    pthread_mutex_unlock(&env->lock);
    if (long_read->txn.mdb)
        mdb_txn_abort(txn_detach(&long_read->txn));
    value_end(&long_read->txn);
    env_release(env);
    free(long_read);
}

/* ---- growth */

int env_grow(struct env *env, size_t map_size)
{
    int r = lock_exclusive(env);

    if (r < 0)
        return err_up(r);
    r = env_errno(mdb_env_set_mapsize(env->mdb, map_size));
    unlock_exclusive(env);
    return err_new(r);
}

bool env_map_is_nearly_full(struct env *env)
{
    size_t used, map;

    env_size(env, &used, &map);
    return used / 3 > map / 4;
}

int env_grow_if_needed(struct env *env)
{
    return env_map_is_nearly_full(env) ? err_up(env_grow(env, 2 * env_mapped(env))) : 0;
}

/* ---- swapping */

static int sync_parent(const char *dir)
{
    scope(buffer_fini) struct buffer path = {0};

    buffer_append_format(&path, "%s/..", dir);
    return err_up(directory_sync(buffer_text(&path)));
}

static int rename_durably(const char *from, const char *to, unsigned flags)
{
    int r;

    if (renameat2(AT_FDCWD, from, AT_FDCWD, to, flags) < 0)
        return err_new(-errno);
    r = sync_parent(to);
    /* -ENOSPC would promise that nothing was done, but the rename is done or half done. */
    return r == -ENOSPC ? err_new(-EIO) : err_up(r);
}

static void exchange(struct env *a, struct env *b)
{
    MDB_env *mdb = a->mdb;
    struct journal *journal = a->journal;
    struct keyring *keys = a->keys;
    struct sealer *sealer = a->sealer;
    int dir_fd = a->dir_fd;
    MDB_dbi dbs[ENV_DATABASES_MAX];

    must(a->db_count == b->db_count);
    a->mdb = b->mdb;
    b->mdb = mdb;
    a->dir_fd = b->dir_fd;
    b->dir_fd = dir_fd;
    a->journal = b->journal;
    b->journal = journal;
    a->keys = b->keys;
    b->keys = keys;
    a->sealer = b->sealer;
    b->sealer = sealer;
    memcpy(dbs, a->dbs, sizeof dbs);
    memcpy(a->dbs, b->dbs, sizeof dbs);
    memcpy(b->dbs, dbs, sizeof dbs);
}

int env_swap(struct env *env, struct env *next)
{
    int r;

    must(next->holders == 0);
    must(list_is_empty(&next->long_reads));
    r = lock_exclusive(env);
    if (r < 0)
        return err_up(r);
    r = rename_durably(next->dir, env->dir, RENAME_EXCHANGE);
    if (r == 0)
        exchange(env, next);
    unlock_exclusive(env);
    return err_up(r);
}

int env_rename(const char *from, const char *to)
{
    return err_up(rename_durably(from, to, RENAME_NOREPLACE));
}
