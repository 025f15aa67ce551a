#include "server/api/events/api.h"

#define WITH_RESPONSE(Name, name, answer)                                                          \
    &events_api, "AWSEvents." #Name, &events__##name##_request__descriptor,                        \
        &events__##answer##_response__descriptor
#define OPERATION(Name, name) WITH_RESPONSE(Name, name, name)
#define CHANGES               render_managed, .kind = OPERATION_CHANGES, .build = build_change_rules

static const struct operation operations[] = {
    {OPERATION(PutRule, put_rule), validate_put_event_rule, CHANGES, .grows = true,
     .access = access_put_event_rule},
    {OPERATION(DeleteRule, delete_rule), validate_event_names, CHANGES},
    {OPERATION(EnableRule, enable_rule), validate_event_names, CHANGES},
    {OPERATION(DisableRule, disable_rule), validate_event_names, CHANGES},
    {OPERATION(DescribeRule, describe_rule), validate_event_names, render_describe_event_rule,
     .kind = OPERATION_READS},
    {OPERATION(ListRules, list_rules), validate_event_listing, render_list_event_rules,
     .kind = OPERATION_READS, .access = access_any},

    {OPERATION(PutTargets, put_targets), validate_put_targets, CHANGES, .grows = true,
     .access = access_put_targets},
    {OPERATION(RemoveTargets, remove_targets), validate_remove_targets, CHANGES},
    {OPERATION(ListTargetsByRule, list_targets_by_rule), validate_event_listing,
     render_list_targets_by_rule, .kind = OPERATION_READS},
    {OPERATION(ListRuleNamesByTarget, list_rule_names_by_target), validate_event_listing,
     render_list_rule_names_by_target, .kind = OPERATION_READS, .access = access_any},

    {OPERATION(PutEvents, put_events), validate_put_events, CHANGES, .grows = true,
     .prepare = prepare_put_events, .access = access_put_events, .record = RECORD_NEVER},
    {OPERATION(TestEventPattern, test_event_pattern), validate_test_event_pattern,
     render_test_event_pattern, .kind = OPERATION_READS, .access = access_any},
    {OPERATION(DescribeEventBus, describe_event_bus), validate_event_listing,
     render_describe_event_bus, .kind = OPERATION_READS, .access = access_event_bus},
    {OPERATION(ListEventBuses, list_event_buses), validate_event_listing, render_list_event_buses,
     .kind = OPERATION_READS, .access = access_any},

    {OPERATION(TagResource, tag_resource), validate_tag_event_rule, CHANGES, .grows = true},
    {OPERATION(UntagResource, untag_resource), validate_untag_event_rule, CHANGES},
    {OPERATION(ListTagsForResource, list_tags_for_resource), validate_event_names,
     render_list_tags_of_event_rule, .kind = OPERATION_READS},

    {OPERATION(CreateConnection, create_connection), validate_create_connection, CHANGES,
     .grows = true, .access = access_connection},
    {WITH_RESPONSE(UpdateConnection, update_connection, create_connection),
     validate_update_connection, CHANGES, .grows = true, .access = access_connection},
    {WITH_RESPONSE(DeleteConnection, delete_connection, create_connection), validate_event_names,
     CHANGES, .access = access_connection},
    {OPERATION(DescribeConnection, describe_connection), validate_event_names,
     render_describe_connection, .kind = OPERATION_READS, .access = access_connection},
    {OPERATION(ListConnections, list_connections), validate_event_listing, render_list_connections,
     .kind = OPERATION_READS, .access = access_any},

    {OPERATION(CreateApiDestination, create_api_destination), validate_create_api_destination,
     CHANGES, .grows = true, .access = access_api_destination},
    {WITH_RESPONSE(UpdateApiDestination, update_api_destination, create_api_destination),
     validate_update_api_destination, CHANGES, .grows = true, .access = access_api_destination},
    {OPERATION(DeleteApiDestination, delete_api_destination), validate_event_names, CHANGES,
     .access = access_api_destination},
    {OPERATION(DescribeApiDestination, describe_api_destination), validate_event_names,
     render_describe_api_destination, .kind = OPERATION_READS, .access = access_api_destination},
    {OPERATION(ListApiDestinations, list_api_destinations), validate_event_listing,
     render_list_api_destinations, .kind = OPERATION_READS, .access = access_any},
};

static const struct error_row errors[] = {
    {NULL, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER, "ValidationException"},
    {NULL, COMMAND__ERROR_CODE__ERROR_INVALID_INPUT, "InvalidEventPatternException"},
    {NULL, COMMAND__ERROR_CODE__ERROR_RESOURCE_EXISTS, "ResourceAlreadyExistsException"},
    {NULL, COMMAND__ERROR_CODE__ERROR_SERVER, "InternalException"},
};

static const struct command_row commands[] = {
    {COMMAND__COMMAND__BODY_CHANGE_RULES, apply_change_rules},
    {COMMAND__COMMAND__BODY_INVOKE_TARGETS, apply_invoke_targets},
};

static const struct record_row records[] = {
    {TABLE_BUS, &state__bus__descriptor},
    {TABLE_BUS_EVENT, &state__bus_event__descriptor},
    {TABLE_EVENT_RULE, &state__event_rule__descriptor},
    {TABLE_TIMER, &state__timer__descriptor},
    {TABLE_TARGET_BACKLOG, &state__target_backlog__descriptor},
    {TABLE_INVOCATION, &state__invocation__descriptor},
    {TABLE_CONNECTION, &state__event_connection__descriptor},
    {TABLE_API_DESTINATION, &state__api_destination__descriptor},
};

const struct api_definition events_api = {
    .service = "events",
    .protocol = API_JSON,
    .target = "AWSEvents.",
    .prefix = "AWSEvents.",
    API_ROWS(operations, operation_count),
    API_ROWS(errors, error_count),
    API_ROWS(commands, command_count),
    API_ROWS(records, record_count),
    .check = check_event_tables,
    .access = access_event_rule,
    .readable = true,
};
