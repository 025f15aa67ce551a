#include "server/services/events/api/delivery/bus_write.h"

#include <errno.h>

#include "server/api/state/record_cache.h"
#include "server/base/mem.h"
#include "server/services/events/api/json/event_json.h"

struct held_bus {
    State__Bus *record; /* NULL if it does not exist yet. */
    bool is_changed;
    int failure; /* Deferred error from a function that cannot return one. */
    State__BusEvent **pending;
    size_t n_pending;
};

void held_bus_free(struct held_bus *held)
{
    if (!held)
        return;
    for (size_t i = 0; i < held->n_pending; i++)
        bus_event_record_free(held->pending[i]);
    free(held->pending);
    bus_record_free(held->record);
    free(held);
}

static struct held_bus *load(struct apply *a)
{
    int r;

    if (a->bus)
        return a->bus;
    a->bus = mem_new(struct held_bus);
    r = table_get(a->txn, &bus_table, key_text(DEFAULT_BUS), &a->bus->record);
    a->bus->failure = r < 0 ? err_up(r) : 0;
    return a->bus;
}

int bus_hold(struct apply *a, State__Bus **out)
{
    struct held_bus *held = load(a);

    if (held->failure < 0)
        return err_up(held->failure);
    if (!held->record)
        held->record = (State__Bus *)message_new(&state__bus__descriptor);
    held->is_changed = true;
    *out = held->record;
    return 0;
}

int bus_listen(struct apply *a, uint32_t kinds_before, uint32_t kinds)
{
    State__Bus *bus;
    int r = kinds_before || kinds ? bus_hold(a, &bus) : 0;

    if (r < 0 || !(kinds_before || kinds))
        return err_up(r);
    while (bus->n_listeners < EVENT_KINDS)
        ADD(bus, listeners, 0);
    for (unsigned kind = 0; kind < EVENT_KINDS; kind++)
        bus->listeners[kind] += (kinds >> kind & 1) - (kinds_before >> kind & 1);
    bus->rules_version++;
    return 0;
}

static bool has_listeners(struct apply *a, uint32_t type)
{
    const State__Bus *bus = load(a)->record;
    enum event_kind kind;

    if (!bus)
        return false;
    kind = event_kind_of(type);
    return kind < bus->n_listeners && bus->listeners[kind] > 0;
}

/* ---- adding and removing events */

/* Append an event whose fields are all set except its seq and time. */
static int add(struct apply *a, State__BusEvent *event)
{
    State__Bus *bus;
    size_t bytes;
    int r = bus_hold(a, &bus);

    if (r < 0)
        return err_up(r);
    event->seq = bus->last_event + 1;
    event->time_ms = a->now_ms;
    bytes = state__bus_event__get_packed_size(event);
    if (bus->events >= QUOTA_BUS_EVENTS || bus->event_bytes + bytes > QUOTA_BUS_BYTES)
        return BUS_FULL;
    bus->last_event++;
    bus->events++;
    bus->event_bytes += bytes;
    return err_up(table_put(a->txn, &bus_event_table, event));
}

int bus_put(struct apply *a, const Events__PutEventsEntry *entry, const char *id)
{
    State__BusEvent event = STATE__BUS_EVENT__INIT;

    if (!has_listeners(a, 0))
        return 0;
    event.entry = (Events__PutEventsEntry *)(uintptr_t)entry;
    event.id = (char *)(uintptr_t)id;
    return out_up(add(a, &event));
}

static int remove_event(struct txn *txn, State__Bus *bus, struct key key)
{
    struct bytes value;
    int r = txn_peek(txn, TABLE_BUS_EVENT, key_bytes(&key), &value);

    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    bus->events--;
    bus->event_bytes -= value.len;
    return err_up(table_del_at(txn, &bus_event_table, key));
}

int bus_remove_oldest(struct apply *a, uint64_t first, uint64_t last)
{
    struct held_bus *held = load(a);
    State__Bus *bus = held->record;
    int r = held->failure;

    if (r < 0)
        return err_up(r);
    if (!bus || first != bus->last_event - bus->events + 1 || last < first ||
        last > bus->last_event)
        return TABLE_ABSENT;
    held->is_changed = true;
    for (uint64_t seq = first; seq <= last && r == 0; seq++)
        r = remove_event(a->txn, bus, key_number(seq));
    return err_up(r);
}

/* ---- ECS events, written only once it is certain that the command is not refused */

static State__BusEvent *add_pending(struct apply *a, enum state_change_type type,
                                    uint64_t cluster_seq, uint64_t service_seq, const char *id)
{
    State__BusEvent *event = (State__BusEvent *)message_new(&state__bus_event__descriptor);

    event->type = type;
    event->cluster_seq = cluster_seq;
    event->service_seq = service_seq;
    text_set(&event->id, id);
    a->bus->pending = mem_grow(a->bus->pending, a->bus->n_pending, sizeof(State__BusEvent *));
    a->bus->pending[a->bus->n_pending++] = event;
    return event;
}

void bus_note_task(struct apply *a, const State__Task *task, const State__TaskStatus *status)
{
    State__Task untagged;
    State__BusEvent *event;
    struct loaded *usage;
    int r;

    if (!has_listeners(a, STATE_CHANGE_TASK))
        return;
    r = load_usage(a, task->worker_seq, &usage);
    if (r < 0)
        a->bus->failure = err_up(r);
    untagged = *task;
    untagged.n_tags = 0;
    event = add_pending(a, STATE_CHANGE_TASK, task->cluster_seq, task->service_seq, task->id);
    event->task = (State__Task *)message_copy(&untagged.base);
    event->status = (State__TaskStatus *)message_copy(&status->base);
    event->connected = r == 0 && usage->usage->connected;
}

void bus_note_instance(struct apply *a, const State__Worker *worker, bool connected)
{
    State__BusEvent *event;

    if (!has_listeners(a, STATE_CHANGE_INSTANCE))
        return;
    event = add_pending(a, STATE_CHANGE_INSTANCE, worker->cluster_seq, 0, worker->id);
    event->worker = (State__Worker *)message_copy(&worker->base);
    event->connected = connected;
}

void bus_note_service(struct apply *a, const State__Service *service, enum state_change_type type,
                      const char *id, const char *text)
{
    if (has_listeners(a, type))
        text_set(&add_pending(a, type, service->cluster_seq, service->seq, id)->text, text);
}

/* An instance's event carries its resource usage at the end of the command. Its version is the
 * command's index, which increases with each event. */
static int add_usage(struct apply *a, State__BusEvent *event)
{
    int r = table_worker_usage(a->txn, event->worker->seq, &event->usage);

    if (r < 0)
        return err_up(r);
    if (r > 0)
        event->usage = (State__WorkerUsage *)message_new(&state__worker_usage__descriptor);
    event->usage->connected = event->connected;
    event->usage->changed_index = a->index;
    return 0;
}

int bus_write(struct apply *a)
{
    struct held_bus *held = a->bus;
    int r = held ? held->failure : 0;

    for (size_t i = 0; held && i < held->n_pending && r >= 0; i++) {
        State__BusEvent *event = held->pending[i];

        r = event->worker ? add_usage(a, event) : 0;
        if (r == 0)
            r = add(a, event);
        held->record->dropped_events += r == BUS_FULL;
    }
    if (r < 0 || !held || !held->is_changed)
        return r < 0 ? err_up(r) : 0;
    return err_up(table_put_at(a->txn, &bus_table, key_text(DEFAULT_BUS), held->record));
}
