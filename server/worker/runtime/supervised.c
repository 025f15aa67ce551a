#include "server/worker/runtime/supervised.h"

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/pidfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/model/task/interruption.h"
#include "server/system/clock.h"
#include "server/system/log.h"
#include "server/worker/lease/lease_file.h"
#include "server/worker/lease/lease_guard.h"
#include "server/worker/logs/shipping.h"
#include "server/worker/oci/task_setup.h"
#include "server/worker/runtime/cgroup.h"
#include "server/worker/runtime/task_dir.h"
#include "server/worker/session/report.h"
#include "server/worker/supervisor/fork_server.h"
#include "server/worker/supervisor/process.h"
#include "storage/files/file.h"

enum {
    FAST_TICKS_MS = 200,          /* Ticks are more frequent for this long after the start. */
    CLEANUP_RETRY_FIRST_MS = 100, /* Delay before a cleanup is retried; doubles each time. */
    CLEANUP_RETRY_MAX_MS = 30000,
};

/* A pidfd that the loop polls. Allocated separately from its task, because libuv releases the
 * handle later. */
struct watch {
    uv_poll_t handle;
    int pidfd;
    struct supervised *task;
};

static void on_supervisor_exit(uv_poll_t *handle, int status, int events);

static int watch_pidfd(struct supervised *task, int pidfd)
{
    struct watch *watch = mem_new(struct watch);
    int r = uv_poll_init(task->owner->loop, &watch->handle, pidfd);

    if (r < 0) {
        free(watch);
        return err_new(r);
    }
    watch->pidfd = pidfd;
    watch->task = task;
    watch->handle.data = watch;
    task->watch = watch;
    uv_poll_start(&watch->handle, UV_READABLE, on_supervisor_exit);
    return 0;
}

static void on_watch_closed(uv_handle_t *handle)
{
    struct watch *watch = handle->data;

    close(watch->pidfd);
    free(watch);
}

static void unwatch(struct supervised *task)
{
    if (task->watch)
        uv_close((uv_handle_t *)&task->watch->handle, on_watch_closed);
    task->watch = NULL;
}

struct supervised *supervised_new(const struct supervised_owner *owner, const char *task_id,
                                  char *path, Supervise__Spec *spec)
{
    struct supervised *task = mem_new(struct supervised);

    list_init(&task->link);
    task->owner = owner;
    task->id = mem_string(task_id);
    task->path = path;
    task->spec = spec;
    return task;
}

void supervised_close(struct supervised *task)
{
    unwatch(task);
    list_remove(&task->link);
    if (task->spec)
        supervise__spec__free_unpacked(task->spec, NULL);
    free(task->public_notice);
    free(task->path);
    free(task->id);
    free(task);
}

/* ---- reading the state file */

static bool has_tcp_port(const Supervise__Container *container)
{
    for (size_t i = 0; i < container->n_bindings; i++)
        if (!container->bindings[i]->udp)
            return true;
    return false;
}

static bool is_listened_on(const Supervise__Container *container, const struct listeners *listeners,
                           bool at_any_address)
{
    for (size_t i = 0; i < container->n_bindings; i++) {
        const State__Binding *binding = container->bindings[i];

        if (!binding->udp && !listeners_reach(listeners, at_any_address ? NULL : binding->address,
                                              binding->host_port))
            return false;
    }
    return true;
}

/* Containers with their own network are checked in the namespace of one of their processes. */
static bool is_listening(const struct supervised *task, const struct listeners *listeners)
{
    for (size_t i = 0; task->spec && i < task->spec->n_containers; i++) {
        const Supervise__Container *container = task->spec->containers[i];
        scope(listeners_free) struct listeners *inside =
            *task->spec->runtime && has_tcp_port(container)
                ? listeners_read(task->container_pids[i])
                : NULL;

        if (!is_listened_on(container, inside ? inside : listeners, inside != NULL))
            return false;
    }
    return true;
}

static bool waits_for_port(const struct supervised *task)
{
    for (size_t i = 0; task->spec && i < task->spec->n_containers; i++)
        if (has_tcp_port(task->spec->containers[i]))
            return true;
    return false;
}

