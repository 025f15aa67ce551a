#include "server/lab/network/conditions/conditions.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/list.h"
#include "server/base/mem.h"
#include "server/base/must.h"

/* A rule, with the data that it points to. */
struct entry {
    struct list link;
    unsigned key;
    struct traffic_rule rule;
    struct target targets[2];
    struct latencies latencies;
};

struct conditions {
    const struct layout *layout;
    struct latencies latencies;
    struct list entries; /* Oldest first. */
    unsigned dark_zones;
};

/* ---- peers */

struct traffic_peer traffic_peer_of_task(const struct lab_task *task)
{
    struct traffic_peer peer = {
        .kind = TRAFFIC_PEER_TASK,
        .node = task->node,
        .is_container = task->spec && *task->spec->runtime,
    };

    snprintf(peer.id, sizeof peer.id, "%s", task->id);
    snprintf(peer.service, sizeof peer.service, "%s", task->service);
    return peer;
}

int traffic_peer_compare(const struct traffic_peer *a, const struct traffic_peer *b)
{
    if (a->kind != b->kind)
        return a->kind < b->kind ? -1 : 1;
    if (a->node != b->node)
        return a->node < b->node ? -1 : 1;
    return strcmp(a->id, b->id);
}

bool traffic_peer_equals(const struct traffic_peer *a, const struct traffic_peer *b)
{
    return traffic_peer_compare(a, b) == 0;
}

/* ---- rules */

static bool target_matches(const struct target *target, const struct traffic_peer *peer)
{
    struct lab_task task = {.id = peer->id, .service = peer->service, .node = peer->node};

    if (peer->kind == TRAFFIC_PEER_TASK)
        return target_has_task(target, &task);
    return peer->kind != TRAFFIC_PEER_OUTSIDE && !target_is_of_tasks(target) &&
           target->nodes[peer->node];
}

static bool end_matches(struct rule_end end, const struct traffic_peer *peer)
{
    if (end.kind == RULE_TARGET)
        return target_matches(end.target, peer);
    return peer->kind ==
           (end.kind == RULE_BALANCERS ? TRAFFIC_PEER_BALANCER : TRAFFIC_PEER_OUTSIDE);
}

static bool ends_match(const struct traffic_rule *rule, const struct traffic_peer *a,
                       const struct traffic_peer *b)
{
    /* A load balancer's clients may be anywhere, so it must not serve an isolated task even nearby.
     */
    if (rule->isolates && b->kind == TRAFFIC_PEER_BALANCER)
        return end_matches(rule->a, a);
    return end_matches(rule->a, a) &&
           (rule->b.kind == RULE_OTHERS ? !end_matches(rule->a, b) : end_matches(rule->b, b));
}

bool traffic_rule_applies(const struct traffic_rule *rule, const struct traffic_peer *from,
                          const struct traffic_peer *to)
{
    if (rule->latencies || rule->http.kind || traffic_peer_equals(from, to) ||
        !(from->kind == TRAFFIC_PEER_NODE ? rule->affects_links : rule->affects_tasks))
        return false;
    return ends_match(rule, from, to) || (!rule->one_way && ends_match(rule, to, from));
}

bool traffic_rule_applies_between(const struct traffic_rule *rule, const struct traffic_peer *a,
                                  const struct traffic_peer *b)
{
    return traffic_rule_applies(rule, a, b) || traffic_rule_applies(rule, b, a);
}

static uint64_t round_trip_us(const struct latencies *latencies, const struct layout *layout,
                              const struct traffic_peer *from, const struct traffic_peer *to)
{
    if (from->kind == TRAFFIC_PEER_OUTSIDE || to->kind == TRAFFIC_PEER_OUTSIDE)
        return 0;
    return latencies->round_trip_us[layout->nodes[from->node].zone][layout->nodes[to->node].zone];
}

bool traffic_rule_touches(const struct traffic_rule *rule, const struct layout *layout,
                          const struct traffic_peer *from, const struct traffic_peer *to)
{
    return rule->latencies ? round_trip_us(rule->latencies, layout, from, to) > 0
                           : traffic_rule_applies(rule, from, to);
}

static bool has_port(const struct traffic_rule *rule, uint16_t port)
{
    return !rule->port || rule->port == port;
}

static bool has_http_fault(const struct traffic_rule *rule, const struct traffic_peer *caller,
                           const struct traffic_peer *callee)
{
    const struct traffic_peer *target = http_fault_is_of_aws(&rule->http) ? caller : callee;

    return rule->http.kind && target->kind == TRAFFIC_PEER_TASK && end_matches(rule->a, target) &&
           has_port(rule, callee->port);
}

