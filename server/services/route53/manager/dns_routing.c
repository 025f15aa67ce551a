#include "server/services/route53/manager/dns_routing.h"

#include "proto/limits/route53.h"
#include "server/api/cloudmap/names.h"
#include "server/base/text.h"
#include "server/services/route53/api/rdata.h"

enum {
    MULTIVALUE_ANSWERS = 8, /* As in Route 53. */
    ALIASES = 32, /* Aliases of records that one query follows. Further ones lead to nothing. */
};

/* Records without an owner. */
struct choice {
    ldns_rr_list *records;
    bool is_healthy;
};

static struct choice choice_new(void)
{
    struct choice choice = {ldns_rr_list_new(), false};

    mem_must_have(choice.records);
    return choice;
}

static void choice_fini_scoped(struct choice *choice)
{
    ldns_rr_list_deep_free(choice->records);
}

static void move_records(ldns_rr_list *from, ldns_rr_list *to)
{
    must_do(ldns_rr_list_cat(to, from));
    ldns_rr_list_set_rr_count(from, 0);
}

/* ldns takes the value as one opaque field, except that a CNAME's target must be readable. */
static void add_record(struct choice *choice, const char *type_name, int64_t ttl_s,
                       const char *value)
{
    const struct rdata_type *type = rdata_type_named(type_name);
    scope(buffer_fini) struct buffer wire = {0};
    ldns_rr *record;

    if (!value || !rdata_encode(type, value, &wire))
        return;
    record = ldns_rr_new();
    mem_must_have(record);
    ldns_rr_set_type(record, type->number);
    ldns_rr_set_ttl(record, (uint32_t)ttl_s);
    must_do(ldns_rr_push_rdf(record, ldns_rdf_new_frm_data(type->number == LDNS_RR_TYPE_CNAME
                                                               ? LDNS_RDF_TYPE_DNAME
                                                               : LDNS_RDF_TYPE_UNKNOWN,
                                                           wire.len, wire.base)));
    must_do(ldns_rr_list_push_rr(choice->records, record));
}

/* ---- one record set */

static int choose(struct routing *routing, const Hosted__Node *node, ldns_rr_type type,
                  struct choice *out);

static int follow_to_balancer(struct routing *routing, const Route53__ResourceRecordSet *set,
                              const char *name, struct choice *out)
{
    const char *attribute = text_equals(set->type, "A") ? DISCOVERY_IPV4 : DISCOVERY_IPV6;
    State__Registry *balancer;
    int r = dns_balancer_find(routing->nodes, routing->txn, routing->now_ms, name, &balancer);

    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    for (size_t i = 0; i < balancer->n_instances; i++)
        add_record(out, set->type, balancer->dns->dns_records[0]->ttl,
                   discovery_attribute(balancer->instances[i], attribute));
    message_free(&balancer->base);
    if (!set->alias_target->evaluate_target_health)
        return 0;
    return err_up(dns_balancer_is_healthy(routing->nodes, routing->txn, name, &out->is_healthy));
}

static int follow_alias(struct routing *routing, const char *zone_id,
                        const Route53__ResourceRecordSet *set, struct choice *out)
{
    const char *balancer = alias_balancer_name(set->alias_target, zone_id);
    scope(hosted_node_free) Hosted__Node *target = NULL;
    int r;

    if (balancer)
        return err_up(follow_to_balancer(routing, set, balancer, out));
    if (++routing->alias_count > ALIASES)
        return 0;
    r = table_get_or_new(routing->txn, &hosted_node_table,
                         hosted_node_key(zone_id, set->alias_target->dns_name), &target);
    return err_up(r < 0 ? r : choose(routing, target, rdata_type_named(set->type)->number, out));
}

/* As in Route 53, a check that is new or disabled passes. One that was deleted checks nothing. */
static int apply_health_check(struct txn *txn, const char *id, struct choice *choice)
{
    scope(hosted_check_free) Hosted__Check *check = NULL;
    int r = table_get(txn, &hosted_check_table, key_text(id), &check);

    if (r == 0)
        choice->is_healthy &=
            (!check->verdict || check->verdict->passes) != check->config->inverted;
    return r < 0 ? err_up(r) : 0;
}

