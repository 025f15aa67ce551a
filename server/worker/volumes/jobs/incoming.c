#include "server/worker/volumes/jobs/incoming.h"

#include <errno.h>
#include <fcntl.h>
#include <fts.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/worker/volumes/limited_volume.h"
#include "server/worker/volumes/pool_volume.h"
#include "server/worker/volumes/store/snapshot_store.h"
#include "storage/files/directory.h"
#include "storage/files/file.h"

#define BOOT_ID_PATH "/proc/sys/kernel/random/boot_id"

enum { MARK_BYTES = 64 };

/* Return the name by which the copy is created and installed. The caller frees the result. */
static char *entry_path(const struct step *step)
{
    if (step->pool_path)
        return mem_format("%s/volumes/%s", step->pool_path, step->order->volume);
    return mem_format("%s/data", step->job_path);
}

static bool is_stored(const struct step *step, const char *path)
{
    scope(text_free) char *subvolume = snapshot_store_resolve(step->start->dir, path);

    return subvolume != NULL;
}

char *incoming_path(const struct step *step)
{
    scope(text_free) char *path = entry_path(step);
    char *subvolume = snapshot_store_resolve(step->start->dir, path);

    return subvolume ? subvolume : steal(path);
}

char *incoming_make_directory(const struct step *step, const char *path)
{
    char *problem = snapshot_store_remove(step->start->dir, path);
    int r;

    if (problem)
        return problem;
    if (step->store_fd > 0 && !step->pool_path)
        return snapshot_store_add(step->start->dir, NULL, path);
    r = directory_make(path);
    return r < 0 ? mem_format("cannot create %s: %s", path, strerror(-r)) : NULL;
}

/* ---- the files beside the copy */

static char *write_mark(const struct step *step, const char *name, const char *text)
{
    scope(text_free) char *path = mem_format("%s/%s", step->job_path, name);
    int r = file_replace(path, text_bytes(text), 0600, FILE_FSYNC);

    return r < 0 ? mem_format("cannot write %s: %s", path, strerror(-r)) : NULL;
}

static bool has_mark(const struct step *step, const char *name, const char *expected)
{
    scope(text_free) char *path = mem_format("%s/%s", step->job_path, name);
    char text[MARK_BYTES];

    return file_read_text(path, text, sizeof text) >= 0 && strcmp(text, expected) == 0;
}

/* Write the inode number, or "" if there is no such file, and return `out`. */
static const char *inode_of(const char *path, char out[MARK_BYTES])
{
    struct stat st;

    *out = '\0';
    if (lstat(path, &st) == 0)
        snprintf(out, MARK_BYTES, "%llu", (unsigned long long)st.st_ino);
    return out;
}

/* ---- receiving */

static char *check_destination(const struct step *step)
{
    struct stat volume, job;

    if (lstat(step->volume_path, &volume) < 0 || stat(step->job_path, &job) < 0)
        return errno == ENOENT ? NULL : mem_format("%s: %s", step->volume_path, strerror(errno));
    if (!step->order->in_place)
        return mem_format("%s exists, and is not a known copy: move it away first",
                          step->volume_path);
    if ((!S_ISDIR(volume.st_mode) && !limited_volume_has_mode(volume.st_mode) &&
         !is_stored(step, step->volume_path)) ||
        volume.st_dev != job.st_dev)
        return mem_format("%s is a symbolic link or a mount point, which cannot be replaced: "
                          "remove it first, or choose another worker",
                          step->volume_path);
    return NULL;
}

char *incoming_start(const struct step *step)
{
    scope(text_free) char *path = entry_path(step);
    char *problem = step->pool_path ? NULL : check_destination(step);
    char boot_id[MARK_BYTES];

    if (!problem)
        problem = incoming_make_directory(step, path);
    if (problem)
        return problem;
    (void)file_read_text(BOOT_ID_PATH, boot_id, sizeof boot_id);
    return write_mark(step, "boot", boot_id);
}

char *incoming_check(const struct step *step)
{
    char boot_id[MARK_BYTES];

    (void)file_read_text(BOOT_ID_PATH, boot_id, sizeof boot_id);
    if (has_mark(step, "boot", boot_id))
        return NULL;
    return mem_string("the machine was restarted, or lost the files that it had received: "
                      "try again");
}

/* syncfs() reports the errors of all writeback since its descriptor was opened, which was before
 * the step started. It reports each only once, so the copy is marked as lost. */
char *incoming_flush(const struct step *step)
{
    scope(text_free) char *path = entry_path(step);
    const int fd = is_stored(step, path) ? step->store_fd : step->lock_fd;
    int r = step->pool_path ? pool_sync_tree(step->pool_path) : syncfs(fd) < 0 ? -errno : 0;

    if (r == 0)
        return NULL;
    (void)unlinkat(step->lock_fd, "boot", 0);
    return mem_format("cannot write the new copy to disk: %s", strerror(-r));
}

/* ---- installing */

/* An estimate, until the worker's inventory has the size. */
static uint64_t tree_bytes(const char *path)
{
    FTS *walk = fts_open((char *const[]){(char *)path, NULL},
                         FTS_PHYSICAL | FTS_COMFOLLOW | FTS_NOCHDIR, NULL);
    uint64_t bytes = 0;

    if (!walk)
        return 0;
    for (const FTSENT *entry; (entry = fts_read(walk));)
        if (entry->fts_info == FTS_F)
            bytes += (uint64_t)entry->fts_statp->st_blocks * 512 / entry->fts_statp->st_nlink;
    fts_close(walk);
    return bytes;
}

static char *prepare(const struct step *step, const char *path)
{
    char inode[MARK_BYTES];
    char *problem = check_destination(step);

    if (problem || has_mark(step, "installing", inode_of(path, inode)))
        return problem;
    if (!step->order->from_state) { /* A snapshot is on disk from the start. */
        problem = incoming_check(step);
        if (!problem)
            problem = incoming_flush(step);
    }
    return problem ? problem : write_mark(step, "installing", inode);
}

/* Calling this with the paths exchanged undoes it. */
static int swap(const char *from, const char *to, bool may_replace)
{
    if (renameat2(AT_FDCWD, from, AT_FDCWD, to, RENAME_NOREPLACE) == 0)
        return 0;
    if (errno == EEXIST && may_replace &&
        renameat2(AT_FDCWD, from, AT_FDCWD, to, RENAME_EXCHANGE) == 0)
        return 0;
    return -errno;
}

static char *put_in_place(const struct step *step, const char *path)
{
    char *problem = prepare(step, path);
    int r = problem ? 0 : swap(path, step->volume_path, step->order->in_place);

    return r < 0 ? mem_format("cannot rename %s: %s", path, strerror(-r)) : problem;
}

bool incoming_is_installed(const struct step *step)
{
    char inode[MARK_BYTES];

    return has_mark(step, "installing", inode_of(step->volume_path, inode));
}

char *incoming_install(const struct step *step, uint64_t *out_size_bytes)
{
    scope(text_free) char *path = entry_path(step);
    char *problem = NULL;
    int r;

    if (step->pool_path) {
        problem = incoming_check(step);
        return problem ? problem : incoming_flush(step);
    }
    if (!incoming_is_installed(step))
        problem = put_in_place(step, path);
    if (problem)
        return problem;
    r = directory_sync_parent(step->volume_path);
    if (r == 0)
        r = directory_sync(step->job_path);
    if (r < 0) {
        (void)swap(step->volume_path, path, true);
        return mem_format("cannot write %s to disk: %s", step->volume_path, strerror(-r));
    }
    *out_size_bytes = tree_bytes(step->volume_path);
    return NULL;
}
