#include "server/worker/session/worker_core.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "proto/codec/message.h"
#include "proto/level/version.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/base/rng.h"
#include "server/base/text.h"
#include "server/model/task/interruption.h"
#include "server/model/task/quantity.h"
#include "server/model/task/task_requires.h"
#include "server/system/log.h"
#include "server/worker/session/renewals.h"
#include "server/worker/session/report.h"
#include "server/worker/session/session.h"
#include "server/worker/session/task_table.h"
#include "server/worker/volumes/sequencer.h"

enum { STORE_RETRY_MS = 1000 }; /* Delay after a failed commit. */

struct worker_core {
    Worker__RegisterRequest identity;
    struct store *store;
    struct agent *agent;
    struct runtime *runtime;
    struct sequencer *succession; /* Sits between the agent and the runtime. */
    struct session *session;
    struct renewals *renewals;
    struct map_tasks *map_tasks;
    char *boot_id;
    Supervise__Managers *managers; /* As stored, or to be stored. */
    uint64_t wall_ms;
    uint64_t retry_at_ms;  /* When to retry a failed commit; UINT64_MAX: none failed. */
    bool store_is_failing; /* Commits are failing, which has been logged. */
    bool is_shutting_down;
};

/* ---- persistence */

/* Commit the changes. Returns false on failure; then nothing that depends on them may be done. */
static bool commit(struct worker_core *core)
{
    int r;

    if (!store_has_changes(core->store))
        return true;
    r = store_commit(core->store);
    if (r < 0 && !core->store_is_failing)
        log_error("worker.store_failed error=\"%s\" trace=\"%s\"", strerror(-r), err_trace());
    core->store_is_failing = r < 0;
    return r == 0;
}

/* Log the reasons why a task does not start yet. */
static void log_waiting(const Command__TaskReport *report)
{
    for (size_t i = 0; i < report->n_containers; i++)
        if (*report->containers[i]->reason)
            log_info("task.waits task=%s container=%s reason=\"%s\"", report->task_id,
                     report->containers[i]->name, report->containers[i]->reason);
}

static void record_report(struct worker_core *core, const Command__TaskReport *report)
{
    if (!agent_observe(core->agent, report))
        return;
    store_put_report(core->store, report);
    if (report->state == STATE__TASK_STATE__TASK_STOPPED)
        log_info("task.stopped task=%s reason=\"%s\"", report->task_id, report->reason);
    else if (report->state == STATE__TASK_STATE__TASK_RUNNING)
        log_info("task.running task=%s", report->task_id);
    else if (report->state == STATE__TASK_STATE__TASK_PENDING)
        log_waiting(report);
}

static void record_member_reports(struct worker_core *core)
{
    const struct runtime_ops *ops = core->runtime->ops;
    struct member_report report;

    while (ops->next_member_report && ops->next_member_report(core->runtime, &report))
        agent_observe_member(core->agent, report.task_id, report.line);
}

/* ---- turns */

void worker_core_turn(struct worker_core *core, uint64_t steady_ms, uint64_t wall_ms)
{
    Command__TaskReport *report;

    core->wall_ms = wall_ms;
    session_set_clock(core->session, steady_ms, wall_ms);
    session_due(core->session, steady_ms);
    sequencer_turn(core->succession, steady_ms, wall_ms);
    while ((report = sequencer_next(core->succession))) {
        if (text_starts_with(report->reason, SUPERVISOR_KILLED_REASON) &&
            agent_was_rebooted(core->agent, report->task_id))
            report_set_reason(report, REBOOTED_REASON);
        if (core->is_shutting_down && report->state == STATE__TASK_STATE__TASK_STOPPED &&
            report->stop_code == STATE__STOP_CODE__STOP_NONE)
            report_set_reason(report, SHUTDOWN_REASON);
        record_report(core, report);
        report_free(report);
    }
    record_member_reports(core);
    if (commit(core)) {
        core->retry_at_ms = UINT64_MAX;
        session_report(core->session);
    } else if (core->retry_at_ms <= steady_ms || core->retry_at_ms == UINT64_MAX) {
        core->retry_at_ms = steady_ms + STORE_RETRY_MS;
    }
}

