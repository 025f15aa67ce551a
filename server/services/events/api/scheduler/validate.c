/* Validates requests about schedules and their groups. */

#include "proto/codec/message.h"
#include "proto/limits/ecs.h"
#include "server/base/text.h"
#include "server/cron/schedule.h"
#include "server/cron/time_zone_file.h"
#include "server/services/events/api/api.h"
#include "server/services/events/api/json/document.h"
#include "server/services/events/api/names.h"
#include "server/services/events/api/scheduler/api.h"
#include "server/services/events/api/targets/target.h"

enum { WINDOW_MAX_MINUTES = 1440, SOURCE_CHARS = 256, DETAIL_TYPE_CHARS = 128 };

/* The end of the year 2199, as in cron expressions. */
#define LAST_DATE_MS INT64_C(7258118399000)

static void check_group_name(struct check *check, const char *name)
{
    if (text_or(name, NULL))
        check_events_name(check, "GroupName", name);
}

static void check_group_arn(struct check *check, const char *arn)
{
    char name[EVENTS_NAME_CHARS + 1];

    if (!events_arn_name(arn, "scheduler", "schedule-group", name))
        check_parameter(
            check,
            "ResourceArn is not a schedule group's ARN. Only schedule groups can have tags.");
}

const struct field_rule schedule_rules[] = {
    {"name", .text = check_name_member},
    {"resource_arn", .text = check_group_arn},
    {"group_name", .text = check_group_name},
    {"client_token", .max = LIMIT_CLIENT_TOKEN_CHARS},
    {"name_prefix", .max = EVENTS_NAME_CHARS},
    {"state", .only = "ListSchedules", .text = check_enabled_state},
    {"max_results", .min = 1, .max = EVENTS_LIST_PAGE},
    {"tags", .tags = true},
    {"tag_keys", .max = LIMIT_TAGS, .text = check_tag_key},
    {0},
};

/* ---- schedules */

static void check_times(struct check *check, const void *message)
{
    scope(message_free) ProtobufCMessage *copy =
        message_copy_as(&scheduler__create_schedule_request__descriptor, message);
    const Scheduler__CreateScheduleRequest *request = (const void *)copy;
    scope(time_zone_free) struct time_zone *zone =
        time_zone_open(request->schedule_expression_timezone);
    const char *expression = text_or(request->schedule_expression, ""), *error;
    struct schedule schedule;

    if (!schedule_parse(expression, &schedule, &error))
        check_parameter(check, "Invalid Schedule Expression " QUOTED ": %s.", expression, error);
    if (!zone)
        check_parameter(check,
                        "Invalid timezone " QUOTED ": it must be a name such as Europe/Lisbon.",
                        request->schedule_expression_timezone);
    if (request->start_date < 0 || request->start_date > LAST_DATE_MS || request->end_date < 0 ||
        request->end_date > LAST_DATE_MS)
        check_parameter(check, "StartDate and EndDate must be between the years 1970 and 2199.");
    if (request->has_start_date && request->has_end_date && request->end_date < request->start_date)
        check_parameter(check, "The StartDate you specify must come before the EndDate.");
}

static void check_window(struct check *check, const void *message)
{
    const Scheduler__FlexibleTimeWindow *window = message;

    if (text_same(window->mode, "FLEXIBLE") != !!window->has_maximum_window_in_minutes)
        check_parameter(
            check,
            "MaximumWindowInMinutes is required with the Mode FLEXIBLE, and not allowed with OFF.");
}

#define NEEDS_MODE .required = true, .error = "FlexibleTimeWindow needs a Mode: OFF or FLEXIBLE."

static const struct field_rule window_rules[] = {
    {"mode", NEEDS_MODE, .choices = CHOICES("OFF", "FLEXIBLE")},
    {.check = check_window},
    {"maximum_window_in_minutes", .min = 1, .max = WINDOW_MAX_MINUTES},
    {0},
};

static void check_bus_target(struct check *check, const Scheduler__Target *target)
{
    const Scheduler__EventBridgeParameters *event = target->event_bridge_parameters;
    scope(document_free) json_t *detail = document_parse(text_or(target->input, "{}"));

    if (!event || !text_or(event->source, NULL) || !text_or(event->detail_type, NULL)) {
        check_parameter(
            check,
            "An event bus target must have EventBridgeParameters with Source and DetailType.");
        return;
    }
    check_length(check, "Source", event->source, SOURCE_CHARS);
    check_length(check, "DetailType", event->detail_type, DETAIL_TYPE_CHARS);
    if (text_starts_with(event->source, "aws."))
        check_parameter(check, "Source cannot begin with aws.");
    if (!document_is_detail(detail))
        check_parameter(check, "The Input of an event bus target must be a JSON object nested "
                               "fewer than 2,048 levels deep.");
}

#define BAD_TARGET(arn)                                                                            \
    "Cais does not support the target \"" arn "\". A schedule's target must be an ECS cluster, "   \
    "SQS queue, SNS topic or the default event bus."

static void check_schedule_target(struct check *check, const void *message)
{
    const Scheduler__Target *target = message;
    scope(event_target_free) Events__Target *common = target_of_schedule(target);
    enum target_kind kind = target_kind_of(common->arn);

    if (kind == TARGET_UNKNOWN || kind == TARGET_LOG_GROUP || kind == TARGET_DESTINATION) {
        check_parameter(check, BAD_TARGET("%.128s"), text_or(common->arn, ""));
        return;
    }
    if (!text_or(target->role_arn, NULL))
        check_parameter(check, "Target.RoleArn is required.");
    check_rules(check, NULL, event_target_rules, &common->base);
    if (kind == TARGET_BUS)
        check_bus_target(check, target);
    else if (target->event_bridge_parameters)
        check_parameter(check,
                        "EventBridgeParameters are only valid if the target is the event bus.");
}

const struct field_rule schedule_spec_rules[] = {
    {"schedule_expression", .max = EVENTS_EXPRESSION_CHARS},
    {.check = check_times},
    {"flexible_time_window", NEEDS_MODE, .rules = window_rules},
    {"state", .text = check_enabled_state},
    {"action_after_completion", .choices = CHOICES("", "NONE", "DELETE"),
     .error = "ActionAfterCompletion must be NONE or DELETE."},
    {"description", .max = EVENTS_DESCRIPTION_CHARS},
    {"target", .missing = BAD_TARGET(""), .check = check_schedule_target},
    {0},
};
