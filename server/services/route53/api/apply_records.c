/* Applies a batch of changes to copies of the nodes, checks the result, and only then writes it. */
#include "proto/limits/route53.h"
#include "server/api/elbv2/dns_name.h"
#include "server/api/kit/tables_write.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/services/route53/api/apply.h"
#include "server/services/route53/api/names.h"
#include "server/services/route53/api/rdata.h"

enum { NS_TTL_S = 3600, SOA_TTL_S = 900, NEGATIVE_TTL_S = 15 };

#define refuse_batch(batch, ...) hosted_refuse((batch)->a, "InvalidChangeBatch", __VA_ARGS__)

struct batch {
    struct apply *a;
    Hosted__Zone *zone;
    Hosted__Node **nodes; /* Those that have been read, sorted by name. They may be empty. */
    size_t node_count;
};

static void batch_fini_scoped(struct batch *batch)
{
    for (size_t i = 0; i < batch->node_count; i++)
        hosted_node_free(batch->nodes[i]);
    free(batch->nodes);
}

static inline void set_free(Route53__ResourceRecordSet *set)
{
    route53__resource_record_set__free_unpacked(set, NULL);
}
SCOPED(Route53__ResourceRecordSet *, set_free);

/* The wording is Route 53's, which clients such as external-dns match. */
static int refuse_set(struct batch *batch, const char *action,
                      const Route53__ResourceRecordSet *set, const char *reason)
{
    return refuse_batch(batch, "Tried to %s resource record set [name='%s.', type='%s'] but %s",
                        action, set->name, set->type, reason);
}

/* The batch owns *out. */
static int load_node(struct batch *batch, const char *name, Hosted__Node **out)
{
    size_t low = 0, high = batch->node_count;
    int r;

    while (low < high) {
        size_t middle = (low + high) / 2;
        int order = strcmp(batch->nodes[middle]->name, name);

        if (order == 0) {
            *out = batch->nodes[middle];
            return 0;
        }
        if (order < 0)
            low = middle + 1;
        else
            high = middle;
    }
    r = table_get_or_new(batch->a->txn, &hosted_node_table, hosted_node_key(batch->zone->id, name),
                         out);
    if (r < 0)
        return err_up(r);
    text_set(&(*out)->zone_id, batch->zone->id);
    text_set(&(*out)->name, name);
    batch->nodes = mem_grow(batch->nodes, batch->node_count, sizeof(void *));
    memmove(batch->nodes + low + 1, batch->nodes + low,
            (batch->node_count++ - low) * sizeof(void *));
    batch->nodes[low] = *out;
    return 0;
}

/* ---- one change */

static bool is_complete(const Route53__ResourceRecordSet *set)
{
    if (!set || !set->name || !rdata_type_named(set->type))
        return false;
    for (size_t i = 0; i < set->n_resource_records; i++)
        if (!set->resource_records[i]->value)
            return false;
    return set->alias_target ? set->alias_target->dns_name && set->alias_target->hosted_zone_id
                             : set->n_resource_records > 0;
}

static int compare_values(const void *one, const void *other)
{
    return strcmp((*(Route53__ResourceRecord *const *)one)->value,
                  (*(Route53__ResourceRecord *const *)other)->value);
}

/* Return a copy in which all spellings of a record set are equal. The caller frees it. */
static Route53__ResourceRecordSet *canonical_set(const Route53__ResourceRecordSet *given)
{
    Route53__ResourceRecordSet *set = (void *)message_copy(&given->base);
    Route53__AliasTarget *alias = set->alias_target;

    message_set_text(&set->name, domain_canonical(set->name));
    set->has_multi_value_answer = set->multi_value_answer;
    if (alias) {
        message_set_text(&alias->dns_name, domain_canonical(alias->dns_name));
        message_set_text(&alias->hosted_zone_id,
                         mem_string(hosted_bare_id(alias->hosted_zone_id, HOSTED_ZONE_PREFIX)));
        alias->has_evaluate_target_health = true;
    } else {
        qsort(set->resource_records, set->n_resource_records, sizeof(void *), compare_values);
    }
    return set;
}

static bool is_in_zone(const char *name, const Hosted__Zone *zone)
{
    while (name && !text_equals(name, zone->name))
        name = domain_parent(name);
    return name != NULL;
}

/* Remove the record set with the type and identifier of `like`, and return it, or NULL. */
static Route53__ResourceRecordSet *remove_set(Hosted__Zone *zone, Hosted__Node *node,
                                              const Route53__ResourceRecordSet *like)
{
    for (size_t i = 0; i < node->n_sets; i++) {
        Route53__ResourceRecordSet *set = node->sets[i];

        if (record_set_compare(set, like->type, like->set_identifier) != 0)
            continue;
        memmove(node->sets + i, node->sets + i + 1, (--node->n_sets - i) * sizeof(void *));
        zone->set_count--;
        zone->set_bytes -= route53__resource_record_set__get_packed_size(set);
        return set;
    }
    return NULL;
}

