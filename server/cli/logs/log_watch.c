#include "server/cli/logs/log_watch.h"

#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/cli/cli_command.h"
#include "server/cli/logs/log_lines.h"
#include "server/cli/logs/stored_logs.h"
#include "server/cli/query_client.h"
#include "server/system/clock.h"

enum {
    FEEDS_MAX = 24,       /* Workers queried at a time. Managers limit concurrent requests. */
    TASKS_PER_FEED = 100, /* Limits the files that a worker opens for one request. */
    LIST_MS = 2000,       /* Interval between checks for new tasks. */
    FRAMES_PER_TURN = 16, /* A busy worker must not starve the others. */
    RETRY_MS = 300,
    STORED_MS = 1000,         /* Interval between requests to the managers for more lines. */
    RETRY_TIMEOUT_MS = 60000, /* How long to keep retrying after a connection is lost. */
    FIRST_TIMEOUT_MS = 5000,  /* How long to keep retrying if no connection has ever worked. */
    STEADY_MS = 10000,        /* A connection that lasted this long counts as having worked. */
    /* With --follow, how long a line waits for older ones. Workers poll their files every 200 ms.
     */
    HOLD_MS = 300,
    HOLD_POLL_MS = 50,
    BACKLOG_MS = 5000, /* The same, until all workers have sent their existing lines. */
};

enum state { WAITING, STREAMING, STORED, FINISHED };

struct feed {
    struct query_client client;
    uint64_t since_ms; /* 0 if the feed is not in use. */
    bool has_output;   /* Output has been received. */
    bool is_ready;     /* Frames may be buffered, which poll() would not report. */
};

struct watched {
    char *task;
    char *worker;
    const char *service; /* NULL if the user named the task. */
    enum state state;
    struct feed *feed; /* Set while STREAMING. */
    /* Set while STORED, when the managers are queried instead of the worker. */
    struct stored_logs *stored;
    uint64_t stored_ms;     /* When the managers last responded. */
    bool is_late;           /* The task appeared later, so its log is printed from the start. */
    bool is_caught_up;      /* No more old lines that could be sorted are to come. */
    bool needs_own_request; /* Only then does its worker report that its logs are missing. */
};

struct watch {
    const struct log_watch_request *request;
    struct log_lines lines;
    struct watched *tasks;
    size_t count;
    struct feed feeds[FEEDS_MAX];
    size_t unfollowed_count; /* The most tasks without a feed that were reported. */
    bool is_service;
    bool is_joined; /* Standard output and standard error are one file. */
    uint64_t listed_ms;
    uint64_t stored_ms; /* When the managers were last queried for lines. */
    bool has_worked;    /* A response has been received. */
    uint64_t lost_ms;   /* When retrying started; 0 if not retrying. */
    uint64_t retry_ms;  /* Do not retry before this time. */
    int code;
};

static bool follows(const struct watch *watch)
{
    return watch->request->question->logs->follow;
}

/* A feed that was refused has only its buffered response, and no connection. */
static bool is_open(const struct feed *feed)
{
    return feed->since_ms > 0;
}

/* ---- tasks */

static struct watched *add_task(struct watch *watch, const char *task, const char *worker)
{
    watch->tasks = mem_resize(watch->tasks, watch->count + 1, sizeof(*watch->tasks));
    watch->tasks[watch->count] =
        (struct watched){.task = mem_string(task), .worker = mem_string(worker)};
    return &watch->tasks[watch->count++];
}

static bool has_task(const struct watch *watch, const char *task)
{
    for (size_t i = 0; i < watch->count; i++)
        if (strcmp(watch->tasks[i].task, task) == 0)
            return true;
    return false;
}

static void add_tasks(struct watch *watch, const char *service, const Ask__Tasks *tasks)
{
    for (size_t i = 0; i < tasks->n_tasks; i++) {
        struct watched *task;

        if (has_task(watch, tasks->tasks[i]->task))
            continue;
        task = add_task(watch, tasks->tasks[i]->task, tasks->tasks[i]->worker);
        task->service = service;
        task->is_late = task->is_caught_up = watch->is_service;
    }
}

static const char *service_of(const struct watch *watch, const char *task)
{
    for (size_t i = 0; i < watch->count; i++)
        if (strcmp(watch->tasks[i].task, task) == 0)
            return watch->tasks[i].service;
    return NULL;
}

/* Report the last failed task, because the cause is rarely in the logs of the running ones. */
static void print_failures(const struct watch *watch, const char *service, const Ask__Tasks *tasks)
{
    if (tasks->failed == 0)
        return;
    fprintf(stderr,
            "%s: %u task%s of %s failed recently, the last with: %s Its logs: cais logs --both %s",
            watch->request->program, tasks->failed, tasks->failed == 1 ? "" : "s", service,
            tasks->failure, tasks->failed_task);
    fprintf(stderr, "%s\n", contact_flags_text(watch->request->contact));
}

