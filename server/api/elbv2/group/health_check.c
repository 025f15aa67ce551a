#include "server/api/elbv2/group/health_check.h"

#include <stdlib.h>
#include <string.h>

#include "proto/codec/message.h"
#include "server/api/elbv2/targets.h"
#include "server/base/mem.h"
#include "server/model/task/task_network.h"

enum {
    PATH_CHARS = 1024,
    INTERVAL_MIN = 5,
    INTERVAL_MAX = 300,
    TIMEOUT_MIN = 2,
    TIMEOUT_MAX = 120,
    COUNT_MIN = 2,
    COUNT_MAX = 10,
    INTERVAL_DEFAULT = 30,
    HEALTHY_DEFAULT = 5,
    UNHEALTHY_DEFAULT = 2,
    APPLICATION_TIMEOUT = 5,
    NETWORK_TIMEOUT = 6,
    TCP_CHECK_TIMEOUT = 10,
    GRPC_CODE_MAX = 99,
    CODES_CHARS = 128,
    CODE_DIGITS = 3,
};

#define TRAFFIC_PORT "traffic-port"

/* Parse one code and advance *text. Return UINT32_MAX if there is no valid code. */
static uint32_t parse_code(const char **text)
{
    uint32_t code = 0;
    size_t len = strspn(*text, "0123456789");

    if (len == 0 || len > CODE_DIGITS)
        return UINT32_MAX;
    for (size_t i = 0; i < len; i++)
        code = code * 10 + (uint32_t)((*text)[i] - '0');
    *text += len;
    return code;
}

/* Return whether `text` lists status codes from `low` to `high`: "200", "200,202", "200-299", or a
 * comma-separated mix of these. */
static bool codes_are_valid(const char *text, uint32_t low, uint32_t high)
{
    if (strlen(text) > CODES_CHARS)
        return false;
    for (;; text++) {
        uint32_t from = parse_code(&text), to = from;

        if (*text == '-') {
            text++;
            to = parse_code(&text);
        }
        if (from < low || to < from || to > high)
            return false;
        if (*text != ',')
            return *text == '\0';
    }
}

static bool is_http(const char *protocol)
{
    return word_is_among(protocol, "HTTP HTTPS");
}

/* ---- syntax */

static bool is_port(const char *text)
{
    size_t len = strspn(text, "0123456789");

    return text_equals(text, TRAFFIC_PORT) || text_equals(text, CHECKED_BY_TASK) ||
           (len > 0 && len <= 5 && !text[len] && text[0] != '0' &&
            strtol(text, NULL, 10) <= BALANCING_PORT_MAX);
}

static bool is_path(const char *path)
{
    return path[0] == '/' && text_is_plain(path, PATH_CHARS) && !strchr(path, ' ');
}

static bool are_grpc_codes(const char *text)
{
    return codes_are_valid(text, 0, GRPC_CODE_MAX);
}

const struct field_rule group_health_rules[] = {
    {"health_check_protocol", ONE_OF("HTTP", "HTTPS", "TCP"), BUT_NOT("TLS", "UDP", "TCP_UDP")},
    {"health_check_port", .valid = is_port,
     .error = "HealthCheckPort must be " TRAFFIC_PORT ", or a number from 1 to 65535."},
    {"health_check_path", .max = PATH_CHARS, .valid = is_path,
     .error = "HealthCheckPath must start with a slash and have at most {max} printable "
              "characters, without spaces."},
    {"health_check_enabled", .min = true, .max = true,
     .error = "HealthCheckEnabled: health checks must be enabled for target groups with target "
              "type 'instance' or 'ip'"},
    {"health_check_interval_seconds", BETWEEN(INTERVAL_MIN, INTERVAL_MAX)},
    {"health_check_timeout_seconds", BETWEEN(TIMEOUT_MIN, TIMEOUT_MAX)},
    {"healthy_threshold_count", BETWEEN(COUNT_MIN, COUNT_MAX)},
    {"unhealthy_threshold_count", BETWEEN(COUNT_MIN, COUNT_MAX)},
    {"matcher",
     .rules = RULES({"grpc_code", .valid = are_grpc_codes,
                     .error = "GrpcCode must list codes from 0 to 99, such as 0,12 or 0-5."})},
    {0},
};

/* ---- settings */

#define EACH_NUMBER(X)                                                                             \
    X(health_check_enabled)                                                                        \
    X(health_check_interval_seconds)                                                               \
    X(health_check_timeout_seconds)                                                                \
    X(healthy_threshold_count)                                                                     \
    X(unhealthy_threshold_count)

Elbv2__ModifyTargetGroupRequest health_check_of(const Elbv2__CreateTargetGroupRequest *spec)
{
    Elbv2__ModifyTargetGroupRequest out = ELBV2__MODIFY_TARGET_GROUP_REQUEST__INIT;

    out.health_check_protocol = spec->health_check_protocol;
    out.health_check_port = spec->health_check_port;
    out.health_check_path = spec->health_check_path;
    out.matcher = spec->matcher;
#define TAKE(member) out.has_##member = spec->has_##member, out.member = spec->member;
    EACH_NUMBER(TAKE)
#undef TAKE
    return out;
}

static void set(char **text, const char *value)
{
    if (value)
        message_set_text(text, mem_string(value));
}

/* Replace the codes that are not NULL. */
static void set_codes(Elbv2__CreateTargetGroupRequest *spec, const char *http, const char *grpc)
{
    if (!spec->matcher) {
        spec->matcher = mem_new(Elbv2__Matcher);
        elbv2__matcher__init(spec->matcher);
    }
    set(&spec->matcher->http_code, http);
    set(&spec->matcher->grpc_code, grpc);
}

