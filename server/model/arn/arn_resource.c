#include "server/model/arn/arn_resource.h"

#include <stdlib.h>
#include <string.h>

#include "server/base/mem.h"

/* Return a copy of the cluster in "kind/CLUSTER/NAME", or NULL for a short ARN, "kind/NAME". `text`
 * must be well-formed. */
static char *cluster_of(const char *text)
{
    const char *cluster = strchr(text, '/') + 1;
    const char *end = strchr(cluster, '/');

    return end ? mem_format("%.*s", (int)(end - cluster), cluster) : NULL;
}

/* Return whether `text` is "capacity-provider/NAME". */
static bool parse_provider(const char *text, struct arn_resource *out)
{
    return strchr(text, '/') == strrchr(text, '/') &&
           arn_parse_member(text, "capacity-provider", &out->name) == 0;
}

/* Return whether `text` is "task-set/CLUSTER/SERVICE/ecs-svc/N". */
static bool parse_task_set(const char *text, struct arn_resource *out)
{
    if (arn_parse_task_set(text, &out->name) != 0)
        return false;
    out->cluster = cluster_of(text);
    out->service = cluster_of(strchr(text, '/') + 1);
    return true;
}

int arn_parse_resource(const char *text, struct arn_resource *out)
{
    static const char *const members[ARN_KINDS] = {
        [ARN_SERVICE] = "service",
        [ARN_TASK] = "task",
        [ARN_CONTAINER_INSTANCE] = "container-instance",
    };
    struct arn_resource found = {0};

    if (!text || strncmp(text, "arn:", 4) != 0)
        return ARN_MALFORMED;
    if (arn_parse_cluster(text, &found.name) == 0) {
        found.kind = ARN_CLUSTER;
    } else if (arn_parse_task_definition(text, &found.name, &found.revision) == 0) {
        found.kind = ARN_TASK_DEFINITION;
    } else if (parse_provider(text, &found)) {
        found.kind = ARN_CAPACITY_PROVIDER;
    } else if (parse_task_set(text, &found)) {
        found.kind = ARN_TASK_SET;
    } else {
        found.kind = ARN_SERVICE;
        while (found.kind < ARN_KINDS && arn_parse_member(text, members[found.kind], &found.name))
            found.kind++;
        if (found.kind == ARN_KINDS)
            return ARN_MALFORMED;
        found.cluster = cluster_of(text);
    }
    *out = found;
    return 0;
}

void arn_resource_fini(struct arn_resource *resource)
{
    free(resource->cluster);
    free(resource->service);
    free(resource->name);
    *resource = (struct arn_resource){0};
}
