/* Validates requests about listeners, their certificates and their rules. */
#include <string.h>

#include "proto/arn/arn.h"
#include "proto/balancing/ssl_policies.h"
#include "server/api/elbv2/api.h"
#include "server/api/elbv2/listener/actions.h"
#include "server/api/elbv2/listener/conditions.h"

enum { PRIORITY_MAX = 50000, ARN_CHARS = 2048 };

/* ---- listeners */

static void check_listener_protocol(struct check *check, const char *protocol, bool is_network)
{
    check_word(check, "Protocol", protocol, is_network ? "TCP TLS UDP TCP_UDP" : "HTTP HTTPS",
               is_network ? "QUIC TCP_QUIC" : "");
}

static void check_ssl_policy(struct check *check, const char *name)
{
    if (name && !ssl_policy_named(name))
        check_refuse(check, COMMAND__ERROR_CODE__ERROR_SSL_POLICY_NOT_FOUND,
                     "SSL policy '" QUOTED "' not found", name);
}

static void check_certificates(struct check *check, size_t count,
                               Elbv2__Certificate *const *certificates)
{
    for (size_t i = 0; i < count && !check->problem; i++) {
        const char *arn = certificates[i]->certificate_arn;
        const char *resource = arn ? arn_resource_part(arn, "acm") : NULL;

        check_given(check, "CertificateArn", arn != NULL);
        if (!resource || strncmp(resource, "certificate/", strlen("certificate/")) != 0)
            check_refuse(
                check, COMMAND__ERROR_CODE__ERROR_CERTIFICATE_NOT_FOUND,
                "Certificate '%.200s' not found: it must be an AWS Certificate Manager ARN",
                arn ? arn : "");
        if (certificates[i]->has_is_default)
            check_invalid(check, "IsDefault cannot be specified in a request.");
    }
}

/* "None" is a valid policy, and the default. */
static void check_alpn(struct check *check, size_t count, char *const *policies)
{
    if (count > 1)
        check_invalid(check, "AlpnPolicy must have at most one policy.");
    for (size_t i = 0; i < count && !check->problem; i++)
        check_word(check, "AlpnPolicy", policies[i],
                   "HTTP1Only HTTP2Only HTTP2Optional HTTP2Preferred None", "");
}

static void check_mutual(struct check *check, const Elbv2__MutualAuthentication *mutual)
{
    static const char *const unsupported[] = {"trust_store_arn", "ignore_client_certificate_expiry",
                                              "trust_store_association_status",
                                              "advertise_trust_store_ca_names"};

    if (!mutual)
        return;
    check_unsupported_fields(check, &mutual->base, "MutualAuthentication.", unsupported,
                             sizeof unsupported / sizeof *unsupported);
    check_unsupported(check, mutual->mode && *mutual->mode && !text_equals(mutual->mode, "off"),
                      "MutualAuthentication.Mode");
}

void validate_create_listener(struct check *check, const void *message)
{
    const Elbv2__CreateListenerRequest *request = message;
    bool is_network = balancing_arn_parse(request->load_balancer_arn).is_network;

    check_mutual(check, request->mutual_authentication);
    check_given(check, "Protocol", request->protocol != NULL);
    check_given(check, "Port", request->has_port);
    check_listener_protocol(check, request->protocol, is_network);
    check_balancing_port(check, request->has_port, request->port);
    check_ssl_policy(check, request->ssl_policy);
    check_certificates(check, request->n_certificates, request->certificates);
    check_alpn(check, request->n_alpn_policy, request->alpn_policy);
    check_actions(check, "DefaultActions", request->n_default_actions, request->default_actions,
                  is_network);
}

