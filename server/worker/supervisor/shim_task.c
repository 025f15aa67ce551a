#include "server/worker/supervisor/shim_task.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "proto/codec/message.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/base/text.h"
#include "server/model/task/docker_labels.h"
#include "server/model/task/task_network.h"
#include "server/system/clock.h"
#include "server/worker/firelens/router.h"
#include "server/worker/network/connect/connect_proxy.h"
#include "server/worker/network/loopback.h"
#include "server/worker/network/network.h"
#include "server/worker/network/public/public.h"
#include "server/worker/network/public/public_record.h"
#include "server/worker/runtime/cgroup.h"
#include "server/worker/runtime/cgroup_tree.h"
#include "server/worker/runtime/task_dir.h"
#include "server/worker/supervisor/checks/listen_wait.h"
#include "server/worker/supervisor/container.h"
#include "server/worker/supervisor/container_driver.h"
#include "server/worker/supervisor/image_report.h"
#include "server/worker/supervisor/process.h"

static const char worker_dir[] = "../.."; /* A supervisor runs in DIR/tasks/ID. */

struct shim_task {
    Supervise__Spec *spec;
    Supervise__State *state;
    struct container *containers;
    size_t count;
    struct connect_proxy *proxy; /* NULL: the task has no proxy. */
    struct listen_wait listen_wait;
    uint64_t oom_kills;
    uint64_t drained_by_ms; /* Deadline for stopping the log router; 0: not set yet. */
    bool stopping;
    bool changed;
};

static Supervise__State *new_state(const Supervise__Spec *spec)
{
    Supervise__State *state = mem_new(Supervise__State);
    Command__TaskReport *report = mem_new(Command__TaskReport);

    supervise__state__init(state);
    command__task_report__init(report);
    state->pid = (uint32_t)getpid();
    process_start_time(getpid(), &state->start_time); /* Cannot fail for this process. */
    state->report = report;
    report->task_id = mem_string(spec->task_id);
    report->state = STATE__TASK_STATE__TASK_PENDING;
    report->containers = mem_new_array(State__Container *, spec->n_containers);
    report->n_containers = spec->n_containers;
    return state;
}

/* Build the line that explains why a task stopped or is UNHEALTHY, which the caller frees. Takes
 * ownership of `detail`, which may be NULL. */
static char *format_reason(const struct container *container, const char *code, char *detail)
{
    char *text = mem_format("container %s%s%s%s", container->spec->name, code, detail ? ": " : "",
                            detail ? detail : "");

    free(detail);
    return text;
}

/* Return the last error in standard error, or else in standard output, or NULL. The caller frees
 * the result. */
static char *last_error(const struct container *container)
{
    char *detail = container_last_error(container, CONTAINER_ERRORS);

    return detail ? detail : container_last_error(container, CONTAINER_OUTPUT);
}

/* Describe a container that exited by itself, or one whose health checks fail. The caller frees the
 * result. */
static char *stopped_reason_exited(const struct container *container)
{
    const State__Container *report = container->report;
    scope(text_free) char *code = mem_format(", exit code %d", report->exit_code);
    char *detail = NULL;

    if (*report->reason)
        detail = mem_string(report->reason);
    else if (report->exit_code != 0)
        detail = last_error(container);
    return format_reason(container, code, detail);
}

static char *stopped_reason_unhealthy(const struct container *container)
{
    return format_reason(container, "", container_last_error(container, CONTAINER_HEALTH));
}

static void record_health_cause(struct shim_task *task, State__HealthState health)
{
    Command__TaskReport *report = task->state->report;

    if (report->health == STATE__HEALTH_STATE__HEALTH_UNHEALTHY) /* Keep that of a restart. */
        message_set_text(&report->cause, mem_string(""));
    for (size_t i = 0; i < task->count && health == STATE__HEALTH_STATE__HEALTH_UNHEALTHY; i++)
        if (task->containers[i].spec->essential && task->containers[i].report->health == health)
            message_set_text(&report->cause, stopped_reason_unhealthy(&task->containers[i]));
}

/* Docker does not end an unhealthy container, which may be in the middle of a migration. So one
 * with Docker's rules that has never been healthy fails its task only if other tasks serve. */
