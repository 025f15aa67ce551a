#include "server/worker/volumes/volumes.h"

#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "proto/codec/message.h"
#include "proto/limits/ecs.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/model/task/volume.h"
#include "server/system/program.h"
#include "server/worker/files/secret_mounts.h"
#include "server/worker/images/image_view.h"
#include "server/worker/supervisor/root.h"
#include "server/worker/volumes/encrypted_disk.h"
#include "server/worker/volumes/host_volumes.h"
#include "server/worker/volumes/limited_volume.h"
#include "server/worker/volumes/pool_volume.h"
#include "server/worker/volumes/rebuild.h"
#include "server/worker/volumes/store/snapshot_store.h"
#include "server/worker/volumes/task_disk.h"
#include "storage/files/directory.h"
#include "storage/files/file.h"

enum {
    COPY_TIMEOUT_MS = 600000, /* An image may contain a whole database. */
    MOUNT_TIMEOUT_MS = 10000,
};

/* ---- volumes that Cais creates */

/* Create a directory and its parents. */
static void make_path(const char *path)
{
    scope(text_free) char *part = mem_string(path);

    for (char *at = part + 1; *at; at++)
        if (*at == '/') {
            *at = '\0';
            mkdir(part, 0755);
            *at = '/';
        }
    mkdir(part, 0755);
}

char *volumes_copy(const char *from, const char *to)
{
    const char *const argv[] = {"cp", "-aT", "--reflink=auto", from, to, NULL};
    const struct program program = {.argv = argv, .timeout_ms = COPY_TIMEOUT_MS};
    char *problem = NULL;

    program_run(&program, NULL, &problem);
    return problem;
}

/* Copy the image's files, owner and mode at this path into the volume. */
static char *copy_image_files(const Supervise__Container *container, const char *path,
                              const char *volume)
{
    scope(file_close) int files = image_view_open(container->image);
    scope(text_free) char *root = mem_format("/proc/self/fd/%d", files);
    scope(file_close) int image_dir =
        files < 0 ? files : root_open(root, path, O_PATH | O_DIRECTORY);
    scope(text_free) char *from = mem_format("/proc/%d/fd/%d/.", (int)getpid(), image_dir);
    struct stat st;

    if (image_dir == -ENOENT || image_dir == -ENOTDIR)
        return NULL;
    if (image_dir < 0)
        return mem_format("%s in the image: %s", path, strerror(-image_dir));
    if (fstat(image_dir, &st) < 0 || chown(volume, st.st_uid, st.st_gid) < 0 ||
        chmod(volume, st.st_mode & 07777) < 0)
        return mem_format("volume %s: %s", volume, strerror(errno));
    return volumes_copy(from, volume);
}

/* Fill a new volume from its seed, or else from the image. */
static char *copy_from_image(const Supervise__Container *container, const char *path,
                             const char *volume)
{
    char *problem;

    if (volume_subpath(container->definition, path)) /* The image's files are not the volume's. */
        return NULL;
    return secret_mounts_seed(container, path, volume, &problem)
               ? problem
               : copy_image_files(container, path, volume);
}

/* A plain process has no image, and its user owns the directory. */
static char *create_empty(const Supervise__Container *container, const char *volume)
{
    const Supervise__User *user = container->user;

    if (mkdir(volume, 0755) < 0)
        return errno == EEXIST ? NULL : mem_format("volume %s: %s", volume, strerror(errno));
    if (user && chown(volume, user->uid, user->gid) < 0)
        return mem_format("volume %s: %s", volume, strerror(errno));
    return NULL;
}

/* Without this, a power failure could leave a shared volume with the image's files empty. */
static char *flush_copy(const char *volume)
{
    scope(directory_close) DIR *dir = opendir(volume);

    if (dir && (!directory_read(dir, NULL) || syncfs(dirfd(dir)) == 0))
        return NULL;
    return mem_format("volume %s: %s", volume, strerror(errno));
}

/* If another task was faster, its volume is kept. */
static char *publish(const char *temp_path, const char *volume)
{
    if (renameat2(AT_FDCWD, temp_path, AT_FDCWD, volume, RENAME_NOREPLACE) < 0 && errno != EEXIST)
        return mem_format("volume %s: %s", volume, strerror(errno));
    return NULL;
}

