/*
 * Where events go: a line each to standard error, or to whoever wants them.
 */
#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "server/base/log.h"
#include "tests/unit/cases.h"

static char taken[5000];
static unsigned taken_count;
static enum log_level taken_level;

static void take(void *context, enum log_level level, const char *event)
{
    ck_assert_ptr_eq(context, taken);
    snprintf(taken, sizeof taken, "%s", event);
    taken_level = level;
    taken_count++;
}

static void tear_down(void)
{
    log_divert(NULL, NULL);
}

/* What is written to standard error meanwhile. */
static void written_by(void (*act)(void), char *out, size_t size)
{
    FILE *file = tmpfile();
    int kept = dup(STDERR_FILENO);
    size_t len;

    ck_assert_ptr_nonnull(file);
    ck_assert_int_ge(dup2(fileno(file), STDERR_FILENO), 0);
    act();
    ck_assert_int_ge(dup2(kept, STDERR_FILENO), 0);
    close(kept);
    rewind(file);
    len = fread(out, 1, size - 1, file);
    out[len] = '\0';
    fclose(file);
}

static void say_two_things(void)
{
    log_setup("m7", LOG_WARNING);
    log_info("not.said reason=\"below the least level\"");
    log_warning("said.so number=%d", 3);
}

TEST(a_line_has_a_time_a_name_a_level_and_the_event)
{
    char line[200];

    written_by(say_two_things, line, sizeof line);
    ck_assert_int_eq(line[10], 'T');
    ck_assert_str_eq(line + strlen("2026-01-01T00:00:00.000Z"), " m7 warning said.so number=3\n");
}

TEST(who_takes_events_has_them_alone)
{
    char line[200];

    log_divert(take, taken);
    written_by(say_two_things, line, sizeof line);
    ck_assert_str_eq(line, "");
    ck_assert_str_eq(taken, "said.so number=3");
    ck_assert_int_eq(taken_level, LOG_WARNING);
    ck_assert_uint_eq(taken_count, 1);
}

TEST(an_endless_event_is_cut)
{
    char *text = malloc(9001);

    memset(text, 'x', 9000);
    text[9000] = '\0';
    log_divert(take, taken);
    log_error("long.one text=%s", text);
    ck_assert_uint_gt(strlen(taken), 4000);
    ck_assert_uint_lt(strlen(taken), 4096);
    free(text);
}

SUITE(.tear_down = tear_down);
