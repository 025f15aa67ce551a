#include "server/setup/join_wait.h"

#include <jansson.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/cli/client.h"
#include "server/system/clock.h"

enum {
    WAIT_S = 120,
    UNANSWERED_MS = 10000, /* Long enough for an election. */
    POLL_INTERVAL_MS = 100,
    MAX_PAUSE_MS = 2000,
    STATUS_MS = 2000,
};

enum meaning { OTHER, STARTED, LEFT, UNANSWERED, REFUSED };

/* Log events that show progress. A worker keeps retrying after these errors; a manager exits by
 * itself. */
static const struct {
    const char *event;
    enum meaning meaning;
} events[] = {
    {"manager.started", STARTED}, {"worker.registered", STARTED},     {"join.waits", UNANSWERED},
    {"worker.apart", UNANSWERED}, {"worker.refused", REFUSED},        {"worker.untrusted", REFUSED},
    {"worker.no_token", REFUSED}, {"worker.connect_failed", REFUSED}, {"worker.lost", LEFT},
    {"worker.stopping", LEFT},
};

struct join_wait {
    size_t log_offset;       /* Bytes of the log consumed so far. */
    struct buffer forwarded; /* The lines already forwarded to standard error. */
    bool started, refused;
    uint64_t unanswered_ms; /* When the managers were first found unreachable; 0 if never. */
};

/* ---- the log */

/* Return the "LEVEL event ..." part of a line "TIME NODE LEVEL event ...", or NULL if the line is
 * plain text. */
static char *level_of(char *line)
{
    int start = 0;

    (void)sscanf(line, "%*[0-9-]T%*[0-9:.]Z %*s %n", &start);
    return start > 0 ? line + start : NULL;
}

static enum meaning classify_event(const char *level)
{
    char event[64] = "";

    (void)sscanf(level, "%*s %63s", event);
    for (size_t i = 0; i < sizeof events / sizeof *events; i++)
        if (strcmp(events[i].event, event) == 0)
            return events[i].meaning;
    return OTHER;
}

static void forward_line(struct join_wait *join_wait, const char *text)
{
    const char *trace = strstr(text, " trace=\"");
    scope(text_free) char *line =
        mem_format("  %.*s\n", (int)(trace ? (size_t)(trace - text) : strlen(text)), text);

    if (strstr(buffer_text(&join_wait->forwarded), line))
        return;
    buffer_append_text(&join_wait->forwarded, line);
    fputs(line, stderr);
}

static void handle_line(struct join_wait *join_wait, char *line)
{
    char *level = level_of(line);
    enum meaning meaning = level ? classify_event(level) : OTHER;

    join_wait->started |= meaning == STARTED;
    join_wait->refused |= meaning == REFUSED;
    if (meaning == UNANSWERED && !join_wait->unanswered_ms)
        join_wait->unanswered_ms = clock_steady_ms();
    if (!level || !text_starts_with(level, "info "))
        forward_line(join_wait, level ? level : line);
}

static char *read_log(struct join_wait *join_wait, const struct node_service *service)
{
    scope(buffer_fini) struct buffer log = {0};
    char *problem = node_service_log(service, &log);

    while (!problem && join_wait->log_offset < log.len) {
        char *line = (char *)log.base + join_wait->log_offset;
        char *end = memchr(line, '\n', log.len - join_wait->log_offset);

        if (!end)
            break;
        *end = '\0';
        join_wait->log_offset += (size_t)(end - line) + 1;
        handle_line(join_wait, line);
    }
    return problem;
}

/* A worker that was already running counts as joined, unless it has logged otherwise since it last
 * registered. */
static char *read_recent_log(struct join_wait *join_wait, const struct node_service *service,
                             const char *dir)
{
    scope(buffer_fini) struct buffer log = {0};
    char *problem = node_service_recent_log(service, dir, &log);
    scope(text_free) char *text = mem_string(buffer_text(&log));
    char *rest = text, *line;

    while ((line = strstr(rest, " info worker.registered ")))
        rest = line + 1;
    join_wait->started = true;
    join_wait->refused = false;
    while ((line = strsep(&rest, "\n"))) {
        const char *level = level_of(line);
        enum meaning meaning = level ? classify_event(level) : OTHER;

        if (meaning == OTHER || meaning == STARTED)
            continue;
        join_wait->started = false;
        if (meaning == LEFT)
            join_wait->refused = false; /* The refusal was logged by an earlier process. */
        handle_line(join_wait, line);
    }
    return problem;
}

