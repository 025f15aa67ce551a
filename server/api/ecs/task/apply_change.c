/*
 * The only place where tasks are created and changed, and where all task counts are updated.
 *
 * Clusters and workers count pending tasks (before RUNNING) and running tasks (RUNNING until
 * STOPPED), according to the last report, but not absent ones. A worker's CPU, memory and ports
 * stay in use until STOPPED. Deployments count pending and running tasks whose desired status is
 * RUNNING, and stopping tasks; a silent task is pending there, and an absent one (lost.h) stopping.
 * When a task moves past RUNNING on its own, its desired status becomes STOPPED.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "server/api/ec2/map/map_names.h"
#include "server/api/ec2/map/map_virtual.h"
#include "server/api/ec2/map/map_write.h"
#include "server/api/ecs/service/apply.h"
#include "server/api/ecs/task/layout/records.h"
#include "server/api/elbv2/task_targets.h"
#include "server/api/state/tables_write.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/model/task/quantity.h"
#include "server/model/task/target_health.h"
#include "server/model/task/task_phase.h"

struct task_batch {
    struct task_reader reader;
    struct task_writer writer;
};

static struct task_batch *batch_of(struct apply *a)
{
    if (!a->task_batch) {
        a->task_batch = mem_new(struct task_batch);
        a->task_batch->reader.memory = &a->memory;
    }
    return a->task_batch;
}

int task_batch_flush(struct apply *a)
{
    return a->task_batch ? err_up(task_lists_flush(a->txn, &a->task_batch->writer.lists)) : 0;
}

void task_batch_free(struct task_batch *batch)
{
    if (batch)
        task_writer_fini(&batch->writer);
    free(batch);
}

int task_load(struct apply *a, uint64_t seq, struct task_pair *out)
{
    struct task_pair pair = {0};
    int r = task_record_read(a->txn, &batch_of(a)->reader, seq, &pair.task);

    if (r != 0)
        return r > 0 ? TABLE_ABSENT : err_up(r);
    r = table_task_status_in(&a->memory, a->txn, seq, &pair.status);
    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    *out = pair;
    return 0;
}

/* ---- counting; a NULL status means that the task does not exist */

static bool is_counted(const State__TaskStatus *status)
{
    return status && status->state != STATE__TASK_STATE__TASK_STOPPED;
}

static bool reached_running(const State__TaskStatus *status)
{
    return status->state >= STATE__TASK_STATE__TASK_RUNNING;
}

/* Move a task from one counter to another; either may be NULL. Return -EUCLEAN if `from` is already
 * 0, which means that the tables are corrupt. */
static int move_count(uint32_t *from, uint32_t *to)
{
    if (from == to)
        return 0;
    if (from && *from == 0)
        return err_new(-EUCLEAN);
    if (from)
        --*from;
    if (to)
        ++*to;
    return 0;
}

static uint32_t *cluster_counter(State__ClusterCount *count, const State__TaskStatus *status)
{
    if (!is_counted(status) || task_is_absent(status))
        return NULL;
    return reached_running(status) ? &count->running_tasks : &count->pending_tasks;
}

static uint32_t *worker_counter(State__WorkerUsage *usage, const State__TaskStatus *status)
{
    if (!is_counted(status) || task_is_absent(status))
        return NULL;
    return reached_running(status) ? &usage->running_tasks : &usage->pending_tasks;
}

static uint32_t *deployment_counter(State__Deployment *deployment, const State__TaskStatus *status)
{
    if (!is_counted(status))
        return NULL;
    if (!task_is_wanted(status))
        return &deployment->stopping_count;
    return task_phase(status) == TASK_PHASE_RUNNING ? &deployment->running_count
                                                    : &deployment->pending_count;
}

static int count_in_cluster(struct apply *a, const State__Task *task,
                            const State__TaskStatus *before, const State__TaskStatus *after)
{
    struct loaded *loaded;
    uint32_t *from, *to;
    int r = load_cluster_count(a, task->cluster_seq, &loaded);

    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    from = cluster_counter(loaded->count, before);
    to = cluster_counter(loaded->count, after);
    loaded->changed |= from != to;
    return err_up(move_count(from, to));
}

static int count_in_deployment(struct apply *a, const State__Task *task,
                               const State__TaskStatus *before, const State__TaskStatus *after)
{
    struct loaded *loaded;
    uint32_t *from, *to;
    int r;

    if (task->service_seq == 0)
        return 0;
    r = load_deployment(a, task->service_seq, task->deployment_seq, &loaded);
    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    from = deployment_counter(loaded->deployment, before);
    to = deployment_counter(loaded->deployment, after);
    if (from == to)
        return 0;
    loaded->counted = true;
    loaded->deployment->updated_ms = a->now_ms;
    return err_up(move_count(from, to));
}

