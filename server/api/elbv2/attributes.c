#include "server/api/elbv2/attributes.h"

#include <string.h>

#include "server/api/elbv2/names.h"
#include "server/api/elbv2/words.h"
#include "server/base/mem.h"
#include "server/base/number.h"
#include "server/base/text.h"

enum form {
    DEFAULT_ONLY, /* Only the default value is supported. */
    BOOLEAN,      /* "true" or "false". */
    NUMBER,       /* From `low` to `high`. */
    NUMBER_OR_DEFAULT,
    CHOICE,       /* One of `choices`, which are separated by spaces. */
    SOME_CHOICES, /* Like CHOICE, but AWS has more values. */
    TEXT,         /* Printable, at most `high` bytes. */
};

/* One attribute. Each resource type has a table of these, in response order. */
struct row {
    const char *key;
    const char *value; /* The default. */
    enum form form;
    uint32_t low, high;
    const char *choices;
};

enum { DAY_S = 86400, WEEK_S = 604800, HOUR_S = 3600, HEADER_MAX = 1024, COOKIE_MAX = 256 };
enum { BUCKET_MAX = 63, PREFIX_MAX = 160 }; /* Together they fit in a log group name. */

#define OFF "false"
#define ON  "true"

#define TERMINATE_ON_DEREGISTRATION "deregistration_delay.connection_termination.enabled"

static const struct row application_rows[] = {
    {ACCESS_LOGS_ENABLED, OFF, BOOLEAN, 0, 0, NULL},
    {ACCESS_LOGS_BUCKET, "", TEXT, 0, BUCKET_MAX, NULL},
    {ACCESS_LOGS_PREFIX, "", TEXT, 0, PREFIX_MAX, NULL},
    {"connection_logs.s3.enabled", OFF, DEFAULT_ONLY, 0, 0, NULL},
    {"connection_logs.s3.bucket", "", DEFAULT_ONLY, 0, 0, NULL},
    {"connection_logs.s3.prefix", "", DEFAULT_ONLY, 0, 0, NULL},
    {"health_check_logs.s3.enabled", OFF, DEFAULT_ONLY, 0, 0, NULL},
    {"health_check_logs.s3.bucket", "", DEFAULT_ONLY, 0, 0, NULL},
    {"health_check_logs.s3.prefix", "", DEFAULT_ONLY, 0, 0, NULL},
    {"idle_timeout.timeout_seconds", "60", NUMBER, 1, 4000, NULL},
    {"client_keep_alive.seconds", "3600", NUMBER, 60, WEEK_S, NULL},
    {"deletion_protection.enabled", OFF, BOOLEAN, 0, 0, NULL},
    {"ipv6.deny_all_igw_traffic", OFF, DEFAULT_ONLY, 0, 0, NULL},
    {"load_balancing.cross_zone.enabled", ON, DEFAULT_ONLY, 0, 0, NULL},
    {"routing.http2.enabled", ON, BOOLEAN, 0, 0, NULL},
    {"routing.http.drop_invalid_header_fields.enabled", OFF, BOOLEAN, 0, 0, NULL},
    {"routing.http.xff_client_port.enabled", OFF, BOOLEAN, 0, 0, NULL},
    {"routing.http.preserve_host_header.enabled", OFF, BOOLEAN, 0, 0, NULL},
    {"routing.http.xff_header_processing.mode", "append", CHOICE, 0, 0, "append preserve remove"},
    {"routing.http.x_amzn_tls_version_and_cipher_suite.enabled", OFF, BOOLEAN, 0, 0, NULL},
    {"routing.http.desync_mitigation_mode", "defensive", SOME_CHOICES, 0, 0, "strictest"},
    {"waf.fail_open.enabled", OFF, DEFAULT_ONLY, 0, 0, NULL},
    {"zonal_shift.config.enabled", OFF, DEFAULT_ONLY, 0, 0, NULL},
    {0},
};