/* Create a volume under a temporary name and rename it, so that it appears atomically. */
static char *create_volume(const Supervise__Spec *spec, const Supervise__Container *container,
                           const char *path, const char *volume, bool lasts)
{
    scope(text_free) char *temp_path = mem_format("%s.%s", volume, spec->task_id);
    char *problem;

    if (!container->image)
        return create_empty(container, volume);
    make_path(temp_path);
    problem = copy_from_image(container, path, temp_path);
    if (!problem && lasts)
        problem = flush_copy(temp_path);
    return problem ? problem : publish(temp_path, volume);
}

/* The same for a shared volume in the store, or outside if that cannot take it. */
static char *create_stored(const Supervise__Spec *spec, const Supervise__Container *container,
                           const char *path, const char *volume)
{
    scope(text_free) char *temp_path = mem_format("%s.%s", volume, spec->task_id);
    scope(text_free) char *refusal = snapshot_store_add("../..", NULL, temp_path);
    scope(text_free) char *files = refusal ? NULL : realpath(temp_path, NULL);
    scope(file_close) int top = files ? open(files, O_RDONLY | O_DIRECTORY | O_CLOEXEC) : -1;
    const Supervise__User *user = container->image ? NULL : container->user;
    char *problem;

    if (refusal) {
        fprintf(stderr, "volume %s is created outside the store: %s\n", volume, refusal);
        return create_volume(spec, container, path, volume, true);
    }
    if (top < 0 || (user && fchown(top, user->uid, user->gid) < 0))
        return mem_format("volume %s: %s", volume, strerror(errno));
    problem = container->image ? copy_from_image(container, path, files) : NULL;
    if (!problem && syncfs(top) < 0)
        return mem_format("volume %s: %s", volume, strerror(errno));
    return problem ? problem : publish(temp_path, volume);
}

/* A tmpfs is only left partly filled if its task has failed. */
static char *create_in_memory(const Supervise__Container *container, const char *path,
                              const char *options, const char *volume)
{
    const char *const argv[] = {"mount", "-t",   "tmpfs", "-o", *options ? options : "rw",
                                "cais",  volume, NULL};
    const struct program program = {.argv = argv, .timeout_ms = MOUNT_TIMEOUT_MS};
    char *problem = NULL;

    if (!container->image)
        return create_empty(container, volume);
    make_path(volume);
    if (program_run(&program, NULL, &problem) != 0)
        return problem;
    return copy_from_image(container, path, volume);
}

static bool is_shared(const Ecs__Volume *volume)
{
    return volume->docker_volume_configuration &&
           volume->docker_volume_configuration->scope == ECS__SCOPE__VALUE__shared;
}

/* Return an absolute path below dir/volumes, as the OCI runtime requires for a mount source. The
 * caller frees it. Only root may enter that directory, because containers may leave setuid programs
 * there. */
static char *path_in(const char *dir, const char *name)
{
    scope(text_free) char *base = realpath(dir, NULL);
    scope(text_free) char *volumes = mem_format("%s/volumes", base ? base : "");

    mkdir(volumes, 0700);
    return mem_format("%s/%s", volumes, name);
}

char *volumes_stored_name(const Supervise__Spec *spec, const Ecs__Volume *volume)
{
    Ecs__RegisterTaskDefinitionRequest definition = ECS__REGISTER_TASK_DEFINITION_REQUEST__INIT;
    Ecs__ContainerDefinition *containers[LIMIT_CONTAINERS];

    if (!spec->assignment || !volume_is_shared(volume))
        return mem_string(volume->name);
    definition.container_definitions = containers;
    for (size_t i = 0; i < spec->n_containers && i < LIMIT_CONTAINERS; i++)
        if (spec->containers[i]->definition)
            containers[definition.n_container_definitions++] = spec->containers[i]->definition;
    return volume_stored_name(&definition, volume, spec->assignment->member_name);
}

static char *own_path(const Supervise__Spec *spec, const Ecs__Volume *volume)
{
    scope(text_free) char *name = volumes_stored_name(spec, volume);
    scope(text_free) char *home = volume_home_of("../..", name);

    return path_in(is_shared(volume) ? home : ".", name);
}

