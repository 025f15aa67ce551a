/*
 * The condition keys that this API sets in requests (server/policy/keys.h).
 */
#pragma once

#include <stddef.h>

static const char *const autoscaling_condition_keys[] = {
    "autoscaling:ForceDelete",
    "autoscaling:InstanceType",
    "autoscaling:LaunchConfigurationName",
    "autoscaling:MaxSize",
    "autoscaling:MinSize",
    "autoscaling:ResourceTag/",
    "autoscaling:TargetGroupARNs",
    NULL,
};
