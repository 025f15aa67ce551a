/*
 * Formats and parses ECS ARNs, and the short forms (a name or an id) that ECS accepts in their
 * place.
 *
 * Long format only (ECS since 2021): arn:aws:ecs:REGION:ACCOUNT:task/CLUSTER/ID and so on. Parsers
 * return 0 or ARN_MALFORMED. The caller frees their output strings.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/state.pb-c.h"
#include "server/base/scope.h"

enum { ARN_ID_CHARS = 32 }; /* A task's or container instance's id: lower-case hex digits. */

enum arn_outcome {
    ARN_MALFORMED = 1,
};

/* Format an ARN. The caller frees the result. */
char *arn_cluster(const State__Settings *settings, const char *cluster);
char *arn_task_definition(const State__Settings *settings, const char *family, uint32_t revision);
char *arn_service(const State__Settings *settings, const char *cluster, const char *service);
char *arn_task(const State__Settings *settings, const char *cluster, const char *task_id);
char *arn_container(const State__Settings *settings, const char *cluster, const char *task_id,
                    const char *container);
char *arn_container_instance(const State__Settings *settings, const char *cluster,
                             const char *worker_id);

/* Format the ARN of a service revision, or of the service deployment that started it. Both end with
 * the number N of the deployment's id, "ecs-svc/N". */
char *arn_service_revision(const State__Settings *settings, const char *cluster,
                           const char *service, const char *deployment_id);
char *arn_service_deployment(const State__Settings *settings, const char *cluster,
                             const char *service, const char *deployment_id);

/* id is "ecs-svc/N". */
char *arn_task_set(const State__Settings *settings, const char *cluster, const char *service,
                   const char *id);

/* Parse a cluster's name or ARN. NULL means "default". */
int arn_parse_cluster(const char *text, char **out_name);

/* Parse the name, id or ARN of a service, task or container instance. The ARN may be long
 * (kind/CLUSTER/ID) or short (kind/ID). kind is "service", "task" or "container-instance". */
int arn_parse_member(const char *text, const char *kind, char **out_id);

/* Parse the ARN of a service revision or service deployment; kind is "service-revision" or
 * "service-deployment". Free *out with arn_rollout_fini(). */
struct arn_rollout {
    char *cluster;
    char *service;
    char *deployment_id; /* "ecs-svc/N" */
};
int arn_parse_rollout(const char *text, const char *kind, struct arn_rollout *out);
void arn_rollout_fini(struct arn_rollout *parts);

/* Parse a task set's id, "ecs-svc/N", or its ARN. The caller frees *out_id. */
int arn_parse_task_set(const char *text, char **out_id);

/* Parse FAMILY, FAMILY:REVISION, or an ARN. *out_revision is 0 if `text` has no revision. */
int arn_parse_task_definition(const char *text, char **out_family, uint32_t *out_revision);

/* Return a pointer to the part of an ARN after the fifth colon, or NULL if `text` is not an ARN of
 * this service ("ssm", "secretsmanager"). */
const char *arn_resource_part(const char *text, const char *service);

/* Check a cluster, family, service or container name: 1 to 255 letters, digits, - and _. */
bool name_is_valid(const char *name);
/* Check for 32 lower-case hex digits. */
bool id_is_valid(const char *id);

static inline void arn_rollout_fini_scoped(struct arn_rollout *parts)
{
    arn_rollout_fini(parts);
}
