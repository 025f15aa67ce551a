/* Validates CloudWatch Logs requests about streams and their events (logs.proto). */
#include <string.h>

#include "proto/logs.pb-c.h"
#include "server/api/logs/api.h"
#include "server/api/logs/events.h"
#include "server/api/logs/names.h"
#include "server/api/logs/pattern.h"
#include "server/api/logs/streams.h"

enum {
    PUT_BYTES = 1 << 20,
    EVENT_BYTES = 26, /* The overhead that AWS counts per event, in addition to its text. */
    STREAM_NAMES_MAX = 100,
    DAY_MS = 86400000,
};

/* ---- members that several requests share */

/* Check a group given by name or, where the operation allows it, by an identifier, which may be an
 * ARN. */
static void check_group(struct check *check, const char *name, const char *identifier)
{
    scope(text_free) char *group = log_group_of(name ? name : identifier);

    if (name && identifier)
        check_parameter(check, "logGroupName and logGroupIdentifier cannot be used together.");
    if (!group || (name && strcmp(group, name) != 0))
        check_parameter(check,
                        "Value '" QUOTED "' at 'logGroupName' is not a valid log group name.",
                        name         ? name
                        : identifier ? identifier
                                     : "");
}

static void check_stream(struct check *check, const char *name)
{
    size_t len = name ? strnlen(name, LOG_STREAM_CHARS + 1) : 0;

    if (len == 0 || len > LOG_STREAM_CHARS || strpbrk(name, ":*"))
        check_parameter(
            check,
            "Value '" QUOTED
            "' at 'logStreamName' is invalid: it must have 1 to %d characters, without : or *.",
            name ? name : "", LOG_STREAM_CHARS);
}

static void refuse_token(struct check *check)
{
    check_parameter(check, "%s", logs_api.bad_token);
}

/* ---- streams */

void validate_log_stream(struct check *check, const void *message)
{
    check_group(check, access_text_in(message, "log_group_name"), NULL);
    check_stream(check, access_text_in(message, "log_stream_name"));
}

void validate_describe_log_streams(struct check *check, const void *message)
{
    const Logs__DescribeLogStreamsRequest *request = message;
    const char *order = request->order_by && *request->order_by ? request->order_by : NULL;
    struct streams_query query;

    check_group(check, request->log_group_name, request->log_group_identifier);
    if (request->log_stream_name_prefix && *request->log_stream_name_prefix)
        check_stream(check, request->log_stream_name_prefix);
    if (order && strcmp(order, "LogStreamName") != 0 && strcmp(order, "LastEventTime") != 0)
        check_parameter(check, "orderBy must be LogStreamName or LastEventTime.");
    check_range(check, "limit", request->has_limit, request->limit, 1, STREAMS_PAGE);
    if (!streams_query_of(request, &query))
        refuse_token(check);
    else if (query.by_time && *query.prefix)
        check_parameter(check, "Cannot order by LastEventTime with a logStreamNamePrefix.");
}

/* ---- events */

static void check_events(struct check *check, const Logs__PutLogEventsRequest *request)
{
    size_t bytes = 0;
    int64_t before = 0;

    for (size_t i = 0; i < request->n_log_events && !check->problem; i++) {
        const Logs__InputLogEvent *event = request->log_events[i];

        if (!event->has_timestamp || event->timestamp < 0 || !event->message || !*event->message)
            check_parameter(check, "logEvents: each event must have a timestamp and a message.");
        else if (event->timestamp < before)
            check_parameter(check, "Log events in a single PutLogEvents request must be in "
                                   "chronological order.");
        else
            bytes += strlen(event->message) + EVENT_BYTES;
        before = event->timestamp;
    }
    if (!check->problem && before - request->log_events[0]->timestamp > DAY_MS)
        check_parameter(check, "The batch of log events in a single PutLogEvents request cannot "
                               "span more than 24 hours.");
    if (bytes > PUT_BYTES)
        check_parameter(check, "Upload too large: %zu bytes exceeds limit of %d", bytes, PUT_BYTES);
}

void validate_put_log_events(struct check *check, const void *message)
{
    const Logs__PutLogEventsRequest *request = message;

    validate_log_stream(check, message);
    if (request->n_log_events == 0 || request->n_log_events > EVENTS_PAGE)
        check_parameter(check, "logEvents must have 1 to %d events.", EVENTS_PAGE);
    else
        check_events(check, request);
}

int prepare_put_log_events(ProtobufCMessage *message, random_source *random_fill, char *secret)
{
    Logs__PutLogEventsRequest *request = (Logs__PutLogEventsRequest *)message;

    (void)secret; /* Only used for tokens. */
    request->has_put_id = true;
    return err_up(random_fill(&request->put_id, sizeof request->put_id));
}

void validate_get_log_events(struct check *check, const void *message)
{
    const Logs__GetLogEventsRequest *request = message;
    struct events_query query;

    check_group(check, request->log_group_name, request->log_group_identifier);
    check_stream(check, request->log_stream_name);
    check_range(check, "startTime", request->has_start_time, request->start_time, 0, INT64_MAX);
    check_range(check, "endTime", request->has_end_time, request->end_time, 0, INT64_MAX);
    check_range(check, "limit", request->has_limit, request->limit, 1, EVENTS_PAGE);
    if (!events_query_from_get(request, &query))
        refuse_token(check);
}

void validate_filter_log_events(struct check *check, const void *message)
{
    const Logs__FilterLogEventsRequest *request = message;
    scope(log_pattern_free) struct log_pattern *pattern = NULL;
    scope(text_free) char *problem = NULL;
    struct events_query query;

    check_group(check, request->log_group_name, request->log_group_identifier);
    check_count(check, "logStreamNames", request->n_log_stream_names, STREAM_NAMES_MAX);
    for (size_t i = 0; i < request->n_log_stream_names && !check->problem; i++)
        check_stream(check, request->log_stream_names[i]);
    if (request->log_stream_name_prefix && *request->log_stream_name_prefix) {
        check_stream(check, request->log_stream_name_prefix);
        if (request->n_log_stream_names > 0)
            check_parameter(check,
                            "logStreamNames and logStreamNamePrefix cannot be used together.");
    }
    check_range(check, "startTime", request->has_start_time, request->start_time, 0, INT64_MAX);
    check_range(check, "endTime", request->has_end_time, request->end_time, 0, INT64_MAX);
    check_range(check, "limit", request->has_limit, request->limit, 1, EVENTS_PAGE);
    if (log_pattern_parse(request->filter_pattern, &pattern, &problem) != 0)
        check_parameter(check, "%s", problem);
    if (!events_query_from_filter(request, &query))
        refuse_token(check);
}
