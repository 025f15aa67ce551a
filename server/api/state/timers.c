#include "server/api/state/timers.h"

#include <errno.h>
#include <inttypes.h>
#include <sys/param.h>

#include "server/api/operation.h"
#include "server/api/state/apply_internal.h"
#include "server/api/state/tables_check_internal.h"

enum { TIMER_KEY_BYTES = 8 + 1 + 8 + 8, STEPS_MAX = 10000 };

static const struct timer_row *timer_row_of(unsigned kind)
{
    for (size_t i = 0; i < api_count; i++)
        for (size_t j = 0; j < apis[i]->timer_count; j++)
            if (apis[i]->timers[j].kind == kind)
                return &apis[i]->timers[j];
    return NULL;
}

struct key state_timer_key(const struct state_timer *timer)
{
    struct key key;

    key_seq(&key, timer->due_ms);
    key_add_byte(&key, (uint8_t)timer->kind);
    key_add_u64(&key, timer->owner);
    key_add_u64(&key, timer->seq);
    return key;
}

int state_timer_set(struct txn *txn, const struct state_timer *timer, bool present)
{
    const struct key key = state_timer_key(timer);

    return err_up(present ? record_mark(txn, TABLE_QUEUE_TIMER, &key)
                          : record_drop(txn, TABLE_QUEUE_TIMER, &key));
}

int state_timer_continue(struct apply *a, enum timer_kind kind, uint64_t seq)
{
    const struct state_timer timer = {.due_ms = MAX(a->now_ms, 1), .kind = kind, .seq = seq};

    return err_up(state_timer_set(a->txn, &timer, true));
}

int state_timer_first(struct txn *txn, struct state_timer *out)
{
    struct bytes first, last;
    int r = txn_bounds(txn, TABLE_QUEUE_TIMER, &first, &last);
    const uint8_t *at;

    if (r != 0)
        return r > 0 ? TABLE_ABSENT : err_up(r);
    at = first.base;
    if (first.len != TIMER_KEY_BYTES || !timer_row_of(at[8]))
        return err_new(-EUCLEAN);
    *out = (struct state_timer){be64_get(at), at[8], be64_get(at + 9), be64_get(at + 17)};
    return 0;
}

/* The budget keeps a turn short, even when a million messages expire or are purged. */
int apply_timers(struct apply *a, const void *message)
{
    const Command__AdvanceQueues *body = message;

    a->timer_steps = MIN(body->steps, STEPS_MAX);
    while (a->timer_steps > 0 && a->fan_out_work < FAN_OUT_WORK / 2) {
        const struct timer_row *row;
        struct state_timer timer;
        int r = state_timer_first(a->txn, &timer);

        if (r != 0 || timer.due_ms > a->now_ms)
            return r < 0 ? err_up(r) : 0;
        row = timer_row_of(timer.kind);
        a->timer_steps--;
        r = row->fire(a, &timer);
        if (r < 0 || row->ends_command)
            return err_up(r);
    }
    return 0;
}

/* ---- consistency check */

struct other_timers {
    bool migrates;
    size_t own; /* Timers that no other record corresponds to. */
};

static int note_timer(void *context, struct txn *txn, struct bytes key, struct bytes value)
{
    struct other_timers *others = context;
    const unsigned kind = key.len > 8 ? ((const uint8_t *)key.base)[8] : TIMER_MESSAGE;

    (void)txn, (void)value;
    others->migrates |= kind == TIMER_TASKS;
    others->own += kind == TIMER_PURGE || kind == TIMER_MIGRATION;
    return WALK_CONTINUE;
}

/* All pending deletions share one timer, and so do all pending alarms and unconverted tasks. */
int check_timers(struct tables_check *check)
{
    size_t deletions = 0, alarms = 0, count = 0;
    struct other_timers others = {0};
    uint64_t expected;
    int r = txn_count(check->txn, TABLE_DELETION, &deletions);

    if (r == 0)
        r = txn_count(check->txn, TABLE_PENDING_ALARM, &alarms);
    if (r == 0)
        r = record_walk(check->txn, TABLE_QUEUE_TIMER, &(struct key){0}, 0, note_timer, &others);
    if (r == 0)
        r = txn_count(check->txn, TABLE_QUEUE_TIMER, &count);
    expected = check->keys[TABLE_QUEUE_TIMER] + (deletions > 0) + (alarms > 0) + others.migrates +
               others.own;
    if (r == 0 && count != expected)
        check_differs(check, "%s has %zu keys, expected %" PRIu64, table_names[TABLE_QUEUE_TIMER],
                      count, expected);
    return err_up(r);
}
