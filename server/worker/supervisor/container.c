#include "server/worker/supervisor/container.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "proto/codec/message.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/scope.h"
#include "server/base/text.h"
#include "server/model/task/docker_labels.h"
#include "server/model/task/image_volumes.h"
#include "server/model/task/restart_rule.h"
#include "server/system/clock.h"
#include "server/worker/logs/error_line.h"
#include "server/worker/runtime/cgroup.h"
#include "server/worker/runtime/cgroup_tree.h"
#include "server/worker/supervisor/checks/container_check.h"
#include "server/worker/supervisor/container_driver.h"
#include "server/worker/supervisor/image_report.h"
#include "server/worker/supervisor/stop_signal.h"
#include "storage/files/file.h"

enum {
    START_TIMEOUT_MS = 60000, /* For an OCI runtime; volumes may be slow. */
    WAIT_QUIET_MS = 3000,     /* Most waits last milliseconds, so only report longer ones. */
    WAIT_MAX_MS = 3 * 3600 * 1000,
    /* As in Docker, the delay of a restart doubles until the program runs for RESTART_STABLE_MS. */
    RESTART_FIRST_MS = 100,
    RESTART_MAX_MS = 60000,
    RESTART_STABLE_MS = 10000,
    HEALTH_LOG_BYTES = 16 << 10,
    TAIL_BYTES = 8192,
    /* The kernel counts a kill some time after the OOM event, so the count is polled. */
    OOM_POLL_MS = 100,
    OOM_POLLS = 30,
};

static State__Container *new_report(const Supervise__Container *spec)
{
    State__Container *report = mem_new(State__Container);

    state__container__init(report);
    report->name = mem_string(spec->name);
    report->state = STATE__TASK_STATE__TASK_PENDING;
    report->health =
        spec->health_check ? STATE__HEALTH_STATE__HEALTH_UNKNOWN : STATE__HEALTH_STATE__HEALTH_NONE;
    report->bindings = mem_new_array(State__Binding *, spec->n_bindings);
    report->n_bindings = spec->n_bindings;
    for (size_t i = 0; i < spec->n_bindings; i++)
        report->bindings[i] = (State__Binding *)message_copy(&spec->bindings[i]->base);
    return report;
}

void container_init(struct container *container, const Supervise__Spec *task,
                    const Supervise__Container *spec)
{
    *container = (struct container){.task = task, .spec = spec, .report = new_report(spec)};
    for (int i = 0; i < CONTAINER_LOGS; i++)
        container->logs[i] = (struct log_stream){.ends = {-1, -1}, .file.fd = -1};
    container->input[0] = container->input[1] = -1;
    container->stop_timeout_ms = spec->stop_timeout_ms;
    control_init(&container->control);
    container->oom.fd = container->oom.events = -1;
}

void container_fini(struct container *container)
{
    for (int i = 0; i < CONTAINER_LOGS; i++)
        log_stream_close(&container->logs[i]);
    send_queue_close(container->to_router);
    for (int i = 0; i < 2; i++)
        file_close(container->input[i]);
    oom_watch_close(&container->oom);
    control_complete(&container->control, NULL);
}

static int open_logs(struct container *container)
{
    static const char *const names[] = {"stdout", "stderr", "health"};
    const Supervise__Container *spec = container->spec;
    Supervise__Log health = SUPERVISE__LOG__INIT;
    int r = 0;

    health.max_bytes = HEALTH_LOG_BYTES;
    health.max_files = 2;
    for (int i = 0; i < CONTAINER_LOGS && r == 0; i++) {
        bool is_health = i == CONTAINER_HEALTH;
        const struct log_source source = {container->task->task_id, spec->name, names[i],
                                          spec->terminal && !is_health};

        if (is_health ? spec->health_check != NULL : i == CONTAINER_OUTPUT || !spec->terminal)
            r = log_stream_open(&container->logs[i], is_health ? &health : spec->log, &source);
    }
    if (r == 0)
        container_driver_open(container);
    return err_up(r);
}

/* Open the logs and standard input at the first start. Restarts reuse them. */
static int open_files(struct container *container)
{
    int r = container->logs[0].ends[0] < 0 ? open_logs(container) : 0;

    if (r < 0)
        return err_up(r);
    if (container->spec->interactive && container->input[0] < 0 &&
        pipe2(container->input, O_CLOEXEC) < 0)
        return err_new(-errno);
    for (int i = 0; i < CONTAINER_LOGS; i++)
        container->log_start_sizes[i] = container->logs[i].file.size;
    return 0;
}

void container_read_logs(struct container *container)
{
    for (int i = 0; i < CONTAINER_LOGS; i++)
        if (container->logs[i].ends[0] >= 0 && !container->logs[i].is_blocked)
            log_stream_drain(&container->logs[i]);
    container_driver_run(container);
}

