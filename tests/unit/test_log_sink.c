/*
 * Tests where log events go: one line each to standard error, or to a registered sink.
 */
#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/base/safe_text.h"
#include "server/system/log.h"
#include "server/system/output.h"
#include "tests/unit/cases.h"

static char captured[5000];
static unsigned captured_count;
static enum log_level captured_level;

static void capture_event(void *context, enum log_level level, const char *event)
{
    ck_assert_ptr_eq(context, captured);
    snprintf(captured, sizeof captured, "%s", event);
    captured_level = level;
    captured_count++;
}

static void tear_down(void)
{
    log_divert(NULL, NULL);
}

/* Call `act` and capture what it writes to standard error. */
static void capture_stderr(void (*act)(void), char *out, size_t size)
{
    FILE *file = tmpfile();
    int saved_stderr = dup(STDERR_FILENO);
    size_t len;

    ck_assert_ptr_nonnull(file);
    ck_assert_int_ge(dup2(fileno(file), STDERR_FILENO), 0);
    act();
    ck_assert_int_ge(dup2(saved_stderr, STDERR_FILENO), 0);
    close(saved_stderr);
    rewind(file);
    len = fread(out, 1, size - 1, file);
    out[len] = '\0';
    fclose(file);
}

static void log_two_events(void)
{
    log_setup("m7", LOG_WARNING);
    log_info("not.said reason=\"below the least level\"");
    log_warning("said.so number=%d", 3);
}

TEST(a_line_has_a_time_a_name_a_level_and_the_event)
{
    char line[200];

    capture_stderr(log_two_events, line, sizeof line);
    ck_assert_int_eq(line[10], 'T');
    ck_assert_str_eq(line + strlen("2026-01-01T00:00:00.000Z"), " m7 warning said.so number=3\n");
}

/* User input, and its form in a log, in command output (if different), and in a table. */
static const struct {
    const char *text, *logged, *printed, *masked;
} texts[] = {
    {"gr\xc3\xbc\xc3\x9f \xe2\x82\xac \xf0\x9f\x98\x80", NULL, NULL, NULL},
    {"a\nb", "a\\u000ab", "a\nb", "a?b"},
    {"a\r\nb", "a\\u000d\\u000ab", "a\r\nb", "a??b"},
    {"a\rb", "a\\u000db", NULL, "a?b"},
    {"a\tb", "a\\u0009b", "a\tb", "a?b"},
    {"\x1b[2J", "\\u001b[2J", NULL, "?[2J"},
    {"a\b\x7f", "a\\u0008\\u007f", NULL, "a??"},
    {"\xc2\x85\xc2\x9b", "\\u0085\\u009b", NULL, "??"},
    {"\xe2\x80\xae\xe2\x80\xac", "\\u202e\\u202c", NULL, "??"},
    {"\xe2\x81\xa7\xe2\x81\xa9", "\\u2067\\u2069", NULL, "??"},
    {"\xe2\x80\x8f\xd8\x9c\xe2\x80\xa8", "\\u200f\\u061c\\u2028", NULL, "???"},
    {"\x9b\xff", "\\x9b\\xff", NULL, "??"},
    {"\xc0\x9b", "\\xc0\\x9b", NULL, "??"},
    {"\xe2\x80", "\\xe2\\x80", NULL, "??"},
};
static const char *users_text;

static void log_text(void)
{
    log_error("said.so name=\"%s\"", users_text);
}

/* Print byte by byte, because a buffer boundary may split a character. */
static void print_text(void)
{
    struct output output = {.fd = STDERR_FILENO};
    FILE *stream = output_open(&output);

    setvbuf(stream, NULL, _IONBF, 0);
    for (const char *at = users_text; *at; at++)
        fputc(*at, stream);
    fputc('.', stream);
    fclose(stream);
}

TEST(a_users_text_stays_text, .rows = ROWS(texts))
{
    const char *logged = texts[_i].logged ? texts[_i].logged : texts[_i].text;
    scope(text_free) char *value = mem_format("name=\"%s\"\n", logged);
    scope(text_free) char *printed = mem_format("%s.", texts[_i].printed ?: logged);
    scope(text_free) char *masked = safe_text_masked(texts[_i].text);
    char written[200];

    users_text = texts[_i].text;
    capture_stderr(log_text, written, sizeof written);
    ck_assert_str_eq(strstr(written, "name="), value);
    capture_stderr(print_text, written, sizeof written);
    ck_assert_str_eq(written, printed);
    ck_assert_str_eq(masked, texts[_i].masked ?: users_text);
}

TEST(a_line_that_grows_by_its_escapes_is_cut)
{
    char controls[4000] = "", written[9000];

    memset(controls, '\n', sizeof controls - 1);
    users_text = controls;
    capture_stderr(log_text, written, sizeof written);
    ck_assert_uint_le(strlen(written), 4096);
    ck_assert_str_eq(strchr(written, '\n'), "\n");
}

TEST(diverted_events_do_not_reach_stderr)
{
    char line[200];

    log_divert(capture_event, captured);
    capture_stderr(log_two_events, line, sizeof line);
    ck_assert_str_eq(line, "");
    ck_assert_str_eq(captured, "said.so number=3");
    ck_assert_int_eq(captured_level, LOG_WARNING);
    ck_assert_uint_eq(captured_count, 1);
}

TEST(an_endless_event_is_cut)
{
    char *text = malloc(9001);

    memset(text, 'x', 9000);
    text[9000] = '\0';
    log_divert(capture_event, captured);
    log_error("long.one text=%s", text);
    ck_assert_uint_gt(strlen(captured), 4000);
    ck_assert_uint_lt(strlen(captured), 4096);
    free(text);
}

SUITE(.tear_down = tear_down);