/* ---- waiting */

static sigset_t stop_signals(void)
{
    sigset_t set;

    sigemptyset(&set);
    sigaddset(&set, SIGINT);
    sigaddset(&set, SIGTERM);
    sigaddset(&set, SIGHUP);
    return set;
}

void join_wait_block_signals(void)
{
    const sigset_t set = stop_signals();

    sigprocmask(SIG_BLOCK, &set, NULL);
    signal(SIGPIPE, SIG_IGN);
}

/* Sleep between polls, and return whether a signal arrived. Each poll runs journalctl, so slow
 * polls are spaced out to leave a small machine's CPU to the node. The signal stays pending, so
 * that it also interrupts any later wait. */
static bool pause_is_interrupted(uint64_t poll_duration_ms)
{
    const sigset_t set = stop_signals();
    uint64_t ms = POLL_INTERVAL_MS + 3 * poll_duration_ms;
    int number;

    if (ms > MAX_PAUSE_MS)
        ms = MAX_PAUSE_MS;
    number = sigtimedwait(&set, NULL,
                          &(struct timespec){(time_t)(ms / 1000), (long)(ms % 1000) * 1000000});
    if (number > 0)
        raise(number);
    return number > 0;
}

bool join_wait_manager_serves(const char *dir)
{
    struct client_response answer = {0};
    bool serves = client_get_local(dir, "/cais/status", STATUS_MS, &answer) == 0 &&
                  json_is_true(json_object_get(answer.body, "serves"));

    json_decref(answer.body);
    return serves;
}

/* A manager joins over its own connection, but gets the log over one that the leader opens. */
static void explain_silence(struct join_wait *join_wait, uint64_t start_ms)
{
    if (join_wait->started && clock_steady_ms() - start_ms >= UNANSWERED_MS)
        forward_line(join_wait,
                     "No leader has contacted this manager. The others must reach its Raft port "
                     "(4512/tcp by default): `cais doctor` on one of them tests that.");
}

/* Return NULL to keep waiting, or the reason to give up, which the caller frees. */
static char *give_up_reason(const struct join_wait *join_wait, const struct setup_request *request,
                            uint64_t start_ms)
{
    int64_t wait_s = request->wait_s ? request->wait_s : WAIT_S;

    if (join_wait->refused && !join_wait->started)
        return mem_format("the %s cannot join", request->role_name);
    if (!request->wait_s && !join_wait->started && join_wait->unanswered_ms &&
        clock_steady_ms() - join_wait->unanswered_ms >= UNANSWERED_MS)
        return mem_string("no leader responds; is the address correct, and are ports 4511 and 4512 "
                          "open? Use --wait TIME to keep trying");
    if (clock_steady_ms() - start_ms >= (uint64_t)wait_s * 1000)
        return mem_format(join_wait->started ? "the %s has no leader after %lld s"
                                             : "the %s has not joined after %lld s",
                          request->role_name, (long long)wait_s);
    return NULL;
}

char *join_wait_run(const struct node_service *service, const char *dir, bool is_fresh)
{
    const struct setup_request *request = service->request;
    struct join_wait join_wait = {.started = !is_fresh};
    uint64_t start_ms = clock_steady_ms();
    char *problem = NULL;

    while (!problem) {
        uint64_t poll_start_ms = clock_steady_ms();
        bool has_exited = proc_state(&service->proc) == PROC_GONE; /* If so, the log is complete. */

        if (is_fresh)
            problem = read_log(&join_wait, service);
        else if (request->role == TOKEN_WORKER)
            problem = read_recent_log(&join_wait, service, dir);
        if (!problem && has_exited)
            problem = mem_format("the %s has exited", request->role_name);
        if (problem ||
            (join_wait.started && (request->role == TOKEN_WORKER || join_wait_manager_serves(dir))))
            break;
        explain_silence(&join_wait, start_ms);
        problem = give_up_reason(&join_wait, request, start_ms);
        if (!problem && pause_is_interrupted(clock_steady_ms() - poll_start_ms))
            problem = mem_string("interrupted");
    }
    buffer_fini(&join_wait.forwarded);
    return problem;
}
