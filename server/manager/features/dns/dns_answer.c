#include "server/manager/features/dns/dns_answer.h"

#include <arpa/inet.h>
#include <ldns/ldns.h>
#include <stdlib.h>
#include <string.h>

#include "proto/codec/message.h"
#include "server/api/cloudmap/endpoints.h"
#include "server/api/cloudmap/names.h"
#include "server/api/cloudmap/tables.h"
#include "server/api/ecs/connect/targets.h"
#include "server/api/elbv2/names.h"
#include "server/api/render.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/manager/features/dns/dns_access.h"
#include "server/manager/features/dns/dns_balancer.h"
#include "server/manager/features/dns/dns_query.h"
#include "server/manager/guard.h"
#include "server/model/network/dns_view.h"
#include "server/model/task/service_connect.h"
#include "server/services/route53/manager/dns_hosted.h"

enum {
    INSTANCE_TTL_S = 60, /* An instance's address does not change. */
    MANAGER_TTL_S = 2,
    VIRTUAL_TTL_S = 1,  /* As in the workers' own answers. */
    SRV_NUMBERS = 3,    /* Priority, weight, port. */
    CACHE_SIZE = 32,    /* Number of services whose endpoints are cached. */
    CACHE_MS = 100,     /* Lifetime of a cache entry. */
    ADDRESS_BYTES = 16, /* Minimum size of an address record. */
    SRV_BYTES = 64,     /* Typical size of an SRV record. */
    ALIAS_HOPS = 8,
};

static inline void pkt_free(ldns_pkt *pkt)
{
    ldns_pkt_free(pkt);
}
SCOPED(ldns_pkt *, pkt_free);

/* Cached endpoints of a service's tasks. */
struct cache_entry {
    uint64_t registry_seq; /* 0 if the entry is free. */
    uint64_t read_ms;
    struct endpoints endpoints;
};

struct dns_answerer {
    struct env *env;
    struct cidr managers[LIMIT_MANAGERS];
    size_t manager_count;
    struct dns_nodes *nodes;
    struct dns_client client;
    struct cache_entry cache[CACHE_SIZE];
};

struct dns_answerer *dns_answerer_new(struct env *env)
{
    struct dns_answerer *answerer = mem_new(struct dns_answerer);

    answerer->env = env;
    answerer->nodes = dns_nodes_new();
    return answerer;
}

void dns_answerer_free(struct dns_answerer *answerer)
{
    for (size_t i = 0; i < CACHE_SIZE; i++)
        endpoints_fini(&answerer->cache[i].endpoints);
    dns_nodes_free(answerer->nodes);
    free(answerer);
}

void dns_answerer_set_managers(struct dns_answerer *answerer, struct live_managers *managers)
{
    answerer->manager_count = live_managers_read(managers, answerer->managers);
}

void dns_answerer_set_unreachable(struct dns_answerer *answerer, struct unreachable *unreachable)
{
    dns_nodes_set_unreachable(answerer->nodes, unreachable_get(unreachable));
}

void dns_answerer_set_client(struct dns_answerer *answerer, const struct dns_client *client)
{
    answerer->client = *client;
}

/* The state of one query while it is being answered. */
struct resolution {
    struct dns_answerer *answerer;
    uint64_t now_ms;
    struct txn *txn;
    const ldns_pkt *query;
    const ldns_rr *question_rr;
    const char *name; /* Without the trailing dot. */
    size_t max_bytes; /* Maximum size of the answer. */
    const char *view; /* As in dns_view.h, or NULL. */

    State__Namespace *zone_record;
    State__Namespace *alias_zone; /* Another namespace that an alias has led to, or NULL. */
    State__Registry *registry;
    ldns_rr_type type; /* Of the records to answer with. */
    char *canonical;   /* The name that an alias has led to, or NULL. */
    bool is_managers;  /* The name stands for the managers. */
    bool is_virtual;   /* The name stands for the registry's virtual address. */
    char *instance_id; /* The requested instance; NULL for all instances of the service. */
    const Discovery__Instance **found;
    size_t count;
    size_t answer_count;            /* How many of them are in the answer. */
    struct connect_targets targets; /* For Service Connect: `found`, with weights. */
};

static void resolution_fini(struct resolution *resolution)
{
    state__namespace__free_unpacked(resolution->zone_record, NULL);
    state__namespace__free_unpacked(resolution->alias_zone, NULL);
    state__registry__free_unpacked(resolution->registry, NULL);
    free(resolution->canonical);
    free(resolution->instance_id);
    free(resolution->found);
}

/* ---- resolving the name */

