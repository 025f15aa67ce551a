/*
 * ReportTasks: a worker reports the states of its tasks.
 *
 * A report only moves a task forward in its life cycle. Timestamps come from the worker's clock and
 * are clamped between the task's creation time and the command's time. A task's run time is always
 * measured on a single clock.
 */
#include <errno.h>
#include <stdio.h>

#include "proto/limits/ecs.h"
#include "proto/limits/names.h"
#include "server/api/ec2/interfaces/task_attachment.h"
#include "server/api/ecs/api.h"
#include "server/api/ecs/deployment/apply.h"
#include "server/api/ecs/service/apply.h"
#include "server/api/ecs/task/lost.h"
#include "server/api/ecs/task/restarts.h"
#include "server/api/elbv2/task_targets.h"
#include "server/api/state/tables_write.h"
#include "server/base/bytes.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/model/task/channel.h"
#include "server/model/task/interruption.h"
#include "server/model/task/task_phase.h"
#include "server/model/task/task_state.h"

enum {
    /* A start counts as successful once the task has been RUNNING this long. */
    START_SUCCESS_MS = 10 * 1000,
    /* Consecutive failed starts that trigger the service's "unable to start" event. */
    FAILURES_BEFORE_EVENT = 3,
    /* Restarts in place that follow each other faster count as one failure. */
    RESTART_BURST_MS = 700,
    CAUSE_BYTES_MAX = 512,
    BINDINGS_MAX = 100, /* Per container. */
    GPUS_MAX = 100,     /* Per container. */
    ADDRESS_BYTES_MAX = 64,
};

/* ---- from report to status; nothing is copied until the status is stored */

static uint64_t clamp_time(uint64_t ms, uint64_t created_ms, uint64_t now_ms)
{
    if (ms == 0 || ms > now_ms)
        return now_ms;
    return ms < created_ms ? created_ms : ms;
}

static void truncate_container(Command__TaskReport *report, State__Container *container)
{
    text_cut(container->name, LIMIT_NAME_CHARS);
    text_cut(container->reason, TEXT_REASON_BYTES);
    text_cut(container->runtime_id, LIMIT_NAME_CHARS);
    text_cut(container->image_digest, LIMIT_NAME_CHARS);
    if (!task_state_is_known(container->state))
        container->state = report->state;
    for (size_t i = 0; i < container->n_bindings; i++)
        text_cut(container->bindings[i]->address, ADDRESS_BYTES_MAX);
    for (size_t i = 0; i < container->n_gpu_ids; i++)
        text_cut(container->gpu_ids[i], LIMIT_NAME_CHARS);
}

/* Storage for the first LIMIT_CONTAINERS containers of a report, in their stored form. They borrow
 * from the report. */
struct stored_containers {
    State__Container items[LIMIT_CONTAINERS];
    State__Container *pointers[LIMIT_CONTAINERS];
};

static void set_containers(struct stored_containers *stored, Command__TaskReport *report,
                           State__TaskStatus *after)
{
    size_t count = report->n_containers;

    if (count == 0)
        return;
    if (count > LIMIT_CONTAINERS)
        count = LIMIT_CONTAINERS;
    for (size_t i = 0; i < count; i++) {
        truncate_container(report, report->containers[i]);
        stored->items[i] = *report->containers[i];
        if (stored->items[i].n_bindings > BINDINGS_MAX)
            stored->items[i].n_bindings = BINDINGS_MAX;
        if (stored->items[i].n_gpu_ids > GPUS_MAX)
            stored->items[i].n_gpu_ids = GPUS_MAX;
        stored->pointers[i] = &stored->items[i];
    }
    after->containers = stored->pointers;
    after->n_containers = count;
}

static int set_interface(struct apply *a, const State__Task *task,
                         const Command__TaskReport *report, State__TaskStatus *after)
{
    bool is_first = !after->interface;

    if (!report->interface)
        return 0;
    text_cut(report->interface->address, ADDRESS_BYTES_MAX);
    text_cut(report->interface->mac, ADDRESS_BYTES_MAX);
    text_cut(report->interface->public_address, ADDRESS_BYTES_MAX);
    text_cut(report->interface->ipv6_address, ADDRESS_BYTES_MAX);
    after->interface = report->interface;
    return is_first ? err_up(attachment_report_unfiltered(a, task, after->interface)) : 0;
}

