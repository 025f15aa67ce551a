/*
 * The tables of rules, schedules and in-flight events.
 */
#pragma once

#include "proto/events_state.pb-c.h"
#include "server/api/kit/resource.h"
#include "server/services/events/api/names.h"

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

/* ---- records keyed by name */

/* Has no record if there has never been a rule or a schedule. */
extern const struct record_table bus_table;
extern const struct record_table event_rule_table, event_connection_table, api_destination_table;
extern const struct record_table schedule_table, schedule_group_table;

/* These find by name. The schedule group "default" is always found. */
extern const struct api_resource event_rule_kind, event_connection_kind, api_destination_kind;
extern const struct api_resource schedule_group_kind;

#define CONNECTION_STATE "AUTHORIZED" /* BASIC and API_KEY need no authorization server. */

/* Find a record by its ARN, which may be NULL. Also return TABLE_ABSENT if the name now belongs to
 * a different record. */
int table_connection_by_arn(struct txn *txn, const char *arn, State__EventConnection **out);
int table_api_destination_by_arn(struct txn *txn, const char *arn, State__ApiDestination **out);

/* A schedule's key is its group, a space, and its name. */
struct key schedules_prefix(const char *group);
struct key schedule_key(const char *group, const char *name);

/* Set *out to whether a group's stored schedules were deleted with it and are waiting for removal
 * (state/deletions.h). */
int table_schedules_are_deleted(struct txn *txn, const char *group, bool *out);
/* Like table_get(), but such schedules are absent. */
int table_schedule(struct txn *txn, const char *group, const char *name, State__Schedule **out);

/* ---- in-flight events */

extern const struct record_table bus_event_table, target_backlog_table;
extern const struct record_table event_timer_table; /* Keyed by the due time and a seq. */
extern const struct record_table invocation_table;  /* Keyed by the target's seq and its own. */

/* Scan a target's invocations, oldest first. */
struct scan scan_invocations(struct txn *txn, uint64_t target_seq);
