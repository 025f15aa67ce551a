#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "server/base/err.h"
#include "server/base/hex.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/system/clock.h"
#include "server/worker/images/image_internal.h"
#include "server/worker/runtime/names.h"
#include "server/worker/runtime/tree.h"
#include "server/worker/supervisor/message_file.h"
#include "storage/files/file.h"

enum { MIN_KEEP_S = 3600 }; /* The same as in the ECS agent. */

static bool is_hex(const char *name)
{
    uint8_t bytes[IMAGE_HEX_CHARS / 2];

    return strlen(name) == IMAGE_HEX_CHARS && hex_get(name, sizeof bytes, bytes);
}

/* ---- uses */

int image_release_uses(const struct image_store *store, const char *task_id)
{
    scope(text_free) char *path = mem_format("%s/by-digest", store->path);
    scope(names_free) struct names images = {0};
    int r = names_read(path, &images);

    for (size_t i = 0; i < images.count && r == 0; i++) {
        scope(text_free) char *use = mem_format("%s/%s/uses/%s", path, images.list[i], task_id);

        if (unlink(use) < 0 && errno != ENOENT)
            r = err_new(-errno);
    }
    return err_up(r);
}

/* Remove the uses of tasks whose directory is gone, which a killed process left behind. */
static int drop_stale_uses(const struct image_store *store, const char *uses)
{
    scope(names_free) struct names tasks = {0};
    int r = names_read(uses, &tasks);

    for (size_t i = 0; i < tasks.count && r == 0; i++) {
        scope(text_free) char *task = mem_format("%s/tasks/%s", store->dir, tasks.list[i]);
        scope(text_free) char *use = mem_format("%s/%s", uses, tasks.list[i]);

        if (access(task, F_OK) < 0 && errno == ENOENT)
            unlink(use);
    }
    return err_up(r);
}

/* ---- removing one image */

int image_close_uses(const char *directory)
{
    scope(text_free) char *uses = mem_format("%s/uses", directory);

    if (rmdir(uses) == 0 || errno == ENOENT)
        return 0;
    return errno == ENOTEMPTY ? IMAGE_IN_USE : err_new(-errno);
}

int image_remove_directory(const struct image_store *store, const char *kind, const char *hex)
{
    scope(text_free) char *from = mem_format("%s/%s/%s", store->path, kind, hex);
    scope(text_free) char *to = mem_format("%s/making/%s", store->path, hex);
    int r = tree_remove(to);

    if (r < 0)
        return err_up(r);
    if (rename(from, to) < 0 && errno != ENOENT)
        return err_new(-errno);
    return err_up(tree_remove(to));
}

int image_discard(const struct image_store *store, const char *hex)
{
    scope(text_free) char *directory = mem_format("%s/by-digest/%s", store->path, hex);
    scope(text_free) char *uses = mem_format("%s/uses", directory);
    int r = drop_stale_uses(store, uses);

    if (r == 0)
        r = image_close_uses(directory);
    if (r == 0) /* Do this while by-digest/HEX still shows that cleanup is needed. */
        r = image_layers_release(store, hex);
    if (r == 0)
        r = image_remove_directory(store, "by-digest", hex);
    return r < 0 ? err_up(r) : r;
}

int image_remove(const struct image_store *store, const char *hex)
{
    scope(file_close) int lock = -1;
    int r = image_lock_try(store, IMAGE_LOCK_DIGEST, hex, &lock);

    if (r == 0)
        r = image_discard(store, hex);
    return r < 0 ? err_up(r) : r;
}

/* ---- cleaning up after killed processes */

int image_sweep(const struct image_store *store)
{
    scope(text_free) char *making = mem_format("%s/making", store->path);
    scope(names_free) struct names leftovers = {0};
    int r = names_read(making, &leftovers);

    for (size_t i = 0; i < leftovers.count && r == 0; i++) {
        scope(text_free) char *path = mem_format("%s/%s", making, leftovers.list[i]);
        scope(file_close) int lock = -1;

        r = image_lock_try(store, IMAGE_LOCK_DIGEST, leftovers.list[i], &lock);
        if (r == 0)
            r = image_layers_release(store, leftovers.list[i]);
        if (r == 0)
            r = tree_remove(path);
        else if (r == IMAGE_HELD)
            r = 0; /* Another process is working on it. */
    }
    return err_up(r);
}

/* ---- garbage collection */

struct candidate {
    const char *hex;
    struct timespec used;
};

static int compare_candidates(const void *a, const void *b)
{
    const struct candidate *one = a, *other = b;

    if (one->used.tv_sec != other->used.tv_sec)
        return one->used.tv_sec < other->used.tv_sec ? -1 : 1;
    return (one->used.tv_nsec > other->used.tv_nsec) - (one->used.tv_nsec < other->used.tv_nsec);
}

/* List the images, least recently used first. The caller frees *out, which borrows the digests from
 * `names`. */
static size_t sort_images(const struct image_store *store, const struct names *names,
                          struct candidate **out)
{
    struct candidate *candidates = mem_new_array(struct candidate, names->count);
    size_t count = 0;

