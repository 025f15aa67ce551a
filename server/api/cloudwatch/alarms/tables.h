/*
 * Typed reads of alarms and their history. See state/tables.h for the conventions. Metrics have no
 * tables.
 */
#pragma once

#include "server/api/state/tables.h"

/* Get a metric or composite alarm. Names are unique across both kinds. */
int table_alarm(struct txn *txn, const char *name, State__Alarm **out);
/* Get only the alarm's state, without unpacking the record. */
int table_alarm_state(struct txn *txn, const char *name, State__AlarmState *out);

/* Count the alarms of both kinds. */
int table_alarm_count(struct txn *txn, size_t *out);

/* Iterate over metric alarms or composite alarms in order of name. An empty `after_name` starts at
 * the first. */
int table_alarms(struct txn *txn, bool composite, const char *after_name,
                 int (*each)(void *context, const State__Alarm *alarm), void *context);

/* Iterate over the history, oldest or newest first, starting after event number `from`. If `from`
 * is 0, start with the very first in that order. */
int table_alarm_events(struct txn *txn, bool ascending, uint64_t from,
                       int (*each)(void *context, uint64_t number, const State__AlarmEvent *event),
                       void *context);
