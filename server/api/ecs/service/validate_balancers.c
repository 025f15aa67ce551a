/* Validates the load balancers of services and task sets. */
#include <string.h>

#include "proto/limits/ecs.h"
#include "proto/limits/names.h"
#include "server/api/elbv2/names.h"
#include "server/api/validate_check.h"

static bool has_text(const char *text)
{
    return text && *text;
}

/* ---- advancedConfiguration */

/* The ARN of a listener's rule, or of a network load balancer's listener, which has no others. */
static void check_rule(struct check *check, const char *member, const char *arn)
{
    struct balancing_arn parsed = balancing_arn_parse(arn);

    if (parsed.kind != BALANCING_RULE && !(parsed.kind == BALANCING_LISTENER && parsed.is_network))
        check_parameter(check,
                        "%s is the ARN of a listener rule, or of a Network Load Balancer's "
                        "listener: %.300s",
                        member, arn);
}

/* Terraform sends an empty testListenerRule for none. */
static void check_advanced(struct check *check, const Ecs__LoadBalancer *asked)
{
    const Ecs__AdvancedConfiguration *advanced = asked->advanced_configuration;

    if (!advanced || check->problem)
        return;
    if (!has_text(advanced->alternate_target_group_arn))
        check_parameter(check, "advancedConfiguration: alternateTargetGroupArn can not be blank.");
    else if (strcmp(advanced->alternate_target_group_arn, asked->target_group_arn) == 0)
        check_parameter(check, "advancedConfiguration: alternateTargetGroupArn is the target group "
                               "itself.");
    if (!has_text(advanced->production_listener_rule))
        check_parameter(check, "advancedConfiguration: productionListenerRule can not be blank.");
    else
        check_rule(check, "productionListenerRule", advanced->production_listener_rule);
    if (!has_text(advanced->test_listener_rule) || check->problem)
        return;
    check_rule(check, "testListenerRule", advanced->test_listener_rule);
    if (strcmp(advanced->test_listener_rule, advanced->production_listener_rule) == 0)
        check_parameter(check, "testListenerRule and productionListenerRule are the same.");
}

static void check_one(struct check *check, const Ecs__LoadBalancer *asked)
{
    check_unsupported(check, has_text(asked->load_balancer_name), "loadBalancers.loadBalancerName");
    if (!has_text(asked->target_group_arn))
        check_parameter(check, "loadBalancers: targetGroupArn can not be blank.");
    if (!has_text(asked->container_name))
        check_parameter(check, "loadBalancers: containerName can not be blank.");
    check_length(check, "containerName", asked->container_name, LIMIT_NAME_CHARS);
    check_range(check, "containerPort", true, asked->has_container_port ? asked->container_port : 0,
                1, UINT16_MAX);
    check_advanced(check, asked);
}

/* Does the load balancer have this target group? */
static bool has_group(const Ecs__LoadBalancer *asked, const char *arn)
{
    return strcmp(asked->target_group_arn, arn) == 0 ||
           (asked->advanced_configuration &&
            strcmp(asked->advanced_configuration->alternate_target_group_arn, arn) == 0);
}

static void check_distinct(struct check *check, const Ecs__LoadBalancer *before,
                           const Ecs__LoadBalancer *asked)
{
    const Ecs__AdvancedConfiguration *advanced = asked->advanced_configuration;
    const char *twice = has_group(before, asked->target_group_arn) ? asked->target_group_arn : NULL;

    if (!twice && advanced && has_group(before, advanced->alternate_target_group_arn))
        twice = advanced->alternate_target_group_arn;
    if (twice)
        check_parameter(check, "loadBalancers names a target group twice: %.300s.", twice);
}

void check_load_balancers(struct check *check, size_t count, Ecs__LoadBalancer *const *asked)
{
    check_count(check, "loadBalancers", count, LIMIT_LOAD_BALANCERS);
    for (size_t i = 0; i < count && !check->problem; i++) {
        check_one(check, asked[i]);
        for (size_t before = 0; before < i && !check->problem; before++)
            check_distinct(check, asked[before], asked[i]);
    }
}
