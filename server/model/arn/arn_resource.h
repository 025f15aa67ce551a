/*
 * Parses the ARN of any taggable kind of ECS resource.
 */
#pragma once

#include "server/base/scope.h"
#include "server/model/arn/arn.h"

enum arn_kind {
    ARN_CLUSTER,
    ARN_TASK_DEFINITION,
    ARN_CAPACITY_PROVIDER,
    ARN_TASK_SET,
    ARN_SERVICE,
    ARN_TASK,
    ARN_CONTAINER_INSTANCE,
    ARN_KINDS,
};

struct arn_resource {
    enum arn_kind kind;
    char *cluster; /* NULL: a kind that is not in a cluster, or a short ARN. */
    char *service; /* Only for a task set. */
    char *name;    /* A cluster's, family's, provider's or service's name, or an id. */
    uint32_t revision;
};

/* Returns 0 or ARN_MALFORMED: not an ARN, or not of a kind above. Free *out with
 * arn_resource_fini(). */
int arn_parse_resource(const char *text, struct arn_resource *out);
void arn_resource_fini(struct arn_resource *resource);

static inline void arn_resource_fini_scoped(struct arn_resource *resource)
{
    arn_resource_fini(resource);
}