static bool gets_private_name(const struct resolution *resolution, bool is_of_vpc)
{
    const struct dns_client *client = &resolution->answerer->client;

    return !client->access || dns_access_admits(client->access, resolution->txn, resolution->now_ms,
                                                client->address, is_of_vpc);
}

/* Find the longest namespace that contains the name. *out_rest is set to the part of the name
 * before it, or "". */
static int find_namespace(struct resolution *resolution, char **out_rest)
{
    const char *at = resolution->name;
    int r;

    while ((r = table_namespace_by_name(resolution->txn, at, &resolution->zone_record)) >= 0) {
        if (r == 0 && resolution->zone_record->dns &&
            gets_private_name(resolution, *resolution->zone_record->vpc_id))
            break;
        state__namespace__free_unpacked(steal(resolution->zone_record), NULL);
        at = strchr(at, '.');
        if (!at)
            return TABLE_ABSENT;
        at++;
    }
    if (r == 0)
        *out_rest = mem_format("%.*s", at > resolution->name ? (int)(at - resolution->name - 1) : 0,
                               resolution->name);
    return err_up(r);
}

static const State__Namespace *current_namespace(const struct resolution *resolution)
{
    return resolution->alias_zone ? resolution->alias_zone : resolution->zone_record;
}

/* Find the service that `rest` names, as SERVICE or INSTANCE.SERVICE. Ids may contain dots too. */
static int find_registry(struct resolution *resolution, const char *rest)
{
    const char *at = rest;
    int r;

    while ((r = table_registry_by_name(resolution->txn, current_namespace(resolution)->seq, at,
                                       &resolution->registry)) > 0) {
        at = strchr(at, '.');
        if (!at)
            return TABLE_ABSENT;
        at++;
    }
    if (r == 0 && at > rest)
        resolution->instance_id = mem_format("%.*s", (int)(at - rest - 1), rest);
    return err_up(r);
}

/* Return this service's cache entry, or else the oldest entry for reuse. */
static struct cache_entry *cache_entry_of(struct dns_answerer *answerer, uint64_t registry_seq)
{
    struct cache_entry *oldest = &answerer->cache[0];

    for (size_t i = 0; i < CACHE_SIZE; i++) {
        if (answerer->cache[i].registry_seq == registry_seq)
            return &answerer->cache[i];
        if (answerer->cache[i].read_ms < oldest->read_ms)
            oldest = &answerer->cache[i];
    }
    return oldest;
}

static int read_endpoints(struct resolution *resolution, const struct endpoints **out)
{
    struct cache_entry *entry = cache_entry_of(resolution->answerer, resolution->registry->seq);
    scope(settings_record_free) State__Settings *settings = NULL;
    int r;

    *out = &entry->endpoints;
    if (entry->registry_seq == resolution->registry->seq &&
        resolution->now_ms < entry->read_ms + CACHE_MS)
        return 0;
    endpoints_fini(&entry->endpoints);
    entry->registry_seq = 0;
    r = table_settings(resolution->txn, &settings);
    if (r == 0)
        r = endpoints_read(resolution->txn, settings, resolution->registry, &entry->endpoints);
    if (r != 0)
        return render_up(r);
    entry->registry_seq = resolution->registry->seq;
    entry->read_ms = resolution->now_ms;
    return 0;
}

/* Clients use the first instance, so vary the order between answers. */
static void shuffle(const Discovery__Instance **found, size_t count)
{
    for (size_t left = count; left > 1; left--) {
        const Discovery__Instance *last = found[left - 1];
        size_t at = (size_t)ldns_get_random() % left;

        found[left - 1] = found[at];
        found[at] = last;
    }
}

static int find_instances(struct resolution *resolution)
{
    const struct endpoints *endpoints;
    bool any_healthy = false;
    int r = read_endpoints(resolution, &endpoints);

    if (r != 0)
        return render_up(r);
    for (size_t i = 0; i < endpoints->count; i++)
        any_healthy |= endpoints->items[i].is_healthy;
    resolution->found = mem_new_array(const Discovery__Instance *, endpoints->count + 1);
    for (size_t i = 0; i < endpoints->count; i++) {
        const struct endpoint *endpoint = &endpoints->items[i];

        if (resolution->instance_id
                ? strcasecmp(endpoint->instance->id, resolution->instance_id) == 0
                : endpoint->is_healthy || !any_healthy)
            resolution->found[resolution->count++] = endpoint->instance;
    }
    if (resolution->instance_id && resolution->count == 0)
        return TABLE_ABSENT;
    return 0;
}

static bool is_alias(const struct resolution *resolution)
{
    return discovery_record(resolution->registry->dns, DISCOVERY_CNAME) != NULL;
}

