#include "tests/sim/stateful_facts.h"

#include <stdlib.h>
#include <string.h>

#include "server/api/render.h"
#include "server/api/volumes/tables.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/model/task/member.h"
#include "server/model/task/volume.h"
#include "tests/sim/world.h"

/* A task's records. `volume` is NULL unless it has a shared volume that the managers know. */
struct records {
    State__Task *task;
    State__Worker *worker;
    Volume__Volume *volume;
};

static void records_fini_scoped(struct records *records)
{
    task_record_free(records->task);
    worker_record_free(records->worker);
    volume_record_free(records->volume);
}

static void read_records(struct txn *txn, uint64_t task_seq, struct records *out)
{
    scope(task_definition_record_free) State__TaskDefinition *definition = NULL;
    scope(text_free) char *member = NULL, *name = NULL;

    must_do(table_task(txn, task_seq, &out->task) == 0);
    must_do(table_worker(txn, out->task->worker_seq, &out->worker) == 0);
    must_do(table_task_definition(txn, out->task->family, out->task->revision, &definition) == 0);
    if (definition->spec->n_volumes == 0)
        return;
    member = task_member_name(out->task);
    name = volume_stored_name(definition->spec, definition->spec->volumes[0], member);
    must_do(table_volume_by_name(txn, out->task->cluster_seq, name, &out->volume) >= 0);
}

static uint32_t number_of(const char *worker_name)
{
    return (uint32_t)strtoul(worker_name + 1, NULL, 10);
}

/* ---- new tasks */

static void report_claim(struct stateful_facts *facts, struct txn *txn,
                         const struct records *records)
{
    scope(copy_record_free) Volume__Copy *copy = NULL;
    struct fact fact = {.kind = FACT_CLAIMED,
                        .node = number_of(records->worker->name),
                        .volume.name = records->volume->name};

    must(fact_id_parse(records->task->id, &fact.volume.id));
    must_do(table_get(txn, &volume_copy_table,
                      key_numbers(records->volume->seq, records->worker->seq), &copy) >= 0);
    fact.volume.warned = copy && copy->started_empty;
    world_report_fact(facts->world, &fact);
}

static void add_member(struct stateful_facts *facts, const State__Task *task)
{
    struct member_task added = {task->seq, {.kind = FACT_MEMBER}};
    size_t at = facts->count++;

    added.last.member.service_seq = task->service_seq;
    added.last.member.number = task->member->number;
    must(fact_id_parse(task->id, &added.last.member.id));
    facts->tasks = mem_resize(facts->tasks, facts->count, sizeof *facts->tasks);
    for (; at > 0 && facts->tasks[at - 1].last.member.number < task->member->number; at--)
        facts->tasks[at] = facts->tasks[at - 1];
    facts->tasks[at] = added;
}

/* A placement that apply has refused is not in the tables. */
static void add_placed(struct stateful_facts *facts, struct txn *txn, const char *task_id)
{
    scope(records_fini) struct records records = {0};
    uint64_t seq;

    if (table_task_seq(txn, task_id, &seq) != 0)
        return;
    read_records(txn, seq, &records);
    if (records.volume)
        report_claim(facts, txn, &records);
    if (records.task->member)
        add_member(facts, records.task);
}

/* ---- members */

/* An operator overrides the scheduler's rules with a move, or with the deadline of a drain. */
static bool is_forced(const struct records *records, uint64_t now_ms)
{
    const Volume__Job *job = records->volume ? records->volume->job : NULL;
    uint64_t deadline_ms = records->worker->drain_deadline_ms;

    return (job && job->step >= VOLUME__STEP__STEP_STOP) || (deadline_ms && deadline_ms <= now_ms);
}

static void describe_stop(struct txn *txn, const Command__Command *command, uint64_t task_seq,
                          struct fact *fact)
{
    scope(service_record_free) State__Service *service = NULL;
    scope(records_fini) struct records records = {0};

    read_records(txn, task_seq, &records);
    must_do(table_service(txn, records.task->service_seq, &service) == 0);
    fact->member.desired = service->desired_count;
    fact->member.scheduled = command->body_case == COMMAND__COMMAND__BODY_STOP_TASKS &&
                             !is_forced(&records, command->time_ms);
}

static void report_if_changed(struct stateful_facts *facts, struct txn *txn,
                              const Command__Command *command, struct member_task *task)
{
    scope(task_status_record_free) State__TaskStatus *status = NULL;
    struct fact fact = task->last;

    must_do(table_task_status(txn, task->seq, &status) == 0);
    fact.member.state = status->state;
    fact.member.health = status->health;
    fact.member.silent = status->silent != 0;
    fact.member.desired_stopped = status->desired_stopped != 0;
    if (memcmp(&fact.member, &task->last.member, sizeof fact.member) == 0)
        return;
    if (fact.member.desired_stopped && !task->last.member.desired_stopped)
        describe_stop(txn, command, task->seq, &fact);
    task->last = fact;
    world_report_fact(facts->world, &fact);
}

static void report_members(struct stateful_facts *facts, struct txn *txn,
                           const Command__Command *command)
{
    size_t kept = 0;

    for (size_t i = 0; i < facts->count; i++) {
        report_if_changed(facts, txn, command, &facts->tasks[i]);
        if (facts->tasks[i].last.member.state != STATE__TASK_STATE__TASK_STOPPED)
            facts->tasks[kept++] = facts->tasks[i];
    }
    facts->count = kept;
}

/* ---- commands */

static void report_removal(struct stateful_facts *facts,
                           const Operator__RemoveVolumeRequest *request)
{
    world_report_fact(facts->world, &(struct fact){.kind = FACT_DISCARDED,
                                                   .node = number_of(request->worker),
                                                   .volume.name = request->name});
}

void stateful_facts_applied(struct stateful_facts *facts, const Command__Command *command,
                            struct txn *txn)
{
    if (command->body_case == COMMAND__COMMAND__BODY_PLACE_TASKS)
        for (size_t i = 0; i < command->place_tasks->n_placements; i++)
            add_placed(facts, txn, command->place_tasks->placements[i]->task_id);
    if (command->body_case == COMMAND__COMMAND__BODY_CHANGE_VOLUME &&
        command->change_volume->request_case == COMMAND__CHANGE_VOLUME__REQUEST_REMOVE_VOLUME)
        report_removal(facts, command->change_volume->remove_volume);
    report_members(facts, txn, command);
}

void stateful_facts_fini(struct stateful_facts *facts)
{
    free(facts->tasks);
}
