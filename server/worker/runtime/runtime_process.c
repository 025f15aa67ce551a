/*
 * The process runtime: gives each task a directory, a supervisor and, if possible, a control group.
 * All state in memory can be rebuilt from disk, so a new runtime on the same directory finds every
 * task.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/system/clock.h"
#include "server/system/log.h"
#include "server/worker/lease/lease_file.h"
#include "server/worker/lease/watchdog.h"
#include "server/worker/network/network.h"
#include "server/worker/runtime/channels.h"
#include "server/worker/runtime/cleanup.h"
#include "server/worker/runtime/eviction.h"
#include "server/worker/runtime/held_starts.h"
#include "server/worker/runtime/memory_guard.h"
#include "server/worker/runtime/private_files.h"
#include "server/worker/runtime/pull_status.h"
#include "server/worker/runtime/runtime_process.h"
#include "server/worker/runtime/task_dir.h"
#include "server/worker/runtime/tree.h"
#include "server/worker/session/report.h"
#include "server/worker/supervisor/fork_server.h"
#include "server/worker/users/id_range.h"
#include "server/worker/volumes/volume_locations.h"
#include "storage/files/file.h"

enum {
    NOTIFY_BYTES = 64,
    CGROUP_STALE_S = 60, /* Starting a task takes far less time. */
    /* The loop blocks on this, and managers drop a worker that is silent for 3 s. */
    FORK_TIMEOUT_S = 1,
    CLEANUP_TIMEOUT_MS = 30000, /* Killing a task's processes alone may take 10 s. */
};

static struct process_runtime *self(struct runtime *runtime)
{
    return (struct process_runtime *)runtime;
}

struct supervised *process_find(struct process_runtime *process, const char *task_id)
{
    list_each (link, &process->tasks) {
        struct supervised *task = list_entry(link, struct supervised, link);

        if (!strcmp(task->id, task_id))
            return task;
    }
    return NULL;
}

/* ---- events */

/* A task has the files of its channel from when it has an address, or runs. */
static void update_channel(struct process_runtime *process, const struct supervised *task,
                           const Command__TaskReport *report)
{
    if (!task->spec || !task->spec->assignment || !task->spec->assignment->channel)
        return;
    if (task->is_stopped)
        channels_remove(process->channels, task->id);
    else if (report->interface || report->state == STATE__TASK_STATE__TASK_RUNNING)
        channels_attach(process->channels, task->id);
}

static void task_changed(void *context, struct supervised *task, Command__TaskReport *report)
{
    struct process_runtime *process = context;

    update_channel(process, task, report);
    report_push(&process->events, report);
    if (task->orphan && task->is_stopped)
        task_cleanup_add(process->cleanup, task->id);
}

static Command__TaskReport *process_next(struct runtime *runtime)
{
    return report_pop(&self(runtime)->events);
}

static bool process_next_member_report(struct runtime *runtime, struct member_report *out)
{
    return channels_next_report(self(runtime)->channels, out);
}

static void on_tick(uv_timer_t *timer)
{
    struct process_runtime *process = timer->data;
    scope(listeners_free) struct listeners *listeners = listeners_read(getpid());
    uint64_t next_ms = 0;

    list_each (link, &process->tasks) {
        struct supervised *task = list_entry(link, struct supervised, link);
        uint64_t ms;

        if (supervised_next_tick_ms(task))
            supervised_tick(task, listeners);
        ms = supervised_next_tick_ms(task);
        if (ms && (!next_ms || ms < next_ms))
            next_ms = ms;
    }
    if (next_ms)
        uv_timer_start(timer, on_tick, next_ms, 0);
}

static void task_wants_tick(void *context)
{
    struct process_runtime *process = context;
    uv_timer_t *timer = &process->timer;

    if (!uv_is_active((uv_handle_t *)timer))
        uv_timer_start(timer, on_tick, 0, 0);
    else if (uv_timer_get_due_in(timer) > SUPERVISED_FIRST_TICKS_MS)
        uv_timer_start(timer, on_tick, SUPERVISED_FIRST_TICKS_MS, 0);
}

/* A supervisor reports that its task changed. Anyone who can write to the socket can only cause a
 * state file to be read. */
