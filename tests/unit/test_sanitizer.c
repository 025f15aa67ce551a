/*
 * The shortcuts of the sanitized build (tests/sanitizer) hide no bug.
 */
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "tests/unit/cases.h"

static void *volatile kept_block;
static volatile int largest_int = INT_MAX;

static const char *needs_address_sanitizer(void)
{
#ifdef __SANITIZE_ADDRESS__
    return NULL;
#else
    return "this build has no AddressSanitizer";
#endif
}

SUITE(.skip = needs_address_sanitizer);

/* Run the function in a child. Return the child's error output, or NULL if it succeeded. */
static const char *report_of(void (*function)(void))
{
    static char text[8192];
    FILE *errors = tmpfile();
    pid_t child;
    int status;

    ck_assert_ptr_nonnull(errors);
    child = fork();
    ck_assert_int_ge(child, 0);
    if (child == 0) {
        dup2(fileno(errors), STDERR_FILENO);
        function();
        exit(EXIT_SUCCESS);
    }
    ck_assert_int_eq(waitpid(child, &status, 0), child);
    rewind(errors);
    text[fread(text, 1, sizeof text - 1, errors)] = '\0';
    fclose(errors);
    return status == 0 ? NULL : text;
}

static void assert_reported(void (*function)(void), const char *expected)
{
    const char *report = report_of(function);

    ck_assert_msg(report, "the child succeeded");
    ck_assert_msg(strstr(report, expected), "no \"%s\" in: %.1000s", expected, report);
}

static void overflow(void)
{
    largest_int++;
}

static void exit_successfully(int signal)
{
    (void)signal;
    _exit(EXIT_SUCCESS);
}

static void overflow_with_handlers(void)
{
    signal(SIGILL, exit_successfully);
    signal(SIGTRAP, exit_successfully);
    overflow();
}

static void overflow_with_signals_blocked(void)
{
    sigset_t all;

    sigfillset(&all);
    sigprocmask(SIG_SETMASK, &all, NULL);
    overflow();
}

TEST(undefined_behaviour_is_reported_with_its_line)
{
    assert_reported(overflow, "test_sanitizer.c:");
}

TEST(a_handler_does_not_hide_undefined_behaviour)
{
    assert_reported(overflow_with_handlers, "test_sanitizer.c:");
}

TEST(a_signal_mask_does_not_hide_undefined_behaviour)
{
    assert_reported(overflow_with_signals_blocked, "test_sanitizer.c:");
}

static void keep_a_block(void)
{
    kept_block = malloc(100);
}

/* Several, because a register may still point to the last. */
static void leak_blocks(void)
{
    for (int i = 0; i < 10; i++)
        keep_a_block();
}

TEST(a_leak_is_reported)
{
    assert_reported(leak_blocks, "LeakSanitizer");
}

TEST(a_block_that_a_global_points_to_is_no_leak)
{
    ck_assert_pstr_eq(report_of(keep_a_block), NULL);
}
