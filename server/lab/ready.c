#include "server/lab/ready.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <jansson.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <time.h>
#include <unistd.h>

#include "server/base/bytes.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/base/text.h"
#include "server/cli/client.h"
#include "server/cli/reply.h"
#include "server/lab/control.h"
#include "server/lab/down/force_kill.h"
#include "server/lab/lab_dir.h"
#include "server/system/clock.h"
#include "server/system/spawn.h"
#include "storage/files/file.h"

enum {
    STEP_MS = 50,
    ORDERED_STEP_MS = 5, /* While each worker waits for the one before it. */
    REQUEST_TIMEOUT_MS = 5000,
    JOINING_MAX = 32,   /* Workers beyond LAYOUT_WORKER_BATCH that may be joining at a time. */
    BACKOFF_FACTOR = 8, /* The backoff as a multiple of a poll's duration. */
    BACKOFF_MAX_MS = 3000,
    DOWN_MS = 30 * 1000,
    ENDED_MS = 5000,
    LINE_SIZE = 512,
    LOCK_FD = 3, /* Descriptor numbers in the daemon. */
    READY_FD = 4,
    VOTERS = 3, /* The number of voters that the managers aim for. */
};

/* ---- signals */

static void blocked_signals(sigset_t *out)
{
    sigemptyset(out);
    sigaddset(out, SIGINT);
    sigaddset(out, SIGTERM);
    sigaddset(out, SIGHUP);
}

void ready_block_signals(void)
{
    sigset_t set;

    blocked_signals(&set);
    sigprocmask(SIG_BLOCK, &set, NULL);
}

/* The signal stays pending, so that every caller sees it. */
bool ready_is_interrupted(void)
{
    sigset_t held, pending;

    blocked_signals(&held);
    sigpending(&pending);
    sigandset(&pending, &pending, &held);
    return !sigisemptyset(&pending);
}

static bool pause_for(long ms)
{
    nanosleep(&(struct timespec){.tv_nsec = ms * 1000000L}, NULL);
    return ready_is_interrupted();
}

bool ready_pause(void)
{
    return pause_for(STEP_MS);
}

unsigned ready_backoff_ms(const struct layout *layout, int64_t took_ms)
{
    return layout->options.workers > LAYOUT_WORKER_BATCH
               ? (unsigned)MIN(BACKOFF_FACTOR * took_ms, BACKOFF_MAX_MS)
               : 0;
}

/* ---- starting the daemon */

/* Return this process's environment, with `mark` replacing any other lab's. The caller frees the
 * array; its strings are borrowed. */
static char **environment_with(char *mark)
{
    size_t count = 0, kept = 0;
    char **all;

    while (environ[count])
        count++;
    all = mem_new_array(char *, count + 2);
    all[kept++] = mark;
    for (size_t i = 0; i < count; i++)
        if (!text_starts_with(environ[i], LAB_MARKER_VARIABLE "="))
            all[kept++] = environ[i];
    return all;
}

/* The lock and the pipe are first moved to higher descriptors, because each may occupy the other's
 * target number. */
static int spawn_daemon(const char *dir, int lock_fd, int ready_fd)
{
    scope(text_free) char *path = mem_format("%s/lab.log", dir);
    scope(text_free) char *mark = force_kill_marker(dir);
    scope(file_close) int lock = fcntl(lock_fd, F_DUPFD_CLOEXEC, READY_FD + 1);
    scope(file_close) int ready = fcntl(ready_fd, F_DUPFD_CLOEXEC, READY_FD + 1);
    scope(file_close) int log = open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    int r = lock < 0 || ready < 0 || log < 0 ? err_new(-errno) : 0;
    const struct spawn_fd fds[] = {{log, STDOUT_FILENO},
                                   {log, STDERR_FILENO},
                                   {SPAWN_DEV_NULL, STDIN_FILENO},
                                   {lock, LOCK_FD},
                                   {ready, READY_FD}};
    char **environment = environment_with(mark);
    const struct spawn spawn = {
        .path = SPAWN_SELF,
        .argv = (const char *const[]){"cais", "lab", "daemon", "--dir", dir, NULL},
        .environment = (const char *const *)environment,
        .fds = fds,
        .fd_count = sizeof fds / sizeof *fds,
        .group = SPAWN_NEW_SESSION,
    };
    pid_t pid;

    if (r == 0)
        r = spawn_start(&spawn, &pid);
    free(environment);
    return err_up(r);
}

