/* ListTaskSummaries: a page of tasks, newest first, with the names of their workers. */
#include <errno.h>
#include <stdlib.h>

#include "proto/codec/message.h"
#include "server/api/operator/console/api.h"
#include "server/api/operator/console/summaries.h"
#include "server/model/task/task_phase.h"
#include "server/model/task/task_state.h"

enum { CANDIDATES_MAX = 2048 }; /* Tasks examined per page. */

/* The tables are walked from oldest to newest, so this ring buffer keeps the newest candidates. */
struct candidates {
    uint64_t before;
    size_t count; /* The total, including overwritten entries. */
    uint64_t seqs[CANDIDATES_MAX];
};

static int add_candidate(void *context, struct txn *txn, uint64_t seq)
{
    struct candidates *candidates = context;

    (void)txn;
    if (seq >= candidates->before)
        return WALK_STOP;
    candidates->seqs[candidates->count++ % CANDIDATES_MAX] = seq;
    return WALK_CONTINUE;
}

/* A service or worker that does not exist has no tasks. */
static int find_candidates(struct txn *txn, const Operator__ListTaskSummariesRequest *request,
                           struct candidates *out)
{
    scope(cluster_record_free) State__Cluster *cluster = NULL;
    scope(service_record_free) State__Service *service = NULL;
    uint64_t worker_seq;
    int r;

    if (request->worker) {
        r = table_worker_seq(txn, request->worker, &worker_seq);
        if (r == 0)
            r = table_tasks_of_worker(txn, worker_seq, 0, add_candidate, out);
    } else if (request->service) {
        r = table_cluster_by_name(txn, request->cluster ? request->cluster : "default", &cluster);
        if (r == 0)
            r = table_service_by_name(txn, cluster->seq, request->service, &service);
        if (r == 0)
            r = table_tasks_of_service(txn, service->seq, 0, add_candidate, out);
    } else {
        r = table_all_tasks(txn, 0, add_candidate, out);
    }
    return r < 0 ? err_up(r) : 0;
}

static bool task_matches(const State__Task *task, const char *match)
{
    return summary_matches(task->group, match) || summary_matches(task->family, match) ||
           summary_matches(task->id, match);
}

static Operator__TaskSummary *summary_of(const State__Task *task, const State__TaskStatus *status)
{
    Operator__TaskSummary *out =
        (Operator__TaskSummary *)message_new(&operator__task_summary__descriptor);

    out->id = mem_string(task->id);
    out->group = mem_string(task->group);
    out->task_definition = mem_format("%s:%u", task->family, task->revision);
    out->last_status = mem_string(task_state_name(status->state));
    out->desired_status = mem_string(task_is_wanted(status) ? "RUNNING" : "STOPPED");
    out->stopped_reason = *status->stopped_reason ? mem_string(status->stopped_reason) : NULL;
    if (status->health == STATE__HEALTH_STATE__HEALTH_UNHEALTHY)
        SET(out, unhealthy, true);
    if (task_is_silent(status))
        SET(out, silent, true);
    if (task->member)
        SET(out, member, as_count(task->member->number));
    SET_TIME(out, created_at, task->created_ms);
    SET_TIME(out, stopped_at, status->stopped_ms);
    return out;
}

static int add_worker(struct txn *txn, uint64_t worker_seq, Operator__TaskSummary *summary)
{
    scope(worker_record_free) State__Worker *worker = NULL;
    int r = table_worker(txn, worker_seq, &worker);

    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    summary->worker = mem_string(worker->name);
    summary->worker_id = mem_string(worker->id);
    summary->zone = mem_string(worker->zone);
    return 0;
}

/* Add the task if it matches the request. `cluster` is the cache for summary_cluster(). */
static int add_if_matching(struct render *render, uint64_t seq, State__Cluster **cluster)
{
    const Operator__ListTaskSummariesRequest *request = render->request;
    Operator__ListTaskSummariesResponse *response = render->response;
    scope(task_status_record_free) State__TaskStatus *status = NULL;
    scope(task_record_free) State__Task *task = NULL;
    Operator__TaskSummary *summary;
    int r = table_task_status(render->txn, seq, &status);

    if (r == 0 && (status->state == STATE__TASK_STATE__TASK_STOPPED) != (bool)request->stopped)
        return 0;
    if (r == 0)
        r = table_task(render->txn, seq, &task);
    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    if (!task_matches(task, request->match))
        return 0;
    summary = summary_of(task, status);
    ADD(response, tasks, summary);
    r = summary_cluster(render->txn, task->cluster_seq, cluster, &summary->cluster);
    return r < 0 ? err_up(r) : err_up(add_worker(render->txn, task->worker_seq, summary));
}

static int fill_page(struct render *render, const struct candidates *candidates)
{
    const Operator__ListTaskSummariesRequest *request = render->request;
    Operator__ListTaskSummariesResponse *response = render->response;
    scope(cluster_record_free) State__Cluster *cluster = NULL;
    size_t max_rows = request->has_max_results ? (size_t)request->max_results : TASK_SUMMARIES_MAX;
    size_t oldest = candidates->count > CANDIDATES_MAX ? candidates->count - CANDIDATES_MAX : 0;
    size_t at = candidates->count;

    while (at > oldest && response->n_tasks < max_rows) {
        int r = add_if_matching(render, candidates->seqs[--at % CANDIDATES_MAX], &cluster);

        if (r < 0)
            return err_up(r);
    }
    if (at > 0)
        SET(response, next, (int64_t)candidates->seqs[at % CANDIDATES_MAX]);
    return 0;
}

int render_list_task_summaries(struct render *render)
{
    const Operator__ListTaskSummariesRequest *request = render->request;
    struct candidates candidates = {.before = request->has_before ? (uint64_t)request->before
                                                                  : UINT64_MAX};
    int r = find_candidates(render->txn, request, &candidates);

    return r < 0 ? err_up(r) : err_up(fill_page(render, &candidates));
}
