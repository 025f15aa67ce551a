/*
 * The condition keys that this API sets in requests (server/policy/keys.h).
 */
#pragma once

#include <stddef.h>

static const char *const elbv2_condition_keys[] = {
    "elasticloadbalancing:CreateAction",  "elasticloadbalancing:ListenerProtocol",
    "elasticloadbalancing:ResourceTag/",  "elasticloadbalancing:Scheme",
    "elasticloadbalancing:SecurityGroup", "elasticloadbalancing:SecurityPolicy",
    "elasticloadbalancing:Subnet",        NULL,
};
