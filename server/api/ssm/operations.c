#include "proto/parameters.pb-c.h"
#include "server/api/operation.h"
#include "server/api/ssm/api.h"

#define OPERATION(Name, name)                                                                      \
    &parameters_api, "AmazonSSM." #Name, &parameters__##name##_request__descriptor,                \
        &parameters__##name##_response__descriptor

static const struct operation operations[] = {
    {OPERATION(PutParameter, put_parameter), validate_put_parameter, render_managed,
     .way = OPERATION_CHANGES, .grows = true},
    {OPERATION(DeleteParameter, delete_parameter), validate_delete_parameter, render_managed,
     .way = OPERATION_CHANGES},
    {OPERATION(DeleteParameters, delete_parameters), validate_delete_parameters, render_managed,
     .way = OPERATION_CHANGES},
    {OPERATION(AddTagsToResource, add_tags_to_resource), validate_add_tags_to_resource,
     render_managed, .way = OPERATION_CHANGES},
    {OPERATION(RemoveTagsFromResource, remove_tags_from_resource),
     validate_remove_tags_from_resource, render_managed, .way = OPERATION_CHANGES},
    {OPERATION(GetParameter, get_parameter), validate_get_parameter, render_get_parameter,
     .way = OPERATION_READS},
    {OPERATION(GetParameterHistory, get_parameter_history), validate_get_parameter_history,
     render_get_parameter_history, .way = OPERATION_READS},
    {OPERATION(GetParameters, get_parameters), validate_get_parameters, render_get_parameters,
     .way = OPERATION_READS},
    {OPERATION(GetParametersByPath, get_parameters_by_path), validate_get_parameters_by_path,
     render_get_parameters_by_path, .way = OPERATION_READS, .access = access_parameters_by_path},
    {OPERATION(DescribeParameters, describe_parameters), validate_describe_parameters,
     render_describe_parameters, .way = OPERATION_READS},
    {OPERATION(ListTagsForResource, list_tags_for_resource), validate_list_tags_of_parameter,
     render_list_tags_of_parameter, .way = OPERATION_READS},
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

static const struct record_row records[] = {
    {TABLE_PARAMETER, &state__parameter__descriptor},
};

const struct api_definition parameters_api = {
    .service = "ssm",
    .target = "AmazonSSM.",
    .prefix = "AmazonSSM.",
    .access = access_parameters,
    .operations = operations,
    .operation_count = sizeof operations / sizeof *operations,
    .errors = errors,
    .error_count = sizeof errors / sizeof *errors,
    .commands = commands,
    .command_count = sizeof commands / sizeof *commands,
    .records = records,
    .record_count = sizeof records / sizeof *records,
};
