#include "server/api/codedeploy/api.h"

#define OPERATION(Name, name)                                                                      \
    &code_deploy_api, "CodeDeploy_20141006." #Name, &codedeploy__##name##_request__descriptor,     \
        &codedeploy__##name##_response__descriptor

static const struct operation operations[] = {
    {OPERATION(CreateApplication, create_application), validate_create_application, render_managed,
     .kind = OPERATION_CHANGES, .grows = true, .build = build_change_code_deploy},
    {OPERATION(UpdateApplication, update_application), validate_update_application, render_managed,
     .kind = OPERATION_CHANGES, .build = build_change_code_deploy},
    {OPERATION(DeleteApplication, delete_application), validate_code_application, render_managed,
     .kind = OPERATION_CHANGES, .build = build_change_code_deploy},
    {OPERATION(GetApplication, get_application), validate_code_application, render_get_application,
     .kind = OPERATION_READS},
    {OPERATION(ListApplications, list_applications), validate_list_code_names,
     render_list_applications, .kind = OPERATION_READS},
    {OPERATION(BatchGetApplications, batch_get_applications), validate_batch_get_applications,
     render_batch_get_applications, .kind = OPERATION_READS},
    {OPERATION(CreateDeploymentGroup, create_deployment_group), validate_create_deployment_group,
     render_managed, .kind = OPERATION_CHANGES, .grows = true, .build = build_change_code_deploy},
    {OPERATION(UpdateDeploymentGroup, update_deployment_group), validate_update_deployment_group,
     render_managed, .kind = OPERATION_CHANGES, .grows = true, .build = build_change_code_deploy},
    {OPERATION(DeleteDeploymentGroup, delete_deployment_group), validate_delete_deployment_group,
     render_managed, .kind = OPERATION_CHANGES, .build = build_change_code_deploy},
    {OPERATION(GetDeploymentGroup, get_deployment_group), validate_get_deployment_group,
     render_get_deployment_group, .kind = OPERATION_READS},
    {OPERATION(ListDeploymentGroups, list_deployment_groups), validate_code_application,
     render_list_deployment_groups, .kind = OPERATION_READS},
    {OPERATION(BatchGetDeploymentGroups, batch_get_deployment_groups),
     validate_batch_get_deployment_groups, render_batch_get_deployment_groups,
     .kind = OPERATION_READS},
    {OPERATION(CreateDeployment, create_deployment), validate_create_deployment, render_managed,
     .kind = OPERATION_CHANGES, .grows = true, .build = build_change_code_deploy},
    {OPERATION(StopDeployment, stop_deployment), validate_stop_deployment, render_managed,
     .kind = OPERATION_CHANGES, .build = build_change_code_deploy},
    {OPERATION(ContinueDeployment, continue_deployment), validate_continue_deployment,
     render_managed, .kind = OPERATION_CHANGES, .build = build_change_code_deploy},
    {OPERATION(GetDeployment, get_deployment), validate_get_deployment, render_get_deployment,
     .kind = OPERATION_READS},
    {OPERATION(BatchGetDeployments, batch_get_deployments), validate_batch_get_deployments,
     render_batch_get_deployments, .kind = OPERATION_READS},
    {OPERATION(ListDeployments, list_deployments), validate_list_deployments,
     render_list_deployments, .kind = OPERATION_READS},
    {OPERATION(GetDeploymentTarget, get_deployment_target), validate_get_deployment_target,
     render_get_deployment_target, .kind = OPERATION_READS},
    {OPERATION(ListDeploymentTargets, list_deployment_targets), validate_list_deployment_targets,
     render_list_deployment_targets, .kind = OPERATION_READS},
    {OPERATION(BatchGetDeploymentTargets, batch_get_deployment_targets),
     validate_batch_get_deployment_targets, render_batch_get_deployment_targets,
     .kind = OPERATION_READS},
    {OPERATION(GetDeploymentConfig, get_deployment_config), validate_get_deployment_config,
     render_get_deployment_config, .kind = OPERATION_READS},
    {OPERATION(ListDeploymentConfigs, list_deployment_configs), validate_list_code_names,
     render_list_deployment_configs, .kind = OPERATION_READS},
    {OPERATION(TagResource, tag_resource), validate_tag_code_resource, render_managed,
     .kind = OPERATION_CHANGES, .grows = true, .build = build_change_code_deploy},
    {OPERATION(UntagResource, untag_resource), validate_untag_code_resource, render_managed,
     .kind = OPERATION_CHANGES, .build = build_change_code_deploy},
    {OPERATION(ListTagsForResource, list_tags_for_resource), validate_list_tags_of_code_resource,
     render_list_tags_of_code_resource, .kind = OPERATION_READS},
};

