/* Tests for DNS discovery, using queries and answers in wire format. */
#include <errno.h>
#include <ldns/ldns.h>
#include <sys/socket.h>
#include <unistd.h>

#include "server/manager/features/dns/dns_answer.h"
#include "server/manager/features/dns/dns_server.h"
#include "server/net/address.h"
#include "server/services/route53/manager/health_checks.h"
#include "tests/unit/api_cluster.h"
#include "tests/unit/cases.h"
#include "tests/unit/leading.h"

static char *registry_arn;
static struct dns_answerer *oracle;
static uint64_t now_ms;

static void call_cloud_map(const char *operation, const char *body)
{
    char *head = mem_format("POST / HTTP/1.1\r\n" JSON_TYPE AUTHORIZATION
                            "X-Amz-Target: Route53AutoNaming_v20170314.%s\r\n",
                            operation);
    struct reply reply = ask(head, body);
    json_t *json = json_loads(reply.body, 0, NULL);
    json_t *created = json_object_get(json, "Service");

    ck_assert_msg(reply.status == 200, "%s: %s", operation, reply.body);
    if (created) {
        free(registry_arn);
        registry_arn = mem_string(text_at(created, "Arn"));
    }
    json_decref(json);
    free(reply.body);
    free(head);
}

/* Create a service in the first namespace, whose ID is only available from the listing. */
static void create_map_service(const char *format)
{
    char *head = mem_format("POST / HTTP/1.1\r\n" JSON_TYPE AUTHORIZATION
                            "X-Amz-Target: Route53AutoNaming_v20170314.ListNamespaces\r\n");
    struct reply reply = ask(head, "{}");
    json_t *json = json_loads(reply.body, 0, NULL);
    char *id = mem_string(text_at(json, "Namespaces.0.Id"));
    char *body = mem_format("{%s,\"NamespaceId\":\"%s\"}", format, id);

    call_cloud_map("CreateService", body);
    json_decref(json);
    free(reply.body);
    free(head);
    free(body);
    free(id);
}

static void set_up(void)
{
    open_cluster();
    oracle = dns_answerer_new(world.env);
    call_cloud_map("CreatePrivateDnsNamespace", "{\"Name\":\"internal\",\"Vpc\":\"v\"}");
    create_map_service("\"Name\":\"web\",\"DnsConfig\":{\"DnsRecords\":[{\"Type\":\"A\",\"TTL\":7},"
                       "{\"Type\":\"SRV\",\"TTL\":9}]}");
}

static void tear_down(void)
{
    free(registry_arn);
    registry_arn = NULL;
    dns_answerer_free(oracle);
    world_close();
}

/* Register an instance of the most recently created service. */
static void register_instance(const char *id, const char *attributes)
{
    char *body = mem_format("{\"ServiceId\":\"%s\",\"InstanceId\":\"%s\",\"Attributes\":{%s}}",
                            strrchr(registry_arn, '/') + 1, id, attributes);

    call_cloud_map("RegisterInstance", body);
    free(body);
}

static void add_instance(int number)
{
    char *id = mem_format("i%d", number);
    char *attributes =
        mem_format("\"AWS_INSTANCE_IPV4\":\"10.0.0.%d\",\"AWS_INSTANCE_PORT\":\"80\"", number);

    register_instance(id, attributes);
    free(id);
    free(attributes);
}

/* Send a query. Return the answer, which the caller frees, or NULL if there is no answer. */
static ldns_pkt *query_dns(const char *name, ldns_rr_type type, uint16_t size, size_t max_bytes)
{
    ldns_pkt *dns_query = NULL, *answer = NULL;
    scope(buffer_fini) struct buffer out = {0};
    uint8_t *wire;
    size_t len;

    ck_assert_int_eq(ldns_pkt_query_new_frm_str(&dns_query, name, type, LDNS_RR_CLASS_IN, LDNS_RD),
                     0);
    ldns_pkt_set_id(dns_query, 77);
    if (size)
        ldns_pkt_set_edns_udp_size(dns_query, size);
    ck_assert_int_eq(ldns_pkt2wire(&wire, dns_query, &len), 0);
    ck_assert_int_eq(dns_answer(oracle, now_ms += 1000, (struct bytes){wire, len}, max_bytes, &out),
                     0);
    ck_assert_uint_le(out.len, max_bytes == DNS_UDP_BYTES && size ? size : max_bytes);
    if (out.len > 0)
        ck_assert_int_eq(ldns_wire2pkt(&answer, out.base, out.len), 0);
    ldns_pkt_free(dns_query);
    free(wire);
    return answer;
}

