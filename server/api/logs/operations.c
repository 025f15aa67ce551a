#include "proto/logs.pb-c.h"
#include "server/api/logs/api.h"
#include "server/api/logs/tables.h"
#include "server/api/operation.h"

#define TARGET "Logs_20140328."

#define OPERATION(Name, name)                                                                      \
    &logs_api, TARGET #Name, &logs__##name##_request__descriptor,                                  \
        &logs__##name##_response__descriptor
#define READ(Name, name) OPERATION(Name, name), .kind = OPERATION_READS
#define CHANGE(Name, name)                                                                         \
    OPERATION(Name, name), .kind = OPERATION_CHANGES, .render = render_managed

static const struct operation operations[] = {
    {CHANGE(CreateLogGroup, create_log_group), .grows = true},
    {CHANGE(DeleteLogGroup, delete_log_group)},
    {CHANGE(PutRetentionPolicy, put_retention_policy)},
    {CHANGE(DeleteRetentionPolicy, delete_retention_policy)},
    {CHANGE(TagResource, tag_resource)},
    {CHANGE(UntagResource, untag_resource)},
    {CHANGE(TagLogGroup, tag_log_group)},
    {CHANGE(UntagLogGroup, untag_log_group)},
    {READ(DescribeLogGroups, describe_log_groups), .render = render_describe_log_groups},
    {READ(ListTagsForResource, list_tags_for_resource), .render = render_list_tags_of_log_resource},
    {READ(ListTagsLogGroup, list_tags_log_group), .render = render_list_tags_log_group},
    {CHANGE(PutMetricFilter, put_metric_filter), .rules = metric_filter_rules, .grows = true},
    {CHANGE(DeleteMetricFilter, delete_metric_filter), .rules = metric_filter_rules},
    {READ(DescribeMetricFilters, describe_metric_filters), .rules = metric_filter_rules,
     .render = render_describe_metric_filters},
    {READ(TestMetricFilter, test_metric_filter), .rules = metric_filter_rules,
     .render = render_test_metric_filter},
    {OPERATION(CreateLogStream, create_log_stream), .rules = log_stream_rules,
     .render = render_create_log_stream, .kind = OPERATION_WRITES_LOCAL,
     .finding = &logs__keep_finding__descriptor},
    {OPERATION(DeleteLogStream, delete_log_stream), .rules = log_stream_rules,
     .render = render_delete_log_stream, .kind = OPERATION_WRITES_LOCAL,
     .finding = &logs__keep_finding__descriptor},
    {OPERATION(DescribeLogStreams, describe_log_streams), .rules = log_stream_rules,
     .render = render_describe_log_streams, .kind = OPERATION_READS_LOCAL,
     .finding = &logs__streams_finding__descriptor},
    {OPERATION(PutLogEvents, put_log_events), .rules = log_stream_rules,
     .render = render_put_log_events, .kind = OPERATION_WRITES_LOCAL,
     .prepare = prepare_put_log_events, .record = RECORD_NEVER,
     .finding = &logs__keep_finding__descriptor},
    {OPERATION(GetLogEvents, get_log_events), .rules = log_stream_rules,
     .render = render_get_log_events, .kind = OPERATION_READS_LOCAL,
     .finding = &logs__lines_finding__descriptor},
    {OPERATION(FilterLogEvents, filter_log_events), .rules = log_stream_rules,
     .render = render_filter_log_events, .kind = OPERATION_READS_LOCAL,
     .finding = &logs__lines_finding__descriptor},
};

static const struct error_row errors[] = {
    {"ListTagsLogGroup", COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER, "ValidationException"},
    {"UntagLogGroup", COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER, "ValidationException"},
    {NULL, COMMAND__ERROR_CODE__ERROR_RESOURCE_EXISTS, "ResourceAlreadyExistsException"},
    {NULL, COMMAND__ERROR_CODE__ERROR_VALIDATION, "InvalidParameterException"},
    {NULL, COMMAND__ERROR_CODE__ERROR_SERVER, "ServiceUnavailableException"},
};

static const struct command_row commands[] = {
    {COMMAND__COMMAND__BODY_CHANGE_LOGS, apply_change_logs},
};

const struct api_definition logs_api = {
    .service = "logs",
    .target = TARGET,
    .prefix = TARGET,
    .access = access_logs,
    API_ROWS(operations, operation_count),
    API_ROWS(errors, error_count),
    API_ROWS(commands, command_count),
    API_TABLES(&log_group_table),
    .rules = log_group_rules,
    .invalid = COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
    .bad_token = "The specified nextToken is invalid.",
};
