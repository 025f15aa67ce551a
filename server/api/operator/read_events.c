/* The operator's ListEvents operation: a page of the state change log. */
#include <string.h>

#include "proto/operator.pb-c.h"
#include "server/api/ecs/render_shared.h"
#include "server/api/operator/api.h"
#include "server/api/render.h"
#include "server/api/state/state_changes.h"
#include "server/model/task/task_state.h"
#include "server/services/events/api/json/event_json.h"

enum {
    PAGE_EVENTS = 1000,
    PAGE_BYTES = 512 << 10, /* Limit for the events in AWS format. */
};

/* Caches the last cluster and service read, because consecutive entries usually share them. */
struct event_page {
    struct render *render;
    size_t bytes;
    struct txn *txn;
    Operator__ListEventsResponse *response;
    State__Cluster *cluster;
    State__Service *service;
};

/* Return TABLE_ABSENT if one of them was removed. */
static int read_owners(struct event_page *page, const struct state_change *change)
{
    int r = 0;

    if (!page->cluster || page->cluster->seq != change->cluster_seq) {
        cluster_record_free(steal(page->cluster));
        r = table_cluster(page->txn, change->cluster_seq, &page->cluster);
    }
    if (r == 0 && change->service_seq &&
        (!page->service || page->service->seq != change->service_seq)) {
        service_record_free(steal(page->service));
        r = table_service(page->txn, change->service_seq, &page->service);
    }
    return r > 0 ? TABLE_ABSENT : err_up(r);
}

static int add_failure(struct txn *txn, const char *task_id, Operator__Event *event)
{
    scope(task_status_record_free) State__TaskStatus *status = NULL;
    uint64_t seq;
    int r = table_task_seq(txn, task_id, &seq);

    if (r == 0)
        r = table_task_status(txn, seq, &status);
    if (r == 0 && (status->stop_code == STATE__STOP_CODE__STOP_TASK_FAILED_TO_START ||
                   status->stop_code == STATE__STOP_CODE__STOP_ESSENTIAL_CONTAINER_EXITED))
        event->failure = mem_string(status->stopped_reason);
    return r < 0 ? err_up(r) : 0;
}

static int describe_task(struct txn *txn, const struct state_change *change, Operator__Event *event)
{
    event->last_status = mem_string(task_state_name(change->task.state));
    event->desired_status = mem_string(change->task.desired_stopped ? "STOPPED" : "RUNNING");
    SET(event, version, (int64_t)change->task.version);
    if (!change->service_seq || change->task.state != STATE__TASK_STATE__TASK_STOPPED)
        return 0;
    return err_up(add_failure(txn, change->id, event));
}

static int describe_instance(struct txn *txn, const struct state_change *change,
                             Operator__Event *event)
{
    scope(worker_record_free) State__Worker *worker = NULL;
    uint64_t seq;
    int r = table_worker_seq(txn, change->id, &seq);

    if (r == 0)
        r = table_worker(txn, seq, &worker);
    if (r < 0)
        return err_up(r);
    if (worker)
        event->worker = mem_string(worker->name);
    event->status = mem_string(render_worker_status(change->instance.status));
    SET(event, agent_connected, change->instance.connected);
    return 0;
}

static int add_aws_event(struct event_page *page, const struct state_change *change,
                         Operator__Event *event)
{
    const Operator__ListEventsRequest *request = page->render->request;
    struct event_json json = {0};
    int r = request->aws ? event_json_of_change(page->render, change, &json) : 0;

    event->aws = json.text;
    page->bytes += json.text ? strlen(json.text) : 0;
    return err_up(r);
}

static int each_change(void *context, const struct state_change *change)
{
    struct event_page *page = context;
    Operator__Event *event;
    int r = read_owners(page, change);

    SET(page->response, cursor, (int64_t)change->number);
    if (r != 0)
        return r < 0 ? err_up(r) : WALK_CONTINUE;
    event = mem_new(Operator__Event);
    operator__event__init(event);
    ADD(page->response, events, event);
    SET(event, number, (int64_t)change->number);
    SET_TIME(event, time, change->time_ms);
    event->kind = mem_string(state_change_kind(change->type));
    event->cluster = mem_string(page->cluster->name);
    if (change->service_seq)
        event->service = mem_string(page->service->name);
    if (*change->id)
        event->id = mem_string(change->id);
    if (change->type == STATE_CHANGE_TASK)
        r = describe_task(page->txn, change, event);
    else if (change->type == STATE_CHANGE_INSTANCE)
        r = describe_instance(page->txn, change, event);
    else
        event->event_name = mem_string(state_change_name(change->type));
    if (r == 0)
        r = add_aws_event(page, change, event);
    if (r < 0)
        return err_up(r);
    return page->response->n_events < PAGE_EVENTS && page->bytes < PAGE_BYTES ? WALK_CONTINUE
                                                                              : WALK_STOP;
}

static uint64_t requested_cursor(const Operator__ListEventsRequest *request, uint64_t last)
{
    uint64_t latest = (uint64_t)request->latest;

    if (request->has_latest)
        return last > latest ? last - latest : 0;
    return (uint64_t)request->after < last ? (uint64_t)request->after : last;
}

int render_list_events(struct render *render)
{
    struct event_page page = {.render = render, .txn = render->txn, .response = render->response};
    uint64_t cursor, last, lost;
    int r = state_changes_last(render->txn, &last);

    if (r < 0)
        return err_up(r);
    cursor = requested_cursor(render->request, last);
    SET(page.response, cursor, (int64_t)cursor);
    SET(page.response, last, (int64_t)last);
    r = state_changes_read(render->txn, cursor, each_change, &page, &lost);
    cluster_record_free(page.cluster);
    service_record_free(page.service);
    if (r < 0)
        return err_up(r);
    SET(page.response, lost, (int64_t)lost);
    return 0;
}
