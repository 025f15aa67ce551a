/*
 * The tables of alarms, keyed by kind and name, and of their history, keyed by consecutive numbers.
 * Metrics have no tables.
 */
#pragma once

#include "server/api/kit/resource.h"

RECORD(Alarm, alarm);

extern const struct record_table alarm_table, alarm_event_table, pending_alarm_table;
extern const struct api_resource alarm_kind; /* Found by name. */

/* Get a metric or composite alarm, like table_get(). Names are unique across both kinds. */
int table_alarm(struct txn *txn, const char *name, void *out);
/* Get only the alarm's state, without unpacking the record. */
int table_alarm_state(struct txn *txn, const char *name, State__AlarmState *out);
/* The same, with its height. */
int table_alarm_summary(struct txn *txn, const char *name, State__AlarmState *out_state,
                        uint32_t *out_height);

/* Scan the metric alarms or the composite alarms after `after_name` ("" for all). */
struct scan scan_alarms(struct txn *txn, bool composite, const char *after_name);
