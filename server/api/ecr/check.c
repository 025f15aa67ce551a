/* Consistency check of repositories: each image and tag has a repository, and each tag has an
 * image. */
#include <string.h>

#include "proto/base/err.h"
#include "server/api/ecr/api.h"
#include "server/api/ecr/tables.h"
#include "server/api/state/deletions.h"
#include "server/api/state/tables_check_internal.h"

struct images {
    struct tables_check *check;
    const char *repository; /* If NULL, images are only counted, not checked. */
    uint64_t count;
};

static int each_image(void *context, const char *reference, const State__RepositoryImage *record)
{
    struct images *images = context;
    scope(repository_image_record_free) State__RepositoryImage *image = NULL;
    int r;

    images->count++;
    if (!images->repository || reference_is_digest(reference))
        return 0;
    r = table_repository_image(images->check->txn, images->repository, record->digest, &image);
    return r > 0 ? check_differs(images->check, "repository %s: the tag %s has no image",
                                 images->repository, reference)
                 : err_up(r);
}

static int each_repository(void *context, const State__Repository *record)
{
    struct images *images = context;

    images->repository = record->name;
    return err_up(
        table_repository_images(images->check->txn, record->name, "", each_image, images));
}

int check_repositories(struct tables_check *c)
{
    struct images found = {.check = c}, all = {.check = c};
    size_t deleted = 0;
    int r = table_repositories(c->txn, "", each_repository, &found);

    if (r == 0)
        r = table_repository_images(c->txn, NULL, "", each_image, &all);
    if (r == 0)
        r = deletion_count_pending(c->txn, TABLE_REPOSITORY_IMAGE, &deleted);
    if (r == 0 && all.count != found.count + deleted)
        r = check_differs(c, "an image has no repository");
    return err_up(r > 0 ? 0 : r);
}
