/*
 * The condition keys that this API sets in requests (server/policy/keys.h).
 */
#pragma once

#include <stddef.h>

static const char *const route53_condition_keys[] = {
    "route53:ChangeResourceRecordSetsActions",
    "route53:ChangeResourceRecordSetsNormalizedRecordNames",
    "route53:ChangeResourceRecordSetsRecordTypes",
    NULL,
};