/* Find what `rest` names, and its instances in random order. */
static int find_service(struct resolution *resolution, const char *rest)
{
    bool wants_srv = resolution->type == LDNS_RR_TYPE_SRV;
    int r = find_registry(resolution, rest);

    if (r != 0)
        return render_up(r);
    if (resolution->registry->virtual_address && !resolution->instance_id)
        resolution->is_virtual = resolution->answerer->client.translates && !wants_srv;
    else if (resolution->registry->virtual_address && !wants_srv &&
             strcasecmp(resolution->instance_id, "tasks") == 0)
        free(steal(resolution->instance_id));
    r = resolution->is_virtual ? 0 : find_instances(resolution);
    shuffle(resolution->found, resolution->count);
    return render_up(r);
}

/* Continue with the name of an alias's first instance, in its namespace or directly in another. */
static int follow_alias(struct resolution *resolution)
{
    const char *target =
        resolution->count > 0 ? discovery_attribute(resolution->found[0], DISCOVERY_ALIAS) : NULL;
    const char *dot = target ? strchr(target, '.') : NULL;
    scope(text_free) char *rest = NULL;
    size_t domain_len;
    int r = dot ? 0 : TABLE_ABSENT;

    if (dot && !discovery_name_is_in(target, current_namespace(resolution)->name)) {
        state__namespace__free_unpacked(steal(resolution->alias_zone), NULL);
        r = table_namespace_by_name(resolution->txn, dot + 1, &resolution->alias_zone);
    }
    if (r != 0)
        return render_up(r);
    domain_len = 1 + strlen(current_namespace(resolution)->name);
    if (strlen(target) <= domain_len)
        return TABLE_ABSENT;
    rest = mem_format("%.*s", (int)(strlen(target) - domain_len), target);
    free(resolution->canonical);
    resolution->canonical = mem_string(target);
    state__registry__free_unpacked(steal(resolution->registry), NULL);
    free(steal(resolution->instance_id));
    free(steal(resolution->found));
    resolution->count = 0;
    return render_up(find_service(resolution, rest));
}

/* An alias gets its target's records under its own name, as with Route 53's alias records. */
static int find_through_aliases(struct resolution *resolution, const char *rest)
{
    bool follows = resolution->type != LDNS_RR_TYPE_CNAME;
    int r = find_service(resolution, rest);

    for (int hops = 0; r == 0 && follows && is_alias(resolution); hops++)
        r = hops < ALIAS_HOPS ? follow_alias(resolution) : TABLE_ABSENT;
    return render_up(r);
}

/* ---- records */

/* Takes ownership of `value`. */
static ldns_rr *record_new(ldns_rr_type type, const char *owner, uint32_t ttl_s, ldns_rdf *value)
{
    ldns_rr *record = ldns_rr_new();

    must(record && value);
    ldns_rr_set_owner(record, ldns_dname_new_frm_str(owner));
    ldns_rr_set_type(record, type);
    ldns_rr_set_ttl(record, ttl_s);
    must_do(ldns_rr_push_rdf(record, value));
    return record;
}

/* Returns NULL if the instance has no address of this family. */
static ldns_rr *address_record(const Discovery__Instance *instance, ldns_rr_type type,
                               const char *owner, uint32_t ttl_s)
{
    bool is_ipv4 = type == LDNS_RR_TYPE_A;
    const char *text = discovery_attribute(instance, is_ipv4 ? DISCOVERY_IPV4 : DISCOVERY_IPV6);
    uint8_t address[16];

    if (!text || inet_pton(is_ipv4 ? AF_INET : AF_INET6, text, address) != 1)
        return NULL;
    return record_new(type, owner, ttl_s,
                      ldns_rdf_new_frm_data(is_ipv4 ? LDNS_RDF_TYPE_A : LDNS_RDF_TYPE_AAAA,
                                            is_ipv4 ? 4 : 16, address));
}

/* Returns NULL if the instance has no known port, or its id is not valid in a DNS name. */
static ldns_rr *srv_record(const Discovery__Instance *instance, const char *owner,
                           const char *target, uint16_t weight, uint32_t ttl_s)
{
    uint16_t numbers[SRV_NUMBERS] = {1, weight, discovery_port(instance)};
    ldns_rdf *name =
        numbers[2] != 0 && discovery_name_is_valid(target) ? ldns_dname_new_frm_str(target) : NULL;
    ldns_rr *record;

    if (!name)
        return NULL;
    record = record_new(LDNS_RR_TYPE_SRV, owner, ttl_s,
                        ldns_native2rdf_int16(LDNS_RDF_TYPE_INT16, numbers[0]));
    for (size_t i = 1; i < SRV_NUMBERS; i++)
        must_do(ldns_rr_push_rdf(record, ldns_native2rdf_int16(LDNS_RDF_TYPE_INT16, numbers[i])));
    must_do(ldns_rr_push_rdf(record, name));
    return record;
}

