#include "server/manager/remote/find_task.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "server/api/render.h"
#include "server/consensus/core/visibility.h"
#include "server/model/arn/arn.h"
#include "server/model/task/task_phase.h"

struct search {
    struct txn *txn;
    Ask__Question *question;
    char *problem;
};

static int refuse(struct search *search, char *problem)
{
    search->problem = problem;
    return REMOTE_FIND_REFUSED;
}

/* ---- finding a task */

enum task_rank { RANK_NOT_RUNNING, RANK_OUT_OF_REACH, RANK_STOPPING, RANK_SERVING };

struct best {
    uint64_t seq;
    enum task_rank rank;
};

static int rank_task(struct txn *txn, uint64_t seq, enum task_rank *out)
{
    scope(task_status_record_free) State__TaskStatus *status = NULL;
    scope(task_record_free) State__Task *task = NULL;
    scope(worker_usage_record_free) State__WorkerUsage *usage = NULL;
    int r = table_task_status(txn, seq, &status);

    if (r == 0 && status->state == STATE__TASK_STATE__TASK_RUNNING)
        r = table_task(txn, seq, &task);
    if (task)
        r = table_worker_usage(txn, task->worker_seq, &usage);
    if (r < 0)
        return err_up(r);
    if (!usage)
        *out = RANK_NOT_RUNNING;
    else if (!usage->connected)
        *out = RANK_OUT_OF_REACH;
    else
        *out = task_is_wanted(status) ? RANK_SERVING : RANK_STOPPING;
    return 0;
}

/* Pick the newest task of the highest rank. Tasks are visited oldest first. */
static int each_task(void *context, struct txn *txn, uint64_t seq)
{
    struct best *best = context;
    enum task_rank rank = RANK_NOT_RUNNING;
    int r = rank_task(txn, seq, &rank);

    if (r == 0 && rank >= best->rank)
        *best = (struct best){seq, rank};
    return err_up(r);
}

static int find_in_service(struct search *search, uint64_t *out)
{
    scope(cluster_record_free) State__Cluster *cluster = NULL;
    scope(service_record_free) State__Service *service = NULL;
    const char *name = search->question->task;
    const char *cluster_name = *search->question->cluster ? search->question->cluster : "default";
    struct best best = {0};
    int r = table_cluster_by_name(search->txn, cluster_name, &cluster);

    if (r == 0)
        r = table_service_by_name(search->txn, cluster->seq, name, &service);
    if (r == 0)
        r = table_tasks_of_service(search->txn, service->seq, 0, each_task, &best);
    if (r < 0)
        return err_up(r);
    if (r > 0)
        return refuse(search, mem_format("there is no task %s, and no service of that name in "
                                         "cluster %s",
                                         name, cluster_name));
    if (best.seq == 0)
        return refuse(search, mem_format("service %s has no task", name));
    *out = best.seq;
    return 0;
}

static int find_task(struct search *search, uint64_t *out)
{
    const char *id = search->question->task;
    int r = table_task_seq_by_short_id(search->txn, id, out);

    if (r == TABLE_SEVERAL)
        return refuse(search, mem_format("several tasks begin or end with %s", id));
    if (r == TABLE_ABSENT)
        return find_in_service(search, out);
    return err_up(r);
}

/* Reduce an ARN to the id in it. */
static int read_task(struct search *search)
{
    char *id;

    if (arn_parse_member(search->question->task, "task", &id) != 0)
        return refuse(
            search,
            mem_format(
                "\"%s\" is not a task: give a task id, an id prefix, an ARN, or a service name",
                search->question->task));
    free(search->question->task);
    search->question->task = id;
    return 0;
}

static int find_tasks_worker(struct search *search, State__Worker **out)
{
    scope(task_record_free) State__Task *task = NULL;
    uint64_t seq;
    int r = find_task(search, &seq);

    if (r == 0)
        r = table_task(search->txn, seq, &task);
    if (r != 0)
        return render_up(r);
    free(search->question->task);
    search->question->task = mem_string(task->id);
    r = table_worker(search->txn, task->worker_seq, out);
    return r > 0 ? refuse(search, mem_format("task %s has no worker", task->id)) : err_up(r);
}