/* Return the path for an image's VOLUME. Volume names cannot contain '@', so it cannot collide. */
static char *anonymous_path(const Supervise__Container *container, size_t index)
{
    scope(text_free) char *name = mem_format("%s@%zu", container->name, index);

    return path_in(".", name);
}

/* Once the task runs the managers count on the volume, so it must survive a power failure. */
static char *make_durable(const char *path)
{
    scope(text_free) char *volumes = mem_format("%.*s", (int)(strrchr(path, '/') - path), path);
    int r = directory_sync(volumes);

    if (r == 0)
        r = directory_sync_parent(volumes);
    return r < 0 ? mem_format("volume %s: %s", path, strerror(-r)) : NULL;
}

/* Create a shared volume if it is missing, unless the managers know that this worker had it. */
static char *provide_shared(const Supervise__Spec *spec, const Supervise__Container *container,
                            const Ecs__MountPoint *point, const Ecs__Volume *volume,
                            const char *path)
{
    const Worker__Assignment *assignment = spec->assignment;
    const char *name = strrchr(path, '/') + 1;
    bool is_known = assignment && text_in_array(name, assignment->existing_volumes,
                                                assignment->n_existing_volumes);
    const bool is_stored = snapshot_store_has_volume("../..", name);
    char *problem = is_stored ? snapshot_store_open("../..") : NULL;

    if (problem)
        return problem;
    if (access(path, F_OK) == 0)
        return is_known ? NULL : make_durable(path);
    if (is_known || is_stored)
        return mem_format("volume %s: this worker had it, and it is gone (%s): put it back, or see "
                          "`cais volumes show %s`",
                          name, strerror(errno), name);
    if (!volume->docker_volume_configuration->autoprovision)
        return mem_format("volume %s: it does not exist on this worker, and autoprovision is off",
                          volume->name);
    problem = rebuild_wants_store(spec, name)
                  ? create_stored(spec, container, point->container_path, path)
                  : create_volume(spec, container, point->container_path, path, true);
    return problem ? problem : make_durable(path);
}

/* Return where the task mounts a limited volume. The caller frees the result. */
static char *limited_mount_path(const Ecs__Volume *volume)
{
    scope(text_free) char *name = mem_format("%s@limited", volume->name);

    return path_in(".", name);
}

/* If a shared volume has or needs a limit, replace *path with that of its mounted files. A volume
 * keeps its limit for a task that asks for none. */
static char *provide_limited(const Supervise__Spec *spec, const Supervise__Container *container,
                             const Ecs__Volume *volume, char **path)
{
    const uint64_t limit = volume_size_limit(volume);
    scope(file_close) int lock = -1;
    scope(text_free) char *mount_path = NULL;
    char *problem = NULL, *files = NULL;

    if (limit != 0 && container->image && limited_volume_size(*path) != limit)
        problem = rebuild_with_limit(spec, *path, limit);
    if (problem)
        return problem;
    lock = limited_volume_lock("../..", strrchr(*path, '/') + 1, VOLUME_LOCK_READ);
    if (limit == 0 && limited_volume_size(*path) == 0)
        return NULL;
    if (!container->image)
        return mem_format("volume %s has a size limit, which needs an image", volume->name);
    mount_path = limited_mount_path(volume);
    problem = limited_volume_mount(*path, mount_path, &files);
    if (!problem)
        message_set_text(path, files);
    return problem;
}

static char *provide_disk(const Supervise__Spec *spec, const Supervise__Container *container,
                          const Ecs__MountPoint *point, char **out)
{
    scope(text_free) char *path = path_in(".", point->source_volume);
    char *problem;

    *out = mem_format("%s/" TASK_DISK_DATA, path);
    if (access(*out, F_OK) == 0)
        return NULL;
    if (!container->image || !spec->assignment || !spec->assignment->disk)
        return mem_format("volume %s: it needs an image, and a service with volumeConfigurations",
                          point->source_volume);
    problem = task_disk_create(spec->assignment->disk, path);
    return problem ? problem : copy_from_image(container, point->container_path, *out);
}

struct origin {
    const Supervise__Container *container;
    const char *path; /* In the container. */
};

static char *fill_from_image(const void *context, const char *volume)
{
    const struct origin *origin = context;

    if (!origin->container->image)
        return create_empty(origin->container, volume);
    make_path(volume);
    return copy_from_image(origin->container, origin->path, volume);
}

