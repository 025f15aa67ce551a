#include "server/lab/faults/fault_jobs.h"

#include <stdarg.h>
#include <stdatomic.h>
#include <stdlib.h>

#include "server/base/list.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/cli/client.h"
#include "server/cli/reply.h"
#include "server/lab/daemon.h"
#include "server/system/log.h"

enum {
    /* Retry time, counted from when a job is added. Anything that waits for the job has a longer
     * timeout. */
    RETRY_TIMEOUT_MS = 8000,
    CALL_MS = 4000,
    RETRY_MS = 100,
    NS_PER_MS = 1000000,
};

struct fault_job {
    struct list link;
    struct fault_jobs *jobs;
    struct fault_job_plan plan;
    uv_work_t work;
    unsigned fault;
    uint64_t deadline_ns;
    json_t *output; /* The order's output; NULL if nobody is waiting. Accessed only on the loop. */
    json_t *lines;  /* Lines that are appended to `output` when the job finishes. */
    char *problem;
};

/* An order that is waiting for its jobs. */
struct waiter {
    struct list link;
    const json_t *output;
    char *problem; /* The first error. */
    void (*on_done)(void *context, const char *problem);
    void *context;
};

struct fault_jobs {
    struct daemon *daemon;
    struct list lanes[FAULT_JOB_LANES]; /* The first job of each lane is running. */
    struct list waiters;
    atomic_bool stops_retrying;
};

struct fault_jobs *fault_jobs_new(struct daemon *daemon)
{
    struct fault_jobs *jobs = mem_new(struct fault_jobs);

    jobs->daemon = daemon;
    for (size_t i = 0; i < FAULT_JOB_LANES; i++)
        list_init(&jobs->lanes[i]);
    list_init(&jobs->waiters);
    return jobs;
}

void fault_jobs_free(struct fault_jobs *jobs)
{
    must(!jobs || fault_jobs_are_done(jobs));
    free(jobs);
}

bool fault_jobs_are_done(const struct fault_jobs *jobs)
{
    for (size_t i = 0; i < FAULT_JOB_LANES; i++)
        if (!list_is_empty(&jobs->lanes[i]))
            return false;
    return true;
}

void fault_jobs_stop_retrying(struct fault_jobs *jobs)
{
    jobs->stops_retrying = true;
}

/* ---- waiting orders */

static bool is_awaited(const struct fault_jobs *jobs, const json_t *output)
{
    for (size_t i = 0; i < FAULT_JOB_LANES; i++) {
        list_each (link, &jobs->lanes[i])
            if (list_entry(link, struct fault_job, link)->output == output)
                return true;
    }
    return false;
}

void fault_jobs_await(struct fault_jobs *jobs, const json_t *output,
                      void (*on_done)(void *context, const char *problem), void *context)
{
    struct waiter *waiter;

    if (!is_awaited(jobs, output)) {
        on_done(context, NULL);
        return;
    }
    waiter = mem_new(struct waiter);
    *waiter = (struct waiter){.output = output, .on_done = on_done, .context = context};
    list_append(&jobs->waiters, &waiter->link);
}

static void notify_waiter(struct fault_jobs *jobs, struct fault_job *job)
{
    list_each (link, &jobs->waiters) {
        struct waiter *waiter = list_entry(link, struct waiter, link);

        if (waiter->output != job->output)
            continue;
        if (!waiter->problem)
            waiter->problem = steal(job->problem);
        if (is_awaited(jobs, waiter->output))
            return;
        list_remove(&waiter->link);
        waiter->on_done(waiter->context, waiter->problem);
        free(waiter->problem);
        free(waiter);
        return;
    }
}

/* ---- running */

static void start_first(struct fault_jobs *jobs, enum fault_job_lane lane);

static void run(uv_work_t *work)
{
    struct fault_job *job = work->data;

    if (job->plan.run)
        job->problem = job->plan.run(job, job->plan.own);
}

