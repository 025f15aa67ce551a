#include "server/migrations/worker/kept_exceptions.h"

#include <net/if.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/model/balancing/node_addresses.h"
#include "server/model/task/capability.h"
#include "server/worker/network/exceptions.h"
#include "server/worker/network/network_conntrack.h"
#include "server/worker/network/network_record.h"
#include "server/worker/network/public/sysctl.h"
#include "server/worker/network/routes/interfaces.h"
#include "server/worker/runtime/task_dir.h"

enum { NFS_PORT = 2049 };

/* Return NULL if it cannot be read. The caller frees the result. */
static Supervise__Spec *spec_of(const char *dir, const char *task_id)
{
    scope(text_free) char *path = task_dir_path(dir, task_id);
    Supervise__Spec *spec;

    return task_dir_read_spec(path, &spec) == 0 ? spec : NULL;
}

/* ---- further addresses */

struct host_ports {
    const char *dir;
    bool any;
};

static void find_host_ports(void *context, const char *task_id)
{
    struct host_ports *ports = context;
    Supervise__Spec *spec = spec_of(ports->dir, task_id);

    if (spec && spec->definition &&
        spec->definition->network_mode == ECS__NETWORK_MODE__VALUE__host)
        for (size_t i = 0; i < spec->n_containers; i++)
            ports->any |= spec->containers[i]->definition &&
                          spec->containers[i]->definition->n_port_mappings > 0;
    supervise__spec__free_unpacked(spec, NULL);
}

/* Who calls at which address is not known. Without groups of its own, a worker's ports were not
 * filtered, and the rise of the level keeps them open. */
static bool filters_at_all_addresses(const char *dir, bool has_groups, const char *balancer)
{
    struct host_ports ports = {dir, balancer && node_addresses_contain(balancer, "0.0.0.0")};

    if (has_groups)
        (void)task_dir_each(dir, find_host_ports, &ports);
    return ports.any;
}

/* ---- NFS */

struct nfs_search {
    const char *dir;
    const struct worker_net *net;
    const char *flows;
    Operator__Inspection *inspection; /* May be NULL. */
    bool any;
};

/* A flow's first addresses and ports are those of its request. */
static bool calls_as_root(const char *flows, const State__NetworkInterface *interface)
{
    char source[INET6_ADDRSTRLEN];
    unsigned port;

    for (const char *at = flows; interface && at && (at = strstr(at, "src="));
         at = strchr(at, '\n'))
        if (sscanf(at, "src=%45s dst=%*s sport=%u", source, &port) == 2 && port < IPPORT_RESERVED &&
            (text_equals(source, interface->address) ||
             text_equals(source, interface->ipv6_address)))
            return true;
    return false;
}

static bool may_mount(const char *dir, const char *task_id)
{
    Supervise__Spec *spec = spec_of(dir, task_id);
    bool may = false;

    for (size_t i = 0; spec && i < spec->n_containers; i++)
        may |= spec->containers[i]->definition &&
               capability_is_granted(spec->containers[i]->definition, "CAP_SYS_ADMIN");
    supervise__spec__free_unpacked(spec, NULL);
    return may;
}

static void check_nfs_caller(void *context, const char *task_id)
{
    static const struct finding_kind kind = {
        SEVERITY_RISK, "upgrade",
        "Let it use a higher port, or an EFS volume. Or keep that setting on each worker that may "
        "run it (docs/guides/upgrades.md)."};
    struct nfs_search *search = context;
    Supervise__Network *network;
    bool calls;

    if (record_read(search->net, task_id, &network) != 0)
        return;
    calls = calls_as_root(search->flows, network->interface);
    for (size_t i = 0; i < network->n_containers; i++)
        calls |= calls_as_root(search->flows, network->containers[i]->interface);
    supervise__network__free_unpacked(network, NULL);
    if (!calls || may_mount(search->dir, task_id))
        return;
    search->any = true;
    if (search->inspection)
        inspection_add(search->inspection, &kind, NULL,
                       "its task %s calls an NFS server from a port below 1024, which a new task "
                       "may do only with the setting " EXCEPTIONS_SETTING "=" EXCEPTION_NFS,
                       task_id);
}

/* Without the program conntrack, tasks have no networks of their own. */
static bool find_nfs_callers(const char *dir, Operator__Inspection *inspection)
{
    scope(worker_net_free) struct worker_net *net = NULL;
    scope(buffer_fini) struct buffer flows = {0};
    scope(text_free) char *problem = NULL;
    struct nfs_search search;

    if (worker_net_find(dir, &net) != 0 || flows_list_to_port(NFS_PORT, &flows, &problem) != 0 ||
        flows.len == 0)
        return false;
    search = (struct nfs_search){dir, net, buffer_text(&flows), inspection, false};
    (void)task_dir_each(dir, check_nfs_caller, &search);
    return search.any;
}

void inspect_nfs_callers(const char *dir, Operator__Inspection *inspection)
{
    (void)find_nfs_callers(dir, inspection);
}

/* ---- routing */

/* Packets of bridges and of the overlay are forwarded in any case (ip_forwarding.c). */
static bool is_forwarded_network(struct netlink *netlink, const struct interface_address *address)
{
    const bool is_ipv6 = address->address.is_ipv6;
    char name[IF_NAMESIZE];

    return sysctl_is(is_ipv6 ? "ipv6/conf" : "ipv4/conf", "all", "forwarding", 1) &&
           !(is_ipv6 && address->address.bytes[0] == 0xfe) && /* Link-local. */
           if_indextoname((unsigned)address->device, name) && !text_equals(name, "lo") &&
           !text_starts_with(name, "wgcais") && !interface_is_bridge(netlink, address->device);
}

/* Whether any packets take that way is not known, nor who would switch forwarding on next time. */
static bool connects_networks(void)
{
    scope(netlink_close) struct netlink *netlink = NULL;
    scope(interface_addresses_free) struct interface_addresses all = {0};
    int first = 0;

    if (netlink_open(NETLINK_ROUTE, &netlink) < 0 || interface_addresses_read(netlink, &all) < 0)
        return false;
    for (size_t i = 0; i < all.count; i++) {
        if (all.list[i].device == first || !is_forwarded_network(netlink, &all.list[i]))
            continue;
        if (first)
            return true;
        first = all.list[i].device;
    }
    return false;
}

char *exceptions_in_use(const char *dir, bool has_groups, const char *balancer)
{
    scope(buffer_fini) struct buffer list = {0};

    if (filters_at_all_addresses(dir, has_groups, balancer))
        buffer_append_text(&list, "," EXCEPTION_FURTHER_ADDRESSES);
    if (find_nfs_callers(dir, NULL))
        buffer_append_text(&list, "," EXCEPTION_NFS);
    if (connects_networks())
        buffer_append_text(&list, "," EXCEPTION_ROUTING);
    return list.len ? mem_string(buffer_text(&list) + 1) : NULL;
}
