#include "server/worker/balancer/floating/keepalived.h"

#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/pidfd.h>
#include <sys/wait.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/system/program_path.h"
#include "server/system/spawn.h"
#include "server/worker/supervisor/process.h"
#include "storage/files/directory.h"
#include "storage/files/file.h"

#define RUN_DIR            "/run/cais-addresses"
#define CONFIGURATION_FILE "keepalived.conf"
#define NAME_CHARS         "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.-"

/* A standby takes over after three missed advertisements and a part of a fourth: within 1 s. With
 * `nopreempt` it never takes the address from a live holder, which would cut requests. The tracked
 * number is added to `priority`, and -254 means a fault. */
#define CONFIGURATION                                                                              \
    "global_defs {\n"                                                                              \
    "    vrrp_version 3\n"                                                                         \
    "    vrrp_priority -20\n"                                                                      \
    "    max_auto_priority -1\n"                                                                   \
    "    vrrp_higher_prio_send_advert true\n"                                                      \
    "    vrrp_garp_master_delay 1\n"                                                               \
    "    vrrp_garp_lower_prio_delay 1\n"                                                           \
    "    vrrp_garp_master_refresh 30\n"                                                            \
    "}\n"                                                                                          \
    "track_file fitness {\n"                                                                       \
    "    file %s/priority\n"                                                                       \
    "}\n"                                                                                          \
    "vrrp_instance cais {\n"                                                                       \
    "    state BACKUP\n"                                                                           \
    "    nopreempt\n"                                                                              \
    "    interface %s\n"                                                                           \
    "    virtual_router_id %" PRIu32 "\n"                                                          \
    "    priority 1\n"                                                                             \
    "    advert_int 0.25\n"                                                                        \
    "    virtual_ipaddress {\n"                                                                    \
    "        %s/32\n"                                                                              \
    "    }\n"                                                                                      \
    "    track_file {\n"                                                                           \
    "        fitness weight 1\n"                                                                   \
    "    }\n"                                                                                      \
    "}\n"

enum { FAULT = -254, RESTART_MS = 2000, FILE_MODE = 0600, TEXT_BYTES = 1024 };

struct keepalived {
    char *owner, *address, *dir;
    int pidfd;         /* -1 if it is not running. */
    uint64_t start_ms; /* Earliest time for the next start. */
    int start_error;   /* Why the last start failed, or 0. */
};

/* ---- files */

static char *path_of(const struct keepalived *keepalived, const char *name)
{
    return mem_format("%s/%s", keepalived->dir, name);
}

static bool file_has(const char *path, const char *text)
{
    char content[TEXT_BYTES];

    return file_read_text(path, content, sizeof content) >= 0 && strcmp(content, text) == 0;
}

static int update_file(const struct keepalived *keepalived, const char *name, const char *text)
{
    scope(text_free) char *path = path_of(keepalived, name);

    return file_has(path, text)
               ? 0
               : err_up(file_replace(path, text_bytes(text), FILE_MODE, FILE_NO_SYNC));
}

static bool is_owner(const char *owner, const char *address)
{
    scope(text_free) char *link = mem_format(RUN_DIR "/%s/owner", address);
    char target[PATH_MAX] = "";

    return readlink(link, target, sizeof target - 1) > 0 && strcmp(target, owner) == 0;
}

/* Returns -EEXIST if the directory belongs to another worker. */
static int claim(const struct keepalived *keepalived)
{
    scope(text_free) char *link = path_of(keepalived, "owner");
    int r;

    if (is_owner(keepalived->owner, keepalived->address))
        return 0;
    r = directory_make(keepalived->dir);
    return r == 0 && symlink(keepalived->owner, link) < 0 ? err_new(-errno) : err_up(r);
}

static void remove_files(const struct keepalived *keepalived)
{
    scope(directory_close) DIR *dir = NULL;

    if (!is_owner(keepalived->owner, keepalived->address) ||
        directory_open(keepalived->dir, &dir) < 0)
        return;
    for (const char *name; (name = directory_read(dir, NULL));)
        unlinkat(dirfd(dir), name, 0);
    rmdir(keepalived->dir);
}

void keepalived_each(const char *owner, void (*each)(void *context, const char *address),
                     void *context)
{
    scope(directory_close) DIR *dir = NULL;

    if (directory_open(RUN_DIR, &dir) < 0)
        return;
    for (const char *name; (name = directory_read(dir, NULL));)
        if (is_owner(owner, name))
            each(context, name);
}

/* ---- the process */

static void adopt(struct keepalived *keepalived)
{
    scope(text_free) char *path = path_of(keepalived, "process");
    char text[TEXT_BYTES];
    uint64_t start_time;
    pid_t pid;

    if (file_read_text(path, text, sizeof text) > 0 &&
        sscanf(text, "%d %" SCNu64, &pid, &start_time) == 2)
        (void)process_open(pid, start_time, &keepalived->pidfd);
}

/* Record a new process, for this agent and the next. */
static int watch(struct keepalived *keepalived, pid_t pid)
{
    scope(text_free) char *text = NULL;
    uint64_t start_time;
    int r = process_start_time(pid, &start_time);

    if (r < 0)
        return err_up(r);
    text = mem_format("%d %" PRIu64 "\n", pid, start_time);
    r = update_file(keepalived, "process", text);
    return err_up(r < 0 ? r : process_open(pid, start_time, &keepalived->pidfd));
}

