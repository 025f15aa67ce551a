#include <stdlib.h>

#include "scheduler/service/daemon.h"
#include "scheduler/view/view_internal.h"
#include "server/base/mem.h"
#include "server/base/must.h"

static bool stays(enum view_phase phase)
{
    return phase == VIEW_TASK_PENDING || phase == VIEW_TASK_RUNNING;
}

/* ---- counts: a task is counted by its phase, and uncounted before that changes */

static struct group_counts *group_counts_of(const struct task *task)
{
    if (task->deployment)
        return &task->deployment->group_counts;
    return task->task_group ? &task->task_group->group_counts : NULL;
}

static void count_in_deployment(const struct task *task, bool leaves, uint32_t by)
{
    struct deployment *deployment = task->deployment;

    if (task->absent)
        deployment->absent += by;
    else
        (leaves ? deployment->leaving_count : deployment->count)[task->phase] += by;
    if (task->phase == VIEW_TASK_RUNNING && !task->healthy)
        *(leaves ? &deployment->leaving_unproven : &deployment->unproven) += by;
    if (task->phase == VIEW_TASK_RUNNING && task->unhealthy)
        deployment->unhealthy += by;
}

static void count(struct task *task, uint32_t by)
{
    struct worker *worker = task->worker;
    bool leaves = task_leaves(task);

    worker->running += task->phase == VIEW_TASK_RUNNING ? by : 0;
    if (task->deployment)
        count_in_deployment(task, leaves, by);
    if (!stays(task->phase))
        return;
    worker->tasks += by;
    if (task->deployment && task->leaving && task->healthy_ms != VIEW_NEVER && !worker->leaving)
        task->deployment->moving += by;
    worker_index_touch(worker);
    if (group_counts_of(task)) {
        struct presence *presence = group_counts_on(group_counts_of(task), worker);

        *(leaves ? &presence->leaving : &presence->tasks) += by;
    }
}

static void count_in(struct task *task)
{
    count(task, 1);
}

static void count_out(struct task *task)
{
    count(task, UINT32_MAX); /* Minus one. */
}

/* ---- health: only for RUNNING tasks in a deployment */

static void become_healthy(struct task *task)
{
    list_remove(&task->awaiting_health);
    task->healthy = true;
    task->deployment->became_healthy = true;
}

/* Call while the task is not counted. */
static void set_health(struct task *task, uint64_t healthy_ms)
{
    list_remove(&task->awaiting_health);
    task->healthy_ms = healthy_ms;
    task->healthy = false;
    if (!task->deployment || task->phase != VIEW_TASK_RUNNING)
        return;
    if (healthy_ms == 0)
        become_healthy(task);
    else if (healthy_ms != VIEW_NEVER)
        list_append(&task->deployment->awaiting_health, &task->awaiting_health);
}

uint64_t view_update_health(struct deployment *deployment, uint64_t now_ms)
{
    list_each (link, &deployment->awaiting_health) {
        struct task *task = list_entry(link, struct task, awaiting_health);

        if (task->healthy_ms > now_ms)
            return task->healthy_ms;
        count_out(task);
        become_healthy(task);
        count_in(task);
    }
    return VIEW_NEVER;
}

/* ---- tasks */

static void queue_owner(struct view *view, const struct task *task)
{
    if (task->deployment)
        work_queue_add(view, task->deployment->service);
}

