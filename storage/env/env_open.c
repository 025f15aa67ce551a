#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/file.h>
#include <unistd.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "storage/env/env_create.h"
#include "storage/env/env_internal.h"
#include "storage/env/seal.h"

enum {
    READERS_MAX = 256, /* Concurrent transactions, not threads, because of MDB_NOTLS. */
};

/* LMDB would let two processes take turns writing, but two managers must not share a directory. */
static int lock_directory(struct env *env)
{
    env->dir_fd = open(env->dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (env->dir_fd < 0)
        return err_new(-errno);
    if (flock(env->dir_fd, LOCK_EX | LOCK_NB) < 0)
        return err_new(errno == EWOULDBLOCK ? -EUSERS : -errno);
    return 0;
}

static int open_mdb(struct env *env, unsigned flags, size_t map_size, size_t db_count)
{
    int r = env_errno(mdb_env_create(&env->mdb));

    if (r == 0)
        r = env_errno(mdb_env_set_mapsize(env->mdb, map_size));
    if (r < 0)
        return err_new(r);
    /* No more than needed, because LMDB allocates this many entries for each transaction. */
    mdb_env_set_maxdbs(env->mdb, (MDB_dbi)(db_count + MARKS_MAX));
    mdb_env_set_maxreaders(env->mdb, READERS_MAX);
    r = env_errno(mdb_env_open(env->mdb, env->dir, MDB_NOTLS | flags, 0600));
    return err_new(r);
}

static struct env *new_env(const char *dir, struct keyring *keys)
{
    struct env *env = mem_new(struct env);

    must_succeed(pthread_mutex_init(&env->lock, NULL));
    must_succeed(pthread_cond_init(&env->unlocked, NULL));
    list_init(&env->long_reads);
    env->dir = mem_string(dir);
    env->dir_fd = -1;
    env->keys = keys;
    env->sealer = keys ? sealer_new(keys) : NULL;
    return env;
}

static int open_to_write(const char *dir, size_t map_size, unsigned flags,
                         const char *const names[], size_t name_count, struct keyring *keys,
                         struct env **out)
{
    scope(env_free) struct env *env = new_env(dir, keys);
    int r;

    must(map_size > 0);
    r = lock_directory(env);
    if (r < 0)
        return err_up(r);
    r = env_create_data_file(env->dir_fd);
    if (r < 0)
        return err_up(r);
    r = open_mdb(env, flags, map_size, name_count);
    if (r < 0)
        return err_up(r);
    r = env_reap_readers(env);
    if (r < 0)
        return err_up(r);
    r = env_open_journal(env, false);
    if (r < 0)
        return err_up(r);
    r = env_open_databases(env, false, names, name_count);
    if (r < 0)
        return err_up(r);
    if (fsync(env->dir_fd) < 0) /* The directory entries must survive a power failure too. */
        return err_new(-errno);
    *out = steal(env);
    return 0;
}

int env_open(const char *dir, size_t map_size, const char *const names[], size_t name_count,
             struct env **out)
{
    return err_up(open_to_write(dir, map_size, 0, names, name_count, NULL, out));
}

int env_open_sealed(const char *dir, size_t map_size, const char *const names[], size_t name_count,
                    struct keyring *keys, struct env **out)
{
    return err_up(open_to_write(dir, map_size, 0, names, name_count, keys, out));
}

int env_open_filling(const char *dir, size_t map_size, const char *const names[], size_t name_count,
                     struct keyring *keys, struct env **out)
{
    return err_up(open_to_write(dir, map_size, MDB_NOSYNC, names, name_count, keys, out));
}

int env_finish_filling(struct env *env)
{
    int r = env_errno(mdb_env_sync(env->mdb, 1));

    if (r == 0)
        r = env_errno(mdb_env_set_flags(env->mdb, MDB_NOSYNC, 0));
    if (r == 0 && fsync(env->dir_fd) < 0)
        r = -errno;
    return err_new(r);
}

int env_open_readonly(const char *dir, const char *const names[], size_t name_count,
                      struct keyring *keys, struct env **out)
{
    scope(env_free) struct env *env = new_env(dir, keys);
    int r = open_mdb(env, MDB_RDONLY, 1, name_count); /* LMDB always maps the whole file. */

    if (r == 0)
        r = env_open_databases(env, true, names, name_count);
    if (r == 0)
        r = env_open_journal(env, true);
    if (r < 0)
        return err_up(r);
    *out = steal(env);
    return 0;
}

void env_free(struct env *env)
{
    if (!env)
        return;
    must(env->holders == 0);
    must(list_is_empty(&env->long_reads));
    if (env->mdb)
        mdb_env_close(env->mdb);
    journal_free(env->journal);
    sealer_free(env->sealer);
    if (env->dir_fd >= 0)
        close(env->dir_fd);
    for (size_t i = 0; i < env->db_count; i++)
        free(env->names[i]);
    pthread_mutex_destroy(&env->lock);
    pthread_cond_destroy(&env->unlocked);
    free(env->dir);
    free(env);
}