static void drop_http(Elbv2__CreateTargetGroupRequest *spec)
{
    message_set_text(&spec->health_check_path, NULL);
    if (spec->matcher)
        elbv2__matcher__free_unpacked(spec->matcher, NULL);
    spec->matcher = NULL;
}

void health_check_change(Elbv2__CreateTargetGroupRequest *spec,
                         const Elbv2__ModifyTargetGroupRequest *requested)
{
    set(&spec->health_check_protocol, requested->health_check_protocol);
    set(&spec->health_check_port, requested->health_check_port);
    set(&spec->health_check_path, requested->health_check_path);
#define TAKE(member)                                                                               \
    if (requested->has_##member)                                                                   \
        spec->has_##member = true, spec->member = requested->member;
    EACH_NUMBER(TAKE)
#undef TAKE
    if (requested->matcher)
        set_codes(spec, requested->matcher->http_code, requested->matcher->grpc_code);
}

static void set_default(char **text, const char *value)
{
    if (!*text)
        *text = mem_string(value);
}

#define SET_DEFAULT(spec, member, value)                                                           \
    do {                                                                                           \
        if (!(spec)->has_##member)                                                                 \
            (spec)->has_##member = true, (spec)->member = (value);                                 \
    } while (0)

/* A check must finish before the next one starts. A TCP check may take the whole interval. */
static int32_t longest_timeout(const Elbv2__CreateTargetGroupRequest *spec)
{
    return spec->health_check_interval_seconds - is_http(spec->health_check_protocol);
}

static int32_t default_timeout(const Elbv2__CreateTargetGroupRequest *spec)
{
    int32_t timeout = is_http(spec->protocol)                ? APPLICATION_TIMEOUT
                      : is_http(spec->health_check_protocol) ? NETWORK_TIMEOUT
                                                             : TCP_CHECK_TIMEOUT;

    return timeout < longest_timeout(spec) ? timeout : longest_timeout(spec);
}

static bool is_grpc(const Elbv2__CreateTargetGroupRequest *spec)
{
    return text_equals(spec->protocol_version, "GRPC");
}

/* Fill in the defaults of an HTTP health check. */
static void set_http_defaults(Elbv2__CreateTargetGroupRequest *spec)
{
    const Elbv2__Matcher *matcher = spec->matcher;

    set_default(&spec->health_check_path, is_grpc(spec) ? "/AWS.ALB/healthcheck" : "/");
    if (is_grpc(spec) && (!matcher || !matcher->grpc_code))
        set_codes(spec, NULL, "12");
    else if (!is_grpc(spec) && (!matcher || !matcher->http_code))
        set_codes(spec, is_http(spec->protocol) ? "200" : "200-399", NULL);
}

void target_group_set_defaults(Elbv2__CreateTargetGroupRequest *spec)
{
    bool application = is_http(spec->protocol);

    set_default(&spec->target_type, "instance");
    set_default(&spec->ip_address_type, "ipv4");
    set_default(&spec->vpc_id, VPC_ID);
    if (application)
        set_default(&spec->protocol_version, "HTTP1");
    set_default(&spec->health_check_protocol, application ? "HTTP" : "TCP");
    set_default(&spec->health_check_port, TRAFFIC_PORT);
    SET_DEFAULT(spec, health_check_enabled, true);
    SET_DEFAULT(spec, health_check_interval_seconds, INTERVAL_DEFAULT);
    SET_DEFAULT(spec, health_check_timeout_seconds, default_timeout(spec));
    SET_DEFAULT(spec, healthy_threshold_count, HEALTHY_DEFAULT);
    SET_DEFAULT(spec, unhealthy_threshold_count, UNHEALTHY_DEFAULT);
    if (is_http(spec->health_check_protocol))
        set_http_defaults(spec);
    else
        drop_http(spec);
}

/* A group uses either HTTP codes or gRPC codes. */
static const char *codes_conflict(const Elbv2__CreateTargetGroupRequest *spec)
{
    const Elbv2__Matcher *matcher = spec->matcher;

    if (!matcher)
        return NULL;
    if (is_grpc(spec) ? matcher->http_code != NULL : matcher->grpc_code != NULL)
        return "Matcher: target groups with ProtocolVersion GRPC must use GrpcCode, and all others "
               "HttpCode.";
    if (!matcher->http_code ||
        codes_are_valid(matcher->http_code, 200, is_http(spec->protocol) ? 499 : 599))
        return NULL;
    return is_http(spec->protocol)
               ? "HttpCode must list codes from 200 to 499, such as 200, 200,202 or 200-299."
               : "HttpCode must list codes from 200 to 599, such as 200, 200,202 or 200-399.";
}

const char *target_group_conflict(const Elbv2__CreateTargetGroupRequest *spec,
                                  const Elbv2__ModifyTargetGroupRequest *requested)
{
    const Elbv2__Matcher *matcher = requested->matcher;
    bool has_http_settings =
        requested->health_check_path || (matcher && (matcher->http_code || matcher->grpc_code));

    if (has_http_settings && !is_http(spec->health_check_protocol))
        return "HealthCheckPath and Matcher are only valid for HTTP or HTTPS health checks.";
    if (is_http(spec->protocol) && !is_http(spec->health_check_protocol))
        return "HealthCheckProtocol must be HTTP or HTTPS for HTTP and HTTPS target groups.";
    if (spec->health_check_timeout_seconds > longest_timeout(spec))
        return "Health check timeout must be smaller than the interval";
    return codes_conflict(spec);
}
