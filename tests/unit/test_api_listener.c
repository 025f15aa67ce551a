/* Tests ELBv2 listeners and their certificates, rules and tags. */
#include "server/api/acm/tables.h"
#include "server/api/elbv2/configuration.h"
#include "server/api/elbv2/quotas.h"
#include "server/api/elbv2/tables.h"
#include "server/api/kit/tables_write.h"
#include "server/model/balancing/node_addresses.h"
#include "tests/unit/balancing_calls.h"
#include "tests/unit/cases.h"

static char *balancer, *group;

static void set_up(void)
{
    world_open();
    balancer = make_balancer("web", "");
    group = make_group("web", "");
}

static void tear_down(void)
{
    free(balancer);
    free(group);
    world_close();
}

static void ck_assert_text(json_t *json, const char *path, const char *expected)
{
    ck_assert_msg(strcmp(text_at(json, path), expected) == 0, "%s: %s, not %s", path,
                  text_at(json, path), expected);
}

/* Check that the marker of a page of one item leads to the second item. */
static void assert_second_page(const char *action, const char *member, const char *arn,
                               const char *list)
{
    json_t *all = balancing_ok(action, "{'%s':'%s'}", member, arn);
    scope(text_free) char *marker =
        extract_text(balancing_ok(action, "{'%s':'%s','PageSize':1}", member, arn), "NextMarker");
    json_t *rest = balancing_ok(action, "{'%s':'%s','Marker':'%s'}", member, arn, marker);

    ck_assert(json_equal(json_array_get(at(rest, list), 0), json_array_get(at(all, list), 1)));
    json_decref(all);
    json_decref(rest);
}

/* ---- listeners */

TEST(a_listener_forwards_to_a_group)
{
    char *listener = make_listener(balancer, 80, group),
         *again = make_listener(balancer, 80, group);
    json_t *json = balancing_ok("DescribeListeners", "{'LoadBalancerArn':'%s'}", balancer);

    ck_assert_str_eq(listener, again);
    ck_assert_uint_eq(count_at(json, "Listeners"), 1);
    ck_assert_text(json, "Listeners.0.ListenerArn", listener);
    ck_assert_text(json, "Listeners.0.DefaultActions.0.TargetGroupArn", group);
    ck_assert_text(json, "Listeners.0.DefaultActions.0.ForwardConfig.TargetGroups.0.TargetGroupArn",
                   group);
    ck_assert_int_eq(
        number_at(json, "Listeners.0.DefaultActions.0.ForwardConfig.TargetGroups.0.Weight"), 1);
    json_decref(json);
    json = balancing_ok("DescribeListeners", "{'ListenerArns':['%s']}", listener);
    ck_assert_uint_eq(count_at(json, "Listeners"), 1);
    json_decref(json);
    ck_assert_refuses("CreateListener", "DuplicateListener", "already exists on this port",
                      "{'LoadBalancerArn':'%s','Protocol':'HTTP','Port':80,'DefaultActions':[" FIXED
                      "]}",
                      balancer);
    balancing_do("DeleteListener", "{'ListenerArn':'%s'}", listener);
    ck_assert_refuses("DescribeListeners", "ListenerNotFound", "not found",
                      "{'ListenerArns':['%s']}", listener);
    ck_assert_refuses("DeleteListener", "ListenerNotFound", "not found", "{'ListenerArn':'%s'}",
                      listener);
    free(listener);
    free(again);
}

TEST(a_listener_changes)
{
    char *listener = make_listener(balancer, 80, group), *other = make_group("other", "");
    json_t *json;

    free(make_listener(balancer, 81, group));
    assert_second_page("DescribeListeners", "LoadBalancerArn", balancer, "Listeners");
    ck_assert_refuses("ModifyListener", "DuplicateListener", "port",
                      "{'ListenerArn':'%s','Port':81}", listener);
    json = balancing_ok(
        "ModifyListener",
        "{'ListenerArn':'%s','Port':8080,'DefaultActions':[{'Type':'forward','ForwardConfig':{"
        "'TargetGroups':[{'TargetGroupArn':'%s','Weight':900},{'TargetGroupArn':'%s','Weight':0}],"
        "'TargetGroupStickinessConfig':{'Enabled':true,'DurationSeconds':60}}}]}",
        listener, group, other);
    ck_assert_int_eq(number_at(json, "Listeners.0.Port"), 8080);
    ck_assert_text(json, "Listeners.0.DefaultActions.0.TargetGroupArn", "(absent)");
    ck_assert_int_eq(
        number_at(json, "Listeners.0.DefaultActions.0.ForwardConfig.TargetGroups.1.Weight"), 0);
    json_decref(json);
    ck_assert_refuses("DeleteTargetGroup", "ResourceInUse", "in use", "{'TargetGroupArn':'%s'}",
                      other);
    balancing_do("ModifyListener", "{'ListenerArn':'%s','DefaultActions':[" FIXED "]}", listener);
    balancing_do("DeleteTargetGroup", "{'TargetGroupArn':'%s'}", other);
    ck_assert_refuses("DeleteTargetGroup", "ResourceInUse", "in use", "{'TargetGroupArn':'%s'}",
                      group); /* The other listener uses it. */
    free(listener);
    free(other);
}

