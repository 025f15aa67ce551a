#include "server/worker/runtime/channel_files.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/worker/files/secret_mounts.h"
#include "storage/files/file.h"

char *channel_files_path(const char *task_path)
{
    return mem_format("%s/" SECRET_MOUNTS_DIR "/channel", task_path);
}

/* The modes are set explicitly, because the agent's umask is the operator's. */
static int create_order(const char *file, const char *order)
{
    scope(text_free) char *line = mem_format("%s%s", order, *order ? "\n" : "");
    int r = file_write(file, O_CREAT | O_EXCL, 0644, text_bytes(line));

    return r == 0 && chmod(file, 0644) < 0 ? err_new(-errno) : err_up(r);
}

int channel_files_create(const char *path, const char *order)
{
    scope(text_free) char *wake = mem_format("%s/wake", path);
    scope(text_free) char *file = mem_format("%s/order", path);
    int r;

    if (mkdir(path, 0777) < 0)
        return errno == EEXIST ? 0 : err_new(-errno);
    if (chmod(path, 0777) < 0 || mkfifo(wake, 0666) < 0 || chmod(wake, 0666) < 0)
        return err_new(-errno);
    r = create_order(file, order);
    return r == -EEXIST ? 0 : err_up(r); /* The agent has written a newer one meanwhile. */
}

int channel_files_create_program(const char *file)
{
    int r = access(file, F_OK) == 0 ? 0 : file_replace(file, channel_program, 0555, FILE_NO_SYNC);

    return r == 0 && chmod(file, 0555) < 0 ? err_new(-errno) : err_up(r);
}

/* Open a file of the containers if it has this type. Returns the descriptor, or -1. */
static int open_as(const char *path, const char *name, mode_t type, int flags)
{
    scope(text_free) char *file = mem_format("%s/%s", path, name);
    scope(file_close) int handle = open(file, O_PATH | O_NOFOLLOW | O_CLOEXEC);
    scope(text_free) char *checked = mem_format("/proc/self/fd/%d", handle);
    struct stat st;

    if (handle < 0 || fstat(handle, &st) < 0 || (st.st_mode & S_IFMT) != type)
        return -1;
    return open(checked, flags | O_NONBLOCK | O_CLOEXEC);
}

/* With O_RDWR, a FIFO without a reader raises no SIGPIPE. A full one has enough to wake for. */
static void wake(const char *path)
{
    scope(file_close) int fd = open_as(path, "wake", S_IFIFO, O_RDWR);

    if (fd >= 0)
        (void)file_write_all(fd, text_bytes("\n"));
}

int channel_files_write_order(const char *path, const char *order)
{
    scope(text_free) char *file = mem_format("%s/order", path);
    scope(text_free) char *temporary = mem_format("%s/../channel-order", path);
    int r;

    unlink(temporary); /* It is out of the containers' reach. */
    r = create_order(temporary, order);
    if (r < 0)
        return err_up(r);
    if (rename(temporary, file) < 0)
        return err_new(-errno);
    wake(path);
    return 0;
}

void channel_files_read_report(const char *path, char out[CHANNEL_LINE_BYTES + 1])
{
    scope(file_close) int fd = open_as(path, "report", S_IFREG, O_RDONLY);
    char text[CHANNEL_LINE_BYTES + 2];
    ssize_t n = fd < 0 ? 0 : read(fd, text, sizeof text);
    struct bytes line = {text, n < 0 ? 0 : (size_t)n};

    if (line.len > 0 && text[line.len - 1] == '\n')
        line.len--;
    if (!channel_line_is_valid(line))
        line.len = 0;
    memcpy(out, text, line.len);
    out[line.len] = '\0';
}