/* The report lists the containers in the order of the spec. */
static void record_container_pids(struct supervised *task, const Command__TaskReport *report)
{
    for (size_t i = 0; i < report->n_containers && i < LIMIT_CONTAINERS; i++)
        task->container_pids[i] = (pid_t)strtol(report->containers[i]->runtime_id, NULL, 10);
}

static void mark_ready(struct supervised *task)
{
    task->is_ready = true;
    if (!task->started_ms)
        task->started_ms = clock_wall_ms();
}

/* Other workers drop a task's packets until they know its address, and a task may need to connect
 * before it can be RUNNING. */
static bool has_new_address(const struct supervised *task, const Command__TaskReport *report)
{
    return report->interface && !task->has_reported_address && task->spec && *task->spec->runtime;
}

/* Takes ownership of `report`. */
static void forward_report(struct supervised *task, Command__TaskReport *report)
{
    if (report->state == STATE__TASK_STATE__TASK_RUNNING && !task->is_ready) {
        if (!task->ready_deadline_ms)
            task->ready_deadline_ms = clock_steady_ms() + PORTS_TIMEOUT_MS;
        if (waits_for_port(task)) {
            record_container_pids(task, report);
            task->owner->wants_tick(task->owner->context);
            if (!has_new_address(task, report)) {
                report_free(report);
                return;
            }
            report->state = STATE__TASK_STATE__TASK_PENDING;
            report->started_ms = 0;
        } else {
            mark_ready(task);
        }
    }
    task->has_reported_address |= report->interface != NULL;
    if (task->started_ms)
        report->started_ms = task->started_ms;
    if (report->state == STATE__TASK_STATE__TASK_STOPPED) {
        task->is_stopped = true;
        unwatch(task);
    }
    task->owner->changed(task->owner->context, task, report);
}

/* A PENDING report matters only for a new address, or if a container has a reason for waiting. */
static bool has_waiting_reason(const Command__TaskReport *report)
{
    for (size_t i = 0; i < report->n_containers; i++)
        if (*report->containers[i]->reason)
            return true;
    return false;
}

static void log_notice(struct supervised *task, const char *notice)
{
    if (!*notice || (task->public_notice && !strcmp(task->public_notice, notice)))
        return;
    log_warning("network.public task=%s notice=\"%s\"", task->id, notice);
    free(task->public_notice);
    task->public_notice = mem_string(notice);
}

void supervised_refresh(struct supervised *task)
{
    Supervise__State *state;
    Command__TaskReport *report;

    if (task->is_stopped || task_dir_read_state(task->path, &state) != 0)
        return;
    log_notice(task, state->public_notice);
    report = state->report;
    state->report = NULL;
    supervise__state__free_unpacked(state, NULL);
    if (report->state > STATE__TASK_STATE__TASK_PENDING || has_waiting_reason(report) ||
        has_new_address(task, report))
        forward_report(task, report);
    else
        report_free(report);
}

/* ---- the supervisor */

static void signal_stop(const struct supervised *task)
{
    if (task->watch)
        pidfd_send_signal(task->watch->pidfd, SIGTERM, NULL, 0);
}

/* Watch the process that holds the task's lock. False: there is none. */
static bool watch_holder(struct supervised *task)
{
    pid_t holder;

    while ((holder = task_dir_lock_holder(task->path)) > 0) {
        int pidfd = pidfd_open(holder, 0);

        if (pidfd >= 0 && task_dir_lock_holder(task->path) == holder) {
            if (watch_pidfd(task, pidfd) < 0) {
                close(pidfd);
                return false;
            }
            if (task->stop_requested)
                signal_stop(task);
            return true;
        }
        file_close(pidfd); /* That process has exited, so check again. */
    }
    return false;
}

/* No supervisor is running. Unless it left the state STOPPED, it was killed, so clean up. */
static void handle_no_supervisor(struct supervised *task)
{
    supervised_refresh(task);
    if (task->is_stopped)
        return;
    task->is_cleaning_up = true;
    task->owner->wants_tick(task->owner->context);
}

static void on_supervisor_exit(uv_poll_t *handle, int status, int events)
{
    struct supervised *task = ((struct watch *)handle->data)->task;

    (void)status, (void)events;
    unwatch(task);
    if (!watch_holder(task)) /* The watched supervisor may have yielded the task to another one. */
        handle_no_supervisor(task);
}

