#include "tests/sim/sim_runtime.h"

#include <stdlib.h>
#include <string.h>

#include "proto/codec/message.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/base/text.h"
#include "server/model/network/cidr.h"
#include "server/model/task/lease.h"
#include "server/model/task/volume.h"
#include "server/worker/session/report.h"
#include "tests/sim/idmap.h"
#include "tests/sim/sim_clock.h"
#include "tests/sim/workload_map.h"

enum {
    STOP_US = 100 * SIM_MS,    /* Mean duration of a stop. */
    SLOW_STOP_US = 10 * SIM_S, /* Mean duration of a slow stop, one in SLOW_STOPS. */
    SLOW_STOPS = 10,
    ADDRESSES = 1000,           /* Per worker; they are used in turn. */
    KILLED_US = 30 * SIM_S,     /* A stopping task is killed after this long. */
    HEALTHY_US = 60 * SIM_S,    /* Mean time until a task that will become unhealthy does so. */
    FIRST_CHECK_US = 3 * SIM_S, /* Mean time until a task with a health check is healthy. */
};

struct sim_task {
    struct list link;    /* In sim_runtime.tasks. */
    struct list updates; /* In sim_runtime.updates, or unlinked. */
    struct sim_runtime *runtime;
    struct event next;
    struct event lease_end;       /* When its supervisor kills it. */
    Command__TaskReport *report;  /* Its current state. */
    struct sim_directory *volume; /* NULL if it has none, or has ended. */
    bool needs_data;              /* It fails to start if the directory does not exist. */
    char *member_name;
    bool is_known; /* The agent knows about it. */
    bool stop_requested;
    bool is_unhealthy; /* It will fail its health checks. */
    bool stop_ordered; /* The agent received a response that orders it to stop. */
    bool has_health_check;
    bool lacks_image; /* Its image is called "missing", so it fails to start. */
    bool is_exclusive;
    bool awaits_lease; /* It may not start yet. */
    bool holds_lease;
};

struct sim_runtime {
    struct runtime runtime;
    struct sim_runtime_config config;
    struct rng rng;
    struct sim_clock lease_clock;
    struct list tasks;
    struct list updates;
    uint32_t addresses; /* How many were assigned. */
    bool is_muted;
};

static struct sim_runtime *self(struct runtime *runtime)
{
    return (struct sim_runtime *)runtime;
}

/* ---- tasks */

static void report_fact(struct sim_task *task, enum fact_kind kind, enum fact_end how)
{
    struct fact fact = {.kind = kind};

    must(fact_id_parse(task->report->task_id, &fact.run.id));
    fact.run.how = how;
    fact.run.exclusive = task->is_exclusive;
    fact.run.member = task->member_name;
    task->runtime->config.report(task->runtime->config.context, fact);
}

static void write_volume(struct sim_task *task)
{
    struct fact_id id;

    must(fact_id_parse(task->report->task_id, &id));
    if (task->volume)
        sim_volumes_write(task->runtime->config.volumes, task->volume, id);
}

static void release_volume(struct sim_task *task)
{
    if (task->volume)
        steal(task->volume)->users--;
}

static void queue_update(struct sim_task *task)
{
    struct sim_runtime *runtime = task->runtime;

    if (!task->is_known)
        return;
    list_remove(&task->updates);
    list_append(&runtime->updates, &task->updates);
    runtime->config.on_update(runtime->config.context);
}

static bool runs(const struct sim_task *task)
{
    return task->report->state == STATE__TASK_STATE__TASK_RUNNING ||
           task->report->state == STATE__TASK_STATE__TASK_STOPPING;
}

static bool has_ended(const struct sim_task *task)
{
    return task->report->state == STATE__TASK_STATE__TASK_STOPPED;
}

static void enter(struct sim_task *task, State__TaskState state)
{
    Command__TaskReport *report = task->report;

    report->state = state;
    for (size_t i = 0; i < report->n_containers; i++)
        report->containers[i]->state = state;
}

