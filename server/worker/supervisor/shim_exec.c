#include "server/worker/supervisor/shim_exec.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "server/base/bytes.h"
#include "server/base/mem.h"
#include "server/system/descriptors.h"
#include "server/worker/oci/bundle.h"
#include "server/worker/oci/oci.h"
#include "server/worker/runtime/cgroup.h"
#include "server/worker/spec/spec_ulimits.h"
#include "server/worker/supervisor/checks/check_subreaper.h"

enum {
    EXIT_NOT_STARTED = 127,
    ERROR_BYTES = 512,
    CONTAINER_OPEN_FILES = 65535, /* ECS's default. */
};

/* A process to start. All pointers are borrowed. */
struct start {
    const Supervise__Spec *spec;
    const Supervise__Container *container;
    char **argv;
    size_t argc;
    int input;         /* Standard input; -1: none. */
    const int *output; /* Standard output and error. */
    pid_t shim;
    bool is_grouped; /* Already in the container's control group. */
    bool runtime;    /* It is the OCI runtime, not the container's program. */
    bool is_first;   /* It is the container's main process, or creates it. */
    int group;       /* For an OCI runtime, a descriptor of its cgroup; -1: the supervisor's. */
};

/* Steps in the child between fork and exec. Each returns NULL, or the name of the failed step with
 * errno set. */

static const char *set_signals(void)
{
    sigset_t none;

    for (int number = 1; number < SIGRTMIN; number++)
        signal(number, SIG_DFL); /* Fails for SIGKILL and SIGSTOP, which is fine. */
    sigemptyset(&none);
    return sigprocmask(SIG_SETMASK, &none, NULL) < 0 ? "signals" : NULL;
}

/* Chown the file to the container's user, so that it can open /dev/stdout. */
static int chown_stream(int fd, const Supervise__Container *container)
{
    const Supervise__User *user = container->user;
    const Supervise__Users *own = container->users;

    if (own)
        return fchown(fd, own->uid, own->gid);
    return user ? fchown(fd, user->uid, user->gid) : 0;
}

static const char *set_files(const struct start *start)
{
    int input = start->input >= 0 ? start->input
                : start->runtime  ? oci_open_null()
                                  : open("/dev/null", O_RDONLY | O_CLOEXEC);

    if (input < 0 || dup2(input, STDIN_FILENO) < 0)
        return "input";
    for (int i = 0; i < 2; i++) {
        if (dup2(start->output[i], STDOUT_FILENO + i) < 0 ||
            chown_stream(STDOUT_FILENO + i, start->container) < 0)
            return "output";
    }
    return NULL;
}

/* Returns a complete message with errno 0 if the hard limit is above what this process may set. */
static const char *set_limit(int resource, rlim_t soft, rlim_t hard)
{
    struct rlimit own, value = {.rlim_cur = soft, .rlim_max = hard};
    const char *reason;

    if (setrlimit((__rlimit_resource_t)resource, &value) == 0)
        return NULL;
    if (errno != EPERM || getrlimit((__rlimit_resource_t)resource, &own) < 0)
        return "ulimits";
    reason = mem_format("ulimits: the hardLimit of %s is above the worker's own limit of %llu, "
                        "which the kernel does not allow",
                        spec_ulimit_name(resource), (unsigned long long)own.rlim_max);
    return errno = 0, reason;
}

static const char *set_limits(const Supervise__Container *container)
{
    const char *failed = NULL;

    for (size_t i = 0; i < container->n_limits && !failed; i++) {
        const Supervise__Limit *limit = container->limits[i];

        failed = set_limit((int)limit->resource, limit->soft, limit->hard);
    }
    return failed;
}

/* The OCI runtime sets the container's limits as the container's root user, who may only lower
 * them. So the hard limits are raised here first. Other limits are inherited. */
static const char *raise_limits(const Supervise__Container *container)
{
    const char *failed = NULL;

    descriptors_set(CONTAINER_OPEN_FILES);
    for (size_t i = 0; i < container->n_limits && !failed; i++) {
        const Supervise__Limit *limit = container->limits[i];
        struct rlimit current;

        if (getrlimit((__rlimit_resource_t)limit->resource, &current) < 0)
            return "ulimits";
        if (current.rlim_max < limit->hard)
            failed = set_limit((int)limit->resource, current.rlim_cur, limit->hard);
    }
    return failed;
}

static const char *set_cgroups(const Supervise__Spec *spec)
{
    for (size_t i = 0; i < spec->n_cgroups; i++) {
        int r = cgroup_join(spec->cgroups[i]);

        if (r < 0)
            return errno = -r, "cgroup";
    }
    return NULL;
}

static const char *set_user(const Supervise__User *user)
{
    gid_t group;

    if (!user || (user->uid == geteuid() && user->gid == getegid()))
        return NULL;
    group = user->gid;
    if (setgroups(1, &group) < 0 || setgid(group) < 0 || setuid(user->uid) < 0)
        return "user";
    return NULL;
}