uint64_t worker_core_deadline_ms(const struct worker_core *core)
{
    uint64_t session_ms = session_deadline_ms(core->session);
    uint64_t next_ms = sequencer_deadline_ms(core->succession);

    next_ms = next_ms < session_ms ? next_ms : session_ms;
    return core->retry_at_ms < next_ms ? core->retry_at_ms : next_ms;
}

void worker_core_on_reply(struct worker_core *core, uint64_t steady_ms, uint64_t wall_ms,
                          const struct manager_reply *reply)
{
    core->wall_ms = wall_ms;
    session_set_clock(core->session, steady_ms, wall_ms);
    session_on_reply(core->session, steady_ms, reply);
}

void worker_core_on_lost(struct worker_core *core, uint64_t steady_ms, const char *reason,
                         bool timed_out)
{
    session_on_lost(core->session, steady_ms, reason, timed_out);
}

void worker_core_set_impairment(struct worker_core *core, const char *impairment)
{
    session_set_impairment(core->session, impairment);
}

const struct manager_list *worker_core_managers(const struct worker_core *core)
{
    return session_managers(core->session);
}

const Worker__RegisterRequest *worker_core_identity(const struct worker_core *core)
{
    return &core->identity;
}

bool worker_core_is_task_active(const struct worker_core *core, const char *task_id)
{
    return agent_is_task_active(core->agent, task_id);
}

bool worker_core_is_refused(const struct worker_core *core)
{
    return session_is_refused(core->session);
}

bool worker_core_is_removed(const struct worker_core *core)
{
    return session_is_removed(core->session);
}

bool worker_core_is_registered(const struct worker_core *core)
{
    return session_is_registered(core->session);
}

/* ---- orders */

static void on_term(void *context, uint64_t term)
{
    struct worker_core *core = context;

    store_put_term(core->store, term);
}

static bool are_same(char *const *a, size_t a_count, const char *const *b, size_t b_count)
{
    bool same = a_count == b_count;

    for (size_t i = 0; i < a_count && same; i++)
        same = strcmp(a[i], b[i]) == 0;
    return same;
}

static char **copy_strings(const char *const *texts, size_t count)
{
    char **copy = mem_new_array(char *, count);

    for (size_t i = 0; i < count; i++)
        copy[i] = mem_string(texts[i]);
    return copy;
}

static void on_managers(void *context, char *const *learnt, size_t count)
{
    struct worker_core *core = context;
    Supervise__Managers *managers = core->managers;

    if (are_same(managers->heard, managers->n_heard, (const char *const *)learnt, count))
        return;
    for (size_t i = 0; i < managers->n_heard; i++)
        free(managers->heard[i]);
    free(managers->heard);
    managers->heard = copy_strings((const char *const *)learnt, count);
    managers->n_heard = count;
    store_put_managers(core->store, managers);
}

static void save_task(struct worker_core *core, const struct agent_action *action)
{
    Supervise__Task task = SUPERVISE__TASK__INIT;

    task.boot_id = core->boot_id;
    task.assignment = (Worker__Assignment *)action->assignment;
    store_put_task(core->store, &task);
    store_put_definition(core->store, action->definition);
}

static void save_plan(struct worker_core *core, const struct agent_plan *plan)
{
    for (size_t i = 0; i < plan->count; i++) {
        const struct agent_action *action = &plan->actions[i];

        if (action->kind == AGENT_START)
            save_task(core, action);
        else if (action->kind == AGENT_FORGET)
            store_drop_task(core->store, action->task_id);
    }
}

static void stop_tasks(struct worker_core *core, const struct agent_plan *plan)
{
    for (size_t i = 0; i < plan->count; i++)
        if (plan->actions[i].kind == AGENT_STOP) {
            log_info("task.stop task=%s", plan->actions[i].task_id);
            sequencer_stop(core->succession, plan->actions[i].task_id, plan->actions[i].after_ms);
        } else if (plan->actions[i].kind == AGENT_DRAIN) {
            sequencer_drain(core->succession, plan->actions[i].task_id);
        }
}

size_t worker_core_stop_tasks(struct worker_core *core)
{
    struct agent_plan plan = {0};
    size_t count = agent_decide_stop_all(core->agent, &plan);

    core->is_shutting_down = true;
    stop_tasks(core, &plan);
    agent_apply_plan(core->agent, &plan, core->wall_ms);
    agent_plan_fini(&plan);
    return count;
}

