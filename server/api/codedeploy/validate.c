/* Validates CodeDeploy requests (codedeploy.proto). */
#include <openssl/sha.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "proto/codec/message.h"
#include "proto/limits/code_deploy.h"
#include "server/api/codedeploy/api.h"
#include "server/api/codedeploy/app_spec.h"
#include "server/api/codedeploy/configurations.h"
#include "server/api/codedeploy/group.h"
#include "server/api/codedeploy/names.h"
#include "server/api/elbv2/words.h"

#define INVALID(NAME) COMMAND__ERROR_CODE__ERROR_INVALID_##NAME

#define check_valid(check, ...)                                                                    \
    check_refuse((check), COMMAND__ERROR_CODE__ERROR_VALIDATION, __VA_ARGS__)

/* ---- members shared by several requests */

#define NAME_RULE "1 to 100 letters, digits and ._+=,@-"

static void check_application(struct check *check, const char *name)
{
    if (!code_name_is_valid(name))
        check_refuse(check, INVALID(APPLICATION_NAME),
                     "'" QUOTED "' is not a valid application name: it must have " NAME_RULE ".",
                     name ? name : "");
}

static void check_group_name(struct check *check, const char *name)
{
    if (!code_name_is_valid(name))
        check_refuse(check, INVALID(DEPLOYMENT_GROUP_NAME),
                     "'" QUOTED "' is not a valid deployment group name: it must have " NAME_RULE
                     ".",
                     name ? name : "");
}

static void check_deployment_id(struct check *check, const char *id)
{
    if (!code_deployment_id_is_valid(id))
        check_refuse(check, INVALID(DEPLOYMENT_ID),
                     "'" QUOTED "' is not a valid deployment id, such as d-A1B2C3D4E.",
                     id ? id : "");
}

static void check_batch(struct check *check, const char *member, size_t count)
{
    if (count > LIMIT_CODE_BATCH)
        check_refuse(check, COMMAND__ERROR_CODE__ERROR_LIMIT_EXCEEDED,
                     "%s can have at most %u items.", member, LIMIT_CODE_BATCH);
}

static void check_arn(struct check *check, const char *arn)
{
    struct code_arn ignored;

    if (!code_arn_parse(arn, &ignored))
        check_refuse(check, COMMAND__ERROR_CODE__ERROR_INVALID_INPUT,
                     "'" QUOTED "' is not the ARN of an application or deployment group.",
                     arn ? arn : "");
}

/* ---- applications */

void validate_create_application(struct check *check, const void *message)
{
    const Codedeploy__CreateApplicationRequest *request = message;

    check_application(check, request->application_name);
    if (!text_is(request->compute_platform, "ECS"))
        check_valid(check, "computePlatform " QUOTED " is not supported by Cais: it must be ECS.",
                    request->compute_platform ? request->compute_platform : "Server");
    check_plain_tags(check, request->n_tags, request->tags);
}

void validate_update_application(struct check *check, const void *message)
{
    const Codedeploy__UpdateApplicationRequest *request = message;

    check_application(check, request->application_name);
    check_application(check, request->new_application_name);
}

void validate_code_application(struct check *check, const void *message)
{
    const ProtobufCMessage *request = message;
    const ProtobufCFieldDescriptor *field =
        protobuf_c_message_descriptor_get_field_by_name(request->descriptor, "application_name");

    check_application(check, message_const_member(request, char *, field->offset));
}

void validate_list_code_names(struct check *check, const void *message)
{
    (void)check;
    (void)message;
}

void validate_batch_get_applications(struct check *check, const void *message)
{
    const Codedeploy__BatchGetApplicationsRequest *request = message;

    check_batch(check, "applicationNames", request->n_application_names);
    for (size_t i = 0; i < request->n_application_names; i++)
        check_application(check, request->application_names[i]);
}

/* ---- deployment groups */

void validate_create_deployment_group(struct check *check, const void *message)
{
    const Codedeploy__CreateDeploymentGroupRequest *request = message;

    check_application(check, request->application_name);
    check_group_name(check, request->deployment_group_name);
    deployment_group_check(check, request);
    check_plain_tags(check, request->n_tags, request->tags);
}

