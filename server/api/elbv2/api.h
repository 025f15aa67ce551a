/*
 * The operations and commands of Elastic Load Balancing v2. operations.c has a row for each.
 */
#pragma once

#include "server/api/kit/rules.h"
#include "server/api/operation.h"

extern const struct api_definition balancing_api;
extern const struct field_rule balancing_rules[];

/* The parts of balancing_rules. */
extern const struct field_rule load_balancer_rules[], target_group_rules[],
    registered_target_rules[], listener_rules[], listener_certificate_rules[], routing_rules[];
validate_operation check_balancer_selection, check_group_selection, check_listener_selection,
    check_rule_selection;

/* Renderers fill the response from the tables (render.h). They look up a changed resource by the
 * names in the request. */
int render_create_load_balancer(struct render *render);
int render_describe_load_balancers(struct render *render);
int render_load_balancer_attributes(struct render *render);
int render_set_subnets(struct render *render);
int render_set_security_groups(struct render *render);
int render_set_ip_address_type(struct render *render);
int render_balancing_tags(struct render *render);
int render_describe_ssl_policies(struct render *render);
int render_describe_account_limits(struct render *render);
int render_create_target_group(struct render *render);
int render_modify_target_group(struct render *render);
int render_describe_target_groups(struct render *render);
int render_target_group_attributes(struct render *render);
int render_describe_target_health(struct render *render);
int render_create_listener(struct render *render);
int render_modify_listener(struct render *render);
int render_describe_listeners(struct render *render);
int render_listener_attributes(struct render *render);
int render_add_listener_certificates(struct render *render);
int render_describe_listener_certificates(struct render *render);
int render_create_rule(struct render *render);
int render_modify_rule(struct render *render);
int render_describe_rules(struct render *render);
int render_set_rule_priorities(struct render *render);

/* Apply a Raft command to the tables (state/apply_internal.h). */
command_applier apply_change_balancing;

/* Check the load balancing tables for consistency (state/tables_check.h). */
int check_balancing(struct tables_check *check);

/* Collect the permissions that an operation needs (access.h). */
access_collector access_balancing;
/* Require the right to change the rule or listener with this ARN. NULL and "" need nothing. */
int access_modify_rule(struct access *access, const char *text);