static int start_supervisor(struct supervised *task)
{
    int pidfd;
    int r = fork_server_start(task->owner->fork_server, task->id, &pidfd);

    if (r < 0)
        return err_up(r);
    r = watch_pidfd(task, pidfd);
    if (r < 0)
        close(pidfd);
    return err_up(r);
}

/* If the start failed halfway, a supervisor may still be running, now or shortly, so clean up the
 * task before reporting it. */
int supervised_start(struct supervised *task)
{
    int r = task_dir_write_spec(task->path, task->spec);

    if (r == 0)
        r = shipping_begin(task->path, task->spec);
    if (r < 0)
        return err_up(r);
    r = start_supervisor(task);
    if (r < 0) {
        log_error("task.start_failed task=%s error=\"%s\" trace=\"%s\"", task->id, strerror(-r),
                  err_trace());
        task->is_cleaning_up = true;
        task->owner->wants_tick(task->owner->context);
    }
    return 0;
}

void supervised_adopt(struct supervised *task, uint64_t started_ms)
{
    task->started_ms = started_ms;
    task->is_ready = started_ms != 0;
    task->was_found_dead = !watch_holder(task);
    if (task->was_found_dead)
        handle_no_supervisor(task);
    else
        supervised_refresh(task);
}

void supervised_stop(struct supervised *task)
{
    task->stop_requested = true;
    signal_stop(task);
}

/* ---- after a supervisor was killed */

/* Release the task's lease, if it has one. Returns whether it was the lease that ended the task, in
 * which case the guard has killed the supervisor. */
static bool release_lease(const struct supervised *task)
{
    scope(lease_file_close) struct lease_file *file = NULL;

    if (lease_file_open(task->path, &file) != 0)
        return false;
    (void)lease_file_release(file); /* Otherwise the file is removed with its directory. */
    return lease_file_has_run_out(file);
}

static const char *killed_reason(const struct supervised *task)
{
    return task->was_found_dead ? KILLED_WITH_AGENT_REASON : SUPERVISOR_KILLED_REASON;
}

static void mark_killed(const struct supervised *task, Supervise__State *state, const char *reason)
{
    Command__TaskReport *report = state->report;
    bool ran = report->state > STATE__TASK_STATE__TASK_PENDING;

    report->state = STATE__TASK_STATE__TASK_STOPPED;
    report->stopped_ms = clock_wall_ms();
    if (!task->stop_requested && report->stop_code == STATE__STOP_CODE__STOP_NONE) {
        report->stop_code = ran ? STATE__STOP_CODE__STOP_ESSENTIAL_CONTAINER_EXITED
                                : STATE__STOP_CODE__STOP_TASK_FAILED_TO_START;
        report_set_reason(report, reason);
    }
    for (size_t i = 0; i < report->n_containers; i++)
        report->containers[i]->state = STATE__TASK_STATE__TASK_STOPPED;
}

static Supervise__State *last_state(const struct supervised *task)
{
    Supervise__State *state;

    if (task_dir_read_state(task->path, &state) == 0)
        return state;
    state = mem_new(Supervise__State);
    supervise__state__init(state);
    state->report = report_new(task->id, STATE__TASK_STATE__TASK_PENDING);
    return state;
}

/* Report the task STOPPED. Holds the lock meanwhile, so that a supervisor that starts late finds
 * the task stopped. */
static void finish_cleanup(struct supervised *task)
{
    scope(file_close) int lock = -1;
    Supervise__State *state;
    Command__TaskReport *report;
    int r = task_dir_lock(task->path, &lock);

    if (r == TASK_DIR_HELD) {
        task->is_cleaning_up = !watch_holder(task);
        return;
    }
    state = last_state(task);
    mark_killed(task, state, release_lease(task) ? LEASE_RAN_OUT_REASON : killed_reason(task));
    if (r == 0)
        r = task_dir_write_state(task->path, state);
    if (r < 0)
        log_error("task.state_failed task=%s error=\"%s\" trace=\"%s\"", task->id, strerror(-r),
                  err_trace());
    log_warning("task.supervisor_lost task=%s", task->id);
    report = state->report;
    state->report = NULL;
    supervise__state__free_unpacked(state, NULL);
    task->is_cleaning_up = false;
    forward_report(task, report);
}

