#include "server/lab/network/containers/dead_networks.h"

#include <errno.h>
#include <stdlib.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/lab/network/containers/filter_namespaces.h"

static const struct packets_effect lost = {.loss_ppm = PACKETS_ALL_LOST};

/* A stopping task may already have lost its namespace. */
static int drop(struct dead_networks *dead, const char *netns, struct packets_match match)
{
    const struct packets_rule rules[] = {{PACKETS_OUT, match, lost}, {PACKETS_IN, match, lost}};
    struct packets *packets;
    int r = packets_open(&(struct packets_config){.netns_path = netns}, &packets);

    if (r < 0)
        return r == -ESRCH ? 0 : err_up(r);
    dead->filters = mem_resize(dead->filters, dead->filter_count + 1, sizeof(struct packets *));
    dead->filters[dead->filter_count++] = packets;
    return err_up(packets_set(packets, rules, sizeof rules / sizeof *rules));
}

static void add_peer(struct dead_networks *dead, struct packets_match endpoint)
{
    endpoint.with_loopback = true;
    dead->peers = mem_resize(dead->peers, dead->peer_count + 1, sizeof *dead->peers);
    dead->peers[dead->peer_count++] = (struct packets_rule){PACKETS_OUT, endpoint, lost};
}

static struct task_location locate(const struct lab_inventory *inventory, size_t index)
{
    struct task_location task;

    task_location_init(&task, inventory, &inventory->tasks[index]);
    if (!task_location_is_on_machine(&inventory->tasks[index]))
        task_location_read(&task);
    return task;
}

char *dead_networks_silence(struct dead_networks *dead, const struct lab_inventory *inventory,
                            size_t node)
{
    /* Other workers ping this machine at its tasks' gateway, which is an address of the host. */
    struct packets_match pings = {.protocol = IPPROTO_ICMP, .with_loopback = true};
    int first = 0;

    for (size_t i = 0; i < inventory->count; i++) {
        struct task_location task;

        if (inventory->tasks[i].node != node)
            continue;
        task = locate(inventory, i);
        for (size_t j = 0; j < task.namespace_count && first == 0; j++)
            first = drop(dead, task.namespaces[j], (struct packets_match){0});
        for (size_t j = 0; j < task.endpoint_count && first == 0; j++)
            add_peer(dead, task.endpoints[j]);
        if (task.gateway.family)
            pings.own = task.gateway;
        task_location_fini(&task);
    }
    if (first == 0 && pings.own.family)
        first = drop(dead, NULL, pings);
    return first < 0 ? packets_explain(first) : NULL;
}

void dead_networks_release(struct dead_networks *dead, const struct lab_inventory *inventory)
{
    const struct rulebook peers = {dead->peers, dead->peer_count};

    filter_namespace_reset(NULL, &peers);
    for (size_t i = 0; i < inventory->count && peers.count > 0; i++) {
        struct task_location task = locate(inventory, i);

        for (size_t j = 0; j < task.namespace_count; j++)
            filter_namespace_reset(task.namespaces[j], &peers);
        task_location_fini(&task);
    }
    for (size_t i = 0; i < dead->filter_count; i++)
        packets_close(dead->filters[i]);
    free(dead->filters);
    free(dead->peers);
    *dead = (struct dead_networks){0};
}