void worker_core_on_power_cut(struct worker_core *core)
{
    agent_mark_all_rebooted(core->agent);
}

static void on_lease_refused(void *context, const char *task_id)
{
    struct worker_core *core = context;

    sequencer_stop(core->succession, task_id, 0);
}

static void execute_plan(struct worker_core *core, const struct agent_plan *plan,
                         const struct given_secrets *secrets)
{
    stop_tasks(core, plan);
    for (size_t i = 0; i < plan->count; i++) {
        const struct agent_action *action = &plan->actions[i];

        if (action->kind == AGENT_START) {
            renewals_add(core->renewals, action->assignment);
            map_tasks_add(core->map_tasks, action->assignment, action->definition->spec);
            sequencer_start(core->succession, action->assignment, action->definition->spec,
                            secrets);
        } else if (action->kind == AGENT_FORGET) {
            renewals_remove(core->renewals, action->task_id);
            map_tasks_remove(core->map_tasks, action->task_id);
            core->runtime->ops->forget(core->runtime, action->task_id);
        }
    }
}

/* Orders for members are not stored, so they also arrive while the disk is full. */
static void pass_member_orders(struct worker_core *core, const Worker__PullResponse *response)
{
    for (size_t i = 0; i < response->n_assignments && core->runtime->ops->set_order; i++) {
        const Worker__Assignment *assignment = response->assignments[i];

        if (assignment->channel && agent_is_task_active(core->agent, assignment->task_id))
            core->runtime->ops->set_order(core->runtime, assignment->task_id,
                                          assignment->channel->order);
    }
}

static int on_pull_response(void *context, uint64_t pull, const Worker__PullResponse *response)
{
    struct worker_core *core = context;
    struct given_secrets secrets = {response->secrets, response->n_secrets};
    struct agent_plan plan = {0};
    struct list *mark;
    int r = 0;

    if (response->is_encryption_due)
        store_put_encryption_due(core->store);
    mark = store_mark(core->store);
    agent_decide(core->agent, pull, response, &plan);
    if (plan.malformed)
        log_error("worker.orders_malformed count=%zu", plan.malformed);
    save_plan(core, &plan);
    if (!commit(core)) { /* The same Pull is resent, and the response may then differ. */
        store_roll_back(core->store, mark);
        agent_plan_keep_stops(&plan);
        r = -EIO;
    }
    execute_plan(core, &plan, &secrets);
    if (response->complete)
        sequencer_confirm_adopted(core->succession);
    agent_apply_plan(core->agent, &plan, core->wall_ms);
    agent_plan_fini(&plan);
    pass_member_orders(core, response);
    return r;
}

/* ---- after a restart */

/* A task that was assigned to the previous agent. */
struct stored_task {
    struct list link;
    Worker__Assignment *assignment;
};

struct adoption {
    struct worker_core *core;
    struct list started, unstarted;
};

static void add_stored_task(struct list *tasks, const Worker__Assignment *assignment)
{
    struct stored_task *stored_task = mem_new(struct stored_task);

    stored_task->assignment = (Worker__Assignment *)message_copy(&assignment->base);
    list_append(tasks, &stored_task->link);
}

static void adopt_unstarted(struct adoption *adoption, const Supervise__Task *task)
{
    struct worker_core *core = adoption->core;
    const char *id = task->assignment->task_id;

    if (strcmp(task->boot_id, core->boot_id)) {
        Command__TaskReport *report = report_stopped(
            id, STATE__STOP_CODE__STOP_ESSENTIAL_CONTAINER_EXITED, REBOOTED_REASON, core->wall_ms);

        record_report(core, report);
        report_free(report);
        return;
    }
    add_stored_task(&adoption->unstarted, task->assignment);
}