static void expect(const char *name, ldns_rr_type type, ldns_pkt_rcode rcode, size_t count)
{
    ldns_pkt *answer = query_dns(name, type, 4096, DNS_UDP_BYTES);

    ck_assert_ptr_nonnull(answer);
    ck_assert_uint_eq(ldns_pkt_id(answer), 77);
    ck_assert_int_eq(ldns_pkt_get_rcode(answer), rcode);
    ck_assert_uint_eq(ldns_pkt_ancount(answer), count);
    ck_assert(rcode == LDNS_RCODE_REFUSED || ldns_pkt_aa(answer));
    ck_assert(count > 0 || rcode == LDNS_RCODE_REFUSED || ldns_pkt_nscount(answer) == 1);
    ldns_pkt_free(answer);
}

TEST(zones_have_the_live_managers_as_their_name_servers)
{
    const struct member members[] = {{.id = 1, .host = "10.0.0.1"},
                                     {.id = 2, .host = "10.0.0.2"},
                                     {.id = 3, .host = "2001:db8::3"},
                                     {.id = 4, .host = "m4.example"},
                                     {.id = 5, .host = "10.0.0.5"}};
    struct live_managers *live = live_managers_new(1);

    for (uint64_t id = 2; id <= 6; id++)
        live_managers_set_connected(live, id, true);
    live_managers_set_connected(live, 5, false);
    live_managers_set_members(live, members, 5);
    dns_answerer_set_managers(oracle, live);
    live_managers_free(live);
    expect("internal", LDNS_RR_TYPE_NS, LDNS_RCODE_NOERROR, 1);
    expect("elb.internal", LDNS_RR_TYPE_NS, LDNS_RCODE_NOERROR, 1);
    expect("elb.internal", LDNS_RR_TYPE_SOA, LDNS_RCODE_NOERROR, 1);
    expect("us-east-1.elb.internal", LDNS_RR_TYPE_NS, LDNS_RCODE_NOERROR, 0);
    expect("none.elb.internal", LDNS_RR_TYPE_A, LDNS_RCODE_NXDOMAIN, 0);
    expect("ns.internal", LDNS_RR_TYPE_A, LDNS_RCODE_NOERROR, 2);
    expect("ns.elb.internal", LDNS_RR_TYPE_AAAA, LDNS_RCODE_NOERROR, 1);
    expect("Managers.elb.internal", LDNS_RR_TYPE_A, LDNS_RCODE_NOERROR, 2);
    expect("managers.elb.internal", LDNS_RR_TYPE_NS, LDNS_RCODE_NOERROR, 0);
    create_map_service(
        "\"Name\":\"managers.elb\",\"DnsConfig\":{\"DnsRecords\":[{\"Type\":\"A\",\"TTL\":7}]}");
    add_instance(9);
    expect("managers.elb.internal", LDNS_RR_TYPE_A, LDNS_RCODE_NOERROR, 2);
}

