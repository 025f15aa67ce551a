#include "server/api/elbv2/task_targets.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "server/api/ecs/service/apply.h"
#include "server/api/ecs/service/load_balancers.h"
#include "server/api/ecs/service/service.h"
#include "server/api/ecs/tables.h"
#include "server/api/elbv2/attributes.h"
#include "server/api/elbv2/tables.h"
#include "server/api/elbv2/words.h"
#include "server/api/kit/peek.h"
#include "server/api/operator/tables.h"
#include "server/model/task/cluster_policies.h"
#include "server/model/task/target_health.h"
#include "server/model/task/task_phase.h"

/* ---- service events */

/* What a command does to the targets of a service's tasks. a->pending_events is an array of these,
 * which are reported in order when the command ends. */
enum target_event { TARGETS_REGISTERED, TARGETS_DEREGISTERED, TASKS_DRAIN };

struct target_update {
    uint64_t service_seq;
    uint64_t about_seq; /* The target group, or for TASKS_DRAIN the task set or 0. */
    enum target_event event;
    uint32_t count;
};

static void count_event(struct apply *a, uint64_t service_seq, uint64_t about_seq,
                        enum target_event event)
{
    const struct target_update first = {service_seq, about_seq, event, 1};
    struct target_update *updates = (void *)a->pending_events.base;

    for (size_t i = 0; i < a->pending_events.len / sizeof *updates; i++) {
        if (updates[i].service_seq == service_seq && updates[i].about_seq == about_seq &&
            updates[i].event == event) {
            updates[i].count++;
            return;
        }
    }
    buffer_append(&a->pending_events, &first, sizeof first);
}

static int add_group_event(struct apply *a, struct loaded *service,
                           const struct target_update *update)
{
    static const char *const actions[] = {"registered", "deregistered"};
    scope(target_group_record_free) State__TargetGroup *group = NULL;
    scope(text_free) char *arn = NULL;
    scope(text_free) char *text = NULL;
    const State__Settings *settings;
    int r = apply_settings(a, &settings);

    if (r == 0)
        r = table_get(a->txn, &target_group_table, key_number(update->about_seq), &group);
    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    arn = target_group_arn(settings, group);
    text = mem_format("(service %s) %s %u targets in (target-group %s)", service->service->name,
                      actions[update->event], update->count, arn);
    return err_up(service_add_event(a, service, "", text));
}

static int add_drain_event(struct apply *a, struct loaded *service,
                           const struct target_update *update)
{
    scope(text_free) char *set = NULL;
    scope(text_free) char *text = NULL;
    struct loaded *deployment;
    int r =
        update->about_seq ? load_deployment(a, service->seq, update->about_seq, &deployment) : 0;

    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    set =
        update->about_seq ? mem_format(", taskSet %s", deployment->deployment->id) : mem_string("");
    text = mem_format("(service %s%s) has begun draining connections on %u tasks.",
                      service->service->name, set, update->count);
    return err_up(service_add_event(a, service, "", text));
}

static int add_event(struct apply *a, const struct target_update *update)
{
    struct loaded *service;
    int r = load_service(a, update->service_seq, &service);

    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    return err_up(update->event == TASKS_DRAIN ? add_drain_event(a, service, update)
                                               : add_group_event(a, service, update));
}

int task_targets_add_events(struct apply *a)
{
    const struct target_update *updates = (const void *)a->pending_events.base;
    int r = 0;

    for (size_t i = 0; i < a->pending_events.len / sizeof *updates && r == 0; i++)
        r = add_event(a, &updates[i]);
    return err_up(r);
}

/* ---- registration */

static void *command_alloc(struct apply *a, size_t size)
{
    return a->memory.alloc(a->memory.allocator_data, size);
}

/* Return the port at which the container is reachable: the container port if the task has its own
 * network interface, or else the host port that it is bound to. */
static uint32_t port_of(const State__TaskStatus *status, const Ecs__LoadBalancer *requested,
                        bool udp)
{
    uint32_t port = (uint32_t)requested->container_port;

    for (size_t i = 0; !status->interface && i < status->n_containers; i++) {
        const State__Container *container = status->containers[i];

        for (size_t j = 0; j < container->n_bindings; j++) {
            const State__Binding *binding = container->bindings[j];
            uint32_t offset = port - binding->container_port;

            if (strcmp(container->name, requested->container_name) == 0 && !binding->udp == !udp &&
                offset < (binding->count ? binding->count : 1))
                return binding->host_port + offset;
        }
    }
    return port;
}