/* Apply validates the group that results from the update. */
void validate_update_deployment_group(struct check *check, const void *message)
{
    const Codedeploy__UpdateDeploymentGroupRequest *request = message;

    check_application(check, request->application_name);
    check_group_name(check, request->current_deployment_group_name);
    if (request->new_deployment_group_name)
        check_group_name(check, request->new_deployment_group_name);
}

void validate_get_deployment_group(struct check *check, const void *message)
{
    const Codedeploy__GetDeploymentGroupRequest *request = message;

    check_application(check, request->application_name);
    check_group_name(check, request->deployment_group_name);
}

void validate_delete_deployment_group(struct check *check, const void *message)
{
    const Codedeploy__DeleteDeploymentGroupRequest *request = message;

    check_application(check, request->application_name);
    check_group_name(check, request->deployment_group_name);
}

void validate_batch_get_deployment_groups(struct check *check, const void *message)
{
    const Codedeploy__BatchGetDeploymentGroupsRequest *request = message;

    check_application(check, request->application_name);
    check_batch(check, "deploymentGroupNames", request->n_deployment_group_names);
    for (size_t i = 0; i < request->n_deployment_group_names; i++)
        check_group_name(check, request->deployment_group_names[i]);
}

/* ---- CreateDeployment */

static void check_digest(struct check *check, const Codedeploy__AppSpecContent *text)
{
    uint8_t digest[SHA256_DIGEST_LENGTH];
    char hex[2 * SHA256_DIGEST_LENGTH + 1];

    if (check->problem || !text->sha256 || !*text->sha256)
        return;
    SHA256((const uint8_t *)text->content, strlen(text->content), digest);
    for (size_t i = 0; i < sizeof digest; i++)
        snprintf(hex + 2 * i, 3, "%02x", digest[i]);
    if (strcasecmp(hex, text->sha256) != 0)
        check_refuse(check, INVALID(REVISION),
                     "sha256 does not match the content, whose SHA-256 is %s.", hex);
}

static void check_app_spec(struct check *check, const char *text)
{
    scope(text_free) char *problem = NULL;
    Command__AppSpec *spec;

    if (check->problem)
        return;
    spec = app_spec_read((struct bytes){text, strlen(text)}, &problem);
    if (!spec) {
        check_refuse(check, INVALID(REVISION), "The AppSpec cannot be deployed: %.300s.", problem);
        return;
    }
    check_task_definition(check, spec->task_definition);
    check_platform_version(check, spec->platform_version[0] ? spec->platform_version : NULL, true);
    check_network(check, spec->network_configuration, true);
    check_provider_strategy(check, spec->n_capacity_provider_strategy,
                            spec->capacity_provider_strategy);
    command__app_spec__free_unpacked(spec, NULL);
}

static void check_revision(struct check *check, const Codedeploy__RevisionLocation *revision)
{
    const Codedeploy__AppSpecContent *text = revision ? revision->app_spec_content : NULL;

    if (revision && revision->revision_type && *revision->revision_type &&
        strcmp(revision->revision_type, "AppSpecContent") != 0)
        check_refuse(check, INVALID(REVISION),
                     "revisionType " QUOTED " is not supported by Cais: it must be AppSpecContent.",
                     revision->revision_type);
    if (!text || !text->content || !*text->content) {
        check_refuse(check, INVALID(REVISION), "revision.appSpecContent.content is missing.");
        return;
    }
    if (strlen(text->content) > LIMIT_APP_SPEC_BYTES)
        check_refuse(check, INVALID(REVISION), "The AppSpec must have at most %u bytes.",
                     LIMIT_APP_SPEC_BYTES);
    check_digest(check, text);
    check_app_spec(check, text->content);
}

void validate_create_deployment(struct check *check, const void *message)
{
    const Codedeploy__CreateDeploymentRequest *request = message;

    check_application(check, request->application_name);
    check_group_name(check, request->deployment_group_name);
    check_length(check, "description", request->description, LIMIT_CODE_DESCRIPTION_CHARS);
    check_revision(check, request->revision);
}

/* ---- existing deployments */

