/*
 * The operations and commands of AWS Identity and Access Management. operations.c has a row for
 * each. Operations that are the same for users, groups and roles share one function.
 */
#pragma once

#include "server/api/kit/rules.h"
#include "server/api/operation.h"

extern const struct api_definition identity_api;

extern const struct field_rule identity_rules[];

/* Build the command, including the id of the new resource (command_build.h). */
command_builder build_change_identity;
/* Put the secret of a new access key into the request (operation.h). */
int prepare_user_key(ProtobufCMessage *request, random_source *random_fill, char *secret);

/* Renderers fill the response from the tables (render.h). */
int render_get_user(struct render *render);
int render_get_group(struct render *render);
int render_get_role(struct render *render);
int render_list_users(struct render *render);
int render_list_groups(struct render *render);
int render_list_groups_for_user(struct render *render);
int render_list_roles(struct render *render);
int render_identity_tags(struct render *render);
int render_list_user_keys(struct render *render);
int render_key_last_used(struct render *render);
int render_none(struct render *render); /* Renders an empty list. */
int render_no_login(struct render *render);
int render_linked_role_status(struct render *render);
int render_inline_policy(struct render *render); /* This and the following are in read_policy.c. */
int render_inline_policies(struct render *render);
int render_attached_policies(struct render *render);
int render_get_policy(struct render *render);
int render_list_policies(struct render *render);
int render_policy_version(struct render *render);
int render_policy_versions(struct render *render);
int render_policy_entities(struct render *render);
int render_policy_tags(struct render *render);

/* Collect the permissions that an operation needs (access.h). */
access_collector access_iam;

/* Policy simulation (simulate.c). */
extern const struct field_rule simulation_rules[];
int render_simulation(struct render *render);

/* Apply a Raft command to the tables (state/apply_internal.h). */
command_applier apply_change_identity;

/* Check that everything that the records reference exists (state/tables_check.h). */
int check_identities(struct tables_check *check);

/* Fill in the caller's user name in a request that defaults to the caller and names no user. `user`
 * is "" if the caller is not a user. */
void iam_default_to_caller(ProtobufCMessage *request, const char *user);
