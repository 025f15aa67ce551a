/*
 * The operations and commands of Systems Manager's Parameter Store. operations.c has a row for
 * each.
 */
#pragma once

#include "server/api/operation.h"

extern const struct api_definition parameters_api;

/* Is a request well formed? (validate_check.h) */
validate_operation validate_put_parameter;
validate_operation validate_delete_parameter;
validate_operation validate_delete_parameters;
validate_operation validate_add_tags_to_resource;
validate_operation validate_remove_tags_from_resource;
validate_operation validate_get_parameter;
validate_operation validate_get_parameter_history;
validate_operation validate_get_parameters;
validate_operation validate_get_parameters_by_path;
validate_operation validate_describe_parameters;
validate_operation validate_list_tags_of_parameter;

/* Renderers: fill the answer from the tables (render.h). */
int render_get_parameter(struct render *render);
int render_get_parameter_history(struct render *render);
int render_get_parameters(struct render *render);
int render_get_parameters_by_path(struct render *render);
int render_describe_parameters(struct render *render);
int render_list_tags_of_parameter(struct render *render);

/* Apply a command of the log to the tables (state/apply_internal.h). */
command_applier apply_change_parameter;

/* What operations need of policies (access.h). */
access_asker access_parameters_by_path, access_parameters;
/* An action on the parameter of this name or ARN. */
int access_parameter(struct access *access, const char *action, const char *name);
