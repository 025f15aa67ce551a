#include "server/api/events/tables.h"

#include <errno.h>
#include <string.h>

#include "proto/base/must.h"
#include "proto/codec/message.h"
#include "server/api/events/tables_write.h"
#include "server/api/operation.h"
#include "server/api/state/deletions.h"
#include "storage/record.h"

static int get(struct txn *txn, enum table table, const struct key *key,
               const ProtobufCMessageDescriptor *type, void *out)
{
    int r = record_get(txn, table, key, type, out);

    return r > 0 ? TABLE_ABSENT : err_up(r);
}

/* ---- records keyed by name */

static void name_key(struct key *key, const char *name)
{
    key->len = 0;
    key_add_text(key, name);
}

static int get_named(struct txn *txn, enum table table, const char *name,
                     const ProtobufCMessageDescriptor *type, void *out)
{
    struct key key;

    if (!events_name_is_valid(name))
        return TABLE_ABSENT;
    name_key(&key, name);
    return get(txn, table, &key, type, out);
}

static int put_named(struct txn *txn, enum table table, const char *name,
                     const ProtobufCMessage *record)
{
    struct key key;

    must(events_name_is_valid(name));
    name_key(&key, name);
    return err_up(record_put(txn, table, &key, record));
}

int table_del_named(struct txn *txn, enum table table, const char *name)
{
    struct key key;

    name_key(&key, name);
    return err_up(record_drop(txn, table, &key));
}

struct named_walk {
    const ProtobufCMessageDescriptor *type;
    each_named *each;
    void *context;
};

static int each_name(void *context, struct txn *txn, struct bytes key, struct bytes value)
{
    const struct named_walk *walk = context;
    scope(message_free) ProtobufCMessage *record = NULL;
    char name[NAMED_KEY_CHARS + 1] = "";
    int r = key.len < sizeof name ? record_unpack(value, walk->type, &record) : err_new(-EUCLEAN);

    (void)txn;
    if (r < 0)
        return err_up(r);
    memcpy(name, key.base, key.len);
    return walk->each(walk->context, name, record);
}

int table_named(struct txn *txn, enum table table, const char *prefix, const char *after,
                each_named *each, void *context)
{
    struct named_walk walk = {record_type(table), each, context};
    size_t len = strlen(prefix);
    bool resumes = *after && strncmp(after, prefix, len) == 0;
    struct key from;

    if (len > NAMED_KEY_CHARS || strlen(after) > NAMED_KEY_CHARS)
        return 0;
    name_key(&from, resumes ? after : prefix);
    if (resumes)
        key_add_byte(&from, 0); /* The smallest key greater than `after`. */
    return err_up(record_walk(txn, table, &from, len, each_name, &walk));
}

int table_bus(struct txn *txn, State__Bus **out)
{
    return get_named(txn, TABLE_BUS, DEFAULT_BUS, &state__bus__descriptor, out);
}

int table_put_bus(struct txn *txn, const State__Bus *record)
{
    return err_up(put_named(txn, TABLE_BUS, DEFAULT_BUS, &record->base));
}

int table_event_rule(struct txn *txn, const char *name, State__EventRule **out)
{
    return get_named(txn, TABLE_EVENT_RULE, name, &state__event_rule__descriptor, out);
}

int table_put_event_rule(struct txn *txn, const State__EventRule *record)
{
    return err_up(put_named(txn, TABLE_EVENT_RULE, record->spec->name, &record->base));
}

int table_connection(struct txn *txn, const char *name, State__EventConnection **out)
{
    return get_named(txn, TABLE_CONNECTION, name, &state__event_connection__descriptor, out);
}

int table_put_connection(struct txn *txn, const State__EventConnection *record)
{
    return err_up(put_named(txn, TABLE_CONNECTION, record->spec->name, &record->base));
}

int table_api_destination(struct txn *txn, const char *name, State__ApiDestination **out)
{
    return get_named(txn, TABLE_API_DESTINATION, name, &state__api_destination__descriptor, out);
}

int table_put_api_destination(struct txn *txn, const State__ApiDestination *record)
{
    return err_up(put_named(txn, TABLE_API_DESTINATION, record->spec->name, &record->base));
}

int table_schedule_group(struct txn *txn, const char *name, State__ScheduleGroup **out)
{
    int r = get_named(txn, TABLE_SCHEDULE_GROUP, name, &state__schedule_group__descriptor, out);

    if (r != TABLE_ABSENT || !text_same(name, DEFAULT_GROUP))
        return r;
    *out = (State__ScheduleGroup *)message_new(&state__schedule_group__descriptor);
    (*out)->name = mem_string(name);
    return 0;
}

