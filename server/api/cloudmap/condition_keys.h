/*
 * The condition keys that this API sets in requests (server/policy/keys.h).
 */
#pragma once

#include <stddef.h>

static const char *const cloudmap_condition_keys[] = {
    "servicediscovery:NamespaceArn", "servicediscovery:NamespaceName",
    "servicediscovery:ServiceArn",   "servicediscovery:ServiceCreatedByAccount",
    "servicediscovery:ServiceName",  NULL,
};
