/*
 * Internals of the image store (image_store.h), shared by its own files. HEX is the 64 digits of a
 * digest.
 *
 * An image is built in making/HEX and renamed to by-digest/HEX when it is complete; removal goes
 * the other way. Both need the image's lock. A task's use of an image is recorded by the file
 * by-digest/HEX/uses/TASK, which is created without a lock: creating it only succeeds while the
 * directory `uses` exists, and that directory can only be removed while it is empty.
 *
 * Layers are stored the same way in layers/HEX, where `uses` names images. An image holds these use
 * files from before it is moved to by-digest until after it has been moved out. So a use file that
 * names no image, or a layer that no image uses, was left by a killed process, and that process's
 * leftovers in making/ show which layers to clean up.
 */
#pragma once

#include <jansson.h>
#include <stdbool.h>
#include <stdio.h>

#include "server/base/bytes.h"
#include "server/worker/images/image_layer.h"
#include "server/worker/images/image_reference.h"
#include "server/worker/images/image_store.h"

enum image_inner_outcome {
    IMAGE_ABSENT = 2,      /* Not in the store. */
    IMAGE_HELD = 3,        /* Another process holds the lock. */
    IMAGE_IN_USE = 4,      /* A task uses the image, or an image uses the layer. */
    IMAGE_DAMAGED = 5,     /* A blob did not match its digest, and was removed. */
    IMAGE_NEEDS_LOWER = 6, /* A layer can only be unpacked on top of the layers below it. */
};

enum image_limit {
    IMAGE_HEX_CHARS = 64,
    IMAGE_LAYERS_MAX = 128, /* Docker's limit is 127. */
};

struct image_store {
    char *dir;               /* The worker's directory, absolute. */
    char *path;              /* DIR/images */
    Oci__Settings *settings; /* With the defaults filled in. */
};

int image_store_open(const char *dir, struct image_store *out);
void image_store_fini(struct image_store *store);

/* Record that the task uses the image, and read the image. Without a task, only record the time of
 * use. The caller frees *out. May return IMAGE_ABSENT. */
int image_use(const struct image_store *store, const char *hex, const char *task_id,
              Oci__Image **out);

/* Set whether the image counts as pulled ahead. If that fails, it is collected like any other. */
void image_mark_ahead(const struct image_store *store, const char *hex, bool is_ahead);

/* Remove all of the task's image uses. */
int image_release_uses(const struct image_store *store, const char *task_id);

/* ---- locks: open file description locks on bytes of the file images/lock. A lock lasts until the
 * last process with the descriptor has exited, so a child that inherits it extends it. */

enum image_lock {
    IMAGE_LOCK_NAME,         /* For resolving a reference to an image. The key is the reference. */
    IMAGE_LOCK_DIGEST,       /* For changing an image. The key is its digest. */
    IMAGE_LOCK_PULL,         /* For fetching; has up to --image-pulls holders. */
    IMAGE_LOCK_BLOBS,        /* For removing blobs; exclusive. */
    IMAGE_LOCK_BLOBS_SHARED, /* For using blobs; shared, and excludes IMAGE_LOCK_BLOBS. */
    IMAGE_LOCK_LAYER,        /* For changing a layer. The key is its digest. */
};

/* Acquire a lock without waiting. `key` may be NULL. The caller closes *out_fd, which is
 * close-on-exec. May return IMAGE_HELD. */
int image_lock_try(const struct image_store *store, enum image_lock kind, const char *key,
                   int *out_fd);

/* Report IMAGE_WAITING to the request's progress(), and sleep briefly before the next attempt. */
void image_lock_pause(const struct image_request *request);

/* Wait for a lock. */
int image_lock_wait(const struct image_store *store, enum image_lock kind, const char *key,
                    const struct image_request *request, int *out_fd);

/* ---- fetching with skopeo */

struct image_source {
    const struct image_store *store;
    const struct image_reference *reference;
    const struct image_request *request;
};

/* Query the source for the reference's current digest. A `timeout_ms` of 0 means no limit. On
 * IMAGE_REFUSED the caller frees *out_problem. */
