#include "server/worker/logs/log_output.h"

#include <inttypes.h>
#include <string.h>

#include "proto/codec/unpacking.h"
#include "server/base/mem.h"
#include "server/base/utf8.h"
#include "server/model/logs/log_events.h"
#include "server/worker/logs/log_marks.h"

enum {
    LINE_BYTES = 256 << 10, /* Longer lines are split. */
    QUIET_MS = 500, /* An event is considered complete after this long without more lines. */
};

void log_output_init(struct log_output *output, Supervise__ShippedOutput *sent)
{
    scope(text_free) char *problem = NULL;

    *output = (struct log_output){.sent = sent};
    if (*sent->begins) /* A stored definition may have a malformed pattern. */
        (void)log_events_parse(sent->begins, &output->begins, &problem);
}

void log_output_fini(struct log_output *output)
{
    log_reader_free(output->reader);
    pattern_free(output->begins);
    buffer_fini(&output->refused);
}

/* ---- events */

static void add_line(Worker__ContainerLines *container, uint64_t ms, uint64_t position,
                     const void *text, size_t len)
{
    Worker__Line *line = mem_new(Worker__Line);

    worker__line__init(line);
    line->time_ms = ms;
    line->position = position;
    line->text.len = len;
    line->text.data = mem_copy(text, len);
    container->lines = mem_grow(container->lines, container->n_lines, sizeof *container->lines);
    container->lines[container->n_lines++] = line;
}

/* Return the length of the first event in `text`, including its last newline, or 0 if more of it
 * may follow. */
static size_t event_len(const struct pattern *begins, struct bytes text, bool is_last)
{
    const char *base = text.base;
    size_t end = 0;

    while (end < text.len && end < LINE_BYTES) {
        const char *stop = memchr(base + end, '\n', text.len - end);
        size_t line = stop ? (size_t)(stop - base) - end : text.len - end;

        if (end > 0 && log_event_begins(begins, base + end, line))
            return end;
        if (!stop)
            return is_last || text.len >= LINE_BYTES ? text.len : 0;
        end = (size_t)(stop + 1 - base);
        if (!begins)
            return end;
    }
    return !is_last && end < LINE_BYTES ? 0 : end;
}

/* Return when the byte at `offset` in the reader was written. Without marks, use the time of the
 * call. */
static uint64_t time_of(const struct log_output *output, size_t offset, uint64_t call_ms)
{
    uint64_t ms = log_reader_time_ms(output->reader, offset);

    return ms > 0 ? ms : call_ms;
}

/* If files were lost here, add an event that reports it. Its id is that of the last lost byte. */
static void report_gap(struct log_output *output, uint64_t call_ms,
                       Worker__ContainerLines *container)
{
    uint64_t lines = log_reader_skip_gap(output->reader);
    scope(text_free) char *text = NULL;

    if (lines == 0)
        return;
    text = mem_format("[cais: %" PRIu64 " lines were dropped before they could be sent]", lines);
    add_line(container, time_of(output, 0, call_ms), log_reader_cursor(output->reader).position - 1,
             text, strlen(text));
    output->dropped += lines;
}

/* Move whole events from the reader to the call. Empty ones are skipped, as in AWS. An event gets
 * the time of its end, so that it never arrives long after its timestamp. */
static void split_events(struct log_output *output, bool is_last, uint64_t call_ms,
                         Worker__ContainerLines *container)
{
    struct log_reader *reader = output->reader;

    while (log_reader_len(reader) > 0) {
        struct bytes text;
        size_t step, len;

        report_gap(output, call_ms, container);
        text = log_reader_text(reader);
        step = event_len(output->begins, text, is_last || text.len < log_reader_len(reader));
        if (step == 0)
            return;
        step = step < LINE_BYTES ? step : utf8_cut(text.base, LINE_BYTES);
        len = ((const char *)text.base)[step - 1] == '\n' ? step - 1 : step;
        if (len > 0)
            add_line(container, time_of(output, step - 1, call_ms),
                     log_reader_cursor(reader).position, text.base, len);
        log_reader_consume(reader, step);
        output->bytes += step;
    }
}

/* ---- calls */

