/* Test Elastic Load Balancing ARNs and attributes. */
#include <stdlib.h>
#include <string.h>

#include "server/api/elbv2/attributes.h"
#include "server/api/elbv2/names.h"
#include "tests/unit/cases.h"

#define ARN "arn:aws:elasticloadbalancing:us-east-1:000000000000:"

struct arn_case {
    const char *text;
    enum balancing_kind kind;
};

static const struct arn_case arns[] = {
    {ARN "loadbalancer/app/web/50dc6c495c0c9188", BALANCING_BALANCER},
    {ARN "loadbalancer/net/web/50dc6c495c0c9188", BALANCING_BALANCER},
    {ARN "listener/app/web/50dc6c495c0c9188/f2f7dc8efc522ab2", BALANCING_LISTENER},
    {ARN "listener-rule/app/web/50dc6c495c0c9188/f2f7dc8efc522ab2/9683b2d02a6cabee",
     BALANCING_RULE},
    {ARN "targetgroup/web/73e2d6bc24d8a067", BALANCING_GROUP},
    {ARN "targetgroup/web/73e2d6bc24d8a06", BALANCING_NONE},
    {ARN "targetgroup/web/73E2D6BC24D8A067", BALANCING_NONE},
    {ARN "targetgroup//73e2d6bc24d8a067", BALANCING_NONE},
    {ARN "loadbalancer/gwy/web/50dc6c495c0c9188", BALANCING_NONE},
    {ARN "loadbalancer/web", BALANCING_NONE},
    {ARN "loadbalancer/app/web/50dc6c495c0c9188/1/2/3/4/5", BALANCING_NONE},
    {"arn:aws:ecs:us-east-1:000000000000:service/default/web", BALANCING_NONE},
    {"web", BALANCING_NONE},
    {"", BALANCING_NONE},
    {NULL, BALANCING_NONE},
};

TEST(parsing_an_arn_gives_its_resource_kind, .rows = ROWS(arns))
{
    ck_assert_int_eq(balancing_arn_parse(arns[_i].text).kind, arns[_i].kind);
}

TEST(formatted_arns_parse_back)
{
    Elbv2__CreateLoadBalancerRequest spec = ELBV2__CREATE_LOAD_BALANCER_REQUEST__INIT;
    State__LoadBalancer balancer = STATE__LOAD_BALANCER__INIT;
    State__Listener listener = STATE__LISTENER__INIT;
    State__Settings settings = STATE__SETTINGS__INIT;
    struct balancing_arn parsed;
    char *text;

    spec.name = (char *)(uintptr_t) "web";
    spec.type = (char *)(uintptr_t)BALANCER_NETWORK;
    balancer.spec = &spec;
    balancer.id = (char *)(uintptr_t) "50dc6c495c0c9188";
    listener.id = (char *)(uintptr_t) "f2f7dc8efc522ab2";
    settings.region = (char *)(uintptr_t) "eu-west-1";
    settings.account = (char *)(uintptr_t) "123456789012";
    text = rule_arn(&settings, &balancer, &listener, "9683b2d02a6cabee");
    parsed = balancing_arn_parse(text);
    ck_assert_int_eq(parsed.kind, BALANCING_RULE);
    ck_assert(parsed.is_network);
    ck_assert_str_eq(parsed.name, "web");
    ck_assert_str_eq(parsed.id, "50dc6c495c0c9188");
    ck_assert_str_eq(parsed.listener_id, "f2f7dc8efc522ab2");
    ck_assert_str_eq(parsed.rule_id, "9683b2d02a6cabee");
    free(text);
    text = balancer_dns_name(&settings, &balancer);
    ck_assert_str_eq(text, "web-50dc6c495c0c9188.eu-west-1.elb.internal");
    free(text);
}

struct attribute_case {
    enum attribute_owner of;
    const char *key, *value;
    enum attribute_outcome outcome;
};

