/* Tests that container output is collected for the managers completely and in order, and is resent
 * unchanged if it was not delivered. */
#include <glob.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include <zstd.h>

#include "proto/codec/message.h"
#include "proto/codec/unpacking.h"
#include "server/base/mem.h"
#include "server/worker/logs/access_log.h"
#include "server/worker/logs/log_file.h"
#include "server/worker/logs/log_gather.h"
#include "server/worker/logs/shipping.h"
#include "server/worker/runtime/task_dir.h"
#include "tests/unit/cases.h"
#include "tests/unit/scratch.h"

#define TASK "0123456789abcdef0123456789abcdef"

static struct log_gather *gather;
static struct log_file marked; /* Written the way a supervisor writes it. */
static uint64_t clock_ms;
static uint64_t complete_ms; /* From the last call; UINT64_MAX if there was no call. */

static void write_log(const char *output, const char *text)
{
    scope(text_free) char *path = mem_format("%s/tasks/" TASK "/%s.log", scratch, output);
    FILE *file = fopen(path, "a");

    ck_assert_ptr_nonnull(file);
    fputs(text, file);
    fclose(file);
}

static void set_up(void)
{
    Supervise__Spec spec = SUPERVISE__SPEC__INIT;
    Supervise__Container main = SUPERVISE__CONTAINER__INIT, other = SUPERVISE__CONTAINER__INIT;
    Supervise__Container *containers[] = {&main, &other};
    Supervise__Log shipped = SUPERVISE__LOG__INIT, kept = SUPERVISE__LOG__INIT;
    scope(text_free) char *path = NULL;

    scratch_make();
    ck_assert_int_eq(task_dir_init(scratch), 0);
    ck_assert_int_eq(task_dir_create(scratch, TASK), 0);
    shipped.driver = SUPERVISE__LOG_DRIVER__SHIPPED;
    main.name = (char *)"main";
    main.log = &shipped;
    other.name = (char *)"other";
    other.log = &kept;
    spec.task_id = (char *)TASK;
    spec.containers = containers;
    spec.n_containers = 2;
    path = task_dir_path(scratch, TASK);
    ck_assert_int_eq(shipping_begin(path, &spec), 0);
    write_log("main.stdout", "");
    write_log("main.stderr", "");
    gather = log_gather_new(scratch);
}

static void tear_down(void)
{
    if (marked.name)
        log_file_close(&marked);
    log_gather_free(gather);
    scratch_remove();
}

static uint64_t sent_ms; /* From the first output of the last call that had outputs. */

/* Return the next call's lines, or NULL if there is no call. The caller frees the result. */
static Worker__Lines *next_call(uint64_t now_ms)
{
    scope(buffer_fini) struct buffer packed = {0}, plain = {0};
    Worker__Lines *lines;
    size_t len;

    if (!log_gather_next(gather, now_ms, &packed))
        return NULL;
    len = (size_t)ZSTD_getFrameContentSize(packed.base, packed.len);
    ck_assert_uint_eq(ZSTD_decompress(buffer_extend(&plain, len), len, packed.base, packed.len),
                      len);
    lines = worker__lines__unpack(&unpacking, plain.len, plain.base);
    ck_assert_ptr_nonnull(lines);
    return lines;
}

/* Return the next lines, each formatted as "TIME:POSITION text,". */
static char *gathered(uint64_t now_ms)
{
    scope(buffer_fini) struct buffer seen = {0};
    Worker__Lines *lines = next_call(now_ms);

    complete_ms = UINT64_MAX;
    if (!lines)
        return mem_string("nothing");
    for (size_t i = 0; i < lines->n_containers; i++)
        for (size_t j = 0; j < lines->containers[i]->n_lines; j++) {
            const Worker__Line *line = lines->containers[i]->lines[j];

            ck_assert_str_eq(lines->containers[i]->container,
                             *lines->containers[i]->load_balancer ? "access" : "main");
            buffer_append_format(&seen, "%u:%u %.*s,", (unsigned)line->time_ms,
                                 (unsigned)line->position, (int)line->text.len, line->text.data);
        }
    complete_ms = lines->complete_ms;
    if (lines->n_containers > 0)
        sent_ms = lines->containers[0]->sent_ms;
    worker__lines__free_unpacked(lines, NULL);
    return mem_string(seen.len > 0 ? buffer_text(&seen) : "nothing");
}

static void ck_assert_gathered(uint64_t now_ms, const char *expected)
{
    scope(text_free) char *seen = gathered(now_ms);

    ck_assert_str_eq(seen, expected);
}

