/* Builds an ECS event from an entry of the state change log, for `cais events`. */
#include <string.h>

#include "proto/codec/message.h"
#include "server/services/events/api/json/event_json.h"
#include "server/services/events/api/tables.h"

static void rewind_container(State__Container *container, State__TaskState state)
{
    if (container->state <= state)
        return;
    container->state = state;
    container->has_exit_code = false;
    message_set_text(&container->reason, mem_string(""));
}

/* Undo the changes to a task's status that came after a log entry. */
static void rewind_task(State__TaskStatus *status, const struct state_change *change)
{
    State__TaskState state = change->task.state;

    status->version = change->task.version;
    status->state = state;
    status->desired_stopped = change->task.desired_stopped;
    status->health = STATE__HEALTH_STATE__HEALTH_NONE;
    if (state < STATE__TASK_STATE__TASK_RUNNING)
        status->started_ms = 0;
    if (state == STATE__TASK_STATE__TASK_PROVISIONING)
        status->pull_started_ms = status->pull_stopped_ms = 0;
    if (state != STATE__TASK_STATE__TASK_STOPPED)
        status->stopped_ms = status->execution_stopped_ms = 0;
    if (!change->task.desired_stopped) {
        status->stop_code = STATE__STOP_CODE__STOP_NONE;
        status->stopping_ms = 0;
        message_set_text(&status->stopped_reason, mem_string(""));
    }
    for (size_t i = 0; i < status->n_containers; i++)
        rewind_container(status->containers[i], state);
}

static int read_task(struct txn *txn, const struct state_change *change, State__BusEvent *event)
{
    scope(worker_usage_record_free) State__WorkerUsage *usage = NULL;
    uint64_t seq;
    int r = table_task_seq(txn, change->id, &seq);

    if (r == 0)
        r = table_task(txn, seq, &event->task);
    if (r == 0)
        r = table_task_status(txn, seq, &event->status);
    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    if (event->status->version != change->task.version)
        rewind_task(event->status, change);
    r = table_worker_usage(txn, event->task->worker_seq, &usage);
    event->connected = usage && usage->connected;
    return r < 0 ? err_up(r) : 0;
}

static int read_instance(struct txn *txn, const struct state_change *change, State__BusEvent *event)
{
    uint64_t seq;
    int r = table_worker_seq(txn, change->id, &seq);

    if (r == 0)
        r = table_worker(txn, seq, &event->worker);
    if (r == 0)
        r = table_worker_usage(txn, seq, &event->usage);
    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    event->worker->status = change->instance.status;
    event->usage->connected = change->instance.connected;
    return 0;
}

static int find_unplaced(void *context, const State__ServiceEvent *service_event)
{
    State__BusEvent *event = context;

    if (service_event->created_ms != event->time_ms ||
        !strstr(service_event->message, "was unable to place"))
        return service_event->created_ms < event->time_ms ? WALK_STOP : WALK_CONTINUE;
    message_set_text(&event->text, mem_string(service_event->message));
    return WALK_STOP;
}

static int find_failed(void *context, const State__Deployment *deployment)
{
    State__BusEvent *event = context;

    if (strcmp(deployment->id, event->id) != 0)
        return WALK_CONTINUE;
    message_set_text(&event->text, mem_string(deployment->rollout_reason));
    return WALK_STOP;
}

int event_json_of_change(struct render *render, const struct state_change *change,
                         struct event_json *out)
{
    scope(bus_event_record_free) State__BusEvent *event =
        (State__BusEvent *)message_new(&state__bus_event__descriptor);
    int r = 0;

    event->time_ms = change->time_ms;
    event->type = change->type;
    event->id = mem_string(change->id);
    event->cluster_seq = change->cluster_seq;
    event->service_seq = change->service_seq;
    if (change->type == STATE_CHANGE_TASK)
        r = read_task(render->txn, change, event);
    else if (change->type == STATE_CHANGE_INSTANCE)
        r = read_instance(render->txn, change, event);
    else if (change->type == STATE_CHANGE_PLACEMENT_FAILURE)
        r = table_service_events(render->txn, change->service_seq, find_unplaced, event);
    else if (change->type == STATE_CHANGE_DEPLOYMENT_FAILED)
        r = table_deployments(render->txn, change->service_seq, find_failed, event);
    return err_up(r < 0 ? r : event_json_print(render, event, out));
}