int table_put_schedule_group(struct txn *txn, const State__ScheduleGroup *record)
{
    return err_up(put_named(txn, TABLE_SCHEDULE_GROUP, record->name, &record->base));
}

void schedules_prefix(struct key *key, const char *group)
{
    must(events_name_is_valid(group));
    name_key(key, group);
    key_add_text(key, SCHEDULE_KEY_SEPARATOR);
}

static void schedule_key(struct key *key, const char *group, const char *name)
{
    must(events_name_is_valid(name));
    schedules_prefix(key, group);
    key_add_text(key, name);
}

static int get_schedule(struct txn *txn, const char *group, const char *name, State__Schedule **out)
{
    struct key key;

    if (!events_name_is_valid(group) || !events_name_is_valid(name))
        return TABLE_ABSENT;
    schedule_key(&key, group, name);
    return get(txn, TABLE_SCHEDULE, &key, &state__schedule__descriptor, out);
}

int table_schedules_are_deleted(struct txn *txn, const char *group, bool *out)
{
    struct key prefix;

    *out = false;
    if (!events_name_is_valid(group))
        return 0;
    schedules_prefix(&prefix, group);
    return err_up(deletion_is_pending(txn, TABLE_SCHEDULE, &prefix, out));
}

int table_schedule(struct txn *txn, const char *group, const char *name, State__Schedule **out)
{
    bool is_deleted;
    int r = table_schedules_are_deleted(txn, group, &is_deleted);

    if (r < 0)
        return err_up(r);
    return is_deleted ? TABLE_ABSENT : render_up(get_schedule(txn, group, name, out));
}

int table_schedule_of_timer(struct txn *txn, const State__Timer *timer, State__Schedule **out)
{
    return render_up(get_schedule(txn, timer->group, timer->name, out));
}

int table_put_schedule(struct txn *txn, const State__Schedule *record)
{
    struct key key;

    schedule_key(&key, record->spec->group_name, record->spec->name);
    return err_up(record_put(txn, TABLE_SCHEDULE, &key, &record->base));
}

int table_del_schedule(struct txn *txn, const State__Schedule *record)
{
    struct key key;

    schedule_key(&key, record->spec->group_name, record->spec->name);
    return err_up(record_drop(txn, TABLE_SCHEDULE, &key));
}

/* ---- events waiting to be matched */

struct event_walk {
    int (*each)(void *context, const State__BusEvent *event);
    void *context;
};

static int each_event(void *context, struct txn *txn, struct bytes key, struct bytes value)
{
    const struct event_walk *walk = context;
    scope(bus_event_record_free) State__BusEvent *record = NULL;
    int r = record_unpack(value, &state__bus_event__descriptor, &record);

    (void)txn, (void)key;
    return r < 0 ? err_up(r) : walk->each(walk->context, record);
}

int table_bus_events(struct txn *txn, int (*each)(void *context, const State__BusEvent *event),
                     void *context)
{
    return err_up(record_walk(txn, TABLE_BUS_EVENT, &(struct key){0}, 0, each_event,
                              &(struct event_walk){each, context}));
}

int table_put_bus_event(struct txn *txn, const State__BusEvent *record)
{
    struct key key;

    key_seq(&key, record->seq);
    return err_up(record_put(txn, TABLE_BUS_EVENT, &key, &record->base));
}

int table_del_bus_event(struct txn *txn, uint64_t seq, size_t *out_bytes)
{
    struct bytes value;
    struct key key;
    int r;

    key_seq(&key, seq);
    r = txn_peek(txn, TABLE_BUS_EVENT, key_bytes(&key), &value);
    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    *out_bytes = value.len;
    return err_up(record_drop(txn, TABLE_BUS_EVENT, &key));
}

/* ---- timers */

int table_timer(struct txn *txn, struct timer_key timer, State__Timer **out)
{
    struct key key;

    key_seqs(&key, timer.due_ms, timer.seq);
    return get(txn, TABLE_TIMER, &key, &state__timer__descriptor, out);
}

struct timer_walk {
    int (*each)(void *context, struct timer_key key, const State__Timer *timer);
    void *context;
};

