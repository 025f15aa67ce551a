#include "server/worker/logs/ended_logs.h"

#include <check.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/base/bytes.h"
#include "server/base/mem.h"
#include "server/system/log.h"
#include "server/worker/logs/shipping.h"
#include "server/worker/runtime/cleanup.h"
#include "server/worker/runtime/task_dir.h"
#include "server/worker/runtime/tree.h"
#include "storage/files/file.h"
#include "tests/unit/cases.h"

enum { LOG_BYTES = 64 << 10 };

static char dir[] = "/tmp/test_ended.XXXXXX";

static void set_up(void)
{
    ck_assert_ptr_nonnull(mkdtemp(dir));
    ck_assert_int_eq(task_dir_init(dir), 0);
}

static void tear_down(void)
{
    ck_assert_int_eq(tree_remove(dir), 0);
}

static char *path_of(unsigned task)
{
    return mem_format("%s/ended/%032x", dir, task);
}

/* Add a task that ended at time `second`, with a log of LOG_BYTES. */
static void add(unsigned task, time_t second)
{
    const struct timespec times[] = {{.tv_sec = second}, {.tv_sec = second}};
    static const char text[LOG_BYTES] = "x";
    scope(text_free) char *path = path_of(task);
    scope(text_free) char *log = mem_format("%s/main.stdout.log", path);
    scope(file_close) int fd = -1;

    ck_assert_int_eq(mkdir(path, 0755), 0);
    fd = open(log, O_WRONLY | O_CREAT | O_CLOEXEC, 0640);
    ck_assert_int_eq(write(fd, text, sizeof text), sizeof text);
    ck_assert_int_eq(utimensat(AT_FDCWD, path, times, 0), 0);
}

static bool is_kept(unsigned task)
{
    scope(text_free) char *path = path_of(task);

    return access(path, F_OK) == 0;
}

/* Four tasks, of which 3 is the newest and 1 the oldest. */
static const struct {
    uint64_t max_bytes;
    const char *kept;
} bounds[] = {
    {0, "0123"}, {4 * LOG_BYTES, "0123"}, {4 * LOG_BYTES - 1, "023"}, {2 * LOG_BYTES, "23"},
    {1, "3"}, /* The newest task is kept, because it is the most likely to be requested. */
};

TEST(the_oldest_go_until_the_rest_fits, .rows = ROWS(bounds))
{
    static const time_t seconds[] = {200, 100, 300, 400};

    for (unsigned task = 0; task < 4; task++)
        add(task, seconds[task]);
    ck_assert_int_eq(ended_prune(dir, bounds[_i].max_bytes), 0);
    for (unsigned task = 0; task < 4; task++)
        ck_assert_msg(is_kept(task) == (strchr(bounds[_i].kept, (int)('0' + task)) != NULL),
                      "task %u with %lu bytes", task, (unsigned long)bounds[_i].max_bytes);
}

TEST(there_are_never_too_many)
{
    for (unsigned task = 0; task < ENDED_KEPT + 2; task++)
        add(task, 100 + task);
    ck_assert_int_eq(ended_prune(dir, 0), 0);
    ck_assert(!is_kept(0) && !is_kept(1));
    for (unsigned task = 2; task < ENDED_KEPT + 2; task++)
        ck_assert(is_kept(task));
}

static void record_event(void *context, enum log_level level, const char *event)
{
    (void)level;
    buffer_append_format(context, "%.50s,", event);
}

TEST(removing_unsent_logs_is_logged)
{
    scope(text_free) char *shipping_dir = mem_format("%s/shipping", dir);
    scope(buffer_fini) struct buffer logged = {0};
    Supervise__Shipping shipping = SUPERVISE__SHIPPING__INIT;

    for (unsigned task = 0; task < 3; task++)
        add(task, 100 + task);
    shipping.task_id = (char *)"00000000000000000000000000000001";
    ck_assert_int_eq(mkdir(shipping_dir, 0755), 0);
    ck_assert_int_eq(shipping_write(dir, &shipping), 0);
    log_divert(record_event, &logged);
    ck_assert_int_eq(ended_prune(dir, 1), 0);
    log_divert(NULL, NULL);
    ck_assert_str_eq(buffer_text(&logged), "logs.removed task=00000000000000000000000000000001,");
}

TEST(a_cleanup_that_has_failed_is_tried_again)
{
    static const char id[] = "00000000000000000000000000000001";
    scope(text_free) char *path = task_dir_path(dir, id);
    struct task_cleanup *cleanup;
    struct rlimit before, none;
    uv_loop_t loop;

    ck_assert_int_eq(task_dir_create(dir, id), 0);
    ck_assert_int_eq(uv_loop_init(&loop), 0);
    cleanup = task_cleanup_open(&loop, dir, LOG_BYTES);
    ck_assert_int_eq(getrlimit(RLIMIT_NOFILE, &before), 0);
    none = (struct rlimit){STDERR_FILENO + 1, before.rlim_max};
    ck_assert_int_eq(setrlimit(RLIMIT_NOFILE, &none), 0);
    task_cleanup_add(cleanup, id);
    uv_run(&loop, UV_RUN_ONCE);
    ck_assert_int_eq(access(path, F_OK), 0);
    ck_assert_int_eq(setrlimit(RLIMIT_NOFILE, &before), 0);
    while (access(path, F_OK) == 0)
        uv_run(&loop, UV_RUN_ONCE);
    task_cleanup_close(cleanup);
    uv_run(&loop, UV_RUN_DEFAULT);
    ck_assert_int_eq(uv_loop_close(&loop), 0);
}

SUITE(.set_up = set_up, .tear_down = tear_down);
