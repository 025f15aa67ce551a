#include "tests/sim/inspection.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "proto/codec/unpacking.h"
#include "proto/command.pb-c.h"
#include "server/api/render.h"
#include "server/api/state/tables.h"
#include "server/api/state/tables_check.h"
#include "server/base/crc32c.h"
#include "server/base/err.h"
#include "server/base/must.h"
#include "storage/log.h"

enum {
    ENTRY_COMMAND = 1, /* Entry type number in the Raft library. */
    FIELD_TIME = 1,    /* The field of command.Command that is not its body. */
};

/* Context that a table scan passes to each row callback. */
struct walk {
    struct inspector *inspector;
    uint64_t at_us;
    uint64_t hidden_seq; /* Of inspector.hidden_cluster; 0 if there is none. */
};

static void report_fact(struct inspector *inspector, uint64_t at_us, struct fact *fact)
{
    fact->at_us = at_us;
    fact->node = inspector->manager;
    inspector->report(inspector->context, fact);
}

/* ---- the log */

static bool read_varint(const struct bytes *bytes, size_t *at, uint64_t *out)
{
    const uint8_t *base = bytes->base;

    *out = 0;
    for (unsigned shift = 0; *at < bytes->len && shift < 64; shift += 7) {
        uint8_t byte = base[(*at)++];

        *out |= (uint64_t)(byte & 0x7f) << shift;
        if (!(byte & 0x80))
            return true;
    }
    return false;
}

/* The body's field number follows the time field, which is a varint. */
uint64_t inspect_command_kind(struct bytes command)
{
    uint64_t tag, skipped;
    size_t at = 0;

    while (read_varint(&command, &at, &tag)) {
        if (tag >> 3 != FIELD_TIME)
            return tag >> 3;
        if (!read_varint(&command, &at, &skipped))
            break;
    }
    return 0;
}

static uint64_t kind_of(const struct log_entry *entry)
{
    return entry->type == ENTRY_COMMAND ? inspect_command_kind(entry->data) : 0;
}

static uint64_t hash_of(const struct log_entry *entry)
{
    uint64_t crc = crc32c(0, entry->data.base, entry->data.len);

    return (crc << 32 | entry->data.len) ^ (uint64_t)entry->type << 56;
}

static int report_committed(struct inspector *inspector, struct txn *txn, uint64_t at_us,
                            uint64_t up_to)
{
    while (inspector->committed < up_to) {
        uint64_t index = inspector->committed + 1;
        struct fact fact = {.kind = FACT_COMMITTED};
        struct log_entry entry;
        int r = log_get(txn, index, &entry);

        if (r < 0)
            return err_up(r);
        inspector->committed = index;
        if (r == LOG_ABSENT) /* In a snapshot, or already trimmed. */
            continue;
        fact.entry.index = index;
        fact.entry.term = entry.term;
        fact.entry.hash = hash_of(&entry);
        fact.entry.kind = kind_of(&entry);
        if (fact.entry.kind == COMMAND__COMMAND__BODY_LOSE_WORKERS && inspector->lose_from == 0)
            inspector->lose_from = index;
        report_fact(inspector, at_us, &fact);
    }
    return 0;
}

/* Report FACT_LOST only if the tables confirm it: a worker that has registered again meanwhile was
 * not lost. */
static int report_lost_worker(struct inspector *inspector, struct txn *txn, uint64_t at_us,
                              uint64_t index, uint64_t worker_seq)
{
    struct fact fact = {.kind = FACT_LOST};
    State__WorkerUsage *usage = NULL;
    State__Worker *worker = NULL;
    int r = table_worker(txn, worker_seq, &worker);

    if (r == 0)
        r = table_worker_usage(txn, worker_seq, &usage);
    if (r == 0 && !usage->connected) {
        fact.lost.index = index;
        if (fact_id_parse(worker->id, &fact.lost.id))
            report_fact(inspector, at_us, &fact);
    }
    state__worker__free_unpacked(worker, NULL);
    state__worker_usage__free_unpacked(usage, NULL);
    return r < 0 ? err_up(r) : 0;
}

