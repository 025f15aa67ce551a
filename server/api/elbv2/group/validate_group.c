/* Validates requests about target groups and their targets. */
#include <arpa/inet.h>
#include <string.h>

#include "server/api/elbv2/api.h"
#include "server/api/elbv2/checks.h"
#include "server/api/elbv2/group/health_check.h"

enum { VPC_CHARS = 32, TARGET_CHARS = 255, ZONE_CHARS = 255 };

static void check_vpc(struct check *check, const char *vpc)
{
    if (vpc && (strncmp(vpc, "vpc-", 4) != 0 || strlen(vpc) > VPC_CHARS ||
                strspn(vpc, "abcdefghijklmnopqrstuvwxyz0123456789-") < strlen(vpc)))
        check_invalid(check, "The VPC ID '" QUOTED "' is not valid", vpc);
}

void validate_create_target_group(struct check *check, const void *message)
{
    const Elbv2__CreateTargetGroupRequest *request = message;
    Elbv2__ModifyTargetGroupRequest health = health_check_of(request);

    check_balancing_name(check, request->name);
    check_word(check, "TargetType", request->target_type, "instance ip", "lambda alb");
    check_given(check, "Protocol", request->protocol != NULL);
    check_word(check, "Protocol", request->protocol, "HTTP HTTPS TCP TLS UDP TCP_UDP",
               "GENEVE QUIC TCP_QUIC");
    check_word(check, "ProtocolVersion", request->protocol_version, "HTTP1 HTTP2 GRPC", "");
    if (request->protocol_version && !word_is_among(request->protocol, "HTTP HTTPS"))
        check_invalid(check, "ProtocolVersion is only valid for HTTP and HTTPS target groups.");
    check_given(check, "Port", request->has_port);
    check_balancing_port(check, request->has_port, request->port);
    check_vpc(check, request->vpc_id);
    check_word(check, "IpAddressType", request->ip_address_type, "ipv4", "ipv6");
    check_group_health(check, &health);
}

void validate_describe_target_groups(struct check *check, const void *message)
{
    const Elbv2__DescribeTargetGroupsRequest *request = message;

    if ((request->load_balancer_arn != NULL) + (request->n_target_group_arns > 0) +
            (request->n_names > 0) >
        1)
        check_invalid(check,
                      "Only one of LoadBalancerArn, TargetGroupArns and Names can be specified");
    if (request->load_balancer_arn)
        check_arn(check, "LoadBalancerArn", request->load_balancer_arn, BALANCING_BALANCER);
    check_arns(check, "TargetGroupArns", request->n_target_group_arns, request->target_group_arns,
               BALANCING_GROUP);
}

/* ---- targets */

void validate_target(struct check *check, const void *message)
{
    const Elbv2__TargetDescription *target = message;
    const char *id = target->id ? target->id : "";

    if (!*id || !text_is_plain(id, TARGET_CHARS))
        check_invalid(check, "A target's Id must have 1 to %d printable characters.", TARGET_CHARS);
    check_balancing_port(check, target->has_port, target->port);
    if (target->availability_zone && !text_is_plain(target->availability_zone, ZONE_CHARS))
        check_invalid(check, "AvailabilityZone must be all, or a zone name.");
}