TEST(names_that_are_there_and_others)
{
    add_instance(1);
    add_instance(2);
    expect("web.internal", LDNS_RR_TYPE_A, LDNS_RCODE_NOERROR, 2);
    expect("WEB.Internal", LDNS_RR_TYPE_SRV, LDNS_RCODE_NOERROR, 2);
    expect("web.internal", LDNS_RR_TYPE_AAAA, LDNS_RCODE_NOERROR, 0);
    expect("i1.web.internal", LDNS_RR_TYPE_A, LDNS_RCODE_NOERROR, 1);
    expect("i3.web.internal", LDNS_RR_TYPE_A, LDNS_RCODE_NXDOMAIN, 0);
    expect("db.internal", LDNS_RR_TYPE_A, LDNS_RCODE_NXDOMAIN, 0);
    expect("_tcp.internal", LDNS_RR_TYPE_A, LDNS_RCODE_NXDOMAIN, 0);
    expect("internal", LDNS_RR_TYPE_SOA, LDNS_RCODE_NOERROR, 1);
    expect("internal", LDNS_RR_TYPE_A, LDNS_RCODE_NOERROR, 0);
    expect("example.com", LDNS_RR_TYPE_A, LDNS_RCODE_REFUSED, 0);
    expect(".", LDNS_RR_TYPE_A, LDNS_RCODE_REFUSED, 0);
}

static void create_alias(const char *name, const char *target)
{
    scope(text_free) char *service = mem_format(
        "\"Name\":\"%s\",\"DnsConfig\":{\"DnsRecords\":[{\"Type\":\"CNAME\",\"TTL\":1}]}", name);
    scope(text_free) char *attribute = mem_format("\"AWS_INSTANCE_CNAME\":\"%s.internal\"", target);

    create_map_service(service);
    register_instance("alias", attribute);
}

TEST(an_alias_has_the_records_of_its_target)
{
    add_instance(1);
    add_instance(2);
    create_alias("www", "web");
    create_alias("second", "WWW");
    create_alias("one", "i1.web");
    create_alias("dangling", "none");
    create_alias("loop", "loop");
    expect("www.internal", LDNS_RR_TYPE_A, LDNS_RCODE_NOERROR, 2);
    expect("www.internal", LDNS_RR_TYPE_AAAA, LDNS_RCODE_NOERROR, 0);
    expect("www.internal", LDNS_RR_TYPE_CNAME, LDNS_RCODE_NOERROR, 1);
    expect("second.internal", LDNS_RR_TYPE_SRV, LDNS_RCODE_NOERROR, 2);
    expect("one.internal", LDNS_RR_TYPE_A, LDNS_RCODE_NOERROR, 1);
    expect("dangling.internal", LDNS_RR_TYPE_A, LDNS_RCODE_NXDOMAIN, 0);
    expect("loop.internal", LDNS_RR_TYPE_A, LDNS_RCODE_NXDOMAIN, 0);
}

TEST(a_query_for_any_type_gets_one_set_of_records)
{
    add_instance(1);
    add_instance(2);
    create_alias("www", "web");
    expect("web.internal", LDNS_RR_TYPE_ANY, LDNS_RCODE_NOERROR, 2);
    expect("www.internal", LDNS_RR_TYPE_ANY, LDNS_RCODE_NOERROR, 2);
    expect("i1.web.internal", LDNS_RR_TYPE_ANY, LDNS_RCODE_NOERROR, 1);
    expect("internal", LDNS_RR_TYPE_ANY, LDNS_RCODE_NOERROR, 1);
    expect("elb.internal", LDNS_RR_TYPE_ANY, LDNS_RCODE_NOERROR, 1);
    expect("us-east-1.elb.internal", LDNS_RR_TYPE_ANY, LDNS_RCODE_NOERROR, 0);
    expect("db.internal", LDNS_RR_TYPE_ANY, LDNS_RCODE_NXDOMAIN, 0);
}

TEST(a_missing_name_is_cached_for_the_ttl_of_its_namespace)
{
    ldns_pkt *answer;
    const ldns_rr *soa;

    call_cloud_map("CreatePrivateDnsNamespace",
                   "{\"Name\":\"brief\",\"Vpc\":\"v\","
                   "\"Properties\":{\"DnsProperties\":{\"SOA\":{\"TTL\":3}}}}");
    answer = query_dns("db.brief", LDNS_RR_TYPE_A, 4096, DNS_UDP_BYTES);
    soa = ldns_rr_list_rr(ldns_pkt_authority(answer), 0);
    ck_assert_uint_eq(ldns_rr_ttl(soa), 3);
    ck_assert_uint_eq(ldns_rdf2native_int32(ldns_rr_rdf(soa, 6)), 3); /* MINIMUM */
    ldns_pkt_free(answer);
}