/* ---- finding a worker by name */

struct worker_search {
    const char *name;
    State__Worker *worker; /* The newest match. */
};

static int each_worker(void *context, struct txn *txn, uint64_t seq)
{
    struct worker_search *worker_search = context;
    State__Worker *worker = NULL;
    int r = table_worker(txn, seq, &worker);

    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    if (strcmp(worker->name, worker_search->name) != 0 &&
        strcmp(worker->id, worker_search->name) != 0) {
        worker_record_free(worker);
        return 0;
    }
    worker_record_free(worker_search->worker);
    worker_search->worker = worker;
    return 0;
}

/* The worker itself reports whether it has the task. */
static int find_named_worker(struct search *search, State__Worker **out)
{
    struct worker_search worker_search = {.name = search->question->worker};
    int r = table_all_workers(search->txn, 0, each_worker, &worker_search);

    if (r < 0) {
        worker_record_free(worker_search.worker);
        return err_up(r);
    }
    if (!worker_search.worker)
        return refuse(search, mem_format("there is no worker %s", worker_search.name));
    *out = worker_search.worker;
    return 0;
}

bool remote_is_about_machine(const Ask__Question *question)
{
    return question->what_case == ASK__QUESTION__WHAT_DESCRIBE ||
           question->what_case == ASK__QUESTION__WHAT_REBOOT;
}

bool remote_is_about_worker(const Ask__Question *question)
{
    return question->what_case == ASK__QUESTION__WHAT_CHECK || remote_is_about_machine(question);
}

int remote_find(struct env *env, Ask__Question *question, char **out_worker, char **out_name,
                char **out_problem)
{
    scope(txn_abort) struct txn *txn = NULL;
    scope(worker_record_free) State__Worker *worker = NULL;
    struct search search = {.question = question};
    int r = read_stale(env, &txn);

    if (r < 0)
        return err_up(r);
    search.txn = txn;
    r = remote_is_about_worker(question) ? 0 : read_task(&search);
    if (r == 0)
        r = *question->worker || remote_is_about_worker(question)
                ? find_named_worker(&search, &worker)
                : find_tasks_worker(&search, &worker);
    if (r == REMOTE_FIND_REFUSED)
        *out_problem = search.problem;
    if (r != 0)
        return render_up(r);
    *out_worker = mem_string(worker->id);
    *out_name = mem_string(worker->name);
    return 0;
}

bool is_current_worker_session(struct env *env, const char *worker_id, uint64_t session)
{
    scope(txn_abort) struct txn *txn = NULL;
    scope(worker_record_free) State__Worker *worker = NULL;
    uint64_t seq;

    return read_stale(env, &txn) == 0 && table_worker_seq(txn, worker_id, &seq) == 0 &&
           table_worker(txn, seq, &worker) == 0 && worker->session == session;
}

static int find_own_task(struct txn *txn, const struct task_caller *caller, State__Task **out)
{
    scope(task_record_free) State__Task *task = NULL;
    scope(worker_record_free) State__Worker *worker = NULL;
    uint64_t seq;
    int r = table_task_seq(txn, caller->task_id, &seq);

    if (r == 0)
        r = table_task(txn, seq, &task);
    if (r == 0)
        r = table_worker(txn, task->worker_seq, &worker);
    if (r != 0)
        return r < 0 ? err_up(r) : r;
    if (strcmp(worker->id, caller->worker_id) != 0 || worker->session != caller->session)
        return TABLE_ABSENT;
    *out = steal(task);
    return 0;
}

int task_caller_find(const struct core_handle *handle, struct env *env,
                     const struct task_caller *caller, struct txn **out_txn, State__Task **out_task)
{
    struct core_status status;
    int r = read_stale(env, out_txn);

    if (r == 0)
        r = find_own_task(*out_txn, caller, out_task);
    if (r != TABLE_ABSENT)
        return err_up(r);
    txn_abort(steal(*out_txn));
    handle->status(handle->core, &status);
    if (!status.ready) /* A follower may be behind. */
        return err_new(-EAGAIN);
    r = read_latest(handle, env, out_txn);
    return r < 0 ? err_up(r) : find_own_task(*out_txn, caller, out_task);
}
