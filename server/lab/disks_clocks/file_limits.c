#include "server/lab/disks_clocks/file_limits.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/lab/proc.h"
#include "storage/files/file.h"

struct file_limit {
    struct proc proc;
    pid_t owner;
    rlim_t before;
    rlim_t lowered; /* The highest lowered limit set for it so far, or 0. */
    bool is_held;   /* Held since the last sweep. */
};

static int lowest_free(pid_t pid, rlim_t *out)
{
    scope(text_free) char *path = mem_format("/proc/%d/fd", (int)pid);
    scope(file_close) int dir = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    struct stat link;
    char name[24];

    if (dir < 0)
        return err_new(-errno);
    for (rlim_t fd = STDERR_FILENO + 1;; fd++) {
        snprintf(name, sizeof name, "%lu", fd);
        if (fstatat(dir, name, &link, AT_SYMLINK_NOFOLLOW) < 0) {
            *out = fd;
            return 0;
        }
    }
}

/* A new process may have inherited a lowered limit, in which case it gets the original limit of its
 * relatives. A higher limit is its own. */
static struct file_limit *entry_of(struct file_limits *limits, struct file_limit new)
{
    const rlim_t found = new.before;

    for (size_t i = 0; i < limits->count; i++) {
        struct file_limit *known = &limits->held[i];

        if (known->proc.pid == new.proc.pid && known->proc.start_time == new.proc.start_time)
            return known;
        if (known->owner == new.owner && found <= known->lowered && known->before > new.before) {
            new.before = known->before;
            new.lowered = found;
        }
    }
    limits->held = mem_resize(limits->held, limits->count + 1, sizeof new);
    limits->held[limits->count] = new;
    return &limits->held[limits->count++];
}

int file_limits_hold(struct file_limits *limits, pid_t pid, pid_t owner)
{
    struct file_limit new = {.owner = owner}, *entry;
    struct rlimit limit;
    rlim_t lowest = 0;
    int r = proc_identify(pid, &new.proc);

    if (r == 0)
        r = lowest_free(pid, &lowest);
    if (r < 0)
        return err_up(r);
    if (prlimit(pid, RLIMIT_NOFILE, NULL, &limit) < 0)
        return err_new(-errno);
    new.before = limit.rlim_cur;
    entry = entry_of(limits, new);
    entry->is_held = true;
    if (lowest >= limit.rlim_cur)
        return 0;
    if (lowest > entry->lowered)
        entry->lowered = lowest;
    limit.rlim_cur = lowest;
    return prlimit(pid, RLIMIT_NOFILE, &limit, NULL) < 0 ? err_new(-errno) : 0;
}

static void restore_limit(const struct file_limit *held)
{
    struct rlimit limit;

    if (proc_state(&held->proc) == PROC_GONE ||
        prlimit(held->proc.pid, RLIMIT_NOFILE, NULL, &limit) < 0)
        return;
    limit.rlim_cur = held->before < limit.rlim_max ? held->before : limit.rlim_max;
    prlimit(held->proc.pid, RLIMIT_NOFILE, &limit, NULL);
}

void file_limits_sweep(struct file_limits *limits)
{
    size_t kept = 0;

    for (size_t i = 0; i < limits->count; i++) {
        if (!limits->held[i].is_held) {
            restore_limit(&limits->held[i]);
            continue;
        }
        limits->held[kept] = limits->held[i];
        limits->held[kept++].is_held = false;
    }
    limits->count = kept;
}

void file_limits_fini(struct file_limits *limits)
{
    must(limits->count == 0);
    free(limits->held);
}
