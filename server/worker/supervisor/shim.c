#include "server/worker/supervisor/shim.h"

#include <errno.h>
#include <fcntl.h>
#include <openssl/sha.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/system/clock.h"
#include "server/worker/lease/lease_guard.h"
#include "server/worker/network/network.h"
#include "server/worker/oci/task_setup.h"
#include "server/worker/runtime/cgroup.h"
#include "server/worker/runtime/eviction.h"
#include "server/worker/runtime/task_dir.h"
#include "server/worker/supervisor/control.h"
#include "server/worker/supervisor/footprint.h"
#include "server/worker/supervisor/fork_server.h"
#include "server/worker/supervisor/process.h"
#include "server/worker/supervisor/shim_task.h"
#include "server/worker/volumes/directories.h"
#include "server/worker/volumes/file_systems.h"
#include "server/worker/volumes/rebuild.h"
#include "server/worker/volumes/volumes.h"
#include "storage/files/file.h"

enum {
    NOTIFY_RETRY_MS = 100,    /* Retry delay when the agent's socket is full. */
    DISK_FULL_RETRY_MS = 500, /* Retry delay when the disk is full. */
    DISK_FULL_RETRIES = 20,   /* Attempts to write the final state on a full disk. */
    IDLE_MS = 2000,           /* Idle time before memory is dropped. */
    IDLE_AFTER_WORK_MS = 200, /* The same after a start or a check, which use much memory. */
    BUSY_MS = 60000,          /* Drop memory this often even if never idle. */
    EXIT_UNREACHABLE = 3, /* Exit status of the preparing child: a file system was unreachable. */
};

struct shim {
    struct shim_task *task;
    const struct footprint *footprint; /* Borrowed. */
    int signals;
    int socket;
    struct lease_guard *lease; /* Borrowed. NULL: the task has no lease, or has lost it. */
    pid_t preparing;           /* Pid that runs task_up(); 0: none. */
    bool is_state_written;     /* The task's state is on disk. */
    bool is_fs_unreachable;    /* A file system is unreachable, so nothing else was prepared or
                                  started. */
    bool write_pending;
    bool notify_pending;
    bool has_grown;        /* More memory was used than logs need. */
    uint64_t shrink_by_ms; /* When to drop memory if never idle, clock_steady_ms(). */
};

/* ---- notifying the agent */

/* Notify the agent that the task's state changed. The path is relative to DIR/tasks/ID, because a
 * socket path is limited to 107 bytes. */
static void notify_agent(struct shim *shim)
{
    static const struct sockaddr_un agent = {.sun_family = AF_UNIX, .sun_path = "../../agent.sock"};
    const char *id = shim_task_state(shim->task)->report->task_id;
    ssize_t n = sendto(shim->socket, id, strlen(id), MSG_DONTWAIT | MSG_NOSIGNAL,
                       (const struct sockaddr *)&agent, sizeof agent);

    /* Other errors mean that no agent is running. */
    shim->notify_pending = n < 0 && (errno == EAGAIN || errno == ENOBUFS);
}

static bool is_disk_full(int r)
{
    return r == -ENOSPC || r == -EDQUOT;
}

/* Write the state if it changed, and notify the agent. A starting agent reads the state files
 * first, so a notification may be lost but a state may not. On a full disk, a task that the agent
 * knows keeps running, and the state is written later. */
static int publish_state(struct shim *shim)
{
    shim->write_pending |= shim_task_has_changed(shim->task);
    if (shim->write_pending) {
        int r = task_dir_write_state(".", shim_task_state(shim->task));

        if (r < 0)
            return shim->is_state_written && is_disk_full(r) ? 0 : err_up(r);
        shim->write_pending = false;
        shim->notify_pending = shim->is_state_written = true;
    }
    if (shim->notify_pending)
        notify_agent(shim);
    return 0;
}

/* Write the final state. Gives up after a while, because the agent reports the task STOPPED anyway
 * once the supervisor has exited. */
static int publish_final_state(struct shim *shim)
{
    int r = publish_state(shim);

    for (int i = 0; i < DISK_FULL_RETRIES && r == 0 && shim->write_pending; i++) {
        poll(NULL, 0, DISK_FULL_RETRY_MS);
        r = publish_state(shim);
    }
    return err_up(r);
}

