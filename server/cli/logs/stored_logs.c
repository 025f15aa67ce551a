#include "server/cli/logs/stored_logs.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/cli/reply.h"
#include "server/model/logs/log_ids.h"

enum {
    TIMEOUT_MS = 15000,
    ID_HALF = 16, /* Hex digits in each half of an event ID (log_ids.h). */
    /* Initial time window in which to search for the last lines. It grows by a factor of 8. */
    TAIL_SPAN_MS = 1000,
};

/* The standard output or standard error of a container. One log stream contains both. */
struct output {
    const json_t *log; /* As returned by FindTaskLogs. */
    bool errors;
    char source[ID_HALF + 1];
    int64_t tail;      /* Number of last lines still to seek to, or -1. */
    uint64_t skipped;  /* Events still to skip, because they precede the last lines. */
    int64_t from_ms;   /* Resume with events at this time. */
    uint64_t position; /* Resume at this position. */
};

struct stored_logs {
    struct contact *contact;
    json_t *found;
    struct output *outputs;
    size_t count;
    uint32_t containers;
};

static const char *text_of(const json_t *object, const char *member)
{
    const char *text = json_string_value(json_object_get(object, member));

    return text ? text : "";
}

/* Takes ownership of `request`. The caller frees *out. */
static int call(struct contact *contact, const char *target, json_t *request, json_t **out)
{
    *out = contact_request(NULL, contact, target, request, TIMEOUT_MS);
    return *out ? 0 : err_new(-EREMOTEIO);
}

/* ---- finding */

static void add_output(struct stored_logs *logs, const json_t *log, bool errors, int64_t tail)
{
    struct output *output = &logs->outputs[logs->count++];

    *output = (struct output){.log = log, .errors = errors, .tail = tail};
    snprintf(output->source, sizeof output->source, "%016" PRIx64,
             log_id_source(text_of(log, "task"), text_of(log, "container"), errors));
}

struct stored_logs *stored_logs_find(struct contact *contact, const char *task,
                                     const char *container, const Ask__Logs *requested)
{
    const char *slash = strrchr(task, '/'); /* The task may be given as an ARN. */
    struct stored_logs *logs;
    json_t *found, *all;

    if (call(contact, "Cais.FindTaskLogs", json_pack("{ss}", "task", slash ? slash + 1 : task),
             &found) < 0)
        return NULL;
    all = json_object_get(found, "logs");
    logs = mem_new(struct stored_logs);
    logs->contact = contact;
    logs->found = found;
    logs->outputs = mem_new_array(struct output, 2 * json_array_size(all) + 1);
    logs->containers = *container ? 1 : (uint32_t)json_array_size(all);
    for (int errors = 0; errors < 2; errors++)
        for (size_t i = 0; i < json_array_size(all); i++) {
            const json_t *log = json_array_get(all, i);

            if ((requested->both || requested->errors == (errors == 1)) &&
                (!*container || strcmp(container, text_of(log, "container")) == 0))
                add_output(logs, log, errors == 1, requested->tail);
        }
    if (logs->count == 0)
        stored_logs_free(steal(logs));
    return logs;
}

void stored_logs_free(struct stored_logs *logs)
{
    if (!logs)
        return;
    json_decref(logs->found);
    free(logs->outputs);
    free(logs);
}

const char *stored_logs_group(const struct stored_logs *logs)
{
    return text_of(logs->outputs[0].log, "logGroupName");
}

/* ---- reading */

/* One scan of an output's events, from a start time. */
struct event_scan {
    const struct stored_logs *logs;
    struct output *output;
    const char *service;
    struct log_lines *lines; /* NULL to only count the events. */
    uint64_t count;
};

static void print_event(const struct event_scan *scan, const json_t *event)
{
    const struct output *output = scan->output;
    scope(text_free) char *line = mem_format("%s\n", text_of(event, "message"));
    Ask__Output piece = ASK__OUTPUT__INIT;
    int64_t time_ms = reply_number(event, "timestamp");
    uint32_t len = (uint32_t)strlen(line);

    piece.container = (char *)text_of(output->log, "container");
    piece.containers = scan->logs->containers;
    piece.error = output->errors;
    piece.data = (ProtobufCBinaryData){len, (uint8_t *)line};
    piece.n_run_bytes = piece.n_run_ms = 1;
    piece.run_bytes = &len;
    piece.run_ms = &time_ms;
    log_lines_add(scan->lines, scan->service, text_of(output->log, "task"), &piece);
}

