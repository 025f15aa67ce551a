/* Validates requests about listeners, their certificates and their rules. */
#include "proto/limits/ports.h"
#include "server/api/elbv2/api.h"
#include "server/api/elbv2/listener/actions.h"
#include "server/api/elbv2/listener/conditions.h"
#include "server/base/text.h"
#include "server/model/arn/arn.h"
#include "server/model/balancing/ssl_policies.h"

enum { PRIORITY_MAX = 50000 };

/* ---- listeners */

static bool is_network(const void *request)
{
    const char *arn = access_text_in(request, "listener_arn");

    return balancing_arn_parse(arn ? arn : access_text_in(request, "load_balancer_arn")).is_network;
}

static bool is_application(const void *request)
{
    return !is_network(request);
}

static void check_ssl_policy(struct check *check, const char *name)
{
    if (name && !ssl_policy_named(name))
        check_refuse(check, COMMAND__ERROR_CODE__ERROR_SSL_POLICY_NOT_FOUND,
                     "SSL policy '" QUOTED "' not found", name);
}

static void check_certificate(struct check *check, const void *message)
{
    const Elbv2__Certificate *certificate = message;
    const char *arn = certificate->certificate_arn;
    const char *resource = arn_resource_part(arn, "acm");

    if (!resource || !text_starts_with(resource, "certificate/"))
        check_refuse(check, COMMAND__ERROR_CODE__ERROR_CERTIFICATE_NOT_FOUND,
                     "Certificate '%.200s' not found: it must be an AWS Certificate Manager ARN",
                     arn);
    if (certificate->has_is_default)
        check_invalid(check, "IsDefault cannot be specified in a request.");
}

#define MUTUAL(Name) .name = "MutualAuthentication." Name, .unsupported = true
/* Only authentication actions, which Cais does not have, could precede another one. */
#define ONE_ACTION                                                                                 \
    .max = 1, .error = "{name} must have exactly one action: forward, redirect or fixed-response."

static const struct field_rule certificate_rules[] = {
    {"certificate_arn", PRESENT},
    /* A certificate that the listener does not have counts as removed, whatever its ARN. */
    {.except = "RemoveListenerCertificates", .check = check_certificate},
    {0},
};

static const struct field_rule mutual_rules[] = {
    {"trust_store_arn", MUTUAL("TrustStoreArn")},
    {"ignore_client_certificate_expiry", MUTUAL("IgnoreClientCertificateExpiry")},
    {"trust_store_association_status", MUTUAL("TrustStoreAssociationStatus")},
    {"advertise_trust_store_ca_names", MUTUAL("AdvertiseTrustStoreCaNames")},
    {"mode", .choices = CHOICES("", "off"), .code = COMMAND__ERROR_CODE__ERROR_UNSUPPORTED_FEATURE,
     .error = "MutualAuthentication.Mode is not supported by Cais."},
    {0},
};

static void check_listener_port(struct check *check, const void *message)
{
    const ProtobufCMessage *request = message;
    const int32_t port = request->descriptor == &elbv2__create_listener_request__descriptor
                             ? ((const Elbv2__CreateListenerRequest *)message)->port
                             : ((const Elbv2__ModifyListenerRequest *)message)->port;

    if (port_is_own((uint32_t)port))
        check_invalid(check, "The port %d is not available. " PORT_OWN_TEXT, port);
}

const struct field_rule listener_rules[] = {
    {"mutual_authentication", .rules = mutual_rules},
    {"protocol", .only = "CreateListener", PRESENT},
    {"port", .only = "CreateListener", REQUIRED},
    {"protocol", .when = is_application, ONE_OF("HTTP", "HTTPS")},
    {"protocol", .when = is_network, ONE_OF("TCP", "TLS", "UDP", "TCP_UDP"),
     BUT_NOT("QUIC", "TCP_QUIC")},
    {"port", BETWEEN(1, BALANCING_PORT_MAX)},
    {.check = check_listener_port},
    {"ssl_policy", .text = check_ssl_policy},
    {"certificates", .rules = certificate_rules},
    {"alpn_policy", .max = 1, .error = "AlpnPolicy must have at most one policy."},
    {"alpn_policy", ONE_OF("HTTP1Only", "HTTP2Only", "HTTP2Optional", "HTTP2Preferred", "None")},
    {"default_actions", .when = is_application, .rules = application_action_rules},
    {"default_actions", .when = is_network, .rules = network_action_rules},
    {"default_actions", .only = "CreateListener", .required = true, ONE_ACTION},
    {"default_actions", .only = "ModifyListener", ONE_ACTION},
    {0},
};

const struct field_rule listener_certificate_rules[] = {
    {"certificates", REQUIRED, .rules = certificate_rules},
    {0},
};

void check_listener_selection(struct check *check, const void *message)
{
    const Elbv2__DescribeListenersRequest *request = message;

    if ((request->load_balancer_arn != NULL) == (request->n_listener_arns > 0))
        check_invalid(check, "You must specify either listener ARNs or a load balancer ARN");
}

/* ---- rules */

static bool can_have_rules(const char *listener_arn)
{
    return !balancing_arn_parse(listener_arn).is_network;
}

static const struct field_rule priority_rules[] = {
    {"rule_arn", PRESENT, .text = check_rule_arn},
    {"priority", REQUIRED, BETWEEN(1, PRIORITY_MAX)},
    {0},
};

const struct field_rule routing_rules[] = {
    {"listener_arn", .valid = can_have_rules,
     .error = "Only listeners of application load balancers can have rules."},
    {"conditions", .only = "CreateRule", REQUIRED},
    {"conditions", .list = check_conditions},
    {"priority", REQUIRED, BETWEEN(1, PRIORITY_MAX)},
    {"actions", .rules = application_action_rules},
    {"actions", .only = "CreateRule", .required = true, ONE_ACTION},
    {"actions", .only = "ModifyRule", ONE_ACTION},
    {"rule_priorities", REQUIRED, .rules = priority_rules},
    {0},
};

void check_rule_selection(struct check *check, const void *message)
{
    const Elbv2__DescribeRulesRequest *request = message;

    if ((request->listener_arn != NULL) == (request->n_rule_arns > 0))
        check_invalid(check, "You must specify either listener rule ARNs or a listener ARN");
}
