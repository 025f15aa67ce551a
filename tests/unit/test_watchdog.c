/* Tests for lease files and the watchdog process. A regular file and a replacement of ioctl() stand
 * in for the device. */
#include <errno.h>
#include <fcntl.h>
#include <linux/watchdog.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>

#include "server/base/mem.h"
#include "server/worker/lease/lease_file.h"
#include "server/worker/lease/watchdog.h"
#include "server/worker/runtime/task_dir.h"
#include "server/worker/runtime/tree.h"
#include "storage/files/file.h"
#include "tests/unit/cases.h"

#define TASK_ID "00000000000000000000000000000001"

static struct {
    int timeout_s; /* What it uses, whatever is requested. */
    bool has_no_way_out, is_no_watchdog;
    unsigned pings;
} device = {.timeout_s = 2};

static char dir[] = "/tmp/cais-watchdog-XXXXXX";
static char *path, *device_path;
static struct watchdog watchdog;
static struct lease_file *lease;
static uint64_t now_ms = 1000000;

int __wrap_ioctl(int fd, unsigned long request, int *argument);
int __wrap_ioctl(int fd, unsigned long request, int *argument)
{
    errno = ENOTTY;
    if (device.is_no_watchdog)
        return -1;
    ck_assert_int_eq(fd, watchdog.fd);
    if (request == WDIOC_SETTIMEOUT)
        *argument = device.timeout_s;
    device.pings += request == WDIOC_KEEPALIVE;
    errno = EBUSY;
    return request == WDIOC_SETOPTIONS && device.has_no_way_out ? -1 : 0;
}

int __real_clock_gettime(clockid_t id, struct timespec *out);
int __wrap_clock_gettime(clockid_t id, struct timespec *out);
int __wrap_clock_gettime(clockid_t id, struct timespec *out)
{
    if (id != CLOCK_BOOTTIME)
        return __real_clock_gettime(id, out);
    *out = (struct timespec){(time_t)(now_ms / 1000), (long)(now_ms % 1000) * 1000000};
    return 0;
}

static void set_up(void)
{
    ck_assert_ptr_nonnull(mkdtemp(dir));
    ck_assert_int_eq(task_dir_init(dir), 0);
    ck_assert_int_eq(task_dir_create(dir, TASK_ID), 0);
    path = task_dir_path(dir, TASK_ID);
    device_path = mem_format("%s/device", dir);
    ck_assert_int_eq(file_write(device_path, O_CREAT, 0600, (struct bytes){0}), 0);
    watchdog = (struct watchdog){.dir = dir, .device = device_path, .fd = -1};
    ck_assert_int_eq(lease_file_create(path, 10000, true), 0);
    ck_assert_int_eq(lease_file_open(path, &lease), 0);
    ck_assert_int_eq(lease_file_extend(lease, now_ms + 9000), 0);
}

static void tear_down(void)
{
    lease_file_close(lease);
    ck_assert_int_eq(tree_remove(dir), 0);
    free(path);
    free(device_path);
}

static bool is_pinged(void)
{
    device.pings = 0;
    ck_assert(watchdog_turn(&watchdog));
    return device.pings > 0;
}

static bool got_magic_character(void)
{
    char text[8];

    file_read_text(device_path, text, sizeof text);
    return strcmp(text, "V") == 0;
}

TEST(a_lease_that_has_run_out_is_not_extended)
{
    now_ms = lease_file_kill_ms(lease) - 1;
    ck_assert(!lease_file_has_run_out(lease));
    now_ms++;
    ck_assert_int_eq(lease_file_extend(lease, now_ms + 9000), 0);
    ck_assert(lease_file_has_run_out(lease));
}

TEST(a_copy_of_a_lease_file_is_not_valid)
{
    scope(text_free) char *name = mem_format("%s/lease", path);
    scope(buffer_fini) struct buffer contents = {0};
    struct lease_file *copy;

    ck_assert_int_eq(file_read(name, SIZE_MAX, &contents), 0);
    ck_assert_int_eq(
        file_replace(name, (struct bytes){contents.base, contents.len}, 0600, FILE_NO_SYNC), 0);
    ck_assert_int_eq(lease_file_open(path, &copy), LEASE_FILE_ABSENT);
}

TEST(pings_end_so_that_the_reset_comes_with_the_end_of_the_lease)
{
    ck_assert(is_pinged());
    ck_assert_int_eq(lease_file_watchdog(lease), LEASE_WATCHDOG_ARMED);
    now_ms += 7000;
    ck_assert(is_pinged());
    now_ms++;
    ck_assert(!is_pinged());
    ck_assert_int_eq(lease_file_extend(lease, now_ms + 9000), 0);
    ck_assert(is_pinged());
    now_ms += 60000; /* The task cannot be killed. */
    ck_assert(!is_pinged());
    ck_assert(!got_magic_character());
}

TEST(the_device_is_disarmed_when_the_last_task_has_ended)
{
    ck_assert(is_pinged());
    ck_assert_int_eq(lease_file_release(lease), 0);
    ck_assert(!watchdog_turn(&watchdog));
    ck_assert(got_magic_character());
}

TEST(a_device_that_cannot_be_disarmed_is_pinged_without_tasks)
{
    device.has_no_way_out = true;
    ck_assert(is_pinged());
    ck_assert_int_eq(lease_file_release(lease), 0);
    now_ms += 60000;
    ck_assert(is_pinged());
}

TEST(a_new_process_arms_the_device_for_a_running_task)
{
    ck_assert(is_pinged());
    close(watchdog.fd);
    watchdog.fd = -1;
    ck_assert(is_pinged());
}

TEST(a_task_is_refused_if_the_timeout_does_not_fit_in_its_lease)
{
    device.timeout_s = 8;
    ck_assert(!watchdog_turn(&watchdog));
    ck_assert_int_eq(lease_file_watchdog(lease), LEASE_WATCHDOG_TOO_SLOW);
    ck_assert(got_magic_character());
}

TEST(a_task_is_refused_without_the_device)
{
    ck_assert_int_eq(unlink(device_path), 0);
    ck_assert(!watchdog_turn(&watchdog));
    ck_assert_int_eq(lease_file_watchdog(lease), LEASE_WATCHDOG_UNAVAILABLE);
}

/* The process that watchdog_ensure() starts. */
int as_cais(int argc, char **argv);
int as_cais(int argc, char **argv)
{
    device.is_no_watchdog = true;
    return watchdog_main(argc - 1, argv + 1);
}

TEST(the_process_refuses_a_task_and_exits_if_the_file_is_no_watchdog)
{
    scope(text_free) char *log_path = mem_format("%s/watchdog.log", dir);
    scope(file_close) int log = -1;

    ck_assert_int_eq(watchdog_ensure(uv_default_loop(), dir, device_path), 0);
    log = open(log_path, O_RDONLY | O_CLOEXEC);
    ck_assert_int_eq(flock(log, LOCK_EX), 0); /* The process holds the lock until it exits. */
    ck_assert_int_eq(lease_file_watchdog(lease), LEASE_WATCHDOG_UNAVAILABLE);
    ck_assert(got_magic_character());
}

SUITE(.set_up = set_up, .tear_down = tear_down);
