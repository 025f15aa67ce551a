/* Validates CodeDeploy requests (codedeploy.proto). */
#include <openssl/sha.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "proto/base/text.h"
#include "proto/codec/message.h"
#include "proto/limits/code_deploy.h"
#include "server/api/codedeploy/api.h"
#include "server/api/codedeploy/app_spec.h"
#include "server/api/codedeploy/group.h"
#include "server/api/codedeploy/names.h"
#include "server/api/ecs/checks.h"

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

static void check_arn(struct check *check, const char *arn)
{
    struct code_arn ignored;

    if (!code_arn_parse(arn, &ignored))
        check_refuse(check, COMMAND__ERROR_CODE__ERROR_INVALID_INPUT,
                     "'" QUOTED "' is not the ARN of an application or deployment group.",
                     arn ? arn : "");
}

/* ---- applications and deployment groups */

static void check_platform(struct check *check, const char *platform)
{
    if (!text_equals(platform, "ECS"))
        check_valid(check, "computePlatform " QUOTED " is not supported by Cais: it must be ECS.",
                    platform ? platform : "Server");
}

/* After an update, it is apply that validates the resulting group. */
static void check_new_group(struct check *check, const void *request)
{
    deployment_group_check(check, request);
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
    const struct operation *update = operation_named("UpdateService");
    Command__AppSpec *spec;

    if (check->problem)
        return;
    spec = app_spec_read((struct bytes){text, strlen(text)}, &problem);
    if (!spec) {
        check_refuse(check, INVALID(REVISION), "The AppSpec cannot be deployed: %.300s.", problem);
        return;
    }
    check_task_definition(check, spec->task_definition);
    check_rules(check, update, ecs_launch_rules, &spec->base);
    check_rules(check, update, ecs_capacity_rules, &spec->base);
    command__app_spec__free_unpacked(spec, NULL);
}

static void check_revision(struct check *check, const void *message)
{
    const Codedeploy__CreateDeploymentRequest *request = message;
    const Codedeploy__RevisionLocation *revision = request->revision;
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

/* ---- reads */

/* Both names are optional, but a group needs its application. */
static void check_deployments_filter(struct check *check, const void *message)
{
    const Codedeploy__ListDeploymentsRequest *request = message;

    if (request->application_name)
        check_application(check, request->application_name);
    if (request->deployment_group_name)
        check_group_name(check, request->deployment_group_name);
    if (request->deployment_group_name && !request->application_name)
        check_application(check, NULL);
}

#define BATCH                                                                                      \
    .max = LIMIT_CODE_BATCH, .code = COMMAND__ERROR_CODE__ERROR_LIMIT_EXCEEDED,                    \
    .error = "{name} can have at most {max} items."

const struct field_rule code_deploy_rules[] = {
    {"application_name", .except = "ListDeployments", .text = check_application},
    {"new_application_name", .text = check_application},
    {"compute_platform", .text = check_platform},
    {"deployment_group_name", .except = "ListDeployments", .text = check_group_name},
    {"current_deployment_group_name", .text = check_group_name},
    {"new_deployment_group_name", .optional = true, .text = check_group_name},
    {.only = "CreateDeploymentGroup", .check = check_new_group},
    {"resource_arn", .text = check_arn},
    {"tags", .tags = true},

    {"description", .max = LIMIT_CODE_DESCRIPTION_CHARS},
    {.only = "CreateDeployment", .check = check_revision},
    {"deployment_id", .text = check_deployment_id},
    {"deployment_wait_type", .choices = CHOICES("READY_WAIT", "TERMINATION_WAIT"),
     .error = "deploymentWaitType has the invalid value '{value}'."},
    {.only = "ListDeployments", .check = check_deployments_filter},
    {"include_only_statuses",
     .choices = CHOICES("Created", "Queued", "InProgress", "Baking", "Succeeded", "Failed",
                        "Stopped", "Ready"),
     .error = "includeOnlyStatuses has the invalid value '{value}'."},
    {"deployment_config_name", .only = "GetDeploymentConfig", .missing = "{name} is missing.",
     .code = COMMAND__ERROR_CODE__ERROR_DEPLOYMENT_CONFIG_NOT_FOUND},
    {"target_id", .missing = "{name} is missing.",
     .code = COMMAND__ERROR_CODE__ERROR_TARGET_NOT_FOUND},

    {"target_ids", BATCH},
    {"application_names", BATCH, .text = check_application},
    {"deployment_group_names", BATCH, .text = check_group_name},
    {"deployment_ids", BATCH, .text = check_deployment_id},
    {0},
};