static void on_notify(uv_poll_t *handle, int status, int events)
{
    struct process_runtime *process = handle->data;
    char id[NOTIFY_BYTES];
    ssize_t n;

    (void)status, (void)events;
    while ((n = recv(process->socket, id, sizeof id - 1, MSG_DONTWAIT)) >= 0) {
        struct supervised *task;

        id[n] = '\0';
        task = process_find(process, id);
        if (task)
            supervised_refresh(task);
    }
}

/* ---- other operations */

static void process_stop(struct runtime *runtime, const char *task_id)
{
    struct process_runtime *process = self(runtime);
    struct supervised *task = process_find(process, task_id);

    if (task)
        supervised_stop(task);
    else if (held_starts_drop(process->held, task_id))
        report_push(&process->events,
                    report_stopped(task_id, STATE__STOP_CODE__STOP_NONE, "", clock_wall_ms()));
}

static void process_set_order(struct runtime *runtime, const char *task_id, const char *order)
{
    channels_set_order(self(runtime)->channels, task_id, order);
}

static struct supervised *adopt_task(struct process_runtime *process, const char *task_id,
                                     uint64_t started_ms, bool orphan)
{
    char *path = task_dir_path(process->dir, task_id);
    Supervise__Spec *spec = NULL;
    struct supervised *task;

    if (task_dir_read_spec(path, &spec) != 0)
        spec = NULL;
    task = supervised_new(&process->owner, task_id, path, spec);
    task->orphan = orphan;
    list_append(&process->tasks, &task->link);
    supervised_adopt(task, started_ms);
    pull_status_start_polling(process->pull_status);
    return task;
}

static int process_adopt(struct runtime *runtime, const char *task_id,
                         const Command__TaskReport *last)
{
    struct process_runtime *process = self(runtime);
    scope(text_free) char *path = task_dir_path(process->dir, task_id);
    scope(text_free) char *spec = mem_format("%s/spec", path);
    const struct supervised *task;

    if (access(spec, F_OK) < 0 && errno == ENOENT && !task_dir_lock_holder(path)) {
        /* The task's start failed before its spec was written, so its groups are empty. */
        (void)cgroup_destroy(&process->cgroups, task_id);
        (void)private_files_remove(path);
        (void)tree_remove(path);
        return RUNTIME_UNKNOWN;
    }
    task = adopt_task(process, task_id, last ? last->started_ms : 0, false);
    return task->is_cleaning_up ? RUNTIME_ENDING : 0;
}

struct sweep {
    struct process_runtime *process;
    runtime_found_fn *found;
    void *context;
};

/* The spec stores the containers separately from the definition, so recombine them. */
static void report_found(const struct sweep *sweep, const Supervise__Spec *spec)
{
    Ecs__RegisterTaskDefinitionRequest definition = *spec->definition; /* Shallow copy. */
    Ecs__ContainerDefinition *containers[LIMIT_CONTAINERS];

    definition.container_definitions = containers;
    while (definition.n_container_definitions < spec->n_containers &&
           definition.n_container_definitions < LIMIT_CONTAINERS) {
        size_t i = definition.n_container_definitions++;

        containers[i] = spec->containers[i]->definition;
    }
    sweep->found(sweep->context, spec->task_id, &definition,
                 spec->assignment ? spec->assignment->member_name : "");
}

static void sweep_task(void *context, const char *task_id)
{
    const struct sweep *sweep = context;
    struct supervised *task;

    if (process_find(sweep->process, task_id))
        return;
    task = adopt_task(sweep->process, task_id, 0, true);
    if (!task->is_stopped) /* Otherwise the last agent only did not get to remove it. */
        log_warning("task.orphan task=%s", task_id);
    if (task->spec && task->spec->definition && !task->is_stopped)
        report_found(sweep, task->spec);
    supervised_stop(task);
}

static void process_sweep(struct runtime *runtime, runtime_found_fn *found, void *context)
{
    struct sweep sweep = {self(runtime), found, context};
    int r = task_dir_each(self(runtime)->dir, sweep_task, &sweep);

    if (r < 0)
        log_error("task.sweep_failed error=\"%s\" trace=\"%s\"", strerror(-r), err_trace());
}

static void process_forget(struct runtime *runtime, const char *task_id)
{
    struct process_runtime *process = self(runtime);
    struct supervised *task = process_find(process, task_id);

    if (task)
        supervised_close(task);
    channels_remove(process->channels, task_id);
    task_cleanup_add(process->cleanup, task_id);
}