/* The end of an absent task is put down to the loss of its worker, and is not a failure. */
static bool stopped_by_manager(const State__TaskStatus *status)
{
    return status->stop_code != STATE__STOP_CODE__STOP_NONE || task_is_absent(status);
}

static void set_stopped(const struct apply *a, const struct task_pair *pair,
                        Command__TaskReport *report, State__TaskStatus *after)
{
    after->stopped_ms = clamp_time(report->stopped_ms, pair->task->created_ms, a->now_ms);
    if (after->started_ms != 0)
        after->execution_stopped_ms = after->stopped_ms;
    if (stopped_by_manager(pair->status))
        return;
    text_cut(report->reason, TEXT_REASON_BYTES);
    after->stopped_reason = report->reason;
    after->stop_code =
        stop_code_name(report->stop_code) ? report->stop_code : STATE__STOP_CODE__STOP_NONE;
}

static void set_status(const struct apply *a, const struct task_pair *pair,
                       Command__TaskReport *report, State__TaskStatus *after)
{
    const State__Task *task = pair->task;
    bool started = report->state == STATE__TASK_STATE__TASK_RUNNING || report->started_ms != 0;

    after->state = report->state;
    after->silent = after->absent = false;
    if (report->pull_started_ms != 0 && after->pull_started_ms == 0) {
        after->pull_started_ms = clamp_time(report->pull_started_ms, task->created_ms, a->now_ms);
        after->pull_stopped_ms = clamp_time(report->pull_stopped_ms, task->created_ms, a->now_ms);
    }
    if (started && after->started_ms == 0)
        after->started_ms = clamp_time(report->started_ms, task->created_ms, a->now_ms);
    if (report->state > STATE__TASK_STATE__TASK_RUNNING) {
        after->desired_stopped = true;
        if (after->stopping_ms == 0)
            after->stopping_ms = clamp_time(report->stopping_ms, task->created_ms, a->now_ms);
    }
    if (report->state == STATE__TASK_STATE__TASK_STOPPED)
        set_stopped(a, pair, report, after);
    else if (task_is_absent(pair->status))
        after->stop_code = STATE__STOP_CODE__STOP_SERVICE_SCHEDULER_INITIATED;
}

/* ---- a service's task that stopped on its own */

static uint64_t ran_ms(const struct apply *a, const Command__TaskReport *report,
                       const State__TaskStatus *after)
{
    if (after->started_ms == 0)
        return 0;
    if (report->started_ms != 0 && report->stopped_ms >= report->started_ms)
        return report->stopped_ms - report->started_ms;
    return a->now_ms > after->started_ms ? a->now_ms - after->started_ms : 0;
}

static enum task_failure failure_of(const struct apply *a, const Command__TaskReport *report,
                                    const State__TaskStatus *after)
{
    if (after->started_ms == 0)
        return FAILURE_START;
    return ran_ms(a, report, after) < START_SUCCESS_MS ? FAILURE_SOON : FAILURE_LATE;
}

/* Finish an event message with the cause that the worker reported. */
static void append_cause(struct buffer *text, const Command__TaskReport *report)
{
    text_cut(report->cause, CAUSE_BYTES_MAX);
    if (*report->cause) {
        text->len -= text->base[text->len - 1] == '.';
        buffer_append_format(text, " (%s)", report->cause);
    }
    if (text->base[text->len - 1] != '.')
        buffer_append_text(text, ".");
}

/* `what` follows the names of the service and the task. */
static int add_task_event(struct apply *a, const State__Task *task, const char *what,
                          const Command__TaskReport *report)
{
    scope(buffer_fini) struct buffer text = {0};
    struct loaded *service;
    int r = load_service(a, task->service_seq, &service);

    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    buffer_append_format(&text, "(service %s) (task %s) %s", service->service->name, task->id,
                         what);
    append_cause(&text, report);
    return err_up(service_add_event(a, service, "", buffer_text(&text)));
}

static int add_failure_event(struct apply *a, const State__Task *task,
                             const Command__TaskReport *report, const State__TaskStatus *after)
{
    const char *reason = *after->stopped_reason ? after->stopped_reason : "no reason was given";

    return err_up(add_task_event(
        a, task, apply_text(a, "%s: %s", after->started_ms ? "stopped" : "failed to start", reason),
        report));
}