/* Takes ownership of `set`. */
static void insert_set(Hosted__Zone *zone, Hosted__Node *node, Route53__ResourceRecordSet *set)
{
    size_t at = node->n_sets;

    ADD(node, sets, set);
    for (; at > 0 && record_set_compare(node->sets[at - 1], set->type, set->set_identifier) > 0;
         at--)
        node->sets[at] = node->sets[at - 1];
    node->sets[at] = set;
    zone->set_count++;
    zone->set_bytes += route53__resource_record_set__get_packed_size(set);
}

static int apply_one(struct batch *batch, const Route53__Change *change)
{
    scope(set_free) Route53__ResourceRecordSet *set = NULL, *old = NULL;
    Hosted__Node *node;
    int r;

    if (!is_complete(change->resource_record_set))
        return hosted_refuse_malformed(batch->a);
    set = canonical_set(change->resource_record_set);
    if (!domain_is_valid(set->name) || !is_in_zone(set->name, batch->zone))
        return refuse_batch(batch, "RRSet with DNS name %.253s. is not permitted in zone %s.",
                            set->name, batch->zone->name);
    r = load_node(batch, set->name, &node);
    if (r < 0)
        return err_up(r);
    old = remove_set(batch->zone, node, set);
    if (old && text_equals(change->action, "CREATE"))
        return refuse_set(batch, "create", set, "it already exists");
    if (!text_equals(change->action, "DELETE"))
        insert_set(batch->zone, node, steal(set));
    else if (!old)
        return refuse_set(batch, "delete", set, "it was not found");
    else if (!message_equals(&old->base, &set->base))
        return refuse_set(batch, "delete", set,
                          "the values provided do not match the current values");
    if (node->n_sets > LIMIT_HOSTED_NODE_SETS)
        return refuse_batch(batch, "%s must have at most %u record sets.", node->name,
                            LIMIT_HOSTED_NODE_SETS);
    return 0;
}

/* ---- the result */

/* Return why a node cannot have the record set at this position after the earlier ones, or NULL. */
static const char *conflict_at(const Hosted__Node *node, size_t at)
{
    const Route53__ResourceRecordSet *set = node->sets[at], *previous = node->sets[at - 1];
    bool is_third = at >= 2 && text_equals(set->type, node->sets[at - 2]->type);

    if (!text_equals(set->type, previous->type))
        return text_equals(set->type, "CNAME") || text_equals(previous->type, "CNAME")
                   ? "a CNAME cannot share its name with other types, or be at the zone's apex"
                   : NULL;
    if (set->has_weight != previous->has_weight || !set->failover != !previous->failover ||
        set->multi_value_answer != previous->multi_value_answer)
        return "all record sets of one type must have the same routing policy";
    if (set->failover && (is_third || text_equals(set->failover, previous->failover)))
        return "a type can have only one PRIMARY and one SECONDARY record set";
    return NULL;
}

static int check_node(struct batch *batch, const Hosted__Node *node)
{
    bool is_apex = text_equals(node->name, batch->zone->name);

    for (size_t i = 1; i < node->n_sets; i++) {
        const char *conflict = conflict_at(node, i);

        if (conflict)
            return refuse_batch(batch, "The records of %s conflict: %s.", node->name, conflict);
    }
    if (is_apex != (hosted_node_set(node, "SOA") != NULL))
        return refuse_batch(batch, "A HostedZone must contain exactly one SOA record.");
    if (is_apex && !hosted_node_set(node, "NS"))
        return refuse_batch(
            batch, "A HostedZone must contain at least one NS record for the zone itself.");
    if (hosted__node__get_packed_size(node) > LIMIT_HOSTED_NODE_BYTES)
        return refuse_batch(batch, "The records of %s must have at most %u bytes.", node->name,
                            LIMIT_HOSTED_NODE_BYTES);
    return 0;
}

static int check_balancer_alias(struct batch *batch, const Route53__ResourceRecordSet *set,
                                const char *name)
{
    scope(load_balancer_record_free) State__LoadBalancer *balancer = NULL;
    int r = balancer_by_dns_name(batch->a->txn, name, &balancer);

    if (r == TABLE_ABSENT)
        return refuse_set(batch, "create", set,
                          "its AliasTarget is neither a load balancer of this cluster nor in the "
                          "same hosted zone. Use a CNAME for other targets");
    if (r == 0 && !text_equals(set->type, "A") && !text_equals(set->type, "AAAA"))
        return refuse_set(batch, "create", set,
                          "an alias of a load balancer must have the type A or AAAA");
    return err_up(r);
}

