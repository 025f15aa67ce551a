/* Validates requests about target groups and their targets. */
#include <string.h>

#include "server/api/elbv2/api.h"
#include "server/api/elbv2/checks.h"

enum { VPC_CHARS = 32, TARGET_CHARS = 255 };

static bool is_vpc(const char *id)
{
    return strncmp(id, "vpc-", 4) == 0 && !id[strspn(id, "abcdefghijklmnopqrstuvwxyz0123456789-")];
}

static void check_version(struct check *check, const void *message)
{
    const Elbv2__CreateTargetGroupRequest *request = message;

    if (request->protocol_version && !word_is_among(request->protocol, "HTTP HTTPS"))
        check_invalid(check, "ProtocolVersion is only valid for HTTP and HTTPS target groups.");
}

const struct field_rule target_group_rules[] = {
    {"name", .text = check_balancing_name},
    {"target_type", ONE_OF("instance", "ip"), BUT_NOT("lambda", "alb")},
    {"protocol", PRESENT, ONE_OF("HTTP", "HTTPS", "TCP", "TLS", "UDP", "TCP_UDP"),
     BUT_NOT("GENEVE", "QUIC", "TCP_QUIC")},
    {"protocol_version", ONE_OF("HTTP1", "HTTP2", "GRPC")},
    {.check = check_version},
    {"port", REQUIRED, BETWEEN(1, BALANCING_PORT_MAX)},
    {"vpc_id", .max = VPC_CHARS, .valid = is_vpc, .error = "The VPC ID '{value}' is not valid"},
    {"ip_address_type", ONE_OF("ipv4"), BUT_NOT("ipv6")},
    {0},
};

void check_group_selection(struct check *check, const void *message)
{
    const Elbv2__DescribeTargetGroupsRequest *request = message;

    if ((request->load_balancer_arn != NULL) + (request->n_target_group_arns > 0) +
            (request->n_names > 0) >
        1)
        check_invalid(check,
                      "Only one of LoadBalancerArn, TargetGroupArns and Names can be specified");
}

/* ---- targets */

static bool is_plain(const char *text)
{
    return text_is_plain(text, TARGET_CHARS);
}

const struct field_rule registered_target_rules[] = {
    {"id", .required = true, .max = TARGET_CHARS, .valid = is_plain,
     .error = "A target's Id must have 1 to {max} printable characters."},
    {"port", BETWEEN(1, BALANCING_PORT_MAX)},
    {"availability_zone", .valid = is_plain,
     .error = "AvailabilityZone must be all, or a zone name."},
    {0},
};
