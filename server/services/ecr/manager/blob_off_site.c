/* Each blob passes through a second store, whose key is the off-site place's. */
#include "server/services/ecr/manager/blob_off_site.h"

#include <jansson.h>
#include <unistd.h>

#include "proto/limits/registry.h"
#include "server/api/operator/off_site.h"
#include "server/base/hex.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/consensus/core/visibility.h"
#include "server/manager/features/backups/backup_job.h"
#include "server/manager/features/backups/backup_target.h"
#include "server/model/task/repository.h"
#include "server/services/ecr/manager/blob_repair.h"
#include "storage/files/directory.h"

#define FAILURE_PREFIX "built images: "

enum {
    REVIEW_PAUSE_MS = 3000,
    LISTING_PAUSE_MS = 3600 * 1000,
    UNUSED_KEPT_MS = 7 * 24 * 3600 * 1000, /* Older backups of the state still name such a blob. */
    LIST_TIMEOUT_MS = 15 * 60 * 1000,
    BLOB_TIMEOUT_MS = 12 * 3600 * 1000,
};

struct blob_off_site {
    struct backup_job job;
    const struct blob_store *store;
    uint64_t review_due_ms, listing_due_ms;
    char *path;    /* Of the directory that `files` lists. */
    json_t *files; /* For each of its files, when it was last needed or first listed. */
};

struct blob_transfer {
    struct blob_off_site *off_site;
    struct backup_target target;
    struct blob_store staging;
};

/* ---- one blob */

static char *copy_between_stores(const struct blob_store *from, const struct blob_store *to,
                                 const char *name)
{
    scope(blob_file_close) struct blob_file file = BLOB_FILE_CLOSED;
    scope(buffer_fini) struct buffer data = {0};
    struct blob_part part = {.name = name};
    const char *error = NULL;
    int r = blob_open(from, name, &file);

    part.size = r < 0 ? 0 : blob_file_size(&file);
    do {
        buffer_clear(&data);
        if (r == 0)
            r = blob_file_read(&file, part.offset, LIMIT_BLOB_PART_BYTES, &data);
        part.data = buffer_bytes(&data);
        error = r < 0 ? strerror(-r) : blob_write(to, &part);
        part.offset += data.len;
    } while (!error && data.len > 0 && part.offset < part.size);
    return error ? mem_format("cannot copy %s to %s: %s", name, to->dir, error) : NULL;
}

static char *upload_blob(struct blob_transfer *transfer, const char *name, const char *file)
{
    char *problem = copy_between_stores(transfer->off_site->store, &transfer->staging, name);

    return problem ? problem
                   : backup_target_put_file(&transfer->target, transfer->staging.dir, file);
}

static char *download_blob(struct blob_transfer *transfer, const char *name, const char *file)
{
    scope(text_free) char *path = mem_format("%s/%s", transfer->staging.dir, file);
    char *problem;

    (void)directory_make(transfer->staging.dir); /* The copy reports that. */
    problem = backup_target_get(&transfer->target, file, path);
    return problem ? problem
                   : copy_between_stores(&transfer->staging, transfer->off_site->store, name);
}

static void empty_staging(const struct blob_store *staging)
{
    scope(directory_close) DIR *dir = NULL;

    (void)directory_open(staging->dir, &dir);
    for (const char *name; (name = directory_read(dir, NULL));)
        unlinkat(dirfd(dir), name, 0);
}

/* A blob that neither side has may still come from another manager. */
static char *transfer_blob(struct blob_transfer *transfer, const char *name)
{
    struct blob_off_site *off_site = transfer->off_site;
    scope(text_free) char *file = mem_format("%s" BLOB_SEALED_SUFFIX, name);
    scope(blob_file_close) struct blob_file own = BLOB_FILE_CLOSED;
    const bool is_here = blob_open(off_site->store, name, &own) == 0;
    const bool is_there = json_object_get(off_site->files, file) != NULL;
    char *problem = NULL;

    if (is_here != is_there) {
        empty_staging(&transfer->staging);
        problem = (is_here ? upload_blob : download_blob)(transfer, name, file);
        empty_staging(&transfer->staging);
    }
    if (is_there || (is_here && !problem))
        json_object_set_new(off_site->files, file,
                            json_integer((json_int_t)off_site->job.controller.now_ms));
    return problem;
}

/* ---- the directory */

static char *list_off_site(struct blob_off_site *off_site, struct backup_target target)
{
    scope(buffer_fini) struct buffer listing = {0};
    scope(text_free) char *lines = NULL;
    json_auto_t *earlier = NULL;
    char *problem;

    target.timeout_ms = LIST_TIMEOUT_MS;
    free(backup_target_make(&target));
    problem = backup_target_list(&target, &listing);
    if (problem)
        return problem;
    earlier = steal(off_site->files);
    off_site->files = json_object();
    lines = mem_string(buffer_text(&listing));
    for (char *rest = lines; rest;) {
        const char *file = strsep(&rest, "\n");

        if (text_ends_with(file, BLOB_SEALED_SUFFIX))
            json_object_set_new(off_site->files, file,
                                json_incref(json_object_get(earlier, file))
                                    ?: json_integer((json_int_t)off_site->job.controller.now_ms));
    }
    free(off_site->path);
    off_site->path = mem_string(target.place);
    off_site->listing_due_ms = off_site->job.controller.now_ms + LISTING_PAUSE_MS;
    return NULL;
}

