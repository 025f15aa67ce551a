#include "server/worker/network/network_reconciler.h"

#include <errno.h>
#include <linux/netfilter.h>
#include <net/if.h>
#include <stdio.h>
#include <string.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/system/log.h"
#include "server/worker/network/exceptions.h"
#include "server/worker/network/interface_forwarding.h"
#include "server/worker/network/ip_forwarding.h"
#include "server/worker/network/network_listeners.h"
#include "server/worker/network/network_record.h"
#include "server/worker/network/nft.h"
#include "server/worker/network/public/sysctl.h"

struct reconciler {
    char *dir;
    char bridge[IF_NAMESIZE]; /* As of the last round. Empty if the worker has no network. */
    bool is_router;           /* The machine may route between its networks. */
    bool knows_listeners;
    /* The listeners that the table has, or will have when it is created. */
    struct buffer listeners;
};

/* The bridge has IPv6 only while a task needs it. */
static bool is_forwarding_off(const char *bridge)
{
    return sysctl_is("ipv4/conf", "all", "forwarding", 0) || interface_forwarding_has_drifted() ||
           (sysctl_is("ipv6/conf", "all", "forwarding", 0) &&
            sysctl_is("ipv6/conf", bridge, "disable_ipv6", 0));
}

/* Without a bridge there is no table, and the next task creates it correctly. */
static bool is_outdated(const struct reconciler *reconciler, const struct buffer *listeners)
{
    return *reconciler->bridge && if_nametoindex(reconciler->bridge) != 0 &&
           (!reconciler->knows_listeners || !buffer_equals(listeners, &reconciler->listeners) ||
            !nft_has_table(NFPROTO_IPV4, reconciler->bridge) ||
            is_forwarding_off(reconciler->bridge));
}

/* The last task removes the bridge under the lock, and no table may be created after that. */
static int apply(struct worker_net *net, char **out_problem)
{
    int r = worker_net_lock(net);

    if (r < 0)
        return r == -ENOENT ? 0 : err_new(r);
    if (if_nametoindex(net->name) == 0)
        return 0;
    if (sysctl_is("ipv4/conf", "all", "forwarding", 0))
        log_warning("network.forwarding_restored help=\"tasks need net.ipv4.ip_forward=1: change "
                    "whatever has set it to 0\"");
    r = records_apply(net, out_problem); /* This also restores forwarding for IPv6. */
    if (r == 0)
        r = ip_forwarding_enable(false);
    if (r == 0)
        r = interface_forwarding_restore();
    return r < 0 ? err_up(r) : r;
}

static int check(struct reconciler *reconciler, struct worker_net *net, char **out_problem)
{
    scope(buffer_fini) struct buffer listeners = {0};
    int r = 0;

    network_listeners_read(&listeners);
    if (is_outdated(reconciler, &listeners))
        r = apply(net, out_problem);
    reconciler->knows_listeners = r == 0;
    buffer_clear(&reconciler->listeners);
    buffer_append(&reconciler->listeners, listeners.base, listeners.len);
    return r < 0 ? err_up(r) : r;
}

static char *reconcile(void *context, const struct map_round *round)
{
    struct reconciler *reconciler = context;
    scope(worker_net_free) struct worker_net *net = NULL;
    char *problem = NULL;
    int r = worker_net_find(reconciler->dir, &net);

    snprintf(reconciler->bridge, sizeof reconciler->bridge, "%s", net ? net->name : "");
    if (net && (round->is_check || !reconciler->knows_listeners))
        r = check(reconciler, net, &problem);
    if (net && r == 0)
        r = reconciler->is_router ? ip_forwarding_release() : ip_forwarding_restore();
    return r < 0 ? mem_format("%s (%s)", strerror(-r), err_trace()) : problem;
}

static bool has_drifted(void *context)
{
    const struct reconciler *reconciler = context;
    scope(buffer_fini) struct buffer listeners = {0};

    if (!*reconciler->bridge)
        return false;
    if (reconciler->is_router ? ip_forwarding_is_confined() : ip_forwarding_lacks_table())
        return true;
    network_listeners_read(&listeners);
    return !buffer_equals(&listeners, &reconciler->listeners) ||
           is_outdated(reconciler, &listeners);
}

static void close_reconciler(void *context)
{
    struct reconciler *reconciler = context;

    buffer_fini(&reconciler->listeners);
    free(reconciler->dir);
    free(reconciler);
}

struct map_reconciler network_reconciler(const char *dir)
{
    struct reconciler *reconciler = mem_new(struct reconciler);

    reconciler->dir = mem_string(dir);
    reconciler->is_router = exceptions_have(dir, EXCEPTION_ROUTING);
    return (struct map_reconciler){"rules", reconcile, close_reconciler, reconciler, has_drifted};
}
