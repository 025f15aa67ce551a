/* Test how a worker's DNS server handles queries and the managers' answers, without sockets. */
#include <ldns/ldns.h>

#include "server/base/mem.h"
#include "server/worker/network/names/answer_cache.h"
#include "server/worker/network/names/cluster_names.h"
#include "server/worker/network/names/dns_reply.h"
#include "tests/unit/cases.h"

static struct cluster_names *names;
static struct name_request request;
static ldns_pkt *reply; /* The reply to `request`, or NULL while it is pending. */
static size_t reply_len, forwarded_count;
static uint64_t client_id;
static bool has_agent;

static bool forward_to_agent(void *context, struct bytes query)
{
    (void)context, (void)query;
    forwarded_count += has_agent ? 1U : 0U;
    return has_agent;
}

static void set_up(void)
{
    names = cluster_names_new(forward_to_agent, NULL);
    has_agent = true;
    forwarded_count = 0;
}

static void tear_down(void)
{
    ldns_pkt_free(steal(reply));
    cluster_names_free(names);
}

/* Takes ownership of `packet`. */
static void append_packet(ldns_pkt *packet, struct buffer *out)
{
    uint8_t *wire;
    size_t len;

    ck_assert_int_eq(ldns_pkt2wire(&wire, packet, &len), LDNS_STATUS_OK);
    buffer_append(out, wire, len);
    free(wire);
    ldns_pkt_free(packet);
}

static ldns_pkt *packet_for(const char *name)
{
    ldns_pkt *packet;

    ck_assert_int_eq(
        ldns_pkt_query_new_frm_str(&packet, name, LDNS_RR_TYPE_A, LDNS_RR_CLASS_IN, LDNS_RD), 0);
    return packet;
}

static struct dns_query query_for(const char *name, uint16_t edns_bytes)
{
    scope(buffer_fini) struct buffer wire = {0};
    ldns_pkt *packet = packet_for(name);
    struct dns_query query;

    ldns_pkt_set_id(packet, 77);
    ldns_pkt_set_edns_udp_size(packet, edns_bytes);
    append_packet(packet, &wire);
    ck_assert_int_eq(dns_query_parse((struct bytes){wire.base, wire.len}, &query), 0);
    return query;
}

static void on_reply(struct name_request *answered, struct bytes answer)
{
    ck_assert(dns_query_is_answered(&answered->query, 77, answer));
    ck_assert_ptr_null(reply);
    ck_assert_int_eq(ldns_wire2pkt(&reply, answer.base, answer.len), LDNS_STATUS_OK);
    reply_len = answer.len;
}

static void submit_query(struct dns_query query, bool is_tcp, uint64_t now_ms)
{
    ldns_pkt_free(steal(reply));
    request = (struct name_request){
        .query = query, .is_tcp = is_tcp, .client_id = client_id, .answer = on_reply};
    cluster_names_resolve(names, &request, now_ms);
}

static void resolve_name(const char *name, uint64_t now_ms)
{
    submit_query(query_for(name, 0), false, now_ms);
}

static void push_addresses(ldns_pkt *packet, ldns_pkt_section section, const char *name,
                           size_t count)
{
    for (size_t i = 0; i < count; i++) {
        scope(text_free) char *text =
            mem_format("%s. 60 IN A 10.64.%zu.%zu", name, i / 256, i % 256);
        ldns_rr *record;

        ck_assert_int_eq(ldns_rr_new_frm_str(&record, text, 0, NULL, NULL), LDNS_STATUS_OK);
        ldns_pkt_push_rr(packet, section, record);
    }
}

static void receive_full_answer(const char *name, enum dns_code code, size_t count,
                                size_t additionals, uint64_t now_ms)
{
    scope(buffer_fini) struct buffer wire = {0};
    ldns_pkt *packet = packet_for(name);

    ldns_pkt_set_qr(packet, true);
    ldns_pkt_set_rcode(packet, (uint8_t)code);
    push_addresses(packet, LDNS_SECTION_ANSWER, name, count);
    push_addresses(packet, LDNS_SECTION_ADDITIONAL, name, additionals);
    append_packet(packet, &wire);
    cluster_names_receive(names, (struct bytes){wire.base, wire.len}, now_ms);
}

static void receive_answer(const char *name, enum dns_code code, size_t count, uint64_t now_ms)
{
    receive_full_answer(name, code, count, 0, now_ms);
}

