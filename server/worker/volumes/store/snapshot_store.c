#include "server/worker/volumes/store/snapshot_store.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <linux/magic.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/statvfs.h>

#include "server/base/mem.h"
#include "server/base/number.h"
#include "server/base/text.h"
#include "server/system/clock.h"
#include "server/system/program_path.h"
#include "server/system/random_bytes.h"
#include "server/worker/runtime/tree.h"
#include "server/worker/volumes/store/store_image.h"
#include "server/worker/volumes/store/store_space.h"
#include "server/worker/volumes/store/subvolume.h"
#include "storage/files/directory.h"
#include "storage/files/file.h"

#define LIVE_PATH STORE_PATH "/live"

enum { ID_CHARS = 16, MIN_FREE_MIB = 512 };

static char *failure(const char *path, int r)
{
    return r < 0 ? mem_format("%s: %s", path, strerror(-r)) : NULL;
}

/* ---- the file system */

static bool has_type(const char *path, long type)
{
    struct statfs fs;

    return statfs(path, &fs) == 0 && fs.f_type == type;
}

static bool is_mount_point(const char *path)
{
    struct statx st;

    return statx(AT_FDCWD, path, 0, STATX_TYPE, &st) == 0 &&
           (st.stx_attributes & STATX_ATTR_MOUNT_ROOT);
}

/* Return whether the store needs no image. A disk of its own at DIR/volumes gets the store too. */
static bool is_native(const char *dir)
{
    scope(text_free) char *volumes = mem_format("%s/volumes", dir);
    scope(text_free) char *path = mem_format(STORE_PATH, dir);

    if (store_image_exists(dir) || store_image_is_mounted(dir))
        return false;
    if (is_mount_point(path))
        return has_type(path, BTRFS_SUPER_MAGIC);
    return has_type(dir, BTRFS_SUPER_MAGIC) && !is_mount_point(volumes);
}

/* An image stays mounted when somebody wipes the worker, but nothing in it would last. */
static bool is_open(const char *dir)
{
    scope(text_free) char *live = mem_format(LIVE_PATH, dir);

    return has_type(live, BTRFS_SUPER_MAGIC) &&
           store_image_exists(dir) == store_image_is_mounted(dir);
}

bool snapshot_store_exists(const char *dir)
{
    return store_image_exists(dir) || is_open(dir);
}

static char *image_obstacle(const char *dir, const char *volumes)
{
    if (access("/dev/loop-control", R_OK | W_OK) < 0)
        return mem_string("snapshots need loop devices, or a directory on btrfs");
    if (store_image_exists(dir))
        return NULL;
    if (has_type(access(volumes, F_OK) == 0 ? volumes : dir, TMPFS_MAGIC))
        return mem_format("snapshots need a disk, and %s is in memory", volumes);
    if (store_space_available(dir) >> 20 < MIN_FREE_MIB)
        return mem_format("snapshots need %d MiB of free space in %s", MIN_FREE_MIB, volumes);
    return NULL;
}

/* fsopen() loads the kernel's module. */
char *snapshot_store_obstacle(const char *dir)
{
    scope(text_free) char *volumes = mem_format("%s/volumes", dir);
    scope(text_free) char *mkfs = program_path("mkfs.btrfs");
    scope(file_close) int driver = geteuid() == 0 ? fsopen("btrfs", FSOPEN_CLOEXEC) : -1;
    struct stat st;

    if (driver < 0)
        return mem_string(geteuid() == 0 && errno == ENODEV ? "snapshots need a kernel with btrfs"
                                                            : "snapshots need root");
    if (!mkfs)
        return mem_string("snapshots need btrfs-progs: apt-get install btrfs-progs");
    if (lstat(volumes, &st) == 0 && S_ISLNK(st.st_mode))
        return mem_format("%s is a symbolic link: for snapshots, use a bind mount", volumes);
    return is_native(dir) ? NULL : image_obstacle(dir, volumes);
}

/* A new store would take the place of an operator's disk that is not mounted yet. */
static char *check_no_links(const char *dir)
{
    scope(text_free) char *path = mem_format("%s/volumes", dir);
    scope(directory_close) DIR *volumes = NULL;
    int r = directory_open(path, &volumes);

    for (const char *name; (name = directory_read(volumes, &r));)
        if (snapshot_store_has_volume(dir, name))
            return mem_format("volume %s is in a store that is missing: mount it at " STORE_PATH,
                              name, dir);
    return failure(path, r);
}

