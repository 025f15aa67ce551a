/*
 * There are two locks, both on directories. To find or create a worker network, a caller briefly
 * holds the machine's lock, and waits for no other lock meanwhile. To work in a worker network, it
 * holds that network's lock. A directory may be removed while others wait for its lock, so a
 * process that gets a lock checks that the path still refers to the same directory, and otherwise
 * starts again.
 */
#include "server/worker/network/network_subnet.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <net/if.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/base/crc32c.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/model/task/task_network.h"
#include "server/worker/runtime/tree.h"
#include "storage/files/directory.h"
#include "storage/files/file.h"

enum {
    ZONES = SUBNET_PARTS,
    NETS_PER_ZONE = 256,
};

static const uint32_t range_start = 0x0a400000, range_mask = 0xffc00000; /* 10.64.0.0/10. */

static const char root_path[] = WORKER_NETS_PATH;

/* ---- locks */

static bool is_same_directory(const char *path, int fd)
{
    struct stat at_path, opened;

    return stat(path, &at_path) == 0 && fstat(fd, &opened) == 0 &&
           at_path.st_dev == opened.st_dev && at_path.st_ino == opened.st_ino;
}

int network_lock_directory(const char *path, int *out_fd)
{
    scope(file_close) int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int r;

    if (fd < 0)
        return -errno;
    do
        r = flock(fd, LOCK_EX);
    while (r < 0 && errno == EINTR);
    if (r < 0)
        return -errno;
    if (!is_same_directory(path, fd))
        return -ENOENT;
    *out_fd = fd;
    fd = -1;
    return 0;
}

static int lock_machine(int *out_fd)
{
    int r;

    do {
        if (mkdir(root_path, 0700) < 0 && errno != EEXIST)
            return err_new(-errno);
        r = network_lock_directory(root_path, out_fd);
    } while (r == -ENOENT);
    return r < 0 ? err_new(r) : 0;
}

/* ---- owners of worker networks */

/* Return the directory of the worker that owns a network, or NULL if there is no such network or it
 * has no owner. The caller frees the result. */
static char *owner_of(const char *name)
{
    scope(text_free) char *link = mem_format("%s/%s/worker", root_path, name);
    char dir[PATH_MAX];
    ssize_t len = readlink(link, dir, sizeof dir - 1);

    if (len < 0)
        return NULL;
    dir[len] = '\0';
    return mem_string(dir);
}

/* Call each(context, name, owner) for every worker network until it returns true. Both strings are
 * borrowed. */
static int each_net(bool (*each)(void *context, const char *name, const char *owner), void *context)
{
    scope(directory_close) DIR *stream = NULL;
    int r = directory_open(root_path, &stream);
    bool done = false;

    for (const char *entry; !done && (entry = directory_read(stream, &r));) {
        scope(text_free) char *owner = owner_of(entry);

        done = owner && each(context, entry, owner);
    }
    return r == -EACCES ? 0 : err_up(r); /* Only root has worker networks. */
}

struct search {
    const char *dir;
    char *name;
};

static bool match_owner(void *context, const char *name, const char *owner)
{
    struct search *search = context;

    if (strcmp(owner, search->dir) != 0)
        return false;
    search->name = mem_string(name);
    return true;
}

/* Normalize the path, so that owners can be compared. A directory that is gone is compared as
 * written. */
static char *resolve(const char *dir)
{
    char *path = realpath(dir, NULL);

    return path ? path : mem_string(dir);
}

/* *out_name is NULL if the worker has no network. The caller frees it. */
static int find_name(const char *dir, char **out_name)
{
    scope(text_free) char *path = resolve(dir);
    struct search search = {.dir = path};
    int r = each_net(match_owner, &search);

    *out_name = search.name;
    return err_up(r);
}

struct orphans {
    char **dirs;
    size_t count;
};

static bool collect_orphan(void *context, const char *name, const char *owner)
{
    struct orphans *orphans = context;

    (void)name;
    if (access(owner, F_OK) == 0 || errno != ENOENT)
        return false;
    orphans->dirs = mem_resize(orphans->dirs, orphans->count + 1, sizeof *orphans->dirs);
    orphans->dirs[orphans->count++] = mem_string(owner);
    return false;
}

int worker_net_each_orphan(void (*each)(void *context, const char *dir), void *context)
{
    struct orphans orphans = {0};
    int r = each_net(collect_orphan, &orphans);

    for (size_t i = 0; i < orphans.count; i++) {
        each(context, orphans.dirs[i]);
        free(orphans.dirs[i]);
    }
    free(orphans.dirs);
    return err_up(r);
}

/* ---- choosing a subnet */

static uint32_t subnet_of(unsigned zone, unsigned worker)
{
    return range_start + ((zone * NETS_PER_ZONE + worker) << (32 - WORKER_NET_PREFIX));
}

