#include "server/worker/oci/pause_process.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/number.h"
#include "server/system/program.h"
#include "storage/files/file.h"

enum {
    START_TIMEOUT_MS = 10000,
    SHM_MIB = 64, /* Docker's default. */
};

static const char shm_path[] = "/dev/shm"; /* A directory that exists on every host. */

bool pause_process_is_needed(const Supervise__Spec *spec)
{
    const Ecs__RegisterTaskDefinitionRequest *definition = spec->definition;

    return (definition->has_pid_mode && definition->pid_mode == ECS__PID_MODE__VALUE__task) ||
           (definition->has_ipc_mode && definition->ipc_mode == ECS__IPC_MODE__VALUE__task);
}

/* ---- starting the pause process */

/* The largest sharedMemorySize of the containers. */
static int32_t shm_mib(const Supervise__Spec *spec)
{
    int32_t max_mib = 0;

    for (size_t i = 0; i < spec->n_containers; i++) {
        const Ecs__LinuxParameters *parameters = spec->containers[i]->definition->linux_parameters;

        if (parameters && parameters->shared_memory_size > max_mib)
            max_mib = parameters->shared_memory_size;
    }
    return max_mib ? max_mib : SHM_MIB;
}

char *pause_process_start(const Supervise__Spec *spec, const struct task_users *users,
                          uint32_t *out_pid)
{
    scope(text_free) char *marker = mem_format("CAIS_TASK_ID=%s", spec->task_id);
    scope(text_free) char *first = mem_format("%u", users->first);
    scope(text_free) char *size = mem_format("%d", shm_mib(spec));
    scope(text_free) char *user_namespace = mem_format("%d", users->namespace_fd);
    scope(buffer_fini) struct buffer output = {0};
    const struct program program = {
        .argv = (const char *const[]){"/proc/self/exe", "hold", first, size, user_namespace, NULL},
        .environment = (const char *const[]){marker, NULL},
        .timeout_ms = START_TIMEOUT_MS,
        .held_fd = users->namespace_fd,
    };
    char *problem = NULL;
    int r = program_run(&program, &output, &problem);

    if (r < 0)
        return mem_format("start the pause process: %s", strerror(-r));
    if (r == 0)
        *out_pid = (uint32_t)number_prefix(buffer_text(&output));
    return problem;
}

/* ---- inside the pause process. Each step returns NULL, or the name of the failed step with errno
 * set. */

/* Make a tmpfs the root directory. Nothing else on the host stays visible, because containers can
 * inspect the root directories of other processes. */
static const char *pivot_to_shm(const char *first, const char *mib)
{
    scope(text_free) char *options =
        mem_format("mode=1777,uid=%s,gid=%s,size=%sm", first, first, mib);

    if (unshare(CLONE_NEWNS) < 0 || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) < 0)
        return "mount namespace";
    if (mount("shm", shm_path, "tmpfs", MS_NOSUID | MS_NODEV | MS_NOEXEC, options) < 0)
        return "mount shared memory";
    if (chdir(shm_path) < 0 || syscall(SYS_pivot_root, ".", ".") < 0 ||
        umount2(".", MNT_DETACH) < 0)
        return "root directory";
    return NULL;
}

static const char *enter_namespaces(int users)
{
    if (users && (setns(users, CLONE_NEWUSER) < 0 || setgid(0) < 0 || setuid(0) < 0))
        return "user namespace";
    return unshare(CLONE_NEWPID | CLONE_NEWIPC) < 0 ? "namespaces" : NULL;
}

static _Noreturn void pause_forever(void)
{
    setsid();
    close_range(0, ~0U, 0);
    prctl(PR_SET_NAME, "cais-hold");
    prctl(PR_SET_DUMPABLE, 0); /* No ptrace(2) by others. */
    signal(SIGCHLD, SIG_IGN);  /* The kernel reaps children. */
    for (;;)
        pause();
}

int pause_process_main(int argc, char **argv)
{
    const char *failed;
    pid_t pid;

    if (argc != 4) {
        fprintf(stderr, "usage: cais hold FIRST_ID MIB USERS (started by the worker)\n");
        return 2;
    }
    failed = pivot_to_shm(argv[1], argv[2]);
    if (!failed)
        failed = enter_namespaces((int)strtol(argv[3], NULL, 10));
    pid = failed ? -1 : fork();
    if (pid == 0)
        pause_forever();
    if (pid < 0) {
        fprintf(stderr, "%s: %s\n", failed ? failed : "fork", strerror(errno));
        return 1;
    }
    /* No exit handlers: LeakSanitizer's hangs in the new namespaces. */
    _exit(dprintf(STDOUT_FILENO, "%d\n", (int)pid) < 0);
}

/* ---- sharing its namespaces */

char *pause_process_path(uint32_t pause_pid, const char *name)
{
    return mem_format("/proc/%u/ns/%s", pause_pid, name);
}

/* Clone the root mount of the mount namespace `pause_ns`, and return to `own_ns`. Returns a
 * descriptor or -errno. */
static int copy_root(int own_ns, int pause_ns)
{
    int tree, r;

    if (setns(pause_ns, CLONE_NEWNS) < 0)
        return err_new(-errno);
    tree = open_tree(AT_FDCWD, "/", OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC);
    r = tree < 0 ? err_new(-errno) : tree;
    return setns(own_ns, CLONE_NEWNS) < 0 ? err_new(-errno) : r;
}

int pause_process_mount_shm(uint32_t pause_pid, const char *target)
{
    scope(text_free) char *path = pause_process_path(pause_pid, "mnt");
    scope(file_close) int own_ns = open("/proc/self/ns/mnt", O_RDONLY | O_CLOEXEC);
    scope(file_close) int cwd = open(".", O_PATH | O_DIRECTORY | O_CLOEXEC);
    scope(file_close) int pause_ns = open(path, O_RDONLY | O_CLOEXEC);
    scope(file_close) int tree = -1;

    if (own_ns < 0 || cwd < 0 || pause_ns < 0)
        return err_new(-errno);
    tree = copy_root(own_ns, pause_ns);
    if (tree < 0)
        return err_up(tree);
    if (fchdir(cwd) < 0 || move_mount(tree, "", AT_FDCWD, target, MOVE_MOUNT_F_EMPTY_PATH) < 0)
        return err_new(-errno);
    return 0;
}