static char *provide_pooled(const Supervise__Spec *spec, const Supervise__FileSystem *pooled,
                            const struct origin *origin, char **out)
{
    *out = path_in(".", pooled->volume);
    return pooled->seeds ? pool_volume_seed(pooled, spec->task_id, *out, fill_from_image, origin)
                         : NULL;
}

static char *find_source(const Supervise__Spec *spec, const Supervise__Container *container,
                         const Ecs__MountPoint *point, const Ecs__Volume *volume, char **out)
{
    const char *directory = volume_directory(volume);
    const char *options = volume_memory_options(volume);
    const Supervise__FileSystem *pooled = pool_volume_file_system(spec, volume->name);
    const struct origin origin = {container, point->container_path};
    char *problem = is_shared(volume) ? volume_home_provide("../..", volume->name) : NULL;

    if (problem)
        return problem;
    if (pooled && volume_size_limit(volume) != 0)
        return mem_format("volume %s is in the file system pool, which cannot enforce a size "
                          "limit: remove the limit, or move the volume to a worker",
                          volume->name);
    if (pooled)
        return provide_pooled(spec, pooled, &origin, out);
    if (volume->configured_at_launch)
        return provide_disk(spec, container, point, out);
    if (host_volumes_contain(spec, volume->name)) {
        *out = path_in(".", volume->name);
        return NULL;
    }
    *out = directory ? mem_string(directory) : own_path(spec, volume);
    if (volume_is_shared(volume)) {
        problem = provide_shared(spec, container, point, volume, *out);
        return problem ? problem : provide_limited(spec, container, volume, out);
    }
    if (volume->efs_volume_configuration || access(*out, F_OK) == 0)
        return NULL;
    if (directory) {
        make_path(*out);
        return NULL;
    }
    if (options)
        return create_in_memory(container, point->container_path, options, *out);
    return create_volume(spec, container, point->container_path, *out, false);
}

/* Call when no container uses the volume any more. */
static int unmount(const Supervise__Spec *spec, const Ecs__Volume *volume)
{
    scope(text_free) char *path = NULL;

    if (volume_memory_options(volume) || volume->configured_at_launch)
        path = own_path(spec, volume);
    else if (volume_is_shared(volume))
        path = limited_mount_path(volume);
    if (!path || (access(path, F_OK) < 0 && errno == ENOENT) ||
        umount2(path, UMOUNT_NOFOLLOW) == 0 || errno == EINVAL || errno == ENOENT)
        return 0;
    return err_new(-errno);
}

int volumes_remove_drafts(const Supervise__Spec *spec)
{
    int r = 0;

    for (size_t i = 0; i < spec->definition->n_volumes && r == 0; i++) {
        scope(text_free) char *name = volumes_stored_name(spec, spec->definition->volumes[i]);
        scope(text_free) char *home = volume_home_of("../..", name);
        scope(text_free) char *temp_path =
            mem_format("%s/volumes/%s.%s", home, name, spec->task_id);
        scope(text_free) char *problem = snapshot_store_remove("../..", temp_path);

        if (problem) {
            fprintf(stderr, "%s\n", problem);
            r = err_new(-EIO);
        }
    }
    return err_up(r);
}

void volumes_free_memory(const Supervise__Spec *spec)
{
    for (size_t i = 0; i < spec->definition->n_volumes; i++)
        if (volume_memory_options(spec->definition->volumes[i]))
            (void)unmount(spec, spec->definition->volumes[i]);
}

int volumes_clean_up(const Supervise__Spec *spec)
{
    int r = 0;

    for (size_t i = 0; i < spec->definition->n_volumes && r == 0; i++)
        r = unmount(spec, spec->definition->volumes[i]);
    return err_up(r < 0 ? r : volumes_remove_drafts(spec));
}

/* ---- mounts */

static const Ecs__Volume *find_volume(const Supervise__Spec *spec, const char *name)
{
    for (size_t i = 0; name && i < spec->definition->n_volumes; i++)
        if (!strcmp(spec->definition->volumes[i]->name, name))
            return spec->definition->volumes[i];
    return NULL;
}