/* Add ECS's back-off event, once per run of consecutive failures. */
static int add_back_off_event(struct apply *a, const State__Task *task)
{
    scope(buffer_fini) struct buffer text = {0};
    struct loaded *deployment, *service;
    int r = load_deployment(a, task->service_seq, task->deployment_seq, &deployment);

    if (r == 0)
        r = load_service(a, task->service_seq, &service);
    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    if (deployment->deployment->consecutive_failures != FAILURES_BEFORE_EVENT ||
        deployment->deployment->rollout_state == STATE__ROLLOUT_STATE__ROLLOUT_FAILED)
        return 0; /* An event has already reported the failed deployment. */
    state_changes_add_service(a, service->service, STATE_CHANGE_START_IMPAIRED, NULL);
    buffer_append_format(&text,
                         "(service %s) is unable to consistently start tasks successfully. For "
                         "more information, see the Troubleshooting section of the Amazon ECS "
                         "Developer Guide.",
                         service->service->name);
    return err_up(service_add_event(a, service, "", buffer_text(&text)));
}

static int handle_stopped(struct apply *a, const State__Task *task,
                          const Command__TaskReport *report, const State__TaskStatus *after)
{
    enum task_failure failure = failure_of(a, report, after);
    int r = add_failure_event(a, task, report, after);

    if (r < 0 ||
        (is_interruption(after->stopped_reason) && !apply_is_before(a, LEVEL_INTERRUPTIONS)))
        return err_up(r);
    r = deployment_failure(a, task, failure);
    if (r == 0 && failure != FAILURE_LATE)
        r = deployment_avoid(a, task);
    if (r == 0 && failure == FAILURE_START)
        r = add_back_off_event(a, task);
    return err_up(r);
}

/* Such a task does not count against its deployment, which has no other task to delay. */
static int handle_final_end(struct apply *a, const struct task_pair *pair,
                            const Command__TaskReport *report, const State__TaskStatus *after,
                            enum task_ending ending)
{
    int r = task_is_wanted(pair->status) ? restarts_retire(a, pair->task, ending) : 0;

    if (r < 0 || after->state != STATE__TASK_STATE__TASK_STOPPED)
        return err_up(r);
    return err_up(ending == ENDING_COMPLETED
                      ? add_task_event(a, pair->task, "has completed", report)
                      : add_failure_event(a, pair->task, report, after));
}

static int update_service(struct apply *a, const struct task_pair *pair,
                          const Command__TaskReport *report, const State__TaskStatus *after)
{
    bool starts_stopping = task_is_wanted(pair->status) && !task_is_wanted(after);
    enum task_ending ending = ENDING_REPLACED;
    int r = 0;

    if (pair->task->service_seq == 0 || stopped_by_manager(pair->status))
        return 0;
    if (starts_stopping)
        r = service_leave_steady_state(a, pair->task->service_seq);
    if (r == 0 && !task_is_wanted(after))
        r = restarts_find_ending(a, pair->task, report, after, &ending);
    if (r == 0 && ending != ENDING_REPLACED)
        return err_up(handle_final_end(a, pair, report, after, ending));
    if (r == 0 && after->state == STATE__TASK_STATE__TASK_STOPPED)
        r = handle_stopped(a, pair->task, report, after);
    else if (r == 0 && starts_stopping && failure_of(a, report, after) != FAILURE_LATE)
        r = deployment_failing(a, pair->task);
    return err_up(r);
}

/* Count a restart in place like the replacement of a failed task, so that the circuit breaker and
 * the service's condition see a program that keeps crashing. The time since the last one does not
 * show a successful start, because it includes the supervisor's growing delay. */
static int handle_restart(struct apply *a, const struct task_pair *pair,
                          const Command__TaskReport *report)
{
    const State__TaskStatus *status = pair->status;
    int r;

    if (status->restarted_ms && a->now_ms < status->restarted_ms + RESTART_BURST_MS)
        return 0;
    r = add_task_event(a, pair->task, "failed and was restarted", report);
    if (r == 0)
        r = service_leave_steady_state(a, pair->task->service_seq);
    if (r == 0)
        r = deployment_failure(a, pair->task, FAILURE_SOON);
    return err_up(r);
}

/* ---- health */

int task_report_failed_checks(struct apply *a, const State__Task *task,
                              const Command__TaskReport *report)
{
    static const Command__TaskReport none = COMMAND__TASK_REPORT__INIT;

    return err_up(
        add_task_event(a, task, "failed container health checks", report ? report : &none));
}

/* Add a service event for an unhealthy task. The scheduler replaces the task, and stops it once the
 * replacement is running. */
