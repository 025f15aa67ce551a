/*
 * `cais top`: shows the tasks that use the most resources, and keeps refreshing on a terminal.
 */
#include <inttypes.h>
#include <jansson.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "server/base/mem.h"
#include "server/cli/arguments.h"
#include "server/cli/cli_command.h"
#include "server/cli/cmd.h"
#include "server/cli/query_client.h"
#include "server/cli/reply.h"
#include "server/cli/screen.h"
#include "server/cli/table.h"
#include "server/model/task/short_id.h"
#include "server/system/output.h"

enum {
    REFRESH_MS = 3000,
    /* Retry interval while there is no leader, or workers have not reported to it yet. */
    RETRY_MS = 200,
    RETRY_TIMEOUT_MS = 4000, /* How long to keep retrying. */
    HEAD_LINES = 4,          /* Screen lines above the task list. */
};

struct options {
    const char *service;
    struct contact *contact;
    const char *cluster;
    const char *sort;
    bool containers;
    bool json;
    bool once;
    Ask__Top__By by;
};

/* ---- formatting */

static void add_bytes(struct table *table, uint64_t bytes)
{
    char *text = bytes > 0 ? reply_size(bytes) : NULL;

    table_add(table, text);
    free(text);
}

static void add_cpu(struct table *table, uint32_t milli)
{
    char *text = mem_format("%.1f%%", milli / 10.0);

    table_add(table, text);
    free(text);
}

static void add_line(struct table *table, const Ask__UsageLine *line, bool containers)
{
    table_add(table, short_id(line->task));
    if (containers)
        table_add(table, line->container);
    table_add(table, line->group);
    table_add(table, line->worker);
    add_cpu(table, line->cpu);
    add_bytes(table, line->memory);
    add_bytes(table, line->received);
    add_bytes(table, line->sent);
    add_bytes(table, line->read);
    add_bytes(table, line->written);
}

static struct table *new_table(bool containers)
{
    if (containers)
        return table_new("TASK", "CONTAINER", "GROUP", "WORKER", "CPU", "MEMORY", "RECEIVED/S",
                         "SENT/S", "READ/S", "WRITTEN/S", NULL);
    return table_new("TASK", "GROUP", "WORKER", "CPU", "MEMORY", "RECEIVED/S", "SENT/S", "READ/S",
                     "WRITTEN/S", NULL);
}

static void print_text(const Ask__Usages *usages, bool containers)
{
    scope(table_free) struct table *table = new_table(containers);
    char *memory = reply_size(usages->total->memory);

    printf("%u task%s on %u worker%s: %.2f cores, %s\n\n", usages->tasks,
           usages->tasks == 1 ? "" : "s", usages->workers, usages->workers == 1 ? "" : "s",
           usages->total->cpu / 1000.0, memory);
    free(memory);
    for (size_t i = 0; i < usages->n_lines; i++)
        add_line(table, usages->lines[i], containers);
    if (usages->n_lines > 0)
        table_print(table, stdout);
}

static json_t *line_json(const Ask__UsageLine *line)
{
    return json_pack("{s:s, s:s, s:s, s:s, s:s, s:f, s:I, s:I, s:I, s:I, s:I}", "task", line->task,
                     "cluster", line->cluster, "group", line->group, "worker", line->worker,
                     "container", line->container, "cpuCores", line->cpu / 1000.0, "memoryBytes",
                     (json_int_t)line->memory, "receivedBytesPerSecond", (json_int_t)line->received,
                     "sentBytesPerSecond", (json_int_t)line->sent, "readBytesPerSecond",
                     (json_int_t)line->read, "writtenBytesPerSecond", (json_int_t)line->written);
}

static void print_json(const Ask__Usages *usages)
{
    json_t *lines = json_array();
    json_t *all = json_pack("{s:i, s:i, s:o}", "taskCount", (int)usages->tasks, "workerCount",
                            (int)usages->workers, "tasks", lines);

    for (size_t i = 0; i < usages->n_lines; i++)
        json_array_append_new(lines, line_json(usages->lines[i]));
    reply_print(all);
    json_decref(all);
}

/* ---- requests */

/* Append the next part of the response, stealing the lines of `more`. */
static void add_lines(Ask__Usages *usages, Ask__Usages *more)
{
    usages->lines =
        mem_resize(usages->lines, usages->n_lines + more->n_lines, sizeof *usages->lines);
    for (size_t i = 0; i < more->n_lines; i++)
        usages->lines[usages->n_lines++] = more->lines[i];
    more->n_lines = 0;
    usages->more = more->more;
}

/* Read the remaining parts of the response. Return false after printing an error. */
static bool read_remaining(struct query_client *client, Ask__Usages *usages)
{
    while (usages->more) {
        Ask__Frame *next;

        if (query_client_next(client, &next) < 0)
            return false;
        if (next->body_case == ASK__FRAME__BODY_USAGES)
            add_lines(usages, next->usages);
        ask__frame__free_unpacked(next, NULL);
    }
    return true;
}

/* Query once. Return a Usages or End frame that the caller frees, or NULL after printing an
 * error. */
