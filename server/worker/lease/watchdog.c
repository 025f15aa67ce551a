#include "server/worker/lease/watchdog.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/watchdog.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <sys/param.h>
#include <sys/prctl.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/model/task/lease.h"
#include "server/system/log.h"
#include "server/system/spawn.h"
#include "server/worker/lease/lease_file.h"
#include "server/worker/runtime/task_dir.h"
#include "storage/files/file.h"

enum {
    TIMEOUT_S = 2, /* The timeout to request. The driver may choose another. */
    TURN_MS = 100,
    SLACK_MS = 1000, /* How late a renewal may be, at least, before a ping is omitted. */
};

/* ---- the device (the kernel's Documentation/watchdog/watchdog-api.rst) */

/* Opening the device arms it. */
static int arm(struct watchdog *watchdog)
{
    int timeout_s = TIMEOUT_S;

    watchdog->fd = open(watchdog->device, O_WRONLY | O_CLOEXEC);
    if (watchdog->fd < 0)
        return err_new(-errno);
    if (ioctl(watchdog->fd, WDIOC_SETTIMEOUT, &timeout_s) < 0 &&
        ioctl(watchdog->fd, WDIOC_GETTIMEOUT, &timeout_s) < 0) {
        int r = -errno;

        (void)file_write_all(watchdog->fd, (struct bytes){"V", 1});
        close(watchdog->fd);
        watchdog->fd = -1;
        return err_new(r);
    }
    watchdog->timeout_ms = (uint64_t)timeout_s * 1000;
    log_info("watchdog.armed device=%s timeout_s=%d", watchdog->device, timeout_s);
    return 0;
}

static void ping(const struct watchdog *watchdog)
{
    (void)ioctl(watchdog->fd, WDIOC_KEEPALIVE, 0);
}

/* A driver with `nowayout` cannot be disarmed, and must be pinged from then on. Old drivers lack
 * the ioctl, and only know the magic character. */
static void disarm(struct watchdog *watchdog)
{
    int options = WDIOS_DISABLECARD;

    if (ioctl(watchdog->fd, WDIOC_SETOPTIONS, &options) < 0 && errno == EBUSY) {
        ping(watchdog);
        return;
    }
    (void)file_write_all(watchdog->fd, (struct bytes){"V", 1});
    close(watchdog->fd);
    watchdog->fd = -1;
    log_info("watchdog.disarmed device=%s", watchdog->device);
}

/* ---- the leases */

struct scan {
    struct watchdog *watchdog;
    uint64_t end_ms; /* The earliest end of a lease that relies on the device; UINT64_MAX: none. */
    bool has_waiting;
};

static bool ensure_armed(struct watchdog *watchdog)
{
    int r = watchdog->fd < 0 ? arm(watchdog) : 0;

    if (r < 0)
        log_error("watchdog.failed device=%s error=\"%s\"", watchdog->device, strerror(-r));
    return r == 0;
}

static enum lease_watchdog admit(struct watchdog *watchdog, uint32_t length_ms)
{
    if (!ensure_armed(watchdog))
        return LEASE_WATCHDOG_UNAVAILABLE;
    return watchdog->timeout_ms + SLACK_MS + lease_renewal_ms(length_ms) >
                   lease_end_ms(0, length_ms)
               ? LEASE_WATCHDOG_TOO_SLOW
               : LEASE_WATCHDOG_ARMED;
}

/* Decide about a task that waits for the device. It is armed only with a grant that outlasts the
 * timeout, since a reset would otherwise come too late, or at once. */
static void consider(struct watchdog *watchdog, struct lease_file *file)
{
    enum lease_watchdog state = admit(watchdog, lease_file_length_ms(file));

    if (state != LEASE_WATCHDOG_ARMED ||
        lease_clock_ms() + watchdog->timeout_ms + SLACK_MS / 2 <= lease_file_end_ms(file))
        (void)lease_file_set_watchdog(file, state);
}