/* Make the process die with the supervisor. Call after set_user(), which would clear the
 * setting. */
static const char *set_death_signal(pid_t shim)
{
    if (prctl(PR_SET_PDEATHSIG, SIGKILL) < 0)
        return "death signal";
    if (getppid() != shim)
        _exit(EXIT_NOT_STARTED);
    return NULL;
}

/* A plain process has no mount that could squash root, so it must not become root. */
static const char *forbid_root(const Supervise__Spec *spec)
{
    for (size_t i = 0; i < spec->n_file_systems; i++)
        if (spec->file_systems[i]->squashes_root)
            return prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) < 0 ? "no new privileges" : NULL;
    return NULL;
}

static const char *set_process_context(const Supervise__Spec *spec,
                                       const Supervise__Container *container, bool is_grouped)
{
    const char *failed = is_grouped ? NULL : set_cgroups(spec);

    if (!failed)
        failed = set_limits(container);
    if (!failed)
        failed = forbid_root(spec);
    return failed ? failed : set_user(container->user);
}

static const char *prepare(const struct start *start)
{
    bool is_session_leader = start->container->terminal && start->is_first && !start->runtime;
    const char *failed =
        (is_session_leader ? setsid() : setpgid(0, 0)) < 0 ? "process group" : set_signals();

    cgroup_prefer_for_oom_kill();
    if (!failed)
        failed = set_files(start);
    if (!failed && is_session_leader && ioctl(STDIN_FILENO, TIOCSCTTY, 0) < 0)
        failed = "terminal";
    if (!failed && !start->runtime)
        failed = set_process_context(start->spec, start->container, start->is_grouped);
    if (!failed)
        failed = set_death_signal(start->shim);
    return failed;
}

static _Noreturn void exit_with_error(int error_fd, const char *what, const char *subject)
{
    if (errno)
        dprintf(error_fd, "%s%s%s: %s", what, *subject ? " " : "", subject, strerror(errno));
    else
        dprintf(error_fd, "%s", what);
    _exit(EXIT_NOT_STARTED);
}

/* Return a NULL-terminated copy with space for one more string. */
static char **null_terminated(char **strings, size_t count)
{
    char **list = mem_new_array(char *, count + 2);

    if (count)
        memcpy(list, strings, count * sizeof *list);
    return list;
}

/* Why a child could not execute its program. errno is set too. */
struct exec_error {
    const char *what, *subject;
};

/* Execute the OCI runtime. The marker in its environment identifies its processes if the supervisor
 * is killed. runc runs from a bind mount of its own binary, whose file is left behind if runc is
 * killed; _LIBCONTAINER_STATEDIR puts that file here instead of in /tmp. */
static struct exec_error exec_runtime(const Supervise__Spec *spec,
                                      const Supervise__Container *container, char **argv,
                                      bool first)
{
    static char path[] = "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";
    char *environment[] = {mem_format("CAIS_TASK_ID=%s", spec->task_id), path, NULL, NULL};
    const char *failed = raise_limits(container);

    if (!failed)
        failed = bundle_enter(spec, container, argv[0], first);
    if (failed)
        return (struct exec_error){failed, ""};
    environment[2] = mem_format("_LIBCONTAINER_STATEDIR=%s", get_current_dir_name());
    execve(argv[0], argv, environment);
    return (struct exec_error){"exec", argv[0]};
}

static struct exec_error exec_program(const Supervise__Container *container, char **argv,
                                      const char *term)
{
    size_t count = container->n_environment;

    if (chdir(container->directory) < 0)
        return (struct exec_error){"workingDirectory", container->directory};
    environ = null_terminated(container->environment, count); /* execvp() needs PATH, too. */
    environ[count] = term ? mem_format("TERM=%s", term) : NULL;
    execvp(argv[0], argv);
    return (struct exec_error){"exec", argv[0]};
}

/* Insert a subreaper between the supervisor and a plain process's health check
 * (check_subreaper.h). */
static const char *start_check_subreaper(struct start *start)
{
    if (start->runtime || start->is_first)
        return NULL;
    start->shim = check_subreaper_start();
    return start->shim < 0 ? "fork" : NULL;
}

static _Noreturn void child(struct start *start, int error_fd)
{
    char **argv = null_terminated(start->argv, start->argc);
    const char *failed = start_check_subreaper(start);
    struct exec_error exec_error;

    if (!failed)
        failed = prepare(start);
    if (failed)
        exit_with_error(error_fd, failed, "");
    exec_error = start->runtime ? exec_runtime(start->spec, start->container, argv, start->is_first)
                                : exec_program(start->container, argv, NULL);
    exit_with_error(error_fd, exec_error.what, exec_error.subject);
}

