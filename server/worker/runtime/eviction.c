#include "server/worker/runtime/eviction.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/base/text.h"
#include "server/system/clock.h"
#include "server/system/log.h"
#include "server/worker/runtime/deleted_files.h"
#include "server/worker/runtime/task_dir.h"
#include "server/worker/volumes/task_disk.h"
#include "storage/files/directory.h"

#define GIB ((uint64_t)1 << 30)

enum {
    INTERVAL_MS = 5000,
    PAUSE_FACTOR = 20, /* The pause after a pass, as a multiple of the time that it took. */
    FARGATE_GIB = 20,  /* Fargate's ephemeralStorage unless the definition has one. */
    LOW_DIVISOR = 20,  /* A disk is nearly full below a twentieth, or 1 GiB if that is less. */
    SHARE_DIVISOR = 10,
};

/* ---- the rule */

static bool lacks_bytes(const struct statvfs *disk)
{
    return disk->f_bavail < MIN(disk->f_blocks / LOW_DIVISOR, GIB / MAX(disk->f_frsize, 1));
}

static bool lacks_inodes(const struct statvfs *disk)
{
    return disk->f_favail < disk->f_files / LOW_DIVISOR;
}

static bool is_nearly_full(const struct statvfs *disk)
{
    return lacks_bytes(disk) || lacks_inodes(disk);
}

/* Other errors, such as too many open files, are not caused by the task. */
static bool hides_files(struct tree_size size)
{
    return size.error == -EACCES || size.error == -ESTALE;
}

enum eviction_cause eviction_decide(const struct statvfs *disk, struct tree_size size,
                                    uint64_t limit_bytes, int64_t since_s)
{
    uint64_t share = MIN(disk->f_blocks * disk->f_frsize / SHARE_DIVISOR, FARGATE_GIB * GIB);
    uint64_t used_bytes = (disk->f_blocks - disk->f_bfree) * disk->f_frsize;

    if (limit_bytes && size.bytes > limit_bytes)
        return EVICTION_OVER_LIMIT;
    if (hides_files(size) && (is_nearly_full(disk) || (limit_bytes && used_bytes > limit_bytes)))
        return EVICTION_UNMEASURED;
    if (size.changed_s < since_s)
        return EVICTION_NONE;
    if ((lacks_bytes(disk) && size.bytes > share) ||
        (lacks_inodes(disk) && size.files > disk->f_files / SHARE_DIVISOR))
        return EVICTION_DISK_FULL;
    return EVICTION_NONE;
}

const char *eviction_reason(int cause)
{
    switch (cause) {
    case EVICTION_OVER_LIMIT:
        return "EphemeralStorageError: the task's files exceed its ephemeralStorage";
    case EVICTION_DISK_FULL:
        return "EphemeralStorageError: the worker's disk is nearly full, and this task's files "
               "outside shared volumes take the most";
    case EVICTION_STORE_FAILED:
        return "VolumeError: the worker's disk was full or failed, and the file system of the "
               "task's volumes must be mounted again";
    case EVICTION_MEMORY_FULL:
        return "OutOfMemoryError: the worker's memory is nearly full, and this task's tmpfs files "
               "and shared memory exceed its memory reservation";
    case EVICTION_UNMEASURED:
        return "EphemeralStorageError: the worker cannot read some of the task's directories, "
               "which may exceed its ephemeralStorage or fill the disk";
    default:
        return NULL;
    }
}

/* ---- a pass over all tasks */

struct victim {
    char *id; /* NULL if there is none. */
    struct tree_size size;
    enum eviction_cause cause;
};

struct evictor {
    char *dir;
    bool is_fargate;
    uv_timer_t timer;
    uv_work_t work;
    bool is_busy, is_closed, is_timer_open;
    /* The pool thread's, while `is_busy`. */
    struct statvfs disk;
    struct process_table processes; /* Empty unless the disk is nearly full. */
    struct victim largest;
    uint64_t took_ms;
    int64_t previous_s; /* When the previous pass began, by the clock of files' times. */
};

