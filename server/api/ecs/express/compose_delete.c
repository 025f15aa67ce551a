/* Finds the next request needed to delete an Express service's resources. */
#include "proto/limits/ecs.h"
#include "server/api/ecs/api.h"
#include "server/api/ecs/express/express.h"
#include "server/api/ecs/express/groups.h"
#include "server/api/ecs/express/infrastructure.h"
#include "server/api/ecs/tables.h"
#include "server/model/arn/arn.h"

/* Revisions of the service's family that remain to be removed. */
struct leftovers {
    char *active; /* The first ACTIVE revision. */
    char **arns;  /* Inactive revisions, up to the limit of one request. */
    size_t n_arns;
};

static int find_leftovers(const struct render *render, const char *family, struct leftovers *out)
{
    scope(scan_fini) struct scan scan =
        scan_prefix(render->txn, &task_definition_table, key_under(family));
    State__TaskDefinition *record;

    while (!out->active && out->n_arns < LIMIT_DELETE_TASK_DEFINITIONS &&
           scan_next(&scan, &record)) {
        char *arn;

        if (record->delete_requested_ms)
            continue;
        arn = arn_task_definition(render->settings, record->family, record->revision);
        if (record->active)
            out->active = arn;
        else
            ADD(out, arns, arn);
    }
    return err_up(scan.error);
}

static int next_definition(const struct render *render, const char *family, ProtobufCMessage **out)
{
    struct leftovers remaining = {0};
    int r = find_leftovers(render, family, &remaining);

    if (remaining.active) {
        Ecs__DeregisterTaskDefinitionRequest *request =
            mem_new(Ecs__DeregisterTaskDefinitionRequest);

        ecs__deregister_task_definition_request__init(request);
        request->task_definition = steal(remaining.active);
        *out = &request->base;
    } else if (remaining.n_arns > 0) {
        Ecs__DeleteTaskDefinitionsRequest *request = mem_new(Ecs__DeleteTaskDefinitionsRequest);

        ecs__delete_task_definitions_request__init(request);
        MOVE_LIST(request, task_definitions, &remaining, arns);
        *out = &request->base;
    }
    for (size_t i = 0; i < remaining.n_arns; i++)
        free(remaining.arns[i]);
    free(remaining.arns);
    return err_up(r);
}

static ProtobufCMessage *delete_service(const struct express *current)
{
    Ecs__DeleteServiceRequest *request = mem_new(Ecs__DeleteServiceRequest);

    ecs__delete_service_request__init(request);
    request->cluster = mem_string(current->cluster->name);
    request->service = mem_string(current->service->name);
    SET(request, force, true);
    return &request->base;
}

static ProtobufCMessage *delete_balancer(const struct render *render, const struct express *current)
{
    Elbv2__DeleteLoadBalancerRequest *request = mem_new(Elbv2__DeleteLoadBalancerRequest);

    elbv2__delete_load_balancer_request__init(request);
    request->load_balancer_arn = balancer_arn(render->settings, current->balancer);
    return &request->base;
}

static ProtobufCMessage *delete_group(const struct render *render, const struct express *current)
{
    Elbv2__DeleteTargetGroupRequest *request = mem_new(Elbv2__DeleteTargetGroupRequest);

    elbv2__delete_target_group_request__init(request);
    request->target_group_arn = target_group_arn(render->settings, current->group);
    return &request->base;
}

/* The target group of a service that still has tasks is deleted with the last of them
 * (service_join_groups()). */
static int compose(const struct render *render, const struct express *current,
                   ProtobufCMessage **out)
{
    if (express_is_active(current))
        *out = delete_service(current);
    else if (current->balancer)
        *out = delete_balancer(render, current);
    else if (current->group && current->group->n_service_seqs == 0)
        *out = delete_group(render, current);
    else
        return err_up(next_definition(render, current->name, out));
    return 0;
}

/* Also removes what a failed creation left behind without a service. */
int compose_delete_express(struct render *render, unsigned step, ProtobufCMessage **out)
{
    const Ecs__DeleteExpressGatewayServiceRequest *params = render->request;
    scope(express_fini) struct express current = {.cluster = NULL};
    int r = express_read_arn(render, params->service_arn, &current);

    if (r == 0 && express_is_active(&current))
        r = express_check_removal(render, current.service->spec->role, current.name);
    if (r == 0)
        r = compose(render, &current, out);
    /* The security groups of a service that still has tasks are deleted with the last of them. */
    if (r == 0 && !*out &&
        (!current.service || current.service->status == STATE__SERVICE_STATUS__SERVICE_INACTIVE))
        r = express_groups_compose_delete(render, &current, out);
    if (r != 0 || *out || step > 0)
        return render_up(r);
    if (!current.service)
        return render_refuse(render, COMMAND__ERROR_CODE__ERROR_SERVICE_NOT_FOUND,
                             "There is no Express service %.300s.", params->service_arn);
    if (current.service->status == STATE__SERVICE_STATUS__SERVICE_INACTIVE)
        return render_refuse(render, COMMAND__ERROR_CODE__ERROR_SERVICE_NOT_ACTIVE,
                             "Service was not ACTIVE.");
    return 0;
}