/* Set the state of all tasks of a feed. */
static void set_state(struct watch *watch, const struct feed *feed, enum state state)
{
    for (size_t i = 0; i < watch->count; i++)
        if (watch->tasks[i].state == STREAMING && watch->tasks[i].feed == feed)
            watch->tasks[i].state = state;
}

/* The worker has sent no logs: request the other tasks one by one, to learn why. */
static void request_separately(struct watch *watch, const struct feed *feed)
{
    bool is_first = true;

    for (size_t i = 0; i < watch->count; i++) {
        struct watched *task = &watch->tasks[i];

        if (task->state != STREAMING || task->feed != feed)
            continue;
        task->needs_own_request = true;
        if (!is_first)
            task->state = WAITING;
        is_first = false;
    }
}

/* Return the log request for one task. */
static Ask__Logs logs_of(const struct watch *watch, const struct watched *task)
{
    Ask__Logs logs = *watch->request->question->logs;

    logs.both |= !logs.errors;
    if (task->is_late)
        logs.tail = -1;
    return logs;
}

/* ---- closing a feed */

static void close_feed(struct feed *feed)
{
    query_client_close(&feed->client);
    *feed = (struct feed){.client.channel.fd = -1};
}

static void fail(struct watch *watch, const char *problem)
{
    watch->code = cli_failed(watch->request->program, "%s", problem);
}

/* Fall back to the logs stored by the managers. Return false if they have none for the task. They
 * are not used once its worker has sent any lines, because the position to resume from would be
 * unknown. */
static bool fall_back_to_managers(struct watch *watch, struct watched *task)
{
    const struct log_watch_request *request = watch->request;
    const Ask__Logs logs = logs_of(watch, task);

    if (!log_lines_has_output(&watch->lines, watch->is_service ? task->task : ""))
        task->stored =
            stored_logs_find(request->contact, task->task, request->question->container, &logs);
    if (!task->stored)
        return false;
    fprintf(stderr, "%s: no worker has the logs of task %s: reading them from log group %s\n",
            request->program, task->task, stored_logs_group(task->stored));
    task->stored_ms = clock_steady_ms();
    watch->stored_ms = 0;
    return true;
}

/* Give up on getting the logs of this feed's tasks from their worker. */
static void give_up(struct watch *watch, const struct feed *feed, const char *problem)
{
    bool has_missing = false;

    for (size_t i = 0; i < watch->count; i++) {
        struct watched *task = &watch->tasks[i];

        if (task->state != STREAMING || task->feed != feed)
            continue;
        task->state = fall_back_to_managers(watch, task) ? STORED : FINISHED;
        has_missing |= task->state == FINISHED;
    }
    if (has_missing)
        fail(watch, problem);
}

/* Handle a broken connection: retry, or give up after a timeout. That is short while the lines of
 * other tasks wait to be sorted. */
static void on_connection_lost(struct watch *watch, struct feed *feed, const char *problem)
{
    bool delays_others = watch->is_service && !follows(watch);
    uint64_t now = clock_steady_ms();

    watch->has_worked |= now > feed->since_ms + STEADY_MS;
    if (watch->lost_ms == 0 || (now > feed->since_ms + STEADY_MS && !delays_others))
        watch->lost_ms = now;
    watch->retry_ms = now + RETRY_MS;
    if (now > watch->lost_ms +
                  (watch->has_worked && !delays_others ? RETRY_TIMEOUT_MS : FIRST_TIMEOUT_MS))
        give_up(watch, feed, problem);
    else
        set_state(watch, feed, WAITING);
    close_feed(feed);
}

static void end_feed(struct watch *watch, struct feed *feed, const Ask__End *end)
{
    if (*end->problem && (end->again || watch->lost_ms > 0)) {
        on_connection_lost(watch, feed, end->problem);
        return;
    }
    if (*end->problem)
        give_up(watch, feed, end->problem);
    else if (!feed->has_output)
        request_separately(watch, feed);
    set_state(watch, feed, FINISHED);
    close_feed(feed);
}

/* ---- order */

static void set_caught_up(struct watch *watch, const struct feed *feed)
{
    for (size_t i = 0; i < watch->count; i++)
        if (watch->tasks[i].state == STREAMING && watch->tasks[i].feed == feed)
            watch->tasks[i].is_caught_up = true;
}