void validate_modify_listener(struct check *check, const void *message)
{
    const Elbv2__ModifyListenerRequest *request = message;
    bool is_network = balancing_arn_parse(request->listener_arn).is_network;

    check_mutual(check, request->mutual_authentication);
    check_listener_protocol(check, request->protocol, is_network);
    check_balancing_port(check, request->has_port, request->port);
    check_ssl_policy(check, request->ssl_policy);
    check_certificates(check, request->n_certificates, request->certificates);
    check_alpn(check, request->n_alpn_policy, request->alpn_policy);
    if (request->n_default_actions > 0)
        check_actions(check, "DefaultActions", request->n_default_actions, request->default_actions,
                      is_network);
}

void validate_describe_listeners(struct check *check, const void *message)
{
    const Elbv2__DescribeListenersRequest *request = message;

    if ((request->load_balancer_arn != NULL) == (request->n_listener_arns > 0))
        check_invalid(check, "You must specify either listener ARNs or a load balancer ARN");
    if (request->load_balancer_arn)
        check_arn(check, "LoadBalancerArn", request->load_balancer_arn, BALANCING_BALANCER);
    check_arns(check, "ListenerArns", request->n_listener_arns, request->listener_arns,
               BALANCING_LISTENER);
}

void validate_listener_certificates(struct check *check, const void *message)
{
    const Elbv2__AddListenerCertificatesRequest *request = message;

    check_given(check, "Certificates", request->n_certificates > 0);
    check_certificates(check, request->n_certificates, request->certificates);
}

/* Any ARN is accepted, because a certificate that the listener does not have counts as removed. */
void validate_remove_listener_certificates(struct check *check, const void *message)
{
    const Elbv2__RemoveListenerCertificatesRequest *request = message;

    check_given(check, "Certificates", request->n_certificates > 0);
    for (size_t i = 0; i < request->n_certificates; i++)
        check_given(check, "CertificateArn", request->certificates[i]->certificate_arn != NULL);
}

/* ---- rules */

static void check_priority(struct check *check, bool has_priority, int32_t priority)
{
    check_given(check, "Priority", has_priority);
    if (priority < 1 || priority > PRIORITY_MAX)
        check_invalid(check, "Priority must be between 1 and %d", PRIORITY_MAX);
}

void validate_create_rule(struct check *check, const void *message)
{
    const Elbv2__CreateRuleRequest *request = message;

    if (balancing_arn_parse(request->listener_arn).is_network)
        check_invalid(check, "Only listeners of application load balancers can have rules.");
    check_given(check, "Conditions", request->n_conditions > 0);
    check_conditions(check, request->n_conditions, request->conditions);
    check_priority(check, request->has_priority, request->priority);
    check_actions(check, "Actions", request->n_actions, request->actions, false);
}

void validate_modify_rule(struct check *check, const void *message)
{
    const Elbv2__ModifyRuleRequest *request = message;

    check_conditions(check, request->n_conditions, request->conditions);
    if (request->n_actions > 0)
        check_actions(check, "Actions", request->n_actions, request->actions, false);
}

void validate_describe_rules(struct check *check, const void *message)
{
    const Elbv2__DescribeRulesRequest *request = message;

    if ((request->listener_arn != NULL) == (request->n_rule_arns > 0))
        check_invalid(check, "You must specify either listener rule ARNs or a listener ARN");
    if (request->listener_arn)
        check_arn(check, "ListenerArn", request->listener_arn, BALANCING_LISTENER);
    check_arns(check, "RuleArns", request->n_rule_arns, request->rule_arns, BALANCING_RULE);
}

void validate_set_rule_priorities(struct check *check, const void *message)
{
    const Elbv2__SetRulePrioritiesRequest *request = message;

    check_given(check, "RulePriorities", request->n_rule_priorities > 0);
    for (size_t i = 0; i < request->n_rule_priorities && !check->problem; i++) {
        const Elbv2__RulePriorityPair *pair = request->rule_priorities[i];

        check_arn(check, "RuleArn", pair->rule_arn, BALANCING_RULE);
        check_priority(check, pair->has_priority, pair->priority);
    }
}