/* Wait for the exec. Returns NULL on success, or the child's error message, which the caller
 * frees. */
static char *read_exec_error(int error_fd)
{
    scope(buffer_fini) struct buffer message = {0};
    ssize_t n;

    do {
        n = read(error_fd, buffer_extend(&message, ERROR_BYTES), ERROR_BYTES);
        message.len -= ERROR_BYTES - (n > 0 ? (size_t)n : 0);
    } while (n > 0 || (n < 0 && errno == EINTR));
    return message.len ? mem_string(buffer_text(&message)) : NULL;
}

static pid_t fork_child(struct start *start)
{
    const Supervise__Spec *spec = start->spec;
    pid_t pid = -1;

    start->is_grouped = true;
    if (start->runtime)
        pid = cgroup_fork_into(start->group);
    else if (spec->n_cgroups == 1)
        pid = cgroup_fork(spec->cgroups[0]);
    if (pid >= 0)
        return pid;
    start->is_grouped = false;
    return fork();
}

/* Fork the process, without waiting for the exec. */
static char *start_child(struct start *start, struct shim_child *out)
{
    int ends[2];

    if (pipe2(ends, O_CLOEXEC) < 0)
        return mem_format("pipe: %s", strerror(errno));
    start->shim = getpid();
    out->error_fd = ends[0];
    out->pid = fork_child(start);
    if (out->pid == 0)
        child(start, ends[1]);
    close(ends[1]);
    if (out->pid > 0)
        return NULL;
    close(ends[0]);
    *out = (struct shim_child){.error_fd = -1};
    return mem_format("fork: %s", strerror(errno));
}

char *shim_child_end(struct shim_child *child)
{
    char *failed = read_exec_error(child->error_fd);

    close(child->error_fd);
    *child = (struct shim_child){.error_fd = -1};
    return failed;
}

/* Start a program and wait for the exec, which is quick. */
static char *run(struct start *start, pid_t *out_pid)
{
    struct shim_child child = {.error_fd = -1};
    char *failed = start_child(start, &child);
    pid_t pid;

    if (failed)
        return failed;
    pid = child.pid;
    failed = shim_child_end(&child);
    if (failed)
        waitpid(pid, NULL, 0);
    else
        *out_pid = pid;
    return failed;
}

char *shim_exec_runtime(const Supervise__Spec *spec, const Supervise__Container *container,
                        char **argv, size_t argc, const int files[3], struct shim_child *out)
{
    struct start start = {
        .spec = spec,
        .container = container,
        .argv = argv,
        .argc = argc,
        .input = files[0],
        .output = files + 1,
        .runtime = true,
        .is_first = true,
        .group = -1,
    };

    return start_child(&start, out);
}

char *shim_enter_runtime(const Supervise__Spec *spec, const Supervise__Container *container,
                         char **argv, size_t argc, const int files[3], int group,
                         struct shim_child *out)
{
    struct start start = {.spec = spec,
                          .container = container,
                          .argv = argv,
                          .argc = argc,
                          .input = files[0],
                          .output = files + 1,
                          .runtime = true,
                          .group = group};

    return start_child(&start, out);
}

char *shim_exec(const Supervise__Spec *spec, const Supervise__Container *container,
                const int files[3], pid_t *out_pid)
{
    struct start start = {
        .spec = spec,
        .container = container,
        .argv = container->argv,
        .argc = container->n_argv,
        .input = files[0],
        .output = files + 1,
        .is_first = true,
    };

    return run(&start, out_pid);
}

char *shim_enter(const Supervise__Spec *spec, const Supervise__Container *container, char **argv,
                 size_t argc, const int output[2], pid_t *out_pid)
{
    struct start start = {
        .spec = spec,
        .container = container,
        .argv = argv,
        .argc = argc,
        .input = -1,
        .output = output,
    };

    return run(&start, out_pid);
}

static char *format_exec_error(struct exec_error exec_error)
{
    const char *subject = exec_error.subject;

    if (!errno)
        return mem_string(exec_error.what);
    return mem_format("%s%s%s: %s", exec_error.what, *subject ? " " : "", subject, strerror(errno));
}

void shim_chown_streams(const Supervise__Container *container)
{
    for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++)
        chown_stream(fd, container);
}

char *shim_exec_in_place(const Supervise__Spec *spec, const Supervise__Container *container,
                         const struct oci_process *process)
{
    const char *failed = set_signals();

    cgroup_prefer_for_oom_kill();
    shim_chown_streams(container);
    if (!failed && *spec->runtime)
        return format_exec_error(
            exec_runtime(spec, container, oci_attach(spec, container, process), false));
    if (!failed)
        failed = set_process_context(spec, container, false);
    if (failed)
        return format_exec_error((struct exec_error){failed, ""});
    return format_exec_error(
        exec_program(container, null_terminated(process->argv, process->argc), process->term));
}