static void process_writable_locations(struct runtime *runtime,
                                       const Ecs__RegisterTaskDefinitionRequest *definition,
                                       const char *member_name, struct locations *out)
{
    const struct process_runtime *process = self(runtime);

    volume_locations(definition, member_name, process->dir,
                     process_oci(process, definition) == NULL, out);
}

void runtime_process_set_oci(struct runtime *runtime, const char *oci)
{
    struct process_runtime *process = self(runtime);

    free(process->oci);
    process->oci = mem_string(oci);
}

/* ---- opening and closing */

static void process_free(struct process_runtime *process)
{
    Command__TaskReport *report;

    while ((report = report_pop(&process->events)))
        report_free(report);
    cgroup_base_fini(&process->cgroups);
    file_close(process->socket);
    free(process->dir);
    fork_server_free(process->owner.fork_server);
    task_cleanup_close(process->cleanup);
    free(process->address);
    free(process->zone);
    free(process->metadata);
    free(process->credentials);
    free(process->api);
    free(process->secrets);
    free(process->environment_files);
    free(process->watchdog);
    free(process->oci);
    free(process);
}

static void on_handle_closed(uv_handle_t *handle)
{
    struct process_runtime *process = handle->data;

    if (--process->open_handles == 0)
        process_free(process);
}

static void process_close(struct runtime *runtime)
{
    struct process_runtime *process = self(runtime);

    list_each (link, &process->tasks)
        supervised_close(list_entry(link, struct supervised, link));
    pull_status_close(process->pull_status);
    held_starts_close(process->held);
    channels_close(process->channels);
    evictor_close(process->evictor);
    memory_guard_close(process->memory_guard);
    uv_close((uv_handle_t *)&process->timer, on_handle_closed);
    uv_close((uv_handle_t *)&process->notify_poll, on_handle_closed);
}

static int open_lease(const struct process_runtime *process, const char *task_id,
                      struct lease_file **out)
{
    scope(text_free) char *path = task_dir_path(process->dir, task_id);

    return lease_file_open(path, out);
}

static uint64_t process_lease_clock_ms(struct runtime *runtime)
{
    (void)runtime;
    return lease_clock_ms();
}

static bool process_holds_lease(struct runtime *runtime, const char *task_id)
{
    scope(lease_file_close) struct lease_file *file = NULL;

    return open_lease((struct process_runtime *)runtime, task_id, &file) == 0 &&
           lease_file_end_ms(file) != 0;
}

static void process_extend_lease(struct runtime *runtime, const char *task_id, uint64_t end_ms)
{
    struct process_runtime *process = (struct process_runtime *)runtime;
    scope(lease_file_close) struct lease_file *file = NULL;
    int r = open_lease(process, task_id, &file);

    if (r == 0)
        r = lease_file_extend(file, end_ms);
    if (r == 0 && process->watchdog && !lease_file_is_released(file))
        r = watchdog_ensure(process->owner.loop, process->dir, process->watchdog);
    if (r < 0)
        log_error("lease.extend_failed task=%s error=\"%s\" trace=\"%s\"", task_id, strerror(-r),
                  err_trace());
}

static const struct runtime_ops process_ops = {
    .name = "process",
    .start = process_start,
    .stop = process_stop,
    .adopt = process_adopt,
    .sweep = process_sweep,
    .forget = process_forget,
    .writable_locations = process_writable_locations,
    .lease_clock_ms = process_lease_clock_ms,
    .extend_lease = process_extend_lease,
    .holds_lease = process_holds_lease,
    .set_order = process_set_order,
    .next_member_report = process_next_member_report,
    .next = process_next,
    .close = process_close,
};

/* Bind through /proc/self/fd, because a socket path is limited to 107 bytes. */
static int open_socket(struct process_runtime *process)
{
    scope(file_close) int dir = open(process->dir, O_PATH | O_DIRECTORY | O_CLOEXEC);
    struct sockaddr_un at = {.sun_family = AF_UNIX};

    if (dir < 0)
        return err_new(-errno);
    if (unlinkat(dir, "agent.sock", 0) < 0 && errno != ENOENT)
        return err_new(-errno);
    process->socket = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (process->socket < 0)
        return err_new(-errno);
    snprintf(at.sun_path, sizeof at.sun_path, "/proc/self/fd/%d/agent.sock", dir);
    if (bind(process->socket, (struct sockaddr *)&at, sizeof at) < 0)
        return err_new(-errno);
    return 0;
}