static const struct {
    const char *more, *code, *piece;
} wrong_listeners[] = {
    {"'Protocol':'HTTP','Port':80", "ValidationException", "exactly one action"},
    {"'Protocol':'TCP','Port':80,'DefaultActions':[" FIXED "]", "ValidationException",
     "HTTP HTTPS"},
    {"'Protocol':'HTTPS','Port':443,'DefaultActions':[" FIXED "]", "ValidationException",
     "certificate"},
    {"'Protocol':'HTTP','Port':80,'SslPolicy':'ELBSecurityPolicy-2016-08','DefaultActions':[" FIXED
     "]",
     "ValidationException", "HTTPS and TLS"},
    {"'Protocol':'HTTP','Port':80,'AlpnPolicy':['HTTP2Only'],'DefaultActions':[" FIXED "]",
     "ValidationException", "AlpnPolicy"},
    {"'Protocol':'HTTP','Port':80,'MutualAuthentication':{'Mode':'verify'},'DefaultActions':[" FIXED
     "]",
     "ValidationException", "MutualAuthentication.Mode is not supported by Cais."},
    {"'Protocol':'HTTPS','Port':443,'SslPolicy':'x','DefaultActions':[" FIXED "]",
     "SSLPolicyNotFound", "x"},
    {"'Protocol':'HTTPS','Port':443,'Certificates':[{'CertificateArn':'x'}],'DefaultActions':"
     "[" FIXED "]",
     "CertificateNotFound", "x"},
    {"'Protocol':'HTTP','Port':80,'DefaultActions':[{'Type':'authenticate-oidc'}]",
     "ValidationException", "authenticate-oidc is not supported by Cais"},
    {"'Protocol':'HTTP','Port':80,'DefaultActions':[{'Type':'forward'}]", "ValidationException",
     "TargetGroupArn"},
    {"'Protocol':'HTTP','Port':80,'DefaultActions':[{'Type':'forward','TargetGroupArn':"
     "'" BALANCING_ARN "targetgroup/x/0123456789abcdef'}]",
     "TargetGroupNotFound", "targetgroup/x"},
    {"'Protocol':'HTTP','Port':80,'DefaultActions':[{'Type':'redirect','RedirectConfig':{"
     "'StatusCode':'HTTP_301'}}]",
     "InvalidLoadBalancerAction", "would loop"},
    {"'Protocol':'HTTP','Port':80,'DefaultActions':[{'Type':'redirect','RedirectConfig':{"
     "'StatusCode':'HTTP_301','Host':'#{user}'}}]",
     "ValidationException", "#{user}"},
    {"'Protocol':'HTTP','Port':80,'DefaultActions':[{'Type':'fixed-response',"
     "'FixedResponseConfig':{'StatusCode':'301'}}]",
     "InvalidLoadBalancerAction", "2XX"},
    {"'Protocol':'HTTP','Port':80,'DefaultActions':[{'Type':'fixed-response',"
     "'FixedResponseConfig':{'StatusCode':'200','ContentType':'image/png'}}]",
     "InvalidLoadBalancerAction", "image/png"},
};

TEST(unsupported_listener_settings_are_refused_by_name, .rows = ROWS(wrong_listeners))
{
    ck_assert_refuses("CreateListener", wrong_listeners[_i].code, wrong_listeners[_i].piece,
                      "{'LoadBalancerArn':'%s',%s}", balancer, wrong_listeners[_i].more);
}

