#include "server/worker/logs/ended_logs.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/model/arn/arn.h"
#include "server/system/log.h"
#include "server/worker/logs/shipping.h"
#include "server/worker/runtime/tree.h"
#include "storage/files/directory.h"

enum {
    BLOCK_BYTES = 512,       /* The unit of st_blocks. */
    SPARED_BYTES = 16 << 20, /* Kept on a full disk, because logs may show what has filled it. */
};

/* The logs of one task. */
struct entry {
    char *path;
    struct timespec since;
    uint64_t bytes;
};

struct ended {
    struct entry *entries;
    size_t count, capacity;
};

static void ended_fini(struct ended ended)
{
    for (size_t i = 0; i < ended.count; i++)
        free(ended.entries[i].path);
    free(ended.entries);
}
SCOPED(struct ended, ended_fini);

static uint64_t size_of(const char *path)
{
    scope(directory_close) DIR *stream = opendir(path);
    uint64_t bytes = 0;
    struct stat st;

    for (const char *entry; (entry = directory_read(stream, NULL));)
        if (fstatat(dirfd(stream), entry, &st, AT_SYMLINK_NOFOLLOW) == 0)
            bytes += S_ISREG(st.st_mode) ? (uint64_t)st.st_blocks * BLOCK_BYTES : 0;
    return bytes;
}

static void add(struct ended *ended, const char *dir, const char *task_id)
{
    struct entry entry = {.path = mem_format("%s/ended/%s", dir, task_id)};
    struct stat st;

    if (stat(entry.path, &st) == 0)
        entry.since = st.st_mtim;
    entry.bytes = size_of(entry.path);
    mem_reserve(ended->entries, ended->count, ended->capacity);
    ended->entries[ended->count++] = entry;
}

static int by_age(const void *one, const void *other)
{
    const struct timespec *a = &((const struct entry *)one)->since;
    const struct timespec *b = &((const struct entry *)other)->since;

    if (a->tv_sec != b->tv_sec)
        return a->tv_sec > b->tv_sec ? -1 : 1;
    return (a->tv_nsec < b->tv_nsec) - (a->tv_nsec > b->tv_nsec);
}

/* List all logs, newest first. The caller frees *out, even on failure. */
static int list_logs(const char *dir, struct ended *out)
{
    scope(text_free) char *path = mem_format("%s/ended", dir);
    scope(directory_close) DIR *stream = opendir(path);
    int r = stream ? 0 : err_new(-errno);

    for (const char *entry; (entry = directory_read(stream, &r));)
        if (id_is_valid(entry))
            add(out, dir, entry);
    if (out->count)
        qsort(out->entries, out->count, sizeof *out->entries, by_age);
    return err_up(r);
}

static int remove_logs(const char *dir, const struct entry *entry)
{
    const char *task_id = strrchr(entry->path, '/') + 1;

    if (shipping_is_pending(dir, task_id))
        log_warning("logs.removed task=%s help=\"this task's logs were removed before the managers "
                    "had all of them: raise --ended-logs or free disk space to keep more\"",
                    task_id);
    return err_up(tree_remove(entry->path));
}

/* Return the size at which the logs take as much space as they leave free. */
static uint64_t fair_bytes(const char *dir, const struct ended *ended)
{
    struct statvfs space;
    uint64_t bytes;

    if (statvfs(dir, &space) < 0 || space.f_blocks == 0)
        return UINT64_MAX;
    bytes = space.f_bavail * space.f_frsize;
    for (size_t i = 0; i < ended->count; i++)
        bytes += ended->entries[i].bytes;
    return MAX(bytes / 2, SPARED_BYTES);
}

int ended_prune(const char *dir, uint64_t max_bytes)
{
    scope(ended_fini) struct ended ended = {0};
    int r = list_logs(dir, &ended);
    const uint64_t fair = fair_bytes(dir, &ended);
    uint64_t bytes = 0;

    for (size_t i = 0; i < ended.count && r == 0; i++) {
        bytes += ended.entries[i].bytes;
        if (i >= ENDED_KEPT ||
            (max_bytes && bytes > (i > 0 ? MIN(max_bytes, fair) : MAX(max_bytes, fair))))
            r = remove_logs(dir, &ended.entries[i]);
    }
    return err_up(r);
}
