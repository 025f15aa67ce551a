#include "server/worker/logs/access_log.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/base/err.h"
#include "server/base/hex.h"
#include "server/base/mem.h"
#include "server/system/clock.h"
#include "server/system/random_bytes.h"
#include "server/worker/logs/log_file.h"
#include "server/worker/logs/shipping.h"
#include "server/worker/runtime/tree.h"
#include "storage/files/file.h"

#define OUTPUT "access" /* Used in place of a container's name. */

enum { ID_BYTES = 16, FILE_BYTES = 16 << 20, FILES = 4, DIRECTORY_MODE = 0700 };

struct access_log {
    int dir_fd; /* Holds the lock. */
    struct log_file file;
};

char *access_log_path(const char *dir, const char *id)
{
    return mem_format("%s/access-logs/%s", dir, id);
}

/* Returns a descriptor that holds the lock. */
static int lock_directory(const char *path)
{
    int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC), r;

    if (fd < 0)
        return -errno;
    r = flock(fd, LOCK_EX | LOCK_NB) < 0 ? -errno : fd;
    if (r < 0)
        close(fd);
    return r;
}

bool access_log_is_open(const char *path)
{
    scope(file_close) int fd = lock_directory(path);

    return fd < 0;
}

static int create_directory(const char *dir, const char *path)
{
    scope(text_free) char *parent = access_log_path(dir, "");

    if (mkdir(parent, DIRECTORY_MODE) < 0 && errno != EEXIST)
        return err_new(-errno);
    return mkdir(path, DIRECTORY_MODE) < 0 ? err_new(-errno) : 0;
}

int access_log_open(const char *dir, const char *load_balancer, struct access_log **out)
{
    scope(text_free) char *path = NULL, *name = NULL;
    uint8_t random_id[ID_BYTES];
    char id[2 * ID_BYTES + 1];
    struct access_log *log;
    int r = random_bytes(random_id, sizeof random_id);

    if (r < 0)
        return err_up(r);
    path = access_log_path(dir, hex_put(random_id, sizeof random_id, id));
    r = create_directory(dir, path);
    if (r < 0)
        return err_up(r);
    name = mem_format("%s/" OUTPUT ".stdout", path);
    log = mem_new(struct access_log);
    log->dir_fd = lock_directory(path);
    log_file_open(&log->file, name, FILE_BYTES, FILES);
    log_file_enable_marks(&log->file, clock_wall_ms);
    r = log->dir_fd < 0 ? err_new(log->dir_fd)
                        : shipping_begin_access_log(dir, id, load_balancer, OUTPUT);
    if (r < 0) {
        access_log_close(log);
        tree_remove(path);
        return err_up(r);
    }
    *out = log;
    return 0;
}

void access_log_close(struct access_log *log)
{
    if (!log)
        return;
    log_file_close(&log->file);
    file_close(log->dir_fd);
    free(log);
}

void access_log_write(struct access_log *log, struct bytes lines)
{
    log_file_write(&log->file, lines.base, lines.len);
}
