#include "server/api/rds/parts.h"

#include <inttypes.h>

#include "proto/base/text.h"
#include "proto/task/provider.h"
#include "server/api/ec2/attach/vpc_choice.h"
#include "server/api/ecs/tables.h"

/* After so many failures in a row the status is "failed". The attempts continue. */
enum { FAILED_STARTS = 3, FAILED_STEPS = 5 };

bool db_definition_is_current(const Database__Instance *instance,
                              const State__TaskDefinition *definition)
{
    scope(text_free) char *generation = mem_format("%" PRIu64, instance->generation);
    const Ecs__ContainerDefinition *container;

    if (!definition || !text_equals(definition->family, instance->part_name))
        return false;
    container = definition->spec->container_definitions[0];
    for (size_t i = 0; i < container->n_environment; i++)
        if (text_equals(container->environment[i]->name, DB_GENERATION))
            return text_equals(container->environment[i]->value, generation);
    return false;
}

static int visit_task(void *context, struct txn *txn, uint64_t seq)
{
    struct db_parts *parts = context;
    scope(task_record_free) State__Task *task = NULL;
    scope(task_status_record_free) State__TaskStatus *status = NULL;
    int r = table_task(txn, seq, &task);

    if (r == 0 && task->deployment_seq == parts->deployment->seq)
        r = table_task_status(txn, seq, &status);
    if (!status)
        return r < 0 ? err_up(r) : WALK_CONTINUE;
    if (status->desired_stopped || status->state == STATE__TASK_STATE__TASK_STOPPED) {
        free(parts->stop_reason);
        parts->stop_reason = mem_string(status->stopped_reason);
        return WALK_CONTINUE;
    }
    parts->task = steal(task);
    parts->status = steal(status);
    return WALK_STOP;
}

static int read_task(struct txn *txn, struct db_parts *parts)
{
    scope(worker_usage_record_free) State__WorkerUsage *usage = NULL;
    int r = table_tasks_of_service(txn, parts->service->seq, 0, visit_task, parts);

    if (r < 0 || !parts->task)
        return err_up(r);
    r = table_worker(txn, parts->task->worker_seq, &parts->worker);
    if (r == 0)
        r = table_worker_usage(txn, parts->task->worker_seq, &usage);
    parts->is_healthy = r == 0 && usage->connected && !parts->status->silent &&
                        parts->status->state == STATE__TASK_STATE__TASK_RUNNING &&
                        parts->status->health == STATE__HEALTH_STATE__HEALTH_HEALTHY;
    return r < 0 ? err_up(r) : 0;
}

int db_parts_read(struct txn *txn, const Database__Instance *instance, struct db_parts *out)
{
    scope(task_definition_record_free) State__TaskDefinition *definition = NULL;
    int r = table_cluster_by_name(txn, instance->cluster, &out->cluster);

    if (r == 0)
        r = table_service_by_name(txn, out->cluster->seq, instance->part_name, &out->service);
    if (r == 0 && out->service->status == STATE__SERVICE_STATUS__SERVICE_INACTIVE)
        service_record_free(steal(out->service));
    if (out->service)
        r = table_service_definition(txn, out->service, &definition);
    if (out->service && db_definition_is_current(instance, definition))
        r = table_deployment(txn, out->service->seq, out->service->primary_deployment_seq,
                             &out->deployment);
    if (out->service && out->deployment)
        r = read_task(txn, out);
    return r < 0 ? err_up(r) : 0;
}

void db_parts_fini(struct db_parts *parts)
{
    cluster_record_free(parts->cluster);
    service_record_free(parts->service);
    deployment_record_free(parts->deployment);
    task_record_free(parts->task);
    task_status_record_free(parts->status);
    worker_record_free(parts->worker);
    free(parts->stop_reason);
}

const char *db_status(const Database__Instance *instance, const struct db_parts *parts)
{
    if (instance->phase > DB_PHASE(SERVE))
        return "deleting";
    if (db_is_available(instance, parts))
        return "available";
    if (!parts->is_healthy &&
        (instance->problem_count >= FAILED_STEPS ||
         (parts->deployment && parts->deployment->consecutive_failures >= FAILED_STARTS)))
        return "failed";
    return *instance->transition ? instance->transition : "starting";
}

/* ---- zones */

struct zone_search {
    const struct vpc_choice *vpc;
    const char *except;
    char **out;
};

static int visit_worker(void *context, struct txn *txn, uint64_t seq)
{
    const struct zone_search *search = context;
    scope(worker_record_free) State__Worker *worker = NULL;
    scope(worker_usage_record_free) State__WorkerUsage *usage = NULL;
    int r = table_worker(txn, seq, &worker);

    if (r == 0)
        r = table_worker_usage(txn, seq, &usage);
    if (r != 0)
        return r < 0 ? err_up(r) : WALK_CONTINUE;
    if (!usage->connected || worker->status != STATE__WORKER_STATUS__WORKER_ACTIVE ||
        provider_is_fargate(worker->capacity_provider) ||
        text_equals(search->except, worker->zone) || !vpc_choice_subnet(search->vpc, worker->zone))
        return WALK_CONTINUE;
    *search->out = mem_string(worker->zone);
    return WALK_STOP;
}

int db_find_zone(struct txn *txn, const Database__Instance *instance, const char *except,
                 char **out_zone)
{
    scope(cluster_record_free) State__Cluster *cluster = NULL;
    scope(vpc_choice_fini) struct vpc_choice vpc = {0};
    int r = vpc_choice_read(txn, db_vpc_names(instance), &vpc);

    if (r == 0)
        r = table_cluster_by_name(txn, instance->cluster, &cluster);
    if (r == 0)
        r = table_workers(txn, cluster->seq, 0, visit_worker,
                          &(struct zone_search){&vpc, except, out_zone});
    return r < 0 ? err_up(r) : 0;
}
