#include "server/api/ecs/express/address.h"

#include <errno.h>
#include <string.h>

#include "server/api/elbv2/nodes.h"
#include "server/model/balancing/node_addresses.h"

enum {
    HTTP_PORT = 80,
    FIRST_PORT = 8080, /* An unprivileged port. */
    PORT_MAX = 65535,
    ENDPOINTS_MAX = 10,
};

/* ---- live nodes */

struct nodes {
    char **addresses; /* In the format of the workers' attribute. */
    size_t n_addresses;
    /* Only nodes that serve this load balancer are collected. */
    const State__LoadBalancer *balancer;
};

static void nodes_fini_scoped(struct nodes *nodes)
{
    for (size_t i = 0; i < nodes->n_addresses; i++)
        free(nodes->addresses[i]);
    free(nodes->addresses);
}

static int each_worker(void *context, struct txn *txn, uint64_t seq)
{
    struct nodes *nodes = context;
    scope(worker_record_free) State__Worker *worker = NULL;
    scope(worker_usage_record_free) State__WorkerUsage *usage = NULL;
    int r = table_worker(txn, seq, &worker);

    if (r == 0)
        r = table_worker_usage(txn, seq, &usage);
    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    if (usage->connected && node_addresses_of(worker) &&
        balancer_has_zone(nodes->balancer, worker->zone))
        ADD(nodes, addresses, mem_string(node_addresses_of(worker)));
    return WALK_CONTINUE;
}

/* ---- choosing a port */

struct choice {
    const struct nodes *nodes;
    const State__LoadBalancer *balancer;
    struct txn *txn;
    int32_t port;
    bool is_taken;
};

/* Return whether some node uses one address for both load balancers. Without any nodes, assume that
 * one will. */
static bool share_address(const struct nodes *nodes, uint32_t place, uint32_t other)
{
    for (size_t i = 0; i < nodes->n_addresses; i++) {
        char shared[NODE_ADDRESS_CHARS + 1], one[NODE_ADDRESS_CHARS + 1],
            two[NODE_ADDRESS_CHARS + 1];

        if (node_address_shared(nodes->addresses[i], shared) ||
            (node_address_at(nodes->addresses[i], place, one) &&
             node_address_at(nodes->addresses[i], other, two) && strcmp(one, two) == 0))
            return true;
    }
    return nodes->n_addresses == 0;
}

static int check_listeners(struct choice *choice, uint64_t balancer_seq)
{
    scope(scan_fini) struct scan scan = scan_listeners(choice->txn, balancer_seq);
    const State__Listener *record;

    while (!choice->is_taken && scan_next(&scan, &record))
        choice->is_taken = record->spec->port == choice->port;
    return err_up(scan.error);
}

static int check_port_taken(struct choice *choice)
{
    scope(scan_fini) struct scan scan = scan_all(choice->txn, &load_balancer_table);
    const State__LoadBalancer *record;

    while (!choice->is_taken && scan_next(&scan, &record))
        if (record->seq != choice->balancer->seq &&
            share_address(choice->nodes, choice->balancer->place, record->place))
            scan.error = check_listeners(choice, record->seq);
    return err_up(scan.error);
}

/* A lab's nodes are on loopback and run as users who may not bind port 80. */
static bool are_lab_nodes(const struct nodes *nodes)
{
    return nodes->n_addresses > 0 && strncmp(nodes->addresses[0], "127.", 4) == 0;
}

static int nodes_read(struct txn *txn, const State__LoadBalancer *balancer, struct nodes *out)
{
    out->balancer = balancer;
    return err_up(table_all_workers(txn, 0, each_worker, out));
}

int address_choose_port(struct txn *txn, const State__LoadBalancer *balancer, int32_t *out)
{
    scope(nodes_fini) struct nodes nodes = {0};
    int r = nodes_read(txn, balancer, &nodes);
    struct choice choice = {&nodes, balancer, txn, HTTP_PORT, are_lab_nodes(&nodes)};

    if (r == 0 && !choice.is_taken)
        r = check_port_taken(&choice);
    for (int32_t port = FIRST_PORT; r == 0 && choice.is_taken && port <= PORT_MAX; port++) {
        choice.port = port;
        choice.is_taken = false;
        r = check_port_taken(&choice);
    }
    if (r == 0)
        *out = choice.port;
    return err_up(r);
}

/* ---- endpoints */

static void add_endpoint(const State__Listener *listener, const char *host,
                         Ecs__ExpressGatewayServiceConfiguration *out)
{
    Ecs__IngressPathSummary *path = mem_new(Ecs__IngressPathSummary);
    bool is_secure = strcmp(listener->spec->protocol, "HTTPS") == 0;

    ecs__ingress_path_summary__init(path);
    path->access_type = mem_string("PUBLIC");
    if (listener->spec->port == (is_secure ? 443 : HTTP_PORT))
        path->endpoint = mem_format("http%s://%s", is_secure ? "s" : "", host);
    else
        path->endpoint =
            mem_format("http%s://%s:%d", is_secure ? "s" : "", host, listener->spec->port);
    ADD(out, ingress_paths, path);
}

int address_append(struct render *render, const struct express *express,
                   Ecs__ExpressGatewayServiceConfiguration *out)
{
    scope(nodes_fini) struct nodes nodes = {0};
    scope(text_free) char *name = NULL;
    char host[NODE_ADDRESS_CHARS + 1];
    int r;

    if (!express->balancer || !express->listener)
        return 0;
    r = nodes_read(render->txn, express->balancer, &nodes);
    if (r < 0)
        return err_up(r);
    if (nodes.n_addresses > 0 && node_address_shared(nodes.addresses[0], host) &&
        balancer_may_float(express->balancer, host)) {
        add_endpoint(express->listener, host, out);
        return 0;
    }
    name = balancer_dns_name(render->settings, express->balancer);
    add_endpoint(express->listener, name, out);
    for (size_t i = 0; i < nodes.n_addresses && i < ENDPOINTS_MAX; i++)
        if (node_address_at(nodes.addresses[i], express->balancer->place, host))
            add_endpoint(express->listener, host, out);
    return 0;
}
