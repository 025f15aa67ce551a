#include "server/manager/http/task_routes.h"

#include "proto/codec/problem.h"
#include "server/api/ec2/outbound.h"
#include "server/api/ecs/tables.h"
#include "server/api/state/tables.h"
#include "server/base/err.h"
#include "server/base/text.h"
#include "server/model/task/task_network.h"

/* A zone is down once all its workers are lost. So is one that cannot be read. */
static bool is_zone_down(void *txn, const char *zone)
{
    scope(scan_fini) struct scan scan = scan_all(txn, &worker_table);
    const State__Worker *worker;

    while (scan_next(&scan, &worker)) {
        scope(worker_usage_record_free) State__WorkerUsage *usage = NULL;

        if (same(worker->zone, zone) && table_worker_usage(txn, worker->seq, &usage) == 0 &&
            usage->connected)
            return false;
    }
    return true;
}

static const char *endpoint_service_of(const char *service)
{
    if (same(service, "ecr"))
        return "ecr.api";
    return same(service, "cloudwatch") ? "monitoring" : service;
}

int task_routes_check(struct txn *txn, const State__Settings *settings, const char *task_id,
                      const char *service, Command__Problem **out_problem)
{
    scope(inventory_fini) struct inventory inventory = {0};
    scope(task_record_free) State__Task *task = NULL;
    scope(text_free) char *problem = NULL;
    uint64_t seq;
    int r = table_task_seq(txn, task_id, &seq);

    if (r == 0)
        r = table_task(txn, seq, &task);
    if (r != 0 || !task->attachment || !vpc_id_is_user_created(task->attachment->subnet_id))
        return r < 0 ? err_up(r) : 0;
    r = inventory_read(&inventory, txn, settings);
    if (r < 0)
        return err_up(r);
    problem = outbound_problem(&(struct outbound){&inventory, task->attachment, is_zone_down, txn},
                               endpoint_service_of(service));
    if (problem)
        *out_problem = problem_new(COMMAND__ERROR_CODE__ERROR_SERVER,
                                   "On AWS this call would time out: %s.", problem);
    return 0;
}