static uint64_t limit_of(const struct evictor *evictor,
                         const Ecs__RegisterTaskDefinitionRequest *definition)
{
    if (definition && definition->ephemeral_storage)
        return (uint64_t)definition->ephemeral_storage->size_in_gib * GIB;
    return evictor->is_fargate ? FARGATE_GIB * GIB : 0;
}

/* Measure what counts towards ephemeralStorage. */
static struct tree_size measure(const char *task_path)
{
    static const char *const parts[] = {"containers", "volumes", "work"};
    struct tree_size size = {0};

    for (size_t i = 0; i < sizeof parts / sizeof *parts; i++) {
        scope(text_free) char *path = mem_format("%s/%s", task_path, parts[i]);

        tree_add_size(path, &size);
    }
    return size;
}

static void add_ebs_volumes(const char *task_path,
                            const Ecs__RegisterTaskDefinitionRequest *definition,
                            struct tree_size *size)
{
    const uint64_t files = size->files; /* They have inodes of their own. */

    for (size_t i = 0; definition && i < definition->n_volumes; i++) {
        scope(text_free) char *path =
            mem_format("%s/volumes/%s/" TASK_DISK_DATA, task_path, definition->volumes[i]->name);

        if (definition->volumes[i]->configured_at_launch)
            tree_add_size(path, size);
    }
    size->files = files;
}

/* Most tasks log all the time, so that counts as writing only if the logs are the larger part. */
static void add_logs(const char *task_path, struct tree_size *size)
{
    scope(directory_close) DIR *dir = opendir(task_path);
    struct tree_size logs = {0};

    for (const char *name; (name = directory_read(dir, NULL));) {
        scope(text_free) char *path = mem_format("%s/%s", task_path, name);

        if (text_ends_with(name, ".log") || text_ends_with(name, ".marks"))
            tree_add_size(path, &logs);
    }
    if (logs.bytes > size->bytes)
        size->changed_s = MAX(size->changed_s, logs.changed_s);
    size->bytes += logs.bytes;
}

void eviction_send(const char *dir, const char *task_id, struct tree_size size,
                   enum eviction_cause cause)
{
    scope(text_free) char *path = task_dir_path(dir, task_id);
    pid_t supervisor = task_dir_lock_holder(path);

    if (supervisor > 0 &&
        sigqueue(supervisor, EVICTION_SIGNAL, (union sigval){.sival_int = (int)cause}) == 0)
        log_warning("task.evicted task=%s mib=%" PRIu64 " files=%" PRIu64 " reason=\"%s\"", task_id,
                    size.bytes >> 20, size.files, eviction_reason((int)cause));
}

static bool is_larger(const struct statvfs *disk, struct tree_size a, struct tree_size b)
{
    return lacks_bytes(disk) ? a.bytes > b.bytes : a.files > b.files;
}

/* If the largest task is over its limit, stopping that one is enough. */
static void check_size(struct evictor *evictor, const char *task_id, const char *path,
                       const Ecs__RegisterTaskDefinitionRequest *definition)
{
    const struct statvfs *disk = &evictor->disk;
    const uint64_t limit_bytes = limit_of(evictor, definition);
    enum eviction_cause cause;
    struct tree_size size;
    bool is_sent;

    if (!limit_bytes && !is_nearly_full(disk))
        return;
    size = measure(path);
    if (size.error) /* The cause may have passed. */
        size = measure(path);
    if (size.error)
        log_warning("task.unmeasured task=%s error=\"%s\"", task_id, strerror(-size.error));
    cause = eviction_decide(disk, size, limit_bytes, evictor->previous_s);
    is_sent = cause == EVICTION_OVER_LIMIT || (cause != EVICTION_NONE && !is_nearly_full(disk));
    if (is_sent) {
        eviction_send(evictor->dir, task_id, size, cause);
    } else if (is_nearly_full(disk)) {
        deleted_files_add_size(&evictor->processes, task_dir_lock_holder(path), path, &size);
        add_ebs_volumes(path, definition, &size);
        add_logs(path, &size);
        cause = eviction_decide(disk, size, 0, evictor->previous_s);
    }
    if (cause != EVICTION_NONE && is_larger(disk, size, evictor->largest.size)) {
        free(evictor->largest.id);
        evictor->largest = (struct victim){is_sent ? NULL : mem_string(task_id), size, cause};
    }
}

