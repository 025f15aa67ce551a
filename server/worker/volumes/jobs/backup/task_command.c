#include "server/worker/volumes/jobs/backup/task_command.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/file.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/system/log.h"
#include "server/system/program.h"
#include "server/system/spawn.h"
#include "server/worker/runtime/task_dir.h"
#include "server/worker/volumes/volumes.h"
#include "storage/files/file.h"

static char *not_running(const struct step *step)
{
    return mem_format("task %s, which runs the backup's commands, has stopped",
                      step->order->task_id);
}

char *task_command_lock(const struct step *step, int *out_fd)
{
    scope(text_free) char *path = task_dir_path(step->start->dir, step->order->task_id);

    *out_fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (*out_fd < 0 && errno == ENOENT)
        return not_running(step);
    if (*out_fd < 0 || flock(*out_fd, LOCK_EX) < 0)
        return mem_format("cannot lock %s: %s", path, strerror(errno));
    return NULL;
}

/* ---- choosing the container */

static bool mounts(const Supervise__Spec *spec, const Ecs__ContainerDefinition *container,
                   const char *stored_name)
{
    for (size_t i = 0; i < spec->definition->n_volumes; i++) {
        const Ecs__Volume *volume = spec->definition->volumes[i];
        scope(text_free) char *name = volumes_stored_name(spec, volume);

        for (size_t j = 0; j < container->n_mount_points && text_equals(name, stored_name); j++)
            if (text_equals(container->mount_points[j]->source_volume, volume->name))
                return true;
    }
    return false;
}

/* Return NULL if there is none. The caller frees the result. */
static char *choose_container(const Supervise__Spec *spec, const Volume__Order *order)
{
    for (size_t i = 0; i < spec->n_containers; i++) {
        const Supervise__Container *container = spec->containers[i];

        if (order->plan->container ? text_equals(container->name, order->plan->container)
                                   : container->definition && spec->definition &&
                                         mounts(spec, container->definition, order->volume))
            return mem_string(container->name);
    }
    return NULL;
}

/* Change to the task's directory, as `cais enter` requires. The caller frees *out_container. */
static char *find_container(const struct step *step, char **out_container)
{
    scope(text_free) char *path = task_dir_path(step->start->dir, step->order->task_id);
    const char *requested = step->order->plan->container;
    Supervise__Spec *spec;

    if (chdir(path) < 0 || task_dir_lock_holder(".") == 0 || task_dir_read_spec(".", &spec) != 0)
        return not_running(step);
    *out_container = choose_container(spec, step->order);
    supervise__spec__free_unpacked(spec, NULL);
    if (*out_container)
        return NULL;
    return mem_format("task %s has no container %s: check --container", step->order->task_id,
                      requested ? requested : "that mounts the volume");
}

/* ---- running */

static bool is_wanted(void *context, pid_t pid)
{
    (void)context, (void)pid;
    return !step_is_cancelled();
}

/* The output may quote the command, which not everyone may see, so it goes only to the log. */
static char *run_in(const struct step *step, const char *container, bool is_before)
{
    const Operator__VolumeBackupPlan *plan = step->order->plan;
    const char *name = is_before ? "before" : "after";
    const char *const argv[] = {SPAWN_SELF, "enter", container,
                                "/bin/sh",  "-c",    is_before ? plan->before : plan->after,
                                NULL};
    scope(text_free) char *output = NULL;
    int status = -1;
    const struct program program = {.argv = argv,
                                    .timeout_ms = TASK_COMMAND_TIMEOUT_MS,
                                    .is_foreign = true,
                                    .should_continue = is_before ? is_wanted : NULL,
                                    .exit_status = &status};
    int r = program_run(&program, NULL, &output);

    if (r == 0)
        return NULL;
    log_warning("volume.command_failed volume=%s task=%s command=%s error=\"%s\"",
                step->order->volume, step->order->task_id, name,
                output ? output + strlen(SPAWN_SELF ": ") : strerror(-r));
    if (status < 0)
        return mem_format("the --%s command was killed, or did not end within %d minutes", name,
                          TASK_COMMAND_TIMEOUT_MS / 60000);
    return mem_format(
        "the --%s command exited with status %d: its errors are in the worker's log, as "
        "volume.command_failed. To see them here, run `cais exec %s -c %s -- sh -c COMMAND`",
        name, status, step->order->task_id, container);
}

static char *run(const struct step *step, bool is_before)
{
    scope(text_free) char *container = NULL;
    char *problem = find_container(step, &container);

    return problem ? problem : run_in(step, container, is_before);
}

char *task_command_before(const struct step *step)
{
    return step->order->plan->before ? run(step, true) : NULL;
}

char *task_command_after(const struct step *step)
{
    return step->order->plan->after ? run(step, false) : NULL;
}

char *task_command_capture(const struct step *step, const char *command, struct buffer *output)
{
    scope(text_free) char *container = NULL, *errors = NULL;
    char *problem = find_container(step, &container);
    const char *const argv[] = {SPAWN_SELF, "enter", container, "/bin/sh", "-c", command, NULL};
    const struct program program = {
        .argv = argv, .timeout_ms = TASK_COMMAND_TIMEOUT_MS, .is_foreign = true};
    int r = problem ? 0 : program_run(&program, output, &errors);

    if (r == 0)
        return problem;
    return mem_format("a command in task %s failed: %s", step->order->task_id,
                      errors ? errors + strlen(SPAWN_SELF ": ") : strerror(-r));
}
