/* Tests how the lab kills processes. */
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/lab/proc.h"
#include "tests/unit/cases.h"

enum { THREADS = 16, ROUNDS = 10, BALLAST = 16 << 20 };

static void *idle(void *unused)
{
    for (;;)
        pause();
    return unused;
}

/* The last thread to exit frees the ballast before it closes the file. */
static void hold_lock(const char *path, int ready)
{
    pthread_t thread;

    if (flock(open(path, O_RDONLY), LOCK_EX) < 0 ||
        mmap(NULL, BALLAST, PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_POPULATE, -1, 0) ==
            MAP_FAILED)
        _exit(1);
    for (size_t i = 0; i < THREADS; i++)
        pthread_create(&thread, NULL, idle, NULL);
    if (write(ready, "", 1) != 1)
        _exit(1);
    idle(NULL);
}

/* Otherwise a manager started right after `kill` would find its directory in use. */
TEST(a_killed_process_has_given_up_its_locks, .rows = ROUNDS)
{
    int file = memfd_create("locked", 0), ends[2];
    scope(text_free) char *path = mem_format("/proc/self/fd/%d", file);
    struct proc proc;
    char byte;
    pid_t pid;

    ck_assert_int_eq(pipe(ends), 0);
    pid = fork();
    if (pid == 0)
        hold_lock(path, ends[1]);
    close(ends[1]);
    ck_assert_int_eq(read(ends[0], &byte, 1), 1);
    ck_assert_int_eq(proc_identify(pid, &proc), 0);

    ck_assert_int_eq(proc_kill(&proc, HANG_MS), 0);
    ck_assert_int_eq(flock(file, LOCK_EX | LOCK_NB), 0);
    ck_assert_int_eq(proc_kill(&proc, HANG_MS), -ESRCH);

    ck_assert_int_eq(waitpid(pid, NULL, 0), pid);
    close(ends[0]);
    close(file);
}