/* Read until there is enough or nothing more. Text that may have been sent before is read on its
 * own, so that it is split into the same events. Return whether this is such a resend. */
static bool read_output(struct log_output *output, const struct log_output_files *files,
                        uint64_t now_ms)
{
    const Supervise__ShippedOutput *sent = output->sent;
    const struct log_cursor from = {{sent->file, sent->at}, sent->position, sent->lines};
    bool is_resend = sent->sending_bytes > 0;
    size_t before;

    if (!output->reader)
        output->reader = log_reader_new(files->path, sent->container, sent->errors, from);
    before = log_reader_len(output->reader);
    if (is_resend) {
        log_reader_fill(output->reader, (size_t)sent->sending_bytes);
        /* Not if files were lost meanwhile. */
        is_resend = log_reader_text(output->reader).len == sent->sending_bytes;
    }
    output->is_at_end = !is_resend && !log_reader_fill(output->reader, before + files->share);
    if (log_reader_len(output->reader) > before)
        output->grown_ms = now_ms;
    return is_resend;
}

/* Return whether the reader holds an event of whole lines to which more lines may belong. */
static bool has_open_event(const struct log_output *output)
{
    struct bytes text = log_reader_text(output->reader);

    return output->begins && text.len > 0 && ((const char *)text.base)[text.len - 1] == '\n';
}

/* Return the earliest time that a later event can have. `newest_ms` is the time of the last byte
 * read. */
static uint64_t complete_ms(const struct log_output *output, uint64_t newest_ms, uint64_t now_ms)
{
    if (!output->is_at_end || has_open_event(output))
        return newest_ms;
    return now_ms > LOG_MARK_MS ? now_ms - LOG_MARK_MS : now_ms;
}

bool log_output_gather(struct log_output *output, const struct log_output_files *files,
                       uint64_t now_ms, Worker__ContainerLines *container)
{
    bool is_resend = read_output(output, files, now_ms);
    bool is_quiet = has_open_event(output) && output->grown_ms + QUIET_MS <= now_ms;
    uint64_t call_ms = is_resend ? output->sent->sending_ms : now_ms;
    size_t len = log_reader_len(output->reader);
    uint64_t newest_ms = len > 0 ? time_of(output, len - 1, call_ms) : call_ms;

    output->dropped = 0;
    split_events(output, is_resend || is_quiet || (files->has_ended && output->is_at_end), call_ms,
                 container);
    output->end = log_reader_cursor(output->reader);
    output->complete_ms = complete_ms(output, newest_ms, now_ms);
    output->events = container->n_lines;
    output->sent->sending_ms = container->sent_ms = call_ms;
    output->sent->sending_bytes = output->bytes;
    return log_output_is_in_call(output) || has_open_event(output);
}

bool log_output_is_in_call(const struct log_output *output)
{
    return output->bytes > 0 || output->events > 0;
}

void log_output_commit(struct log_output *output)
{
    Supervise__ShippedOutput *sent = output->sent;

    sent->file = output->end.offset.file;
    sent->at = output->end.offset.at;
    sent->position = output->end.position;
    sent->lines = output->end.lines;
    sent->sending_ms = sent->sending_bytes = 0;
    output->bytes = output->events = 0;
}

void log_output_rewind(struct log_output *output)
{
    log_reader_free(steal(output->reader));
    output->bytes = output->events = 0;
    output->is_at_end = false;
}

void log_output_keep_refused(struct log_output *output, const Worker__ContainerLines *container)
{
    size_t len = worker__container_lines__get_packed_size(container);

    worker__container_lines__pack(container, buffer_extend(&output->refused, len));
}

Worker__ContainerLines *log_output_resend(struct log_output *output)
{
    Worker__ContainerLines *container;

    if (output->refused.len == 0)
        return NULL;
    container =
        worker__container_lines__unpack(&unpacking, output->refused.len, output->refused.base);
    buffer_fini(&output->refused);
    output->bytes = output->sent->sending_bytes;
    output->events = container->n_lines;
    return container;
}

bool log_output_is_sent(const struct log_output *output)
{
    return output->is_at_end && !log_output_is_in_call(output) &&
           log_reader_len(output->reader) == 0;
}
