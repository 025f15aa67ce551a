#include "server/api/elbv2/configuration.h"

#include <errno.h>
#include <openssl/sha.h>
#include <stdlib.h>
#include <string.h>

#include "proto/codec/message.h"
#include "server/api/elbv2/attributes.h"
#include "server/api/elbv2/balancer/own_group.h"
#include "server/api/elbv2/configuration_floating.h"
#include "server/api/elbv2/configuration_group.h"
#include "server/api/elbv2/nodes.h"
#include "server/api/elbv2/words.h"
#include "server/base/hex.h"
#include "server/model/balancing/node_addresses.h"

struct reading {
    struct txn *txn;
    struct target_cache *cache;
    const State__Settings *settings;
    const State__Worker *node;
    const char *addresses;
    Balancer__Configuration *out;
    struct arns groups, certificates; /* Referenced by the node's listeners. */
};

/* ---- ARNs that listeners reference */

void arns_add(struct arns *arns, const char *arn)
{
    if (!arn || !*arn)
        return;
    arns->items = mem_resize(arns->items, arns->count + 1, sizeof *arns->items);
    arns->items[arns->count++] = mem_string(arn);
}

/* Sort the ARNs and remove duplicates. */
static void arns_sort_unique(struct arns *arns)
{
    size_t kept = 0;

    if (arns->count > 0)
        qsort(arns->items, arns->count, sizeof *arns->items, text_compare_indirect);
    for (size_t i = 0; i < arns->count; i++) {
        if (kept > 0 && strcmp(arns->items[kept - 1], arns->items[i]) == 0)
            free(arns->items[i]);
        else
            arns->items[kept++] = arns->items[i];
    }
    arns->count = kept;
}

static void arns_fini(struct arns *arns)
{
    for (size_t i = 0; i < arns->count; i++)
        free(arns->items[i]);
    free(arns->items);
}

static void collect_groups(struct reading *reading, size_t count, Elbv2__Action *const *actions)
{
    for (size_t i = 0; i < count; i++) {
        const Elbv2__ForwardActionConfig *forward = actions[i]->forward_config;

        arns_add(&reading->groups, actions[i]->target_group_arn);
        for (size_t j = 0; forward && j < forward->n_target_groups; j++)
            arns_add(&reading->groups, forward->target_groups[j]->target_group_arn);
    }
}

/* ---- listeners */

#define COPY_LIST(to, to_member, count, items)                                                     \
    do {                                                                                           \
        for (size_t at = 0; at < (count); at++)                                                    \
            ADD(to, to_member, (void *)message_copy(&(items)[at]->base));                          \
    } while (0)

static Balancer__Rule *rule_new(const State__ListenerRule *record)
{
    Balancer__Rule *rule = mem_new(Balancer__Rule);

    balancer__rule__init(rule);
    rule->id = mem_string(record->id);
    rule->priority = (uint32_t)record->spec->priority;
    COPY_LIST(rule, conditions, record->spec->n_conditions, record->spec->conditions);
    COPY_LIST(rule, actions, record->spec->n_actions, record->spec->actions);
    return rule;
}

static void fill_protocol(struct reading *reading, Balancer__Listener *listener,
                          const Elbv2__CreateListenerRequest *spec)
{
    listener->protocol = mem_string(spec->protocol ? spec->protocol : "HTTP");
    listener->ssl_policy = mem_string(spec->ssl_policy ? spec->ssl_policy : "");
    for (size_t i = 0; i < spec->n_alpn_policy; i++)
        ADD(listener, alpn_policy, mem_string(spec->alpn_policy[i]));
    for (size_t i = 0; i < spec->n_certificates; i++) {
        const char *arn = spec->certificates[i]->certificate_arn;

        ADD(listener, certificates, mem_string(arn ? arn : ""));
        arns_add(&reading->certificates, arn);
    }
}

