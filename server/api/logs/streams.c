#include "server/api/logs/streams.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/base64.h"
#include "server/base/mem.h"

/* ---- tokens: time and name of the last stream, in base64 */

char *streams_token(const struct streams_query *query, const struct log_stream_entry *last)
{
    scope(text_free) char *plain =
        mem_format("%" PRIu64 " %s", query->by_time ? last->newest_ms : 0, last->name);
    scope(buffer_fini) struct buffer token = {0};

    base64_append((struct bytes){plain, strlen(plain)}, &token);
    return mem_string(buffer_text(&token));
}

static bool read_token(const char *token, struct streams_query *query)
{
    scope(buffer_fini) struct buffer plain = {0};
    const char *text;
    char *end;

    if (!token || !*token)
        return true;
    if (!base64_read(token, &plain))
        return false;
    text = buffer_text(&plain);
    query->position_ms = strtoull(text, &end, 10);
    if (end == text || *end != ' ' || strlen(end + 1) > LOG_STREAM_CHARS)
        return false;
    snprintf(query->position, sizeof query->position, "%s", end + 1);
    query->has_position = true;
    return true;
}

bool streams_query_of(const Logs__DescribeLogStreamsRequest *request, struct streams_query *out)
{
    *out = (struct streams_query){
        .prefix = request->log_stream_name_prefix ? request->log_stream_name_prefix : "",
        .by_time = request->order_by && strcmp(request->order_by, "LastEventTime") == 0,
        .descending = request->descending,
        .limit = request->has_limit ? (size_t)request->limit : STREAMS_PAGE,
    };
    return read_token(request->next_token, out);
}

/* ---- listings */

bool log_stream_is_live(const struct log_stream_entry *stream)
{
    return stream->created_ms > stream->deleted_ms || stream->ingested_ms > stream->deleted_ms;
}

static int compare_by_name(const void *a, const void *b)
{
    return strcmp((*(const struct log_stream_entry *const *)a)->name,
                  (*(const struct log_stream_entry *const *)b)->name);
}

static int compare_by_time(const void *a, const void *b)
{
    const struct log_stream_entry *first = *(const struct log_stream_entry *const *)a;
    const struct log_stream_entry *second = *(const struct log_stream_entry *const *)b;

    if (first->newest_ms != second->newest_ms)
        return first->newest_ms < second->newest_ms ? -1 : 1;
    return compare_by_name(a, b);
}

static bool is_wanted(const struct streams_query *query, const struct log_stream_entry *stream)
{
    struct log_stream_entry position = {.name = (char *)(uintptr_t)query->position,
                                        .newest_ms = query->position_ms};
    const struct log_stream_entry *at = &position;
    int side;

    if (!log_stream_is_live(stream) ||
        strncmp(stream->name, query->prefix, strlen(query->prefix)) != 0)
        return false;
    side = query->by_time ? compare_by_time(&stream, &at) : compare_by_name(&stream, &at);
    return !query->has_position || (query->descending ? side < 0 : side > 0);
}

size_t streams_select(const struct streams_query *query, const struct log_batch *known,
                      const struct log_stream_entry ***out)
{
    const struct log_stream_entry **chosen =
        mem_new_array(const struct log_stream_entry *, known->stream_count + 1);
    size_t count = 0;

    for (size_t i = 0; i < known->stream_count; i++)
        if (is_wanted(query, &known->streams[i]))
            chosen[count++] = &known->streams[i];
    qsort(chosen, count, sizeof *chosen, query->by_time ? compare_by_time : compare_by_name);
    for (size_t i = 0; query->descending && i < count / 2; i++) {
        const struct log_stream_entry *other = chosen[i];

        chosen[i] = chosen[count - 1 - i];
        chosen[count - 1 - i] = other;
    }
    *out = chosen;
    return count > query->limit ? query->limit + 1 : count;
}
