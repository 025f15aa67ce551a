#include <stdlib.h>
#include <string.h>

#include "server/api/ecs/api.h"
#include "server/api/ecs/express/express.h"
#include "server/api/ecs/render_shared.h"
#include "server/api/kit/paging.h"
#include "server/api/render.h"
#include "server/model/arn/arn.h"
#include "server/model/task/provider.h"

enum { SERVICES_PER_PAGE = 10 }; /* Default page size of ECS ListServices; the maximum is 100. */

/* ---- ECS CreateService, UpdateService, DeleteService: respond with the current state */

static int service_of_result(struct render *render, Ecs__Service **out)
{
    scope(service_record_free) State__Service *service = NULL;
    scope(cluster_record_free) State__Cluster *cluster = NULL;
    int r = table_service(render->txn, render->result->seq, &service);

    if (r == 0)
        r = table_cluster(render->txn, service->cluster_seq, &cluster);
    if (r != 0)
        return r < 0 ? err_up(r) : render_gone(render);
    return err_up(render_service(render, cluster->name, service, true, out));
}

int render_create_service(struct render *render)
{
    Ecs__CreateServiceResponse *response = render->response;

    return service_of_result(render, &response->service);
}

int render_update_service(struct render *render)
{
    Ecs__UpdateServiceResponse *response = render->response;

    return service_of_result(render, &response->service);
}

int render_delete_service(struct render *render)
{
    Ecs__DeleteServiceResponse *response = render->response;

    return service_of_result(render, &response->service);
}

/* ---- ECS DescribeServices */

static bool includes_tags(const Ecs__DescribeServicesRequest *request)
{
    for (size_t i = 0; i < request->n_include; i++) {
        if (request->include[i] == ECS__SERVICE_FIELD__VALUE__TAGS)
            return true;
    }
    return false;
}

/* ECS's failures[] still use a service's short ARN, without the cluster. */
static Ecs__Failure *missing_failure(const State__Settings *settings, const char *name)
{
    return render_failure(
        mem_format("arn:aws:ecs:%s:%s:service/%s", settings->region, settings->account, name),
        "MISSING");
}

static int describe_named(struct render *render, const State__Cluster *cluster, const char *name,
                          bool tags)
{
    scope(service_record_free) State__Service *record = NULL;
    Ecs__DescribeServicesResponse *response = render->response;
    Ecs__Service *service = NULL;
    int r = table_service_by_name(render->txn, cluster->seq, name, &record);

    if (r == 0)
        r = render_service(render, cluster->name, record, tags, &service);
    if (r < 0)
        return err_up(r);
    if (service)
        ADD(response, services, service);
    else
        ADD(response, failures, missing_failure(render->settings, name));
    return 0;
}

static int describe_service(struct render *render, const State__Cluster *cluster,
                            const char *name_or_arn, bool tags)
{
    char *name = NULL;
    int r;

    if (arn_parse_member(name_or_arn, "service", &name) == ARN_MALFORMED)
        return render_refuse(render, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                             "Invalid service: '%s'.", name_or_arn);
    r = describe_named(render, cluster, name, tags);
    free(name);
    return err_up(r);
}

int render_describe_services(struct render *render)
{
    scope(cluster_record_free) State__Cluster *cluster = NULL;
    const Ecs__DescribeServicesRequest *request = render->request;
    bool tags = includes_tags(request);
    int r = render_cluster(render, request->cluster, &cluster);

    for (size_t i = 0; r == 0 && i < request->n_services; i++)
        r = describe_service(render, cluster, request->services[i], tags);
    return render_up(r);
}

/* ---- ECS ListServices */

struct services {
    struct page page;
    Ecs__ListServicesResponse *response;
    const Ecs__ListServicesRequest *request;
    const State__Cluster *cluster;
};

static Ecs__LaunchType__Value launch_type_of(const Ecs__CreateServiceRequest *spec)
{
    if (service_is_fargate(spec))
        return ECS__LAUNCH_TYPE__VALUE__FARGATE;
    return spec && spec->has_launch_type ? spec->launch_type : ECS__LAUNCH_TYPE__VALUE__EC2;
}

static bool has_management_type(Ecs__ResourceManagementType__Value type,
                                const State__Cluster *cluster, const State__Service *service)
{
    return express_is(cluster->name, service) ==
           (type == ECS__RESOURCE_MANAGEMENT_TYPE__VALUE__ECS);
}

/* Return whether the service matches the request. A deleted service never does, even while it
 * drains. */
static bool service_matches(const Ecs__ListServicesRequest *request, const State__Cluster *cluster,
                            const State__Service *service)
{
    const Ecs__CreateServiceRequest *spec = service->spec;
    Ecs__LaunchType__Value type = launch_type_of(spec);
    Ecs__SchedulingStrategy__Value strategy = spec && spec->has_scheduling_strategy
                                                  ? spec->scheduling_strategy
                                                  : ECS__SCHEDULING_STRATEGY__VALUE__REPLICA;

    return service->status == STATE__SERVICE_STATUS__SERVICE_ACTIVE &&
           (!request->has_launch_type || request->launch_type == type) &&
           (!request->has_resource_management_type ||
            has_management_type(request->resource_management_type, cluster, service)) &&
           (!request->has_scheduling_strategy || request->scheduling_strategy == strategy);
}

static int list_service(void *context, const State__Service *service)
{
    struct services *list = context;

    if (!page_visit(&list->page, key_number(service->seq), list->response->n_service_arns))
        return WALK_STOP;
    if (service_matches(list->request, list->cluster, service))
        ADD(list->response, service_arns,
            arn_service(list->page.render->settings, list->cluster->name, service->name));
    return WALK_CONTINUE;
}

int render_list_services(struct render *render)
{
    scope(cluster_record_free) State__Cluster *cluster = NULL;
    const Ecs__ListServicesRequest *request = render->request;
    Ecs__ListServicesResponse *response = render->response;
    struct services list = {.response = response, .request = request};
    int r = render_cluster(render, request->cluster, &cluster);

    if (r == 0)
        r = ecs_page_open(&list.page, render, "ListServices", cluster->seq, request->next_token,
                          PAGE_SIZE_OR(request, SERVICES_PER_PAGE));
    if (r != 0)
        return render_up(r);
    list.cluster = cluster;
    r = table_services(render->txn, cluster->seq, page_after_number(&list.page), list_service,
                       &list);
    return r != 0 ? render_up(r) : page_end(&list.page, &response->next_token);
}
