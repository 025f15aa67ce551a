#include "server/worker/images/image_view.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <sys/mount.h>
#include <unistd.h>

#include "server/base/bytes.h"
#include "server/base/must.h"
#include "server/worker/images/image_internal.h"
#include "server/worker/images/overlay.h"
#include "storage/files/file.h"

/* Mount the layers over the first layer's directory. Other processes do not see this mount. */
static int mount_overlay(const Oci__Image *image)
{
    const char *mount_point = image->directories[0];
    scope(buffer_fini) struct buffer options = {0};
    int files[IMAGE_LAYERS_MAX], r = 0;
    size_t count = 0;

    must(image->n_directories <= IMAGE_LAYERS_MAX);
    buffer_append_text(&options, "lowerdir=");
    for (; count < image->n_directories && r == 0; count++) {
        files[count] = open(image->directories[count], O_PATH | O_DIRECTORY | O_CLOEXEC);
        r = files[count] < 0 ? -errno : 0;
        buffer_append_format(&options, "%s/proc/self/fd/%d", count ? ":" : "", files[count]);
    }
    if (r == 0)
        r = overlay_mount(mount_point, MS_RDONLY, &options);
    while (count > 0)
        file_close(files[--count]);
    return r < 0 ? r : open(mount_point, O_PATH | O_DIRECTORY | O_CLOEXEC);
}

/* Mount the image in a new mount namespace. The descriptor alone keeps the mount alive. */
static int open_overlay(const Oci__Image *image)
{
    scope(file_close) int original_namespace = open("/proc/self/ns/mnt", O_RDONLY | O_CLOEXEC);
    scope(file_close) int original_cwd = open(".", O_PATH | O_DIRECTORY | O_CLOEXEC);
    int fd;

    if (original_namespace < 0 || original_cwd < 0 || unshare(CLONE_NEWNS) < 0)
        return -errno;
    fd = mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) < 0 ? -errno : mount_overlay(image);
    must(setns(original_namespace, CLONE_NEWNS) ==
         0); /* Mounts made in the wrong namespace would be lost. */
    must(fchdir(original_cwd) == 0);
    return fd;
}

int image_view_open(const Oci__Image *image)
{
    int fd;

    if (image->n_directories > 1)
        return open_overlay(image);
    fd = open(image->directories[0], O_PATH | O_DIRECTORY | O_CLOEXEC);
    return fd < 0 ? -errno : fd;
}
