/*
 * Declarations shared by the files that define the IAM requirements of ECS operations.
 */
#pragma once

#include "server/api/access.h"

/* In access.c. */

/* Return the name of the request's cluster, which may come from its service ARN, or NULL if it has
 * none. */
const char *access_ecs_cluster_name(struct access *access);
/* Require the operation's action on an ARN, with the resource's tags and its cluster's condition
 * keys. */
int access_ecs_resource(struct access *access, const char *arn);

/* In access_keys.c. Add the request-wide condition keys that are more than a copy of a member. */
int access_ecs_request_keys(struct access *access);
/* Add the task size keys, converting sizes such as "1 vCPU" to CPU units and MiB. Either argument
 * may be NULL. */
void access_ecs_size(struct access *access, const char *cpu, const char *memory);

/* In access_tasks.c. Add ecs:task-definition and the size keys of the definition that `text` names.
 * `text` may be NULL. */
int access_ecs_definition_keys(struct access *access, const char *text);
/* Whoever turns on ECS Exec for an existing service can run code in its tasks. Require what
 * starting them would. Does nothing for other requests. */
int access_enabling_commands(struct access *access);