static void on_job_done(uv_work_t *work, int status)
{
    struct fault_job *job = work->data;
    struct fault_jobs *jobs = job->jobs;

    (void)status; /* The work is never cancelled. */
    if (job->plan.done)
        job->plan.done(job, jobs->daemon, job->plan.own);
    if (job->output)
        json_array_extend(job->output, job->lines);
    if (job->problem) {
        log_warning("lab.fault_failed number=%u error=\"%s\"", job->fault, job->problem);
        active_faults_end(jobs->daemon->active_faults, job->fault, job->output);
    }
    list_remove(&job->link);
    start_first(jobs, job->plan.lane);
    notify_waiter(jobs, job);
    json_decref(job->output);
    json_decref(job->lines);
    free(job->problem);
    free(job);
}

static void start_first(struct fault_jobs *jobs, enum fault_job_lane lane)
{
    struct fault_job *job;

    if (list_is_empty(&jobs->lanes[lane]))
        return;
    job = list_entry(jobs->lanes[lane].next, struct fault_job, link);
    must_succeed(uv_queue_work(&jobs->daemon->loop, &job->work, run, on_job_done));
}

void fault_jobs_add(struct fault_jobs *jobs, const struct fault *fault, struct fault_job_plan plan)
{
    struct fault_job *job = mem_new(struct fault_job);
    bool is_first = list_is_empty(&jobs->lanes[plan.lane]);

    *job = (struct fault_job){
        .jobs = jobs,
        .plan = plan,
        .work.data = job,
        .fault = fault->number,
        .deadline_ns = uv_hrtime() + (uint64_t)RETRY_TIMEOUT_MS * NS_PER_MS,
        .output = json_incref(fault->output),
        .lines = json_array(),
    };
    list_append(&jobs->lanes[plan.lane], &job->link);
    if (is_first)
        start_first(jobs, plan.lane);
}

void fault_job_report(struct fault_job *job, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    json_array_append_new(job->lines, json_vsprintf(format, args));
    va_end(args);
}

/* ---- calling the managers (the daemon's layout and directory never change) */

typedef int (*call_once)(const struct daemon *daemon, unsigned attempt, const char *action,
                         const json_t *request, struct client_response *out);

static int call_ecs(const struct daemon *daemon, unsigned attempt, const char *action,
                    const json_t *request, struct client_response *out)
{
    const struct layout_options *options = &daemon->layout->options;
    scope(text_free) char *endpoint =
        mem_format("http://%s:%u", options->api_host, options->api_port);

    (void)attempt;
    return client_ecs(endpoint, action, false, request, CALL_MS, out);
}

/* Try the managers in turn, because any of them may be dead or cut off. */
static int call_operator(const struct daemon *daemon, unsigned attempt, const char *action,
                         const json_t *request, struct client_response *out)
{
    scope(text_free) char *dir = daemon_node_dir(daemon, attempt % daemon->layout->manager_count);

    return client_operator(dir, action, request, CALL_MS, out);
}

static bool may_retry(const struct fault_job *job, unsigned attempts)
{
    const struct fault_jobs *jobs = job->jobs;

    return uv_hrtime() < job->deadline_ns &&
           (!jobs->stops_retrying || attempts < jobs->daemon->layout->manager_count);
}

static json_t *call_with_retries(struct fault_job *job, call_once call, const char *action,
                                 json_t *request, char **out_problem)
{
    struct client_response response = {0};
    const char *message;
    int r;

    for (unsigned attempt = 0;; attempt++) {
        r = call(job->jobs->daemon, attempt, action, request, &response);
        if ((r == 0 && !client_is_transient(&response)) || !may_retry(job, attempt + 1))
            break;
        json_decref(steal(response.body));
        uv_sleep(RETRY_MS);
    }
    json_decref(request);
    if (r == 0 && response.status == 200)
        return response.body;
    message = reply_text(response.body, "message");
    *out_problem = mem_format("%s: %s", action, message ? message : "no manager responds");
    json_decref(response.body);
    return NULL;
}

json_t *fault_job_call_ecs(struct fault_job *job, const char *action, json_t *request,
                           char **out_problem)
{
    return call_with_retries(job, call_ecs, action, request, out_problem);
}

json_t *fault_job_call_operator(struct fault_job *job, const char *action, json_t *request,
                                char **out_problem)
{
    return call_with_retries(job, call_operator, action, request, out_problem);
}
