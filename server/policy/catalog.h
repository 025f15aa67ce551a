/*
 * The services that Cais serves, as policies name them. Each has its condition keys in its own
 * folder, in a header that contains only data and so belongs to this layer.
 */
#pragma once

#include <stdbool.h>

struct served_service {
    const char *prefix; /* Of its actions and keys: "elasticfilesystem". */
    /* The keys that Cais sets in its requests, then NULL. A key that ends with '/' is followed by a
     * tag key. */
    const char *const *keys;
    bool is_strict; /* Its other keys are unknown (key_is_known()), and not merely unsupported. */
};

extern const struct served_service served_services[]; /* The last row is empty. */
