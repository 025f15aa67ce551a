/* Tests the agent's end of a channel on real files. The test plays the member. */
#include <fcntl.h>
#include <sys/stat.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/worker/files/secret_mounts.h"
#include "server/worker/runtime/channel_files.h"
#include "server/worker/runtime/channels.h"
#include "server/worker/runtime/task_dir.h"
#include "storage/files/file.h"
#include "tests/unit/loop.h"
#include "tests/unit/scratch.h"

#define TASK "0123456789abcdef0123456789abcdef"

static struct channels *channels;
static struct member_report last;
static unsigned report_count;

/* The test runs in the channel's directory. */
static void set_up(void)
{
    scope(text_free) char *task_path = NULL, *path = NULL;

    scratch_make();
    loop_set_up_alone();
    umask(077);
    task_path = task_dir_path(scratch, TASK);
    path = channel_files_path(task_path);
    ck_assert_int_eq(task_dir_init(scratch), 0);
    ck_assert_int_eq(task_dir_create(scratch, TASK), 0);
    ck_assert_int_eq(chdir(task_path), 0);
    ck_assert_int_eq(mkdir("volumes", 0700), 0);
    ck_assert_int_eq(mkdir(SECRET_MOUNTS_DIR, 0700), 0);
    ck_assert_int_eq(channel_files_create(path, "first"), 0);
    ck_assert_int_eq(chdir(path), 0);
    channels = channels_open(&loop, scratch);
}

static void tear_down(void)
{
    channels_close(channels);
    loop_tear_down();
    scratch_remove();
}

static void put(const char *file, const char *text)
{
    ck_assert_int_eq(file_replace(file, text_bytes(text), 0644, FILE_NO_SYNC), 0);
}

static bool has_text(const char *file, const char *expected)
{
    char text[2 * CHANNEL_LINE_BYTES];

    file_read_text(file, text, sizeof text);
    return text_equals(text, expected);
}

static bool has_reported(const char *line)
{
    report_count += channels_next_report(channels, &last);
    return text_equals(last.line, line);
}

static mode_t mode_of(const char *file)
{
    struct stat st;

    ck_assert_int_eq(lstat(file, &st), 0);
    return st.st_mode;
}

/* ---- orders */

TEST(a_new_order_replaces_the_file_and_wakes_the_member_once)
{
    scope(file_close) int wake = open("wake", O_RDWR | O_NONBLOCK | O_CLOEXEC);
    char lines[8];

    channels_attach(channels, TASK);
    ck_assert(has_text("order", "first\n"));
    channels_set_order(channels, TASK, "second");
    channels_set_order(channels, TASK, "second");
    ck_assert(has_text("order", "second\n"));
    ck_assert_int_eq(read(wake, lines, sizeof lines), 1);
}

TEST(every_user_of_the_container_can_use_the_files)
{
    channels_attach(channels, TASK);
    ck_assert_uint_eq(mode_of("order"), S_IFREG | 0644);
    channels_set_order(channels, TASK, "second");
    ck_assert_uint_eq(mode_of("order"), S_IFREG | 0644);
    ck_assert_uint_eq(mode_of("wake"), S_IFIFO | 0666);
    ck_assert_uint_eq(mode_of("."), S_IFDIR | 0777);
}

TEST(an_order_for_a_task_that_is_starting_is_written_when_it_has_files)
{
    channels_set_order(channels, TASK, "second");
    channels_attach(channels, TASK);
    ck_assert(has_text("order", "second\n"));
    ck_assert_int_eq(channel_files_create(".", "first"), 0); /* For its next container. */
    ck_assert(has_text("order", "second\n"));
}

TEST(an_order_that_cannot_be_written_is_written_later)
{
    ck_assert_int_eq(unlink("order"), 0);
    ck_assert_int_eq(mkdir("order", 0700), 0);
    channels_attach(channels, TASK);
    channels_set_order(channels, TASK, "second");
    ck_assert_int_eq(rmdir("order"), 0);
    loop_until(has_text("order", "second\n"));
}