static int handle_unhealthy(struct apply *a, const State__Task *task,
                            const Command__TaskReport *report)
{
    int r;

    if (task->service_seq == 0)
        return 0;
    r = task_report_failed_checks(a, task, report);
    if (r == 0)
        r = service_leave_steady_state(a, task->service_seq);
    if (r == 0)
        r = deployment_failure(a, task, FAILURE_HEALTH);
    return err_up(r);
}

static State__HealthState health_of(const Command__TaskReport *report)
{
    return (unsigned)report->health <= STATE__HEALTH_STATE__HEALTH_UNHEALTHY
               ? report->health
               : STATE__HEALTH_STATE__HEALTH_UNKNOWN;
}

static bool containers_differ(const State__TaskStatus *status, Command__TaskReport *report)
{
    if (report->n_containers == 0)
        return false;
    if (report->n_containers != status->n_containers)
        return true;
    for (size_t i = 0; i < report->n_containers; i++) {
        truncate_container(report, report->containers[i]);
        if (!message_equals(&report->containers[i]->base, &status->containers[i]->base))
            return true;
    }
    return false;
}

static bool any_has_reason(State__Container *const *containers, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (*containers[i]->reason)
            return true;
    return false;
}

/* Return whether a report changes what a pending task is waiting for. Except for its address, no
 * other change to a pending task is worth a command. */
static bool wait_reason_changed(const State__TaskStatus *status, Command__TaskReport *report)
{
    return (any_has_reason(report->containers, report->n_containers) ||
            any_has_reason(status->containers, status->n_containers)) &&
           containers_differ(status, report);
}

static bool has_early_address(const State__TaskStatus *status, const Command__TaskReport *report)
{
    return status->state == STATE__TASK_STATE__TASK_PENDING && report->state == status->state &&
           report->interface && !status->interface;
}

static bool changes_status(const State__TaskStatus *status, Command__TaskReport *report)
{
    if (task_state_may_move(status->state, report->state))
        return true;
    if (task_is_silent(status)) /* Any report shows that the worker has the task. */
        return true;
    if (report->state != status->state)
        return false;
    if (status->state == STATE__TASK_STATE__TASK_PENDING)
        return wait_reason_changed(status, report);
    return status->state == STATE__TASK_STATE__TASK_RUNNING &&
           (health_of(report) != status->health || containers_differ(status, report));
}

static bool has_new_member_report(const State__TaskStatus *status,
                                  const Command__TaskReport *report)
{
    return status->state != STATE__TASK_STATE__TASK_STOPPED &&
           !text_equals(status->member_report, report->member_report) &&
           channel_line_is_valid(text_bytes(report->member_report));
}

bool report_changes_task(const State__TaskStatus *status, Command__TaskReport *report)
{
    return has_early_address(status, report) || changes_status(status, report) ||
           has_new_member_report(status, report);
}

/* Ignore failed health checks during the grace period of a task with load balancers. */
static int apply_grace_period(struct apply *a, const struct task_pair *pair,
                              State__TaskStatus *after, bool *fails)
{
    bool in_grace;
    int r = task_in_grace(a, pair, &in_grace);

    if (r < 0)
        return err_up(r);
    *fails = *fails && !in_grace && !after->health_told;
    after->health_told = (after->health_told || *fails) && task_is_unhealthy_target(after);
    return 0;
}

/* Apply a report that leaves the task's state unchanged: it has an address, its health changed, its
 * worker is back, or a container exited, restarted or is waiting. */
static int update_in_same_state(struct apply *a, const struct task_pair *pair,
                                Command__TaskReport *report)
{
    State__TaskStatus after = *pair->status;
    struct stored_containers stored;
    bool fails, was_restarted = false, must_stop = false;
    const bool gets_address =
        has_early_address(pair->status, report) && !apply_is_before(a, LEVEL_EARLY_ADDRESS);
    int r = gets_address ? set_interface(a, pair->task, report, &after) : 0;

    if (r < 0 || (!gets_address && !changes_status(pair->status, report)))
        return err_up(r);
    after.silent = false;
    after.health = health_of(report);
    set_containers(&stored, report, &after);
    r = task_is_absent(pair->status) ? lost_task_return(a, pair, &after, &must_stop) : 0;
    if (r == 0)
        r = restarts_find_failure(a, pair, report, &was_restarted);
    if (r < 0)
        return err_up(r);
    if (was_restarted)
        after.restarted_ms = a->now_ms;
    fails = after.health == STATE__HEALTH_STATE__HEALTH_UNHEALTHY &&
            pair->status->health != after.health && task_is_wanted(&after);
    if (after.n_targets > 0)
        r = apply_grace_period(a, pair, &after, &fails);
    if (r == 0)
        r = task_change(a, pair, &after, must_stop);
    if (r == 0 && fails)
        r = handle_unhealthy(a, pair->task, report);
    if (r == 0 && was_restarted)
        r = handle_restart(a, pair, report);
    return err_up(r);
}