/* Takes ownership of `record`, which may be NULL. */
static bool push(ldns_pkt *answer, ldns_pkt_section section, ldns_rr *record)
{
    return record && ldns_pkt_push_rr(answer, section, record);
}

static ldns_rr *soa_record(const State__Namespace *zone_record)
{
    scope(text_free) char *text =
        mem_format("%s. %u IN SOA ns.%s. hostmaster.%s. 1 7200 900 1209600 %u", zone_record->name,
                   zone_record->ttl_s, zone_record->name, zone_record->name, zone_record->ttl_s);
    ldns_rr *record = NULL;

    return ldns_rr_new_frm_str(&record, text, 0, NULL, NULL) == LDNS_STATUS_OK ? record : NULL;
}

/* Returns NULL if the server's name would be too long. */
static ldns_rr *ns_record(const State__Namespace *zone_record)
{
    scope(text_free) char *server = mem_format("ns.%s", zone_record->name);
    ldns_rdf *name = ldns_dname_new_frm_str(server);

    return name ? record_new(LDNS_RR_TYPE_NS, zone_record->name, INSTANCE_TTL_S, name) : NULL;
}

/* ---- the answer */

/* The caller frees the result. */
static char *target_name(const struct resolution *resolution, const Discovery__Instance *instance)
{
    return mem_format("%s.%s", instance->id,
                      resolution->canonical ? resolution->canonical : resolution->name);
}

/* A Service Connect proxy gets only one address per target, because HAProxy uses the first one that
 * it reads and its task may have no IPv6. */
static bool push_srv(const struct resolution *resolution, ldns_pkt *answer, size_t at,
                     uint32_t ttl_s)
{
    const Discovery__Instance *instance = resolution->found[at];
    uint16_t weight = at < resolution->targets.count ? resolution->targets.weights[at] : 1;
    scope(text_free) char *target = target_name(resolution, instance);
    bool has_ipv4;

    if (!push(answer, LDNS_SECTION_ANSWER,
              srv_record(instance, resolution->name, target, weight, ttl_s)))
        return false;
    has_ipv4 = push(answer, LDNS_SECTION_ADDITIONAL,
                    address_record(instance, LDNS_RR_TYPE_A, target, ttl_s));
    if (!has_ipv4 || !resolution->registry->endpoint)
        push(answer, LDNS_SECTION_ADDITIONAL,
             address_record(instance, LDNS_RR_TYPE_AAAA, target, ttl_s));
    return true;
}

/* With the routing policy WEIGHTED an answer has one instance. */
static bool wants_one_instance(const struct resolution *resolution)
{
    const Discovery__DnsConfig *dns = resolution->registry ? resolution->registry->dns : NULL;

    return dns && dns->routing_policy && strcmp(dns->routing_policy, "WEIGHTED") == 0;
}

static void push_instances(const struct resolution *resolution, ldns_pkt *answer)
{
    static const struct {
        ldns_rr_type type;
        const char *name;
    } types[] = {{LDNS_RR_TYPE_A, DISCOVERY_A},
                 {LDNS_RR_TYPE_AAAA, DISCOVERY_AAAA},
                 {LDNS_RR_TYPE_SRV, DISCOVERY_SRV}};
    ldns_rr_type requested = resolution->type;

    for (size_t i = 0; i < sizeof types / sizeof *types; i++) {
        const Discovery__DnsRecord *rule =
            discovery_record(resolution->registry->dns, types[i].name);
        bool is_address = types[i].type != LDNS_RR_TYPE_SRV;
        uint32_t ttl_s = rule && rule->ttl >= 0 ? (uint32_t)rule->ttl : INSTANCE_TTL_S;
        bool is_enough = false;

        if (requested != types[i].type || (!rule && !(resolution->instance_id && is_address)))
            continue;
        for (size_t at = 0; at < resolution->answer_count && !is_enough; at++) {
            const Discovery__Instance *instance = resolution->found[at];

            if (is_address)
                is_enough = push(answer, LDNS_SECTION_ANSWER,
                                 address_record(instance, types[i].type, resolution->name, ttl_s));
            else if (!resolution->instance_id)
                is_enough = push_srv(resolution, answer, at, ttl_s);
            is_enough &= wants_one_instance(resolution);
        }
    }
}