static const struct row network_rows[] = {
    {"access_logs.s3.enabled", OFF, DEFAULT_ONLY, 0, 0, NULL},
    {"access_logs.s3.bucket", "", DEFAULT_ONLY, 0, 0, NULL},
    {"access_logs.s3.prefix", "", DEFAULT_ONLY, 0, 0, NULL},
    {"deletion_protection.enabled", OFF, BOOLEAN, 0, 0, NULL},
    {"ipv6.deny_all_igw_traffic", OFF, DEFAULT_ONLY, 0, 0, NULL},
    {"load_balancing.cross_zone.enabled", OFF, BOOLEAN, 0, 0, NULL},
    {"dns_record.client_routing_policy", "any_availability_zone", DEFAULT_ONLY, 0, 0, NULL},
    {"secondary_ips.auto_assigned.per_subnet", "0", DEFAULT_ONLY, 0, 0, NULL},
    {"zonal_shift.config.enabled", OFF, DEFAULT_ONLY, 0, 0, NULL},
    {0},
};

/* Thresholds at which a zone's nodes leave DNS, and at which requests also go to unhealthy
 * targets. */
#define HEALTH_ROW(purpose, unit, value)                                                           \
    {                                                                                              \
        "target_group_health." purpose ".minimum_healthy_targets." unit, value,                    \
            .form = DEFAULT_ONLY                                                                   \
    }
#define HEALTH_ROWS                                                                                \
    HEALTH_ROW("dns_failover", "count", "1"), HEALTH_ROW("dns_failover", "percentage", "off"),     \
        HEALTH_ROW("unhealthy_state_routing", "count", "1"),                                       \
        HEALTH_ROW("unhealthy_state_routing", "percentage", "off")

static const struct row application_group_rows[] = {
    {DEREGISTRATION_DELAY, "300", NUMBER, 0, HOUR_S, NULL},
    {"stickiness.enabled", OFF, BOOLEAN, 0, 0, NULL},
    {"stickiness.type", "lb_cookie", CHOICE, 0, 0, "lb_cookie app_cookie"},
    {"stickiness.lb_cookie.duration_seconds", "86400", NUMBER, 1, WEEK_S, NULL},
    {"stickiness.app_cookie.cookie_name", "", TEXT, 0, COOKIE_MAX, NULL},
    {"stickiness.app_cookie.duration_seconds", "86400", NUMBER, 1, WEEK_S, NULL},
    {"slow_start.duration_seconds", "0", NUMBER_OR_DEFAULT, 30, 900, NULL},
    {"load_balancing.algorithm.type", "round_robin", CHOICE, 0, 0,
     "round_robin least_outstanding_requests weighted_random"},
    {"load_balancing.algorithm.anomaly_mitigation", "off", DEFAULT_ONLY, 0, 0, NULL},
    {"load_balancing.cross_zone.enabled", "use_load_balancer_configuration", CHOICE, 0, 0,
     "use_load_balancer_configuration true false"},
    HEALTH_ROWS,
    {0},
};

static const struct row network_group_rows[] = {
    {DEREGISTRATION_DELAY, "300", NUMBER, 0, HOUR_S, NULL},
    {TERMINATE_ON_DEREGISTRATION, OFF, BOOLEAN, 0, 0, NULL}, /* But see default_of(). */
    {"stickiness.enabled", OFF, BOOLEAN, 0, 0, NULL},
    {"stickiness.type", "source_ip", CHOICE, 0, 0, "source_ip"},
    {PRESERVE_CLIENT_IP, OFF, DEFAULT_ONLY, 0, 0, NULL},
    {"proxy_protocol_v2.enabled", OFF, BOOLEAN, 0, 0, NULL},
    {"load_balancing.cross_zone.enabled", "use_load_balancer_configuration", CHOICE, 0, 0,
     "use_load_balancer_configuration true false"},
    {"target_health_state.unhealthy.connection_termination.enabled", ON, BOOLEAN, 0, 0, NULL},
    {"target_health_state.unhealthy.draining_interval_seconds", "0", DEFAULT_ONLY, 0, 0, NULL},
    HEALTH_ROWS,
    {0},
};

