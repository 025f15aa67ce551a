#include "server/lab/disks_clocks/reach.h"

#include <elf.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "server/base/mem.h"
#include "server/lab/disks_clocks/defect_table.h"
#include "server/lab/disks_clocks/vdso_clock.h"
#include "server/system/procfs.h"
#include "storage/files/directory.h"
#include "storage/files/file.h"

enum { NAMES_BYTES = 4096, NAME_SIZE = 32 };

/* ---- processes */

struct walk {
    struct stat cais; /* The executable of the task's supervisor. */
    void (*each)(void *context, pid_t pid);
    void *context;
};

static bool find_program(pid_t pid, struct stat *out)
{
    scope(text_free) char *path = mem_format("/proc/%d/exe", (int)pid);

    return stat(path, out) == 0;
}

static void visit(void *context, pid_t pid)
{
    const struct walk *walk = context;
    struct stat program;

    if (find_program(pid, &program) &&
        (program.st_dev != walk->cais.st_dev || program.st_ino != walk->cais.st_ino))
        walk->each(walk->context, pid);
}

void reach_each_program(const struct lab_task *task, void (*each)(void *context, pid_t pid),
                        void *context)
{
    struct walk walk = {.each = each, .context = context};

    if (find_program(task->supervisor.pid, &walk.cais))
        proc_each_in_tree(task->supervisor.pid, visit, &walk);
}

/* The OCI runtime is also a descendant of the supervisor while it starts a container or a health
 * check. */
static void each_own_program(const struct lab_task *task, void (*each)(void *context, pid_t pid),
                             void *context)
{
    struct walk walk = {.each = each, .context = context};

    if (!*task->spec->runtime)
        reach_each_program(task, each, context);
    else if (find_program(task->supervisor.pid, &walk.cais))
        for (size_t i = 0; i < task->program_count; i++)
            proc_each_in_tree(task->programs[i], visit, &walk);
}

/* ---- the library */

/* AT_BASE is the address of the dynamic linker, or 0 for a static program. */
static bool is_static(pid_t pid)
{
    scope(file_fclose) FILE *vector = procfs_open(pid, "auxv");
    Elf64_auxv_t entry;

    while (vector && fread(&entry, sizeof entry, 1, vector) == 1)
        if (entry.a_type == AT_BASE)
            return entry.a_un.a_val == 0;
    return false;
}

/* A process without a C library has exited, or is still being loaded. */
static bool maps_lack_library(pid_t pid)
{
    scope(file_fclose) FILE *maps = procfs_open(pid, "maps");
    scope(text_free) char *line = NULL;
    size_t size = 0;
    bool is_loaded = false;

    while (maps && getline(&line, &size, maps) > 0) {
        if (strstr(line, "/" PRELOAD_LIBRARY))
            return false;
        is_loaded |= strstr(line, "/libc.") || strstr(line, "/libc-") || strstr(line, "/ld-musl");
    }
    return is_loaded;
}

/* Check twice, because the first read may have ended early when the process exited. */
bool reach_lacks_library(pid_t pid)
{
    int checks = 0;

    while (checks < 2 && maps_lack_library(pid))
        checks++;
    return checks == 2;
}

static size_t read_at(FILE *file, uint64_t offset, void *out, size_t size)
{
    return fseeko(file, (off_t)offset, SEEK_SET) == 0 ? fread(out, 1, size, file) : 0;
}

/* Go's linker creates a section with this name, even in programs without symbols or a build ID. */
static bool is_go_program(pid_t pid)
{
    static const char section[] = ".go.buildinfo";
    scope(file_fclose) FILE *program = procfs_open(pid, "exe");
    char names[NAMES_BYTES];
    Elf64_Ehdr head;
    Elf64_Shdr table;
    size_t size;

    if (!program || read_at(program, 0, &head, sizeof head) != sizeof head ||
        read_at(program, head.e_shoff + head.e_shstrndx * sizeof table, &table, sizeof table) !=
            sizeof table)
        return false;
    size = read_at(program, table.sh_offset, names,
                   table.sh_size < sizeof names ? table.sh_size : sizeof names);
    return memmem(names, size, section, sizeof section) != NULL;
}

/* Return a program's name, up to the first non-ASCII byte. The caller frees the result. */
static char *name_of(pid_t pid)
{
    scope(file_fclose) FILE *file = procfs_open(pid, "comm");
    char name[NAME_SIZE];

    return mem_string(file && fscanf(file, "%31[ -~]", name) == 1 ? name : "a program");
}

/* Return how a program bypasses the C library's dynamic symbols, or NULL if it does not. */
static const char *bypass_of(pid_t pid)
{
    if (is_go_program(pid))
        return "is written in Go, which does not call the C library";
    return is_static(pid) ? "is linked statically" : NULL;
}

static const char *explain_clock(int error)
{
    if (error == -ENOSYS)
        return "it has not read the clock through the vDSO";
    if (error == -ENOTSUP)
        return "its clock can be changed only on x86-64";
    return error == -EACCES || error == -EPERM ? "changing its clock needs root"
                                               : "its memory cannot be changed";
}

/* Return why the process is not reached, or NULL. The caller frees the result. */
static char *obstacle_of(pid_t pid, bool is_for_clock)
{
    const char *bypass = bypass_of(pid);
    int r;

    if (!bypass)
        return reach_lacks_library(pid) ? mem_string("has not loaded the lab's library: it runs as "
                                                     "another user, or has dropped LD_PRELOAD")
                                        : NULL;
    if (!is_for_clock)
        return mem_string(bypass);
    r = vdso_clock_attach(pid);
    /* It may have exited in the meantime. */
    return r < 0 && bypass_of(pid) ? mem_format("%s, and %s", bypass, explain_clock(r)) : NULL;
}

struct reach_check {
    bool is_for_clock;
    struct reach reach;
};

static void check_process(void *context, pid_t pid)
{
    struct reach_check *check = context;
    scope(text_free) char *why = obstacle_of(pid, check->is_for_clock);
    scope(text_free) char *name = why && !check->reach.missed ? name_of(pid) : NULL;

    check->reach.has_some |= !why;
    if (name)
        check->reach.missed = mem_format("%s %s", name, why);
}

struct reach reach_of(const struct lab_task *task, bool is_for_clock)
{
    struct reach_check check = {.is_for_clock = is_for_clock};

    each_own_program(task, check_process, &check);
    check.reach.has_some |= !check.reach.missed;
    return check.reach;
}

/* ---- clocks */

struct clock_setting {
    int64_t ahead_ms;
    bool has_attached;
};

static void set_clock(void *context, pid_t pid)
{
    struct clock_setting *setting = context;

    if (bypass_of(pid) && vdso_clock_set(pid, setting->ahead_ms) == VDSO_CLOCK_ATTACHED)
        setting->has_attached = true;
}

bool reach_set_clocks(const struct lab_task *task, int64_t ahead_ms)
{
    struct clock_setting setting = {.ahead_ms = ahead_ms};

    each_own_program(task, set_clock, &setting);
    return setting.has_attached;
}