TEST(a_redirect_has_all_its_parts)
{
    json_t *json = balancing_ok(
        "CreateListener",
        "{'LoadBalancerArn':'%s','Protocol':'HTTP','Port':80,'DefaultActions':[{'Type':'redirect',"
        "'Order':1,'RedirectConfig':{'Protocol':'HTTPS','Port':'443','StatusCode':'HTTP_301'}}]}",
        balancer);

    ck_assert_text(json, "Listeners.0.DefaultActions.0.RedirectConfig.Protocol", "HTTPS");
    ck_assert_text(json, "Listeners.0.DefaultActions.0.RedirectConfig.Host", "#{host}");
    ck_assert_text(json, "Listeners.0.DefaultActions.0.RedirectConfig.Path", "/#{path}");
    ck_assert_text(json, "Listeners.0.DefaultActions.0.RedirectConfig.Query", "#{query}");
    ck_assert_int_eq(number_at(json, "Listeners.0.DefaultActions.0.Order"), 1);
    json_decref(json);
}

TEST(a_listener_has_its_attributes)
{
    char *listener = make_listener(balancer, 80, group);
    json_t *json = balancing_ok("ModifyListenerAttributes",
                                "{'ListenerArn':'%s','Attributes':[{'Key':"
                                "'routing.http.response.server.enabled','Value':'false'}]}",
                                listener);
    size_t count = count_at(json, "Attributes");

    json_decref(json);
    json = balancing_ok("DescribeListenerAttributes", "{'ListenerArn':'%s'}", listener);
    ck_assert_uint_eq(count_at(json, "Attributes"), count);
    ck_assert_text(json, "Attributes.0.Value", "false");
    json_decref(json);
    free(listener);
}

/* ---- certificates */

#define CERTIFICATE                                                                                \
    "arn:aws:acm:us-east-1:000000000000:certificate/00000000-0000-0000-0000-00000000000"

static void put_certificate(const char *arn)
{
    scope(txn_abort) struct txn *txn = NULL;
    State__Certificate record = STATE__CERTIFICATE__INIT;

    record.id = strrchr(arn, '/') + 1;
    ck_assert_int_eq(env_write(world.env, &txn), 0);
    ck_assert_int_eq(table_put(txn, &certificate_table, &record), 0);
    ck_assert_int_eq(txn_commit(steal(txn)), 0);
}

TEST(a_listener_has_certificates_for_several_names)
{
    char *listener;
    json_t *json;

    put_certificate(CERTIFICATE "a");
    put_certificate(CERTIFICATE "b");
    listener = extract_text(
        balancing_ok("CreateListener",
                     "{'LoadBalancerArn':'%s','Protocol':'HTTPS','Port':443,'Certificates':[{"
                     "'CertificateArn':'" CERTIFICATE "a'}],'DefaultActions':[" FIXED "]}",
                     balancer),
        "Listeners.0.ListenerArn");
    balancing_do("AddListenerCertificates",
                 "{'ListenerArn':'%s','Certificates':[{'CertificateArn':'" CERTIFICATE "b'}]}",
                 listener);
    ck_assert_refuses("AddListenerCertificates", "CertificateNotFound", "not found",
                      "{'ListenerArn':'%s','Certificates':[{'CertificateArn':'" CERTIFICATE "c'}]}",
                      listener);
    json = balancing_ok("DescribeListenerCertificates", "{'ListenerArn':'%s'}", listener);
    ck_assert_uint_eq(count_at(json, "Certificates"), 2);
    ck_assert(json_is_true(at(json, "Certificates.0.IsDefault")));
    ck_assert(json_is_false(at(json, "Certificates.1.IsDefault")));
    json_decref(json);
    assert_second_page("DescribeListenerCertificates", "ListenerArn", listener, "Certificates");
    json = balancing_ok("DescribeListeners", "{'ListenerArns':['%s']}", listener);
    ck_assert_uint_eq(count_at(json, "Listeners.0.Certificates"), 1);
    ck_assert_text(json, "Listeners.0.SslPolicy", "ELBSecurityPolicy-TLS13-1-2-2021-06");
    json_decref(json);
    ck_assert_refuses("RemoveListenerCertificates", "OperationNotPermitted", "default certificate",
                      "{'ListenerArn':'%s','Certificates':[{'CertificateArn':'" CERTIFICATE "a'}]}",
                      listener);
    balancing_do("ModifyListener",
                 "{'ListenerArn':'%s','SslPolicy':'ELBSecurityPolicy-TLS13-1-2-2021-06',"
                 "'Certificates':[{'CertificateArn':'" CERTIFICATE "b'}]}",
                 listener);
    json = balancing_ok("DescribeListenerCertificates", "{'ListenerArn':'%s'}", listener);
    ck_assert_uint_eq(count_at(json, "Certificates"), 1);
    ck_assert_text(json, "Certificates.0.CertificateArn", CERTIFICATE "b");
    json_decref(json);
    json = balancing_ok("ModifyListener", "{'ListenerArn':'%s','Protocol':'HTTP'}", listener);
    ck_assert_text(json, "Listeners.0.SslPolicy", "(absent)");
    ck_assert_uint_eq(count_at(json, "Listeners.0.Certificates"), 0);
    json_decref(json);
    free(listener);
}

