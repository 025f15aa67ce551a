/* Renders the responses about streams and their events, by combining the replies of all
 * managers. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "proto/codec/message.h"
#include "server/api/logs/api.h"
#include "server/api/logs/events.h"
#include "server/api/logs/names.h"
#include "server/api/logs/streams.h"
#include "server/api/logs/tables.h"

/* Refuse if no manager replied. Only managers that know the group reply, and this one may learn of
 * a new group later than the others. `group` is its name or ARN. */
static int check_parts(struct render *render, const char *group)
{
    scope(log_group_record_free) State__LogGroup *record = NULL;
    scope(text_free) char *name = log_group_of(group);
    int r;

    for (size_t i = 0; i < render->part_count; i++)
        if (render->parts[i].response)
            return 0;
    r = render_find(render, &log_group_kind, name, &record);
    if (r != 0)
        return render_up(r);
    return render->part_count == 0 ? 0
                                   : render_refuse(render, COMMAND__ERROR_CODE__ERROR_SERVER,
                                                   "No manager that keeps logs can be reached.");
}

static int refuse_no_stream(struct render *render)
{
    return render_refuse(render, COMMAND__ERROR_CODE__ERROR_RESOURCE_NOT_FOUND,
                         "The specified log stream does not exist.");
}

/* ---- CreateLogStream, DeleteLogStream, PutLogEvents */

static bool has_existed(const struct render *render)
{
    for (size_t i = 0; i < render->part_count; i++) {
        const Logs__KeepFinding *finding = (const void *)render->parts[i].response;

        if (finding && finding->existed)
            return true;
    }
    return false;
}

int render_create_log_stream(struct render *render)
{
    const Logs__CreateLogStreamRequest *request = render->request;
    int r = check_parts(render, request->log_group_name);

    if (r == 0 && has_existed(render))
        r = render_refuse(render, COMMAND__ERROR_CODE__ERROR_RESOURCE_EXISTS,
                          "The specified log stream already exists");
    return render_up(r);
}

int render_delete_log_stream(struct render *render)
{
    const Logs__DeleteLogStreamRequest *request = render->request;
    int r = check_parts(render, request->log_group_name);

    return r == 0 && render->part_count > 0 && !has_existed(render) ? refuse_no_stream(render)
                                                                    : render_up(r);
}

int render_put_log_events(struct render *render)
{
    const Logs__PutLogEventsRequest *request = render->request;
    Logs__PutLogEventsResponse *response = render->response;
    scope(log_group_record_free) State__LogGroup *record = NULL;
    struct events_span span;
    int r = check_parts(render, request->log_group_name);

    if (r == 0)
        r = table_get(render->txn, &log_group_table, key_text(request->log_group_name), &record);
    if (r < 0 || render->problem)
        return render_up(r);
    response->next_sequence_token = mem_format("%056" PRIu64, render->now_ms);
    if (!events_to_store(request, render->now_ms, record ? record->retention_days : 0, &span))
        response->rejected_log_events_info =
            (Logs__RejectedLogEventsInfo *)message_copy(&span.rejected.base);
    return 0;
}

/* ---- GetLogEvents */

static void add_event(const Logs__FoundLine *line, Logs__GetLogEventsResponse *response)
{
    Logs__OutputLogEvent *event = mem_new(Logs__OutputLogEvent);

    logs__output_log_event__init(event);
    SET(event, timestamp, (int64_t)line->time_ms);
    SET(event, ingestion_time, (int64_t)line->ingested_ms);
    event->message = mem_string(line->message);
    ADD(response, events, event);
}

/* Set the tokens for the previous and next pages. If this page is empty they point to where the
 * search started, because clients stop when they get back the token that they sent. */
static void set_tokens(const struct events_query *query, const struct events_found *found,
                       Logs__GetLogEventsResponse *response)
{
    struct log_line first = query->position, last = query->position;
    char token[EVENT_TOKEN_TEXT];

    if (!query->has_position) {
        first.time_ms = last.time_ms = query->backward ? query->until_ms : query->from_ms;
        first.id.high = last.id.high = query->backward ? UINT64_MAX : 0;
    }
    if (found->count > 0) {
        first = event_position(found->lines[0]);
        last = event_position(found->lines[found->count - 1]);
    }
    event_token('f', &last, token);
    response->next_forward_token = mem_string(token);
    event_token('b', &first, token);
    response->next_backward_token = mem_string(token);
}

int render_get_log_events(struct render *render)
{
    const Logs__GetLogEventsRequest *request = render->request;
    Logs__GetLogEventsResponse *response = render->response;
    struct events_query query;
    struct events_found found;
    int r = check_parts(render, request->log_group_name ? request->log_group_name
                                                        : request->log_group_identifier);

    if (r != 0 || !events_query_from_get(request, &query))
        return render_up(r);
    events_merge(render, &query, &found);
    for (size_t i = 0; i < found.count; i++)
        add_event(found.lines[i], response);
    set_tokens(&query, &found, response);
    events_found_fini(&found);
    return found.known || found.answered == 0 ? 0 : refuse_no_stream(render);
}

