#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/system/procfs.h"
#include "server/worker/images/image_internal.h"
#include "server/worker/images/image_layer.h"
#include "server/worker/images/image_xattrs.h"
#include "server/worker/runtime/names.h"
#include "server/worker/runtime/tree.h"
#include "server/worker/supervisor/message_file.h"
#include "storage/files/file.h"

static char *layer_path(const struct image_store *store, const char *hex, const char *name)
{
    return mem_format("%s/layers/%s%s%s", store->path, hex, *name ? "/" : "", name);
}

/* ---- reading layers */

static void layer_free(Oci__Layer *layer)
{
    if (layer)
        oci__layer__free_unpacked(layer, NULL);
}
SCOPED(Oci__Layer *, layer_free);

/* Return IMAGE_ABSENT if the layer is missing or damaged. */
static int read_layer(const char *directory, Oci__Layer **out)
{
    int r =
        message_file_read(directory, "layer", &oci__layer__descriptor, (ProtobufCMessage **)out);

    return r < 0 ? err_up(r) : r == 0 ? 0 : IMAGE_ABSENT;
}

/* Return whether the same layer appears again higher up in the image. The lower one then has no
 * effect, and overlayfs rejects duplicate directories. */
static bool is_repeated_above(const Oci__Image *image, size_t layer)
{
    for (size_t i = layer + 1; i < image->n_layers; i++)
        if (!strcmp(image->layers[i], image->layers[layer]))
            return true;
    return false;
}

int image_layers_list(const struct image_store *store, Oci__Image *image)
{
    image->directories = mem_new_array(char *, image->n_layers);
    for (size_t i = image->n_layers; i-- > 0;) {
        char *root;

        if (is_repeated_above(image, i))
            continue;
        root = layer_path(store, image->layers[i], "root");
        image->directories[image->n_directories++] = root;
        if (access(root, F_OK) < 0)
            return errno == ENOENT ? IMAGE_ABSENT : err_new(-errno);
    }
    return 0;
}

/* ---- while an image is fetched */