static State__HealthState counted_health(const struct container *container)
{
    const Supervise__HealthCheck *check = container->spec->health_check;
    const Worker__Assignment *assignment = container->task->assignment;

    if (check && check->start_interval_ms && !container->health.has_passed &&
        !(assignment && assignment->virtual_address_served))
        return STATE__HEALTH_STATE__HEALTH_UNKNOWN;
    return container->report->health;
}

/* A container that has failed is not ready until it runs again. */
static State__HealthState health_of(const struct container *container)
{
    const State__Container *report = container->report;

    return report->state == STATE__TASK_STATE__TASK_PENDING && container->restart_delay_ms &&
                   report->exit_code != 0
               ? STATE__HEALTH_STATE__HEALTH_UNKNOWN
               : counted_health(container);
}

/* The task's health is the worst of its essential containers that have a health check. */
static void update_health(struct shim_task *task)
{
    State__HealthState health = STATE__HEALTH_STATE__HEALTH_NONE;

    if (task->listen_wait.deadline_ms)
        health = STATE__HEALTH_STATE__HEALTH_UNKNOWN;
    for (size_t i = 0; i < task->count; i++)
        if (task->containers[i].spec->essential)
            health = health_worse(health, health_of(&task->containers[i]));
    /* Other containers are still waiting for it to become healthy. */
    if (health == STATE__HEALTH_STATE__HEALTH_UNHEALTHY &&
        task->state->report->state == STATE__TASK_STATE__TASK_PENDING)
        health = STATE__HEALTH_STATE__HEALTH_UNKNOWN;
    if (!task->stopping && health != task->state->report->health)
        record_health_cause(task, health);
    task->state->report->health = health;
    task->changed = true;
}

/* A plain process's loopback address is reachable from anywhere on its host, and from no other
 * host. */
static State__NetworkInterface *plain_interface(const Supervise__Spec *spec)
{
    State__NetworkInterface *interface = loopback_interface(spec->address);

    if (spec->assignment && public_is_needed(worker_dir, spec->assignment->attachment))
        interface->public_address = mem_string(spec->address);
    return interface;
}

struct shim_task *shim_task_new(Supervise__Spec *spec)
{
    struct shim_task *task = mem_new(struct shim_task);

    task->spec = spec;
    task->state = new_state(spec);
    task->count = spec->n_containers;
    task->containers = mem_new_array(struct container, task->count);
    for (size_t i = 0; i < task->count; i++) {
        container_init(&task->containers[i], spec, spec->containers[i]);
        task->state->report->containers[i] = task->containers[i].report;
    }
    if (!*spec->runtime && spec->definition && task_has_address(spec->definition))
        task->state->report->interface = plain_interface(spec);
    update_health(task);
    return task;
}

void shim_task_free(struct shim_task *task)
{
    if (!task)
        return;
    for (size_t i = 0; i < task->count; i++)
        container_fini(&task->containers[i]);
    connect_proxy_close(task->proxy);
    supervise__spec__free_unpacked(task->spec, NULL);
    supervise__state__free_unpacked(task->state, NULL);
    free(task->containers);
    free(task);
}

/* ---- stopping */

/* Return whether a running container depends on this one. */
static bool is_needed(const struct shim_task *task, size_t container)
{
    for (size_t i = 0; i < task->count; i++)
        for (size_t w = 0; task->containers[i].main.pid && w < task->containers[i].spec->n_waits;
             w++)
            if (task->containers[i].spec->waits[w]->container == container)
                return true;
    return false;
}

/* Return whether this is the log router and it has more to read before it is stopped. While lines
 * are queued, the queue wakes the supervisor every second, so the deadline needs no timer. */
static bool is_draining(struct shim_task *task, const struct container *container)
{
    uint64_t now_ms = clock_steady_ms();
    uint32_t limit_ms = container->spec->stop_timeout_ms;
    bool is_behind = false;

    if (!container->spec->router || !container->main.pid)
        return false;
    if (!task->drained_by_ms)
        task->drained_by_ms = now_ms + (limit_ms < ROUTER_DRAIN_MS ? limit_ms : ROUTER_DRAIN_MS);
    for (size_t i = 0; i < task->count; i++)
        is_behind |= container_driver_is_behind(&task->containers[i]);
    return is_behind && now_ms < task->drained_by_ms;
}

/* Stop containers that no other depends on, in reverse order of their start, as in ECS. */
static void stop_unneeded(struct shim_task *task)
{
    for (size_t i = task->count; i-- > 0;)
        if (!is_needed(task, i) && !is_draining(task, &task->containers[i]))
            task->changed |= container_stop(&task->containers[i]);
}

