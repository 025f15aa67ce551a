#include "server/worker/network/silence/reset_reconciler.h"

#include <errno.h>
#include <linux/netfilter.h>
#include <string.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/model/network/virtual_address.h"
#include "server/system/log.h"
#include "server/worker/network/connect/connect_config.h"
#include "server/worker/network/network_namespace.h"
#include "server/worker/network/network_record.h"
#include "server/worker/network/network_sockets.h"
#include "server/worker/network/nft.h"
#include "server/worker/network/virtual/virtual_flows.h"
#include "storage/files/file.h"

struct reconciler {
    char *dir;
    struct silent_machines last; /* As of the last round. */
};

/* The resets in one task. */
struct sweep {
    struct silent_machines silent;
    size_t reset_count;
};

static bool is_dead(struct silent_machines silent, uint32_t address)
{
    const struct silent_machine *machine = address ? silent_machines_find(silent, address) : NULL;

    return machine && machine->is_dead;
}

/* A connection that has received something recently is spared: only the pings are being dropped.
 * One to a virtual address that has lost its translation cannot recover, wherever it led. */
static bool must_reset(const struct sweep *sweep, struct netlink *conntrack, bool has_proxy,
                       const struct tcp_socket *socket)
{
    const struct virtual_connection connection = virtual_connection_of(socket);
    uint32_t reached;
    int r;

    if (socket->silent_ms < SILENCE_DEAD_MS)
        return false;
    if (!address_is_virtual(connection.called))
        return has_proxy && socket->diag.idiag_uid == CONNECT_USER &&
               is_dead(sweep->silent, connection.called);
    r = virtual_flow_find(conntrack, &connection, &reached);
    return r == -ENOENT || (r == 0 && is_dead(sweep->silent, reached));
}

static int sweep_here(void *context)
{
    struct sweep *sweep = context;
    const bool has_proxy = nft_has_table(NFPROTO_IPV4, CONNECT_TABLE);
    scope(netlink_close) struct netlink *diag = NULL, *conntrack = NULL;
    scope(buffer_fini) struct buffer found = {0};
    const struct tcp_socket *sockets;
    int r = netlink_open(NETLINK_SOCK_DIAG, &diag);

    if (r == 0)
        r = netlink_open(NETLINK_NETFILTER, &conntrack);
    if (r == 0)
        r = sockets_list(diag, SOCKETS_LIVE, &found);
    sockets = (const void *)found.base;
    for (size_t i = 0; i < found.len / sizeof *sockets && r == 0; i++)
        if (must_reset(sweep, conntrack, has_proxy, &sockets[i]))
            r = socket_abort(diag, &sockets[i], &sweep->reset_count);
    return err_up(r);
}

static int sweep_namespace(const char *path, struct sweep *sweep)
{
    scope(file_close) int netns_fd = -1;
    int r = netns_open(path, &netns_fd);

    if (r < 0)
        return r == -ESRCH ? 0 : err_up(r); /* The task has ended meanwhile. */
    return err_up(netns_run_in(netns_fd, sweep_here, sweep));
}

/* A failure is not retried, because its usual cause is a kernel that cannot reset sockets. */
static void sweep_task(const Supervise__Network *network, struct silent_machines silent)
{
    struct sweep sweep = {.silent = silent};
    int r = 0;

    for (size_t i = 0; i < network->n_containers && r == 0; i++) {
        if (!network->containers[i]->interface)
            continue;
        r = sweep_namespace(network->containers[i]->namespace_path, &sweep);
        if (network->interface) /* All containers share that namespace. */
            break;
    }
    if (r < 0)
        log_warning("network.reset_failed task=%s error=\"%s\"", network->task_id, strerror(-r));
    if (sweep.reset_count > 0)
        log_warning("network.connections_reset task=%s count=%zu", network->task_id,
                    sweep.reset_count);
}

static int sweep_tasks(const char *dir, struct silent_machines silent)
{
    scope(worker_net_free) struct worker_net *net = NULL;
    scope(records_free) struct records records = {0};
    int r = worker_net_find(dir, &net);

    if (r == 0)
        r = records_read(net, &records);
    for (size_t i = 0; i < records.count && r == 0; i++)
        sweep_task(records.list[i], silent);
    return r < 0 ? err_up(r) : 0;
}

static char *reconcile(void *context, const struct map_round *round)
{
    struct reconciler *reconciler = context;
    struct silent_machines *last = &reconciler->last;
    bool has_new_death = false;
    int r;

    for (size_t i = 0; i < round->silent.count; i++)
        has_new_death |=
            round->silent.list[i].is_dead && !is_dead(*last, round->silent.list[i].subnet);
    r = has_new_death ? sweep_tasks(reconciler->dir, round->silent) : 0;
    if (r < 0)
        return mem_format("%s (%s)", strerror(-r), err_trace());
    last->list = mem_resize(last->list, round->silent.count + 1, sizeof *last->list);
    for (last->count = 0; last->count < round->silent.count; last->count++)
        last->list[last->count] = round->silent.list[last->count];
    return NULL;
}

static void close_reconciler(void *context)
{
    struct reconciler *reconciler = context;

    free(reconciler->last.list);
    free(reconciler->dir);
    free(reconciler);
}

struct map_reconciler reset_reconciler(const char *dir)
{
    struct reconciler *reconciler = mem_new(struct reconciler);

    reconciler->dir = mem_string(dir);
    return (struct map_reconciler){
        .name = "resets", .reconcile = reconcile, .close = close_reconciler, .context = reconciler};
}
