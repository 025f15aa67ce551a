#include "server/api/operator/services/service_addresses.h"

#include <ctype.h>
#include <errno.h>

#include "server/api/cloudmap/tables.h"
#include "server/api/elbv2/nodes.h"
#include "server/api/elbv2/words.h"
#include "server/api/operator/addresses/api.h"
#include "server/model/balancing/node_addresses.h"

struct entrances {
    State__Listener **listeners;
    size_t n_listeners;
    char *common;            /* A floating address, or the one that nodes share; or NULL. */
    uint64_t *floating_seqs; /* The load balancers that may be served there. */
    size_t n_floating_seqs;
};

static int find_shared(void *context, struct txn *txn, uint64_t seq)
{
    struct entrances *entrances = context;
    scope(worker_record_free) State__Worker *worker = NULL;
    char shared[NODE_ADDRESS_CHARS + 1];
    int r = table_worker(txn, seq, &worker);

    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    if (worker->status == STATE__WORKER_STATUS__WORKER_INACTIVE || !node_addresses_of(worker))
        return WALK_CONTINUE;
    if (node_address_shared(node_addresses_of(worker), shared))
        entrances->common = mem_string(shared);
    return WALK_STOP;
}

static int find_common(struct txn *txn, struct entrances *entrances)
{
    scope(scan_fini) struct scan scan = scan_all(txn, &floating_address_table);
    const Operator__FloatingAddress *floating;

    if (!scan_next(&scan, &floating))
        return err_up(scan.error ? scan.error : table_all_workers(txn, 0, find_shared, entrances));
    entrances->common = mem_string(floating->address);
    return 0;
}

static int find_floating(struct txn *txn, struct entrances *entrances)
{
    scope(scan_fini) struct scan scan = scan_all(txn, &load_balancer_table);
    const State__LoadBalancer *balancer;

    while (scan_next(&scan, &balancer))
        if (balancer_may_float(balancer, entrances->common))
            ADD(entrances, floating_seqs, balancer->seq);
    return err_up(scan.error);
}

int entrances_read(struct txn *txn, struct entrances **out)
{
    scope(entrances_free) struct entrances *entrances = mem_new(struct entrances);
    scope(scan_fini) struct scan scan = scan_all(txn, &listener_table);
    const State__Listener *listener;

    while (scan_next(&scan, &listener))
        ADD(entrances, listeners, scan_take(&scan));
    if (scan.error == 0 && entrances->n_listeners > 0)
        scan.error = find_common(txn, entrances);
    if (scan.error == 0 && entrances->common)
        scan.error = find_floating(txn, entrances);
    if (scan.error == 0)
        *out = steal(entrances);
    return err_up(scan.error);
}

void entrances_free(struct entrances *entrances)
{
    if (!entrances)
        return;
    for (size_t i = 0; i < entrances->n_listeners; i++)
        listener_record_free(entrances->listeners[i]);
    free(entrances->listeners);
    free(entrances->common);
    free(entrances->floating_seqs);
    free(entrances);
}

/* Takes ownership of `address`. */
static void add_address(Operator__ServiceCondition *report, char *address)
{
    if (text_in_array(address, report->addresses, report->n_addresses))
        free(address);
    else
        ADD(report, addresses, address);
}

/* ---- listeners */

static bool may_float(const struct entrances *entrances, const State__Listener *listener)
{
    for (size_t i = 0; i < entrances->n_floating_seqs; i++)
        if (entrances->floating_seqs[i] == listener->load_balancer_seq)
            return true;
    return false;
}

/* Each port of the common address belongs to the oldest listener that may have it. */
static bool has_common_address(const struct entrances *entrances, const State__Listener *listener)
{
    for (size_t i = 0; i < entrances->n_listeners; i++) {
        const State__Listener *other = entrances->listeners[i];
        const char *ours = listener->spec->protocol, *theirs = other->spec->protocol;

        if (other->seq < listener->seq && other->spec->port == listener->spec->port &&
            ((protocol_has_tcp(ours) && protocol_has_tcp(theirs)) ||
             (protocol_has_udp(ours) && protocol_has_udp(theirs))) &&
            may_float(entrances, other))
            return false;
    }
    return may_float(entrances, listener);
}

static bool forwards_to(Elbv2__Action *const *actions, size_t count,
                        const State__TargetGroup *group)
{
    const Elbv2__ForwardActionConfig *forward = count > 0 ? actions[0]->forward_config : NULL;

    for (size_t i = 0; forward && i < forward->n_target_groups; i++)
        if (text_equals(balancing_arn_parse(forward->target_groups[i]->target_group_arn).id,
                        group->id))
            return true;
    return false;
}

