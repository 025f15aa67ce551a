/*
 * Makes changes durable before they are committed. They are recorded as operations, written to the
 * journal, and replayed by each write transaction that begins before a commit includes them.
 *
 * An operation: kind (1 byte), lengths of the database's name (1), the key (2) and the value (4),
 * and then those three.
 */
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "server/base/endian.h"
#include "server/base/err.h"
#include "server/base/must.h"
#include "storage/env/env_value.h"

enum {
    OP_PUT = 1,
    OP_TRUNCATE = 2,
    OP_HEADER_BYTES = 8,
};

int env_open_journal(struct env *env, bool readonly)
{
    int fd = readonly ? open(env->dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC) : env->dir_fd;
    int r;

    if (fd < 0)
        return err_new(-errno);
    r = journal_open(fd, readonly, &env->journal);
    if (readonly)
        close(fd);
    if (r == 0 && !readonly)
        r = env_journal_scan(env, NULL, NULL);
    return r < 0 ? err_up(r) : 0;
}

int env_journal_enable(struct env *env, size_t capacity)
{
    if (env->journal)
        return 0;
    return err_up(journal_create(env->dir_fd, capacity, env->keys != NULL, &env->journal));
}

/* Return the id of the next write transaction. */
static uint64_t next_transaction(struct env *env)
{
    MDB_envinfo info;

    mdb_env_info(env->mdb, &info);
    return info.me_last_txnid + 1;
}

int env_journal_scan(struct env *env, size_t *out_count, size_t *out_bytes)
{
    int r = env->journal ? journal_read(env->journal, next_transaction(env), NULL, NULL) : 0;

    if (r < 0)
        return err_up(r);
    if (out_count)
        *out_count = env->journal ? journal_count(env->journal) : 0;
    if (out_bytes)
        *out_bytes = env->journal ? journal_bytes(env->journal) : 0;
    return 0;
}

/* ---- recording operations */

static void record_op(struct txn *txn, uint8_t kind, size_t db, struct bytes key,
                      struct bytes value)
{
    const char *name;
    size_t name_len;
    uint8_t *at;

    if (!txn->env->journal)
        return;
    must(db < txn->env->db_count);
    name = txn->env->names[db];
    name_len = strlen(name);
    must(name_len <= UINT8_MAX);
    must(key.len <= UINT16_MAX);
    must(value.len <= UINT32_MAX);
    at = buffer_extend(&txn->journal_ops, OP_HEADER_BYTES + name_len + key.len + value.len);
    at[0] = kind;
    at[1] = (uint8_t)name_len;
    at[2] = (uint8_t)(key.len >> 8);
    at[3] = (uint8_t)key.len;
    be32_put(at + 4, (uint32_t)value.len);
    memcpy(at + OP_HEADER_BYTES, name, name_len);
    if (key.len > 0)
        memcpy(at + OP_HEADER_BYTES + name_len, key.base, key.len);
    if (value.len > 0)
        memcpy(at + OP_HEADER_BYTES + name_len + key.len, value.base, value.len);
}

int txn_put_journaled(struct txn *txn, size_t db, struct bytes key, struct bytes value)
{
    int r = txn_put(txn, db, key, value);

    if (r == 0)
        record_op(txn, OP_PUT, db, key, value);
    return err_up(r);
}

int txn_append_journaled(struct txn *txn, size_t db, struct bytes key, struct bytes value)
{
    int r = txn_append(txn, db, key, value);

    if (r == 0)
        record_op(txn, OP_PUT, db, key, value);
    return err_up(r);
}

static int truncate_from(struct txn *txn, size_t db, struct bytes from)
{
    scope(cursor_close) struct cursor *cursor = NULL;
    struct bytes key, value;
    int r = cursor_open_keys(txn, db, &cursor);

    while (r == 0) {
        r = cursor_seek(cursor, from, &key, &value);
        if (r == 0)
            r = cursor_del(cursor);
    }
    return r == ENV_ABSENT ? 0 : err_up(r);
}

