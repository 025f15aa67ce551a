#include "server/api/cloudmap/endpoints.h"

#include <arpa/inet.h>
#include <stdlib.h>
#include <string.h>

#include "proto/codec/message.h"
#include "server/api/cloudmap/names.h"
#include "server/api/ecs/connect/connect.h"
#include "server/api/ecs/deployment/traffic.h"
#include "server/api/ecs/instance/flapping.h"
#include "server/api/ecs/service/channel.h"
#include "server/api/render.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/model/network/cidr.h"
#include "server/model/task/task_phase.h"

/* State of a scan over an ECS service's tasks. */
struct task_scan {
    const State__Settings *settings;
    const State__Service *service;
    const char *cluster;
    uint64_t endpoint_seq; /* The registry, if it is a Service Connect endpoint; otherwise 0. */
    State__Worker *worker; /* Cache of the last worker read, since many tasks share one. */
    State__ServiceRevision *revision;   /* Cache of the last revision read. */
    State__ServiceDeployment *shifting; /* The deployment that shifts the calls, or NULL. */
    struct endpoints *out;
};

/* Takes ownership of `instance`. */
static void add_endpoint(struct endpoints *out, Discovery__Instance *instance, bool is_healthy)
{
    out->items = mem_resize(out->items, out->count + 1, sizeof *out->items);
    out->items[out->count++] = (struct endpoint){instance, is_healthy, .traffic = 1};
}

/* Takes ownership of `value`. */
static void set_attribute(Discovery__Instance *instance, const char *name, char *value)
{
    ADD(instance, attributes, render_entry(name, value));
}

/* ---- task addresses and ports */

/* Return the registry settings of the task's own revision, so that old tasks keep their ports while
 * they are being replaced. */
static const Ecs__ServiceRegistry *registry_of(const struct task_scan *task_scan)
{
    const Ecs__CreateServiceRequest *spec = task_scan->revision ? task_scan->revision->spec : NULL;

    return spec && spec->n_service_registries > 0 ? spec->service_registries[0]
                                                  : task_scan->service->spec->service_registries[0];
}

static const State__Endpoint *endpoint_of(const struct task_scan *task_scan)
{
    return connect_endpoint(task_scan->revision ? task_scan->revision->connect : NULL,
                            task_scan->endpoint_seq);
}

/* Convert a Service Connect endpoint to registry settings. The result borrows from `endpoint`. */
static Ecs__ServiceRegistry registry_of_endpoint(const State__Endpoint *endpoint)
{
    Ecs__ServiceRegistry registry = ECS__SERVICE_REGISTRY__INIT;

    registry.container_name = endpoint->container;
    registry.has_container_port = true;
    registry.container_port = (int32_t)endpoint->container_port;
    return registry;
}

/* Return the port that Cloud Map advertises for the task, or 0. A task with its own network
 * interface can use any port; other tasks only the host ports that they are bound to. */
static uint32_t port_of(const struct task_scan *task_scan, const State__TaskStatus *status)
{
    const Ecs__ServiceRegistry settings = task_scan->endpoint_seq
                                              ? registry_of_endpoint(endpoint_of(task_scan))
                                              : *registry_of(task_scan);
    const Ecs__ServiceRegistry *registry = &settings;

    if (status->interface)
        return (uint32_t)(registry->has_port             ? registry->port
                          : registry->has_container_port ? registry->container_port
                                                         : 0);
    for (size_t i = 0; i < status->n_containers; i++) {
        const State__Container *container = status->containers[i];

        if (registry->container_name && strcmp(registry->container_name, container->name) != 0)
            continue;
        for (size_t j = 0; j < container->n_bindings; j++)
            if (!registry->has_container_port ||
                (!(task_scan->endpoint_seq && container->bindings[j]->udp) &&
                 container->bindings[j]->container_port == (uint32_t)registry->container_port))
                return container->bindings[j]->host_port;
    }
    return (uint32_t)(registry->has_port ? registry->port : 0);
}

