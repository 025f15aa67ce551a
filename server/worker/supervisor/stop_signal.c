#include "server/worker/supervisor/stop_signal.h"

#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/model/task/docker_labels.h"
#include "server/system/procfs.h"
#include "storage/files/file.h"

enum { LINE_BYTES = 256 };

int stop_signal_parse(const char *text)
{
    int number = signal_parse(text);

    return number ? number : SIGTERM;
}

/* Match the lines of /proc/PID/status for signals that the process blocks (and may wait for),
 * ignores or catches. */
static bool is_mask(const char *line)
{
    return text_starts_with(line, "SigBlk:") || text_starts_with(line, "SigIgn:") ||
           text_starts_with(line, "SigCgt:");
}

static uint64_t handled_signals(pid_t pid)
{
    scope(file_fclose) FILE *file = procfs_open(pid, "status");
    char line[LINE_BYTES];
    uint64_t handled = 0;

    if (!file)
        return UINT64_MAX;
    while (fgets(line, sizeof line, file))
        if (is_mask(line))
            handled |= strtoull(line + 7, NULL, 16);
    return handled;
}

/* Return whether the process has a live child. A health check may have left a zombie. */
static bool has_children(pid_t pid)
{
    scope(text_free) char *name = mem_format("task/%d/children", (int)pid);
    scope(file_fclose) FILE *file = procfs_open(pid, name);
    struct procfs_stat stat;
    int child;

    while (file && fscanf(file, "%d", &child) == 1)
        if (procfs_read_stat(child, &stat) == 0 && !stat.has_ended)
            return true;
    return !file;
}

bool stop_signal_is_handled(pid_t pid, int number)
{
    return handled_signals(pid) >> (number - 1) & 1;
}

bool stop_signal_has_effect(pid_t pid, int number)
{
    return stop_signal_is_handled(pid, number) || has_children(pid);
}
