/* Tests merging log events and streams from several managers into one page without duplicates. */
#include <string.h>

#include "server/api/logs/events.h"
#include "server/api/logs/names.h"
#include "server/api/logs/streams.h"
#include "server/base/mem.h"
#include "tests/unit/cases.h"

enum { MAX_LINES = 8 };

/* One manager's result: lines of stream "s" with these timestamps, terminated by 0. */
struct part {
    uint64_t times[MAX_LINES];
    bool more;
    uint64_t deleted_ms;
    uint64_t complete_ms; /* 0: it expects no more lines. */
};

#define ALL(...)                                                                                   \
    {                                                                                              \
        {__VA_ARGS__}, false, 0, 0                                                                 \
    }
#define SOME(...)                                                                                  \
    {                                                                                              \
        {__VA_ARGS__}, true, 0, 0                                                                  \
    }

static Logs__LinesFinding *finding_new(const struct part *part)
{
    Logs__LinesFinding *finding = mem_new(Logs__LinesFinding);

    logs__lines_finding__init(finding);
    finding->more = part->more;
    finding->has_complete_ms = part->complete_ms > 0;
    finding->complete_ms = part->complete_ms;
    for (size_t i = 0; i < MAX_LINES && part->times[i]; i++) {
        Logs__FoundLine *line = mem_new(Logs__FoundLine);

        logs__found_line__init(line);
        line->time_ms = line->id_low = part->times[i];
        line->ingested_ms = part->times[i];
        line->stream = mem_string("s");
        line->message = mem_format("%u", (unsigned)part->times[i]);
        ADD(finding, lines, line);
    }
    if (part->deleted_ms > 0) {
        Logs__FoundStream *stream = mem_new(Logs__FoundStream);

        logs__found_stream__init(stream);
        stream->name = mem_string("s");
        stream->deleted_ms = part->deleted_ms;
        ADD(finding, deleted, stream);
    }
    return finding;
}

static const struct {
    struct part parts[3];
    size_t part_count;
    bool backward;
    size_t limit;
    const char *expected; /* Ends with * if there are more lines. */
} rows[] = {
    {{ALL(1, 2, 3), ALL(1, 2, 3)}, 2, false, 10, "1 2 3 "},
    {{ALL(1, 3), ALL(2, 3)}, 2, false, 10, "1 2 3 "},
    {{ALL(1, 2, 3)}, 1, false, 2, "1 2 *"},
    {{ALL(1, 2, 3)}, 1, true, 2, "2 3 *"},
    /* One result is truncated, so the merged lines after its last line would be incomplete. */
    {{SOME(1, 2), ALL(1, 2, 5)}, 2, false, 10, "1 2 *"},
    {{SOME(4, 5), ALL(2, 4, 5)}, 2, true, 10, "4 5 *"},
    /* One manager was down when the stream was deleted. */
    {{ALL(1, 2, 9), {{9}, false, 5, 0}}, 2, false, 10, "9 "},
    /* One manager still expects lines from time 3 on; a reader that saw later lines would skip
     * them. */
    {{ALL(1, 3, 4), {{2}, false, 0, 3}}, 2, false, 10, "1 2 "},
    {{SOME(1, 3, 4), {{2}, false, 0, 3}}, 2, false, 10, "1 2 "},
    {{SOME(1), {{2}, false, 0, 3}}, 2, false, 10, "1 *"},
};

TEST(the_managers_results_are_merged_into_one_page, .rows = ROWS(rows))
{
    struct manager_part parts[3] = {{NULL, NULL}};
    struct render render = {.parts = parts, .part_count = 3};
    const struct events_query query = {
        .until_ms = UINT64_MAX, .backward = rows[_i].backward, .limit = rows[_i].limit};
    scope(buffer_fini) struct buffer seen = {0};
    struct events_found found;

    for (size_t i = 0; i < rows[_i].part_count; i++)
        parts[i].response = &finding_new(&rows[_i].parts[i])->base;
    events_merge(&render, &query, &found);
    for (size_t i = 0; i < found.count; i++)
        buffer_append_format(&seen, "%s ", found.lines[i]->message);
    buffer_append_text(&seen, found.more ? "*" : "");
    ck_assert_str_eq(buffer_text(&seen), rows[_i].expected);
    ck_assert_uint_eq(found.answered, rows[_i].part_count);
    events_found_fini(&found);
    for (size_t i = 0; i < rows[_i].part_count; i++)
        logs__lines_finding__free_unpacked((Logs__LinesFinding *)(uintptr_t)parts[i].response,
                                           NULL);
}