static void wait_for(struct sim_task *task, uint64_t us)
{
    sim_set(task->runtime->config.sim, &task->next, task->runtime->config.sim->now_us + us);
}

static void end(struct sim_task *task, enum fact_end how, State__StopCode code, const char *reason)
{
    struct sim_runtime *runtime = task->runtime;

    sim_unset(runtime->config.sim, &task->next);
    sim_unset(runtime->config.sim, &task->lease_end);
    if (runs(task)) {
        write_volume(task);
        report_fact(task, FACT_END, how);
    }
    release_volume(task);
    enter(task, STATE__TASK_STATE__TASK_STOPPED);
    task->report->stop_code = task->stop_requested ? STATE__STOP_CODE__STOP_NONE : code;
    task->report->stopped_ms = runtime->config.wall_ms(runtime->config.context);
    report_set_reason(task->report, task->stop_requested ? "" : reason);
    queue_update(task);
}

static void fail_to_start(struct sim_task *task)
{
    end(task, END_SELF, STATE__STOP_CODE__STOP_TASK_FAILED_TO_START,
        "CannotStartContainerError: it was to fail");
}

static void exit_by_itself(struct sim_task *task)
{
    end(task, END_SELF, STATE__STOP_CODE__STOP_ESSENTIAL_CONTAINER_EXITED,
        task->is_unhealthy ? "Task failed container health checks"
                           : "Essential container in task exited");
}

static void assign_address(struct sim_task *task)
{
    struct sim_runtime *runtime = task->runtime;
    uint32_t address = worker_subnet(runtime->config.number) + 2 + runtime->addresses++ % ADDRESSES;
    char text[CIDR_TEXT_BYTES];

    task->report->interface = (void *)message_new(&state__network_interface__descriptor);
    task->report->interface->address = mem_string(ipv4_print(address, text));
}

static void schedule_failure(struct sim_task *task)
{
    struct sim_runtime *runtime = task->runtime;
    const struct sim_plan *plan = runtime->config.plan;

    task->is_unhealthy =
        plan->task_unhealthy_ppm && sim_chance(&runtime->rng, plan->task_unhealthy_ppm);
    if (task->is_unhealthy)
        wait_for(task, sim_around(&runtime->rng, HEALTHY_US));
    else if (plan->task_life_us)
        wait_for(task, SIM_S + sim_around(&runtime->rng, plan->task_life_us));
}

static void set_health(struct sim_task *task, State__HealthState health)
{
    task->report->health = task->report->containers[0]->health = health;
    queue_update(task);
}

static void run(struct sim_task *task)
{
    struct sim_runtime *runtime = task->runtime;

    task->report->started_ms = runtime->config.wall_ms(runtime->config.context);
    if (runtime->config.plan->has_map)
        assign_address(task);
    enter(task, STATE__TASK_STATE__TASK_RUNNING);
    report_fact(task, FACT_START, END_ORDERED);
    write_volume(task);
    set_health(task, task->has_health_check ? STATE__HEALTH_STATE__HEALTH_UNKNOWN
                                            : STATE__HEALTH_STATE__HEALTH_NONE);
    if (task->has_health_check)
        wait_for(task, sim_around(&runtime->rng, FIRST_CHECK_US));
    else
        schedule_failure(task);
}

static void become_healthy(struct sim_task *task)
{
    set_health(task, STATE__HEALTH_STATE__HEALTH_HEALTHY);
    schedule_failure(task);
}

/* Advance the task: it starts or fails to start, changes its health, exits, or finishes stopping.
 */
static void task_due(struct event *event)
{
    struct sim_task *task = list_entry(event, struct sim_task, next);
    struct sim_runtime *runtime = task->runtime;

    if (task->stop_requested)
        end(task, END_ORDERED, STATE__STOP_CODE__STOP_NONE, "");
    else if (task->report->health == STATE__HEALTH_STATE__HEALTH_UNKNOWN)
        become_healthy(task);
    else if (task->has_health_check && task->is_unhealthy)
        set_health(task, STATE__HEALTH_STATE__HEALTH_UNHEALTHY);
    else if (task->report->state == STATE__TASK_STATE__TASK_RUNNING)
        exit_by_itself(task);
    else if (sim_chance(&runtime->rng, runtime->config.plan->task_fails_ppm) || task->lacks_image ||
             (task->needs_data && !sim_volumes_has(runtime->config.volumes, task->volume)))
        fail_to_start(task);
    else
        run(task);
}

