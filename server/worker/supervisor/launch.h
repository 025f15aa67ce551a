/*
 * Starts a container's main process or a health check.
 *
 * A plain process is forked and runs immediately. In an OCI container, the runtime starts the
 * process, which may be slow or hang. The supervisor does not wait for that: the launch is in
 * progress until the runtime has exited. Both processes are children of the supervisor.
 *
 * check_group.h and check_subreaper.h track all processes that a health check starts, even detached
 * ones.
 */
#pragma once

#include <stdbool.h>
#include <sys/types.h>

#include "proto/supervise.pb-c.h"
#include "server/worker/supervisor/shim_exec.h"

struct launch {
    pid_t pid;                 /* 0: no process. */
    struct shim_child runtime; /* The OCI runtime; its pid is 0 when it is done. */
    bool is_check;
    bool is_killed;     /* By launch_kill(). */
    bool has_subreaper; /* `pid` is the check's subreaper (check_subreaper.h). */
    int group;          /* The cgroup of a check in an OCI container, or -1. */
};

/* Start the container's main process or its health check. Return NULL, or an error message that the
 * caller frees. For `files` and `output`, see shim_exec() and shim_enter(). */
char *launch_main(const Supervise__Spec *spec, const Supervise__Container *container,
                  const int files[3], struct launch *out);
char *launch_check(const Supervise__Spec *spec, const Supervise__Container *container,
                   const int output[2], struct launch *out);

static inline bool launch_is_in_progress(const struct launch *launch)
{
    return launch->runtime.pid != 0;
}

/* Call when the OCI runtime has exited with `code`. Returns NULL, with the new process in
 * launch->pid, or an error message that the caller frees. */
char *launch_finish(struct launch *launch, const Supervise__Spec *spec,
                    const Supervise__Container *container, int code);

/* Send SIGKILL to the main process and its process group, or to the check and everything that it
 * started. */
void launch_kill(struct launch *launch);

/* Abort a check that has timed out. In an OCI container this kills the check's children but spares
 * the check itself, so that it reaps them (which the container's PID 1 may not do) and then fails.
 * Call launch_kill() shortly afterwards for the rest. */
void launch_abort_check(struct launch *launch);

/* Release the launch's resources after the process has exited. */
void launch_end(struct launch *launch);
