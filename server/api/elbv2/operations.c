#include "server/api/elbv2/api.h"
#include "server/api/elbv2/checks.h"

/* Table rows for operations that change, create or read. */
#define CHANGE(Name, name, validate, render)                                                       \
    {                                                                                              \
        &balancing_api, "elasticloadbalancing." #Name, &elbv2__##name##_request__descriptor,       \
            &elbv2__##name##_response__descriptor, validate, render,                               \
            .kind = OPERATION_CHANGES, .prepare = drop_blanks, .build = build_change_balancing     \
    }
#define CREATION(Name, name, validate, render)                                                     \
    {                                                                                              \
        &balancing_api, "elasticloadbalancing." #Name, &elbv2__##name##_request__descriptor,       \
            &elbv2__##name##_response__descriptor, validate, render,                               \
            .kind = OPERATION_CHANGES, .prepare = drop_blanks, .build = build_change_balancing,    \
            .grows = true                                                                          \
    }
#define READ(Name, name, validate, render)                                                         \
    {                                                                                              \
        &balancing_api, "elasticloadbalancing." #Name, &elbv2__##name##_request__descriptor,       \
            &elbv2__##name##_response__descriptor, validate, render, .kind = OPERATION_READS,      \
                                                                     .prepare = drop_blanks        \
    }

static const struct operation operations[] = {
    CREATION(CreateLoadBalancer, create_load_balancer, validate_create_load_balancer,
             render_create_load_balancer),
    CHANGE(DeleteLoadBalancer, delete_load_balancer, validate_load_balancer_arn, render_done),
    CHANGE(ModifyLoadBalancerAttributes, modify_load_balancer_attributes,
           validate_modify_load_balancer_attributes, render_load_balancer_attributes),
    CHANGE(SetSubnets, set_subnets, validate_set_subnets, render_set_subnets),
    CHANGE(SetSecurityGroups, set_security_groups, validate_set_security_groups,
           render_set_security_groups),
    CHANGE(SetIpAddressType, set_ip_address_type, validate_set_ip_address_type,
           render_set_ip_address_type),
    CREATION(CreateTargetGroup, create_target_group, validate_create_target_group,
             render_create_target_group),
    CHANGE(ModifyTargetGroup, modify_target_group, validate_modify_target_group,
           render_modify_target_group),
    CHANGE(DeleteTargetGroup, delete_target_group, validate_target_group_arn, render_done),
    CHANGE(ModifyTargetGroupAttributes, modify_target_group_attributes,
           validate_modify_target_group_attributes, render_target_group_attributes),
    CREATION(RegisterTargets, register_targets, validate_targets, render_done),
    CHANGE(DeregisterTargets, deregister_targets, validate_targets, render_done),
    CREATION(CreateListener, create_listener, validate_create_listener, render_create_listener),
    CHANGE(ModifyListener, modify_listener, validate_modify_listener, render_modify_listener),
    CHANGE(DeleteListener, delete_listener, validate_listener_arn, render_done),
    CHANGE(ModifyListenerAttributes, modify_listener_attributes,
           validate_modify_listener_attributes, render_listener_attributes),
    CREATION(AddListenerCertificates, add_listener_certificates, validate_listener_certificates,
             render_add_listener_certificates),
    CHANGE(RemoveListenerCertificates, remove_listener_certificates,
           validate_remove_listener_certificates, render_done),
    CREATION(CreateRule, create_rule, validate_create_rule, render_create_rule),
    CHANGE(ModifyRule, modify_rule, validate_modify_rule, render_modify_rule),
    CHANGE(DeleteRule, delete_rule, validate_delete_rule, render_done),
    CHANGE(SetRulePriorities, set_rule_priorities, validate_set_rule_priorities,
           render_set_rule_priorities),
    CREATION(AddTags, add_tags, validate_add_tags, render_done),
    CHANGE(RemoveTags, remove_tags, validate_remove_tags, render_done),
    READ(DescribeLoadBalancers, describe_load_balancers, validate_describe_load_balancers,
         render_describe_load_balancers),
    READ(DescribeLoadBalancerAttributes, describe_load_balancer_attributes,
         validate_load_balancer_arn, render_load_balancer_attributes),
    READ(DescribeTargetGroups, describe_target_groups, validate_describe_target_groups,
         render_describe_target_groups),
    READ(DescribeTargetGroupAttributes, describe_target_group_attributes, validate_target_group_arn,
         render_target_group_attributes),
    READ(DescribeTargetHealth, describe_target_health, validate_describe_target_health,
         render_describe_target_health),
    READ(DescribeListeners, describe_listeners, validate_describe_listeners,
         render_describe_listeners),
    READ(DescribeListenerAttributes, describe_listener_attributes, validate_listener_arn,
         render_listener_attributes),
    READ(DescribeListenerCertificates, describe_listener_certificates,
         validate_describe_listener_certificates, render_describe_listener_certificates),
    READ(DescribeRules, describe_rules, validate_describe_rules, render_describe_rules),
    READ(DescribeTags, describe_tags, validate_describe_tags, render_balancing_tags),
    READ(DescribeSSLPolicies, describe_ssl_policies, validate_describe_ssl_policies,
         render_describe_ssl_policies),
    READ(DescribeAccountLimits, describe_account_limits, validate_describe_account_limits,
         render_describe_account_limits),
};

