#include "server/worker/volumes/standby/reading.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/file.h>
#include <sys/mount.h>

#include "server/base/mem.h"
#include "server/worker/volumes/limited_volume.h"
#include "server/worker/volumes/standby/states.h"
#include "server/worker/volumes/store/subvolume.h"
#include "storage/files/directory.h"
#include "storage/files/file.h"

#define READING "%s/store/reading"

/* It is writable, since an image in it has a journal to replay. */
static char *take(struct volume_reading *reading, const struct step *step)
{
    scope(text_free) char *parent = mem_format(READING, step->start->dir);
    int r = directory_make(parent);

    reading->path = mem_format("%s/%s", parent, step->order->volume);
    reading->lock_fd = r < 0 ? -1 : open(parent, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (r == 0 && (reading->lock_fd < 0 || flock(reading->lock_fd, LOCK_SH) < 0))
        r = -errno;
    (void)subvolume_delete(reading->path); /* A volume has one job at a time. */
    if (r == 0)
        r = subvolume_snapshot(step->volume_path, reading->path, false);
    return r < 0 ? mem_format("cannot take a snapshot of the volume: %s", strerror(-r)) : NULL;
}

/* The snapshot's image takes the place of the volume's, in the step's own mount namespace. */
static char *mount_image(struct volume_reading *reading, const struct step *step)
{
    scope(text_free) char *mount_path = mem_format(STEP_SOURCE_MOUNT, step->job_path);

    if (umount2(mount_path, MNT_DETACH) < 0)
        return mem_format("cannot unmount %s: %s", mount_path, strerror(errno));
    return limited_volume_mount(reading->path, mount_path, &reading->files);
}

char *reading_begin(struct volume_reading *reading, const struct step *step)
{
    char *problem = states_flush_path(step->source_path);

    if (!problem)
        problem = take(reading, step);
    if (!problem && step->source_path != step->volume_path)
        problem = mount_image(reading, step);
    else if (!problem)
        reading->files = mem_string(reading->path);
    if (problem)
        reading_end(reading);
    return problem;
}

void reading_end(struct volume_reading *reading)
{
    if (!reading->path)
        return;
    (void)subvolume_delete(reading->path);
    file_close(reading->lock_fd);
    free(steal(reading->path));
    free(steal(reading->files));
}

void reading_sweep(const char *dir)
{
    scope(text_free) char *parent = mem_format(READING, dir);
    scope(directory_close) DIR *names = opendir(parent);

    if (!names || flock(dirfd(names), LOCK_EX | LOCK_NB) < 0)
        return;
    for (const char *name; (name = directory_read(names, NULL));) {
        scope(text_free) char *path = mem_format("%s/%s", parent, name);

        (void)subvolume_delete(path);
    }
}
