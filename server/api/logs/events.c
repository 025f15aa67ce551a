#include "server/api/logs/events.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "storage/logs/page.h"

static const int64_t DAY_MS = 86400000, AHEAD_MS = 7200000;

/* ---- tokens */

void event_token(char direction, const struct log_line *line, char out[EVENT_TOKEN_TEXT])
{
    snprintf(out, EVENT_TOKEN_TEXT, "%c/%016" PRIx64 "%016" PRIx64 "%016" PRIx64, direction,
             line->time_ms, line->id.high, line->id.low);
}

static bool read_hex(const char *text, uint64_t *out)
{
    char digits[17];

    memcpy(digits, text, 16);
    digits[16] = '\0';
    *out = strtoull(digits, NULL, 16);
    return strspn(digits, "0123456789abcdef") == 16;
}

/* Return false if the token is invalid. */
static bool read_token(const char *token, struct events_query *query)
{
    struct log_line *at = &query->position;

    if (!token || !*token)
        return true;
    if (strnlen(token, EVENT_TOKEN_TEXT) != 50 || (*token != 'f' && *token != 'b') ||
        token[1] != '/' || !read_hex(token + 2, &at->time_ms) ||
        !read_hex(token + 18, &at->id.high) || !read_hex(token + 34, &at->id.low))
        return false;
    query->has_position = true;
    query->backward = *token == 'b';
    if (query->backward && at->time_ms < query->until_ms)
        query->until_ms = at->time_ms;
    if (!query->backward && at->time_ms > query->from_ms)
        query->from_ms = at->time_ms;
    return true;
}

/* ---- queries */

bool events_query_from_get(const Logs__GetLogEventsRequest *request, struct events_query *out)
{
    *out = (struct events_query){
        .stream = request->log_stream_name,
        .from_ms = (uint64_t)request->start_time,
        .until_ms = request->has_end_time && request->end_time > 0
                        ? (uint64_t)request->end_time - 1 /* The end time is exclusive. */
                        : UINT64_MAX,
        .backward = !request->start_from_head,
        .limit = request->has_limit ? (size_t)request->limit : EVENTS_PAGE,
    };
    return read_token(request->next_token, out);
}

bool events_query_from_filter(const Logs__FilterLogEventsRequest *request, struct events_query *out)
{
    const char *prefix = request->log_stream_name_prefix;

    *out = (struct events_query){
        .prefix = prefix && *prefix ? prefix : NULL,
        .names = request->log_stream_names,
        .name_count = request->n_log_stream_names,
        .from_ms = (uint64_t)request->start_time,
        .until_ms = request->has_end_time ? (uint64_t)request->end_time : UINT64_MAX,
        .limit = request->has_limit ? (size_t)request->limit : EVENTS_PAGE,
    };
    return read_token(request->next_token, out) && !out->backward;
}

bool events_match_stream(const struct events_query *query, const char *name)
{
    if (query->stream)
        return strcmp(query->stream, name) == 0;
    for (size_t i = 0; i < query->name_count; i++)
        if (strcmp(query->names[i], name) == 0)
            return true;
    return query->name_count == 0 &&
           (!query->prefix || strncmp(name, query->prefix, strlen(query->prefix)) == 0);
}

bool events_match_position(const struct events_query *query, const struct log_line *line)
{
    int side = query->has_position ? log_line_compare(line, &query->position) : 0;

    return !query->has_position || (query->backward ? side < 0 : side > 0);
}

/* ---- PutLogEvents */

bool events_to_store(const Logs__PutLogEventsRequest *request, uint64_t now_ms,
                     uint32_t retention_days, struct events_span *out)
{
    const int64_t now = (int64_t)now_ms, kept_from = now - retention_days * DAY_MS;
    size_t old = 0, expired = 0, until = request->n_log_events;

    *out = (struct events_span){.rejected = LOGS__REJECTED_LOG_EVENTS_INFO__INIT};
    while (old < until && request->log_events[old]->timestamp < now - 14 * DAY_MS)
        old++;
    while (retention_days > 0 && expired < until &&
           request->log_events[expired]->timestamp < kept_from)
        expired++;
    while (until > 0 && request->log_events[until - 1]->timestamp > now + AHEAD_MS)
        until--;
    if (old > 0)
        SET(&out->rejected, too_old_log_event_end_index, (int32_t)old);
    if (expired > 0)
        SET(&out->rejected, expired_log_event_end_index, (int32_t)expired);
    if (until < request->n_log_events)
        SET(&out->rejected, too_new_log_event_start_index, (int32_t)until);
    out->from = old > expired ? old : expired;
    out->until = until > out->from ? until : out->from;
    return old + expired == 0 && until == request->n_log_events;
}

/* ---- merging results */

