/*
 * Reports facts about a simulated manager to the checkers, by inspecting its core and disk after
 * each turn and its tables occasionally.
 */
#include <errno.h>
#include <stdlib.h>

#include "proto/codec/unpacking.h"
#include "proto/limits/ecs.h"
#include "server/api/render.h"
#include "server/api/state/tables.h"
#include "server/api/state/tables_write.h"
#include "server/api/volumes/tables.h"
#include "server/base/err.h"
#include "server/base/must.h"
#include "storage/log.h"
#include "tests/sim/check.h"
#include "tests/sim/command_text.h"
#include "tests/sim/queue_facts.h"
#include "tests/sim/sim_manager_internal.h"
#include "tests/sim/workload_capacity.h"

void manager_report_fact(struct sim_manager *manager, struct fact fact)
{
    fact.at_us = manager_now_us(manager);
    fact.node = manager->config.number;
    manager->config.report(manager->config.context, &fact);
}

/* Forward all inspection facts except FACT_LOST. That is reported during apply, since the worker
 * may have registered again by the next inspection. */
static void forward_inspection_fact(void *context, const struct fact *fact)
{
    struct sim_manager *manager = context;

    if (fact->kind != FACT_LOST)
        manager->config.report(manager->config.context, fact);
}

static void report_if_lost(struct sim_manager *manager, struct txn *txn, uint64_t index,
                           uint64_t worker_seq)
{
    struct fact fact = {.kind = FACT_LOST, .lost = {.index = index}};
    State__WorkerUsage *usage = NULL;
    State__Worker *worker = NULL;

    if (table_worker(txn, worker_seq, &worker) == 0 &&
        table_worker_usage(txn, worker_seq, &usage) == 0 && !usage->connected &&
        fact_id_parse(worker->id, &fact.lost.id))
        manager_report_fact(manager, fact);
    state__worker__free_unpacked(worker, NULL);
    state__worker_usage__free_unpacked(usage, NULL);
}

struct moving {
    uint64_t deployment_seq;
    uint64_t tasks;
};

static bool is_drained(struct txn *txn, uint64_t worker_seq)
{
    State__Worker *worker = NULL;
    bool drained = table_worker(txn, worker_seq, &worker) == 0 &&
                   worker->status == STATE__WORKER_STATUS__WORKER_DRAINING;

    state__worker__free_unpacked(worker, NULL);
    return drained;
}

static int count_moving(void *context, struct txn *txn, uint64_t seq)
{
    struct moving *moving = context;
    State__TaskStatus *status = NULL;
    State__Task *task = NULL;

    if (table_task(txn, seq, &task) == 0 && table_task_status(txn, seq, &status) == 0)
        moving->tasks += task->deployment_seq == moving->deployment_seq &&
                         !status->desired_stopped &&
                         (status->leaving || is_drained(txn, task->worker_seq));
    state__task__free_unpacked(task, NULL);
    state__task_status__free_unpacked(status, NULL);
    return 0;
}

/* Count the tasks that are being moved: they stop once newly placed tasks have replaced them. */
static uint64_t moving_tasks(struct txn *txn, const State__Deployment *deployment)
{
    struct moving moving = {.deployment_seq = deployment->seq};

    table_tasks_of_service(txn, deployment->service_seq, 0, count_moving, &moving);
    return moving.tasks;
}

static void report_if_placed(struct sim_manager *manager, struct txn *txn, uint64_t index,
                             const Command__PlaceTasks *body)
{
    struct fact fact = {.kind = FACT_PLACED,
                        .placed = {.index = index, .service_seq = body->service_seq}};
    State__Deployment *deployment = NULL;
    State__Service *service = NULL;

    if (table_service(txn, body->service_seq, &service) == 0 &&
        table_deployment(txn, body->service_seq, body->deployment_seq, &deployment) == 0) {
        fact.placed.tasks =
            deployment->running_count + deployment->pending_count - moving_tasks(txn, deployment);
        fact.placed.desired = service->desired_count;
        manager_report_fact(manager, fact);
    }
    state__service__free_unpacked(service, NULL);
    state__deployment__free_unpacked(deployment, NULL);
}

