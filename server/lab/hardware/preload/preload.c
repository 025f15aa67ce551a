/*
 * Maps the sheet, and passes the library on to tasks.
 */
#include "server/lab/hardware/preload/preload.h"

#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#pragma weak dlvsym /* musl has no versions. */

enum { VARIABLE_SIZE = 4096, WORDS_MAX = 32 };

struct preload preload;

/* Stands for a function that this C library lacks, but that a program has found among ours. */
static long absent(void)
{
    errno = ENOSYS;
    return -1;
}

/* Before glibc 2.36, dlsym() finds the oldest version of a function, and that of
 * pthread_cond_timedwait() takes another kind of argument. Asking for the newer one at once would
 * pass by libraries between ours and glibc, such as ThreadSanitizer's. */
void *preload_next(const char *name)
{
    int before = errno;
    void *next = dlsym(RTLD_NEXT, name);

    /* No strcmp(): AddressSanitizer calls mkdir() for its log_path before its strcmp() works. */
    if (next && dlvsym && next == dlvsym(RTLD_NEXT, "pthread_cond_timedwait", "GLIBC_2.2.5"))
        next = dlvsym(RTLD_NEXT, name, "GLIBC_2.3.2");
    errno = before;
    return next ? next : (void *)absent;
}

/* Without this, a program with AddressSanitizer refuses to start behind a preloaded library. */
EXPORTED const char *__asan_default_options(void);
const char *__asan_default_options(void)
{
    return "verify_asan_link_order=0";
}

/* ---- the sheet */

static void map_sheet(const char *path)
{
    int fd = (int)syscall(SYS_openat, AT_FDCWD, path, O_RDONLY | O_CLOEXEC);
    void *sheet = MAP_FAILED;
    struct stat file;

    if (fd < 0)
        return;
    if (syscall(SYS_fstat, fd, &file) == 0 && file.st_size == sizeof(struct sheet))
        sheet = mmap(NULL, sizeof(struct sheet), PROT_READ, MAP_SHARED, fd, 0);
    close(fd);
    if (sheet == MAP_FAILED)
        return;
    preload.device = file.st_dev;
    preload.sheet = sheet;
}

__attribute__((constructor)) static void start(void)
{
    const char *path = getenv(SHEET_VARIABLE), *task = getenv(SHEET_TASK_VARIABLE);
    int before = errno;

    snprintf(preload.path, sizeof preload.path, "%s", path ? path : "");
    snprintf(preload.task, sizeof preload.task, "%s", task ? task : "");
    map_sheet(preload.path);
    errno = before;
}

static void add_row(struct symptoms *sum, const struct sheet_row *row)
{
    sum->clock_ms += row->clock_ms;
    sum->sync_ms += row->sync_ms;
    sum->full += row->full;
    sum->is_dead |= row->is_dead;
}

struct symptoms preload_symptoms(void)
{
    const struct sheet *sheet = preload.sheet;
    struct symptoms sum = {0};

    if (!sheet)
        return sum;
    add_row(&sum, &sheet->machine);
    for (size_t i = 0, count = *preload.task ? sheet->task_count : 0; i < count; i++)
        if (strncmp(sheet->tasks[i].id, preload.task, SHEET_ID_SIZE) == 0)
            add_row(&sum, &sheet->tasks[i].row);
    return sum;
}

/* ---- tasks */

HIDES(execvp);

static int exec_task(const char *file, char *const argv[], const char *task, size_t count)
{
    const char *own = getenv("LD_PRELOAD");
    char libraries[VARIABLE_SIZE], path[VARIABLE_SIZE], id[VARIABLE_SIZE];
    char *environment[count + 4];
    size_t at = 0;

    snprintf(libraries, sizeof libraries, "LD_PRELOAD=%s%s%s", preload.sheet->library,
             own ? " " : "", own ? own : "");
    snprintf(path, sizeof path, SHEET_VARIABLE "=%s", preload.path);
    snprintf(id, sizeof id, SHEET_TASK_VARIABLE "=%s", task);
    for (size_t i = 0; i < count; i++)
        if (strncmp(environ[i], "LD_PRELOAD=", strlen("LD_PRELOAD=")) != 0)
            environment[at++] = environ[i];
    environment[at++] = libraries;
    environment[at++] = path;
    environment[at++] = id;
    environment[at] = NULL;
    return execvpe(file, argv, environment);
}

/* A supervisor replaces its environment by the task's, and then calls this. A task with another
 * user may be unable to read the library, and then goes without it. */
int execvp(const char *file, char *const argv[])
{
    const char *task = getenv("CAIS_TASK_ID");
    size_t count = 0;

    if (!preload.sheet || *preload.task || !task || getenv(SHEET_VARIABLE) ||
        access(preload.sheet->library, R_OK) != 0)
        return next_execvp()(file, argv);
    while (environ[count])
        count++;
    return exec_task(file, argv, task, count);
}

HIDES(execve);

static bool has_word(char *const words[], const char *beginning)
{
    for (; words && *words; words++)
        if (strncmp(*words, beginning, strlen(beginning)) == 0)
            return true;
    return false;
}

/* A supervisor starts an OCI runtime with the task's id, and one that creates a container has no
 * --process (server/worker/oci/oci.c). */
static bool creates_container(char *const argv[], char *const environment[])
{
    return has_word(environment, "CAIS_TASK_ID=") && has_word(argv, "--pid-file") &&
           !has_word(argv, "--process");
}

/* Containers get the library by way of ../verb_container.c. */
int execve(const char *path, char *const argv[], char *const environment[])
{
    char *words[WORDS_MAX] = {"cais", "lab", "container", preload.path, (char *)path};
    size_t count = 5;

    if (!preload.sheet || *preload.task || !*preload.sheet->program ||
        !creates_container(argv, environment))
        return next_execve()(path, argv, environment);
    for (size_t i = 1; argv[i] && count < WORDS_MAX - 1; i++)
        words[count++] = argv[i];
    next_execve()(preload.sheet->program, words, environment);
    return next_execve()(path, argv, environment); /* The program was removed meanwhile. */
}