TEST(a_page_ends_where_the_slowest_manager_has_stopped, .first_row = 1, .rows = 4)
{
    Logs__LinesFinding *slow = finding_new(&(struct part)SOME(0));
    Logs__LinesFinding *fast = finding_new(&(struct part)ALL(1, 2, 7));
    struct manager_part parts[] = {{"slow", &slow->base}, {"fast", &fast->base}};
    struct render render = {.parts = parts, .part_count = 2};
    struct events_query query = {.until_ms = UINT64_MAX, .limit = (size_t)_i};
    struct events_found found;

    SET(slow, searched_ms, 5);
    events_merge(&render, &query, &found);
    ck_assert(found.more);
    ck_assert_uint_eq(found.count, _i == 1 ? 1 : 2);
    ck_assert_uint_eq(found.end.time_ms, _i == 1 ? 1 : 5);
    events_found_fini(&found);
    logs__lines_finding__free_unpacked(slow, NULL);
    logs__lines_finding__free_unpacked(fast, NULL);
}

TEST(a_page_goes_on_behind_the_one_before)
{
    const struct log_line at = {.time_ms = 50, .id = {1, 2}}, same = {.time_ms = 50, .id = {1, 3}};
    Logs__GetLogEventsRequest request = LOGS__GET_LOG_EVENTS_REQUEST__INIT;
    char token[EVENT_TOKEN_TEXT];
    struct events_query query;

    SET(&request, start_time, 10);
    SET(&request, end_time, 100);
    ck_assert(events_query_from_get(&request, &query));
    ck_assert(query.backward && query.from_ms == 10 && query.until_ms == 99);
    SET(&request, start_from_head, true);
    ck_assert(events_query_from_get(&request, &query) && !query.backward);
    event_token('f', &at, token);
    request.next_token = token;
    ck_assert(events_query_from_get(&request, &query));
    ck_assert(query.from_ms == 50 && !events_match_position(&query, &at) &&
              events_match_position(&query, &same));
    event_token('b', &same, token);
    ck_assert(events_query_from_get(&request, &query) && query.backward);
    ck_assert(query.until_ms == 50 && events_match_position(&query, &at) &&
              !events_match_position(&query, &same));
    token[5] = 'x';
    ck_assert(!events_query_from_get(&request, &query));
}

TEST(streams_are_searched_by_name_or_beginning)
{
    char *names[] = {(char *)"a/1", (char *)"b"};
    Logs__FilterLogEventsRequest request = LOGS__FILTER_LOG_EVENTS_REQUEST__INIT;
    struct events_query query;

    ck_assert(events_query_from_filter(&request, &query) && events_match_stream(&query, "any"));
    request.log_stream_name_prefix = (char *)"a/";
    ck_assert(events_query_from_filter(&request, &query));
    ck_assert(events_match_stream(&query, "a/2") && !events_match_stream(&query, "b"));
    request.log_stream_name_prefix = NULL;
    request.log_stream_names = names;
    request.n_log_stream_names = 2;
    ck_assert(events_query_from_filter(&request, &query));
    ck_assert(events_match_stream(&query, "b") && !events_match_stream(&query, "a/2"));
}