TEST(a_newer_edns_version_gets_badvers_and_the_supported_version)
{
    ldns_pkt *dns_query = NULL, *answer = NULL;
    scope(buffer_fini) struct buffer out = {0};
    uint8_t *wire;
    size_t len;

    ck_assert_int_eq(ldns_pkt_query_new_frm_str(&dns_query, "web.internal", LDNS_RR_TYPE_A,
                                                LDNS_RR_CLASS_IN, LDNS_RD),
                     0);
    ldns_pkt_set_edns_udp_size(dns_query, 1232);
    ldns_pkt_set_edns_version(dns_query, 1);
    ck_assert_int_eq(ldns_pkt2wire(&wire, dns_query, &len), 0);
    ck_assert_int_eq(dns_answer(oracle, now_ms, (struct bytes){wire, len}, DNS_UDP_BYTES, &out), 0);
    ck_assert_int_eq(ldns_wire2pkt(&answer, out.base, out.len), 0);
    /* Together with the low bits, 0, this is rcode 16. */
    ck_assert_int_eq(ldns_pkt_edns_extended_rcode(answer), 1);
    ck_assert_int_eq(ldns_pkt_get_rcode(answer), 0);
    ck_assert_int_eq(ldns_pkt_edns_version(answer), 0);
    ldns_pkt_free(dns_query);
    ldns_pkt_free(answer);
    free(wire);
}

TEST(a_name_below_which_there_are_others_is_there)
{
    create_map_service(
        "\"Name\":\"_http._tcp.db\",\"DnsConfig\":{\"DnsRecords\":[{\"Type\":\"SRV\",\"TTL\":9}]}");
    call_cloud_map("CreatePrivateDnsNamespace", "{\"Name\":\"a.b.internal\",\"Vpc\":\"v\"}");
    expect("db.internal", LDNS_RR_TYPE_A, LDNS_RCODE_NOERROR, 0);
    expect("_TCP.db.internal", LDNS_RR_TYPE_A, LDNS_RCODE_NOERROR, 0);
    expect("b.internal", LDNS_RR_TYPE_A, LDNS_RCODE_NOERROR, 0);
    expect("b.db.internal", LDNS_RR_TYPE_A, LDNS_RCODE_NXDOMAIN, 0);
}

TEST(an_instance_may_have_dots_in_its_id)
{
    create_map_service(
        "\"Name\":\"db\",\"DnsConfig\":{\"DnsRecords\":[{\"Type\":\"SRV\",\"TTL\":9}]}");
    register_instance("10.0.0.5",
                      "\"AWS_INSTANCE_IPV4\":\"10.0.0.5\",\"AWS_INSTANCE_PORT\":\"80\"");
    expect("10.0.0.5.db.internal", LDNS_RR_TYPE_A, LDNS_RCODE_NOERROR, 1);
    expect("0.0.5.db.internal", LDNS_RR_TYPE_A, LDNS_RCODE_NXDOMAIN, 0);
}

TEST(one_of_several_is_one_that_has_such_a_record)
{
    create_map_service("\"Name\":\"db\",\"DnsConfig\":{\"RoutingPolicy\":\"WEIGHTED\","
                       "\"DnsRecords\":[{\"Type\":\"A\",\"TTL\":9}]}");
    register_instance("a", "\"AWS_INSTANCE_IPV4\":\"10.0.0.5\"");
    register_instance("b", "\"AWS_INSTANCE_IPV4\":\"10.0.0.6\"");
    register_instance("c", "\"AWS_INSTANCE_IPV6\":\"fd00::1\"");
    for (int i = 0; i < 30; i++)
        expect("db.internal", LDNS_RR_TYPE_A, LDNS_RCODE_NOERROR, 1);
}

