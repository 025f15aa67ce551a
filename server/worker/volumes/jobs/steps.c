#include "server/worker/volumes/jobs/steps.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "server/base/mem.h"
#include "server/system/log.h"
#include "server/system/program_path.h"
#include "server/worker/volumes/encrypted_disk.h"
#include "server/worker/volumes/file_systems.h"
#include "server/worker/volumes/jobs/archive/archiver.h"
#include "server/worker/volumes/jobs/backup/backup.h"
#include "server/worker/volumes/jobs/incoming.h"
#include "server/worker/volumes/jobs/move/move.h"
#include "server/worker/volumes/limited_volume.h"
#include "server/worker/volumes/pool_volume.h"
#include "server/worker/volumes/standby/state_steps.h"
#include "server/worker/volumes/store/snapshot_store.h"
#include "server/worker/volumes/store/store_image.h"
#include "storage/files/directory.h"
#include "storage/files/file.h"

char *steps_require(const char *program)
{
    scope(text_free) char *path = program_path(program);

    return path ? NULL : mem_format("%s is not installed: apt-get install %s", program, program);
}

/* A rebuild that ends later would put the old files back. */
static char *install(const struct step *step, Volume__StepResult *result)
{
    scope(file_close) int lock =
        step->order->in_place || *step->order->aside_name
            ? limited_volume_lock(step->start->dir, step->order->volume, VOLUME_LOCK_READ)
            : -1;

    (void)lock;
    return step->order->from_state ? state_step_install(step, result)
                                   : incoming_install(step, &result->size_bytes);
}

/* Restore a volume unless the pool has it. Only ENOENT shows that it is gone. */
static char *restore_if_missing(const struct step *step, Volume__StepResult *result)
{
    struct stat status;

    if (lstat(step->source_path, &status) == 0)
        return NULL;
    if (errno != ENOENT)
        return mem_format("cannot check %s: %s", step->source_path, strerror(errno));
    result->was_missing = true;
    return volume_backup_restore(step, &result->snapshot, &result->snapshot_ms);
}

static char *perform(const struct step *step, Volume__StepResult *result)
{
    const Volume__Order *order = step->order;

    if (order->step == VOLUME__STEP__STEP_INSTALL)
        return install(step, result);
    if (order->from_state)
        return state_step_send(step, &result->state_ms);
    if (step_is_local_move(order))
        return move_locally(step);
    if (order->kind == VOLUME__JOB_KIND__JOB_MOVE)
        return order->is_source ? move_send(step) : move_receive(step);
    if (order->kind == VOLUME__JOB_KIND__JOB_BACKUP)
        return volume_backup_save(step, &result->snapshot);
    if (order->plan && order->plan->archive)
        return order->is_source ? archive_save(step, &result->mark) : archive_restore(step, result);
    if (efs_id_is_pooled(order->source_pool_id))
        return restore_if_missing(step, result);
    return volume_backup_restore(step, &result->snapshot, &result->snapshot_ms);
}

/* Set the step's paths in the pool, which last as long as its process. */
static char *enter_pool(struct step *step)
{
    const Volume__Order *order = step->order;
    scope(text_free) char *mount_path = mem_format("%s/pool", step->job_path), *top = NULL;
    scope(text_free) char *problem = NULL;

    if (!step->start->pool)
        return mem_string("it has no file system pool: give it the setting file-system-pool");
    (void)directory_make(mount_path); /* Only an export needs it, and fails without it. */
    problem = pool_enter(step->start->pool, "", mount_path, &top);
    if (problem)
        return mem_format("the file system pool cannot be reached: %s", problem);
    if (efs_id_is_pooled(order->source_pool_id))
        step->source_path =
            mem_format("%s" VOLUME_POOL_PATH, top, order->source_pool_id, order->volume);
    if (efs_id_is_pooled(order->target_pool_id))
        step->pool_path = mem_format("%s/%s", top, order->target_pool_id);
    return NULL;
}

/* Keep the worker's copy from being rebuilt until this process ends, and mount it if it is an
 * image. Without the lock, as on a full disk, nothing can rebuild it either. */
static char *enter_source(struct step *step)
{
    scope(text_free) char *mount_path = mem_format(STEP_SOURCE_MOUNT, step->job_path);
    char *problem, *files = NULL;

    (void)limited_volume_lock(step->start->dir, step->order->volume, VOLUME_LOCK_READ);
    if (limited_volume_size(step->volume_path) == 0)
        return NULL;
    problem = file_systems_isolate_mounts();
    if (!problem)
        problem = limited_volume_mount(step->volume_path, mount_path, &files);
    if (!problem)
        step->source_path = files;
    return problem;
}

/* Mount the store before the step gets a mount namespace of its own. A store that cannot be opened
 * only fails the steps whose volume is in it. */
static char *enter_store(struct step *step)
{
    const char *dir = step->start->dir;
    scope(text_free) char *path = mem_format(STORE_PATH, dir), *problem = NULL;
    const bool is_needed = snapshot_store_has_volume(dir, step->order->volume);

    if (volume_is_encrypted(step->order->volume) || (!is_needed && !snapshot_store_exists(dir)))
        return NULL;
    problem = snapshot_store_open(dir);
    if (!problem)
        step->store_fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    return is_needed ? steal(problem) : NULL;
}

static void run(const struct step *given)
{
    const Volume__Order *order = given->order;
    struct step step = *given;
    Volume__StepResult result = VOLUME__STEP_RESULT__INIT;
    scope(text_free) char *problem = NULL;

    log_setup(STEP_COMMAND, LOG_INFO);
    (void)signal(SIGPIPE, SIG_IGN);
    setenv("LC_ALL", "C", 1); /* Errors of rsync are recognized by their text. */
    problem = enter_store(&step);
    if (!problem && (*order->target_pool_id ||
                     (*order->source_pool_id && order->step != VOLUME__STEP__STEP_INSTALL)))
        problem = enter_pool(&step);
    if (!problem && order->is_source && !*order->source_pool_id &&
        order->step != VOLUME__STEP__STEP_INSTALL)
        problem = enter_source(&step);
    if (!problem)
        problem = perform(&step, &result);
    if (problem)
        step_fail("%s", problem);
    else
        step_report(&result);
}

int steps_main(int argc, char **argv)
{
    return step_main(argc, argv, run);
}
