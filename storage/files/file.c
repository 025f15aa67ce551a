#include "storage/files/file.h"

#include <errno.h>
#include <fcntl.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "storage/files/directory.h"

enum { FIRST_READ_BYTES = 4096 };

/* ---- reading */

int file_read_fd(int fd, size_t max_bytes, struct buffer *out)
{
    for (size_t done = 0; done <= max_bytes;) {
        size_t len = out->cap > out->len ? out->cap - out->len : FIRST_READ_BYTES;
        ssize_t n;

        if (len > max_bytes - done) /* One byte more shows that the file is too large. */
            len = max_bytes - done + 1;
        n = read(fd, buffer_extend(out, len), len);
        out->len -= len - (n > 0 ? (size_t)n : 0);
        if (n == 0)
            return 0;
        if (n > 0)
            done += (size_t)n;
        else if (errno != EINTR)
            return err_new(-errno);
    }
    return err_new(-EFBIG);
}

int file_read(const char *path, size_t max_bytes, struct buffer *out)
{
    scope(file_close) int fd = open(path, O_RDONLY | O_CLOEXEC);

    return fd < 0 ? err_new(-errno) : err_up(file_read_fd(fd, max_bytes, out));
}

int file_read_at(int fd, uint64_t offset, size_t len, struct buffer *out)
{
    while (len > 0) {
        ssize_t n = pread(fd, buffer_extend(out, len), len, (off_t)offset);
        size_t got = n > 0 ? (size_t)n : 0;

        out->len -= len - got;
        if (n == 0)
            break;
        if (n < 0 && errno != EINTR)
            return err_new(-errno);
        offset += got;
        len -= got;
    }
    return 0;
}

ssize_t file_read_into(const char *path, void *out, size_t size)
{
    scope(file_close) int fd = open(path, O_RDONLY | O_CLOEXEC);
    ssize_t len = fd < 0 ? -1 : read(fd, out, size);

    return len < 0 ? err_new(-errno) : len;
}

ssize_t file_read_text(const char *path, char *out, size_t size)
{
    ssize_t len = file_read_into(path, out, size - 1);

    out[len > 0 ? len : 0] = '\0';
    return len;
}

/* ---- writing */

int file_write_all(int fd, struct bytes content)
{
    for (size_t done = 0; done < content.len;) {
        ssize_t n = write(fd, (const char *)content.base + done, content.len - done);

        if (n > 0)
            done += (size_t)n;
        else if (n == 0 || errno != EINTR)
            return err_new(n < 0 ? -errno : -EIO);
    }
    return 0;
}

static int write_and_sync(const char *path, int flags, mode_t mode, struct bytes content,
                          enum file_sync sync)
{
    int fd = open(path, O_WRONLY | O_CLOEXEC | flags, mode);
    int r;

    if (fd < 0)
        return err_new(-errno);
    r = file_write_all(fd, content);
    if (r == 0 && sync != FILE_NO_SYNC && (sync == FILE_FSYNC ? fsync(fd) : fdatasync(fd)) < 0)
        r = err_new(-errno);
    if (close(fd) < 0 && r == 0) /* NFS reports a failed write here. */
        r = err_new(-errno);
    return err_up(r);
}

int file_write(const char *path, int flags, mode_t mode, struct bytes content)
{
    return err_up(write_and_sync(path, flags, mode, content, FILE_NO_SYNC));
}

int file_write_setting(const char *path, const char *value)
{
    return err_up(file_write(path, 0, 0, text_bytes(value)));
}

int file_replace_via(const char *path, const char *temporary, struct bytes content, mode_t mode,
                     enum file_sync sync)
{
    int r = write_and_sync(temporary, O_CREAT | O_TRUNC, mode, content, sync);

    if (r == 0 && rename(temporary, path) < 0)
        r = err_new(-errno);
    if (r < 0) {
        unlink(temporary);
        return err_up(r);
    }
    return sync == FILE_NO_SYNC ? 0 : err_up(directory_sync_parent(path));
}

int file_replace(const char *path, struct bytes content, mode_t mode, enum file_sync sync)
{
    scope(text_free) char *temporary = mem_format("%s.new", path);

    return err_up(file_replace_via(path, temporary, content, mode, sync));
}