static State__TaskTarget *target_of(struct apply *a, const State__TaskStatus *status,
                                    const State__Worker *worker, const Ecs__LoadBalancer *requested,
                                    const State__TargetGroup *group)
{
    State__TaskTarget *target = command_alloc(a, sizeof *target);

    state__task_target__init(target);
    target->group_seq = group->seq;
    target->address = status->interface ? status->interface->address : worker->address;
    target->port = port_of(status, requested, !protocol_has_tcp(group->spec->protocol));
    target->health = command_alloc(a, sizeof *target->health);
    state__target_health__init(target->health);
    target->health->state = STATE__HEALTH_STATE__HEALTH_UNKNOWN;
    return target;
}

static int add_targets(struct apply *a, const State__Task *task,
                       const State__ServiceRevision *revision, State__TaskStatus *after)
{
    struct load_balancers requested = load_balancers_of_revision(revision);
    const State__Worker *worker;
    int r = read_worker(a, task->worker_seq, &worker);

    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    after->targets = command_alloc(a, requested.count * sizeof *after->targets);
    after->n_targets = 0;
    for (size_t i = 0; i < requested.count; i++) {
        scope(target_group_record_free) State__TargetGroup *group = NULL;

        r = table_target_group_by_arn(a->txn, load_balancers_group(revision, i), &group);
        if (r < 0)
            return err_up(r);
        if (r > 0)
            continue;
        after->targets[after->n_targets++] = target_of(a, after, worker, requested.items[i], group);
        count_event(a, task->service_seq, group->seq, TARGETS_REGISTERED);
    }
    return 0;
}

static int register_task(struct apply *a, const State__Task *task, State__TaskStatus *after)
{
    scope(service_revision_record_free) State__ServiceRevision *revision = NULL;
    struct loaded *service;
    int r = load_service(a, task->service_seq, &service);

    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    if (service->service->n_target_group_seqs == 0)
        return 0;
    r = table_service_revision(a->txn, task->service_seq, task->deployment_seq, &revision);
    if (r != 0)
        return r > 0 ? 0 : err_up(r);
    return load_balancers_of_revision(revision).count
               ? err_up(add_targets(a, task, revision, after))
               : 0;
}

/* ---- deregistration */

static int count_drain_event(struct apply *a, const State__Task *task)
{
    struct loaded *service;
    int r = load_service(a, task->service_seq, &service);

    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    count_event(a, task->service_seq,
                service_is_external(service->service->spec) ? task->deployment_seq : 0,
                TASKS_DRAIN);
    return 0;
}

/* On AWS, only health checks take the targets of a silent machine out. */
static int drop_targets(struct apply *a, State__TaskStatus *after)
{
    const State__Settings *settings;
    int r = apply_settings(a, &settings);

    if (r == 0 && (cluster_policies_of(settings).drops_lost_targets || !task_is_absent(after) ||
                   targets_health(after) != STATE__HEALTH_STATE__HEALTH_HEALTHY))
        after->n_targets = 0;
    return err_up(r);
}

int task_targets_update(struct apply *a, const struct task_pair *pair, State__TaskStatus *after)
{
    const State__TaskStatus *before = pair->status;
    int r = 0;

    if (pair->task->service_seq == 0)
        return 0;
    if (!task_serves(before) && task_serves(after))
        return err_up(register_task(a, pair->task, after));
    if (before->n_targets == 0)
        return 0;
    if (after->state > STATE__TASK_STATE__TASK_DEACTIVATING)
        after->drain_until_ms = 0;
    for (size_t i = 0; i < before->n_targets && task_serves(before) && !task_serves(after); i++)
        count_event(a, pair->task->service_seq, before->targets[i]->group_seq,
                    TARGETS_DEREGISTERED);
    if (!task_drains(before) && task_drains(after))
        r = count_drain_event(a, pair->task);
    if (r == 0 && !task_serves(after) && !task_drains(after))
        r = drop_targets(a, after);
    return err_up(r);
}