char *container_last_error(const struct container *container, enum container_log log)
{
    const struct log_file *file = &container->logs[log].file;
    scope(text_free) char *tail = mem_zeroed(1, TAIL_BYTES);

    if (!file->name)
        return NULL;
    return error_line_in(tail,
                         log_file_tail(file, container->log_start_sizes[log], tail, TAIL_BYTES));
}

void container_publish(struct container *container, Supervise__ContainerNetwork *published)
{
    State__Container *report = container->report;
    State__Binding **old = report->bindings;
    size_t count = report->n_bindings;

    report->bindings = published->bindings;
    report->n_bindings = published->n_bindings;
    published->bindings = old;
    published->n_bindings = count;
    for (size_t i = 0; i < published->n_host_bindings; i++) {
        report->bindings = mem_resize(report->bindings, report->n_bindings + 1, sizeof *old);
        report->bindings[report->n_bindings++] =
            (State__Binding *)message_copy(&published->host_bindings[i]->base);
    }
}

/* Clear the previous run's result from the report. */
static void record_restart(State__Container *report)
{
    report->restart_count++;
    report->has_exit_code = false;
    report->exit_code = 0;
}

static char *launch(struct container *container)
{
    const struct log_stream *logs = container->logs;
    bool terminal = container->spec->terminal;
    int r = open_files(container);

    if (r < 0)
        return mem_format("standard streams: %s", strerror(-r));
    if (!container->spec->n_argv && !*container->task->runtime)
        return mem_string("no command: the task definition has neither entryPoint nor command");
    if (container->control.streams[0] >= 0)
        return launch_main(container->task, container->spec, container->control.streams,
                           &container->main);
    return launch_main(container->task, container->spec,
                       (const int[]){terminal ? logs[0].ends[1] : container->input[0],
                                     logs[0].ends[1], logs[terminal ? 0 : 1].ends[1]},
                       &container->main);
}

/* With pidMode, the main process is not PID 1 of its namespace. So unhandled signals do terminate
 * it, and the other processes outlive it. */
static bool shares_processes(const struct container *container)
{
    return container->spec->image && container->task->definition->has_pid_mode;
}

/* Send the stop signal. As in ECS, only the main process gets it, so that it can let its children
 * finish. If it does not handle the signal, its whole process group gets it. Returns how long to
 * wait before SIGKILL. */
static uint64_t send_stop_signal(const struct container *container)
{
    const Oci__Image *image = container->spec->image; /* NULL: a plain process. */
    const char *label = docker_label(container->spec->definition, STOP_SIGNAL_LABEL);
    int number = image ? stop_signal_parse(label ? label : image->stop_signal) : SIGTERM;
    pid_t pid = container->main.pid;
    bool has_effect = !image || shares_processes(container) || stop_signal_has_effect(pid, number);

    kill(stop_signal_is_handled(pid, number) ? pid : -pid, number);
    return has_effect ? container->stop_timeout_ms : 0;
}

/* ---- memory */

static void poll_oom_kills(struct container *container, unsigned polls)
{
    container->oom_polls_left = polls;
    if (!container->oom_check_at_ms)
        container->oom_check_at_ms = clock_steady_ms() + OOM_POLL_MS;
}

/* The program is already running, so a kill may have preceded the watch. */
static void watch_memory(struct container *container)
{
    scope(text_free) char *path =
        cgroup_of_container(container->task->cgroup_path, container->spec->name);

    oom_watch_close(&container->oom);
    oom_watch_open(&container->oom, path);
    poll_oom_kills(container, 1);
}

void container_on_oom_event(struct container *container)
{
    if (oom_watch_has_event(&container->oom))
        poll_oom_kills(container, OOM_POLLS);
}

/* Report an OOM kill that the container has survived. */
static bool check_oom_kill(struct container *container, uint64_t now_ms)
{
    if (!container->oom_check_at_ms || container->oom_check_at_ms > now_ms)
        return false;
    container->oom_check_at_ms = --container->oom_polls_left > 0 ? now_ms + OOM_POLL_MS : 0;
    if (!oom_watch_has_killed(&container->oom))
        return false;
    message_set_text(&container->report->reason,
                     mem_string("OutOfMemoryError: A process of the container was killed due to "
                                "memory usage"));
    return true;
}

static void report_gpus(const Supervise__Container *spec, State__Container *report)
{
    report->gpu_ids = mem_new_array(char *, spec->n_gpus);
    for (; report->n_gpu_ids < spec->n_gpus; report->n_gpu_ids++)
        report->gpu_ids[report->n_gpu_ids] = mem_format("%u", spec->gpus[report->n_gpu_ids]);
}