static void adopt_task(void *context, const Supervise__Task *task,
                       const Command__TaskReport *report)
{
    struct adoption *adoption = context;
    struct runtime *runtime = adoption->core->runtime;
    const char *id = task->assignment->task_id;
    int r;

    agent_adopt(adoption->core->agent, id, report);
    if (strcmp(task->boot_id, adoption->core->boot_id) != 0)
        agent_mark_rebooted(adoption->core->agent, id);
    renewals_add(adoption->core->renewals, task->assignment);
    if (report && report->state == STATE__TASK_STATE__TASK_STOPPED)
        return;
    r = runtime->ops->adopt(runtime, id, report);
    if (r == RUNTIME_UNKNOWN) {
        adopt_unstarted(adoption, task);
        return;
    }
    if (r == RUNTIME_ENDING)
        agent_mark_ending(adoption->core->agent, id);
    log_info("task.adopted task=%s", id);
    if (runtime->ops->writable_locations)
        add_stored_task(&adoption->started, task->assignment);
}

/* The store does not hold secrets, links to environment files, or logins for the managers'
 * registry. */
static bool needs_managers(const Ecs__RegisterTaskDefinitionRequest *definition)
{
    return task_definition_uses_secrets(definition) || task_definition_uses_files(definition) ||
           task_definition_uses_registries(definition);
}

/* Forget a task that needs data that only managers have. They will assign it again with that
 * data. */
static void leave_to_managers(struct worker_core *core, const char *task_id)
{
    agent_disown(core->agent, task_id);
    renewals_remove(core->renewals, task_id);
    store_drop_task(core->store, task_id);
}

static void start_unstarted(struct worker_core *core, const Worker__Assignment *assignment)
{
    const struct given_secrets none = {0};
    Worker__Definition *definition;
    int r =
        store_get_definition(core->store, assignment->family, assignment->revision, &definition);

    if (r == 0 && definition->spec && needs_managers(definition->spec)) {
        leave_to_managers(core, assignment->task_id);
    } else if (r == 0 && definition->spec) {
        map_tasks_add(core->map_tasks, assignment, definition->spec);
        sequencer_start(core->succession, assignment, definition->spec, &none);
    } else {
        Command__TaskReport *report = report_stopped(
            assignment->task_id, STATE__STOP_CODE__STOP_TASK_FAILED_TO_START,
            "CannotStartContainerError: the worker has lost its task definition", core->wall_ms);

        record_report(core, report);
        report_free(report);
    }
    if (r == 0)
        worker__definition__free_unpacked(definition, NULL);
}

static void adopt_running(struct worker_core *core, const Worker__Assignment *assignment)
{
    Worker__Definition *definition;

    if (store_get_definition(core->store, assignment->family, assignment->revision, &definition))
        return;
    if (definition->spec) {
        map_tasks_add(core->map_tasks, assignment, definition->spec);
        sequencer_adopt(core->succession, assignment->task_id, definition->spec,
                        assignment->member_name, false);
    }
    worker__definition__free_unpacked(definition, NULL);
}

static void found_orphan(void *context, const char *task_id,
                         const Ecs__RegisterTaskDefinitionRequest *definition,
                         const char *member_name)
{
    struct worker_core *core = context;

    sequencer_adopt(core->succession, task_id, definition, member_name, true);
}

static void drain_stored_tasks(struct worker_core *core, struct list *tasks,
                               void (*each)(struct worker_core *core,
                                            const Worker__Assignment *assignment))
{
    list_each (link, tasks) {
        struct stored_task *stored_task = list_entry(link, struct stored_task, link);

        if (each)
            each(core, stored_task->assignment);
        worker__assignment__free_unpacked(stored_task->assignment, NULL);
        list_remove(link);
        free(stored_task);
    }
}

/* Adopt all running tasks before others are started. */
static int adopt_all(struct worker_core *core)
{
    struct adoption adoption = {.core = core};
    int r;

    list_init(&adoption.started);
    list_init(&adoption.unstarted);
    r = store_each_task(core->store, adopt_task, &adoption);
    drain_stored_tasks(core, &adoption.started, r < 0 ? NULL : adopt_running);
    if (r == 0)
        core->runtime->ops->sweep(core->runtime, found_orphan, core);
    drain_stored_tasks(core, &adoption.unstarted, r < 0 ? NULL : start_unstarted);
    return err_up(r);
}

/* ---- opening */

static Ecs__Attribute *copy_attribute(const Ecs__Attribute *from)
{
    Ecs__Attribute *attribute = mem_new(Ecs__Attribute);

    ecs__attribute__init(attribute);
    attribute->name = mem_string(from->name);
    attribute->value = mem_string(from->value);
    return attribute;
}

