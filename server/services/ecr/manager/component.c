#include "server/services/ecr/manager/component.h"

#include <stdlib.h>

#include "server/services/ecr/manager/blob_queries.h"
#include "server/services/ecr/manager/blob_repair.h"
#include "server/services/ecr/manager/blob_store.h"
#include "server/services/ecr/manager/image_expiry.h"
#include "server/services/ecr/manager/image_registry.h"
#include "server/services/ecr/manager/registry.h"

static char *open_registry(const struct manager_options *options, struct image_registry **out)
{
    const struct image_registry_config config = {options->registry, options->registry_login,
                                                 options->registry_authority};

    return options->registry ? image_registry_open(&config, out) : NULL;
}

static char *probe_registry(const struct manager_options *options)
{
    struct image_registry *registry = NULL;
    char *error = open_registry(options, &registry);

    image_registry_free(registry);
    return error;
}

static char *start_registry(struct component_start *start)
{
    struct image_registry *registry = NULL;
    char *error = open_registry(start->options, &registry);

    if (error)
        return error;
    start->state = registry;
    runner_remove(start->runner, IMAGE_EXPIRY_CONTROLLER);
    if (registry)
        runner_add(start->runner, image_expiry_new(registry));
    return NULL;
}

static void free_registry(void *registry)
{
    image_registry_free(registry);
}

/* Its state is the operator's registry, if there is one. */
const struct component ecr_component = {
    .start = start_registry,
    .settings = {"registry"},
    .probe = probe_registry,
    .free = free_registry,
    .gateway = &registry_gateway,
};

static char *start_blobs(struct component_start *start)
{
    start->state = blob_store_dir(start->options->dir);
    runner_add(start->runner, blob_repair_new(start->state));
    return NULL;
}

/* Its state is the directory of this manager's blobs. */
const struct component ecr_blobs_component = {
    .start = start_blobs,
    .free = free,
    .handle_query = blob_query_handle,
};
