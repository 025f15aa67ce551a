/* Finds the next request that removes something of an Express service. */
#include <string.h>

#include "proto/arn/arn.h"
#include "proto/limits/ecs.h"
#include "server/api/ecs/api.h"
#include "server/api/ecs/express/express.h"

/* Revisions of the service's family that are to go. */
struct leftovers {
    const struct render *render;
    const char *family;
    char *active; /* The first that is ACTIVE. */
    char **arns;  /* Those that are not, as many as one request takes. */
    size_t n_arns;
};

static int each_revision(void *context, const State__TaskDefinition *record)
{
    struct leftovers *left = context;
    char *arn;

    if (strcmp(record->family, left->family) != 0)
        return WALK_STOP;
    if (record->delete_requested_ms)
        return WALK_ON;
    arn = arn_task_definition(left->render->settings, record->family, record->revision);
    if (record->active) {
        left->active = arn;
        return WALK_STOP;
    }
    ADD(left, arns, arn);
    return left->n_arns < LIMIT_DELETE_TASK_DEFINITIONS ? WALK_ON : WALK_STOP;
}

static int next_definition(const struct render *render, const char *family, ProtobufCMessage **out)
{
    struct leftovers left = {.render = render, .family = family};
    int r = table_task_definitions(render->txn, family, 0, each_revision, &left);

    if (left.active) {
        Ecs__DeregisterTaskDefinitionRequest *request =
            mem_new(Ecs__DeregisterTaskDefinitionRequest);

        ecs__deregister_task_definition_request__init(request);
        request->task_definition = steal(left.active);
        *out = &request->base;
    } else if (left.n_arns > 0) {
        Ecs__DeleteTaskDefinitionsRequest *request = mem_new(Ecs__DeleteTaskDefinitionsRequest);

        ecs__delete_task_definitions_request__init(request);
        MOVE_LIST(request, task_definitions, &left, arns);
        *out = &request->base;
    }
    for (size_t i = 0; i < left.n_arns; i++)
        free(left.arns[i]);
    free(left.arns);
    return err_up(r);
}

static ProtobufCMessage *delete_service(const struct express *there)
{
    Ecs__DeleteServiceRequest *request = mem_new(Ecs__DeleteServiceRequest);

    ecs__delete_service_request__init(request);
    request->cluster = mem_string(there->cluster->name);
    request->service = mem_string(there->service->name);
    SET(request, force, true);
    return &request->base;
}

static ProtobufCMessage *delete_balancer(const struct render *render, const struct express *there)
{
    Elbv2__DeleteLoadBalancerRequest *request = mem_new(Elbv2__DeleteLoadBalancerRequest);

    elbv2__delete_load_balancer_request__init(request);
    request->load_balancer_arn = balancer_arn(render->settings, there->balancer);
    return &request->base;
}

static ProtobufCMessage *delete_group(const struct render *render, const struct express *there)
{
    Elbv2__DeleteTargetGroupRequest *request = mem_new(Elbv2__DeleteTargetGroupRequest);

    elbv2__delete_target_group_request__init(request);
    request->target_group_arn = target_group_arn(render->settings, there->group);
    return &request->base;
}

/* The target group of a service that still has tasks goes with the last of them
 * (service_join_groups()). */
static int compose(const struct render *render, const struct express *there, ProtobufCMessage **out)
{
    if (express_is_active(there))
        *out = delete_service(there);
    else if (there->balancer)
        *out = delete_balancer(render, there);
    else if (there->group && there->group->n_service_seqs == 0)
        *out = delete_group(render, there);
    else
        return err_up(next_definition(render, there->name, out));
    return 0;
}

/* Also what a creation that failed half way has left, without a service. */
int compose_delete_express(struct render *render, unsigned step, ProtobufCMessage **out)
{
    const Ecs__DeleteExpressGatewayServiceRequest *asked = render->request;
    scope(express_fini) struct express there = {.cluster = NULL};
    int r = express_read_arn(render, asked->service_arn, &there);

    if (r == 0)
        r = compose(render, &there, out);
    if (r != 0 || *out || step > 0)
        return render_up(r);
    if (!there.service)
        return render_refuse(render, COMMAND__ERROR_CODE__ERROR_SERVICE_NOT_FOUND,
                             "There is no Express service %.300s.", asked->service_arn);
    if (there.service->status == STATE__SERVICE_STATUS__SERVICE_INACTIVE)
        return render_refuse(render, COMMAND__ERROR_CODE__ERROR_SERVICE_NOT_ACTIVE,
                             "Service was not ACTIVE.");
    return 0;
}
