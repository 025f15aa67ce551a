/*
 * Resolves a reference to an image, and fetches that image if it is missing.
 *
 *   by-name: cached result ── good enough ──────────────────────────────────────> use it
 *        │                                                                          ▲
 *        └─ lock the reference ── resolved meanwhile? ── query the source ── lock the image
 *                               already stored: granted, or confirmed by the source ┤
 *                                                          fetch, unpack, move ─────┘
 */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <openssl/sha.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>

#include "server/base/err.h"
#include "server/base/hex.h"
#include "server/base/mem.h"
#include "server/system/clock.h"
#include "server/worker/images/image_internal.h"
#include "server/worker/supervisor/message_file.h"
#include "storage/files/file.h"

#define ERROR_NAME "CannotPullContainerError: " /* The same error name as in ECS. */

struct pull {
    struct image_store store;
    struct image_reference reference;
    const struct image_request *request;
    struct image_source source;    /* Points to those three. */
    char key[IMAGE_HEX_CHARS + 1]; /* The reference's file name in by-name/. */
    uint64_t requested_ms; /* Results obtained after this time (wall clock) are fresh enough. */
};

static void pull_fini(struct pull *pull)
{
    image_store_fini(&pull->store);
    image_reference_fini(&pull->reference);
}

static inline void pull_fini_scoped(struct pull *pull)
{
    pull_fini(pull);
}

static void name_free(Oci__Name *name)
{
    if (name)
        oci__name__free_unpacked(name, NULL);
}
SCOPED(Oci__Name *, name_free);

/* Like image_use(), but an image that the request has no grant for counts as IMAGE_ABSENT. */
static int use_granted(const struct pull *pull, const char *hex, Oci__Image **out)
{
    int r = image_is_granted(&pull->source, hex)
                ? image_use(&pull->store, hex, pull->request->task_id, out)
                : IMAGE_ABSENT;

    return r < 0 ? err_up(r) : r;
}

/* ---- the cached result for a reference */

/* The key includes the user name, because other users may have no access to the image. */
static void set_key(struct pull *pull)
{
    const char *user = pull->request->username ? pull->request->username : "";
    scope(text_free) char *text = mem_format("%s\n%s", pull->reference.name, user);
    uint8_t digest[SHA256_DIGEST_LENGTH];

    SHA256((const unsigned char *)text, strlen(text), digest);
    hex_put(digest, sizeof digest, pull->key);
}

/* Read the cached result. The caller frees *out, which is NULL if there is none. */
static int read_name(const struct pull *pull, Oci__Name **out)
{
    scope(text_free) char *directory = mem_format("%s/by-name", pull->store.path);
    ProtobufCMessage *name = NULL;
    int r = message_file_read(directory, pull->key, &oci__name__descriptor, &name);

    if (r < 0)
        return err_up(r);
    *out = (Oci__Name *)name;
    return 0;
}

static int write_name(const struct pull *pull, const char *hex, const char *problem)
{
    scope(text_free) char *directory = mem_format("%s/by-name", pull->store.path);
    Oci__Name name = OCI__NAME__INIT;

    name.reference = pull->reference.name;
    name.digest = (char *)hex;
    name.problem = (char *)problem;
    name.asked_ms = clock_wall_ms();
    return err_up(message_file_write(directory, pull->key, &name.base));
}

/* Use the image of the cached result without querying the source. May return IMAGE_ABSENT. */
static int use_cached(const struct pull *pull, Oci__Image **out)
{
    scope(name_free) Oci__Name *name = NULL;
    const char *hex = pull->reference.digest;
    int r = hex ? 0 : read_name(pull, &name);

    if (r < 0)
        return err_up(r);
    if (name)
        hex = name->digest;
    if (!hex || !*hex)
        return IMAGE_ABSENT;
    r = use_granted(pull, hex, out);
    return r < 0 ? err_up(r) : r;
}

/* ---- querying the source */

/* Return whether a stored image may be used if the source does not respond in time. */
static bool has_fallback(const struct pull *pull)
{
    scope(name_free) Oci__Name *cached = NULL;

    return pull->store.settings->pull_behavior == OCI__PULL_BEHAVIOR__DEFAULT &&
           read_name(pull, &cached) == 0 && cached && *cached->digest &&
           image_is_granted(&pull->source, cached->digest);
}

static int find_digest(const struct pull *pull, char out_hex[IMAGE_HEX_CHARS + 1],
                       char **out_problem)
{
    uint32_t timeout_ms = has_fallback(pull) ? pull->store.settings->patience_ms : 0;
    int r;

    if (pull->reference.digest) {
        snprintf(out_hex, IMAGE_HEX_CHARS + 1, "%s", pull->reference.digest);
        return 0;
    }
    r = image_source_digest(&pull->source, timeout_ms, out_hex, out_problem);
    return r < 0 ? err_up(r) : r;
}

