/* Rules and certificates of the load balancer that all projects share. */
#include "server/base/text.h"
#include "server/cli/compose/deploy/resources.h"
#include "server/cli/reply.h"
#include "server/system/clock.h"

enum { PRIORITY_MAX = 50000, RULES_MAX = 100 };

static const char *ingress_arn(const struct deploy *deploy)
{
    return resource_id(deploy, KIND_BALANCER, INGRESS_NAME);
}

static json_t *rules_of(struct deploy *deploy, const json_t *listener)
{
    return call_list(deploy, ELB "DescribeRules", "Rules", "{s:s}", "ListenerArn",
                     text_at(listener, "ListenerArn"));
}

/* ---- certificates. They are never removed, since ACME servers limit how often they issue one. */

static void list_certificates(struct deploy *deploy)
{
    if (json_object_size(deploy->plan->resources[KIND_CERTIFICATE]) == 0)
        return;
    foreach_item (one, call_list(deploy, ACM "ListCertificates", "CertificateSummaryList",
                                 "{s:[s, s], s:{s:[s, s, s, s]}}", "CertificateStatuses", "ISSUED",
                                 "PENDING_VALIDATION", "Includes", "keyTypes", "RSA_2048",
                                 "RSA_4096", "EC_prime256v1", "EC_secp384r1"))
        resource_found(deploy, KIND_CERTIFICATE, text_at(one, "DomainName"), one, "CertificateArn",
                       false);
}

static void create_certificate(struct deploy *deploy, const char *name, json_t *wanted)
{
    (void)wanted;
    resource_found(deploy, KIND_CERTIFICATE, name,
                   call(deploy, ACM "RequestCertificate", "{s:s, s:O}", "DomainName", name, "Tags",
                        plan_tags(deploy->project, false)),
                   "CertificateArn", false);
}

const struct resource_type certificate_type = {
    .noun = "certificate", .list = list_certificates, .create = create_certificate};

static void await_certificate(struct deploy *deploy, const char *arn)
{
    const char *awaited = pool_format(deploy->project, "the certificate %s", arn), *status;
    const uint64_t start_ms = clock_steady_ms();

    do
        status = text_at(call(deploy, ACM "DescribeCertificate", "{s:s}", "CertificateArn", arn),
                         "Certificate.Status");
    while (text_equals(status, "PENDING_VALIDATION") && deploy_pause(deploy, start_ms, awaited));
}

/* ---- rules */

static const json_t *ensure_listener(struct deploy *deploy, json_int_t port, json_t *certificates)
{
    foreach_item (listener, balancer_listeners(deploy, ingress_arn(deploy)))
        if (reply_number(listener, "Port") == port)
            return listener;
    return value_at(
        call(deploy, ELB "CreateListener", "{s:s, s:s, s:I, s:O*, s:s*, s:[{s:s, s:{s:s}}]}",
             "LoadBalancerArn", ingress_arn(deploy), "Protocol", certificates ? "HTTPS" : "HTTP",
             "Port", port, "Certificates", certificates, "SslPolicy",
             certificates ? "ELBSecurityPolicy-TLS13-1-2-2021-06" : NULL, "DefaultActions", "Type",
             "fixed-response", "FixedResponseConfig", "StatusCode", "404"),
        "Listeners.0");
}

static const json_t *listener_for(struct deploy *deploy, const json_t *wanted)
{
    const json_t *listener =
        ensure_listener(deploy, INGRESS_HTTP_PORT, NULL); /* ACME needs it too. */
    const char *arn = text_at(wanted, "certificate");
    json_t *certificates = pool_pack(deploy->project, "[{s:s*}]", "CertificateArn", arn);

    if (!arn)
        return listener;
    await_certificate(deploy, arn);
    listener = ensure_listener(deploy, INGRESS_HTTPS_PORT, certificates);
    call(deploy, ELB "AddListenerCertificates", "{s:s, s:O}", "ListenerArn",
         text_at(listener, "ListenerArn"), "Certificates", certificates);
    return listener;
}

static void found_rule(struct deploy *deploy, const json_t *listener, json_t *rule)
{
    const char *host =
        text_at(array_find(value_at(rule, "Conditions"), "Field", "host-header"), "Values.0");
    const char *path =
        text_at(array_find(value_at(rule, "Conditions"), "Field", "path-pattern"), "Values.0");
    const char *group = text_at(rule, "Actions.0.TargetGroupArn");

    if (!host || !path)
        return;
    resource_found(
        deploy, KIND_RULE,
        pool_format(deploy->project, "%s:%lld%s", host, reply_number(listener, "Port"), path), rule,
        "RuleArn", group && strstr(group, plan_balancer_name(deploy->project)));
    set_text(rule, "mark", group);
}

static void list_rules(struct deploy *deploy)
{
    foreach_item (listener, balancer_listeners(deploy, ingress_arn(deploy)))
        foreach_item (rule, rules_of(deploy, listener))
            found_rule(deploy, listener, rule);
}

/* As in Traefik, a longer prefix wins. */
static void create_rule(struct deploy *deploy, const char *name, json_t *wanted)
{
    const json_t *listener = listener_for(deploy, wanted), *response;
    int priority = PRIORITY_MAX - RULES_MAX * (int)strlen(text_at(wanted, "prefix"));
    json_t *rules = rules_of(deploy, listener);

    (void)name;
    while (array_find(rules, "Priority", pool_format(deploy->project, "%d", priority)))
        priority++;
    response =
        call(deploy, ELB "CreateRule", "{s:s, s:i, s:O, s:O, s:[{s:s, s:[s]}, {s:s, s:[s+]}]}",
             "ListenerArn", text_at(listener, "ListenerArn"), "Priority", priority, "Actions",
             value_at(wanted, "actions"), "Tags", plan_tags(deploy->project, false), "Conditions",
             "Field", "host-header", "Values", text_at(wanted, "host"), "Field", "path-pattern",
             "Values", text_at(wanted, "prefix"), "*");
    found_rule(deploy, listener, value_at(response, "Rules.0"));
}

static bool update_rule(struct deploy *deploy, json_t *record, json_t *wanted)
{
    return !value_covers(value_at(record, "Actions"), value_at(wanted, "actions")) &&
           call(deploy, ELB "ModifyRule", "{s:s, s:O}", "RuleArn", text_at(record, "id"), "Actions",
                value_at(wanted, "actions"));
}

static bool remove_rule(struct deploy *deploy, json_t *record)
{
    return call(deploy, ELB "DeleteRule", "{s:s}", "RuleArn", text_at(record, "id"));
}

const struct resource_type rule_type = {
    .noun = "route",
    .list = list_rules,
    .create = create_rule,
    .update = update_rule,
    .remove = remove_rule,
};

void ingress_prune(struct deploy *deploy)
{
    foreach_item (listener, balancer_listeners(deploy, ingress_arn(deploy)))
        if (json_array_size(rules_of(deploy, listener)) > 1 ||
            !text_equals(text_at(listener, "DefaultActions.0.Type"), "fixed-response"))
            return;
    if (ingress_arn(deploy) &&
        call(deploy, ELB "DeleteLoadBalancer", "{s:s}", "LoadBalancerArn", ingress_arn(deploy)))
        deploy_changed(deploy, "load balancer " INGRESS_NAME, "removed");
}