/* Once all containers have started, the task counts as having run, even if one has already
 * exited. After an essential container has run and exited, it is enough that all were launched,
 * because the OCI runtime may report that exit before a sidecar's start. */
static void record_start(struct shim_task *task)
{
    Command__TaskReport *report = task->state->report;
    bool all_started = true, essential_exited = false;

    for (size_t i = 0; i < task->count; i++) {
        const struct container *container = &task->containers[i];

        if (container_is_waiting(container))
            return;
        all_started &= container->started_ms != 0;
        essential_exited |= container->spec->essential && container->report->has_exit_code;
    }
    if (!report->started_ms && (all_started || essential_exited))
        report->started_ms = clock_wall_ms();
}

static void stop_all(struct shim_task *task)
{
    Command__TaskReport *report = task->state->report;

    if (task->stopping)
        return;
    record_start(task);
    task->stopping = true;
    task->changed = true;
    report->state = STATE__TASK_STATE__TASK_STOPPING;
    report->stopping_ms = clock_wall_ms();
    stop_unneeded(task);
}

void shim_task_stop(struct shim_task *task)
{
    stop_all(task);
}

/* Stop the task for this reason, unless it is already stopping. A stop by the agent needs no
 * reason. Takes ownership of `reason`. */
static void stop_because(struct shim_task *task, State__StopCode code, char *reason)
{
    Command__TaskReport *report = task->state->report;

    if (task->stopping) {
        free(reason);
        return;
    }
    report->stop_code = code;
    message_set_text(&report->reason, reason);
    stop_all(task);
}

void shim_task_kill(struct shim_task *task, const char *reason)
{
    bool has_run = task->state->report->state != STATE__TASK_STATE__TASK_PENDING;

    for (size_t i = 0; i < task->count; i++)
        container_kill(&task->containers[i]);
    stop_because(task,
                 has_run ? STATE__STOP_CODE__STOP_ESSENTIAL_CONTAINER_EXITED
                         : STATE__STOP_CODE__STOP_TASK_FAILED_TO_START,
                 mem_string(reason));
}

/* ---- starting */

/* As in ECS, the container that caused the problem also gets the reason. */
static void record_problem(struct shim_task *task, const Supervise__Prepared *prepared)
{
    for (size_t i = 0; i < task->count; i++)
        if (!strcmp(task->containers[i].spec->name, prepared->problem_container))
            message_set_text(&task->containers[i].report->reason, mem_string(prepared->problem));
    stop_because(task, STATE__STOP_CODE__STOP_TASK_FAILED_TO_START, mem_string(prepared->problem));
}

void shim_task_refresh_public(struct shim_task *task)
{
    const Network__Attachment *attachment =
        task->spec->assignment ? task->spec->assignment->attachment : NULL;
    scope(public_free) Supervise__Public *public = NULL;

    if (attachment && attachment->public_address && task->state->report->interface)
    public = network_public(worker_dir, task->spec->task_id);
    if (!public)
        return;
    for (size_t i = 0; i < public->n_containers && i < task->count; i++)
        container_publish(&task->containers[i], public->containers[i]);
    message_set_text(&task->state->public_notice, mem_string(public->notice));
    task->changed = true;
}

static void start_proxy(struct shim_task *task, const Supervise__Network *network)
{
    scope(text_free) char *problem = connect_proxy_open(task->spec, network, &task->proxy);

    if (problem)
        stop_because(task, STATE__STOP_CODE__STOP_TASK_FAILED_TO_START,
                     mem_format("CannotStartContainerError: %s", problem));
}

/* Act on the labels that ask about the container's image before it starts. */
static void inspect_image(struct shim_task *task, struct container *container)
{
    const Supervise__Container *spec = container->spec;
    char *unkept = image_report_unkept(task->spec, spec);

    if (unkept)
        container_postpone(container, unkept, UINT64_MAX);
    if (spec->image &&
        text_equals(docker_label(spec->definition, IMAGE_DIGEST_LABEL), IMAGE_DIGEST_RESOLVE)) {
        message_set_text(&container->report->image_digest, mem_string(spec->image->digest));
        stop_because(task, STATE__STOP_CODE__STOP_TASK_FAILED_TO_START,
                     mem_string("The task has only resolved its image"));
    }
}

