/*
 * The operations and commands of AWS Identity and Access Management. operations.c has a row for
 * each. What is done to users, groups and roles alike has one function for the three.
 */
#pragma once

#include "server/api/operation.h"

extern const struct api_definition identity_api;

/* Is a request of any of the operations well formed? (validate_check.h) */
validate_operation validate_iam;

/* Builds the command, with the id of what is created (command_build.h). */
command_builder build_change_identity;
/* Puts the secret of a new access key into the request (operation.h). */
int prepare_user_key(ProtobufCMessage *request, random_source *random_fill, char *secret);

/* Renderers: fill the answer from the tables (render.h). */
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
int render_none(struct render *render); /* An empty list. */
int render_no_login(struct render *render);
int render_linked_role_status(struct render *render);
int render_inline_policy(struct render *render); /* This one and those below: read_policy.c */
int render_inline_policies(struct render *render);
int render_attached_policies(struct render *render);
int render_get_policy(struct render *render);
int render_list_policies(struct render *render);
int render_policy_version(struct render *render);
int render_policy_versions(struct render *render);
int render_policy_entities(struct render *render);
int render_policy_tags(struct render *render);

/* What operations need of policies (access.h). */
access_asker access_iam;

/* What policies would allow: simulate.c */
validate_operation validate_simulation;
int render_simulation(struct render *render);

/* Applies a command of the log to the tables (state/apply_internal.h). */
command_applier apply_change_identity;

/* Checks that what records name is there (state/tables_check.h). */
int check_identities(struct tables_check *check);

/* Put the caller's name into a request that is about him if it names no user. user: "" if he is
 * none. */
void name_caller(ProtobufCMessage *request, const char *user);
