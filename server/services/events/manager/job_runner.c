#include "server/services/events/manager/job_runner.h"

#include <string.h>

#include "server/api/operation.h"
#include "server/base/text.h"
#include "server/manager/outgoing/sender.h"
#include "server/system/log.h"

enum {
    HTTP_TIMEOUT_MS = 5000,   /* Timeout for an API destination's response, as in AWS. */
    LIBRARY_RETRY_MS = 60000, /* Interval between attempts to load a missing libcurl. */
};

#define FAILED  COMMAND__ATTEMPT_OUTCOME__ATTEMPT_FAILED
#define REFUSED COMMAND__ATTEMPT_OUTCOME__ATTEMPT_REFUSED

static const struct job_end delivered = {.outcome = COMMAND__ATTEMPT_OUTCOME__ATTEMPT_DELIVERED};

struct job_runner {
    struct controller *controller;
    const struct allowed *allowed;
    struct invoker *invoker;
    struct sender *sender; /* libcurl is loaded for the first request. */
    uint64_t sender_ms;
    struct list jobs; /* Jobs in progress. */
    struct log_quota short_runs;
};

struct job_runner *job_runner_new(struct controller *controller, const struct allowed *allowed,
                                  struct invoker *invoker)
{
    struct job_runner *job_runner = mem_new(struct job_runner);

    *job_runner = (struct job_runner){controller, allowed, .invoker = invoker};
    list_init(&job_runner->jobs);
    return job_runner;
}

void job_runner_free(struct job_runner *job_runner)
{
    if (!job_runner)
        return;
    sender_free(job_runner->sender);
    list_each (link, &job_runner->jobs)
        job_free(list_entry(link, struct job, link));
    free(job_runner);
}

static void finish_job(struct job_runner *job_runner, struct job *job,
                       const struct job_end *outcome)
{
    list_remove(&job->link);
    invoker_ended(job_runner->invoker, job, outcome, job_runner->controller->wall_ms);
    job_runner->controller->due_ms = 0;
}

/* ---- RunTask */

static void end_refused(struct job_runner *job_runner, struct job *job,
                        const Command__Problem *problem)
{
    static const char no_workers[] = "No Container Instances were found";
    bool is_retryable = text_starts_with(problem->text, no_workers);

    if (problem->code == COMMAND__ERROR_CODE__ERROR_SERVER)
        finish_job(job_runner, job, NULL);
    /* The token was already used, before the target or its family was changed. */
    else if (problem->code == COMMAND__ERROR_CODE__ERROR_CONFLICT)
        finish_job(job_runner, job, &delivered);
    else
        finish_job(job_runner, job,
                   &(struct job_end){is_retryable ? FAILED : REFUSED, "ERROR_FROM_TARGET",
                                     problem->text, 0});
}

/* The attempt is retried only if no task was placed. */
static void tasks_done(struct controller *controller, struct submission *submission)
{
    struct job *job = submission->context;
    struct job_runner *job_runner = job->job_runner;
    const struct call *call = &submission->call;
    const Command__CommandResult *result = call->outcome == CALL_DONE ? call->result : NULL;
    const char *reason = result && result->n_failures > 0 ? result->failures[0]->reason : NULL;
    scope(text_free) char *message = mem_format("No task was placed: %s", text_or(reason, ""));
    uint64_t suppressed;

    if (!result) {
        finish_job(job_runner, job, NULL);
    } else if (result->problem) {
        end_refused(job_runner, job, result->problem);
    } else if (result->n_task_ids == 0) {
        finish_job(job_runner, job, &(struct job_end){FAILED, "ERROR_FROM_TARGET", message, 0});
    } else {
        if (reason && log_quota_admits(&job_runner->short_runs, controller->now_ms, &suppressed))
            log_warning("target.tasks_unplaced source=%s placed=%zu unplaced=%zu reason=\"%s\"",
                        job->source_arn, result->n_task_ids, result->n_failures, reason);
        finish_job(job_runner, job, &delivered);
    }
}

static void start_tasks(struct job_runner *job_runner, struct job *job)
{
    const struct operation *operation = operation_of_request(job->request->descriptor);

    controller_submit(job_runner->controller, operation, steal(job->request), tasks_done, job);
}

/* ---- log lines */

static void lines_done(struct controller *controller, struct submission *submission)
{
    static const struct job_end not_stored = {FAILED, "ERROR_FROM_TARGET",
                                              "No manager has stored the log lines.", 0};
    struct job *job = submission->context;

    (void)controller;
    finish_job(job->job_runner, job, submission->succeeded ? &delivered : &not_stored);
}

static void start_lines(struct job_runner *job_runner, struct job *job, struct rng *rng)
{
    SET((Logs__PutLogEventsRequest *)job->request, put_id, (int64_t)rng_next(rng));
    controller_broadcast(job_runner->controller, steal(job->request),
                         job_runner->controller->wall_ms, lines_done, job);
}

/* ---- HTTP requests */

static void start_request(struct job_runner *job_runner, struct job *job)
{
    const struct sender_config config = {.allowed = job_runner->allowed};

    if (!job_runner->sender && job_runner->controller->now_ms >= job_runner->sender_ms) {
        job_runner->sender_ms = job_runner->controller->now_ms + LIBRARY_RETRY_MS;
        (void)sender_open(&config, &job_runner->sender); /* It logs any failure. */
    }
    if (!job_runner->sender) {
        finish_job(job_runner, job,
                   &(struct job_end){FAILED, "INTERNAL_ERROR",
                                     "The leader does not have libcurl: install libcurl4.", 0});
        return;
    }
    sender_request(job_runner->sender,
                   &(struct sender_request){job->method, buffer_text(&job->http.url),
                                            job->http.headers, job->http.n_headers, job->body,
                                            HTTP_TIMEOUT_MS, job, NULL});
}

/* The statuses that AWS retries. 0 means that there was no response. */
static bool is_retryable(long status)
{
    return status == 0 || status == 401 || status == 407 || status == 409 || status == 429 ||
           status >= 500;
}

static void end_request(struct job_runner *job_runner, const struct sent *sent)
{
    struct job *job = sent->context;
    struct job_end outcome = {is_retryable(sent->status) ? FAILED : REFUSED,
                              sent->status ? "ERROR_FROM_TARGET" : "CONNECTION_FAILURE",
                              sent->error, sent->retry_after_ms};

    if (sent->end == SENT_REFUSED)
        outcome = (struct job_end){REFUSED, "NO_PERMISSIONS", sent->error, 0};
    finish_job(job_runner, job, sent->end == SENT_DONE ? &delivered : &outcome);
}

bool job_runner_wait(struct job_runner *job_runner, int fd, int max_ms)
{
    if (!job_runner->sender || sender_count(job_runner->sender) == 0)
        return false;
    sender_wait(job_runner->sender, fd, max_ms);
    return true;
}

void job_runner_collect(struct job_runner *job_runner)
{
    struct sent sent;

    while (job_runner->sender && sender_ended(job_runner->sender, &sent))
        end_request(job_runner, &sent);
}

/* ---- any job */

void job_runner_start(struct job_runner *job_runner, struct job *job, struct rng *rng)
{
    job->job_runner = job_runner;
    list_append(&job_runner->jobs, &job->link);
    if (job->kind == TARGET_CLUSTER)
        start_tasks(job_runner, job);
    else if (job->kind == TARGET_LOG_GROUP)
        start_lines(job_runner, job, rng);
    else
        start_request(job_runner, job);
}