TEST(a_network_load_balancer_listens_for_tcp)
{
    char *network = make_balancer("net", ",'Type':'network'");
    char *tcp = extract_text(
        balancing_ok("CreateTargetGroup", "{'Name':'tcp','Protocol':'TCP','Port':5432}"),
        "TargetGroups.0.TargetGroupArn");
    char *other;
    json_t *json;

    put_certificate(CERTIFICATE "a");
    ck_assert_refuses("CreateListener", "IncompatibleProtocols", "HTTP",
                      "{'LoadBalancerArn':'%s','Protocol':'TCP','Port':80,'DefaultActions':["
                      "{'Type':'forward','TargetGroupArn':'%s'}]}",
                      network, group);
    ck_assert_refuses("CreateListener", "ValidationException", "QUIC is not supported by Cais",
                      "{'LoadBalancerArn':'%s','Protocol':'QUIC','Port':53,'DefaultActions':["
                      "{'Type':'forward','TargetGroupArn':'%s'}]}",
                      network, tcp);
    json = balancing_ok("CreateListener",
                        "{'LoadBalancerArn':'%s','Protocol':'TLS','Port':443,'AlpnPolicy':["
                        "'HTTP2Preferred'],'Certificates':[{'CertificateArn':'" CERTIFICATE
                        "a'}],'DefaultActions':[{'Type':'forward','TargetGroupArn':'%s'}]}",
                        network, tcp);
    ck_assert_text(json, "Listeners.0.AlpnPolicy.0", "HTTP2Preferred");
    json_decref(json);
    other = extract_text(
        balancing_ok("CreateTargetGroup", "{'Name':'other','Protocol':'TCP','Port':5432}"),
        "TargetGroups.0.TargetGroupArn");
    balancing_do("CreateListener",
                 "{'LoadBalancerArn':'%s','Protocol':'TCP','Port':91,'DefaultActions':[{'Type':"
                 "'forward','ForwardConfig':{'TargetGroups':[{'TargetGroupArn':'%s','Weight':9},"
                 "{'TargetGroupArn':'%s','Weight':1}]}}]}",
                 network, tcp, other);
    free(other);
    free(network);
    free(tcp);
}

/* ---- UDP */

#define LISTENER_OF                                                                                \
    "{'LoadBalancerArn':'%s','Protocol':'%s','Port':53,'DefaultActions':[{'Type':'forward','"      \
    "TargetGroupArn':'%s'}]}"

static char *make_group_of(const char *protocol)
{
    return extract_text(
        balancing_ok("CreateTargetGroup", "{'Name':'dns','Protocol':'%s','Port':53}", protocol),
        "TargetGroups.0.TargetGroupArn");
}

static const struct {
    const char *listener, *group;
    bool fits;
} pairs[] = {
    {"UDP", "UDP", true},         {"UDP", "TCP_UDP", true},  {"UDP", "TCP", false},
    {"TCP_UDP", "TCP_UDP", true}, {"TCP_UDP", "UDP", false}, {"TCP_UDP", "TCP", false},
    {"TCP", "TCP_UDP", true},     {"TCP", "UDP", false},
};

TEST(a_target_group_must_support_its_listener_s_protocol, .rows = ROWS(pairs))
{
    scope(text_free) char *network = make_balancer("net", ",'Type':'network'");
    scope(text_free) char *dns = make_group_of(pairs[_i].group);

    if (pairs[_i].fits)
        balancing_do("CreateListener", LISTENER_OF, network, pairs[_i].listener, dns);
    else
        ck_assert_refuses("CreateListener", "IncompatibleProtocols", pairs[_i].group, LISTENER_OF,
                          network, pairs[_i].listener, dns);
}