static const ldns_rr *first_record(void)
{
    ck_assert_ptr_nonnull(reply);
    ck_assert_uint_gt(ldns_pkt_ancount(reply), 0);
    return ldns_rr_list_rr(ldns_pkt_answer(reply), 0);
}

static int code(void)
{
    return reply ? (int)ldns_pkt_get_rcode(reply) : -1;
}

static const struct {
    const char *name, *domain;
    bool is_in;
} domains[] = {
    {"shop", "shop", true},        {"a.B.SHOP", "b.shop", true}, {"workshop", "shop", false},
    {"shop.org", "shop", false},   {"shop", "a.shop", false},    {"a", "a.shop", false},
    {"a\\.shop", "a.shop", false}, {"a\\.shop", "shop", false},  {".", "shop", false},
};

TEST(a_domain_is_whole_labels_at_the_end, .rows = ROWS(domains))
{
    struct dns_query query = query_for(domains[_i].name, 0);

    ck_assert_int_eq(dns_query_is_in(&query, domains[_i].domain), domains[_i].is_in);
}

#define HEADER "\0\1\1\0\0\1\0\0\0\0\0\0"
#define WIRE(text)                                                                                 \
    {                                                                                              \
        text, sizeof(text) - 1                                                                     \
    }

static const struct {
    struct bytes wire;
    int outcome;
} queries[] = {
    {WIRE(HEADER "\1a\0\0\1\0\1"), 0},
    {WIRE("\0\1\1\0"), DNS_QUERY_NONE},
    {WIRE("\0\1\201\0\0\1\0\0\0\0\0\0\1a\0\0\1\0\1"), DNS_QUERY_NONE},   /* An answer. */
    {WIRE("\0\1\50\0\0\1\0\0\0\0\0\0\1a\0\0\1\0\1"), DNS_QUERY_INVALID}, /* An update. */
    {WIRE("\0\1\1\0\0\2\0\0\0\0\0\0\1a\0\0\1\0\1"), DNS_QUERY_INVALID},  /* Two questions. */
    {WIRE(HEADER), DNS_QUERY_INVALID},
    {WIRE(HEADER "\1a\0\0\1\0"), DNS_QUERY_INVALID},
    {WIRE(HEADER "\77a\0\0\1\0\1"), DNS_QUERY_INVALID},
    {WIRE(HEADER "\300\14\0\1\0\1"), DNS_QUERY_INVALID},
};

TEST(a_query_must_have_one_complete_question_section, .rows = ROWS(queries))
{
    struct dns_query query;

    ck_assert_int_eq(dns_query_parse(queries[_i].wire, &query), queries[_i].outcome);
}

TEST(an_answer_serves_for_a_moment_and_begins_with_another_record)
{
    uint8_t before;

    resolve_name("WEB.shop", 0);
    receive_answer("other.shop", DNS_NOERROR, 1, 1);
    ck_assert_ptr_null(reply);
    receive_answer("web.shop", DNS_NOERROR, 2, 1);
    ck_assert_uint_eq(ldns_rr_ttl(first_record()), 60);
    ck_assert(ldns_pkt_ra(reply) && ldns_pkt_rd(reply));
    before = ldns_rdf_data(ldns_rr_rdf(first_record(), 0))[3];
    resolve_name("web.shop", CLUSTER_FRESH_MS);
    ck_assert_uint_ne(ldns_rdf_data(ldns_rr_rdf(first_record(), 0))[3], before);
    ck_assert_uint_eq(forwarded_count, 1);
    resolve_name("web.shop", 1 + CLUSTER_FRESH_MS);
    ck_assert_ptr_null(reply);
    request.cancel(request.work);
}

TEST(silent_managers_are_waited_for_once)
{
    receive_answer("web.shop", DNS_NOERROR, 1, 0);
    resolve_name("web.shop", 1000);
    ck_assert(cluster_names_turn(names, 999 + CLUSTER_STALE_MS));
    ck_assert(!cluster_names_turn(names, 1000 + CLUSTER_STALE_MS));
    ck_assert_uint_eq(ldns_rr_ttl(first_record()), DNS_STALE_TTL_S);
    resolve_name("web.shop", 3000);
    resolve_name("web.shop", 3001);
    ck_assert_uint_eq(ldns_rr_ttl(first_record()), DNS_STALE_TTL_S);
    ck_assert_uint_eq(forwarded_count, 2);
    receive_answer("web.shop", DNS_NXDOMAIN, 0, 3002);
    has_agent = false;
    resolve_name("web.shop", 9000);
    ck_assert_int_eq(code(), DNS_NXDOMAIN);
}

