/*
 * The `cais worker` flags for container images.
 */
#pragma once

#include <argp.h>

#include "proto/oci.pb-c.h"
#include "server/net/web/proxy.h"

enum { INSECURE_REGISTRIES_MAX = 32 };

/* The flags' values; zero if not given. */
struct image_options {
    const char *behavior;
    const char *auth_file;     /* May be NULL. */
    const char *allowed_paths; /* As in image_files.h. */
    const char *insecure[INSECURE_REGISTRIES_MAX];
    size_t insecure_count;
    unsigned pulls, limit_gb, free_percent;
    int64_t keep_s;
    unsigned prefetch_mb; /* 0 disables prefetching. It is not saved. */
};

/* Handle --image-pull and --insecure-registry. Both borrow the value, and exit the program if it is
 * invalid. */
void image_options_set_behavior(const struct argp_state *state, struct image_options *options,
                                const char *behavior);
void image_options_add_insecure(const struct argp_state *state, struct image_options *options,
                                const char *host);

/* Save the values in the worker's directory. */
int image_options_save(const struct image_options *options, const struct proxy_options *proxy,
                       const char *dir);