static int each_timer(void *context, struct txn *txn, struct bytes key, struct bytes value)
{
    const struct timer_walk *walk = context;
    const uint8_t *at = key.base;
    scope(timer_record_free) State__Timer *record = NULL;
    int r = key.len == 2 * sizeof(uint64_t)
                ? record_unpack(value, &state__timer__descriptor, &record)
                : err_new(-EUCLEAN);

    (void)txn;
    if (r < 0)
        return err_up(r);
    return walk->each(walk->context,
                      (struct timer_key){be64_get(at), be64_get(at + sizeof(uint64_t))}, record);
}

int table_timers(struct txn *txn, uint64_t from_ms,
                 int (*each)(void *context, struct timer_key key, const State__Timer *timer),
                 void *context)
{
    struct key from;

    key_seq(&from, from_ms);
    return err_up(
        record_walk(txn, TABLE_TIMER, &from, 0, each_timer, &(struct timer_walk){each, context}));
}

int table_put_timer(struct txn *txn, struct timer_key timer, const State__Timer *record)
{
    struct key key;

    key_seqs(&key, timer.due_ms, timer.seq);
    return err_up(record_put(txn, TABLE_TIMER, &key, &record->base));
}

int table_del_timer(struct txn *txn, struct timer_key timer)
{
    struct key key;

    key_seqs(&key, timer.due_ms, timer.seq);
    return err_up(record_drop(txn, TABLE_TIMER, &key));
}

/* ---- events waiting for delivery */

int table_target_backlog(struct txn *txn, uint64_t target_seq, State__TargetBacklog **out)
{
    struct key key;

    key_seq(&key, target_seq);
    return get(txn, TABLE_TARGET_BACKLOG, &key, &state__target_backlog__descriptor, out);
}

struct backlog_walk {
    int (*each)(void *context, const State__TargetBacklog *backlog);
    void *context;
};

static int each_backlog(void *context, struct txn *txn, struct bytes key, struct bytes value)
{
    const struct backlog_walk *walk = context;
    scope(target_backlog_record_free) State__TargetBacklog *record = NULL;
    int r = record_unpack(value, &state__target_backlog__descriptor, &record);

    (void)txn, (void)key;
    return r < 0 ? err_up(r) : walk->each(walk->context, record);
}

int table_target_backlogs(struct txn *txn, uint64_t after_seq,
                          int (*each)(void *context, const State__TargetBacklog *backlog),
                          void *context)
{
    struct key from;

    key_seq(&from, after_seq + 1);
    return err_up(record_walk(txn, TABLE_TARGET_BACKLOG, &from, 0, each_backlog,
                              &(struct backlog_walk){each, context}));
}

int table_put_target_backlog(struct txn *txn, const State__TargetBacklog *record)
{
    struct key key;

    key_seq(&key, record->target_seq);
    return err_up(record_put(txn, TABLE_TARGET_BACKLOG, &key, &record->base));
}

int table_del_target_backlog(struct txn *txn, uint64_t target_seq)
{
    struct key key;

    key_seq(&key, target_seq);
    return err_up(record_drop(txn, TABLE_TARGET_BACKLOG, &key));
}

int table_invocation(struct txn *txn, uint64_t target_seq, uint64_t seq, State__Invocation **out)
{
    struct key key;

    key_seqs(&key, target_seq, seq);
    return get(txn, TABLE_INVOCATION, &key, &state__invocation__descriptor, out);
}

struct invocation_walk {
    int (*each)(void *context, const State__Invocation *invocation);
    void *context;
};

static int each_invocation(void *context, struct txn *txn, struct bytes key, struct bytes value)
{
    const struct invocation_walk *walk = context;
    scope(invocation_record_free) State__Invocation *record = NULL;
    int r = record_unpack(value, &state__invocation__descriptor, &record);

    (void)txn, (void)key;
    return r < 0 ? err_up(r) : walk->each(walk->context, record);
}

int table_invocations(struct txn *txn, uint64_t target_seq,
                      int (*each)(void *context, const State__Invocation *invocation),
                      void *context)
{
    struct key from;

    key_seq(&from, target_seq);
    return err_up(record_walk(txn, TABLE_INVOCATION, &from, from.len, each_invocation,
                              &(struct invocation_walk){each, context}));
}

int table_put_invocation(struct txn *txn, uint64_t target_seq, const State__Invocation *record)
{
    struct key key;

    key_seqs(&key, target_seq, record->seq);
    return err_up(record_put(txn, TABLE_INVOCATION, &key, &record->base));
}

int table_del_invocation(struct txn *txn, uint64_t target_seq, uint64_t seq)
{
    struct key key;

    key_seqs(&key, target_seq, seq);
    return err_up(record_drop(txn, TABLE_INVOCATION, &key));
}