static void lease_ended(struct event *event)
{
    end(list_entry(event, struct sim_task, lease_end), END_LEASE,
        STATE__STOP_CODE__STOP_ESSENTIAL_CONTAINER_EXITED, "Lease expired");
}

static struct sim_task *find(const struct sim_runtime *runtime, const char *task_id)
{
    list_each (link, &runtime->tasks) {
        struct sim_task *task = list_entry(link, struct sim_task, link);

        if (!strcmp(task->report->task_id, task_id))
            return task;
    }
    return NULL;
}

static void drop(struct sim_task *task)
{
    sim_unset(task->runtime->config.sim, &task->next);
    sim_unset(task->runtime->config.sim, &task->lease_end);
    list_remove(&task->updates);
    list_remove(&task->link);
    release_volume(task);
    report_free(task->report);
    free(task->member_name);
    free(task);
}

/* ---- orders */

static bool is_obeyed(struct sim_runtime *runtime)
{
    if (!runtime->is_muted)
        runtime->config.on_order(runtime->config.context);
    return !runtime->is_muted;
}

static void add_containers(Command__TaskReport *report,
                           const Ecs__RegisterTaskDefinitionRequest *definition)
{
    report->containers = mem_new_array(State__Container *, definition->n_container_definitions);
    for (size_t i = 0; i < definition->n_container_definitions; i++) {
        State__Container *container = mem_new(State__Container);

        state__container__init(container);
        if (definition->container_definitions[i]->name)
            container->name = mem_string(definition->container_definitions[i]->name);
        report->containers[report->n_containers++] = container;
    }
}

/* Return the name on disk of the task's shared volume, or NULL. The caller frees the result. */
static char *shared_volume_of(const Ecs__RegisterTaskDefinitionRequest *definition,
                              const char *member_name)
{
    return definition->n_volumes > 0
               ? volume_stored_name(definition, definition->volumes[0], member_name)
               : NULL;
}

/* Return where the task writes to, or NULL: its shared volume, or else the workingDirectory of its
 * first container. The caller frees the result. */
static char *location_of(const Ecs__RegisterTaskDefinitionRequest *definition,
                         const char *member_name)
{
    scope(text_free) char *name = shared_volume_of(definition, member_name);

    return name ? mem_format("/volumes/%s/", name)
                : mem_string(definition->container_definitions[0]->working_directory);
}

static void add_volume(struct sim_task *task, const Worker__Assignment *assignment,
                       const Ecs__RegisterTaskDefinitionRequest *definition)
{
    scope(text_free) char *name = shared_volume_of(definition, assignment->member_name);

    if (!name)
        return;
    task->volume = sim_volumes_entry(task->runtime->config.volumes, name);
    task->volume->users++;
    task->needs_data =
        text_in_array(name, assignment->existing_volumes, assignment->n_existing_volumes);
}

static void begin_start(struct sim_task *task)
{
    struct sim_runtime *runtime = task->runtime;

    wait_for(task, sim_around(&runtime->rng, runtime->config.plan->task_start_us));
}

