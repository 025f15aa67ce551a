/* The validation rules of all Elastic Load Balancing requests (elbv2.proto). */
#include "server/api/elbv2/api.h"
#include "server/api/elbv2/checks.h"
#include "server/api/elbv2/group/health_check.h"

enum { ATTRIBUTES_MAX = 20 }; /* Per request, as in AWS. */

static void check_balancer_arn(struct check *check, const char *arn)
{
    check_arn(check, "LoadBalancerArn", arn, BALANCING_BALANCER);
}

static void check_group_arn(struct check *check, const char *arn)
{
    check_arn(check, "TargetGroupArn", arn, BALANCING_GROUP);
}

static void check_listener_arn(struct check *check, const char *arn)
{
    check_arn(check, "ListenerArn", arn, BALANCING_LISTENER);
}

static void check_rule_arn(struct check *check, const char *arn)
{
    check_arn(check, "RuleArn", arn, BALANCING_RULE);
}

static void check_resource_arn(struct check *check, const char *arn)
{
    check_arn(check, "ResourceArns", arn, BALANCING_NONE);
}

static void check_balancer_type(struct check *check, const char *type)
{
    check_word(check, "LoadBalancerType", type, BALANCER_APPLICATION " " BALANCER_NETWORK,
               "gateway");
}

#define REQUIRED(Name) .required = true, .error = Name " is missing."

const struct field_rule balancing_rules[] = {
    /* In the excepted listings, the ARN is one of several ways to select. */
    {"load_balancer_arn", .except = "DescribeTargetGroups DescribeListeners",
     .text = check_balancer_arn},
    {"target_group_arn", .text = check_group_arn},
    {"listener_arn", .except = "DescribeRules", .text = check_listener_arn},
    {"rule_arn", .text = check_rule_arn},
    {"resource_arns", REQUIRED("ResourceArns")},
    {"resource_arns", .max = BALANCING_NAMED_MAX,
     .error = "ResourceArns must have at most {max} members.", .text = check_resource_arn},

    {.only = "CreateLoadBalancer", .check = validate_create_load_balancer},
    {.only = "DescribeLoadBalancers", .check = validate_describe_load_balancers},
    {.only = "SetSubnets", .check = validate_set_subnets},
    {.only = "SetSecurityGroups", .check = validate_set_security_groups},
    {.only = "SetIpAddressType", .check = validate_set_ip_address_type},
    {.only = "CreateTargetGroup", .check = validate_create_target_group},
    {.only = "ModifyTargetGroup", .check = check_group_health},
    {.only = "DescribeTargetGroups", .check = validate_describe_target_groups},
    {.only = "CreateListener", .check = validate_create_listener},
    {.only = "ModifyListener", .check = validate_modify_listener},
    {.only = "DescribeListeners", .check = validate_describe_listeners},
    {.only = "AddListenerCertificates", .check = validate_listener_certificates},
    {.only = "RemoveListenerCertificates", .check = validate_remove_listener_certificates},
    {.only = "CreateRule", .check = validate_create_rule},
    {.only = "ModifyRule", .check = validate_modify_rule},
    {.only = "DescribeRules", .check = validate_describe_rules},
    {.only = "SetRulePriorities", .check = validate_set_rule_priorities},

    /* Apply validates the contents of attributes, because it knows the resource type. */
    {"attributes", .required = true, .max = ATTRIBUTES_MAX,
     .error = "Attributes must have 1 to {max} members."},
    {"targets", .except = "DescribeTargetHealth", REQUIRED("Targets")},
    {"targets", .check = validate_target},
    {"tags", .only = "AddTags", REQUIRED("Tags")},
    {"tags", .tags = true},
    {"tag_keys", REQUIRED("TagKeys")},
    {"load_balancer_type", .text = check_balancer_type},
    {"page_size", .min = 1, .max = BALANCING_PAGE_MAX,
     .error = "PageSize must be a number from 1 to {max}."},
    {0},
};
