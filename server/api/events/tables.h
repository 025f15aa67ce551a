/*
 * Typed reads of the tables of rules, schedules and in-flight events. The conventions are in
 * state/tables.h.
 */
#pragma once

#include "server/api/events/names.h"
#include "server/api/render.h"

RECORD(Bus, bus);
RECORD(BusEvent, bus_event);
RECORD(EventRule, event_rule);
RECORD(Timer, timer);
RECORD(TargetBacklog, target_backlog);
RECORD(Invocation, invocation);
RECORD(EventConnection, event_connection);
RECORD(ApiDestination, api_destination);
RECORD(Schedule, schedule);
RECORD(ScheduleGroup, schedule_group);

/* Return TABLE_ABSENT if there has never been a rule or a schedule. */
int table_bus(struct txn *txn, State__Bus **out);

/* ---- lookups by name; an invalid or NULL name also returns TABLE_ABSENT */

int table_event_rule(struct txn *txn, const char *name, State__EventRule **out);
int table_connection(struct txn *txn, const char *name, State__EventConnection **out);
int table_api_destination(struct txn *txn, const char *name, State__ApiDestination **out);
int table_schedule(struct txn *txn, const char *group, const char *name, State__Schedule **out);
/* Set *out to whether a group's stored schedules were deleted with it and are waiting for removal
 * (state/deletions.h). table_schedule() does not find such schedules, but walks and their timers
 * do. */
int table_schedules_are_deleted(struct txn *txn, const char *group, bool *out);
int table_schedule_of_timer(struct txn *txn, const State__Timer *timer, State__Schedule **out);
/* The group "default" is always found. */
int table_schedule_group(struct txn *txn, const char *name, State__ScheduleGroup **out);

/* A schedule's key is its group, this separator, and its name. */
#define SCHEDULE_KEY_SEPARATOR " "

enum { NAMED_KEY_CHARS = 2 * EVENTS_NAME_CHARS + 1 };

/* Walk callback that receives a record of the table's type and its key. It returns the same values
 * as other walk callbacks. */
typedef int each_named(void *context, const char *key, const void *record);

/* Walk a table keyed by name, over the keys that start with `prefix` and sort after `after`. */
int table_named(struct txn *txn, enum table table, const char *prefix, const char *after,
                each_named *each, void *context);

/* ---- in-flight events */

/* Walk the bus's events, oldest first. */
int table_bus_events(struct txn *txn, int (*each)(void *context, const State__BusEvent *event),
                     void *context);

struct timer_key {
    uint64_t due_ms;
    uint64_t seq;
};

int table_timer(struct txn *txn, struct timer_key key, State__Timer **out);
/* Walk the timers due at `from_ms` or later, earliest first. */
int table_timers(struct txn *txn, uint64_t from_ms,
                 int (*each)(void *context, struct timer_key key, const State__Timer *timer),
                 void *context);

int table_target_backlog(struct txn *txn, uint64_t target_seq, State__TargetBacklog **out);
int table_target_backlogs(struct txn *txn, uint64_t after_seq,
                          int (*each)(void *context, const State__TargetBacklog *backlog),
                          void *context);

int table_invocation(struct txn *txn, uint64_t target_seq, uint64_t seq, State__Invocation **out);
/* Walk a target's invocations, oldest first. */
int table_invocations(struct txn *txn, uint64_t target_seq,
                      int (*each)(void *context, const State__Invocation *invocation),
                      void *context);
