#include "storage/verify_records.h"

#include <errno.h>
#include <string.h>

#include "server/base/err.h"
#include "server/base/mem.h"

static int compare_keys(struct bytes a, struct bytes b)
{
    size_t common = a.len < b.len ? a.len : b.len;
    int r = memcmp(a.base, b.base, common);

    return r != 0 ? r : (a.len > b.len) - (a.len < b.len);
}

/* Move to the first record that has not been read yet. */
static int seek(const struct verify_records *at, struct cursor *cursor, struct bytes *out_key)
{
    struct bytes value;
    int r = cursor_seek(cursor, (struct bytes){at->key, at->key_len}, out_key, &value);

    if (r == 0 && at->key_len > 0)
        r = cursor_next(cursor, out_key, &value);
    return r < 0 ? err_up(r) : r;
}

static char *unreadable(const struct verify_records *at)
{
    return mem_format("database %s: cannot read past its first %zu records", table_names[at->table],
                      at->count);
}

static int end_table(struct verify_records *at, struct txn *txn, char **out_problem)
{
    size_t count = 0;
    int r = txn_count(txn, at->table, &count);

    if (r < 0)
        return err_up(r);
    if (count != at->count)
        *out_problem = mem_format("database %s: only %zu of %zu records are reachable",
                                  table_names[at->table], at->count, count);
    *at = (struct verify_records){.table = at->table + 1};
    return 0;
}

static bool accept_key(struct verify_records *at, struct bytes key, char **out_problem)
{
    if (key.len == 0 || key.len > VERIFY_KEY_MAX ||
        (at->key_len > 0 && compare_keys((struct bytes){at->key, at->key_len}, key) >= 0)) {
        *out_problem = mem_format("database %s: the keys after its first %zu records do not ascend",
                                  table_names[at->table], at->count);
        return false;
    }
    memcpy(at->key, key.base, key.len);
    at->key_len = key.len;
    at->count++;
    return true;
}

int verify_records(struct verify_records *at, struct txn *txn, size_t max_records,
                   char **out_problem)
{
    scope(cursor_close) struct cursor *cursor = NULL;
    struct bytes key, value;
    int r = cursor_open(txn, at->table, &cursor);

    *out_problem = NULL;
    if (r == 0)
        r = seek(at, cursor, &key);
    while (r == 0 && max_records-- > 0) {
        if (!accept_key(at, key, out_problem))
            return 0;
        r = cursor_next(cursor, &key, &value);
    }
    if (r == -EUCLEAN)
        *out_problem = unreadable(at);
    else if (r == ENV_ABSENT)
        return err_up(end_table(at, txn, out_problem));
    return r == -EUCLEAN ? 0 : err_up(r);
}