static void acknowledge(uint64_t now_ms)
{
    uint64_t lost;

    log_gather_commit(gather, now_ms, NULL, 0, &lost);
    ck_assert_uint_eq(lost, 0);
}

static void restart_gatherer(void)
{
    log_gather_free(gather);
    gather = log_gather_new(scratch);
}

TEST(whole_lines_are_gathered_once)
{
    write_log("main.stdout", "one\n\ntwo\nthr");
    write_log("other.stdout", "not this\n");
    ck_assert_gathered(10, "10:0 one,10:5 two,");
    acknowledge(10);
    ck_assert_gathered(11, "nothing");
    write_log("main.stdout", "ee\n");
    write_log("main.stderr", "error\n");
    ck_assert_gathered(12, "12:9 three,12:0 error,");
}

TEST(a_record_that_a_power_cut_has_damaged_is_removed)
{
    ck_assert_int_eq(truncate(scratch_path("shipping/" TASK), 0), 0);
    ck_assert_gathered(10, "nothing");
    ck_assert(!shipping_is_pending(scratch, TASK));
    ck_assert(log_gather_is_idle(gather));
}

TEST(lines_are_kept_while_the_tasks_cannot_be_listed)
{
    write_log("main.stdout", "one\n");
    ck_assert_int_eq(rename(scratch_path("tasks"), scratch_path("aside")), 0);
    ck_assert_int_eq(symlink("tasks", scratch_path("tasks")), 0); /* Opening it gives ELOOP. */
    ck_assert_gathered(10, "nothing");
    ck_assert_int_eq(unlink(scratch_path("tasks")), 0);
    ck_assert_int_eq(rename(scratch_path("aside"), scratch_path("tasks")), 0);
    ck_assert_gathered(11, "11:0 one,");
}

/* Check a single line, ignoring its wall-clock timestamp. */
static void ck_assert_gathered_now(const char *expected)
{
    scope(text_free) char *seen = gathered(10);

    ck_assert_pstr_eq(strchr(seen, ':'), expected);
}

TEST(an_access_log_is_sent_to_its_end_and_then_removed)
{
    scope(text_free) char *all = access_log_path(scratch, "");
    struct access_log *log;

    ck_assert_int_eq(access_log_open(scratch, "app/web/1", &log), 0);
    access_log_write(log, (struct bytes){"one\n", 4});
    ck_assert_gathered_now(":0 one,");
    acknowledge(10);
    ck_assert_gathered(11, "nothing");
    ck_assert_gathered(12, "nothing");
    access_log_write(log, (struct bytes){"two\n", 4});
    access_log_close(log);
    ck_assert_gathered_now(":4 two,");
    ck_assert_int_eq(rmdir(all), -1);
    acknowledge(13);
    ck_assert_gathered(14, "nothing");
    ck_assert_int_eq(rmdir(all), 0);
}

TEST(an_unacknowledged_batch_is_resent_unchanged)
{
    write_log("main.stdout", "one\ntwo\n");
    ck_assert_gathered(10, "10:0 one,10:4 two,");
    write_log("main.stdout", "three\n");
    restart_gatherer();
    ck_assert_gathered(20, "10:0 one,10:4 two,");
    ck_assert_uint_eq(sent_ms, 10);
    acknowledge(20);
    ck_assert_gathered(21, "21:8 three,");
    ck_assert_uint_eq(sent_ms, 21);
    acknowledge(21);
    /* The file records the last batch sent; it is sent again and dropped as a duplicate. */
    restart_gatherer();
    ck_assert_gathered(30, "21:8 three,");
}

TEST(temporarily_refused_lines_are_sent_again)
{
    Worker__RefusedLines refusal = WORKER__REFUSED_LINES__INIT, *refused[] = {&refusal};
    uint64_t lost;

    write_log("main.stdout", "one\n");
    refusal.later = true;
    ck_assert_gathered(10, "10:0 one,");
    log_gather_commit(gather, 10, refused, 1, &lost);
    ck_assert_uint_eq(lost, 0);
    ck_assert_gathered(11, "nothing");
    ck_assert_gathered(5000, "10:0 one,");
    refusal.later = false;
    log_gather_commit(gather, 5000, refused, 1, &lost);
    ck_assert_uint_eq(lost, 1);
    ck_assert_gathered(9000, "nothing");
}