TEST(unsupported_udp_listener_settings_are_refused_by_name)
{
    scope(text_free) char *network = make_balancer("net", ",'Type':'network'");
    scope(text_free) char *dual =
        make_balancer("dual", ",'Type':'network','IpAddressType':'dualstack'");
    scope(text_free) char *dns = make_group_of("UDP"), *listener = NULL;
    json_t *json = balancing_ok("DescribeTargetGroupAttributes", "{'TargetGroupArn':'%s'}", dns);

    ck_assert_text(json, "Attributes.1.Key", "deregistration_delay.connection_termination.enabled");
    ck_assert_text(json, "Attributes.1.Value", "true");
    json_decref(json);
    ck_assert_refuses("CreateListener", "InvalidConfigurationRequest", "dualstack", LISTENER_OF,
                      dual, "UDP", dns);
    listener = extract_text(balancing_ok("CreateListener", LISTENER_OF, network, "UDP", dns),
                            "Listeners.0.ListenerArn");
    ck_assert_refuses("SetIpAddressType", "InvalidConfigurationRequest", "UDP",
                      "{'LoadBalancerArn':'%s','IpAddressType':'dualstack'}", network);
    ck_assert_refuses(
        "ModifyListenerAttributes", "Validation", "tcp.idle_timeout.seconds",
        "{'ListenerArn':'%s','Attributes':[{'Key':'tcp.idle_timeout.seconds','Value':'60'}]}",
        listener);
    ck_assert_refuses("ModifyTargetGroupAttributes", "Validation", "preserve_client_ip.enabled",
                      "{'TargetGroupArn':'%s','Attributes':[{'Key':'preserve_client_ip.enabled','"
                      "Value':'true'}]}",
                      dns);
    ck_assert_refuses("ModifyListener", "Validation", "TargetGroupStickinessConfig",
                      "{'ListenerArn':'%s','DefaultActions':[{'Type':'forward','ForwardConfig':{'"
                      "TargetGroups':[{'TargetGroupArn':'%s'}],'TargetGroupStickinessConfig':{'"
                      "Enabled':true,'DurationSeconds':60}}}]}",
                      listener, dns);
}

/* ---- rules */

/* Check the priorities of a listener's rules, in order, such as "1 5 default ". */
static void ck_assert_rules(const char *listener, const char *expected)
{
    json_t *json = balancing_ok("DescribeRules", "{'ListenerArn':'%s'}", listener);
    char found[200] = "";

    if (count_at(json, "Rules") > 1)
        assert_second_page("DescribeRules", "ListenerArn", listener, "Rules");
    for (size_t i = 0; i < count_at(json, "Rules"); i++) {
        char path[40];

        snprintf(path, sizeof path, "Rules.%zu.Priority", i);
        snprintf(found + strlen(found), sizeof found - strlen(found), "%s ", text_at(json, path));
    }
    ck_assert_str_eq(found, expected);
    json_decref(json);
}

TEST(rules_are_in_the_order_of_their_priority)
{
    char *listener = make_listener(balancer, 80, group);
    char *five = make_rule(listener, 5, FIXED), *one = make_rule(listener, 1, FIXED);

    ck_assert_rules(listener, "1 5 default ");
    ck_assert_refuses("CreateRule", "PriorityInUse", "'5'",
                      "{'ListenerArn':'%s','Priority':5,'Conditions':[{'Field':'path-pattern',"
                      "'Values':['/']}],'Actions':[" FIXED "]}",
                      listener);
    ck_assert_refuses("SetRulePriorities", "PriorityInUse", "'5'",
                      "{'RulePriorities':[{'RuleArn':'%s','Priority':5}]}", one);
    balancing_do("SetRulePriorities",
                 "{'RulePriorities':[{'RuleArn':'%s','Priority':5},{'RuleArn':'%s','Priority':2}]}",
                 one, five);
    ck_assert_rules(listener, "2 5 default ");
    balancing_do("DeleteRule", "{'RuleArn':'%s'}", five);
    ck_assert_rules(listener, "5 default ");
    ck_assert_refuses("DeleteRule", "RuleNotFound", "not found", "{'RuleArn':'%s'}", five);
    free(listener);
    free(five);
    free(one);
}