    for (size_t i = 0; i < names->count; i++) {
        scope(text_free) char *uses =
            mem_format("%s/by-digest/%s/uses", store->path, names->list[i]);
        struct stat st = {0}; /* A half-removed image keeps time 0, so that it is removed first. */

        if (is_hex(names->list[i]) && (stat(uses, &st) == 0 || errno == ENOENT))
            candidates[count++] = (struct candidate){names->list[i], st.st_mtim};
    }
    if (count)
        qsort(candidates, count, sizeof *candidates, compare_candidates);
    *out = candidates;
    return count;
}

static bool is_low_on_space(const struct image_store *store)
{
    struct statvfs space;

    if (statvfs(store->path, &space) < 0 || space.f_blocks == 0)
        return false;
    return space.f_bavail * 100 / space.f_blocks < store->settings->keep_free_percent;
}

uint64_t image_spare_bytes(const struct image_store *store)
{
    struct statvfs space;
    uint64_t kept;

    if (statvfs(store->path, &space) < 0)
        return 0;
    kept = space.f_blocks * store->settings->keep_free_percent / 100;
    return space.f_bavail > kept ? (space.f_bavail - kept) * space.f_frsize : 0;
}

static uint64_t unused_s(const struct candidate *candidate)
{
    uint64_t now_s = clock_wall_ms() / 1000, used_s = (uint64_t)candidate->used.tv_sec;

    return now_s > used_s ? now_s - used_s : 0;
}

/* Images used within the last hour are kept even on a full disk; otherwise every task start would
 * pull again. */
static bool is_due(const struct image_store *store, const struct candidate *candidate)
{
    uint64_t seconds = unused_s(candidate);

    return seconds > store->settings->keep_unused_s ||
           (seconds > MIN_KEEP_S && is_low_on_space(store));
}

static int collect_images(const struct image_store *store, bool all, size_t *out_count)
{
    scope(text_free) char *path = mem_format("%s/by-digest", store->path);
    scope(names_free) struct names names = {0};
    struct candidate *candidates = NULL;
    int r = names_read(path, &names);
    size_t count;

    if (r < 0)
        return err_up(r);
    count = sort_images(store, &names, &candidates);
    for (size_t i = 0; i < count && r >= 0; i++)
        if (all || is_due(store, &candidates[i])) {
            r = image_remove(store, candidates[i].hex);
            *out_count += r == 0;
        }
    free(candidates);
    return r < 0 ? err_up(r) : 0;
}

/* ---- images that were pulled ahead */

void image_mark_ahead(const struct image_store *store, const char *hex, bool is_ahead)
{
    scope(text_free) char *mark = mem_format("%s/by-digest/%s/ahead", store->path, hex);

    if (is_ahead)
        (void)file_write(mark, O_CREAT, 0600, (struct bytes){0});
    else
        unlink(mark);
}

/* Return NULL unless the image is marked. The caller frees the result. */
static Oci__Image *read_if_ahead(const struct image_store *store, const char *hex)
{
    scope(text_free) char *directory = mem_format("%s/by-digest/%s", store->path, hex);
    scope(text_free) char *mark = mem_format("%s/ahead", directory);
    ProtobufCMessage *image = NULL;

    if (access(mark, F_OK) == 0)
        (void)message_file_read(directory, "image", &oci__image__descriptor, &image);
    return (Oci__Image *)image;
}

int image_trim_ahead(const char *dir, char *const *kept, size_t kept_count, uint64_t room_bytes)
{
    scope(image_store_fini) struct image_store store = {0};
    scope(text_free) char *path = mem_format("%s/images/by-digest", dir);
    scope(names_free) struct names names = {0};
    struct candidate *candidates;
    bool has_removed = false;
    int r = image_store_open(dir, &store);

    if (r == 0)
        r = names_read(path, &names);
    if (r != 0)
        return err_up(r);
    for (size_t i = sort_images(&store, &names, &candidates); i-- > 0 && r >= 0;) {
        scope(image_free) Oci__Image *image = read_if_ahead(&store, candidates[i].hex);

        if (!image || text_in_array(image->digest, kept, kept_count))
            continue;
        has_removed |= image->size > room_bytes;
        if (has_removed)
            r = image_remove(&store, candidates[i].hex);
        else
            room_bytes -= image->size;
    }
    free(candidates);
    return err_up(r < 0 ? r : has_removed ? image_collect_orphans(&store) : 0);
}

/* ---- blobs and names without an image */

static void add_names(struct names *to, char **list, size_t count)
{
    to->list = mem_resize(to->list, to->count + count, sizeof *to->list);
    for (size_t i = 0; i < count; i++)
        to->list[to->count++] = mem_string(list[i]);
}

