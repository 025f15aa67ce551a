#include "server/worker/volumes/store/store_guard.h"

#include <fcntl.h>
#include <string.h>
#include <sys/statvfs.h>

#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/base/text.h"
#include "server/model/task/volume.h"
#include "server/system/log.h"
#include "server/worker/runtime/eviction.h"
#include "server/worker/runtime/task_dir.h"
#include "server/worker/volumes/pool_volume.h"
#include "server/worker/volumes/store/snapshot_store.h"
#include "server/worker/volumes/store/store_image.h"
#include "server/worker/volumes/store/store_space.h"
#include "server/worker/volumes/volumes.h"
#include "storage/files/file.h"

enum { INTERVAL_MS = 1000, PROBE_BYTES = 16 << 20 };

struct store_guard {
    char *dir;
    uv_timer_t timer;
    uv_work_t work;
    bool is_busy, is_timer_open;
    char *logged_problem; /* The pool thread's, while `is_busy`. */
};

/* ---- recovery */

static bool is_read_only(const char *dir)
{
    scope(text_free) char *path = mem_format(STORE_PATH, dir);
    struct statvfs store;

    return store_image_is_mounted(dir) && statvfs(path, &store) == 0 && (store.f_flag & ST_RDONLY);
}

static bool is_disk_writable(const char *dir)
{
    scope(text_free) char *volumes = mem_format("%s/volumes", dir);
    scope(file_close) int probe = open(volumes, O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600);

    return probe >= 0 && posix_fallocate(probe, 0, PROBE_BYTES) == 0 && fsync(probe) == 0;
}

static bool uses_store(const char *dir, const Supervise__Spec *spec)
{
    for (size_t i = 0; spec->definition && i < spec->definition->n_volumes; i++) {
        const Ecs__Volume *volume = spec->definition->volumes[i];
        scope(text_free) char *name = volumes_stored_name(spec, volume);

        if (volume_is_shared(volume) && !pool_volume_file_system(spec, volume->name) &&
            snapshot_store_has_volume(dir, name))
            return true;
    }
    return false;
}

static void stop_if_user(void *context, const char *task_id)
{
    const struct store_guard *guard = context;
    scope(text_free) char *path = task_dir_path(guard->dir, task_id);
    Supervise__Spec *spec;

    if (task_dir_read_spec(path, &spec) != 0)
        return;
    if (uses_store(guard->dir, spec))
        eviction_send(guard->dir, task_id, (struct tree_size){0}, EVICTION_STORE_FAILED);
    supervise__spec__free_unpacked(spec, NULL);
}

/* ---- a pass */

/* The kernel refuses to mount a failed file system again until its last user has ended. While the
 * disk is still full or broken, tasks can at least read. */
static char *check_image(struct store_guard *guard)
{
    const char *dir = guard->dir;
    char *problem;
    int r;

    if (is_read_only(dir)) {
        if (!is_disk_writable(dir))
            return mem_string("it is read-only, because its disk is full or has failed");
        log_warning("volume.store_remounted dir=\"%s\"", dir);
        (void)store_image_unmount(dir);
    }
    problem = snapshot_store_open(dir);
    if (problem) {
        if (!store_image_is_mounted(dir))
            (void)task_dir_each(dir, stop_if_user, guard);
        return problem;
    }
    r = store_image_grow(dir);
    if (r == 0)
        r = store_space_adjust(dir);
    return r < 0 ? mem_format("its free space cannot be adjusted: %s", strerror(-r)) : NULL;
}

/* Takes ownership of `problem`. */
static void log_change(struct store_guard *guard, char *problem)
{
    if (problem && !text_equals(guard->logged_problem, problem))
        log_error("volume.store_failed dir=\"%s\" error=\"%s\"", guard->dir, problem);
    free(guard->logged_problem);
    guard->logged_problem = problem;
}

static void run_pass(uv_work_t *work)
{
    struct store_guard *guard = work->data;

    log_change(guard, check_image(guard));
}

/* ---- lifecycle */

static void free_if_done(struct store_guard *guard)
{
    if (guard->is_busy || guard->is_timer_open)
        return;
    free(guard->dir);
    free(guard->logged_problem);
    free(guard);
}

static void on_pass_done(uv_work_t *work, int status)
{
    struct store_guard *guard = work->data;

    (void)status;
    guard->is_busy = false;
    free_if_done(guard);
}

static void on_timer(uv_timer_t *timer)
{
    struct store_guard *guard = timer->data;

    if (guard->is_busy || !store_image_exists(guard->dir))
        return;
    guard->is_busy = true;
    must_succeed(uv_queue_work(timer->loop, &guard->work, run_pass, on_pass_done));
}

struct store_guard *store_guard_open(uv_loop_t *loop, const char *dir)
{
    struct store_guard *guard = mem_new(struct store_guard);

    guard->dir = mem_string(dir);
    if (store_image_exists(dir))
        log_change(guard, snapshot_store_open(dir));
    uv_timer_init(loop, &guard->timer);
    guard->timer.data = guard->work.data = guard;
    guard->is_timer_open = true;
    uv_timer_start(&guard->timer, on_timer, INTERVAL_MS, INTERVAL_MS);
    return guard;
}

static void on_timer_closed(uv_handle_t *handle)
{
    struct store_guard *guard = handle->data;

    guard->is_timer_open = false;
    free_if_done(guard);
}

void store_guard_close(struct store_guard *guard)
{
    if (guard)
        uv_close((uv_handle_t *)&guard->timer, on_timer_closed);
}
