#include "server/setup/files.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "storage/files/directory.h"
#include "storage/files/file.h"

enum { MAX_READ_BYTES = 1 << 20 };

int setup_file_read(const char *path, off_t offset, struct buffer *out)
{
    scope(file_close) int fd = open(path, O_RDONLY | O_CLOEXEC);

    if (fd < 0 || lseek(fd, offset, SEEK_SET) < 0)
        return err_new(-errno);
    return err_up(file_read_fd(fd, MAX_READ_BYTES, out));
}

static int write_content(int fd, const char *path, const char *text)
{
    struct stat old;

    if (stat(path, &old) == 0 &&
        (fchown(fd, old.st_uid, old.st_gid) < 0 || fchmod(fd, old.st_mode & ALLPERMS) < 0))
        return err_new(-errno);
    return dprintf(fd, "%s", text) < 0 || fsync(fd) < 0 ? err_new(-errno) : 0;
}

int setup_file_write(const char *path, const char *text)
{
    scope(text_free) char *real = realpath(path, NULL);
    const char *target = real ? real : path;
    scope(text_free) char *temp_path = mem_format("%s.XXXXXX", target);
    scope(file_close) int fd = mkostemp(temp_path, O_CLOEXEC);
    int r;

    if (fd < 0)
        return err_new(-errno);
    r = write_content(fd, target, text);
    if (r == 0 && rename(temp_path, target) < 0)
        r = err_new(-errno);
    if (r < 0) {
        unlink(temp_path);
        return err_up(r);
    }
    return err_up(directory_sync_parent(target));
}