void shim_task_prepared(struct shim_task *task)
{
    Supervise__Prepared *prepared;
    int r = task_dir_read_prepared(".", &prepared);

    if (r != 0) {
        stop_because(task, STATE__STOP_CODE__STOP_TASK_FAILED_TO_START,
                     mem_string("CannotCreateContainerError: task preparation was interrupted; see "
                                "shim.log in the task's directory"));
        return;
    }
    task->state->report->pull_started_ms = prepared->pull_started_ms;
    task->state->report->pull_stopped_ms = prepared->pull_stopped_ms;
    if (*prepared->problem)
        record_problem(task, prepared);
    if (task->spec->proxy_log && !task->stopping)
        start_proxy(task, prepared->network);
    for (size_t i = 0; i < prepared->n_containers && i < task->count; i++) {
        if (task->spec->containers[i]->image) /* The OCI runtime probe supplies its own image. */
            oci__image__free_unpacked(task->spec->containers[i]->image, NULL);
        task->spec->containers[i]->image = steal(prepared->containers[i]->image);
        message_free((ProtobufCMessage *)task->spec->containers[i]->health_check);
        task->spec->containers[i]->health_check = steal(prepared->containers[i]->health_check);
        task->spec->containers[i]->users = steal(prepared->containers[i]->users);
        task->spec->containers[i]->file_systems = steal(prepared->containers[i]->file_systems);
        task->spec->containers[i]->n_file_systems = prepared->containers[i]->n_file_systems;
        prepared->containers[i]->n_file_systems = 0;
        task->spec->containers[i]->holder = prepared->containers[i]->holder;
        container_publish(&task->containers[i], prepared->network->containers[i]);
        if (!task->stopping)
            inspect_image(task, &task->containers[i]);
    }
    if (prepared->network)
        task->state->report->interface = steal(prepared->network->interface);
    shim_task_refresh_public(task);
    task->changed = true;
    supervise__prepared__free_unpacked(prepared, NULL);
}

static void start_failed(struct shim_task *task, const struct container *container, bool ends_task)
{
    task->changed = true;
    if (ends_task)
        stop_because(task, STATE__STOP_CODE__STOP_TASK_FAILED_TO_START,
                     mem_string(container->report->reason));
}

static void start_container(struct shim_task *task, struct container *container)
{
    task->changed = true;
    if (!container_start(container))
        start_failed(task, container, container->spec->essential);
}

enum wait_state { WAIT_SATISFIED, WAIT_PENDING, WAIT_FAILED };

static enum wait_state check_exit(const State__Container *other, bool success)
{
    if (other->state != STATE__TASK_STATE__TASK_STOPPED)
        return WAIT_PENDING;
    return other->has_exit_code && (!success || other->exit_code == 0) ? WAIT_SATISFIED
                                                                       : WAIT_FAILED;
}

static enum wait_state check_dependency(const State__Container *other, Supervise__Until until)
{
    bool ended = other->state == STATE__TASK_STATE__TASK_STOPPED;

    switch (until) {
    case SUPERVISE__UNTIL__STARTED:
        return ended && !other->has_exit_code                    ? WAIT_FAILED
               : other->state == STATE__TASK_STATE__TASK_PENDING ? WAIT_PENDING
                                                                 : WAIT_SATISFIED;
    case SUPERVISE__UNTIL__HEALTHY:
        return ended                                                  ? WAIT_FAILED
               : other->health == STATE__HEALTH_STATE__HEALTH_HEALTHY ? WAIT_SATISFIED
                                                                      : WAIT_PENDING;
    default:
        return check_exit(other, until == SUPERVISE__UNTIL__SUCCESS);
    }
}

static const char *const conditions[] = {"START", "COMPLETE", "SUCCESS", "HEALTHY"};

/* Return the reason why a dependency can no longer be met. The caller frees it. */
static char *wait_problem(const struct container *other, Supervise__Until until)
{
    const char *ended = other->report->state == STATE__TASK_STATE__TASK_STOPPED ? ""
                        : other->spec->start_timeout_ms ? " within its startTimeout"
                                                        : " within 3 hours";

    return mem_format("dependsOn: container %s did not reach %s%s", other->spec->name,
                      conditions[until], ended);
}

/* Start the container if its dependencies are met, or fail it if they cannot be. Returns false if
 * it is still waiting. */
