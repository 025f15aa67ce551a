#include "server/worker/impair/process_table.h"

#include <stdlib.h>
#include <sys/pidfd.h>

#include "server/base/mem.h"
#include "server/system/procfs.h"
#include "server/worker/supervisor/process.h"
#include "storage/files/file.h"

static void add_row(void *context, pid_t pid)
{
    struct process_table *table = context;
    struct procfs_stat row;

    if (procfs_read_stat(pid, &row) < 0 || row.has_ended)
        return;
    table->rows = mem_resize(table->rows, table->count + 1, sizeof row);
    table->rows[table->count++] = row;
}

static int by_pid(const void *a, const void *b)
{
    return ((const struct procfs_stat *)a)->pid - ((const struct procfs_stat *)b)->pid;
}

void process_table_init(struct process_table *table)
{
    *table = (struct process_table){.rows = mem_new(struct procfs_stat)};
    procfs_each(add_row, table);
    qsort(table->rows, table->count, sizeof *table->rows, by_pid);
}

void process_table_fini(struct process_table *table)
{
    free(table->rows);
}

const struct procfs_stat *process_table_find(const struct process_table *table, pid_t pid)
{
    const struct procfs_stat key = {.pid = pid};

    return bsearch(&key, table->rows, table->count, sizeof key, by_pid);
}

/* The steps are bounded, because pids reused while /proc was read could form a cycle. */
bool process_table_is_descendant(const struct process_table *table, const struct procfs_stat *row,
                                 pid_t ancestor)
{
    for (size_t steps = 0; row && ancestor > 0 && steps < table->count; steps++) {
        if (row->parent == ancestor)
            return true;
        row = process_table_find(table, row->parent);
    }
    return false;
}

bool process_row_signal(const struct procfs_stat *row, int signal)
{
    scope(file_close) int fd = -1;

    return process_open(row->pid, row->start_time, &fd) == 0 &&
           pidfd_send_signal(fd, signal, NULL, 0) == 0;
}
