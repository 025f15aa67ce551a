/* Tests Service Connect on the managers: API responses, refusals, and the configuration sent to
 * proxies. */
#include <ldns/ldns.h>

#include "server/manager/dispatch/connect_orders.h"
#include "server/manager/features/dns/dns_answer.h"
#include "server/manager/features/metrics/measure.h"
#include "server/model/task/service_connect.h"
#include "tests/unit/api_cluster.h"
#include "tests/unit/cases.h"

#define PARAMETER   "InvalidParameterException"
#define UNSUPPORTED "UnsupportedFeatureException"
#define WEB         "'services':[{'portName':'web'}]"

/* Return a copy of `text` with ' replaced by ". The caller frees the result. */
static char *quoted(const char *text)
{
    char *json = mem_string(text);

    for (char *at = json; (at = strchr(at, '\''));)
        *at = '"';
    return json;
}

static void call(const char *action, const char *body)
{
    scope(text_free) char *json = quoted(body);

    do_ok(action, json);
}

/* Build a CreateService body for the definition "app", with these Service Connect members. The
 * caller frees the result. */
static char *service_request(const char *name, const char *members)
{
    scope(text_free) char *text =
        mem_format("{'serviceName':'%s','taskDefinition':'app','desiredCount':3,"
                   "'serviceConnectConfiguration':{'enabled':true%s%s}}",
                   name, *members ? "," : "", members);

    return quoted(text);
}

static void create(const char *name, const char *members)
{
    scope(text_free) char *body = service_request(name, members);

    do_ok("CreateService", body);
}

static struct reply map(const char *operation, const char *body)
{
    scope(text_free) char *head = mem_format("POST / HTTP/1.1\r\n" JSON_TYPE AUTHORIZATION
                                             "X-Amz-Target: Route53AutoNaming_v20170314.%s\r\n",
                                             operation);

    return ask(head, body);
}

static json_t *map_ok(const char *operation, const char *body)
{
    struct reply reply = map(operation, body);
    json_t *json = json_loads(reply.body, 0, NULL);

    ck_assert_msg(reply.status == 200, "%s: %s", operation, reply.body);
    free(reply.body);
    return json;
}

static size_t registry_count(void)
{
    json_t *json = map_ok("ListServices", "{}");
    size_t count = count_at(json, "Services");

    json_decref(json);
    return count;
}

/* Return the configuration sent to a task of this deployment. The caller frees the result. */
static Worker__Connect *proxy_config(uint64_t service_seq, uint64_t deployment_seq)
{
    scope(txn_abort) struct txn *txn = NULL;
    scope(service_revision_record_free) State__ServiceRevision *revision = NULL;
    Worker__Assignment assignment = WORKER__ASSIGNMENT__INIT;

    ck_assert_int_eq(env_read(world.env, &txn), 0);
    ck_assert_int_eq(table_service_revision(txn, service_seq, deployment_seq, &revision), 0);
    ck_assert_int_eq(connect_orders_add(txn, revision, &assignment), 0);
    return assignment.connect;
}

static uint64_t first_endpoint(void)
{
    Worker__Connect *connect = proxy_config(1, 1);
    uint64_t seq = connect->endpoints[0]->registry_seq;

    worker__connect__free_unpacked(connect, NULL);
    return seq;
}

static void set_up(void)
{
    open_cluster();
    call("UpdateCluster", "{'cluster':'default','serviceConnectDefaults':{'namespace':'shop'}}");
    call("RegisterTaskDefinition",
         "{'family':'app','containerDefinitions':[{'name':'app','image':'i','memory':4,"
         "'portMappings':[{'containerPort':80,'name':'web','appProtocol':'http'},"
         "{'containerPort':81,'name':'raw'},{'containerPort':82,'name':'rpc','appProtocol':'grpc'},"
         "{'containerPort':83,'name':'dns','protocol':'udp'}]}]}");
}

/* ---- the API */