/* Read the daemon's startup report. Return NULL if it is running, or an error message that the
 * caller frees. */
static char *read_report(int fd)
{
    char line[LINE_SIZE];
    size_t len = 0;
    ssize_t n;
    json_t *json;
    char *problem = NULL;

    while (len < sizeof line && (n = read(fd, line + len, sizeof line - len)) > 0)
        len += (size_t)n;
    json = json_loadb(line, len, 0, NULL);
    if (!json)
        problem = mem_string("the lab's daemon exited without a message");
    else if (!json_is_true(json_object_get(json, "ok")))
        problem = mem_string(json_string_value(json_object_get(json, "error")));
    json_decref(json);
    return problem;
}

int ready_start_daemon(const char *dir, int lock_fd, char **out_problem)
{
    int ends[2];
    int r;

    if (pipe2(ends, O_CLOEXEC) < 0)
        return err_new(-errno);
    r = spawn_daemon(dir, lock_fd, ends[1]);
    close(ends[1]);
    if (r == 0)
        *out_problem = read_report(ends[0]);
    close(ends[0]);
    return err_up(r);
}

/* ---- waiting */

/* Return the lab's status, which the caller frees, or NULL if there is no response. */
static json_t *fetch_status(const char *dir)
{
    json_t *request = json_pack("{s:s}", "verb", "status");
    json_t *response = NULL;
    json_t *status = NULL;

    if (control_request(dir, request, REQUEST_TIMEOUT_MS, &response) == 0)
        status = json_incref(json_object_get(response, "status"));
    json_decref(request);
    json_decref(response);
    return status;
}

/* Return the last line of a node's log that contains `text`, or NULL. A NULL `node` means the
 * daemon. The caller frees the result. */
static char *last_logged(const char *dir, const char *node, const char *text)
{
    scope(text_free) char *path =
        node ? mem_format("%s/%s/log", dir, node) : mem_format("%s/lab.log", dir);
    scope(file_fclose) FILE *file = fopen(path, "re");
    char *line = NULL, *found = NULL;
    size_t size = 0;

    while (file && getline(&line, &size, file) > 0) {
        /* argp follows a usage error with a hint about --help. */
        if (!strstr(line, text) || text_starts_with(line, "Try `"))
            continue;
        free(found);
        found = mem_format("%.*s", (int)MIN(strcspn(line, "\n"), LINE_SIZE), line);
    }
    free(line);
    return found;
}

static char *dead_node_error(const char *dir, const char *node)
{
    scope(text_free) char *last_line = last_logged(dir, node, "");

    return mem_format("%s exited right after it was started%s%s", node,
                      last_line ? "; its last log line: " : "", last_line ? last_line : "");
}

/* A removed node needs an empty directory to join again, so the log always belongs to the same
 * member. */
static bool was_removed(const char *dir, const char *node, bool is_manager)
{
    scope(text_free) char *line =
        last_logged(dir, node, is_manager ? " manager.removed " : " worker was removed: ");

    return line != NULL;
}

/* Return whether the node is permanent. Spare workers come and go, as do nodes that a user has
 * joined to the lab. */
static bool is_permanent(const struct layout *layout, const char *name)
{
    size_t node;

    return name && layout_find(layout, name, &node) == 0 && !layout->nodes[node].spare;
}

/* Count the permanent nodes that have this flag in one of the leader's lists. Return 0 if it does
 * not respond. */