static const struct attribute_case values[] = {
    {OF_APPLICATION, "idle_timeout.timeout_seconds", "4000", ATTRIBUTE_IS_VALID},
    {OF_APPLICATION, "idle_timeout.timeout_seconds", "4001", ATTRIBUTE_IS_INVALID},
    {OF_APPLICATION, "idle_timeout.timeout_seconds", "", ATTRIBUTE_IS_INVALID},
    {OF_APPLICATION, "idle_timeout.timeout_seconds", NULL, ATTRIBUTE_IS_INVALID},
    {OF_APPLICATION, "idle_timeout.timeout_seconds", "-1", ATTRIBUTE_IS_INVALID},
    {OF_APPLICATION, "idle_timeout.timeout_seconds", "99999999999999999999", ATTRIBUTE_IS_INVALID},
    {OF_APPLICATION, "waf.fail_open.enabled", "false", ATTRIBUTE_IS_VALID},
    {OF_APPLICATION, "waf.fail_open.enabled", "true", ATTRIBUTE_IS_UNSUPPORTED},
    {OF_APPLICATION, "unheard.of", "true", ATTRIBUTE_IS_UNKNOWN},
    {OF_APPLICATION, NULL, "true", ATTRIBUTE_IS_UNKNOWN},
    {OF_APPLICATION_GROUP, "slow_start.duration_seconds", "0", ATTRIBUTE_IS_VALID},
    {OF_APPLICATION_GROUP, "slow_start.duration_seconds", "29", ATTRIBUTE_IS_INVALID},
    {OF_APPLICATION_GROUP, "slow_start.duration_seconds", "30", ATTRIBUTE_IS_VALID},
    {OF_APPLICATION_GROUP, "stickiness.type", "lb_cookie app_cookie", ATTRIBUTE_IS_INVALID},
    {OF_APPLICATION_GROUP, "stickiness.type", "app_cookie", ATTRIBUTE_IS_VALID},
    {OF_NETWORK_GROUP, "stickiness.type", "app_cookie", ATTRIBUTE_IS_INVALID},
    {OF_HTTP_LISTENER, "routing.http.response.x_frame_options.header_value", "DENY",
     ATTRIBUTE_IS_VALID},
    {OF_HTTP_LISTENER, "routing.http.response.x_frame_options.header_value", "DENY\r\nX: 1",
     ATTRIBUTE_IS_INVALID},
    {OF_TLS_LISTENER, "tcp.idle_timeout.seconds", "350", ATTRIBUTE_IS_UNKNOWN},
};

TEST(attributes_are_checked, .rows = ROWS(values))
{
    const struct attribute_case *row = &values[_i];

    ck_assert_int_eq(attribute_check(row->of, row->key, row->value), row->outcome);
}

TEST(the_strictest_mode_is_valid_and_monitor_is_unsupported)
{
    static const char key[] = "routing.http.desync_mitigation_mode";

    ck_assert_int_eq(attribute_check(OF_APPLICATION, key, "strictest"), ATTRIBUTE_IS_VALID);
    ck_assert_int_eq(attribute_check(OF_APPLICATION, key, "monitor"), ATTRIBUTE_IS_UNSUPPORTED);
}

TEST(unchanged_attributes_have_their_defaults)
{
    Elbv2__Attribute delay = ELBV2__ATTRIBUTE__INIT, *changed[] = {&delay}, **all = NULL;
    size_t count = 0;

    delay.key = (char *)(uintptr_t)DEREGISTRATION_DELAY;
    delay.value = (char *)(uintptr_t) "7";
    ck_assert_uint_eq(attribute_number(OF_NETWORK_GROUP, changed, 1, DEREGISTRATION_DELAY), 7);
    ck_assert_uint_eq(attribute_number(OF_NETWORK_GROUP, changed, 0, DEREGISTRATION_DELAY), 300);
    ck_assert_ptr_null(attribute_value(OF_NETWORK_GROUP, changed, 1, "slow_start"));
    attributes_append(OF_NETWORK_GROUP, changed, 1, &all, &count);
    ck_assert_uint_ge(count, 10);
    ck_assert_str_eq(all[0]->value, "7");
    for (size_t i = 0; i < count; i++)
        elbv2__attribute__free_unpacked(all[i], NULL);
    free(all);
}
