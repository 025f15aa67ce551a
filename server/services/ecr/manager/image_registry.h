/*
 * The operator's image registry (such as Debian's docker-registry, Harbor or Zot), and the
 * credentials that Cais uses for it.
 */
#pragma once

#include <stdatomic.h>

#include "server/manager/http/proxy/upstream.h"

struct image_registry;

struct image_registry_config {
    const char *url; /* "http://127.0.0.1:5000", without a path. */
    /* A file whose first line is USER:PASSWORD, or NULL if no login is needed. */
    const char *login;
    const char *authority; /* See upstream_config.authority. */
    bool is_encrypted;     /* The operator declares that its storage is. */
};

/* Return NULL and set *out, or return a configuration error message. The caller frees either. */
char *image_registry_open(const struct image_registry_config *config, struct image_registry **out);
/* See upstream_stop() and upstream_free(). */
void image_registry_stop(struct image_registry *registry);
void image_registry_free(struct image_registry *registry);

bool image_registry_is_encrypted(const struct image_registry *registry);

struct image_registry_request {
    const char *method;
    const char
        *uri; /* Encoded path and query; or a full URL, which is requested without credentials. */
    const struct bytes *headers; /* As in relay_request. */
    size_t header_count;
    int64_t length; /* Body length, or RELAY_LENGTH_UNKNOWN. */
};

/* Start forwarding a request. See relay_begin(). */
struct relay *image_registry_forward(struct image_registry *registry,
                                     struct MHD_Connection *connection,
                                     const struct image_registry_request *request);

/* Delete a manifest and its tags. Blocks (fetch.h). Return NULL if it is gone, or an error message
 * that the caller frees. */
char *image_registry_delete(const struct image_registry *registry, const char *repository,
                            const char *digest, const atomic_bool *is_cancelled);
