#include "server/worker/oci/bundle_files.h"

#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/base/bytes.h"
#include "server/base/mem.h"
#include "server/worker/files/secret_mounts.h"
#include "server/worker/images/overlay.h"
#include "server/worker/oci/pause_process.h"
#include "server/worker/users/user_namespace.h"
#include "server/worker/volumes/file_systems.h"
#include "storage/files/file.h"

static const char staging_dir[] = "/run/cais";
/* The worker's image store, relative to the bundle. */
static const char images[] = "../../../../images";

/* List the layers by file descriptor, because a path may contain a colon or a comma, and so that
 * 128 layers fit in the one page that mount(2) accepts. They are opened in the new mount namespace
 * and closed by exec. */
static bool list_layers(const Oci__Image *image, struct buffer *out)
{
    buffer_append_text(out, "lowerdir=");
    for (size_t i = 0; i < image->n_directories; i++) {
        int layer = open(image->directories[i], O_PATH | O_DIRECTORY | O_CLOEXEC);

        if (layer < 0)
            return false;
        buffer_append_format(out, "%s/proc/self/fd/%d", i ? ":" : "", layer);
    }
    return true;
}

static const char *mount_overlay(const Oci__Image *image, const char *root)
{
    scope(buffer_fini) struct buffer options = {0};
    int r;

    if (!list_layers(image, &options))
        return "image";
    buffer_append_text(&options, ",upperdir=upper,workdir=work");
    r = overlay_mount(root, 0, &options);
    return r < 0 ? (errno = -r, "mount overlay") : NULL;
}

/* ---- containers with a user namespace */

static int mount_staging_dir(void)
{
    return mount("none", staging_dir, "tmpfs", 0, "mode=755") < 0 || mkdir(FILES_ROOT, 0755) < 0
               ? -errno
               : 0;
}

/* Create a mount point: a directory for a directory, a file for anything else. */
static int create_mount_point(const char *source, const char *target)
{
    struct stat st;

    if (stat(source, &st) < 0)
        return -errno;
    return (S_ISDIR(st.st_mode) ? mkdir(target, 0755) : mknod(target, S_IFREG | 0644, 0)) < 0
               ? -errno
               : 0;
}

static int mount_volume(const Supervise__Container *container, int user_namespace,
                        const char *source, const char *target)
{
    int r = create_mount_point(source, target);

    if (r < 0)
        return r;
    if (file_systems_are_mapped(container, source) || secret_mounts_contain("../..", source))
        return mount(source, target, NULL, MS_BIND | MS_REC, NULL) < 0 ? -errno : 0;
    return user_ns_mount_mapped(user_namespace, source, target);
}

/* Bind-mount a namespace through its descriptor, because the tmpfs hides its path. */
static int bind_descriptor(int fd, const char *target)
{
    char source[32];

    snprintf(source, sizeof source, "/proc/self/fd/%d", fd);
    if (mknod(target, S_IFREG | 0644, 0) < 0 || mount(source, target, NULL, MS_BIND, NULL) < 0)
        return -errno;
    return 0;
}

/* Mount the image store on itself with mapped ids, so that its paths stay valid. Owners above 65535
 * have no id in the container, so they are mapped to unused ids to let the container's root use
 * their files. */
static int map_images(const Supervise__Container *container, int user_namespace)
{
    const Oci__Image *image = container->image;
    scope(file_close) int files = -1;
    int r;

    if (!image->n_high_ids)
        return user_ns_mount_mapped(user_namespace, images, images);
    r = user_ns_create_for_files(container->users->first, image->high_ids, image->n_high_ids,
                                 &files);
    return r < 0 ? r : user_ns_mount_mapped(files, images, images);
}

static int mount_into_staging(const Supervise__Container *container, int network,
                              int user_namespace)
{
    const Supervise__Users *users = container->users;
    int r = bind_descriptor(user_namespace, FILES_USERS);

    if (r == 0 && network >= 0)
        r = bind_descriptor(network, FILES_NETWORK);
    if (r == 0)
        r = map_images(container, user_namespace);
    for (size_t i = 0; i < users->n_volumes && r == 0; i++) {
        char target[sizeof FILES_VOLUME + 20];

        snprintf(target, sizeof target, FILES_VOLUME, i);
        r = mount_volume(container, user_namespace, users->volumes[i], target);
    }
    return r;
}

/* Open the user namespace that owns the container's other namespaces. If there are none yet, any
 * new one with the same ids will do. */
static int open_namespaces(const Supervise__Container *container, int *out_network,
                           int *out_user_namespace)
{
    const Supervise__Users *users = container->users;
    scope(text_free) char *shared = pause_process_path(container->holder, "pid");

    if (*users->network) {
        *out_network = open(users->network, O_RDONLY | O_CLOEXEC);
        return *out_network < 0 ? -errno : user_ns_open_owner(users->network, out_user_namespace);
    }
    return container->holder ? user_ns_open_owner(shared, out_user_namespace)
                             : user_ns_create(users->first, out_user_namespace);
}

static const char *mount_mapped(const Supervise__Container *container)
{
    scope(file_close) int network = -1;
    scope(file_close) int user_namespace = -1;
    int r = open_namespaces(container, &network, &user_namespace);

    if (r == 0)
        r = mount_staging_dir();
    if (r == 0)
        r = mount_into_staging(container, network, user_namespace);
    /* `upper` holds only the task's own files, so it is chowned instead of id-mapped. */
    if (r == 0 && chown("upper", container->users->first, container->users->first) < 0)
        r = -errno;
    return r < 0 ? (errno = -r, "mount files for the user namespace")
                 : mount_overlay(container->image, FILES_ROOT);
}

const char *bundle_files_shm(const Supervise__Container *container)
{
    return container->users ? "/run/cais/shm" : "shm";
}

const char *bundle_files_mount(const Supervise__Container *container)
{
    const char *failed =
        container->users ? mount_mapped(container) : mount_overlay(container->image, "rootfs");
    int r;

    if (failed || !container->holder)
        return failed;
    mkdir(bundle_files_shm(container), 0755);
    r = pause_process_mount_shm(container->holder, bundle_files_shm(container));
    return r < 0 ? (errno = -r, "shared memory") : NULL;
}

const char *bundle_files_enter(const Supervise__Container *container)
{
    int r = container->users ? mount_staging_dir() : 0;

    return r < 0 ? (errno = -r, "mount files") : NULL;
}
