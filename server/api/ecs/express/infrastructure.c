#include "server/api/ecs/express/infrastructure.h"

#include "server/api/ecs/access_internal.h"
#include "server/api/ecs/express/express.h"
#include "server/api/text.h"
#include "server/migrations/state/levels.h"

/* In AWS the resources have a tag, on which the managed policy for this role depends. */
static void need_managed(struct access *access, const char *action, const char *resource)
{
    struct access_need *need = access_action(access, action, resource);

    access_key(access, need, "aws:ResourceTag/AmazonECSManaged", "true");
    access_key(access, need, "aws:RequestTag/AmazonECSManaged", "true");
}

static const char *balancing_arn(struct access *access, const char *kind, const char *name)
{
    return access_arn(access, "elasticloadbalancing", "%s/%s/*", kind, name);
}

static int need_infrastructure(struct access *access, const void *name)
{
    const char *balancer = balancing_arn(access, "loadbalancer/app", name);
    const char *target = access_arn(access, "application-autoscaling", "scalable-target/*");

    need_managed(access, "elasticloadbalancing:CreateTargetGroup",
                 balancing_arn(access, "targetgroup", name));
    need_managed(access, "elasticloadbalancing:CreateLoadBalancer", balancer);
    need_managed(access, "elasticloadbalancing:CreateListener", balancer);
    need_managed(access, "ec2:CreateSecurityGroup", access_arn(access, "ec2", "security-group/*"));
    need_managed(access, "application-autoscaling:RegisterScalableTarget", target);
    need_managed(access, "application-autoscaling:PutScalingPolicy", target);
    return 0;
}

static int need_removal(struct access *access, const void *name)
{
    need_managed(access, "elasticloadbalancing:DeleteLoadBalancer",
                 balancing_arn(access, "loadbalancer/app", name));
    need_managed(access, "elasticloadbalancing:DeleteTargetGroup",
                 balancing_arn(access, "targetgroup", name));
    return 0;
}

struct role_use express_role_use(const char *role, const char *name)
{
    return (struct role_use){role, need_infrastructure, name, .service = ECS_PRINCIPAL};
}

int access_express_infrastructure(struct access *access)
{
    const char *role = access_member(access, "infrastructure_role_arn");
    char name[BALANCING_NAME_CHARS + 1];

    if (!role || settings_are_before(access->settings, LEVEL_SERVICE_ROLES))
        return 0;
    express_name(text_or(access_ecs_cluster_name(access), "default"),
                 text_or(access_member(access, "service_name"), "express"), name);
    return err_up(access_without_role(access, express_role_use(role, name)));
}

static int check_role(struct render *render, struct role_use use)
{
    scope(text_free) char *error = NULL;
    int r = settings_are_before(render->settings, LEVEL_SERVICE_ROLES)
                ? 0
                : service_role_evaluate(render->txn, render->settings, render->now_ms, use, &error);

    if (error)
        return render_refuse(render, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                             "%s. " VERIFY_SERVICE_ROLE, error);
    return r < 0 ? err_up(r) : 0;
}

int express_check_infrastructure(struct render *render, const char *role, const char *name)
{
    return render_up(check_role(render, express_role_use(role, name)));
}

int express_check_removal(struct render *render, const char *role, const char *name)
{
    return render_up(
        check_role(render, (struct role_use){role, need_removal, name, .service = ECS_PRINCIPAL}));
}
