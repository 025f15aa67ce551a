/* Takes the readings. A task's reservations are read from the tables once, when it is first
 * reported. */
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/api/state/tables.h"
#include "server/base/err.h"
#include "server/base/hex.h"
#include "server/base/mem.h"
#include "server/consensus/core/visibility.h"
#include "server/manager/features/metrics/enhanced_internal.h"

enum { UNITS = 1024 }; /* CPU units per core. */

struct sampling {
    struct usages_walk walk;
    struct enhanced *enhanced;
    struct txn *txn;
    struct textmap clusters; /* Names of the enhanced clusters; each key is its own value. */
    size_t unmeasured;
    int r;
};

/* ---- lifecycle */

struct enhanced *enhanced_new(size_t max_subjects)
{
    struct enhanced *enhanced = mem_new(struct enhanced);

    enhanced->max_subjects = max_subjects;
    return enhanced;
}

static void task_free(struct enhanced_task *task)
{
    for (size_t i = 0; i < task->subject_count; i++)
        free(task->subjects[i].container);
    free(task->cluster);
    free(task->group);
    free(task);
}

void enhanced_free(struct enhanced *enhanced)
{
    if (!enhanced)
        return;
    for (size_t i = 0; i < enhanced->tasks.cap; i++)
        if (enhanced->tasks.slots[i].key)
            task_free(enhanced->tasks.slots[i].value);
    textmap_fini(&enhanced->tasks);
    free(enhanced);
}

void enhanced_begin_period(struct enhanced *enhanced)
{
    struct textmap kept = {0};

    for (size_t i = 0; i < enhanced->tasks.cap; i++) {
        struct enhanced_task *task = enhanced->tasks.slots[i].value;

        if (!enhanced->tasks.slots[i].key)
            continue;
        if (task->subjects[0].readings == 0) {
            enhanced->subject_count -= task->subject_count;
            task_free(task);
            continue;
        }
        for (size_t n = 0; n < task->subject_count; n++) {
            memset(task->subjects[n].sums, 0, sizeof task->subjects[n].sums);
            task->subjects[n].readings = 0;
        }
        textmap_add(&kept, task->id, task);
    }
    textmap_fini(&enhanced->tasks);
    enhanced->tasks = kept;
}

/* ---- the tables */

static int read_cluster(void *context, const State__Cluster *record)
{
    struct sampling *sampling = context;

    if (record->status == STATE__CLUSTER_STATUS__CLUSTER_ACTIVE &&
        cluster_insights(record) == INSIGHTS_ENHANCED) {
        char *name = mem_string(record->name);

        textmap_add(&sampling->clusters, name, name);
    }
    return WALK_CONTINUE;
}

static const Ecs__ContainerOverride *override_of(const State__Task *record, const char *container)
{
    static const Ecs__ContainerOverride none = ECS__CONTAINER_OVERRIDE__INIT;

    for (size_t i = 0; record->overrides && i < record->overrides->n_container_overrides; i++) {
        const Ecs__ContainerOverride *override = record->overrides->container_overrides[i];

        if (override->name && strcmp(override->name, container) == 0)
            return override;
    }
    return &none;
}

static struct enhanced_subject container_of(const State__Task *record,
                                            const Ecs__ContainerDefinition *defined)
{
    const Ecs__ContainerOverride *override = override_of(record, defined->name);
    int32_t limit = override->has_memory ? override->memory : defined->memory;
    int32_t reservation = override->has_memory_reservation ? override->memory_reservation
                                                           : defined->memory_reservation;

    return (struct enhanced_subject){
        .container = mem_string(defined->name),
        .cpu = override->has_cpu ? override->cpu : defined->cpu,
        .memory = reservation > 0 ? reservation : limit,
        .restarts = defined->restart_policy && defined->restart_policy->enabled ? 0 : NAN};
}

static struct enhanced_task *task_new(const State__Task *record,
                                      const Ecs__RegisterTaskDefinitionRequest *spec,
                                      const char *cluster)
{
    size_t count = 1 + spec->n_container_definitions;
    struct enhanced_task *task = mem_zeroed(1, sizeof *task + count * sizeof *task->subjects);
    const char *colon = strchr(record->group, ':');

    snprintf(task->id, sizeof task->id, "%s", record->id);
    task->seq = record->seq;
    task->cluster = mem_string(cluster);
    task->has_service = record->service_seq != 0 && colon;
    task->group = mem_string(task->has_service ? colon + 1 : record->family);
    task->subject_count = count;
    task->subjects[0] =
        (struct enhanced_subject){.cpu = record->cpu, .memory = record->memory, .restarts = NAN};
    for (size_t i = 1; i < count; i++) {
        task->subjects[i] = container_of(record, spec->container_definitions[i - 1]);
        task->may_restart |= !isnan(task->subjects[i].restarts);
    }
    return task;
}

