#include "server/cli/logs/log_lines.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "proto/base/bytes.h"
#include "proto/base/mem.h"
#include "proto/base/text.h"
#include "server/base/output.h"
#include "server/cli/reply.h"

enum {
    LINE_BYTES = 64 << 10,
    ID_SHOWN = 20, /* Same as in `cais top`. */
};

/* One stream of a container, with its incomplete last line. */
struct log_source {
    Ask__Place place;
    struct buffer line;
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

static void print_object(const struct log_source *source, size_t len)
{
    const struct bytes line = {source->line.base, len - (source->line.base[len - 1] == '\n')};
    json_t *object =
        json_pack("{s:o, s:o, s:s, s:o}", "task", reply_string(source->place.task), "container",
                  reply_string(source->place.container), "stream",
                  source->place.error ? "stderr" : "stdout", "line", reply_bytes(line));

    json_dumpf(object, stdout, JSON_COMPACT);
    putchar('\n');
    json_decref(object);
}

/* A line is passed through exactly as the container wrote it. */
static void print_text(struct log_lines *lines, const struct log_source *source, size_t len)
{
    if (lines->tasks)
        buffer_append_format(&lines->raw, "%.*s", ID_SHOWN, source->place.task);
    if (lines->containers)
        buffer_append_format(&lines->raw, "%s%s", lines->tasks ? "/" : "", source->place.container);
    if (lines->tasks || lines->containers)
        buffer_append_text(&lines->raw, " | ");
    buffer_append(&lines->raw, source->line.base, len);
}

static void flush(struct log_lines *lines)
{
    if (!output_raw(STDOUT_FILENO, (struct bytes){lines->raw.base, lines->raw.len}))
        lines->write_failed = true;
    buffer_clear(&lines->raw);
}

bool log_lines_failed(const struct log_lines *lines)
{
    return lines->write_failed || ferror(stdout);
}

static void print_line(struct log_lines *lines, struct log_source *source, size_t len)
{
    if (lines->json)
        print_object(source, len);
    else
        print_text(lines, source, len);
    buffer_consume(&source->line, len);
}

static void print_lines(struct log_lines *lines, struct log_source *source)
{
    for (;;) {
        const struct buffer *line = &source->line;
        const uint8_t *end = line->len ? memchr(line->base, '\n', line->len) : NULL;

        if (!end && line->len < LINE_BYTES)
            return;
        print_line(lines, source, end ? (size_t)(end - line->base) + 1 : line->len);
    }
}

void log_lines_add(struct log_lines *lines, const char *task, const Ask__Output *output)
{
    const Ask__Place *place = output->place;
    struct log_source *source = source_of(lines, place ? place->task : task, output);

    lines->containers |= output->containers > 1;
    buffer_append(&source->line, output->data.data, output->data.len);
    if (place) {
        source->place.file = place->file;
        source->place.at = place->at;
    }
    print_lines(lines, source);
    flush(lines);
}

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

static void print_rest(struct log_lines *lines, struct log_source *source)
{
    if (source->line.len == 0)
        return;
    print_line(lines, source, source->line.len);
    if (!lines->json && (lines->tasks || lines->containers))
        buffer_append_text(&lines->raw, "\n");
}

void log_lines_fini(struct log_lines *lines)
{
    for (size_t i = 0; i < lines->count; i++) {
        struct log_source *source = lines->list[i];

        print_rest(lines, source);
        buffer_fini(&source->line);
        free(source->place.task);
        free(source->place.container);
        free(source);
    }
    free(lines->list);
    flush(lines);
    buffer_fini(&lines->raw);
}