/* Wait for a free slot, and fetch the image. The caller holds the image's lock. */
static int fetch_in_slot(const struct pull *pull, const char *hex, int lock, char **out_problem)
{
    scope(file_close) int slot = -1;
    int r = image_lock_wait(&pull->store, IMAGE_LOCK_PULL, NULL, pull->request, &slot);

    if (r == 0)
        r = image_sweep(&pull->store);
    if (r == 0)
        r = image_build(&pull->source, hex, lock, out_problem);
    return r < 0 ? err_up(r) : r;
}

/* An image's blobs take up to as much space again as its files. */
static int fetch_if_space(const struct pull *pull, const char *hex, int lock, char **out_problem)
{
    struct image_room *room = pull->request->room;
    uint64_t *limit = &pull->store.settings->unpacked_limit;

    *limit = MIN(*limit, MIN(room->budget_bytes, image_spare_bytes(&pull->store) / 2));
    if (*limit > room->refused_bytes + room->refused_bytes / 4) {
        scope(text_free) char *too_large = image_layer_too_large(*limit);
        int r = fetch_in_slot(pull, hex, lock, out_problem);

        if (r == 0)
            image_mark_ahead(&pull->store, hex, true);
        if (r != IMAGE_REFUSED || !strstr(*out_problem, too_large))
            return r < 0 ? err_up(r) : r;
        text_free(steal(*out_problem));
        room->refused_bytes = *limit;
        (void)image_collect_orphans(&pull->store);
    }
    *out_problem = mem_format("it does not fit into the %" PRIu64 " MiB that --prefetch-mb and the "
                              "free disk space leave",
                              *limit >> 20);
    return IMAGE_REFUSED;
}

/* Takes ownership of a stored image, and passes it on if the request has a grant or can get one. */
static int admit_cached(const struct pull *pull, const char *hex, Oci__Image *stored,
                        Oci__Image **out, char **out_problem)
{
    scope(image_free) Oci__Image *image = stored;
    scope(text_free) char *directory = mem_format("%s/by-digest/%s", pull->store.path, hex);

    if (!image_is_granted(&pull->source, hex)) {
        int r = image_source_confirm(&pull->source, hex, out_problem);

        if (r != 0)
            return r < 0 ? err_up(r) : r;
        (void)image_grant(&pull->source, directory); /* Otherwise the next task queries again. */
    }
    *out = steal(image);
    return 0;
}

/* Query the source, and fetch the image if it is missing. Holds no fetch slot during the query, so
 * that an unresponsive source delays no other pulls. */
static int resolve_and_fetch(const struct pull *pull, char hex[IMAGE_HEX_CHARS + 1],
                             Oci__Image **out, char **out_problem)
{
    const struct image_store *store = &pull->store;
    scope(file_close) int lock = -1;
    Oci__Image *stored = NULL;
    int r = find_digest(pull, hex, out_problem);

    if (r == 0)
        r = image_lock_wait(store, IMAGE_LOCK_DIGEST, hex, pull->request, &lock);
    if (r == 0)
        r = image_use(store, hex, pull->request->task_id, &stored);
    if (r == 0) {
        file_close(lock); /* A slow source must not delay the image's other users. */
        lock = -1;
        r = admit_cached(pull, hex, stored, out, out_problem);
    }
    if (r != IMAGE_ABSENT)
        return r < 0 ? err_up(r) : r;
    r = (pull->request->room ? fetch_if_space : fetch_in_slot)(pull, hex, lock, out_problem);
    if (r == 0)
        r = image_use(store, hex, pull->request->task_id, out);
    if (r == IMAGE_ABSENT) /* The image was just built, but cannot be read. */
        r = err_new(-EIO);
    return r < 0 ? err_up(r) : r;
}

/* Use a result that any process has obtained since the image was requested. Return IMAGE_ABSENT if
 * there is none. */
static int use_fresh_result(const struct pull *pull, Oci__Image **out, char **out_problem)
{
    scope(name_free) Oci__Name *cached = NULL;
    int r = read_name(pull, &cached);

    if (r < 0)
        return err_up(r);
    if (!cached || cached->asked_ms <= pull->requested_ms || cached->asked_ms > clock_wall_ms())
        return IMAGE_ABSENT; /* A result from the future means that the clock was set back. */
    if (*cached->problem) {
        *out_problem = mem_string(cached->problem);
        return IMAGE_REFUSED;
    }
    r = use_granted(pull, cached->digest, out);
    return r < 0 ? err_up(r) : r;
}