TEST(an_order_is_not_written_through_links)
{
    put(scratch_path("outside"), "kept");
    ck_assert_int_eq(unlink("order") | unlink("wake"), 0);
    ck_assert_int_eq(symlink(scratch_path("outside"), "order"), 0);
    ck_assert_int_eq(symlink(scratch_path("outside"), "wake"), 0);
    channels_attach(channels, TASK);
    channels_set_order(channels, TASK, "second");
    ck_assert(has_text("order", "second\n"));
    ck_assert(has_text(scratch_path("outside"), "kept"));
}

TEST(a_full_fifo_does_not_block_the_agent)
{
    scope(file_close) int wake = open("wake", O_RDWR | O_NONBLOCK | O_CLOEXEC);

    while (write(wake, "\n", 1) == 1)
        continue;
    channels_attach(channels, TASK);
    channels_set_order(channels, TASK, "second");
    ck_assert(has_text("order", "second\n"));
}

/* ---- reports */

TEST(each_new_report_is_noticed)
{
    channels_attach(channels, TASK);
    put("report", "state=starting\n");
    loop_until(has_reported("state=starting"));
    ck_assert_str_eq(last.task_id, TASK);
    put("report", "state=primary");
    loop_until(has_reported("state=primary"));
    ck_assert_int_eq(unlink("report"), 0);
    loop_until(has_reported(""));
    ck_assert_uint_eq(report_count, 3);
}

TEST(the_next_agent_has_the_report_at_once_and_leaves_the_order)
{
    channels_attach(channels, TASK);
    channels_set_order(channels, TASK, "second");
    channels_close(channels);
    put("report", "state=primary\n");
    channels = channels_open(&loop, scratch);
    channels_attach(channels, TASK);
    ck_assert(has_reported("state=primary"));
    ck_assert(has_text("order", "second\n"));
}

static bool floods_until_reports(unsigned count)
{
    static unsigned number;
    scope(text_free) char *line = mem_format("%u", number++);

    put("report", line);
    has_reported("");
    return report_count >= count;
}

TEST(reports_are_spaced_out_and_the_last_one_arrives)
{
    const uint64_t start_ms = uv_now(&loop);

    channels_attach(channels, TASK);
    loop_until(floods_until_reports(4));
    ck_assert_uint_ge(uv_now(&loop) - start_ms, 3 * (uint64_t)CHANNEL_PAUSE_MS);
    put("report", "last");
    loop_until(has_reported("last"));
}

static const char *report_in_file(void)
{
    channel_files_read_report(".", last.line);
    return last.line;
}

static const char *const invalid_reports[] = {"two\nlines\n", "a\ttab", "\x1b[2J", "caf\xc3\xa9"};

TEST(a_report_that_is_not_one_printable_line_is_empty, .rows = ROWS(invalid_reports))
{
    put("report", invalid_reports[_i]);
    ck_assert_str_eq(report_in_file(), "");
}

TEST(a_report_that_is_too_long_is_empty_and_not_cut)
{
    scope(text_free) char *longest = mem_format("%*s\n", CHANNEL_LINE_BYTES, "x");
    scope(text_free) char *longer = mem_format("x%s", longest);
    scope(text_free) char *two_lines = mem_format("%sx", longest);

    put("report", longest);
    ck_assert_uint_eq(strlen(report_in_file()), CHANNEL_LINE_BYTES);
    put("report", longer);
    ck_assert_str_eq(report_in_file(), "");
    put("report", two_lines);
    ck_assert_str_eq(report_in_file(), "");
}

TEST(a_report_that_is_not_a_regular_file_is_empty)
{
    put(scratch_path("outside"), "secret");
    ck_assert_int_eq(symlink(scratch_path("outside"), "report"), 0);
    ck_assert_str_eq(report_in_file(), "");
    ck_assert_int_eq(unlink("report"), 0);
    ck_assert_int_eq(mkfifo("report", 0600), 0);
    ck_assert_str_eq(report_in_file(), "");
    ck_assert_int_eq(unlink("report"), 0);
    ck_assert_int_eq(mkdir("report", 0700), 0);
    ck_assert_str_eq(report_in_file(), "");
}

SUITE(.set_up = set_up, .tear_down = tear_down);