void image_layers_add_placeholders(const struct image_store *store)
{
    scope(text_free) char *path = mem_format("%s/layers", store->path);
    scope(names_free) struct names layers = {0};

    (void)names_read(path, &layers); /* On failure, all blobs are fetched. */
    for (size_t i = 0; i < layers.count; i++) {
        scope(text_free) char *blob = mem_format("%s/blobs/sha256/%s", store->path, layers.list[i]);

        file_close(open(blob, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
    }
}

/* Also removes the placeholders of other pulls, which may have been killed. */
void image_layers_remove_placeholders(const struct image_store *store)
{
    scope(text_free) char *path = mem_format("%s/blobs/sha256", store->path);
    scope(names_free) struct names blobs = {0};

    (void)names_read(path, &blobs);
    for (size_t i = 0; i < blobs.count; i++) {
        scope(text_free) char *blob = mem_format("%s/%s", path, blobs.list[i]);
        struct stat st;

        if (stat(blob, &st) == 0 && st.st_size == 0)
            unlink(blob);
    }
}

/* ---- uses */

static bool is_built(const struct image_store *store, const char *image)
{
    scope(text_free) char *path = mem_format("%s/by-digest/%s", store->path, image);

    return access(path, F_OK) == 0;
}

/* Return whether the image is being built or is complete. Checks `making` first, because an image
 * moves from there to by-digest. */
static bool image_exists(const struct image_store *store, const char *image)
{
    scope(text_free) char *making = mem_format("%s/making/%s", store->path, image);

    return access(making, F_OK) == 0 || is_built(store, image);
}

static void remove_use(const struct image_store *store, const char *hex, const char *image)
{
    scope(text_free) char *directory = layer_path(store, hex, "uses");
    scope(text_free) char *mark = mem_format("%s/%s", directory, image);

    unlink(mark);
}

static int read_uses(const struct image_store *store, const char *hex, struct names *out)
{
    scope(text_free) char *directory = layer_path(store, hex, "uses");

    return err_up(names_read(directory, out));
}

static uint64_t unshared_size(const struct image_store *store, const char *hex)
{
    scope(text_free) char *directory = layer_path(store, hex, "");
    scope(names_free) struct names images = {0};
    scope(layer_free) Oci__Layer *layer = NULL;

    if (read_uses(store, hex, &images) < 0 || images.count > 1 ||
        read_layer(directory, &layer) != 0)
        return 0;
    return layer->size;
}

uint64_t image_layers_unshared_size(const struct image_store *store, const Oci__Image *image)
{
    uint64_t bytes = 0;

    if (!image->shares_layers)
        return image->size;
    for (size_t i = 0; i < image->n_layers; i++)
        if (!is_repeated_above(image, i))
            bytes += unshared_size(store, image->layers[i]);
    return bytes;
}

/* ---- acquiring a layer */

struct work {
    const struct image_store *store;
    const struct image_request *request;
    const char *image;
    char boot_id[PROCFS_BOOT_ID_SIZE];
    struct image_sum sum; /* Totals of all layers so far. */
};

/* Check that a layer unpacked before the last reboot is complete. A power loss may have damaged it,
 * unless a complete image uses it, because those are synced. Otherwise its uses were left by dead
 * processes, and are removed if the caller holds the layer's lock; without the lock, it may already
 * be a new layer. Return 0 or IMAGE_ABSENT. */
static int check_after_reboot(const struct work *work, const char *hex, const Oci__Layer *layer,
                              bool locked)
{
    scope(names_free) struct names images = {0};
    int r;

    if (!strcmp(layer->boot_id, work->boot_id))
        return 0;
    r = read_uses(work->store, hex, &images);
    for (size_t i = 0; i < images.count && r == 0; i++)
        if (is_built(work->store, images.list[i]))
            return 0;
    for (size_t i = 0; i < images.count && r == 0 && locked; i++)
        remove_use(work->store, hex, images.list[i]);
    return r < 0 ? err_up(r) : IMAGE_ABSENT;
}

/* Use the layer if it is complete, or else return IMAGE_ABSENT. */
static int use_layer(struct work *work, const char *hex, bool locked)
{
    scope(text_free) char *directory = layer_path(work->store, hex, "");
    scope(text_free) char *mark = mem_format("%s/uses/%s", directory, work->image);
    scope(file_close) int fd = open(mark, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    scope(layer_free) Oci__Layer *layer = NULL;
    int r;

    if (fd < 0)
        return errno == ENOENT ? IMAGE_ABSENT : err_new(-errno);
    r = read_layer(directory, &layer);
    if (r == 0)
        r = check_after_reboot(work, hex, layer, locked);
    if (r != 0) {
        remove_use(work->store, hex, work->image);
        return r < 0 ? err_up(r) : r;
    }
    work->sum.bytes += layer->size;
    for (size_t i = 0; i < layer->n_high_ids; i++)
        image_sum_add_id(&work->sum, layer->high_ids[i]);
    return 0;
}

/* Move a new layer to layers/ with its first use already recorded, so that it is never unused. It
 * is synced later with the whole image: syncing each layer would take longer than unpacking it. */
static int publish(const struct work *work, const char *hex, const char *draft,
                   struct image_sum *sum)
{
    scope(text_free) char *uses = mem_format("%s/uses", draft);
    scope(text_free) char *mark = mem_format("%s/%s", uses, work->image);
    scope(text_free) char *to = layer_path(work->store, hex, "");
    scope(file_close) int fd = -1;
    Oci__Layer layer = OCI__LAYER__INIT;
    int r;

    layer.size = sum->bytes;
    layer.high_ids = sum->high_ids;
    layer.n_high_ids = sum->high_id_count;
    layer.boot_id = (char *)work->boot_id;
    r = message_file_write(draft, "layer", &layer.base);
    if (r < 0)
        return err_up(r);
    if (mkdir(uses, 0700) < 0)
        return err_new(-errno);
    fd = open(mark, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    if (fd < 0 || rename(draft, to) < 0)
        return err_new(-errno);
    return 0;
}

/* Unpack the layer into the new directory `draft`. */
static int unpack_layer(struct work *work, char *hex, const char *draft, char **out_problem)
{
    scope(text_free) char *root = mem_format("%s/root", draft);
    scope(text_free) char *path = mem_format("%s/marks", draft);
    scope(file_fclose) FILE *marks = mkdir(draft, 0700) < 0 ? NULL : fopen(path, "w+e");
    const struct image_files files = {work->store, work->request, &hex, 1, root, marks};
    struct image_sum sum = {.bytes = work->sum.bytes}; /* The limit applies to the whole image. */
    int r;

    if (!marks)
        return err_new(-errno);
    r = image_unpack(&files, &sum, out_problem);
    sum.bytes -= work->sum.bytes;
    if (r == 0 && image_marks_apply(marks, root) < 0)
        r = IMAGE_NEEDS_LOWER; /* For example, the file system lacks these attributes. */
    if (r == 0)
        r = publish(work, hex, draft, &sum);
    work->sum.bytes += sum.bytes;
    for (size_t i = 0; i < sum.high_id_count; i++)
        image_sum_add_id(&work->sum, sum.high_ids[i]);
    return r < 0 ? err_up(r) : r;
}

/* Remove a layer that no image uses. The caller holds its lock. */
static int discard(const struct image_store *store, const char *hex)
{
    scope(text_free) char *directory = layer_path(store, hex, "");
    int r = image_close_uses(directory);

    if (r == 0)
        r = image_remove_directory(store, "layers", hex);
    return r < 0 ? err_up(r) : r;
}

static int build_layer(struct work *work, char *hex, char **out_problem)
{
    scope(text_free) char *draft = mem_format("%s/making/%s/layer", work->store->path, work->image);
    int r = discard(work->store, hex); /* Remove leftovers of a killed process. */

    if (r == 0)
        r = unpack_layer(work, hex, draft, out_problem);
    if (r == IMAGE_IN_USE) /* The layer is damaged, but other images use it. */
        return IMAGE_NEEDS_LOWER;
    return r < 0 ? err_up(r) : r;
}

/* Acquire a layer. If several images need it at the same time, one unpacks it and the others
 * wait. */
static int acquire_layer(struct work *work, char *hex, char **out_problem)
{
    scope(file_close) int lock = -1;
    int r = use_layer(work, hex, false);

    if (r != IMAGE_ABSENT)
        return err_up(r);
    r = image_lock_wait(work->store, IMAGE_LOCK_LAYER, hex, work->request, &lock);
    if (r == 0)
        r = use_layer(work, hex, true);
    if (r == IMAGE_ABSENT)
        r = build_layer(work, hex, out_problem);
    return r < 0 ? err_up(r) : r;
}

/* Return whether the layer depends on those below it. */
static bool needs_lower(const struct image_store *store, const Oci__Image *image, size_t layer)
{
    scope(text_free) char *path = layer_path(store, image->layers[layer], "marks");
    scope(file_fclose) FILE *marks = fopen(path, "re");
    char *below[IMAGE_LAYERS_MAX];
    bool is_dependent;

    for (size_t i = 0; i < layer; i++)
        below[i] = layer_path(store, image->layers[i], "root");
    is_dependent = !marks || image_marks_need_lower(marks, below, layer);
    for (size_t i = 0; i < layer; i++)
        free(below[i]);
    return is_dependent;
}

int image_layers_acquire(const struct image_store *store, const char *hex, Oci__Image *image,
                         const struct image_request *request, struct image_sum *sum,
                         char **out_problem)
{
    struct work work = {.store = store, .request = request, .image = hex};
    int r = image->n_layers
                ? 0
                : IMAGE_NEEDS_LOWER; /* An image without layers needs a directory, too. */

    procfs_read_boot_id(work.boot_id);
    for (size_t i = 0; i < image->n_layers && r == 0; i++) {
        if (is_repeated_above(image, i))
            continue;
        r = acquire_layer(&work, image->layers[i], out_problem);
        if (r == 0 && needs_lower(store, image, i))
            r = IMAGE_NEEDS_LOWER;
    }
    if (r == 0 && work.sum.bytes > store->settings->unpacked_limit) {
        *out_problem = image_layer_too_large(store->settings->unpacked_limit);
        r = IMAGE_REFUSED;
    }
    if (r != 0)
        return r < 0 ? err_up(r) : r;
    *sum = work.sum;
    image->shares_layers = true;
    return 0;
}

/* ---- removing layers */

/* May return IMAGE_IN_USE or IMAGE_HELD. */
static int try_to_remove(const struct image_store *store, const char *hex)
{
    scope(file_close) int lock = -1;
    int r = image_lock_try(store, IMAGE_LOCK_LAYER, hex, &lock);

    if (r == 0)
        r = discard(store, hex);
    return r < 0 ? err_up(r) : r;
}

static bool is_unused(const struct image_store *store, const char *hex)
{
    scope(names_free) struct names images = {0};

    return read_uses(store, hex, &images) == 0 && images.count == 0;
}

/* Remove the layer if it is unused. If another process holds its lock, that process removes it; but
 * it may have seen the last use just before that use ended. So a process that found the layer in
 * use checks once more. */
static int remove_unused(const struct image_store *store, const char *hex)
{
    int r;

    do
        r = try_to_remove(store, hex);
    while (r == IMAGE_IN_USE && is_unused(store, hex));
    return r < 0 ? err_up(r) : 0;
}

int image_layers_release(const struct image_store *store, const char *hex)
{
    scope(text_free) char *path = mem_format("%s/layers", store->path);
    scope(names_free) struct names layers = {0};
    int r = names_read(path, &layers);

    for (size_t i = 0; i < layers.count && r == 0; i++) {
        scope(text_free) char *mark = mem_format("%s/%s/uses/%s", path, layers.list[i], hex);

        if (unlink(mark) == 0)
            r = remove_unused(store, layers.list[i]);
        else if (errno != ENOENT && errno != ENOTDIR)
            r = err_new(-errno);
    }
    return err_up(r);
}

int image_layers_collect(const struct image_store *store)
{
    scope(text_free) char *path = mem_format("%s/layers", store->path);
    scope(names_free) struct names layers = {0};
    int r = names_read(path, &layers);

    for (size_t i = 0; i < layers.count && r == 0; i++) {
        scope(names_free) struct names images = {0};

        r = read_uses(store, layers.list[i], &images);
        for (size_t j = 0; j < images.count && r == 0; j++)
            if (!image_exists(store, images.list[j]))
                remove_use(store, layers.list[i], images.list[j]);
        if (r == 0)
            r = remove_unused(store, layers.list[i]);
    }
    return err_up(r);
}