/* ---- conditions */

struct conditions *conditions_new(const struct layout *layout, const struct latencies *latencies)
{
    struct conditions *conditions = mem_new(struct conditions);

    conditions->layout = layout;
    conditions->latencies = *latencies;
    list_init(&conditions->entries);
    return conditions;
}

static void entry_free(struct entry *entry)
{
    list_remove(&entry->link);
    target_fini(&entry->targets[0]);
    target_fini(&entry->targets[1]);
    free(entry);
}

void conditions_free(struct conditions *conditions)
{
    if (!conditions)
        return;
    list_each (link, &conditions->entries)
        entry_free(list_entry(link, struct entry, link));
    free(conditions);
}

struct conditions *conditions_copy(const struct conditions *conditions)
{
    struct conditions *copy = conditions_new(conditions->layout, &conditions->latencies);

    copy->dark_zones = conditions->dark_zones;
    list_each (link, &conditions->entries) {
        const struct entry *entry = list_entry(link, struct entry, link);

        conditions_add(copy, entry->key, &entry->rule);
    }
    return copy;
}

static void *copy_of(const void *items, size_t count, size_t size)
{
    return items ? memcpy(mem_zeroed(count, size), items, count * size) : NULL;
}

/* Make `end` point to a copy of its target. */
static void copy_target(struct rule_end *end, size_t node_count, struct target *out)
{
    if (end->kind != RULE_TARGET)
        return;
    *out = *end->target;
    out->nodes = copy_of(out->nodes, node_count, sizeof *out->nodes);
    out->chosen = copy_of(out->chosen, out->chosen_count, sizeof *out->chosen);
    end->target = out;
}

void conditions_add(struct conditions *conditions, unsigned key, const struct traffic_rule *rule)
{
    struct entry *entry = mem_new(struct entry);

    entry->key = key;
    entry->rule = *rule;
    copy_target(&entry->rule.a, conditions->layout->node_count, &entry->targets[0]);
    copy_target(&entry->rule.b, conditions->layout->node_count, &entry->targets[1]);
    if (rule->latencies) {
        entry->latencies = *rule->latencies;
        entry->rule.latencies = &entry->latencies;
    }
    list_append(&conditions->entries, &entry->link);
}

void conditions_remove(struct conditions *conditions, unsigned key)
{
    list_each (link, &conditions->entries) {
        struct entry *entry = list_entry(link, struct entry, link);

        if (entry->key == key)
            entry_free(entry);
    }
}

void conditions_each(const struct conditions *conditions, const struct traffic_peer *from,
                     const struct traffic_peer *to, uint16_t port, bool either_way,
                     void (*visit)(void *context, unsigned key), void *context)
{
    list_each (link, &conditions->entries) {
        const struct entry *entry = list_entry(link, struct entry, link);

        if (has_port(&entry->rule, port) &&
            (traffic_rule_touches(&entry->rule, conditions->layout, from, to) ||
             (either_way && traffic_rule_applies(&entry->rule, to, from))))
            visit(context, entry->key);
    }
}

uint16_t conditions_next_port(const struct conditions *conditions, uint16_t port)
{
    uint16_t next = 0;

    list_each (link, &conditions->entries) {
        const struct traffic_rule *rule = &list_entry(link, struct entry, link)->rule;

        if (!rule->http.kind && rule->port > port && (!next || rule->port < next))
            next = rule->port;
    }
    return next;
}

unsigned conditions_isolation(const struct conditions *conditions, const struct traffic_peer *peer)
{
    list_each (link, &conditions->entries) {
        const struct entry *entry = list_entry(link, struct entry, link);

        if (entry->rule.isolates && end_matches(entry->rule.a, peer))
            return entry->key;
    }
    return 0;
}

bool conditions_are_clear(const struct conditions *conditions)
{
    return list_is_empty(&conditions->entries) && latencies_are_none(&conditions->latencies) &&
           !conditions->dark_zones;
}

struct impairment conditions_impairment(const struct conditions *conditions,
                                        const struct traffic_peer *from,
                                        const struct traffic_peer *to)
{
    return conditions_impairment_at(conditions, from, to, 0);
}

