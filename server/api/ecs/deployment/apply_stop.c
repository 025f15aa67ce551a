/* StopServiceDeployment: a user ends a rollout. */
#include <errno.h>
#include <string.h>

#include "server/api/ecs/api.h"
#include "server/api/ecs/deployment/apply.h"
#include "server/api/ecs/tables.h"
#include "server/model/arn/arn.h"

static int refuse_not_found(struct apply *a)
{
    return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_SERVICE_DEPLOYMENT_NOT_FOUND,
                        "Service deployment not found.");
}

static int conflict(struct apply *a, const char *text)
{
    return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_CONFLICT, "%s", text);
}

int find_service_deployment(struct apply *a, const char *arn, struct loaded **out_service,
                            struct loaded **out)
{
    scope(cluster_record_free) State__Cluster *cluster = NULL;
    scope(arn_rollout_fini) struct arn_rollout parts = {0};
    scope(service_deployment_record_free) State__ServiceDeployment *record = NULL;
    int r;

    if (!arn || arn_parse_rollout(arn, "service-deployment", &parts) == ARN_MALFORMED)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                            "Invalid service deployment.");
    r = find_cluster(a, parts.cluster, &cluster);
    if (r == 0)
        r = find_service(a, cluster->seq, parts.service, out_service);
    if (r != 0)
        return r < 0 ? err_up(r) : refuse_not_found(a);
    r = table_newest_rollout(a->txn, &service_deployment_table, (*out_service)->seq,
                             parts.deployment_id, &record);
    if (r == 0)
        r = load_service_deployment(a, (*out_service)->seq, record->deployment_seq, out);
    return r > 0 ? refuse_not_found(a) : err_up(r);
}

static int check_stoppable(struct apply *a, const State__Service *service,
                           const State__ServiceDeployment *record, bool roll_back)
{
    if (record->finished_ms != 0 || record->stopped_ms != 0)
        return conflict(a, "The service deployment has already ended.");
    if (roll_back && record->rollback)
        return conflict(a, "The service deployment is already being rolled back.");
    if (roll_back && service->completed_deployment_seq == 0)
        return conflict(a, "There is no completed service revision to roll back to.");
    return 0;
}

int apply_stop_service_deployment(struct apply *a, const void *message)
{
    const Command__StopServiceDeployment *body = message;
    struct rollout_failure failure = {
        .cause = "StopServiceDeployment", .what = "stopped by a user", .roll_back = true};
    const Ecs__StopServiceDeploymentRequest *request = body->request;
    struct loaded *service, *record;
    int r;

    if (!request)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                            "The request is missing.");
    if (request->has_stop_type)
        failure.roll_back =
            request->stop_type == ECS__STOP_SERVICE_DEPLOYMENT_STOP_TYPE__VALUE__ROLLBACK;
    r = find_service_deployment(a, request->service_deployment_arn, &service, &record);
    if (r == 0)
        r = check_stoppable(a, service->service, record->service_deployment, failure.roll_back);
    return r != 0 ? out_up(r) : err_up(rollout_fail(a, service, &failure));
}
