/* Applies the scheduler's commands: PlaceTasks, StopTasks, NoteService. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/api/ec2/interfaces/task_attachment.h"
#include "server/api/ecs/api.h"
#include "server/api/ecs/deployment/apply.h"
#include "server/api/ecs/service/apply.h"
#include "server/api/ecs/service/exclusive.h"
#include "server/api/ecs/service/service.h"
#include "server/api/ecs/tables.h"
#include "server/api/ecs/task/lost.h"
#include "server/api/ecs/task/tied.h"
#include "server/api/elbv2/task_targets.h"
#include "server/api/kit/peek.h"
#include "server/api/state/tables_write.h"
#include "server/api/volumes/policy.h"
#include "server/api/volumes/waits.h"
#include "server/base/bytes.h"
#include "server/base/mem.h"
#include "server/model/task/task_network.h"
#include "server/model/task/task_phase.h"

enum {
    EVENT_TASKS_MAX = 50, /* Maximum tasks listed in one event; the rest are only counted. */
};

/* Load a service, or refuse the command. */
static int need_service(struct apply *a, uint64_t seq, struct loaded **out)
{
    int r = load_service(a, seq, out);

    if (r > 0)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_SERVICE_NOT_FOUND, "Service not found.");
    return err_up(r);
}

/* Add an event in ECS's format: "(service web) has started 2 tasks: (task 1f..) (task 20..)." */
static int add_tasks_event(struct apply *a, struct loaded *service, const char *event_id,
                           const char *action, char *const *task_ids, size_t count)
{
    scope(buffer_fini) struct buffer text = {0};

    if (count == 0)
        return 0;
    buffer_append_format(&text, "(service %s) has %s:", service->service->name, action);
    for (size_t i = 0; i < count && i < EVENT_TASKS_MAX; i++)
        buffer_append_format(&text, " (task %s)", task_ids[i]);
    if (count > EVENT_TASKS_MAX)
        buffer_append_format(&text, " and %zu more", count - EVENT_TASKS_MAX);
    buffer_append_text(&text, ".");
    return err_up(service_add_event(a, service, event_id, buffer_text(&text)));
}

/* ---- PlaceTasks */

static int place_all(struct apply *a, const struct placing *placing,
                     const Command__PlaceTasks *body, size_t max_count)
{
    for (size_t i = 0; i < body->n_placements && a->result->n_task_ids < max_count; i++) {
        const char *refusal;
        int r = place_task(a, placing, body->placements[i], &refusal);

        if (r < 0)
            return err_up(r);
    }
    return 0;
}

static int add_started_event(struct apply *a, struct loaded *service, const char *event_id)
{
    char action[64];

    snprintf(action, sizeof action, "started %zu tasks", a->result->n_task_ids);
    return err_up(
        add_tasks_event(a, service, event_id, action, a->result->task_ids, a->result->n_task_ids));
}

/* Collect the tags for a service's tasks. *cluster is loaded if needed, and `out` borrows from
 * it. */
static int choose_tags(struct apply *a, const State__Service *service,
                       const State__TaskDefinition *definition, State__Cluster **cluster,
                       struct task_tags *out)
{
    const Ecs__CreateServiceRequest *spec = service->spec;
    int r;

    if (spec->has_propagate_tags && spec->propagate_tags == ECS__PROPAGATE_TAGS__VALUE__SERVICE)
        task_tags_add(out, spec->n_tags, spec->tags);
    if (spec->has_propagate_tags && definition->spec &&
        spec->propagate_tags == ECS__PROPAGATE_TAGS__VALUE__TASK_DEFINITION)
        task_tags_add(out, definition->spec->n_tags, definition->spec->tags);
    if (!spec->enable_ecs_managed_tags)
        return 0;
    r = table_cluster(a->txn, service->cluster_seq, cluster);
    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    task_tags_add_managed(out, (*cluster)->name, service->name);
    return 0;
}

/* Tasks use the network configuration of their own revision, which may be older than the
 * service's. */
static int choose_network(struct apply *a, const State__Deployment *deployment,
                          const State__TaskDefinition *definition,
                          State__ServiceRevision **revision, struct attaching *out)
{
    int r;

    if (!definition->spec || !task_has_address(definition->spec))
        return 0;
    r = table_service_revision(a->txn, deployment->service_seq, deployment->seq, revision);
    if (r != 0)
        return r > 0 ? 0 : err_up(r);
    return err_up(attaching_init(a, revision_network(*revision), out));
}

