#include "server/base/mem.h"
#include "server/worker/logs/log_file.h"
#include "server/worker/logs/log_marks.h"

#include <check.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/base/bytes.h"
#include "tests/unit/cases.h"

enum { MAX_BYTES = 100, MAX_FILES = 4 };

static char dir[32];
static struct log_file file;

static void set_up(void)
{
    snprintf(dir, sizeof dir, "/tmp/cais-log-XXXXXX");
    ck_assert_ptr_nonnull(mkdtemp(dir));
    ck_assert_int_eq(chdir(dir), 0);
    log_file_open(&file, "web.stdout", MAX_BYTES, MAX_FILES);
}

static void tear_down(void)
{
    char name[32];

    log_file_close(&file);
    remove("web.stdout.log");
    for (int age = 1; age < MAX_FILES; age++) {
        snprintf(name, sizeof name, "web.stdout.%d.log", age);
        remove(name);
    }
    ck_assert_int_eq(rmdir(dir), 0); /* Proves that no older file exists. */
}

/* Append a file's contents to `out`; age 0 is the newest. Return false if the file does not
 * exist. */
static bool read_age(int age, struct buffer *out)
{
    char name[32], text[4096];
    FILE *in;
    size_t n;

    snprintf(name, sizeof name, age ? "web.stdout.%d.log" : "web.stdout.log", age);
    in = fopen(name, "re");
    if (!in)
        return false;
    while ((n = fread(text, 1, sizeof text, in)) > 0)
        buffer_append(out, text, n);
    fclose(in);
    return true;
}

static void write_text(const char *text)
{
    log_file_write(&file, text, strlen(text));
}

TEST(files_are_bounded_and_end_with_whole_lines)
{
    scope(buffer_fini) struct buffer all = {0}, kept = {0};

    for (int i = 0; i < 200; i++)
        buffer_append_format(&all, "line %d\n", i);
    for (size_t at = 0; at < all.len; at += 7) /* Writes are not aligned to lines. */
        log_file_write(&file, (const char *)all.base + at, all.len - at < 7 ? all.len - at : 7);
    for (int age = MAX_FILES - 1; age >= 0; age--) {
        size_t before = kept.len;

        ck_assert(read_age(age, &kept));
        ck_assert_uint_lt(kept.len - before, MAX_BYTES + 10);
        ck_assert_int_eq(kept.base[kept.len - 1], '\n');
    }
    ck_assert(!read_age(MAX_FILES, &kept));
    ck_assert_uint_gt(kept.len, MAX_BYTES * (MAX_FILES - 1));
    ck_assert_int_eq(memcmp(kept.base, all.base + all.len - kept.len, kept.len), 0);
    ck_assert_int_eq(memcmp(kept.base, "line ", 5), 0);
}

TEST(a_line_that_does_not_end_is_torn_in_the_end)
{
    scope(buffer_fini) struct buffer newest = {0}, older = {0};

    for (int i = 0; i < 25; i++)
        write_text("0123456789");
    ck_assert(read_age(1, &older));
    ck_assert_uint_eq(older.len, 2 * MAX_BYTES);
    ck_assert(read_age(0, &newest));
    ck_assert_uint_eq(newest.len, 250 - 2 * MAX_BYTES);
}

TEST(a_file_that_cannot_be_renamed_begins_again)
{
    scope(buffer_fini) struct buffer contents = {0};

    ck_assert_int_eq(mkdir("web.stdout.1.log", 0755), 0);
    for (int i = 0; i < 11; i++)
        write_text("123456789\n");
    ck_assert(read_age(0, &contents));
    ck_assert_str_eq(buffer_text(&contents), "123456789\n");
}

TEST(the_log_notes_bytes_that_could_not_be_written)
{
    scope(buffer_fini) struct buffer contents = {0};
    int whole = dup(file.fd), full = open("/dev/full", O_WRONLY | O_CLOEXEC);

    write_text("one\n");
    ck_assert_int_eq(dup2(full, file.fd), file.fd);
    write_text("two\n");
    write_text("three\n");
    ck_assert_int_eq(dup2(whole, file.fd), file.fd);
    write_text("four\n");
    ck_assert(read_age(0, &contents));
    ck_assert_str_eq(buffer_text(&contents),
                     "one\n[cais: 10 bytes of this log could not be written]\nfour\n");
    close(whole);
    close(full);
}

TEST(an_earlier_file_is_gone_on_with)
{
    scope(buffer_fini) struct buffer contents = {0};

    write_text("one\n");
    log_file_close(&file);
    log_file_open(&file, "web.stdout", MAX_BYTES, MAX_FILES);
    write_text("two\n");
    ck_assert_uint_eq(file.size, 8);
    ck_assert(read_age(0, &contents));
    ck_assert_str_eq(buffer_text(&contents), "one\ntwo\n");
}

static uint64_t noon_ms(void)
{
    return 43200000;
}

TEST(the_longest_name_has_marks_too)
{
    char name[NAME_MAX + 1] = "";
    scope(text_free) char *log = NULL, *marks = NULL;
    struct stat st;

    memset(name, 'x', NAME_MAX - strlen(".1.log"));
    log_file_close(&file);
    log_file_open(&file, name, MAX_BYTES, MAX_FILES);
    log_file_enable_marks(&file, noon_ms);
    write_text("kept\n");
    log = mem_format("%s.log", name);
    ck_assert_int_eq(stat(log, &st), 0);
    ck_assert_int_eq(st.st_size, 5);
    marks = log_marks_path(name, st.st_ino);
    ck_assert_int_eq(remove(marks), 0);
    ck_assert_int_eq(remove(log), 0);
}

SUITE(.set_up = set_up, .tear_down = tear_down);
