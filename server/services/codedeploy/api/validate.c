/* Validates CodeDeploy requests (codedeploy.proto). */
#include <openssl/sha.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "proto/codec/message.h"
#include "proto/limits/code_deploy.h"
#include "server/api/ecs/checks.h"
#include "server/base/text.h"
#include "server/services/codedeploy/api/api.h"
#include "server/services/codedeploy/api/app_spec.h"
#include "server/services/codedeploy/api/group.h"
#include "server/services/codedeploy/api/names.h"

#define INVALID(NAME) COMMAND__ERROR_CODE__ERROR_INVALID_##NAME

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

#define BAD_PLATFORM(name) "computePlatform " name " is not supported by Cais: it must be ECS."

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

    if (!text->sha256 || !*text->sha256)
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

static void check_content(struct check *check, const void *message)
{
    const Codedeploy__AppSpecContent *text = message;

    check_digest(check, text);
    check_app_spec(check, text->content);
}

#define NEEDS_CONTENT                                                                              \
    .missing = "revision.appSpecContent.content is missing.", .code = INVALID(REVISION)

static const struct field_rule revision_rules[] = {
    {"revision_type", .choices = CHOICES("", "AppSpecContent"), .code = INVALID(REVISION),
     .error = "revisionType {value} is not supported by Cais: it must be AppSpecContent."},
    {"app_spec_content", NEEDS_CONTENT,
     .rules = RULES({"content", NEEDS_CONTENT, .max = LIMIT_APP_SPEC_BYTES,
                     .error = "The AppSpec must have at most {max} bytes."},
                    {.check = check_content})},
    {0},
};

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
    {"compute_platform", .present = true, .missing = BAD_PLATFORM("Server"),
     .choices = CHOICES("ECS"), .error = BAD_PLATFORM("{value}")},
    {"deployment_group_name", .except = "ListDeployments", .text = check_group_name},
    {"current_deployment_group_name", .text = check_group_name},
    {"new_deployment_group_name", .optional = true, .text = check_group_name},
    {.only = "CreateDeploymentGroup", .check = check_new_group},
    {"resource_arn", .text = check_arn},
    {"tags", .tags = true},

    {"description", .max = LIMIT_CODE_DESCRIPTION_CHARS},
    {"revision", .only = "CreateDeployment", .present = true, NEEDS_CONTENT,
     .rules = revision_rules},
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
