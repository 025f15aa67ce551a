#include "proto/limits/ecs.h"
#include "server/api/ecs/api.h"
#include "server/api/ecs/checks.h"

void validate_list_container_instances(struct check *check, const void *message)
{
    const Ecs__ListContainerInstancesRequest *request = message;

    check_cluster(check, request->cluster);
    check_page(check, request->has_max_results, request->max_results);
    if (request->filter && *request->filter)
        check_expression(check, "filter", request->filter);
}

void validate_describe_container_instances(struct check *check, const void *message)
{
    const Ecs__DescribeContainerInstancesRequest *request = message;
    size_t count = request->n_container_instances;

    check_cluster(check, request->cluster);
    if (count == 0)
        check_parameter(check, "Container instance cannot be empty.");
    check_count(check, "containerInstances", count, LIMIT_DESCRIBE_CONTAINER_INSTANCES);
    for (size_t i = 0; i < count && !check->problem; i++)
        check_container_instance(check, request->container_instances[i]);
}

void validate_update_container_instances_state(struct check *check, const void *message)
{
    const Ecs__UpdateContainerInstancesStateRequest *request = message;
    size_t count = request->n_container_instances;

    check_cluster(check, request->cluster);
    if (count == 0)
        check_parameter(check, "Container instance cannot be empty.");
    check_count(check, "containerInstances", count, LIMIT_UPDATE_CONTAINER_INSTANCES);
    for (size_t i = 0; i < count && !check->problem; i++)
        check_container_instance(check, request->container_instances[i]);
    if (!request->has_status ||
        (request->status != ECS__CONTAINER_INSTANCE_STATUS__VALUE__ACTIVE &&
         request->status != ECS__CONTAINER_INSTANCE_STATUS__VALUE__DRAINING))
        check_parameter(check, "Container instances status should be one of [ACTIVE, DRAINING]");
}

void validate_deregister_container_instance(struct check *check, const void *message)
{
    const Ecs__DeregisterContainerInstanceRequest *request = message;

    check_cluster(check, request->cluster);
    if (!request->container_instance)
        check_parameter(check, "Container instance cannot be empty.");
    else
        check_container_instance(check, request->container_instance);
}