/* A worker that stays silent is not waited for: it may hang. */
static bool is_caught_up(const struct watch *watch)
{
    for (size_t i = 0; i < watch->count; i++) {
        const struct watched *task = &watch->tasks[i];

        if (task->state == STREAMING && !task->is_caught_up &&
            (task->feed->has_output || clock_steady_ms() < task->feed->since_ms + BACKLOG_MS))
            return false;
    }
    return true;
}

/* Return whether standard output and standard error are one file, such as a terminal. */
static bool are_outputs_joined(void)
{
    struct stat out, err;

    return fstat(STDOUT_FILENO, &out) == 0 && fstat(STDERR_FILENO, &err) == 0 &&
           out.st_dev == err.st_dev && out.st_ino == err.st_ino;
}

/* Return whether several streams go to one file. */
static bool needs_sorting(const struct watch *watch)
{
    return watch->is_service || watch->lines.containers || watch->lines.error_containers ||
           watch->request->question->logs->both || (watch->lines.is_split && watch->is_joined);
}

/* One stream is already in order. Without --follow, several are sorted at the end. */
static void release_lines(struct watch *watch)
{
    if (!needs_sorting(watch))
        log_lines_release(&watch->lines, 0);
    else if (follows(watch))
        log_lines_release(&watch->lines, is_caught_up(watch) ? HOLD_MS : BACKLOG_MS);
}

/* ---- responses */

static void set_listed(struct watch *watch)
{
    watch->is_service = watch->lines.tasks = watch->has_worked = true;
    watch->lines.is_split = false;
    watch->listed_ms = clock_steady_ms();
}

static void handle_tasks(struct watch *watch, struct feed *feed, const Ask__Tasks *tasks)
{
    set_state(watch, feed, FINISHED); /* This feed only requested the task list. */
    close_feed(feed);
    add_tasks(watch, watch->request->names[0], tasks);
    if (!watch->is_service)
        print_failures(watch, watch->request->names[0], tasks);
    set_listed(watch);
}

static void handle_output(struct watch *watch, struct feed *feed, const Ask__Output *output)
{
    const char *task = output->place->task;

    feed->has_output = watch->has_worked = true;
    watch->lost_ms = 0;
    log_lines_add(&watch->lines, service_of(watch, task), task, output);
}

static void handle_frame(struct watch *watch, struct feed *feed, const Ask__Frame *frame)
{
    if (frame->body_case == ASK__FRAME__BODY_OUTPUT && frame->output->place)
        handle_output(watch, feed, frame->output);
    else if (frame->body_case == ASK__FRAME__BODY_TASKS)
        handle_tasks(watch, feed, frame->tasks);
    else if (frame->body_case == ASK__FRAME__BODY_CAUGHT_UP)
        set_caught_up(watch, feed);
    else if (frame->body_case == ASK__FRAME__BODY_END)
        end_feed(watch, feed, frame->end);
}

static void read_feed(struct watch *watch, struct feed *feed)
{
    feed->is_ready = false;
    for (unsigned i = 0; i < FRAMES_PER_TURN && is_open(feed); i++) {
        Ask__Frame *frame;
        int r = query_client_read(&feed->client, &frame);

        if (r == QUERY_CLIENT_WAIT)
            return;
        if (r < 0) {
            on_connection_lost(watch, feed,
                               "lost the connection to the manager: try another manager");
            return;
        }
        handle_frame(watch, feed, frame);
        ask__frame__free_unpacked(frame, NULL);
    }
    feed->is_ready = is_open(feed);
}

/* ---- requests */

static struct feed *find_unused_feed(struct watch *watch)
{
    /* Without --follow, read one worker at a time, in order. */
    size_t max_feeds = follows(watch) ? FEEDS_MAX : 1;

    for (size_t i = 0; i < max_feeds; i++)
        if (!is_open(&watch->feeds[i]))
            return &watch->feeds[i];
    return NULL;
}

static bool can_share_request(const struct watched *first, const struct watched *other)
{
    return other == first ||
           (other->state == WAITING && !first->needs_own_request && !other->needs_own_request &&
            first->is_late == other->is_late && strcmp(first->worker, other->worker) == 0);
}

/* Add other waiting tasks of the same worker to the request. */
static void add_others(struct watch *watch, const struct watched *first, struct feed *feed,
                       Ask__Logs *logs)
{
    logs->tasks = mem_new_array(char *, TASKS_PER_FEED);
    for (size_t i = 0; i < watch->count && logs->n_tasks < TASKS_PER_FEED; i++) {
        struct watched *task = &watch->tasks[i];

        if (!can_share_request(first, task))
            continue;
        log_lines_positions(&watch->lines, watch->is_service ? task->task : "", logs);
        logs->tasks[logs->n_tasks++] = task->task;
        task->state = STREAMING;
        task->feed = feed;
    }
}

