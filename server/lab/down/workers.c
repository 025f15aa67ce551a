#include "server/lab/down/workers.h"

#include <errno.h>
#include <glob.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <uv.h>

#include "server/base/bytes.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/cli/logs/task_files.h"
#include "server/lab/machine.h"
#include "server/system/log.h"
#include "server/worker/network/filter/filter.h"
#include "server/worker/network/filter/filter_files.h"
#include "server/worker/network/network.h"
#include "server/worker/network/network_subnet.h"
#include "server/worker/runtime/cgroup.h"
#include "server/worker/runtime/private_files.h"
#include "server/worker/runtime/task_dir.h"
#include "server/worker/users/id_range.h"
#include "server/worker/volumes/disk_image.h"
#include "server/worker/volumes/store/store_image.h"
#include "storage/files/directory.h"

enum { STEP_MS = 5, STEPS_MAX = 400, CGROUP_DEPTH_MAX = 8 };

static void log_failure(const char *dir, int r)
{
    if (r < 0)
        log_error("lab.unclear dir=\"%s\" error=\"%s\" trace=\"%s\"", dir, strerror(-r),
                  err_trace());
}

/* Workers are named w1, w2 and so on, and spare workers s1, s2. */
static void each_worker(const char *dir, void (*each)(void *context, const char *worker_dir),
                        void *context)
{
    scope(directory_close) DIR *listing = opendir(dir);

    for (const char *name; (name = directory_read(listing, NULL));) {
        scope(text_free) char *path = mem_format("%s/%s", dir, name);

        if (strchr("ws", *name) && name[1] && !name[1 + strspn(name + 1, "0123456789")])
            each(context, path);
    }
}

struct visit {
    void (*each)(void *context, const char *path);
    void *context;
};

static void visit_worker(void *context, const char *worker_dir)
{
    const struct visit *visit = context;

    task_files_each(worker_dir, visit->each, visit->context);
}

void workers_each_task(const char *dir, void (*each)(void *context, const char *path),
                       void *context)
{
    each_worker(dir, visit_worker, &(struct visit){each, context});
}

/* ---- cgroups */

/* A cgroup stays busy for a moment after its last process was killed. */
static void remove_group(const char *group)
{
    int r = cgroup_remove(group);

    for (int step = 0; r == -EBUSY && step < STEPS_MAX; step++) {
        cgroup_kill(group);
        uv_sleep(STEP_MS);
        r = cgroup_remove(group);
    }
    log_failure(group, r);
}

/* An agent creates a task's cgroups before it writes the spec that names them. They are under a
 * cgroup `cais`, whose location depends on how the agent was started. */
static void remove_unnamed_groups(const char *task_id)
{
    scope(buffer_fini) struct buffer parent = {0};

    buffer_append_text(&parent, "/sys/fs/cgroup");
    for (int depth = 0; depth < CGROUP_DEPTH_MAX; depth++) {
        scope(text_free) char *pattern = mem_format("%s/cais-%s", buffer_text(&parent), task_id);
        glob_t groups;

        buffer_append_text(&parent, "/*");
        if (glob(pattern, GLOB_NOSORT | GLOB_ONLYDIR, NULL, &groups) != 0)
            continue;
        for (size_t i = 0; i < groups.gl_pathc; i++)
            remove_group(groups.gl_pathv[i]);
        globfree(&groups);
    }
}

/* ---- workers */

static void clear_task(void *context, const char *path)
{
    Supervise__Spec *spec;

    (void)context;
    if (task_dir_read_spec(path, &spec) != 0) {
        remove_unnamed_groups(strrchr(path, '/') + 1);
        return;
    }
    for (size_t i = 0; i < spec->n_cgroups; i++)
        remove_group(spec->cgroups[i]);
    supervise__spec__free_unpacked(spec, NULL);
}

/* An empty `applied` file means that the kernel's rules are unknown. No file means that there are
 * no rules. */
static void clear_filter(const char *worker_dir)
{
    scope(text_free) char *applied = filter_path(worker_dir, "applied");

    if (access(applied, F_OK) < 0)
        return;
    filter_remove(worker_dir);
    unlink(applied);
}

static void unmount_disks_in(const char *dir)
{
    scope(directory_close) DIR *listing = opendir(dir);

    for (const char *name; (name = directory_read(listing, NULL));) {
        scope(text_free) char *path = mem_format("%s/%s", dir, name);

        log_failure(path, disk_image_unmount(path));
    }
}

static void clear_worker(void *context, const char *worker_dir)
{
    (void)context;
    machine_clear_tasks(worker_dir);
    log_failure(worker_dir, task_files_each(worker_dir, clear_task, NULL));
    log_failure(worker_dir, private_files_clear(worker_dir));
    log_failure(worker_dir, network_leave(worker_dir));
    clear_filter(worker_dir);
    log_failure(worker_dir, store_image_unmount(worker_dir));
    unmount_disks_in(worker_dir);
}

/* `context` is the lab's directory. */
static void clear_orphan(void *context, const char *worker_dir)
{
    const char *name = strrchr(worker_dir, '/');
    size_t len = strlen(context);

    if (name != worker_dir + len || strncmp(worker_dir, context, len) != 0)
        return;
    log_failure(worker_dir, network_leave(worker_dir));
    filter_remove(worker_dir);
    log_failure(worker_dir, id_range_sweep());
}

void workers_clear(const char *dir)
{
    scope(text_free) char *file_systems = mem_format("%s/file-systems", dir);

    each_worker(dir, clear_worker, NULL);
    log_failure(dir, worker_net_each_orphan(clear_orphan, (char *)dir));
    unmount_disks_in(file_systems);
    unmount_disks_in(dir);
}