static void push_virtual(const struct resolution *resolution, ldns_pkt *answer)
{
    if (resolution->type == LDNS_RR_TYPE_A)
        push(answer, LDNS_SECTION_ANSWER,
             record_new(
                 LDNS_RR_TYPE_A, resolution->name, VIRTUAL_TTL_S,
                 ldns_native2rdf_int32(LDNS_RDF_TYPE_A, resolution->registry->virtual_address)));
}

static void push_alias(const struct resolution *resolution, ldns_pkt *answer)
{
    const Discovery__DnsRecord *rule = discovery_record(resolution->registry->dns, DISCOVERY_CNAME);
    const char *target = resolution->answer_count > 0
                             ? discovery_attribute(resolution->found[0], DISCOVERY_ALIAS)
                             : NULL;
    ldns_rdf *name = target ? ldns_dname_new_frm_str(target) : NULL;

    if (name)
        push(answer, LDNS_SECTION_ANSWER,
             record_new(LDNS_RR_TYPE_CNAME, resolution->name, (uint32_t)rule->ttl, name));
}

static void push_managers(const struct resolution *resolution, ldns_pkt *answer)
{
    const struct dns_answerer *answerer = resolution->answerer;
    ldns_rr_type type = resolution->type;
    size_t first = ldns_get_random();

    for (size_t i = 0; i < answerer->manager_count; i++) {
        const struct cidr *address = &answerer->managers[(first + i) % answerer->manager_count];

        if (type == (address->is_ipv6 ? LDNS_RR_TYPE_AAAA : LDNS_RR_TYPE_A))
            push(answer, LDNS_SECTION_ANSWER,
                 record_new(
                     type, resolution->name, MANAGER_TTL_S,
                     ldns_rdf_new_frm_data(address->is_ipv6 ? LDNS_RDF_TYPE_AAAA : LDNS_RDF_TYPE_A,
                                           cidr_len(address), address->bytes)));
    }
}

static ldns_pkt *answer_new(const struct resolution *resolution, ldns_pkt_rcode rcode)
{
    ldns_pkt *answer = ldns_pkt_new();

    must(answer);
    ldns_pkt_set_id(answer, ldns_pkt_id(resolution->query));
    ldns_pkt_set_qr(answer, true);
    ldns_pkt_set_rd(answer, ldns_pkt_rd(resolution->query));
    ldns_pkt_set_opcode(answer, ldns_pkt_get_opcode(resolution->query));
    ldns_pkt_set_rcode(answer, (uint8_t)rcode);
    if (resolution->question_rr)
        must_do(ldns_pkt_push_rr(answer, LDNS_SECTION_QUESTION,
                                 ldns_rr_clone(resolution->question_rr)));
    if (ldns_pkt_edns(resolution->query))
        ldns_pkt_set_edns_udp_size(answer, DNS_UDP_MAX);
    if (resolution->view)
        ldns_pkt_set_edns_data(answer, ldns_rdf_clone(ldns_pkt_edns_data(resolution->query)));
    return answer;
}

/* Append the answer if it has at most `max_bytes`. Returns its size. */
static size_t write_out(const ldns_pkt *answer, size_t max_bytes, struct buffer *out)
{
    uint8_t *wire = NULL;
    size_t len = 0;

    if (ldns_pkt2wire(&wire, answer, &len) == LDNS_STATUS_OK && len <= max_bytes)
        buffer_append(out, wire, len);
    free(wire);
    return len;
}

static ldns_pkt *answer_with(const struct resolution *resolution, size_t all)
{
    ldns_pkt *answer = answer_new(resolution, LDNS_RCODE_NOERROR);

    ldns_pkt_set_aa(answer, true);
    ldns_pkt_set_tc(answer, resolution->answer_count < all);
    if (resolution->is_virtual)
        push_virtual(resolution, answer);
    else if (resolution->registry && is_alias(resolution))
        push_alias(resolution, answer);
    else if (resolution->registry)
        push_instances(resolution, answer);
    else if (resolution->is_managers)
        push_managers(resolution, answer);
    else if (resolution->type == LDNS_RR_TYPE_SOA)
        push(answer, LDNS_SECTION_ANSWER, soa_record(resolution->zone_record));
    else if (resolution->type == LDNS_RR_TYPE_NS)
        push(answer, LDNS_SECTION_ANSWER, ns_record(resolution->zone_record));
    if (ldns_pkt_ancount(answer) == 0)
        push(answer, LDNS_SECTION_AUTHORITY, soa_record(resolution->zone_record));
    return answer;
}