static void sim_start(struct runtime *base, const Worker__Assignment *assignment,
                      const Ecs__RegisterTaskDefinitionRequest *definition,
                      const struct given_secrets *secrets)
{
    struct sim_runtime *runtime = self(base);
    scope(text_free) char *location = location_of(definition, assignment->member_name);
    struct fact fact = {.kind = FACT_BEGUN};
    struct sim_task *task;

    (void)secrets;
    if (!is_obeyed(runtime))
        return;
    must(!find(runtime, assignment->task_id));
    fact.run.volume = location ? id_of_text(location).low : 0;
    must(fact_id_parse(assignment->task_id, &fact.run.id));
    runtime->config.report(runtime->config.context, fact);
    task = mem_new(struct sim_task);
    task->runtime = runtime;
    task->is_known = true;
    task->next.due = task_due;
    task->lease_end.due = lease_ended;
    task->is_exclusive = !strcmp(assignment->service, FACT_EXCLUSIVE_SERVICE);
    task->awaits_lease = assignment->lease_ms != 0;
    task->report = report_new(assignment->task_id, STATE__TASK_STATE__TASK_PENDING);
    task->has_health_check = definition->container_definitions[0]->health_check != NULL;
    task->lacks_image = text_equals(definition->container_definitions[0]->image, "missing");
    task->member_name = mem_string(assignment->member_name);
    add_containers(task->report, definition);
    add_volume(task, assignment, definition);
    list_init(&task->updates);
    list_append(&runtime->tasks, &task->link);
    if (!task->awaits_lease)
        begin_start(task);
}

static void stop(struct sim_task *task)
{
    struct sim_runtime *runtime = task->runtime;
    uint64_t us;

    if (has_ended(task) || task->stop_requested)
        return;
    task->stop_requested = true;
    if (runs(task)) {
        enter(task, STATE__TASK_STATE__TASK_STOPPING);
        task->report->stopping_ms = runtime->config.wall_ms(runtime->config.context);
        queue_update(task);
    }
    us = sim_around(&runtime->rng, rng_below(&runtime->rng, SLOW_STOPS) ? STOP_US : SLOW_STOP_US);
    wait_for(task, us < KILLED_US ? us : KILLED_US);
}

static void sim_stop(struct runtime *base, const char *task_id)
{
    struct sim_runtime *runtime = self(base);
    struct sim_task *task = find(runtime, task_id);

    if (is_obeyed(runtime) && task)
        stop(task);
}

static int sim_adopt(struct runtime *base, const char *task_id, const Command__TaskReport *last)
{
    struct sim_task *task = find(self(base), task_id);

    (void)last;
    if (!task)
        return RUNTIME_UNKNOWN;
    task->is_known = true;
    if (task->report->state > STATE__TASK_STATE__TASK_PENDING)
        queue_update(task);
    return 0;
}

static void sim_sweep(struct runtime *base, runtime_found_fn *found, void *context)
{
    (void)found, (void)context; /* The store never forgets a running task. */
    list_each (link, &self(base)->tasks) {
        struct sim_task *task = list_entry(link, struct sim_task, link);

        if (!task->is_known)
            stop(task);
    }
}

static void sim_forget(struct runtime *base, const char *task_id)
{
    struct sim_runtime *runtime = self(base);
    struct sim_task *task = find(runtime, task_id);

    if (!is_obeyed(runtime) || !task)
        return;
    must(has_ended(task));
    drop(task);
}

static void sim_places(struct runtime *base, const Ecs__RegisterTaskDefinitionRequest *definition,
                       const char *member_name, struct locations *out)
{
    char *location = location_of(definition, member_name);

    (void)base;
    if (location)
        locations_add(out, location);
}

static uint64_t sim_lease_clock_ms(struct runtime *base)
{
    return sim_clock_steady_ms(&self(base)->lease_clock, self(base)->config.sim->now_us);
}

static void sim_extend_lease(struct runtime *base, const char *task_id, uint64_t end_ms)
{
    struct sim_runtime *runtime = self(base);
    struct sim_task *task = find(runtime, task_id);
    uint64_t kill_ms = end_ms - LEASE_KILL_MS;

    if (runtime->is_muted || !task || kill_ms <= sim_lease_clock_ms(base))
        return;
    task->holds_lease = true;
    if (has_ended(task))
        return;
    sim_set(runtime->config.sim, &task->lease_end,
            sim_clock_when_us(&runtime->lease_clock, kill_ms));
    if (task->awaits_lease && !task->stop_requested)
        begin_start(task);
    task->awaits_lease = false;
}

