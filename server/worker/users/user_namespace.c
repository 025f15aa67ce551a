#include "server/worker/users/user_namespace.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/nsfs.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "server/base/bytes.h"
#include "server/base/err.h"
#include "server/worker/users/id_range.h"
#include "storage/files/file.h"

enum {
    STACK_BYTES = 16384,
    LINE_BYTES = 64,
};

static const ino_t initial_inode = 0xEFFFFFFD; /* The kernel's PROC_USER_INIT_INO. */

bool user_ns_is_initial(void)
{
    struct stat st;

    return stat("/proc/self/ns/user", &st) == 0 && st.st_ino == initial_inode;
}

/* ---- creating a namespace */

/* Keep the namespace alive until the parent has opened it. */
static _Noreturn void hold(pid_t parent)
{
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    while (getppid() == parent)
        pause();
    _exit(0);
}

static int open_proc_file(pid_t pid, const char *name, int flags)
{
    char path[LINE_BYTES];
    int fd;

    snprintf(path, sizeof path, "/proc/%d/%s", (int)pid, name);
    fd = open(path, flags | O_CLOEXEC);
    return fd < 0 ? err_new(-errno) : fd;
}

static int write_map(pid_t pid, const char *name, const struct buffer *map)
{
    scope(file_close) int fd = open_proc_file(pid, name, O_WRONLY);

    if (fd < 0)
        return err_up(fd);
    return write(fd, map->base, map->len) != (ssize_t)map->len ? err_new(-errno) : 0;
}

static int set_up(pid_t pid, const struct buffer *users, const struct buffer *groups, int *out_fd)
{
    int r = write_map(pid, "uid_map", users);

    if (r == 0)
        r = write_map(pid, "gid_map", groups);
    if (r == 0)
        r = open_proc_file(pid, "ns/user", O_RDONLY);
    if (r < 0)
        return err_up(r);
    *out_fd = r;
    return 0;
}

/* Create a namespace with these id maps. */
static int create_namespace(const struct buffer *users, const struct buffer *groups, int *out_fd)
{
    pid_t parent = getpid();
    pid_t pid = (pid_t)syscall(SYS_clone, CLONE_NEWUSER | SIGCHLD, 0, 0, 0, 0);
    int r;

    if (pid < 0)
        return err_new(-errno);
    if (pid == 0)
        hold(parent);
    r = set_up(pid, users, groups, out_fd);
    kill(pid, SIGKILL);
    waitpid(pid, NULL, 0);
    return err_up(r);
}

int user_ns_create(uint32_t first, int *out_fd)
{
    scope(buffer_fini) struct buffer map = {0};

    buffer_append_format(&map, "0 %u %d", first, ID_RANGE_SIZE);
    return err_up(create_namespace(&map, &map, out_fd));
}

int user_ns_create_for_files(uint32_t first, const uint32_t *high_ids, size_t count, int *out_fd)
{
    enum { AFTER_SPARE = ID_RANGE_SPARE_FIRST + ID_RANGE_SPARE };
    scope(buffer_fini) struct buffer map = {0};

    buffer_append_format(&map, "0 %u %d\n%d %u %d\n", first, ID_RANGE_SPARE_FIRST, AFTER_SPARE,
                         first + AFTER_SPARE, ID_RANGE_SIZE - AFTER_SPARE);
    for (size_t i = 0; i < count && i < ID_RANGE_SPARE; i++)
        buffer_append_format(&map, "%u %u 1\n", high_ids[i],
                             first + ID_RANGE_SPARE_FIRST + (uint32_t)i);
    return err_up(create_namespace(&map, &map, out_fd));
}

static void map_single(uint32_t id, uint32_t machine_id, bool keeps_others, struct buffer *map)
{
    buffer_append_format(map, "%u %u 1\n", id, machine_id);
    if (keeps_others && id > 0)
        buffer_append_format(map, "0 0 %u\n", id < ID_RANGE_SIZE ? id : ID_RANGE_SIZE);
    if (keeps_others && id + 1 < ID_RANGE_SIZE)
        buffer_append_format(map, "%u %u %u\n", id + 1, id + 1, ID_RANGE_SIZE - id - 1);
}

