#include "server/api/ec2/inventory/kinds.h"

#include <string.h>

#include "proto/codec/message.h"
#include "server/base/mem.h"
#include "server/base/must.h"

const struct kind_row kinds[KIND_COUNT] = {
    [KIND_NONE] = {.noun = "resource", .not_found = "InvalidID"},
    [KIND_VPC] = {"vpc-", "vpc", "vpc", "vpc_id", "InvalidVpcID.NotFound", "VpcLimitExceeded",
                  .quota = 50},
    [KIND_SUBNET] = {"subnet-", "subnet", "subnet", "subnet_id", "InvalidSubnetID.NotFound",
                     "SubnetLimitExceeded", .quota = 500},
    [KIND_INTERNET_GATEWAY] = {"igw-", "internet-gateway", "internet gateway",
                               "internet_gateway_id", "InvalidInternetGatewayID.NotFound",
                               "InternetGatewayLimitExceeded", .quota = 50},
    [KIND_EGRESS_GATEWAY] = {"eigw-", "egress-only-internet-gateway",
                             "egress-only internet gateway", "egress_only_internet_gateway_id",
                             "InvalidGatewayID.NotFound", "ResourceLimitExceeded", .quota = 50},
    [KIND_VPN_GATEWAY] = {"vgw-", "vpn-gateway", "virtual private gateway", "vpn_gateway_id",
                          "InvalidVpnGatewayID.NotFound", "VpnGatewayLimitExceeded", .quota = 50},
    [KIND_ADDRESS] = {"eipalloc-", "elastic-ip", "allocation", "allocation_id",
                      "InvalidAllocationID.NotFound", "AddressLimitExceeded", .quota = 250},
    [KIND_NAT_GATEWAY] = {"nat-", "natgateway", "NAT gateway", "nat_gateway_id",
                          "NatGatewayNotFound", "NatGatewayLimitExceeded", .quota = 250},
    [KIND_ROUTE_TABLE] = {"rtb-", "route-table", "route table", "route_table_id",
                          "InvalidRouteTableID.NotFound", "RouteTableLimitExceeded", .quota = 500},
    [KIND_GROUP] = {"sg-", "security-group", "security group", "group_id", "InvalidGroup.NotFound",
                    "SecurityGroupLimitExceeded", .quota = 500},
    [KIND_RULE] = {"sgr-", "security-group-rule", "security group rule", "security_group_rule_id",
                   "InvalidSecurityGroupRuleId.NotFound", "RulesPerSecurityGroupLimitExceeded",
                   .quota = 5000},
    [KIND_LAUNCH_TEMPLATE] = {"lt-", "launch-template", "launch template", "launch_template_id",
                              "InvalidLaunchTemplateId.NotFound", "ResourceLimitExceeded", 200,
                              "launch_template_name",
                              "InvalidLaunchTemplateName.NotFoundException"},
    [KIND_KEY_PAIR] = {"key-", "key-pair", "key pair", "key_pair_id", "InvalidKeyPair.NotFound",
                       "KeyPairLimitExceeded", 200, "key_name", "InvalidKeyPair.NotFound"},
    [KIND_INSTANCE] = {"i-", "instance", "instance", "instance_id", "InvalidInstanceID.NotFound",
                       "InstanceLimitExceeded", .quota = 200},
    [KIND_ACL] = {"acl-", "network-acl", "network ACL", "network_acl_id",
                  "InvalidNetworkAclID.NotFound", "NetworkAclLimitExceeded", .quota = 200},
    [KIND_ENDPOINT] = {"vpce-", "vpc-endpoint", "VPC endpoint", "vpc_endpoint_id",
                       "InvalidVpcEndpointId.NotFound", "VpcEndpointLimitExceeded", .quota = 250},
};

enum kind kind_of(const char *id)
{
    for (enum kind kind = KIND_VPC; kind < KIND_COUNT; kind++)
        if (strncmp(id, kinds[kind].prefix, strlen(kinds[kind].prefix)) == 0)
            return kind;
    return KIND_NONE;
}

void check_not_found(struct check *check, enum kind kind, const char *id)
{
    check_named(check, kinds[kind].not_found, "The %s ID '" QUOTED "' does not exist",
                kinds[kind].noun, id);
}

void check_name_not_found(struct check *check, enum kind kind, const char *name)
{
    check_named(check, kinds[kind].name_not_found, "The %s '" QUOTED "' does not exist",
                kinds[kind].noun, name);
}

void check_dry_run(struct check *check, const ProtobufCMessage *request)
{
    if (protobuf_c_message_descriptor_get_field_by_name(request->descriptor, "dry_run") &&
        message_has_value(request, "dry_run"))
        check_named(check, "DryRunOperation",
                    "Request would have succeeded, but DryRun flag is set.");
}
