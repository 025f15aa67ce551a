#include "server/worker/network/virtual/virtual_task.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/netfilter.h>
#include <string.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/model/network/cidr.h"
#include "server/model/network/map_merge.h"
#include "server/worker/network/map/map_watch.h"
#include "server/worker/network/network_endpoint.h"
#include "server/worker/network/network_namespace.h"
#include "server/worker/network/nft.h"
#include "server/worker/network/virtual/virtual_flows.h"
#include "storage/files/file.h"

struct update {
    struct virtual_client client;
    enum virtual_change change;
    int lock_fd;
    char *problem; /* Set with NFT_REFUSED. */
};

static int update_here(void *context)
{
    struct update *update = context;
    scope(buffer_fini) struct buffer rules = {0};
    enum virtual_change change = update->change;
    int r = 0;

    if (!nft_has_table(NFPROTO_IPV4, VIRTUAL_TABLE))
        change = update->client.layout->n_virtual_services ? VIRTUAL_TARGETS : VIRTUAL_UNCHANGED;
    if (change >= VIRTUAL_TARGETS) {
        virtual_rules_write(&update->client, &rules);
        r = nft_apply(&rules, update->lock_fd, &update->problem);
    }
    if (r == 0 && change >= VIRTUAL_TASKS)
        r = virtual_flows_prune(&update->client);
    return r < 0 ? err_up(r) : r;
}

static int update_namespace(const char *path, struct update *update)
{
    scope(file_close) int netns_fd = -1;
    int r = netns_open(path, &netns_fd);

    if (r < 0)
        return r == -ESRCH ? 0 : err_up(r); /* The task has ended meanwhile. */
    r = netns_run_in(netns_fd, update_here, update);
    return r < 0 ? err_up(r) : r;
}

static char *describe(int r)
{
    return mem_format("%s (%s)", strerror(-r), err_trace());
}

static char *update_locked(const Supervise__Network *network, const Network__Layout *layout,
                           struct silent_machines silent, enum virtual_change change, int lock_fd)
{
    struct update update = {
        .client = {.layout = layout,
                   .service_address = network->virtual_address,
                   .silent = silent,
                   .attachment = network->n_container_names > 0 ? network->attachment : NULL},
        .change = change,
        .lock_fd = lock_fd};
    int r = 0;

    for (size_t i = 0; i < network->n_containers && r == 0; i++) {
        const Supervise__ContainerNetwork *container = network->containers[i];

        if (!container->interface ||
            !ipv4_parse(container->interface->address, &update.client.task_address))
            continue;
        r = update_namespace(container->namespace_path, &update);
        if (network->interface) /* All containers share that namespace. */
            break;
    }
    return r < 0 ? describe(r) : update.problem;
}

/* The task's own directory is locked for as long as its network is being created or removed, so
 * this lock is on the directory of its namespaces. */
static int lock(const struct worker_net *net, const Supervise__Network *network, int *out_fd)
{
    scope(text_free) char *path = endpoint_path(net, network->task_id, ".");
    int r = network_lock_directory(path, out_fd);

    return r < 0 ? err_new(r) : 0;
}

char *virtual_task_open(const char *dir, const struct worker_net *net,
                        const Supervise__Network *network)
{
    scope(file_close) int lock_fd = -1;
    scope(map_free) Network__Map *map = NULL;
    int r = lock(net, network, &lock_fd);

    if (r < 0)
        return r == -ENOENT ? NULL : describe(r);
    map = map_saved(dir);
    if (!map || map->layout->n_virtual_services == 0)
        return NULL;
    return update_locked(network, map->layout, (struct silent_machines){0}, VIRTUAL_TARGETS,
                         lock_fd);
}

char *virtual_task_update(const struct worker_net *net, const Supervise__Network *network,
                          const Network__Layout *layout, struct silent_machines silent,
                          enum virtual_change change)
{
    scope(file_close) int lock_fd = -1;
    int r = lock(net, network, &lock_fd);

    if (r < 0)
        return r == -ENOENT ? NULL : describe(r);
    return update_locked(network, layout, silent, change, lock_fd);
}
