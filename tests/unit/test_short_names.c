/* Tests how a worker's DNS server answers for names without a domain, without sockets. */
#include <ldns/ldns.h>

#include "server/base/mem.h"
#include "server/worker/network/names/name_sources.h"
#include "server/worker/network/names/short_names.h"
#include "tests/unit/cases.h"
#include "tests/unit/scratch.h"

static struct name_request request;
static struct name_request *pending; /* The request that the resolver has got last. */
static char *reply;                  /* Its first record, or else its response code. */
static size_t cancelled_count;

static void on_reply(struct name_request *answered, struct bytes answer)
{
    ldns_pkt *packet;

    ck_assert(dns_query_is_answered(&answered->query, answered->query.id, answer));
    ck_assert_int_eq(ldns_wire2pkt(&packet, answer.base, answer.len), LDNS_STATUS_OK);
    reply = ldns_pkt_ancount(packet) > 0 ? ldns_rr2str(ldns_rr_list_rr(ldns_pkt_answer(packet), 0))
                                         : ldns_pkt_rcode2str(ldns_pkt_get_rcode(packet));
    ldns_pkt_free(packet);
}

static void set_request(const char *name, ldns_rr_type type, const char *domain)
{
    ldns_rdf *wire = ldns_dname_new_frm_str(name);

    request = (struct name_request){
        .query = {.id = 7, .name_len = ldns_rdf_size(wire), .type = (uint16_t)type, .class = 1},
        .search_domain = domain,
        .answer = on_reply};
    memcpy(request.query.name, ldns_rdf_data(wire), ldns_rdf_size(wire));
    ldns_rdf_deep_free(wire);
}

static void tear_down(void)
{
    free(steal(reply));
}

#define LABEL "a23456789012345678901234567890123456789012345678901234567890123"

static const struct {
    const char *name, *domain, *expected;
} names[] = {
    {"db", "shop.local", "db.shop.local"},
    {"DB", "shop.local.", "db.shop.local"},
    {"tasks", "shop.local", "tasks.shop.local"},
    {"Tasks.db", "shop.local", "tasks.db.shop.local"},
    {"tasks.example.com", "shop.local", NULL},
    {"example.com", "shop.local", NULL},
    {".", "shop.local", NULL},
    {"db", NULL, NULL},
    {"db", "a..b", NULL},
    {LABEL, LABEL "." LABEL "." LABEL, NULL},
};

TEST(only_short_names_get_the_search_domain, .rows = ROWS(names))
{
    struct dns_query qualified;

    set_request(names[_i].name, LDNS_RR_TYPE_A, names[_i].domain);
    ck_assert_int_eq(short_names_qualify(&request, &qualified), names[_i].expected != NULL);
    ck_assert(!names[_i].expected || dns_query_is_for(&qualified, names[_i].expected));
}

static void count_cancelled(void *work)
{
    (void)work;
    cancelled_count++;
}

static void hold(void *context, struct name_request *held, struct bytes message)
{
    struct dns_query sent;

    (void)context;
    ck_assert_int_eq(dns_query_parse(message, &sent), 0);
    ck_assert_int_eq(dns_query_compare(&sent, &held->query), 0);
    held->cancel = count_cancelled;
    pending = held;
}

static void begin(void)
{
    scope(buffer_fini) struct buffer message = {0};
    struct dns_query qualified;

    set_request("db", LDNS_RR_TYPE_A, "shop.local");
    dns_query_write(&request.query, &message);
    ck_assert(short_names_qualify(&request, &qualified));
    short_names_resolve(&request, (struct bytes){message.base, message.len}, &qualified, hold,
                        NULL);
    ck_assert(dns_query_is_for(&pending->query, "db.shop.local"));
}

TEST(the_records_have_the_name_that_was_queried)
{
    const struct dns_record record = {LDNS_RR_TYPE_A, 1, {(uint8_t[]){244, 0, 0, 1}, 4}};
    scope(buffer_fini) struct buffer answer = {0};

    begin();
    dns_query_answer(&pending->query, &record, &answer);
    pending->answer(pending, (struct bytes){answer.base, answer.len});
    ck_assert_str_eq(reply, "db.\t1\tIN\tA\t244.0.0.1\n");
}

TEST(a_name_that_the_domain_lacks_is_passed_on)
{
    begin();
    name_request_fail(pending, DNS_NXDOMAIN);
    ck_assert_ptr_eq(pending, &request);
    ck_assert_ptr_null(reply);
}

TEST(a_name_that_may_be_in_the_domain_is_not_passed_on, .rows = 2)
{
    begin();
    name_request_fail(pending, _i ? DNS_SERVFAIL : DNS_NOERROR);
    ck_assert_str_eq(reply, _i ? "SERVFAIL" : "NOERROR");
}

TEST(a_cancelled_request_cancels_its_lookup)
{
    cancelled_count = 0;
    begin();
    request.cancel(request.work);
    ck_assert_uint_eq(cancelled_count, 1);
}

#define SERVICE(number, full_name, alias, group)                                                   \
    &(Network__VirtualService)                                                                     \
    {                                                                                              \
        PROTOBUF_C_MESSAGE_INIT(&network__virtual_service__descriptor),                            \
            .address = (number), .name = (full_name), .n_container_names = 1,                      \
            .container_names = (char *[]){alias}, .n_group_ids = 1, .group_ids = (char *[])        \
        {                                                                                          \
            group                                                                                  \
        }                                                                                          \
    }

static const struct {
    const char *name, *domain;
    char *group;
    ldns_rr_type type;
    uint32_t expected;
    const char *reason;
} containers[] = {
    {"WWW.example", "proxy.local", "edge", LDNS_RR_TYPE_A, 2, "the oldest in the network"},
    {"www.example", "shop.local", "edge", LDNS_RR_TYPE_A, 3, "the project's own"},
    {"www.example", "proxy.local", "edge", LDNS_RR_TYPE_MX, 0, "only addresses are replaced"},
    {"www.example", "proxy.local", "other", LDNS_RR_TYPE_A, 0, "no network is shared"},
    {"www.example", "proxy.local", NULL, LDNS_RR_TYPE_A, 0, "a task without the label"},
    {"www", "proxy.local", "edge", LDNS_RR_TYPE_A, 0, "another name"},
};

TEST(container_names_resolve_within_a_security_group, .rows = ROWS(containers))
{
    Network__VirtualService *services[] = {SERVICE(1, "web.wiki.local", "www.example", "wiki"),
                                           SERVICE(2, "web.blog.local", "www.example", "edge"),
                                           SERVICE(3, "web.shop.local", "www.example", "edge")};
    Network__Attachment attachment = {.n_group_ids = 2,
                                      .group_ids = (char *[]){"own", containers[_i].group}};
    Network__Layout layout = NETWORK__LAYOUT__INIT;
    struct name_sources *sources;

    scratch_make();
    layout.virtual_services = services;
    layout.n_virtual_services = ROWS(services);
    ck_assert_int_eq(name_sources_save(scratch, &layout), 0);
    sources = name_sources_new(scratch, scratch_path("resolv.conf"));
    set_request(containers[_i].name, containers[_i].type, containers[_i].domain);
    request.attachment = containers[_i].group ? &attachment : NULL;
    ck_assert(!name_sources_is_ours(sources, &request.query, NULL));
    ck_assert_msg(name_sources_find_container(sources, &request) == containers[_i].expected, "%s",
                  containers[_i].reason);
    name_sources_free(sources);
    scratch_remove();
}

SUITE(.tear_down = tear_down);
