/*
 * Reads the JSON files of an image in the OCI image format: index.json -> manifest ->
 * configuration.
 */
#include <errno.h>
#include <jansson.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "server/base/err.h"
#include "server/base/hex.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/worker/images/image_internal.h"

#define SHA256 "sha256:"

SCOPED(json_t *, json_decref);

const char *image_digest_of(json_t *descriptor)
{
    const char *digest = json_string_value(json_object_get(descriptor, "digest"));
    uint8_t bytes[IMAGE_HEX_CHARS / 2];

    if (!digest || !text_starts_with(digest, SHA256))
        return NULL;
    digest += strlen(SHA256);
    return strlen(digest) == IMAGE_HEX_CHARS && hex_get(digest, sizeof bytes, bytes) ? digest
                                                                                     : NULL;
}

/* Load the file that a descriptor names, and record it as a blob of the image. Return NULL if the
 * descriptor is invalid, or if the blob was damaged and has been removed. */
static json_t *load(const struct image_store *store, json_t *descriptor, Oci__Image *image)
{
    const char *hex = image_digest_of(descriptor);
    scope(text_free) char *file = mem_format("%s/blobs/sha256/%s", store->path, hex ? hex : "");
    json_t *json = hex ? json_load_file(file, 0, NULL) : NULL;

    if (!json && hex)
        unlink(file);
    if (!json)
        return NULL;
    image->papers = mem_resize(image->papers, image->n_papers + 1, sizeof *image->papers);
    image->papers[image->n_papers++] = mem_string(hex);
    return json;
}

static char *text_of(json_t *json, const char *name)
{
    const char *text = json_string_value(json_object_get(json, name));

    return mem_string(text ? text : "");
}

/* Copy the strings of an array, or the keys of an object. */
static char **strings_of(json_t *json, const char *name, size_t *out_count)
{
    json_t *from = json_object_get(json, name), *value;
    size_t capacity = json_is_object(from) ? json_object_size(from) : json_array_size(from), i;
    char **strings = mem_new_array(char *, capacity);
    const char *key;

    *out_count = 0;
    json_object_foreach(from, key, value) strings[(*out_count)++] = mem_string(key);
    json_array_foreach(from, i, value) if (json_is_string(value)) strings[(*out_count)++] =
        mem_string(json_string_value(value));
    return strings;
}

static void read_configuration(json_t *config, Oci__Image *out)
{
    out->entry_point = strings_of(config, "Entrypoint", &out->n_entry_point);
    out->command = strings_of(config, "Cmd", &out->n_command);
    out->environment = strings_of(config, "Env", &out->n_environment);
    out->volumes = strings_of(config, "Volumes", &out->n_volumes);
    out->exposed_ports = strings_of(config, "ExposedPorts", &out->n_exposed_ports);
    out->working_directory = text_of(config, "WorkingDir");
    out->user = text_of(config, "User");
    out->stop_signal = text_of(config, "StopSignal");
}

static char *read_layers(json_t *manifest, Oci__Image *out)
{
    json_t *layers = json_object_get(manifest, "layers"), *layer;
    size_t i;

    if (!json_is_array(layers) || json_array_size(layers) > IMAGE_LAYERS_MAX)
        return mem_format("its manifest must have a list of at most %d layers", IMAGE_LAYERS_MAX);
    out->layers = mem_new_array(char *, json_array_size(layers));
    json_array_foreach(layers, i, layer)
    {
        const char *hex = image_digest_of(layer);

        if (!hex)
            return mem_format("layer %zu of its manifest has no SHA-256 digest", i + 1);
        out->layers[out->n_layers++] = mem_string(hex);
    }
    return NULL;
}

int image_manifest_read(const struct image_store *store, const char *layout, Oci__Image **out,
                        char **out_problem)
{
    scope(text_free) char *file = mem_format("%s/index.json", layout);
    scope(json_decref) json_t *index = json_load_file(file, 0, NULL);
    scope(json_decref) json_t *manifest = NULL, *config = NULL;
    scope(image_free) Oci__Image *image = mem_new(Oci__Image);
    char *problem;

    oci__image__init(image);
    manifest = load(store, json_array_get(json_object_get(index, "manifests"), 0), image);
    config = load(store, json_object_get(manifest, "config"), image);
    if (!config)
        return IMAGE_DAMAGED;
    problem = read_layers(manifest, image);
    if (problem) {
        *out_problem = problem;
        return IMAGE_REFUSED;
    }
    read_configuration(json_object_get(config, "config"), image);
    *out = steal(image);
    return 0;
}
