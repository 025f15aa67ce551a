/*
 * Starts a container's processes, or its OCI runtime, from the container's spec.
 */
#pragma once

#include <sys/types.h>

#include "proto/supervise.pb-c.h"

/* Start a plain process in its own process group. `files` become its standard input (-1: none),
 * output and error. Call in the task's directory. Returns NULL and the pid once the program is
 * running, or an error message that the caller frees, such as "exec /nope: No such file or
 * directory". */
char *shim_exec(const Supervise__Spec *spec, const Supervise__Container *container,
                const int files[3], pid_t *out_pid);

/* Start a health check for a plain process, with the container's environment, directory, user,
 * limits and control group. *out_pid is the check's subreaper (check_subreaper.h). Returns the same
 * as shim_exec(). */
char *shim_enter(const Supervise__Spec *spec, const Supervise__Container *container, char **argv,
                 size_t argc, const int output[2], pid_t *out_pid);

/* A child that is about to execute the OCI runtime. */
struct shim_child {
    pid_t pid;
    int error_fd; /* Pipe on which the child reports why exec failed. */
};

/* Start the OCI runtime in the container's bundle (bundle.h), to create the container or to enter
 * it. The container's processes inherit its output. Both functions return before the exec, because
 * opening the bundle may be slow. `group` is a descriptor of the cgroup to start in, or -1. Call
 * shim_child_end() on *out when the process has exited. Return NULL, or an error message that the
 * caller frees. Used by oci.h. */
char *shim_exec_runtime(const Supervise__Spec *spec, const Supervise__Container *container,
                        char **argv, size_t argc, const int files[3], struct shim_child *out);
char *shim_enter_runtime(const Supervise__Spec *spec, const Supervise__Container *container,
                         char **argv, size_t argc, const int files[3], int group,
                         struct shim_child *out);

/* Close `error_fd`. Return why the exec failed, or NULL. The caller frees the result. */
char *shim_child_end(struct shim_child *child);

/* Chown this process's standard streams to the container's user where permitted. A failure only
 * matters to commands that open /dev/stdout. */
void shim_chown_streams(const Supervise__Container *container);

struct oci_process;

/* Replace this process with a command in the container's context, like shim_enter(), but with the
 * current standard streams. A plain process uses only its arguments and `term`. Call in the task's
 * directory. Returns only on failure, with an error message that the caller frees. */
char *shim_exec_in_place(const Supervise__Spec *spec, const Supervise__Container *container,
                         const struct oci_process *process);
