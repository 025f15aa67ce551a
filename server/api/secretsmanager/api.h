/*
 * Secrets Manager's operations and commands. operations.c has a row for each.
 */
#pragma once

#include "server/api/kit/rules.h"
#include "server/api/operation.h"

extern const struct api_definition secrets_api;

/* Request validation rules (kit/rules.h). */
extern const struct field_rule secret_rules[];

/* Renderers fill the response from the tables (render.h). */
int render_get_secret_value(struct render *render);
int render_batch_get_secret_value(struct render *render);
int render_describe_secret(struct render *render);
int render_list_secrets(struct render *render);
int render_list_secret_version_ids(struct render *render);
int render_get_resource_policy(struct render *render);
int render_get_random_password(struct render *render); /* random_password.c */

/* Apply a Raft command to the tables (state/apply_internal.h). */
command_applier apply_change_secret;

/* Check that each secret has its values, and that there are no others (state/tables_check.h). */
int check_secrets(struct tables_check *check);

/* Collect the permissions that an operation needs (access.h). */
access_collector access_secrets, access_batch_of_secrets;
/* Require an action on the secret that `id` names, as a request or a task definition would. */
int access_secret(struct access *access, const char *action, const char *id);
