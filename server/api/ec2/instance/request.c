/* Validates requests on instances, and resolves the network that they name. */
#include "proto/base/text.h"
#include "server/api/access.h"
#include "server/api/asg/user_data.h"
#include "server/api/ec2/change/change.h"
#include "server/api/ec2/instance/instance.h"
#include "server/api/ec2/launch/launch.h"

enum { IDS_MAX = 200, TYPES_MAX = 100 };

/* ---- validation */

/* A script that does not configure ECS is the purpose of its instance, and would not be run. */
static void check_script(struct check *check, const char *encoded)
{
    scope(text_free) char *cluster = NULL;

    check_user_data(check, encoded);
    if (check->problem || !is_given(encoded))
        return;
    cluster = user_data_cluster(encoded, NULL);
    if (!cluster)
        check_parameter(check, "An instance is an ECS worker in Cais, and its UserData is not run. "
                               "UserData must be empty, or contain ECS_CLUSTER=NAME.");
}

static void check_shutdown_behavior(struct check *check, const char *behavior)
{
    if (behavior && !same(behavior, "stop") && !same(behavior, "terminate"))
        check_parameter(check, "InstanceInitiatedShutdownBehavior must be stop or terminate.");
}

static void check_network(struct check *check, const Ec2__RunInstancesRequest *request)
{
    size_t group_count = request->n_security_group_id + request->n_security_group;

    check_count(check, "NetworkInterfaces", request->n_network_interface, 1);
    if (request->n_network_interface > 0) {
        if (group_count > 0 || is_given(request->subnet_id))
            check_named(check, "InvalidParameterCombination",
                        "With a network interface, the subnet and security groups must be in it.");
        group_count = request->network_interface[0]->n_security_group_id;
    }
    check_count(check, "SecurityGroups", group_count, LIMIT_SECURITY_GROUPS);
}

void check_run_instances(struct check *check, const void *message)
{
    const Ec2__RunInstancesRequest *request = message;

    check_present(check, is_given(request->image_id), "ImageId");
    check_ec2_unsupported(check, request->min_count != 1 || request->max_count != 1,
                          "A MinCount or MaxCount other than 1");
    check_image_id(check, request->image_id);
    check_instance_type(check, request->instance_type);
    check_script(check, request->user_data);
    check_shutdown_behavior(check, request->instance_initiated_shutdown_behavior);
    check_network(check, request);
    check_ec2_unsupported(check,
                          request->hibernation_options && request->hibernation_options->configured,
                          "HibernationOptions.Configured");
    if (request->placement) {
        check_ec2_unsupported(check, is_given(request->placement->group_name),
                              "Placement.GroupName");
        check_only(check, "Placement.Tenancy", request->placement->tenancy, "default");
    }
    for (size_t i = 0; i < request->n_block_device_mapping; i++)
        check_only(check, "BlockDeviceMapping.DeviceName",
                   request->block_device_mapping[i]->device_name, ROOT_DEVICE);
    check_launch_size(check, request);
}

void check_terminate_instances(struct check *check, const void *message)
{
    const Ec2__TerminateInstancesRequest *request = message;

    check_present(check, request->n_instance_id > 0, "InstanceId");
    check_count(check, "InstanceIds", request->n_instance_id, IDS_MAX);
}

void check_modify_instance_attribute(struct check *check, const void *message)
{
    const Ec2__ModifyInstanceAttributeRequest *request = message;
    const Ec2__AttributeValue *behavior = request->instance_initiated_shutdown_behavior;

    if (!!behavior + !!request->disable_api_termination + !!request->disable_api_stop != 1)
        check_named(check, "InvalidParameterCombination", "Exactly one attribute must be given.");
    if (behavior)
        check_shutdown_behavior(check, behavior->value);
}

void validate_describe_instance_attribute(struct check *check, const void *message)
{
    const Ec2__DescribeInstanceAttributeRequest *request = message;

    check_present(check, is_given(request->instance_id), "InstanceId");
    check_present(check, is_given(request->attribute), "Attribute");
}

void validate_describe_instance_types(struct check *check, const void *message)
{
    const Ec2__DescribeInstanceTypesRequest *request = message;

    check_present(check, request->n_instance_type > 0, "InstanceType");
    check_count(check, "InstanceTypes", request->n_instance_type, TYPES_MAX);
    for (size_t i = 0; i < request->n_instance_type && !check->problem; i++)
        check_instance_type(check, request->instance_type[i]);
}

/* ---- the network */

static const Vpc__Resource *find_subnet(const struct inventory *inventory, struct check *check,
                                        const char *id, const char *zone)
{
    inventory_each (subnet, inventory, KIND_SUBNET)
        if ((is_given(id) ? same(subnet->id, id) : resource_is_default(subnet)) &&
            (!is_given(zone) || same(subnet->zone, zone)))
            return subnet;
    if (!is_given(id))
        check_named(check, "MissingInput",
                    "Only zones with workers have a default subnet. Specify a subnet.");
    else if (INVENTORY_WITH(inventory, KIND_SUBNET, id, id))
        check_parameter(check, "The subnet %s is not in the requested availability zone.", id);
    else
        check_not_found(check, KIND_SUBNET, id);
    return NULL;
}

/* `group` is what the request's `name` has resolved to, or NULL. */
static void add_group(struct instance_network *network, struct check *check,
                      const Vpc__Resource *group, const char *name)
{
    if (!group || !same(group->vpc_id, network->subnet->vpc_id))
        check_named(check, kinds[KIND_GROUP].not_found,
                    "The security group '" QUOTED "' does not exist in the VPC '%s'", name,
                    network->subnet->vpc_id);
    else if (!text_in_array(group->id, network->group_ids, network->group_count))
        network->group_ids[network->group_count++] = group->id;
}

struct instance_network instance_network_of(const struct inventory *inventory, struct check *check,
                                            const Ec2__RunInstancesRequest *request)
{
    const ProtobufCMessage *holder =
        request->n_network_interface > 0 ? &request->network_interface[0]->base : &request->base;
    struct instance_network network = {
        .subnet = find_subnet(inventory, check, access_text_in(holder, "subnet_id"),
                              request->placement ? request->placement->availability_zone : NULL)};
    char *const *names = request->security_group, *const *ids = NULL;
    size_t id_count = request_list(holder, "security_group_id", &ids);

    if (!network.subnet)
        return network;
    for (size_t i = 0; i < id_count; i++)
        add_group(&network, check, INVENTORY_WITH(inventory, KIND_GROUP, id, ids[i]), ids[i]);
    for (size_t i = 0; i < request->n_security_group; i++)
        add_group(&network, check, group_named(inventory, network.subnet->vpc_id, names[i]),
                  names[i]);
    if (network.group_count == 0)
        network.group_ids[network.group_count++] =
            inventory_find(inventory, network.subnet->vpc_id)->group_id;
    return network;
}
