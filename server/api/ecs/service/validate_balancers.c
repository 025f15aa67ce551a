/* Validates the load balancers of services and task sets. */
#include <string.h>

#include "proto/limits/ecs.h"
#include "proto/limits/names.h"
#include "server/api/ecs/checks.h"
#include "server/api/elbv2/names.h"
#include "server/base/text.h"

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
static void check_listener_rules(struct check *check, const void *message)
{
    const Ecs__AdvancedConfiguration *advanced = message;

    check_rule(check, "productionListenerRule", advanced->production_listener_rule);
    if (advanced->test_listener_rule && *advanced->test_listener_rule)
        check_rule(check, "testListenerRule", advanced->test_listener_rule);
    if (text_equals(advanced->test_listener_rule, advanced->production_listener_rule))
        check_parameter(check, "testListenerRule and productionListenerRule must be different.");
}

static const struct field_rule advanced_rules[] = {
    {"alternate_target_group_arn", .required = true,
     .name = "advancedConfiguration: alternateTargetGroupArn"},
    {"production_listener_rule", .required = true,
     .name = "advancedConfiguration: productionListenerRule"},
    {.check = check_listener_rules},
    {0},
};

static void check_alternate_differs(struct check *check, const void *message)
{
    const Ecs__LoadBalancer *balancer = message;
    const Ecs__AdvancedConfiguration *advanced = balancer->advanced_configuration;

    if (advanced && text_equals(advanced->alternate_target_group_arn, balancer->target_group_arn))
        check_parameter(
            check,
            "advancedConfiguration: alternateTargetGroupArn must differ from targetGroupArn.");
}

static const struct field_rule balancer_rules[] = {
    {"load_balancer_name", .unsupported = true, .name = "loadBalancers.loadBalancerName"},
    {"target_group_arn", .required = true, .name = "loadBalancers: targetGroupArn"},
    {"container_name", .required = true, .name = "loadBalancers: containerName"},
    {"container_name", .max = LIMIT_NAME_CHARS},
    {"container_port", .defaults_to_zero = true, .min = 1, .max = UINT16_MAX},
    {.check = check_alternate_differs},
    {"advanced_configuration", .rules = advanced_rules},
    {0},
};

/* Return whether the load balancer uses this target group, as its primary or alternate. */
static bool has_group(const Ecs__LoadBalancer *balancer, const char *arn)
{
    return strcmp(balancer->target_group_arn, arn) == 0 ||
           (balancer->advanced_configuration &&
            strcmp(balancer->advanced_configuration->alternate_target_group_arn, arn) == 0);
}

static void check_distinct(struct check *check, const void *before, const void *element)
{
    const Ecs__LoadBalancer *balancer = element;
    const Ecs__AdvancedConfiguration *advanced = balancer->advanced_configuration;
    const char *duplicate =
        has_group(before, balancer->target_group_arn) ? balancer->target_group_arn : NULL;

    if (!duplicate && advanced && has_group(before, advanced->alternate_target_group_arn))
        duplicate = advanced->alternate_target_group_arn;
    if (duplicate)
        check_parameter(check, "loadBalancers names a target group twice: %.300s.", duplicate);
}

const struct field_rule ecs_load_balancer_rules[] = {
    {"load_balancers", .max = LIMIT_UNCHECKED_LOAD_BALANCERS, .rules = balancer_rules,
     .pair = check_distinct},
    {0},
};