static int note_resuming(void *context, struct txn *txn, uint64_t volume_seq)
{
    scope(volume_record_free) Volume__Volume *volume = NULL;

    must_succeed(table_get(txn, &volume_table, key_number(volume_seq), &volume));
    *(uint64_t *)context |= volume->resumes != 0;
    return WALK_CONTINUE;
}

/* Placements that apply refused are not in the tables, and are skipped. */
static void report_given(struct sim_manager *manager, struct txn *txn, uint64_t index,
                         Command__Placement *const *placements, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        struct fact fact = {.kind = FACT_GIVEN, .given = {.index = index}};
        State__WorkerUsage *usage = NULL;
        State__Worker *worker = NULL;
        uint64_t seq = placements[i]->worker_seq;

        if (table_task_seq(txn, placements[i]->task_id, &(uint64_t){0}) == 0 &&
            table_worker(txn, seq, &worker) == 0 && table_worker_usage(txn, seq, &usage) == 0 &&
            fact_id_parse(placements[i]->task_id, &fact.given.id)) {
            fact.given.worker_seq = seq;
            fact.given.status = worker->status;
            fact.given.connected = usage->connected != 0;
            must_succeed(table_volumes_of_worker(txn, seq, note_resuming, &fact.given.resumes));
            manager_report_fact(manager, fact);
        }
        state__worker__free_unpacked(worker, NULL);
        state__worker_usage__free_unpacked(usage, NULL);
    }
}

static void report_level(struct sim_manager *manager, uint64_t index,
                         const Command__Command *command)
{
    const struct levels newest = manager_levels(manager);
    struct fact fact = {.kind = FACT_NEEDED, .level = {.index = index}};

    fact.level.level = level_needed(&newest, &command->base, NULL);
    if (command->body_case == COMMAND__COMMAND__BODY_RAISE_LEVEL) {
        fact.kind = FACT_RAISED;
        fact.level.level = command->raise_level->level;
    }
    if (fact.level.level > first_level(manager->config.plan))
        manager_report_fact(manager, fact);
}

/* Report the effects of a command that would no longer be visible at the next inspection. */
static void report_command(struct sim_manager *manager, struct txn *txn, uint64_t index,
                           const Command__Command *command)
{
    const Command__PlaceTasks *place = command->place_tasks;
    const Command__RunTask *run = command->run_task;

    switch (command->body_case) {
    case COMMAND__COMMAND__BODY_PLACE_TASKS:
        report_given(manager, txn, index, place->placements, place->n_placements);
        report_if_placed(manager, txn, index, place);
        break;
    case COMMAND__COMMAND__BODY_RUN_TASK:
        report_given(manager, txn, index, run->placements, run->n_placements);
        break;
    case COMMAND__COMMAND__BODY_RAISE_LEVEL:
    case COMMAND__COMMAND__BODY_UPDATE_CONTAINER_INSTANCES_STATE:
        report_level(manager, index, command);
        break;
    default:
        for (size_t i = 0; i < command->lose_workers->n_worker_seqs; i++)
            report_if_lost(manager, txn, index, command->lose_workers->worker_seqs[i]);
    }
}

static bool is_reported(const struct sim_manager *manager, uint64_t kind)
{
    return kind == COMMAND__COMMAND__BODY_LOSE_WORKERS ||
           kind == COMMAND__COMMAND__BODY_RAISE_LEVEL ||
           kind == COMMAND__COMMAND__BODY_UPDATE_CONTAINER_INSTANCES_STATE ||
           (manager->core->leads && (kind == COMMAND__COMMAND__BODY_PLACE_TASKS ||
                                     kind == COMMAND__COMMAND__BODY_RUN_TASK));
}

static void trace_applied(struct sim_manager *manager, uint64_t index, struct bytes bytes)
{
    char *text = command_text(bytes);

    sim_trace(manager->config.sim, "%s apply %llu %s", manager->name, (unsigned long long)index,
              text);
    free(text);
}

