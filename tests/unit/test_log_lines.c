/* Tests log lines: quotes inside a value are escaped, and the journal receives levels. */
#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/base/err.h"
#include "server/system/log.h"
#include "tests/unit/cases.h"

static char line[512];

/* Log `text` as a value and return the resulting line. */
static const char *log_text(const char *text)
{
    int before = dup(STDERR_FILENO), ends[2];
    ssize_t len;

    ck_assert_int_eq(pipe(ends), 0);
    ck_assert_int_ge(dup2(ends[1], STDERR_FILENO), 0);
    log_setup("m1", LOG_INFO);
    log_warning("thing.happened text=\"%s\" count=%d last=\"%s\"", text, 1, text);
    ck_assert_int_ge(dup2(before, STDERR_FILENO), 0);
    len = read(ends[0], line, sizeof line - 1);
    ck_assert_int_gt(len, 0);
    line[len] = '\0';
    close(ends[0]);
    close(ends[1]);
    close(before);
    return line;
}

static const struct {
    const char *text, *written;
} cases[] = {
    {"plain", "text=\"plain\" count=1 last=\"plain\"\n"},
    {"", "text=\"\" count=1 last=\"\"\n"},
    {"a \"b\" c", "text=\"a \\\"b\\\" c\" count=1 last=\"a \\\"b\\\" c\"\n"},
    {"\"b\"", "text=\"\\\"b\\\"\" count=1 last=\"\\\"b\\\"\"\n"},
    {"marked \\\"b\\\" before", "text=\"marked \\\"b\\\" before\" count=1 last="},
};

TEST(quotes_in_a_value_are_marked, .rows = ROWS(cases))
{
    ck_assert_ptr_nonnull(strstr(log_text(cases[_i].text), cases[_i].written));
    ck_assert_int_eq(line[0], '2'); /* The year. */
}

TEST(lines_for_the_journal_have_a_priority_prefix)
{
    int before = dup(STDERR_FILENO);
    FILE *journal = tmpfile();
    char stream[64];
    struct stat st;

    ck_assert_ptr_nonnull(journal);
    ck_assert_int_eq(fstat(fileno(journal), &st), 0);
    snprintf(stream, sizeof stream, "%llu:%llu", (unsigned long long)st.st_dev,
             (unsigned long long)st.st_ino);
    setenv("JOURNAL_STREAM", stream, 1);
    ck_assert_int_ge(dup2(fileno(journal), STDERR_FILENO), 0);
    log_setup("m1", LOG_INFO);
    log_error("thing.failed");
    ck_assert_int_ge(dup2(before, STDERR_FILENO), 0);
    rewind(journal);
    ck_assert_ptr_nonnull(fgets(line, sizeof line, journal));
    ck_assert_int_eq(strncmp(line, "<3>2", 4), 0);
    fclose(journal);
    close(before);
    unsetenv("JOURNAL_STREAM");
}

TEST(traces_have_paths_relative_to_the_source_tree)
{
    ck_assert_int_eq(err_new(-1), -1);
    ck_assert_int_eq(strncmp(err_trace(), "tests/unit/test_log_lines.c:", 28), 0);
}
