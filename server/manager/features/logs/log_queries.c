/* Answers the fan-out queries about log streams and their events from this manager's own store. */
#include <errno.h>
#include <stdlib.h>

#include "proto/codec/message.h"
#include "server/api/logs/api.h"
#include "server/api/logs/events.h"
#include "server/api/logs/names.h"
#include "server/api/logs/pattern.h"
#include "server/api/logs/streams.h"
#include "server/api/logs/tables.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/consensus/core/visibility.h"
#include "server/consensus/members/inquiries.h"
#include "server/manager/core_loop.h"
#include "server/manager/features/logs/log_service_internal.h"
#include "server/manager/features/logs/task_streams.h"

enum {
    INDEX_BITS = 16, /* Bits for an event's index in the low half of its id. */
    /* A manager that responds after INQUIRY_MS counts as having no lines, so a search ends its page
     * early. A search whose pattern is too slow for that is abandoned. */
    STOP_AFTER_MS = INQUIRY_MS / 5,
    GIVE_UP_AFTER_MS = INQUIRY_MS * 3 / 5,
};

/* The context of a query, with its log group. */
struct group_query {
    struct log_service *service;
    const State__LogGroup *group;
    uint64_t now_ms;
};

/* Return the oldest time that the group retains. */
static uint64_t retention_start_ms(const struct group_query *group_query)
{
    uint64_t span_ms = (uint64_t)group_query->group->retention_days * 86400000;

    return span_ms > 0 && span_ms < group_query->now_ms ? group_query->now_ms - span_ms : 0;
}

/* ---- writes */

static bool has_stream(const struct group_query *group_query, const char *name)
{
    scope(log_batch_fini) struct log_batch known = {0};

    log_store_streams(group_query->service->store, group_query->group->id, false, &known);
    return log_stream_is_live(log_batch_entry(&known, name));
}

static int update_stream(const struct group_query *group_query, const char *name, bool deletes,
                         ProtobufCMessage *finding)
{
    scope(log_batch_fini) struct log_batch lines = {0};
    struct log_stream_entry *entry = log_batch_entry(&lines, name);
    Logs__KeepFinding *answer = (Logs__KeepFinding *)finding;

    SET(answer, existed, has_stream(group_query, name));
    if (answer->existed != deletes) /* Already in the desired state. */
        return 0;
    if (deletes)
        entry->deleted_ms = group_query->now_ms;
    else
        entry->created_ms = group_query->now_ms;
    return err_up(log_service_append(group_query->service, group_query->group->id, &lines));
}

static int create_stream(const struct group_query *group_query, const ProtobufCMessage *message,
                         ProtobufCMessage *finding)
{
    const Logs__CreateLogStreamRequest *request = (const void *)message;

    return err_up(update_stream(group_query, request->log_stream_name, false, finding));
}

static int delete_stream(const struct group_query *group_query, const ProtobufCMessage *message,
                         ProtobufCMessage *finding)
{
    const Logs__DeleteLogStreamRequest *request = (const void *)message;

    return err_up(update_stream(group_query, request->log_stream_name, true, finding));
}

static int put_events(const struct group_query *group_query, const ProtobufCMessage *message,
                      ProtobufCMessage *finding)
{
    const Logs__PutLogEventsRequest *request = (const void *)message;
    scope(log_batch_fini) struct log_batch lines = {0};
    uint32_t stream = log_batch_stream(&lines, request->log_stream_name);
    const uint64_t put = (uint64_t)request->put_id, low = (1u << INDEX_BITS) - 1;
    struct events_span span;
    int r;

    (void)finding;
    events_to_store(request, group_query->now_ms, group_query->group->retention_days, &span);
    for (size_t i = span.from; i < span.until; i++) {
        const Logs__InputLogEvent *event = request->log_events[i];
        const struct log_line line = {
            .time_ms = (uint64_t)event->timestamp,
            .ingested_ms = group_query->now_ms,
            .id = {group_query->now_ms << INDEX_BITS | (put & low), (put & ~low) | (i + 1)},
            .stream = stream,
        };

        log_batch_add(&lines, &line, text_bytes(event->message));
    }
    r = lines.count == 0 ? 0
                         : log_service_append(group_query->service, group_query->group->id, &lines);
    if (r == 0)
        log_service_count(group_query->service, group_query->group, &lines,
                          &(struct tally_run){lines.count, group_query->now_ms}, 1,
                          &(uint64_t){TALLIES_CALL_US});
    return err_up(r);
}

/* ---- searching */

struct search_state {
    const struct events_query *query;
    const struct log_pattern *pattern; /* NULL matches everything. */
    uint64_t begun_ms;
    bool gave_up;
};

