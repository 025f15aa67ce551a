#include "server/services/rds/member/processes.h"

#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/wait.h>

#include "server/base/number.h"
#include "server/system/procfs.h"
#include "storage/files/file.h"

bool process_remains(pid_t pid)
{
    while (waitpid(-1, NULL, WNOHANG) > 0)
        continue;
    return pid != 0 && kill(pid, 0) == 0;
}

void process_title(pid_t pid, char out[PROCESS_TITLE_SIZE])
{
    char path[32];
    ssize_t len;

    snprintf(path, sizeof path, "/proc/%d/cmdline", (int)pid);
    len = file_read_text(path, out, PROCESS_TITLE_SIZE);
    for (ssize_t i = 0; i < len; i++)
        if (out[i] == '\0')
            out[i] = ' ';
}

struct search {
    const char *title;
    int signal;
    pid_t found;
};

/* An operator's command may name the title too, but it is not the member's to signal. */
static void visit(void *context, pid_t pid)
{
    struct search *search = context;
    char title[PROCESS_TITLE_SIZE];

    process_title(pid, title);
    if (strstr(title, search->title) && kill(pid, search->signal) == 0)
        search->found = pid;
}

pid_t process_signal_titled(const char *title, int signal)
{
    struct search search = {.title = title, .signal = signal};

    procfs_each(visit, &search);
    return search.found;
}

static uint64_t read_counter(pid_t pid, const char *file, const char *label)
{
    char text[8192];
    const char *found = procfs_read_text(pid, file, text, sizeof text) ? strstr(text, label) : NULL;

    return found ? number_prefix(found + strlen(label)) : 0;
}

uint64_t process_activity(pid_t pid)
{
    struct procfs_stat stat = {0};

    (void)procfs_read_stat(pid, &stat);
    return stat.cpu_ticks + read_counter(pid, "status", "\nvoluntary_ctxt_switches:\t");
}

uint64_t process_disk_bytes(pid_t pid)
{
    return read_counter(pid, "io", "\nread_bytes: ") + read_counter(pid, "io", "\nwrite_bytes: ");
}

void process_sleep(unsigned duration_ms)
{
    poll(NULL, 0, (int)duration_ms);
}