static int place_for(struct apply *a, struct loaded *service, const State__Deployment *deployment,
                     const Command__PlaceTasks *body)
{
    scope(task_definition_record_free) State__TaskDefinition *definition = NULL;
    scope(cluster_record_free) State__Cluster *cluster = NULL;
    scope(task_tags_fini) struct task_tags tags = {0};
    scope(service_revision_record_free) State__ServiceRevision *revision = NULL;
    scope(attaching_fini) struct attaching attaching = {0};
    struct placing placing = {
        .cluster_seq = service->service->cluster_seq,
        .service_seq = service->seq,
        .deployment_seq = deployment->seq,
        .started_by = deployment->id,
        .attaching = &attaching,
    };
    const Ecs__CreateServiceRequest *spec = service->service->spec;
    char *group;
    size_t vacancies;
    int r = table_task_definition(a->txn, deployment->family, deployment->revision, &definition);

    if (r == 0)
        r = exclusive_if_pooled(a, service, definition);
    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    placing.lease_ms = exclusive_lease_ms(spec);
    placing.has_members = service_tags_of(service->service->spec).members;
    placing.member_count = placing.has_members ? service->service->desired_count : 0;
    group = mem_format("service:%s", service->service->name);
    if (spec) {
        placing.enable_execute_command = spec->enable_execute_command;
        placing.external =
            spec->has_launch_type && spec->launch_type == ECS__LAUNCH_TYPE__VALUE__EXTERNAL;
        placing.strategy =
            (struct strategy){spec->n_capacity_provider_strategy, spec->capacity_provider_strategy};
        r = choose_tags(a, service->service, definition, &cluster, &tags);
    }
    placing.definition = definition;
    placing.group = group;
    placing.tags = tags.items;
    placing.tag_count = tags.count;
    if (r == 0)
        r = choose_network(a, deployment, definition, &revision, &attaching);
    if (r == 0)
        r = exclusive_vacancies(a, service->service, &vacancies);
    if (r == 0)
        r = place_all(a, &placing, body, vacancies);
    free(group);
    return err_up(r);
}

int apply_place_tasks(struct apply *a, const void *message)
{
    const Command__PlaceTasks *body = message;
    struct loaded *service, *deployment;
    int r = need_service(a, body->service_seq, &service);

    if (r != 0)
        return out_up(r);
    if (service->service->status != STATE__SERVICE_STATUS__SERVICE_ACTIVE)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_SERVICE_NOT_ACTIVE,
                            "Service was not ACTIVE.");
    r = load_deployment(a, body->service_seq, body->deployment_seq, &deployment);
    if (r > 0)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                            "The deployment was not found.");
    if (r == 0)
        r = place_for(a, service, deployment->deployment, body);
    if (r == 0 && a->result->n_task_ids > 0)
        r = service_leave_steady_state(a, service->seq);
    if (r < 0)
        return err_up(r);
    return err_up(add_started_event(a, service, body->event_id));
}

/* ---- StopTasks */

struct stopped {
    char **ids;
    size_t count;
};

/* Why a task is stopped, in ECS's terms. */
struct cause {
    State__StopCode code;
    const char *reason;
};

/* The cause is a Spot interruption if the machine is being reclaimed, else the task's failed health
 * check, else the command's reason. */
static int find_cause(struct apply *a, const struct task_pair *pair, const Command__StopTasks *body,
                      struct cause *out)
{
    const char *reason = NULL;
    struct outline_member reclaimed = {0};
    int r = task_unhealthy_reason(a, pair->status, &reason);

    if (r == 0)
        r = table_peek_field(a->txn, &worker_table, pair->task->worker_seq, "reclaimed",
                             &reclaimed);
    if (r < 0)
        return err_up(r);
    if (reclaimed.value)
        *out = (struct cause){STATE__STOP_CODE__STOP_SPOT_INTERRUPTION,
                              "Your Spot Task was interrupted."};
    else
        *out = (struct cause){body->service_seq ? STATE__STOP_CODE__STOP_SERVICE_SCHEDULER_INITIATED
                                                : STATE__STOP_CODE__STOP_USER_INITIATED,
                              reason ? reason : body->reason};
    return 0;
}

static int stop_one(struct apply *a, uint64_t task_seq, const Command__StopTasks *body,
                    struct stopped *stopped)
{
    struct task_pair pair = {0};
    struct cause cause = {0};
    bool stop_requested = false;
    int r = task_load(a, task_seq, &pair);

    if (r != 0)
        return r > 0 ? 0 : err_up(r);
    if (pair.task->service_seq != body->service_seq)
        return 0;
    /* Any other task keeps the cause that it has, and may have outlived its worker's record. */
    if (task_is_wanted(pair.status))
        r = find_cause(a, &pair, body, &cause);
    if (r == 0)
        r = task_ask_to_stop(a, &pair, cause.code, cause.reason, &stop_requested);
    if (r < 0)
        return err_up(r);
    if (stop_requested)
        stopped->ids[stopped->count++] = mem_string(pair.task->id);
    return 0;
}

static int stop_all(struct apply *a, struct loaded *service, const Command__StopTasks *body,
                    struct stopped *stopped)
{
    char action[64];
    int r = 0;

    for (size_t i = 0; i < body->n_task_seqs && r == 0; i++)
        r = stop_one(a, body->task_seqs[i], body, stopped);
    if (r < 0)
        return err_up(r);
    if (!service)
        return 0;
    snprintf(action, sizeof action, "stopped %zu running tasks", stopped->count);
    return err_up(
        add_tasks_event(a, service, body->event_id, action, stopped->ids, stopped->count));
}