/* The output's position advances with each event, so that a failed scan resumes there. */
static void handle_event(struct event_scan *scan, const json_t *event)
{
    struct output *output = scan->output;
    const char *id = text_of(event, "eventId");
    uint64_t position;

    if (strncmp(id, output->source, ID_HALF) != 0)
        return;
    scan->count++;
    position = strtoull(id + ID_HALF, NULL, 16);
    if (!scan->lines || position < output->position)
        return;
    if (output->skipped > 0)
        output->skipped--;
    else
        print_event(scan, event);
    output->from_ms = reply_number(event, "timestamp");
    output->position = position + 1;
}

static int scan_events(struct event_scan *scan)
{
    const json_t *log = scan->output->log;
    const json_int_t from_ms = scan->output->from_ms;
    /* Without an end time, the newest events are held back. */
    const json_int_t until_ms = INT64_MAX;
    scope(text_free) char *token = NULL;

    do {
        json_t *page, *events;
        int r = call(scan->logs->contact, "Logs_20140328.FilterLogEvents",
                     json_pack("{ss s[s] sI sI ss*}", "logGroupName", text_of(log, "logGroupName"),
                               "logStreamNames", text_of(log, "logStreamName"), "startTime",
                               from_ms, "endTime", until_ms, "nextToken", token),
                     &page);

        if (r < 0)
            return err_up(r);
        events = json_object_get(page, "events");
        for (size_t i = 0; i < json_array_size(events); i++)
            handle_event(scan, json_array_get(events, i));
        free(token);
        token = mem_string(json_string_value(json_object_get(page, "nextToken")));
        json_decref(page);
    } while (token && !(scan->lines && log_lines_failed(scan->lines)));
    return 0;
}

/* Find the position just before the last lines, without reading all of a long stream. */
static int seek_tail(const struct stored_logs *logs, struct output *output)
{
    const int64_t oldest_ms = reply_number(output->log, "oldestMs");
    const int64_t newest_ms = reply_number(output->log, "newestMs");
    const uint64_t tail = (uint64_t)output->tail;

    for (int64_t span_ms = TAIL_SPAN_MS;; span_ms *= 8) {
        struct event_scan scan = {.logs = logs, .output = output};
        int r;

        output->from_ms = newest_ms - span_ms > oldest_ms ? newest_ms - span_ms : 0;
        r = scan_events(&scan);
        if (r < 0)
            return err_up(r);
        if (scan.count >= tail || output->from_ms == 0) {
            output->skipped = scan.count > tail ? scan.count - tail : 0;
            output->tail = -1;
            return 0;
        }
    }
}

int stored_logs_print(struct stored_logs *logs, const char *service, struct log_lines *lines)
{
    int r = 0;

    for (size_t i = 0; i < logs->count && r == 0; i++) {
        struct event_scan scan = {
            .logs = logs, .output = &logs->outputs[i], .service = service, .lines = lines};

        if (scan.output->tail >= 0)
            r = seek_tail(logs, scan.output);
        if (r == 0)
            r = scan_events(&scan);
    }
    return err_up(r);
}

bool stored_logs_task_stopped(const struct stored_logs *logs)
{
    const char *cluster = text_of(logs->found, "cluster");
    json_t *response, *task;
    bool has_stopped;

    if (!*cluster)
        return true;
    if (call(logs->contact, "AmazonEC2ContainerServiceV20141113.DescribeTasks",
             json_pack("{ss s[s]}", "cluster", cluster, "tasks",
                       text_of(logs->outputs[0].log, "task")),
             &response) < 0)
        return false;
    task = json_array_get(json_object_get(response, "tasks"), 0);
    has_stopped = !task || strcmp(text_of(task, "lastStatus"), "STOPPED") == 0;
    json_decref(response);
    return has_stopped;
}
