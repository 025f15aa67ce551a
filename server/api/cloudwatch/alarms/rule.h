/*
 * Parses and evaluates a composite alarm's rule: states of other alarms, combined with AND, OR, NOT
 * and parentheses.
 *
 *     (ALARM("web cpu") OR ALARM(web-memory)) AND NOT INSUFFICIENT_DATA(db)
 *
 * An alarm is given by name or ARN, quoted or not. Within quotes, \ escapes a quote or another \.
 * NOT binds tighter than AND, and AND tighter than OR. Pure functions.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "proto/state.pb-c.h"
#include "server/base/scope.h"

struct alarm_rule;

enum alarm_rule_outcome { ALARM_RULE_BAD = 1 };

/* The caller frees *out. On ALARM_RULE_BAD, *out_error is a static error message. */
int alarm_rule_parse(const char *text, struct alarm_rule **out, const char **out_error);
void alarm_rule_free(struct alarm_rule *rule);

/* The alarm names in the rule, one per occurrence. They are borrowed from the rule. */
size_t alarm_rule_count(const struct alarm_rule *rule);
const char *alarm_rule_name(const struct alarm_rule *rule, size_t at);

/* Evaluate the rule. `states` has one entry per name. */
bool alarm_rule_holds(const struct alarm_rule *rule, const State__AlarmState *states);

SCOPED(struct alarm_rule *, alarm_rule_free);
