/*
 * The condition keys that this API sets in requests (server/policy/keys.h).
 */
#pragma once

#include <stddef.h>

static const char *const acm_condition_keys[] = {
    "acm:DomainNames",
    NULL,
};