/* Return the configuration that the leader sends to a node. The caller frees the result. */
static Balancer__Configuration *read_configuration(void)
{
    Ecs__Attribute attribute = ECS__ATTRIBUTE__INIT, *attributes[] = {&attribute};
    State__Settings settings = current_settings();
    State__Worker node = STATE__WORKER__INIT;
    scope(txn_abort) struct txn *txn = NULL;
    Balancer__Configuration *out = NULL;

    attribute.name = (char *)BALANCER_ATTRIBUTE;
    attribute.value = (char *)"10.0.0.1-10.0.0.2";
    node.zone = (char *)"us-east-1a";
    node.attributes = attributes;
    node.n_attributes = 1;
    ck_assert_int_eq(env_read(world.env, &txn), 0);
    ck_assert_int_eq(configuration_read(txn, NULL, &settings, &node, &out), 0);
    return out;
}

static void expect_first_rule(const char *arn)
{
    Balancer__Configuration *sent = read_configuration();

    ck_assert_str_eq(sent->listeners[0]->rules[0]->id, strrchr(arn, '/') + 1);
    balancer__configuration__free_unpacked(sent, NULL);
}

/* A node applies the first rule that matches (test_balancer_rules.c). */
TEST(nodes_get_rules_in_the_order_of_their_priority)
{
    scope(text_free) char *listener = make_listener(balancer, 80, group);
    scope(text_free) char *older = make_rule(listener, 5, FIXED);
    scope(text_free) char *newer = make_rule(listener, 3, FIXED);

    expect_first_rule(newer);
    balancing_do("SetRulePriorities", "{'RulePriorities':[{'RuleArn':'%s','Priority':2}]}", older);
    expect_first_rule(older);
}

TEST(nodes_get_the_settings_of_health_checks)
{
    const Elbv2__ModifyTargetGroupRequest *check;
    Balancer__Configuration *sent;

    free(make_listener(balancer, 80, group));
    balancing_do("ModifyTargetGroup",
                 "{'TargetGroupArn':'%s','HealthCheckProtocol':'HTTPS','HealthCheckPort':'81',"
                 "'HealthCheckPath':'/up','HealthCheckIntervalSeconds':7,"
                 "'HealthCheckTimeoutSeconds':2,'HealthyThresholdCount':3,"
                 "'UnhealthyThresholdCount':4,'Matcher':{'HttpCode':'204'}}",
                 group);
    sent = read_configuration();
    check = sent->groups[0]->health_check;
    ck_assert_str_eq(check->health_check_protocol, "HTTPS");
    ck_assert_str_eq(check->health_check_port, "81");
    ck_assert_str_eq(check->health_check_path, "/up");
    ck_assert_int_eq(check->health_check_interval_seconds, 7);
    ck_assert_int_eq(check->health_check_timeout_seconds, 2);
    ck_assert_int_eq(check->healthy_threshold_count, 3);
    ck_assert_int_eq(check->unhealthy_threshold_count, 4);
    ck_assert_str_eq(check->matcher->http_code, "204");
    balancer__configuration__free_unpacked(sent, NULL);
}

/* 0.2.0 accepted a list of any length. */
TEST(priorities_may_repeat_a_rule_any_number_of_times_and_the_last_wins)
{
    enum { ENTRIES = 10 * BALANCER_RULES_MAX };
    scope(text_free) char *listener = make_listener(balancer, 80, group);
    scope(text_free) char *one = make_rule(listener, 1, FIXED),
                          *two = make_rule(listener, 2, FIXED);
    scope(buffer_fini) struct buffer entries = {0};
    json_t *json;

    for (int i = 1; i <= ENTRIES; i++)
        buffer_append_format(&entries, "%s{'RuleArn':'%s','Priority':%d}", i > 1 ? "," : "",
                             i % 2 ? two : one, i);
    json = balancing_ok("SetRulePriorities", "{'RulePriorities':[%s]}", buffer_text(&entries));
    ck_assert_uint_eq(count_at(json, "Rules"), ENTRIES);
    ck_assert_text(json, "Rules.0.Priority", "999");
    ck_assert_text(json, "Rules.999.RuleArn", one);
    ck_assert_text(json, "Rules.999.Actions.0.Type", "fixed-response");
    ck_assert_text(json, "Rules.999.Conditions.0.Field", "path-pattern");
    json_decref(json);
    ck_assert_rules(listener, "999 1000 default ");
}

#define TWO_PRIORITIES                                                                             \
    "{'RulePriorities':[{'RuleArn':'%s','Priority':7},{'RuleArn':'%s','Priority':8}]}"

