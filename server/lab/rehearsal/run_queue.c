#include "server/lab/rehearsal/run_queue.h"

#include <dirent.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>
#include <uv.h>

#include "server/base/mem.h"
#include "server/base/number.h"
#include "server/system/clock.h"

enum {
    INTERVAL_MS = 100,
    REST_FACTOR = 50,  /* Minimum time between scans, as a multiple of their CPU time. */
    CROWD_PER_CPU = 3, /* With fewer runnable threads, a wait is due to the task's own CPU limit. */
    STARVED_FACTOR = 3, /* A starved thread waits this many times as long as it runs. */
    PROCESSES_MAX = 4096,
    LINE_SIZE = 4096,
    NS_PER_MS = 1000 * 1000,
};

struct scan {
    const json_t *before;
    json_t *threads;
    pid_t pids[PROCESSES_MAX];
    size_t pid_count;
    int64_t ran_ns, longest_wait_ns;
};

/* Takes ownership of `path`. Returns `out`, or "" if the file is gone. */
static const char *read_line(char *path, char out[LINE_SIZE])
{
    FILE *file = fopen(path, "re");
    const char *line = file ? fgets(out, LINE_SIZE, file) : NULL;

    if (file)
        fclose(file);
    free(path);
    return line ? line : "";
}

static const char *next_field(const char *at)
{
    at += strcspn(at, " ");
    return at + strspn(at, " ");
}

static bool is_crowded(void)
{
    char line[LINE_SIZE];
    const char *averages = read_line(mem_string("/proc/loadavg"), line);

    return number_prefix(next_field(next_field(next_field(averages)))) / CROWD_PER_CPU >=
           uv_available_parallelism();
}

static void add_process(struct scan *scan, pid_t pid)
{
    if (scan->pid_count < PROCESSES_MAX)
        scan->pids[scan->pid_count++] = pid;
}

/* This process's children are the checkers and, in another session, the lab. */
static void add_children(struct scan *scan, pid_t pid, const char *thread)
{
    char line[LINE_SIZE];
    const char *at = read_line(mem_format("/proc/%d/task/%s/children", pid, thread), line);

    for (; *at; at = next_field(at))
        if (pid != getpid() || getsid((pid_t)number_prefix(at)) == getsid(0))
            add_process(scan, (pid_t)number_prefix(at));
}

static void add_times(struct scan *scan, pid_t pid, const char *thread)
{
    char line[LINE_SIZE];
    const char *times = read_line(mem_format("/proc/%d/task/%s/schedstat", pid, thread), line);
    const json_t *before = json_object_get(scan->before, thread);
    json_int_t ran_ns = (json_int_t)number_prefix(times);
    json_int_t waited_ns = (json_int_t)number_prefix(next_field(times));

    if (!*times)
        return;
    json_object_set_new(scan->threads, thread, json_pack("[I, I]", ran_ns, waited_ns));
    ran_ns -= json_integer_value(json_array_get(before, 0));
    waited_ns -= json_integer_value(json_array_get(before, 1));
    scan->ran_ns += ran_ns;
    if (waited_ns > STARVED_FACTOR * ran_ns)
        scan->longest_wait_ns = MAX(scan->longest_wait_ns, waited_ns);
}

static void scan_process(struct scan *scan, pid_t pid)
{
    scope(text_free) char *path = mem_format("/proc/%d/task", pid);
    DIR *threads = opendir(path);

    if (!threads)
        return;
    for (const struct dirent *thread; (thread = readdir(threads));) {
        if (*thread->d_name == '.')
            continue;
        add_children(scan, pid, thread->d_name);
        if (pid != getpid())
            add_times(scan, pid, thread->d_name);
    }
    closedir(threads);
}

static void scan_all(struct scan *scan, struct lab_inventory *inventory)
{
    scan->threads = json_object();
    lab_inventory_refresh(inventory);
    add_process(scan, getpid());
    for (size_t i = 0; i < inventory->count; i++)
        add_process(scan, inventory->tasks[i].supervisor.pid);
    for (size_t i = 0; i < scan->pid_count; i++)
        scan_process(scan, scan->pids[i]);
}

static unsigned measure_ms(struct run_queue *queue, int64_t elapsed_ms)
{
    json_auto_t *before = queue->threads;
    struct scan scan = {.before = before};

    if (is_crowded())
        scan_all(&scan, &queue->inventory);
    queue->threads = scan.threads;
    /* An application that uses a third of the machine is itself a cause of the crowd. */
    if (!before || scan.ran_ns / NS_PER_MS > elapsed_ms * uv_available_parallelism() / 3)
        return 0;
    return (unsigned)MIN(scan.longest_wait_ns / NS_PER_MS, elapsed_ms);
}

unsigned run_queue_poll_ms(struct run_queue *queue)
{
    uint64_t now_ms = clock_steady_ms(), cpu_us;
    unsigned waited_ms;

    if (now_ms < queue->next_ms)
        return 0;
    cpu_us = clock_read_us(CLOCK_THREAD_CPUTIME_ID);
    waited_ms = measure_ms(queue, (int64_t)(now_ms - queue->scanned_ms));
    cpu_us = clock_read_us(CLOCK_THREAD_CPUTIME_ID) - cpu_us;
    queue->scanned_ms = now_ms;
    queue->next_ms = now_ms + MAX(INTERVAL_MS, REST_FACTOR * cpu_us / 1000);
    return waited_ms;
}

void run_queue_fini(struct run_queue *queue)
{
    lab_inventory_fini(&queue->inventory);
    json_decref(queue->threads);
}
