/* Tests for the generated configuration of a task's Service Connect proxy, and for parsing its
 * statistics. */
#include <string.h>

#include "server/base/mem.h"
#include "server/worker/balancer/haproxy/proxy_file.h"
#include "server/worker/network/connect/connect_config.h"
#include "server/worker/network/connect/connect_proxy.h"
#include "server/worker/network/connect/connect_usage.h"
#include "tests/unit/cases.h"

#define TASK_ID "01a2af6ca338de54bd3eb5fda2239f07"

enum { MAX_ENDPOINTS = 4 };

static State__Endpoint endpoints[MAX_ENDPOINTS], *list[MAX_ENDPOINTS];
static Worker__Connect all = WORKER__CONNECT__INIT;

static State__Endpoint *add(char *discovery_name, char *dns_name, uint32_t port)
{
    State__Endpoint *endpoint = list[all.n_endpoints] = &endpoints[all.n_endpoints];

    state__endpoint__init(endpoint);
    endpoint->registry_seq = 0xa0 + all.n_endpoints++;
    endpoint->discovery_name = discovery_name;
    endpoint->dns_name = dns_name;
    endpoint->is_default_name = strchr(dns_name, '.') != NULL;
    endpoint->port = port;
    all.endpoints = list;
    return endpoint;
}

static void set_up(void)
{
    all.n_endpoints = 0;
}

#define assert_has(text, piece)                                                                    \
    ck_assert_msg(strstr(buffer_text(text), piece), "%s", buffer_text(text))

TEST(a_name_has_one_address_and_each_of_its_ports_a_listener)
{
    scope(buffer_fini) struct buffer hosts = {0}, rules = {0};

    add("reader", "db", 80);
    add("writer", "db", 81);
    add("web", "web.shop", 80);
    add("db", "db.shop", 80); /* The short name is already in use. */
    connect_write_hosts(&all, &hosts);
    ck_assert_str_eq(buffer_text(&hosts), "127.0.255.1 db\n127.0.255.3 web.shop\n127.0.255.3 web\n"
                                          "127.0.255.4 db.shop\n");
    connect_write_rules(&all, &rules);
    assert_has(&rules, "{ 127.0.255.1 . 81 : 127.0.255.2 . 51681 }");
    assert_has(&rules, "{ 127.0.255.3 . 80 : 127.0.255.3 . 51681 }");
}

TEST(a_name_that_would_be_more_than_a_word_is_not_valid)
{
    State__Endpoint *endpoint = add("web", "web", 80);

    ck_assert(connect_is_valid(&all));
    endpoint->dns_name = "web\n10.0.0.1 other";
    ck_assert(!connect_is_valid(&all));
    endpoint->dns_name = "web";
    endpoint->discovery_name = "web #";
    ck_assert(!connect_is_valid(&all));
}

static const struct {
    State__EndpointProtocol protocol;
    uint32_t idle_s, request_s;
    const char *piece;
} sections[] = {
    {STATE__ENDPOINT_PROTOCOL__ENDPOINT_TCP, 3600, 0, "timeout server 3600s\n    mode tcp\n"},
    {STATE__ENDPOINT_PROTOCOL__ENDPOINT_HTTP, 300, 15,
     "tunnel 300s\n    timeout server 15s\n    mode http\n"},
    {STATE__ENDPOINT_PROTOCOL__ENDPOINT_HTTP, 10, 15, "timeout server 10s\n"},
    {STATE__ENDPOINT_PROTOCOL__ENDPOINT_HTTP, 0, INT32_MAX,
     "tunnel 2000000s\n    timeout server 2000000s\n"},
    {STATE__ENDPOINT_PROTOCOL__ENDPOINT_HTTP2, 300, 15, " proto h2\n"},
};