static size_t count_listed(const struct layout *layout, const char *leader_dir,
                           const char *operation, const char *list, const char *flag)
{
    json_t *request = json_object();
    struct client_response response = {0};
    size_t count = 0, i;
    const json_t *one;

    if (client_operator(leader_dir, operation, request, REQUEST_TIMEOUT_MS, &response) == 0) {
        json_array_foreach(json_object_get(response.body, list), i, one)
        {
            count += json_is_true(json_object_get(one, flag)) &&
                     is_permanent(layout, reply_text(one, "name"));
        }
    }
    json_decref(request);
    json_decref(response.body);
    return count;
}

/* Progress towards a usable lab. */
struct progress {
    bool has_leader;
    size_t members, voters;    /* Managers that have joined, and those that vote. */
    size_t held, removed;      /* Managers that the operator has demoted, and removed. */
    size_t started, connected; /* Workers. */
    size_t awaited;            /* Workers that are connected only according to the stored state. */
    char *failed;              /* An error message, set once further waiting is pointless. */
};

static void count_members(const json_t *managers, struct progress *out)
{
    const json_t *one;
    size_t i;

    json_array_foreach(managers, i, one)
    {
        const char *member = json_string_value(json_object_get(one, "member"));

        out->voters += strcmp(member, "voter") == 0;
        out->members += strcmp(member, "voter") == 0 || strcmp(member, "standby") == 0;
    }
}

static bool managers_are_ready(const struct layout *layout, const struct progress *progress)
{
    size_t members = layout->manager_count - progress->removed;
    size_t voters = members < VOTERS + progress->held ? 1 : VOTERS;

    return progress->has_leader && progress->members == members && progress->voters >= voters;
}

/* Return the number of workers that have contacted this leader. */
static size_t reached_count(const struct progress *progress)
{
    return progress->connected - MIN(progress->awaited, progress->connected);
}

static void query_leader(const char *dir, const struct layout *layout, const json_t *status,
                         struct progress *out)
{
    scope(text_free) char *leader_dir = mem_format("%s/%s", dir, reply_text(status, "leader"));

    out->held = count_listed(layout, leader_dir, "ListManagers", "managers", "held");
    out->connected = count_listed(layout, leader_dir, "ListWorkers", "workers", "connected");
    out->awaited = (size_t)reply_number(status, "workers_awaited");
}

/* Check the first `count` nodes, none of which is a spare worker. */
static void note_dead(const char *dir, const json_t *nodes, size_t count, struct progress *out)
{
    for (size_t i = 0; i < MIN(count, json_array_size(nodes)) && !out->failed; i++) {
        const json_t *node = json_array_get(nodes, i);
        const char *name = reply_text(node, "name");

        if (strcmp(reply_text(node, "state"), "dead") != 0)
            continue;
        if (was_removed(dir, name, true))
            out->removed++;
        else if (was_removed(dir, name, false))
            continue;
        else if (json_is_true(json_object_get(node, "off")))
            out->failed = mem_format("%s has no power; end the fault that has cut it", name);
        else
            out->failed = dead_node_error(dir, name);
    }
}

static void poll_progress(const char *dir, const struct layout *layout, struct progress *out)
{
    json_t *status = fetch_status(dir);

    *out = (struct progress){.started = out->started};
    if (!status) {
        out->failed = mem_string("the lab's daemon does not respond");
        return;
    }
    note_dead(dir, json_object_get(status, "managers"), layout->manager_count, out);
    note_dead(dir, json_object_get(status, "workers"), out->started, out);
    count_members(json_object_get(status, "managers"), out);
    out->has_leader = reply_text(status, "leader") != NULL;
    if (out->has_leader && !out->failed)
        query_leader(dir, layout, status, out);
    json_decref(status);
}

/* A worker that the operator has removed keeps running, but is refused. */
static bool workers_are_ready(const char *dir, const struct layout *layout,
                              const struct progress *progress)
{
    size_t workers = layout->options.workers, count = reached_count(progress);

    if (progress->started < workers)
        return false;
    for (size_t i = 0; i < workers && count < workers; i++)
        count += was_removed(dir, layout->nodes[layout->manager_count + i].name, false);
    return count >= workers;
}

