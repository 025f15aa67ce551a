/*
 * The condition keys that this API sets in requests (server/policy/keys.h).
 */
#pragma once

#include <stddef.h>

static const char *const sts_condition_keys[] = {
    "sts:ExternalId",
    "sts:RoleSessionName",
    NULL,
};
