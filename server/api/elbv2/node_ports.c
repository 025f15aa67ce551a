#include "server/api/elbv2/node_ports.h"

#include <errno.h>

#include "server/api/elbv2/configuration.h"
#include "server/api/elbv2/nodes.h"
#include "server/base/text.h"

struct known_balancer {
    State__LoadBalancer *record;
    char *path; /* The name by which its listeners refer to it. */
};

struct walk {
    struct known_balancer *balancers;
    size_t count;
    node_port_visitor *visit;
    void *context;
};

static int read_balancers(struct txn *txn, struct walk *walk)
{
    scope(scan_fini) struct scan scan = scan_all(txn, &load_balancer_table);
    const State__LoadBalancer *record;

    while (scan_next(&scan, &record)) {
        walk->balancers = mem_resize(walk->balancers, walk->count + 1, sizeof *walk->balancers);
        walk->balancers[walk->count++] =
            (struct known_balancer){scan_take(&scan), balancer_path(record)};
    }
    return err_up(scan.error);
}

static void visit_at(const struct walk *walk, struct node_port port, const char *address,
                     bool is_shared)
{
    port.address = address;
    port.is_shared = is_shared;
    if (*address && port.balancer)
        walk->visit(walk->context, &port);
}

static void visit_listener(const struct walk *walk, const State__Worker *worker,
                           const Balancer__Listener *listener, bool is_udp)
{
    struct node_port port = {.worker = worker,
                             .port = listener->port,
                             .is_udp = is_udp,
                             .is_guarded = listener->is_guarded};

    for (size_t i = 0; i < walk->count && !port.balancer; i++)
        if (text_equals(walk->balancers[i].path, listener->load_balancer))
            port.balancer = walk->balancers[i].record;
    visit_at(walk, port, listener->address, false);
    visit_at(walk, port, listener->ipv6_address, false);
    visit_at(walk, port, listener->shared_address, true);
    for (size_t i = 0; i < listener->n_floating_addresses; i++)
        visit_at(walk, port, listener->floating_addresses[i], true);
}

static int each_worker(void *context, struct txn *txn, uint64_t seq)
{
    scope(worker_record_free) State__Worker *worker = NULL;
    scope(worker_usage_record_free) State__WorkerUsage *usage = NULL;
    Balancer__Configuration *served;
    int r = table_worker(txn, seq, &worker);

    if (r == 0)
        r = table_worker_usage(txn, seq, &usage);
    if (r == 0 && (!usage->connected || !node_addresses_of(worker)))
        return WALK_CONTINUE;
    if (r == 0)
        r = configuration_read_listeners(txn, worker, &served);
    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    for (size_t i = 0; i < served->n_listeners; i++)
        visit_listener(context, worker, served->listeners[i], false);
    for (size_t i = 0; i < served->n_udp_listeners; i++)
        visit_listener(context, worker, served->udp_listeners[i], true);
    message_free(&served->base);
    return WALK_CONTINUE;
}

int node_ports_visit(struct txn *txn, node_port_visitor *visit, void *context)
{
    struct walk walk = {.visit = visit, .context = context};
    int r = read_balancers(txn, &walk);

    if (r == 0 && walk.count > 0)
        r = table_all_workers(txn, 0, each_worker, &walk);
    for (size_t i = 0; i < walk.count; i++) {
        load_balancer_record_free(walk.balancers[i].record);
        free(walk.balancers[i].path);
    }
    free(walk.balancers);
    return err_up(r);
}
