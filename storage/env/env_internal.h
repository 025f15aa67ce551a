/*
 * Internals shared by env.c, env_open.c, env_lock.c, env_journal.c and env_space.c.
 */
#pragma once

#include <lmdb.h>
#include <pthread.h>

#include "server/base/list.h"
#include "storage/env/env.h"
#include "storage/env/journal.h"

enum { MARKS_MAX = 2 }; /* Additional marker databases; see env.c. */

/*
 * The handle stays valid while the MDB_env behind it may change. Transactions share the
 * environment, and growing or swapping locks it exclusively. A pthread_rwlock_t does not work,
 * because a transaction may end in a different thread than it began in.
 */
struct env {
    pthread_mutex_t lock;
    pthread_cond_t unlocked; /* Signalled when the exclusive lock is released. */
    size_t holders;          /* Open transactions and entered long reads. */
    bool is_exclusive;       /* A thread holds the exclusive lock, or is waiting for it. */
    bool map_full;           /* The writer's last -ENOSPC was due to the map, not the disk. */
    struct list long_reads;  /* Changed under the lock. */
    /* Databases that the write transaction has changed. The writer changes this under the lock. */
    bool uncommitted[ENV_DATABASES_MAX];

    char *dir;
    MDB_env *mdb;
    int dir_fd; /* Locked, to allow one writing process per directory. */
    size_t db_count;
    MDB_dbi dbs[ENV_DATABASES_MAX];
    char *names[ENV_DATABASES_MAX];
    struct journal *journal; /* Used by the write transaction; NULL: none. */
    struct keyring *keys;    /* Borrowed. NULL: nothing is encrypted. */
    struct sealer *sealer;   /* Used by the write transaction. */
};

struct txn {
    MDB_txn *mdb;
    struct env *env;
    bool changed;
    bool urgent;
    bool replayed;             /* It began by replaying the journal. */
    struct buffer journal_ops; /* Operations that txn_sync_journal will write. */

    bool missed[ENV_DATABASES_MAX]; /* A copy of env->uncommitted from when this transaction began.
                                     */
    bool accessed[ENV_DATABASES_MAX];         /* Databases that it has used. */
    MDB_cursor *positions[ENV_DATABASES_MAX]; /* Opened on demand, by position_in(). */

    /* State for reading encrypted values (env_value.c). */
    /* The environment's, or borrowed from the keyring. NULL: nothing is encrypted. */
    struct sealer *sealer;
    struct retained_value *retained;
    struct buffer peeked;
};

/* The only translation of LMDB's error codes. MDB_NOTFOUND is an outcome, and is handled where it
 * can occur. */
int env_errno(int rc);

/* Open or create the caller's databases (env.c). Drops the keys of an environment that is not
 * encrypted. -ENOKEY: it is encrypted and has no keys. */
int env_open_databases(struct env *env, bool readonly, const char *const names[],
                       size_t name_count);

/* Close the transaction's own cursors, and return LMDB's transaction for the caller to end. */
MDB_txn *txn_detach(struct txn *txn);

void env_hold(struct env *env);
void env_release(struct env *env);

/* Open the journal, if there is one (env_journal.c). */
int env_open_journal(struct env *env, bool readonly);
/* Replay the journaled, uncommitted changes in this transaction. */
int txn_replay(struct txn *txn);
