/*
 * The operations and commands of EventBridge. operations.c has a row for each.
 *
 * content/ has the event format and pattern matching, targets/ invokes each kind of target, and
 * flow/ is how apply moves events from the bus to targets. Schedules
 * (server/services/events/api/scheduler) share the tables, targets/ and flow/. The leader's part is
 * in server/services/events/manager.
 */
#pragma once

#include "proto/operator_doctor.pb-c.h"
#include "server/api/kit/paging.h"
#include "server/api/kit/rules.h"
#include "server/api/operation.h"

extern const struct api_definition events_api;
extern const struct hooks events_hooks;

/* Request validation rules (kit/rules.h). */
extern const struct field_rule event_rules[];

/* Check the required name of a rule, target, schedule or similar resource. */
void check_events_name(struct check *check, const char *member, const char *name);
/* check_events_name() for the member Name. */
void check_name_member(struct check *check, const char *name);
/* Require `state` to be "ENABLED", "DISABLED" or absent. */
void check_enabled_state(struct check *check, const char *state);

/* Renderers fill the response from the tables (render.h). */
int render_describe_event_rule(struct render *render);
int render_list_event_rules(struct render *render);
int render_list_targets_by_rule(struct render *render);
int render_list_rule_names_by_target(struct render *render);
int render_test_event_pattern(struct render *render);
int render_describe_event_bus(struct render *render);
int render_list_event_buses(struct render *render);
int render_list_tags_of_event_rule(struct render *render);
int render_describe_connection(struct render *render);
int render_list_connections(struct render *render);
int render_describe_api_destination(struct render *render);
int render_list_api_destinations(struct render *render);

/* Apply a Raft command to the tables (state/apply_internal.h). */
command_applier apply_change_rules;
command_applier apply_change_destinations; /* The HTTP endpoint part of ChangeRules. */
command_applier apply_invoke_targets;

/* Collect the permissions that an operation needs (access.h). */
access_collector access_event_rule;
access_collector access_put_event_rule;
access_collector access_put_targets;
access_collector access_event_bus;
access_collector access_put_events;
access_collector access_connection;
access_collector access_api_destination;

/* Check timers, backlogs and their counts (state/tables_check.h). */
int check_event_tables(struct tables_check *check);

/* ---- listings in name order, also of EventBridge Scheduler and FIS */

/* page_begin() for the records whose keys start with `prefix`. The empty key selects all, and a
 * `limit` of 0 the default size. */
struct page named_page_begin(struct render *render, const struct record_table *table,
                             struct key prefix, const char *token, int32_t limit);
/* page_open() for items that are not records. A `limit` of 0 lists all. */
int named_page_open(struct page *page, struct render *render, const char *token, int32_t limit);

/* Name the rules and schedules that may not invoke a target. */
int inspect_event_targets(const struct render *render, Operator__Inspection *inspection);

/* Require the rights to what the tasks of a target are given, if it starts any. */
int access_target_task(struct access *access, const Events__Target *target);
