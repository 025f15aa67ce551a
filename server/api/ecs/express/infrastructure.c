#include "server/api/ecs/express/infrastructure.h"

#include "server/api/ecs/access_internal.h"
#include "server/api/ecs/express/express.h"
#include "server/api/iam/service_role.h"
#include "server/api/text.h"
#include "server/migrations/state/levels.h"

/* In AWS the resources have a tag, on which the managed policy for this role depends. */
static int need_infrastructure(struct access *access, const void *subject)
{
    const char *name = subject;
    const char *balancer =
        access_arn(access, "elasticloadbalancing", "loadbalancer/app/%s/*", name);
    const char *target = access_arn(access, "application-autoscaling", "scalable-target/*");
    const struct {
        const char *action, *resource;
    } needs[] = {
        {"elasticloadbalancing:CreateTargetGroup",
         access_arn(access, "elasticloadbalancing", "targetgroup/%s/*", name)},
        {"elasticloadbalancing:CreateLoadBalancer", balancer},
        {"elasticloadbalancing:CreateListener", balancer},
        {"ec2:CreateSecurityGroup", access_arn(access, "ec2", "security-group/*")},
        {"application-autoscaling:RegisterScalableTarget", target},
        {"application-autoscaling:PutScalingPolicy", target},
    };

    for (size_t i = 0; i < sizeof needs / sizeof *needs; i++) {
        struct access_need *need = access_action(access, needs[i].action, needs[i].resource);

        access_key(access, need, "aws:ResourceTag/AmazonECSManaged", "true");
        access_key(access, need, "aws:RequestTag/AmazonECSManaged", "true");
    }
    return 0;
}

int access_express_infrastructure(struct access *access)
{
    const char *role = access_member(access, "infrastructure_role_arn");
    char name[BALANCING_NAME_CHARS + 1];

    if (!role || settings_are_before(access->settings, LEVEL_SERVICE_ROLES))
        return 0;
    express_name(text_or(access_ecs_cluster_name(access), "default"),
                 text_or(access_member(access, "service_name"), "express"), name);
    return err_up(access_without_role(access, (struct role_use){role, need_infrastructure, name}));
}

int express_check_infrastructure(struct render *render, const char *name)
{
    const Ecs__CreateExpressGatewayServiceRequest *request = render->request;
    const struct role_use use = {request->infrastructure_role_arn, need_infrastructure, name};
    scope(text_free) char *error = NULL;
    int r = settings_are_before(render->settings, LEVEL_SERVICE_ROLES)
                ? 0
                : service_role_evaluate(render->txn, render->settings, render->now_ms, use, &error);

    if (error)
        return render_refuse(render, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                             "%s. " VERIFY_SERVICE_ROLE, error);
    return r < 0 ? err_up(r) : 0;
}