/* ---- FilterLogEvents */

static void add_filtered(const Logs__FoundLine *line, Logs__FilterLogEventsResponse *response)
{
    Logs__FilteredLogEvent *event = mem_new(Logs__FilteredLogEvent);

    logs__filtered_log_event__init(event);
    event->log_stream_name = mem_string(line->stream);
    SET(event, timestamp, (int64_t)line->time_ms);
    SET(event, ingestion_time, (int64_t)line->ingested_ms);
    event->message = mem_string(line->message);
    event->event_id = mem_format("%016" PRIx64 "%016" PRIx64, line->id_high, line->id_low);
    ADD(response, events, event);
}

int render_filter_log_events(struct render *render)
{
    const Logs__FilterLogEventsRequest *request = render->request;
    Logs__FilterLogEventsResponse *response = render->response;
    struct events_query query;
    struct events_found found;
    int r = check_parts(render, request->log_group_name ? request->log_group_name
                                                        : request->log_group_identifier);

    if (r != 0 || !events_query_from_filter(request, &query))
        return render_up(r);
    events_merge(render, &query, &found);
    for (size_t i = 0; i < found.count; i++)
        add_filtered(found.lines[i], response);
    if (found.more) {
        char token[EVENT_TOKEN_TEXT];

        event_token('f', &found.end, token);
        response->next_token = mem_string(token);
    }
    events_found_fini(&found);
    if (found.gave_up)
        return render_refuse(
            render, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
            "The filter pattern takes too long on these events. Use a simpler one, or narrow the "
            "search with startTime, endTime or logStreamNames.");
    return 0;
}

/* ---- DescribeLogStreams */

static void merge_streams(const Logs__StreamsFinding *finding, struct log_batch *known)
{
    for (size_t i = 0; i < finding->n_streams; i++) {
        const Logs__FoundStream *found = finding->streams[i];
        scope(log_batch_fini) struct log_batch one = {0};
        struct log_stream_entry *entry = log_batch_entry(&one, found->name ? found->name : "");

        entry->created_ms = found->created_ms;
        entry->deleted_ms = found->deleted_ms;
        entry->oldest_ms = found->oldest_ms;
        entry->newest_ms = found->newest_ms;
        entry->ingested_ms = found->ingested_ms;
        log_batch_merge_streams(known, &one);
    }
}

static void add_stream(const struct render *render, const char *group,
                       const struct log_stream_entry *entry)
{
    Logs__DescribeLogStreamsResponse *response = render->response;
    Logs__LogStream *stream = mem_new(Logs__LogStream);
    scope(text_free) char *arn = log_group_arn(render->settings, group);

    logs__log_stream__init(stream);
    stream->log_stream_name = mem_string(entry->name);
    SET_TIME(stream, creation_time, entry->created_ms ? entry->created_ms : entry->oldest_ms);
    SET_TIME(stream, first_event_timestamp, entry->oldest_ms);
    SET_TIME(stream, last_event_timestamp, entry->newest_ms);
    SET_TIME(stream, last_ingestion_time, entry->ingested_ms);
    stream->upload_sequence_token = mem_format("%056" PRIu64, entry->ingested_ms);
    stream->arn = mem_format("%s:log-stream:%s", arn, entry->name);
    SET(stream, stored_bytes, 0); /* As in AWS, which no longer reports it. */
    ADD(response, log_streams, stream);
}

int render_describe_log_streams(struct render *render)
{
    const Logs__DescribeLogStreamsRequest *request = render->request;
    Logs__DescribeLogStreamsResponse *response = render->response;
    const char *requested =
        request->log_group_name ? request->log_group_name : request->log_group_identifier;
    scope(text_free) char *group = log_group_of(requested);
    scope(log_batch_fini) struct log_batch known = {0};
    const struct log_stream_entry **chosen;
    struct streams_query query;
    size_t count;
    int r = check_parts(render, requested);

    if (r != 0 || !streams_query_of(request, &query))
        return render_up(r);
    for (size_t i = 0; i < render->part_count; i++)
        if (render->parts[i].response)
            merge_streams((const void *)render->parts[i].response, &known);
    count = streams_select(&query, &known, &chosen);
    for (size_t i = 0; i < count && i < query.limit; i++)
        add_stream(render, group, chosen[i]);
    if (count > query.limit)
        response->next_token = streams_token(&query, chosen[query.limit - 1]);
    free(chosen);
    return 0;
}