static void scan_task(void *context, const char *task_id)
{
    struct scan *scan = context;
    scope(text_free) char *path = task_dir_path(scan->watchdog->dir, task_id);
    scope(lease_file_close) struct lease_file *file = NULL;
    int r = lease_file_open(path, &file);

    if (r < 0) /* It may have run out. */
        scan->end_ms = 0;
    if (r != 0 || lease_file_is_released(file))
        return;
    if (lease_file_watchdog(file) == LEASE_WATCHDOG_WANTED)
        consider(scan->watchdog, file);
    scan->has_waiting |= lease_file_watchdog(file) == LEASE_WATCHDOG_WANTED;
    if (lease_file_watchdog(file) == LEASE_WATCHDOG_ARMED)
        scan->end_ms = MIN(scan->end_ms, lease_file_end_ms(file));
}

bool watchdog_turn(struct watchdog *watchdog)
{
    struct scan scan = {.watchdog = watchdog, .end_ms = UINT64_MAX};

    if (task_dir_each(watchdog->dir, scan_task, &scan) < 0)
        return watchdog->fd >= 0;
    if (scan.end_ms == UINT64_MAX && !scan.has_waiting) {
        if (watchdog->fd >= 0)
            disarm(watchdog);
        return watchdog->fd >= 0;
    }
    if (!ensure_armed(watchdog))
        return false;
    if (lease_clock_ms() + watchdog->timeout_ms <= scan.end_ms)
        ping(watchdog);
    return true;
}

/* ---- the process */

static void on_closed(uv_handle_t *child)
{
    free(child);
}

static void on_exited(uv_process_t *child, int64_t status, int signal)
{
    (void)status, (void)signal;
    uv_close((uv_handle_t *)child, on_closed);
}

/* The process inherits `log` as its standard error, and with it the lock on that file. */
static int start_process(uv_loop_t *loop, const char *dir, const char *device, int log)
{
    char *arguments[] = {"cais", "watchdog", (char *)dir, (char *)device, NULL};
    uv_stdio_container_t streams[] = {[STDERR_FILENO] = {.flags = UV_INHERIT_FD, .data.fd = log}};
    const uv_process_options_t options = {
        .exit_cb = on_exited,
        .file = SPAWN_SELF,
        .args = arguments,
        .cwd = "/",
        .flags = UV_PROCESS_DETACHED,
        .stdio_count = sizeof streams / sizeof *streams,
        .stdio = streams,
    };
    uv_process_t *child = mem_new(uv_process_t);
    int r = uv_spawn(loop, child, &options);

    if (r < 0) {
        uv_close((uv_handle_t *)child, on_closed);
        return err_new(r);
    }
    uv_unref((uv_handle_t *)child);
    return 0;
}

int watchdog_ensure(uv_loop_t *loop, const char *dir, const char *device)
{
    scope(text_free) char *path = mem_format("%s/watchdog.log", dir);
    scope(file_close) int log = open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0640);

    if (log < 0)
        return err_new(-errno);
    if (flock(log, LOCK_EX | LOCK_NB) < 0)
        return errno == EWOULDBLOCK ? 0 : err_new(-errno);
    return err_up(start_process(loop, dir, device, log));
}

int watchdog_main(int argc, char **argv)
{
    struct watchdog watchdog = {.fd = -1};

    if (argc != 3) {
        fprintf(stderr, "usage: cais watchdog DIR DEVICE (started by the worker, not by hand)\n");
        return 2;
    }
    watchdog.dir = argv[1];
    watchdog.device = argv[2];
    prctl(PR_SET_NAME, "cais-watchdog");
    log_setup("watchdog", LOG_INFO);
    signal(SIGTERM, SIG_IGN); /* Exiting while the device is armed would reset the machine. */
    (void)file_write_setting("/proc/self/oom_score_adj", "-1000");
    while (watchdog_turn(&watchdog))
        poll(NULL, 0, TURN_MS);
    return 0;
}