TEST(an_srv_record_leads_to_an_address_in_the_same_answer)
{
    ldns_pkt *answer;
    char *srv, *address;

    add_instance(5);
    answer = query_dns("web.internal", LDNS_RR_TYPE_SRV, 0, DNS_UDP_BYTES);
    srv = ldns_rr2str(ldns_rr_list_rr(ldns_pkt_answer(answer), 0));
    address = ldns_rr2str(ldns_rr_list_rr(ldns_pkt_additional(answer), 0));
    ck_assert_str_eq(srv, "web.internal.\t9\tIN\tSRV\t1 1 80 i5.web.internal.\n");
    ck_assert_str_eq(address, "i5.web.internal.\t9\tIN\tA\t10.0.0.5\n");
    free(srv);
    free(address);
    ldns_pkt_free(answer);
}

TEST(an_updated_ttl_is_served)
{
    scope(text_free) char *body =
        mem_format("{\"Id\":\"%s\",\"Service\":{\"DnsConfig\":{\"DnsRecords\":["
                   "{\"Type\":\"A\",\"TTL\":3},{\"Type\":\"SRV\",\"TTL\":9}]}}}",
                   strrchr(registry_arn, '/') + 1);
    ldns_pkt *answer;

    add_instance(1);
    call_cloud_map("UpdateService", body);
    answer = query_dns("web.internal", LDNS_RR_TYPE_A, 0, DNS_UDP_BYTES);
    ck_assert_uint_eq(ldns_rr_ttl(ldns_rr_list_rr(ldns_pkt_answer(answer), 0)), 3);
    ldns_pkt_free(answer);
}

TEST(a_response_that_does_not_fit_is_truncated_and_flagged)
{
    ldns_pkt *answer;

    for (int i = 1; i <= 60; i++)
        add_instance(i);
    answer = query_dns("web.internal", LDNS_RR_TYPE_A, 0, DNS_UDP_BYTES);
    ck_assert(ldns_pkt_tc(answer));
    ck_assert_uint_ge(ldns_pkt_ancount(answer), 20);
    ldns_pkt_free(answer);
    answer = query_dns("web.internal", LDNS_RR_TYPE_SRV, 0, DNS_TCP_MAX);
    ck_assert(!ldns_pkt_tc(answer));
    ck_assert_uint_eq(ldns_pkt_ancount(answer), 60);
    ldns_pkt_free(answer);
}

TEST(tasks_that_run_are_found_and_others_not)
{
    char ids[WORLD_WORKERS][33], arn[64];

    json_decref(ecs_ok("CreateService",
                       "{\"serviceName\":\"web\",\"taskDefinition\":\"web\",\"desiredCount\":2,"
                       "\"serviceRegistries\":[{\"registryArn\":\"%s\"}]}",
                       registry_arn));
    place_service(1, 1, ids);
    expect("web.internal", LDNS_RR_TYPE_A, LDNS_RCODE_NOERROR, 0);
    snprintf(arn, sizeof arn, "task/%s", ids[0]);
    report(arn, 1, STATE__TASK_STATE__TASK_RUNNING, 0);
    expect("web.internal", LDNS_RR_TYPE_SRV, LDNS_RCODE_NOERROR, 1);
    json_decref(ecs_ok("UpdateService", /* The task keeps the port that it started with. */
                       "{\"service\":\"web\",\"serviceRegistries\":[{\"registryArn\":\"%s\","
                       "\"containerName\":\"app\",\"containerPort\":8080}]}",
                       registry_arn));
    expect("web.internal", LDNS_RR_TYPE_SRV, LDNS_RCODE_NOERROR, 1);
    json_decref(ecs_ok("StopTask", "{\"task\":\"%s\"}", ids[0]));
    expect("web.internal", LDNS_RR_TYPE_SRV, LDNS_RCODE_NOERROR, 0);
}

static struct buffer answer_to(const uint8_t *base, size_t len)
{
    struct buffer out = {0};

    ck_assert_int_eq(dns_answer(oracle, now_ms, (struct bytes){base, len}, DNS_UDP_BYTES, &out), 0);
    return out;
}

