#include "server/lab/cpu_memory/squeeze.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>
#include <sys/resource.h>
#include <unistd.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/number.h"
#include "server/system/procfs.h"
#include "server/worker/impair/process_table.h"
#include "storage/files/file.h"

enum { VALUE_SIZE = 32, TAG_MASK = 4095 };

struct lowered {
    rlim_t before;
    rlim_t after;
};

/* A cgroup file. */
struct setting {
    char *path; /* NULL if it was not changed. */
    char before[VALUE_SIZE];
};

struct squeeze {
    uint64_t left_bytes;
    struct setting memory, swap;
    struct lowered *limits; /* The lowered limits of processes. */
    size_t limit_count;
};

static uint64_t left_of(uint64_t limit_bytes, uint64_t used_bytes, unsigned percent)
{
    return limit_bytes > used_bytes ? (limit_bytes - used_bytes) / 100 * (100 - percent) : 0;
}

/* ---- cgroups */

/* Return the path of one of a cgroup's memory files. The caller frees the result. */
static char *path_of(const char *dir, const char *name)
{
    return mem_format("%s/memory.%s", dir, name);
}

/* "max" is read as 0. */
static int read_number(const char *dir, const char *name, uint64_t *out)
{
    scope(text_free) char *path = path_of(dir, name);
    char value[VALUE_SIZE];
    ssize_t len = file_read_text(path, value, sizeof value);

    if (len < 0)
        return err_up((int)len);
    *out = number_prefix(value);
    return 0;
}

static int setting_change(struct setting *setting, const char *dir, const char *name, uint64_t to)
{
    scope(text_free) char *path = path_of(dir, name);
    scope(text_free) char *value = mem_format("%" PRIu64, to);
    ssize_t len = file_read_text(path, setting->before, sizeof setting->before);
    int r = len < 0 ? (int)len : 0;

    if (r == 0)
        r = file_write_setting(path, value);
    if (r == 0)
        setting->path = steal(path);
    return err_up(r);
}

static void setting_restore(struct setting *setting)
{
    if (setting->path)
        (void)file_write_setting(setting->path, setting->before); /* The task may have exited. */
    free(setting->path);
}

/* Read a cgroup's swap usage. Cgroup v1 reports it combined with memory. */
static int read_swapped(const char *dir, bool is_unified, uint64_t memory_bytes, uint64_t *out)
{
    int r = read_number(dir, is_unified ? "swap.current" : "memsw.usage_in_bytes", out);

    if (r == 0 && !is_unified)
        *out -= MIN(*out, memory_bytes);
    return err_up(r);
}

/* Swap is capped at its current usage, or the cgroup would make up for the lost memory there. A
 * kernel without swap accounting has no files for this. */
static int lower_group(struct squeeze *squeeze, const char *dir, bool is_unified,
                       uint64_t machine_bytes, unsigned percent)
{
    const char *limit = is_unified ? "max" : "limit_in_bytes";
    uint64_t limit_bytes = 0, used_bytes = 0, swapped = 0, lowered;
    int r = read_number(dir, limit, &limit_bytes);

    if (r == 0)
        r = read_number(dir, is_unified ? "current" : "usage_in_bytes", &used_bytes);
    if (r < 0)
        return err_up(r);
    squeeze->left_bytes =
        left_of(limit_bytes && limit_bytes < machine_bytes ? limit_bytes : machine_bytes,
                used_bytes, percent);
    lowered = used_bytes + squeeze->left_bytes;
    r = setting_change(&squeeze->memory, dir, limit, lowered);
    if (r < 0 || read_swapped(dir, is_unified, used_bytes, &swapped) < 0)
        return err_up(r);
    return err_up(is_unified ? setting_change(&squeeze->swap, dir, "swap.max", swapped)
                             : setting_change(&squeeze->swap, dir, "memsw.limit_in_bytes",
                                              lowered + swapped));
}

/* ---- processes */

static int read_sizes(pid_t pid, uint64_t *out_resident, uint64_t *out_data)
{
    uint64_t page = (uint64_t)sysconf(_SC_PAGESIZE), resident, data;
    char text[256];

    procfs_read_text(pid, "statm", text, sizeof text);
    if (sscanf(text, "%*s %" SCNu64 " %*s %*s %*s %" SCNu64, &resident, &data) != 2)
        return err_new(-ESRCH);
    *out_resident = resident * page;
    *out_data = data * page;
    return 0;
}