static bool request_logs(struct watch *watch, struct watched *first, struct feed *feed)
{
    Ask__Question question = *watch->request->question;
    Ask__Logs logs = logs_of(watch, first);
    bool is_first = !watch->is_service && watch->lost_ms == 0;
    bool is_opened;

    question.logs = &logs;
    question.task = first->task;
    logs.list = !watch->is_service;
    add_others(watch, first, feed, &logs);
    if (!watch->is_service)
        logs.n_tasks = 0; /* The task may be given as an ID prefix or a service name. */
    is_opened = query_client_open(is_first ? watch->request->program : NULL,
                                  watch->request->contact, &question, &feed->client);
    /* Print nothing if the manager goes away, because another one is tried. */
    feed->client.program = NULL;
    feed->since_ms = clock_steady_ms();
    feed->is_ready = is_opened;
    free(logs.tasks);
    free(logs.from);
    return is_opened;
}

static void report_unfollowed(struct watch *watch)
{
    size_t count = 0;

    for (size_t i = 0; follows(watch) && i < watch->count; i++)
        count += watch->tasks[i].state == WAITING;
    if (count <= watch->unfollowed_count)
        return;
    watch->unfollowed_count = count;
    fprintf(stderr,
            "%s: %zu task%s not shown, because --follow reads from at most %d workers: omit it, or "
            "use the awslogs driver and `aws logs tail`\n",
            watch->request->program, count, count == 1 ? " is" : "s are", FEEDS_MAX);
}

/* Send the requests that are due. Return false, after printing an error, if the very first one
 * failed. */
static bool send_requests(struct watch *watch)
{
    for (size_t i = 0; i < watch->count && clock_steady_ms() >= watch->retry_ms; i++) {
        struct feed *feed = find_unused_feed(watch);

        if (watch->tasks[i].state != WAITING)
            continue;
        if (!feed) {
            report_unfollowed(watch);
            return true;
        }
        if (request_logs(watch, &watch->tasks[i], feed))
            continue;
        if (!watch->is_service && watch->lost_ms == 0)
            return false;
        on_connection_lost(watch, feed, "lost the connection to the manager: try another manager");
    }
    return true;
}

/* ---- listing services */

/* Return the first frame of the response, which the caller frees, or NULL after printing an error
 * unless `program` is NULL. */
static Ask__Frame *request_tasks(const struct watch *watch, const char *program,
                                 const char *service)
{
    Ask__Question question = *watch->request->question;
    Ask__Logs logs = ASK__LOGS__INIT;
    Ask__Frame *frame = NULL;
    struct query_client client;

    logs.list = true;
    question.logs = &logs;
    question.task = (char *)service;
    if (!query_client_open(program, watch->request->contact, &question, &client) ||
        query_client_next(&client, &frame) != 0)
        frame = NULL;
    query_client_close(&client);
    return frame;
}

/* Among several services, one without tasks is not an error. */
static void list_service(struct watch *watch, const char *service)
{
    const char *program = watch->request->program, *problem;
    Ask__Frame *frame = request_tasks(watch, program, service);

    if (!frame) {
        watch->code = EXIT_FAILED;
        return;
    }
    problem = frame->body_case == ASK__FRAME__BODY_END ? frame->end->problem : "";
    if (frame->body_case == ASK__FRAME__BODY_TASKS) {
        add_tasks(watch, service, frame->tasks);
        print_failures(watch, service, frame->tasks);
    } else if (!*problem) {
        watch->code = cli_failed(program, "%s is a task: name one task, or only services", service);
    } else if (!text_ends_with(problem, " has no task")) {
        fail(watch, problem);
    }
    ask__frame__free_unpacked(frame, NULL);
}

static bool list_services(struct watch *watch)
{
    for (size_t i = 0; i < watch->request->name_count && watch->code == EXIT_DONE; i++) {
        int len = (int)strlen(watch->request->names[i]);

        list_service(watch, watch->request->names[i]);
        if (len > watch->lines.service_width)
            watch->lines.service_width = len;
    }
    set_listed(watch);
    return watch->code == EXIT_DONE;
}

/* A worker allows few sessions, so tasks that appeared later share one: it is opened again for each
 * new task, and resumes where it stopped. */
static void close_late_feed(struct watch *watch, const char *worker)
{
    for (size_t i = 0; i < watch->count; i++) {
        const struct watched *task = &watch->tasks[i];

        if (task->state != STREAMING || !task->is_late || task->needs_own_request ||
            strcmp(task->worker, worker) != 0)
            continue;
        set_state(watch, task->feed, WAITING);
        close_feed(task->feed);
    }
}