TEST(a_malformed_query_gets_an_error_or_no_response)
{
    static const uint8_t cut[] = {1, 2, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0, 9, 'a'};
    static const uint8_t reply[] = {1, 2, 0x81, 0, 0, 0, 0, 0, 0, 0, 0, 0};
    static const uint8_t update[] = {1, 2, 0x29, 0, 0, 0, 0, 0, 0, 0, 0, 0};
    static const uint8_t empty[] = {1, 2, 1, 0, 0, 0, 0, 0, 0, 0, 0, 0};
    struct buffer out = answer_to(cut, sizeof cut);

    ck_assert_uint_eq(out.len, 12);
    ck_assert_uint_eq(out.base[3] & 15, LDNS_RCODE_FORMERR);
    buffer_fini(&out);
    out = answer_to(cut, 5);
    ck_assert_uint_eq(out.len, 0);
    out = answer_to(reply, sizeof reply);
    ck_assert_uint_eq(out.len, 0);
    out = answer_to(update, sizeof update);
    ck_assert_uint_eq(out.base[3] & 15, LDNS_RCODE_NOTIMPL);
    buffer_fini(&out);
    out = answer_to(empty, sizeof empty);
    ck_assert_uint_eq(out.base[3] & 15, LDNS_RCODE_FORMERR);
    buffer_fini(&out);
}

/* Return a socket of type `kind` that is connected to the server and has a receive timeout. */
static int connect_to_server(const struct dns_server *server, int kind)
{
    struct sockaddr_in at = {.sin_family = AF_INET,
                             .sin_port = htons(dns_server_port(server)),
                             .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    struct timeval bound = {.tv_sec = HANG_S};
    int fd = socket(AF_INET, kind | SOCK_CLOEXEC, 0);

    ck_assert_int_ge(fd, 0);
    ck_assert_int_eq(setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &bound, sizeof bound), 0);
    ck_assert_int_eq(connect(fd, (struct sockaddr *)&at, sizeof at), 0);
    return fd;
}

/* A TCP query: the length prefix, then "internal SOA?". */
static const uint8_t dns_query[] = {0, 26,  1,   2,   1,   0,   0,   1,   0,   0, 0, 0, 0, 0,
                                    8, 'i', 'n', 't', 'e', 'r', 'n', 'a', 'l', 0, 0, 6, 0, 1};

static struct dns_server *serve(void)
{
    struct sockaddr_storage at = {0};
    struct dns_server *server = NULL;

    ck_assert_int_eq(address_parse("127.0.0.1:0", &at, NULL), 0);
    ck_assert_int_eq(
        dns_server_open(&(struct dns_server_config){.env = world.env, .at = &at}, &server), 0);
    return server;
}

TEST(a_server_answers_by_udp_and_tcp)
{
    struct sockaddr_storage at = {0};
    uint8_t by_udp[DNS_UDP_BYTES], by_tcp[2 * DNS_UDP_BYTES];
    struct dns_server *server = serve(), *second;
    int udp, tcp;
    ssize_t len;

    udp = connect_to_server(server, SOCK_DGRAM);
    /* An invalid query gets no answer and does no harm. */
    ck_assert_int_eq(send(udp, dns_query + 2, 5, 0), 5);
    ck_assert_int_eq(send(udp, dns_query + 2, sizeof dns_query - 2, 0), sizeof dns_query - 2);
    len = recv(udp, by_udp, sizeof by_udp, 0);
    ck_assert_int_gt(len, (ssize_t)sizeof dns_query);

    tcp = connect_to_server(server,
                            SOCK_STREAM); /* One query in two parts, followed by another query. */
    ck_assert_int_eq(send(tcp, dns_query, 1, 0), 1);
    ck_assert_int_eq(send(tcp, dns_query + 1, sizeof dns_query - 1, 0), sizeof dns_query - 1);
    ck_assert_int_eq(send(tcp, dns_query, sizeof dns_query, 0), sizeof dns_query);
    ck_assert_int_eq(recv(tcp, by_tcp, (size_t)(2 * (len + 2)), MSG_WAITALL), 2 * (len + 2));
    ck_assert_int_eq(by_tcp[0] << 8 | by_tcp[1], len);
    ck_assert_mem_eq(by_tcp + 2, by_udp, (size_t)len);
    ck_assert_mem_eq(by_tcp + len + 4, by_udp, (size_t)len);

    ck_assert_int_eq(address_parse("127.0.0.1:0", &at, NULL), 0);
    address_set_port(&at, dns_server_port(server));
    ck_assert_int_eq(
        dns_server_open(&(struct dns_server_config){.env = world.env, .at = &at}, &second),
        -EADDRINUSE);
    dns_server_close(server); /* A connection is still open. */
    ck_assert_int_eq(recv(tcp, by_tcp, 1, 0), 0);
    close(udp);
    close(tcp);
}