/* A query for ANY gets one set of records that the name has (RFC 8482, section 4.1). */
static void choose_type(struct resolution *resolution)
{
    static const ldns_rr_type types[] = {LDNS_RR_TYPE_A, LDNS_RR_TYPE_AAAA, LDNS_RR_TYPE_SRV,
                                         LDNS_RR_TYPE_SOA};

    resolution->answer_count = resolution->count;
    for (size_t i = 0; i < sizeof types / sizeof *types; i++) {
        scope(pkt_free) ldns_pkt *answer = NULL;

        resolution->type = types[i];
        answer = answer_with(resolution, resolution->count);
        if (ldns_pkt_ancount(answer) > 0)
            return;
    }
}

/* Answer with everything that was found, or as much as fits. */
static void answer_found(struct resolution *resolution, struct buffer *out)
{
    size_t all = resolution->count, capacity, len;

    if (resolution->type == LDNS_RR_TYPE_ANY)
        choose_type(resolution);
    capacity =
        resolution->max_bytes / (resolution->type == LDNS_RR_TYPE_SRV ? SRV_BYTES : ADDRESS_BYTES);
    resolution->answer_count = all < capacity || wants_one_instance(resolution) ? all : capacity;
    for (;;) {
        scope(pkt_free) ldns_pkt *answer = answer_with(resolution, all);

        len = write_out(answer, resolution->max_bytes, out);
        if (len <= resolution->max_bytes || resolution->answer_count == 0)
            return;
        resolution->answer_count = (resolution->answer_count - 1) * resolution->max_bytes / len;
    }
}

static void answer_with_rcode(const struct resolution *resolution, ldns_pkt_rcode rcode,
                              struct buffer *out)
{
    scope(pkt_free) ldns_pkt *answer = answer_new(resolution, rcode);

    if (resolution->zone_record) {
        ldns_pkt_set_aa(answer, true);
        push(answer, LDNS_SECTION_AUTHORITY, soa_record(resolution->zone_record));
    }
    write_out(answer, resolution->max_bytes, out);
}

/* Answer BADVERS, whose upper bits are in the EDNS record (RFC 6891). */
static void answer_version(const struct resolution *resolution, struct buffer *out)
{
    scope(pkt_free) ldns_pkt *answer = answer_new(resolution, LDNS_RCODE_NOERROR);

    ldns_pkt_set_edns_extended_rcode(answer, 1);
    write_out(answer, resolution->max_bytes, out);
}

/* RFC 8020: a name without records exists if names below it do; otherwise it is NXDOMAIN. */
static int answer_absent(struct resolution *resolution, const char *rest, struct buffer *out)
{
    bool has_others;
    int r =
        table_name_has_subdomains(resolution->txn, resolution->zone_record->seq, rest, &has_others);

    if (r == 0 && !has_others)
        r = table_name_has_subdomains(resolution->txn, 0, resolution->name, &has_others);
    if (r == 0)
        answer_with_rcode(resolution, has_others ? LDNS_RCODE_NOERROR : LDNS_RCODE_NXDOMAIN, out);
    return err_up(r);
}

/* Resolve a load balancer's name; its nodes are the instances. */
static int find_balancer(struct resolution *resolution)
{
    int r = dns_balancer_find(resolution->answerer->nodes, resolution->txn, resolution->now_ms,
                              resolution->name, &resolution->registry);

    if (r != 0)
        return render_up(r);
    resolution->zone_record = dns_balancer_zone();
    resolution->found =
        mem_new_array(const Discovery__Instance *, resolution->registry->n_instances + 1);
    for (size_t i = 0; i < resolution->registry->n_instances; i++)
        resolution->found[resolution->count++] = resolution->registry->instances[i];
    shuffle(resolution->found, resolution->count);
    return 0;
}

/* Find the instances that the proxies of this share call. */
static int find_share(struct resolution *resolution, uint8_t share)
{
    const struct endpoints *endpoints;
    int r = read_endpoints(resolution, &endpoints);

    if (r != 0)
        return render_up(r);
    connect_targets_choose(endpoints, share, &resolution->targets);
    resolution->found = mem_new_array(const Discovery__Instance *, CONNECT_TARGETS_MAX);
    for (size_t i = 0; i < resolution->targets.count; i++)
        resolution->found[resolution->count++] = resolution->targets.instances[i];
    return 0;
}

/* Configure an endpoint's registry for SRV records with a TTL of 0. */
static void offer_targets(State__Registry *registry)
{
    Discovery__DnsRecord rule = DISCOVERY__DNS_RECORD__INIT, *rules = &rule;
    Discovery__DnsConfig dns = DISCOVERY__DNS_CONFIG__INIT;

    rule.type = (char *)DISCOVERY_SRV;
    rule.has_ttl = true;
    dns.dns_records = &rules;
    dns.n_dns_records = 1;
    discovery__dns_config__free_unpacked(registry->dns, NULL);
    registry->dns = (Discovery__DnsConfig *)message_copy(&dns.base);
}

