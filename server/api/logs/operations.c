#include "proto/logs.pb-c.h"
#include "server/api/logs/api.h"
#include "server/api/operation.h"

#define TARGET "Logs_20140328."

#define OPERATION(Name, name)                                                                      \
    &logs_api, TARGET #Name, &logs__##name##_request__descriptor,                                  \
        &logs__##name##_response__descriptor

static const struct operation operations[] = {
    {OPERATION(CreateLogGroup, create_log_group), validate_create_log_group, render_managed,
     .kind = OPERATION_CHANGES, .grows = true},
    {OPERATION(DeleteLogGroup, delete_log_group), validate_log_group_name, render_managed,
     .kind = OPERATION_CHANGES},
    {OPERATION(PutRetentionPolicy, put_retention_policy), validate_put_retention_policy,
     render_managed, .kind = OPERATION_CHANGES},
    {OPERATION(DeleteRetentionPolicy, delete_retention_policy), validate_log_group_name,
     render_managed, .kind = OPERATION_CHANGES},
    {OPERATION(TagResource, tag_resource), validate_tag_log_resource, render_managed,
     .kind = OPERATION_CHANGES},
    {OPERATION(UntagResource, untag_resource), validate_untag_log_resource, render_managed,
     .kind = OPERATION_CHANGES},
    {OPERATION(TagLogGroup, tag_log_group), validate_tag_log_group, render_managed,
     .kind = OPERATION_CHANGES},
    {OPERATION(UntagLogGroup, untag_log_group), validate_untag_log_group, render_managed,
     .kind = OPERATION_CHANGES},
    {OPERATION(DescribeLogGroups, describe_log_groups), validate_describe_log_groups,
     render_describe_log_groups, .kind = OPERATION_READS},
    {OPERATION(ListTagsForResource, list_tags_for_resource), validate_list_tags_of_log_resource,
     render_list_tags_of_log_resource, .kind = OPERATION_READS},
    {OPERATION(ListTagsLogGroup, list_tags_log_group), validate_log_group_name,
     render_list_tags_log_group, .kind = OPERATION_READS},
    {OPERATION(PutMetricFilter, put_metric_filter), validate_put_metric_filter, render_managed,
     .kind = OPERATION_CHANGES, .grows = true},
    {OPERATION(DeleteMetricFilter, delete_metric_filter), validate_delete_metric_filter,
     render_managed, .kind = OPERATION_CHANGES},
    {OPERATION(DescribeMetricFilters, describe_metric_filters), validate_describe_metric_filters,
     render_describe_metric_filters, .kind = OPERATION_READS},
    {OPERATION(TestMetricFilter, test_metric_filter), validate_test_metric_filter,
     render_test_metric_filter, .kind = OPERATION_READS},
    {OPERATION(CreateLogStream, create_log_stream), validate_log_stream, render_create_log_stream,
     .kind = OPERATION_WRITES_LOCAL, .finding = &logs__keep_finding__descriptor},
    {OPERATION(DeleteLogStream, delete_log_stream), validate_log_stream, render_delete_log_stream,
     .kind = OPERATION_WRITES_LOCAL, .finding = &logs__keep_finding__descriptor},
    {OPERATION(DescribeLogStreams, describe_log_streams), validate_describe_log_streams,
     render_describe_log_streams, .kind = OPERATION_READS_LOCAL,
     .finding = &logs__streams_finding__descriptor},
    {OPERATION(PutLogEvents, put_log_events), validate_put_log_events, render_put_log_events,
     .kind = OPERATION_WRITES_LOCAL, .prepare = prepare_put_log_events, .record = RECORD_NEVER,
     .finding = &logs__keep_finding__descriptor},
    {OPERATION(GetLogEvents, get_log_events), validate_get_log_events, render_get_log_events,
     .kind = OPERATION_READS_LOCAL, .finding = &logs__lines_finding__descriptor},
    {OPERATION(FilterLogEvents, filter_log_events), validate_filter_log_events,
     render_filter_log_events, .kind = OPERATION_READS_LOCAL,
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

static const struct record_row records[] = {
    {TABLE_LOG_GROUP, &state__log_group__descriptor},
};

const struct api_definition logs_api = {
    .service = "logs",
    .target = TARGET,
    .prefix = TARGET,
    .access = access_logs,
    API_ROWS(operations, operation_count),
    API_ROWS(errors, error_count),
    API_ROWS(commands, command_count),
    API_ROWS(records, record_count),
};
