/*
 * What the files share that say what ECS's operations need of policies.
 */
#pragma once

#include "server/api/access.h"

/* access.c */

/* The request's cluster by name, also from the ARN of its service; NULL: it has none. */
const char *access_ecs_cluster_name(struct access *access);
/* The operation's action on an ARN, with the resource's tags and the keys of its cluster. */
int access_ecs_resource(struct access *access, const char *arn);

/* access_keys.c: the keys that need more than a copy of a member, for all needs of the request. */
int access_ecs_request_keys(struct access *access);
/* A size such as "1 vCPU", in CPU units and MiB. NULL: none. */
void access_ecs_size(struct access *access, const char *cpu, const char *memory);

/* access_tasks.c: ecs:task-definition and the size of the definition that this text names. NULL:
 * none. */
int access_ecs_definition_keys(struct access *access, const char *text);