/* Get the longest deregistration delay among the task's target groups. */
static int delay_ms(struct apply *a, const State__TaskStatus *status, uint64_t *out)
{
    *out = 0;
    for (size_t i = 0; i < status->n_targets; i++) {
        scope(target_group_record_free) State__TargetGroup *group = NULL;
        int r = table_get(a->txn, &target_group_table, key_number(status->targets[i]->group_seq),
                          &group);
        uint64_t delay = 0;

        if (r < 0)
            return err_up(r);
        if (r == 0)
            delay = attribute_number(attributes_of_group(group->spec->protocol), group->attributes,
                                     group->n_attributes, DEREGISTRATION_DELAY);
        if (delay * 1000 > *out)
            *out = delay * 1000;
    }
    return 0;
}

/* Get the time by which the worker must be empty: when its machine is taken away, or now if its
 * zone is fenced. UINT64_MAX means no deadline. */
static int worker_deadline_ms(struct apply *a, uint64_t worker_seq, uint64_t *out)
{
    State__ZoneStatus zone;
    struct loaded *worker;
    int r = load_worker(a, worker_seq, &worker);

    if (r == 0)
        r = table_zone_status(a->txn, worker->worker->zone, &zone);
    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    *out = worker->worker->drain_deadline_ms ? worker->worker->drain_deadline_ms : UINT64_MAX;
    if (zone == STATE__ZONE_STATUS__ZONE_FENCED)
        *out = a->now_ms;
    return 0;
}

/* Set *out to whether the task may write to storage that other tasks write to. Only its worker
 * knows for sure. */
static int may_share_storage(struct apply *a, const State__Task *task, bool *out)
{
    scope(task_definition_record_free) State__TaskDefinition *definition = NULL;
    int r = table_task_definition(a->txn, task->family, task->revision, &definition);

    *out = r == 0 && definition->spec && definition->spec->n_volumes > 0;
    for (size_t i = 0; r == 0 && definition->spec && i < definition->spec->n_container_definitions;
         i++)
        *out |= definition->spec->container_definitions[i]->working_directory != NULL;
    return r < 0 ? err_up(r) : 0;
}

int task_targets_drain(struct apply *a, const struct task_pair *pair, State__TaskStatus *after,
                       bool *out_notify)
{
    uint64_t delay = 0, by_ms = 0;
    int r;

    *out_notify = true;
    if (pair->status->n_targets == 0 || !task_serves(pair->status))
        return 0;
    r = delay_ms(a, pair->status, &delay);
    if (r == 0)
        r = worker_deadline_ms(a, pair->task->worker_seq, &by_ms);
    if (r < 0)
        return err_up(r);
    if (by_ms > a->now_ms + delay)
        by_ms = a->now_ms + delay;
    if (by_ms <= a->now_ms)
        return 0;
    after->state = STATE__TASK_STATE__TASK_DEACTIVATING;
    after->drain_until_ms = by_ms;
    return err_up(may_share_storage(a, pair->task, out_notify));
}

/* ---- a worker whose deadline is earlier than the end of its tasks' drains */

struct draining {
    uint64_t *seqs;
    size_t count;
    uint64_t by_ms;
};

static int each_draining(void *context, struct txn *txn, uint64_t seq)
{
    struct draining *draining = context;
    struct outline_member until_ms;
    int r = table_peek_field(txn, &task_status_table, seq, "drain_until_ms", &until_ms);

    if (r < 0 || until_ms.value <= draining->by_ms)
        return err_up(r);
    draining->seqs = mem_resize(draining->seqs, draining->count + 1, sizeof *draining->seqs);
    draining->seqs[draining->count++] = seq;
    return 0;
}

static int shorten_drain(struct apply *a, uint64_t task_seq, uint64_t by_ms)
{
    struct task_pair pair = {0};
    State__TaskStatus after;
    int r = task_load(a, task_seq, &pair);

    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    after = *pair.status;
    after.drain_until_ms = by_ms > a->now_ms ? by_ms : 0;
    return err_up(task_change(a, &pair, &after, !task_drains(&after)));
}

int task_targets_shorten_drain(struct apply *a, uint64_t worker_seq, uint64_t by_ms)
{
    struct draining draining = {.by_ms = by_ms};
    size_t group_count = 0;
    int r = txn_count(a->txn, TABLE_TARGET_GROUP, &group_count);

    if (r == 0 && group_count > 0)
        r = table_tasks_of_worker(a->txn, worker_seq, 0, each_draining, &draining);
    for (size_t i = 0; i < draining.count && r == 0; i++)
        r = shorten_drain(a, draining.seqs[i], by_ms);
    free(draining.seqs);
    return err_up(r);
}
