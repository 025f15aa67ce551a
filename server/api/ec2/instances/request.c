/* Validates requests on instances, and resolves the network that they name. */
#include "server/api/access.h"
#include "server/api/ec2/apply/change.h"
#include "server/api/ec2/instances/instance.h"
#include "server/api/ec2/instances/user_data.h"
#include "server/api/ec2/launch_templates/launch.h"
#include "server/base/text.h"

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

static void check_network(struct check *check, const void *message)
{
    const Ec2__RunInstancesRequest *request = message;
    size_t group_count = request->n_security_group_id + request->n_security_group;

    if (request->n_network_interface > 0) {
        if (group_count > 0 || is_given(request->subnet_id))
            check_named(check, "InvalidParameterCombination",
                        "With a network interface, the subnet and security groups must be in it.");
        group_count = request->network_interface[0]->n_security_group_id;
    }
    check_count(check, "SecurityGroups", group_count, LIMIT_SECURITY_GROUPS);
}

static void check_one_attribute(struct check *check, const void *message)
{
    const Ec2__ModifyInstanceAttributeRequest *request = message;
    const Ec2__AttributeValue *behavior = request->instance_initiated_shutdown_behavior;

    if (!!behavior + !!request->disable_api_termination + !!request->disable_api_stop != 1)
        check_named(check, "InvalidParameterCombination", "Exactly one attribute must be given.");
}

static void check_hibernation(struct check *check, const void *options)
{
    check_ec2_unsupported(check, message_has_value(options, "configured"),
                          "HibernationOptions.Configured");
}

#define ONE                                                                                        \
    .required = true, .min = 1, .max = 1,                                                          \
    .error = "A MinCount or MaxCount other than 1 is not supported by Cais."
#define SHUTDOWN                                                                                   \
    .choices = CHOICES("stop", "terminate"),                                                       \
    .error = "InstanceInitiatedShutdownBehavior must be stop or terminate."

static const struct field_rule placement_rules[] = {
    {"group_name", .choices = CHOICES(""),
     .error = "Placement.GroupName is not supported by Cais."},
    {"tenancy", .name = "Placement.Tenancy", ONLY("default")},
    {0},
};

const struct field_rule run_instances_rules[] = {
    {"image_id", REQUIRED},
    {"min_count", ONE},
    {"max_count", ONE},
    {"image_id", .text = check_image_id},
    {"instance_type", .text = check_instance_type},
    {"user_data", .text = check_script},
    {"instance_initiated_shutdown_behavior", SHUTDOWN},
    {"network_interface", .name = "NetworkInterfaces", .max = 1},
    {.check = check_network},
    {"hibernation_options", .check = check_hibernation},
    {"placement", .rules = placement_rules},
    {"block_device_mapping",
     .rules = RULES({"device_name", .name = "BlockDeviceMapping.DeviceName", ONLY(ROOT_DEVICE)})},
    {.check = check_launch_size},
    {0},
};

const struct field_rule instance_rules[] = {
    {"instance_id", .except = "ModifyInstanceAttribute", REQUIRED},
    {"instance_id", .only = "TerminateInstances", .name = "InstanceIds", .max = IDS_MAX},
    {"attribute", REQUIRED},
    {.only = "ModifyInstanceAttribute", .check = check_one_attribute},
    {"instance_initiated_shutdown_behavior", .rules = RULES({"value", SHUTDOWN})},
    {"instance_type", REQUIRED},
    {"instance_type", .name = "InstanceTypes", .max = TYPES_MAX, .text = check_instance_type},
    {0},
};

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
