#include "scheduler/view/in_flight.h"

#include "scheduler/view/silent_workers.h"

#include <stdlib.h>

#include "server/base/mem.h"

struct flight *flight_begin(struct view *view, struct service *service, const struct need *need)
{
    struct flight *flight = mem_new(struct flight);

    flight->token = ++view->last_token;
    if (service) {
        flight->service_seq = service->seq;
        service->flights++;
    }
    if (need)
        need_copy(&flight->need, need);
    seqmap_add(&view->flights, flight->token, flight);
    return flight;
}

void flight_join(struct flight *flight, struct task_group *task_group)
{
    flight->task_group = task_group;
    task_group->refs++;
}

void flight_hold(struct flight *flight, struct worker *worker)
{
    mem_reserve(flight->workers, flight->count, flight->cap);
    flight->workers[flight->count++] = worker;
    worker->cpu_held += flight->need.cpu;
    worker->memory_held += flight->need.memory;
    port_set_add(&worker->ports_held, &flight->need.ports);
    resource_set_add(&worker->resources_held, &flight->need.resources, 1);
    worker->in_flight++;
    if (flight->task_group)
        group_counts_hold(&flight->task_group->group_counts, worker)->in_flight++;
    worker_index_touch(worker);
}

static void release_presence(struct group_counts *group_counts, const struct worker *worker)
{
    group_counts_on(group_counts, worker)->in_flight--;
    group_counts_release(group_counts, worker);
}

static void release_worker(struct view *view, const struct flight *flight, struct worker *worker)
{
    worker->cpu_held -= flight->need.cpu;
    worker->memory_held -= flight->need.memory;
    port_set_remove(&worker->ports_held, &flight->need.ports);
    resource_set_add(&worker->resources_held, &flight->need.resources, -1);
    worker->in_flight--;
    if (flight->task_group)
        release_presence(&flight->task_group->group_counts, worker);
    view_worker_changed(view, worker);
    view_worker_drop(view, worker);
}

static void release_service(struct view *view, struct service *service, uint64_t retry_ms)
{
    service->flights--;
    if (retry_ms > service->hold_until_ms)
        service->hold_until_ms = retry_ms;
    work_queue_add(view, service);
    view_service_drop(view, service);
}

static void release(struct view *view, struct flight *flight, uint64_t retry_ms)
{
    struct service *service = seqmap_get(&view->services, flight->service_seq);

    for (size_t i = 0; i < flight->count; i++)
        release_worker(view, flight, flight->workers[i]);
    if (service)
        release_service(view, service, retry_ms);
    if (flight->token == view->emptying_token)
        view->emptying_hold_until_ms = retry_ms;
    task_group_release(view, flight->task_group);
    need_fini(&flight->need);
    free(flight->workers);
    free(flight);
}

void flight_chain(struct view *view, uint64_t token, uint64_t also)
{
    struct flight *flight = seqmap_get(&view->flights, token);

    while (flight->also)
        flight = seqmap_get(&view->flights, flight->also);
    flight->also = also;
}

void view_release(struct view *view, uint64_t token, uint64_t retry_ms)
{
    struct flight *flight;

    while ((flight = seqmap_get(&view->flights, token))) {
        seqmap_remove(&view->flights, token);
        token = flight->also;
        release(view, flight, retry_ms);
    }
}

void view_release_all(struct view *view)
{
    struct flight *flight;

    for (size_t at = 0; (flight = seqmap_next(&view->flights, &at));)
        release(view, flight, 0);
    seqmap_fini(&view->flights);
    silent_reset(view);
}