static const Supervise__Container *find_container(const Supervise__Spec *spec, const char *name)
{
    for (size_t i = 0; name && i < spec->n_containers; i++)
        if (!strcmp(spec->containers[i]->name, name))
            return spec->containers[i];
    return NULL;
}

static bool is_same_path(const char *path, const char *other)
{
    size_t len = strlen(path), other_len = strlen(other);

    while (len > 1 && path[len - 1] == '/')
        len--;
    while (other_len > 1 && other[other_len - 1] == '/')
        other_len--;
    return len == other_len && strncmp(path, other, len) == 0;
}

bool volumes_has(const struct volumes *volumes, const char *destination)
{
    for (size_t i = 0; i < volumes->mount_count; i++)
        if (is_same_path(volumes->mounts[i].destination, destination))
            return true;
    return false;
}

/* Takes ownership of `source`. */
static void append(struct volumes *volumes, char *source, const char *destination, bool read_only)
{
    volumes->mounts =
        mem_resize(volumes->mounts, volumes->mount_count + 1, sizeof *volumes->mounts);
    volumes->mounts[volumes->mount_count++] =
        (struct oci_mount){.source = source, .destination = destination, .read_only = read_only};
}

/* State for collecting a container's mounts, its own and those from volumesFrom. */
struct collector {
    const Supervise__Spec *spec;
    const Supervise__Container *seen[LIMIT_CONTAINERS];
    size_t seen_count;
    struct volumes *out;
};

static bool mark_seen(struct collector *collector, const Supervise__Container *container)
{
    for (size_t i = 0; i < collector->seen_count; i++)
        if (collector->seen[i] == container)
            return false;
    if (collector->seen_count == LIMIT_CONTAINERS)
        return false;
    collector->seen[collector->seen_count++] = container;
    return true;
}

static char *add_mount(struct collector *collector, const Supervise__Container *container,
                       const Ecs__MountPoint *point, bool read_only)
{
    const Ecs__Volume *volume = find_volume(collector->spec, point->source_volume);
    char *source = NULL, *problem;

    if (!volume || !point->container_path)
        return mem_string("a mount point has no volume or no path");
    if (volumes_has(collector->out, point->container_path)) {
        if (volume_is_shared(volume)) /* It is hidden, but the managers expect it to exist. */
            free(find_source(collector->spec, container, point, volume, &source));
        free(source);
        return NULL;
    }
    problem = find_source(collector->spec, container, point, volume, &source);
    append(collector->out, source, point->container_path, read_only || point->read_only);
    collector->out->mounts[collector->out->mount_count - 1].is_shared =
        volume->efs_volume_configuration || pool_volume_file_system(collector->spec, volume->name);
    return problem;
}

static bool has_tmpfs(const Supervise__Container *container, const char *path)
{
    const Ecs__LinuxParameters *parameters = container->definition->linux_parameters;

    for (size_t i = 0; parameters && i < parameters->n_tmpfs; i++)
        if (parameters->tmpfs[i]->container_path &&
            is_same_path(parameters->tmpfs[i]->container_path, path))
            return true;
    return false;
}

bool volumes_are_declared_at(const Supervise__Container *container, const char *path)
{
    for (size_t i = 0; i < container->definition->n_mount_points; i++) {
        const char *mounted = container->definition->mount_points[i]->container_path;

        if (mounted && is_same_path(mounted, path))
            return true;
    }
    return has_tmpfs(container, path);
}

/* Add a VOLUME of the image. It is removed with the task, because the definition has no name for
 * it. */
static char *add_anonymous(struct collector *collector, const Supervise__Container *container,
                           size_t index, bool read_only)
{
    const char *path = container->image->volumes[index];
    char *source, *problem = NULL;

    if (*path != '/' || volumes_has(collector->out, path) || has_tmpfs(container, path))
        return NULL;
    source = anonymous_path(container, index);
    if (access(source, F_OK) < 0)
        problem = create_volume(collector->spec, container, path, source, false);
    append(collector->out, source, path, read_only);
    return problem;
}

/* Add the container's mount points, then those of volumesFrom (recursively), then its image's. If
 * two have the same path the first wins, but among volumesFrom the last, as in Docker. */
