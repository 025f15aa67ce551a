/*
 * Builds the command line of a node's process.
 */
#pragma once

#include <stddef.h>

#include "server/base/scope.h"
#include "server/lab/layout.h"

/* The size of a lab's machines: enough for the examples, regardless of the real machine. */
enum { LAUNCH_CPU = 4096, LAUNCH_MEMORY_MIB = 8192 };

/* A NULL-terminated argument list for exec. */
struct launch {
    char **argv;
    size_t count;
};

/* Build a node's command line. Its files are in DIR/<name>. The caller frees the result. */
struct launch *launch_new(const struct layout *layout, size_t node, const char *binary,
                          const char *dir);
void launch_free(struct launch *launch);

/* Add the cluster and capacity provider to a spare worker's command line. */
void launch_join(struct launch *launch, const struct layout_pool *pool);

/* Return the pool of a worker that is not a spare. */
struct layout_pool launch_pool(const struct layout *layout, size_t node);

/* Return the path of the workers' join token file, which the first manager writes. The caller frees
 * the result. */
char *launch_worker_token(const char *dir);

/* Return a node's directory, DIR/<name>. The caller frees the result. */
char *launch_dir(const struct layout *layout, size_t node, const char *dir);

SCOPED(struct launch *, launch_free);