/* The first manager to apply a command reports it, so the facts are in log order. */
static void report_queue_facts(struct sim_manager *manager, uint64_t index, struct bytes bytes,
                               const Command__CommandResult *result, struct txn *txn)
{
    const struct sim_manager_config *config = &manager->config;
    const struct queue_listener to = {config->report, config->context, config->number};
    Command__Command *command;

    if (!config->queues_index || index <= *config->queues_index)
        return;
    *config->queues_index = index;
    command = command__command__unpack(&unpacking, bytes.len, bytes.base);
    must(command);
    queue_facts_applied(&to, command, result, txn);
    command__command__free_unpacked(command, NULL);
}

struct expiry {
    struct sim_manager *manager;
    uint64_t time_ms;
};

static int report_if_expired(void *context, struct txn *txn, uint64_t seq)
{
    const struct expiry *expiry = context;
    struct fact fact = {.kind = FACT_EXPIRED};
    State__TaskStatus *status = NULL;
    State__Task *task = NULL;

    if (table_task(txn, seq, &task) == 0 && table_task_status(txn, seq, &status) == 0 &&
        status->state == STATE__TASK_STATE__TASK_STOPPED &&
        status->stopped_ms + LIMIT_TASK_KEPT_MS <= expiry->time_ms &&
        fact_id_parse(task->id, &fact.run.id))
        manager_report_fact(expiry->manager, fact);
    state__task__free_unpacked(task, NULL);
    state__task_status__free_unpacked(status, NULL);
    return 0;
}

/* If the leaders' clocks are an hour apart, a task can stop and expire between two inspections. */
void manager_applying(void *context, struct bytes bytes, struct txn *txn)
{
    Command__Command *command;

    manager_watch_graced(context, bytes, txn);
    if (inspect_command_kind(bytes) != COMMAND__COMMAND__BODY_EXPIRE)
        return;
    command = command__command__unpack(&unpacking, bytes.len, bytes.base);
    must(command);
    table_tasks_stopped(txn, command->expire->stopped_before_ms, report_if_expired,
                        &(struct expiry){context, command->time_ms});
    command__command__free_unpacked(command, NULL);
}

void manager_applied(void *context, uint64_t index, struct bytes bytes,
                     const Command__CommandResult *result, struct txn *txn)
{
    struct sim_manager *manager = context;
    const uint64_t kind = inspect_command_kind(bytes);
    Command__Command *command;

    if (manager->config.sim->trace)
        trace_applied(manager, index, bytes);
    manager_report_graced(manager, txn);
    if (kind == COMMAND__COMMAND__BODY_CHANGE_QUEUE ||
        kind == COMMAND__COMMAND__BODY_ADVANCE_QUEUES)
        report_queue_facts(manager, index, bytes, result, txn);
    if (manager->config.automation)
        automation_applied(manager->config.automation, index, bytes, result, txn);
    workloads_applied(manager->config.workloads, index, bytes, result, txn);
    if (!is_reported(manager, kind))
        return;
    command = command__command__unpack(&unpacking, bytes.len, bytes.base);
    must(command);
    report_command(manager, txn, index, command);
    command__command__free_unpacked(command, NULL);
}

static uint32_t number_of(const struct member *member)
{
    return (uint32_t)strtoul(member->name + 1, NULL, 10);
}

static void report_voters(struct sim_manager *manager)
{
    struct fact fact = {.kind = FACT_VOTERS};
    size_t count;
    const struct member *members =
        raft_node_members(manager->core->turn.raft, &count, &fact.voters.index);

    for (size_t i = 0; i < count; i++)
        if (members[i].role == MEMBER_VOTER)
            fact.voters.bits |= (uint64_t)1 << (number_of(&members[i]) - 1);
    if (count == 0 || fact.voters.index == manager->reported_voters)
        return;
    manager->reported_voters = fact.voters.index;
    manager_report_fact(manager, fact);
}

static void report_leader(struct sim_manager *manager)
{
    const struct core *core = manager->core;
    bool leads = core->turn.raft && core->leads;

    if (manager->reported_leads && (!leads || core->turn.term != manager->reported_term))
        manager_report_fact(manager, (struct fact){.kind = FACT_FOLLOWS});
    if (leads && (!manager->reported_leads || core->turn.term != manager->reported_term ||
                  core->turn.ready != manager->reported_ready))
        manager_report_fact(manager, (struct fact){.kind = FACT_LEADS,
                                                   .leads = {core->turn.term, core->turn.ready}});
    manager->reported_leads = leads;
    manager->reported_term = core->turn.term;
    manager->reported_ready = core->turn.ready;
}

