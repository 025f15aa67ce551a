#include "server/manager/remote/service_tasks.h"

#include <stdlib.h>
#include <string.h>

#include "proto/codec/message.h"
#include "proto/limits/ecs.h"
#include "server/api/render.h"
#include "server/consensus/core/visibility.h"
#include "server/model/task/interruption.h"
#include "server/model/task/task_phase.h"

struct search {
    State__Service *service;
    uint64_t failing_seq; /* The first deployment whose failures are still of interest. */
    Ask__Tasks *out;
    Ask__Placed *newest; /* The newest stopped task, or NULL. */
    uint64_t failed_ms;
};

/* ---- failures */

static bool failed_by_itself(const State__TaskStatus *status)
{
    return status->state == STATE__TASK_STATE__TASK_STOPPED &&
           !is_interruption(status->stopped_reason) &&
           (status->stop_code == STATE__STOP_CODE__STOP_TASK_FAILED_TO_START ||
            status->stop_code == STATE__STOP_CODE__STOP_ESSENTIAL_CONTAINER_EXITED);
}

static void record_failure(struct search *search, const State__Task *task,
                           const State__TaskStatus *status)
{
    Ask__Tasks *out = search->out;

    if (!failed_by_itself(status) || task->deployment_seq < search->failing_seq)
        return;
    out->failed++;
    if (status->stopped_ms < search->failed_ms)
        return;
    search->failed_ms = status->stopped_ms;
    message_set_text(&out->failed_task, mem_string(task->id));
    message_set_text(&out->failure, mem_string(status->stopped_reason));
}

/* The newest event comes first, and has more detail than the task's own reason. */
static int each_event(void *context, const State__ServiceEvent *event)
{
    struct search *search = context;
    const char *about = strstr(event->message, search->out->failed_task);
    const char *detail = about ? strstr(about, ": ") : NULL;

    if (!detail || search->failed_ms == 0)
        return 0;
    message_set_text(&search->out->failure, mem_string(detail + 2));
    search->failed_ms = 0;
    return 0;
}

/* After a rollback, failures count from the rolled-back deployment on; otherwise only those of the
 * current deployment count. */
static int find_failing(struct search *search, struct txn *txn)
{
    scope(deployment_record_free) State__Deployment *primary = NULL;
    uint64_t seq = search->service->primary_deployment_seq;
    int r = table_deployment(txn, search->service->seq, seq, &primary);

    if (r < 0)
        return err_up(r);
    search->failing_seq = r == 0 && primary->rolls_back_seq && primary->rolls_back_seq < seq
                              ? primary->rolls_back_seq
                              : seq;
    return 0;
}

/* ---- tasks */

static int placed_new(struct txn *txn, const State__Task *task, Ask__Placed **out)
{
    scope(worker_record_free) State__Worker *worker = NULL;
    int r = table_worker(txn, task->worker_seq, &worker);

    if (r < 0)
        return err_up(r);
    *out = mem_new(Ask__Placed);
    ask__placed__init(*out);
    (*out)->task = mem_string(task->id);
    (*out)->worker = mem_string(worker ? worker->name : "");
    return 0;
}

/* Tasks beyond what a frame holds are dropped. */
static void add(Ask__Tasks *out, Ask__Placed *placed)
{
    if (out->n_tasks == 2 * LIMIT_DESIRED_COUNT) {
        ask__placed__free_unpacked(placed, NULL);
        return;
    }
    out->tasks = mem_resize(out->tasks, out->n_tasks + 1, sizeof(*out->tasks));
    out->tasks[out->n_tasks++] = placed;
}

static int each_task(void *context, struct txn *txn, uint64_t seq)
{
    scope(task_record_free) State__Task *task = NULL;
    scope(task_status_record_free) State__TaskStatus *status = NULL;
    struct search *search = context;
    Ask__Placed *placed;
    int r = table_task(txn, seq, &task);

    if (r == 0)
        r = table_task_status(txn, seq, &status);
    if (r == 0)
        r = placed_new(txn, task, &placed);
    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    record_failure(search, task, status);
    if (status->state != STATE__TASK_STATE__TASK_STOPPED && !task_is_absent(status)) {
        add(search->out, placed);
        return 0;
    }
    if (search->newest)
        ask__placed__free_unpacked(search->newest, NULL);
    search->newest = placed;
    return 0;
}

static int list_tasks(struct search *search, struct txn *txn)
{
    int r = find_failing(search, txn);

    if (r == 0)
        r = table_tasks_of_service(txn, search->service->seq, 0, each_task, search);
    if (r == 0 && search->out->failed > 0)
        r = table_service_events(txn, search->service->seq, each_event, search);
    if (search->newest && search->out->n_tasks == 0)
        add(search->out, steal(search->newest));
    if (search->newest)
        ask__placed__free_unpacked(search->newest, NULL);
    return err_up(r);
}

/* ---- the service */

/* As in remote_find(), a name that abbreviates a task's id means that task. */
static int find_service(struct txn *txn, const Ask__Question *question, State__Service **out)
{
    scope(cluster_record_free) State__Cluster *cluster = NULL;
    uint64_t seq;
    int r = table_task_seq_by_short_id(txn, question->task, &seq);

    if (r < 0)
        return err_up(r);
    if (r != TABLE_ABSENT)
        return REMOTE_TASKS_NONE;
    r = table_cluster_by_name(txn, *question->cluster ? question->cluster : "default", &cluster);
    if (r == 0)
        r = table_service_by_name(txn, cluster->seq, question->task, out);
    return r > 0 ? REMOTE_TASKS_NONE : err_up(r);
}

int remote_tasks(struct env *env, const Ask__Question *question, Ask__Tasks **out)
{
    scope(txn_abort) struct txn *txn = NULL;
    scope(service_record_free) State__Service *service = NULL;
    struct search search = {0};
    int r = read_stale(env, &txn);

    if (r == 0)
        r = find_service(txn, question, &service);
    if (r != 0)
        return r > 0 ? r : err_up(r);
    search.service = service;
    search.out = mem_new(Ask__Tasks);
    ask__tasks__init(search.out);
    r = list_tasks(&search, txn);
    if (r == 0 && search.out->n_tasks > 0) {
        *out = search.out;
        return 0;
    }
    ask__tasks__free_unpacked(search.out, NULL);
    return r < 0 ? err_up(r) : REMOTE_TASKS_NONE;
}
