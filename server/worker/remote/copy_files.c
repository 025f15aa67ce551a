#include "server/worker/remote/copy_files.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <sched.h>
#include <sys/prctl.h>

#include "server/base/mem.h"
#include "server/base/number.h"
#include "server/base/text.h"
#include "server/system/procfs.h"
#include "server/system/tar.h"
#include "server/worker/images/image_layer.h"
#include "server/worker/runtime/task_dir.h"
#include "server/worker/volumes/file_systems.h"
#include "storage/files/file.h"

enum { OWN_FDS = STDERR_FILENO + 1 }; /* /proc/self/fd, which the container's /proc lacks. */

/* Open /proc/PID of the container's main process, or return -1. */
static int open_main_process(const char *name)
{
    Supervise__State *state;
    struct procfs_stat status;
    uint32_t pid = 0;
    char path[32];
    int fd;

    if (task_dir_read_state(".", &state) != 0)
        return -1;
    for (size_t i = 0; state->report && i < state->report->n_containers; i++)
        if (text_equals(state->report->containers[i]->name, name))
            (void)number_parse_u32(state->report->containers[i]->runtime_id, 1, INT32_MAX, &pid);
    snprintf(path, sizeof path, "/proc/%u", pid);
    fd = open(path, O_PATH | O_DIRECTORY | O_CLOEXEC);
    /* The pid may have been reused, but not by another child of this supervisor. */
    if (procfs_read_stat((pid_t)pid, &status) < 0 || status.parent != (pid_t)state->pid) {
        file_close(fd);
        fd = -1;
    }
    supervise__state__free_unpacked(state, NULL);
    return fd;
}

/* Become the container's root, with only its files, the standard streams and OWN_FDS in reach. The
 * process stays outside its PID namespace, so the container cannot see it. */
static const char *confine_to(const Supervise__Container *container)
{
    const int process = open_main_process(container->name);
    const int root = openat(process, "root", O_PATH | O_DIRECTORY | O_CLOEXEC);
    const int users = openat(process, "ns/user", O_RDONLY | O_CLOEXEC);
    const int own_fds = open("/proc/self/fd", O_PATH | O_DIRECTORY | O_CLOEXEC);
    int r;

    if (root < 0 || users < 0)
        return "the container is not running";
    if (fchdir(root) < 0 ||
        (container->users && (setns(users, CLONE_NEWUSER) < 0 || setgroups(0, NULL) < 0 ||
                              setgid(0) < 0 || setuid(0) < 0)))
        r = -errno;
    else
        r = prctl(PR_SET_DUMPABLE, 0) < 0 ? -errno : image_layer_confine(".");
    if (r >= 0 && dup2(own_fds, OWN_FDS) < 0)
        r = -errno;
    closefrom(OWN_FDS + 1);
    return r < 0 ? mem_format("cannot enter the container: %s", strerror(-r)) : NULL;
}

static int write_standard_output(void *context, struct bytes block)
{
    (void)context;
    return file_write_all(STDOUT_FILENO, block);
}

const char *copy_files_run(const Supervise__Container *container, char *const *args)
{
    const bool is_out = text_equals(args[0], "out");
    const char *const *options = (const char *const *)args + 2;
    const char *problem;

    if ((!is_out && !text_equals(args[0], "in")) || !args[1] || !*args[1])
        return "a copy needs `in` or `out`, and a path";
    if (!container->image)
        return "the task is a plain process, and this needs a container";
    if (file_systems_forbid_root(container))
        return "files are copied as root, which a file system of the container forbids";
    problem = confine_to(container);
    if (problem)
        return problem;
    if (is_out)
        return tar_pack(&(struct tar_source){.path = args[1],
                                             .name = tar_top_name(args[1]),
                                             .follows_link = text_in_list("follow", options),
                                             .own_fds = OWN_FDS,
                                             .write = write_standard_output});
    return tar_unpack(&(struct tar_target){.fd = STDIN_FILENO,
                                           .destination = args[1],
                                           .needs_directory = text_in_list("directory", options),
                                           .keeps_owners = text_in_list("archive", options),
                                           .syncs = true});
}