/* Report the log, which is committed up to `index`. Stored entries are durable by the end of a
 * turn, even if the transaction stays open. */
static void report_log(struct sim_manager *manager, uint64_t index)
{
    scope(txn_abort) struct txn *txn = NULL;
    struct txn *stored = manager->core->turn.txn;

    if (manager->disk.changes == manager->seen_changes && index == manager->seen_index)
        return;
    manager->seen_changes = manager->disk.changes;
    manager->seen_index = index;
    must_succeed(env_read(manager->env, &txn));
    must_succeed(
        inspect_stored(&manager->inspector, stored ? stored : txn, manager_now_us(manager), index));
    must_succeed(inspect_applied(&manager->inspector, txn, manager_now_us(manager)));
}

/* A sole voter may have stored and committed entries earlier in the turn that filled its disk. A
 * new write transaction reads them back from the journal. */
static void report_log_of_full_disk(struct sim_manager *manager)
{
    scope(txn_abort) struct txn *txn = NULL;

    if (manager->disk.spent_us == 0)
        return;
    must_succeed(env_write(manager->env, &txn));
    must_succeed(inspect_stored(&manager->inspector, txn, manager_now_us(manager), 0));
}

void manager_report_turn(struct sim_manager *manager)
{
    if (manager->core->turn.raft)
        report_voters(manager);
    report_leader(manager);
    if (!manager->core->turn.raft) {
        report_log_of_full_disk(manager);
        return;
    }
    report_log(manager, raft_node_commit_index(manager->core->turn.raft));
    if (check_wants(manager->config.check, manager->config.number) == CHECK_WORKERS)
        must_succeed(sim_manager_inspect(manager, INSPECT_WORKERS));
}

/* ---- startup */

static uint64_t applied_on_disk(struct sim_manager *manager)
{
    scope(txn_abort) struct txn *txn = NULL;
    struct log_applied found;

    must_succeed(env_read(manager->env, &txn));
    must_succeed(log_applied_get(txn, &found));
    return found.index;
}

void manager_report_startup(struct sim_manager *manager)
{
    struct fact fact = {.kind = FACT_UP, .at = {.index = applied_on_disk(manager)}};

    manager->inspector = (struct inspector){.report = forward_inspection_fact,
                                            .context = manager,
                                            .manager = manager->config.number,
                                            .hidden_cluster = POOL_CLUSTER,
                                            .committed = fact.at.index};
    manager->reported_voters = manager->reported_term = 0;
    manager->reported_leads = false;
    manager->reported_ready = false;
    manager->reported_up = true;
    manager->seen_changes = UINT64_MAX;
    manager_report_fact(manager, fact);
    manager_report_fact(manager, (struct fact){.kind = FACT_KNOWS, .level = {manager->program, 0}});
    if (!manager->core->turn.raft)
        return; /* Its disk is full. */
    report_voters(manager);
    report_log(manager, 0); /* It reports its commit index in its first turn. */
}

/* ---- inspections */

int sim_manager_read(struct sim_manager *manager, struct txn **out)
{
    if (!manager->env)
        return err_new(-ENODEV);
    return err_up(env_read(manager->env, out));
}

int sim_manager_inspect(struct sim_manager *manager, enum inspect_depth depth)
{
    scope(txn_abort) struct txn *txn = NULL;
    int r = sim_manager_read(manager, &txn);

    return r < 0 ? err_up(r)
                 : err_up(inspect_tables(&manager->inspector, txn, manager_now_us(manager), depth));
}

int sim_manager_report_state(struct sim_manager *manager)
{
    scope(txn_abort) struct txn *txn = NULL;
    struct fact fact = {.kind = FACT_STATE};
    struct log_applied applied = {0};
    int r = sim_manager_read(manager, &txn);

    if (r == 0)
        r = log_applied_get(txn, &applied);
    if (r == 0)
        r = table_hash(txn, &fact.state.hash);
    if (r < 0 || inspect_awaits_pass_over(txn, applied.index))
        return err_up(r);
    fact.state.index = applied.index;
    manager_report_fact(manager, fact);
    return 0;
}
