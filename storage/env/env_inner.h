/*
 * What the files env*.c share: env_open.c, env.c with its transactions, env_hold.c, env_secure.c
 * and env_space.c.
 */
#pragma once

#include <lmdb.h>
#include <pthread.h>

#include "proto/base/list.h"
#include "storage/env/env.h"
#include "storage/env/journal.h"

enum {
    DATABASES_MAX = 96,
    MARKS_MAX = 2, /* Databases of our own besides: env.c. */
};

/*
 * The handle stays, the MDB_env behind it may change. Transactions share the environment; growth
 * and adoption hold it alone. A pthread_rwlock_t will not do: a transaction may end in another
 * thread than it began in.
 */
struct env {
    pthread_mutex_t lock;
    pthread_cond_t opened; /* No longer held alone. */
    size_t holders;        /* Transactions open, and pictures entered. */
    bool alone;            /* A thread holds it alone, or waits to. */
    bool map_full;         /* What the writer last lacked space in: the map, not the disk. */
    struct list pictures;  /* Changed under the lock. */
    /* Databases that the write transaction has changed. The writer changes this under the lock. */
    bool uncommitted[DATABASES_MAX];

    char *dir;
    MDB_env *mdb;
    int dir_fd; /* Locked: one writing process a directory. */
    size_t db_count;
    MDB_dbi dbs[DATABASES_MAX];
    char *names[DATABASES_MAX];
    struct journal *journal; /* The write transaction's; NULL: none. */
    struct keyring *keys;    /* NULL: nothing is enciphered. Borrowed. */
    struct sealer *sealer;   /* The write transaction's, too. */
};

struct txn {
    MDB_txn *mdb;
    struct env *env;
    bool changed;
    bool urgent;
    bool replayed;       /* It began with what the journal holds. */
    struct buffer notes; /* What txn_secure will write. */

    bool behind[DATABASES_MAX];   /* env->uncommitted, when this transaction began. */
    bool accessed[DATABASES_MAX]; /* Databases that it has used. */

    /* env_value.c: what reading enciphered values needs. */
    struct sealer *sealer; /* The environment's, or lent. NULL: nothing is enciphered. */
    struct kept *kept;
    struct buffer peeked;
};

/* Translate LMDB's codes, here alone. MDB_NOTFOUND is an outcome and is handled where it can occur.
 */
int env_errno(int rc);

/* env.c. Find the caller's databases, or make them. Takes the keys off an environment that is not
 * enciphered. -ENOKEY: it is, and has none. */
int env_open_databases(struct env *env, bool readonly, const char *const names[],
                       size_t name_count);

void env_hold(struct env *env);
void env_release(struct env *env);

/* env_secure.c. Open the journal, if there is one. */
int env_open_journal(struct env *env, bool readonly);
/* Repeat in this transaction what was secured and not committed. */
int txn_replay(struct txn *txn);
