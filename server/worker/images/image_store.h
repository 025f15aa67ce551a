/*
 * A worker's container images: fetched once, unpacked once, and shared by all tasks that use them.
 *
 * Calls block, and any number of processes may call at the same time. Each process may be killed at
 * any moment: an image is either complete or absent, and the next call that fetches or collects
 * cleans up. Unpacking requires root.
 *
 *   DIR/images/            for root only, since images hold set-user-ID programs
 *     settings               oci.Settings (proto/oci.proto)
 *     by-digest/HEX/         an image; HEX is its digest
 *       image                  oci.Image
 *       root/                  its files, if it cannot share its layers
 *       uses/TASK              empty: the task uses the image, so it will not be removed
 *       grants/HASH            empty: an identity may use the image
 *       ahead                  empty: it was pulled ahead, and no task has used it
 *     by-name/HASH           oci.Name: the image that a reference last resolved to
 *     layers/HEX/            a layer's files, for all images that have it
 *     blobs/                 fetched blobs; a layer that several images have is fetched once
 *     making/, lock          images that are being built or removed, and the locks for that
 */
#pragma once

#include <jansson.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/oci.pb-c.h"
#include "server/base/scope.h"

enum image_outcome {
    IMAGE_REFUSED = 1, /* *out_problem is the reason, for the user who runs the task. */
};

enum image_phase {
    IMAGE_WAITING,  /* Waiting for another pull of the same image, or for a free slot. */
    IMAGE_FETCHING, /* `bytes` have been fetched. */
    IMAGE_UNPACKING /* `bytes` have been unpacked. */
};

struct image_progress {
    enum image_phase phase;
    uint64_t bytes;
    uint64_t total;     /* Expected total; 0 if not known yet. */
    uint64_t silent_ms; /* Time since the last change. */
};

/* The space for an image that no task needs yet. */
struct image_room {
    uint64_t budget_bytes;
    /* The image is known not to fit into this much, and is not fetched again until there is clearly
     * more. image_acquire() updates it. */
    uint64_t refused_bytes;
};

struct image_request {
    /* As in a container definition: "busybox", "repository/image:tag",
     * "host:port/repository/image@sha256:..."; or "oci:PATH[:tag]", "docker-archive:PATH". */
    const char *reference;
    const char *digest; /* "sha256:...", which overrides the reference's tag. May be NULL or "". */
    /* The task that uses the image until image_release(); NULL if there is none yet. */
    const char *task_id;
    const char *username; /* From repositoryCredentials; NULL to use the auth file. */
    const char *password;
    /* Who has that login, as in image_login; without a login, the task's family. A stored image
     * that was pulled with another identity's login is used only once the source has confirmed that
     * this one may pull it too. */
    const char *identity;
    /* HOST:PORT of a proxy on this machine, to query over plain HTTP instead of the registry. May
     * be NULL or "". */
    const char *through;
    /* If set, the image must fit into this and leave the disk its free share, and no other image is
     * removed for it. */
    struct image_room *room;
    /* Called on the caller's thread a few times per second during the call. May be NULL. */
    void (*progress)(void *context, const struct image_progress *progress);
    void *context;
};

/* Save the settings for all later calls. Without saved settings, defaults apply. */
int image_configure(const char *dir, const Oci__Settings *settings);

/* Check that the store is readable, creating it if it is missing. Return 0 or -errno. */
int image_check(const char *dir);

/* Find the image in the store or fetch it, according to the configured pull behavior, and record
 * that the task uses it. Free *out with oci__image__free_unpacked(). DIR/tasks/TASK must exist,
 * because uses by tasks without a directory are dropped.
 *
 * Every failure returns IMAGE_REFUSED and sets *out_problem ("CannotPullContainerError: ..."),
 * which the caller frees: an invalid reference, no such image, no access, an unreachable registry,
 * a full disk or a damaged layer. */
int image_acquire(const char *dir, const struct image_request *request, Oci__Image **out,
                  char **out_problem);

/* Let the request's identity use this stored image from now on, without querying the source. Others
 * get no grant, because only the source can tell whether the image is public. */
int image_admit(const char *dir, const struct image_request *request, const Oci__Image *image);

/* Return the member Healthcheck of the configuration of an image that `request` has acquired, or
 * NULL. This may query the image's source, once. The caller frees the result. */
json_t *image_health_check(const char *dir, const struct image_request *request,
                           const Oci__Image *image);

/* Return the progress of a pull by any process, such as "Pulling image: 120 of 480 MB", or NULL if
 * there is no such pull yet. `reference` and `digest` are as in image_request. The caller frees the
 * result. */
char *image_pull_status(const char *dir, const char *reference, const char *digest);

/* Remove images that were pulled with a `room` and never used, the oldest first, until the rest
 * fits into `room_bytes`. Those with a digest in `kept` are neither counted nor removed. */
int image_trim_ahead(const char *dir, char *const *kept, size_t kept_count, uint64_t room_bytes);

/* Release all images that the task uses, if any. */
int image_release(const char *dir, const char *task_id);

/* Remove the leftovers of killed processes, and unused images that are too old or must make space
 * on a full disk. May take a long time. Sets *out_count to the number of images removed. Succeeds
 * if there is no store. */
int image_tidy(const char *dir, size_t *out_count);
