/*
 * The condition keys that this API sets in requests (server/policy/keys.h).
 */
#pragma once

#include <stddef.h>

static const char *const ssm_condition_keys[] = {
    "ssm:Overwrite", "ssm:Policies", "ssm:Recursive", "ssm:resourceTag/", NULL,
};