static bool sim_holds_lease(struct runtime *base, const char *task_id)
{
    const struct sim_task *task = find(self(base), task_id);

    return task && task->holds_lease;
}

static Command__TaskReport *sim_next(struct runtime *base)
{
    struct sim_runtime *runtime = self(base);
    struct sim_task *task;

    if (list_is_empty(&runtime->updates))
        return NULL;
    task = list_entry(runtime->updates.next, struct sim_task, updates);
    list_remove(&task->updates);
    return report_copy(task->report);
}

static void sim_close(struct runtime *base)
{
    sim_runtime_agent_died(self(base));
}

static const struct runtime_ops sim_ops = {
    .name = "simulated",
    .start = sim_start,
    .stop = sim_stop,
    .adopt = sim_adopt,
    .sweep = sim_sweep,
    .forget = sim_forget,
    .writable_locations = sim_places,
    .lease_clock_ms = sim_lease_clock_ms,
    .extend_lease = sim_extend_lease,
    .holds_lease = sim_holds_lease,
    .next = sim_next,
    .close = sim_close,
};

/* ---- the machine */

struct runtime *sim_runtime_ops(struct sim_runtime *runtime)
{
    return &runtime->runtime;
}

static bool is_ended_by(const Worker__PullResponse *response, const char *task_id)
{
    for (size_t i = 0; i < response->n_assignments; i++)
        if (!strcmp(response->assignments[i]->task_id, task_id))
            return response->assignments[i]->stop;
    return response->complete;
}

void sim_runtime_report_stop_orders(struct sim_runtime *runtime,
                                    const Worker__PullResponse *response)
{
    list_each (link, &runtime->tasks) {
        struct sim_task *task = list_entry(link, struct sim_task, link);

        if (!task->stop_ordered && is_ended_by(response, task->report->task_id)) {
            task->stop_ordered = true;
            report_fact(task, FACT_TOLD, END_ORDERED);
        }
    }
}

void sim_runtime_mute(struct sim_runtime *runtime)
{
    runtime->is_muted = true;
}

void sim_runtime_agent_died(struct sim_runtime *runtime)
{
    runtime->is_muted = false;
    list_each (link, &runtime->tasks) {
        struct sim_task *task = list_entry(link, struct sim_task, link);

        task->is_known = false;
        list_remove(&task->updates);
    }
}

void sim_runtime_power_off(struct sim_runtime *runtime)
{
    list_each (link, &runtime->tasks) {
        struct sim_task *task = list_entry(link, struct sim_task, link);

        if (runs(task))
            report_fact(task, FACT_END, END_POWER);
        drop(task);
    }
}

bool sim_runtime_exit(struct sim_runtime *runtime, const char *task_id)
{
    struct sim_task *task = find(runtime, task_id);

    if (!task || !runs(task))
        return false;
    exit_by_itself(task);
    return true;
}

size_t sim_runtime_running(const struct sim_runtime *runtime)
{
    size_t count = 0;

    list_each (link, &runtime->tasks)
        count += runs(list_entry(link, struct sim_task, link));
    return count;
}

/* ---- lifecycle */

struct sim_runtime *sim_runtime_new(const struct sim_runtime_config *config)
{
    struct sim_runtime *runtime = mem_new(struct sim_runtime);

    runtime->runtime.ops = &sim_ops;
    runtime->config = *config;
    runtime->lease_clock.drift_ppm =
        (config->number % 2 ? -1 : 1) * (int64_t)config->plan->lease_drift_ppm;
    list_init(&runtime->tasks);
    list_init(&runtime->updates);
    sim_stream(config->sim, SIM_TASK, config->number, &runtime->rng);
    return runtime;
}

void sim_runtime_free(struct sim_runtime *runtime)
{
    if (!runtime)
        return;
    list_each (link, &runtime->tasks)
        drop(list_entry(link, struct sim_task, link));
    free(runtime);
}