TEST(a_later_priority_is_looked_up_like_the_first)
{
    scope(text_free) char *listener = make_listener(balancer, 80, group);
    scope(text_free) char *other = make_listener(balancer, 81, group);
    scope(text_free) char *rule = make_rule(listener, 1, FIXED),
                          *foreign = make_rule(other, 1, FIXED);
    scope(text_free) char *deleted = make_rule(listener, 2, FIXED), *altered = mem_string(rule);
    scope(text_free) char *default_rule = extract_text(
        balancing_ok("DescribeRules", "{'ListenerArn':'%s'}", listener), "Rules.2.RuleArn");
    char *name = strstr(altered, "/web/") + 1;

    balancing_do("DeleteRule", "{'RuleArn':'%s'}", deleted);
    ck_assert_refuses("SetRulePriorities", "ValidationException", "same listener", TWO_PRIORITIES,
                      rule, foreign);
    ck_assert_refuses("SetRulePriorities", "RuleNotFound", "not found", TWO_PRIORITIES, rule,
                      deleted);
    ck_assert_refuses("SetRulePriorities", "OperationNotPermitted", "default rule", TWO_PRIORITIES,
                      rule, default_rule);
    *name = 'x';
    ck_assert_refuses("SetRulePriorities", "RuleNotFound", "not found", TWO_PRIORITIES, rule,
                      altered);
    *name = 'W';
    balancing_do("SetRulePriorities", TWO_PRIORITIES, rule, altered);
    ck_assert_rules(listener, "8 default ");
}

TEST(the_default_rule_is_the_listeners)
{
    char *listener = make_listener(balancer, 80, group);
    char *arn = extract_text(balancing_ok("DescribeRules", "{'ListenerArn':'%s'}", listener),
                             "Rules.0.RuleArn");
    json_t *json = balancing_ok("DescribeRules", "{'RuleArns':['%s']}", arn);

    ck_assert_uint_eq(count_at(json, "Rules"), 1);
    ck_assert(json_is_true(at(json, "Rules.0.IsDefault")));
    ck_assert_text(json, "Rules.0.Actions.0.TargetGroupArn", group);
    json_decref(json);
    ck_assert_refuses("DeleteRule", "OperationNotPermitted", "default rule", "{'RuleArn':'%s'}",
                      arn);
    free(listener);
    free(arn);
}

TEST(a_rule_changes_and_holds_its_group)
{
    char *listener = make_listener(balancer, 80, group), *other = make_group("other", "");
    char *forward = mem_format("{'Type':'forward','TargetGroupArn':'%s'}", other);
    char *rule = make_rule(listener, 1, forward);
    json_t *json;

    ck_assert_refuses("DeleteTargetGroup", "ResourceInUse", "in use", "{'TargetGroupArn':'%s'}",
                      other);
    json = balancing_ok("ModifyRule",
                        "{'RuleArn':'%s','Conditions':[{'Field':'host-header','HostHeaderConfig':{"
                        "'Values':['*.example.com']}}],'Actions':[" FIXED "]}",
                        rule);
    ck_assert_uint_eq(count_at(json, "Rules.0.Conditions"), 1);
    ck_assert_text(json, "Rules.0.Conditions.0.Values.0", "*.example.com");
    ck_assert_text(json, "Rules.0.Conditions.0.HostHeaderConfig.Values.0", "*.example.com");
    json_decref(json);
    balancing_do("DeleteTargetGroup", "{'TargetGroupArn':'%s'}", other);
    free(listener);
    free(other);
    free(forward);
    free(rule);
}