static int report_lost_by(struct inspector *inspector, struct txn *txn, uint64_t at_us,
                          uint64_t index)
{
    Command__Command *command;
    struct log_entry entry;
    int r = log_get(txn, index, &entry);

    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    if (kind_of(&entry) != COMMAND__COMMAND__BODY_LOSE_WORKERS)
        return 0;
    command = command__command__unpack(&unpacking, entry.data.len, entry.data.base);
    if (!command)
        return 0;
    for (size_t i = 0; i < command->lose_workers->n_worker_seqs && r == 0; i++)
        r = report_lost_worker(inspector, txn, at_us, index, command->lose_workers->worker_seqs[i]);
    command__command__free_unpacked(command, NULL);
    return err_up(r);
}

int inspect_applied(struct inspector *inspector, struct txn *txn, uint64_t at_us)
{
    struct fact fact = {.kind = FACT_APPLIED};
    struct log_applied applied;
    int r = log_applied_get(txn, &applied);

    if (r < 0)
        return err_up(r);
    if (applied.index == inspector->applied)
        return 0;
    inspector->applied = applied.index;
    fact.at.index = applied.index;
    report_fact(inspector, at_us, &fact);
    for (uint64_t i = inspector->lose_from; i != 0 && i <= applied.index && r == 0; i++)
        r = report_lost_by(inspector, txn, at_us, i);
    if (inspector->lose_from <= applied.index)
        inspector->lose_from = 0;
    return err_up(r);
}

/* Find the last log entry. If the log is empty (after a snapshot), use the last applied entry. */
static int find_last(struct txn *txn, uint64_t *out_index, uint64_t *out_term)
{
    struct log_applied applied;
    struct log_entry entry;
    uint64_t first;
    int r = log_bounds(txn, &first, out_index);

    if (r == 0)
        r = log_get(txn, *out_index, &entry);
    if (r == 0)
        *out_term = entry.term;
    if (r != LOG_ABSENT)
        return err_up(r);
    r = log_applied_get(txn, &applied);
    *out_index = applied.index;
    *out_term = applied.term;
    return err_up(r);
}

static int report_stored(struct inspector *inspector, struct txn *txn, uint64_t at_us,
                         uint64_t *out_last)
{
    struct fact fact = {.kind = FACT_STORED};
    uint64_t term = 0;
    int r = find_last(txn, out_last, &term);

    if (r < 0)
        return err_up(r);
    if (*out_last == inspector->stored_index && term == inspector->stored_term)
        return 0;
    inspector->stored_index = fact.entry.index = *out_last;
    inspector->stored_term = fact.entry.term = term;
    report_fact(inspector, at_us, &fact);
    return 0;
}

static int report_vote(struct inspector *inspector, struct txn *txn, uint64_t at_us)
{
    struct fact fact = {.kind = FACT_VOTE};
    struct log_vote vote;
    int r = log_vote_get(txn, &vote);

    if (r < 0)
        return err_up(r);
    if (vote.term == inspector->vote_term && vote.voted_for == inspector->voted_for)
        return 0;
    inspector->vote_term = fact.vote.term = vote.term;
    inspector->voted_for = fact.vote.voted_for = vote.voted_for;
    report_fact(inspector, at_us, &fact);
    return 0;
}

int inspect_stored(struct inspector *inspector, struct txn *txn, uint64_t at_us,
                   uint64_t commit_index)
{
    uint64_t last = 0;
    int r = report_stored(inspector, txn, at_us, &last);

    if (r == 0)
        r = report_vote(inspector, txn, at_us);

    if (r < 0)
        return err_up(r);
    return err_up(
        report_committed(inspector, txn, at_us, commit_index < last ? commit_index : last));
}

int inspect_log(struct inspector *inspector, struct txn *txn, uint64_t at_us, uint64_t commit_index)
{
    int r = inspect_stored(inspector, txn, at_us, commit_index);

    return r < 0 ? err_up(r) : err_up(inspect_applied(inspector, txn, at_us));
}

bool inspect_awaits_pass_over(struct txn *txn, uint64_t applied)
{
    struct log_entry entry;
    bool awaits = false;

    for (uint64_t index = applied + 1; !awaits && log_get(txn, index, &entry) == 0; index++) {
        Command__Command *command;

        if (kind_of(&entry) != COMMAND__COMMAND__BODY_PASS_OVER)
            continue;
        command = command__command__unpack(&unpacking, entry.data.len, entry.data.base);
        must(command);
        awaits = command->pass_over->index <= applied;
        command__command__free_unpacked(command, NULL);
    }
    return awaits;
}

