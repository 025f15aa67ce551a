/* The part of tables_check() for tasks: their indexes and the counts derived from them. */
#include "server/api/ecs/task/layout/records.h"
#include "server/api/state/tables_check_internal.h"
#include "server/base/err.h"
#include "server/model/task/task_phase.h"

static void add_to(struct sum *sum, const State__Task *task, const State__TaskStatus *status)
{
    if (status->state < STATE__TASK_STATE__TASK_RUNNING)
        sum->pending++;
    else if (!task_is_absent(status))
        sum->running++;
    sum->cpu += task->cpu;
    sum->memory += task->memory;
    sum->ports += task->n_host_ports;
    for (size_t i = 0; i < task->n_host_ports; i++)
        sum->ports_hash += check_port_hash(task->host_ports[i]);
    for (size_t i = 0; i < task->n_resources; i++)
        sum->resources_hash += check_quantity_hash(task->resources[i]);
}

static int add_to_deployment(struct tables_check *c, const State__Task *task,
                             const State__TaskStatus *status)
{
    struct sum *sum = sums_find(&c->deployments, task->deployment_seq);

    if (task->service_seq == 0)
        return 0;
    if (!sum || sum->owner != task->service_seq)
        return check_differs(c, "task %s: no deployment", task->id);
    if (!task_is_wanted(status))
        sum->stopping++;
    else if (task_phase(status) != TASK_PHASE_RUNNING)
        sum->pending++;
    else
        sum->running++;
    return 0;
}

/* For TABLE_TASK_BITMAP, c->keys counts bits. */
static int check_listed(struct tables_check *c, const State__Task *task, struct task_list list)
{
    enum table table;
    int r = task_list_find(c->txn, list, task->seq, &table);

    if (r != 0)
        return r > 0 ? check_differs(c, "task %s: missing from an index", task->id) : err_up(r);
    c->keys[table]++;
    if (task_list_is_compact(table) != (c->keys[TABLE_TASK_BITMAP] > 0))
        return check_differs(c, "task %s: converted out of order", task->id);
    return 0;
}

static int check_group(struct tables_check *c, const State__Task *task)
{
    struct task_list group = {.kind = TASKS_OF_GROUP};
    uint64_t first_seq;
    int r = task_record_group(c->txn, task->seq, &group.owner_seq);

    if (r < 0 || group.owner_seq == 0)
        return err_up(r);
    r = task_list_first(c->txn, group, &first_seq);
    if (r < 0)
        return err_up(r);
    c->keys[TABLE_TASK_GROUP] += first_seq == task->seq;
    return check_listed(c, task, group);
}

static int check_indexes(struct tables_check *c, const State__Task *task,
                         const State__TaskStatus *status)
{
    struct task_list lists[TASK_LISTS_MAX];
    size_t count = task_lists_of(task, status, lists);
    struct key key;
    int r;

    c->keys[TABLE_TASK_STATUS]++;
    if (!key_id(&key, task->id))
        return check_differs(c, "task %s: no id", task->id);
    r = check_key(c, TABLE_TASK_ID, &key, task->seq);
    for (size_t i = 0; i < count && r == 0; i++)
        r = check_listed(c, task, lists[i]);
    if (r == 0 && status->state == STATE__TASK_STATE__TASK_STOPPED)
        r = check_mark(c, TABLE_TASK_STOPPED, status->stopped_ms, task->seq);
    return r ? r : check_group(c, task);
}

static int check_task(struct tables_check *c, const State__Task *task,
                      const State__TaskStatus *status)
{
    struct sum *cluster = sums_find(&c->clusters, task->cluster_seq);
    struct sum *worker = sums_find(&c->workers, task->worker_seq);

    bool stopped = status->state == STATE__TASK_STATE__TASK_STOPPED;

    if (!cluster || (worker ? worker->owner && worker->owner != task->cluster_seq : !stopped))
        return check_differs(c, "task %s: its cluster or worker is missing", task->id);
    if (status->version == 0)
        return check_differs(c, "task %s: no version", task->id);
    if (!task_status_is_valid(status))
        return check_differs(c, "task %s: its state and flags do not fit the phase %s", task->id,
                             task_phase_name(task_phase(status)));
    if (worker && worker->changed_index < status->changed_index)
        worker->changed_index = status->changed_index;
    if (!stopped) {
        add_to(cluster, task, status);
        add_to(worker, task, status);
        if (add_to_deployment(c, task, status) != 0)
            return 1;
    }
    return check_indexes(c, task, status);
}

static int each_task(void *context, struct txn *txn, uint64_t seq)
{
    State__Task *task = NULL;
    State__TaskStatus *status = NULL;
    int r = table_task(txn, seq, &task);

    if (r == 0)
        r = table_task_status(txn, seq, &status);
    if (r == 0)
        r = check_task(context, task, status);
    else if (r > 0)
        r = check_differs(context, "task %llu: no status", (unsigned long long)seq);
    state__task__free_unpacked(task, NULL);
    state__task_status__free_unpacked(status, NULL);
    return r;
}

static int subtract_bits(void *context, struct txn *txn, struct bytes key, struct bytes value)
{
    struct tables_check *c = context;

    (void)txn, (void)key;
    if (value.len != sizeof(uint64_t) || be64_get(value.base) == 0)
        return check_differs(c, "task_bitmap: a bitmap is empty or malformed");
    c->keys[TABLE_TASK_BITMAP] -= (unsigned)__builtin_popcountll(be64_get(value.base));
    return 0;
}

int check_tasks(struct tables_check *c)
{
    int r = table_all_tasks(c->txn, 0, each_task, c);

    if (r == 0)
        r = record_walk(c->txn, TABLE_TASK_BITMAP, &(struct key){0}, 0, subtract_bits, c);
    if (r == 0 && c->keys[TABLE_TASK_BITMAP] != 0)
        check_differs(c, "task_bitmap: a bit belongs to no task");
    return err_up(r);
}
