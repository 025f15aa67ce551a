/* Validates the load balancers of services and task sets. */
#include <string.h>

#include "proto/limits/ecs.h"
#include "proto/limits/names.h"
#include "server/api/ecs/checks.h"
#include "server/api/elbv2/names.h"

static bool has_text(const char *text)
{
    return text && *text;
}

/* ---- advancedConfiguration */

/* Require the ARN of a listener rule, or of a network load balancer's listener, which has no
 * separate rules. */
static void check_rule(struct check *check, const char *member, const char *arn)
{
    struct balancing_arn parsed = balancing_arn_parse(arn);

    if (parsed.kind != BALANCING_RULE && !(parsed.kind == BALANCING_LISTENER && parsed.is_network))
        check_parameter(check,
                        "%s must be the ARN of a listener rule, or of a Network Load Balancer's "
                        "listener: %.300s",
                        member, arn);
}

/* Terraform sends an empty testListenerRule when there is none. */
static void check_advanced(struct check *check, const Ecs__LoadBalancer *balancer)
{
    const Ecs__AdvancedConfiguration *advanced = balancer->advanced_configuration;

    if (!advanced || check->problem)
        return;
    if (!has_text(advanced->alternate_target_group_arn))
        check_parameter(check, "advancedConfiguration: alternateTargetGroupArn can not be blank.");
    else if (strcmp(advanced->alternate_target_group_arn, balancer->target_group_arn) == 0)
        check_parameter(
            check,
            "advancedConfiguration: alternateTargetGroupArn must differ from targetGroupArn.");
    if (!has_text(advanced->production_listener_rule))
        check_parameter(check, "advancedConfiguration: productionListenerRule can not be blank.");
    else
        check_rule(check, "productionListenerRule", advanced->production_listener_rule);
    if (!has_text(advanced->test_listener_rule) || check->problem)
        return;
    check_rule(check, "testListenerRule", advanced->test_listener_rule);
    if (strcmp(advanced->test_listener_rule, advanced->production_listener_rule) == 0)
        check_parameter(check, "testListenerRule and productionListenerRule must be different.");
}

static void check_one(struct check *check, const Ecs__LoadBalancer *balancer)
{
    check_unsupported(check, has_text(balancer->load_balancer_name),
                      "loadBalancers.loadBalancerName");
    if (!has_text(balancer->target_group_arn))
        check_parameter(check, "loadBalancers: targetGroupArn can not be blank.");
    if (!has_text(balancer->container_name))
        check_parameter(check, "loadBalancers: containerName can not be blank.");
    check_length(check, "containerName", balancer->container_name, LIMIT_NAME_CHARS);
    check_range(check, "containerPort", true,
                balancer->has_container_port ? balancer->container_port : 0, 1, UINT16_MAX);
    check_advanced(check, balancer);
}

/* Return whether the load balancer uses this target group, as its primary or alternate. */
static bool has_group(const Ecs__LoadBalancer *balancer, const char *arn)
{
    return strcmp(balancer->target_group_arn, arn) == 0 ||
           (balancer->advanced_configuration &&
            strcmp(balancer->advanced_configuration->alternate_target_group_arn, arn) == 0);
}

static void check_distinct(struct check *check, const Ecs__LoadBalancer *before,
                           const Ecs__LoadBalancer *balancer)
{
    const Ecs__AdvancedConfiguration *advanced = balancer->advanced_configuration;
    const char *duplicate =
        has_group(before, balancer->target_group_arn) ? balancer->target_group_arn : NULL;

    if (!duplicate && advanced && has_group(before, advanced->alternate_target_group_arn))
        duplicate = advanced->alternate_target_group_arn;
    if (duplicate)
        check_parameter(check, "loadBalancers names a target group twice: %.300s.", duplicate);
}

void check_load_balancers(struct check *check, size_t count, Ecs__LoadBalancer *const *balancers)
{
    check_count(check, "loadBalancers", count, LIMIT_LOAD_BALANCERS);
    for (size_t i = 0; i < count && !check->problem; i++) {
        check_one(check, balancers[i]);
        for (size_t before = 0; before < i && !check->problem; before++)
            check_distinct(check, balancers[before], balancers[i]);
    }
}