/* Record a failure. The last known image stays recorded, for pull behaviors that can use it. */
static void save_problem(const struct pull *pull, const char *problem)
{
    scope(name_free) Oci__Name *cached = NULL;

    if (read_name(pull, &cached) == 0)
        write_name(pull, cached ? cached->digest : "", problem);
}

/* Wait for another process's result, or for the reference's lock. IMAGE_ABSENT means that the
 * caller now holds the lock and must query the source. */
static int wait_for_result(const struct pull *pull, int *out_lock, Oci__Image **out,
                           char **out_problem)
{
    for (;;) {
        int held = image_lock_try(&pull->store, IMAGE_LOCK_NAME, pull->key, out_lock);
        int r = held < 0 ? held : use_fresh_result(pull, out, out_problem);

        if (r != IMAGE_ABSENT || held == 0)
            return r < 0 ? err_up(r) : r;
        image_lock_pause(pull->request);
    }
}

/* When several processes want the same reference at once, one queries the source and all use its
 * result. */
static int resolve_shared(const struct pull *pull, Oci__Image **out, char **out_problem)
{
    scope(file_close) int lock = -1;
    char hex[IMAGE_HEX_CHARS + 1] = "";
    int r = wait_for_result(pull, &lock, out, out_problem);

    if (r != IMAGE_ABSENT)
        return r < 0 ? err_up(r) : r;
    r = resolve_and_fetch(pull, hex, out, out_problem);
    if (r == 0) /* If this fails, for example on a full disk, the next task queries again. */
        write_name(pull, hex, "");
    if (r == IMAGE_REFUSED && !pull->request->room) /* A task that waits has more room. */
        save_problem(pull, *out_problem);
    return r < 0 ? err_up(r) : r;
}

static int find(const struct pull *pull, Oci__Image **out, char **out_problem)
{
    Oci__PullBehavior behavior = pull->store.settings->pull_behavior;
    bool accepts_cached = pull->reference.digest || behavior == OCI__PULL_BEHAVIOR__ONCE ||
                          behavior == OCI__PULL_BEHAVIOR__PREFER_CACHED;
    int r = accepts_cached ? use_cached(pull, out) : IMAGE_ABSENT;

    if (r == IMAGE_ABSENT)
        r = resolve_shared(pull, out, out_problem);
    if (r != 0 && behavior == OCI__PULL_BEHAVIOR__DEFAULT && use_cached(pull, out) == 0) {
        text_free(steal(*out_problem));
        r = 0;
    }
    return r < 0 ? err_up(r) : r;
}

/* Return when the worker received the task. Of a hundred tasks that arrived together, only one then
 * has to query the source. */
static uint64_t request_time(const char *dir, const char *task_id)
{
    scope(text_free) char *spec = mem_format("%s/tasks/%s/spec", dir, task_id ? task_id : "");
    struct stat st;

    if (!task_id || stat(spec, &st) < 0)
        return clock_wall_ms();
    return (uint64_t)st.st_mtim.tv_sec * 1000 + (uint64_t)st.st_mtim.tv_nsec / 1000000;
}

int image_acquire(const char *dir, const struct image_request *request, Oci__Image **out,
                  char **out_problem)
{
    scope(pull_fini) struct pull pull = {.request = request,
                                         .requested_ms = request_time(dir, request->task_id)};
    scope(text_free) char *problem = NULL;
    int r = image_store_open(dir, &pull.store);

    if (r == 0 && !image_reference_parse(request->reference, &pull.reference)) {
        problem = mem_format("invalid reference format: %s", request->reference);
        r = IMAGE_REFUSED;
    }
    if (r == 0 && pull.reference.path) {
        problem = image_file_refusal(&pull.store, pull.reference.path);
        r = problem ? IMAGE_REFUSED : 0;
    }
    if (r == 0) {
        pull.source = (struct image_source){&pull.store, &pull.reference, request};
        image_reference_pin(&pull.reference, request->digest);
        set_key(&pull);
        if (request->through && *request->through)
            image_reference_redirect(&pull.reference, request->through);
        r = find(&pull, out, &problem);
    }
    if (r == 0 && !request->room)
        image_mark_ahead(&pull.store, (*out)->digest + strlen("sha256:"), false);
    if (r < 0)
        problem = mem_format("cannot use this worker's image store in %s: %s", dir, strerror(-r));
    if (r == 0)
        return 0;
    *out_problem = mem_format(ERROR_NAME "%s", problem);
    return IMAGE_REFUSED;
}