static void add_listener(struct reading *reading, const State__LoadBalancer *balancer,
                         const State__Listener *record, bool is_guarded)
{
    const Elbv2__CreateListenerRequest *spec = record->spec;
    Balancer__Listener *listener;
    char address[NODE_ADDRESS_CHARS + 1], ipv6[NODE_IPV6_CHARS + 1];
    char shared[NODE_ADDRESS_CHARS + 1];

    if (!spec || !spec->has_port || !node_address_at(reading->addresses, balancer->place, address))
        return;
    listener = mem_new(Balancer__Listener);
    balancer__listener__init(listener);
    listener->seq = record->seq;
    listener->address = mem_string(address);
    if (balancer_is_dualstack(balancer) &&
        node_ipv6_at(reading->addresses, node_ipv6_of(reading->node), balancer->place, ipv6))
        listener->ipv6_address = mem_string(ipv6);
    if (node_address_shared(reading->addresses, shared) && balancer_may_float(balancer, shared))
        listener->shared_address = mem_string(shared);
    listener->port = (uint32_t)spec->port;
    listener->load_balancer = balancer_path(balancer);
    listener->is_guarded = is_guarded;
    fill_protocol(reading, listener, spec);
    COPY_LIST(listener, default_actions, spec->n_default_actions, spec->default_actions);
    collect_groups(reading, spec->n_default_actions, spec->default_actions);
    for (size_t i = 0; i < record->n_rules; i++) {
        ADD(listener, rules, rule_new(record->rules[i]));
        collect_groups(reading, record->rules[i]->spec->n_actions, record->rules[i]->spec->actions);
    }
    attributes_append(attributes_of_balancer(balancer->spec->type), balancer->attributes,
                      balancer->n_attributes, &listener->attributes, &listener->n_attributes);
    attributes_append(attributes_of_listener(spec->protocol), record->attributes,
                      record->n_attributes, &listener->attributes, &listener->n_attributes);
    if (protocol_has_udp(spec->protocol))
        ADD(reading->out, udp_listeners, (Balancer__Listener *)message_copy(&listener->base));
    if (protocol_has_tcp(spec->protocol))
        ADD(reading->out, listeners, listener);
    else
        balancer__listener__free_unpacked(listener, NULL);
}

static int add_balancer(struct reading *reading, const State__LoadBalancer *balancer)
{
    scope(scan_fini) struct scan scan = scan_listeners(reading->txn, balancer->seq);
    const State__Listener *record;
    bool is_guarded = false;

    scan.error = balancer_is_guarded(reading->txn, reading->settings, balancer, &is_guarded);
    while (scan_next(&scan, &record))
        add_listener(reading, balancer, record, is_guarded);
    return err_up(scan.error);
}

static int compare_endpoints(const void *a, const void *b)
{
    const Balancer__Listener *one = *(Balancer__Listener *const *)a;
    const Balancer__Listener *other = *(Balancer__Listener *const *)b;
    int by_address = strcmp(one->address, other->address);

    if (by_address != 0)
        return by_address;
    if (one->port != other->port)
        return one->port < other->port ? -1 : 1;
    return one->seq < other->seq ? -1 : one->seq > other->seq;
}

/* Keep only the oldest listener for each address and port. Return how many remain. */
static size_t drop_duplicates(Balancer__Listener **listeners, size_t count)
{
    size_t kept = 0;

    if (count > 0)
        qsort(listeners, count, sizeof(Balancer__Listener *), compare_endpoints);
    for (size_t i = 0; i < count; i++) {
        Balancer__Listener *listener = listeners[i];
        const Balancer__Listener *last = kept > 0 ? listeners[kept - 1] : NULL;

        if (last && last->port == listener->port && strcmp(last->address, listener->address) == 0)
            balancer__listener__free_unpacked(listener, NULL);
        else
            listeners[kept++] = listener;
    }
    return kept;
}

/* ---- the address that all nodes share */

static int compare_ages(const void *a, const void *b)
{
    const Balancer__Listener *one = *(Balancer__Listener *const *)a;
    const Balancer__Listener *other = *(Balancer__Listener *const *)b;

    return one->seq < other->seq ? -1 : one->seq > other->seq;
}

static bool is_taken(const Balancer__Listener *const *older, size_t count, uint32_t port)
{
    for (size_t i = 0; i < count; i++)
        if (older[i]->port == port && *older[i]->shared_address)
            return true;
    return false;
}

