#include "server/services/ecr/manager/component.h"

#include "server/base/text.h"
#include "server/model/doctor/findings.h"
#include "server/services/ecr/manager/blob_off_site.h"
#include "server/services/ecr/manager/blob_queries.h"
#include "server/services/ecr/manager/blob_repair.h"
#include "server/services/ecr/manager/blob_store.h"
#include "server/services/ecr/manager/image_expiry.h"
#include "server/services/ecr/manager/image_registry.h"
#include "server/services/ecr/manager/registry.h"

static char *open_registry(const struct manager_options *options, struct image_registry **out)
{
    const struct image_registry_config config = {
        options->registry, options->registry_login, options->registry_authority,
        text_equals(options->registry_encryption, "disks")};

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

static int inspect_registry(const struct manager_options *options, struct txn *txn,
                            Operator__Inspection *inspection)
{
    static const struct finding_kind kind = {
        SEVERITY_PROBLEM, "encryption",
        "Encrypt the registry's storage and set registry-encryption to disks. Or remove "
        "encryption_configuration from Terraform's repositories and unset it "
        "(docs/reference/registry.md)."};

    (void)txn;
    if (options->registry && text_equals(options->registry_encryption, "unverified"))
        inspection_add(inspection, &kind, NULL,
                       "ECR repositories from before the upgrade report encryption that nobody has "
                       "confirmed, because registry-encryption is unverified");
    return 0;
}

/* Its state is the operator's registry, if there is one. */
const struct component ecr_component = {
    .start = start_registry,
    .settings = {"registry"},
    .probe = probe_registry,
    .free = free_registry,
    .gateway = &registry_gateway,
    .inspect = inspect_registry,
};

static char *start_blobs(struct component_start *start)
{
    start->state = blob_store_new(start->options->dir, *start->file_keys);
    blob_store_convert(start->state);
    runner_add(start->runner, blob_repair_new(start->state));
    runner_add(start->runner, blob_off_site_new(start->state, start->self->name));
    return NULL;
}

static void free_blobs(void *store)
{
    blob_store_free(store);
}

/* Its state is this manager's blob store. */
const struct component ecr_blobs_component = {
    .start = start_blobs,
    .free = free_blobs,
    .handle_query = blob_query_handle,
};