/* Return the milliseconds until publish_state() must retry, or -1 for never. */
static int retry_delay_ms(const struct shim *shim)
{
    return shim->write_pending ? DISK_FULL_RETRY_MS : shim->notify_pending ? NOTIFY_RETRY_MS : -1;
}

/* ---- children */

static bool has_ended(idtype_t type, pid_t pid, siginfo_t *out)
{
    *out = (siginfo_t){0};
    return waitid(type, (id_t)pid, out, WEXITED | WNOHANG | WNOWAIT) == 0 && out->si_pid != 0;
}

/* Find an exited child that may be reaped, and leave it a zombie. Returns false if there is
 * none. */
static bool next_ended(const struct shim *shim, siginfo_t *out)
{
    pid_t children[SHIM_TASK_CHILDREN];
    size_t count = shim_task_children(shim->task, children);

    for (size_t i = 0; i < count; i++)
        if (has_ended(P_PID, children[i], out))
            return true;
    return count == 0 && has_ended(P_ALL, 0, out);
}

static void reap(struct shim *shim)
{
    siginfo_t info;

    while (next_ended(shim, &info)) {
        pid_t pid = info.si_pid;

        if (pid == shim->preparing) {
            shim->preparing = 0;
            shim->is_fs_unreachable =
                info.si_code == CLD_EXITED && info.si_status == EXIT_UNREACHABLE;
            shim_task_prepared(shim->task);
        }
        shim_task_exited(shim->task, pid,
                         info.si_code == CLD_EXITED ? info.si_status : 128 + info.si_status);
        waitid(P_PID, (id_t)pid, &info, WEXITED);
        shim->has_grown = true;
    }
}

static void remove_cgroups(const char *id, size_t count, char **dirs)
{
    for (size_t i = 0; i < count; i++) {
        int r = cgroup_remove(dirs[i]);

        if (r < 0)
            fprintf(stderr, "shim %s: remove %s: %s\n", id, dirs[i], strerror(-r));
    }
}

/* ---- task lifecycle */

static void handle_signals(struct shim *shim)
{
    struct signalfd_siginfo info;

    while (read(shim->signals, &info, sizeof info) == sizeof info)
        if (info.ssi_signo == SIGTERM)
            shim_task_stop(shim->task);
        else if (info.ssi_signo == NETWORK_PUBLIC_SIGNAL)
            shim_task_refresh_public(shim->task);
        else if (info.ssi_signo == EVICTION_SIGNAL && eviction_reason(info.ssi_int))
            shim_task_kill(shim->task, eviction_reason(info.ssi_int));
    reap(shim);
}

static int min_timeout(int a_ms, int b_ms)
{
    return a_ms < 0 ? b_ms : b_ms < 0 || a_ms < b_ms ? a_ms : b_ms;
}

/* Poll, and drop unneeded memory once nothing has happened for a while. */
static void wait_for_events(struct shim *shim, struct pollfd *fds, size_t count, int timeout_ms)
{
    int idle_ms = clock_steady_ms() >= shim->shrink_by_ms ? 0
                  : shim->has_grown                       ? IDLE_AFTER_WORK_MS
                                                          : IDLE_MS;

    if (timeout_ms >= 0 && timeout_ms <= idle_ms) {
        poll(fds, count, timeout_ms);
        return;
    }
    if (idle_ms && poll(fds, count, idle_ms) != 0)
        return;
    shim->shrink_by_ms = clock_steady_ms() + BUSY_MS;
    shim->has_grown = false;
    footprint_poll(shim->footprint, fds, count, timeout_ms < 0 ? -1 : timeout_ms - idle_ms);
}

/* Kill the task if it has lost its lease. Returns false while it waits for the first grant. */
static bool check_lease(struct shim *shim)
{
    const char *reason;
    enum lease_verdict verdict =
        shim->lease ? lease_guard_check(shim->lease, &reason) : LEASE_VALID;

    if (verdict == LEASE_LOST) {
        shim_task_kill(shim->task, reason);
        lease_guard_end_task(steal(shim->lease));
    }
    return verdict != LEASE_AWAITED;
}

