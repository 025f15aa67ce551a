/*
 * The condition keys that this API sets in requests (server/policy/keys.h).
 */
#pragma once

#include <stddef.h>

static const char *const application_autoscaling_condition_keys[] = {
    "application-autoscaling:scalable-dimension",
    "application-autoscaling:service-namespace",
    NULL,
};