/* Set the pattern that starts a multiline event, and restart the gatherer. */
static void set_multiline_pattern(const char *begins)
{
    Supervise__Shipping *shipping;

    ck_assert_int_eq(shipping_read(scratch, TASK, &shipping), 0);

    message_set_text(&shipping->outputs[0]->begins, mem_string(begins));
    ck_assert_int_eq(shipping_write(scratch, shipping), 0);
    supervise__shipping__free_unpacked(shipping, NULL);
    restart_gatherer();
}

TEST(lines_that_begin_no_event_belong_to_the_one_before)
{
    set_multiline_pattern("^\\d{2}:");
    write_log("main.stdout", "12: one\n  at a\n  at b\n13: two\n  at c\n");
    ck_assert_gathered(10, "10:0 12: one\n  at a\n  at b,");
    acknowledge(10);
    ck_assert_gathered(20, "nothing");
    ck_assert_gathered(1000, "1000:22 13: two\n  at c,");
}

/* ---- with marks */

static uint64_t read_clock(void)
{
    return clock_ms;
}

static void open_marked(uint64_t max_bytes)
{
    log_file_open(&marked, scratch_path("tasks/" TASK "/main.stdout"), max_bytes, 2);
    log_file_enable_marks(&marked, read_clock);
}

static void write_at(uint64_t ms, const char *text)
{
    clock_ms = ms;
    log_file_write(&marked, text, strlen(text));
}

TEST(lines_that_have_waited_have_the_time_when_they_were_written, .rows = 2)
{
    open_marked(0);
    write_at(100, "one\n");
    write_at(105, "two\nthr");
    write_at(200, "ee\n");
    write_at(150, "the clock is set back\n");
    if (_i == 1)
        ck_assert_int_eq(task_dir_retire(scratch, TASK), 0);
    ck_assert_gathered(9000, "100:0 one,100:4 two,200:8 three,200:14 the clock is set back,");
}

/* Two of these fill a file of 64 bytes. */
#define LONG(n) "line " #n " of thirty-two bytes ...."

static void write_six(void)
{
    write_at(100, LONG(1) "\n" LONG(2) "\n");
    write_at(200, LONG(3) "\n" LONG(4) "\n");
    write_at(300, LONG(5) "\n" LONG(6) "\n");
}

static void ck_assert_marks_files(size_t count)
{
    glob_t found;

    ck_assert_int_eq(glob(scratch_path("tasks/" TASK "/*.marks"), 0, NULL, &found), 0);
    ck_assert_uint_eq(found.gl_pathc, count);
    globfree(&found);
}

TEST(lines_lost_to_rotation_are_counted_and_reported)
{
    open_marked(64);
    ck_assert_gathered(50, "nothing"); /* The gatherer now holds the first file open. */
    write_six();
    write_at(400, LONG(7) "\n");
    ck_assert_marks_files(2);
    ck_assert_gathered(500, "100:0 " LONG(1) ",100:32 " LONG(
                                2) ","
                                   "300:127 [cais: 2 lines were dropped before they could be sent],"
                                   "300:128 " LONG(5) ",300:160 " LONG(6) ",400:192 " LONG(7) ",");
    acknowledge(500);
    ck_assert_uint_eq(log_gather_dropped(gather), 2);
}

static void refuse_for_now(uint64_t now_ms)
{
    Worker__RefusedLines refusal = WORKER__REFUSED_LINES__INIT, *refused[] = {&refusal};
    uint64_t lost;

    refusal.later = true;
    log_gather_commit(gather, now_ms, refused, 1, &lost);
}

/* One manager may have stored what another refused, so it must not be counted as dropped. */
TEST(refused_lines_are_resent_after_their_file_is_removed, .rows = 2)
{
    open_marked(64);
    write_at(10, LONG(0) "\n");
    ck_assert_gathered(20, "10:0 " LONG(0) ",");
    refuse_for_now(20);
    write_six();
    if (_i == 1)
        ck_assert_int_eq(task_dir_retire(scratch, TASK), 0);
    ck_assert_gathered(1000, "10:0 " LONG(0) ",");
    ck_assert_uint_eq(sent_ms, 20);
    acknowledge(1000);
    ck_assert_gathered(1001, "200:127 [cais: 3 lines were dropped before they could be sent],"
                             "200:128 " LONG(4) ",300:160 " LONG(5) ",300:192 " LONG(6) ",");
}

TEST(a_refused_report_of_dropped_lines_is_resent_unchanged_and_counted_once)
{
    scope(text_free) char *first = NULL;

    open_marked(64);
    write_six();
    first = gathered(1000);
    for (uint64_t ms = 1000; ms < 3000; ms += 1000) {
        refuse_for_now(ms);
        write_six();
        ck_assert_gathered(ms + 1000, first);
    }
    acknowledge(3000);
    ck_assert_uint_eq(log_gather_dropped(gather), 2);
}

