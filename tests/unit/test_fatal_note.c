/* Tests for which crashes during apply are reported to the restarted process. */
#include <ftw.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/consensus/core/fatal_note.h"
#include "server/manager/crash_handler.h"
#include "tests/unit/cases.h"

enum { RESTARTED_STATUS = 77 };

static char dir[40];

__attribute__((unused)) static void exhaust_memory(void)
{
    const struct rlimit none = {0, 0};

    setrlimit(RLIMIT_AS, &none);
    for (;;)
        mem_zeroed(1, 1 << 20);
}

__attribute__((unused)) static void allocate_impossible_size(void)
{
    mem_zeroed(SIZE_MAX / 2, 1);
}

static void fail_a_check(void)
{
    must(dir[0] == '\0');
}

static const struct {
    const char *why;
    void (*die)(void);
    unsigned deaths;
} cases[] = {
    {"a mistake", fail_a_check, 1},
/* Sanitizers abort the process themselves. */
#if !defined __SANITIZE_ADDRESS__ && !defined __SANITIZE_THREAD__
    {"a mistake in a size", allocate_impossible_size, 1},
    {"no memory is left, whoever takes it", exhaust_memory, 0},
#endif
};

/* Apply entry 5 in a child process and crash there. Return the wait status. */
static int crash_in_child(void (*die)(void))
{
    struct fatal_entry last = {0};
    struct fatal_note *note;
    pid_t child = fork();
    int status;

    if (child != 0) {
        ck_assert_int_eq(waitpid(child, &status, 0), child);
        return status;
    }
    setenv("BEGINS_AGAIN", "1", 1);
    crash_handler_prepare(dir);
    if (fatal_note_open(dir, &last, &note) < 0)
        _exit(1);
    fatal_note_applying(note, 5, 1);
    die();
    _exit(1);
}

static int remove_one(const char *path, const struct stat *st, int kind, struct FTW *at)
{
    (void)st, (void)kind, (void)at;
    return remove(path);
}

TEST(deaths_for_want_of_memory_are_not_the_entry_s, .rows = ROWS(cases))
{
    struct fatal_entry last = {0};
    struct fatal_note *note;
    int status;

    strcpy(dir, "/tmp/fatal-note-XXXXXX");
    ck_assert_ptr_nonnull(mkdtemp(dir));
    status = crash_in_child(cases[_i].die);
    ck_assert_msg((WIFEXITED(status) && WEXITSTATUS(status) == RESTARTED_STATUS) ==
                      (cases[_i].deaths > 0),
                  "%s: status %x", cases[_i].why, (unsigned)status);
    ck_assert_int_eq(fatal_note_open(dir, &last, &note), 0);
    ck_assert_msg(last.crashes == cases[_i].deaths, "%s", cases[_i].why);
    fatal_note_close(note);
    nftw(dir, remove_one, 8, FTW_DEPTH | FTW_PHYS);
}

/* A process that crashed in a test re-executes this program. */
static void exit_if_restarted(void)
{
    if (getenv("BEGINS_AGAIN"))
        exit(RESTARTED_STATUS);
}

SUITE(.prepare = exit_if_restarted);