#define RESPONSE_ROW(name)                                                                         \
    {                                                                                              \
        "routing.http.response." name ".header_value", "", TEXT, 0, HEADER_MAX, NULL               \
    }
#define RESPONSE_ROWS                                                                              \
    {"routing.http.response.server.enabled", ON, BOOLEAN, 0, 0, NULL},                             \
        RESPONSE_ROW("strict_transport_security"), RESPONSE_ROW("access_control_allow_origin"),    \
        RESPONSE_ROW("access_control_allow_methods"),                                              \
        RESPONSE_ROW("access_control_allow_headers"),                                              \
        RESPONSE_ROW("access_control_allow_credentials"),                                          \
        RESPONSE_ROW("access_control_expose_headers"), RESPONSE_ROW("access_control_max_age"),     \
        RESPONSE_ROW("content_security_policy"), RESPONSE_ROW("x_content_type_options"),           \
        RESPONSE_ROW("x_frame_options")
#define REQUEST_ROW(name)                                                                          \
    {                                                                                              \
        "routing.http.request." name ".header_name", "", DEFAULT_ONLY, 0, 0, NULL                  \
    }

static const struct row http_listener_rows[] = {
    RESPONSE_ROWS,
    {0},
};

static const struct row https_listener_rows[] = {
    RESPONSE_ROWS,
    REQUEST_ROW("x_amzn_mtls_clientcert_serial_number"),
    REQUEST_ROW("x_amzn_mtls_clientcert_issuer"),
    REQUEST_ROW("x_amzn_mtls_clientcert_subject"),
    REQUEST_ROW("x_amzn_mtls_clientcert_validity"),
    REQUEST_ROW("x_amzn_mtls_clientcert_leaf"),
    REQUEST_ROW("x_amzn_mtls_clientcert"),
    REQUEST_ROW("x_amzn_tls_version"),
    REQUEST_ROW("x_amzn_tls_cipher_suite"),
    {0},
};

static const struct row tcp_listener_rows[] = {
    {"tcp.idle_timeout.seconds", "350", NUMBER, 60, 6000, NULL},
    {0},
};

static const struct row no_rows[] = {{0}};

static const struct row *const tables[] = {
    [OF_APPLICATION] = application_rows,
    [OF_NETWORK] = network_rows,
    [OF_APPLICATION_GROUP] = application_group_rows,
    [OF_NETWORK_GROUP] = network_group_rows,
    [OF_UDP_GROUP] = network_group_rows,
    [OF_HTTP_LISTENER] = http_listener_rows,
    [OF_HTTPS_LISTENER] = https_listener_rows,
    [OF_TCP_LISTENER] = tcp_listener_rows,
    [OF_UDP_LISTENER] = no_rows,
    [OF_TLS_LISTENER] = no_rows,
};

static const struct row *row_of(enum attribute_owner owner, const char *key)
{
    for (const struct row *row = tables[owner]; row->key; row++)
        if (strcmp(row->key, key) == 0)
            return row;
    return NULL;
}

/* UDP target groups differ from other network target groups in one default: their flows end with
 * the target. */
static const char *default_of(enum attribute_owner owner, const struct row *row)
{
    return owner == OF_UDP_GROUP && strcmp(row->key, TERMINATE_ON_DEREGISTRATION) == 0 ? ON
                                                                                       : row->value;
}

/* ---- values */

static bool is_number(const char *value, uint32_t low, uint32_t high)
{
    enum { DIGITS_MAX = 9 };
    uint32_t number;

    return strlen(value) <= DIGITS_MAX && number_parse_u32(value, low, high, &number);
}