/* ---- ports in use, sorted so that equal usage encodes to equal bytes */

static int compare_ports(const State__Port *a, const State__Port *b)
{
    if (a->number != b->number)
        return a->number < b->number ? -1 : 1;
    return !!a->udp - !!b->udp;
}

/* Return the index of the first port that is not less than `port`. */
static size_t port_position(const State__WorkerUsage *usage, const State__Port *port)
{
    size_t low = 0, high = usage->n_ports;

    while (low < high) {
        size_t middle = low + (high - low) / 2;

        if (compare_ports(usage->ports[middle], port) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static void reserve_port(State__WorkerUsage *usage, const State__Port *port)
{
    size_t at = port_position(usage, port);
    State__Port *reserved = mem_new(State__Port);

    state__port__init(reserved);
    reserved->number = port->number;
    reserved->udp = port->udp;
    usage->ports = mem_resize(usage->ports, usage->n_ports + 1, sizeof(State__Port *));
    memmove(usage->ports + at + 1, usage->ports + at,
            (usage->n_ports - at) * sizeof(State__Port *));
    usage->ports[at] = reserved;
    usage->n_ports++;
}

static int release_port(State__WorkerUsage *usage, const State__Port *port)
{
    size_t at = port_position(usage, port);

    if (at == usage->n_ports || compare_ports(usage->ports[at], port) != 0)
        return err_new(-EUCLEAN);
    state__port__free_unpacked(usage->ports[at], NULL);
    usage->n_ports--;
    memmove(usage->ports + at, usage->ports + at + 1,
            (usage->n_ports - at) * sizeof(State__Port *));
    return 0;
}

static void reserve_resources(State__WorkerUsage *usage, const State__Task *task)
{
    usage->cpu += task->cpu;
    usage->memory += task->memory;
    for (size_t i = 0; i < task->n_host_ports; i++)
        reserve_port(usage, task->host_ports[i]);
    for (size_t i = 0; i < task->n_resources; i++)
        (void)quantity_change(&usage->resources, &usage->n_resources, task->resources[i]->name,
                              task->resources[i]->count);
}

static int release_resources(State__WorkerUsage *usage, const State__Task *task)
{
    int r = 0;

    if (usage->cpu < task->cpu || usage->memory < task->memory)
        return err_new(-EUCLEAN);
    usage->cpu -= task->cpu;
    usage->memory -= task->memory;
    for (size_t i = 0; i < task->n_host_ports && r == 0; i++)
        r = release_port(usage, task->host_ports[i]);
    for (size_t i = 0; i < task->n_resources && r == 0; i++)
        if (!quantity_change(&usage->resources, &usage->n_resources, task->resources[i]->name,
                             -(int64_t)task->resources[i]->count))
            r = err_new(-EUCLEAN);
    return err_up(r);
}

static int count_on_worker(struct apply *a, const State__Task *task,
                           const State__TaskStatus *before, const State__TaskStatus *after)
{
    struct loaded *loaded;
    uint32_t *from, *to;
    int r = load_usage(a, task->worker_seq, &loaded);

    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    must(loaded->usage);
    from = worker_counter(loaded->usage, before);
    to = worker_counter(loaded->usage, after);
    loaded->counted |= from != to || is_counted(before) != is_counted(after);
    if (after->changed_index == a->index) {
        loaded->usage->changed_index = a->index;
        loaded->counted = true;
    }
    r = move_count(from, to);
    if (r < 0)
        return err_up(r);
    if (!is_counted(before) && is_counted(after))
        reserve_resources(loaded->usage, task);
    return is_counted(before) && !is_counted(after) ? err_up(release_resources(loaded->usage, task))
                                                    : 0;
}

static int count(struct apply *a, const State__Task *task, const State__TaskStatus *before,
                 const State__TaskStatus *after)
{
    int r = count_in_cluster(a, task, before, after);

    if (r == 0)
        r = count_in_deployment(a, task, before, after);
    if (r == 0)
        r = count_on_worker(a, task, before, after);
    return err_up(r);
}

/* ---- adding and changing tasks */

static void report_change(struct apply *a, const State__Task *task, const State__TaskStatus *status)
{
    apply_add_change(a, (struct change){
                            .kind = CHANGE_TASK,
                            .seq = task->seq,
                            .task = {.worker_seq = task->worker_seq,
                                     .service_seq = task->service_seq,
                                     .deployment_seq = task->deployment_seq,
                                     .version = status->version,
                                     .state = (int)status->state,
                                     .health = status->health,
                                     .targets = targets_health(status),
                                     .started_ms = status->started_ms,
                                     .restarted_ms = status->restarted_ms,
                                     .protected_until_ms = status->protected_until_ms,
                                     .member = task->member ? task->member->number + 1 : 0,
                                     .phase = task_phase(status),
                                     .leaving = status->leaving,
                                     .is_order = status->changed_index == a->index},
                        });
    state_changes_add_task(a, task, status);
}

int task_add(struct apply *a, const State__Task *task, State__TaskStatus *status)
{
    struct task_writer *writer = &batch_of(a)->writer;
    int r;

    writer->lists.is_compact = !apply_is_before(a, LEVEL_COMPACT_TASKS);
    status->version = 1;
    status->changed_index = a->index;
    r = count(a, task, NULL, status);
    if (r == 0)
        r = map_update_name(a, task, NULL, status);
    if (r == 0)
        r = table_add_task(a->txn, writer, task, status);
    if (r < 0)
        return err_up(r);
    report_change(a, task, status);
    return 0;
}

int task_change(struct apply *a, const struct task_pair *pair, State__TaskStatus *after,
                bool notify_worker)
{
    int r = task_targets_update(a, pair, after);

    after->version = pair->status->version + 1;
    if (notify_worker)
        after->changed_index = a->index;
    if (r == 0)
        r = count(a, pair->task, pair->status, after);
    if (r == 0)
        r = map_update_task(a, pair->task, pair->status, after);
    if (r == 0)
        r = map_update_name(a, pair->task, pair->status, after);
    if (r == 0)
        r = map_update_virtual(a, pair->task, pair->status, after);
    if (r == 0) /* The same command may have added it. */
        r = task_batch_flush(a);
    if (r == 0)
        r = table_put_task_status(a->txn, pair->task, pair->status, after);
    if (r < 0)
        return err_up(r);
    report_change(a, pair->task, after);
    return 0;
}

int task_ask_to_stop(struct apply *a, const struct task_pair *pair, State__StopCode code,
                     const char *reason, bool *out_asked)
{
    State__TaskStatus after = *pair->status;
    bool needs_stop = task_is_wanted(pair->status), notify_worker;
    int r = 0;

    if (task_is_absent(pair->status)) {
        r = task_give_up(a, pair, reason);
    } else if (needs_stop) {
        after.desired_stopped = true;
        after.stop_code = code;
        after.stopped_reason = (char *)reason;
        after.stopping_ms = a->now_ms;
        r = task_targets_drain(a, pair, &after, &notify_worker);
        if (r == 0)
            r = task_change(a, pair, &after, notify_worker);
    }
    if (r == 0 && needs_stop)
        r = service_leave_steady_state(a, pair->task->service_seq);
    if (r < 0)
        return err_up(r);
    if (out_asked)
        *out_asked = needs_stop;
    return 0;
}

int task_mark_silent(struct apply *a, const struct task_pair *pair, State__TaskStatus *after)
{
    int r;

    after->silent = true;
    if (after->health != STATE__HEALTH_STATE__HEALTH_NONE)
        after->health = STATE__HEALTH_STATE__HEALTH_UNKNOWN;
    r = task_change(a, pair, after, false);
    return err_up(r < 0 ? r : service_leave_steady_state(a, pair->task->service_seq));
}

int task_give_up(struct apply *a, const struct task_pair *pair, const char *reason)
{
    State__TaskStatus after = *pair->status;
    int r;

    after.state = STATE__TASK_STATE__TASK_STOPPED;
    after.desired_stopped = true;
    after.silent = after.absent = false;
    after.stopped_ms = a->now_ms;
    if (after.stopping_ms == 0)
        after.stopping_ms = a->now_ms;
    if (after.started_ms != 0)
        after.execution_stopped_ms = a->now_ms;
    if (after.stop_code == STATE__STOP_CODE__STOP_NONE && !task_is_absent(pair->status))
        after.stopped_reason = (char *)reason;
    r = task_change(a, pair, &after, true);
    if (r < 0 || task_is_absent(pair->status)) /* Its service has done without it since the loss. */
        return err_up(r);
    return err_up(service_leave_steady_state(a, pair->task->service_seq));
}
