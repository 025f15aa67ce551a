#include "server/worker/network/network_namespace.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <net/if.h>
#include <sched.h>
#include <stdint.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/socket.h>
#include <sys/statfs.h>
#include <unistd.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/base/text.h"
#include "server/worker/network/public/ipv6.h"
#include "server/worker/users/user_namespace.h"
#include "storage/files/file.h"

enum { GROUP_LAST = INT32_MAX }; /* The highest id that ping_group_range accepts. */

static const char own_netns_path[] = "/proc/thread-self/ns/net";

static void set_address(struct sockaddr *out, const char *address)
{
    struct sockaddr_in *v4 = (struct sockaddr_in *)out;

    v4->sin_family = AF_INET;
    must_do(inet_pton(AF_INET, address, &v4->sin_addr) == 1);
}

/* Bring the loopback interface up, and give it a second address ("lo:0"). */
static int bring_up_loopback(void)
{
    scope(file_close) int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    struct ifreq flags = {.ifr_name = "lo", .ifr_flags = IFF_UP};
    struct ifreq address = {.ifr_name = "lo:0"}, mask = {.ifr_name = "lo:0"};

    set_address(&address.ifr_addr, NETNS_METADATA_ADDRESS);
    set_address(&mask.ifr_netmask, "255.255.255.255");
    if (fd < 0 || ioctl(fd, SIOCSIFFLAGS, &flags) < 0 || ioctl(fd, SIOCSIFADDR, &address) < 0 ||
        ioctl(fd, SIOCSIFNETMASK, &mask) < 0)
        return err_new(-errno);
    return 0;
}

/* Return the highest group id that the kernel accepts in a setting, which must be mapped in this
 * user namespace. */
static unsigned long last_group(void)
{
    scope(file_fclose) FILE *map = fopen("/proc/self/gid_map", "re");
    unsigned long first, outside, count, last = 0;

    while (map && fscanf(map, "%lu %lu %lu", &first, &outside, &count) == 3)
        if (first + count - 1 > last)
            last = first + count - 1;
    return last < GROUP_LAST ? last : GROUP_LAST;
}

/* Let all users listen on low ports and ping: the namespace has no host services to protect. */
static int trust_users(void)
{
    scope(text_free) char *groups = mem_format("0 %lu", last_group());
    int r = file_write_setting("/proc/sys/net/ipv4/ip_unprivileged_port_start", "0");

    return err_up(r < 0 ? r : file_write_setting("/proc/sys/net/ipv4/ping_group_range", groups));
}

static int set_up_and_mount(const char *path)
{
    int r = bring_up_loopback();

    if (r == 0)
        r = trust_users();
    if (r == 0)
        r = ipv6_ignore_router_adverts();
    if (r < 0)
        return err_up(r);
    return mount(own_netns_path, path, NULL, MS_BIND, NULL) < 0 ? err_new(-errno) : 0;
}

/* Must succeed: a thread left in a task's namespace would continue on the task's network. */
static void restore_netns(int original)
{
    must(setns(original, CLONE_NEWNET) == 0);
}

/* Move this thread to a new network namespace. */
static int enter_new_netns(int user_space)
{
    scope(file_close) int netns_fd = -1;
    int r;

    if (!user_space)
        return unshare(CLONE_NEWNET) < 0 ? err_new(-errno) : 0;
    r = user_ns_create_network(user_space, &netns_fd);
    if (r < 0)
        return err_up(r);
    return setns(netns_fd, CLONE_NEWNET) < 0 ? err_new(-errno) : 0;
}

int netns_create(const char *path, int user_space)
{
    scope(file_close) int original = open(own_netns_path, O_RDONLY | O_CLOEXEC);
    scope(file_close) int file = open(path, O_RDONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    int r;

    r = original < 0 || file < 0 ? err_new(-errno) : enter_new_netns(user_space);
    if (r == 0) {
        r = set_up_and_mount(path);
        restore_netns(original);
    }
    if (r < 0 && file >= 0)
        unlink(path);
    return err_up(r);
}

bool netns_exists(const char *path)
{
    struct statfs fs;

    return statfs(path, &fs) == 0 && fs.f_type == NSFS_MAGIC;
}

int netns_open(const char *path, int *out_fd)
{
    scope(file_close) int fd = open(path ? path : own_netns_path, O_RDONLY | O_CLOEXEC);
    struct statfs fs;

    if (fd < 0 || fstatfs(fd, &fs) < 0)
        return err_new(errno == ENOENT ? -ESRCH : -errno);
    if (fs.f_type != NSFS_MAGIC)
        return err_new(-ESRCH);
    *out_fd = fd;
    fd = -1;
    return 0;
}

int netns_run_in(int netns_fd, int (*work)(void *context), void *context)
{
    scope(file_close) int original = open(own_netns_path, O_RDONLY | O_CLOEXEC);
    int r;

    if (original < 0 || setns(netns_fd, CLONE_NEWNET) < 0)
        return err_new(-errno);
    r = work(context);
    restore_netns(original);
    return r;
}

int netns_run(const char *path, int (*work)(void *context), void *context)
{
    scope(file_close) int netns_fd = open(path, O_RDONLY | O_CLOEXEC);

    return netns_fd < 0 ? err_new(-errno) : netns_run_in(netns_fd, work, context);
}

/* The kernel accepts replies from other loopback addresses only with route_localnet.
 * rules_write_netns() blocks everything else that this would let in. */
int netns_shorten_loopback(void)
{
    scope(file_close) int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    struct ifreq mask = {.ifr_name = "lo"};

    set_address(&mask.ifr_netmask, "255.255.0.0");
    if (fd < 0 || ioctl(fd, SIOCSIFNETMASK, &mask) < 0)
        return err_new(-errno);
    return err_up(file_write_setting("/proc/sys/net/ipv4/conf/all/route_localnet", "1"));
}

bool netns_is_beyond_loopback(const char *address)
{
    return text_starts_with(address, "127.") && !text_starts_with(address, "127.0.");
}

/* Bring the interface down, because something may still hold the namespace, and its address will be
 * reassigned. */
static int bring_down(void *context)
{
    scope(file_close) int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    struct ifreq down = {.ifr_name = "eth0"};

    (void)context;
    if (fd < 0 || (ioctl(fd, SIOCSIFFLAGS, &down) < 0 && errno != ENODEV))
        return err_new(-errno);
    return 0;
}

int netns_remove(const char *path)
{
    int r = netns_exists(path) ? netns_run(path, bring_down, NULL) : 0;

    if (r < 0)
        return err_up(r);
    /* EINVAL means that nothing is mounted on the file. */
    if (umount2(path, MNT_DETACH) < 0 && errno != EINVAL && errno != ENOENT)
        return err_new(-errno);
    return 0;
}
