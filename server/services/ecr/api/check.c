/* Consistency check of repositories: each image and tag has a repository, and each tag has an
 * image. */
#include "server/api/state/deletions.h"
#include "server/api/state/tables_check_internal.h"
#include "server/base/err.h"
#include "server/services/ecr/api/api.h"
#include "server/services/ecr/api/tables.h"

/* Check a repository's tags, and add the number of its images and tags to *count. */
static int check_images(struct tables_check *c, const char *repository, size_t *count)
{
    scope(scan_fini) struct scan scan = scan_images(c->txn, repository);
    State__RepositoryImage *record;

    for (; scan_next(&scan, &record); ++*count) {
        const char *reference = scanned_reference(&scan);
        int r = reference_is_digest(reference) ? 0
                                               : table_has(c->txn, &repository_image_table,
                                                           key_texts(repository, record->digest));

        if (r < 0)
            return err_up(r);
        if (r > 0)
            check_differs(c, "repository %s: the tag %s has no image", repository, reference);
    }
    return err_up(scan.error);
}

int check_repositories(struct tables_check *c)
{
    scope(scan_fini) struct scan scan = scan_all(c->txn, &repository_table);
    State__Repository *repository;
    size_t all, deleted, found = 0;
    int r;

    while (scan_next(&scan, &repository))
        scan.error = check_images(c, repository->name, &found);
    r = scan.error < 0 ? scan.error : txn_count(c->txn, TABLE_REPOSITORY_IMAGE, &all);
    if (r == 0)
        r = deletion_count_pending(c->txn, TABLE_REPOSITORY_IMAGE, &deleted);
    if (r == 0 && all != found + deleted)
        check_differs(c, "an image has no repository");
    return err_up(r);
}
