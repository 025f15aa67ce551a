/*
 * Requires ecr:BatchGetImage of a caller whose containers would get a project's stored files: an
 * image below STORED_PREFIX that is used as a file (format:image), or a stored image without a tag.
 * An execution role does not replace this, because a worker gives an image that it already has to
 * tasks of any role.
 */
#include "server/api/hooks.h"

#include <string.h>

#include "base/err.h"
#include "base/mem.h"
#include "base/text.h"
#include "proto/task/secret_file.h"
#include "server/services/ecr/api/api.h"
#include "server/services/ecr/api/stored.h"
#include "server/services/ecr/api/tables.h"

/* Require access if the repository has this image as files. Return TABLE_ABSENT if it lacks it. */
static int need_untagged(struct access *access, const char *repository, const char *digest)
{
    scope(repository_image_record_free) State__RepositoryImage *image = NULL;
    int r = table_repository_image(access->txn, repository, digest, &image);

    if (r == 0 && image->n_blobs > 0 && image->n_tags == 0)
        r = access_repository_action(access, "ecr:BatchGetImage", repository);
    return render_up(r);
}

/* A worker finds an image that it has by its digest alone, so the name may be any other. */
static int need_untagged_anywhere(struct access *access, const char *digest)
{
    scope(scan_fini) struct scan scan =
        scan_prefix(access->txn, &repository_table, key_text(STORED_PREFIX));
    State__Repository *repository;
    int r = TABLE_ABSENT;

    while (r == TABLE_ABSENT && scan_next(&scan, &repository))
        r = need_untagged(access, repository->name, digest);
    return scan.error < 0 ? err_up(scan.error) : render_up(r);
}

static int need_image(struct access *access, const char *image, bool is_file)
{
    const char *path = image ? strchr(image, '/') : NULL, *at = image ? strchr(image, '@') : NULL;
    scope(text_free) char *name =
        path ? mem_format("%.*s", (int)strcspn(path + 1, ":@"), path + 1) : NULL;
    const bool is_stored =
        name && repository_name_is_valid(name) && text_starts_with(name, STORED_PREFIX);
    int r = is_stored && is_file ? access_repository_action(access, "ecr:BatchGetImage", name) : 0;

    if (r < 0 || !at || !image_digest_is_valid(at + 1))
        return err_up(r);
    r = is_stored ? need_untagged(access, name, at + 1) : TABLE_ABSENT;
    if (r == TABLE_ABSENT)
        r = need_untagged_anywhere(access, at + 1);
    return r < 0 ? err_up(r) : 0;
}

static int need_images(struct access *access, const char *image, Ecs__Secret *const *secrets,
                       size_t count)
{
    int r = need_image(access, image, false);

    for (size_t i = 0; i < count && r == 0; i++)
        r = need_image(access, secret_file_image(secrets[i]), true);
    return err_up(r);
}

static const Ecs__ExpressGatewayContainer *express_container(const ProtobufCMessage *request)
{
    if (request->descriptor == &ecs__create_express_gateway_service_request__descriptor)
        return ((const Ecs__CreateExpressGatewayServiceRequest *)request)->primary_container;
    if (request->descriptor == &ecs__update_express_gateway_service_request__descriptor)
        return ((const Ecs__UpdateExpressGatewayServiceRequest *)request)->primary_container;
    return NULL;
}

static int access_stored_files(struct access *access)
{
    const Ecs__RegisterTaskDefinitionRequest *definition = (const void *)access->request;
    const Ecs__ExpressGatewayContainer *express =
        access->request ? express_container(access->request) : NULL;
    int r = 0;

    if (express)
        return err_up(need_images(access, express->image, express->secrets, express->n_secrets));
    if (!definition ||
        access->request->descriptor != &ecs__register_task_definition_request__descriptor)
        return 0;
    for (size_t i = 0; i < definition->n_container_definitions && r == 0; i++) {
        const Ecs__ContainerDefinition *container = definition->container_definitions[i];

        r = need_images(access, container->image, container->secrets, container->n_secrets);
    }
    return err_up(r);
}

const struct hooks ecr_hooks = {
    .access_implied = access_stored_files,
};