static void (*before_marks)(void); /* Called once, between opening a file and opening its marks. */

__typeof__(log_marks_path) __real_log_marks_path, __wrap_log_marks_path;

char *__wrap_log_marks_path(const char *name, uint64_t inode)
{
    if (before_marks)
        steal(before_marks)();
    return __real_log_marks_path(name, inode);
}

static void write_seventh(void)
{
    write_at(400, LONG(7) "\n");
}

TEST(a_file_that_is_removed_before_its_marks_are_open_counts_as_dropped)
{
    open_marked(64);
    write_six();
    before_marks = write_seventh;
    ck_assert_gathered(500, "300:127 [cais: 4 lines were dropped before they could be sent],"
                            "300:128 " LONG(5) ",300:160 " LONG(6) ",400:192 " LONG(7) ",");
}

static void retire(void)
{
    ck_assert_int_eq(task_dir_retire(scratch, TASK), 0);
}

TEST(a_file_that_is_moved_before_its_marks_are_open_is_read_again)
{
    open_marked(64);
    write_six();
    before_marks = retire;
    ck_assert_gathered(500, "nothing");
    ck_assert_gathered(
        600, "200:63 [cais: 2 lines were dropped before they could be sent],"
             "200:64 " LONG(3) ",200:96 " LONG(4) ",300:128 " LONG(5) ",300:160 " LONG(6) ",");
}

/* The file that was being sent is gone, and a newer one may have reused its inode number. */
TEST(the_next_agent_goes_on_with_the_oldest_file_that_is_left)
{
    Supervise__Shipping *shipping;
    struct stat newest;

    open_marked(64);
    write_at(10, "a\n");
    ck_assert_gathered(20, "10:0 a,");
    acknowledge(20);
    write_at(30, "b\n");
    ck_assert_gathered(40, "30:2 b,");
    restart_gatherer();
    write_six();
    ck_assert_int_eq(fstat(marked.fd, &newest), 0);
    ck_assert_int_eq(shipping_read(scratch, TASK, &shipping), 0);
    shipping->outputs[0]->file = newest.st_ino;
    ck_assert_int_eq(shipping_write(scratch, shipping), 0);
    supervise__shipping__free_unpacked(shipping, NULL);
    ck_assert_gathered(
        500, "200:67 [cais: 3 lines were dropped before they could be sent],"
             "200:68 " LONG(3) ",200:100 " LONG(4) ",300:132 " LONG(5) ",300:164 " LONG(6) ",");
}

TEST(an_event_that_spans_two_files_is_sent_again_whole)
{
    set_multiline_pattern("[135]");
    open_marked(64);
    write_at(100, LONG(0) "\n" LONG(1) "\n" LONG(2) "\n");
    ck_assert_gathered(110, "100:0 " LONG(0) ",");
    acknowledge(110);
    write_at(200, LONG(3) "\n");
    for (int i = 0; i < 2; i++) {
        ck_assert_gathered(210, "100:32 " LONG(1) "\n" LONG(2) ",");
        restart_gatherer();
    }
}

TEST(batches_report_the_time_up_to_which_logs_are_complete)
{
    set_multiline_pattern("^\\d");
    open_marked(0);
    write_at(1000, "1\n");
    ck_assert_gathered(1100, "nothing");
    ck_assert_uint_eq(complete_ms, 1000); /* More lines may belong to this event. */
    acknowledge(1100);
    ck_assert_gathered(2000, "1000:0 1,");
    ck_assert_uint_eq(complete_ms, 2000 - LOG_MARK_MS);
    acknowledge(2000);
    ck_assert_gathered(2250, "nothing");
    ck_assert_uint_eq(complete_ms, 0);
    acknowledge(2250);
    ck_assert_gathered(2500, "nothing");
    ck_assert_uint_eq(complete_ms, UINT64_MAX);
}

TEST(a_gatherer_reports_that_it_is_behind)
{
    open_marked(0);
    for (int i = 0; i < 5000; i++)
        write_at(1000, LONG(1) "\n");
    free(gathered(9000));
    ck_assert(log_gather_is_behind(gather));
    ck_assert_uint_eq(complete_ms, 1000);
    acknowledge(9000);
    free(gathered(9001));
    ck_assert(!log_gather_is_behind(gather));
}

