#include <stdlib.h>
#include <string.h>

#include "scheduler/placement/capacity_split.h"
#include "scheduler/service/daemon.h"
#include "scheduler/view/view_internal.h"
#include "server/base/mem.h"
#include "server/base/must.h"

/* Replace a string only if it differs: records are put often, and their strings rarely change. */
static void set_text(char **text, const char *to)
{
    if (*text && strcmp(*text, to) == 0)
        return;
    free(*text);
    *text = mem_string(to);
}

/* ---- deployments */

struct deployment *view_deployment(struct service *service, uint64_t seq)
{
    list_each (link, &service->deployments) {
        struct deployment *deployment = list_entry(link, struct deployment, link);

        if (deployment->seq == seq)
            return deployment;
    }
    return NULL;
}

/* Insert by seq. */
static void link_in_order(struct service *service, struct deployment *deployment)
{
    struct list *before = service->deployments.next;

    while (before != &service->deployments &&
           list_entry(before, struct deployment, link)->seq < deployment->seq)
        before = before->next;
    list_append(before, &deployment->link);
}

struct deployment *view_deployment_at(struct service *service, uint64_t seq)
{
    struct deployment *deployment = view_deployment(service, seq);

    if (deployment)
        return deployment;
    deployment = mem_new(struct deployment);
    deployment->seq = seq;
    deployment->service = service;
    list_init(&deployment->waiting);
    list_init(&deployment->tasks);
    list_init(&deployment->awaiting_health);
    link_in_order(service, deployment);
    return deployment;
}

static void deployment_free(struct view *view, struct deployment *deployment)
{
    must(list_is_empty(&deployment->tasks));
    list_remove(&deployment->link);
    list_remove(&deployment->waiting);
    must(deployment->group_counts.count == 0);
    rules_fini(view, &deployment->rules);
    volumes_of_deployment(view, deployment, NULL);
    need_fini(&deployment->need);
    free(deployment->avoided);
    free(deployment->id);
    free(deployment);
}

void view_deployment_drop(struct view *view, struct deployment *deployment)
{
    if (!deployment->known && list_is_empty(&deployment->tasks))
        deployment_free(view, deployment);
}

static void set_avoided(struct deployment *deployment, const struct view_deployment *from)
{
    free(deployment->avoided);
    deployment->avoided = mem_copy(from->avoided, from->avoided_count * sizeof *from->avoided);
    deployment->avoided_count = from->avoided_count;
}

static void put_deployment(struct view *view, struct service *service,
                           const struct view_deployment *from)
{
    struct deployment *deployment = view_deployment_at(service, from->seq);

    set_text(&deployment->id, from->id);
    deployment->rollout = from->rollout;
    deployment->bake_ms = from->bake_ms;
    deployment->breaker_active = from->breaker_active;
    deployment->need.cpu = from->cpu;
    deployment->need.memory = from->memory;
    port_set_copy(&deployment->need.ports, from->ports, from->port_count);
    resource_set_copy(view, &deployment->need.resources, from->resources, from->resource_count);
    rules_set(view, &deployment->rules, &from->rules);
    volumes_of_deployment(view, deployment, &from->volumes);
    deployment->given_policy = from->policy;
    volumes_set_policy(deployment);
    deployment->start_after_ms = from->start_after_ms;
    deployment->back_off_ms = from->back_off_ms;
    set_avoided(deployment, from);
    deployment->desired_count = from->desired_count;
    deployment->ends = from->ends;
    deployment->known = true;
    deployment->listed = true;
}

static void drop_unlisted(struct view *view, struct service *service)
{
    list_each (link, &service->deployments) {
        struct deployment *deployment = list_entry(link, struct deployment, link);

        if (!deployment->listed)
            view_deployment_unwait(deployment);
        deployment->known = deployment->listed;
        deployment->listed = false;
        view_deployment_drop(view, deployment);
    }
}

static void set_primary(struct service *service, struct deployment *primary)
{
    if (service->primary == primary)
        return;
    if (service->primary && !service->independent)
        view_deployment_unwait(service->primary);
    service->primary = primary;
    service->stuck_reported = false;
}

static void put_deployments(struct view *view, struct service *service,
                            const struct view_service *from)
{
    struct deployment *primary = NULL;

    for (size_t i = 0; i < from->deployment_count; i++) {
        put_deployment(view, service, &from->deployments[i]);
        if (!from->deployments[i].primary)
            continue;
        must(!primary);
        primary = view_deployment(service, from->deployments[i].seq);
    }
    set_primary(service, primary);
    drop_unlisted(view, service);
}

/* ---- traffic */

static void shift_free(struct view_shift *shift)
{
    if (shift)
        free((void *)(uintptr_t)shift->hooks);
    free(shift);
}

