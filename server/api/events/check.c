/* Checks that each rule and schedule has its timer, that there are no other timers, and that the
 * counts of queued events are right. */
#include <inttypes.h>
#include <string.h>

#include "server/api/events/api.h"
#include "server/api/events/content/event_json.h"
#include "server/api/events/tables.h"
#include "server/api/state/deletions.h"
#include "server/api/state/tables_check_internal.h"

struct totals {
    struct tables_check *check;
    const State__Bus *bus;
    uint64_t timers, listeners[EVENT_KINDS];
    uint64_t events, event_bytes, invocations, invocation_bytes;
};

static int check_timer(struct totals *totals, const State__Timing *timing, const char *group,
                       const char *name)
{
    scope(timer_record_free) State__Timer *timer = NULL;
    int r;

    if (!timing || timing->seq == 0)
        return 0;
    totals->timers++;
    r = table_timer(totals->check->txn, (struct timer_key){timing->due_ms, timing->seq}, &timer);
    if (r < 0)
        return err_up(r);
    if (r > 0 || !text_same(timer->group, group) || !text_same(timer->name, name))
        return check_differs(totals->check, "%s %s: its timer is missing",
                             *group ? "schedule" : "rule", name);
    return 0;
}

static int each_rule(void *context, const char *name, const void *record)
{
    const State__EventRule *rule = record;
    struct totals *totals = context;

    if (!rule->spec || !text_same(rule->spec->name, name))
        return check_differs(totals->check, "rule %s: stored under the wrong name", name);
    for (unsigned kind = 0; kind < EVENT_KINDS; kind++)
        totals->listeners[kind] += rule->kinds >> kind & 1;
    return check_timer(totals, rule->timing, "", name);
}

static int each_schedule(void *context, const char *key, const void *record)
{
    const State__Schedule *schedule = record;
    scope(schedule_group_record_free) State__ScheduleGroup *group = NULL;
    struct totals *totals = context;
    bool is_deleted = false;
    int r = schedule->spec ? table_schedules_are_deleted(totals->check->txn,
                                                         schedule->spec->group_name, &is_deleted)
                           : TABLE_ABSENT;

    if (r == 0 && !is_deleted)
        r = table_schedule_group(totals->check->txn, schedule->spec->group_name, &group);
    if (r != 0)
        return r < 0 ? err_up(r)
                     : check_differs(totals->check, "schedule %s: it has no group", key);
    return check_timer(totals, schedule->timing, schedule->spec->group_name, schedule->spec->name);
}

static int each_event(void *context, const State__BusEvent *event)
{
    struct totals *totals = context;

    totals->events++;
    totals->event_bytes += state__bus_event__get_packed_size(event);
    if (event->seq != totals->bus->last_event - totals->bus->events + totals->events)
        return check_differs(totals->check, "event %" PRIu64 " of the bus is out of sequence",
                             event->seq);
    return 0;
}

static int each_invocation(void *context, const State__Invocation *invocation)
{
    struct totals *totals = context;

    totals->invocations++;
    totals->invocation_bytes += strlen(invocation->event);
    return 0;
}

static int each_backlog(void *context, const State__TargetBacklog *backlog)
{
    struct totals *totals = context, backlog_totals = {0};
    int r = table_invocations(totals->check->txn, backlog->target_seq, each_invocation,
                              &backlog_totals);

    if (r < 0)
        return err_up(r);
    totals->invocations += backlog_totals.invocations;
    totals->invocation_bytes += backlog_totals.invocation_bytes;
    if (!backlog->target || backlog_totals.invocations == 0 ||
        backlog_totals.invocations != backlog->count ||
        backlog_totals.invocation_bytes != backlog->bytes)
        return check_differs(totals->check,
                             "%s: %" PRIu64 " events are queued for a target, but %" PRIu64
                             " are counted",
                             backlog->source_arn, backlog_totals.invocations, backlog->count);
    return 0;
}

static void compare(struct totals *totals, const char *what, uint64_t found, uint64_t counted)
{
    if (found != counted)
        check_differs(totals->check, "%s: %" PRIu64 " exist, but %" PRIu64 " are counted", what,
                      found, counted);
}

static int compare_all(struct totals *totals)
{
    const State__Bus *bus = totals->bus;
    size_t timers, invocations, deleted;
    int r = txn_count(totals->check->txn, TABLE_TIMER, &timers);

    if (r == 0)
        r = txn_count(totals->check->txn, TABLE_INVOCATION, &invocations);
    if (r == 0)
        r = deletion_count_pending(totals->check->txn, TABLE_INVOCATION, &deleted);
    if (r != 0)
        return err_up(r);
    invocations -= deleted;
    compare(totals, "timers", timers, totals->timers);
    compare(totals, "events of the bus", totals->events, bus->events);
    compare(totals, "bytes of the bus", totals->event_bytes, bus->event_bytes);
    compare(totals, "invocations of targets", invocations, totals->invocations);
    compare(totals, "invocations", invocations, bus->invocations);
    compare(totals, "bytes of invocations", totals->invocation_bytes, bus->invocation_bytes);
    for (unsigned kind = 0; kind < EVENT_KINDS; kind++)
        compare(totals, "listening rules", totals->listeners[kind],
                kind < bus->n_listeners ? bus->listeners[kind] : 0);
    return 0;
}

int check_event_tables(struct tables_check *check)
{
    static const State__Bus empty_bus = STATE__BUS__INIT;
    scope(bus_record_free) State__Bus *bus = NULL;
    struct totals totals = {.check = check};
    int r = table_bus(check->txn, &bus);

    totals.bus = bus ? bus : &empty_bus;
    if (r >= 0)
        r = table_named(check->txn, TABLE_EVENT_RULE, "", "", each_rule, &totals);
    if (r == 0)
        r = table_named(check->txn, TABLE_SCHEDULE, "", "", each_schedule, &totals);
    if (r == 0)
        r = table_bus_events(check->txn, each_event, &totals);
    if (r == 0)
        r = table_target_backlogs(check->txn, 0, each_backlog, &totals);
    return err_up(r < 0 || check->text ? r : compare_all(&totals));
}