enum { BUSY_CONTAINERS = 10, BUSY_LINES = 256, BUSY_LINE_BYTES = 1024 };

/* Give the task containers "0" to "9", each with full stdout and stderr logs. */
static void begin_busy_task(void)
{
    Supervise__Spec spec = SUPERVISE__SPEC__INIT;
    Supervise__Container items[BUSY_CONTAINERS], *containers[BUSY_CONTAINERS];
    Supervise__Log shipped = SUPERVISE__LOG__INIT;
    scope(text_free) char *path = task_dir_path(scratch, TASK);
    scope(buffer_fini) struct buffer text = {0};
    char names[BUSY_CONTAINERS][2] = {0};

    shipped.driver = SUPERVISE__LOG_DRIVER__SHIPPED;
    for (int i = 0; i < BUSY_LINES; i++)
        buffer_append_format(&text, "%*d\n", BUSY_LINE_BYTES - 1, i);
    for (int i = 0; i < BUSY_CONTAINERS; i++) {
        scope(text_free) char *out = mem_format("%d.stdout", i);
        scope(text_free) char *errors = mem_format("%d.stderr", i);

        names[i][0] = (char)('0' + i);
        supervise__container__init(&items[i]);
        items[i].name = names[i];
        items[i].log = &shipped;
        containers[i] = &items[i];
        write_log(out, buffer_text(&text));
        write_log(errors, buffer_text(&text));
    }
    spec.task_id = (char *)TASK;
    spec.containers = containers;
    spec.n_containers = BUSY_CONTAINERS;
    ck_assert_int_eq(shipping_begin(path, &spec), 0);
}

/* Managers refuse a call that is too large, and the worker would retry it forever. */
TEST(the_outputs_of_a_busy_task_take_turns_in_calls_of_a_bounded_size)
{
    size_t counts[BUSY_CONTAINERS] = {0};
    Worker__Lines *lines;

    begin_busy_task();
    for (int call = 1; (lines = next_call(10)); call++) {
        ck_assert_uint_le(worker__lines__get_packed_size(lines), 1200 << 10);
        for (size_t i = 0; i < lines->n_containers; i++)
            counts[*lines->containers[i]->container - '0'] += lines->containers[i]->n_lines;
        worker__lines__free_unpacked(lines, NULL);
        if (call == 3) {
            ck_assert(log_gather_is_behind(gather));
            ck_assert_uint_gt(counts[BUSY_CONTAINERS - 1], 0);
        }
        acknowledge(10);
    }
    for (int i = 0; i < BUSY_CONTAINERS; i++)
        ck_assert_uint_eq(counts[i], 2 * (size_t)BUSY_LINES);
}

/* Each access log has 1 MiB. Only lines in memory survive the truncation of the files. */
TEST(refused_lines_use_bounded_memory)
{
    enum { LOGS = 12, LINES = 1024 };
    scope(text_free) char *line = mem_format("%1023d\n", 0);
    scope(text_free) char *pattern = access_log_path(scratch, "*/*.log");
    struct access_log *log;
    Worker__Lines *lines;
    size_t resent = 0;
    glob_t files;

    for (int i = 0; i < LOGS; i++) {
        ck_assert_int_eq(access_log_open(scratch, "app/web/1", &log), 0);
        for (int j = 0; j < LINES; j++)
            access_log_write(log, (struct bytes){line, strlen(line)});
        access_log_close(log);
        free(gathered(10));
        refuse_for_now(10);
    }
    ck_assert_int_eq(glob(pattern, 0, NULL, &files), 0);
    for (size_t i = 0; i < files.gl_pathc; i++)
        ck_assert_int_eq(truncate(files.gl_pathv[i], 0), 0);
    globfree(&files);
    while ((lines = next_call(1000))) {
        resent += lines->n_containers;
        worker__lines__free_unpacked(lines, NULL);
        acknowledge(1000);
    }
    ck_assert_uint_eq(resent, 8);
}

TEST(a_task_that_is_over_is_sent_to_its_end)
{
    write_log("main.stdout", "one\ntwo");
    ck_assert_gathered(10, "10:0 one,");
    acknowledge(10);
    ck_assert_int_eq(task_dir_retire(scratch, TASK), 0);
    ck_assert_gathered(20, "20:4 two,");
    acknowledge(20);
    ck_assert_gathered(21, "nothing");
    ck_assert_gathered(22, "nothing");
    ck_assert_int_eq(access(scratch_path("shipping/" TASK), F_OK), -1);
}

SUITE(.set_up = set_up, .tear_down = tear_down);