static char *remove_unused(struct blob_transfer *transfer)
{
    struct blob_off_site *off_site = transfer->off_site;
    const char *file;
    json_t *needed_ms;

    json_object_foreach(off_site->files, file, needed_ms)
    {
        if (off_site->job.controller.now_ms >
            (uint64_t)json_integer_value(needed_ms) + UNUSED_KEPT_MS) {
            char *problem = backup_target_remove(&transfer->target, file);

            json_object_del(off_site->files, file);
            return problem;
        }
    }
    return NULL;
}

static char *transfer_blobs(struct blob_transfer *transfer, const struct blob_name *wanted,
                            size_t count)
{
    struct blob_off_site *off_site = transfer->off_site;
    struct controller *controller = &off_site->job.controller;
    char *first = NULL;

    if (!text_equals(off_site->path, transfer->target.place) ||
        controller->now_ms >= off_site->listing_due_ms)
        first = list_off_site(off_site, transfer->target);
    if (first)
        return first;
    for (size_t i = 0; i < count; i++) {
        scope(text_free) char *problem = NULL;

        if (!controller_leads(controller))
            return first;
        problem = transfer_blob(transfer, wanted[i].text);
        if (!first)
            first = steal(problem);
    }
    return first ? first : remove_unused(transfer);
}

static struct keyring *off_site_keyring(const struct off_site *site)
{
    scope(text_free) char *digits = repository_derive(site->password, "images");
    struct keyring *keyring = keyring_new();
    uint8_t key[SEAL_KEY_BYTES] = {0};

    hex_get(digits, sizeof key, key);
    keyring_add(keyring, 1, key);
    return keyring;
}

static char *review_place(struct blob_off_site *off_site, const struct off_site *site,
                          const struct blob_name *wanted, size_t count)
{
    scope(text_free) char *path = off_site_path(site, "images");
    scope(text_free) char *staging = mem_format("%s-off-site", off_site->store->dir);
    scope(keyring_free) struct keyring *keyring = off_site_keyring(site);
    struct blob_transfer transfer = {off_site,
                                     {.place = path,
                                      .rclone_config = site->rclone_config,
                                      .timeout_ms = BLOB_TIMEOUT_MS,
                                      .is_closing = &off_site->job.controller.is_stopping},
                                     {staging, {keyring, true}}};

    return transfer_blobs(&transfer, wanted, count);
}

/* ---- the controller */

static int read_place_and_blobs(struct env *env, struct off_site *out_site,
                                struct blob_names *out_wanted)
{
    scope(txn_abort) struct txn *txn = NULL;
    int r = read_stale(env, &txn);

    if (r == 0)
        r = off_site_read(txn, out_site);
    return err_up(r < 0 || !out_site->place ? r : blob_names_read(txn, out_wanted));
}

static char *review_blobs(struct backup_job *job, const State__Backups *known)
{
    struct blob_off_site *off_site = list_entry(job, struct blob_off_site, job);
    scope(off_site_fini) struct off_site site = {0};
    scope(text_free) char *problem = NULL;
    struct blob_names wanted = {0};
    int r;

    if (job->controller.now_ms < off_site->review_due_ms)
        return NULL;
    r = read_place_and_blobs(job->controller.host.env, &site, &wanted);
    if (r < 0)
        problem = mem_format("cannot read the state: %s", strerror(-r));
    else if (site.place && (wanted.n_names > 0 || json_object_size(off_site->files) > 0))
        problem = review_place(off_site, &site, wanted.names, wanted.n_names);
    free(wanted.names);
    if (problem)
        return mem_format(FAILURE_PREFIX "%s", problem);
    off_site->review_due_ms = job->controller.now_ms + REVIEW_PAUSE_MS + wanted.n_names;
    if (site.place)
        backup_job_clear_copy_failure(job, known, FAILURE_PREFIX, site.place);
    return NULL;
}

/* Another leader may change the directory, and need its files. */
static void blob_off_site_stop(struct controller *controller)
{
    struct blob_off_site *off_site = list_entry(controller, struct blob_off_site, job.controller);

    json_decref(steal(off_site->files));
    free(steal(off_site->path));
}

static void blob_off_site_free(struct controller *controller)
{
    blob_off_site_stop(controller);
    free(list_entry(controller, struct blob_off_site, job.controller));
}

struct controller *blob_off_site_new(const struct blob_store *store, const char *manager)
{
    static const struct controller_type type = {
        .name = "blob-off-site",
        .run = backup_job_run,
        .stop = blob_off_site_stop,
        .free = blob_off_site_free,
    };
    struct blob_off_site *off_site = mem_new(struct blob_off_site);

    off_site->job = (struct backup_job){.controller.type = &type,
                                        .manager = manager,
                                        .failure = COMMAND__REPORT_BACKUP__WHAT_COPY_FAILED,
                                        .step = review_blobs};
    off_site->store = store;
    return &off_site->job.controller;
}
