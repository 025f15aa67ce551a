#include "server/lab/proc.h"

#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/pidfd.h>
#include <unistd.h>

#include "proto/base/err.h"
#include "proto/base/mem.h"

/* Read up to `size` bytes of /proc/PID/name. Returns the count, or -ESRCH. */
static ssize_t read_proc(pid_t pid, const char *name, char *out, size_t size)
{
    char path[64];
    ssize_t len;
    int fd;

    snprintf(path, sizeof path, "/proc/%d/%s", (int)pid, name);
    fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return -ESRCH;
    len = read(fd, out, size);
    close(fd);
    return len > 0 ? len : -ESRCH;
}

static int read_stat(pid_t pid, struct proc_row *out)
{
    char line[1024];
    ssize_t len = read_proc(pid, "stat", line, sizeof line - 1);
    char *after_name;

    if (len < 0)
        return -ESRCH;
    line[len] = '\0';
    after_name = strrchr(line, ')'); /* The name may contain spaces and ')'. */
    if (!after_name)
        return -ESRCH;
    *out = (struct proc_row){.proc.pid = pid};
    if (sscanf(after_name + 1,
               " %c %d %*d %*d %*d %*d %*u %*u %*u %*u %*u %*u %*u %*d %*d %*d %*d %*d %*d "
               "%" SCNu64,
               &out->state, &out->parent, &out->proc.start_time) != 3)
        return -ESRCH;
    return 0;
}

int proc_identify(pid_t pid, struct proc *out)
{
    struct proc_row line;
    int r = read_stat(pid, &line);

    if (r < 0)
        return err_new(r);
    *out = line.proc;
    return 0;
}

enum proc_state proc_state(const struct proc *proc)
{
    struct proc_row line;

    if (proc->pid <= 0 || read_stat(proc->pid, &line) < 0)
        return PROC_GONE;
    if (line.proc.start_time != proc->start_time || line.state == 'Z' || line.state == 'X')
        return PROC_GONE;
    return line.state == 'T' ? PROC_STOPPED : PROC_RUNNING;
}

int proc_signal(const struct proc *proc, int signal)
{
    int fd = proc->pid > 0 ? pidfd_open(proc->pid, 0) : -1;
    int r = 0;

    if (fd < 0)
        return err_new(-ESRCH);
    /* Check the identity after opening the pidfd, so that the signal reaches the process that was
     * checked. */
    if (proc_state(proc) == PROC_GONE)
        r = -ESRCH;
    else if (pidfd_send_signal(fd, signal, NULL, 0) < 0)
        r = -errno;
    close(fd);
    return err_new(r);
}

int proc_kill(const struct proc *proc, unsigned bound_ms)
{
    struct pollfd end = {.fd = proc->pid > 0 ? pidfd_open(proc->pid, 0) : -1, .events = POLLIN};
    int r = end.fd < 0 ? err_new(-ESRCH) : proc_signal(proc, SIGKILL);

    while (r == 0 && poll(&end, 1, (int)bound_ms) < 0 && errno == EINTR)
        ;
    if (end.fd >= 0)
        close(end.fd);
    return err_up(r);
}

void proc_each(void (*each)(void *context, pid_t pid), void *context)
{
    DIR *folder = opendir("/proc");
    struct dirent *entry;

    while (folder && (entry = readdir(folder))) {
        if (isdigit((unsigned char)entry->d_name[0]))
            each(context, (pid_t)strtol(entry->d_name, NULL, 10));
    }
    if (folder)
        closedir(folder);
}

int proc_command(pid_t pid, char out[PROC_COMMAND_SIZE])
{
    memset(out, 0, PROC_COMMAND_SIZE);
    if (read_proc(pid, "cmdline", out, PROC_COMMAND_SIZE - 4) < 0)
        return err_new(-ESRCH);
    return 0;
}

/* ---- all processes */

static void add_row(void *context, pid_t pid)
{
    struct proc_table *table = context;
    struct proc_row row;

    if (read_stat(pid, &row) < 0)
        return;
    table->rows = mem_resize(table->rows, table->count + 1, sizeof row);
    table->rows[table->count++] = row;
}

void proc_table_init(struct proc_table *table)
{
    *table = (struct proc_table){0};
    proc_each(add_row, table);
}

void proc_table_fini(struct proc_table *table)
{
    free(table->rows);
}

void proc_table_mark_below(struct proc_table *table, pid_t ancestor)
{
    pid_t *parents = mem_new_array(pid_t, table->count + 1);
    size_t count = 0;

    parents[count++] = ancestor;
    for (size_t next = 0; next < count; next++) {
        for (size_t i = 0; i < table->count; i++) {
            struct proc_row *row = &table->rows[i];

            if (row->parent != parents[next] || row->is_marked)
                continue;
            row->is_marked = true;
            parents[count++] = row->proc.pid;
        }
    }
    free(parents);
}

size_t proc_table_signal(const struct proc_table *table, int signal)
{
    size_t count = 0;

    for (size_t i = 0; i < table->count; i++) {
        const struct proc_row *row = &table->rows[i];

        if (row->is_marked && proc_signal(&row->proc, signal) == 0)
            count += signal != SIGSTOP || row->state != 'T';
    }
    return count;
}

size_t proc_signal_descendants(const struct proc *proc, int signal)
{
    struct proc_table table;
    size_t alive;

    proc_table_init(&table);
    proc_table_mark_below(&table, proc->pid);
    alive = proc_table_signal(&table, signal);
    proc_table_fini(&table);
    return alive;
}
