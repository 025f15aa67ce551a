/*
 * The condition keys that this API sets in requests (server/policy/keys.h).
 */
#pragma once

#include <stddef.h>

static const char *const cloudwatch_condition_keys[] = {
    "cloudwatch:AlarmActions",
    "cloudwatch:namespace",
    NULL,
};