static int supervise(struct shim *shim)
{
    int r = publish_state(shim); /* From here on the agent knows that the task is supervised. */

    while (r == 0 && !shim_task_is_finished(shim->task)) {
        struct pollfd fds[2 + SHIM_TASK_POLLS] = {{.fd = shim->signals, .events = POLLIN},
                                                  {.fd = shim->socket, .events = POLLIN}};
        size_t count = 2;
        int timeout_ms;

        if (check_lease(shim) && !shim->preparing)
            shim_task_advance(shim->task);
        timeout_ms = shim_task_tick(shim->task);
        r = publish_state(shim);
        if (r < 0 || shim_task_is_finished(shim->task))
            break;
        count += shim_task_poll(shim->task, fds + count);
        wait_for_events(shim, fds, count, min_timeout(timeout_ms, retry_delay_ms(shim)));
        check_lease(shim); /* Before logs, which may block, and before a container is restarted. */
        shim_task_read_logs(shim->task);
        if (fds[1].revents)
            shim_task_read_requests(shim->task, shim->socket);
        handle_signals(shim);
    }
    return err_up(r);
}

static int open_signals(void)
{
    sigset_t set;

    sigemptyset(&set);
    sigaddset(&set, SIGTERM);
    sigaddset(&set, SIGCHLD);
    sigaddset(&set, SIGCONT); /* From the lease's timer. */
    sigaddset(&set, NETWORK_PUBLIC_SIGNAL);
    sigaddset(&set, EVICTION_SIGNAL);
    sigprocmask(SIG_SETMASK, &set, NULL);
    return signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
}

/* Open the socket that notifies the agent, and for containers also receives requests. The task can
 * run without those. */
static int open_socket(const Supervise__Spec *spec)
{
    static const struct sockaddr_un own = {.sun_family = AF_UNIX, .sun_path = CONTROL_SOCKET};
    int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

    if (*spec->runtime && fchmod(fd, 0600) == 0)
        (void)bind(fd, (const struct sockaddr *)&own, sizeof own);
    return fd;
}

/* Write an error to shim.log. Returns r. */
static int log_failure(const char *what, int r)
{
    if (r < 0)
        fprintf(stderr, "%s: %s (%s)\n", what, strerror(-r), err_trace());
    return r;
}

/* Runs in the preparing child. Returns its exit code. */
static int prepare_in_child(const Supervise__Spec *spec)
{
    Supervise__Prepared prepared = SUPERVISE__PREPARED__INIT;
    scope(text_free) char *error = file_systems_probe(spec);
    scope(text_free) char *problem = NULL;

    if (!error) {
        rebuild_into_store(spec);
        return log_failure("task up", *spec->runtime ? task_up(spec) : directories_prepare(spec)) <
               0;
    }
    prepared.problem = problem = mem_format("ResourceInitializationError: %s", error);
    log_failure("task up", task_dir_write_prepared(".", &prepared));
    return EXIT_UNREACHABLE;
}

/* Prepare images, networks and volumes in a child, because that may take long and a stop must be
 * handled meanwhile. The child does not exec, which would cost half as much as starting a
 * container. */
static int prepare(struct shim *shim, const Supervise__Spec *spec)
{
    pid_t shim_pid = getpid();

    if (!*spec->runtime && (!spec->definition || spec->definition->n_volumes == 0))
        return 0;
    shim->preparing = fork();
    if (shim->preparing < 0)
        return err_new(-errno);
    if (shim->preparing == 0) {
        prctl(PR_SET_PDEATHSIG, SIGKILL);
        _exit(getppid() != shim_pid ? 1 : prepare_in_child(spec));
    }
    return 0;
}

/* Kill what is left of the task before it counts as stopped, because it might still write. */
static void clean_up(const Supervise__Spec *spec, const char *dir)
{
    while (*spec->runtime && task_kill(spec) == -EBUSY)
        continue;
    if (*spec->runtime) {
        log_failure("end", task_end(spec, dir));
        return;
    }
    remove_cgroups(spec->task_id, spec->n_cgroups, spec->cgroups);
    if (spec->definition)
        log_failure("end", volumes_remove_drafts(spec));
}