static bool should_stop(void *context)
{
    return core_loop_now_ms() - ((const struct search_state *)context)->begun_ms >= STOP_AFTER_MS;
}

static bool wants_stream(void *context, const char *name)
{
    return events_match_stream(((const struct search_state *)context)->query, name);
}

static bool wants_line(void *context, const struct log_line *line, struct bytes text)
{
    struct search_state *search_state = context;

    if (!events_match_position(search_state->query, line))
        return false;
    if (!search_state->pattern)
        return true;
    search_state->gave_up = core_loop_now_ms() - search_state->begun_ms >= GIVE_UP_AFTER_MS;
    return !search_state->gave_up && log_pattern_matches(search_state->pattern, text);
}

static Logs__FoundStream *stream_new(const struct log_stream_entry *entry)
{
    Logs__FoundStream *stream = mem_new(Logs__FoundStream);

    logs__found_stream__init(stream);
    stream->name = mem_string(entry->name);
    SET(stream, created_ms, entry->created_ms);
    SET(stream, deleted_ms, entry->deleted_ms);
    SET(stream, oldest_ms, entry->oldest_ms);
    SET(stream, newest_ms, entry->newest_ms);
    SET(stream, ingested_ms, entry->ingested_ms);
    return stream;
}

/* Takes ownership of the strings in `found`. */
static Logs__FoundLine *line_new(struct log_found *found)
{
    Logs__FoundLine *line = mem_new(Logs__FoundLine);

    logs__found_line__init(line);
    SET(line, time_ms, found->line.time_ms);
    SET(line, ingested_ms, found->line.ingested_ms);
    SET(line, id_high, found->line.id.high);
    SET(line, id_low, found->line.id.low);
    line->stream = steal(found->stream);
    line->message = steal(found->text);
    return line;
}

static void answer_page(const struct group_query *group_query, struct log_page *page,
                        Logs__LinesFinding *finding)
{
    scope(log_batch_fini) struct log_batch deleted = {0};

    log_page_end(page);
    SET(finding, more, page->is_truncated);
    finding->has_searched_ms = log_page_was_stopped(page, &finding->searched_ms);
    for (size_t i = 0; i < page->count; i++)
        ADD(finding, lines, line_new(&page->items[i]));
    log_store_streams(group_query->service->store, group_query->group->id, true, &deleted);
    for (size_t i = 0; i < deleted.stream_count; i++)
        ADD(finding, deleted, stream_new(&deleted.streams[i]));
}

static void search(const struct group_query *group_query, const struct events_query *query,
                   const struct log_pattern *pattern, Logs__LinesFinding *finding)
{
    struct search_state search_state = {query, pattern, core_loop_now_ms(), false};
    uint64_t retained_ms = retention_start_ms(group_query);
    struct log_search criteria = {
        .group = group_query->group->id,
        .from_ms = query->from_ms > retained_ms ? query->from_ms : retained_ms,
        .until_ms = query->until_ms,
        .stream = query->stream,
        .wants_stream = wants_stream,
        .wants = wants_line,
        .should_stop = query->stream ? NULL : should_stop, /* GetLogEvents ends at an empty page. */
        .context = &search_state,
    };
    struct log_page page = {
        .max_lines = query->limit, .max_bytes = EVENTS_PAGE_BYTES, .backward = query->backward};

    if (pattern)
        criteria.word_count = log_pattern_words(pattern, &criteria.words);
    log_store_search(group_query->service->store, &criteria, &page);
    answer_page(group_query, &page, finding);
    SET(finding, gave_up, search_state.gave_up);
    log_page_fini(&page);
}

static int get_events(const struct group_query *group_query, const ProtobufCMessage *message,
                      ProtobufCMessage *finding)
{
    const Logs__GetLogEventsRequest *request = (const void *)message;
    Logs__LinesFinding *answer = (Logs__LinesFinding *)finding;
    struct events_query query;

    if (!events_query_from_get(request, &query))
        return err_new(-EPROTO);
    search(group_query, &query, NULL, answer);
    SET(answer, known, answer->n_lines > 0 || has_stream(group_query, request->log_stream_name));
    return 0;
}

/* Exclude the period for which lines are still expected (log_writers.h). Do this before the search,
 * so that it finds all lines up to the reported time. */
static void exclude_incomplete(const struct group_query *group_query, struct events_query *query,
                               Logs__LinesFinding *finding)
{
    uint64_t complete_ms = log_writers_complete_ms(group_query->service->writers,
                                                   group_query->group->id, group_query->now_ms);

    if (complete_ms == UINT64_MAX)
        return;
    SET(finding, complete_ms, complete_ms);
    query->until_ms = complete_ms - 1;
}

