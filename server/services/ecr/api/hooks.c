/*
 * Requires ecr:BatchGetImage of a caller whose tasks would get an image of the cluster's registry
 * without an execution role, because those pull as the account (ecs/task_rights.h).
 *
 * Even with a role, it is required for a project's stored files in a new definition: an image below
 * STORED_PREFIX that is used as a file (format:image), or a stored image without a tag.
 */
#include "server/api/hooks.h"
#include "server/api/ecs/task_rights.h"

#include <string.h>

#include "server/api/operator/settings/stored.h"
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

/* Managers know their own addresses only when they send a task its login (manager/logins.h). So an
 * image counts if its repository exists here, or if its host may be the registry's, where that
 * repository could be created later. */
static int may_be_own(struct access *access, const char *image, const char *repository, bool *out)
{
    const char *host = access_text(access, "%.*s", (int)strcspn(image, "/"), image);
    scope(text_free) char *aws_host = registry_host(access->settings, NULL);
    scope(text_free) char *name = NULL;
    int r = stored_setting_read(access->txn, "registry-name", &name);

    if (r < 0)
        return err_up(r);
    r = table_has(access->txn, &repository_table, key_text(repository));
    *out = r == 0 || strchr(host, ':') || text_equals(host, aws_host) || text_equals(name, host);
    return r < 0 ? err_up(r) : 0;
}

static bool is_worker_path(const char *image)
{
    return text_starts_with(image, "oci:/") || text_starts_with(image, "docker-archive:/");
}

/* `container` is NULL if the image is used as a file. */
static int need_image(struct access *access, const struct task_rights *task, const char *image,
                      const Ecs__ContainerDefinition *container)
{
    const char *path = image ? strchr(image, '/') : NULL, *at = image ? strchr(image, '@') : NULL;
    const char *pin = container ? docker_label(container, IMAGE_DIGEST_LABEL) : NULL;
    const char *digest = at ? at + 1 : pin;
    scope(text_free) char *name =
        path ? mem_format("%.*s", (int)strcspn(path + 1, ":@"), path + 1) : NULL;
    bool is_stored, is_needed;
    int r = 0;

    if (!name || !repository_name_is_valid(name) || is_worker_path(image))
        return 0;
    is_stored = task->is_new && text_starts_with(name, STORED_PREFIX);
    is_needed = is_stored && !container;
    if (!is_needed && task->checks_images && !(container && container->repository_credentials))
        r = may_be_own(access, image, name, &is_needed);
    if (r == 0 && is_needed)
        r = access_repository_action(access, "ecr:BatchGetImage", name);
    else if (r == 0 && is_stored && digest && image_digest_is_valid(digest))
        r = need_unless_built(access, name, digest);
    return err_up(r);
}

static int need_images(struct access *access, const struct task_rights *task)
{
    int r = 0;

    for (size_t i = 0; i < task->spec->n_container_definitions && r == 0; i++) {
        const Ecs__ContainerDefinition *container = task->spec->container_definitions[i];

        r = need_image(access, task, container->image, container);
        for (size_t j = 0; j < container->n_secrets && r == 0; j++)
            r = need_image(access, task, secret_file_image(container->secrets[j]), NULL);
    }
    return err_up(r);
}

const struct hooks ecr_hooks = {
    .access_task = need_images,
};
