/* Derives FACT_GIVEN_UP, by comparing the tasks of lost workers before and after a command. */
#include <sys/param.h>

#include "proto/codec/unpacking.h"
#include "server/api/render.h"
#include "server/api/state/tables.h"
#include "server/base/must.h"
#include "tests/sim/sim_manager_internal.h"

static void watch(struct sim_manager *manager, uint64_t task_seq)
{
    buffer_append(&manager->graced, &task_seq, sizeof task_seq);
}

static int watch_if_running(void *manager, struct txn *txn, uint64_t seq)
{
    scope(task_status_record_free) State__TaskStatus *status = NULL;

    must_do(table_task_status(txn, seq, &status) == 0);
    if (status->state == STATE__TASK_STATE__TASK_RUNNING &&
        (status->absent || !status->desired_stopped))
        watch(manager, seq);
    return 0;
}

static void watch_returning(struct sim_manager *manager, struct txn *txn,
                            const Command__ReportTasks *body)
{
    for (size_t i = 0; i < body->n_reports; i++) {
        scope(task_status_record_free) State__TaskStatus *status = NULL;
        uint64_t seq;

        if (body->reports[i]->state == STATE__TASK_STATE__TASK_RUNNING &&
            table_task_seq(txn, body->reports[i]->task_id, &seq) == 0 &&
            table_task_status(txn, seq, &status) == 0 && status->absent)
            watch(manager, seq);
    }
}

void manager_watch_graced(struct sim_manager *manager, struct bytes bytes, struct txn *txn)
{
    const uint64_t kind = inspect_command_kind(bytes);
    Command__Command *command;

    buffer_fini(&manager->graced);
    if (manager->config.plan->worker_grace_ms == 0 ||
        (kind != COMMAND__COMMAND__BODY_LOSE_WORKERS &&
         kind != COMMAND__COMMAND__BODY_REPORT_TASKS &&
         kind != COMMAND__COMMAND__BODY_REPORT_WORKERS))
        return;
    command = command__command__unpack(&unpacking, bytes.len, bytes.base);
    must(command);
    manager->graced_time_ms = command->time_ms;
    manager->graced_are_back = kind != COMMAND__COMMAND__BODY_LOSE_WORKERS;
    if (kind == COMMAND__COMMAND__BODY_REPORT_TASKS)
        watch_returning(manager, txn, command->report_tasks);
    else if (kind == COMMAND__COMMAND__BODY_REPORT_WORKERS)
        for (size_t i = 0; i < command->report_workers->n_workers; i++)
            watch_returning(manager, txn, command->report_workers->workers[i]);
    else
        for (size_t i = 0; i < command->lose_workers->n_worker_seqs; i++)
            must_succeed(table_tasks_of_worker(txn, command->lose_workers->worker_seqs[i], 0,
                                               watch_if_running, manager));
    command__command__free_unpacked(command, NULL);
}

static int add_wanted(void *count, const State__Deployment *deployment)
{
    *(uint64_t *)count += deployment->running_count + deployment->pending_count;
    return 0;
}

static bool has_room(struct txn *txn, uint64_t service_seq)
{
    scope(service_record_free) State__Service *service = NULL;
    uint64_t wanted = 0;

    must_do(table_service(txn, service_seq, &service) == 0);
    must_succeed(table_deployments(txn, service_seq, add_wanted, &wanted));
    return (wanted + 1) * 100 <= (uint64_t)service->desired_count * service->maximum_percent;
}

static void report_if_given_up(struct sim_manager *manager, struct txn *txn, uint64_t seq)
{
    scope(task_status_record_free) State__TaskStatus *status = NULL;
    scope(worker_record_free) State__Worker *worker = NULL;
    scope(task_record_free) State__Task *task = NULL;
    struct fact fact = {.kind = FACT_GIVEN_UP, .given_up.is_back = manager->graced_are_back};
    uint64_t time_ms = manager->graced_time_ms;

    must_do(table_task(txn, seq, &task) == 0 && table_task_status(txn, seq, &status) == 0 &&
            table_worker(txn, task->worker_seq, &worker) == 0);
    if (!status->desired_stopped || status->absent ||
        worker->status == STATE__WORKER_STATUS__WORKER_INACTIVE)
        return;
    must_do(fact_id_parse(task->id, &fact.given_up.id));
    if (manager->graced_are_back)
        fact.given_up.has_room = has_room(txn, task->service_seq);
    else
        fact.given_up.silent_ms = time_ms - MIN(worker->silent_ms, time_ms);
    manager_report_fact(manager, fact);
}

void manager_report_graced(struct sim_manager *manager, struct txn *txn)
{
    const uint64_t *seqs = (const void *)manager->graced.base;

    for (size_t i = 0; i < manager->graced.len / sizeof *seqs; i++)
        report_if_given_up(manager, txn, seqs[i]);
    buffer_fini(&manager->graced);
}