/* Run the task to completion. Takes ownership of `spec`. The task does not run if its first state
 * cannot be written. */
static int run(Supervise__Spec *spec, const struct footprint *footprint)
{
    scope(shim_task_free) struct shim_task *task = shim_task_new(spec);
    /* Resolve it while the directory exists. */
    scope(text_free) char *dir = realpath("../..", NULL);
    scope(lease_guard_close) struct lease_guard *lease = NULL;
    struct shim shim = {.task = task,
                        .footprint = footprint,
                        .has_grown = true,
                        .shrink_by_ms = clock_steady_ms() + IDLE_MS};
    int r;

    shim.socket = open_socket(spec);
    shim.signals = open_signals();
    if (shim.signals < 0 || prctl(PR_SET_CHILD_SUBREAPER, 1) < 0)
        return err_new(-errno);
    r = spec->assignment && spec->assignment->lease_ms ? lease_guard_open(spec, &lease) : 0;
    shim.lease = lease;
    if (r == 0)
        r = prepare(&shim, spec);
    if (r == 0)
        r = supervise(&shim);
    if (shim.lease)
        lease_guard_end_task(shim.lease);
    /* The process blocked on the file system was killed, and may never exit. */
    if (!shim.is_fs_unreachable)
        process_kill_descendants(); /* Kill everything that the containers left running. */
    shim_task_read_logs(task);
    clean_up(spec, dir);
    if (r == 0) {
        shim_task_end(task);
        r = publish_final_state(&shim);
    }
    if (*spec->runtime)
        log_failure("remove", task_remove(spec, dir));
    return err_up(r);
}

/* Supervise the task whose directory is the working directory. */
static int supervise_here(const struct footprint *footprint)
{
    Supervise__State *state = NULL;
    Supervise__Spec *spec;
    int lock, r;

    r = task_dir_lock(".", &lock);
    if (r != 0)
        return r < 0 ? err_up(r) : 0; /* Another supervisor holds the lock. */
    r = task_dir_read_state(".", &state);
    if (r == 0) { /* A task runs only once. */
        supervise__state__free_unpacked(state, NULL);
        return 0;
    }
    if (r < 0)
        return err_up(r);
    if (r == TASK_DIR_DAMAGED)
        return 0;
    r = task_dir_read_spec(".", &spec);
    if (r != 0)
        return r < 0 ? err_up(r) : err_new(-EINVAL);
    return err_up(run(spec, footprint));
}

/* Redirect errors to shim.log, and drop the fork server's standard streams. */
static void set_files(void)
{
    int null = open("/dev/null", O_RDWR | O_CLOEXEC);
    int log_fd = open("shim.log", O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0640);

    dup2(null, STDIN_FILENO);
    dup2(log_fd < 0 ? null : log_fd, STDERR_FILENO);
    file_close(null);
    file_close(log_fd);
}

/* OpenSSL needs a millisecond and some memory for its first digest. The fork server pays that once
 * for all supervisors, which look up images by digest. */
static void warm_up(void)
{
    unsigned char digest[SHA256_DIGEST_LENGTH];

    SHA256((const unsigned char *)"", 0, digest);
}

int shim_main(int argc, char **argv)
{
    scope(footprint_free) struct footprint *footprint = NULL;
    int r;

    if (argc != 2 || isatty(STDIN_FILENO)) {
        fprintf(stderr, "usage: cais shim DIR/tasks/ID (started by the worker, not by hand)\n");
        return 2;
    }
    prctl(PR_SET_NAME, "cais-shim");
    signal(SIGPIPE, SIG_IGN);
    warm_up();
    footprint = footprint_new();
    if (!fork_server_serve(argv[1]))
        return 0;
    r = chdir(argv[1]) < 0 ? err_new(-errno) : 0;
    set_files();
    if (r == 0)
        r = supervise_here(footprint);
    if (r < 0)
        fprintf(stderr, "shim %s: %s (%s)\n", argv[1], strerror(-r), err_trace());
    return r < 0;
}
