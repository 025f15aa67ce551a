#include "server/worker/images/image_progress.h"

#include <fcntl.h>
#include <jansson.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "storage/files/directory.h"

#define PARTIAL_BLOB_PREFIX "oci-put-blob" /* Name prefix of skopeo's partial blobs. */

SCOPED(json_t *, json_decref);

/* Return this machine's architecture under its Go name, which images use. */
static const char *architecture(void)
{
    static struct utsname machine;
    static const char *const names[][2] = {
        {"x86_64", "amd64"}, {"aarch64", "arm64"}, {"armv7l", "arm"}, {"i686", "386"}};

    uname(&machine);
    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        if (!strcmp(machine.machine, names[i][0]))
            return names[i][1];
    return machine.machine;
}

static bool matches_platform(json_t *manifest, const char *wanted)
{
    json_t *platform = json_object_get(manifest, "platform");
    const char *system = json_string_value(json_object_get(platform, "os"));
    const char *machine = json_string_value(json_object_get(platform, "architecture"));

    return system && machine && !strcmp(system, "linux") && !strcmp(machine, wanted);
}

static int choose_manifest(json_t *manifests, char out_hex[IMAGE_HEX_CHARS + 1])
{
    const char *wanted = architecture();
    json_t *manifest;
    size_t i;

    json_array_foreach(manifests, i, manifest)
    {
        const char *hex = image_digest_of(manifest);

        if (hex && matches_platform(manifest, wanted)) {
            snprintf(out_hex, IMAGE_HEX_CHARS + 1, "%s", hex);
            return IMAGE_DOWNLOAD_INDEX;
        }
    }
    return IMAGE_DOWNLOAD_UNKNOWN;
}

/* Return the size of a blob, or 0 if it does not exist. */
static uint64_t size_of(const struct image_store *store, const char *hex, uint64_t *out_changed_ms)
{
    scope(text_free) char *file = mem_format("%s/blobs/sha256/%s", store->path, hex);
    struct stat st;

    if (stat(file, &st) < 0)
        return 0;
    *out_changed_ms = (uint64_t)st.st_mtim.tv_sec * 1000 + (uint64_t)st.st_mtim.tv_nsec / 1000000;
    return (uint64_t)st.st_size;
}

/* Return whether the layer is already unpacked, in which case it is not fetched. */
static bool is_unpacked(const struct image_store *store, const char *hex)
{
    scope(text_free) char *directory = mem_format("%s/layers/%s", store->path, hex);

    return access(directory, F_OK) == 0;
}

int image_download_plan(struct image_download *download, const struct image_store *store,
                        struct bytes manifest, uint64_t began_ms, char out_hex[IMAGE_HEX_CHARS + 1])
{
    scope(json_decref) json_t *json = json_loadb(manifest.base, manifest.len, 0, NULL);
    json_t *layers = json_object_get(json, "layers"), *layer;
    size_t i;

    if (!layers)
        return choose_manifest(json_object_get(json, "manifests"), out_hex);
    *download = (struct image_download){0};
    json_array_foreach(layers, i, layer)
    {
        json_int_t size = json_integer_value(json_object_get(layer, "size"));
        const char *hex = image_digest_of(layer);
        uint64_t changed_ms = UINT64_MAX;

        if (!hex || size <= 0 || download->count == IMAGE_LAYERS_MAX)
            return IMAGE_DOWNLOAD_UNKNOWN;
        if (is_unpacked(store, hex) || (size_of(store, hex, &changed_ms) && changed_ms < began_ms))
            continue;
        snprintf(download->blobs[download->count].hex, sizeof download->blobs->hex, "%s", hex);
        download->blobs[download->count++].size = (uint64_t)size;
        download->total += (uint64_t)size;
    }
    return 0;
}

static uint64_t partial_bytes(const char *layout)
{
    scope(directory_close) DIR *directory = opendir(layout);
    uint64_t bytes = 0;
    struct stat st;

    for (const char *entry; (entry = directory_read(directory, NULL));)
        if (text_starts_with(entry, PARTIAL_BLOB_PREFIX) &&
            fstatat(dirfd(directory), entry, &st, AT_SYMLINK_NOFOLLOW) == 0)
            bytes += (uint64_t)st.st_size;
    return bytes;
}

uint64_t image_download_measure(const struct image_download *download,
                                const struct image_store *store, const char *layout)
{
    uint64_t bytes = partial_bytes(layout), changed_ms;

    for (size_t i = 0; i < download->count; i++)
        bytes += size_of(store, download->blobs[i].hex, &changed_ms);
    return bytes < download->total ? bytes : download->total;
}