/* *out stays NULL if the task is no longer in the tables. */
static int add_task(struct sampling *sampling, const char *id, const char *cluster,
                    struct enhanced_task **out)
{
    scope(task_record_free) State__Task *record = NULL;
    scope(task_definition_record_free) State__TaskDefinition *definition = NULL;
    uint64_t seq;
    int r = table_task_seq(sampling->txn, id, &seq);

    if (r == 0)
        r = table_task(sampling->txn, seq, &record);
    if (r == 0)
        r = table_task_definition(sampling->txn, record->family, record->revision, &definition);
    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    *out = task_new(record, definition->spec, cluster);
    textmap_add(&sampling->enhanced->tasks, (*out)->id, *out);
    sampling->enhanced->subject_count += (*out)->subject_count;
    return 0;
}

/* Return NULL if the task has no container with this name. */
static struct enhanced_subject *container_named(struct enhanced_task *task, const char *name)
{
    for (size_t i = 1; i < task->subject_count; i++)
        if (strcmp(task->subjects[i].container, name) == 0)
            return &task->subjects[i];
    return NULL;
}

static int read_restarts(struct txn *txn, struct enhanced_task *task)
{
    scope(task_status_record_free) State__TaskStatus *status = NULL;
    int r = table_task_status(txn, task->seq, &status);

    for (size_t i = 0; r == 0 && i < status->n_containers; i++) {
        struct enhanced_subject *subject = container_named(task, status->containers[i]->name);

        if (subject && !isnan(subject->restarts))
            subject->restarts = status->containers[i]->restart_count;
    }
    return r < 0 ? err_up(r) : 0;
}

/* ---- workers' reports */

/* Return usage as a percentage of the subject's own reservation, or of its task's if a container
 * has none. */
static double percent_of(double used, double own, double task)
{
    return own > 0 ? used / own * 100 : task > 0 ? used / task * 100 : NAN;
}

static void add_reading(struct enhanced_subject *subject, const struct enhanced_subject *task,
                        const struct usages_rate *rate, bool has_network)
{
    double cpu = rate->cpu / 1000 * UNITS, memory = (double)rate->memory / (1 << 20);
    double *sums = subject->sums;

    sums[COLUMN_CPU_UTILIZED] += cpu;
    sums[COLUMN_CPU_RESERVED] += subject->cpu;
    sums[COLUMN_CPU_UTILIZATION] += percent_of(cpu, subject->cpu, task->cpu);
    sums[COLUMN_MEMORY_UTILIZED] += memory;
    sums[COLUMN_MEMORY_RESERVED] += subject->memory;
    sums[COLUMN_MEMORY_UTILIZATION] += percent_of(memory, subject->memory, task->memory);
    sums[COLUMN_RECEIVED] += has_network ? rate->received : NAN;
    sums[COLUMN_SENT] += has_network ? rate->sent : NAN;
    sums[COLUMN_READ] += rate->read;
    sums[COLUMN_WRITTEN] += rate->written;
    subject->readings++;
}

static void add_usage(struct usages_walk *walk, const char *worker, const Worker__Group *group,
                      const Worker__TaskUsage *usage, const Worker__ContainerUsage *container,
                      const struct usages_rate *rate)
{
    struct sampling *sampling = list_entry(walk, struct sampling, walk);
    struct enhanced *enhanced = sampling->enhanced;
    struct enhanced_subject *subject;
    struct enhanced_task *task;
    char id[sizeof task->id];

    (void)worker;
    if (sampling->r < 0 || walk->is_new || !textmap_get(&sampling->clusters, group->cluster))
        return;
    hex_put(usage->id.data, USAGES_ID_BYTES, id);
    task = textmap_get(&enhanced->tasks, id);
    if (!task && enhanced->subject_count >= enhanced->max_subjects)
        sampling->unmeasured += container == NULL;
    else if (!task)
        sampling->r = add_task(sampling, id, group->cluster, &task);
    if (!task)
        return;
    subject = container ? container_named(task, container->name) : &task->subjects[0];
    if (subject)
        add_reading(subject, &task->subjects[0], rate, usage->received > 0 || usage->sent > 0);
    if (!container && task->may_restart)
        sampling->r = read_restarts(sampling->txn, task);
}

int enhanced_sample(struct enhanced *enhanced, const struct measure_sources *sources,
                    uint64_t now_ms, size_t *out_unmeasured)
{
    scope(txn_abort) struct txn *txn = NULL;
    struct sampling sampling = {.walk = {.now_ms = now_ms, .each = add_usage},
                                .enhanced = enhanced};

    sampling.r = read_stale(sources->env, &txn);
    sampling.txn = txn;
    if (sampling.r == 0)
        sampling.r = table_clusters(txn, 0, read_cluster, &sampling);
    if (sampling.r == 0 && sampling.clusters.count > 0)
        usages_walk(sources->usages, &sampling.walk);
    for (size_t i = 0; i < sampling.clusters.cap; i++)
        if (sampling.clusters.slots[i].key)
            free(sampling.clusters.slots[i].value);
    textmap_fini(&sampling.clusters);
    if (sampling.r == 0)
        *out_unmeasured = sampling.unmeasured;
    return err_up(sampling.r);
}