TEST(a_cluster_s_default_namespace_is_made_once)
{
    json_t *cluster =
        ecs_ok("CreateCluster", "{\"clusterName\":\"blue\","
                                "\"serviceConnectDefaults\":{\"namespace\":\"shop\"}}");
    json_t *listed = map_ok("ListNamespaces", "{}");

    ck_assert_uint_eq(count_at(listed, "Namespaces"), 1);
    ck_assert_str_eq(text_at(listed, "Namespaces.0.Type"), "HTTP");
    ck_assert_str_eq(text_at(cluster, "cluster.serviceConnectDefaults.namespace"),
                     text_at(listed, "Namespaces.0.Arn"));
    json_decref(cluster);
    json_decref(listed);
}

TEST(an_endpoint_has_a_cloud_map_service_as_long_as_its_service_is_active)
{
    scope(text_free) char *body = NULL;
    json_t *json, *listed;
    struct reply reply;

    create("web", WEB);
    create("front", "");
    json = ecs_ok("DescribeServices", "{\"services\":[\"web\"]}");
    listed = map_ok("ListServices", "{}");
    ck_assert_str_eq(
        text_at(json, "services.0.deployments.0.serviceConnectConfiguration.namespace"), "shop");
    ck_assert_str_eq(
        text_at(json, "services.0.deployments.0.serviceConnectResources.0.discoveryArn"),
        text_at(listed, "Services.0.Arn"));
    ck_assert_str_eq(text_at(listed, "Services.0.Name"), "web");
    json_decref(json);
    json = ecs_ok("ListServicesByNamespace", "{\"namespace\":\"shop\"}");
    ck_assert_uint_eq(count_at(json, "serviceArns"), 2);

    body = mem_format("{\"Id\":\"%s\"}", text_at(listed, "Services.0.Id"));
    reply = map("DeleteService", body);
    ck_assert_msg(strstr(reply.body, "delete the ECS service first"), "%s", reply.body);
    call("DeleteService", "{'service':'web','force':true}");
    ck_assert_uint_eq(registry_count(), 0);
    free(reply.body);
    json_decref(json);
    json_decref(listed);
}

TEST(a_change_is_a_deployment_and_the_old_endpoint_stays_until_its_end)
{
    static const char same[] =
        "{'service':'web','serviceConnectConfiguration':{'enabled':true," WEB "}}";
    Worker__Connect *connect;
    json_t *json;

    create("web", WEB);
    call("UpdateService", same);
    call("UpdateService", "{'service':'web','serviceConnectConfiguration':{'enabled':true,"
                          "'services':[{'portName':'raw'}]}}");
    json = ecs_ok("DescribeServices", "{\"services\":[\"web\"]}");
    ck_assert_uint_eq(count_at(json, "services.0.deployments"), 2);
    ck_assert_str_eq(
        text_at(json, "services.0.deployments.1.serviceConnectResources.0.discoveryName"), "web");
    ck_assert_uint_eq(registry_count(), 2);
    connect = proxy_config(1, 2);
    ck_assert_uint_eq(connect->n_endpoints, 1);
    ck_assert_str_eq(connect->endpoints[0]->discovery_name, "raw");

    note_completed(1, 2);
    ck_assert_uint_eq(registry_count(), 1);
    call("UpdateService", "{'service':'web','serviceConnectConfiguration':{'enabled':false}}");
    ck_assert_ptr_null(proxy_config(1, 3));
    json_decref(json);
    json = ecs_ok("DescribeServices", "{\"services\":[\"web\"]}");
    ck_assert_ptr_null(at(json, "services.0.deployments.0.serviceConnectConfiguration"));
    note_completed(1, 3);
    ck_assert_uint_eq(registry_count(), 0);
    worker__connect__free_unpacked(connect, NULL);
    json_decref(json);
}

/* Terraform's plan is empty only if the API shows the block exactly when the configuration file has
 * one. When the block is deleted, Terraform sends only `enabled`; otherwise it also sends the
 * namespace that it read. */
