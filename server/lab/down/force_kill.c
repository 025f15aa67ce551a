#include "server/lab/down/force_kill.h"

#include <glob.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include <uv.h>

#include "server/base/bytes.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/lab/down/workers.h"
#include "server/lab/machine.h"
#include "server/lab/proc.h"
#include "server/model/arn/arn.h"
#include "server/system/procfs.h"
#include "storage/files/file.h"

enum {
    STEP_MS = 5,
    KILL_TIMEOUT_MS =
        15000, /* A process that survives SIGKILL for longer is stuck in the kernel. */
    NS_PER_MS = 1000000,
};

#define TASK_VARIABLE "CAIS_TASK_ID="

/* The markers by which the lab's processes are recognized. */
struct markers {
    char *mark;
    struct buffer tasks; /* Task IDs, each followed by a space. */
};

char *force_kill_marker(const char *dir)
{
    scope(text_free) char *resolved = realpath(dir, NULL);

    return mem_format(LAB_MARKER_VARIABLE "=%s", resolved ? resolved : dir);
}

/* ---- the lab's processes */

static void add_task(void *context, const char *path)
{
    buffer_append_format(context, "%s ", strrchr(path, '/') + 1);
}

static void markers_init(struct markers *markers, const char *dir)
{
    *markers = (struct markers){.mark = force_kill_marker(dir)};
    workers_each_task(dir, add_task, &markers->tasks);
}

static void markers_fini(struct markers *markers)
{
    free(markers->mark);
    buffer_fini(&markers->tasks);
}

static bool is_marker(struct markers *markers, const char *variable)
{
    const size_t name_len = strlen(TASK_VARIABLE);

    if (strncmp(variable, TASK_VARIABLE, name_len) != 0)
        return strcmp(variable, markers->mark) == 0;
    return id_is_valid(variable + name_len) &&
           strstr(buffer_text(&markers->tasks), variable + name_len);
}

static bool has_marker(struct markers *markers, pid_t pid)
{
    scope(buffer_fini) struct buffer environment = {0};

    procfs_read_environment(pid, &environment);
    for (const char *variable = NULL; (variable = procfs_next_variable(&environment, variable));)
        if (is_marker(markers, variable))
            return true;
    return false;
}

/* Read all processes, and mark the lab's. */
static void find(struct markers *markers, struct proc_table *table)
{
    proc_table_init(table);
    for (size_t i = 0; i < table->count; i++) {
        struct proc_row *row = &table->rows[i];

        if (row->is_marked || !has_marker(markers, row->proc.pid))
            continue;
        row->is_marked = true;
        proc_table_mark_descendants(table, row->proc.pid);
    }
    for (size_t i = 0; i < table->count; i++)
        table->rows[i].is_marked &= table->rows[i].proc.pid != getpid();
}

size_t force_kill_count(const char *dir)
{
    struct proc_table table;
    struct markers markers;
    size_t count;

    markers_init(&markers, dir);
    find(&markers, &table);
    count = proc_table_signal(&table, 0);
    proc_table_fini(&table);
    markers_fini(&markers);
    return count;
}

/* Kill the processes that exist now. Return whether there were any.
 *
 * They are stopped first, so that supervisors can be destroyed with all their descendants, even
 * those without a marker, while no agent starts new ones. An exiting process loses its environment
 * well before it is gone, so this table is what determines which processes to wait for. */
static bool kill_all(struct markers *markers, const char *dir, uint64_t deadline_ns)
{
    struct proc_table table;
    bool has_any;

    find(markers, &table);
    has_any = proc_table_signal(&table, 0) > 0;
    proc_table_signal(&table, SIGSTOP);
    machine_destroy_strays(dir);
    while (proc_table_signal(&table, SIGKILL) > 0 && uv_hrtime() < deadline_ns)
        uv_sleep(STEP_MS);
    proc_table_fini(&table);
    return has_any;
}

void force_kill_lab(const char *dir)
{
    uint64_t deadline_ns = uv_hrtime() + (uint64_t)KILL_TIMEOUT_MS * NS_PER_MS;
    struct markers markers;

    markers_init(&markers, dir);
    while (kill_all(&markers, dir, deadline_ns) && uv_hrtime() < deadline_ns)
        ;
    markers_fini(&markers);
}

/* ---- copies */

/* Return the directory of the lab that a process belongs to, or NULL if it has none or has exited.
 * The caller frees the result. */
static char *lab_of(const struct proc *proc)
{
    static const char prefix[] = LAB_MARKER_VARIABLE "=";
    scope(buffer_fini) struct buffer environment = {0};

    procfs_read_environment(proc->pid, &environment);
    if (proc_state(proc) == PROC_GONE)
        return NULL;
    for (const char *variable = NULL; (variable = procfs_next_variable(&environment, variable));)
        if (text_starts_with(variable, prefix))
            return mem_string(variable + strlen(prefix));
    return NULL;
}

/* Compare inodes, because a moved lab leaves no directory behind and one directory may have several
 * paths. */
static bool is_another(const char *dir, const char *other)
{
    struct stat ours, theirs;

    return stat(dir, &ours) == 0 && stat(other, &theirs) == 0 &&
           (ours.st_dev != theirs.st_dev || ours.st_ino != theirs.st_ino);
}

char *force_kill_find_original(const char *dir, const struct record *record)
{
    for (size_t i = 0; i <= record->node_count; i++) {
        scope(text_free) char *lab =
            lab_of(i < record->node_count ? &record->nodes[i] : &record->daemon);

        if (lab && is_another(dir, lab))
            return steal(lab);
    }
    return NULL;
}

/* ---- holders of the lock */

/* Return whether the descriptor /proc/PID/fd/N refers to this file and holds a lock on it. Other
 * processes may have it open just to read it. */
static bool holds_lock(const char *link, const struct stat *lock)
{
    scope(buffer_fini) struct buffer info = {0};
    scope(text_free) char *path = NULL;
    const char *number = strrchr(link, '/');
    char target[PATH_MAX];
    ssize_t len = readlink(link, target, sizeof target - 1);
    struct stat file;

    target[len > 0 ? len : 0] = '\0';
    if (!strstr(target, "/lab.lock") || /* stat() of any other file might hang. */
        stat(link, &file) < 0 || file.st_dev != lock->st_dev || file.st_ino != lock->st_ino)
        return false;
    path = mem_format("%.*sinfo%s", (int)(number - link), link, number);
    return file_read(path, SIZE_MAX, &info) == 0 && strstr(buffer_text(&info), "\nlock:");
}

static void kill_holder(void *context, pid_t pid)
{
    scope(text_free) char *pattern = mem_format("/proc/%d/fd/*", (int)pid);
    struct proc proc;
    glob_t links;

    if (pid == getpid() || proc_identify(pid, &proc) != 0 ||
        glob(pattern, GLOB_NOSORT, NULL, &links) != 0)
        return;
    for (size_t i = 0; i < links.gl_pathc; i++)
        if (holds_lock(links.gl_pathv[i], context))
            proc_signal(&proc, SIGKILL);
    globfree(&links);
}

void force_kill_lock_holders(const char *dir)
{
    scope(text_free) char *path = mem_format("%s/lab.lock", dir);
    struct stat lock;

    if (stat(path, &lock) == 0)
        procfs_each(kill_holder, &lock);
}
