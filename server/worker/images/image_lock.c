#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>

#include "server/base/crc32c.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/worker/images/image_internal.h"
#include "storage/files/file.h"

enum { RETRY_MS = 20 };

/* Return the lock byte for a key. Two keys may share a byte. One process then waits needlessly,
 * which is harmless because no process holds two locks of the same kind. */
static off_t offset_of(enum image_lock kind, const char *key)
{
    if (kind == IMAGE_LOCK_BLOBS_SHARED)
        kind = IMAGE_LOCK_BLOBS;
    return (off_t)kind << 32 | (key ? crc32c(0, key, strlen(key)) : 0);
}

int image_lock_try(const struct image_store *store, enum image_lock kind, const char *key,
                   int *out_fd)
{
    scope(text_free) char *file = mem_format("%s/lock", store->path);
    scope(file_close) int fd = open(file, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    uint32_t slot_count = kind == IMAGE_LOCK_PULL ? store->settings->parallel_pulls : 1;

    if (fd < 0)
        return err_new(-errno);
    for (uint32_t i = 0; i < slot_count; i++) {
        struct flock lock = {
            .l_type = kind == IMAGE_LOCK_BLOBS_SHARED ? F_RDLCK : F_WRLCK,
            .l_whence = SEEK_SET,
            .l_start = offset_of(kind, key) + i,
            .l_len = 1,
        };

        if (fcntl(fd, F_OFD_SETLK, &lock) == 0) {
            *out_fd = fd;
            fd = -1;
            return 0;
        }
        if (errno != EAGAIN && errno != EACCES)
            return err_new(-errno);
    }
    return IMAGE_HELD;
}

void image_lock_pause(const struct image_request *request)
{
    static const struct image_progress waiting = {.phase = IMAGE_WAITING};

    if (request->progress)
        request->progress(request->context, &waiting);
    poll(NULL, 0, RETRY_MS);
}

int image_lock_wait(const struct image_store *store, enum image_lock kind, const char *key,
                    const struct image_request *request, int *out_fd)
{
    int r;

    while ((r = image_lock_try(store, kind, key, out_fd)) == IMAGE_HELD)
        image_lock_pause(request);
    return err_up(r);
}
