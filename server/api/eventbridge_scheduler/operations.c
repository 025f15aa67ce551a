#include "server/api/eventbridge_scheduler/api.h"

#define WITH_RESPONSE(Name, name, answer)                                                          \
    &scheduler_api, "scheduler." #Name, &scheduler__##name##_request__descriptor,                  \
        &scheduler__##answer##_response__descriptor
#define OPERATION(Name, name) WITH_RESPONSE(Name, name, name)
#define CHANGES               render_managed, .kind = OPERATION_CHANGES

static const struct operation operations[] = {
    {OPERATION(CreateSchedule, create_schedule), validate_create_schedule, CHANGES, .grows = true,
     .rest = "POST /schedules/{Name}", .access = access_schedule},
    {WITH_RESPONSE(UpdateSchedule, update_schedule, create_schedule), validate_update_schedule,
     CHANGES, .grows = true, .rest = "PUT /schedules/{Name}", .access = access_schedule},
    {OPERATION(DeleteSchedule, delete_schedule), validate_schedule_names, CHANGES,
     .rest = "DELETE /schedules/{Name}?groupName={GroupName}&clientToken={ClientToken}",
     .access = access_schedule},
    {OPERATION(GetSchedule, get_schedule), validate_schedule_names, render_get_schedule,
     .kind = OPERATION_READS, .rest = "GET /schedules/{Name}?groupName={GroupName}",
     .access = access_schedule},
    {OPERATION(ListSchedules, list_schedules), validate_list_schedules, render_list_schedules,
     .kind = OPERATION_READS,
     .rest = "GET /schedules?ScheduleGroup={GroupName}&NamePrefix={NamePrefix}&State={State}"
             "&MaxResults={MaxResults}&NextToken={NextToken}",
     .access = access_any},

    {OPERATION(CreateScheduleGroup, create_schedule_group), validate_create_schedule_group, CHANGES,
     .grows = true, .rest = "POST /schedule-groups/{Name}"},
    {OPERATION(DeleteScheduleGroup, delete_schedule_group), validate_schedule_names, CHANGES,
     .rest = "DELETE /schedule-groups/{Name}?clientToken={ClientToken}",
     .access = access_delete_schedule_group},
    {OPERATION(GetScheduleGroup, get_schedule_group), validate_schedule_names,
     render_get_schedule_group, .kind = OPERATION_READS, .rest = "GET /schedule-groups/{Name}"},
    {OPERATION(ListScheduleGroups, list_schedule_groups), validate_list_schedule_groups,
     render_list_schedule_groups, .kind = OPERATION_READS,
     .rest = "GET /schedule-groups?NamePrefix={NamePrefix}&MaxResults={MaxResults}"
             "&NextToken={NextToken}",
     .access = access_any},

    {OPERATION(TagResource, tag_resource), validate_tag_schedule_group, CHANGES, .grows = true,
     .rest = "POST /tags/{ResourceArn}"},
    {OPERATION(UntagResource, untag_resource), validate_untag_schedule_group, CHANGES,
     .rest = "DELETE /tags/{ResourceArn}?TagKeys={TagKeys}"},
    {OPERATION(ListTagsForResource, list_tags_for_resource), validate_schedule_names,
     render_list_tags_of_schedule_group, .kind = OPERATION_READS,
     .rest = "GET /tags/{ResourceArn}"},
};

static const struct error_row errors[] = {
    {NULL, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER, "ValidationException"},
    {NULL, COMMAND__ERROR_CODE__ERROR_LIMIT_EXCEEDED, "ServiceQuotaExceededException"},
    {NULL, COMMAND__ERROR_CODE__ERROR_SERVER, "InternalServerException"},
};

static const struct error_status statuses[] = {
    {"ServiceQuotaExceededException", 402}, {"AccessDeniedException", 403},
    {"ResourceNotFoundException", 404},     {"ConflictException", 409},
    {"ThrottlingException", 429},
};

static const struct command_row commands[] = {
    {COMMAND__COMMAND__BODY_CHANGE_SCHEDULES, apply_change_schedules},
};

static const struct record_row records[] = {
    {TABLE_SCHEDULE, &state__schedule__descriptor},
    {TABLE_SCHEDULE_GROUP, &state__schedule_group__descriptor},
};

const struct api_definition scheduler_api = {
    .service = "scheduler",
    .protocol = API_REST,
    .target = "AWSChronosService.",
    .prefix = "scheduler.",
    API_ROWS(operations, operation_count),
    API_ROWS(errors, error_count),
    API_ROWS(statuses, status_count),
    API_ROWS(commands, command_count),
    API_ROWS(records, record_count),
    .access = access_schedule_group,
    .readable = true,
};