TEST(events_that_are_too_old_or_in_the_future_are_rejected)
{
    const int64_t day_ms = 86400000, now_ms = 100 * day_ms;
    Logs__InputLogEvent events[4], *all[4];
    Logs__PutLogEventsRequest request = LOGS__PUT_LOG_EVENTS_REQUEST__INIT;
    const int64_t times[] = {now_ms - 15 * day_ms, now_ms - 3 * day_ms, now_ms, now_ms + day_ms};
    struct events_span span;

    for (size_t i = 0; i < 4; i++) {
        logs__input_log_event__init(&events[i]);
        SET(&events[i], timestamp, times[i]);
        all[i] = &events[i];
    }
    request.log_events = all;
    request.n_log_events = 4;
    ck_assert(!events_to_store(&request, (uint64_t)now_ms, 0, &span));
    ck_assert(span.from == 1 && span.until == 3 && !span.rejected.has_expired_log_event_end_index);
    ck_assert_int_eq(span.rejected.too_old_log_event_end_index, 1);
    ck_assert_int_eq(span.rejected.too_new_log_event_start_index, 3);
    ck_assert(!events_to_store(&request, (uint64_t)now_ms, 1, &span));
    ck_assert(span.from == 2 && span.rejected.expired_log_event_end_index == 2);
    request.log_events = all + 1;
    request.n_log_events = 2;
    ck_assert(events_to_store(&request, (uint64_t)now_ms, 0, &span));
}

/* Check the names of the selected streams, formatted as "a b ". */
static void ck_assert_chosen(const struct streams_query *query, const struct log_batch *known,
                             const char *expected)
{
    const struct log_stream_entry **chosen;
    size_t count = streams_select(query, known, &chosen);
    scope(buffer_fini) struct buffer seen = {0};

    for (size_t i = 0; i < count; i++)
        buffer_append_format(&seen, "%s ", chosen[i]->name);
    ck_assert_str_eq(buffer_text(&seen), expected);
    free(chosen);
}

TEST(streams_are_chosen_and_sorted)
{
    scope(log_batch_fini) struct log_batch known = {0};
    Logs__DescribeLogStreamsRequest request = LOGS__DESCRIBE_LOG_STREAMS_REQUEST__INIT;
    scope(text_free) char *token = NULL;
    struct streams_query query;

    log_batch_entry(&known, "b/1")->created_ms = 1;
    log_batch_entry(&known, "a")->ingested_ms = log_batch_entry(&known, "a")->newest_ms = 7;
    log_batch_entry(&known, "b/2")->ingested_ms = log_batch_entry(&known, "b/2")->newest_ms = 5;
    log_batch_entry(&known, "gone")->ingested_ms = log_batch_entry(&known, "gone")->deleted_ms = 5;
    ck_assert(streams_query_of(&request, &query));
    ck_assert_chosen(&query, &known, "a b/1 b/2 ");
    token = streams_token(&query, log_batch_entry(&known, "b/1"));
    request.next_token = token;
    ck_assert(streams_query_of(&request, &query));
    ck_assert_chosen(&query, &known, "b/2 ");
    request.next_token = NULL;
    request.log_stream_name_prefix = (char *)"b/";
    ck_assert(streams_query_of(&request, &query));
    ck_assert_chosen(&query, &known, "b/1 b/2 ");
    request.log_stream_name_prefix = NULL;
    request.order_by = (char *)"LastEventTime";
    SET(&request, descending, true);
    ck_assert(streams_query_of(&request, &query));
    ck_assert_chosen(&query, &known, "a b/2 b/1 ");
    request.next_token = (char *)"?";
    ck_assert(!streams_query_of(&request, &query));
}

TEST(groups_are_named_by_arn_too)
{
    scope(text_free) char *plain = log_group_of("/ecs/web");
    scope(text_free) char *arn = log_group_of("arn:aws:logs:us-east-1:1:log-group:/ecs/web:*");

    ck_assert_str_eq(plain, "/ecs/web");
    ck_assert_str_eq(arn, "/ecs/web");
    ck_assert_ptr_null(log_group_of("arn:aws:logs:us-east-1:1:log-group:a:log-stream:b"));
    ck_assert_ptr_null(log_group_of("a b"));
    ck_assert_ptr_null(log_group_of(NULL));
}