static void put_shift(struct service *service, const struct view_shift *from)
{
    shift_free(service->shift);
    service->shift = from ? mem_copy(from, sizeof *from) : NULL;
    if (from)
        service->shift->hooks = mem_copy(from->hooks, from->hook_count * sizeof *from->hooks);
}

/* ---- services */

struct service *view_service_at(struct view *view, uint64_t seq)
{
    struct service *service = seqmap_get(&view->services, seq);

    if (service)
        return service;
    service = mem_new(struct service);
    service->seq = seq;
    list_init(&service->deployments);
    list_init(&service->daemon);
    list_init(&service->blocked);
    seqmap_add(&view->services, seq, service);
    return service;
}

static void service_free(struct view *view, struct service *service)
{
    work_queue_remove(view, service);
    shift_free(service->shift);
    list_remove(&service->blocked);
    waits_fini(&service->waits);
    free(service->slots);
    free(service->name);
    free(service->shares.items);
    free(service->group);
    free(service);
}

void view_service_drop(struct view *view, struct service *service)
{
    if (service->known || service->flights || !list_is_empty(&service->deployments))
        return;
    seqmap_remove(&view->services, service->seq);
    service_free(view, service);
}

void view_deployment_wait(struct deployment *deployment)
{
    if (list_is_empty(&deployment->waiting))
        list_append(&deployment->service->cluster->waiting, &deployment->waiting);
}

void view_deployment_unwait(struct deployment *deployment)
{
    list_remove(&deployment->waiting);
    deployment->shortage = (struct shortage){0};
}

void view_service_unwait(struct service *service)
{
    list_each (link, &service->deployments)
        view_deployment_unwait(list_entry(link, struct deployment, link));
}

static void join_cluster(struct service *service, struct cluster *cluster)
{
    service->cluster = cluster;
    cluster->service_count++;
}

static void leave_cluster(struct view *view, struct service *service)
{
    struct cluster *cluster = service->cluster;

    view_service_unwait(service);
    if (!cluster)
        return;
    daemon_on_service_changed(view, service, false);
    service->cluster = NULL;
    cluster->service_count--;
    view_cluster_drop(view, cluster);
}

static void set_name(struct service *service, const char *name)
{
    if (service->name && strcmp(service->name, name) == 0)
        return;
    set_text(&service->name, name);
    free(service->group);
    service->group = mem_format("service:%s", name);
}

static void put_slots_and_waits(struct view *view, struct service *service,
                                const struct view_service *from)
{
    free(service->slots);
    service->slots = mem_copy(from->slots, from->slot_count * sizeof *from->slots);
    service->slot_count = from->slot_count;
    waits_fini(&service->waits);
    for (size_t i = 0; i < from->wait_count; i++)
        waits_add(&service->waits, from->waits[i]);
    list_remove(&service->blocked);
    if (from->wait_count > 0 && from->status == VIEW_SERVICE_ACTIVE)
        list_append(&view->blocked, &service->blocked);
}

void view_put_service(struct view *view, const struct view_service *from)
{
    struct service *service = view_service_at(view, from->seq);

    if (!service->cluster || service->cluster->seq != from->cluster_seq) {
        leave_cluster(view, service);
        join_cluster(service, view_cluster_at(view, from->cluster_seq));
    }
    set_name(service, from->name);
    service->status = from->status;
    service->desired_count = from->desired_count;
    service->minimum_healthy_percent = from->minimum_healthy_percent;
    service->maximum_percent = from->maximum_percent;
    service->steady = from->steady;
    service->is_sole_writer = from->is_sole_writer;
    service->has_returned = from->has_returned;
    service->grace_ms = from->grace_ms;
    if (service->independent != from->independent)
        view_service_unwait(service);
    service->independent = from->independent;
    put_shift(service, from->shift);
    service->balances = from->balances;
    service->tags = from->tags;
    service->known = true;
    put_slots_and_waits(view, service, from);
    put_deployments(view, service, from);
    shares_set(view, &service->shares, from->shares, from->share_count);
    if (service->primary)
        service->primary->need.pool = from->share_count ? POOL_ANY : POOL_COMMON;
    daemon_on_service_changed(view, service, from->daemon);
    work_queue_add(view, service);
}

void view_remove_service(struct view *view, uint64_t service_seq)
{
    struct service *service = seqmap_get(&view->services, service_seq);

    if (!service)
        return;
    leave_cluster(view, service);
    set_primary(service, NULL);
    service->known = false;
    work_queue_remove(view, service);
    drop_unlisted(view, service);
    view_service_drop(view, service);
}

void view_services_free(struct view *view)
{
    struct service *service;

    for (size_t at = 0; (service = seqmap_next(&view->services, &at));) {
        leave_cluster(view, service);
        list_each (link, &service->deployments)
            deployment_free(view, list_entry(link, struct deployment, link));
        service_free(view, service);
    }
    seqmap_fini(&view->services);
}