/* Leave each port of the shared address to the oldest listener that wants it, across all load
 * balancers. */
static void assign_shared_address(Balancer__Listener **listeners, size_t count,
                                  const char *addresses)
{
    char shared[NODE_ADDRESS_CHARS + 1];

    if (count == 0 || !node_address_shared(addresses, shared))
        return;
    qsort(listeners, count, sizeof(Balancer__Listener *), compare_ages);
    for (size_t i = 0; i < count; i++)
        if (is_taken((const Balancer__Listener *const *)listeners, i, listeners[i]->port))
            message_set_text(&listeners[i]->shared_address, mem_string(""));
}

/* ---- the whole configuration */

/* Derive a secret that all managers know, and nobody else. */
static char *cookie_key(const State__Settings *settings)
{
    static const char purpose[] = "cookies of load balancers";
    uint8_t digest[SHA256_DIGEST_LENGTH];
    scope(buffer_fini) struct buffer text = {0};
    char *key = mem_zeroed(1, sizeof digest + 1);

    buffer_append(&text, settings->ca_key.data, settings->ca_key.len);
    buffer_append_text(&text, settings->cluster);
    buffer_append_text(&text, purpose);
    SHA256(text.base, text.len, digest);
    hex_put(digest, sizeof digest / 2, key);
    return key;
}

static int read_listeners(struct reading *reading)
{
    Balancer__Configuration *out = reading->out;
    scope(scan_fini) struct scan scan = scan_all(reading->txn, &load_balancer_table);
    const State__LoadBalancer *record;

    while (scan_next(&scan, &record))
        if (record->spec && balancer_has_zone(record, reading->node->zone))
            scan.error = add_balancer(reading, record);
    if (scan.error < 0)
        return err_up(scan.error);
    out->n_listeners = drop_duplicates(out->listeners, out->n_listeners);
    out->n_udp_listeners = drop_duplicates(out->udp_listeners, out->n_udp_listeners);
    assign_shared_address(out->listeners, out->n_listeners, reading->addresses);
    assign_shared_address(out->udp_listeners, out->n_udp_listeners, reading->addresses);
    return err_up(configuration_float_listeners(reading->txn, out));
}

static int read_all(struct reading *reading)
{
    int r = read_listeners(reading);

    if (r < 0)
        return err_up(r);
    reading->out->cookie_key = cookie_key(reading->settings);
    arns_sort_unique(&reading->groups);
    arns_sort_unique(&reading->certificates);
    r = configuration_add_groups(reading->txn, reading->cache, reading->node, &reading->groups,
                                 reading->out);
    if (r == 0)
        r = configuration_add_certificates(reading->txn, &reading->certificates, reading->out);
    if (r == 0)
        r = configuration_add_challenges(reading->txn, reading->out);
    if (r == 0)
        r = configuration_add_floating(reading->txn, reading->node, reading->out);
    return err_up(r);
}

static int build_with(int (*fill)(struct reading *reading), struct reading *reading,
                      Balancer__Configuration **out)
{
    int r = 0;

    reading->out = mem_new(Balancer__Configuration);
    balancer__configuration__init(reading->out);
    reading->addresses = node_addresses_of(reading->node);
    if (reading->addresses)
        r = fill(reading);
    arns_fini(&reading->groups);
    arns_fini(&reading->certificates);
    if (r < 0) {
        balancer__configuration__free_unpacked(reading->out, NULL);
        return err_up(r);
    }
    *out = reading->out;
    return 0;
}

int configuration_read(struct txn *txn, struct target_cache *cache, const State__Settings *settings,
                       const State__Worker *node, Balancer__Configuration **out)
{
    struct reading reading = {.txn = txn, .cache = cache, .settings = settings, .node = node};

    return err_up(build_with(read_all, &reading, out));
}

int configuration_read_listeners(struct txn *txn, const State__Worker *node,
                                 Balancer__Configuration **out)
{
    scope(settings_record_free) State__Settings *settings = NULL;
    int r = table_settings(txn, &settings);
    struct reading reading = {.txn = txn, .settings = settings, .node = node};

    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    return err_up(build_with(read_listeners, &reading, out));
}