int image_source_digest(const struct image_source *source, uint32_t timeout_ms,
                        char out_hex[IMAGE_HEX_CHARS + 1], char **out_problem);

/* Check that the source gives the image HEX to the request's login. On IMAGE_REFUSED the caller
 * frees *out_problem. */
int image_source_confirm(const struct image_source *source, const char *hex, char **out_problem);

/* Read the digest of an image in a registry with a HEAD request. Return false if skopeo must be
 * used instead. Blocks, and loads libcurl. */
bool image_head_digest(const struct image_source *source, bool is_insecure,
                       char out_hex[IMAGE_HEX_CHARS + 1]);

/* Read the image's configuration as the source has it. Returns 0 if that succeeds. */
int image_source_configuration(const struct image_source *source, const char *hex,
                               struct buffer *out);

/* Fetch the image: its blobs into blobs/, and its index into the new directory `layout`. Every
 * process involved inherits `held_fd`. On IMAGE_REFUSED the caller frees *out_problem. */
int image_source_copy(const struct image_source *source, const char *hex, const char *layout,
                      int held_fd, char **out_problem);

/* The deadline and backoff for retrying a source. Zeroed before the first attempt. */
struct image_retry {
    uint64_t until_ms;
    uint32_t pause_ms; /* Delay before the next attempt. */
};

/* Return whether to retry after IMAGE_REFUSED, which is when the error may be transient and time is
 * left. If so, frees *problem and sleeps before returning. */
bool image_source_should_retry(const struct image_source *source, struct image_retry *retry,
                               char **problem);

/* Create a new OCI layout in `directory` that gives the image with this digest the name "image",
 * and shares the blobs of the layout at `path`. Return NULL, or an error message that the caller
 * frees. */
char *image_layout_create(const char *path, const char *hex, const char *directory);

/* ---- who may use a stored image */

/* Record that the source has given the request the image that is stored or built in `directory`. */
int image_grant(const struct image_source *source, const char *directory);

/* Return whether the image is stored, and the request may use it without querying the source. */
bool image_is_granted(const struct image_source *source, const char *hex);

/* Return NULL if tasks may use the local image at this absolute path (image_files.h), or else an
 * error message that the caller frees. */
char *image_file_refusal(const struct image_store *store, const char *path);

/* ---- progress of a pull */

enum image_pull_time {
    IMAGE_PULL_QUIET_MS = 5000,   /* Shorter pulls are not reported. */
    IMAGE_PULL_SILENT_MS = 30000, /* A stall of this length is reported. */
};

/* Writes the progress of a pull to making/HEX/pull, at most once per second. */
struct image_pull_tracker {
    /* The original request, whose progress() is also called. */
    const struct image_request *request;
    const char *directory;
    Oci__Pull pull;
    uint64_t next_write_ms;
};

/* Start tracking a pull. Borrows `reference` and `directory` (making/HEX). Return the request to
 * use from now on, whose progress() updates `tracker` and is valid as long as that is. */
struct image_request image_pull_track(struct image_pull_tracker *tracker, const char *reference,
                                      const char *directory, const struct image_request *request);

/* Read the progress of the pull of image HEX. The caller frees *out. Return IMAGE_ABSENT if it is
 * not being pulled. */
int image_pull_read(const struct image_store *store, const char *hex, Oci__Pull **out);

/* Copy `progress` into a pull's record. */
void image_pull_update(Oci__Pull *pull, const struct image_progress *progress);

/* Format a pull's record as image_pull_status() does. The caller frees the result. */
char *image_pull_text(const Oci__Pull *pull);

/* ---- reading and unpacking fetched images */

/* Return the 64 digits of an OCI descriptor's digest (borrowed), or NULL if it has none. */
const char *image_digest_of(json_t *descriptor);

/* Read the manifest and configuration of the image in `layout`. The caller frees *out, whose digest
 * and size are not set. On IMAGE_REFUSED the caller frees *out_problem. May return
 * IMAGE_DAMAGED. */
int image_manifest_read(const struct image_store *store, const char *layout, Oci__Image **out,
                        char **out_problem);

