#include "server/worker/volumes/pool_volume.h"

#include <errno.h>
#include <fcntl.h>
#include <fts.h>
#include <stdio.h>
#include <string.h>

#include "proto/codec/message.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/model/task/volume_name.h"
#include "server/worker/runtime/tree.h"
#include "server/worker/volumes/file_systems.h"
#include "storage/files/directory.h"
#include "storage/files/file.h"

/* ---- specs */

const Worker__PoolVolume *pool_volume_find(const Worker__Assignment *assignment, const char *name)
{
    for (size_t i = 0; assignment && i < assignment->n_pool_volumes; i++)
        if (text_equals(name, assignment->pool_volumes[i]->name))
            return assignment->pool_volumes[i];
    return NULL;
}

const Supervise__FileSystem *pool_volume_file_system(const Supervise__Spec *spec, const char *name)
{
    for (size_t i = 0; i < spec->n_file_systems; i++)
        if (text_equals(name, spec->file_systems[i]->volume) &&
            text_starts_with(spec->file_systems[i]->id, VOLUME_POOL_ID))
            return spec->file_systems[i];
    return NULL;
}

Supervise__FileSystem *pool_of_worker(const struct file_system_settings *settings)
{
    if (!settings || (!settings->pool.file_system && !settings->lab))
        return NULL;
    return file_system_settings_pool(settings, false);
}

char *pool_volume_resolve(const struct file_system_settings *settings,
                          const Worker__PoolVolume *volume, Supervise__FileSystem **out)
{
    Supervise__FileSystem *pool;

    if (!efs_id_is_pooled(volume->pool_id) || !volume_name_is_valid(volume->name))
        return mem_string("a volume's directory in the pool is not valid");
    pool = pool_of_worker(settings);
    if (!pool)
        return mem_string("this worker has no --file-system-pool");
    message_set_text(&pool->id, mem_string(volume->pool_id));
    message_set_text(&pool->volume, mem_string(volume->name));
    message_set_text(&pool->root, mem_format(VOLUME_POOL_PATH, volume->pool_id, volume->name));
    pool->seeds = !volume->is_filled;
    *out = pool;
    return NULL;
}

/* ---- files */

char *pool_enter(const Supervise__FileSystem *pool, const char *task_id, const char *mount_path,
                 char **out_top)
{
    Supervise__FileSystem whole = *pool;
    scope(file_close) int top = -1;
    char *problem;

    whole.root = "";
    problem = file_systems_open(&whole, task_id, mount_path, &top);
    if (!problem)
        *out_top = mem_string(file_system_is_export(pool) ? mount_path : pool->source);
    return problem;
}

static int sync_entry(const FTSENT *entry)
{
    scope(file_close) int fd = -1;

    if (entry->fts_info == FTS_DNR || entry->fts_info == FTS_NS || entry->fts_info == FTS_ERR)
        return err_new(-entry->fts_errno);
    if (entry->fts_info != FTS_F && entry->fts_info != FTS_DP)
        return 0;
    fd = open(entry->fts_path, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
    return fd < 0 || fsync(fd) < 0 ? err_new(-errno) : 0;
}

int pool_sync_tree(const char *path)
{
    FTS *walk = fts_open((char *const[]){(char *)path, NULL}, FTS_PHYSICAL | FTS_NOCHDIR, NULL);
    int r = 0;

    if (!walk)
        return err_new(-errno);
    for (const FTSENT *entry; r == 0 && (entry = fts_read(walk));)
        r = sync_entry(entry);
    if (r == 0 && errno != 0)
        r = err_new(-errno);
    fts_close(walk);
    return err_up(r);
}

/* ---- the first task */

struct seeding {
    const Supervise__FileSystem *volume;
    const char *task_id, *mount_path;
    pool_volume_filler *fill;
    const void *context;
};

/* Network file systems have no RENAME_NOREPLACE. But no rename replaces a directory with entries,
 * so the volume is renamed together with its parent. */
static int publish(const char *draft, const char *parent)
{
    int r = pool_sync_tree(draft);

    if (r < 0)
        return err_up(r);
    if (renameat(AT_FDCWD, draft, AT_FDCWD, parent) < 0 && errno != ENOTEMPTY && errno != EEXIST)
        return err_new(-errno);
    return 0;
}

static char *seed_below(const struct seeding *seeding, const char *top)
{
    const Supervise__FileSystem *volume = seeding->volume;
    scope(text_free) char *parent = mem_format("%s/%s/volumes", top, volume->id);
    scope(text_free) char *draft = mem_format("%s.%s", parent, seeding->task_id);
    scope(text_free) char *data = mem_format("%s/%s", draft, volume->volume);
    char *problem = NULL;
    int r = 0;

    if (access(parent, F_OK) < 0) {
        r = directory_make(draft);
        problem = r < 0 ? NULL : seeding->fill(seeding->context, data);
        if (r == 0 && !problem)
            r = publish(draft, parent);
        (void)tree_remove(draft);
    }
    if (r == 0 && !problem)
        r = directory_sync_parent(parent);
    return r < 0 ? mem_format("volume %s: it cannot be created in the pool: %s", volume->volume,
                              strerror(-r))
                 : problem;
}

static char *seed(const void *context)
{
    const struct seeding *seeding = context;
    scope(text_free) char *top = NULL;
    char *problem = pool_enter(seeding->volume, seeding->task_id, seeding->mount_path, &top);

    return problem ? problem : seed_below(seeding, top);
}

char *pool_volume_seed(const Supervise__FileSystem *volume, const char *task_id,
                       const char *mount_path, pool_volume_filler *fill, const void *context)
{
    const struct seeding seeding = {volume, task_id, mount_path, fill, context};

    return file_systems_run_apart(seed, &seeding);
}