/* ---- tables */

static int each_worker(void *context, struct txn *txn, uint64_t seq)
{
    struct walk *walk = context;
    struct fact fact = {.kind = FACT_WORKER};
    State__WorkerUsage *usage = NULL;
    State__Worker *worker = NULL;
    int r = table_worker(txn, seq, &worker);

    if (r == 0)
        r = table_worker_usage(txn, seq, &usage);
    if (r == 0 && worker->cluster_seq != walk->hidden_seq) {
        fact.worker.seq = seq;
        fact_id_parse(worker->id, &fact.worker.id);
        fact.worker.zone = worker->zone;
        fact.worker.status = worker->status;
        fact.worker.connected = usage->connected != 0;
        fact.worker.flapping = worker->flapping_ms != 0;
        fact.worker.cpu = worker->cpu;
        fact.worker.memory = worker->memory;
        fact.worker.cpu_used = usage->cpu;
        fact.worker.memory_used = usage->memory;
        report_fact(walk->inspector, walk->at_us, &fact);
    }
    state__worker__free_unpacked(worker, NULL);
    state__worker_usage__free_unpacked(usage, NULL);
    return r > 0 ? err_new(-EUCLEAN) : err_up(r);
}

static int each_deployment(void *context, const State__Deployment *deployment)
{
    struct fact *fact = context;

    if (deployment->seq != fact->service.deployment_seq) {
        fact->service.older +=
            deployment->running_count + deployment->pending_count + deployment->stopping_count;
        return 0;
    }
    fact->service.running = deployment->running_count;
    fact->service.pending = deployment->pending_count;
    fact->service.stopping = deployment->stopping_count;
    fact->service.failures = deployment->consecutive_failures;
    return 0;
}

/* Fill in the resources that a task of the primary deployment needs. */
static int fill_requirements(struct txn *txn, const State__Service *service, struct fact *fact)
{
    State__TaskDefinition *definition = NULL;
    State__Deployment *primary = NULL;
    int r = table_deployment(txn, service->seq, service->primary_deployment_seq, &primary);

    if (r == 0)
        r = table_task_definition(txn, primary->family, primary->revision, &definition);
    if (r == 0) {
        fact->service.cpu = definition->cpu;
        fact->service.memory = definition->memory;
        fact->service.ports = definition->n_host_ports;
        fact->service.tied = definition->spec && definition->spec->n_volumes > 0;
    }
    state__deployment__free_unpacked(primary, NULL);
    state__task_definition__free_unpacked(definition, NULL);
    return r < 0 ? err_up(r) : 0;
}

/* Count a wait only if its worker really cannot run the task. Call after fill_requirements(). */
static int count_wait(struct txn *txn, const State__Wait *wait, struct fact *fact)
{
    scope(worker_usage_record_free) State__WorkerUsage *usage = NULL;
    scope(worker_record_free) State__Worker *worker = NULL;
    int r = table_worker(txn, wait->worker_seq, &worker);

    if (r == 0)
        r = table_worker_usage(txn, wait->worker_seq, &usage);
    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    fact->service.waits += worker->status != STATE__WORKER_STATUS__WORKER_ACTIVE ||
                           !usage->connected || usage->cpu + fact->service.cpu > worker->cpu ||
                           usage->memory + fact->service.memory > worker->memory;
    return 0;
}

struct service_walk {
    struct walk walk;
    struct txn *txn;
};

static int each_service(void *context, const State__Service *service)
{
    struct service_walk *services = context;
    struct fact fact = {.kind = FACT_SERVICE};
    int r;

    if (service->primary_deployment_seq == 0) /* EXTERNAL: the managers start no tasks. */
        return 0;
    if (service->cluster_seq == services->walk.hidden_seq)
        return 0;
    fact.service.seq = service->seq;
    fact.service.name = service->name;
    fact.service.status = service->status;
    fact.service.desired = service->desired_count;
    fact.service.deployment_seq = service->primary_deployment_seq;
    r = table_deployments(services->txn, service->seq, each_deployment, &fact);
    if (r == 0)
        r = fill_requirements(services->txn, service, &fact);
    for (size_t i = 0; service->waits && i < service->waits->n_items && r == 0; i++)
        r = count_wait(services->txn, service->waits->items[i], &fact);
    if (r < 0)
        return err_up(r);
    report_fact(services->walk.inspector, services->walk.at_us, &fact);
    return 0;
}