static int check_alias(struct batch *batch, const Route53__ResourceRecordSet *set)
{
    const char *balancer = alias_balancer_name(set->alias_target, batch->zone->id);
    Hosted__Node *target;
    int r;

    if (balancer)
        return out_up(check_balancer_alias(batch, set, balancer));
    r = load_node(batch, set->alias_target->dns_name, &target);
    if (r == 0 && (text_equals(target->name, set->name) || !hosted_node_set(target, set->type)))
        return refuse_set(batch, "create", set,
                          "its AliasTarget is not another record of that type in the zone");
    return err_up(r);
}

/* Only new record sets are checked: what they refer to may be deleted later, as in AWS. */
static int check_references(struct batch *batch, const Route53__Change *change)
{
    scope(set_free) Route53__ResourceRecordSet *set = NULL;
    const char *check_id = change->resource_record_set->health_check_id;
    int r;

    if (text_equals(change->action, "DELETE"))
        return 0;
    r = check_id ? table_has(batch->a->txn, &hosted_check_table, key_text(check_id)) : 0;
    if (r == TABLE_ABSENT)
        return hosted_refuse(batch->a, "NoSuchHealthCheck",
                             "A health check with id %.64s does not exist.", check_id);
    if (r < 0 || !change->resource_record_set->alias_target)
        return err_up(r);
    set = canonical_set(change->resource_record_set);
    return out_up(check_alias(batch, set));
}

static int write_node(struct txn *txn, const Hosted__Node *node)
{
    int r;

    if (node->n_sets > 0)
        return err_up(table_put(txn, &hosted_node_table, node));
    r = table_has(txn, &hosted_node_table, table_key(&hosted_node_table, node));
    if (r == 0)
        r = table_del(txn, &hosted_node_table, node);
    return r < 0 ? err_up(r) : 0;
}

int hosted_records_change(struct apply *a, Hosted__Zone *zone, const Route53__ChangeBatch *changes)
{
    scope(batch_fini) struct batch batch = {.a = a, .zone = zone};
    int r = 0;

    for (size_t i = 0; i < changes->n_changes && r == 0; i++)
        r = apply_one(&batch, changes->changes[i]);
    for (size_t i = 0; i < batch.node_count && r == 0; i++)
        r = check_node(&batch, batch.nodes[i]);
    for (size_t i = 0; i < changes->n_changes && r == 0; i++)
        r = check_references(&batch, changes->changes[i]);
    if (r == 0 &&
        (zone->set_count > LIMIT_HOSTED_ZONE_SETS || zone->set_bytes > LIMIT_HOSTED_ZONE_BYTES))
        return refuse_batch(&batch,
                            "A hosted zone must have at most %u record sets, of %u bytes together.",
                            LIMIT_HOSTED_ZONE_SETS, LIMIT_HOSTED_ZONE_BYTES);
    for (size_t i = 0; i < batch.node_count && r == 0; i++)
        r = write_node(a->txn, batch.nodes[i]);
    return out_up(r);
}

/* ---- a new zone */

static Route53__ResourceRecordSet *set_new(const char *name, const char *type, int64_t ttl_s)
{
    Route53__ResourceRecordSet *set = ROUTE53_NEW(resource_record_set);

    set->name = mem_string(name);
    set->type = mem_string(type);
    SET(set, ttl, ttl_s);
    return set;
}

/* Takes ownership of `value`. */
static void add_value(Route53__ResourceRecordSet *set, char *value)
{
    Route53__ResourceRecord *record = ROUTE53_NEW(resource_record);

    record->value = value;
    ADD(set, resource_records, record);
}

int hosted_records_create_apex(struct apply *a, Hosted__Zone *zone)
{
    scope(hosted_node_free) Hosted__Node *apex = (void *)message_new(&hosted__node__descriptor);
    Route53__ResourceRecordSet *ns = set_new(zone->name, "NS", NS_TTL_S);
    Route53__ResourceRecordSet *soa = set_new(zone->name, "SOA", SOA_TTL_S);

    for (unsigned i = 0; i < HOSTED_NAME_SERVERS; i++) {
        scope(text_free) char *server = hosted_name_server(zone->name, i);

        add_value(ns, domain_for_response(server));
    }
    add_value(soa, mem_format("%s hostmaster.%s. 1 7200 900 1209600 %d",
                              ns->resource_records[0]->value, zone->name, NEGATIVE_TTL_S));
    text_set(&apex->zone_id, zone->id);
    text_set(&apex->name, zone->name);
    insert_set(zone, apex, ns);
    insert_set(zone, apex, soa);
    return err_up(write_node(a->txn, apex));
}
