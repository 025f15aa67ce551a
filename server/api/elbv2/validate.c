/* The validation rules of all Elastic Load Balancing requests (elbv2.proto). */
#include "server/api/elbv2/api.h"
#include "server/api/elbv2/checks.h"
#include "server/api/elbv2/group/health_check.h"
#include "server/api/elbv2/nodes.h"
#include "server/api/kit/tag_list.h"
#include "server/base/text.h"

enum { ATTRIBUTES_MAX = 20 }; /* Per request, as in AWS. */

#define NAMED                                                                                      \
    .max = BALANCING_NAMED_MAX,                                                                    \
    .error = "At most {max} load balancer names or ARNs can be specified."

static bool tags_only_balancers(const ProtobufCMessage *request)
{
    const Elbv2__AddTagsRequest *tagging = (const void *)request;

    if (request->descriptor != &elbv2__add_tags_request__descriptor)
        return request->descriptor == &elbv2__create_load_balancer_request__descriptor;
    for (size_t i = 0; i < tagging->n_resource_arns; i++)
        if (balancing_arn_parse(tagging->resource_arns[i]).kind != BALANCING_BALANCER)
            return false;
    return true;
}

static void check_floating_tag(struct check *check, const void *request)
{
    const Secrets__Tag *tag =
        tag_list_get(tag_list_of((void *)(uintptr_t)request), FLOATING_TAG, TAGS_APPEND);

    if (tag && !tags_only_balancers(request))
        check_refuse(check, COMMAND__ERROR_CODE__ERROR_VALIDATION,
                     "The tag " FLOATING_TAG " applies only to load balancers.");
    else if (tag && !text_equals(tag->value, "on") && !text_equals(tag->value, "off"))
        check_refuse(check, COMMAND__ERROR_CODE__ERROR_VALIDATION,
                     "The tag " FLOATING_TAG " must be on or off.");
}

const struct field_rule balancing_rules[] = {
    /* In the excepted listings, the ARN is one of several ways to select. */
    {"load_balancer_arn", .except = "DescribeTargetGroups DescribeListeners", PRESENT,
     .text = check_balancer_arn},
    {"target_group_arn", PRESENT, .text = check_target_group_arn},
    {"listener_arn", .except = "DescribeRules", PRESENT, .text = check_listener_arn},
    {"rule_arn", PRESENT, .text = check_rule_arn},
    {"resource_arns", REQUIRED, .max = BALANCING_NAMED_MAX,
     .error = "ResourceArns must have at most {max} members.", .text = check_balancing_arn},

    {.only = "CreateLoadBalancer SetSubnets SetSecurityGroups SetIpAddressType",
     .rules = load_balancer_rules},
    {.only = "CreateTargetGroup", .rules = target_group_rules},
    {.only = "CreateTargetGroup ModifyTargetGroup", .rules = group_health_rules},
    {.only = "CreateListener ModifyListener", .rules = listener_rules},
    {.only = "AddListenerCertificates RemoveListenerCertificates",
     .rules = listener_certificate_rules},
    {.only = "CreateRule ModifyRule SetRulePriorities", .rules = routing_rules},

    {.only = "DescribeLoadBalancers", .check = check_balancer_selection},
    {.only = "DescribeTargetGroups", .check = check_group_selection},
    {.only = "DescribeListeners", .check = check_listener_selection},
    {.only = "DescribeRules", .check = check_rule_selection},
    {"load_balancer_arn", .only = "DescribeTargetGroups DescribeListeners", .optional = true,
     .text = check_balancer_arn},
    {"listener_arn", .only = "DescribeRules", .optional = true, .text = check_listener_arn},
    {"load_balancer_arns", .text = check_balancer_arn},
    {"target_group_arns", .text = check_target_group_arn},
    {"listener_arns", .text = check_listener_arn},
    {"rule_arns", .text = check_rule_arn},
    {"load_balancer_arns", NAMED},
    {"names", .only = "DescribeLoadBalancers", NAMED},

    /* Apply validates the contents of attributes, because it knows the resource type. */
    {"attributes", .required = true, .max = ATTRIBUTES_MAX,
     .error = "Attributes must have 1 to {max} members."},
    {"targets", .except = "DescribeTargetHealth", REQUIRED},
    {"targets", .rules = registered_target_rules},
    {"tags", .only = "AddTags", REQUIRED},
    {"tags", .tags = true},
    {.only = "AddTags CreateLoadBalancer CreateTargetGroup CreateListener CreateRule",
     .check = check_floating_tag},
    {"tag_keys", REQUIRED},
    {"tag_keys", .max = 128},
    {"load_balancer_type", ONE_OF(BALANCER_APPLICATION, BALANCER_NETWORK), BUT_NOT("gateway")},
    {"page_size", NUMBER(1, BALANCING_PAGE_MAX)},
    {0},
};