TEST(an_endpoint_has_its_protocol_and_timeouts, .rows = ROWS(sections))
{
    scope(buffer_fini) struct buffer text = {0};
    State__Endpoint *endpoint = add("web", "web", 80);

    endpoint->protocol = sections[_i].protocol;
    endpoint->idle_timeout_s = sections[_i].idle_s;
    endpoint->request_timeout_s = sections[_i].request_s;
    connect_write_config(&(struct connect_config){&all, "10.64.0.1", TASK_ID, 3, (int[]){4, 5}, 2},
                         &text);
    assert_has(&text, "listen web:a0\n    bind fd@4\n    bind fd@5\n");
    assert_has(&text, sections[_i].piece);
    assert_has(&text, "listen fallback-a0\n");
    assert_has(&text, PROXY_HEADER_LIMITS);
    ck_assert_ptr_null(strstr(buffer_text(&text), "retry-on")); /* No request is sent twice. */
}

TEST(tasks_created_at_the_same_moment_query_different_shares)
{
    static const char twin_id[] = "01a2af6ca338de54bd3eb5fda2239fc1";
    scope(buffer_fini) struct buffer one = {0}, other = {0};

    add("web", "web", 80);
    connect_write_config(&(struct connect_config){&all, "10.64.0.1", TASK_ID, 3, (int[]){4}, 1},
                         &one);
    connect_write_config(&(struct connect_config){&all, "10.64.0.1", twin_id, 3, (int[]){4}, 1},
                         &other);
    assert_has(&one, " _a0-7.connect.cais.internal ");
    assert_has(&other, " _a0-c1.connect.cais.internal ");
}

TEST(a_task_without_the_name_server_does_not_start)
{
    Supervise__Spec spec = SUPERVISE__SPEC__INIT;
    Worker__Assignment assignment = WORKER__ASSIGNMENT__INIT;
    Supervise__Network network = SUPERVISE__NETWORK__INIT;
    Supervise__ContainerNetwork container = SUPERVISE__CONTAINER_NETWORK__INIT,
                                *containers[] = {&container};
    State__NetworkInterface interface = STATE__NETWORK_INTERFACE__INIT;
    scope(text_free) char *problem = NULL;

    add("web", "web", 80);
    assignment.connect = &all;
    spec.assignment = &assignment;
    container.interface = &interface;
    container.namespace_path = "/nonexistent";
    network.containers = containers;
    network.n_containers = 1;
    problem = connect_prepare(&spec, &network);
    ck_assert_msg(problem && strstr(problem, "DNS server"), "%s", problem);
}

/* Real output of HAProxy 2.6, without the last columns. */
#define STATS_ROWS                                                                                 \
    "# pxname,svname,qcur\n"                                                                       \
    "web:a0,FRONTEND,,,1,1,4096,33,3465,3627,0,0,0,,,,,OPEN,,,,,,,,,1,2,0,,,,0,4,0,7,,,,0,31,0,0," \
    "2,0,,4,7,33,,,0,0,0,0,,,,,,,,,,,,,,,,,,,,,http,,4,7,30,0,0\n"                                 \
    "web:a0,BACKEND,0,0,0,1,410,33,3465,3627,0,0,,2,0,0,3,UP,2,2,0,,2,0,0,,1,2,0,,34,,1,4,,7,,,,"  \
    "0,31,0,0,2,0,,,,33,0,0,0,0,0,0,0,,,31,1,3,33,,,,,,,,,,,,,,http,,,,,,,,0\n"

TEST(proxy_counters_are_parsed)
{
    Worker__ProxyUsage *usage = connect_usage_read(STATS_ROWS "\nPid: 23\nUptime_sec: 10\n");
    const Worker__EndpointUsage *web = usage->endpoints[0];

    ck_assert(usage->pid == 23 && usage->age_s == 10 && usage->n_endpoints == 1);
    ck_assert(web->registry_seq == 0xa0 && web->connections == 30 && web->open_connections == 1);
    ck_assert(web->requests == 33 && web->answers[0] == 31 && web->answers[3] == 2);
    ck_assert(web->sent == 3465 && web->received == 3627 && web->response_ms == 3);
    ck_assert_ptr_null(connect_usage_read(STATS_ROWS));
    worker__proxy_usage__free_unpacked(usage, NULL);
}

SUITE(.set_up = set_up);
