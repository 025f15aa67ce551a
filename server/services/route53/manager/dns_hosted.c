#include "server/services/route53/manager/dns_hosted.h"

#include "server/base/text.h"
#include "server/manager/features/dns/live_managers.h"
#include "server/model/network/dns_view.h"
#include "server/services/route53/api/names.h"
#include "server/services/route53/api/rdata.h"

enum { CNAME_HOPS = 8 };

SCOPED(ldns_rdf *, ldns_rdf_deep_free);

/* One name in a chain of CNAMEs. */
struct step {
    struct hosted_query *query;
    ldns_pkt *answer;
    const ldns_rdf *owner;
    char *name;
    Hosted__Zone *zone;
    struct builtin_answer builtin;
    const ldns_rdf *next; /* The target, if the name has a CNAME. Points into `answer`. */
};

static void builtin_fini_scoped(struct builtin_answer *builtin)
{
    ldns_pkt_free(builtin->packet);
    state__namespace__free_unpacked(builtin->zone, NULL);
}

static void step_fini_scoped(struct step *step)
{
    free(step->name);
    hosted_zone_free(step->zone);
    builtin_fini_scoped(&step->builtin);
}

char *dns_name_text(const ldns_rdf *name)
{
    scope(text_free) char *text = ldns_rdf2str(name);

    mem_must_have(text);
    return domain_canonical(text);
}

/* `owner` replaces the records' names, unless it is NULL. */
static void copy_records(const ldns_rr_list *from, const ldns_rdf *owner, ldns_rr_list *to)
{
    for (size_t i = 0; i < ldns_rr_list_rr_count(from); i++) {
        ldns_rr *copy = ldns_rr_clone(ldns_rr_list_rr(from, i));

        mem_must_have(copy);
        if (owner) {
            ldns_rdf_deep_free(ldns_rr_owner(copy));
            ldns_rr_set_owner(copy, ldns_rdf_clone(owner));
        }
        must_do(ldns_rr_list_push_rr(to, copy));
    }
}

/* ---- finding the node */

/* Like table_get(). A name that has records only below it exists too, as an empty node. */
static int get_node(const struct step *step, const char *name, Hosted__Node **out)
{
    scope(scan_fini) struct scan scan = scan_prefix(step->query->routing.txn, &hosted_node_table,
                                                    hosted_node_key(step->zone->id, name));
    const Hosted__Node *first;

    if (!scan_next(&scan, &first))
        return scan.error < 0 ? err_up(scan.error) : TABLE_ABSENT;
    *out = text_equals(first->name, name) ? scan_take(&scan)
                                          : (void *)message_new(&hosted__node__descriptor);
    return 0;
}

static bool is_delegation(const struct step *step, const Hosted__Node *node)
{
    return node && hosted_node_set(node, "NS") && !text_equals(node->name, step->zone->name);
}

/* Walk down from the apex to the name, or to a delegation above it. Where a label is missing, the
 * wildcard stands in for the rest. */
static int find_node(const struct step *step, Hosted__Node **out)
{
    const char *at = step->name + strlen(step->name) - strlen(step->zone->name);

    if (at == step->name)
        return render_up(get_node(step, at, out));
    for (;;) {
        scope(text_free) char *wildcard = mem_format("*.%s", at);
        int r;

        for (at--; at > step->name && at[-1] != '.';)
            at--;
        r = get_node(step, at, out);
        if (r == TABLE_ABSENT)
            return render_up(get_node(step, wildcard, out));
        if (r < 0 || at == step->name || is_delegation(step, *out))
            return err_up(r);
        hosted_node_free(steal(*out));
    }
}

/* ---- answering from a zone */

static int add_records(struct step *step, const Hosted__Node *node, ldns_rr_type type,
                       ldns_rr_list *section)
{
    scope(ldns_rdf_deep_free) ldns_rdf *owner = ldns_dname_new_frm_str(node->name);

    mem_must_have(owner);
    return render_up(routing_choose(&step->query->routing, node, type, owner, section));
}

