#include "proto/arn/arn.h"
#include "proto/limits/ecs.h"
#include "server/api/ecs/api.h"
#include "server/api/ecs/checks.h"

static void check_rollout(struct check *check, const char *kind, const char *arn)
{
    scope(arn_rollout_fini) struct arn_rollout parts = {0};

    if (arn_parse_rollout(arn, kind, &parts) == ARN_MALFORMED)
        check_parameter(check, "Invalid identifier: '" QUOTED "' is not a %s ARN.", arn, kind);
}

static void check_rollouts(struct check *check, const char *member, const char *kind, size_t count,
                           char *const *arns)
{
    if (count == 0)
        check_parameter(check, "%s cannot be empty.", member);
    check_count(check, member, count, LIMIT_DESCRIBE_ROLLOUTS);
    for (size_t i = 0; i < count && !check->problem; i++)
        check_rollout(check, kind, arns[i]);
}

void validate_list_service_deployments(struct check *check, const void *message)
{
    const Ecs__ListServiceDeploymentsRequest *request = message;

    check_cluster(check, request->cluster);
    check_service(check, request->service);
    check_page(check, request->has_max_results, request->max_results);
}

void validate_describe_service_deployments(struct check *check, const void *message)
{
    const Ecs__DescribeServiceDeploymentsRequest *request = message;

    check_rollouts(check, "serviceDeploymentArns", "service-deployment",
                   request->n_service_deployment_arns, request->service_deployment_arns);
}

void validate_describe_service_revisions(struct check *check, const void *message)
{
    const Ecs__DescribeServiceRevisionsRequest *request = message;

    check_rollouts(check, "serviceRevisionArns", "service-revision",
                   request->n_service_revision_arns, request->service_revision_arns);
}

void validate_stop_service_deployment(struct check *check, const void *message)
{
    const Ecs__StopServiceDeploymentRequest *request = message;

    if (!request->service_deployment_arn)
        check_parameter(check, "serviceDeploymentArn cannot be empty.");
    else
        check_rollout(check, "service-deployment", request->service_deployment_arn);
}

void validate_continue_service_deployment(struct check *check, const void *message)
{
    const Ecs__ContinueServiceDeploymentRequest *request = message;

    if (!request->service_deployment_arn)
        check_parameter(check, "serviceDeploymentArn cannot be empty.");
    else
        check_rollout(check, "service-deployment", request->service_deployment_arn);
    if (!request->hook_id)
        check_parameter(check, "hookId cannot be empty.");
}
