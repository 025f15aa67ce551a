#include <check.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/system/program.h"
#include "tests/unit/cases.h"

static int run_script(const char *script, const char *input, uint64_t timeout_ms,
                      struct buffer *output, char **out_problem)
{
    const char *argv[] = {"sh", "-c", script, NULL};
    struct program program = {
        .argv = argv, .input = {input, strlen(input)}, .timeout_ms = timeout_ms};

    return program_run(&program, output, out_problem);
}

TEST(text_goes_in_and_comes_out)
{
    scope(buffer_fini) struct buffer output = {0};
    char *problem = NULL;

    ck_assert_int_eq(run_script("cat; echo and more", "a line\n", 10000, &output, &problem), 0);
    ck_assert_str_eq(buffer_text(&output), "a line\nand more\n");
    ck_assert_ptr_null(problem);
}

static const struct {
    const char *script;
    uint64_t timeout_ms;
    const char *problem;
} failures[] = {
    {"echo no such table >&2; exit 1", 10000, "sh: no such table"},
    {"exit 3", 10000, "sh: exited with status 3"},
    {"kill -9 $$", 10000, "sh: killed by signal 9"},
    {"sleep 60 & wait", 20, "sh: timed out after 20 ms"},
};

TEST(a_failure_has_a_readable_message, .rows = ROWS(failures))
{
    scope(buffer_fini) struct buffer output = {0};
    scope(text_free) char *problem = NULL;

    ck_assert_int_eq(
        run_script(failures[_i].script, "", failures[_i].timeout_ms, &output, &problem),
        PROGRAM_FAILED);
    ck_assert_str_eq(problem, failures[_i].problem);
}

static bool twice(void *context, pid_t pid)
{
    int *count = context;

    ck_assert_int_gt(pid, 0);
    return ++*count < 2;
}

TEST(it_runs_for_as_long_as_it_is_let)
{
    const char *argv[] = {"sleep", "60", NULL};
    scope(text_free) char *problem = NULL;
    int count = 0;
    struct program program = {
        .argv = argv, .timeout_ms = 50000, .should_continue = twice, .context = &count};

    ck_assert_int_eq(program_run(&program, NULL, &problem), PROGRAM_FAILED);
    ck_assert_int_eq(count, 2);
}

TEST(output_written_before_a_failure_is_returned)
{
    scope(buffer_fini) struct buffer output = {0};
    scope(text_free) char *problem = NULL;

    ck_assert_int_eq(run_script("echo half; exit 1", "", 10000, &output, &problem), PROGRAM_FAILED);
    ck_assert_str_eq(buffer_text(&output), "half\n");
}

TEST(a_program_that_is_not_there_is_named)
{
    const char *argv[] = {"cais-no-such-program", NULL};
    struct program program = {.argv = argv, .timeout_ms = 1000};
    scope(text_free) char *problem = NULL;

    ck_assert_int_eq(program_run(&program, NULL, &problem), PROGRAM_FAILED);
    ck_assert_str_eq(problem, "cais-no-such-program: No such file or directory");
}

TEST(a_lock_lasts_as_long_as_what_the_program_left_running)
{
    scope(buffer_fini) struct buffer output = {0};
    char path[] = "/tmp/cais-program-XXXXXX", *problem = NULL;
    int held = mkstemp(path), other = open(path, O_RDWR | O_CLOEXEC);
    /* The background process blocks until the test writes a line. */
    const char *argv[] = {"sh", "-c", "(read line) <$0 >/dev/null 2>&1 &", NULL, NULL};
    struct program program = {.argv = argv, .timeout_ms = 10000, .held_fd = held};
    char fifo[sizeof path + 2];
    int gate;

    snprintf(fifo, sizeof fifo, "%s.f", path);
    ck_assert_int_eq(mkfifo(fifo, 0600), 0);
    argv[3] = fifo;
    gate = open(fifo, O_RDWR | O_CLOEXEC);
    ck_assert_int_eq(flock(held, LOCK_EX), 0);
    ck_assert_int_eq(program_run(&program, &output, &problem), 0);
    close(held);
    ck_assert_int_eq(flock(other, LOCK_EX | LOCK_NB), -1);
    ck_assert_int_eq(write(gate, "\n", 1), 1);
    ck_assert_int_eq(flock(other, LOCK_EX), 0); /* Bounded by the test's timeout. */
    close(gate);
    close(other);
    unlink(fifo);
    unlink(path);
}
