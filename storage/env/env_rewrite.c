#include "storage/env/env_rewrite.h"

#include <errno.h>
#include <sys/stat.h>

#include "server/base/err.h"

enum { COMMIT_BYTES = 4 << 20 }; /* Per transaction. */

struct rewriter {
    const struct env_rewrite *config;
    struct txn *from;
    struct env *to;
    struct txn *txn;
    size_t written; /* Bytes in the current transaction. */
};

static int commit(struct rewriter *rewriter)
{
    rewriter->written = 0;
    return rewriter->txn ? err_up(txn_commit(steal(rewriter->txn))) : 0;
}

static int put(struct rewriter *rewriter, size_t db, struct bytes key, struct bytes value)
{
    int r = rewriter->txn ? 0 : env_write(rewriter->to, &rewriter->txn);

    if (r < 0)
        return err_up(r);
    r = rewriter->config->is_plain && rewriter->config->is_plain(db, value)
            ? txn_append_plain(rewriter->txn, db, key, value)
            : txn_append(rewriter->txn, db, key, value);
    rewriter->written += key.len + value.len;
    if (r == 0 && rewriter->written >= COMMIT_BYTES)
        r = commit(rewriter);
    return err_up(r);
}

static int copy_database(struct rewriter *rewriter, size_t db)
{
    scope(cursor_close) struct cursor *cursor = NULL;
    struct bytes key, value;
    int r = cursor_open(rewriter->from, db, &cursor);

    if (r < 0)
        return err_up(r);
    r = cursor_seek(cursor, (struct bytes){0}, &key, &value);
    while (r == 0) {
        r = put(rewriter, db, key, value);
        if (r == 0)
            r = cursor_next(cursor, &key, &value);
    }
    return r == ENV_ABSENT ? 0 : err_up(r);
}

static int compare_counts(const struct rewriter *rewriter)
{
    scope(txn_abort) struct txn *txn = NULL;
    int r = env_read(rewriter->to, &txn);

    for (size_t db = 0; r == 0 && db < rewriter->config->name_count; db++) {
        size_t old_count = 0, new_count = 0;

        r = txn_count(rewriter->from, db, &old_count);
        if (r == 0)
            r = txn_count(txn, db, &new_count);
        if (r == 0 && old_count != new_count)
            r = err_new(-EUCLEAN);
    }
    return err_up(r);
}

static int copy(struct rewriter *rewriter)
{
    int r = 0;

    for (size_t db = 0; r == 0 && db < rewriter->config->name_count; db++)
        r = copy_database(rewriter, db);
    if (r == 0)
        r = commit(rewriter);
    txn_abort(steal(rewriter->txn));
    return r < 0 ? err_up(r) : err_up(compare_counts(rewriter));
}

/* Read from a write transaction, because that includes the journaled, uncommitted changes. */
static int fill(struct env *env, const struct env_rewrite *config, struct env *next)
{
    struct rewriter rewriter = {.config = config, .to = next};
    int r = env_write(env, &rewriter.from);

    if (r < 0)
        return err_up(r);
    r = copy(&rewriter);
    txn_abort(rewriter.from);
    return r < 0 ? err_up(r) : err_up(env_finish_filling(next));
}

int env_rewrite(struct env *env, const struct env_rewrite *config, struct keyring *keys)
{
    const char *incoming = config->incoming;
    scope(env_free) struct env *next = NULL;
    int r = env_remove(incoming);

    if (r == 0 && mkdir(incoming, 0700) < 0)
        r = err_new(-errno);
    if (r == 0)
        r = env_open_filling(incoming, env_mapped(env), config->names, config->name_count, keys,
                             &next);
    if (r == 0)
        r = fill(env, config, next);
    if (r < 0) {
        env_free(steal(next));
        (void)env_remove(incoming); /* If this fails, the next start removes it. */
        return err_up(r);
    }
    r = env_swap(env, next);
    env_free(steal(next));
    return r < 0 ? err_up(r) : err_up(env_remove(incoming));
}
