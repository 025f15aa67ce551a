#include "server/worker/images/image_store.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/worker/images/image_internal.h"
#include "server/worker/supervisor/message_file.h"
#include "storage/files/directory.h"
#include "storage/files/file.h"

enum {
    PARALLEL_PULLS = 3,
    KEEP_FREE_PERCENT = 10,
    QUERY_TIMEOUT_MS = 5000,
    RETRY_PERIOD_MS = 30000,
    KEEP_UNUSED_S = 7 * 24 * 3600,
};
#define UNPACKED_LIMIT (32ULL << 30)

/* ---- the store */

static int read_settings(const char *path, Oci__Settings **out)
{
    ProtobufCMessage *message = NULL;
    int r = message_file_read(path, "settings", &oci__settings__descriptor, &message);
    Oci__Settings *settings = (Oci__Settings *)message;

    if (r < 0)
        return err_up(r);
    if (!settings) { /* Missing or damaged: use the defaults. */
        settings = mem_new(Oci__Settings);
        oci__settings__init(settings);
    }
    if (!settings->parallel_pulls)
        settings->parallel_pulls = PARALLEL_PULLS;
    if (!settings->unpacked_limit)
        settings->unpacked_limit = UNPACKED_LIMIT;
    if (!settings->keep_free_percent)
        settings->keep_free_percent = KEEP_FREE_PERCENT;
    if (!settings->persistence_ms)
        settings->persistence_ms = RETRY_PERIOD_MS;
    if (!settings->patience_ms)
        settings->patience_ms = QUERY_TIMEOUT_MS;
    if (!settings->keep_unused_s)
        settings->keep_unused_s = KEEP_UNUSED_S;
    *out = settings;
    return 0;
}

static int create_directories(const char *path)
{
    static const char *const names[] = {"",        "/by-digest", "/by-name",
                                        "/making", "/blobs",     "/layers"};

    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        scope(text_free) char *directory = mem_format("%s%s", path, names[i]);

        if (mkdir(directory, 0700) < 0 && errno != EEXIST)
            return err_new(-errno);
    }
    return 0;
}

int image_store_open(const char *dir, struct image_store *out)
{
    scope(image_store_fini) struct image_store store = {.dir = realpath(dir, NULL)};
    scope(text_free) char *last = NULL;
    int r;

    if (!store.dir)
        return err_new(-errno);
    store.path = mem_format("%s/images", store.dir);
    last = mem_format("%s/layers", store.path); /* The directory that is created last. */
    r = access(last, F_OK) < 0 ? create_directories(store.path) : 0;
    if (r == 0)
        r = read_settings(store.path, &store.settings);
    if (r < 0)
        return err_up(r);
    must(store.settings);
    *out = store;
    store = (struct image_store){0};
    return 0;
}

void image_store_fini(struct image_store *store)
{
    free(store->dir);
    free(store->path);
    if (store->settings)
        oci__settings__free_unpacked(store->settings, NULL);
    *store = (struct image_store){0};
}

int image_configure(const char *dir, const Oci__Settings *settings)
{
    scope(text_free) char *path = mem_format("%s/images", dir);
    int r = create_directories(path);

    if (r < 0)
        return err_up(r);
    return err_up(message_file_write(path, "settings", &settings->base));
}

int image_check(const char *dir)
{
    scope(image_store_fini) struct image_store store = {0};
    scope(directory_close) DIR *directory = NULL;
    scope(text_free) char *images = NULL;
    int r = image_store_open(dir, &store);

    if (r < 0)
        return err_up(r);
    images = mem_format("%s/by-digest", store.path);
    directory = opendir(images);
    if (!directory)
        return err_new(-errno);
    errno = 0;
    return readdir(directory) || errno == 0 ? 0 : err_new(-errno);
}

/* ---- using an image */

static int record_use(const char *directory, const char *task_id)
{
    scope(text_free) char *mark = mem_format("%s/uses/%s", directory, task_id ? task_id : "");
    scope(file_close) int fd = -1;

    if (!task_id && utimensat(AT_FDCWD, mark, NULL, 0) == 0)
        return 0;
    if (task_id && (fd = open(mark, O_WRONLY | O_CREAT | O_CLOEXEC, 0600)) >= 0)
        return 0;
    return errno == ENOENT ? IMAGE_ABSENT : err_new(-errno);
}

/* Read the image's record and find its directories. Return IMAGE_ABSENT if it is incomplete. */
static int read_image(const struct image_store *store, const char *directory, Oci__Image **out)
{
    scope(image_free) Oci__Image *image = NULL;
    int r =
        message_file_read(directory, "image", &oci__image__descriptor, (ProtobufCMessage **)&image);

    if (r != 0)
        return r < 0 ? err_up(r) : IMAGE_ABSENT;
    if (image->shares_layers) {
        r = image_layers_list(store, image);
    } else {
        image->directories = mem_new(char *);
        image->directories[image->n_directories++] = mem_format("%s/root", directory);
    }
    if (r == 0)
        *out = steal(image);
    return r < 0 ? err_up(r) : r;
}

int image_use(const struct image_store *store, const char *hex, const char *task_id,
              Oci__Image **out)
{
    scope(text_free) char *directory = mem_format("%s/by-digest/%s", store->path, hex);
    int r = record_use(directory, task_id);

    if (r != 0)
        return r < 0 ? err_up(r) : r;
    r = read_image(store, directory, out);
    if (r != 0 && task_id) { /* Otherwise the damaged image could not be replaced. */
        scope(text_free) char *mark = mem_format("%s/uses/%s", directory, task_id);

        unlink(mark);
    }
    return r < 0 ? err_up(r) : r;
}

/* ---- releasing and cleaning up */

int image_release(const char *dir, const char *task_id)
{
    scope(image_store_fini) struct image_store store = {0};
    int r = image_store_open(dir, &store);

    return err_up(r < 0 ? r : image_release_uses(&store, task_id));
}

int image_tidy(const char *dir, size_t *out_count)
{
    scope(text_free) char *path = mem_format("%s/images/by-digest", dir);
    scope(image_store_fini) struct image_store store = {0};
    int r;

    *out_count = 0;
    if (access(path, F_OK) < 0)
        return 0;
    r = image_store_open(dir, &store);
    if (r == 0)
        r = image_sweep(&store);
    if (r == 0 && store.settings->pull_behavior != OCI__PULL_BEHAVIOR__PREFER_CACHED)
        r = image_collect(&store, false, out_count);
    return err_up(r);
}
