/* Validates requests about load balancers. */
#include <string.h>

#include "proto/task/task_network.h"
#include "server/api/elbv2/api.h"
#include "server/api/elbv2/attributes.h"
#include "server/api/elbv2/checks.h"

enum { SUBNETS_MAX = 64, GROUPS_MAX = 5 };

static void check_subnet(struct check *check, const char *subnet)
{
    if (!subnet || !subnet_zone(subnet))
        check_refuse(check, COMMAND__ERROR_CODE__ERROR_SUBNET_NOT_FOUND,
                     "The subnet ID '" QUOTED
                     "' is not valid: a zone's subnet is named subnet-ZONE",
                     subnet ? subnet : "");
}

static void check_subnets(struct check *check, size_t count, char *const *subnets,
                          size_t mapping_count, Elbv2__SubnetMapping *const *mappings)
{
    if (count > 0 && mapping_count > 0)
        check_invalid(check, "Only one of Subnets and SubnetMappings can be specified.");
    if (count > SUBNETS_MAX || mapping_count > SUBNETS_MAX)
        check_invalid(check, "A load balancer can have at most %d subnets.", SUBNETS_MAX);
    for (size_t i = 0; i < count && !check->problem; i++)
        check_subnet(check, subnets[i]);
    for (size_t i = 0; i < mapping_count && !check->problem; i++) {
        static const char *const unsupported[] = {"allocation_id", "private_ipv4_address",
                                                  "ipv6_address"};

        check_unsupported_fields(check, &mappings[i]->base, "SubnetMappings.", unsupported,
                                 sizeof unsupported / sizeof *unsupported);
        check_subnet(check, mappings[i]->subnet_id);
    }
}

static void check_security_groups(struct check *check, size_t count, char *const *groups)
{
    if (count > GROUPS_MAX)
        check_invalid(check, "A load balancer can have at most %d security groups.", GROUPS_MAX);
    for (size_t i = 0; i < count; i++)
        if (!security_group_is_aws_id(groups[i]))
            check_refuse(check, COMMAND__ERROR_CODE__ERROR_INVALID_SECURITY_GROUP,
                         "The security group '" QUOTED "' does not exist", groups[i]);
}

static void check_address_type(struct check *check, const char *type)
{
    check_word(check, "IpAddressType", type, "ipv4 " BALANCER_DUALSTACK,
               "dualstack-without-public-ipv4");
}

void validate_create_load_balancer(struct check *check, const void *message)
{
    const Elbv2__CreateLoadBalancerRequest *request = message;

    check_balancing_name(check, request->name);
    if (request->name && strncmp(request->name, "internal-", 9) == 0)
        check_invalid(check, "Load balancer name cannot begin with 'internal-'");
    check_word(check, "Type", request->type, BALANCER_APPLICATION " " BALANCER_NETWORK, "gateway");
    check_word(check, "Scheme", request->scheme, "internet-facing internal", "");
    check_address_type(check, request->ip_address_type);
    check_subnets(check, request->n_subnets, request->subnets, request->n_subnet_mappings,
                  request->subnet_mappings);
    check_security_groups(check, request->n_security_groups, request->security_groups);
}

void validate_describe_load_balancers(struct check *check, const void *message)
{
    const Elbv2__DescribeLoadBalancersRequest *request = message;

    if (request->n_load_balancer_arns > 0 && request->n_names > 0)
        check_invalid(check, "Load balancer names and load balancer ARNs cannot be specified at "
                             "the same time");
    check_arns(check, "LoadBalancerArns", request->n_load_balancer_arns,
               request->load_balancer_arns, BALANCING_BALANCER);
    if (request->n_load_balancer_arns > BALANCING_NAMED_MAX ||
        request->n_names > BALANCING_NAMED_MAX)
        check_invalid(check, "At most %d load balancer names or ARNs can be specified.",
                      BALANCING_NAMED_MAX);
}

void validate_set_subnets(struct check *check, const void *message)
{
    const Elbv2__SetSubnetsRequest *request = message;

    check_given(check, "Subnets", request->n_subnets > 0 || request->n_subnet_mappings > 0);
    check_subnets(check, request->n_subnets, request->subnets, request->n_subnet_mappings,
                  request->subnet_mappings);
    check_address_type(check, request->ip_address_type);
}

void validate_set_security_groups(struct check *check, const void *message)
{
    const Elbv2__SetSecurityGroupsRequest *request = message;

    check_security_groups(check, request->n_security_groups, request->security_groups);
}

void validate_set_ip_address_type(struct check *check, const void *message)
{
    const Elbv2__SetIpAddressTypeRequest *request = message;

    check_given(check, "IpAddressType", request->ip_address_type != NULL);
    check_address_type(check, request->ip_address_type);
}
