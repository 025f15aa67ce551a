/*
 * Requires ecr:BatchGetImage of a caller whose containers would get a project's stored files: an
 * image below STORED_PREFIX that is used as a file (format:image), or a stored image without a tag.
 * Checking the pull is not enough, because tasks without an execution role may pull any image.
 */
#include "server/api/hooks.h"

#include <string.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/model/task/docker_labels.h"
#include "server/model/task/secret_file.h"
#include "server/services/ecr/api/api.h"
#include "server/services/ecr/api/stored.h"
#include "server/services/ecr/api/tables.h"

/* Workers may still have files that the repository has lost, so a missing image counts too. */
static int need_unless_built(struct access *access, const char *repository, const char *digest)
{
    scope(repository_image_record_free) State__RepositoryImage *image = NULL;
    int r = table_repository_image(access->txn, repository, digest, &image);

    if (r == TABLE_ABSENT || (r == 0 && image->n_blobs > 0 && image->n_tags == 0))
        r = access_repository_action(access, "ecr:BatchGetImage", repository);
    return err_up(r);
}

/* `pin` is the value of IMAGE_DIGEST_LABEL, or NULL. */
static int need_image(struct access *access, const char *image, const char *pin, bool is_file)
{
    const char *path = image ? strchr(image, '/') : NULL, *at = image ? strchr(image, '@') : NULL;
    const char *digest = at ? at + 1 : pin;
    scope(text_free) char *name =
        path ? mem_format("%.*s", (int)strcspn(path + 1, ":@"), path + 1) : NULL;

    if (!name || !repository_name_is_valid(name) || !text_starts_with(name, STORED_PREFIX))
        return 0;
    if (is_file)
        return err_up(access_repository_action(access, "ecr:BatchGetImage", name));
    return digest && image_digest_is_valid(digest) ? err_up(need_unless_built(access, name, digest))
                                                   : 0;
}

static int need_images(struct access *access, const char *image, const char *pin,
                       Ecs__Secret *const *secrets, size_t count)
{
    int r = need_image(access, image, pin, false);

    for (size_t i = 0; i < count && r == 0; i++)
        r = need_image(access, secret_file_image(secrets[i]), NULL, true);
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
        return err_up(
            need_images(access, express->image, NULL, express->secrets, express->n_secrets));
    if (!definition ||
        access->request->descriptor != &ecs__register_task_definition_request__descriptor)
        return 0;
    for (size_t i = 0; i < definition->n_container_definitions && r == 0; i++) {
        const Ecs__ContainerDefinition *container = definition->container_definitions[i];

        r = need_images(access, container->image, docker_label(container, IMAGE_DIGEST_LABEL),
                        container->secrets, container->n_secrets);
    }
    return err_up(r);
}

const struct hooks ecr_hooks = {
    .access_implied = access_stored_files,
};