/* Check whether the services have new tasks. */
static void refresh_tasks(struct watch *watch)
{
    size_t known = watch->count;

    if (!watch->is_service || !follows(watch) || clock_steady_ms() < watch->listed_ms + LIST_MS)
        return;
    for (size_t i = 0; i < watch->request->name_count; i++) {
        Ask__Frame *frame = request_tasks(watch, NULL, watch->request->names[i]);

        if (!frame)
            break;
        if (frame->body_case == ASK__FRAME__BODY_TASKS)
            add_tasks(watch, watch->request->names[i], frame->tasks);
        ask__frame__free_unpacked(frame, NULL);
    }
    for (size_t i = known; i < watch->count; i++)
        close_late_feed(watch, watch->tasks[i].worker);
    watch->listed_ms = clock_steady_ms();
}

/* ---- logs stored by the managers */

static void read_stored(struct watch *watch, struct watched *task)
{
    const bool is_last = !follows(watch) || stored_logs_task_stopped(task->stored);
    const int r = stored_logs_print(task->stored, task->service, &watch->lines);

    if (r == 0)
        task->stored_ms = clock_steady_ms();
    if (r == 0 ? !is_last
               : follows(watch) && clock_steady_ms() < task->stored_ms + RETRY_TIMEOUT_MS)
        return;
    if (r < 0)
        watch->code =
            cli_failed(watch->request->program, "log group %s cannot be read: %s",
                       stored_logs_group(task->stored), contact_problem(watch->request->contact));
    task->state = FINISHED;
}

static void read_all_stored(struct watch *watch)
{
    if (clock_steady_ms() < watch->stored_ms + STORED_MS && watch->stored_ms > 0)
        return;
    for (size_t i = 0; i < watch->count; i++)
        if (watch->tasks[i].state == STORED) {
            read_stored(watch, &watch->tasks[i]);
            watch->stored_ms = clock_steady_ms();
        }
}

/* ---- log_watch() */

static bool is_finished(const struct watch *watch)
{
    for (size_t i = 0; i < watch->count; i++)
        if (watch->tasks[i].state != FINISHED)
            return false;
    return !watch->is_service || !follows(watch);
}

static void poll_feeds(struct watch *watch)
{
    int timeout_ms = watch->lost_ms || watch->stored_ms || watch->is_service ? RETRY_MS : -1;
    struct pollfd fds[FEEDS_MAX];

    if (watch->lines.held_count > 0)
        timeout_ms = HOLD_POLL_MS;
    for (size_t i = 0; i < FEEDS_MAX; i++) {
        fds[i] = (struct pollfd){.fd = watch->feeds[i].client.channel.fd, .events = POLLIN};
        if (watch->feeds[i].is_ready)
            timeout_ms = 0;
    }
    poll(fds, FEEDS_MAX, timeout_ms);
    for (size_t i = 0; i < FEEDS_MAX; i++)
        if (fds[i].revents || watch->feeds[i].is_ready)
            read_feed(watch, &watch->feeds[i]);
}

static void watch_fini(struct watch *watch)
{
    log_lines_fini(&watch->lines);
    for (size_t i = 0; i < FEEDS_MAX; i++)
        close_feed(&watch->feeds[i]);
    for (size_t i = 0; i < watch->count; i++) {
        free(watch->tasks[i].task);
        free(watch->tasks[i].worker);
        stored_logs_free(watch->tasks[i].stored);
    }
    free(watch->tasks);
}

int log_watch(const struct log_watch_request *request)
{
    const Ask__Logs *logs = request->question->logs;
    struct watch watch = {.request = request,
                          .lines = {.json = request->json,
                                    .times = request->times,
                                    .is_split = !logs->both && !logs->errors},
                          .is_joined = are_outputs_joined()};
    bool is_listed = true;

    for (size_t i = 0; i < FEEDS_MAX; i++)
        watch.feeds[i].client.channel.fd = -1;
    if (request->name_count == 1)
        add_task(&watch, request->names[0], "");
    else
        is_listed = list_services(&watch);
    while (is_listed && !is_finished(&watch) && !log_lines_failed(&watch.lines)) {
        if (!send_requests(&watch)) {
            watch.code = EXIT_FAILED;
            break;
        }
        poll_feeds(&watch);
        read_all_stored(&watch);
        release_lines(&watch);
        refresh_tasks(&watch);
    }
    watch_fini(&watch);
    return log_lines_failed(&watch.lines) ? EXIT_FAILED : watch.code;
}