int txn_truncate_journaled(struct txn *txn, size_t db, struct bytes from)
{
    int r = truncate_from(txn, db, from);

    if (r == 0)
        record_op(txn, OP_TRUNCATE, db, from, (struct bytes){0});
    return err_up(r);
}

/* ---- syncing */

int txn_sync_journal(struct txn *txn)
{
    struct journal *journal = txn->env->journal;
    scope(buffer_fini) struct buffer sealed = {0};
    int r;

    if (!journal || txn->replayed)
        return ENV_JOURNAL_FULL;
    if (txn->journal_ops.len == 0)
        return 0;
    r = journal_write(journal, mdb_txn_id(txn->mdb),
                      value_seal_batch(txn->env,
                                       (struct bytes){txn->journal_ops.base, txn->journal_ops.len},
                                       &sealed));
    if (r < 0)
        return err_up(r);
    if (r == JOURNAL_FULL)
        return ENV_JOURNAL_FULL;
    buffer_clear(&txn->journal_ops);
    return 0;
}

/* ---- replaying */

static int find_db(const struct env *env, const uint8_t *name, size_t len, size_t *out)
{
    for (size_t i = 0; i < env->db_count; i++) {
        if (strlen(env->names[i]) != len || memcmp(env->names[i], name, len) != 0)
            continue;
        *out = i;
        return 0;
    }
    return err_new(-EBADMSG);
}

/* Decode and consume one operation. */
static int op_decode(const struct env *env, struct bytes *ops, struct env_journal_op *out)
{
    const uint8_t *at = ops->base;
    size_t name_len, total_len;

    if (ops->len < OP_HEADER_BYTES)
        return err_new(-EBADMSG);
    name_len = at[1];
    out->key.len = (size_t)at[2] << 8 | at[3];
    out->value.len = be32_get(at + 4);
    total_len = OP_HEADER_BYTES + name_len + out->key.len + out->value.len;
    if (ops->len < total_len || (at[0] != OP_PUT && at[0] != OP_TRUNCATE))
        return err_new(-EBADMSG);
    out->truncates = at[0] == OP_TRUNCATE;
    out->key.base = at + OP_HEADER_BYTES + name_len;
    out->value.base = at + OP_HEADER_BYTES + name_len + out->key.len;
    *ops = (struct bytes){at + total_len, ops->len - total_len};
    return err_up(find_db(env, at + OP_HEADER_BYTES, name_len, &out->db));
}

struct walk {
    const struct env *env;
    int (*each)(void *context, const struct env_journal_op *record_op);
    void *context;
};

static int walk_batch(void *context, struct bytes batch)
{
    const struct walk *walk = context;
    scope(buffer_fini) struct buffer scratch = {0};
    struct env_journal_op op;
    struct bytes ops;
    int r = value_unseal_batch(walk->env, batch, &scratch, &ops);

    while (r == 0 && ops.len > 0) {
        r = op_decode(walk->env, &ops, &op);
        if (r == 0)
            r = walk->each(walk->context, &op);
    }
    return err_up(r);
}

int env_journal_walk(struct env *env,
                     int (*each)(void *context, const struct env_journal_op *record_op),
                     void *context)
{
    struct walk walk = {env, each, context};

    if (!env->journal)
        return 0;
    return err_up(journal_read(env->journal, next_transaction(env), walk_batch, &walk));
}

static int replay_op(void *context, const struct env_journal_op *op)
{
    return err_up(op->truncates ? truncate_from(context, op->db, op->key)
                                : txn_put(context, op->db, op->key, op->value));
}

int txn_replay(struct txn *txn)
{
    if (!txn->env->journal || journal_count(txn->env->journal) == 0)
        return 0;
    txn->replayed = true;
    return err_up(env_journal_walk(txn->env, replay_op, txn));
}