static char *create(const char *dir)
{
    char *problem = snapshot_store_obstacle(dir);

    if (!problem)
        problem = check_no_links(dir);
    if (!problem)
        problem = failure(dir, store_image_unmount(dir));
    return problem || is_native(dir) ? problem : store_image_create(dir);
}

/* Only root may enter these, because containers may leave setuid programs. `live` comes last,
 * since it shows that the store is open. */
static char *make_directories(const char *dir)
{
    scope(text_free) char *states = mem_format(SNAPSHOT_STORE_STATES, dir);
    scope(text_free) char *live = mem_format(LIVE_PATH, dir);
    int r = directory_make(states);

    return failure(live, r < 0 ? r : directory_make(live));
}

char *snapshot_store_open(const char *dir)
{
    scope(file_close) int lock = -1;
    char *problem;

    if (is_open(dir))
        return NULL;
    lock = store_image_lock(dir);
    if (lock < 0)
        return failure(dir, lock);
    problem = snapshot_store_exists(dir) ? NULL : create(dir);
    if (!problem && store_image_exists(dir) && !store_image_is_mounted(dir)) {
        problem = store_image_mount(dir);
        if (!problem)
            (void)store_space_adjust(dir); /* The agent repeats it, and logs failures. */
    }
    return problem ? problem : make_directories(dir);
}

uint64_t snapshot_store_free_bytes(const char *dir)
{
    scope(text_free) char *path = mem_format(STORE_PATH, dir);
    struct statvfs fs;

    if (!is_native(dir))
        return store_space_available(dir);
    return statvfs(path, &fs) == 0 || statvfs(dir, &fs) == 0 ? fs.f_bavail * fs.f_frsize : 0;
}

/* ---- links */

char *snapshot_store_resolve(const char *dir, const char *link_path)
{
    char target[sizeof SNAPSHOT_STORE_LINK + ID_CHARS + 1] = "";
    const char *id = target + strlen(SNAPSHOT_STORE_LINK);

    if (readlink(link_path, target, sizeof target - 1) < 0 ||
        !text_starts_with(target, SNAPSHOT_STORE_LINK) ||
        strspn(id, "0123456789abcdef") != ID_CHARS || id[ID_CHARS])
        return NULL;
    return mem_format(LIVE_PATH "/%s", dir, id);
}

bool snapshot_store_has_volume(const char *dir, const char *name)
{
    scope(text_free) char *path = mem_format("%s/volumes/%s", dir, name);
    scope(text_free) char *subvolume = snapshot_store_resolve(dir, path);

    return subvolume != NULL;
}

/* The mode does not depend on the umask, and is that of a plain volume. */
static int create_empty(const char *path)
{
    int r = subvolume_create(path);

    if (r == 0 && chmod(path, 0755) < 0)
        r = -errno;
    return r < 0 ? r : subvolume_commit(path);
}

char *snapshot_store_add(const char *dir, const char *origin, const char *link_path)
{
    scope(text_free) char *target = NULL, *path = NULL;
    char *problem = snapshot_store_open(dir);
    uint64_t id = 0;
    int r = random_bytes(&id, sizeof id);

    if (problem || r < 0)
        return problem ? problem : failure(link_path, r);
    target = mem_format(SNAPSHOT_STORE_LINK "%0*" PRIx64, ID_CHARS, id);
    path = mem_format(LIVE_PATH "/%s", dir, target + strlen(SNAPSHOT_STORE_LINK));
    if (symlink(target, link_path) < 0)
        return failure(link_path, -errno);
    r = directory_sync_parent(link_path);
    if (r == 0)
        r = origin ? subvolume_snapshot(origin, path, false) : create_empty(path);
    if (r < 0)
        free(snapshot_store_remove(dir, link_path));
    return failure(path, r);
}

/* A power failure must not bring the link back under the volume's name. */
static char *delete_subvolume_of(const char *dir, const char *link_path)
{
    scope(text_free) char *path = snapshot_store_resolve(dir, link_path);
    scope(text_free) char *live = mem_format(LIVE_PATH, dir);
    char *problem = path ? snapshot_store_open(dir) : NULL;
    int r;

    if (!path || problem)
        return problem;
    r = directory_sync_parent(link_path);
    if (r == 0)
        r = subvolume_delete(path);
    return failure(path, r < 0 && r != -ENOENT ? r : subvolume_commit(live));
}

char *snapshot_store_remove(const char *dir, const char *path)
{
    char *problem = delete_subvolume_of(dir, path);

    return problem ? problem : failure(path, tree_remove(path));
}
