/* Finds an image's HEALTHCHECK, which is not part of the OCI image format. */
#include <jansson.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/worker/images/image_internal.h"

SCOPED(json_t *, json_decref);

static json_t *health_check_in(const json_t *configuration)
{
    return json_object_get(json_object_get(configuration, "config"), "Healthcheck");
}

/* skopeo drops the member when it converts an image from Docker's format, but keeps the history.
 * That spares other images a second query, which Docker Hub would count as a pull. */
static bool may_have_lost_check(const struct image_source *source, const json_t *configuration)
{
    const json_t *history = json_object_get(configuration, "history");

    if (health_check_in(configuration) || text_starts_with(source->reference->name, "oci:"))
        return false;
    for (size_t i = 0; i < json_array_size(history); i++) {
        const char *step =
            json_string_value(json_object_get(json_array_get(history, i), "created_by"));

        if (step && strstr(step, "HEALTHCHECK"))
            return true;
    }
    return source->reference->path != NULL;
}

/* Return the configuration as its source has it, or NULL. The caller frees the result. */
static json_t *load_original(const struct image_source *source, const char *hex,
                             const json_t *converted)
{
    scope(text_free) char *path = mem_format("%s/by-digest/%s/config", source->store->path, hex);
    scope(json_decref) json_t *original = json_load_file(path, 0, NULL);
    scope(buffer_fini) struct buffer text = {0};

    if (original)
        return steal(original);
    if (image_source_configuration(source, hex, &text) == 0)
        original = json_loads(buffer_text(&text), 0, NULL);
    /* An archive may have been replaced since the image was read. */
    if (!json_equal(json_object_get(original, "rootfs"), json_object_get(converted, "rootfs")))
        return NULL;
    (void)json_dump_file(original, path, JSON_COMPACT); /* An incomplete file does not parse. */
    return steal(original);
}

json_t *image_health_check(const char *dir, const struct image_request *request,
                           const Oci__Image *image)
{
    scope(image_store_fini) struct image_store store = {0};
    scope(image_reference_fini) struct image_reference reference = {0};
    const struct image_source source = {&store, &reference, request};
    scope(json_decref) json_t *stored = NULL, *original = NULL;
    scope(text_free) char *path = NULL;

    if (image->n_papers < 2 || image_store_open(dir, &store) < 0 ||
        !image_reference_parse(request->reference, &reference))
        return NULL;
    if (request->through && *request->through)
        image_reference_redirect(&reference, request->through);
    path = mem_format("%s/blobs/sha256/%s", store.path, image->papers[1]);
    stored = json_load_file(path, 0, NULL);
    if (may_have_lost_check(&source, stored))
        original = load_original(&source, image->digest + strlen("sha256:"), stored);
    return json_incref(health_check_in(original ? original : stored));
}
