#include "server/manager/features/dns/dns_access.h"

#include <stdlib.h>

#include "server/api/cloudmap/names.h"
#include "server/api/ecs/tables.h"
#include "server/api/elbv2/dns_name.h"
#include "server/api/elbv2/nodes.h"
#include "server/api/elbv2/tables.h"
#include "server/api/operator/addresses/api.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/manager/features/dns/dns_balancer.h"
#include "server/manager/features/dns/live_managers.h"
#include "server/manager/outsiders.h"
#include "server/model/task/service_connect.h"
#include "server/model/task/task_network.h"
#include "server/net/address.h"

enum { CACHE_MS = 1000 };

struct dns_access {
    struct live_managers *managers;
    struct outsiders *outsiders;
    struct cidr *own; /* The addresses of the cluster's machines and tasks. */
    size_t own_count;
    size_t taskless_count; /* No task arrives with one of the first so many. */
    uint64_t expires_ms;   /* Of `own`. */
};

struct dns_access *dns_access_new(struct live_managers *managers, struct outsiders *outsiders)
{
    struct dns_access *access = mem_new(struct dns_access);

    access->managers = managers;
    access->outsiders = outsiders;
    return access;
}

void dns_access_free(struct dns_access *access)
{
    if (access)
        free(access->own);
    free(access);
}

/* A host name is skipped. */
static void add_own(struct dns_access *access, const char *text)
{
    struct cidr block;

    if (!cidr_of_address(text, &block) && !cidr_parse(text, &block))
        return;
    access->own = mem_resize(access->own, access->own_count + 1, sizeof block);
    access->own[access->own_count++] = block;
}

/* Records that cannot be read are missing until the next time. */
static void read_own(struct dns_access *access, struct txn *txn)
{
    scope(scan_fini) struct scan scan = scan_all(txn, &worker_table);
    scope(scan_fini) struct scan floating = scan_all(txn, &floating_address_table);
    struct member members[LIMIT_MANAGERS];
    size_t member_count = live_managers_members(access->managers, members);
    const Operator__FloatingAddress *record;
    const State__Worker *worker;

    access->own_count = 0;
    for (size_t i = 0; i < member_count; i++)
        if (live_managers_is_self(access->managers, members[i].id))
            add_own(access, members[i].host);
    while (scan_next(&floating, &record))
        add_own(access, record->address ?: "");
    access->taskless_count = access->own_count;
    add_own(access, VPC_ADDRESSES);
    add_own(access, VPC_IPV6_ADDRESSES);
    for (size_t i = 0; i < member_count; i++)
        add_own(access, members[i].host);
    while (scan_next(&scan, &worker))
        if (worker->status != STATE__WORKER_STATUS__WORKER_INACTIVE)
            add_own(access, worker->address);
}

bool dns_access_admits(struct dns_access *access, struct txn *txn, uint64_t now_ms,
                       const struct sockaddr *client, bool is_of_vpc)
{
    const struct cidr address = outsider_address(client);

    if (address_is_loopback(client))
        return true;
    if (now_ms >= access->expires_ms) {
        read_own(access, txn);
        access->expires_ms = now_ms + CACHE_MS;
    }
    for (size_t i = 0; i < (is_of_vpc ? access->taskless_count : access->own_count); i++)
        if (cidr_covers(&access->own[i], &address))
            return true;
    if (!outsiders_admit(access->outsiders, OUTSIDER_DNS, client))
        return false;
    outsiders_record(access->outsiders, OUTSIDER_DNS, client, "");
    return true;
}

int dns_name_is_internal(struct txn *txn, const char *name, bool *out)
{
    scope(load_balancer_record_free) State__LoadBalancer *balancer = NULL;
    int r = dns_balancer_owns(name) ? balancer_by_dns_name(txn, name, &balancer) : 0;

    if (r < 0)
        return err_up(r);
    *out = balancer ? balancer_is_internal(balancer) : discovery_name_is_in(name, CONNECT_DOMAIN);
    return 0;
}