bool listener_forwards_to(const State__Listener *listener, const State__TargetGroup *group)
{
    for (size_t i = 0; i < listener->n_rules; i++)
        if (forwards_to(listener->rules[i]->spec->actions, listener->rules[i]->spec->n_actions,
                        group))
            return true;
    return forwards_to(listener->spec->default_actions, listener->spec->n_default_actions, group);
}

/* `rule` is NULL for the default rule. The caller frees the result. */
static char *url_of(const Elbv2__CreateListenerRequest *listener,
                    const Elbv2__CreateRuleRequest *rule, const char *host)
{
    const char *path = "";
    char *url;

    for (size_t i = 0; rule && i < rule->n_conditions; i++) {
        const Elbv2__RuleCondition *condition = rule->conditions[i];

        if (condition->host_header_config && condition->host_header_config->n_values > 0)
            host = condition->host_header_config->values[0];
        if (condition->path_pattern_config && condition->path_pattern_config->n_values > 0)
            path = condition->path_pattern_config->values[0];
    }
    url = mem_format("%s://%s:%d%.*s", listener->protocol, host, listener->port,
                     *path == '/' ? (int)strcspn(path, "*?") : 0, path);
    for (char *letter = url; *letter != ':'; letter++)
        *letter = (char)tolower((unsigned char)*letter);
    return url;
}

static void add_listener(const State__Listener *listener, const State__TargetGroup *group,
                         const char *host, Operator__ServiceCondition *report)
{
    if (forwards_to(listener->spec->default_actions, listener->spec->n_default_actions, group))
        add_address(report, url_of(listener->spec, NULL, host));
    for (size_t i = 0; i < listener->n_rules; i++) {
        const Elbv2__CreateRuleRequest *rule = listener->rules[i]->spec;

        if (forwards_to(rule->actions, rule->n_actions, group))
            add_address(report, url_of(listener->spec, rule, host));
    }
}

static int add_group(const struct render *render, const struct entrances *entrances, uint64_t seq,
                     Operator__ServiceCondition *report)
{
    scope(target_group_record_free) State__TargetGroup *group = NULL;
    scope(load_balancer_record_free) State__LoadBalancer *balancer = NULL;
    scope(text_free) char *dns_name = NULL;
    int r = table_get(render->txn, &target_group_table, key_number(seq), &group);

    if (r == 0) {
        ADD(report, target_group_arns, target_group_arn(render->settings, group));
        r = table_get(render->txn, &load_balancer_table, key_number(group->load_balancer_seq),
                      &balancer);
    }
    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    dns_name = balancer_dns_name(render->settings, balancer);
    for (size_t i = 0; i < entrances->n_listeners; i++) {
        const State__Listener *listener = entrances->listeners[i];

        if (listener->load_balancer_seq == balancer->seq)
            add_listener(listener, group,
                         has_common_address(entrances, listener) ? entrances->common : dns_name,
                         report);
    }
    return 0;
}

/* ---- names */

static int add_name(struct txn *txn, uint64_t registry_seq, Operator__ServiceCondition *report)
{
    scope(registry_record_free) State__Registry *registry = NULL;
    scope(namespace_record_free) State__Namespace *space = NULL;
    int r = table_get(txn, &registry_table, key_number(registry_seq), &registry);

    if (r == 0)
        r = table_get(txn, &namespace_table, key_number(registry->namespace_seq), &space);
    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    if (registry->endpoint && !registry->is_retired)
        add_address(report,
                    mem_format("%s:%u", registry->endpoint->dns_name, registry->endpoint->port));
    else if (registry->dns)
        add_address(report, mem_format("%s.%s", registry->name, space->name));
    return 0;
}

int service_add_addresses(const struct render *render, const struct entrances *entrances,
                          const State__Service *service, Operator__ServiceCondition *report)
{
    int r = 0;

    for (size_t i = 0; i < service->n_target_group_seqs && r == 0; i++)
        r = add_group(render, entrances, service->target_group_seqs[i], report);
    if (r == 0 && service->registry_seq)
        r = add_name(render->txn, service->registry_seq, report);
    for (size_t i = 0; i < service->n_endpoint_seqs && r == 0; i++)
        r = add_name(render->txn, service->endpoint_seqs[i], report);
    return err_up(r);
}
