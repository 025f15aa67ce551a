/* Repositories, and their images keyed by repository and digest or tag. */
#include "server/api/ecr/tables.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "proto/base/err.h"
#include "proto/base/must.h"
#include "server/api/ecr/names.h"
#include "server/api/ecr/tables_write.h"
#include "server/api/state/deletions.h"
#include "storage/record.h"

static void name_key(struct key *key, const char *name)
{
    key->len = 0;
    key_add_text(key, name);
}

static void image_key(struct key *key, const char *repository, const char *reference)
{
    name_key(key, repository);
    key_add_byte(key, 0);
    key_add_text(key, reference);
}

void repository_images_prefix(struct key *key, const char *repository)
{
    must(key_name_fits(repository));
    image_key(key, repository, "");
}

bool reference_is_digest(const char *reference)
{
    return strchr(reference, ':') != NULL;
}

static bool reference_fits(const char *reference)
{
    return reference && *reference &&
           strnlen(reference, IMAGE_TAG_CHARS + 1) <= (size_t)IMAGE_TAG_CHARS;
}

/* ---- repositories */

int table_repository(struct txn *txn, const char *name, State__Repository **out)
{
    struct key key;
    int r;

    if (!key_name_fits(name))
        return TABLE_ABSENT;
    name_key(&key, name);
    r = record_get(txn, TABLE_REPOSITORY, &key, &state__repository__descriptor, out);
    return r > 0 ? TABLE_ABSENT : err_up(r);
}

struct repository_walk {
    int (*each)(void *context, const State__Repository *record);
    void *context;
};

static int each_repository(void *context, struct txn *txn, struct bytes key, struct bytes value)
{
    const struct repository_walk *walk = context;
    scope(repository_record_free) State__Repository *record = NULL;
    int r = record_unpack(value, &state__repository__descriptor, &record);

    (void)txn;
    (void)key;
    return r < 0 ? err_up(r) : walk->each(walk->context, record);
}

int table_repositories(struct txn *txn, const char *after_name,
                       int (*each)(void *context, const State__Repository *record), void *context)
{
    struct repository_walk walk = {each, context};
    struct key from;

    name_key(&from, after_name);
    if (from.len > 0)
        key_add_byte(&from, 0); /* The first key after that name. */
    return err_up(record_walk(txn, TABLE_REPOSITORY, &from, 0, each_repository, &walk));
}

int table_put_repository(struct txn *txn, const State__Repository *record)
{
    struct key key;

    must(key_name_fits(record->name));
    name_key(&key, record->name);
    return err_up(record_put(txn, TABLE_REPOSITORY, &key, &record->base));
}

int table_del_repository(struct txn *txn, const char *name)
{
    struct key key;

    must(key_name_fits(name));
    name_key(&key, name);
    return err_up(record_drop(txn, TABLE_REPOSITORY, &key));
}

/* ---- images */

/* Return TABLE_ABSENT if the images under this repository name are hidden because they are being
 * deleted. */
static int check_visible(struct txn *txn, const char *repository)
{
    struct key prefix;
    bool is_pending;
    int r;

    if (!key_name_fits(repository))
        return TABLE_ABSENT;
    repository_images_prefix(&prefix, repository);
    r = deletion_is_pending(txn, TABLE_REPOSITORY_IMAGE, &prefix, &is_pending);
    return r == 0 && is_pending ? TABLE_ABSENT : err_up(r);
}

int table_repository_image(struct txn *txn, const char *repository, const char *reference,
                           State__RepositoryImage **out)
{
    struct key key;
    int r = reference_fits(reference) ? check_visible(txn, repository) : TABLE_ABSENT;

    if (r != 0)
        return render_up(r);
    image_key(&key, repository, reference);
    r = record_get(txn, TABLE_REPOSITORY_IMAGE, &key, &state__repository_image__descriptor, out);
    return r > 0 ? TABLE_ABSENT : err_up(r);
}

struct image_walk {
    int (*each)(void *context, const char *reference, const State__RepositoryImage *record);
    void *context;
};

static int each_image(void *context, struct txn *txn, struct bytes key, struct bytes value)
{
    const struct image_walk *walk = context;
    scope(repository_image_record_free) State__RepositoryImage *record = NULL;
    const char *end = memchr(key.base, '\0', key.len);
    char reference[IMAGE_TAG_CHARS + 1];
    int r = record_unpack(value, &state__repository_image__descriptor, &record);

    (void)txn;
    if (r < 0)
        return err_up(r);
    if (!end)
        return err_new(-EUCLEAN);
    snprintf(reference, sizeof reference, "%.*s",
             (int)(key.len - (size_t)(end + 1 - (const char *)key.base)), end + 1);
    return walk->each(walk->context, reference, record);
}

int table_repository_images(struct txn *txn, const char *repository, const char *after,
                            int (*each)(void *context, const char *reference,
                                        const State__RepositoryImage *record),
                            void *context)
{
    struct image_walk walk = {each, context};
    struct key from = {.len = 0};
    size_t prefix = 0;

    if (repository) {
        int r = check_visible(txn, repository);

        if (r != 0)
            return r < 0 ? err_up(r) : 0;
        repository_images_prefix(&from, repository);
        prefix = from.len;
        if (reference_fits(after)) {
            key_add_text(&from, after);
            key_add_byte(&from, 0);
        }
    }
    return err_up(record_walk(txn, TABLE_REPOSITORY_IMAGE, &from, prefix, each_image, &walk));
}

int table_put_repository_image(struct txn *txn, const char *repository, const char *reference,
                               const State__RepositoryImage *record)
{
    struct key key;

    must(key_name_fits(repository));
    must(reference_fits(reference));
    image_key(&key, repository, reference);
    return err_up(record_put(txn, TABLE_REPOSITORY_IMAGE, &key, &record->base));
}