static bool try_container(struct shim_task *task, struct container *container)
{
    uint64_t now_ms = clock_steady_ms();

    if (now_ms < container->start_at_ms)
        return false;
    container->start_at_ms = 0;
    for (size_t i = 0; !container->started_ms && i < container->spec->n_waits; i++) {
        const Supervise__Wait *wait = container->spec->waits[i];
        const struct container *other = &task->containers[wait->container];
        enum wait_state state = check_dependency(other->report, wait->until);

        if (state == WAIT_PENDING && !container_has_timed_out(other, now_ms)) {
            task->changed |=
                container_wait(container,
                               mem_format("dependsOn: container %s has not reached %s yet",
                                          other->spec->name, conditions[wait->until]),
                               now_ms);
            return false;
        }
        if (state != WAIT_SATISFIED) {
            container_fail(container, wait_problem(other, wait->until));
            start_failed(task, container, true);
            return true;
        }
    }
    if (control_awaits_client(container, now_ms)) {
        start_failed(task, container, !container_is_waiting(container));
        return false;
    }
    if (container->started_ms && container->report->exit_code != 0)
        listen_wait_begin(&task->listen_wait, task->spec, now_ms);
    start_container(task, container);
    if (container->started_ms)
        update_health(task);
    return true;
}

static size_t count_in(const struct shim_task *task, State__TaskState state)
{
    size_t count = 0;

    for (size_t i = 0; i < task->count; i++)
        count += task->containers[i].report->state == state;
    return count;
}

static void run_if_started(struct shim_task *task)
{
    Command__TaskReport *report = task->state->report;

    if (task->stopping || report->state != STATE__TASK_STATE__TASK_PENDING)
        return;
    for (size_t i = 0; i < task->count; i++) /* One may already wait for its restart. */
        if (task->containers[i].report->state == STATE__TASK_STATE__TASK_PENDING &&
            !task->containers[i].restart_delay_ms)
            return;
    report->state = STATE__TASK_STATE__TASK_RUNNING;
    report->started_ms = clock_wall_ms();
    listen_wait_begin(&task->listen_wait, task->spec, clock_steady_ms());
    update_health(task);
}

void shim_task_advance(struct shim_task *task)
{
    bool moved = true;

    while (moved && !task->stopping) {
        moved = false;
        for (size_t i = 0; i < task->count && !task->stopping; i++)
            if (container_is_waiting(&task->containers[i]))
                moved |= try_container(task, &task->containers[i]);
    }
    if (task->stopping)
        stop_unneeded(task);
    run_if_started(task);
}

/* ---- container exits */

/* Return whether the kernel has OOM-killed a process of the task since the last call. */
static bool ran_out_of_memory(struct shim_task *task)
{
    uint64_t kills = 0;
    bool more;

    for (size_t i = 0; i < task->spec->n_cgroups; i++)
        kills += cgroup_oom_kills(task->spec->cgroups[i]);
    if (*task->spec->cgroup_path)
        kills += cgroup_tree_oom_kills(task->spec->cgroup_path);
    more = kills > task->oom_kills;
    task->oom_kills = kills;
    return more;
}

/* Follow the container's RESTART_LABEL. The task's cause then shows whether it has failed. */
static bool restart_by_rule(struct shim_task *task, struct container *container)
{
    scope(text_free) char *cause =
        container->report->exit_code != 0 ? stopped_reason_exited(container) : mem_string("");

    if (!container_plan_restart(container, clock_steady_ms()))
        return false;
    update_health(task);
    message_set_text(&task->state->report->cause, steal(cause));
    return true;
}

static void container_ended(struct shim_task *task, struct container *container)
{
    bool killed_by_us = container->kill_at_ms == UINT64_MAX;
    bool out_of_memory =
        ran_out_of_memory(task) && !killed_by_us && container->report->exit_code == 128 + SIGKILL;

    task->changed = true;
    if (!task->stopping && container->control.is_restarting) {
        container->kill_at_ms = container->restart_delay_ms = 0;
        container->stop_timeout_ms = container->spec->stop_timeout_ms;
        start_container(task, container);
        update_health(task);
        return;
    }
    if (!task->stopping && container_may_restart(container, clock_steady_ms())) {
        start_container(task, container);
        update_health(task);
        return;
    }
    if (out_of_memory)
        message_set_text(&container->report->reason,
                         mem_string("OutOfMemoryError: Container killed due to memory usage"));
    if (!task->stopping && restart_by_rule(task, container))
        return;
    if (container->spec->essential && !task->stopping)
        message_set_text(&task->state->report->cause, stopped_reason_exited(container));
    if (container->spec->essential)
        stop_because(task, STATE__STOP_CODE__STOP_ESSENTIAL_CONTAINER_EXITED,
                     mem_string("Essential container in task exited"));
}

