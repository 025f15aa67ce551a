/* Test the operator's command for adding and removing machines: its arguments and its failure
 * modes. */
#include <check.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/manager/features/capacity/capacity_command.h"
#include "server/system/log.h"
#include "tests/unit/cases.h"

static char logged[2048];

static void capture_log(void *context, enum log_level level, const char *event)
{
    (void)context, (void)level;
    snprintf(logged, sizeof logged, "%s", event);
}

static bool run(const char *line, unsigned timeout_ms, const char *argument,
                struct capacity_backoff *backoff)
{
    struct capacity_command command = {.line = line, .timeout_ms = timeout_ms};
    bool is_done;

    *logged = '\0';
    log_divert(capture_log, NULL);
    is_done = capacity_command_run(
        &command, &(struct capacity_order){"remove", "default", "machines", .argument = argument},
        backoff);
    ck_assert_uint_eq(command.done_count, is_done);
    ck_assert_uint_eq(command.failed_count, !is_done && *logged);
    return is_done;
}

static const struct {
    const char *line;
    unsigned timeout_ms;
    const char *argument, *error;
} failures[] = {
    {"f() { printf '[%s]' \"$@\" >&2; exit 1; }; f", 60000, "a b; $(echo c) `echo d` *",
     "[remove][default][machines][a b; $(echo c) `echo d` *]"},
    {"printf 'no \"w1\"\\nhere' >&2; false", 60000, "w1", "no 'w1' here\" again_in_ms=1000"},
    {"/no/such/program", 60000, "w1", "not found"},
    {"sleep 600; :", 100, "w1", "timed out after 100 ms"},
    {"head -c 17000000 /dev/zero; sleep 600; :", 60000, "w1", "wrote more than 16 MiB"},
};

TEST(a_failure_is_logged_in_one_line, .rows = ROWS(failures))
{
    struct capacity_backoff backoff = {0};

    ck_assert(!run(failures[_i].line, failures[_i].timeout_ms, failures[_i].argument, &backoff));
    ck_assert_msg(strstr(logged, "capacity.failed") && strstr(logged, failures[_i].error), "%s",
                  logged);
}

TEST(pauses_double_up_to_a_limit_and_end_with_a_success)
{
    struct capacity_backoff backoff = {.pause_ms = CAPACITY_PAUSE_MAX_MS / 3};

    ck_assert(!run("false", 60000, "w1", &backoff));
    ck_assert_uint_eq(backoff.pause_ms, (unsigned)(CAPACITY_PAUSE_MAX_MS / 3 * 2));
    ck_assert(!run("true", 60000, "w1", &backoff));
    ck_assert_str_eq(logged, ""); /* The command was not run. */
    backoff.until_ms = 0;
    ck_assert(!run("false", 60000, "w1", &backoff));
    ck_assert_uint_eq(backoff.pause_ms, CAPACITY_PAUSE_MAX_MS);
    backoff.until_ms = 0;
    ck_assert(run("true", 60000, "w1", &backoff));
    ck_assert_uint_eq(backoff.pause_ms, 0);
}

TEST(it_gets_no_descriptor_and_no_ignored_signal_of_the_manager)
{
    struct capacity_backoff backoff = {0};
    int fd = dup(STDERR_FILENO);
    scope(text_free) char *line = mem_format("test ! -e /proc/$$/fd/%d && :", fd);

    ck_assert(run(line, 60000, "w1", &backoff));
    close(fd);
    signal(SIGPIPE, SIG_IGN);
    ck_assert(!run("kill -PIPE $$; :", 60000, "w1", &backoff));
}