void validate_stop_deployment(struct check *check, const void *message)
{
    check_deployment_id(check, ((const Codedeploy__StopDeploymentRequest *)message)->deployment_id);
}

void validate_continue_deployment(struct check *check, const void *message)
{
    const Codedeploy__ContinueDeploymentRequest *request = message;

    check_deployment_id(check, request->deployment_id);
    if (request->deployment_wait_type && !text_is(request->deployment_wait_type, "READY_WAIT") &&
        !text_is(request->deployment_wait_type, "TERMINATION_WAIT"))
        check_valid(check, "deploymentWaitType has the invalid value '" QUOTED "'.",
                    request->deployment_wait_type);
}

void validate_get_deployment(struct check *check, const void *message)
{
    check_deployment_id(check, ((const Codedeploy__GetDeploymentRequest *)message)->deployment_id);
}

void validate_batch_get_deployments(struct check *check, const void *message)
{
    const Codedeploy__BatchGetDeploymentsRequest *request = message;

    check_batch(check, "deploymentIds", request->n_deployment_ids);
    for (size_t i = 0; i < request->n_deployment_ids; i++)
        check_deployment_id(check, request->deployment_ids[i]);
}

void validate_list_deployments(struct check *check, const void *message)
{
    static const char *const statuses[] = {"Created",   "Queued", "InProgress", "Baking",
                                           "Succeeded", "Failed", "Stopped",    "Ready"};
    const Codedeploy__ListDeploymentsRequest *request = message;

    if (request->application_name)
        check_application(check, request->application_name);
    if (request->deployment_group_name)
        check_group_name(check, request->deployment_group_name);
    if (request->deployment_group_name && !request->application_name)
        check_application(check, NULL);
    for (size_t i = 0; i < request->n_include_only_statuses; i++) {
        size_t at = 0;

        while (at < sizeof statuses / sizeof *statuses &&
               strcmp(request->include_only_statuses[i], statuses[at]) != 0)
            at++;
        if (at == sizeof statuses / sizeof *statuses)
            check_valid(check, "includeOnlyStatuses has the invalid value '" QUOTED "'.",
                        request->include_only_statuses[i]);
    }
}

void validate_get_deployment_config(struct check *check, const void *message)
{
    const Codedeploy__GetDeploymentConfigRequest *request = message;

    if (!request->deployment_config_name || !*request->deployment_config_name)
        check_refuse(check, COMMAND__ERROR_CODE__ERROR_DEPLOYMENT_CONFIG_NOT_FOUND,
                     "deploymentConfigName is missing.");
}

void validate_get_deployment_target(struct check *check, const void *message)
{
    const Codedeploy__GetDeploymentTargetRequest *request = message;

    check_deployment_id(check, request->deployment_id);
    if (!request->target_id || !*request->target_id)
        check_refuse(check, COMMAND__ERROR_CODE__ERROR_TARGET_NOT_FOUND, "targetId is missing.");
}

void validate_list_deployment_targets(struct check *check, const void *message)
{
    check_deployment_id(check,
                        ((const Codedeploy__ListDeploymentTargetsRequest *)message)->deployment_id);
}

void validate_batch_get_deployment_targets(struct check *check, const void *message)
{
    const Codedeploy__BatchGetDeploymentTargetsRequest *request = message;

    check_deployment_id(check, request->deployment_id);
    if (request->n_target_ids > LIMIT_CODE_BATCH)
        check_refuse(check, COMMAND__ERROR_CODE__ERROR_LIMIT_EXCEEDED,
                     "targetIds can have at most %u items.", LIMIT_CODE_BATCH);
}

/* ---- tags */

void validate_tag_code_resource(struct check *check, const void *message)
{
    const Codedeploy__TagResourceRequest *request = message;

    check_arn(check, request->resource_arn);
    check_plain_tags(check, request->n_tags, request->tags);
}

void validate_untag_code_resource(struct check *check, const void *message)
{
    check_arn(check, ((const Codedeploy__UntagResourceRequest *)message)->resource_arn);
}

void validate_list_tags_of_code_resource(struct check *check, const void *message)
{
    check_arn(check, ((const Codedeploy__ListTagsForResourceRequest *)message)->resource_arn);
}