static const struct error_row errors[] = {
    {NULL, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER, "ValidationException"},
    {NULL, COMMAND__ERROR_CODE__ERROR_UNSUPPORTED_FEATURE, "ValidationException"},
    {"CreateLoadBalancer", COMMAND__ERROR_CODE__ERROR_LIMIT_EXCEEDED, "TooManyLoadBalancers"},
    {"CreateTargetGroup", COMMAND__ERROR_CODE__ERROR_LIMIT_EXCEEDED, "TooManyTargetGroups"},
    {"CreateListener", COMMAND__ERROR_CODE__ERROR_LIMIT_EXCEEDED, "TooManyListeners"},
    {"AddListenerCertificates", COMMAND__ERROR_CODE__ERROR_LIMIT_EXCEEDED, "TooManyCertificates"},
    {"CreateRule", COMMAND__ERROR_CODE__ERROR_LIMIT_EXCEEDED, "TooManyRules"},
    {"RegisterTargets", COMMAND__ERROR_CODE__ERROR_LIMIT_EXCEEDED, "TooManyTargets"},
    {"AddTags", COMMAND__ERROR_CODE__ERROR_OPERATION_NOT_PERMITTED, "RuleNotFound"},
    {"RemoveTags", COMMAND__ERROR_CODE__ERROR_OPERATION_NOT_PERMITTED, "RuleNotFound"},
    {NULL, COMMAND__ERROR_CODE__ERROR_MISSING_AUTHENTICATION_TOKEN, "MissingAuthenticationToken"},
    {NULL, COMMAND__ERROR_CODE__ERROR_INCOMPLETE_SIGNATURE, "IncompleteSignature"},
    {NULL, COMMAND__ERROR_CODE__ERROR_INVALID_SIGNATURE, "SignatureDoesNotMatch"},
    {NULL, COMMAND__ERROR_CODE__ERROR_UNRECOGNIZED_CLIENT, "InvalidClientTokenId"},
    {NULL, COMMAND__ERROR_CODE__ERROR_EXPIRED_TOKEN, "ExpiredToken"},
    {NULL, COMMAND__ERROR_CODE__ERROR_ACCESS_DENIED, "AccessDenied"},
    {NULL, COMMAND__ERROR_CODE__ERROR_SERVER, "InternalFailure"},
};

static const struct query_error query_errors[] = {
    {"ValidationException", "ValidationError"},
    {"ThrottlingException", "Throttling"},
};

static const struct command_row commands[] = {
    {COMMAND__COMMAND__BODY_CHANGE_BALANCING, apply_change_balancing},
};

static const struct record_row records[] = {
    {TABLE_LOAD_BALANCER, &state__load_balancer__descriptor},
    {TABLE_LISTENER, &state__listener__descriptor},
    {TABLE_TARGET_GROUP, &state__target_group__descriptor},
};

const struct api_definition balancing_api = {
    .service = "elasticloadbalancing",
    .protocol = API_QUERY,
    .target = "ElasticLoadBalancing_v10.",
    .version = "2015-12-01",
    .prefix = "elasticloadbalancing.",
    .access = access_balancing,
    API_ROWS(operations, operation_count),
    API_ROWS(errors, error_count),
    API_ROWS(query_errors, query_error_count),
    API_ROWS(commands, command_count),
    API_ROWS(records, record_count),
    .check = check_balancing,
    .readable = true,
};
