#include "server/system/procfs.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "server/base/err.h"
#include "server/base/number.h"
#include "storage/files/directory.h"
#include "storage/files/file.h"

enum {
    PATH_BYTES = 96,
    STAT_BYTES = 1024,
    ENVIRONMENT_MAX_BYTES = 6 << 20, /* The limit of execve(2). */
};

static const char *path_of(pid_t pid, const char *name, char out[PATH_BYTES])
{
    snprintf(out, PATH_BYTES, "/proc/%d/%s", (int)pid, name);
    return out;
}

bool procfs_read_text(pid_t pid, const char *name, char *out, size_t size)
{
    char path[PATH_BYTES];

    return file_read_text(path_of(pid, name, path), out, size) > 0;
}

FILE *procfs_open(pid_t pid, const char *name)
{
    char path[PATH_BYTES];

    return fopen(path_of(pid, name, path), "re");
}

int procfs_read_stat(pid_t pid, struct procfs_stat *out)
{
    struct procfs_stat stat = {.pid = pid};
    unsigned long ticks[4];
    char line[STAT_BYTES];
    const char *name, *end;
    long pages;

    procfs_read_text(pid, "stat", line, sizeof line);
    name = strchr(line, '(');
    end = name ? strrchr(name, ')') : NULL; /* The name may contain any character. */
    if (!end || sscanf(end + 1,
                       " %c %d %d %*s %*s %*s %*s %*s %*s %*s %*s %lu %lu %lu %lu %*s %*s %*s %*s "
                       "%" SCNu64 " %*s %ld",
                       &stat.state, &stat.parent, &stat.group, &ticks[0], &ticks[1], &ticks[2],
                       &ticks[3], &stat.start_time, &pages) != 9)
        return err_new(-ESRCH);
    snprintf(stat.name, sizeof stat.name, "%.*s", (int)(end - name - 1), name + 1);
    stat.has_ended = stat.state == 'Z' || stat.state == 'X';
    stat.cpu_ticks = ticks[0] + ticks[1] + ticks[2] + ticks[3];
    stat.resident_pages = pages > 0 ? (uint64_t)pages : 0;
    *out = stat;
    return 0;
}

void procfs_each(void (*each)(void *context, pid_t pid), void *context)
{
    scope(directory_close) DIR *dir = opendir("/proc");
    uint32_t pid;

    for (const char *name; (name = directory_read(dir, NULL));)
        if (number_parse_u32(name, 1, INT32_MAX, &pid))
            each(context, (pid_t)pid);
}

void procfs_read_environment(pid_t pid, struct buffer *out)
{
    char path[PATH_BYTES];

    (void)file_read(path_of(pid, "environ", path), ENVIRONMENT_MAX_BYTES, out);
    buffer_text(out); /* The process may have overwritten the last NUL. */
}

const char *procfs_next_variable(const struct buffer *environment, const char *variable)
{
    const char *first = (const char *)environment->base;
    size_t at = variable ? (size_t)(variable - first) + strlen(variable) + 1 : 0;

    return at < environment->len ? first + at : NULL;
}

void procfs_read_boot_id(char out[PROCFS_BOOT_ID_SIZE])
{
    file_read_text("/proc/sys/kernel/random/boot_id", out, PROCFS_BOOT_ID_SIZE);
    out[strcspn(out, "\n")] = '\0';
}
