#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/services/codedeploy/api/api.h"
#include "server/services/codedeploy/api/app_spec.h"
#include "server/services/codedeploy/api/app_spec_pin.h"
#include "server/services/codedeploy/api/names.h"
#include "server/services/codedeploy/api/tables.h"

/* Generate "d-" followed by nine upper-case letters or digits. */
static char *new_deployment_id(struct rng *rng)
{
    static const char alphabet[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789";
    char id[CODE_DEPLOYMENT_ID_CHARS + 1] = "d-";

    for (size_t i = 2; i < CODE_DEPLOYMENT_ID_CHARS; i++)
        id[i] = alphabet[rng_below(rng, sizeof alphabet - 1)];
    return mem_string(id);
}

/* Returns NULL only for a request that was not validated; apply then refuses it. */
static Command__AppSpec *read_spec(const Codedeploy__CreateDeploymentRequest *request)
{
    const Codedeploy__AppSpecContent *text =
        request->revision ? request->revision->app_spec_content : NULL;
    scope(text_free) char *problem = NULL;

    if (!text || !text->content)
        return NULL;
    return app_spec_read(text_bytes(text->content), &problem);
}

/* Add ids to the command and, for a deployment, the parsed AppSpec. */
static void build_change_code_deploy(Command__Command *out, const ProtobufCMessage *request,
                                     struct rng *rng)
{
    Command__ChangeCodeDeploy *body;
    char id[37];

    command_wrap_request(out, request, rng);
    body = out->change_code_deploy;
    if (body->request_case == COMMAND__CHANGE_CODE_DEPLOY__REQUEST_CREATE_DEPLOYMENT) {
        body->id = new_deployment_id(rng);
        body->service_deployment_id = new_service_deployment_id(rng);
        body->app_spec = read_spec(body->create_deployment);
        return;
    }
    rng_uuid(rng, id);
    body->id = mem_string(id);
}

#define OPERATION(Name, name)                                                                      \
    .api = &codedeploy_api, "CodeDeploy_20141006." #Name,                                          \
    &codedeploy__##name##_request__descriptor, &codedeploy__##name##_response__descriptor
#define CHANGES                                                                                    \
    .kind = OPERATION_CHANGES, .render = render_managed, .build = build_change_code_deploy
#define READS(renderer) .kind = OPERATION_READS, .render = (renderer)

static const struct operation operations[] = {
    {OPERATION(CreateApplication, create_application), CHANGES, .grows = true},
    {OPERATION(UpdateApplication, update_application), CHANGES},
    {OPERATION(DeleteApplication, delete_application), CHANGES},
    {OPERATION(GetApplication, get_application), READS(render_get_application)},
    {OPERATION(ListApplications, list_applications), READS(render_list_applications)},
    {OPERATION(BatchGetApplications, batch_get_applications), READS(render_batch_get_applications)},
    {OPERATION(CreateDeploymentGroup, create_deployment_group), CHANGES, .grows = true},
    {OPERATION(UpdateDeploymentGroup, update_deployment_group), CHANGES, .grows = true},
    {OPERATION(DeleteDeploymentGroup, delete_deployment_group), CHANGES},
    {OPERATION(GetDeploymentGroup, get_deployment_group), READS(render_get_deployment_group)},
    {OPERATION(ListDeploymentGroups, list_deployment_groups), READS(render_list_deployment_groups)},
    {OPERATION(BatchGetDeploymentGroups, batch_get_deployment_groups),
     READS(render_batch_get_deployment_groups)},
    {OPERATION(CreateDeployment, create_deployment), CHANGES, .grows = true, .pin = app_spec_pin},
    {OPERATION(StopDeployment, stop_deployment), CHANGES},
    {OPERATION(ContinueDeployment, continue_deployment), CHANGES},
    {OPERATION(GetDeployment, get_deployment), READS(render_get_deployment)},
    {OPERATION(BatchGetDeployments, batch_get_deployments), READS(render_batch_get_deployments)},
    {OPERATION(ListDeployments, list_deployments), READS(render_list_deployments)},
    {OPERATION(GetDeploymentTarget, get_deployment_target), READS(render_get_deployment_target)},
    {OPERATION(ListDeploymentTargets, list_deployment_targets),
     READS(render_list_deployment_targets)},
    {OPERATION(BatchGetDeploymentTargets, batch_get_deployment_targets),
     READS(render_batch_get_deployment_targets)},
    {OPERATION(GetDeploymentConfig, get_deployment_config), READS(render_get_deployment_config)},
    {OPERATION(ListDeploymentConfigs, list_deployment_configs),
     READS(render_list_deployment_configs)},
    {OPERATION(TagResource, tag_resource), CHANGES, .grows = true},
    {OPERATION(UntagResource, untag_resource), CHANGES},
    {OPERATION(ListTagsForResource, list_tags_for_resource),
     READS(render_list_tags_of_code_resource)},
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

const struct api_definition codedeploy_api = {
    .service = "codedeploy",
    .target = "CodeDeploy_20141006.",
    .prefix = "CodeDeploy_20141006.",
    .access = access_code_deploy,
    API_ROWS(operations, operation_count),
    API_ROWS(errors, error_count),
    API_ROWS(commands, command_count),
    API_TABLES(&code_application_table, &deployment_group_table, &code_deployment_table),
    .rules = code_deploy_rules,
    .invalid = CODE(VALIDATION),
    .bad_token = "Invalid token.",
    .check = check_code_deploy,
    .readable = true,
};