void shim_task_exited(struct shim_task *task, pid_t pid, int code)
{
    char *proxy_failure = connect_proxy_exited(task->proxy, pid, code);
    enum container_event event = CONTAINER_OTHER;

    if (proxy_failure)
        stop_because(task, STATE__STOP_CODE__STOP_ESSENTIAL_CONTAINER_EXITED, proxy_failure);
    for (size_t i = 0; i < task->count && event == CONTAINER_OTHER; i++) {
        event = container_exited(&task->containers[i], pid, code);
        if (event == CONTAINER_ENDED)
            container_ended(task, &task->containers[i]);
        else if (event == CONTAINER_FAILED)
            start_failed(task, &task->containers[i], task->containers[i].spec->essential);
        else if (event == CONTAINER_CHANGED)
            update_health(task);
    }
}

size_t shim_task_children(const struct shim_task *task, pid_t out[SHIM_TASK_CHILDREN])
{
    bool launching = false;
    size_t count = 0;

    for (size_t i = 0; i < task->count && i < LIMIT_CONTAINERS; i++) {
        const struct launch *launches[] = {&task->containers[i].main, &task->containers[i].check};

        for (int j = 0; j < 2; j++) {
            launching |= launch_is_in_progress(launches[j]);
            if (launches[j]->pid)
                out[count++] = launches[j]->pid;
        }
    }
    return launching ? count : 0;
}

int shim_task_tick(struct shim_task *task)
{
    uint64_t now_ms = clock_steady_ms(), next_ms = UINT64_MAX;

    for (size_t i = 0; i < task->count; i++)
        if (container_tick(&task->containers[i], now_ms, &next_ms))
            update_health(task);
    connect_proxy_tick(task->proxy, now_ms, &next_ms);
    if (listen_wait_tick(&task->listen_wait, task->containers, task->state->report->interface,
                         now_ms, &next_ms))
        update_health(task);
    if (next_ms == UINT64_MAX)
        return -1;
    return next_ms > now_ms ? (int)(next_ms - now_ms) : 0;
}

size_t shim_task_poll(const struct shim_task *task, struct pollfd out[SHIM_TASK_POLLS])
{
    size_t count = 0;

    for (size_t i = 0; i < task->count && i < LIMIT_CONTAINERS; i++) {
        for (int log = 0; log < CONTAINER_LOGS; log++)
            out[count++] = log_stream_poll(&task->containers[i].logs[log]);
        out[count++] = oom_watch_poll(&task->containers[i].oom);
        out[count++] = container_driver_poll(&task->containers[i]);
    }
    out[count++] = connect_proxy_poll(task->proxy);
    return count;
}

void shim_task_read_logs(struct shim_task *task)
{
    for (size_t i = 0; i < task->count; i++) {
        container_read_logs(&task->containers[i]);
        container_on_oom_event(&task->containers[i]);
    }
    connect_proxy_drain_log(task->proxy);
}

void shim_task_read_requests(struct shim_task *task, int socket)
{
    while (control_receive(socket, task->containers, task->count))
        task->changed = true;
}

bool shim_task_is_finished(const struct shim_task *task)
{
    return count_in(task, STATE__TASK_STATE__TASK_STOPPED) == task->count;
}

void shim_task_end(struct shim_task *task)
{
    Command__TaskReport *report = task->state->report;

    must(shim_task_is_finished(task));
    for (size_t i = 0; i < task->count; i++)
        container_driver_end(&task->containers[i]);
    if (!task->stopping) /* No container was essential, and the last one has exited. */
        stop_because(task, STATE__STOP_CODE__STOP_ESSENTIAL_CONTAINER_EXITED,
                     mem_string("All containers in task exited"));
    report->state = STATE__TASK_STATE__TASK_STOPPED;
    report->stopped_ms = clock_wall_ms();
    task->changed = true;
}

const Supervise__State *shim_task_state(struct shim_task *task)
{
    return task->state;
}

bool shim_task_has_changed(struct shim_task *task)
{
    bool changed = task->changed;

    task->changed = false;
    return changed;
}