/* Children inherit the limit and may be orphaned. To find them later, the limit is tagged in its
 * low bits, which the kernel ignores because it counts whole pages. */
static int lower_process(struct squeeze *squeeze, pid_t pid, uint64_t machine_bytes,
                         unsigned percent)
{
    uint64_t resident, data;
    struct rlimit limit;
    struct lowered lowered;
    int r = read_sizes(pid, &resident, &data);

    if (r < 0)
        return err_up(r);
    if (prlimit(pid, RLIMIT_DATA, NULL, &limit) < 0)
        return err_new(-errno);
    squeeze->left_bytes = limit.rlim_cur == RLIM_INFINITY
                              ? left_of(machine_bytes, resident, percent)
                              : left_of(limit.rlim_cur, data, percent);
    lowered.before = limit.rlim_cur;
    lowered.after = ((data + squeeze->left_bytes) & ~(rlim_t)TAG_MASK) + (rlim_t)pid % TAG_MASK + 1;
    if (lowered.after >= lowered.before)
        return 0;
    limit.rlim_cur = lowered.after;
    if (prlimit(pid, RLIMIT_DATA, &limit, NULL) < 0)
        return err_new(-errno);
    squeeze->limits = mem_resize(squeeze->limits, squeeze->limit_count + 1, sizeof lowered);
    squeeze->limits[squeeze->limit_count++] = lowered;
    return 0;
}

/* Succeeds if at least one process was limited; others may have exited meanwhile. */
static int lower_descendants(struct squeeze *squeeze, pid_t ancestor, uint64_t machine_bytes,
                             unsigned percent)
{
    struct process_table table;
    bool has_one = false;
    int r = -ESRCH;

    process_table_init(&table);
    for (size_t i = 0; i < table.count; i++) {
        if (!process_table_is_descendant(&table, &table.rows[i], ancestor))
            continue;
        r = lower_process(squeeze, table.rows[i].pid, machine_bytes, percent);
        has_one |= r == 0;
    }
    process_table_fini(&table);
    return has_one ? 0 : err_new(r);
}

static void restore_process(void *context, pid_t pid)
{
    const struct squeeze *squeeze = context;
    struct rlimit limit;

    if (prlimit(pid, RLIMIT_DATA, NULL, &limit) < 0)
        return;
    for (size_t i = 0; i < squeeze->limit_count; i++) {
        if (limit.rlim_cur != squeeze->limits[i].after)
            continue;
        limit.rlim_cur = squeeze->limits[i].before;
        prlimit(pid, RLIMIT_DATA, &limit, NULL);
        return;
    }
}

/* ---- lifecycle */

/* Takes ownership of `squeeze`. */
static int return_or_undo(struct squeeze *squeeze, int r, struct squeeze **out)
{
    if (r < 0)
        squeeze_end(squeeze);
    else
        *out = squeeze;
    return err_up(r);
}

int squeeze_task(const struct lab_task *task, uint64_t machine_bytes, unsigned percent,
                 struct squeeze **out)
{
    struct squeeze *squeeze = mem_new(struct squeeze);
    size_t groups = task->spec->n_cgroups;
    int r = groups ? lower_group(squeeze, task->spec->cgroups[groups - 1], groups == 1,
                                 machine_bytes, percent)
                   : lower_descendants(squeeze, task->supervisor.pid, machine_bytes, percent);

    return err_up(return_or_undo(squeeze, r, out));
}

int squeeze_node(pid_t pid, uint64_t machine_bytes, unsigned percent, struct squeeze **out)
{
    struct squeeze *squeeze = mem_new(struct squeeze);

    return err_up(
        return_or_undo(squeeze, lower_process(squeeze, pid, machine_bytes, percent), out));
}

uint64_t squeeze_left_bytes(const struct squeeze *squeeze)
{
    return squeeze->left_bytes;
}

void squeeze_end(struct squeeze *squeeze)
{
    /* Swap first: in cgroup v1 its limit cannot be below the memory limit. */
    setting_restore(&squeeze->swap);
    setting_restore(&squeeze->memory);
    if (squeeze->limit_count > 0)
        procfs_each(restore_process, squeeze);
    free(squeeze->limits);
    free(squeeze);
}