static char *add_mounts(struct collector *collector, const Supervise__Container *container,
                        bool read_only)
{
    const Ecs__ContainerDefinition *definition = container->definition;
    char *problem = NULL;

    if (!mark_seen(collector, container))
        return NULL;
    for (size_t i = 0; i < definition->n_mount_points && !problem; i++)
        problem = add_mount(collector, container, definition->mount_points[i], read_only);
    for (size_t i = definition->n_volumes_from; i-- > 0 && !problem;) {
        const Ecs__VolumeFrom *from = definition->volumes_from[i];
        const Supervise__Container *source =
            find_container(collector->spec, from->source_container);

        if (!source)
            return mem_string("volumesFrom: no such container");
        problem = add_mounts(collector, source, read_only || from->read_only);
    }
    for (size_t i = 0; container->image && i < container->image->n_volumes && !problem; i++)
        problem = add_anonymous(collector, container, i, read_only);
    return problem;
}

static size_t depth_of(const struct oci_mount *mount)
{
    size_t depth = 0;

    for (const char *at = mount->destination; *at; at++)
        depth += *at == '/' && at[1] && at[1] != '/';
    return depth;
}

/* Sort by path depth, so that a nested mount comes after its parent. */
static void sort(struct volumes *volumes)
{
    for (size_t i = 1; i < volumes->mount_count; i++) {
        struct oci_mount mount = volumes->mounts[i];
        size_t at = i;

        for (; at > 0 && depth_of(&volumes->mounts[at - 1]) > depth_of(&mount); at--)
            volumes->mounts[at] = volumes->mounts[at - 1];
        volumes->mounts[at] = mount;
    }
}

void volumes_add(struct volumes *volumes, const char *path, const char *destination)
{
    if (!volumes_has(volumes, destination))
        append(volumes, realpath(path, NULL), destination, false);
    sort(volumes);
}

void volumes_replace(struct volumes *volumes, const char *path, const char *destination,
                     bool read_only)
{
    size_t kept = 0;

    for (size_t i = 0; i < volumes->mount_count; i++)
        if (is_same_path(volumes->mounts[i].destination, destination))
            free(volumes->mounts[i].source);
        else
            volumes->mounts[kept++] = volumes->mounts[i];
    volumes->mount_count = kept;
    append(volumes, realpath(path, NULL), destination, read_only);
    sort(volumes);
}

/* ---- devices */

static const char *access_of(const Ecs__Device *device)
{
    static const char *const modes[] = {"rwm", "r", "w", "rw", "m", "rm", "wm", "rwm"};
    unsigned mask = 0;

    for (size_t i = 0; i < device->n_permissions; i++)
        mask |= 1U << device->permissions[i];
    return modes[mask & 7];
}

static char *add_device(const Ecs__Device *device, struct volumes *out)
{
    struct stat st;

    if (stat(device->host_path, &st) < 0)
        return mem_format("device %s: %s", device->host_path, strerror(errno));
    if (!S_ISCHR(st.st_mode) && !S_ISBLK(st.st_mode))
        return mem_format("%s is not a character or block device", device->host_path);
    out->devices = mem_resize(out->devices, out->device_count + 1, sizeof *out->devices);
    out->devices[out->device_count++] = (struct oci_device){
        .path = device->container_path && *device->container_path ? device->container_path
                                                                  : device->host_path,
        .type = S_ISCHR(st.st_mode) ? 'c' : 'b',
        .major = major(st.st_rdev),
        .minor = minor(st.st_rdev),
        .access = access_of(device),
    };
    return NULL;
}

/* ---- entry point */

char *volumes_find(const Supervise__Spec *spec, const Supervise__Container *container,
                   struct volumes *out)
{
    const Ecs__LinuxParameters *parameters = container->definition->linux_parameters;
    struct collector collector = {.spec = spec, .out = out};
    char *problem;

    *out = (struct volumes){0};
    problem = add_mounts(&collector, container, false);
    sort(out);
    for (size_t i = 0; parameters && i < parameters->n_devices && !problem; i++)
        problem = add_device(parameters->devices[i], out);
    return problem;
}

void volumes_fini(struct volumes *volumes)
{
    for (size_t i = 0; i < volumes->mount_count; i++)
        free(volumes->mounts[i].source);
    free(volumes->mounts);
    free(volumes->devices);
}