static Discovery__Instance *instance_of(const struct task_scan *task_scan, const State__Task *task,
                                        const State__TaskStatus *status)
{
    const char *address =
        status->interface ? status->interface->address : task_scan->worker->address;
    uint32_t port = port_of(task_scan, status);
    Discovery__Instance *instance = mem_new(Discovery__Instance);

    discovery__instance__init(instance);
    instance->id = mem_string(task->id);
    set_attribute(instance, strchr(address, ':') ? DISCOVERY_IPV6 : DISCOVERY_IPV4,
                  mem_string(address));
    if (status->interface && *status->interface->ipv6_address)
        set_attribute(instance, DISCOVERY_IPV6, mem_string(status->interface->ipv6_address));
    if (port != 0)
        set_attribute(instance, DISCOVERY_PORT, mem_format("%u", port));
    set_attribute(instance, "AVAILABILITY_ZONE", mem_string(task_scan->worker->zone));
    set_attribute(instance, "ECS_CLUSTER_NAME", mem_string(task_scan->cluster));
    set_attribute(instance, "ECS_SERVICE_NAME", mem_string(task_scan->service->name));
    set_attribute(instance, "ECS_TASK_DEFINITION_FAMILY", mem_string(task->family));
    set_attribute(instance, "REGION", mem_string(task_scan->settings->region));
    return instance;
}

static int load_worker(struct task_scan *task_scan, struct txn *txn, uint64_t worker_seq)
{
    int r;

    if (task_scan->worker && task_scan->worker->seq == worker_seq)
        return 0;
    worker_record_free(task_scan->worker);
    task_scan->worker = NULL;
    r = table_worker(txn, worker_seq, &task_scan->worker);
    return render_up(r);
}

/* Load the deployment's service revision. It is left NULL if the task belongs to no deployment or
 * the revision was removed. */
static int load_revision(struct task_scan *task_scan, struct txn *txn, uint64_t deployment_seq)
{
    int r;

    if (task_scan->revision && task_scan->revision->deployment_seq == deployment_seq)
        return 0;
    service_revision_record_free(task_scan->revision);
    task_scan->revision = NULL;
    r = table_service_revision(txn, task_scan->service->seq, deployment_seq, &task_scan->revision);
    return r < 0 ? err_up(r) : 0;
}

/* A service's first revision gets all calls from the start. */
static void set_traffic(struct endpoint *endpoint, const State__ServiceDeployment *shifting,
                        uint64_t deployment_seq)
{
    struct traffic traffic;

    if (!shifting || !traffic_of(shifting, deployment_seq, &traffic) ||
        shifting->shift->source_seq == 0)
        return;
    endpoint->traffic = traffic.production;
    endpoint->is_green = deployment_seq == shifting->deployment_seq;
}

static bool is_task_healthy(const State__TaskStatus *status, const State__Worker *worker)
{
    if (worker->silent_ms != 0) /* The worker is lost, and the task's service waits for it. */
        return false;
    return (status->health == STATE__HEALTH_STATE__HEALTH_NONE && !task_is_silent(status)) ||
           status->health == STATE__HEALTH_STATE__HEALTH_HEALTHY;
}

/* The routed member of a channel is named until it has stopped, as at its virtual address. */
static bool may_be_named(const State__Channel *channel, const State__TaskStatus *status)
{
    if (channel)
        return status->state >= STATE__TASK_STATE__TASK_RUNNING &&
               status->state != STATE__TASK_STATE__TASK_STOPPED;
    return task_serves(status);
}

static int each_task(void *context, struct txn *txn, uint64_t seq)
{
    struct task_scan *task_scan = context;
    const State__Channel *channel = task_scan->service->channel;
    scope(task_record_free) State__Task *task = NULL;
    scope(task_status_record_free) State__TaskStatus *status = NULL;
    struct endpoint *endpoint;
    int r = table_task_status(txn, seq, &status);

    if (r != 0)
        return r < 0 ? err_up(r) : WALK_CONTINUE;
    if (!may_be_named(channel, status))
        return WALK_CONTINUE;
    r = table_task(txn, seq, &task);
    if (r == 0 && channel && !channel_routes_to(channel, task))
        return WALK_CONTINUE;
    if (r == 0)
        r = load_worker(task_scan, txn, task->worker_seq);
    if (r == 0)
        r = load_revision(task_scan, txn, task->deployment_seq);
    if (r != 0)
        return r < 0 ? err_up(r) : WALK_CONTINUE;
    if (task_scan->endpoint_seq && !endpoint_of(task_scan))
        return WALK_CONTINUE;
    add_endpoint(task_scan->out, instance_of(task_scan, task, status),
                 channel || is_task_healthy(status, task_scan->worker));
    endpoint = &task_scan->out->items[task_scan->out->count - 1];
    endpoint->is_on_flapping_worker = worker_is_flapping(task_scan->worker);
    set_traffic(endpoint, task_scan->shifting, task->deployment_seq);
    return WALK_CONTINUE;
}