int apply_stop_tasks(struct apply *a, const void *message)
{
    const Command__StopTasks *body = message;
    struct stopped stopped = {0};
    struct loaded *service = NULL;
    int r = body->service_seq || body->n_task_seqs == 0
                ? need_service(a, body->service_seq, &service)
                : 0;

    if (r == 0 && service && body->needs_all_members && body->n_task_seqs > 0)
        r = tied_check_stop(a, service->service, body->task_seqs[0]);
    if (r != 0)
        return out_up(r);
    text_cut(body->reason, TEXT_REASON_BYTES);
    stopped.ids = mem_new_array(char *, body->n_task_seqs);
    r = stop_all(a, service, body, &stopped);
    for (size_t i = 0; i < stopped.count; i++)
        free(stopped.ids[i]);
    free(stopped.ids);
    return err_up(r);
}

/* ---- NoteService */

static int finish_draining(struct apply *a, struct loaded *service)
{
    uint64_t live;
    int r;

    if (service->service->status != STATE__SERVICE_STATUS__SERVICE_DRAINING)
        return 0;
    r = service_live_tasks(a, service->seq, &live);
    if (r < 0)
        return err_up(r);
    if (live > 0)
        return 0;
    return err_up(service_set_status(a, service, STATE__SERVICE_STATUS__SERVICE_INACTIVE));
}

/* The command carries the scheduler's events only as text (scheduler/service/event_text.c).
 */
static int add_scheduler_event(struct apply *a, struct loaded *service, const char *id,
                               const char *message)
{
    const char *unplaced =
        apply_text(a, "(service %s) was unable to place a task", service->service->name);

    if (strncmp(message, unplaced, strlen(unplaced)) == 0)
        state_changes_add_unplaced(a, service->service, message);
    return err_up(service_add_event(a, service, id, message));
}

static void set_daemon_count(struct apply *a, struct loaded *service, uint32_t desired_count)
{
    if (service->service->desired_count == desired_count)
        return;
    service->service->desired_count = desired_count;
    service->changed = true;
    state_changes_add_service(a, service->service, STATE_CHANGE_DESIRED_COUNT, NULL);
}

static const State__Wait *find_wait(const State__Waits *waits, const State__Wait *wait)
{
    for (size_t i = 0; waits && i < waits->n_items; i++) {
        const State__Wait *other = waits->items[i];

        if (other->reason == wait->reason && other->worker_seq == wait->worker_seq &&
            (other->member && wait->member ? other->member->number == wait->member->number
                                           : other->member == wait->member))
            return other;
    }
    return NULL;
}

/* Replace the service's waits. Those that go on keep their times, and new ones get an event. */
static int set_waits(struct apply *a, struct loaded *service, State__Waits *waits)
{
    State__Service *record = service->service;
    const bool is_exact = !apply_is_before(a, LEVEL_EXACT_WAITS);
    int r = 0;

    for (size_t i = 0; i < waits->n_items && r == 0; i++) {
        const State__Wait *known = find_wait(record->waits, waits->items[i]);
        scope(text_free) char *text = NULL;

        waits->items[i]->since_ms = known ? known->since_ms : a->now_ms;
        if (!known)
            r = wait_text(a->txn, record, waits->items[i], is_exact, &text);
        if (text)
            r = service_add_event(a, service, "", text);
    }
    message_free((ProtobufCMessage *)record->waits);
    record->waits = waits->n_items ? (State__Waits *)message_copy(&waits->base) : NULL;
    service->changed = true;
    return err_up(r);
}

int apply_note_service(struct apply *a, const void *message)
{
    const Command__NoteService *body = message;
    struct loaded *service;
    int r = need_service(a, body->service_seq, &service);

    if (r != 0)
        return out_up(r);
    for (size_t i = 0; i < body->n_events && r == 0; i++)
        r = add_scheduler_event(a, service, body->events[i]->id, body->events[i]->message);
    if (r == 0 && body->completed_deployment_seq != 0 &&
        body->completed_deployment_seq == service->service->primary_deployment_seq)
        r = rollout_complete(a, service);
    if (r == 0 && body->healthy_deployment_seq != 0)
        r = deployment_healthy(a, service, body->healthy_deployment_seq);
    for (size_t i = 0; i < body->n_drained_task_set_seqs && r == 0; i++)
        r = task_set_remove_if_drained(a, service->service, body->drained_task_set_seqs[i]);
    if (r == 0 && body->waits)
        r = set_waits(a, service, body->waits);
    if (r == 0 && body->shift)
        r = shift_advance(a, service, body->shift);
    if (r == 0 && body->gone)
        r = finish_draining(a, service);
    if (r == 0 && body->steady)
        r = lost_tasks_settle(a, service);
    if (r < 0)
        return err_up(r);
    if (daemon_requested(service->service->spec) &&
        service->service->status == STATE__SERVICE_STATUS__SERVICE_ACTIVE)
        set_daemon_count(a, service, body->desired_count);
    if (body->steady && !service->service->steady)
        state_changes_add_service(a, service->service, STATE_CHANGE_STEADY_STATE, NULL);
    service->changed |= !service->service->steady != !body->steady;
    service->service->steady = body->steady;
    return 0;
}
