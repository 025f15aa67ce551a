/*
 * The condition keys that this API sets in requests (server/policy/keys.h).
 */
#pragma once

#include <stddef.h>

static const char *const iam_condition_keys[] = {
    "iam:AWSServiceName", "iam:PassedToService", "iam:PermissionsBoundary",
    "iam:PolicyARN",      "iam:ResourceTag/",    NULL,
};