static void insert(struct view *view, const struct view_task *from)
{
    struct task *task = mem_new(struct task);

    task->seq = from->seq;
    task->member = from->member;
    task->phase = from->phase;
    task->leaving = from->leaving;
    task->absent = from->absent;
    task->unhealthy = from->unhealthy;
    task->started_ms = from->started_ms;
    task->protected_until_ms = from->protected_until_ms;
    task->worker = view_worker_at(view, from->worker_seq);
    list_append(&task->worker->residents, &task->on_worker);
    if (task->worker->known && !task->worker->connected &&
        list_is_empty(&task->worker->silent_link))
        list_append(&view->silent, &task->worker->silent_link);
    list_init(&task->link);
    list_init(&task->awaiting_health);
    if (from->service_seq) {
        task->deployment =
            view_deployment_at(view_service_at(view, from->service_seq), from->deployment_seq);
        list_append(&task->deployment->tasks, &task->link);
    } else {
        task->task_group = task_group_hold(view, from->cluster_seq, from->group);
    }
    set_health(task, from->healthy_ms);
    if (group_counts_of(task))
        group_counts_hold(group_counts_of(task), task->worker);
    dense_map_add(&view->tasks, task->seq, task);
    count_in(task);
    queue_owner(view, task);
    daemon_on_worker_changed(view, task->worker);
}

static void leave_deployment(struct view *view, struct task *task)
{
    struct service *service = task->deployment->service;

    list_remove(&task->link);
    view_deployment_drop(view, task->deployment);
    view_service_drop(view, service);
}

static void task_free(struct view *view, struct task *task)
{
    count_out(task);
    list_remove(&task->awaiting_health);
    if (group_counts_of(task))
        group_counts_release(group_counts_of(task), task->worker);
    if (task->deployment)
        leave_deployment(view, task);
    task_group_release(view, task->task_group);
    list_remove(&task->on_worker);
    daemon_on_worker_changed(view, task->worker);
    view_worker_drop(view, task->worker);
    free(task);
}

void view_remove_task(struct view *view, uint64_t task_seq)
{
    struct task *task = dense_map_get(&view->tasks, task_seq);

    if (!task)
        return;
    queue_owner(view, task);
    dense_map_remove(&view->tasks, task_seq);
    task_free(view, task);
}

void view_put_task(struct view *view, const struct view_task *from)
{
    struct task *task = dense_map_get(&view->tasks, from->seq);

    if (from->phase == VIEW_TASK_STOPPED) {
        view_remove_task(view, from->seq);
    } else if (!task) {
        insert(view, from);
    } else if (task->phase != from->phase || task->leaving != from->leaving ||
               task->healthy_ms != from->healthy_ms || task->unhealthy != from->unhealthy ||
               task->absent != from->absent || task->started_ms != from->started_ms ||
               task->protected_until_ms != from->protected_until_ms) {
        count_out(task);
        task->protected_until_ms = from->protected_until_ms;
        task->phase = from->phase;
        task->leaving = from->leaving;
        task->absent = from->absent;
        task->unhealthy = from->unhealthy;
        task->started_ms = from->started_ms;
        set_health(task, from->healthy_ms);
        count_in(task);
        queue_owner(view, task);
    }
}

void view_worker_leaving(struct view *view, struct worker *worker, bool leaving)
{
    if (worker->leaving == leaving)
        return;
    list_each (link, &worker->residents)
        count_out(list_entry(link, struct task, on_worker));
    worker->leaving = leaving;
    list_each (link, &worker->residents) {
        struct task *task = list_entry(link, struct task, on_worker);

        count_in(task);
        queue_owner(view, task);
    }
}

void view_worker_flapping(struct view *view, struct worker *worker, bool flapping)
{
    if (worker->flapping == flapping)
        return;
    worker->flapping = flapping;
    list_each (link, &worker->residents)
        queue_owner(view, list_entry(link, struct task, on_worker));
}

void view_deployment_policy(struct deployment *deployment, enum service_volumes policy)
{
    if (deployment->policy == policy)
        return;
    list_each (link, &deployment->tasks)
        count_out(list_entry(link, struct task, link));
    deployment->policy = policy;
    list_each (link, &deployment->tasks)
        count_in(list_entry(link, struct task, link));
}

static void release_task(void *view, void *task)
{
    task_free(view, task);
}

void view_tasks_free(struct view *view)
{
    dense_map_fini(&view->tasks, release_task, view);
}