static int open_handles(struct process_runtime *process, uv_loop_t *loop)
{
    int r = uv_poll_init(loop, &process->notify_poll, process->socket);

    if (r < 0)
        return err_new(r);
    uv_timer_init(loop, &process->timer);
    process->open_handles = 2;
    process->notify_poll.data = process;
    process->timer.data = process;
    return err_new(uv_poll_start(&process->notify_poll, UV_READABLE, on_notify));
}

static void find_cgroups(struct process_runtime *process, bool wanted)
{
    int r = wanted ? cgroup_base_find(&process->cgroups, process->oci) : -ECANCELED;

    if (r < 0)
        log_info("cgroup.none memory=rlimit cpu=unlimited reason=\"%s\"",
                 wanted ? strerror(-r) : "switched off");
    else
        log_info("cgroup.found version=%d dir=%s swept=%zu", process->cgroups.unified ? 2 : 1,
                 process->cgroups.dirs[process->cgroups.dir_count - 1],
                 cgroup_sweep(&process->cgroups, CGROUP_STALE_S));
}

/* Remove the networks and id ranges of tasks that no longer exist, and log firewall rules that
 * would break task networks. May block, so call it before the loop runs. */
static void sweep_machine(const char *dir)
{
    scope(text_free) char *firewall = network_firewall();
    int r = network_sweep(dir);

    if (r == 0)
        r = id_range_sweep();
    if (firewall)
        log_warning("network.firewall table=\"%s\" help=\"it drops traffic from containers: allow "
                    "the cais* interfaces (docs/reference/networks.md)\"",
                    firewall);
    if (r < 0)
        log_error("network.sweep_failed error=\"%s\" trace=\"%s\"", strerror(-r), err_trace());
}

int runtime_process_open(uv_loop_t *loop, const struct runtime_config *config, struct runtime **out)
{
    struct process_runtime *process = mem_new(struct process_runtime);
    int r;

    process->runtime.ops = &process_ops;
    process->owner = (struct supervised_owner){
        .loop = loop,
        .fork_server = fork_server_new(config->dir, FORK_TIMEOUT_S),
        .cgroups = &process->cgroups,
        .cleanup_timeout_ms = CLEANUP_TIMEOUT_MS,
        .changed = task_changed,
        .wants_tick = task_wants_tick,
        .context = process,
    };
    fork_server_preload(process->owner.fork_server);
    process->dir = mem_string(config->dir);
    process->cleanup = task_cleanup_open(loop, config->dir, config->ended_log_bytes);
    process->address = mem_string(config->address);
    process->zone = mem_string(config->zone);
    process->metadata = mem_string(config->metadata);
    process->credentials = mem_string(config->credentials);
    process->api = mem_string(config->api);
    process->secrets = mem_string(config->secrets);
    process->environment_files = mem_string(config->environment_files);
    process->watchdog = mem_string(config->watchdog);
    process->file_systems = config->file_systems;
    process->host_policy = config->host_policy;
    process->process_user = config->process_user;
    process->gpus = config->gpus;
    process->oci = mem_string(config->oci);
    process->mixed = config->mixed;
    process->fargate = config->fargate;
    process->in_lab = config->in_lab;
    process->privileged = config->privileged;
    process->own_users = config->own_users;
    process->uses_private_files = config->uses_private_files;
    rng_seed(&process->rng, config->seed);
    list_init(&process->tasks);
    list_init(&process->events);
    process->socket = -1;
    r = open_socket(process);
    if (r == 0)
        r = open_handles(process, loop);
    if (r < 0) {
        process_free(process);
        return err_up(r);
    }
    process->channels = channels_open(loop, process->dir);
    process->evictor = evictor_open(loop, process->dir, process->fargate);
    process->pull_status = pull_status_open(loop, process->dir, &process->tasks);
    process->held =
        held_starts_open(loop, &(struct held_starts_config){.api = process->api,
                                                            .files = process->environment_files,
                                                            .start = process_start_now,
                                                            .runtime = &process->runtime});
    find_cgroups(process, config->cgroups);
    process->memory_guard = memory_guard_open(process->dir, &process->cgroups);
    if (process->oci)
        sweep_machine(process->dir);
    *out = &process->runtime;
    return 0;
}
