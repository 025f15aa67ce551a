/* Alarms are keyed by kind and name, and history events by consecutive numbers. */
#include "server/api/cloudwatch/alarms/tables.h"

#include "proto/base/err.h"
#include "proto/base/mem.h"
#include "proto/codec/outline.h"
#include "proto/limits/cloudwatch.h"
#include "server/api/cloudwatch/alarms/tables_write.h"
#include "server/api/state/tables_write.h"
#include "storage/record.h"

enum { EVENTS_PRUNED_MAX = 4 }; /* Maximum number of old events deleted for each new one. */
enum { FIELD_STATE = 6 };       /* Field number in state.Alarm. */

static void alarm_key(struct key *key, bool composite, const char *name)
{
    key->len = 0;
    key_add_byte(key, composite);
    key_add_text(key, name);
}

/* Get the packed record, borrowed as from txn_peek(). */
static int peek_alarm(struct txn *txn, const char *name, struct bytes *out)
{
    struct key key;
    int r = TABLE_ABSENT;

    for (int composite = 0; key_name_fits(name) && composite <= 1 && r > 0; composite++) {
        alarm_key(&key, composite, name);
        r = txn_peek(txn, TABLE_ALARM, key_bytes(&key), out);
    }
    return r > 0 ? TABLE_ABSENT : err_up(r);
}

int table_alarm(struct txn *txn, const char *name, State__Alarm **out)
{
    struct bytes packed;
    int r = peek_alarm(txn, name, &packed);

    return r > 0 ? r : err_up(r < 0 ? r : record_unpack(packed, &state__alarm__descriptor, out));
}

int table_alarm_state(struct txn *txn, const char *name, State__AlarmState *out)
{
    struct outline_member member;
    struct bytes packed;
    int r = peek_alarm(txn, name, &packed);

    if (r != 0)
        return r > 0 ? r : err_up(r);
    /* Protobuf omits a field whose value is 0. */
    *out = STATE__ALARM_STATE__ALARM_INSUFFICIENT_DATA;
    while (outline_next(&packed, &member))
        if (member.number == FIELD_STATE)
            *out = (State__AlarmState)member.value;
    return 0;
}

int table_alarm_count(struct txn *txn, size_t *out)
{
    return err_up(txn_count(txn, TABLE_ALARM, out));
}

struct alarm_walk {
    int (*each)(void *context, const State__Alarm *alarm);
    void *context;
};

static int each_alarm(void *context, struct txn *txn, struct bytes key, struct bytes value)
{
    const struct alarm_walk *walk = context;
    State__Alarm *alarm;
    int r = record_unpack(value, &state__alarm__descriptor, &alarm);

    (void)txn, (void)key;
    if (r < 0)
        return err_up(r);
    r = walk->each(walk->context, alarm);
    state__alarm__free_unpacked(alarm, NULL);
    return r;
}

int table_alarms(struct txn *txn, bool composite, const char *after_name,
                 int (*each)(void *context, const State__Alarm *alarm), void *context)
{
    struct alarm_walk walk = {each, context};
    struct key from;

    alarm_key(&from, composite, after_name);
    if (*after_name)
        key_add_byte(&from, 0); /* The first key after that name. */
    return err_up(record_walk(txn, TABLE_ALARM, &from, 1, each_alarm, &walk));
}

int table_put_alarm(struct txn *txn, const State__Alarm *alarm)
{
    struct key key;

    must(key_name_fits(alarm->name));
    alarm_key(&key, alarm->composite != NULL, alarm->name);
    return err_up(record_put(txn, TABLE_ALARM, &key, &alarm->base));
}

int table_del_alarm(struct txn *txn, const State__Alarm *alarm)
{
    struct key key;

    must(key_name_fits(alarm->name));
    alarm_key(&key, alarm->composite != NULL, alarm->name);
    return err_up(record_drop(txn, TABLE_ALARM, &key));
}

/* ---- events */

struct event_walk {
    int (*each)(void *context, uint64_t number, const State__AlarmEvent *event);
    void *context;
};

static int each_event(void *context, struct txn *txn, struct bytes key, struct bytes value)
{
    const struct event_walk *walk = context;
    State__AlarmEvent *event;
    int r = record_unpack(value, &state__alarm_event__descriptor, &event);

    (void)txn;
    if (r < 0)
        return err_up(r);
    r = walk->each(walk->context, be64_get(key.base), event);
    state__alarm_event__free_unpacked(event, NULL);
    return r;
}

int table_alarm_events(struct txn *txn, bool ascending, uint64_t from,
                       int (*each)(void *context, uint64_t number, const State__AlarmEvent *event),
                       void *context)
{
    struct event_walk walk = {each, context};
    struct key key;

    key_seq(&key, ascending ? from + 1 : from > 0 ? from : UINT64_MAX);
    return ascending ? err_up(record_walk(txn, TABLE_ALARM_EVENT, &key, 0, each_event, &walk))
                     : err_up(record_walk_down(txn, TABLE_ALARM_EVENT, &key, each_event, &walk));
}

static int store_number(void *context, uint64_t number, const State__AlarmEvent *event)
{
    (void)event;
    *(uint64_t *)context = number;
    return 1;
}

/* Collects the oldest events that are due for deletion. */
struct pruning {
    uint64_t before_ms, before;
    uint64_t numbers[EVENTS_PRUNED_MAX];
    size_t count;
};

static int each_oldest(void *context, struct txn *txn, struct bytes key, struct bytes value)
{
    struct pruning *pruning = context;
    uint64_t number = be64_get(key.base);
    State__AlarmEvent *event;
    int r = record_unpack(value, &state__alarm_event__descriptor, &event);
    bool is_expired;

    (void)txn;
    if (r < 0)
        return err_up(r);
    is_expired = number < pruning->before || event->at_ms < pruning->before_ms;
    state__alarm_event__free_unpacked(event, NULL);
    if (is_expired)
        pruning->numbers[pruning->count++] = number;
    return !is_expired || pruning->count == EVENTS_PRUNED_MAX;
}

static int prune_oldest(struct txn *txn, uint64_t newest, uint64_t before_ms)
{
    struct pruning pruning = {.before_ms = before_ms};
    struct key key;
    int r;

    if (newest > LIMIT_ALARM_EVENTS)
        pruning.before = newest - LIMIT_ALARM_EVENTS + 1;
    key_seq(&key, 0);
    r = record_walk(txn, TABLE_ALARM_EVENT, &key, 0, each_oldest, &pruning);
    for (size_t i = 0; i < pruning.count && r == 0; i++) {
        key_seq(&key, pruning.numbers[i]);
        r = record_drop(txn, TABLE_ALARM_EVENT, &key);
    }
    return err_up(r);
}

int table_add_alarm_event(struct txn *txn, const State__AlarmEvent *event, uint64_t before_ms)
{
    uint64_t last = 0;
    struct key key;
    int r = table_alarm_events(txn, false, 0, store_number, &last);

    if (r == 0) {
        key_seq(&key, last + 1);
        r = record_put(txn, TABLE_ALARM_EVENT, &key, &event->base);
    }
    return r < 0 ? err_up(r) : err_up(prune_oldest(txn, last + 1, before_ms));
}
