/* Tests how a worker's DNS server answers for the names of members, without sockets. */
#include <ldns/ldns.h>

#include "server/worker/network/names/member_names.h"
#include "server/worker/network/names/name_sources.h"
#include "tests/unit/cases.h"
#include "tests/unit/scratch.h"

static struct name_sources *sources;
static char *answer_text;

#define MEMBER(cluster, name, address)                                                             \
    &(Network__MemberName)                                                                         \
    {                                                                                              \
        PROTOBUF_C_MESSAGE_INIT(&network__member_name__descriptor), cluster, name, address         \
    }

static void save(Network__MemberName **names, size_t count)
{
    Network__Layout layout = NETWORK__LAYOUT__INIT;

    layout.member_names = names;
    layout.n_member_names = count;
    ck_assert_int_eq(name_sources_save(scratch, &layout), 0);
}

static void set_up(void)
{
    Network__MemberName *names[] = {
        MEMBER("other", "db-0", "10.64.4.2"),
        MEMBER("default", "db-0", "10.64.0.2"),
        MEMBER("default", "db-1", ""),
        MEMBER("default", "db-10", "fd00::7"),
        MEMBER("default", "db-1-0", "10.64.0.3"),
        MEMBER("other", "Log_s-0", "10.64.4.3"),
    };
    FILE *file;

    scratch_make();
    file = fopen(scratch_path("resolv.conf"), "we");
    ck_assert_ptr_nonnull(file);
    fputs("domain old.example\nsearch lan\tcorp.example.\nnameserver 192.0.2.1\n", file);
    ck_assert_int_eq(fclose(file), 0);
    save(names, ROWS(names));
    sources = name_sources_new(scratch, scratch_path("resolv.conf"));
}

static void tear_down(void)
{
    name_sources_free(sources);
    free(answer_text);
    scratch_remove();
}

static void on_answer(struct name_request *request, struct bytes answer)
{
    ldns_pkt *packet;
    const ldns_rr *record;

    ck_assert(dns_query_is_answered(&request->query, request->query.id, answer));
    ck_assert_int_eq(ldns_wire2pkt(&packet, answer.base, answer.len), LDNS_STATUS_OK);
    ck_assert_uint_eq(ldns_pkt_edns_udp_size(packet), DNS_DATAGRAM_BYTES);
    record = ldns_rr_list_rr(ldns_pkt_answer(packet), 0);
    ck_assert(!record || ldns_rr_ttl(record) == MEMBER_NAME_TTL_S);
    free(answer_text);
    answer_text = record ? ldns_rdf2str(ldns_rr_rdf(record, 0))
                         : ldns_pkt_rcode2str(ldns_pkt_get_rcode(packet));
    ldns_pkt_free(packet);
}

/* Return the address in the answer, its response code if it has none, or "passed on". */
static const char *resolve(const char *cluster, const char *name, ldns_rr_type type)
{
    struct name_request request = {.answer = on_answer};
    const char *address;
    ldns_pkt *packet;
    uint8_t *wire;
    size_t len;

    ck_assert_int_eq(ldns_pkt_query_new_frm_str(&packet, name, type, LDNS_RR_CLASS_IN, LDNS_RD), 0);
    ldns_pkt_set_edns_udp_size(packet, 1232);
    ck_assert_int_eq(ldns_pkt2wire(&wire, packet, &len), LDNS_STATUS_OK);
    ck_assert_int_eq(dns_query_parse((struct bytes){wire, len}, &request.query), 0);
    ldns_pkt_free(packet);
    free(wire);
    address = name_sources_find_member(sources, &request.query, cluster);
    if (!address)
        return "passed on";
    member_names_answer(&request, address);
    return answer_text;
}

static const struct {
    const char *cluster, *name;
    ldns_rr_type type;
    const char *expected, *reason;
} queries[] = {
    {"default", "db-0", LDNS_RR_TYPE_A, "10.64.0.2", "a member"},
    {"other", "db-0", LDNS_RR_TYPE_A, "10.64.4.2", "each cluster has its own"},
    {"default", "log_s-0", LDNS_RR_TYPE_A, "passed on", "a member of another cluster"},
    {"", "db-0", LDNS_RR_TYPE_A, "passed on", "a task that 0.2.0 started"},
    {"other", "lOG_s-0", LDNS_RR_TYPE_A, "10.64.4.3", "case does not matter"},
    {"default", "db-0", LDNS_RR_TYPE_AAAA, "NOERROR", "no record of that type"},
    {"default", "db-10", LDNS_RR_TYPE_AAAA, "fd00::7", "on a worker with an IPv6 address"},
    {"default", "db-10", LDNS_RR_TYPE_A, "NOERROR", "no record of that type"},
    {"default", "db-1", LDNS_RR_TYPE_A, "NXDOMAIN", "between two tasks"},
    {"default", "db-2", LDNS_RR_TYPE_A, "NXDOMAIN", "not placed yet"},
    {"default", "db-1-0", LDNS_RR_TYPE_A, "10.64.0.3", "a member of the service db-1"},
    {"default", "db-0.lan", LDNS_RR_TYPE_A, "10.64.0.2", "a search domain"},
    {"default", "db-1.corp.example", LDNS_RR_TYPE_A, "NXDOMAIN", "another search domain"},
    {"default", "db-0.old.example", LDNS_RR_TYPE_A, "passed on", "the last line counts"},
    {"default", "db-0.x.lan", LDNS_RR_TYPE_A, "passed on", "below a search domain"},
    {"default", "db-", LDNS_RR_TYPE_A, "passed on", "no number"},
    {"default", "db-0a", LDNS_RR_TYPE_A, "passed on", "no number"},
    {"default", "d-0", LDNS_RR_TYPE_A, "passed on", "another service"},
    {"default", ".", LDNS_RR_TYPE_NS, "passed on", "no label"},
};

TEST(names_of_members_are_answered_and_others_passed_on, .rows = ROWS(queries))
{
    const char *found = resolve(queries[_i].cluster, queries[_i].name, queries[_i].type);

    ck_assert_msg(strcmp(found, queries[_i].expected) == 0, "%s: %s", queries[_i].reason, found);
}

TEST(a_new_address_is_answered_at_once)
{
    ck_assert_str_eq(resolve("default", "db-1", LDNS_RR_TYPE_A), "NXDOMAIN");
    save((Network__MemberName *[]){MEMBER("default", "db-1", "10.64.8.2")}, 1);
    ck_assert_str_eq(resolve("default", "db-1", LDNS_RR_TYPE_A), "10.64.8.2");
}

SUITE(.set_up = set_up, .tear_down = tear_down);