static int evaluate(struct routing *routing, const char *zone_id,
                    const Route53__ResourceRecordSet *set, struct choice *out)
{
    int r = set->alias_target ? follow_alias(routing, zone_id, set, out) : 0;

    for (size_t i = 0; i < set->n_resource_records; i++)
        add_record(out, set->type, set->ttl, set->resource_records[i]->value);
    out->is_healthy |= !set->alias_target || !set->alias_target->evaluate_target_health;
    out->is_healthy &= ldns_rr_list_rr_count(out->records) > 0;
    if (r == 0 && set->health_check_id)
        r = apply_health_check(routing->txn, set->health_check_id, out);
    return err_up(r);
}

/* ---- policies */

struct candidates {
    const Route53__ResourceRecordSet *sets[LIMIT_HOSTED_NODE_SETS];
    size_t count;
};

static uint32_t random_below(size_t bound)
{
    return (uint32_t)(((uint32_t)ldns_get_random() << 16 | ldns_get_random()) % bound);
}

/* Failover is weighted routing in which only the primary has a weight. */
static uint32_t weight_of(const Route53__ResourceRecordSet *set)
{
    return set->failover ? text_equals(set->failover, "PRIMARY") : (uint8_t)set->weight;
}

/* Remove a random candidate, by weight. Those without weight come last, and are equally likely. */
static const Route53__ResourceRecordSet *draw(struct candidates *candidates)
{
    const Route53__ResourceRecordSet **sets = candidates->sets, *set;
    size_t at = 0, total = 0;

    for (size_t i = 0; i < candidates->count; i++)
        total += weight_of(sets[i]);
    if (total == 0)
        at = random_below(candidates->count);
    else
        for (uint32_t lot = random_below(total);
             at + 1 < candidates->count && lot >= weight_of(sets[at]); at++)
            lot -= weight_of(sets[at]);
    set = sets[at];
    sets[at] = sets[--candidates->count];
    return set;
}

static int choose(struct routing *routing, const Hosted__Node *node, ldns_rr_type type,
                  struct choice *out)
{
    scope(choice_fini) struct choice fallback = choice_new();
    struct candidates candidates = {.count = 0};
    size_t wanted;
    int r = 0;

    for (size_t i = 0; i < node->n_sets && i < LIMIT_HOSTED_NODE_SETS; i++)
        if (rdata_type_named(node->sets[i]->type)->number == type)
            candidates.sets[candidates.count++] = node->sets[i];
    wanted =
        candidates.count > 0 && candidates.sets[0]->multi_value_answer ? MULTIVALUE_ANSWERS : 1;
    while (r == 0 && candidates.count > 0 && ldns_rr_list_rr_count(out->records) < wanted) {
        scope(choice_fini) struct choice one = choice_new();

        r = evaluate(routing, node->zone_id, draw(&candidates), &one);
        if (one.is_healthy)
            move_records(one.records, out->records);
        else if (ldns_rr_list_rr_count(fallback.records) < wanted)
            move_records(one.records, fallback.records);
    }
    out->is_healthy = ldns_rr_list_rr_count(out->records) > 0;
    if (!out->is_healthy)
        move_records(fallback.records, out->records);
    return err_up(r);
}

int routing_choose(struct routing *routing, const Hosted__Node *node, ldns_rr_type type,
                   const ldns_rdf *owner, ldns_rr_list *out)
{
    scope(choice_fini) struct choice choice = choice_new();
    int r = choose(routing, node, type, &choice);
    size_t count = ldns_rr_list_rr_count(choice.records), first = ldns_get_random();

    if (r != 0)
        return err_up(r);
    for (size_t i = 0; i < count; i++) { /* Clients use the first record, so vary it. */
        ldns_rr *record = ldns_rr_list_rr(choice.records, (first + i) % count);

        ldns_rr_set_owner(record, ldns_rdf_clone(owner));
        must_do(ldns_rr_list_push_rr(out, record));
    }
    ldns_rr_list_set_rr_count(choice.records, 0);
    return 0;
}
