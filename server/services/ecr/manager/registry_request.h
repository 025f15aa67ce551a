/*
 * Parses the method and path of a registry request (OCI Distribution Specification 1.1), and maps
 * them to the ECR action used in policies. Pure.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "server/services/ecr/api/names.h"

struct registry_request {
    const char *action; /* Static string such as "BatchGetImage"; NULL if any login is allowed. */
    /* Empty if the request is for the registry itself. */
    char repository[REPOSITORY_NAME_CHARS + 1];
    char reference[IMAGE_TAG_CHARS + 1]; /* The manifest's tag or digest; otherwise empty. */
    char blob[IMAGE_DIGEST_CHARS + 1];   /* The digest of a blob that is read; otherwise empty. */
    bool puts_manifest;
    bool writes;
    /* Forward without the query, which could mount a layer from another repository, or give a
     * manifest tags that were not checked. */
    bool drops_query;
};

enum registry_request_outcome {
    REGISTRY_UNKNOWN = 1,          /* There is no such path. */
    REGISTRY_UNSUPPORTED = 2,      /* ECR has no equivalent. */
    REGISTRY_INVALID_NAME = 3,     /* The repository name is invalid. */
    REGISTRY_INVALID_REFERENCE = 4 /* The tag or digest is invalid. */
};

/* `uri` is the path and query as sent. */
int registry_request_read(const char *method, const char *uri, struct registry_request *out);
