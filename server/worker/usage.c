#include "server/worker/usage.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/base/number.h"
#include "server/system/procfs.h"
#include "server/worker/impair/stress.h"

enum {
    FILE_BYTES = 4096,
    PATH_BYTES = 64,
    DEPTH_MAX = 64, /* Maximum generations between a process and its container's main process. */
};

struct scan {
    struct procfs_stat *processes;
    size_t count, capacity;
};

static void collect_process(void *context, pid_t pid)
{
    struct scan *scan = context;
    struct procfs_stat process;

    /* Kernel threads, often most processes, have no session. In a container, the agent and its
     * children may not have one either. */
    if ((getsid(pid) == 0 && getsid(0) != 0) || procfs_read_stat(pid, &process) < 0)
        return;
    /* Only a direct child is trusted to name its container in its process name. */
    if (process.parent == getpid())
        (void)sscanf(process.name, STRESS_NAME, &process.group);
    mem_reserve(scan->processes, scan->count, scan->capacity);
    scan->processes[scan->count++] = process;
}

/* ---- which container a process belongs to */

static int compare_pids(const void *one, const void *other)
{
    pid_t a = *(const pid_t *)one, b = *(const pid_t *)other;

    return (a > b) - (a < b);
}

/* `struct usage` also begins with the pid, so compare_pids() works for both structs. */
static struct usage *find_root(struct usage *items, size_t count, pid_t pid)
{
    return bsearch(&pid, items, count, sizeof *items, compare_pids);
}

static struct usage *owner_of(const struct scan *scan, const struct procfs_stat *process,
                              struct usage *items, size_t count)
{
    for (int depth = 0; process && depth < DEPTH_MAX; depth++) {
        struct usage *owner = find_root(items, count, process->pid);

        if (!owner)
            owner = find_root(items, count, process->group);
        if (owner)
            return owner;
        process =
            bsearch(&process->parent, scan->processes, scan->count, sizeof *process, compare_pids);
    }
    return NULL;
}

static uint64_t number_after(const char *text, const char *name)
{
    const char *at = strstr(text, name);

    return at ? number_prefix(at + strlen(name)) : 0;
}

static void add_process_usage(struct usage *owner, const struct procfs_stat *process)
{
    char io[FILE_BYTES];

    owner->cpu_ms += process->cpu_ticks * 1000 / (uint64_t)sysconf(_SC_CLK_TCK);
    owner->memory += process->resident_pages * (uint64_t)sysconf(_SC_PAGESIZE);
    if (!procfs_read_text(process->pid, "io", io, sizeof io))
        return;
    owner->read += number_after(io, "\nread_bytes: ");
    owner->written += number_after(io, "\nwrite_bytes: ");
}

void usage_measure(struct usage *items, size_t count)
{
    struct scan scan = {0};
    struct usage *sorted;

    if (count == 0)
        return;
    procfs_each(collect_process, &scan);
    if (scan.count > 0)
        qsort(scan.processes, scan.count, sizeof *scan.processes, compare_pids);
    sorted = mem_copy(items, count * sizeof *items);
    qsort(sorted, count, sizeof *sorted, compare_pids);
    for (size_t i = 0; i < scan.count; i++) {
        struct usage *owner = owner_of(&scan, &scan.processes[i], sorted, count);

        if (owner)
            add_process_usage(owner, &scan.processes[i]);
    }
    for (size_t i = 0; i < count; i++)
        items[i] = *find_root(sorted, count, items[i].root);
    free(sorted);
    free(scan.processes);
}

/* ---- networks */

/* Return the ID of the process's network namespace, or 0 if it is the caller's or the process is
 * gone. */
static uint64_t separate_namespace_id(pid_t pid)
{
    char path[PATH_BYTES];
    struct stat ours, theirs;

    snprintf(path, sizeof path, "/proc/%d/ns/net", (int)pid);
    return stat("/proc/self/ns/net", &ours) == 0 && stat(path, &theirs) == 0 &&
                   ours.st_ino != theirs.st_ino
               ? theirs.st_ino
               : 0;
}

bool usage_network(pid_t pid, struct usage_network *out)
{
    struct usage_network network = {.id = separate_namespace_id(pid)};
    char text[FILE_BYTES];

    if (!network.id || !procfs_read_text(pid, "net/dev", text, sizeof text))
        return false;
    for (const char *line = strchr(text, '\n'); line; line = strchr(line + 1, '\n')) {
        unsigned long received, sent;
        char name[32];

        if (sscanf(line, " %31[^:]: %lu %*u %*u %*u %*u %*u %*u %*u %lu", name, &received, &sent) !=
                3 ||
            strcmp(name, "lo") == 0)
            continue;
        network.received += received;
        network.sent += sent;
    }
    *out = network;
    return true;
}
