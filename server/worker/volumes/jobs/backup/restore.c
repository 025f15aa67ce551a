/*
 * A restore takes no lock, so that neither a read-only repository nor the lock of a worker that is
 * gone prevents it. If its snapshot is pruned meanwhile, it fails.
 */
#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/xattr.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/base/timestamp.h"
#include "server/system/program.h"
#include "server/worker/volumes/jobs/backup/backup.h"
#include "server/worker/volumes/jobs/backup/restic.h"
#include "server/worker/volumes/jobs/incoming.h"
#include "server/worker/volumes/jobs/steps.h"
#include "server/worker/volumes/limited_volume.h"
#include "server/worker/volumes/store/snapshot_store.h"
#include "storage/files/directory.h"

/* restic lists the oldest first. The caller frees *out_snapshot. */
static char *find_snapshot(struct restic *restic, char **out_snapshot, int64_t *out_time_ms)
{
    const Volume__Order *order = restic->step->order;
    json_auto_t *list = NULL;
    const char *id = NULL, *host = NULL, *time = NULL;

    if (RESTIC_RUN(restic, "snapshots", "--no-lock", "--json", "--latest=1",
                   *order->snapshot ? order->snapshot : restic->host_option) != 0)
        return steal(restic->problem);
    list = json_loads(buffer_text(&restic->output), 0, NULL);
    if (json_unpack(json_array_get(list, json_array_size(list) - 1), "{s:s, s:s, s:s}", "short_id",
                    &id, "hostname", &host, "time", &time) < 0)
        return *order->snapshot
                   ? mem_format("the repository has no snapshot %s, or several", order->snapshot)
                   : mem_format("the repository has no snapshot of volume \"%s\" in cluster \"%s\"",
                                order->volume, order->cluster);
    if (!text_starts_with(host, RESTIC_HOST_PREFIX))
        return mem_format("snapshot %s is not a backup of a volume", id);
    *out_snapshot = mem_string(id);
    if (!order->wants_snapshot_time || !timestamp_read(time, out_time_ms))
        *out_time_ms = 0;
    return NULL;
}

/* A directory cannot be renamed to a subvolume, but its files can share their blocks with copies
 * there. */
static char *clone_directory(const char *path, const char *subvolume)
{
    const char *const argv[] = {"cp", "-aT", "--reflink=auto", path, subvolume, NULL};
    const struct program program = {.argv = argv, .timeout_ms = STEP_NO_TIMEOUT_MS};
    char *problem = NULL;
    int r = program_run(&program, NULL, &problem);

    return r < 0 && !problem ? mem_format("cp: %s", strerror(-r)) : problem;
}

/* Make the only directory in `tree` the incoming copy. */
static char *adopt_directory(const struct step *step, const char *tree, bool is_stored)
{
    scope(directory_close) DIR *dir = NULL;
    scope(text_free) char *incoming = incoming_path(step);
    scope(text_free) char *path = NULL;
    int r = directory_open(tree, &dir);
    const char *name = directory_read(dir, &r);
    struct stat st;

    path = name ? mem_format("%s/%s", tree, name) : NULL;
    if (!path || directory_read(dir, &r) || lstat(path, &st) < 0 || !S_ISDIR(st.st_mode))
        return mem_string("the snapshot does not consist of one directory");
    (void)removexattr(path, LIMITED_VOLUME_ATTRIBUTE); /* Only a worker may set it. */
    if (is_stored)
        return clone_directory(path, incoming);
    if (renameat(AT_FDCWD, path, AT_FDCWD, incoming) < 0)
        return mem_format("cannot rename %s: %s", path, strerror(errno));
    return NULL;
}

char *volume_backup_extract(struct restic *restic, const char *snapshot)
{
    const struct step *step = restic->step;
    scope(text_free) char *tree =
        mem_format("%s/snapshot", step->pool_path ? step->pool_path : step->job_path);
    char *problem = incoming_make_directory(step, tree);
    scope(text_free) char *subvolume = snapshot_store_resolve(step->start->dir, tree);
    const char *target = subvolume ? subvolume : tree;

    if (problem)
        return problem;
    if (RESTIC_RUN(restic, "restore", "--no-lock", "--target", target, snapshot) != 0)
        return steal(restic->problem);
    return adopt_directory(step, target, subvolume != NULL);
}

char *volume_backup_restore(const struct step *step, char **out_snapshot, uint64_t *out_time_ms)
{
    scope(restic_fini) struct restic restic;
    scope(text_free) char *snapshot = NULL;
    int64_t time_ms = 0;
    char *problem = restic_init(&restic, step);

    if (!problem)
        problem = incoming_start(step);
    if (!problem)
        problem = find_snapshot(&restic, &snapshot, &time_ms);
    if (!problem)
        problem = volume_backup_extract(&restic, snapshot);
    if (!problem)
        problem = incoming_flush(step);
    if (problem)
        return problem;
    *out_snapshot = steal(snapshot);
    *out_time_ms = (uint64_t)time_ms;
    return NULL;
}