/* The caller frees the result. */
static State__Namespace *connect_zone(void)
{
    State__Namespace *zone = mem_new(State__Namespace);

    state__namespace__init(zone);
    zone->name = mem_string(CONNECT_DOMAIN);
    return zone;
}

/* Resolve the targets of a Service Connect endpoint, or one of them as ID.NAME. Without targets the
 * name does not exist, because HAProxy treats an empty answer as an error and keeps its old
 * targets. */
static int find_targets(struct resolution *resolution)
{
    const char *dot = strchr(resolution->name, '.');
    uint64_t seq;
    uint8_t share;
    int r;

    if (!connect_targets_parse(resolution->name, &seq, &share)) {
        if (!dot || !connect_targets_parse(dot + 1, &seq, &share))
            return TABLE_ABSENT;
        resolution->instance_id =
            mem_format("%.*s", (int)(dot - resolution->name), resolution->name);
    }
    resolution->zone_record = connect_zone();
    r = table_get(resolution->txn, &registry_table, key_number(seq), &resolution->registry);
    if (r == 0 && resolution->registry->owner_seq)
        r = resolution->instance_id ? find_instances(resolution) : find_share(resolution, share);
    if (r != 0 || resolution->count == 0)
        return r < 0 ? err_up(r) : TABLE_ABSENT;
    offer_targets(resolution->registry);
    return 0;
}

/* Answer for a name in the load balancers' zone that is no load balancer's. The region's name
 * exists because names below it do (RFC 8020). */
static int answer_in_balancer_zone(struct resolution *resolution, struct buffer *out)
{
    scope(settings_record_free) State__Settings *settings = NULL;
    scope(text_free) char *region = NULL;
    int r = table_settings(resolution->txn, &settings);

    if (r < 0)
        return err_up(r);
    region = mem_format("%s." BALANCER_DOMAIN, settings ? settings->region : "");
    state__namespace__free_unpacked(resolution->zone_record, NULL);
    resolution->zone_record = dns_balancer_zone();
    resolution->is_managers = strcasecmp(resolution->name, MANAGERS_NAME) == 0 ||
                              strcasecmp(resolution->name, "ns." BALANCER_DOMAIN) == 0;
    if (resolution->is_managers || strcasecmp(resolution->name, BALANCER_DOMAIN) == 0)
        answer_found(resolution, out);
    else if (strcasecmp(resolution->name, region) == 0)
        answer_with_rcode(resolution, LDNS_RCODE_NOERROR, out);
    else
        answer_with_rcode(resolution, LDNS_RCODE_NXDOMAIN, out);
    return 0;
}

/* Answer for a name that is in no namespace. */
static int answer_foreign(struct resolution *resolution, struct buffer *out)
{
    if (dns_balancer_owns(resolution->name))
        return err_up(answer_in_balancer_zone(resolution, out));
    if (discovery_name_is_in(resolution->name, CONNECT_DOMAIN))
        resolution->zone_record = connect_zone();
    answer_with_rcode(resolution,
                      resolution->zone_record ? LDNS_RCODE_NXDOMAIN : LDNS_RCODE_REFUSED, out);
    return 0;
}

static int look_up(struct resolution *resolution, struct buffer *out)
{
    scope(text_free) char *rest = NULL;
    bool is_internal = false;
    int r = resolution->answerer->client.access
                ? dns_name_is_internal(resolution->txn, resolution->name, &is_internal)
                : 0;

    if (is_internal && !gets_private_name(resolution, false)) {
        answer_with_rcode(resolution, LDNS_RCODE_REFUSED, out);
        return 0;
    }
    if (r == 0)
        r = find_balancer(resolution);
    if (r > 0)
        r = find_targets(resolution);
    if (r == 0)
        answer_found(resolution, out);
    if (r > 0 && resolution->zone_record)
        answer_with_rcode(resolution, LDNS_RCODE_NXDOMAIN, out);
    if (r <= 0 || resolution->zone_record)
        return r < 0 ? err_up(r) : 0;
    /* The servers of all zones stand for this name, so no namespace may replace it. */
    r = strcasecmp(resolution->name, MANAGERS_NAME) == 0 ? TABLE_ABSENT
                                                         : find_namespace(resolution, &rest);
    if (r != 0)
        return err_up(r < 0 ? r : answer_foreign(resolution, out));
    if (*rest != '\0')
        r = find_through_aliases(resolution, rest);
    if (r > 0 && !resolution->registry && dns_balancer_owns(resolution->name))
        return err_up(answer_in_balancer_zone(resolution, out)); /* It is inside `internal`. */
    resolution->is_managers = r > 0 && strcasecmp(rest, "ns") == 0;
    if (r != 0 && !resolution->is_managers)
        return err_up(r < 0 ? r : answer_absent(resolution, rest, out));
    answer_found(resolution, out);
    return 0;
}