TEST(a_failure_leaves_the_old_answer_until_it_is_too_old)
{
    receive_answer("web.shop", DNS_NOERROR, 1, 0);
    resolve_name("web.shop", 1000);
    receive_answer("web.shop", DNS_SERVFAIL, 0, 1001);
    ck_assert_uint_eq(ldns_rr_ttl(first_record()), DNS_STALE_TTL_S);
    resolve_name("web.shop", CACHE_KEEP_MS + 1);
    ck_assert(cluster_names_turn(names, CACHE_KEEP_MS + CLUSTER_GIVE_UP_MS));
    ck_assert(!cluster_names_turn(names, CACHE_KEEP_MS + CLUSTER_GIVE_UP_MS + 1));
    ck_assert_int_eq(code(), DNS_SERVFAIL);
}

TEST(names_that_do_not_exist_displace_none_that_do)
{
    receive_answer("web.shop", DNS_NOERROR, 1, 0);
    for (int i = 0; i < CACHE_ANSWERS; i++) {
        scope(text_free) char *name = mem_format("n%d.shop", i);

        receive_answer(name, DNS_NXDOMAIN, 0, 1);
    }
    has_agent = false;
    resolve_name("web.shop", 1000);
    ck_assert_int_eq(code(), DNS_NOERROR);
    resolve_name("n1.shop", 1000);
    ck_assert_int_eq(code(), DNS_NXDOMAIN);
    resolve_name("n0.shop", 1000);
    ck_assert_int_eq(code(), DNS_SERVFAIL);
}

/* Each request is cancelled immediately, as if displaced by a flood. */
TEST(a_flooding_client_has_limited_forwarded_queries_and_blocks_no_other)
{
    for (int i = 0; i < 100; i++) {
        scope(text_free) char *name = mem_format("n%d.shop", i);

        resolve_name(name, 0);
        request.cancel(request.work);
    }
    ck_assert_uint_eq(forwarded_count, CLUSTER_QUESTIONS);
    client_id++;
    resolve_name("other.shop", 0);
    ck_assert_uint_eq(forwarded_count, CLUSTER_QUESTIONS + 1);
    request.cancel(request.work);
    client_id--;
    resolve_name("web.shop", 0);
    ck_assert_uint_eq(forwarded_count, CLUSTER_QUESTIONS + 1);
    receive_answer("n0.shop", DNS_NXDOMAIN, 0, 1);
    ck_assert_uint_eq(forwarded_count, CLUSTER_QUESTIONS + 2);
    receive_answer("web.shop", DNS_NOERROR, 1, 2);
    ck_assert_int_eq(code(), DNS_NOERROR);
}

static const struct {
    size_t count, additionals;
    uint16_t edns_bytes;
    bool is_tcp, is_truncated;
    size_t max_bytes;
} sizes[] = {
    {10, 10, 0, false, false, 512},     {10, 100, 0, false, false, 512},
    {100, 0, 0, false, true, 512},      {100, 0, 1232, false, true, 1232},
    {100, 0, 4096, false, false, 4096}, {1000, 0, 65535, false, true, 4096},
    {1000, 0, 0, true, false, 65535},
};

TEST(a_reply_is_truncated_to_the_size_that_the_client_accepts, .rows = ROWS(sizes))
{
    receive_full_answer("web.shop", DNS_NOERROR, sizes[_i].count, sizes[_i].additionals, 0);
    submit_query(query_for("web.shop", sizes[_i].edns_bytes), sizes[_i].is_tcp, 0);
    ck_assert_ptr_nonnull(first_record());
    ck_assert_uint_le(reply_len, sizes[_i].max_bytes);
    ck_assert_int_eq(ldns_pkt_tc(reply), sizes[_i].is_truncated);
    ck_assert_int_eq(ldns_pkt_ancount(reply) < sizes[_i].count, sizes[_i].is_truncated);
    ck_assert_int_eq(ldns_pkt_edns(reply), sizes[_i].edns_bytes > 0);
}

SUITE(.set_up = set_up, .tear_down = tear_down);
