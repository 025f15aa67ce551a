/*
 * The condition keys that this API sets in requests (server/policy/keys.h).
 */
#pragma once

#include <stddef.h>

static const char *const efs_condition_keys[] = {
    "elasticfilesystem:AccessPointArn",
    "elasticfilesystem:AccessedViaMountTarget",
    "elasticfilesystem:CreateAction",
    "elasticfilesystem:Encrypted",
    NULL,
};
