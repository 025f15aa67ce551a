/* ECS condition keys whose values are ARNs or are derived from the request. Keys that simply copy a
 * member are in server/api/access_request.c. */
#include <string.h>

#include "server/api/cloudmap/names.h"
#include "server/api/cloudmap/tables.h"
#include "server/api/ecs/access_internal.h"
#include "server/api/text.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/model/arn/arn.h"
#include "server/model/task/task_definition.h"

static void put_key(struct access *access, const char *name, const char *value)
{
    access_key(access, &access->request_keys, name, value);
}

static const char *value_at(struct access *access, const char *path)
{
    const char *const *values;

    access_values(access, path, &values);
    return values[0];
}

void access_ecs_size(struct access *access, const char *cpu, const char *memory)
{
    uint32_t size;

    if (cpu && task_cpu_parse(cpu, &size) == 0)
        put_key(access, "ecs:task-cpu", access_text(access, "%u", size));
    if (memory && task_memory_parse(memory, &size) == 0)
        put_key(access, "ecs:task-memory", access_text(access, "%u", size));
}

/* Set `key` to the ARNs of the resources that the request names at this path, by name or ARN. */
static void put_arns(struct access *access, const char *key, const char *path,
                     const char *resource_prefix)
{
    const char *const *names;

    for (access_values(access, path, &names); *names; names++) {
        const char *slash = strrchr(*names, '/');

        put_key(access, key,
                access_arn(access, "ecs", "%s/%s", resource_prefix, slash ? slash + 1 : *names));
    }
}

static void put_providers(struct access *access)
{
    static const char *const paths[] = {"capacity_providers",
                                        "capacity_provider_strategy.capacity_provider",
                                        "default_capacity_provider_strategy.capacity_provider"};

    for (size_t i = 0; i < sizeof paths / sizeof *paths; i++)
        put_arns(access, "ecs:capacity-provider", paths[i], "capacity-provider");
}

static void put_public_ip(struct access *access)
{
    const char *requested =
        value_at(access, "network_configuration.awsvpc_configuration.assign_public_ip");

    if (requested || value_at(access, "network_configuration.awsvpc_configuration.subnets"))
        put_key(access, "ecs:auto-assign-public-ip",
                text_same(requested, "ENABLED") ? "true" : "false");
}

/* Service Connect without a namespace uses the cluster's default namespace. */
static int put_namespace(struct access *access)
{
    const char *requested = text_or(value_at(access, "service_connect_configuration.namespace"),
                                    access_member(access, "namespace"));
    const char *cluster_name = access_ecs_cluster_name(access);
    scope(cluster_record_free) State__Cluster *cluster = NULL;
    scope(namespace_record_free) State__Namespace *record = NULL;
    scope(text_free) char *arn = NULL;
    int r = 0;

    if (!requested && cluster_name &&
        text_same(value_at(access, "service_connect_configuration.enabled"), "true"))
        r = table_cluster_by_name(access->txn, cluster_name, &cluster);
    if (cluster && cluster->spec && cluster->spec->service_connect_defaults)
        requested = access_text_in(&cluster->spec->service_connect_defaults->base, "namespace");
    if (requested)
        r = table_namespace_by_name_or_arn(access->txn, requested, &record);
    if (record)
        requested = arn = discovery_arn(access->settings, DISCOVERY_NAMESPACE, record->seq);
    if (requested)
        put_key(access, "ecs:namespace", access_text(access, "%s", requested));
    return r < 0 ? err_up(r) : 0;
}

int access_ecs_request_keys(struct access *access)
{
    if (access_wants(access, "ecs:capacity-provider"))
        put_providers(access);
    if (access_wants(access, "ecs:container-instances"))
        put_arns(access, "ecs:container-instances", "container_instances",
                 access_text(access, "container-instance/%s",
                             text_or(access_ecs_cluster_name(access), "default")));
    if (access_wants(access, "ecs:enable-ebs-volumes") &&
        (access->request->descriptor == &ecs__create_service_request__descriptor ||
         access->request->descriptor == &ecs__update_service_request__descriptor))
        put_key(access, "ecs:enable-ebs-volumes",
                value_at(access, "volume_configurations.name") ? "true" : "false");
    if (access_wants(access, "ecs:auto-assign-public-ip"))
        put_public_ip(access);
    return access_wants(access, "ecs:namespace") ? err_up(put_namespace(access)) : 0;
}
