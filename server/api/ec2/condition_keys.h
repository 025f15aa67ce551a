/*
 * The condition keys that this API sets in requests (server/policy/keys.h).
 */
#pragma once

#include <stddef.h>

static const char *const ec2_condition_keys[] = {
    "ec2:AllocationId",    "ec2:AvailabilityZone",
    "ec2:CreateAction",    "ec2:InternetGatewayID",
    "ec2:NetworkAclID",    "ec2:Region",
    "ec2:ResourceTag/",    "ec2:RouteTableID",
    "ec2:SecurityGroupID", "ec2:SubnetID",
    "ec2:Tenancy",         "ec2:Vpc",
    "ec2:VpcID",           NULL,
};