enum attribute_outcome attribute_check(enum attribute_owner owner, const char *key,
                                       const char *value)
{
    const struct row *row = row_of(owner, key ? key : "");
    bool is_valid = false;

    if (!row)
        return ATTRIBUTE_IS_UNKNOWN;
    if (!value)
        return ATTRIBUTE_IS_INVALID;
    if (strcmp(value, default_of(owner, row)) == 0)
        return ATTRIBUTE_IS_VALID;
    switch (row->form) {
    case DEFAULT_ONLY:
        return ATTRIBUTE_IS_UNSUPPORTED;
    case SOME_CHOICES:
        return word_is_among(value, row->choices) ? ATTRIBUTE_IS_VALID : ATTRIBUTE_IS_UNSUPPORTED;
    case BOOLEAN:
        is_valid = word_is_among(value, ON " " OFF);
        break;
    case NUMBER:
    case NUMBER_OR_DEFAULT:
        is_valid = is_number(value, row->low, row->high);
        break;
    case CHOICE:
        is_valid = word_is_among(value, row->choices);
        break;
    case TEXT:
        is_valid = text_is_plain(value, row->high);
        break;
    }
    return is_valid ? ATTRIBUTE_IS_VALID : ATTRIBUTE_IS_INVALID;
}

bool attribute_was_fixed(enum attribute_owner owner, const Elbv2__Attribute *attribute)
{
    const struct row *row = row_of(owner, attribute->key ? attribute->key : "");

    return row && attribute->value && !text_equals(attribute->value, default_of(owner, row)) &&
           word_is_among(attribute->key,
                         "routing.http.desync_mitigation_mode "
                         "target_health_state.unhealthy.connection_termination.enabled");
}

static const char *changed_value(Elbv2__Attribute *const *changed, size_t count, const char *key)
{
    for (size_t i = 0; i < count; i++)
        if (changed[i]->key && changed[i]->value && strcmp(changed[i]->key, key) == 0)
            return changed[i]->value;
    return NULL;
}

const char *attribute_value(enum attribute_owner owner, Elbv2__Attribute *const *changed,
                            size_t count, const char *key)
{
    const struct row *row = row_of(owner, key);
    const char *value = row ? changed_value(changed, count, key) : NULL;

    return value || !row ? value : default_of(owner, row);
}

uint64_t attribute_number(enum attribute_owner owner, Elbv2__Attribute *const *changed,
                          size_t count, const char *key)
{
    const char *value = attribute_value(owner, changed, count, key);

    return value ? number_prefix(value) : 0;
}

bool attribute_is_on(enum attribute_owner owner, Elbv2__Attribute *const *changed, size_t count,
                     const char *key)
{
    const char *value = attribute_value(owner, changed, count, key);

    return text_equals(value, ON);
}

void attributes_append(enum attribute_owner owner, Elbv2__Attribute *const *changed, size_t count,
                       Elbv2__Attribute ***list, size_t *list_count)
{
    for (const struct row *row = tables[owner]; row->key; row++) {
        const char *value = changed_value(changed, count, row->key);
        Elbv2__Attribute *attribute = mem_new(Elbv2__Attribute);

        elbv2__attribute__init(attribute);
        attribute->key = mem_string(row->key);
        attribute->value = mem_string(value ? value : default_of(owner, row));
        *list = mem_resize(*list, *list_count + 1, sizeof **list);
        (*list)[(*list_count)++] = attribute;
    }
}

/* ---- resource types */

enum attribute_owner attributes_of_balancer(const char *type)
{
    return text_equals(type, BALANCER_NETWORK) ? OF_NETWORK : OF_APPLICATION;
}

enum attribute_owner attributes_of_group(const char *protocol)
{
    if (protocol_has_udp(protocol))
        return OF_UDP_GROUP;
    return word_is_among(protocol, "HTTP HTTPS") ? OF_APPLICATION_GROUP : OF_NETWORK_GROUP;
}

enum attribute_owner attributes_of_listener(const char *protocol)
{
    if (text_equals(protocol, "HTTP"))
        return OF_HTTP_LISTENER;
    if (text_equals(protocol, "HTTPS"))
        return OF_HTTPS_LISTENER;
    if (text_equals(protocol, "UDP"))
        return OF_UDP_LISTENER;
    return text_equals(protocol, "TLS") ? OF_TLS_LISTENER : OF_TCP_LISTENER;
}
