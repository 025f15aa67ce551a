#include "server/cli/logs/log_lines.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "server/base/bytes.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/base/timestamp.h"
#include "server/cli/reply.h"
#include "server/model/logs/log_runs.h"
#include "server/model/task/short_id.h"
#include "server/system/clock.h"
#include "server/system/output.h"

enum { LINE_BYTES = 64 << 10, WRITE_BYTES = 64 << 10, HELD_BYTES_MAX = 256 << 20 };

/* One stream of a container, with its incomplete last line. */
struct log_source {
    Ask__Place place;
    const char *service;
    struct buffer line;
    uint64_t time_ms; /* Of the last text; 0 if unknown. */
    uint64_t
        order_ms; /* The latest time so far: a stream keeps its order if its clock is set back. */
};

/* Consecutive lines of one source that have the same time. */
struct held_lines {
    const struct log_source *source;
    uint64_t time_ms, order_ms, sequence, arrived_ms;
    char *text;
    size_t len;
};

static struct log_source *source_of(struct log_lines *lines, const char *task,
                                    const Ask__Output *output)
{
    struct log_source *source;

    for (size_t i = 0; i < lines->count; i++) {
        source = lines->list[i];
        if (strcmp(source->place.task, task) == 0 && source->place.error == output->error &&
            strcmp(source->place.container, output->container) == 0)
            return source;
    }
    source = mem_new(struct log_source);
    ask__place__init(&source->place);
    source->place.task = mem_string(task);
    source->place.container = mem_string(output->container);
    source->place.error = output->error;
    lines->list = mem_resize(lines->list, lines->count + 1, sizeof(*lines->list));
    return lines->list[lines->count++] = source;
}

/* ---- printing */

static bool goes_to_stderr(const struct log_lines *lines, const struct log_source *source)
{
    return lines->is_split && source->place.error;
}

/* `time` is NULL if it is unknown. */
static void print_object(const struct log_source *source, const char *time, const char *line,
                         size_t len, FILE *to)
{
    json_t *object = json_pack(
        "{s:o, s:o, s:s, s:o, s:s*, s:s*}", "task", reply_string(source->place.task), "container",
        reply_string(source->place.container), "stream", source->place.error ? "stderr" : "stdout",
        "line", reply_bytes((struct bytes){line, len - (line[len - 1] == '\n')}), "time", time,
        "service", source->service);

    json_dumpf(object, to, JSON_COMPACT);
    fputc('\n', to);
    json_decref(object);
}

static void format_prefix(const struct log_lines *lines, const struct log_source *source,
                          const char *time, struct buffer *out)
{
    const bool containers =
        goes_to_stderr(lines, source) ? lines->error_containers : lines->containers;

    if (lines->times)
        buffer_append_format(out, "%-24s ", time ? time : "-");
    if (lines->service_width && source->service)
        buffer_append_format(out, "%-*s ", lines->service_width, source->service);
    if (lines->tasks)
        buffer_append_text(out, short_id(source->place.task));
    if (containers)
        buffer_append_format(out, "%s%s", lines->tasks ? "/" : "", source->place.container);
    if (lines->tasks || containers)
        buffer_append_text(out, " | ");
}

/* A line is passed through exactly as the container wrote it, but a prefix starts a new one. */
static void print_text(struct log_lines *lines, const struct buffer *prefix, const char *line,
                       size_t len)
{
    buffer_append(&lines->raw, prefix->base, prefix->len);
    buffer_append(&lines->raw, line, len);
    if (prefix->len > 0 && line[len - 1] != '\n')
        buffer_append_text(&lines->raw, "\n");
}

static void flush(struct log_lines *lines)
{
    const struct bytes text = {lines->raw.base, lines->raw.len};

    if (lines->is_raw_error)
        (void)output_raw(STDERR_FILENO, text);
    else if (!output_raw(STDOUT_FILENO, text))
        lines->write_failed = true;
    buffer_clear(&lines->raw);
}

bool log_lines_failed(const struct log_lines *lines)
{
    return lines->write_failed || ferror(stdout);
}

static void print_held(struct log_lines *lines, const struct held_lines *held)
{
    scope(buffer_fini) struct buffer stamp = {0}, prefix = {0};
    const char *time;

    if (lines->is_raw_error != goes_to_stderr(lines, held->source)) {
        flush(lines);
        lines->is_raw_error = !lines->is_raw_error;
    }
    timestamp_print((int64_t)held->time_ms, &stamp);
    time = held->time_ms ? buffer_text(&stamp) : NULL;
    format_prefix(lines, held->source, time, &prefix);
    for (size_t at = 0, len; at < held->len; at += len) {
        const char *line = held->text + at, *end = memchr(line, '\n', held->len - at);

        len = end ? (size_t)(end - line) + 1 : held->len - at;
        if (lines->json)
            print_object(held->source, time, line, len, lines->is_raw_error ? stderr : stdout);
        else
            print_text(lines, &prefix, line, len);
    }
    if (lines->raw.len >= WRITE_BYTES)
        flush(lines);
}