static void check_task(void *context, const char *task_id)
{
    struct evictor *evictor = context;
    scope(text_free) char *path = task_dir_path(evictor->dir, task_id);
    Supervise__Spec *spec;

    if (task_dir_read_spec(path, &spec) != 0)
        return;
    check_size(evictor, task_id, path, spec->definition);
    supervise__spec__free_unpacked(spec, NULL);
}

static void check_tasks(struct evictor *evictor)
{
    if (is_nearly_full(&evictor->disk))
        process_table_init(&evictor->processes);
    (void)task_dir_each(evictor->dir, check_task, evictor);
    process_table_fini(&evictor->processes);
    evictor->processes = (struct process_table){0};
}

/* Files' times come from a coarser clock, which may be a tick behind. */
static int64_t file_time_s(void)
{
    return (int64_t)(clock_wall_ms() / 1000) - 1;
}

static void run_pass(uv_work_t *work)
{
    struct evictor *evictor = work->data;
    uint64_t began_ms = clock_steady_ms();
    int64_t began_s = file_time_s();

    if (statvfs(evictor->dir, &evictor->disk) == 0)
        check_tasks(evictor);
    if (evictor->largest.id)
        eviction_send(evictor->dir, evictor->largest.id, evictor->largest.size,
                      evictor->largest.cause);
    free(evictor->largest.id);
    evictor->largest = (struct victim){0};
    evictor->previous_s = began_s;
    evictor->took_ms = clock_steady_ms() - began_ms;
}

/* ---- lifecycle */

static void free_if_done(struct evictor *evictor)
{
    if (evictor->is_busy || evictor->is_timer_open)
        return;
    free(evictor->dir);
    free(evictor);
}

static void on_timer(uv_timer_t *timer);

static void on_pass_done(uv_work_t *work, int status)
{
    struct evictor *evictor = work->data;

    (void)status;
    evictor->is_busy = false;
    if (!evictor->is_closed)
        uv_timer_start(&evictor->timer, on_timer, MAX(INTERVAL_MS, PAUSE_FACTOR * evictor->took_ms),
                       0);
    free_if_done(evictor);
}

static void on_timer(uv_timer_t *timer)
{
    struct evictor *evictor = timer->data;

    evictor->is_busy = true;
    must_succeed(uv_queue_work(timer->loop, &evictor->work, run_pass, on_pass_done));
}

struct evictor *evictor_open(uv_loop_t *loop, const char *dir, bool is_fargate)
{
    struct evictor *evictor = mem_new(struct evictor);

    evictor->dir = mem_string(dir);
    evictor->is_fargate = is_fargate;
    evictor->previous_s = file_time_s();
    uv_timer_init(loop, &evictor->timer);
    evictor->timer.data = evictor->work.data = evictor;
    evictor->is_timer_open = true;
    uv_timer_start(&evictor->timer, on_timer, INTERVAL_MS, 0);
    return evictor;
}

static void on_timer_closed(uv_handle_t *handle)
{
    struct evictor *evictor = handle->data;

    evictor->is_timer_open = false;
    free_if_done(evictor);
}

void evictor_close(struct evictor *evictor)
{
    if (!evictor)
        return;
    evictor->is_closed = true;
    uv_close((uv_handle_t *)&evictor->timer, on_timer_closed);
}