/* List the digests of all blobs that images need, sorted. */
static int needed_blobs(const struct image_store *store, struct names *out)
{
    scope(text_free) char *path = mem_format("%s/by-digest", store->path);
    scope(names_free) struct names images = {0};
    int r = names_read(path, &images);

    for (size_t i = 0; i < images.count && r >= 0; i++) {
        scope(text_free) char *directory = mem_format("%s/%s", path, images.list[i]);
        scope(image_free) Oci__Image *image = NULL;

        r = message_file_read(directory, "image", &oci__image__descriptor,
                              (ProtobufCMessage **)&image);
        if (r == 0) {
            add_names(out, image->layers, image->n_layers);
            add_names(out, image->papers, image->n_papers);
        }
    }
    if (out->count)
        qsort(out->list, out->count, sizeof *out->list, text_compare_indirect);
    return r < 0 ? err_up(r) : 0;
}

/* Remove blobs that no image needs. If space is low, remove all blobs: they only save fetching a
 * layer again. */
static int collect_blobs(const struct image_store *store)
{
    scope(text_free) char *path = mem_format("%s/blobs/sha256", store->path);
    scope(names_free) struct names blobs = {0}, needed = {0};
    scope(file_close) int lock = -1;
    int r = image_lock_try(store, IMAGE_LOCK_BLOBS, NULL, &lock);

    if (r == IMAGE_HELD) /* An image is being fetched. */
        return 0;
    if (r == 0)
        r = names_read(path, &blobs);
    if (r == 0 && !is_low_on_space(store))
        r = needed_blobs(store, &needed);
    for (size_t i = 0; i < blobs.count && r == 0; i++) {
        scope(text_free) char *file = mem_format("%s/%s", path, blobs.list[i]);

        if (!needed.count || !bsearch(&blobs.list[i], needed.list, needed.count,
                                      sizeof *needed.list, text_compare_indirect))
            unlink(file);
    }
    return err_up(r);
}

/* Remove the by-name records whose image is gone. */
static int collect_names(const struct image_store *store)
{
    scope(text_free) char *path = mem_format("%s/by-name", store->path);
    scope(names_free) struct names names = {0};
    int r = names_read(path, &names);

    for (size_t i = 0; i < names.count && r >= 0; i++) {
        scope(text_free) char *file = mem_format("%s/%s", path, names.list[i]), *image = NULL;
        Oci__Name *name = NULL;

        r = message_file_read(path, names.list[i], &oci__name__descriptor,
                              (ProtobufCMessage **)&name);
        if (r == 0)
            image = mem_format("%s/by-digest/%s", store->path, name->digest);
        if (r != 0 || !*name->digest || access(image, F_OK) < 0)
            unlink(file);
        if (r == 0)
            oci__name__free_unpacked(name, NULL);
    }
    return r < 0 ? err_up(r) : 0;
}

int image_collect_orphans(const struct image_store *store)
{
    int r = collect_blobs(store);

    if (r == 0)
        r = image_layers_collect(store);
    return err_up(r < 0 ? r : collect_names(store));
}

int image_collect(const struct image_store *store, bool all, size_t *out_count)
{
    bool was_low = is_low_on_space(store);
    size_t count = 0;
    int r = was_low ? collect_blobs(store) : 0;

    if (r == 0)
        r = collect_images(store, all, &count);
    if (r == 0 && (count || all))
        r = image_collect_orphans(store);
    *out_count = count;
    return err_up(r);
}

/* ---- making space before a pull */

/* Return the size of an image that tasks have used and none uses now, or else 0. */
static uint64_t idle_bytes(const struct image_store *store, const char *hex)
{
    scope(text_free) char *directory = mem_format("%s/by-digest/%s", store->path, hex);
    scope(text_free) char *uses = mem_format("%s/uses", directory);
    scope(text_free) char *mark = mem_format("%s/ahead", directory);
    scope(names_free) struct names tasks = {0};
    scope(image_free) Oci__Image *image = NULL;

    if (access(mark, F_OK) == 0 || names_read(uses, &tasks) < 0 || tasks.count > 0)
        return 0;
    (void)message_file_read(directory, "image", &oci__image__descriptor,
                            (ProtobufCMessage **)&image);
    return image ? image->size : 0;
}

static bool take_more_than_is_free(const struct image_store *store, uint64_t bytes)
{
    struct statvfs space;

    return statvfs(store->path, &space) == 0 && bytes > space.f_bavail * space.f_frsize;
}

int image_make_space(const struct image_store *store)
{
    scope(text_free) char *path = mem_format("%s/by-digest", store->path);
    scope(names_free) struct names names = {0};
    struct candidate *candidates;
    uint64_t all_idle = 0;
    size_t count;
    int r;

    if (!is_low_on_space(store))
        return 0;
    r = collect_blobs(store);
    if (r == 0)
        r = names_read(path, &names);
    if (r < 0)
        return err_up(r);
    count = sort_images(store, &names, &candidates);
    for (size_t i = 0; i < count; i++)
        all_idle += idle_bytes(store, candidates[i].hex);
    for (size_t i = 0;
         i < count && r >= 0 && is_low_on_space(store) && take_more_than_is_free(store, all_idle);
         i++) {
        uint64_t bytes = idle_bytes(store, candidates[i].hex);

        all_idle -= MIN(all_idle, bytes);
        r = bytes ? image_remove(store, candidates[i].hex) : 0;
    }
    free(candidates);
    return err_up(r < 0 ? r : collect_names(store));
}
