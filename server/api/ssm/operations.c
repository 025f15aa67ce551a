#include "proto/parameters.pb-c.h"
#include "server/api/ssm/api.h"
#include "server/api/ssm/tables.h"

#define OPERATION(Name, name)                                                                      \
    .api = &parameters_api, "AmazonSSM." #Name, &parameters__##name##_request__descriptor,         \
    &parameters__##name##_response__descriptor
#define READ(Name, name) .kind = OPERATION_READS, OPERATION(Name, name)
#define CHANGE(Name, name)                                                                         \
    .kind = OPERATION_CHANGES, .render = render_managed, OPERATION(Name, name)

static const struct operation operations[] = {
    {CHANGE(PutParameter, put_parameter), .grows = true, .access = access_put_parameter},
    {CHANGE(DeleteParameter, delete_parameter)},
    {CHANGE(DeleteParameters, delete_parameters)},
    {CHANGE(AddTagsToResource, add_tags_to_resource)},
    {CHANGE(RemoveTagsFromResource, remove_tags_from_resource)},
    {READ(GetParameter, get_parameter), .render = render_get_parameter, .record = RECORD_ALWAYS},
    {READ(GetParameterHistory, get_parameter_history), .render = render_get_parameter_history,
     .record = RECORD_ALWAYS},
    {READ(GetParameters, get_parameters), .render = render_get_parameters, .record = RECORD_ALWAYS},
    {READ(GetParametersByPath, get_parameters_by_path), .render = render_get_parameters_by_path,
     .access = access_parameters_by_path, .record = RECORD_ALWAYS},
    {READ(DescribeParameters, describe_parameters), .render = render_describe_parameters},
    {READ(ListTagsForResource, list_tags_for_resource), .render = render_resource_tags,
     .resource = &parameter_kind},
    {READ(ResumeSession, resume_session), .render = render_resume_session,
     .access = access_unrestricted},
};

static const struct error_row errors[] = {
    {"AddTagsToResource", COMMAND__ERROR_CODE__ERROR_PARAMETER_NOT_FOUND, "InvalidResourceId"},
    {"RemoveTagsFromResource", COMMAND__ERROR_CODE__ERROR_PARAMETER_NOT_FOUND, "InvalidResourceId"},
    {"ListTagsForResource", COMMAND__ERROR_CODE__ERROR_PARAMETER_NOT_FOUND, "InvalidResourceId"},
    {NULL, COMMAND__ERROR_CODE__ERROR_SERVER, "InternalServerError"},
    {NULL, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER, "ValidationException"},
};

static const struct command_row commands[] = {
    {COMMAND__COMMAND__BODY_CHANGE_PARAMETER, apply_change_parameter},
};

static const struct member_key member_keys[] = {
    {"ssm:Overwrite", "PutParameter", "overwrite", "false"},
    {"ssm:Policies", "PutParameter", "", "false"},
    {"ssm:Recursive", "GetParametersByPath", "recursive", "false"},
};

static const struct tagging taggings[] = {{.action = "ssm:AddTagsToResource"}};

const struct api_definition parameters_api = {
    .service = "ssm",
    .target = "AmazonSSM.",
    .prefix = "AmazonSSM.",
    .access = access_parameters,
    API_ROWS(operations, operation_count),
    API_ROWS(errors, error_count),
    API_ROWS(commands, command_count),
    API_ROWS(member_keys, member_key_count),
    API_ROWS(taggings, tagging_count),
    API_TABLES(&parameter_table),
    .rules = parameter_rules,
    .invalid = COMMAND__ERROR_CODE__ERROR_VALIDATION,
    .bad_token = "Invalid token.",
    .resource_tag_prefix = "ssm:resourceTag/",
};