static int add_service(struct txn *txn, const State__Settings *settings, uint64_t service_seq,
                       uint64_t endpoint_seq, struct endpoints *out)
{
    scope(service_record_free) State__Service *service = NULL;
    scope(cluster_record_free) State__Cluster *cluster = NULL;
    struct task_scan task_scan = {.settings = settings, .endpoint_seq = endpoint_seq, .out = out};
    int r = table_service(txn, service_seq, &service);

    if (r == 0)
        r = table_cluster(txn, service->cluster_seq, &cluster);
    if (r != 0 || !service->spec || (!endpoint_seq && service->spec->n_service_registries == 0))
        return r < 0 ? err_up(r) : 0;
    task_scan.service = service;
    task_scan.cluster = cluster->name;
    if (endpoint_seq && service->shifting_deployment_seq)
        r = table_service_deployment(txn, service_seq, service->shifting_deployment_seq,
                                     &task_scan.shifting);
    if (r >= 0)
        r = table_tasks_of_service(txn, service_seq, 0, each_task, &task_scan);
    service_deployment_record_free(task_scan.shifting);
    worker_record_free(task_scan.worker);
    service_revision_record_free(task_scan.revision);
    return err_up(r);
}

static void add_virtual_address(struct endpoints *endpoints, uint32_t address)
{
    char text[CIDR_TEXT_BYTES];

    ipv4_print(address, text);
    for (size_t i = 0; i < endpoints->count; i++)
        set_attribute(endpoints->items[i].instance, "VIRTUAL_ADDRESS", mem_string(text));
}

static void avoid_flapping_workers(struct endpoints *endpoints)
{
    size_t flapping_count = 0, stable_count = 0;

    for (size_t i = 0; i < endpoints->count; i++) {
        const struct endpoint *endpoint = &endpoints->items[i];

        flapping_count += endpoint->is_healthy && endpoint->is_on_flapping_worker;
        stable_count += endpoint->is_healthy && !endpoint->is_on_flapping_worker;
    }
    if (!flapping_tasks_are_spare(flapping_count, stable_count))
        return;
    for (size_t i = 0; i < endpoints->count; i++)
        endpoints->items[i].is_healthy &= !endpoints->items[i].is_on_flapping_worker;
}

int endpoints_read(struct txn *txn, const State__Settings *settings,
                   const State__Registry *registry, struct endpoints *out)
{
    int r = 0;

    *out = (struct endpoints){0};
    for (size_t i = 0; i < registry->n_instances; i++)
        add_endpoint(
            out, (Discovery__Instance *)message_copy(&registry->instances[i]->base),
            !text_in_array(registry->instances[i]->id, registry->unhealthy, registry->n_unhealthy));
    for (size_t i = 0; i < registry->n_service_seqs && r == 0; i++)
        r = add_service(txn, settings, registry->service_seqs[i], 0, out);
    if (r == 0 && registry->owner_seq != 0)
        r = add_service(txn, settings, registry->owner_seq, registry->seq, out);
    avoid_flapping_workers(out);
    if (registry->virtual_address)
        add_virtual_address(out, registry->virtual_address);
    if (r < 0)
        endpoints_fini(out);
    return err_up(r);
}

void endpoints_fini(struct endpoints *endpoints)
{
    for (size_t i = 0; i < endpoints->count; i++)
        discovery__instance__free_unpacked(endpoints->items[i].instance, NULL);
    free(endpoints->items);
    *endpoints = (struct endpoints){0};
}

void endpoints_prefer_healthy(struct endpoints *endpoints)
{
    size_t healthy = 0, kept = 0;

    for (size_t i = 0; i < endpoints->count; i++)
        healthy += endpoints->items[i].is_healthy;
    if (healthy == 0)
        return;
    for (size_t i = 0; i < endpoints->count; i++) {
        if (endpoints->items[i].is_healthy)
            endpoints->items[kept++] = endpoints->items[i];
        else
            discovery__instance__free_unpacked(endpoints->items[i].instance, NULL);
    }
    endpoints->count = kept;
}
