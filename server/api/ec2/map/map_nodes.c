/* Load balancer nodes in the network map (map.h). */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "proto/codec/message.h"
#include "server/api/ec2/interfaces/vpc_choice.h"
#include "server/api/ec2/map/map.h"
#include "server/api/elbv2/configuration.h"
#include "server/api/elbv2/nodes.h"
#include "server/base/text.h"

struct balancer {
    State__LoadBalancer *record;
    struct vpc_choice network; /* Borrows from the record. */
    char *path;                /* The name by which its listeners refer to it. */
    bool is_encrypted;         /* The cluster encrypts tasks' traffic. */
};

struct nodes {
    struct txn *txn;
    Network__Layout *layout;
    struct balancer *balancers;
    size_t balancer_count;
};

static void nodes_fini(struct nodes *nodes)
{
    for (size_t i = 0; i < nodes->balancer_count; i++) {
        vpc_choice_fini(&nodes->balancers[i].network);
        load_balancer_record_free(nodes->balancers[i].record);
        free(nodes->balancers[i].path);
    }
    free(nodes->balancers);
}

static int read_balancers(struct nodes *nodes)
{
    scope(scan_fini) struct scan scan = scan_all(nodes->txn, &load_balancer_table);
    const State__LoadBalancer *record;

    while (scan_next(&scan, &record)) {
        struct balancer *balancer;

        nodes->balancers =
            mem_resize(nodes->balancers, nodes->balancer_count + 1, sizeof *balancer);
        balancer = &nodes->balancers[nodes->balancer_count++];
        balancer->record = scan_take(&scan);
        balancer->path = balancer_path(record);
        balancer->is_encrypted =
            nodes->layout->task_encryption == NETWORK__TASK_ENCRYPTION__ENCRYPTION_ON;
        scan.error = vpc_choice_read(nodes->txn, balancer_vpc_names(record), &balancer->network);
    }
    return err_up(scan.error);
}

/* Add a copy of `model` at this address, unless the node has one. */
static void add_listener(Network__Node *node, const char *address, const Network__Listener *model)
{
    Network__Listener *listener;

    for (size_t i = 0; i < node->n_listeners; i++)
        if (node->listeners[i]->port == model->port &&
            node->listeners[i]->open_port == model->open_port &&
            node->listeners[i]->udp == model->udp && !strcmp(node->listeners[i]->address, address))
            return;
    listener = (Network__Listener *)message_new(&network__listener__descriptor);
    *listener = *model;
    listener->address = mem_string(address);
    ADD(node, listeners, listener);
}

/* The overlay carries calls only to the ports that the map has. So with encryption it also has
 * those that admit everyone. Nodes filter each `port`, which needs groups. */
static Network__Listener model_of(const struct balancer *balancer,
                                  const Balancer__Listener *listener, bool udp)
{
    const Elbv2__CreateLoadBalancerRequest *spec = balancer->record->spec;
    const bool is_carried = balancer->is_encrypted && !text_starts_with(listener->address, "127.");
    Network__Listener model = NETWORK__LISTENER__INIT;

    model.udp = udp;
    if (listener->is_guarded || (is_carried && spec && spec->n_security_groups > 0))
        model.port = listener->port;
    else if (is_carried)
        model.open_port = listener->port;
    return model;
}

/* Each listener's own address comes first (server/model/network/shared_listeners.h). */
static void add_listeners(Network__Node *node, const struct balancer *balancer,
                          Balancer__Listener *const *served, size_t count, bool udp)
{
    for (size_t i = 0; i < count; i++) {
        const Balancer__Listener *listener = served[i];
        const Network__Listener model = model_of(balancer, listener, udp);

        if (strcmp(listener->load_balancer, balancer->path) != 0)
            continue;
        add_listener(node, listener->address, &model);
        if (*listener->shared_address)
            add_listener(node, listener->shared_address, &model);
        for (size_t j = 0; j < listener->n_floating_addresses; j++)
            add_listener(node, listener->floating_addresses[j], &model);
        if (*listener->ipv6_address)
            add_listener(node, listener->ipv6_address, &model);
    }
}

/* A network load balancer without groups is a member of the default group, so that its targets have
 * a way to allow its traffic. */
static Network__Node *node_new(const struct balancer *balancer, const State__Worker *worker)
{
    Network__Node *node = (Network__Node *)message_new(&network__node__descriptor);

    node->worker_seq = worker->seq;
    node->attachment = vpc_choice_attachment(&balancer->network, worker->zone);
    node->attachment->ipv6 = false;
    return node;
}

/* Return the addresses at which the worker serves load balancers, or NULL if it is not a node. */
static const char *node_addresses_if_active(const State__Worker *worker)
{
    return worker && worker->status != STATE__WORKER_STATUS__WORKER_INACTIVE
               ? node_addresses_of(worker)
               : NULL;
}

static int each_worker(void *context, struct txn *txn, uint64_t seq)
{
    struct nodes *nodes = context;
    scope(worker_record_free) State__Worker *worker = NULL;
    Balancer__Configuration *served = NULL;
    int r = table_worker(txn, seq, &worker);

    if (r == 0 && !node_addresses_if_active(worker))
        return WALK_CONTINUE;
    if (r == 0)
        r = configuration_read_listeners(txn, worker, &served);
    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    for (size_t i = 0; i < nodes->balancer_count; i++) {
        const struct balancer *balancer = &nodes->balancers[i];
        Network__Node *node;

        if (!balancer_has_zone(balancer->record, worker->zone))
            continue;
        node = node_new(balancer, worker);
        if (served) {
            add_listeners(node, balancer, served->listeners, served->n_listeners, false);
            add_listeners(node, balancer, served->udp_listeners, served->n_udp_listeners, true);
        }
        ADD(nodes->layout, nodes, node);
    }
    message_free((ProtobufCMessage *)served);
    return WALK_CONTINUE;
}

int map_add_nodes(struct txn *txn, Network__Layout *layout)
{
    struct nodes nodes = {.txn = txn, .layout = layout};
    int r = read_balancers(&nodes);

    if (r == 0 && nodes.balancer_count > 0)
        r = table_all_workers(txn, 0, each_worker, &nodes);
    nodes_fini(&nodes);
    return err_up(r);
}

static bool have_same_ipv6(const State__Worker *before, const State__Worker *after)
{
    const char *previous = node_ipv6_of(before), *current = node_ipv6_of(after);

    return previous && current ? strcmp(previous, current) == 0 : previous == current;
}

bool map_nodes_differ(const State__Worker *before, const State__Worker *after, bool with_ipv6)
{
    const char *previous = node_addresses_if_active(before),
               *current = node_addresses_if_active(after);

    if (!previous || !current)
        return previous != current;
    return strcmp(previous, current) != 0 || strcmp(before->zone, after->zone) != 0 ||
           (with_ipv6 && !have_same_ipv6(before, after));
}