#define OFF         "{'enabled':false}"
#define OFF_IN_SHOP "{'enabled':false,'namespace':'shop'}"
#define ON          "{'enabled':true}"

static const struct {
    const char *created, *updates[2];
    size_t deployments;
    bool is_shown;
} switches[] = {
    {OFF, {NULL}, 1, true},     {OFF, {OFF}, 1, true},          {ON, {OFF_IN_SHOP}, 2, true},
    {ON, {OFF, OFF}, 2, false}, {OFF_IN_SHOP, {OFF}, 2, false},
};

TEST(a_configuration_that_is_off_is_shown_unless_it_removes_another, .rows = ROWS(switches))
{
    scope(text_free) char *creation =
        mem_format("{'serviceName':'web','taskDefinition':'app','desiredCount':1,"
                   "'serviceConnectConfiguration':%s}",
                   switches[_i].created);
    json_t *json, *shown;

    call("CreateService", creation);
    for (size_t i = 0; i < 2 && switches[_i].updates[i]; i++) {
        scope(text_free) char *update = mem_format(
            "{'service':'web','serviceConnectConfiguration':%s}", switches[_i].updates[i]);

        call("UpdateService", update);
    }
    json = ecs_ok("DescribeServices", "{\"services\":[\"web\"]}");
    shown = at(json, "services.0.deployments.0.serviceConnectConfiguration");
    ck_assert(switches[_i].is_shown ? json_is_false(json_object_get(shown, "enabled")) : !shown);
    ck_assert_uint_eq(count_at(json, "services.0.deployments"), switches[_i].deployments);
    json_decref(json);
}

static const struct {
    const char *members, *type, *piece;
} refusals[] = {
    {"'namespace':'other'", "NamespaceNotFoundException", "no namespace other"},
    {"'services':[{}]", PARAMETER, "portName can not be blank"},
    {"'services':[{'portName':'none'}]", PARAMETER, "does not refer to any named PortMapping"},
    {"'services':[{'portName':'dns'}]", PARAMETER, "single TCP port"},
    {WEB, PARAMETER, "discoveryName web is already used"},
    {"'services':[{'portName':'raw','clientAliases':[{'port':80,'dnsName':'WEB.shop'}]}]",
     PARAMETER, "is already used by web"},
    {"'services':[{'portName':'raw'},{'portName':'rpc','discoveryName':'raw'}]", PARAMETER,
     "raw is used twice"},
    {"'services':[{'portName':'raw'},{'portName':'rpc','clientAliases':[{'port':81,"
     "'dnsName':'raw.shop'}]}]",
     PARAMETER, "raw.shop:81 is used twice"},
    {"'services':[{'portName':'raw','discoveryName':'a b'}]", PARAMETER, "discoveryName a b"},
    {"'services':[{'portName':'raw','clientAliases':[{'port':1,'dnsName':'a\\nb'}]}]", PARAMETER,
     "must be a DNS name"},
    {"'services':[{'portName':'raw','clientAliases':[{'port':0}]}]", PARAMETER,
     "clientAliases.port"},
    {"'services':[{'portName':'raw','clientAliases':[{'port':1},{'port':2}]}]", PARAMETER,
     "clientAliases"},
    {"'services':[{'portName':'raw','timeout':{'perRequestTimeoutSeconds':5}}]", PARAMETER,
     "has no appProtocol"},
    {"'services':[{'portName':'raw','ingressPortOverride':99}]", UNSUPPORTED,
     "ingressPortOverride"},
    {"'services':[{'portName':'raw','tls':{'kmsKey':'k'}}]", UNSUPPORTED, "tls"},
    {"'logConfiguration':{'logDriver':'awsfirelens'}", UNSUPPORTED, "logDriver"},
};

