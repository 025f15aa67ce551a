/*
 * The condition keys that this API sets in requests (server/policy/keys.h).
 */
#pragma once

#include <stddef.h>

static const char *const sns_condition_keys[] = {
    "sns:Endpoint",
    "sns:Protocol",
    NULL,
};