static void start_more(const char *dir, const struct layout *layout, struct progress *progress)
{
    size_t joining = layout->options.joins_in_order ? progress->has_leader : JOINING_MAX;
    size_t count = MIN(layout->options.workers, progress->connected + joining);
    json_t *request, *response = NULL;

    if (count <= progress->started)
        return;
    request = json_pack("{s:s, s:I}", "verb", "admit", "count", (json_int_t)count);
    if (control_request(dir, request, READY_TIMEOUT_MS, &response) == 0)
        progress->started = count;
    json_decref(request);
    json_decref(response);
}

/* Return ready_is_interrupted(). */
static bool sleep_until(uint64_t until_ms)
{
    bool is_interrupted;

    do
        is_interrupted = ready_pause();
    while (!is_interrupted && clock_steady_ms() < until_ms);
    return is_interrupted;
}

char *ready_wait(const char *dir, const struct layout *layout)
{
    uint64_t deadline = clock_steady_ms() + READY_TIMEOUT_MS;
    size_t workers = layout->options.workers;
    size_t max_reached = 0;
    struct progress progress = {.started = MIN(workers, layout_first_workers(&layout->options))};

    while (!progress.failed) {
        uint64_t began_ms = clock_steady_ms(), took_ms;

        poll_progress(dir, layout, &progress);
        took_ms = clock_steady_ms() - began_ms;
        if (progress.failed ||
            (managers_are_ready(layout, &progress) && workers_are_ready(dir, layout, &progress)))
            break;
        start_more(dir, layout, &progress);
        if (reached_count(&progress) > max_reached) {
            max_reached = reached_count(&progress);
            deadline = clock_steady_ms() + READY_TIMEOUT_MS;
        }
        if (layout->options.joins_in_order && progress.has_leader && progress.connected < workers
                ? pause_for(ORDERED_STEP_MS)
                : sleep_until(clock_steady_ms() + ready_backoff_ms(layout, (int64_t)took_ms)))
            progress.failed = mem_string("interrupted");
        else if (clock_steady_ms() >= deadline && !progress.has_leader)
            progress.failed = mem_format("no leader after %d s", READY_TIMEOUT_MS / 1000);
        else if (clock_steady_ms() >= deadline && !managers_are_ready(layout, &progress))
            progress.failed = mem_format(
                "%zu of %zu managers have joined, and %zu vote, after %d s", progress.members,
                layout->manager_count, progress.voters, READY_TIMEOUT_MS / 1000);
        else if (clock_steady_ms() >= deadline)
            progress.failed =
                mem_format("%zu of %zu workers are connected after %d s", reached_count(&progress),
                           workers, READY_TIMEOUT_MS / 1000);
    }
    return progress.failed;
}

/* Lines start with their time, so the latest one sorts last. */
static char *last_warning(const char *dir, const struct layout *layout)
{
    static const char *const levels[] = {" warning ", " error "};
    char *latest = NULL;

    for (size_t i = 0; i < layout->node_count; i++) {
        for (size_t k = 0; k < sizeof levels / sizeof *levels; k++) {
            scope(text_free) char *line = last_logged(dir, layout->nodes[i].name, levels[k]);

            if (line && (!latest || strcmp(line, latest) > 0)) {
                free(latest);
                latest = steal(line);
            }
        }
    }
    return latest;
}

void ready_print_logs(const char *dir, const struct layout *layout, FILE *out)
{
    scope(text_free) char *line = last_logged(dir, NULL, "");
    scope(text_free) char *warning = last_warning(dir, layout);

    if (line)
        fprintf(out, "  the daemon's last log line: %s\n", line);
    if (warning)
        fprintf(out, "  the last warning of a node: %s\n", warning);
}

void ready_stop_daemon(const char *dir)
{
    json_t *request = json_pack("{s:s}", "verb", "down");
    json_t *response = NULL;

    control_request(dir, request, DOWN_MS, &response);
    json_decref(request);
    json_decref(response);
    lab_dir_wait_unlocked(dir, ENDED_MS);
}
