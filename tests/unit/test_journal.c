#include <check.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "server/base/bytes.h"
#include "storage/env/journal.h"
#include "tests/unit/cases.h"

enum { PAGE = 4096, CAPACITY = 8 * PAGE };

static char dir[32];
static int dir_fd;
static struct journal *journal;
static struct buffer seen; /* "one,two," */

static void set_up(void)
{
    snprintf(dir, sizeof dir, "/tmp/journal-XXXXXX");
    ck_assert_ptr_nonnull(mkdtemp(dir));
    dir_fd = open(dir, O_RDONLY | O_DIRECTORY);
    ck_assert_int_ge(dir_fd, 0);
    ck_assert_int_eq(journal_create(dir_fd, CAPACITY, false, &journal), 0);
}

static void tear_down(void)
{
    journal_free(journal);
    unlinkat(dir_fd, "journal", 0);
    close(dir_fd);
    ck_assert_int_eq(rmdir(dir), 0);
    buffer_fini(&seen);
}

static int record_batch(void *context, struct bytes batch)
{
    (void)context;
    buffer_append(&seen, batch.base, batch.len);
    buffer_append_text(&seen, ",");
    return 0;
}

static void write_text(uint64_t transaction, const char *text)
{
    ck_assert_int_eq(journal_write(journal, transaction, (struct bytes){text, strlen(text)}), 0);
}

/* Reopen and read the journal, as after a restart. */
static int read_again(uint64_t transaction)
{
    int r;

    journal_free(journal);
    journal = NULL;
    buffer_clear(&seen);
    r = journal_open(dir_fd, false, &journal);
    return r == 0 ? journal_read(journal, transaction, record_batch, NULL) : r;
}

static void ck_reads(uint64_t transaction, const char *text)
{
    ck_assert_int_eq(read_again(transaction), 0);
    ck_assert_str_eq(buffer_text(&seen), text);
}

static void corrupt_byte(long at)
{
    uint8_t byte;
    int fd = openat(dir_fd, "journal", O_RDWR);

    ck_assert_int_eq(pread(fd, &byte, 1, at), 1);
    byte ^= 0x10;
    ck_assert_int_eq(pwrite(fd, &byte, 1, at), 1);
    close(fd);
}

TEST(batches_are_read_back_in_order)
{
    write_text(7, "one");
    write_text(7, "two");
    ck_assert_uint_eq(journal_count(journal), 2);
    ck_assert_uint_eq(journal_bytes(journal), 2 * PAGE);
    ck_reads(7, "one,two,");
    ck_assert_uint_eq(journal_count(journal), 2);
    write_text(7, "three");
    ck_reads(7, "one,two,three,");
}

TEST(a_commit_makes_them_void)
{
    write_text(7, "one");
    write_text(7, "two");
    ck_reads(8, "");
    write_text(8, "three"); /* This overwrites the first batch; the second is still in the file. */
    ck_reads(8, "three,");
    journal_clear(journal);
    ck_assert_uint_eq(journal_count(journal), 0);
    write_text(9, "four");
    ck_reads(9, "four,");
}

TEST(the_last_one_may_be_cut_short)
{
    write_text(7, "one");
    write_text(7, "two");
    corrupt_byte(2 * PAGE + 37);
    ck_reads(7, "one,");
    write_text(7, "again");
    ck_reads(7, "one,again,");
}

TEST(one_before_another_may_not)
{
    write_text(7, "one");
    write_text(7, "two");
    write_text(7, "three");
    corrupt_byte(2 * PAGE + 37);
    ck_assert_int_eq(read_again(7), -EBADMSG);
}

TEST(a_batch_of_a_future_transaction_reveals_lost_commits)
{
    write_text(7, "one");
    ck_assert_int_eq(read_again(6), -EBADMSG);
}

TEST(a_batch_that_does_not_fit_is_not_written)
{
    uint8_t *big = calloc(1, CAPACITY);

    ck_assert_int_eq(journal_write(journal, 7, (struct bytes){big, CAPACITY}), JOURNAL_FULL);
    ck_assert_int_eq(journal_write(journal, 7, (struct bytes){big, CAPACITY - 36}), 0);
    ck_assert_int_eq(journal_write(journal, 7, (struct bytes){big, 1}), JOURNAL_FULL);
    ck_assert_uint_eq(journal_count(journal), 1);
    ck_assert_int_eq(read_again(7), 0);
    ck_assert_uint_eq(journal_count(journal), 1);
    free(big);
}

/* A valid batch from another journal file is embedded in one of this file's batches, at a page
 * boundary. */
TEST(bytes_that_a_user_sent_never_pass_for_a_batch)
{
    uint8_t big[3 * PAGE] = {0};
    int fd;

    write_text(9, "forged");
    fd = openat(dir_fd, "journal", O_RDONLY);
    ck_assert_int_eq(pread(fd, big + PAGE - 36, PAGE, PAGE), PAGE);
    close(fd);
    journal_free(journal);
    ck_assert_int_eq(unlinkat(dir_fd, "journal", 0), 0);
    ck_assert_int_eq(journal_create(dir_fd, CAPACITY, false, &journal), 0);

    ck_assert_int_eq(journal_write(journal, 7, (struct bytes){big, sizeof big}), 0);
    corrupt_byte(PAGE + 40); /* This makes the reader scan page by page. */
    ck_reads(7, "");
}

TEST(a_damaged_head_is_refused)
{
    corrupt_byte(17);
    ck_assert_int_eq(read_again(7), -EBADMSG);
    corrupt_byte(17);
    ck_assert_int_eq(read_again(7), 0);
    corrupt_byte(0);
    ck_assert_int_eq(read_again(7), -EBADMSG);
}

TEST(a_file_without_a_whole_page_is_refused)
{
    int fd = openat(dir_fd, "journal", O_RDWR);

    ck_assert_int_eq(ftruncate(fd, PAGE - 1), 0);
    close(fd);
    ck_assert_int_eq(read_again(7), -EBADMSG);
}

TEST(a_shorter_file_has_less_room)
{
    int fd = openat(dir_fd, "journal", O_RDWR);

    write_text(7, "one");
    write_text(7, "two");
    ck_assert_int_eq(ftruncate(fd, 2 * PAGE + 100), 0);
    close(fd);
    ck_reads(7, "one,");
    ck_assert_int_eq(journal_write(journal, 7, (struct bytes){"x", 1}), JOURNAL_FULL);
}

TEST(there_is_one_or_none)
{
    struct journal *other = NULL;

    ck_assert_int_eq(journal_create(dir_fd, CAPACITY, false, &other), -EEXIST);
    ck_assert_int_eq(unlinkat(dir_fd, "journal", 0), 0);
    ck_assert_int_eq(journal_open(dir_fd, false, &other), JOURNAL_ABSENT);
    ck_assert_int_eq(journal_open(dir_fd, true, &other), JOURNAL_ABSENT);
    ck_assert_ptr_null(other);
}

TEST(a_reader_sees_what_a_writer_wrote)
{
    struct journal *reader = NULL;

    write_text(7, "one");
    ck_assert_int_eq(journal_open(dir_fd, true, &reader), 0);
    ck_assert_int_eq(journal_read(reader, 7, record_batch, NULL), 0);
    ck_assert_str_eq(buffer_text(&seen), "one,");
    journal_free(reader);
}

SUITE(.set_up = set_up, .tear_down = tear_down);