static int filter_events(const struct group_query *group_query, const ProtobufCMessage *message,
                         ProtobufCMessage *finding)
{
    const Logs__FilterLogEventsRequest *request = (const void *)message;
    scope(log_pattern_free) struct log_pattern *pattern = NULL;
    scope(text_free) char *problem = NULL;
    struct events_query query;

    if (!events_query_from_filter(request, &query) ||
        log_pattern_parse(request->filter_pattern, &pattern, &problem) != 0)
        return err_new(-EPROTO);
    if (!request->has_end_time)
        exclude_incomplete(group_query, &query, (Logs__LinesFinding *)finding);
    search(group_query, &query, pattern, (Logs__LinesFinding *)finding);
    return 0;
}

static int describe_streams(const struct group_query *group_query, const ProtobufCMessage *message,
                            ProtobufCMessage *finding)
{
    Logs__StreamsFinding *answer = (Logs__StreamsFinding *)finding;
    scope(log_batch_fini) struct log_batch known = {0};
    const struct log_stream_entry **chosen;
    struct streams_query query;
    size_t count;

    if (!streams_query_of((const void *)message, &query))
        return err_new(-EPROTO);
    log_store_streams(group_query->service->store, group_query->group->id, false, &known);
    count = streams_select(&query, &known, &chosen);
    for (size_t i = 0; i < count; i++)
        ADD(answer, streams, stream_new(chosen[i]));
    free(chosen);
    return 0;
}

/* ---- dispatch */

static const struct {
    const ProtobufCMessageDescriptor *request;
    int (*answer)(const struct group_query *group_query, const ProtobufCMessage *request,
                  ProtobufCMessage *finding);
} rows[] = {
    {&logs__create_log_stream_request__descriptor, create_stream},
    {&logs__delete_log_stream_request__descriptor, delete_stream},
    {&logs__put_log_events_request__descriptor, put_events},
    {&logs__get_log_events_request__descriptor, get_events},
    {&logs__filter_log_events_request__descriptor, filter_events},
    {&logs__describe_log_streams_request__descriptor, describe_streams},
};

/* Return whether to wait for what the leader has applied. A lagging follower may know a deleted
 * group instead of the new one with the same name. Without a leader, logs are served anyway. Events
 * need no wait: they follow the creation of their stream, for which the managers caught up. */
static bool should_catch_up(const struct log_service *service, const ProtobufCMessage *request)
{
    struct core_status status;

    core_status(service->core, &status);
    return status.leader != 0 && request->descriptor != &logs__put_log_events_request__descriptor;
}

/* Look up the group that a request names. A follower may get the request before it has applied the
 * group's creation. Return -ENOENT if this manager does not know the group. */
static int find_group(const struct log_service *service, const ProtobufCMessage *request,
                      State__LogGroup **out)
{
    const char *group_name = access_text_in(request, "log_group_name");
    scope(text_free) char *name =
        log_group_of(group_name ? group_name : access_text_in(request, "log_group_identifier"));
    const struct core_handle handle = CORE_HANDLE(service->core);
    bool catches_up = should_catch_up(service, request);
    scope(txn_abort) struct txn *txn = NULL;
    int r = 0;

    if (!catches_up || read_linearizable(&handle, service->env, &txn) != 0)
        r = read_stale(service->env, &txn);
    if (r == 0)
        r = table_get(txn, &log_group_table, key_text(name), out);
    txn_abort(steal(txn));
    if (r == TABLE_ABSENT && !catches_up && read_linearizable(&handle, service->env, &txn) == 0)
        r = table_get(txn, &log_group_table, key_text(name), out);
    return r == TABLE_ABSENT ? -ENOENT : err_up(r);
}

int log_service_answer(void *context, const struct peer_query *peer_query, struct buffer *out)
{
    const struct operation *operation = operation_named(peer_query->action);
    scope(message_free) ProtobufCMessage *request = NULL, *finding = NULL;
    scope(log_group_record_free) State__LogGroup *group = NULL;
    int r;

    for (size_t i = 0; operation && i < sizeof rows / sizeof *rows; i++) {
        if (rows[i].request != operation->request)
            continue;
        r = context ? peer_query_unpack(peer_query, operation, &request) : err_new(-ENOENT);
        if (r == 0)
            r = find_group(context, request, &group);
        if (r < 0)
            return err_up(r);
        finding = message_new(operation->finding);
        r = rows[i].answer(&(struct group_query){context, group, peer_query->at_ms}, request,
                           finding);
        if (r == 0)
            peer_query_pack(finding, out);
        return err_up(r);
    }
    return task_streams_answer(context, peer_query, out);
}
