/*
 * The index from an alarm's name to its parents: the composite alarms whose rules refer to it. It
 * is empty below LEVEL_ALARM_PARENTS.
 *
 * A key is the digest of the child's name, followed by the parent's name. Under its digest alone, a
 * composite alarm has the digests of its children, so that the search for a cycle reads one entry
 * for each alarm instead of one for each reference.
 */
#pragma once

#include "server/api/cloudwatch/alarms/rule.h"
#include "server/api/state/apply_internal.h"

/* Iterate over the names of an alarm's parents, in order. `each` returns the same values as in
 * other walks. */
int alarm_parents(struct txn *txn, const char *child,
                  int (*each)(void *context, const char *parent), void *context);

/* Check whether a rule refers to the alarm `name`, directly or through other rules. */
int alarm_rule_leads_to(struct apply *a, const struct alarm_rule *rule, const char *name,
                        bool *out);

/* Add or remove the entries for an alarm's rule, if it has one. */
int alarm_parents_index(struct apply *a, const State__Alarm *alarm, bool is_present);

/* The same at any level, for the migration that builds the index. */
int alarm_parents_write(struct txn *txn, const State__Alarm *alarm, bool is_present);