TEST(unsupported_service_connect_settings_are_refused, .rows = ROWS(refusals))
{
    scope(text_free) char *body = service_request("other", refusals[_i].members);

    create("web", WEB);
    ck_assert_ecs_refused("CreateService", body, refusals[_i].type, refusals[_i].piece);
    ck_assert_uint_eq(registry_count(), 1);
}

TEST(a_new_definition_has_to_have_the_named_ports)
{
    create("web", WEB);
    ck_assert_ecs_refused("UpdateService", "{\"service\":\"web\",\"taskDefinition\":\"web\"}",
                          PARAMETER, "portName(web) does not refer");
}

/* ---- proxy configuration */

TEST(a_client_receives_all_endpoints_with_their_defaults)
{
    Worker__Connect *connect;
    const State__Endpoint *raw, *rpc, *web;

    create("web", "'services':[{'portName':'web'},{'portName':'raw','clientAliases':[{'port':5,"
                  "'dnsName':'db'}]},{'portName':'rpc','timeout':{'idleTimeoutSeconds':0,"
                  "'perRequestTimeoutSeconds':7}}]");
    create("front", "'logConfiguration':{'logDriver':'json-file'}");
    connect = proxy_config(2, 2);
    ck_assert_ptr_nonnull(connect->log_configuration);
    ck_assert_uint_eq(connect->n_endpoints, 3);
    raw = connect->endpoints[0], rpc = connect->endpoints[1], web = connect->endpoints[2];
    ck_assert_str_eq(web->dns_name, "web.shop");
    ck_assert(web->port == 80 && web->idle_timeout_s == 300 && web->request_timeout_s == 15);
    ck_assert_int_eq(web->protocol, STATE__ENDPOINT_PROTOCOL__ENDPOINT_HTTP);
    ck_assert_str_eq(raw->dns_name, "db");
    ck_assert(raw->port == 5 && raw->idle_timeout_s == 3600 && raw->request_timeout_s == 0);
    ck_assert_int_eq(raw->protocol, STATE__ENDPOINT_PROTOCOL__ENDPOINT_TCP);
    ck_assert(rpc->idle_timeout_s == 0 && rpc->request_timeout_s == 7);
    ck_assert_int_eq(rpc->protocol, STATE__ENDPOINT_PROTOCOL__ENDPOINT_HTTP2);
    worker__connect__free_unpacked(connect, NULL);
}

/* Run an SRV query for `name`. The caller frees the result. */
static ldns_pkt *answer_to(const char *name)
{
    scope(buffer_fini) struct buffer out = {0};
    struct dns_answerer *oracle = dns_answerer_new(world.env);
    ldns_pkt *question = NULL, *answer = NULL;
    uint8_t *wire;
    size_t len;

    ck_assert_int_eq(
        ldns_pkt_query_new_frm_str(&question, name, LDNS_RR_TYPE_SRV, LDNS_RR_CLASS_IN, 0), 0);
    ldns_pkt_set_edns_udp_size(question, DNS_UDP_MAX);
    ck_assert_int_eq(ldns_pkt2wire(&wire, question, &len), 0);
    ck_assert_int_eq(dns_answer(oracle, 0, (struct bytes){wire, len}, DNS_UDP_BYTES, &out), 0);
    ck_assert_int_eq(ldns_wire2pkt(&answer, out.base, out.len), 0);
    dns_answerer_free(oracle);
    ldns_pkt_free(question);
    free(wire);
    return answer;
}

/* Query an endpoint's targets. The caller frees the result. */
static ldns_pkt *targets_of(uint64_t registry_seq, uint8_t share)
{
    scope(text_free) char *name = connect_targets_name(registry_seq, share);

    return answer_to(name);
}

static void run_three(void)
{
    char ids[WORLD_WORKERS][33];

    place_service(1, 1, ids);
    for (size_t i = 0; i < WORLD_WORKERS; i++) {
        scope(text_free) char *arn = mem_format("/%s", ids[i]);

        report(arn, i + 1, STATE__TASK_STATE__TASK_RUNNING, 0);
    }
}