/* ---- ordering */

/* Move the first `len` bytes of the source's text to the held lines. */
static void hold(struct log_lines *lines, struct log_source *source, size_t len)
{
    uint64_t now = clock_steady_ms();

    mem_reserve(lines->held, lines->held_count, lines->held_capacity);
    if (lines->held_count == 0)
        lines->held_since_ms = now;
    lines->held[lines->held_count++] = (struct held_lines){.source = source,
                                                           .time_ms = source->time_ms,
                                                           .order_ms = source->order_ms,
                                                           .sequence = lines->sequence++,
                                                           .arrived_ms = now,
                                                           .text = mem_copy(source->line.base, len),
                                                           .len = len};
    lines->held_bytes += len + sizeof *lines->held;
    buffer_consume(&source->line, len);
}

static void add_run(struct log_lines *lines, struct log_source *source, const struct log_run *run)
{
    const uint8_t *end;

    source->time_ms = run->time_ms;
    if (run->time_ms > source->order_ms)
        source->order_ms = run->time_ms;
    buffer_append(&source->line, run->text.base, run->text.len);
    end = memrchr(source->line.base, '\n', source->line.len);
    if (end)
        hold(lines, source, (size_t)(end - source->line.base) + 1);
    if (source->line.len >= LINE_BYTES)
        hold(lines, source, source->line.len);
}

void log_lines_add(struct log_lines *lines, const char *service, const char *task,
                   const Ask__Output *output)
{
    struct log_source *source = source_of(lines, task, output);

    source->service = service;
    if (goes_to_stderr(lines, source))
        lines->error_containers |= output->containers > 1;
    else
        lines->containers |= output->containers > 1;
    if (output->place) {
        source->place.file = output->place->file;
        source->place.at = output->place->at;
    }
    for (struct log_run run = {0}; log_run_next(output, &run);)
        add_run(lines, source, &run);
    if (lines->held_bytes > HELD_BYTES_MAX) {
        fprintf(stderr, "the logs are too long to sort at once, so they are sorted in parts; "
                        "--tail shortens them\n");
        log_lines_release(lines, 0);
    }
}

static int by_time(const void *one, const void *other)
{
    const struct held_lines *a = one, *b = other;

    if (a->order_ms != b->order_ms)
        return a->order_ms < b->order_ms ? -1 : 1;
    return (a->sequence > b->sequence) - (a->sequence < b->sequence);
}

void log_lines_release(struct log_lines *lines, unsigned hold_ms)
{
    uint64_t now = clock_steady_ms();
    size_t count = lines->held_count;

    if (count == 0 || now < lines->held_since_ms + hold_ms)
        return;
    qsort(lines->held, count, sizeof *lines->held, by_time);
    lines->held_since_ms = now;
    for (; count > 0 && now < lines->held[count - 1].arrived_ms + hold_ms; count--)
        if (lines->held[count - 1].arrived_ms < lines->held_since_ms)
            lines->held_since_ms = lines->held[count - 1].arrived_ms;
    for (size_t i = 0; i < count; i++) {
        print_held(lines, &lines->held[i]);
        lines->held_bytes -= lines->held[i].len + sizeof *lines->held;
        free(lines->held[i].text);
    }
    lines->held_count -= count;
    memmove(lines->held, lines->held + count, lines->held_count * sizeof *lines->held);
    flush(lines);
}

/* ---- positions */

bool log_lines_has_output(const struct log_lines *lines, const char *task)
{
    for (size_t i = 0; i < lines->count; i++)
        if (text_starts_with(lines->list[i]->place.task, task))
            return true;
    return false;
}

void log_lines_positions(const struct log_lines *lines, const char *task, Ask__Logs *logs)
{
    for (size_t i = 0; i < lines->count; i++) {
        Ask__Place *place = &lines->list[i]->place;

        if (place->file == 0 || !text_starts_with(place->task, task))
            continue;
        logs->from = mem_resize(logs->from, logs->n_from + 1, sizeof(*logs->from));
        logs->from[logs->n_from++] = place;
    }
}

void log_lines_fini(struct log_lines *lines)
{
    for (size_t i = 0; i < lines->count; i++)
        if (lines->list[i]->line.len > 0)
            hold(lines, lines->list[i], lines->list[i]->line.len);
    log_lines_release(lines, 0);
    for (size_t i = 0; i < lines->count; i++) {
        struct log_source *source = lines->list[i];

        buffer_fini(&source->line);
        free(source->place.task);
        free(source->place.container);
        free(source);
    }
    free(lines->list);
    free(lines->held);
    buffer_fini(&lines->raw);
}
