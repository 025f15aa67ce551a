/* Validates CloudWatch Logs requests about streams and their events (logs.proto). */
#include <string.h>

#include "proto/codec/message.h"
#include "proto/logs.pb-c.h"
#include "server/api/kit/fields.h"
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
static void check_group(struct check *check, const char *identifier)
{
    const char *name = field_text(check->request, "log_group_name");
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

static void check_group_by_name(struct check *check, const void *request)
{
    (void)request;
    check_group(check, NULL);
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

static void check_prefix(struct check *check, const char *prefix)
{
    if (prefix && *prefix)
        check_stream(check, prefix);
}

static void refuse_token(struct check *check)
{
    check_parameter(check, "%s", logs_api.bad_token);
}

/* ---- streams */

static void check_streams_query(struct check *check, const void *request)
{
    struct streams_query query;

    if (!streams_query_of(request, &query))
        refuse_token(check);
    else if (query.by_time && *query.prefix)
        check_parameter(check, "Cannot order by LastEventTime with a logStreamNamePrefix.");
}

/* ---- events */

static void check_events(struct check *check, const void *message)
{
    const Logs__PutLogEventsRequest *request = message;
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

int prepare_put_log_events(ProtobufCMessage *message, random_source *random_fill, char *secret)
{
    Logs__PutLogEventsRequest *request = (Logs__PutLogEventsRequest *)message;

    (void)secret; /* Only used for tokens. */
    request->has_put_id = true;
    return err_up(random_fill(&request->put_id, sizeof request->put_id));
}

static void check_get_query(struct check *check, const void *request)
{
    struct events_query query;

    if (!events_query_from_get(request, &query))
        refuse_token(check);
}

static void check_stream_selection(struct check *check, const void *message)
{
    if (message_has_value(message, "log_stream_name_prefix") &&
        message_has_value(message, "log_stream_names"))
        check_parameter(check, "logStreamNames and logStreamNamePrefix cannot be used together.");
}

static void check_filter_query(struct check *check, const void *message)
{
    const Logs__FilterLogEventsRequest *request = message;
    scope(log_pattern_free) struct log_pattern *pattern = NULL;
    scope(text_free) char *problem = NULL;
    struct events_query query;

    if (log_pattern_parse(request->filter_pattern, &pattern, &problem) != 0)
        check_parameter(check, "%s", problem);
    if (!events_query_from_filter(request, &query))
        refuse_token(check);
}

const struct field_rule log_stream_rules[] = {
    {"log_group_identifier", .text = check_group},
    {.only = "CreateLogStream DeleteLogStream PutLogEvents", .check = check_group_by_name},
    {"log_stream_name", .text = check_stream},
    {"log_stream_names", .max = STREAM_NAMES_MAX, .text = check_stream},
    {"log_stream_name_prefix", .text = check_prefix},
    {.only = "FilterLogEvents", .check = check_stream_selection},
    {"order_by", .choices = CHOICES("", "LogStreamName", "LastEventTime"),
     .error = "orderBy must be LogStreamName or LastEventTime."},
    {"start_time", .max = INT64_MAX},
    {"end_time", .max = INT64_MAX},
    {"limit", .only = "DescribeLogStreams", .min = 1, .max = STREAMS_PAGE},
    {"limit", .except = "DescribeLogStreams", .min = 1, .max = EVENTS_PAGE},
    {"log_events", .required = true, .max = EVENTS_PAGE,
     .error = "logEvents must have 1 to {max} events."},
    {.only = "DescribeLogStreams", .check = check_streams_query},
    {.only = "PutLogEvents", .check = check_events},
    {.only = "GetLogEvents", .check = check_get_query},
    {.only = "FilterLogEvents", .check = check_filter_query},
    {0},
};
