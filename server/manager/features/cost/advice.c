#include "server/manager/features/cost/advice.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

#include "proto/codec/message.h"
#include "server/api/operator/cost/api.h"
#include "server/api/operator/cost/range.h"
#include "server/model/task/fargate.h"

enum {
    HEADROOM_PERCENT = 30,
    SIZE_STEP = 32, /* In CPU units or MiB. */
    CPU_MIN = 128,  /* The minimum for a task in ECS. */
    FARGATE_CPU_MIN = 256,
    FARGATE_MEMORY_STEP = 512,
};

/* All accounts of a service or family. */
struct group {
    char *key, *cluster, *name;
    bool is_service;
    struct usage_amounts amounts;
    /* Cost of one vCPU, or one GB, in each of its tasks for as long as they ran. */
    double vcpu_cost, gb_cost;
};

struct size {
    uint32_t cpu, memory;
};

void adviser_add(struct adviser *adviser, const struct usage_account *account,
                 const struct usage_amounts *amounts, const struct hourly_rates *rates)
{
    scope(text_free) char *key =
        mem_format("%s %d %s", account->cluster, account->is_service, account->name);
    struct group *group = textmap_get(&adviser->groups, key);

    if (!group) {
        group = mem_new(struct group);
        group->key = steal(key);
        group->cluster = mem_string(account->cluster);
        group->name = mem_string(account->name);
        group->is_service = account->is_service;
        textmap_add(&adviser->groups, group->key, group);
    }
    usage_amounts_add(&group->amounts, amounts);
    group->vcpu_cost += amounts->task_s / COST_HOUR_S * rates->rate[PRICED_VCPU];
    group->gb_cost += amounts->task_s / COST_HOUR_S * rates->rate[PRICED_GB];
}

void adviser_fini(struct adviser *adviser)
{
    for (size_t i = 0; i < adviser->groups.cap; i++) {
        struct group *group = adviser->groups.slots[i].key ? adviser->groups.slots[i].value : NULL;

        if (!group)
            continue;
        free(group->key);
        free(group->cluster);
        free(group->name);
        free(group);
    }
    textmap_fini(&adviser->groups);
}

/* ---- a task's current size */

struct newest {
    struct txn *txn;
    uint64_t primary_seq;
    State__TaskDefinition *definition;
};

/* Keep the definition of the primary deployment, or else of the newest one. */
static int read_deployment(void *context, const State__Deployment *deployment)
{
    struct newest *newest = context;
    int r;

    task_definition_record_free(steal(newest->definition));
    r = table_task_definition(newest->txn, deployment->family, deployment->revision,
                              &newest->definition);
    if (r < 0)
        return err_up(r);
    return deployment->seq == newest->primary_seq ? WALK_STOP : WALK_CONTINUE;
}

/* The caller frees *out, even on failure. It stays NULL if the service or family no longer
 * exists. */
static int find_definition(struct txn *txn, const struct group *group, State__TaskDefinition **out)
{
    scope(cluster_record_free) State__Cluster *cluster = NULL;
    scope(service_record_free) State__Service *service = NULL;
    struct newest newest = {.txn = txn};
    int r = table_cluster_by_name(txn, group->cluster, &cluster);

    if (r == 0)
        r = group->is_service ? table_service_by_name(txn, cluster->seq, group->name, &service)
                              : table_task_definition_newest(txn, group->name, out);
    if (!service || service->status != STATE__SERVICE_STATUS__SERVICE_ACTIVE)
        return r < 0 ? err_up(r) : 0;
    newest.primary_seq = service->primary_deployment_seq;
    r = table_deployments(txn, service->seq, read_deployment, &newest);
    *out = newest.definition;
    return err_up(r);
}

/* ---- the recommended size */

static uint32_t advised(uint32_t reserved, double peak, uint32_t min)
{
    double needed = ceil(peak * (100 + HEADROOM_PERCENT) / 100 / SIZE_STEP) * SIZE_STEP;

    needed = fmax(needed, min);
    return 2 * needed <= reserved ? (uint32_t)needed : reserved;
}

static bool requires_fargate(const Ecs__RegisterTaskDefinitionRequest *spec)
{
    for (size_t i = 0; spec && i < spec->n_requires_compatibilities; i++)
        if (spec->requires_compatibilities[i] == ECS__COMPATIBILITY__VALUE__FARGATE)
            return true;
    return false;
}