struct log_line event_position(const Logs__FoundLine *line)
{
    return (struct log_line){.time_ms = line->time_ms, .id = {line->id_high, line->id_low}};
}

static int compare(const void *a, const void *b)
{
    const struct log_line first = event_position(*(const Logs__FoundLine *const *)a);
    const struct log_line second = event_position(*(const Logs__FoundLine *const *)b);

    return log_line_compare(&first, &second);
}

/* Collect deleted streams. A manager that was down may still have lines that the others know are
 * deleted. */
static void collect_deleted(const Logs__LinesFinding *finding, struct log_batch *deleted)
{
    for (size_t i = 0; i < finding->n_deleted; i++) {
        const Logs__FoundStream *stream = finding->deleted[i];
        struct log_stream_entry *entry = log_batch_entry(deleted, stream->name ? stream->name : "");

        if (stream->deleted_ms > entry->deleted_ms)
            entry->deleted_ms = stream->deleted_ms;
    }
}

/* How far the combined results are complete, given that some managers had more than fits in a
 * reply. */
struct coverage {
    struct log_line until;
    bool is_bounded;
    /* From this time on, some managers expect more lines. UINT64_MAX if none does. */
    uint64_t complete_ms;
};

static void update_coverage(const struct events_query *query, const Logs__LinesFinding *finding,
                            struct coverage *coverage)
{
    struct log_line last;
    int side;

    if (finding->has_complete_ms && finding->complete_ms < coverage->complete_ms)
        coverage->complete_ms = finding->complete_ms;
    if (!finding->more || (finding->n_lines == 0 && !finding->has_searched_ms))
        return;
    last = finding->has_searched_ms
               ? log_time_end(finding->searched_ms)
               : event_position(finding->lines[query->backward ? 0 : finding->n_lines - 1]);
    side = coverage->is_bounded ? log_line_compare(&last, &coverage->until) : 0;
    if (!coverage->is_bounded || (query->backward ? side > 0 : side < 0))
        coverage->until = last;
    coverage->is_bounded = true;
}

static bool is_within(const struct events_query *query, const struct coverage *coverage,
                      const Logs__FoundLine *line)
{
    const struct log_line position = event_position(line);
    int side = coverage->is_bounded ? log_line_compare(&position, &coverage->until) : 0;

    return line->time_ms < coverage->complete_ms && (query->backward ? side >= 0 : side <= 0);
}

static void add_lines(const struct events_query *query, const struct coverage *coverage,
                      struct log_batch *deleted, const Logs__LinesFinding *finding,
                      struct events_found *out)
{
    for (size_t i = 0; i < finding->n_lines; i++) {
        const Logs__FoundLine *line = finding->lines[i];

        if (line->stream && line->message && is_within(query, coverage, line) &&
            line->ingested_ms > log_batch_entry(deleted, line->stream)->deleted_ms)
            out->lines[out->count++] = line;
    }
}

/* Sort the lines, remove duplicates from different managers, and apply the limit. */
static void sort_and_limit(const struct events_query *query, struct events_found *found)
{
    size_t kept = 0, over;

    qsort(found->lines, found->count, sizeof *found->lines, compare);
    for (size_t i = 0; i < found->count; i++)
        if (kept == 0 || compare(&found->lines[i], &found->lines[kept - 1]) != 0)
            found->lines[kept++] = found->lines[i];
    over = kept > query->limit ? kept - query->limit : 0;
    if (over > 0 && query->backward)
        memmove(found->lines, found->lines + over, query->limit * sizeof *found->lines);
    found->count = kept - over;
    found->more |= over > 0;
    if (over > 0)
        found->end = event_position(found->lines[query->backward ? 0 : found->count - 1]);
}

void events_merge(const struct render *render, const struct events_query *query,
                  struct events_found *out)
{
    scope(log_batch_fini) struct log_batch deleted = {0};
    struct coverage coverage = {.complete_ms = UINT64_MAX};
    size_t max_lines = 0;

    *out = (struct events_found){0};
    for (size_t i = 0; i < render->part_count; i++) {
        const Logs__LinesFinding *finding = (const void *)render->parts[i].response;

        if (!finding)
            continue;
        out->answered++;
        out->known |= finding->known;
        out->gave_up |= finding->gave_up;
        max_lines += finding->n_lines;
        collect_deleted(finding, &deleted);
        update_coverage(query, finding, &coverage);
    }
    out->lines = mem_new_array(const Logs__FoundLine *, max_lines + 1);
    out->more = coverage.is_bounded && coverage.until.time_ms < coverage.complete_ms;
    out->end = coverage.until;
    for (size_t i = 0; i < render->part_count; i++)
        if (render->parts[i].response)
            add_lines(query, &coverage, &deleted, (const void *)render->parts[i].response, out);
    sort_and_limit(query, out);
}

void events_found_fini(struct events_found *found)
{
    free(found->lines);
}
