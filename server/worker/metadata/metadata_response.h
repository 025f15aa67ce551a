/*
 * Builds the response bodies of AWS's "task metadata endpoint version 4", from the task's directory
 * and /proc. Thread-safe.
 */
#pragma once

#include <stdbool.h>

#include "proto/supervise.pb-c.h"
#include "server/base/bytes.h"
#include "server/worker/usage.h"

/* The calling container, parsed from "ID-SECRET-CONTAINER" in the path. */
struct metadata_caller {
    char *path;
    Supervise__Spec *spec;
    const Supervise__Container *container; /* Points into `spec`. */
    Supervise__Prepared *prepared;         /* NULL if the container is a plain process. */
    bool fargate;                          /* Launch type FARGATE. Set by the caller. */
};

/* Parse the caller and read its task's directory. Return false if there is no such task or the
 * secret is wrong; *out is then empty. */
bool metadata_caller_find(const char *dir, const char *text, size_t len,
                          struct metadata_caller *out);
void metadata_caller_fini(struct metadata_caller *caller);

/* Respond to the part of the path after the caller: "", "/task", "/taskWithTags", "/stats" or
 * "/task/stats". Append a JSON body and return the HTTP status. */
unsigned metadata_respond(const struct metadata_caller *caller, const char *subpath,
                          struct usage_cache *usages, struct buffer *out);

/* Return a container's id in Fargate's format: the task's id and ten digits. The caller frees the
 * result. */
char *metadata_container_id(const Supervise__Spec *spec, const char *container);
