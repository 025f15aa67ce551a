/*
 * The operations and commands of the Elastic Container Registry. operations.c has a row for each.
 */
#pragma once

#include "server/api/kit/rules.h"
#include "server/api/operation.h"

extern const struct api_definition ecr_api;
extern const struct hooks ecr_hooks;

/* Request validation rules (kit/rules.h). */
extern const struct field_rule repository_rules[];
extern const struct field_rule record_image_rules[]; /* For an operation of the operator. */

/* For the operator's operations on images that the managers store (stored.h). */
extern const struct field_rule stored_image_rules[];
access_collector access_stored_image;
int render_find_missing_blobs(struct render *render);
int render_upload_blob_part(struct render *render);

/* Renderers: fill the response from the tables (render.h). */
int render_get_authorization_token(struct render *render);
int render_create_repository(struct render *render);
int render_delete_repository(struct render *render);
int render_describe_repositories(struct render *render);
int render_list_tags_of_repository(struct render *render);
int render_list_images(struct render *render);
int render_describe_images(struct render *render);
int render_repository_policy(struct render *render); /* Also the lifecycle policy. */
int render_scan_findings(struct render *render);

/* Apply a command from the Raft log to the tables (state/apply_internal.h). */
command_applier apply_change_repository;

/* Check the tables for consistency (tables_check.h). */
int check_repositories(struct tables_check *check);

/* IAM permissions that the operations require (access.h). */
access_collector access_repository;
/* Require an action, such as "ecr:PutImage", on the named repository, with its tags as condition
 * keys. */
int access_repository_action(struct access *access, const char *action, const char *name);