static const struct {
    const char *condition, *piece; /* NULL: the condition is accepted. */
} conditions[] = {
    {"{'Field':'path-pattern','Values':['/img/*']}", NULL},
    {"{'Field':'path-pattern','PathPatternConfig':{'Values':['/a','/b']}}", NULL},
    {"{'Field':'path-pattern','Values':['/a b']}", "path pattern"},
    {"{'Field':'path-pattern'}", "Values"},
    {"{'Field':'host-header','Values':['localhost']}", "at least one dot"},
    {"{'Field':'host-header','Values':['a.b'],'HostHeaderConfig':{'Values':['a.b']}}", "structure"},
    {"{'Field':'host-header','PathPatternConfig':{'Values':['/a']}}", "path-pattern"},
    {"{'Field':'http-header','HttpHeaderConfig':{'HttpHeaderName':'X-A','Values':['*b*']}}", NULL},
    {"{'Field':'http-header','HttpHeaderConfig':{'HttpHeaderName':'host','Values':['b']}}", "Host"},
    {"{'Field':'http-header','HttpHeaderConfig':{'HttpHeaderName':'a b','Values':['b']}}", "name"},
    {"{'Field':'query-string','QueryStringConfig':{'Values':[{'Key':'v','Value':'1'},{'Value':'x'}]"
     "}}",
     NULL},
    {"{'Field':'query-string','QueryStringConfig':{'Values':[{'Key':'v'}]}}", "1 to 128"},
    {"{'Field':'http-request-method','HttpRequestMethodConfig':{'Values':['GET','HEAD']}}", NULL},
    {"{'Field':'http-request-method','HttpRequestMethodConfig':{'Values':['get']}}", "uppercase"},
    {"{'Field':'source-ip','SourceIpConfig':{'Values':['10.0.0.0/8','2001:db8::/32']}}", NULL},
    {"{'Field':'source-ip','SourceIpConfig':{'Values':['10.0.0.1']}}", "CIDR block"},
    {"{'Field':'source-ip','SourceIpConfig':{'Values':['10.0.0.0/33']}}", "CIDR block"},
    {"{'Field':'source-ip','Values':['10.0.0.0/8']}", "structure"},
    {"{'Field':'moon'}", "moon"},
    {"{'Field':'path-pattern','Values':['/1','/2','/3','/4','/5','/6']}", "5 condition values"},
    {"{'Field':'path-pattern','Values':['/******']}", "5 wildcards"},
    {"{'Field':'path-pattern','Values':['/a']},{'Field':'path-pattern','Values':['/b']}", "one"},
};

TEST(conditions_have_their_form, .rows = ROWS(conditions))
{
    char *listener = make_listener(balancer, 80, group);
    char *request =
        mem_format("{'ListenerArn':'%s','Priority':1,'Conditions':[%s],'Actions':[" FIXED "]}",
                   listener, conditions[_i].condition);

    if (conditions[_i].piece)
        ck_assert_refuses("CreateRule", "ValidationException", conditions[_i].piece, "%s", request);
    else
        balancing_do("CreateRule", "%s", request);
    free(request);
    free(listener);
}

/* ---- tags */

TEST(more_than_128_tag_keys_are_refused)
{
    scope(buffer_fini) struct buffer keys = {0};

    for (int i = 0; i < 128; i++)
        buffer_append_format(&keys, "%s'k%d'", i ? "," : "", i);
    balancing_do("RemoveTags", "{'ResourceArns':['%s'],'TagKeys':[%s]}", group, buffer_text(&keys));
    ck_assert_refuses("RemoveTags", "ValidationException", "128",
                      "{'ResourceArns':['%s'],'TagKeys':[%s,'a']}", group, buffer_text(&keys));
}

TEST(everything_has_tags)
{
    char *listener = make_listener(balancer, 80, group), *rule = make_rule(listener, 1, FIXED);
    char *all = mem_format("'ResourceArns':['%s','%s','%s','%s']", balancer, group, listener, rule);
    json_t *json;

    balancing_do("AddTags", "{%s,'Tags':[{'Key':'a','Value':'1'},{'Key':'b','Value':''}]}", all);
    balancing_do("RemoveTags", "{%s,'TagKeys':['a']}", all);
    json = balancing_ok("DescribeTags", "{%s}", all);
    ck_assert_uint_eq(count_at(json, "TagDescriptions"), 4);
    for (int i = 0; i < 4; i++) {
        char path[40];

        snprintf(path, sizeof path, "TagDescriptions.%d.Tags", i);
        ck_assert_uint_eq(count_at(json, path), 1);
        snprintf(path, sizeof path, "TagDescriptions.%d.Tags.0.Key", i);
        ck_assert_text(json, path, "b");
    }
    json_decref(json);
    free(listener);
    free(rule);
    free(all);
}

/* If one resource is missing, none of them gets the tags. */
TEST(tags_are_put_on_all_or_none)
{
    json_t *json;

    ck_assert_refuses("AddTags", "TargetGroupNotFound", "not found",
                      "{'ResourceArns':['%s','" BALANCING_ARN
                      "targetgroup/x/0123456789abcdef'],'Tags':[{'Key':'a','Value':'1'}]}",
                      balancer);
    json = balancing_ok("DescribeTags", "{'ResourceArns':['%s']}", balancer);
    ck_assert_uint_eq(count_at(json, "TagDescriptions.0.Tags"), 0);
    json_decref(json);
}

SUITE(.set_up = set_up, .tear_down = tear_down);
