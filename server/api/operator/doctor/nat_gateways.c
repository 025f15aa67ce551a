#include "server/api/operator/doctor/nat_gateways.h"

#include "server/api/ec2/interfaces/vpc_choice.h"
#include "server/api/ec2/map/layout.h"
#include "server/api/ecs/tables.h"
#include "server/api/hooks.h"
#include "server/api/operator/doctor/api.h"
#include "server/base/text.h"

struct gateway_search {
    struct txn *txn;
    struct inventory network;
    Operator__Inspection *inspection;
};

/* Return a subnet of the service outside the gateway's zone that has a route to it, or NULL. */
static const Vpc__Resource *find_dependent(const struct inventory *network, struct vpc_names names,
                                           const Vpc__Resource *gateway, const char *zone)
{
    for (size_t i = 0; i < names.subnet_count; i++) {
        const Vpc__Resource *subnet = inventory_find(network, names.subnets[i]);
        const Vpc__Resource *table;

        if (!subnet || kind_of(subnet->id) != KIND_SUBNET || same(subnet->zone, zone))
            continue;
        table = subnet_route_table(network, subnet);
        for (size_t k = 0; k < table->n_routes; k++)
            if (same(table->routes[k]->target_id, gateway->id))
                return subnet;
    }
    return NULL;
}

static bool is_only_gateway(const struct inventory *network, const Vpc__Resource *gateway)
{
    inventory_each (other, network, KIND_NAT_GATEWAY)
        if (other != gateway && same(other->vpc_id, gateway->vpc_id))
            return false;
    return true;
}

static void inspect_gateway(const struct gateway_search *search, const Vpc__Resource *gateway,
                            struct vpc_names names, const char *service)
{
    static const struct finding_kind kind = {
        SEVERITY_RISK, "zone-loss",
        "Create a NAT gateway in each zone, and route each subnet to the one in its own zone."};
    const char *zone = inventory_find(&search->network, gateway->subnet_id)->zone;
    const Vpc__Resource *subnet = find_dependent(&search->network, names, gateway, zone);
    scope(text_free) char *subject = mem_format("zone %s", zone);

    if (!subnet)
        return;
    inspection_add(search->inspection, &kind, subject,
                   "without it, the tasks of %s in %s would lose their NAT gateway %s", service,
                   subnet->zone, gateway->id);
    if (is_only_gateway(&search->network, gateway))
        inspection_set_cause(search->inspection, service, "the only NAT gateway is in %s", zone);
    else
        inspection_set_cause(search->inspection, service, "its tasks in %s use a NAT gateway in %s",
                             subnet->zone, zone);
}

/* A DB instance does not call outside. */
static int inspect_routes(const struct gateway_search *search, const State__Service *service)
{
    const struct vpc_names names = vpc_names_of(service->spec->network_configuration);
    scope(text_free) char *subject = NULL, *database = NULL;
    int r = HOOKS_CALL(name_database, search->txn, service->seq, &database);

    if (r == 0)
        r = service_subject(search->txn, service->seq, &subject);
    if (r < 0 || database)
        return err_up(r);
    inventory_each (gateway, &search->network, KIND_NAT_GATEWAY)
        inspect_gateway(search, gateway, names, subject);
    return 0;
}

static int inspect_all_routes(const struct gateway_search *search)
{
    scope(scan_fini) struct scan scan = scan_all(search->txn, &ecs_service_table);
    const State__Service *service;

    while (scan_next(&scan, &service))
        if (service_wants_tasks(service) && service->spec)
            scan.error = inspect_routes(search, service);
    return err_up(scan.error);
}

int inspect_nat_gateways(struct txn *txn, Operator__Inspection *inspection)
{
    scope(settings_record_free) State__Settings *settings = NULL;
    struct gateway_search search = {.txn = txn, .inspection = inspection};
    int r = table_settings(txn, &settings);

    if (r == 0)
        r = inventory_read(&search.network, txn, settings);
    if (r == 0)
        r = inspect_all_routes(&search);
    inventory_fini(&search.network);
    return r < 0 ? err_up(r) : 0;
}
