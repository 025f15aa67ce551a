/*
 * Runs the OCI runtime, runc or crun, for the supervisor of a task.
 *
 * The runtime's state is in the task's directory, runtime/, and is removed with it:
 *
 *   crun --root DIR/tasks/ID/runtime list
 */
#pragma once

#include <stdbool.h>
#include <sys/types.h>

#include "proto/supervise.pb-c.h"
#include "server/worker/supervisor/shim_exec.h"
#include "server/worker/users/oci_user.h"

enum { OCI_PROGRAMS = 5 };

/* Find the installed runtimes, crun before runc. Fills `out` with static absolute paths and returns
 * the count. */
size_t oci_find(const char *out[OCI_PROGRAMS]);

/* Start the OCI runtime to create a bundle's container (bundle.h), or to run another process in it
 * with the container's environment, directory and user. `group` is the cgroup for that process
 * (check_group.h). For `files`, see shim_exec(). Call in the task's directory. Return NULL once the
 * runtime is running, or an error message that the caller frees. */
char *oci_start(const Supervise__Spec *spec, const Supervise__Container *container,
                const int files[3], struct shim_child *out);
char *oci_enter(const Supervise__Spec *spec, const Supervise__Container *container, char **argv,
                size_t argc, const int output[2], int group, struct shim_child *out);

/* Call when the runtime has exited with status `code` (128 + n for signal n). `entered` means that
 * oci_enter() started it. Returns NULL and the pid of the new process, which is the caller's child
 * if the caller is a subreaper; or an error message that the caller frees. */
char *oci_started(const Supervise__Spec *spec, const Supervise__Container *container, bool entered,
                  struct shim_child *runtime, int code, pid_t *out_pid);

/* Another process in a container. It has the container's settings, except for those that are not
 * zero here. All pointers are borrowed. */
struct oci_process {
    char **argv;
    size_t argc;
    const char *term; /* The value of TERM, if its streams are a terminal. */
    char **environment;
    size_t environment_count;
    const struct oci_user *user;
    const char *directory;
    bool is_detached;
};

/* Open /dev/null as a standard stream for the OCI runtime, through a read-only mount. Older
 * versions of crun give their standard streams to the container's user, who would then own the
 * machine's /dev/null. Returns -1 with errno set, as open() does. */
int oci_open_null(void);

/* Build the OCI runtime command that runs the process with the caller's standard streams. Its exit
 * status becomes the runtime's. For a detached process the streams are replaced by /dev/null, and
 * the runtime exits once it has started. Execute the command in the bundle. The caller frees the
 * NULL-terminated array. */
char **oci_attach(const Supervise__Spec *spec, const Supervise__Container *container,
                  const struct oci_process *process);
