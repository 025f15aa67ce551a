/*
 * When a tag moves, an OCI layout keeps the old image's blobs but no longer names the image. So
 * skopeo copies it from a new layout that names it and shares the same blobs.
 */
#include <errno.h>
#include <jansson.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/worker/images/image_internal.h"

SCOPED(json_t *, json_decref);

static bool write_json(const char *directory, const char *name, json_t *json)
{
    scope(json_decref) json_t *text = json;
    scope(text_free) char *path = mem_format("%s/%s", directory, name);

    mem_must_have(text);
    return json_dump_file(text, path, JSON_COMPACT) == 0;
}

/* The media type is optional in a manifest. */
static const char *media_type(const json_t *manifest)
{
    const char *type = json_string_value(json_object_get(manifest, "mediaType"));

    if (type)
        return type;
    return json_object_get(manifest, "manifests") ? "application/vnd.oci.image.index.v1+json"
                                                  : "application/vnd.oci.image.manifest.v1+json";
}

static json_t *index_of(const char *hex, const json_t *manifest, off_t size)
{
    scope(text_free) char *digest = mem_format("sha256:%s", hex);

    return json_pack("{s:i, s:[{s:s, s:s, s:I, s:{s:s}}]}", "schemaVersion", 2, "manifests",
                     "mediaType", media_type(manifest), "digest", digest, "size", (json_int_t)size,
                     "annotations", "org.opencontainers.image.ref.name", "image");
}

char *image_layout_create(const char *path, const char *hex, const char *directory)
{
    scope(text_free) char *blobs = mem_format("%s/blobs", path), *link = NULL;
    scope(text_free) char *file = mem_format("%s/sha256/%s", blobs, hex);
    scope(json_decref) json_t *manifest = json_load_file(file, 0, NULL);
    struct stat st;

    if (!manifest || stat(file, &st) < 0)
        return mem_format("no such file: %s", file);
    link = mem_format("%s/blobs", directory);
    if (mkdir(directory, 0700) < 0 || symlink(blobs, link) < 0 ||
        !write_json(directory, "index.json", index_of(hex, manifest, st.st_size)) ||
        !write_json(directory, "oci-layout", json_pack("{s:s}", "imageLayoutVersion", "1.0.0")))
        return mem_format("%s: %s", directory, strerror(errno));
    return NULL;
}