/* ---- hosted zones */

static int look_up_builtin(const void *context, const char *name, struct builtin_answer *out)
{
    const struct resolution *outer = context;
    struct resolution inner = {outer->answerer,
                               outer->now_ms,
                               outer->txn,
                               outer->query,
                               outer->question_rr,
                               name,
                               .max_bytes = DNS_UDP_MAX,
                               .type = outer->type};
    scope(buffer_fini) struct buffer wire = {0};
    int r = look_up(&inner, &wire);

    if (r == 0 && ldns_wire2pkt(&out->packet, wire.base, wire.len) != LDNS_STATUS_OK)
        r = err_new(-EBADMSG);
    out->zone = steal(inner.zone_record);
    out->is_service = inner.registry != NULL;
    resolution_fini(&inner);
    return err_up(r);
}

/* Returns TABLE_ABSENT if no hosted zone answers for the name. */
static int look_up_hosted(const struct resolution *resolution, struct buffer *out)
{
    struct hosted_query query = {
        {resolution->txn, resolution->answerer->nodes, resolution->now_ms, 0},
        resolution->question_rr,
        resolution->view,
        look_up_builtin,
        resolution};
    scope(pkt_free) ldns_pkt *answer = answer_new(resolution, LDNS_RCODE_NOERROR);
    int r = dns_hosted_answer(&query, answer);

    if (r == 0 && write_out(answer, resolution->max_bytes, out) > resolution->max_bytes) {
        scope(pkt_free) ldns_pkt *truncated = answer_new(resolution, LDNS_RCODE_NOERROR);

        ldns_pkt_set_tc(truncated, true);
        write_out(truncated, resolution->max_bytes, out);
    }
    return render_up(r);
}

/* ---- the query */

int dns_answer(struct dns_answerer *answerer, uint64_t now_ms, struct bytes query, size_t max_bytes,
               struct buffer *out)
{
    scope(guard_read_end) struct txn *txn = NULL;
    scope(pkt_free) ldns_pkt *pkt = NULL;
    scope(text_free) char *name = NULL;
    struct resolution resolution = {.answerer = answerer, .now_ms = now_ms};
    char view[DNS_VIEW_CHARS + 1];
    size_t zone_count = 0;
    int r;

    if (ldns_wire2pkt(&pkt, query.base, query.len) != LDNS_STATUS_OK) {
        dns_answer_header(query, LDNS_RCODE_FORMERR, out);
        return 0;
    }
    if (ldns_pkt_qr(pkt))
        return 0;
    resolution.query = pkt;
    resolution.view = answerer->client.translates && dns_query_view(pkt, view) ? view : NULL;
    resolution.max_bytes = dns_query_max_bytes(pkt, max_bytes);
    if (ldns_pkt_get_opcode(pkt) != LDNS_PACKET_QUERY || ldns_pkt_qdcount(pkt) != 1) {
        answer_with_rcode(&resolution,
                          ldns_pkt_get_opcode(pkt) != LDNS_PACKET_QUERY ? LDNS_RCODE_NOTIMPL
                                                                        : LDNS_RCODE_FORMERR,
                          out);
        return 0;
    }
    resolution.question_rr = ldns_rr_list_rr(ldns_pkt_question(pkt), 0);
    resolution.type = ldns_rr_get_type(resolution.question_rr);
    if (ldns_pkt_edns(pkt) && ldns_pkt_edns_version(pkt) > 0) {
        answer_version(&resolution, out);
        return 0;
    }
    if (!dns_query_is_served(resolution.question_rr)) {
        answer_with_rcode(&resolution, LDNS_RCODE_REFUSED, out);
        return 0;
    }
    resolution.name = name = dns_query_name(resolution.question_rr);
    r = name ? guard_read(answerer->env, &txn) : -ENOMEM;
    resolution.txn = txn;
    if (r == 0)
        r = txn_count(txn, TABLE_HOSTED_ZONE, &zone_count);
    if (r == 0)
        r = zone_count > 0 ? look_up_hosted(&resolution, out) : TABLE_ABSENT;
    if (r == TABLE_ABSENT)
        r = look_up(&resolution, out);
    if (r < 0)
        answer_with_rcode(&resolution, LDNS_RCODE_SERVFAIL, out);
    resolution_fini(&resolution);
    return err_up(r);
}
