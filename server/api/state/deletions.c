#include "server/api/state/deletions.h"

#include <errno.h>

#include "server/api/kit/table.h"
#include "server/api/operation.h"
#include "server/api/state/apply_internal.h"

/* Work is counted in removed keys, about a microsecond each. This number affects what apply does,
 * so changing it requires a new level. */
enum { COMMAND_WORK = 4000 };

/* ---- ranges */

static void range_key(struct key *key, enum table table, const struct key *prefix)
{
    key->len = 0;
    key_add_byte(key, (uint8_t)table);
    key_add(key, prefix->at, prefix->len);
}

static void range_prefix(struct bytes range, struct key *out)
{
    out->len = 0;
    key_add(out, (const uint8_t *)range.base + 1, range.len - 1);
}

/* Find the first key with this prefix. Return TABLE_ABSENT if there is none. */
static int first_key(struct txn *txn, enum table table, const struct key *prefix, struct key *out)
{
    scope(cursor_close) struct cursor *cursor = NULL;
    struct bytes key, value;
    int r = cursor_open_keys(txn, table, &cursor);

    if (r == 0)
        r = cursor_seek(cursor, key_bytes(prefix), &key, &value);
    if (r != 0)
        return r > 0 ? TABLE_ABSENT : err_up(r);
    if (key.len < prefix->len || memcmp(key.base, prefix->at, prefix->len) != 0)
        return TABLE_ABSENT;
    if (key.len > KEY_BYTES_MAX)
        return err_new(-EUCLEAN);
    out->len = 0;
    key_add(out, key.base, key.len);
    return 0;
}

int deletion_is_pending(struct txn *txn, enum table table, const struct key *prefix, bool *out)
{
    struct bytes value;
    struct key key;
    int r;

    range_key(&key, table, prefix);
    r = txn_peek(txn, TABLE_DELETION, key_bytes(&key), &value);
    *out = r == 0;
    return r < 0 ? err_up(r) : 0;
}

int deletion_check_done(struct apply *a, enum table table, const struct key *prefix,
                        const char *what)
{
    bool is_pending;
    int r = deletion_is_pending(a->txn, table, prefix, &is_pending);

    if (r < 0 || !is_pending)
        return err_up(r);
    apply_problem(a, COMMAND__ERROR_CODE__ERROR_CONFLICT,
                  "The %s are still being removed. Try again in a few seconds.", what);
    text_set(&a->result->problem->name, "ThrottlingException");
    return APPLY_REFUSED;
}

static int count_record(void *context, struct txn *txn, struct bytes key, struct bytes value)
{
    (void)txn, (void)key, (void)value;
    ++*(size_t *)context;
    return WALK_CONTINUE;
}

static int count_range(void *context, struct txn *txn, struct bytes key, struct bytes value)
{
    enum table table = *(const uint8_t *)key.base;
    struct key prefix;

    (void)value;
    if (key.len > KEY_BYTES_MAX)
        return err_new(-EUCLEAN);
    range_prefix(key, &prefix);
    return err_up(record_walk(txn, table, &prefix, prefix.len, count_record, context));
}

int deletion_count_pending(struct txn *txn, enum table table, size_t *out)
{
    struct key ranges;

    *out = 0;
    range_key(&ranges, table, &(struct key){0});
    return err_up(record_walk(txn, TABLE_DELETION, &ranges, ranges.len, count_range, out));
}

/* ---- steps */

/* Delete from the front of a range until the command has done `max_work` work. */
static int delete_some(struct apply *a, enum table table, const struct key *prefix, size_t max_work,
                       bool *out_empty)
{
    const struct record_table *records = record_table_of(table);

    for (;; a->deletion_work++) {
        struct key key;
        int r = first_key(a->txn, table, prefix, &key);

        *out_empty = r == TABLE_ABSENT;
        if (r != 0 || a->deletion_work >= max_work)
            return r < 0 ? err_up(r) : 0;
        r = records && records->remove ? records->remove(a, &key)
                                       : record_drop(a->txn, table, &key);
        if (r < 0)
            return err_up(r);
    }
}

int deletion_begin(struct apply *a, enum table table, const struct key *prefix)
{
    bool is_empty = false;
    struct key range;
    size_t pending;
    int r = delete_some(a, table, prefix,
                        apply_is_before(a, LEVEL_DELETION_IN_STEPS) ? SIZE_MAX : COMMAND_WORK,
                        &is_empty);

    if (r < 0 || is_empty)
        return err_up(r);
    r = txn_count(a->txn, TABLE_DELETION, &pending);
    if (r == 0 && pending == 0)
        r = state_timer_continue(a, TIMER_DELETION, 0);
    range_key(&range, table, prefix);
    return r < 0 ? err_up(r) : err_up(record_mark(a->txn, TABLE_DELETION, &range));
}

int deletion_resume(struct apply *a, const struct state_timer *timer)
{
    int r = state_timer_set(a->txn, timer, false);

    while (r == 0) {
        struct key range, prefix;
        bool is_empty;

        r = first_key(a->txn, TABLE_DELETION, &(struct key){0}, &range);
        if (r != 0)
            break;
        if (range.at[0] >= TABLE_COUNT)
            return err_new(-EUCLEAN);
        range_prefix(key_bytes(&range), &prefix);
        r = delete_some(a, range.at[0], &prefix, COMMAND_WORK, &is_empty);
        if (r == 0 && !is_empty)
            return err_up(state_timer_continue(a, TIMER_DELETION, 0));
        if (r == 0)
            r = record_drop(a->txn, TABLE_DELETION, &range);
    }
    return r < 0 ? err_up(r) : 0;
}
