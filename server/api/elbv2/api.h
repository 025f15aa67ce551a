/*
 * The operations and commands of Elastic Load Balancing v2. operations.c has a row for each.
 */
#pragma once

#include "server/api/kit/rules.h"
#include "server/api/operation.h"

extern const struct api_definition balancing_api;
extern const struct field_rule balancing_rules[];

/* The checks that span fields, for balancing_rules. */
validate_operation validate_create_load_balancer;
validate_operation validate_describe_load_balancers;
validate_operation validate_set_subnets;
validate_operation validate_set_security_groups;
validate_operation validate_set_ip_address_type;
validate_operation validate_create_target_group;
validate_operation validate_describe_target_groups;
validate_operation validate_target;
validate_operation validate_create_listener;
validate_operation validate_modify_listener;
validate_operation validate_describe_listeners;
validate_operation validate_listener_certificates;
validate_operation validate_remove_listener_certificates;
validate_operation validate_create_rule;
validate_operation validate_modify_rule;
validate_operation validate_describe_rules;
validate_operation validate_set_rule_priorities;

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