struct image_files {
    const struct image_store *store;
    const struct image_request *request;
    char *const *layers; /* Digests, lowest layer first. */
    size_t layer_count;
    const char *root; /* A new directory for the files. */
    FILE *marks; /* Marks file (image_xattrs.h) for unpacking a single layer; NULL for several. */
};

/* Unpack layers, and add their size and owners to the image's totals in *sum. On IMAGE_REFUSED the
 * caller frees *out_problem. May return IMAGE_DAMAGED or IMAGE_NEEDS_LOWER. */
int image_unpack(const struct image_files *wanted, struct image_sum *sum, char **out_problem);

/* ---- layers that images share
 *
 *   layers/HEX/            HEX is the digest of its blob
 *     layer                  oci.Layer
 *     marks                  image_xattrs.h
 *     root/                  its files, and overlayfs's whiteouts
 *     uses/HEX               empty: the image HEX uses it */

/* Find or unpack all layers of the image HEX, which is being built in making/HEX, and mark them as
 * used by it. Some may be marked even on failure. Fills in *sum. On IMAGE_REFUSED the caller frees
 * *out_problem. May return IMAGE_DAMAGED or IMAGE_NEEDS_LOWER. */
int image_layers_acquire(const struct image_store *store, const char *hex, Oci__Image *image,
                         const struct image_request *request, struct image_sum *sum,
                         char **out_problem);

/* Release the image's layers, if it has any, and remove those that no other image uses. */
int image_layers_release(const struct image_store *store, const char *hex);

/* Remove layers that no image uses, which killed processes left behind. */
int image_layers_collect(const struct image_store *store);

/* While skopeo fetches an image, create an empty placeholder for each unpacked layer whose blob was
 * removed to save space: skopeo skips existing blobs without checking them.
 * image_layers_remove_placeholders() removes these files. */
void image_layers_add_placeholders(const struct image_store *store);
void image_layers_remove_placeholders(const struct image_store *store);

/* Fill in the directories of an image that shares layers. Return IMAGE_ABSENT if a layer is
 * missing. */
int image_layers_list(const struct image_store *store, Oci__Image *image);

/* Return the size of the files that the image shares with no other image. */
uint64_t image_layers_unshared_size(const struct image_store *store, const Oci__Image *image);

/* ---- building an image */

/* Fetch and unpack the image HEX. The caller holds its lock. On IMAGE_REFUSED the caller frees
 * *out_problem. */
int image_build(const struct image_source *wanted, const char *hex, int lock, char **out_problem);

/* ---- removing */

/* Remove the directory `uses`, so that no more uses can be added. May return IMAGE_IN_USE. */
int image_close_uses(const char *directory);

/* Remove the directory KIND/HEX by first moving it to making/. The caller holds its lock. */
int image_remove_directory(const struct image_store *store, const char *kind, const char *hex);

/* Remove an image that no task uses. The caller holds its lock. May return IMAGE_IN_USE. */
int image_discard(const struct image_store *store, const char *hex);

/* Like image_discard(), but acquires the lock itself. May return IMAGE_IN_USE or IMAGE_HELD. */
int image_remove(const struct image_store *store, const char *hex);

/* Remove what killed processes left in making/. */
int image_sweep(const struct image_store *store);

/* Remove unused images: those unused for too long and, while disk space is low, others in least
 * recently used order, except any used within the last hour. With `all`, remove every unused image.
 * Sets *out_count to the number removed. */
int image_collect(const struct image_store *store, bool all, size_t *out_count);

/* While disk space is low, remove unused images of any age in least recently used order. Images
 * that were pulled ahead stay. So do the others once they take less space than is free, because
 * something else has then filled the disk. */
int image_make_space(const struct image_store *store);

/* Return how much may be written before disk space counts as low. */
uint64_t image_spare_bytes(const struct image_store *store);

/* Remove blobs and by-name files that belong to no image. */
int image_collect_orphans(const struct image_store *store);

static inline void image_store_fini_scoped(struct image_store *store)
{
    image_store_fini(store);
}

static inline void image_free(Oci__Image *image)
{
    if (image)
        oci__image__free_unpacked(image, NULL);
}
SCOPED(Oci__Image *, image_free);