static bool is_fargate_size(struct size size)
{
    char cpu[16], memory[16];

    snprintf(cpu, sizeof cpu, "%u", size.cpu);
    snprintf(memory, sizeof memory, "%u", size.memory);
    return fargate_accepts(cpu, memory);
}

/* Return the smallest Fargate size from `min` up to `max`, which must itself be one. */
static struct size fargate_size(struct size min, struct size max)
{
    for (struct size size = {.cpu = FARGATE_CPU_MIN}; size.cpu <= max.cpu; size.cpu *= 2)
        for (size.memory = FARGATE_MEMORY_STEP; size.cpu >= min.cpu && size.memory <= max.memory;
             size.memory += FARGATE_MEMORY_STEP)
            if (size.memory >= min.memory && is_fargate_size(size))
                return size;
    return max;
}

/* Returns NULL if the tasks are reasonably sized. The caller frees the result. */
static Operator__CostAdvice *advice_for(const struct group *group,
                                        const State__TaskDefinition *definition, bool has_prices)
{
    const struct usage_amounts *amounts = &group->amounts;
    const struct size now = {definition->cpu, definition->memory};
    struct size size = {advised(now.cpu, amounts->peak_cpu, CPU_MIN),
                        advised(now.memory, amounts->peak_memory, SIZE_STEP)};
    double vcpus, gbs;
    Operator__CostAdvice *advice;

    if (requires_fargate(definition->spec) && is_fargate_size(now))
        size = fargate_size(size, now);
    if (size.cpu == now.cpu && size.memory == now.memory)
        return NULL;
    vcpus = (double)(now.cpu - size.cpu) / USAGE_STORE_UNITS;
    gbs = (double)(now.memory - size.memory) / USAGE_STORE_UNITS;
    advice = (void *)message_new(&operator__cost_advice__descriptor);
    advice->cluster = mem_string(group->cluster);
    *(group->is_service ? &advice->service : &advice->family) = mem_string(group->name);
    SET(advice, cpu, as_count(now.cpu));
    SET(advice, memory, as_count(now.memory));
    SET(advice, peak_cpu, (int32_t)fmin(amounts->peak_cpu, INT32_MAX));
    SET(advice, peak_memory, (int32_t)fmin(amounts->peak_memory, INT32_MAX));
    SET(advice, advised_cpu, as_count(size.cpu));
    SET(advice, advised_memory, as_count(size.memory));
    SET(advice, watched_hours, (double)(amounts->last_s - amounts->first_s) / COST_HOUR_S);
    SET(advice, saved_vcpu_hours, vcpus * amounts->task_s / COST_HOUR_S);
    SET(advice, saved_gb_hours, gbs * amounts->task_s / COST_HOUR_S);
    if (has_prices)
        SET(advice, saving, vcpus * group->vcpu_cost + gbs * group->gb_cost);
    return advice;
}

/* Peaks mean little if the tasks are new or were mostly not measured. */
static bool has_enough_data(const struct usage_amounts *amounts, uint32_t min_s)
{
    return amounts->last_s - amounts->first_s >= min_s && amounts->measured_s > 0 &&
           2 * amounts->measured_s >= amounts->task_s;
}

static int by_saving(const void *a, const void *b)
{
    const Operator__CostAdvice *first = *(Operator__CostAdvice *const *)a,
                               *second = *(Operator__CostAdvice *const *)b;
    double more = second->saving - first->saving;

    if (more == 0)
        more = second->saved_vcpu_hours - first->saved_vcpu_hours;
    if (more == 0)
        more = second->saved_gb_hours - first->saved_gb_hours;
    return (more > 0) - (more < 0);
}

int adviser_advise(const struct adviser *adviser, struct txn *txn, uint32_t min_s,
                   Operator__GetCostResponse *out)
{
    for (size_t i = 0; i < adviser->groups.cap; i++) {
        const struct group *group = adviser->groups.slots[i].value;
        scope(task_definition_record_free) State__TaskDefinition *definition = NULL;
        Operator__CostAdvice *advice;
        int r;

        if (!adviser->groups.slots[i].key || !has_enough_data(&group->amounts, min_s))
            continue;
        r = find_definition(txn, group, &definition);
        if (r < 0)
            return err_up(r);
        advice = definition ? advice_for(group, definition, out->currency != NULL) : NULL;
        if (advice)
            ADD(out, advice, advice);
    }
    if (out->n_advice > 1)
        qsort(out->advice, out->n_advice, sizeof(Operator__CostAdvice *), by_saving);
    while (out->n_advice > COST_ADVICE_MAX)
        message_free(&out->advice[--out->n_advice]->base);
    return 0;
}
