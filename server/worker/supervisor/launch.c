#include "server/worker/supervisor/launch.h"

#include <signal.h>
#include <stdlib.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/worker/oci/oci.h"
#include "server/worker/supervisor/checks/check_group.h"
#include "storage/files/file.h"

char *launch_main(const Supervise__Spec *spec, const Supervise__Container *container,
                  const int files[3], struct launch *out)
{
    char *failed;

    *out = (struct launch){.group = -1};
    if (!*spec->runtime)
        return shim_exec(spec, container, files, &out->pid);
    failed = oci_start(spec, container, files, &out->runtime);
    out->pid = out->runtime.pid;
    return failed;
}

char *launch_check(const Supervise__Spec *spec, const Supervise__Container *container,
                   const int output[2], struct launch *out)
{
    char **argv = container->health_check->argv;
    size_t argc = container->health_check->n_argv;
    char *failed;

    *out = (struct launch){.is_check = true, .has_subreaper = !*spec->runtime, .group = -1};
    if (!*spec->runtime)
        return shim_enter(spec, container, argv, argc, output, &out->pid);
    out->group = check_group_open(spec, container);
    failed = oci_enter(spec, container, argv, argc, output, out->group, &out->runtime);
    out->pid = out->runtime.pid;
    if (failed)
        launch_end(out);
    return failed;
}

char *launch_finish(struct launch *launch, const Supervise__Spec *spec,
                    const Supervise__Container *container, int code)
{
    char *failed;

    launch->pid = 0;
    failed = oci_started(spec, container, launch->is_check, &launch->runtime, code, &launch->pid);
    if (launch->is_killed && code == 128 + SIGKILL) {
        free(failed);
        failed = mem_format("%s timed out and was killed", spec->runtime);
    }
    if (failed)
        launch_end(launch);
    return failed;
}

/* crun puts a check into a process group that another process leads. */
static void kill_group_of(pid_t pid)
{
    pid_t group = getpgid(pid);

    if (group > 0 && group != getpgrp())
        kill(-group, SIGKILL);
}

void launch_kill(struct launch *launch)
{
    if (!launch->pid)
        return;
    launch->is_killed = true;
    if (!launch->is_check) {
        kill(-launch->pid, SIGKILL);
    } else if (launch->has_subreaper) {
        kill(launch->pid, SIGTERM);
    } else {
        check_group_kill(launch->group, 0);
        kill_group_of(launch->pid);
    }
}

void launch_abort_check(struct launch *launch)
{
    if (launch->group < 0 || launch_is_in_progress(launch))
        launch_kill(launch);
    else
        check_group_kill(launch->group, launch->pid);
}

void launch_end(struct launch *launch)
{
    file_close(launch->group);
    *launch = (struct launch){.group = -1};
}
