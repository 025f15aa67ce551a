/* ListAddresses: joins the table with what the nodes have recently reported to any manager. */
#include <errno.h>

#include "server/api/elbv2/nodes.h"
#include "server/api/operator/addresses/api.h"
#include "server/base/text.h"
#include "server/model/balancing/node_addresses.h"

/* Return the node's newest report about the address, or NULL. After an election, two managers may
 * have one. */
static const Operator__ReportedAddress *find_report(const struct render *render,
                                                    uint64_t worker_seq, const char *address)
{
    const Operator__ReportedAddress *newest = NULL;

    for (size_t i = 0; i < render->part_count; i++) {
        const Operator__AddressFinding *finding = (const void *)render->parts[i].response;

        for (size_t j = 0; finding && j < finding->n_reports; j++) {
            const Operator__ReportedAddress *report = finding->reports[j];

            if ((uint64_t)report->worker_seq == worker_seq &&
                text_equals(report->address, address) &&
                (!newest || report->age_ms < newest->age_ms))
                newest = report;
        }
    }
    return newest;
}

/* `report` may be NULL. The caller frees the result. */
static Operator__AddressNode *describe_node(const State__Worker *worker,
                                            const Operator__ReportedAddress *report)
{
    Operator__AddressNode *node = mem_new(Operator__AddressNode);

    operator__address_node__init(node);
    node->worker = mem_string(worker->name);
    node->zone = mem_string(worker->zone);
    node->state = mem_string(!report                ? "unknown"
                             : report->held         ? "holding"
                             : report->priority > 0 ? "standby"
                                                    : "unable");
    if (report) {
        node->problem = mem_string(report->problem);
        SET(node, report_age_ms, report->age_ms);
    }
    return node;
}

static int each_worker(void *context, struct txn *txn, uint64_t seq)
{
    const struct render *render = context;
    const Operator__ListAddressesResponse *response = render->response;
    scope(worker_record_free) State__Worker *worker = NULL;
    int r = table_worker(txn, seq, &worker);

    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    if (worker->status == STATE__WORKER_STATUS__WORKER_INACTIVE || !node_addresses_of(worker))
        return WALK_CONTINUE;
    for (size_t i = 0; i < response->n_addresses; i++) {
        Operator__FloatingAddress *address = response->addresses[i];

        ADD(address, nodes, describe_node(worker, find_report(render, seq, address->address)));
    }
    return WALK_CONTINUE;
}

/* ---- the addresses of one load balancer */

struct served {
    const State__LoadBalancer *balancer;
    Operator__ListAddressesResponse *response;
};

static int add_node_address(void *context, struct txn *txn, uint64_t seq)
{
    const struct served *served = context;
    scope(worker_record_free) State__Worker *worker = NULL;
    scope(worker_usage_record_free) State__WorkerUsage *usage = NULL;
    char address[NODE_ADDRESS_CHARS + 1];
    int r = table_worker(txn, seq, &worker) ?: table_worker_usage(txn, seq, &usage);

    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    if (usage->connected && node_addresses_of(worker) &&
        balancer_has_zone(served->balancer, worker->zone) &&
        node_address_at(node_addresses_of(worker), served->balancer->place, address))
        ADD(served->response, served_at,
            mem_string(text_equals(address, "0.0.0.0") ? worker->address : address));
    return WALK_CONTINUE;
}

/* A load balancer that does not exist has no addresses. */
static int add_served_at(struct txn *txn, const char *name,
                         Operator__ListAddressesResponse *response)
{
    scope(load_balancer_record_free) State__LoadBalancer *balancer = NULL;
    int r = table_load_balancer_by_name(txn, name, &balancer);

    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    for (size_t i = 0; i < response->n_addresses; i++)
        if (balancer_may_float(balancer, response->addresses[i]->address))
            ADD(response, served_at, mem_string(response->addresses[i]->address));
    return err_up(
        table_all_workers(txn, 0, add_node_address, &(struct served){balancer, response}));
}

int render_list_addresses(struct render *render)
{
    const Operator__ListAddressesRequest *request = render->request;
    Operator__ListAddressesResponse *response = render->response;
    scope(scan_fini) struct scan scan = scan_all(render->txn, &floating_address_table);
    const Operator__FloatingAddress *record;

    while (scan_next(&scan, &record))
        ADD(response, addresses, scan_take(&scan));
    if (scan.error == 0 && request->load_balancer)
        scan.error = add_served_at(render->txn, request->load_balancer, response);
    if (scan.error < 0 || response->n_addresses == 0)
        return err_up(scan.error);
    return err_up(table_all_workers(render->txn, 0, each_worker, render));
}