static void fill_task(struct fact *fact, const State__Task *task, const State__TaskStatus *status)
{
    fact->task.seq = task->seq;
    fact_id_parse(task->id, &fact->task.id);
    fact->task.worker_seq = task->worker_seq;
    fact->task.service_seq = task->service_seq;
    fact->task.deployment_seq = task->deployment_seq;
    fact->task.state = status->state;
    fact->task.absent = status->absent != 0;
    fact->task.leaving = status->leaving != 0;
    fact->task.desired_stopped = status->desired_stopped != 0;
    fact->task.silent = status->silent != 0;
    fact->task.stop_code = status->stop_code;
    fact->task.has_reason = *status->stopped_reason != '\0';
    fact->task.version = status->version;
    fact->task.cpu = task->cpu;
    fact->task.memory = task->memory;
    fact->task.stopped_ms = status->stopped_ms;
    fact->task.token = task->service_seq ? "" : task->started_by;
}

static int each_task(void *context, struct txn *txn, uint64_t seq)
{
    struct walk *walk = context;
    struct fact fact = {.kind = FACT_TASK};
    State__TaskStatus *status = NULL;
    State__Task *task = NULL;
    int r = table_task(txn, seq, &task);

    if (r == 0)
        r = table_task_status(txn, seq, &status);
    if (r == 0 && task->cluster_seq != walk->hidden_seq) {
        fill_task(&fact, task, status);
        report_fact(walk->inspector, walk->at_us, &fact);
    }
    state__task__free_unpacked(task, NULL);
    state__task_status__free_unpacked(status, NULL);
    return r > 0 ? err_new(-EUCLEAN) : err_up(r);
}

static int report_hash_and_damage(struct inspector *inspector, struct txn *txn, uint64_t at_us,
                                  uint64_t index)
{
    struct fact state = {.kind = FACT_STATE}, damage = {.kind = FACT_DAMAGE};
    char *text = NULL;
    int r = table_hash(txn, &state.state.hash);

    if (r == 0)
        r = tables_check(txn, &text);
    if (r < 0)
        return err_up(r);
    state.state.index = index;
    report_fact(inspector, at_us, &state);
    damage.note.text = text;
    if (text)
        report_fact(inspector, at_us, &damage);
    free(text);
    return 0;
}

static int report_rows(const struct walk *walk, struct txn *txn)
{
    struct service_walk services = {*walk, txn};
    int r = table_services(txn, 0, 0, each_service, &services);

    if (r == 0)
        r = table_all_tasks(txn, 0, each_task, &services.walk);
    return err_up(r);
}

static int find_hidden(struct walk *walk, struct txn *txn)
{
    const char *name = walk->inspector->hidden_cluster;
    State__Cluster *cluster = NULL;
    int r = name ? table_cluster_by_name(txn, name, &cluster) : 0;

    walk->hidden_seq = cluster ? cluster->seq : 0;
    state__cluster__free_unpacked(cluster, NULL);
    return r < 0 ? err_up(r) : 0;
}

int inspect_tables(struct inspector *inspector, struct txn *txn, uint64_t at_us,
                   enum inspect_depth depth)
{
    struct walk walk = {inspector, .at_us = at_us};
    struct fact begin = {.kind = FACT_SCAN}, end = {.kind = FACT_SCAN_DONE};
    struct log_applied applied;
    int r = log_applied_get(txn, &applied);

    if (r == 0)
        r = find_hidden(&walk, txn);
    if (r < 0)
        return err_up(r);
    begin.at.index = end.at.index = applied.index;
    begin.at.some = end.at.some = depth == INSPECT_WORKERS;
    report_fact(inspector, at_us, &begin);
    if (depth == INSPECT_ALL)
        r = report_hash_and_damage(inspector, txn, at_us, applied.index);
    if (r == 0)
        r = table_all_workers(txn, 0, each_worker, &walk);
    if (r == 0 && depth != INSPECT_WORKERS)
        r = report_rows(&walk, txn);
    if (r < 0)
        return err_up(r);
    report_fact(inspector, at_us, &end);
    return 0;
}
