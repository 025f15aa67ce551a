#include "server/worker/network/routes/overlay_report.h"

#include <string.h>
#include <unistd.h>

#include "proto/codec/message.h"
#include "proto/limits/ports.h"
#include "server/base/mem.h"
#include "server/machine_checks/tunnels.h"
#include "storage/files/file.h"

enum {
    RANGES_MAX = 64, /* The managers limit the size of a report. */
    POOL_FIRST_PORT = 24007,
    POOL_LAST_PORT = 24019,
    POOL_FILTER_BYTES = 4096,
};

/* deploy/gluster-pool creates this file on the pool's machines. */
static const char pool_filter[] = "/etc/glusterfs/cais-pool.nft";

bool overlay_is_needed_by_pool(void)
{
    char rules[POOL_FILTER_BYTES];

    return file_read_text(pool_filter, rules, sizeof rules) > 0 && strstr(rules, "wgcais");
}

bool overlay_is_optional_for_pool(void)
{
    return access(pool_filter, F_OK) == 0 && !overlay_is_needed_by_pool();
}

struct port_ranges overlay_ports(const struct port_ranges *fixed)
{
    struct port_ranges ports = {0};

    port_ranges_add_all(&ports, fixed);
    port_ranges_add(&ports, PORT_DYNAMIC_FIRST, PORT_DYNAMIC_LAST);
    if (access(pool_filter, F_OK) == 0)
        port_ranges_add(&ports, POOL_FIRST_PORT, POOL_LAST_PORT);
    port_ranges_join(&ports, RANGES_MAX);
    return ports;
}

void overlay_report_ports(const struct port_ranges *ports, Network__Host *host)
{
    while (host->n_ports > 0)
        message_free(&host->ports[--host->n_ports]->base);
    host->ports = mem_resize(host->ports, ports->count + 1, sizeof *host->ports);
    for (size_t i = 0; i < ports->count; i++) {
        Network__PortRange *range =
            (Network__PortRange *)message_new(&network__port_range__descriptor);

        range->first = ports->list[i].first;
        range->last = ports->list[i].last;
        host->ports[host->n_ports++] = range;
    }
}

bool overlay_is_ready(const struct route_plan *plan)
{
    scope(buffer_fini) struct buffer tunnels = {0};

    tunnels_read(&tunnels);
    for (const struct peer_route *peer_route = plan->list; peer_route < plan->list + plan->count;
         peer_route++)
        if (peer_route->kind == PEER_ROUTE_EXTERNAL ||
            (peer_route->kind == PEER_ROUTE_DIRECT &&
             !(peer_route->is_tried && tunnels_reach(&tunnels, peer_route->peer->address))))
            return false;
    return true;
}