struct routes {
    uint32_t *to, *mask;
    size_t count;
};

static void routes_free(struct routes routes)
{
    free(routes.to);
    free(routes.mask);
}
SCOPED(struct routes, routes_free);

struct route {
    char device[IF_NAMESIZE];
    uint32_t to, mask;
};

/* Read the next route from /proc/net/route, or return false at the end. Lines look like "eth0
 * 0000A8C0 00000000 0001 0 0 0 00FFFFFF ...", in host byte order. */
static bool route_next(FILE *file, struct route *out)
{
    char line[256];

    while (file && fgets(line, sizeof line, file)) {
        if (sscanf(line, "%15s %8x %*x %*x %*d %*d %*d %8x", out->device, &out->to, &out->mask) !=
            3)
            continue;
        out->to = __builtin_bswap32(out->to);
        out->mask = __builtin_bswap32(out->mask);
        return true;
    }
    return false;
}

/* Read the routes into 10.64.0.0/10. Wider routes do not matter, since the kernel prefers the most
 * specific one. */
static void routes_read(struct routes *out)
{
    scope(file_fclose) FILE *file = fopen("/proc/net/route", "re");
    struct route route;

    while (route_next(file, &route)) {
        if (route.mask < range_mask || !strcmp(route.device, "*")) /* "*" marks a reject route. */
            continue;
        out->to = mem_resize(out->to, out->count + 1, sizeof *out->to);
        out->mask = mem_resize(out->mask, out->count + 1, sizeof *out->mask);
        out->to[out->count] = route.to;
        out->mask[out->count++] = route.mask;
    }
}

static bool is_routed(const struct routes *routes, uint32_t subnet)
{
    for (size_t i = 0; i < routes->count; i++)
        if (((routes->to[i] ^ subnet) & routes->mask[i] & (~0U << (32 - WORKER_NET_PREFIX))) == 0)
            return true;
    return false;
}

/* Create the network's directory. An existing one has no owner, and was left by a killed
 * process. */
static int claim(const char *name, const char *dir)
{
    scope(text_free) char *path = mem_format("%s/%s", root_path, name);
    scope(text_free) char *link = mem_format("%s/worker", path);
    scope(text_free) char *owner = resolve(dir);
    int r = tree_remove(path);

    if (r < 0)
        return err_up(r);
    return mkdir(path, 0700) < 0 || symlink(owner, link) < 0 ? err_new(-errno) : 0;
}

/* Return the name of a free worker network, preferring the zone's own range, or NULL if there is
 * none. `avoided` may be NULL. The caller frees the result. */
static char *find_free(const char *zone, const char *address, const struct subnet_set *avoided)
{
    unsigned first_zone = subnet_part_of_zone(zone);
    unsigned first_worker = crc32c(0, address, strlen(address)) % NETS_PER_ZONE;
    scope(routes_free) struct routes routes = {0};

    routes_read(&routes);
    for (unsigned i = 0; i < ZONES * NETS_PER_ZONE; i++) {
        unsigned part = (first_zone + i / NETS_PER_ZONE) % ZONES;
        unsigned worker = (first_worker + i) % NETS_PER_ZONE;
        scope(text_free) char *name = NULL, *owner = NULL;

        if (avoided && subnet_set_has(avoided, subnet_of(part, worker)))
            continue;
        name = mem_format("cais%u-%u", part, worker);
        owner = owner_of(name);
        if (!owner && !is_routed(&routes, subnet_of(part, worker)))
            return steal(name);
    }
    return NULL;
}

static int choose(const char *dir, const char *zone, const char *address, char **out_name)
{
    scope(text_free) char *name = find_free(zone, address, NULL);
    int r;

    if (!name)
        return WORKER_NET_NONE_FREE;
    r = claim(name, dir);
    if (r == 0)
        *out_name = steal(name);
    return err_up(r);
}

/* ---- using a worker network */

/* An existing bridge keeps its subnet, which is read from its route. Querying the device itself
 * would wait for a kernel lock that is held whenever an interface is created or removed. */
static void read_bridge(struct worker_net *net)
{
    scope(file_fclose) FILE *file = fopen("/proc/net/route", "re");
    struct route route;

    while (route_next(file, &route)) {
        if (strcmp(route.device, net->name) != 0 || !vpc_has_address(route.to))
            continue; /* Public addresses are routed to the bridge, too. */
        net->subnet = route.to;
        break;
    }
}

static struct worker_net *net_new(const char *name)
{
    struct worker_net *net = mem_new(struct worker_net);
    unsigned zone = 0, worker = 0;

    net->path = mem_format("%s/%s", root_path, name);
    net->name = strrchr(net->path, '/') + 1;
    net->lock_fd = -1;
    if (sscanf(name, "cais%u-%u", &zone, &worker) == 2)
        net->subnet = subnet_of(zone, worker);
    return net;
}