static void fill_identity(struct worker_core *core, const struct worker_core_config *config)
{
    Worker__RegisterRequest *identity = &core->identity;
    struct rng rng;

    worker__register_request__init(identity);
    rng_seed(&rng, config->seed);
    identity->worker_id = mem_string(store_worker_id(core->store));
    identity->session = rng_next(&rng) | 1; /* 0 would mean "no session". */
    identity->cluster = mem_string(config->cluster);
    identity->name = mem_string(config->name);
    identity->zone = mem_string(config->zone);
    identity->address = mem_string(config->address);
    identity->cpu = config->cpu;
    identity->memory = config->memory;
    identity->version = mem_string(version_text);
    identity->capacity_provider = mem_string(config->capacity_provider);
    identity->attributes = mem_new_array(Ecs__Attribute *, config->attribute_count);
    for (size_t i = 0; i < config->attribute_count; i++)
        identity->attributes[identity->n_attributes++] = copy_attribute(config->attributes[i]);
    identity->resources = quantities_copy(config->resources, config->resource_count);
    identity->n_resources = config->resource_count;
    identity->fetches_files = config->fetches_files;
}

static void free_identity(Worker__RegisterRequest *identity)
{
    for (size_t i = 0; i < identity->n_attributes; i++)
        ecs__attribute__free_unpacked(identity->attributes[i], NULL);
    free(identity->attributes);
    quantities_free(identity->resources, identity->n_resources);
    free(identity->worker_id);
    free(identity->cluster);
    free(identity->name);
    free(identity->zone);
    free(identity->address);
    free(identity->capacity_provider);
    free(identity->version);
}

/* Learnt managers stay valid as long as the operator specifies the same initial ones. */
static int load_managers(struct worker_core *core, const struct worker_core_config *config)
{
    int r = store_get_managers(core->store, &core->managers);

    if (r < 0)
        return err_up(r);
    if (r == 0 && are_same(core->managers->given, core->managers->n_given, config->managers,
                           config->manager_count))
        return 0;
    if (r == 0)
        supervise__managers__free_unpacked(core->managers, NULL);
    core->managers = mem_new(Supervise__Managers);
    supervise__managers__init(core->managers);
    core->managers->given = copy_strings(config->managers, config->manager_count);
    core->managers->n_given = config->manager_count;
    return 0;
}

static void start_session(struct worker_core *core, const struct worker_core_config *config)
{
    struct session_config session = {
        .link = config->link,
        .lookout_link = config->lookout_link,
        .managers = config->managers,
        .manager_count = config->manager_count,
        .learnt = core->managers->heard,
        .learnt_count = core->managers->n_heard,
        .identity = &core->identity,
        .agent = core->agent,
        .renewals = core->renewals,
        .seed = config->seed,
        .on_term = on_term,
        .on_managers = on_managers,
        .on_pull_response = on_pull_response,
        .context = core,
    };

    core->session = session_new(&session);
}

int worker_core_open(const struct worker_core_config *config, uint64_t wall_ms,
                     struct worker_core **out)
{
    struct worker_core *core = mem_new(struct worker_core);
    int r;

    core->map_tasks = config->map_tasks;
    core->store = config->store;
    core->runtime = config->runtime;
    core->boot_id = mem_string(config->boot_id);
    core->wall_ms = wall_ms;
    core->retry_at_ms = UINT64_MAX;
    core->agent = agent_new(store_term(core->store));
    core->succession = sequencer_new(core->runtime);
    core->renewals = renewals_new(core->runtime, on_lease_refused, core);
    fill_identity(core, config);
    r = load_managers(core, config);
    if (r == 0)
        r = adopt_all(core);
    if (r < 0) {
        worker_core_free(core);
        return err_up(r);
    }
    start_session(core, config);
    *out = core;
    return 0;
}

void worker_core_free(struct worker_core *core)
{
    if (!core)
        return;
    session_free(core->session);
    sequencer_free(core->succession);
    renewals_free(core->renewals);
    agent_free(core->agent);
    free_identity(&core->identity);
    free(core->boot_id);
    if (core->managers)
        supervise__managers__free_unpacked(core->managers, NULL);
    free(core);
}