static Ask__Frame *query_once(const char *program, const struct options *options,
                              uint32_t max_lines)
{
    Ask__Question question = ASK__QUESTION__INIT;
    Ask__Top top = ASK__TOP__INIT;
    Ask__Frame *frame = NULL;
    struct query_client client;

    top.by = options->by;
    top.most = max_lines;
    top.containers = options->containers;
    question.what_case = ASK__QUESTION__WHAT_TOP;
    question.top = &top;
    question.task = (char *)options->service;
    question.cluster = (char *)options->cluster;
    if (query_client_open(program, options->contact, &question, &client))
        query_client_next(&client, &frame);
    if (frame && frame->body_case == ASK__FRAME__BODY_USAGES &&
        !read_remaining(&client, frame->usages)) {
        ask__frame__free_unpacked(frame, NULL);
        frame = NULL;
        query_client_close(&client);
        return NULL;
    }
    query_client_close(&client);
    return frame;
}

static bool should_retry(const Ask__Frame *frame)
{
    return frame->body_case == ASK__FRAME__BODY_USAGES ? frame->usages->silent > 0
           : frame->body_case == ASK__FRAME__BODY_END  ? frame->end->again
                                                       : false;
}

/* Query, and retry briefly while the response is incomplete, unless a signal arrives. Return a
 * Usages frame that the caller frees, or NULL after printing an error. */
static Ask__Frame *query_usages(const char *program, const struct options *options,
                                uint32_t max_lines, int signals)
{
    struct pollfd ready = {.fd = signals, .events = POLLIN};
    Ask__Frame *frame = query_once(program, options, max_lines);

    for (int ms = 0; frame && should_retry(frame) && ms < RETRY_TIMEOUT_MS; ms += RETRY_MS) {
        if (poll(&ready, 1, RETRY_MS) > 0)
            break;
        ask__frame__free_unpacked(frame, NULL);
        frame = query_once(program, options, max_lines);
    }
    if (!frame || frame->body_case == ASK__FRAME__BODY_USAGES)
        return frame;
    cli_failed(program, "%s",
               frame->body_case == ASK__FRAME__BODY_END ? frame->end->problem
                                                        : "unexpected response from the manager");
    ask__frame__free_unpacked(frame, NULL);
    return NULL;
}

static int show_once(const char *program, const struct options *options)
{
    Ask__Frame *frame = query_usages(program, options, 0, -1);

    if (!frame)
        return EXIT_FAILED;
    if (options->json)
        print_json(frame->usages);
    else
        print_text(frame->usages, options->containers);
    ask__frame__free_unpacked(frame, NULL);
    return EXIT_DONE;
}

/* Refresh until a signal arrives. */
static int show_live(const char *program, const struct options *options)
{
    struct screen screen;
    bool keep_running = true;

    screen_open(&screen, false);
    output_raw_text(STDOUT_FILENO, "\033[?7l"); /* Truncate long lines instead of wrapping them. */
    while (keep_running) {
        struct pollfd signals = {.fd = screen.signals, .events = POLLIN};
        uint32_t columns, rows;
        Ask__Frame *frame;

        screen_size(&columns, &rows);
        frame = query_usages(program, options, rows > HEAD_LINES ? rows - HEAD_LINES : 1,
                             screen.signals);
        if (!frame)
            break;
        output_raw_text(STDOUT_FILENO, "\033[H\033[2J"); /* Clear the screen. */
        print_text(frame->usages, options->containers);
        fflush(stdout);
        ask__frame__free_unpacked(frame, NULL);
        if (poll(&signals, 1, REFRESH_MS) > 0)
            keep_running = screen_signal(&screen) == SIGWINCH;
    }
    output_raw_text(STDOUT_FILENO, "\033[?7h");
    screen_close(&screen);
    return keep_running ? EXIT_FAILED : EXIT_DONE;
}

static bool read_sort(struct options *options)
{
    static const char *const names[] = {"cpu", "memory", "network", "disk"};

    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        options->by = (Ask__Top__By)i;
        if (strcmp(options->sort, names[i]) == 0)
            return true;
    }
    return false;
}

int top_main(int argc, char **argv)
{
    struct options options = {.service = "", .cluster = "", .sort = "cpu"};
    struct contact_options contact_options = {0};
    scope(contact_free) struct contact *contact = NULL;
    const struct flag flags[] = {
        CONTACT_FLAGS(&contact_options),
        {"sort", "BY", "Sort by cpu, memory, network or disk [cpu]", FLAG_AT(&options.sort),
         .letter = 's'},
        {"containers", NULL, "Show one line per container instead of per task",
         FLAG_AT(&options.containers), .letter = 'c'},
        {"cluster", "NAME", "Show only this cluster [all]", FLAG_AT(&options.cluster),
         .letter = 'C'},
        {"once", NULL, "Print all tasks once and exit", FLAG_AT(&options.once), .letter = '1'},
        {"json", NULL, "Like --once, as JSON", FLAG_AT(&options.json), .letter = 'j'},
    };
    const struct arguments arguments = {
        .flags = flags,
        .flag_count = sizeof flags / sizeof *flags,
        .usage = "[SERVICE]",
        .doc = "Show the tasks that use the most resources, across all services or for one. "
               "Refreshes every few seconds, or prints once if the output is not a terminal. CPU "
               "is a percentage of one core.",
        .positional = &options.service,
        .max = 1};

    arguments_parse(argc, argv, &arguments);
    if (!read_sort(&options)) {
        cli_failed(argv[0], "--sort %s: expected cpu, memory, network or disk", options.sort);
        return EXIT_USAGE;
    }
    options.contact = contact = contact_find(argv[0], &contact_options);
    if (options.json || options.once || !screen_is_terminal())
        return show_once(argv[0], &options);
    return show_live(argv[0], &options);
}