TEST(targets_are_the_running_tasks_at_their_published_ports)
{
    ldns_pkt *answer;

    create("web", WEB);
    answer = targets_of(first_endpoint(), 0);
    ck_assert_int_eq(ldns_pkt_get_rcode(answer), LDNS_RCODE_NXDOMAIN);
    ldns_pkt_free(answer);
    run_three();
    answer = targets_of(first_endpoint(), 0);
    ck_assert_uint_eq(ldns_pkt_ancount(answer), 3);
    ck_assert_uint_eq(ldns_rr_list_rr_count(ldns_pkt_additional(answer)), 3);
    ck_assert_uint_eq(
        ldns_rdf2native_int16(ldns_rr_rdf(ldns_rr_list_rr(ldns_pkt_answer(answer), 0), 2)), 32768);
    ldns_pkt_free(answer);
}

TEST(of_many_tasks_each_proxy_has_a_steady_share)
{
    ldns_pkt *one, *again, *other;

    create("web", WEB);
    call("UpdateService", "{'service':'web','desiredCount':30}");
    for (int i = 0; i < 10; i++)
        run_three();
    one = targets_of(first_endpoint(), 0);
    again = targets_of(first_endpoint(), 0);
    other = targets_of(first_endpoint(), CONNECT_SHARES / 2);
    ck_assert(!ldns_pkt_tc(one));
    ck_assert_uint_eq(ldns_pkt_ancount(one), CONNECT_TARGETS_MAX);
    ck_assert_int_eq(ldns_rr_list_compare(ldns_pkt_answer(one), ldns_pkt_answer(again)), 0);
    /* The first label of a target is its task's id. */
    ck_assert_mem_eq(ldns_rdf_data(ldns_rr_rdf(ldns_rr_list_rr(ldns_pkt_answer(one), 15), 3)),
                     ldns_rdf_data(ldns_rr_rdf(ldns_rr_list_rr(ldns_pkt_answer(other), 0), 3)), 33);
    ldns_pkt_free(one);
    ldns_pkt_free(again);
    ldns_pkt_free(other);
}

static void run_three_with_ipv6(void)
{
    char ids[WORLD_WORKERS][33];

    place_service(1, 1, ids);
    for (size_t i = 0; i < WORLD_WORKERS; i++) {
        State__NetworkInterface interface = STATE__NETWORK_INTERFACE__INIT;

        interface.address = "10.64.0.2";
        interface.ipv6_address = "fd0c:a15::a40:2";
        report_interface(ids[i], i + 1, &interface);
    }
}

TEST(a_target_with_two_addresses_is_called_by_ipv4)
{
    ldns_pkt *answer;

    create("web", WEB);
    call("UpdateService", "{'service':'web','desiredCount':30}");
    for (int i = 0; i < 10; i++)
        run_three_with_ipv6();
    answer = targets_of(first_endpoint(), 0xff);
    ck_assert(!ldns_pkt_tc(answer));
    ck_assert_uint_eq(ldns_rr_list_rr_count(ldns_pkt_additional(answer)), CONNECT_TARGETS_MAX);
    for (size_t i = 0; i < CONNECT_TARGETS_MAX; i++)
        ck_assert_int_eq(ldns_rr_get_type(ldns_rr_list_rr(ldns_pkt_additional(answer), i)),
                         LDNS_RR_TYPE_A);
    ldns_pkt_free(answer);
}

static const struct {
    const char *name;
    ldns_pkt_rcode code;
} other_names[] = {
    {CONNECT_DOMAIN, LDNS_RCODE_NXDOMAIN},
    {"web.CONNECT.cais.internal", LDNS_RCODE_NXDOMAIN},
    {"dis" CONNECT_DOMAIN, LDNS_RCODE_REFUSED},
};

/* A worker whose query for a cluster name is refused drops its connection and tries other
 * managers. */
