#include <string.h>

#include "server/base/bytes.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/system/clock.h"
#include "server/worker/images/image_internal.h"
#include "server/worker/runtime/names.h"
#include "server/worker/supervisor/message_file.h"
#include "storage/files/file.h"

enum { WRITE_INTERVAL_MS = 1000 };

/* ---- for the pulling process */

/* Errors are ignored: the pull continues without a status file. */
static void write_status(struct image_pull_tracker *tracker)
{
    tracker->next_write_ms = clock_steady_ms() + WRITE_INTERVAL_MS;
    (void)message_file_write(tracker->directory, "pull", &tracker->pull.base);
}

void image_pull_update(Oci__Pull *pull, const struct image_progress *progress)
{
    /* A wait for another pull of a layer keeps the previous numbers. */
    if (progress->phase != IMAGE_WAITING) {
        pull->unpacking = progress->phase == IMAGE_UNPACKING;
        pull->bytes = progress->bytes;
        pull->total = progress->total;
    }
    pull->moved_ms = clock_wall_ms() - progress->silent_ms;
}

static void on_progress(void *context, const struct image_progress *progress)
{
    struct image_pull_tracker *tracker = context;

    if (tracker->request->progress)
        tracker->request->progress(tracker->request->context, progress);
    if (clock_steady_ms() < tracker->next_write_ms)
        return;
    image_pull_update(&tracker->pull, progress);
    write_status(tracker);
}

struct image_request image_pull_track(struct image_pull_tracker *tracker, const char *reference,
                                      const char *directory, const struct image_request *request)
{
    struct image_request wrapped = *request;

    *tracker = (struct image_pull_tracker){request, directory, OCI__PULL__INIT, 0};
    tracker->pull.reference = (char *)reference;
    tracker->pull.began_ms = tracker->pull.moved_ms = clock_wall_ms();
    write_status(tracker);
    wrapped.progress = on_progress;
    wrapped.context = tracker;
    return wrapped;
}

/* ---- for other processes */

static double megabytes(uint64_t bytes)
{
    return (double)bytes / 1e6;
}

char *image_pull_text(const Oci__Pull *pull)
{
    uint64_t now_ms = clock_wall_ms();
    scope(buffer_fini) struct buffer text = {0};

    if (pull->unpacking)
        return mem_format("Unpacking image: %.0f MB", megabytes(pull->bytes));
    buffer_append_text(&text, "Pulling image");
    if (pull->total)
        buffer_append_format(&text, ": %.0f of %.0f MB", megabytes(pull->bytes),
                             megabytes(pull->total));
    else if (megabytes(pull->bytes) >= 1)
        buffer_append_format(&text, ": %.0f MB", megabytes(pull->bytes));
    if (now_ms > pull->moved_ms + IMAGE_PULL_SILENT_MS)
        buffer_append_format(&text, ", no data received for %llu s",
                             (unsigned long long)(now_ms - pull->moved_ms) / 1000);
    return mem_string(buffer_text(&text));
}

int image_pull_read(const struct image_store *store, const char *hex, Oci__Pull **out)
{
    scope(text_free) char *directory = mem_format("%s/making/%s", store->path, hex);
    scope(file_close) int lock = -1;
    int r = image_lock_try(store, IMAGE_LOCK_DIGEST, hex, &lock);

    if (r != IMAGE_HELD)
        return r < 0 ? err_up(r) : IMAGE_ABSENT;
    r = message_file_read(directory, "pull", &oci__pull__descriptor, (ProtobufCMessage **)out);
    return r < 0 ? err_up(r) : r ? IMAGE_ABSENT : 0;
}

/* Return the status text of the image's pull, or NULL. The caller frees the result. */
static char *status_of(const struct image_store *store, const char *hex, const char *reference)
{
    Oci__Pull *pull;
    char *text = NULL;

    if (image_pull_read(store, hex, &pull) != 0)
        return NULL;
    if (!strcmp(pull->reference, reference))
        text = image_pull_text(pull);
    oci__pull__free_unpacked(pull, NULL);
    return text;
}

char *image_pull_status(const char *dir, const char *reference, const char *digest)
{
    scope(image_reference_fini) struct image_reference wanted = {0};
    scope(image_store_fini) struct image_store store = {0};
    scope(names_free) struct names pulls = {0};
    scope(text_free) char *making = NULL;
    char *text = NULL;

    if (!image_reference_parse(reference, &wanted) || image_store_open(dir, &store) < 0)
        return NULL;
    image_reference_pin(&wanted, digest);
    making = mem_format("%s/making", store.path);
    if (names_read(making, &pulls) < 0)
        return NULL;
    for (size_t i = 0; i < pulls.count && !text; i++)
        text = status_of(&store, pulls.list[i], wanted.name);
    return text;
}
