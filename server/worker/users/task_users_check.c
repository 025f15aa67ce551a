/*
 * Tests each feature that containers with their own users need, in a child process whose namespaces
 * disappear with it.
 */
#include <fcntl.h>
#include <sched.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/worker/runtime/task_dir.h"
#include "server/worker/users/id_range.h"
#include "server/worker/users/task_users.h"
#include "server/worker/users/user_namespace.h"

enum { PATH_BYTES = 32 };

enum probe_result { PROBE_OK, NO_USER_NS, NO_MAP, NO_OVERLAY, NO_KERNEL_FILES };

/* Mount points for the tests. */
static const char *const mount_points[] = {"/run/files", "/run/upper", "/run/work", "/run/root"};

/* Mount a tmpfs on /run, which may hide `dir`. *out_dir_fd still refers to `dir`. */
static bool mount_scratch(const char *dir, int *out_dir_fd)
{
    scope(text_free) char *nearest = task_dir_nearest(dir);

    if (unshare(CLONE_NEWNS) < 0 || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) < 0)
        return false;
    *out_dir_fd = open(nearest, O_PATH);
    if (mount("none", "/run", "tmpfs", 0, "mode=755") < 0)
        return false;
    for (size_t i = 0; i < sizeof mount_points / sizeof *mount_points; i++)
        mkdir(mount_points[i], 0755);
    return true;
}

/* The kernel lets a new user namespace mount proc and sysfs only if no parts of them are masked
 * here. */
static bool mount_kernel_files(int user_ns)
{
    int status = -1;
    pid_t pid;

    if (setns(user_ns, CLONE_NEWUSER) < 0 ||
        unshare(CLONE_NEWNS | CLONE_NEWPID | CLONE_NEWNET | CLONE_NEWIPC) < 0)
        return false;
    pid = fork(); /* The child is in the new PID namespace. */
    if (pid == 0)
        _exit(mount("proc", "/run/root", "proc", 0, NULL) < 0 ||
              mount("sysfs", "/run/root", "sysfs", 0, NULL) < 0);
    return pid > 0 && waitpid(pid, &status, 0) == pid && status == 0;
}

static enum probe_result run_probe(const char *dir)
{
    char path[PATH_BYTES];
    int dir_fd, user_ns;

    if (!mount_scratch(dir, &dir_fd) || user_ns_create(ID_RANGE_FIRST, &user_ns) < 0)
        return NO_USER_NS;
    snprintf(path, sizeof path, "/proc/self/fd/%d", dir_fd);
    if (user_ns_mount_mapped(user_ns, path, mount_points[0]) < 0)
        return NO_MAP;
    if (mount("overlay", mount_points[3], "overlay", 0,
              "lowerdir=/run/files,upperdir=/run/upper,workdir=/run/work") < 0)
        return NO_OVERLAY;
    return mount_kernel_files(user_ns) ? PROBE_OK : NO_KERNEL_FILES;
}

char *task_users_unavailable_reason(const char *dir)
{
    int status = 0;
    pid_t pid = fork();

    if (pid == 0)
        _exit((int)run_probe(dir));
    if (pid < 0 || waitpid(pid, &status, 0) != pid || !WIFEXITED(status))
        return mem_string("the test could not be run");
    switch (WEXITSTATUS(status)) {
    case PROBE_OK:
        return NULL;
    case NO_MAP:
        return mem_format(
            "the file system of %s does not support id-mapped mounts; ext4, XFS and btrfs do", dir);
    case NO_OVERLAY:
        return mem_string("the kernel's overlayfs does not support id-mapped mounts: Linux 5.19 or "
                          "later is needed");
    case NO_KERNEL_FILES:
        return mem_string("/proc or /sys is partly masked, as in a container, so it cannot be "
                          "mounted in a user namespace");
    default:
        return mem_string(
            user_ns_is_initial()
                ? "the kernel does not allow user namespaces (sysctl user.max_user_namespaces)"
                : "this process is in a user namespace that has too few ids");
    }
}