TEST(no_name_of_the_proxies_domain_is_refused, .rows = ROWS(other_names))
{
    ldns_pkt *answer = answer_to(other_names[_i].name);

    ck_assert_int_eq(ldns_pkt_get_rcode(answer), other_names[_i].code);
    ldns_pkt_free(answer);
}

/* ---- metrics */

static void report_requests(struct usages *usages, uint64_t now_ms, uint32_t pid, uint32_t age_s,
                            uint64_t requests)
{
    Worker__EndpointUsage endpoint = WORKER__ENDPOINT_USAGE__INIT, *endpoints[] = {&endpoint};
    Worker__TaskUsage task = WORKER__TASK_USAGE__INIT, *tasks[] = {&task};
    Worker__Group group = WORKER__GROUP__INIT, *groups[] = {&group};
    Worker__ProxyUsage proxy = WORKER__PROXY_USAGE__INIT;
    Worker__Usage usage = WORKER__USAGE__INIT;
    scope(buffer_fini) struct buffer packed = {0};

    endpoint.registry_seq = first_endpoint();
    endpoint.requests = requests;
    endpoint.answers = &requests;
    proxy.pid = pid;
    proxy.age_s = age_s;
    proxy.endpoints = endpoints;
    task.id = (ProtobufCBinaryData){16, (uint8_t[16]){0}};
    task.proxy = &proxy;
    group.cluster = "default";
    group.name = "service:front";
    usage.groups = groups;
    usage.tasks = tasks;
    endpoint.n_answers = proxy.n_endpoints = usage.n_groups = usage.n_tasks = 1;
    worker__usage__pack(&usage, buffer_extend(&packed, worker__usage__get_packed_size(&usage)));
    usages_put(usages, "w", (struct bytes){packed.base, packed.len}, now_ms);
}

/* Return the sum of a metric for a service. Removes all points from `measured`. */
static double sum_of(struct measured *measured, const char *metric, const char *service)
{
    size_t count;
    Cloudwatch__PutMetricDataRequest **requests = measured_end_period(measured, 60, false, &count);
    double sum = 0;

    for (size_t i = 0; i < count; i++) {
        for (size_t j = 0; j < requests[i]->n_metric_data; j++) {
            const Cloudwatch__MetricDatum *datum = requests[i]->metric_data[j];

            for (size_t k = 0; k < datum->n_dimensions; k++)
                if (strcmp(datum->metric_name, metric) == 0 &&
                    strcmp(datum->dimensions[k]->value, service) == 0)
                    sum += datum->statistic_values ? datum->statistic_values->sum : datum->value;
        }
        cloudwatch__put_metric_data_request__free_unpacked(requests[i], NULL);
    }
    free(requests);
    return sum;
}

TEST(each_request_is_counted_once)
{
    static const struct {
        uint32_t pid, age_s;
        uint64_t requests;
        double counted;
    } polls[] = {
        {7, 30, 100, 0}, /* The previous leader counted these. */
        {7, 40, 130, 30},
        {7, 40, 130, 0}, /* No new report has arrived. */
        {8, 3, 5, 5},    /* The proxy restarted. */
    };
    struct measure_sources sources = {.env = world.env, .usages = usages_new()};
    struct measured_proxies *proxies = measured_proxies_new(1000000);
    struct measured *measured = measured_new();

    create("web", WEB);
    for (size_t i = 0; i < sizeof polls / sizeof *polls; i++) {
        uint64_t now_ms = 1000000 + i * 10000;

        report_requests(sources.usages, now_ms, polls[i].pid, polls[i].age_s, polls[i].requests);
        ck_assert_int_eq(measure_connect(&sources, proxies, now_ms, measured), 0);
        ck_assert_double_eq(sum_of(measured, "HTTPCode_Target_2XX_Count", "front"),
                            polls[i].counted);
    }
    measured_free(measured);
    measured_proxies_free(proxies);
    usages_free(sources.usages);
}

SUITE(.set_up = set_up, .tear_down = world_close);