TEST(pipelined_queries_are_served_and_a_client_that_does_not_read_is_dropped)
{
    enum { QUERIES = 3000, MAX_SENDS = 4000 };
    struct dns_server *server = serve();
    uint8_t *many = mem_new_array(uint8_t, QUERIES * sizeof dns_query);
    uint8_t head[2], answer[DNS_UDP_BYTES];
    int tcp = connect_to_server(server, SOCK_STREAM), sent = 0;

    for (size_t i = 0; i < QUERIES; i++)
        memcpy(many + i * sizeof dns_query, dns_query, sizeof dns_query);
    ck_assert_int_eq(send(tcp, many, QUERIES * sizeof dns_query, 0), QUERIES * sizeof dns_query);
    for (size_t i = 0; i < QUERIES; i++) {
        ssize_t len;

        ck_assert_int_eq(recv(tcp, head, sizeof head, MSG_WAITALL), sizeof head);
        len = head[0] << 8 | head[1];
        ck_assert_int_gt(len, (ssize_t)sizeof dns_query);
        ck_assert_int_le(len, (ssize_t)sizeof answer);
        ck_assert_int_eq(recv(tcp, answer, (size_t)len, MSG_WAITALL), len);
    }
    while (sent < MAX_SENDS && send(tcp, many, QUERIES * sizeof dns_query, MSG_NOSIGNAL) > 0)
        sent++;
    ck_assert_int_lt(sent, MAX_SENDS);
    close(tcp);
    free(many);
    dns_server_close(server);
}

/* ---- Route 53's health checks */

static unsigned verdict_count;

/* No verdict is stored, so each probe submits one. */
static void count_verdict(struct core *core, struct call *call)
{
    (void)core;
    verdict_count++;
    call->outcome = CALL_NO_LEADER;
    call->done(call);
}

static const struct {
    const char *member;
    uint64_t seconds;
} intervals[] = {{",\"RequestInterval\":10", 10}, {",\"RequestInterval\":30", 30}, {"", 30}};

/* The name is the cluster's and has no address, so a probe fails without using the network. */
TEST(a_health_check_probes_at_its_interval, .rows = ROWS(intervals))
{
    scope(text_free) char *body =
        mem_format("{\"CallerReference\":\"a\",\"HealthCheckConfig\":{\"Type\":\"HTTP\","
                   "\"FullyQualifiedDomainName\":\"db.internal\"%s}}",
                   intervals[_i].member);
    struct controller *checks = health_checks_new(NULL);
    struct reply reply;

    expect("db.internal", LDNS_RR_TYPE_A, LDNS_RCODE_NXDOMAIN, 0);
    reply = ask("POST / HTTP/1.1\r\n" JSON_TYPE AUTHORIZATION
                "X-Amz-Target: AWSDnsV20130401.CreateHealthCheck\r\n",
                body);
    ck_assert_msg(reply.status / 100 == 2, "%s", reply.body);
    free(reply.body);
    leading_start(checks, world.env, count_verdict);
    for (uint64_t second = 0; second <= 60; second++) {
        controller_step(checks, now_ms += 1000, world.time_ms);
        ck_assert_uint_eq(verdict_count, 1 + second / intervals[_i].seconds);
    }
    leading_stop(checks);
}

SUITE(.set_up = set_up, .tear_down = tear_down);