#define CODE(NAME) COMMAND__ERROR_CODE__ERROR_##NAME

/* When apply refuses with an ECS error code, the cause is the group's service or the AppSpec. */
static const struct error_row errors[] = {
    {"CreateDeploymentGroup", CODE(CLUSTER_NOT_FOUND), "InvalidECSServiceException"},
    {"CreateDeploymentGroup", CODE(SERVICE_NOT_FOUND), "InvalidECSServiceException"},
    {"CreateDeploymentGroup", CODE(INVALID_PARAMETER), "InvalidInputException"},
    {"UpdateDeploymentGroup", CODE(CLUSTER_NOT_FOUND), "InvalidECSServiceException"},
    {"UpdateDeploymentGroup", CODE(SERVICE_NOT_FOUND), "InvalidECSServiceException"},
    {"UpdateDeploymentGroup", CODE(INVALID_PARAMETER), "InvalidInputException"},
    {"CreateDeployment", CODE(CLUSTER_NOT_FOUND), "DeploymentGroupDoesNotExistException"},
    {"CreateDeployment", CODE(SERVICE_NOT_FOUND), "DeploymentGroupDoesNotExistException"},
    {"CreateDeployment", CODE(INVALID_PARAMETER), "InvalidRevisionException"},
    {"CreateDeployment", CODE(CLIENT), "InvalidRevisionException"},
    {"CreateDeployment", CODE(UNSUPPORTED_FEATURE), "InvalidRevisionException"},
    {"StopDeployment", CODE(UNSUPPORTED_FEATURE), "UnsupportedActionForDeploymentTypeException"},
    {"BatchGetDeploymentTargets", CODE(LIMIT_EXCEEDED),
     "DeploymentTargetListSizeExceededException"},
    {NULL, CODE(LIMIT_EXCEEDED), "BatchLimitExceededException"},
    {NULL, CODE(TARGET_NOT_FOUND), "DeploymentTargetDoesNotExistException"},
    {NULL, CODE(INVALID_INPUT), "InvalidArnException"},
    {"TagResource", CODE(INVALID_PARAMETER), "InvalidTagsToAddException"},
    {"CreateApplication", CODE(INVALID_PARAMETER), "InvalidTagsToAddException"},
    {NULL, CODE(INVALID_PARAMETER), "ValidationException"},
    {NULL, CODE(SERVER), "InternalFailure"},
};

static const struct command_row commands[] = {
    {COMMAND__COMMAND__BODY_CHANGE_CODE_DEPLOY, apply_change_code_deploy},
};

static const struct record_row records[] = {
    {TABLE_CODE_APPLICATION, &state__code_application__descriptor},
    {TABLE_DEPLOYMENT_GROUP, &state__deployment_group__descriptor},
    {TABLE_CODE_DEPLOYMENT, &state__code_deployment__descriptor},
};

const struct api_definition code_deploy_api = {
    .service = "codedeploy",
    .target = "CodeDeploy_20141006.",
    .prefix = "CodeDeploy_20141006.",
    .access = access_code_deploy,
    API_ROWS(operations, operation_count),
    API_ROWS(errors, error_count),
    API_ROWS(commands, command_count),
    API_ROWS(records, record_count),
    .check = check_code_deploy,
    .readable = true,
};
