/*
 * Parses the `image` of a container definition. Does no I/O.
 *
 * Images in registries are named as in Docker: the host defaults to Docker Hub, the tag defaults to
 * `latest`, and a digest takes precedence over a tag.
 */
#pragma once

#include <stdbool.h>

#include "server/base/scope.h"

#define DOCKER_HUB "docker.io"

struct image_reference {
    char *name; /* The full name: "docker.io/library/busybox:latest", "oci:/srv/busybox:latest". */
    char *source; /* The name in skopeo's form. */
    char *host;   /* The registry, "docker.io" or "host:port"; NULL for a local file. */
    char *path;   /* The local file or directory; NULL for an image in a registry. */
    char *digest; /* 64 hex digits if the reference has a digest; else NULL. */
};

/* Parse a reference into *out, which must be released with image_reference_fini(). Return false and
 * leave *out untouched if it is invalid. */
bool image_reference_parse(const char *text, struct image_reference *out);
/* Replace the tag with this digest ("sha256:..."). Does nothing if `digest` is empty, or if the
 * reference already has a digest or is an archive, which holds only one image. */
void image_reference_pin(struct image_reference *reference, const char *digest);
/* Fetch from this HOST:PORT instead of the reference's registry. The name is unchanged. Does
 * nothing for a local file. */
void image_reference_redirect(struct image_reference *reference, const char *address);
void image_reference_fini(struct image_reference *reference);

static inline void image_reference_fini_scoped(struct image_reference *reference)
{
    image_reference_fini(reference);
}