int worker_net_find(const char *dir, struct worker_net **out)
{
    scope(text_free) char *name = NULL;
    int r = find_name(dir, &name);

    if (r < 0)
        return err_up(r);
    if (!name)
        return WORKER_NET_ABSENT;
    *out = net_new(name);
    return 0;
}

int worker_net_lock(struct worker_net *net)
{
    int r;

    must(net->lock_fd < 0);
    r = network_lock_directory(net->path, &net->lock_fd);
    if (r == 0)
        read_bridge(net);
    return r;
}

void worker_net_unlock(struct worker_net *net)
{
    file_close(net->lock_fd);
    net->lock_fd = -1;
}

static int find_or_choose(const char *dir, const char *zone, const char *address, char **out_name)
{
    scope(file_close) int lock = -1;
    int r = lock_machine(&lock);

    if (r == 0)
        r = find_name(dir, out_name);
    if (r == 0 && !*out_name)
        r = choose(dir, zone, address, out_name);
    return r < 0 ? err_up(r) : r;
}

int worker_net_create(const char *dir, const char *zone, const char *address,
                      struct worker_net **out)
{
    for (;;) {
        scope(worker_net_free) struct worker_net *net = NULL;
        scope(text_free) char *name = NULL;
        int r = find_or_choose(dir, zone, address, &name);

        if (r != 0)
            return r < 0 ? err_up(r) : r;
        net = net_new(name);
        r = worker_net_lock(net);
        if (r == 0)
            *out = steal(net);
        if (r != -ENOENT)
            return r < 0 ? err_new(r) : 0;
    }
}

void worker_net_free(struct worker_net *net)
{
    if (!net)
        return;
    file_close(net->lock_fd);
    free(net->path);
    free(net);
}

/* ---- moving a worker network */

/* A directory without an owner may be in the way, as in claim(). */
int worker_net_move(struct worker_net *net, const char *zone, const char *address,
                    const struct subnet_set *avoided)
{
    scope(worker_net_free) struct worker_net *other = NULL;
    scope(text_free) char *name = NULL;
    scope(file_close) int lock = -1;
    struct worker_net before = *net;
    int r = lock_machine(&lock);

    if (r < 0)
        return err_up(r);
    name = find_free(zone, address, avoided);
    if (!name)
        return WORKER_NET_NONE_FREE;
    other = net_new(name);
    r = tree_remove(other->path);
    if (r < 0)
        return err_up(r);
    if (rename(net->path, other->path) < 0)
        return err_new(-errno);
    *net = *other;
    *other = before;
    net->lock_fd = before.lock_fd;
    other->lock_fd = -1;
    return 0;
}

/* ---- marks */

static bool has_mark(const char *name, const char *mark)
{
    scope(text_free) char *path = mem_format("%s/%s/%s", root_path, name, mark);

    return access(path, F_OK) == 0;
}

bool worker_net_has_mark(const struct worker_net *net, const char *mark)
{
    return has_mark(net->name, mark);
}

int worker_net_write(const struct worker_net *net, const char *name, struct bytes content)
{
    scope(text_free) char *path = mem_format("%s/%s", net->path, name);

    return err_up(file_replace(path, content, 0600, FILE_NO_SYNC));
}

int worker_net_set_mark(const struct worker_net *net, const char *mark, bool is_set)
{
    scope(text_free) char *path = mem_format("%s/%s", net->path, mark);
    scope(file_close) int fd = -1;

    if (!is_set)
        return unlink(path) < 0 && errno != ENOENT ? err_new(-errno) : 0;
    fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    return fd < 0 ? err_new(-errno) : 0;
}

struct reservation {
    const char *name, *mark;
    bool is_taken;
};

static bool has_reserved(void *context, const char *name, const char *owner)
{
    struct reservation *reservation = context;

    (void)owner;
    reservation->is_taken =
        strcmp(name, reservation->name) != 0 && has_mark(name, reservation->mark);
    return reservation->is_taken;
}

int worker_net_reserve(const struct worker_net *net, const char *mark)
{
    struct reservation reservation = {net->name, mark, false};
    scope(file_close) int lock = -1;
    int r = lock_machine(&lock);

    if (r == 0)
        r = each_net(has_reserved, &reservation);
    if (r < 0)
        return err_up(r);
    return reservation.is_taken ? WORKER_NET_TAKEN : err_up(worker_net_set_mark(net, mark, true));
}

/* ---- removing a worker network */

int worker_net_remove(struct worker_net *net)
{
    scope(file_close) int lock = -1;
    int r = lock_machine(&lock);

    if (r == 0)
        r = tree_remove(net->path);
    if (r < 0)
        return err_up(r);
    rmdir(root_path); /* Succeeds only if this was the last one. */
    return 0;
}
