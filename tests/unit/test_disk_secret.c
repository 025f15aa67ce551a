/*
 * Tests for reading the operator's secret from a file or a command, and for the errors reported.
 */
#include <check.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/system/disk_secret.h"
#include "storage/files/file.h"
#include "tests/unit/cases.h"
#include "tests/unit/scratch.h"

static const struct row {
    const char *command, *secret, *problem;
} rows[] = {
    {"echo correct horse", "correct horse", NULL},
    {"printf 'correct horse'", "correct horse", NULL},
    {"printf '12345678\\n\\n'", "12345678\n", NULL},
    {"echo short", NULL, "a key must have at least 8 characters"},
    {"true", NULL, "a key must have at least 8 characters"},
    {"echo correct horse; exit 3", NULL, "exited with status 3"},
    {"kill -9 $$", NULL, "killed by signal 9"},
    {"nosuchcommand 2> /dev/null", NULL, "exited with status 127"},
    {"head -c 5000 /dev/zero", NULL, "a key must have at most 4096 bytes"},
};

TEST(a_command_prints_it, .rows = ROWS(rows))
{
    const struct row *row = &rows[_i];
    scope(disk_secret_fini) struct buffer secret = {0};
    scope(text_free) char *problem = disk_secret_read(NULL, row->command, &secret);
    scope(text_free) char *expected = mem_format("%s: %s", row->command, row->problem);

    if (row->problem)
        ck_assert_str_eq(problem, expected);
    else
        ck_assert_ptr_null(problem);
    if (row->secret)
        ck_assert_str_eq(buffer_text(&secret), row->secret);
}

TEST(a_byte_order_mark_is_part_of_a_key)
{
    scope(disk_secret_fini) struct buffer key = {0};

    ck_assert_int_eq(
        file_write(scratch_path("marked"), O_CREAT, 0600, text_bytes("\ufeffuser:secret\n")), 0);
    ck_assert_ptr_null(disk_secret_read(scratch_path("marked"), NULL, &key));
    ck_assert_str_eq(buffer_text(&key), "\ufeffuser:secret");
}

TEST(a_file_holds_it)
{
    scope(disk_secret_fini) struct buffer secret = {0};
    FILE *file = fopen(scratch_path("key"), "w");
    char *problem;

    fputs("correct horse\n", file);
    fclose(file);
    ck_assert_ptr_null(disk_secret_read(scratch_path("key"), NULL, &secret));
    ck_assert_str_eq(buffer_text(&secret), "correct horse");
    problem = disk_secret_read(scratch_path("none"), NULL, &secret);
    ck_assert_ptr_nonnull(strstr(problem, "/none: No such file or directory"));
    free(problem);
}

TEST(a_command_is_given_up)
{
    scope(disk_secret_fini) struct buffer secret = {0};
    scope(text_free) char *problem = NULL;
    int ends[2];

    ck_assert_int_eq(pipe2(ends, O_CLOEXEC), 0);
    close(ends[1]); /* This makes the other end readable. */
    problem = disk_secret_await(NULL, "exec sleep 1000", ends[0], &secret);
    ck_assert_str_eq(problem, "exec sleep 1000: Operation canceled");
    close(ends[0]);
}

SUITE(.set_up = scratch_make, .tear_down = scratch_remove);
