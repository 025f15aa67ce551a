/*
 * The condition keys that this API sets in requests (server/policy/keys.h).
 */
#pragma once

#include <stddef.h>

static const char *const ecr_condition_keys[] = {
    "ecr:ResourceTag/",
    NULL,
};