static void on_started(struct container *container)
{
    const Supervise__Container *spec = container->spec;
    State__Container *report = container->report;

    if (container->started_ms)
        record_restart(report);
    message_set_text(&report->reason, mem_string("")); /* Clear the reason for waiting. */
    container->started_ms = clock_steady_ms();
    message_set_text(&report->runtime_id, mem_format("%d", (int)container->main.pid));
    if (spec->image) {
        message_set_text(&report->image_digest, mem_string(spec->image->digest));
        message_set_text(&report->reason, image_report_volumes(spec));
        watch_memory(container);
    }
    if (spec->n_gpus && !report->n_gpu_ids)
        report_gpus(spec, report);
    if (container->kill_at_ms) { /* A stop was requested while it was starting. */
        container->kill_at_ms = container->started_ms + send_stop_signal(container);
        return;
    }
    if (container->control.is_restarting) {
        report->restart_count = 0; /* As in Docker, it counts those since an operator's. */
        control_complete(&container->control, NULL);
    }
    report->state = STATE__TASK_STATE__TASK_RUNNING;
    health_begin(&container->health, spec->health_check, container->started_ms);
    report->health = container->health.state;
}

void container_fail(struct container *container, char *reason)
{
    container->report->state = STATE__TASK_STATE__TASK_STOPPED;
    message_set_text(&container->report->reason,
                     mem_format("CannotStartContainerError: %s", reason));
    control_complete(&container->control, container->control.is_restarting ? reason : NULL);
    free(reason);
}

bool container_wait(struct container *container, char *reason, uint64_t now_ms)
{
    bool is_new = strcmp(container->report->reason, reason) != 0;

    if (!container->report_wait_at_ms)
        container->report_wait_at_ms = now_ms + WAIT_QUIET_MS;
    if (now_ms < container->report_wait_at_ms || !is_new) {
        free(reason);
        return false;
    }
    message_set_text(&container->report->reason, reason);
    return true;
}

bool container_is_waiting(const struct container *container)
{
    return container->report->state == STATE__TASK_STATE__TASK_PENDING && !container->main.pid;
}

bool container_start(struct container *container)
{
    char *failed;

    (void)oom_watch_has_killed(&container->oom); /* Earlier kills belong to the previous run. */
    container->oom_check_at_ms = 0;
    failed = launch(container);
    if (failed) {
        container_fail(container, failed);
        return false;
    }
    container->report->state = STATE__TASK_STATE__TASK_PENDING;
    container->start_deadline_ms = clock_steady_ms() + START_TIMEOUT_MS;
    if (!launch_is_in_progress(&container->main))
        on_started(container);
    return true;
}

bool container_may_restart(const struct container *container, uint64_t now_ms)
{
    const Supervise__RestartPolicy *policy = container->spec->restart_policy;

    if (!policy || now_ms - container->started_ms < policy->attempt_period_ms)
        return false;
    for (size_t i = 0; i < policy->n_ignored_exit_codes; i++)
        if (policy->ignored_exit_codes[i] == container->report->exit_code)
            return false;
    return true;
}

void container_postpone(struct container *container, char *reason, uint64_t until_ms)
{
    container->start_at_ms = until_ms;
    container->report->state = STATE__TASK_STATE__TASK_PENDING;
    message_set_text(&container->report->reason, reason);
}

bool container_plan_restart(struct container *container, uint64_t now_ms)
{
    const State__Container *report = container->report;
    const struct restart_rule rule =
        restart_rule_parse(docker_label(container->spec->definition, RESTART_LABEL));

    if (!restart_rule_repeats(rule, report->exit_code, report->restart_count))
        return false;
    if (now_ms - container->started_ms >= RESTART_STABLE_MS)
        container->restart_delay_ms = 0;
    container->restart_delay_ms =
        MIN(MAX(2 * container->restart_delay_ms, RESTART_FIRST_MS), RESTART_MAX_MS);
    container_postpone(container, mem_format("Restarting after exit code %d", report->exit_code),
                       now_ms + container->restart_delay_ms);
    if (container->spec->health_check)
        container->report->health = STATE__HEALTH_STATE__HEALTH_UNKNOWN;
    return true;
}

static uint64_t timeout_at_ms(const struct container *container)
{
    uint32_t timeout_ms = container->spec->start_timeout_ms;

    if (!container->started_ms)
        return 0;
    return container->started_ms + (timeout_ms ? timeout_ms : WAIT_MAX_MS);
}

bool container_has_timed_out(const struct container *container, uint64_t now_ms)
{
    uint64_t at_ms = timeout_at_ms(container);

    return at_ms && at_ms <= now_ms;
}

/* ---- stopping */

