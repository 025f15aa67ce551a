/* DescribeReadiness: what `cais machines reboot` needs to know of services and workers. */
#include <errno.h>

#include "proto/codec/message.h"
#include "proto/operator_machines.pb-c.h"
#include "server/api/ecs/instance/shutdown.h"
#include "server/api/ecs/render_shared.h"
#include "server/api/ecs/tables.h"
#include "server/api/operator/api.h"
#include "server/model/task/target_health.h"
#include "server/model/task/task_phase.h"

struct task_counts {
    uint32_t wanted, healthy;
};

static bool passes(State__HealthState health)
{
    return health == STATE__HEALTH_STATE__HEALTH_NONE ||
           health == STATE__HEALTH_STATE__HEALTH_HEALTHY;
}

/* As for the scheduler, a member with a container health check is judged by that alone. */
static bool is_healthy(const State__Task *task, const State__TaskStatus *status)
{
    if (task_phase(status) != TASK_PHASE_RUNNING)
        return false;
    if (task->member && status->health != STATE__HEALTH_STATE__HEALTH_NONE)
        return passes(status->health);
    return passes(status->health) && passes(targets_health(status));
}

static int count_task(void *context, struct txn *txn, uint64_t seq)
{
    struct task_counts *counts = context;
    scope(task_status_record_free) State__TaskStatus *status = NULL;
    scope(task_record_free) State__Task *task = NULL;
    int r = table_task_status(txn, seq, &status);

    if (r == 0 && !task_is_wanted(status))
        return WALK_CONTINUE;
    if (r == 0)
        r = table_task(txn, seq, &task);
    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    counts->wanted++;
    counts->healthy += is_healthy(task, status);
    return WALK_CONTINUE;
}

static bool has_task_sets(const State__Service *service)
{
    const Ecs__DeploymentController *controller = service->spec->deployment_controller;

    return controller && controller->type == ECS__DEPLOYMENT_CONTROLLER_TYPE__VALUE__EXTERNAL;
}

static void add_subnets(const Ecs__NetworkConfiguration *network, Operator__ServiceReadiness *out)
{
    const Ecs__AwsVpcConfiguration *vpc = network ? network->awsvpc_configuration : NULL;

    for (size_t i = 0; vpc && i < vpc->n_subnets; i++)
        ADD(out, subnets, mem_string(vpc->subnets[i]));
}

static int add_service(void *context, const State__Service *service)
{
    struct render *render = context;
    Operator__DescribeReadinessResponse *response = render->response;
    scope(cluster_record_free) State__Cluster *cluster = NULL;
    struct task_counts counts = {0};
    Operator__ServiceReadiness *out;
    int r;

    if (service->status != STATE__SERVICE_STATUS__SERVICE_ACTIVE)
        return WALK_CONTINUE;
    r = table_cluster(render->txn, service->cluster_seq, &cluster);
    if (r == 0)
        r = table_tasks_of_service(render->txn, service->seq, 0, count_task, &counts);
    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    out = (Operator__ServiceReadiness *)message_new(&operator__service_readiness__descriptor);
    out->cluster = mem_string(cluster->name);
    out->name = mem_string(service->name);
    SET(out, desired_count,
        as_count(has_task_sets(service) ? counts.wanted : service->desired_count));
    SET(out, healthy_count, as_count(counts.healthy));
    SET(out, steady, service->steady);
    add_subnets(service->spec->network_configuration, out);
    ADD(response, services, out);
    return WALK_CONTINUE;
}

int render_describe_readiness(struct render *render)
{
    Operator__DescribeReadinessResponse *response = render->response;
    scope(scan_fini) struct scan scan = scan_all(render->txn, &worker_table);
    const State__Worker *worker;

    while (scan_next(&scan, &worker))
        if (worker_is_shutting_down(worker))
            ADD(response, shutting_down, mem_string(worker->id));
    if (scan.error < 0)
        return err_up(scan.error);
    return err_up(table_services(render->txn, 0, 0, add_service, render));
}