struct impairment conditions_impairment_at(const struct conditions *conditions,
                                           const struct traffic_peer *from,
                                           const struct traffic_peer *to, uint16_t port)
{
    const struct latencies *latencies = &conditions->latencies;
    struct impairment impairment = {0};

    list_each (link, &conditions->entries) {
        const struct traffic_rule *rule = &list_entry(link, struct entry, link)->rule;

        if (rule->latencies)
            latencies = rule->latencies;
        else if (has_port(rule, port) && traffic_rule_applies(rule, from, to))
            impairment = impairment_add(impairment, rule->impairment);
    }
    impairment.delay_us += round_trip_us(latencies, conditions->layout, from, to) / 2;
    return impairment;
}

bool conditions_have_http_fault(const struct conditions *conditions,
                                const struct traffic_peer *caller,
                                const struct traffic_peer *callee)
{
    list_each (link, &conditions->entries)
        if (has_http_fault(&list_entry(link, struct entry, link)->rule, caller, callee))
            return true;
    return false;
}

unsigned conditions_draw_http_fault(const struct conditions *conditions,
                                    const struct traffic_peer *caller,
                                    const struct traffic_peer *callee, const char *request,
                                    struct rng *rng, const struct http_fault **out_fault)
{
    list_each (link, &conditions->entries) {
        const struct entry *entry = list_entry(link, struct entry, link);
        const struct http_fault *fault = &entry->rule.http;

        if (has_http_fault(&entry->rule, caller, callee) && http_fault_selects(fault, request) &&
            rng_below(rng, IMPAIRMENT_LOSS_ALL) < fault->share_ppm) {
            *out_fault = fault;
            return entry->key;
        }
    }
    return 0;
}

/* ---- serialization (pointers are packed too, but only indicate whether data follows) */

void conditions_pack(const struct conditions *conditions, struct buffer *out)
{
    buffer_append(out, &conditions->latencies, sizeof conditions->latencies);
    list_each (link, &conditions->entries) {
        const struct entry *entry = list_entry(link, struct entry, link);

        buffer_append(out, entry, sizeof *entry);
        for (const struct target *target = entry->targets; target < entry->targets + 2; target++) {
            if (target->nodes)
                buffer_append(out, target->nodes, conditions->layout->node_count * sizeof(bool));
            if (target->chosen)
                buffer_append(out, target->chosen, target->chosen_count * TARGET_ID_SIZE);
        }
    }
}

static void *consume(struct bytes *packed, size_t size)
{
    uint8_t *first = (uint8_t *)packed->base;

    must(size <= packed->len);
    *packed = (struct bytes){first + size, packed->len - size};
    return first;
}

struct conditions *conditions_unpack(const struct layout *layout, struct bytes packed)
{
    struct conditions *conditions;
    struct entry entry;

    memcpy(&entry.latencies, consume(&packed, sizeof entry.latencies), sizeof entry.latencies);
    conditions = conditions_new(layout, &entry.latencies);
    while (packed.len > 0) {
        memcpy(&entry, consume(&packed, sizeof entry), sizeof entry);
        for (struct target *target = entry.targets; target < entry.targets + 2; target++) {
            if (target->nodes)
                target->nodes = consume(&packed, layout->node_count * sizeof(bool));
            if (target->chosen)
                target->chosen = consume(&packed, target->chosen_count * TARGET_ID_SIZE);
        }
        entry.rule.a.target = &entry.targets[0];
        entry.rule.b.target = &entry.targets[1];
        if (entry.rule.latencies)
            entry.rule.latencies = &entry.latencies;
        conditions_add(conditions, entry.key, &entry.rule);
    }
    return conditions;
}

/* ---- gateways */

bool conditions_set_dark_zones(struct conditions *conditions, unsigned zones)
{
    bool has_changed = conditions->dark_zones != zones;

    conditions->dark_zones = zones;
    return has_changed;
}

static bool is_cut(const struct conditions *conditions, const struct traffic_peer *a,
                   const struct traffic_peer *b)
{
    return conditions_impairment(conditions, a, b).cut ||
           conditions_impairment(conditions, b, a).cut;
}

/* The gateway counts as a task without a service, on any of the zone's machines. */
bool conditions_reach_through(const struct conditions *conditions, const struct traffic_peer *task,
                              unsigned zone)
{
    const struct layout *layout = conditions->layout;

    for (size_t i = 0; i < layout->node_count && !(conditions->dark_zones & 1U << zone); i++) {
        const struct traffic_peer gateway = {.kind = TRAFFIC_PEER_TASK, .node = i};

        if (layout->nodes[i].zone == zone && !is_cut(conditions, task, &gateway) &&
            !is_cut(conditions, &gateway, &(struct traffic_peer){0}))
            return true;
    }
    return false;
}