bool container_stop(struct container *container)
{
    bool is_running = !launch_is_in_progress(&container->main);

    if (container_is_waiting(container)) {
        container->report->state = STATE__TASK_STATE__TASK_STOPPED;
        return true;
    }
    if (!container->main.pid || container->kill_at_ms)
        return false;
    container->kill_at_ms = clock_steady_ms() + (is_running ? send_stop_signal(container)
                                                            : container->spec->stop_timeout_ms);
    health_end(&container->health);
    container->report->state = STATE__TASK_STATE__TASK_STOPPING;
    return true;
}

void container_kill(struct container *container)
{
    if (container->main.pid) /* A child that was just forked has no process group yet. */
        kill(container->main.pid, SIGKILL);
    launch_kill(&container->main);
    container_stop(container);
    container->kill_at_ms = UINT64_MAX;
}

/* ---- timers */

/* Lower *next_ms to ms; 0 means never. */
static void lower_deadline(uint64_t *next_ms, uint64_t ms)
{
    if (ms && ms < *next_ms)
        *next_ms = ms;
}

/* Kill once *at_ms is reached, and set it to UINT64_MAX to mark that as done. */
static void kill_when_due(struct launch *launch, uint64_t *at_ms, uint64_t now_ms)
{
    if (*at_ms == 0 || *at_ms > now_ms)
        return;
    launch_kill(launch);
    *at_ms = UINT64_MAX;
}

bool container_tick(struct container *container, uint64_t now_ms, uint64_t *next_ms)
{
    bool changed;

    for (int i = 0; i < CONTAINER_LOGS; i++)
        if (log_stream_check_blocked(&container->logs[i]))
            lower_deadline(next_ms, now_ms + LOG_BLOCKED_MS);
    lower_deadline(next_ms, container_driver_due_ms(container, now_ms));
    if (!container->main.pid) {
        if (container_is_waiting(container))
            lower_deadline(next_ms, container->control.attach_by_ms);
        if (container_is_waiting(container) && container->report_wait_at_ms > now_ms)
            lower_deadline(next_ms, container->report_wait_at_ms);
        if (container_is_waiting(container))
            lower_deadline(next_ms, container->start_at_ms);
        return false;
    }
    kill_when_due(&container->main, &container->kill_at_ms, now_ms);
    if (launch_is_in_progress(&container->main)) {
        kill_when_due(&container->main, &container->start_deadline_ms, now_ms);
        lower_deadline(next_ms, container->start_deadline_ms);
    }
    changed = container_check_tick(container, now_ms);
    changed |= check_oom_kill(container, now_ms);
    lower_deadline(next_ms, container->oom_check_at_ms);
    lower_deadline(next_ms, container->kill_at_ms);
    lower_deadline(next_ms, container->kill_check_ms);
    lower_deadline(next_ms, container->health.due_ms);
    if (!container_has_timed_out(container, now_ms))
        lower_deadline(next_ms, timeout_at_ms(container));
    return changed;
}

/* ---- child exits */

static enum container_event main_launched(struct container *container, int code)
{
    char *failed = launch_finish(&container->main, container->task, container->spec, code);

    if (failed) {
        container_fail(container, failed);
        return CONTAINER_FAILED;
    }
    on_started(container);
    return CONTAINER_CHANGED;
}

static void kill_rest(const struct container *container)
{
    scope(text_free) char *path =
        cgroup_of_container(container->task->cgroup_path, container->spec->name);

    cgroup_tree_kill(path);
}

static enum container_event main_exited(struct container *container, int code)
{
    if (text_starts_with(container->report->reason, IMAGE_VOLUMES_PREFIX))
        message_set_text(&container->report->reason, mem_string(""));
    launch_kill(&container->main); /* The zombie keeps the process group id from being reused. */
    if (shares_processes(container))
        kill_rest(container);
    launch_kill(&container->check);
    health_end(&container->health);
    /* Its last lines fit in the files' reserved space. */
    for (int i = 0; i < CONTAINER_LOGS; i++)
        container->logs[i].is_blocked = false;
    container_read_logs(container);
    container_driver_flush(container);
    container->main.pid = 0;
    container->report->state = STATE__TASK_STATE__TASK_STOPPED;
    container->report->has_exit_code = true;
    container->report->exit_code = code;
    if (!container->control.is_restarting)
        control_complete(&container->control, NULL);
    return CONTAINER_ENDED;
}

enum container_event container_exited(struct container *container, pid_t pid, int code)
{
    if (pid == container->main.pid)
        return launch_is_in_progress(&container->main) ? main_launched(container, code)
                                                       : main_exited(container, code);
    if (pid != container->check.pid)
        return CONTAINER_OTHER;
    return container_check_exited(container, code) ? CONTAINER_CHANGED : CONTAINER_UNCHANGED;
}
