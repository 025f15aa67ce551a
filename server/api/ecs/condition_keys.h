/*
 * The condition keys that this API sets in requests (server/policy/keys.h).
 */
#pragma once

#include <stddef.h>

static const char *const ecs_condition_keys[] = {
    "ecs:CreateAction",
    "ecs:ResourceTag/",
    "ecs:account-setting",
    "ecs:auto-assign-public-ip",
    "ecs:capacity-provider",
    "ecs:cluster",
    "ecs:compute-compatibility",
    "ecs:container-instances",
    "ecs:container-name",
    "ecs:enable-ebs-volumes",
    "ecs:enable-ecs-managed-tags",
    "ecs:enable-execute-command",
    "ecs:enable-service-connect",
    "ecs:enable-vpc-lattice",
    "ecs:namespace",
    "ecs:privileged",
    "ecs:propagate-tags",
    "ecs:service",
    "ecs:subnet",
    "ecs:task",
    "ecs:task-cpu",
    "ecs:task-definition",
    "ecs:task-memory",
    NULL,
};