static void schedule_cleanup_retry(struct supervised *task)
{
    /* Logged once; `task down` logs the cause. */
    if (!task->cleanup_backoff_ms)
        log_error("task.clear_failed task=%s", task->id);
    task->cleanup_backoff_ms =
        task->cleanup_backoff_ms ? 2 * task->cleanup_backoff_ms : CLEANUP_RETRY_FIRST_MS;
    if (task->cleanup_backoff_ms > CLEANUP_RETRY_MAX_MS)
        task->cleanup_backoff_ms = CLEANUP_RETRY_MAX_MS;
    task->cleanup_retry_at_ms = clock_steady_ms() + task->cleanup_backoff_ms;
}

/* The retry continues where the killed process stopped, so slow work still finishes. */
static void kill_overdue_cleanup(struct supervised *task)
{
    uint64_t now_ms = clock_steady_ms();

    if (now_ms - task->cleanup_started_ms < task->owner->cleanup_timeout_ms)
        return;
    log_error("task.clear_timed_out task=%s pid=%d", task->id, (int)task->cleanup_pid);
    kill(task->cleanup_pid, SIGKILL);
    task->cleanup_started_ms = now_ms;
}

/* Run `cais task down`, which kills and removes OCI containers. Returns true once it has
 * succeeded. */
static bool clean_up_containers(struct supervised *task)
{
    int status = -1;

    if (clock_steady_ms() < task->cleanup_retry_at_ms)
        return false;
    if (!task->cleanup_pid) {
        task->cleanup_started_ms = clock_steady_ms();
        if (task_down_spawn(task->path, &task->cleanup_pid) < 0)
            task->cleanup_pid = 0;
    }
    if (task->cleanup_pid && waitpid(task->cleanup_pid, &status, WNOHANG) == 0) {
        kill_overdue_cleanup(task);
        return false;
    }
    task->cleanup_pid = 0;
    if (status != 0)
        schedule_cleanup_retry(task);
    return status == 0;
}

/* Without a spec, the bundles show it, until the cleanup removes them. */
static bool has_containers(const struct supervised *task)
{
    if (task->spec)
        return *task->spec->runtime;
    return task->cleanup_started_ms || task_has_bundles(task->path);
}

/* Kill the task's processes and remove its cgroups. Returns true when nothing is left. */
static bool clean_up(struct supervised *task)
{
    scope(text_free) char *marker = mem_format("CAIS_TASK_ID=%s", task->id);
    size_t left;

    if (has_containers(task))
        return clean_up_containers(task);
    left = process_kill_marked(marker);
    if (!task->spec)
        return cgroup_destroy(task->owner->cgroups, task->id) && left == 0;
    for (size_t i = 0; i < task->spec->n_cgroups; i++)
        left += cgroup_kill(task->spec->cgroups[i]);
    for (size_t i = 0; left == 0 && i < task->spec->n_cgroups; i++)
        left += cgroup_remove(task->spec->cgroups[i]) < 0;
    return left == 0;
}

/* ---- timer ticks */

uint64_t supervised_next_tick_ms(const struct supervised *task)
{
    uint64_t slow_ticks_from = task->ready_deadline_ms - PORTS_TIMEOUT_MS + FAST_TICKS_MS;

    if (task->is_stopped || (!task->is_cleaning_up && (!task->ready_deadline_ms || task->is_ready)))
        return 0;
    return task->is_cleaning_up || clock_steady_ms() >= slow_ticks_from ? SUPERVISED_TICK_MS
                                                                        : SUPERVISED_FIRST_TICKS_MS;
}

void supervised_tick(struct supervised *task, const struct listeners *listeners)
{
    if (task->is_cleaning_up) {
        if (clean_up(task))
            finish_cleanup(task);
        return;
    }
    if (!is_listening(task, listeners) && clock_steady_ms() < task->ready_deadline_ms)
        return;
    mark_ready(task);
    supervised_refresh(task);
}
