#include "server/api/elbv2/targets.h"

#include <errno.h>
#include <string.h>

#include "server/api/ecs/task/layout/records.h"
#include "server/api/elbv2/attributes.h"
#include "server/api/elbv2/nodes.h"
#include "server/base/text.h"
#include "server/model/task/task_phase.h"

bool group_is_checked_by_task(const State__TargetGroup *group)
{
    return group->spec && text_equals(group->spec->health_check_port, CHECKED_BY_TASK);
}

uint64_t target_number(const struct target *target)
{
    return target->task_seq ? target->task_seq : target->number | TARGET_MANUAL_BIT;
}

/* ---- zones */

int targets_are_zonal(struct txn *txn, const State__TargetGroup *group, bool *out)
{
    static const char key[] = "load_balancing.cross_zone.enabled";
    const char *value = attribute_value(attributes_of_group(group->spec->protocol),
                                        group->attributes, group->n_attributes, key);
    scope(load_balancer_record_free) State__LoadBalancer *balancer = NULL;
    int r;

    *out = value && strcmp(value, "false") == 0;
    if (value && strcmp(value, "use_load_balancer_configuration") != 0)
        return 0;
    r = table_get(txn, &load_balancer_table, key_number(group->load_balancer_seq), &balancer);
    if (r == 0 && balancer->spec)
        *out = !attribute_is_on(attributes_of_balancer(balancer->spec->type), balancer->attributes,
                                balancer->n_attributes, key);
    return r < 0 ? err_up(r) : 0;
}

int target_zone(struct txn *txn, const struct target *target, State__Worker **worker,
                const char **out)
{
    if (target->worker_seq != 0 && (!*worker || (*worker)->seq != target->worker_seq)) {
        int r;

        worker_record_free(steal(*worker));
        r = table_worker(txn, target->worker_seq, worker);
        if (r != 0)
            return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    }
    *out = target->worker_seq != 0 ? (*worker)->zone : NULL;
    return 0;
}

/* ---- reading */

struct reading {
    const State__TargetGroup *group;
    int (*each)(void *context, const struct target *target);
    void *context;
    bool stopped;
};

static int visit(struct reading *reading, const struct target *target)
{
    int r = reading->each(reading->context, target);

    reading->stopped = r == WALK_STOP;
    return r;
}

/* ---- manually registered targets */

static int visit_registered(struct reading *reading, struct txn *txn, const State__Target *record)
{
    const Elbv2__CreateTargetGroupRequest *spec = reading->group->spec;
    scope(worker_record_free) State__Worker *worker = NULL;
    struct target target = {.number = record->number,
                            .address = record->id,
                            .port = record->port,
                            .drain_until_ms = record->drain_until_ms,
                            .health = record->health};
    int r = 0;

    if (spec && spec->target_type && strcmp(spec->target_type, "instance") == 0) {
        r = table_target_worker(txn, record, &worker);
        if (r < 0)
            return err_up(r);
        target.address = r == 0 ? worker->address : "";
        target.worker_seq = r == 0 ? worker->seq : 0;
    }
    return visit(reading, &target);
}

/* ---- tasks */

/* An absent task has targets only in a lab that imitates AWS (task_targets_update()). */
static bool is_target(const State__TaskStatus *status)
{
    return task_serves(status) || task_drains(status) || task_is_absent(status);
}

static int visit_task(struct reading *reading, struct txn *txn, const State__TaskStatus *status,
                      uint64_t seq)
{
    const bool is_unready = group_is_checked_by_task(reading->group) &&
                            status->health != STATE__HEALTH_STATE__HEALTH_NONE &&
                            status->health != STATE__HEALTH_STATE__HEALTH_HEALTHY;
    State__TargetHealth own = STATE__TARGET_HEALTH__INIT;
    uint64_t worker_seq;
    int r = task_record_worker(txn, seq, &worker_seq);

    if (r < 0)
        return err_up(r);
    own.state = status->health;
    own.reason = "Target.FailedHealthChecks";
    for (size_t i = 0; i < status->n_targets && !reading->stopped && r == 0; i++) {
        const State__TaskTarget *record = status->targets[i];
        const struct target target = {.task_seq = seq,
                                      .worker_seq = worker_seq,
                                      .address = record->address,
                                      .port = record->port,
                                      .drain_until_ms = status->drain_until_ms,
                                      .health = is_unready ? &own : record->health,
                                      .is_unready = is_unready};

        if (record->group_seq == reading->group->seq)
            r = visit(reading, &target);
    }
    return r;
}

static int each_task(void *context, struct txn *txn, uint64_t seq)
{
    scope(task_status_record_free) State__TaskStatus *status = NULL;
    int r = table_task_status(txn, seq, &status);

    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    return status->n_targets > 0 && is_target(status) ? visit_task(context, txn, status, seq)
                                                      : WALK_CONTINUE;
}

int targets_read(struct txn *txn, const State__TargetGroup *group,
                 int (*each)(void *context, const struct target *target), void *context)
{
    struct reading reading = {.group = group, .each = each, .context = context};
    int r = 0;

    for (size_t i = 0; i < group->n_targets && r == 0; i++)
        r = visit_registered(&reading, txn, group->targets[i]);
    for (size_t i = 0; i < group->n_service_seqs && r == 0; i++)
        r = table_tasks_of_service(txn, group->service_seqs[i], 0, each_task, &reading);
    return r < 0 ? err_up(r) : 0;
}
