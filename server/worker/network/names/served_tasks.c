#include "server/worker/network/names/served_tasks.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "proto/limits/ecs.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/model/arn/arn.h"
#include "server/model/task/task_network.h"
#include "server/worker/network/network_namespace.h"
#include "server/worker/network/network_record.h"
#include "storage/files/directory.h"

struct served_task {
    struct list link;
    char *id;
    Supervise__Network *network; /* The ports borrow from it. */
    char *netns_path;            /* The path of its last namespace. */
    struct name_port *ports[LIMIT_CONTAINERS];
    size_t count;
};

static struct served_task *find(const struct served_tasks *served, const char *task_id)
{
    list_each (link, &served->tasks)
        if (strcmp(list_entry(link, struct served_task, link)->id, task_id) == 0)
            return list_entry(link, struct served_task, link);
    return NULL;
}

static void drop(struct served_task *task)
{
    for (size_t i = 0; i < task->count; i++)
        name_port_close(task->ports[i]);
    list_remove(&task->link);
    free(task->netns_path);
    supervise__network__free_unpacked(task->network, NULL);
    free(task->id);
    free(task);
}

static const char *vpc_id_of(const Supervise__Network *network)
{
    if (network->mode != ECS__NETWORK_MODE__VALUE__awsvpc)
        return NULL;
    return network->attachment ? network->attachment->vpc_id : VPC_ID;
}

/* The containers of an awsvpc task all have the same namespace. */
static int open_ports(struct served_tasks *served, struct served_task *task)
{
    const Supervise__Network *network = task->network;

    for (size_t i = 0; i < network->n_containers && task->count < LIMIT_CONTAINERS; i++) {
        const Supervise__ContainerNetwork *container = network->containers[i];
        const struct name_port_config port = {
            .netns_path = container->namespace_path,
            .task_id = task->id,
            .vpc_id = vpc_id_of(network),
            .cluster = network->cluster,
            .search_domain = *network->search_domain ? network->search_domain : NULL,
            .attachment = network->n_container_names > 0 ? network->attachment : NULL,
            .client_id = served->ports_opened,
            .on_query = served->on_query,
            .context = served->context};
        int r;

        if (!container->interface ||
            (task->netns_path && strcmp(task->netns_path, port.netns_path) == 0))
            continue;
        r = name_port_open(served->loop, &port, &task->ports[task->count]);
        if (r < 0)
            return err_up(r);
        served->ports_opened++;
        task->count++;
        free(task->netns_path);
        task->netns_path = mem_string(port.netns_path);
    }
    return 0;
}

static int adopt(struct served_tasks *served, const struct worker_net *net, const char *task_id)
{
    struct served_task *task;
    Supervise__Network *network;
    int r = record_read(net, task_id, &network);

    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    task = mem_new(struct served_task);
    task->id = mem_string(task_id);
    task->network = network;
    list_append(&served->tasks, &task->link);
    if (network->resolves)
        r = open_ports(served, task);
    if (r < 0 || task->count == 0)
        drop(task);
    return err_up(r);
}

static void try_to_adopt(struct served_tasks *served, const struct worker_net *net,
                         const char *task_id)
{
    int r = adopt(served, net, task_id);
    uint64_t suppressed;

    if (r == 0)
        return;
    served->is_complete = false;
    if (log_quota_admits(&served->failed, uv_now(served->loop), &suppressed))
        log_error("names.unheard task=%s error=\"%s\" unsaid=%" PRIu64, task_id, strerror(-r),
                  suppressed);
}

void served_tasks_update(struct served_tasks *served, const char *task_id)
{
    scope(worker_net_free) struct worker_net *net = NULL;
    struct served_task *task = find(served, task_id);

    if (task)
        drop(task);
    if (worker_net_find(served->dir, &net) == 0)
        try_to_adopt(served, net, task_id);
}

static void adopt_all(struct served_tasks *served)
{
    scope(worker_net_free) struct worker_net *net = NULL;
    scope(directory_close) DIR *stream =
        worker_net_find(served->dir, &net) == 0 ? opendir(net->path) : NULL;
    int r = 0;

    served->is_complete = stream != NULL;
    for (const char *entry; (entry = directory_read(stream, &r));)
        if (id_is_valid(entry) && !find(served, entry))
            try_to_adopt(served, net, entry);
    if (r < 0)
        served->is_complete = false;
}

void served_tasks_sweep(struct served_tasks *served)
{
    list_each (link, &served->tasks)
        if (!netns_exists(list_entry(link, struct served_task, link)->netns_path))
            drop(list_entry(link, struct served_task, link));
    if (!served->is_complete)
        adopt_all(served);
}

void served_tasks_close(struct served_tasks *served)
{
    list_each (link, &served->tasks)
        drop(list_entry(link, struct served_task, link));
}