/* ---- applying reports */

/* Return 1 if the report was sent before its worker was lost, and so does not show that a silent
 * task still runs. The worker reports all tasks again when it returns. */
static int is_outdated(struct apply *a, const struct task_pair *pair,
                       const Command__TaskReport *report)
{
    struct loaded *usage;
    int r;

    if (!task_is_silent(pair->status) || report->state == STATE__TASK_STATE__TASK_STOPPED)
        return 0;
    r = load_usage(a, pair->task->worker_seq, &usage);
    return r < 0 ? err_up(r) : r > 0 || !usage->usage->connected;
}

/* Store the line from a member's channel, and update pair->status. ECS does not show it, so the
 * task keeps its version and there is no event. */
static int store_member_report(struct apply *a, const struct task_pair *pair,
                               const Command__TaskReport *report)
{
    if (!pair->task->member || !has_new_member_report(pair->status, report))
        return 0;
    pair->status->member_report = report->member_report;
    pair->status->member_report_ms = a->now_ms;
    return err_up(table_put_task_status(a->txn, pair->task, pair->status, pair->status));
}

static int apply_one(struct apply *a, uint64_t worker_seq, Command__TaskReport *report)
{
    struct task_pair pair = {0};
    struct stored_containers stored;
    State__TaskStatus after;
    uint64_t seq;
    int r = table_task_seq(a->txn, report->task_id, &seq);

    if (r == 0)
        r = task_load(a, seq, &pair);
    if (r == 0)
        r = is_outdated(a, &pair, report);
    if (r != 0)
        return r > 0 ? 0 : err_up(r);
    if (pair.task->worker_seq != worker_seq)
        return 0;
    r = store_member_report(a, &pair, report);
    if (r < 0)
        return err_up(r);
    if (!task_state_may_move(pair.status->state, report->state))
        return err_up(update_in_same_state(a, &pair, report));
    after = *pair.status;
    after.health = health_of(report);
    set_status(a, &pair, report, &after);
    set_containers(&stored, report, &after);
    r = images_pin(a, &pair, &after);
    if (r == 0)
        r = set_interface(a, pair.task, report, &after);
    if (r < 0)
        return err_up(r);
    r = task_change(a, &pair, &after, false);
    if (r == 0)
        r = update_service(a, &pair, report, &after);
    return err_up(r);
}

static int apply_all(struct apply *a, const Command__ReportTasks *body)
{
    int r = 0;

    for (size_t i = 0; i < body->n_reports && r == 0; i++)
        r = apply_one(a, body->worker_seq, body->reports[i]);
    return err_up(r);
}

int apply_report_tasks(struct apply *a, const void *message)
{
    const Command__ReportTasks *body = message;
    const State__Worker *worker;
    int r = read_worker(a, body->worker_seq, &worker);

    if (r < 0)
        return err_up(r);
    if (r > 0)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER, "unknown worker");
    if (worker->session != body->session)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER, "stale session");
    return err_up(apply_all(a, body));
}

static void refuse_worker(struct apply *a, uint64_t worker_seq)
{
    Command__CommandResult *result = a->result;

    result->refused_worker_seqs = mem_resize(result->refused_worker_seqs,
                                             result->n_refused_worker_seqs + 1, sizeof(uint64_t));
    result->refused_worker_seqs[result->n_refused_worker_seqs++] = worker_seq;
}

int apply_report_workers(struct apply *a, const void *message)
{
    const Command__ReportWorkers *body = message;

    for (size_t i = 0; i < body->n_workers; i++) {
        const Command__ReportTasks *one = body->workers[i];
        const State__Worker *worker;
        int r = read_worker(a, one->worker_seq, &worker);

        if (r == TABLE_ABSENT || (r == 0 && worker->session != one->session))
            refuse_worker(a, one->worker_seq);
        else if (r == 0)
            r = apply_all(a, one);
        if (r < 0)
            return err_up(r);
    }
    return 0;
}
