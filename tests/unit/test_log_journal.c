#include "server/base/mem.h"
#include "server/worker/logs/log_journal.h"
#include "tests/unit/cases.h"

#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

static char path[32];
static int journal;

static void set_up(void)
{
    struct sockaddr_un at = {.sun_family = AF_UNIX};
    int fd;

    snprintf(path, sizeof path, "/tmp/cais-journal-XXXXXX");
    fd = mkstemp(path);
    ck_assert_int_ge(fd, 0);
    close(fd);
    unlink(path);
    strncpy(at.sun_path, path, sizeof at.sun_path - 1);
    journal = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    ck_assert_int_eq(bind(journal, (struct sockaddr *)&at, sizeof at), 0);
}

static void tear_down(void)
{
    close(journal);
    unlink(path);
}

static void ck_assert_entry(const char *message)
{
    char entry[1024];
    ssize_t n = recv(journal, entry, sizeof entry - 1, MSG_DONTWAIT);
    const char *found;

    ck_assert_int_gt(n, 0);
    entry[n] = '\0';
    ck_assert_ptr_nonnull(strstr(entry, "CONTAINER_NAME=web\n"));
    ck_assert_ptr_nonnull(strstr(entry, "PRIORITY=3\n"));
    ck_assert_ptr_nonnull(strstr(entry, "CONTAINER_ID=456789abcdef\n")); /* Ids begin alike. */
    found = strstr(entry, "\nMESSAGE=");
    ck_assert_ptr_nonnull(found);
    ck_assert_str_eq(found + strlen("\nMESSAGE="), message);
}

TEST(each_line_is_an_entry)
{
    const struct log_source source = {"0123456789abcdef0123456789abcdef", "web", "stderr", false};
    struct log_sink *sink = log_journal_open(path, &source);

    sink->write(sink, "one\n\ntw", 7);
    sink->write(sink, "o\nthree", 7);
    ck_assert_entry("one\n");
    ck_assert_entry("two\n");
    ck_assert_int_eq(recv(journal, path, 0, MSG_DONTWAIT | MSG_TRUNC), -1);
    sink->close(sink);
    ck_assert_entry("three\n");
}

TEST(a_long_line_is_cut_between_characters)
{
    const struct log_source source = {"0123456789abcdef0123456789abcdef", "web", "stderr", false};
    struct log_sink *sink = log_journal_open(path, &source);
    scope(text_free) char *line = mem_format("%*s€\n", (16 << 10) - 1, "");

    sink->write(sink, line, strlen(line));
    ck_assert_int_gt(recv(journal, path, 0, MSG_DONTWAIT | MSG_TRUNC), 0);
    ck_assert_entry("€\n");
    sink->close(sink);
}

TEST(a_journal_that_does_not_read_holds_nobody_up_for_long)
{
    const struct log_source source = {"0123456789abcdef0123456789abcdef", "web", "stderr", false};
    struct log_sink *sink = log_journal_open(path, &source);

    for (int i = 0; i < 100000; i++) /* Waiting on each write would take hours. */
        sink->write(sink, "line\n", 5);
    ck_assert_entry("line\n");
    sink->close(sink);
}

SUITE(.set_up = set_up, .tear_down = tear_down);
