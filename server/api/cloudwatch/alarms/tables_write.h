/*
 * Typed writes of alarms. See state/tables_write.h for the conventions.
 */
#pragma once

#include "server/api/cloudwatch/alarms/tables.h"

/* Add or overwrite an alarm. */
int table_put_alarm(struct txn *txn, const State__Alarm *alarm);
int table_del_alarm(struct txn *txn, const State__Alarm *alarm);

/* Add an event, and delete a few of the oldest if they predate `before_ms` or exceed the number
 * retained. */
int table_add_alarm_event(struct txn *txn, const State__AlarmEvent *event, uint64_t before_ms);