/* The record's TTL is how long the absence is cached: at most its last field (RFC 2308). */
static int add_soa(struct step *step)
{
    ldns_rr_list *section = ldns_pkt_authority(step->answer);
    scope(hosted_node_free) Hosted__Node *apex = NULL;
    int r = get_node(step, step->zone->name, &apex);

    if (apex)
        r = add_records(step, apex, LDNS_RR_TYPE_SOA, section);
    if (ldns_rr_list_rr_count(section) > 0) {
        ldns_rr *soa = ldns_rr_list_rr(section, 0);
        const ldns_rdf *value = ldns_rr_rdf(soa, 0);
        uint32_t max_s =
            ldns_read_uint32(ldns_rdf_data(value) + ldns_rdf_size(value) - sizeof max_s);

        ldns_rr_set_ttl(soa, ldns_rr_ttl(soa) < max_s ? ldns_rr_ttl(soa) : max_s);
    }
    return r < 0 ? err_up(r) : 0;
}

static int add_glue(struct step *step, const char *server)
{
    ldns_rr_list *section = ldns_pkt_additional(step->answer);
    scope(text_free) char *name = domain_canonical(server);
    scope(hosted_node_free) Hosted__Node *node = NULL;
    int r = get_node(step, name, &node);

    if (!node || node->n_sets == 0)
        return r < 0 ? err_up(r) : 0;
    r = add_records(step, node, LDNS_RR_TYPE_A, section);
    return render_up(r != 0 ? r : add_records(step, node, LDNS_RR_TYPE_AAAA, section));
}

static int add_referral(struct step *step, const Hosted__Node *node)
{
    const Route53__ResourceRecordSet *servers = hosted_node_set(node, "NS");
    int r = add_records(step, node, LDNS_RR_TYPE_NS, ldns_pkt_authority(step->answer));

    ldns_pkt_set_aa(step->answer, ldns_rr_list_rr_count(ldns_pkt_answer(step->answer)) > 0);
    for (size_t i = 0; i < servers->n_resource_records && i < HOSTED_NAME_SERVERS && r == 0; i++)
        r = add_glue(step, servers->resource_records[i]->value);
    return render_up(r);
}

/* The names of the zone's servers stand for the managers, unless they have records of their own. */
static bool names_managers(const struct step *step, const Hosted__Node *node)
{
    for (unsigned i = 0; i < HOSTED_NAME_SERVERS && !(node && text_equals(node->name, step->name));
         i++) {
        scope(text_free) char *server = hosted_name_server(step->zone->name, i);

        if (text_equals(server, step->name))
            return true;
    }
    return false;
}

static int add_managers(struct step *step)
{
    scope(builtin_fini) struct builtin_answer managers = {0};
    int r = step->query->look_up_builtin(step->query->context, MANAGERS_NAME, &managers);

    if (r == 0)
        copy_records(ldns_pkt_answer(managers.packet), step->owner, ldns_pkt_answer(step->answer));
    return err_up(r);
}

/* A query for ANY gets the first set that has records (RFC 8482, section 4.1). */
static int add_answer(struct step *step, const Hosted__Node *node, ldns_rr_type type)
{
    struct routing *routing = &step->query->routing;
    ldns_rr_list *records = ldns_pkt_answer(step->answer);
    int r = 0;

    if (hosted_node_set(node, "CNAME"))
        type = LDNS_RR_TYPE_CNAME;
    if (type != LDNS_RR_TYPE_ANY)
        return render_up(routing_choose(routing, node, type, step->owner, records));
    for (size_t i = 0; i < node->n_sets && r == 0 && ldns_rr_list_rr_count(records) == 0; i++)
        r = routing_choose(routing, node, rdata_type_named(node->sets[i]->type)->number,
                           step->owner, records);
    return render_up(r);
}

