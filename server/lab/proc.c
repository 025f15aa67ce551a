#include "server/lab/proc.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/pidfd.h>
#include <unistd.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/system/procfs.h"
#include "storage/files/directory.h"
#include "storage/files/file.h"

int proc_identify(pid_t pid, struct proc *out)
{
    struct procfs_stat stat;
    int r = procfs_read_stat(pid, &stat);

    if (r == 0)
        *out = (struct proc){pid, stat.start_time};
    return err_up(r);
}

enum proc_state proc_state(const struct proc *proc)
{
    struct procfs_stat stat;

    if (proc->pid <= 0 || procfs_read_stat(proc->pid, &stat) < 0 ||
        stat.start_time != proc->start_time || stat.has_ended)
        return PROC_GONE;
    return stat.state == 'T' ? PROC_STOPPED : PROC_RUNNING;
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

int proc_kill(const struct proc *proc, unsigned timeout_ms)
{
    struct pollfd end = {.fd = proc->pid > 0 ? pidfd_open(proc->pid, 0) : -1, .events = POLLIN};
    int r = end.fd < 0 ? err_new(-ESRCH) : proc_signal(proc, SIGKILL);

    while (r == 0 && poll(&end, 1, (int)timeout_ms) < 0 && errno == EINTR)
        ;
    if (end.fd >= 0)
        close(end.fd);
    return err_up(r);
}

int proc_command(pid_t pid, char out[PROC_COMMAND_SIZE])
{
    memset(out, 0, PROC_COMMAND_SIZE);
    return procfs_read_text(pid, "cmdline", out, PROC_COMMAND_SIZE - 3) ? 0 : err_new(-ESRCH);
}

/* ---- all processes */

static void add_row(void *context, pid_t pid)
{
    struct proc_table *table = context;
    struct procfs_stat stat;

    if (procfs_read_stat(pid, &stat) < 0)
        return;
    table->rows = mem_resize(table->rows, table->count + 1, sizeof *table->rows);
    table->rows[table->count++] = (struct proc_row){
        .proc = {pid, stat.start_time}, .parent = stat.parent, .state = stat.state};
}

void proc_table_init(struct proc_table *table)
{
    *table = (struct proc_table){0};
    procfs_each(add_row, table);
}

void proc_table_fini(struct proc_table *table)
{
    free(table->rows);
}

void proc_table_mark_descendants(struct proc_table *table, pid_t ancestor)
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
    proc_table_mark_descendants(&table, proc->pid);
    alive = proc_table_signal(&table, signal);
    proc_table_fini(&table);
    return alive;
}

/* The kernel lists children under the thread that created them. */
void proc_each_in_tree(pid_t root, void (*each)(void *context, pid_t pid), void *context)
{
    scope(text_free) char *path = mem_format("/proc/%d/task", (int)root);
    scope(directory_close) DIR *threads = opendir(path);

    each(context, root);
    for (const char *thread; (thread = directory_read(threads, NULL));) {
        scope(text_free) char *name = mem_format("task/%s/children", thread);
        scope(file_fclose) FILE *children = procfs_open(root, name);
        int pid;

        while (children && fscanf(children, "%d", &pid) == 1)
            proc_each_in_tree(pid, each, context);
    }
}
