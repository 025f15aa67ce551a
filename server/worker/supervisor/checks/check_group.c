#include "server/worker/supervisor/checks/check_group.h"

#include <fcntl.h>
#include <linux/magic.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/worker/runtime/cgroup.h"
#include "storage/files/file.h"

/* Mount points of the cgroup v2 tree on v2-only hosts and on hybrid systemd hosts. */
static const char v2_root[] = "/sys/fs/cgroup";
static const char hybrid_v2_root[] = "/sys/fs/cgroup/unified";

static bool is_version_2(const char *root)
{
    struct statfs fs;

    return statfs(root, &fs) == 0 && fs.f_type == CGROUP2_SUPER_MAGIC;
}

bool check_group_is_inner(void)
{
    return is_version_2(v2_root);
}

/* Create a group and its missing parents. */
static void create_groups(const char *root, char *path)
{
    for (char *at = path + strlen(root) + 1; (at = strchr(at, '/')); *at++ = '/') {
        *at = '\0';
        mkdir(path, 0755);
    }
    mkdir(path, 0755);
}

int check_group_open(const Supervise__Spec *spec, const Supervise__Container *container)
{
    const char *root = is_version_2(v2_root)          ? v2_root
                       : is_version_2(hybrid_v2_root) ? hybrid_v2_root
                                                      : NULL;
    scope(text_free) char *group = cgroup_of_container(spec->cgroup_path, container->name);
    scope(text_free) char *path = NULL;

    if (!root)
        return -1;
    path = mem_format("%s%s/" CHECK_GROUP, root, group);
    create_groups(root, path);
    return open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
}

/* Write to cgroup.kill (Linux 5.14), which no fork can escape. Returns false if the kernel does not
 * have it. */
static bool kill_at_once(int group)
{
    scope(file_close) int fd = openat(group, "cgroup.kill", O_WRONLY | O_CLOEXEC);

    return fd >= 0 && write(fd, "1", 1) == 1;
}

void check_group_kill(int group, pid_t spared_pid)
{
    scope(text_free) char *dir = NULL;

    if (group < 0 || (!spared_pid && kill_at_once(group)))
        return;
    dir = mem_format("/proc/self/fd/%d", group);
    cgroup_kill_except(dir, spared_pid);
}