static int answer_from_zone(struct step *step)
{
    ldns_rr_type type = ldns_rr_get_type(step->query->question);
    ldns_rr_list *records = ldns_pkt_answer(step->answer);
    size_t before = ldns_rr_list_rr_count(records);
    scope(hosted_node_free) Hosted__Node *node = NULL;
    int r = find_node(step, &node);

    if (r < 0)
        return err_up(r);
    ldns_pkt_set_aa(step->answer, true);
    if (is_delegation(step, node))
        return render_up(add_referral(step, node));
    if (names_managers(step, node))
        r = add_managers(step);
    else if (node)
        r = add_answer(step, node, type);
    else
        ldns_pkt_set_rcode(step->answer, LDNS_RCODE_NXDOMAIN);
    if (r < 0)
        return err_up(r);
    if (ldns_rr_list_rr_count(records) == before)
        return err_up(add_soa(step));
    if (type != LDNS_RR_TYPE_ANY && ldns_rr_get_type(ldns_rr_list_rr(records, before)) != type)
        step->next = ldns_rr_rdf(ldns_rr_list_rr(records, before), 0);
    return 0;
}

/* ---- hosted zones and built-in domains */

/* The longer domain wins. Where a namespace has a zone's name, tasks get its services. */
static bool prefers_builtin(const struct step *step)
{
    const State__Namespace *builtin = step->builtin.zone;
    const char *view = step->query->view;

    if (!builtin || (view && *builtin->vpc_id && !text_equals(view, DNS_VIEW_ALL) &&
                     !text_equals(view, builtin->vpc_id)))
        return false;
    if (step->zone && strlen(builtin->name) == strlen(step->zone->name))
        return view && step->builtin.is_service;
    return !step->zone || strlen(builtin->name) > strlen(step->zone->name);
}

static void answer_from_builtin(struct step *step)
{
    const ldns_pkt *found = step->builtin.packet;

    ldns_pkt_set_rcode(step->answer, (uint8_t)ldns_pkt_get_rcode(found));
    copy_records(ldns_pkt_answer(found), NULL, ldns_pkt_answer(step->answer));
    copy_records(ldns_pkt_authority(found), NULL, ldns_pkt_authority(step->answer));
}

static int resolve_step(struct step *step, bool is_first)
{
    const struct hosted_query *query = step->query;
    int r = hosted_zone_for(query->routing.txn, step->name, query->view, &step->zone);

    if (r == 0 || (r == TABLE_ABSENT && !is_first))
        r = query->look_up_builtin(query->context, step->name, &step->builtin);
    if (r != 0)
        return render_up(r);
    if (!prefers_builtin(step))
        return step->zone ? render_up(answer_from_zone(step)) : 0;
    if (is_first)
        return TABLE_ABSENT;
    answer_from_builtin(step);
    return 0;
}

/* A loop gets what was found, and no error: workers take SERVFAIL for the failure of a manager. */
int dns_hosted_answer(struct hosted_query *query, ldns_pkt *answer)
{
    const ldns_rdf *owner = ldns_rr_owner(query->question);

    for (int hops = 0; owner; hops++) {
        scope(step_fini) struct step step = {query, answer, owner, .name = dns_name_text(owner)};
        int r = resolve_step(&step, hops == 0);

        owner = hops < CNAME_HOPS ? step.next : NULL;
        if (step.next && !owner)
            r = add_soa(&step);
        if (r != 0)
            return render_up(r);
    }
    ldns_pkt_set_ancount(answer, (uint16_t)ldns_rr_list_rr_count(ldns_pkt_answer(answer)));
    ldns_pkt_set_nscount(answer, (uint16_t)ldns_rr_list_rr_count(ldns_pkt_authority(answer)));
    ldns_pkt_set_arcount(answer, (uint16_t)ldns_rr_list_rr_count(ldns_pkt_additional(answer)));
    return 0;
}
