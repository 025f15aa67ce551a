/*
 * Builds an image: fetches and unpacks it in making/HEX, and moves it to by-digest/HEX when it is
 * complete.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/worker/images/image_internal.h"
#include "server/worker/runtime/tree.h"
#include "server/worker/supervisor/message_file.h"
#include "storage/files/file.h"

/* Sync the image and move it to by-digest, where other processes find it. */
static int publish(const struct image_store *store, const char *hex, const char *directory,
                   const Oci__Image *image)
{
    scope(text_free) char *layout = mem_format("%s/layout", directory);
    scope(text_free) char *draft = mem_format("%s/layer", directory);
    scope(text_free) char *uses = mem_format("%s/uses", directory);
    scope(text_free) char *status_file = mem_format("%s/pull", directory);
    scope(text_free) char *to = mem_format("%s/by-digest/%s", store->path, hex);
    scope(file_close) int fd = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int r = tree_remove(layout);

    if (r == 0)
        r = tree_remove(draft); /* Left by a layer that could not be unpacked on its own. */
    if (r == 0 && (fd < 0 || mkdir(uses, 0700) < 0))
        r = err_new(-errno);
    unlink(status_file);
    if (r == 0)
        r = message_file_write(directory, "image", &image->base);
    if (r == 0 && (syncfs(fd) < 0 || rename(directory, to) < 0))
        r = err_new(-errno);
    return err_up(r);
}

/* Check that a local image file was not replaced while it was read. In a registry, a digest always
 * identifies the same image. */
static int check_unchanged(const struct image_source *source, const char *hex, char **out_problem)
{
    char now[IMAGE_HEX_CHARS + 1];
    int r = image_source_digest(source, 0, now, out_problem);

    if (r != 0)
        return r < 0 ? err_up(r) : r;
    if (!strcmp(now, hex))
        return 0;
    *out_problem = mem_format("%s was replaced while it was read", source->reference->name);
    return IMAGE_REFUSED;
}

/* Unpack the layers so that images can share them. If one depends on lower layers, flatten them all
 * into one directory of the image instead. */
static int unpack_layers(const struct image_source *source, const char *hex, const char *directory,
                         Oci__Image *image, char **out_problem)
{
    const struct image_store *store = source->store;
    scope(text_free) char *root = mem_format("%s/root", directory);
    const struct image_files flattened = {
        store, source->request, image->layers, image->n_layers, root, NULL};
    struct image_sum sum = {0};
    int r = image_layers_acquire(store, hex, image, source->request, &sum, out_problem);

    if (r == IMAGE_NEEDS_LOWER) {
        r = image_layers_release(store, hex);
        sum = (struct image_sum){0};
        if (r == 0)
            r = image_unpack(&flattened, &sum, out_problem);
    }
    image->size = sum.bytes;
    image->high_ids = mem_copy(sum.high_ids, sum.high_id_count * sizeof *sum.high_ids);
    image->n_high_ids = sum.high_id_count;
    return r < 0 ? err_up(r) : r;
}

/* Fetch the image. With `refetch`, also fetch the blobs of layers that are already unpacked; this
 * is used after one was damaged or missing. */
static int fetch(const struct image_source *source, const char *hex, const char *layout, int lock,
                 bool refetch, char **out_problem)
{
    int r;

    image_layers_remove_placeholders(source->store);
    if (!refetch)
        image_layers_add_placeholders(source->store);
    r = image_source_copy(source, hex, layout, lock, out_problem);
    image_layers_remove_placeholders(source->store);
    return r < 0 ? err_up(r) : r;
}

/* Fetch and unpack the image in `directory`, which must exist. */
static int fetch_and_unpack(const struct image_source *wanted, const char *hex,
                            const char *directory, int lock, bool refetch, Oci__Image **out,
                            char **out_problem)
{
    struct image_pull_tracker tracker;
    const struct image_request request =
        image_pull_track(&tracker, wanted->reference->name, directory, wanted->request);
    const struct image_source source = {wanted->store, wanted->reference, &request};
    scope(text_free) char *layout = mem_format("%s/layout", directory);
    scope(image_free) Oci__Image *image = NULL;
    int r = fetch(&source, hex, layout, lock, refetch, out_problem);

    if (r == 0 && source.reference->path && !source.reference->digest)
        r = check_unchanged(&source, hex, out_problem);
    if (r == 0)
        r = image_manifest_read(source.store, layout, &image, out_problem);
    if (r == 0)
        r = unpack_layers(&source, hex, directory, image, out_problem);
    if (r != 0)
        return r < 0 ? err_up(r) : r;
    image->digest = mem_format("sha256:%s", hex);
    *out = steal(image);
    return 0;
}

static int build_once(const struct image_source *wanted, const char *hex, int lock, bool refetch,
                      char **out_problem)
{
    const struct image_store *store = wanted->store;
    scope(text_free) char *directory = mem_format("%s/making/%s", store->path, hex);
    scope(image_free) Oci__Image *image = NULL;
    scope(file_close) int blobs = -1;
    int r = image_lock_wait(store, IMAGE_LOCK_BLOBS_SHARED, NULL, wanted->request, &blobs);

    if (r == 0 && mkdir(directory, 0700) < 0)
        r = err_new(-errno);
    if (r == 0)
        r = fetch_and_unpack(wanted, hex, directory, lock, refetch, &image, out_problem);
    if (r == 0)
        r = image_grant(wanted, directory);
    if (r != 0)
        return r < 0 ? err_up(r) : r;
    return err_up(publish(store, hex, directory, image));
}

static bool may_remove_others(const struct image_source *wanted)
{
    return !wanted->request->room &&
           wanted->store->settings->pull_behavior != OCI__PULL_BEHAVIOR__PREFER_CACHED;
}

/* Return whether a second attempt may succeed: a damaged blob is fetched again, and on a full disk
 * unused images are removed first. */
static bool prepare_retry(const struct image_source *wanted, int r, const char *problem)
{
    const struct image_store *store = wanted->store;
    bool is_full = r == -ENOSPC || (problem && strcasestr(problem, "no space left"));
    size_t count = 0;

    if (r == IMAGE_DAMAGED)
        return true;
    if (!is_full || !may_remove_others(wanted))
        return false;
    return image_collect(store, true, &count) == 0 && count > 0;
}

int image_build(const struct image_source *wanted, const char *hex, int lock, char **out_problem)
{
    const struct image_store *store = wanted->store;
    scope(text_free) char *problem = NULL;
    int r = image_discard(store, hex); /* Remove leftovers of a killed process. */

    if (r == 0 && may_remove_others(wanted))
        (void)image_make_space(store); /* The image may fit anyway. */
    if (r == 0)
        r = build_once(wanted, hex, lock, false, &problem);
    if (r != 0 && prepare_retry(wanted, r, problem) && image_discard(store, hex) == 0) {
        text_free(steal(problem));
        r = build_once(wanted, hex, lock, true, &problem);
    }
    if (r != 0)
        image_discard(store, hex);
    if (r == IMAGE_DAMAGED || r == IMAGE_IN_USE)
        problem = mem_string(r == IMAGE_DAMAGED ? "a layer is damaged at its source"
                                                : "it is damaged on this worker, and in use");
    if (r > 0) {
        *out_problem = steal(problem);
        return IMAGE_REFUSED;
    }
    return err_up(r);
}
