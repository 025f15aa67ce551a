/*
 * Spot capacity is reclaimed: workers get a notice, as with `cais workers reclaim`, and then lose
 * power. When the fault ends, they restart and accept tasks again.
 */
#include <stdlib.h>

#include "server/base/mem.h"
#include "server/lab/daemon.h"
#include "server/lab/faults/kinds/kinds.h"

enum {
    NOTICE_MS = 2000,
    NOTICE_MAX_MS = 60 * 60 * 1000,
    GRACE_MS = 2000, /* Grace period for tasks that got SIGTERM when the notice expired. */
};

/* Freed by the last background job. */
struct notice {
    const struct layout *layout;
    bool *workers;
    unsigned seconds;
    /* Workers from this node index on got no notice. Used only in the worker thread. */
    size_t notified_below;
    uint64_t ends_ms; /* 0 until the notice is given. Used only on the loop. */
};

struct reclaim {
    unsigned notice_ms;
    struct notice *notice;
    bool is_off;
};

/* ---- in the worker thread */

static char *give_notice(struct fault_job *job, void *own)
{
    struct notice *notice = own;
    char *problem = NULL;

    for (size_t i = 0; i < notice->layout->node_count && !problem; i++) {
        const char *name = notice->layout->nodes[i].name;

        if (!notice->workers[i])
            continue;
        json_decref(
            fault_job_call_operator(job, "DrainWorker",
                                    json_pack("{s:s, s:b, s:i}", "name", name, "reclaim", true,
                                              "deadlineSeconds", (int)notice->seconds),
                                    &problem));
        notice->notified_below = i + !problem;
        if (!problem)
            fault_job_report(job, "%s is reclaimed, and loses power in %u s", name,
                             notice->seconds);
    }
    return problem;
}

static char *activate(struct fault_job *job, void *own)
{
    const struct notice *notice = own;

    for (size_t i = 0; i < notice->notified_below; i++) {
        const char *name = notice->layout->nodes[i].name;
        scope(text_free) char *problem = NULL;

        if (notice->workers[i])
            json_decref(fault_job_call_operator(job, "ActivateWorker",
                                                json_pack("{s:s}", "name", name), &problem));
        if (problem)
            return mem_format("%s; `cais workers activate %s` lets it receive tasks again; repeat "
                              "that for the others",
                              problem, name);
    }
    return NULL;
}

/* ---- on the loop */

static void notice_given(struct fault_job *job, struct daemon *daemon, void *own)
{
    struct notice *notice = own;

    (void)job;
    notice->ends_ms = uv_now(&daemon->loop) + notice->seconds * UINT64_C(1000);
}

static void free_notice(struct fault_job *job, struct daemon *daemon, void *own)
{
    (void)job, (void)daemon;
    free(((struct notice *)own)->workers);
    free(own);
}

static void read_reclaim(struct fault *fault, struct words *words, const struct layout *layout)
{
    struct reclaim *reclaim = fault->own;

    fault_read_target(fault, words, layout);
    reclaim->notice_ms =
        words_accept(words, "notice") ? words_time(words, NOTICE_MAX_MS) : NOTICE_MS;
    if (reclaim->notice_ms == 0 || reclaim->notice_ms % 1000 != 0)
        words_refuse(words, "notice: expected whole seconds, at least 1s");
}

static bool is_reclaimed(const struct active *active, size_t node)
{
    const struct fault *fault;

    for (size_t i = 0; (fault = active_faults_at(active, i)); i++)
        if (fault->kind == &fault_reclaim_spot &&
            ((const struct reclaim *)fault->own)->notice->workers[node])
            return true;
    return false;
}

static char *begin(struct fault *fault, struct daemon *daemon)
{
    struct reclaim *reclaim = fault->own;
    bool *workers = target_machines(&fault->targets[0], &daemon->inventory);
    size_t count = 0;

    for (size_t i = 0; i < daemon->layout->node_count; i++) {
        workers[i] &= !daemon->layout->nodes[i].manager &&
                      !is_reclaimed(daemon->active_faults, i) &&
                      supervisor_state(daemon->supervisor, i) != PROC_GONE;
        count += workers[i];
    }
    if (count == 0) {
        free(workers);
        return mem_format("%s: no worker runs there that is not already reclaimed", fault->text);
    }
    for (size_t i = 0; i < daemon->inventory.count; i++)
        touched_add(fault->touched, TOUCHED_TASKS, workers[daemon->inventory.tasks[i].node]);
    reclaim->notice = mem_new(struct notice);
    *reclaim->notice = (struct notice){
        .layout = daemon->layout, .workers = workers, .seconds = reclaim->notice_ms / 1000};
    fault_jobs_add(
        daemon->jobs, fault,
        (struct fault_job_plan){FAULT_JOB_CLUSTER, give_notice, notice_given, reclaim->notice});
    return NULL;
}

static bool has_tasks(const struct lab_inventory *inventory, const bool *workers)
{
    for (size_t i = 0; i < inventory->count; i++)
        if (workers[inventory->tasks[i].node])
            return true;
    return false;
}

static bool maintain(struct fault *fault, struct daemon *daemon)
{
    struct reclaim *reclaim = fault->own;
    const struct notice *notice = reclaim->notice;

    if (reclaim->is_off || notice->ends_ms == 0)
        return true;
    reclaim->is_off =
        uv_now(&daemon->loop) >=
        notice->ends_ms + (has_tasks(&daemon->inventory, notice->workers) ? GRACE_MS : 0);
    if (reclaim->is_off)
        power_cut_for(daemon->power, fault, notice->workers);
    return true;
}

static void end(struct fault *fault, struct daemon *daemon)
{
    struct reclaim *reclaim = fault->own;

    if (reclaim->is_off)
        power_restore(daemon->power, reclaim->notice->workers, fault->output);
    fault_jobs_add(
        daemon->jobs, fault,
        (struct fault_job_plan){FAULT_JOB_CLUSTER, activate, free_notice, reclaim->notice});
}

const struct fault_kind fault_reclaim_spot = {
    .name = "reclaim-spot",
    .usage = "TARGET [notice 2s]",
    .summary = "workers get a Spot interruption notice, and then lose power",
    .own_size = sizeof(struct reclaim),
    .limitations = fault_power_limitations,
    .read = read_reclaim,
    .begin = begin,
    .maintain = maintain,
    .end = end,
};