int user_ns_create_single(uint32_t uid, uint32_t gid, uint32_t machine_uid, uint32_t machine_gid,
                          bool keeps_others, int *out_fd)
{
    scope(buffer_fini) struct buffer users = {0};
    scope(buffer_fini) struct buffer groups = {0};

    map_single(uid, machine_uid, keeps_others, &users);
    map_single(gid, machine_gid, keeps_others, &groups);
    return err_up(create_namespace(&users, &groups, out_fd));
}

struct squashing {
    uint32_t first, own;
    bool keeps_all; /* Keep all ids but 0, rather than only `own`. */
};

/* Return the host id as which a file's owner appears. */
static uint32_t squashed_id(struct squashing squashing, uint32_t id)
{
    if (id == USER_NS_NOBODY && id != squashing.own)
        return squashing.first;
    return id != 0 && (squashing.keeps_all || id == squashing.own) ? squashing.first + id : id;
}

static void map_squashing(struct squashing squashing, struct buffer *map)
{
    for (uint32_t start = 0, end = 1; start < ID_RANGE_SIZE; start = end++) {
        uint32_t host_id = squashed_id(squashing, start);

        while (end < ID_RANGE_SIZE && squashed_id(squashing, end) == host_id + (end - start))
            end++;
        buffer_append_format(map, "%u %u %u\n", start, host_id, end - start);
    }
}

int user_ns_create_squashing(uint32_t first, uint32_t uid, uint32_t gid, int *out_fd)
{
    scope(buffer_fini) struct buffer users = {0};
    scope(buffer_fini) struct buffer groups = {0};

    map_squashing((struct squashing){first, uid, false}, &users);
    map_squashing((struct squashing){first, gid, true}, &groups);
    return err_up(create_namespace(&users, &groups, out_fd));
}

/* ---- namespaces that it owns */

struct network_job {
    int user_ns;
    int network; /* A descriptor or -errno. */
};

/* Runs in a separate process, because a process cannot leave a user namespace. Shares the parent's
 * memory and descriptors. */
static int run_network_job(void *context)
{
    struct network_job *network_job = context;

    if (setns(network_job->user_ns, CLONE_NEWUSER) < 0 || unshare(CLONE_NEWNET) < 0)
        network_job->network = -errno;
    else
        network_job->network = open("/proc/self/ns/net", O_RDONLY | O_CLOEXEC);
    return 0;
}

int user_ns_create_network(int user_ns, int *out_fd)
{
    _Alignas(16) char stack[STACK_BYTES];
    struct network_job network_job = {.user_ns = user_ns, .network = -ECHILD};
    pid_t pid = clone(run_network_job, stack + sizeof stack,
                      CLONE_VM | CLONE_VFORK | CLONE_FILES | SIGCHLD, &network_job);

    if (pid < 0)
        return err_new(-errno);
    waitpid(pid, NULL, 0);
    if (network_job.network < 0)
        return err_new(network_job.network);
    *out_fd = network_job.network;
    return 0;
}

int user_ns_open_owner(const char *path, int *out_fd)
{
    scope(file_close) int fd = open(path, O_RDONLY | O_CLOEXEC);
    int user_ns = fd < 0 ? -1 : ioctl(fd, NS_GET_USERNS);

    if (user_ns < 0)
        return err_new(-errno);
    *out_fd = user_ns;
    return 0;
}

/* ---- files */

int user_ns_mount_mapped(int user_ns, const char *source, const char *target)
{
    struct mount_attr map = {.attr_set = MOUNT_ATTR_IDMAP, .userns_fd = (unsigned)user_ns};
    scope(file_close) int tree =
        open_tree(AT_FDCWD, source, OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC | AT_RECURSIVE);

    if (tree < 0 || mount_setattr(tree, "", AT_EMPTY_PATH | AT_RECURSIVE, &map, sizeof map) < 0)
        return err_new(-errno);
    if (target && move_mount(tree, "", AT_FDCWD, target, MOVE_MOUNT_F_EMPTY_PATH) < 0)
        return err_new(-errno);
    return 0;
}