/* keepalived logs to syslog. It would refuse to start if a pid in one of its files was reused. */
static int start(struct keepalived *keepalived, const char *configuration)
{
    static const struct spawn_fd fds[] = {
        {SPAWN_DEV_NULL, 0}, {SPAWN_DEV_NULL, 1}, {SPAWN_DEV_NULL, 2}};
    scope(text_free) char *program = program_path("keepalived");
    scope(text_free) char *file = path_of(keepalived, CONFIGURATION_FILE);
    scope(text_free) char *main_pid = path_of(keepalived, "keepalived.pid");
    scope(text_free) char *vrrp_pid = path_of(keepalived, "vrrp.pid");
    const struct spawn spawn = {
        .path = program,
        .argv = (const char *const[]){program, "--dont-fork", "--vrrp", "--use-file", file, "--pid",
                                      main_pid, "--vrrp_pid", vrrp_pid, NULL},
        .environment = (const char *const[]){NULL},
        .dir = "/",
        .fds = fds,
        .fd_count = sizeof fds / sizeof *fds,
        .group = SPAWN_NEW_SESSION,
        .is_isolated = true,
    };
    pid_t pid;
    int r = program ? update_file(keepalived, CONFIGURATION_FILE, configuration) : err_new(-ENOENT);

    unlink(main_pid);
    unlink(vrrp_pid);
    if (r == 0)
        r = spawn_start(&spawn, &pid);
    if (r != 0)
        return err_up(r);
    r = watch(keepalived, pid);
    if (r < 0) {
        kill(pid, SIGKILL); /* Nothing would watch it. */
        spawn_wait(pid);
    }
    return err_up(r);
}

bool keepalived_is_running(struct keepalived *keepalived)
{
    struct pollfd ended = {.fd = keepalived->pidfd, .events = POLLIN};

    if (keepalived->pidfd >= 0 && poll(&ended, 1, 0) > 0) {
        waitid(P_PIDFD, (id_t)keepalived->pidfd, &(siginfo_t){0}, WEXITED | WNOHANG);
        close(keepalived->pidfd);
        keepalived->pidfd = -1;
    }
    return keepalived->pidfd >= 0;
}

static int set_priority(struct keepalived *keepalived, uint32_t priority)
{
    scope(text_free) char *text = mem_format("%d\n", priority ? (int)priority - 1 : FAULT);

    return err_up(update_file(keepalived, "priority", text));
}

/* The caller frees the result. */
static char *describe_error(const struct keepalived *keepalived, int r)
{
    switch (r) {
    case 0:
        return mem_string("keepalived has exited: see the system log");
    case -ENOENT:
        return mem_string("keepalived is not installed: apt-get install keepalived");
    case -EEXIST:
        return mem_format("another worker of this machine runs keepalived for it: see %s/owner",
                          keepalived->dir);
    default:
        return mem_format("keepalived cannot be run in %s: %s", keepalived->dir, strerror(-r));
    }
}

char *keepalived_run(struct keepalived *keepalived, const struct keepalived_settings *settings,
                     uint64_t now_ms)
{
    scope(text_free) char *file = path_of(keepalived, CONFIGURATION_FILE);
    scope(text_free) char *configuration =
        mem_format(CONFIGURATION, keepalived->dir, settings->interface, settings->router_id,
                   keepalived->address);
    int r;

    if (settings->interface[strspn(settings->interface, NAME_CHARS)])
        return mem_string("its interface must have a name of letters, digits, _, . and -");
    r = claim(keepalived);
    if (r == 0)
        r = set_priority(keepalived, settings->priority);
    if (r < 0)
        return describe_error(keepalived, r);
    if (keepalived_is_running(keepalived)) {
        if (file_has(file, configuration))
            return NULL;
        keepalived_stop(keepalived);
        return mem_string("keepalived is restarting with other settings");
    }
    if (now_ms >= keepalived->start_ms) {
        keepalived->start_ms = now_ms + RESTART_MS;
        keepalived->start_error = start(keepalived, configuration);
    }
    return keepalived->pidfd >= 0 ? NULL : describe_error(keepalived, keepalived->start_error);
}

bool keepalived_stop(struct keepalived *keepalived)
{
    scope(text_free) char *record = path_of(keepalived, "process");

    if (keepalived_is_running(keepalived)) {
        unlink(record); /* It takes a second to exit, and the next agent must not adopt it. */
        pidfd_send_signal(keepalived->pidfd, SIGTERM, NULL, 0);
        return false;
    }
    remove_files(keepalived);
    return true;
}

struct keepalived *keepalived_new(const char *owner, const char *address)
{
    struct keepalived *keepalived = mem_new(struct keepalived);

    keepalived->owner = mem_string(owner);
    keepalived->address = mem_string(address);
    keepalived->dir = mem_format(RUN_DIR "/%s", address);
    keepalived->pidfd = -1;
    if (is_owner(owner, address))
        adopt(keepalived);
    return keepalived;
}

void keepalived_free(struct keepalived *keepalived)
{
    if (!keepalived)
        return;
    file_close(keepalived->pidfd);
    free(keepalived->owner);
    free(keepalived->address);
    free(keepalived->dir);
    free(keepalived);
}
