/* Validates requests about load balancers. */
#include <string.h>

#include "proto/codec/message.h"
#include "server/api/elbv2/api.h"
#include "server/api/elbv2/attributes.h"
#include "server/api/elbv2/checks.h"
#include "server/model/task/task_network.h"

enum { SUBNETS_MAX = 64, GROUPS_MAX = 5 };

static void check_subnet(struct check *check, const char *subnet)
{
    if (!subnet || !subnet_zone(subnet))
        check_refuse(check, COMMAND__ERROR_CODE__ERROR_SUBNET_NOT_FOUND,
                     "The subnet ID '" QUOTED
                     "' is not valid: a zone's subnet is named subnet-ZONE",
                     subnet ? subnet : "");
}

static bool has_no_mappings(const void *request)
{
    return !message_has_value(request, "subnet_mappings");
}

static void check_subnet_source(struct check *check, const void *request)
{
    if (message_has_value(request, "subnets") && message_has_value(request, "subnet_mappings"))
        check_invalid(check, "Only one of Subnets and SubnetMappings can be specified.");
}

static void check_new_name(struct check *check, const char *name)
{
    check_balancing_name(check, name);
    if (name && strncmp(name, "internal-", 9) == 0)
        check_invalid(check, "Load balancer name cannot begin with 'internal-'");
}

void check_balancer_selection(struct check *check, const void *message)
{
    const Elbv2__DescribeLoadBalancersRequest *request = message;

    if (request->n_load_balancer_arns > 0 && request->n_names > 0)
        check_invalid(check, "Load balancer names and load balancer ARNs cannot be specified at "
                             "the same time");
}

#define ADDRESS_TYPE ONE_OF("ipv4", BALANCER_DUALSTACK), BUT_NOT("dualstack-without-public-ipv4")
#define SUBNETS      .max = SUBNETS_MAX, .error = "A load balancer can have at most {max} subnets."

static const struct field_rule mapping_rules[] = {
    {"allocation_id", .name = "SubnetMappings.AllocationId", .unsupported = true},
    {"private_ipv4_address", .name = "SubnetMappings.PrivateIPv4Address", .unsupported = true},
    {"ipv6_address", .name = "SubnetMappings.IPv6Address", .unsupported = true},
    {"subnet_id", .text = check_subnet},
    {0},
};

const struct field_rule load_balancer_rules[] = {
    {"name", .text = check_new_name},
    {"type", ONE_OF(BALANCER_APPLICATION, BALANCER_NETWORK), BUT_NOT("gateway")},
    {"scheme", ONE_OF("internet-facing", "internal")},
    {"ip_address_type", .only = "CreateLoadBalancer", ADDRESS_TYPE},
    {"subnets", .only = "SetSubnets", .when = has_no_mappings, REQUIRED},
    {.only = "CreateLoadBalancer SetSubnets", .check = check_subnet_source},
    {"subnets", SUBNETS, .text = check_subnet},
    {"subnet_mappings", SUBNETS, .rules = mapping_rules},
    {"ip_address_type", .only = "SetSubnets", ADDRESS_TYPE},
    {"ip_address_type", .only = "SetIpAddressType", PRESENT, ADDRESS_TYPE},
    {"security_groups", .max = GROUPS_MAX,
     .error = "A load balancer can have at most {max} security groups."},
    {"security_groups", .valid = security_group_is_aws_id,
     .code = COMMAND__ERROR_CODE__ERROR_INVALID_SECURITY_GROUP,
     .error = "The security group '{value}' does not exist"},
    {0},
};
