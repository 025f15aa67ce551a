#include "server/api/elbv2/coverage.h"

#include <errno.h>

#include "server/api/ecs/tables.h"
#include "server/api/elbv2/nodes.h"
#include "server/api/elbv2/words.h"
#include "server/model/balancing/node_addresses.h"
#include "server/model/task/attributes.h"

/* A listener's claim to a TCP or a UDP port. */
struct claim {
    struct coverage_gap gap;
    bool is_udp;
    bool is_served;
};

struct coverage {
    State__LoadBalancer **balancers;
    size_t n_balancers;
    State__Listener **listeners;
    size_t n_listeners;
    struct claim *claims; /* By port, and then the oldest first. */
    size_t n_claims;
    size_t unserved_count;
};

void coverage_free(struct coverage *coverage)
{
    if (!coverage)
        return;
    for (size_t i = 0; i < coverage->n_balancers; i++)
        load_balancer_record_free(coverage->balancers[i]);
    for (size_t i = 0; i < coverage->n_listeners; i++)
        listener_record_free(coverage->listeners[i]);
    free(coverage->balancers);
    free(coverage->listeners);
    free(coverage->claims);
    free(coverage);
}

/* ---- claims */

static int32_t port_of(const struct claim *claim)
{
    return claim->gap.listener->spec->port;
}

static int compare_claims(const void *left, const void *right)
{
    const struct claim *a = left, *b = right;
    const uint64_t one = a->gap.listener->seq, other = b->gap.listener->seq;

    if (port_of(a) != port_of(b))
        return port_of(a) < port_of(b) ? -1 : 1;
    return one != other ? (one > other) - (one < other) : a->is_udp - b->is_udp;
}

static int add_listeners(struct txn *txn, const State__LoadBalancer *balancer,
                         struct coverage *coverage)
{
    scope(scan_fini) struct scan scan = scan_listeners(txn, balancer->seq);
    const State__Listener *listener;

    while (scan_next(&scan, &listener)) {
        const char *protocol = listener->spec->protocol;
        struct claim claim = {.gap = {.balancer = balancer, .listener = listener}};

        ADD(coverage, listeners, scan_take(&scan));
        if (protocol_has_tcp(protocol))
            ADD(coverage, claims, claim);
        claim.is_udp = true;
        if (protocol_has_udp(protocol))
            ADD(coverage, claims, claim);
    }
    return err_up(scan.error);
}

static int read_claims(struct txn *txn, struct coverage *coverage)
{
    scope(scan_fini) struct scan scan = scan_all(txn, &load_balancer_table);
    const State__LoadBalancer *balancer;

    while (scan_next(&scan, &balancer)) {
        ADD(coverage, balancers, scan_take(&scan));
        scan.error = add_listeners(txn, balancer, coverage);
    }
    coverage->unserved_count = coverage->n_claims;
    if (coverage->n_claims > 0)
        qsort(coverage->claims, coverage->n_claims, sizeof *coverage->claims, compare_claims);
    return err_up(scan.error);
}

/* ---- nodes */

static bool share_address(const char *addresses, const State__LoadBalancer *a,
                          const State__LoadBalancer *b)
{
    char one[NODE_ADDRESS_CHARS + 1], other[NODE_ADDRESS_CHARS + 1];

    return node_address_at(addresses, a->place, one) &&
           node_address_at(addresses, b->place, other) && text_equals(one, other);
}

/* Return the load balancer that gets the claim's address and port on this node, or NULL if that is
 * the claim's own. */
static const State__LoadBalancer *find_rival(const struct coverage *coverage,
                                             const struct claim *claim, const State__Worker *node)
{
    const struct claim *older = claim;

    while (older > coverage->claims && port_of(older - 1) == port_of(claim))
        older--;
    for (; older < claim; older++)
        if (older->is_udp == claim->is_udp && balancer_has_zone(older->gap.balancer, node->zone) &&
            share_address(node_addresses_of(node), older->gap.balancer, claim->gap.balancer))
            return older->gap.balancer;
    return NULL;
}

static void add_node(struct coverage *coverage, const State__Worker *node)
{

    for (size_t i = 0; i < coverage->n_claims; i++) {
        struct claim *claim = &coverage->claims[i];

        if (claim->is_served || !balancer_has_zone(claim->gap.balancer, node->zone))
            continue;
        claim->gap.rival = find_rival(coverage, claim, node);
        claim->is_served = !claim->gap.rival;
        coverage->unserved_count -= claim->is_served;
    }
}

static int each_worker(void *context, struct txn *txn, uint64_t seq)
{
    struct coverage *coverage = context;
    scope(worker_record_free) State__Worker *worker = NULL;
    scope(worker_usage_record_free) State__WorkerUsage *usage = NULL;
    int r = table_worker(txn, seq, &worker);

    if (r == 0)
        r = table_worker_usage(txn, seq, &usage);
    if (r < 0)
        return err_up(r);
    if (r == 0 && usage->connected && worker->status != STATE__WORKER_STATUS__WORKER_INACTIVE &&
        node_addresses_of(worker))
        add_node(coverage, worker);
    return coverage->unserved_count > 0 ? WALK_CONTINUE : WALK_STOP;
}

int coverage_read(struct txn *txn, struct coverage **out)
{
    scope(coverage_free) struct coverage *coverage = mem_new(struct coverage);
    int r = read_claims(txn, coverage);

    if (r == 0 && coverage->n_claims > 0)
        r = table_workers_containing(txn, BALANCER_ATTRIBUTE, each_worker, coverage);
    if (r < 0)
        return err_up(r);
    *out = steal(coverage);
    return 0;
}

/* ---- results */

bool coverage_next_gap(const struct coverage *coverage, uint64_t balancer_seq, size_t *at,
                       struct coverage_gap *out)
{
    while (coverage->unserved_count > 0 && *at < coverage->n_claims) {
        const struct claim *claim = &coverage->claims[(*at)++];

        if (claim->is_served || claim->gap.balancer->seq != balancer_seq)
            continue;
        if (*at < coverage->n_claims && claim[1].gap.listener == claim->gap.listener)
            (*at)++; /* Its other protocol. */
        *out = claim->gap;
        return true;
    }
    return false;
}

bool coverage_serves_any(const struct coverage *coverage, uint64_t balancer_seq)
{
    for (size_t i = 0; i < coverage->n_claims; i++)
        if (coverage->claims[i].is_served && coverage->claims[i].gap.balancer->seq == balancer_seq)
            return true;
    return false;
}

char *coverage_gap_text(const struct coverage_gap *gap)
{
    const Elbv2__CreateListenerRequest *spec = gap->listener->spec;

    if (gap->rival)
        return mem_format("port %d is not served: the load balancer %s has the same address and "
                          "port",
                          spec->port, gap->rival->spec->name);
    return mem_format("port %d is not served: no node in the load balancer's zones is connected",
                      spec->port);
}
