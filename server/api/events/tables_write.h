/*
 * Typed writes of the tables of rules and schedules. The conventions are in state/tables_write.h.
 */
#pragma once

#include "server/api/events/tables.h"
#include "storage/key.h"

/* Add or overwrite a record. */
int table_put_bus(struct txn *txn, const State__Bus *record);
int table_put_event_rule(struct txn *txn, const State__EventRule *record);
int table_put_connection(struct txn *txn, const State__EventConnection *record);
int table_put_api_destination(struct txn *txn, const State__ApiDestination *record);
int table_put_schedule(struct txn *txn, const State__Schedule *record);
int table_put_schedule_group(struct txn *txn, const State__ScheduleGroup *record);
int table_put_bus_event(struct txn *txn, const State__BusEvent *record);
int table_put_timer(struct txn *txn, struct timer_key key, const State__Timer *record);
int table_put_target_backlog(struct txn *txn, const State__TargetBacklog *record);
int table_put_invocation(struct txn *txn, uint64_t target_seq, const State__Invocation *record);

/* Remove an existing rule, connection, destination or group. */
int table_del_named(struct txn *txn, enum table table, const char *name);
int table_del_schedule(struct txn *txn, const State__Schedule *record);
int table_del_timer(struct txn *txn, struct timer_key key);
int table_del_target_backlog(struct txn *txn, uint64_t target_seq);
int table_del_invocation(struct txn *txn, uint64_t target_seq, uint64_t seq);
/* Remove an event, and set *out_bytes to its size. */
int table_del_bus_event(struct txn *txn, uint64_t seq, size_t *out_bytes);

/* Build the key prefix of a group's schedules (state/deletions.h). */
void schedules_prefix(struct key *key, const char *group);
