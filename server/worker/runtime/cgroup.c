#include "server/worker/runtime/cgroup.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/sched.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/pidfd.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#include "server/base/bytes.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/base/number.h"
#include "server/base/text.h"
#include "server/model/arn/arn.h"
#include "server/worker/runtime/cgroup_mount.h"
#include "server/worker/runtime/cgroup_tree.h"
#include "storage/files/directory.h"
#include "storage/files/file.h"

enum {
    CPU_UNITS = 1024,    /* Per core. */
    QUOTA_MIN_US = 1000, /* The kernel's minimum. */
    SHARES_MIN = 2,      /* Version 1: 2..262144, 1024 the default. */
    WEIGHT_MAX = 10000,  /* Version 2: 1..10000, 100 the default. */
    LINE_BYTES = 4096,
};

#define TOP "/cais" /* Parent of all tasks' groups. */

/* ---- files of a group */

static int write_text(const char *dir, const char *name, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

static int write_text(const char *dir, const char *name, const char *format, ...)
{
    scope(text_free) char *path = mem_format("%s/%s", dir, name);
    scope(file_close) int fd = open(path, O_WRONLY | O_CLOEXEC);
    va_list args;
    int n;

    if (fd < 0)
        return err_new(-errno);
    va_start(args, format);
    n = vdprintf(fd, format, args);
    va_end(args);
    return n < 0 ? err_new(-errno) : 0;
}

static FILE *open_text(const char *dir, const char *name)
{
    scope(text_free) char *path = mem_format("%s/%s", dir, name);

    return fopen(path, "re");
}

/* Return the number after `word` at the start of a line, or 0. */
static uint64_t read_number(const char *dir, const char *name, const char *word)
{
    scope(file_fclose) FILE *file = open_text(dir, name);
    char line[LINE_BYTES];
    uint64_t value = 0;
    size_t len = strlen(word);

    while (file && fgets(line, sizeof line, file))
        if (!strncmp(line, word, len) && line[len] == ' ')
            value = number_prefix(line + len);
    return value;
}

/* ---- finding the base group */

/* Create and remove a group, because no flag shows whether that is allowed. Other threads may do
 * the same; an existing group was left by a killed process, or belongs to a thread with the same id
 * in another pid namespace. */
static int try_base(const char *dir)
{
    scope(text_free) char *path = mem_format("%s/cais-try-%d", dir, (int)gettid());

    if (mkdir(path, 0755) < 0 && errno != EEXIST)
        return err_new(-errno);
    return err_up(cgroup_remove(path));
}

/* Create the group `cais` with CPU shares for all of the host's cores; within it, tasks share in
 * proportion to their reservations. */
static int create_top_group(const char *top)
{
    int r;

    if (mkdir(top, 0755) < 0 && errno != EEXIST)
        return err_new(-errno);
    r = write_text(top, "cpu.shares", "%ld", CPU_UNITS * sysconf(_SC_NPROCESSORS_ONLN));
    return r == -ENOENT ? 0 : err_up(r); /* Not the cpu controller. */
}

static int find_version_1(struct cgroup_base *out, bool shared)
{
    static const char *const controllers[] = {"cpu", "memory"};

    for (size_t i = 0; i < CGROUP_DIRS_MAX; i++) {
        scope(text_free) char *point = NULL, *own = NULL;
        int r = cgroup_mount_find(controllers[i], &point, &own);

        if (r < 0)
            return err_up(r);
        out->dir_count = i + 1;
        out->dirs[i] = mem_format("%s" TOP, shared ? point : own);
        r = create_top_group(out->dirs[i]);
        if (r == 0)
            r = try_base(out->dirs[i]);
        if (r < 0)
            return err_up(r);
    }
    out->path = shared ? mem_string(TOP) : NULL;
    return 0;
}

static bool is_alone_in(const char *dir)
{
    scope(file_fclose) FILE *file = open_text(dir, "cgroup.procs");
    long pid, other;

    return file && fscanf(file, "%ld", &pid) == 1 && pid == getpid() &&
           fscanf(file, "%ld", &other) != 1;
}

/* Enable the cpu and memory controllers for this group's children. */
static int enable_controllers(const char *dir)
{
    scope(text_free) char *agent_group = mem_format("%s/cais-agent", dir);
    int r = write_text(dir, "cgroup.subtree_control", "+cpu +memory");

    if (r != -EBUSY || !is_alone_in(dir))
        return r < 0 ? err_up(r) : 0;
    if (mkdir(agent_group, 0755) < 0 && errno != EEXIST)
        return err_new(-errno);
    r = cgroup_join(agent_group);
    if (r < 0)
        return err_up(r);
    return err_up(write_text(dir, "cgroup.subtree_control", "+cpu +memory"));
}

/* Create the group `cais` at the root of the tree. Because it enables controllers for its children,
 * the root must keep them; otherwise each systemd daemon-reload disables those that systemd does
 * not use. */
static int find_top(const char *point, char **out)
{
    scope(text_free) char *dir = mem_format("%s" TOP, point);
    int r = enable_controllers(point);

    if (r < 0)
        return err_up(r);
    if (mkdir(dir, 0755) < 0 && errno != EEXIST)
        return err_new(-errno);
    r = enable_controllers(dir);
    if (r == 0)
        *out = steal(dir);
    return err_up(r);
}

static int find_version_2(struct cgroup_base *out)
{
    scope(text_free) char *point = NULL;
    scope(text_free) char *own = NULL;
    scope(text_free) char *chosen = NULL;
    int r = cgroup_mount_find("", &point, &own);

    if (r < 0)
        return err_up(r);
    r = find_top(point, &chosen);
    if (r < 0) {
        chosen = steal(own);
        r = enable_controllers(chosen);
    }
    if (r == 0)
        r = try_base(chosen);
    if (r < 0)
        return err_up(r);
    out->unified = true;
    out->path = mem_string(chosen + strlen(point));
    out->dirs[0] = steal(chosen);
    out->dir_count = 1;
    return 0;
}

int cgroup_base_find(struct cgroup_base *out, bool shared)
{
    int r;

    *out = (struct cgroup_base){0};
    r = find_version_1(out, shared); /* Hybrid systems have the controllers in v1. */
    if (r == -ENOENT) {
        cgroup_base_fini(out);
        r = find_version_2(out);
    }
    if (r < 0)
        cgroup_base_fini(out);
    return err_up(r);
}

void cgroup_base_fini(struct cgroup_base *base)
{
    for (size_t i = 0; i < CGROUP_DIRS_MAX; i++)
        free(base->dirs[i]);
    free(base->path);
    *base = (struct cgroup_base){0};
}

/* ---- a task's group */

int64_t cgroup_quota_us(uint32_t cpu)
{
    int64_t quota = (int64_t)cpu * CGROUP_PERIOD_US / CPU_UNITS;

    return quota < QUOTA_MIN_US ? QUOTA_MIN_US : quota;
}

static int limit_version_2(const char *dir, const struct cgroup_limits *limits)
{
    uint32_t weight = limits->cpu_weight * 100 / CPU_UNITS; /* 1,024 CPU units are weight 100. */
    int r = 0;

    if (limits->cpu)
        r = write_text(dir, "cpu.max", "%ld %d", cgroup_quota_us(limits->cpu), CGROUP_PERIOD_US);
    if (r == 0 && limits->cpu_weight)
        r = write_text(dir, "cpu.weight", "%u",
                       weight < 1            ? 1
                       : weight > WEIGHT_MAX ? WEIGHT_MAX
                                             : weight);
    if (r == 0 && limits->memory_bytes)
        r = write_text(dir, "memory.max", "%lu", limits->memory_bytes);
    return err_up(r);
}

static int limit_version_1(const char *cpu, const char *memory, const struct cgroup_limits *limits)
{
    int r = 0;

    if (limits->cpu)
        r = write_text(cpu, "cpu.cfs_quota_us", "%ld", cgroup_quota_us(limits->cpu));
    if (r == 0 && limits->cpu_weight)
        r = write_text(cpu, "cpu.shares", "%u",
                       limits->cpu_weight < SHARES_MIN ? SHARES_MIN : limits->cpu_weight);
    if (r == 0 && limits->memory_bytes)
        r = write_text(memory, "memory.limit_in_bytes", "%lu", limits->memory_bytes);
    return err_up(r);
}

static char *group_of_task(const char *base_dir, const char *task_id)
{
    return mem_format("%s/cais-%s", base_dir, task_id);
}

/* In version 1, systemd removes the group `cais` from time to time while it has no processes. */
static int make_dirs(const struct cgroup_base *base, const char *task_id, char **dirs)
{
    for (size_t i = 0; i < base->dir_count; i++) {
        scope(text_free) char *dir = group_of_task(base->dirs[i], task_id);
        int r = base->unified ? 0 : create_top_group(base->dirs[i]);

        if (r < 0)
            return err_up(r);
        if (mkdir(dir, 0755) < 0 && errno != EEXIST)
            return err_new(-errno);
        dirs[i] = steal(dir);
    }
    return 0;
}

/* Version 1 has two files in each group whose names are also valid for containers. */
char *cgroup_of_container(const char *task_group, const char *name)
{
    static const char *const files[] = {"tasks", "notify_on_release", NULL};
    bool collides =
        text_in_list(name, files) && access("/sys/fs/cgroup/cgroup.controllers", F_OK) < 0;

    return mem_format("%s/%s%s", task_group, name, collides ? ".container" : "");
}

int cgroup_create(const struct cgroup_base *base, const char *task_id,
                  const struct cgroup_limits *limits, char *out_dirs[CGROUP_DIRS_MAX],
                  size_t *out_count)
{
    char *dirs[CGROUP_DIRS_MAX] = {0};
    int r;

    must(base->dir_count > 0);
    r = make_dirs(base, task_id, dirs);
    if (r == 0)
        r = base->unified ? limit_version_2(dirs[0], limits)
                          : limit_version_1(dirs[0], dirs[1], limits);
    if (r < 0) {
        for (size_t i = 0; i < CGROUP_DIRS_MAX; i++) {
            if (dirs[i])
                rmdir(dirs[i]);
            free(dirs[i]);
        }
        return err_up(r);
    }
    memcpy(out_dirs, dirs, sizeof dirs);
    *out_count = base->dir_count;
    return 0;
}

/* To move another process, the kernel waits about ten milliseconds until no process forks or exits.
 * A single thread that moves itself need not wait; v1 has the file `tasks` for that. */
int cgroup_join(const char *dir)
{
    int r = write_text(dir, "tasks", "0");

    return err_up(r == -ENOENT ? write_text(dir, "cgroup.procs", "0") : r);
}

/* Uses a raw system call because libc's fork() cannot choose the group. The extra work of fork()
 * only matters with threads. */
pid_t cgroup_fork_into(int dir_fd)
{
    struct clone_args args = {
        .flags = CLONE_INTO_CGROUP,
        .exit_signal = SIGCHLD,
        .cgroup = (unsigned)dir_fd,
    };

    return dir_fd < 0 ? -1 : (pid_t)syscall(SYS_clone3, &args, sizeof args);
}

pid_t cgroup_fork(const char *dir)
{
    scope(file_close) int fd = open(dir, O_PATH | O_DIRECTORY | O_CLOEXEC);

    return cgroup_fork_into(fd);
}

bool cgroup_counts_swap(const char *dir)
{
    scope(file_fclose) FILE *version_1 = open_text(dir, "memory.memsw.limit_in_bytes");
    scope(file_fclose) FILE *version_2 = open_text(dir, "memory.swap.max");

    return version_1 || version_2;
}

/* The kernel adds that many thousandths of the machine's memory to the process's own. Raising the
 * value needs no privilege. It fails only where the value is fixed at a higher one. */
void cgroup_prefer_for_oom_kill(void)
{
    (void)file_write_setting("/proc/self/oom_score_adj", "500");
}

uint64_t cgroup_oom_kills(const char *dir)
{
    return read_number(dir, "memory.events", "oom_kill") +
           read_number(dir, "memory.oom_control", "oom_kill");
}

/* No outside process joins a task's group, so all members belong to the task. The pid may have been
 * reused between reading the list and opening the pidfd, so read the list again. */
static bool is_member(const char *dir, long pid)
{
    scope(file_fclose) FILE *file = open_text(dir, "cgroup.procs");
    long found;

    while (file && fscanf(file, "%ld", &found) == 1)
        if (found == pid)
            return true;
    return false;
}

size_t cgroup_kill(const char *dir)
{
    return cgroup_kill_except(dir, 0);
}

size_t cgroup_kill_except(const char *dir, pid_t spared_pid)
{
    scope(file_fclose) FILE *file = open_text(dir, "cgroup.procs");
    size_t count = 0;
    long pid;

    while (file && fscanf(file, "%ld", &pid) == 1) {
        scope(file_close) int fd = pid == spared_pid ? -1 : pidfd_open((pid_t)pid, 0);

        if (fd >= 0 && is_member(dir, pid) && pidfd_send_signal(fd, SIGKILL, NULL, 0) == 0)
            count++;
    }
    return count;
}

static bool is_old(int base_fd, const char *name, uint64_t older_than_s)
{
    struct stat st;

    return fstatat(base_fd, name, &st, 0) == 0 &&
           time(NULL) >= st.st_ctim.tv_sec + (time_t)older_than_s;
}

/* Groups of OCI containers have children, and also exist under other controllers. */
static int remove_stale(const struct cgroup_base *base, const char *dir, const char *name)
{
    scope(text_free) char *group = mem_format("%s/%s", base->path ? base->path : dir, name);

    return base->path ? cgroup_tree_remove(group) : cgroup_remove(group);
}

size_t cgroup_sweep(const struct cgroup_base *base, uint64_t older_than_s)
{
    size_t count = 0;

    for (size_t i = 0; i < base->dir_count; i++) {
        scope(directory_close) DIR *entries = opendir(base->dirs[i]);

        for (const char *entry; (entry = directory_read(entries, NULL));)
            if (text_starts_with(entry, "cais-") && id_is_valid(entry + 5) &&
                is_old(dirfd(entries), entry, older_than_s) &&
                remove_stale(base, base->dirs[i], entry) == 0)
                count++;
    }
    return count;
}

bool cgroup_destroy(const struct cgroup_base *base, const char *task_id)
{
    size_t left = 0;

    for (size_t i = 0; i < base->dir_count; i++) {
        scope(text_free) char *dir = group_of_task(base->dirs[i], task_id);

        cgroup_kill(dir);
        left += cgroup_remove(dir) < 0;
    }
    return left == 0;
}

int cgroup_remove(const char *dir)
{
    if (rmdir(dir) < 0 && errno != ENOENT)
        return err_new(-errno);
    return 0;
}

/* ---- memory in use */

static const struct memory_names {
    const char *limit, *usage;              /* Files. */
    const char *shared, *active, *inactive; /* Lines of memory.stat, with the groups below. */
} version_1_names = {"memory.limit_in_bytes", "memory.usage_in_bytes", "total_shmem",
                     "total_active_file", "total_inactive_file"},
  version_2_names = {"memory.max", "memory.current", "shmem", "active_file", "inactive_file"};

static const struct memory_names *memory_names_of(const struct cgroup_base *base)
{
    return base->unified ? &version_2_names : &version_1_names;
}

uint64_t cgroup_task_shared_bytes(const struct cgroup_base *base, const char *task_id)
{
    scope(text_free) char *dir = group_of_task(base->dirs[base->dir_count - 1], task_id);

    return read_number(dir, "memory.stat", memory_names_of(base)->shared);
}

/* Return 0 if the file is missing or has no number, such as "max". */
static uint64_t read_bytes(const char *dir, const char *name)
{
    scope(text_free) char *path = mem_format("%s/%s", dir, name);
    char text[32];

    (void)file_read_text(path, text, sizeof text);
    return number_prefix(text);
}

/* Cached files count as available, because the kernel can drop them. */
static uint64_t available_in(const char *dir, const struct memory_names *names)
{
    uint64_t bytes = read_bytes(dir, names->limit), used_bytes;

    if (bytes == 0 || bytes > INT64_MAX / 2) /* Version 1 shows no limit as nearly INT64_MAX. */
        return UINT64_MAX;
    bytes += read_number(dir, "memory.stat", names->active) +
             read_number(dir, "memory.stat", names->inactive);
    used_bytes = read_bytes(dir, names->usage);
    return bytes - MIN(bytes, used_bytes);
}

struct machine_memory cgroup_machine_memory(const struct cgroup_base *base)
{
    scope(text_free) char *dir = mem_string(base->dirs[base->dir_count - 1]);
    struct machine_memory memory = {read_number("/proc", "meminfo", "MemAvailable:") << 10,
                                    read_number("/proc", "meminfo", "Shmem:") << 10};

    for (char *slash; (slash = strrchr(dir, '/')); *slash = '\0') {
        const uint64_t bytes = available_in(dir, memory_names_of(base));

        memory.available_bytes = MIN(memory.available_bytes, bytes);
    }
    return memory;
}
