/* ECS ListServicesByNamespace: the services in all clusters that use a Cloud Map namespace, through
 * Service Connect or a service registry. */
#include <stdlib.h>
#include <string.h>

#include "server/api/cloudmap/tables.h"
#include "server/api/ecs/api.h"
#include "server/api/ecs/render_shared.h"
#include "server/api/kit/paging.h"
#include "server/api/render.h"
#include "server/model/arn/arn.h"

enum { SERVICES_PER_PAGE = 10 }; /* Default page size; the maximum is 100. */

struct services {
    struct page page;
    Ecs__ListServicesByNamespaceResponse *response;
    uint64_t namespace_seq;
    int failure; /* -errno from looking up a service. */
};

static int find_namespace(struct render *render, const char *name_or_arn, State__Namespace **out)
{
    int r = table_namespace_by_name_or_arn(render->txn, name_or_arn, out);

    return r > 0 ? render_refuse(render, COMMAND__ERROR_CODE__ERROR_NAMESPACE_NOT_FOUND,
                                 "The specified namespace wasn't found.")
                 : err_up(r);
}

static int add_if_in_namespace(struct services *list, const State__Service *service)
{
    const struct render *render = list->page.render;
    scope(registry_record_free) State__Registry *registry = NULL;
    scope(cluster_record_free) State__Cluster *cluster = NULL;
    int r = 0;

    if (service->status != STATE__SERVICE_STATUS__SERVICE_ACTIVE)
        return 0;
    if (service->registry_seq != 0)
        r = table_get(render->txn, &registry_table, key_number(service->registry_seq), &registry);
    if (r >= 0 && (service->namespace_seq == list->namespace_seq ||
                   (registry && registry->namespace_seq == list->namespace_seq)))
        r = table_cluster(render->txn, service->cluster_seq, &cluster);
    if (r == 0 && cluster)
        ADD(list->response, service_arns,
            arn_service(render->settings, cluster->name, service->name));
    return r < 0 ? err_up(r) : 0;
}

static int list_service(void *context, const State__Service *service)
{
    struct services *list = context;

    if (!page_visit(&list->page, key_number(service->seq), list->response->n_service_arns))
        return WALK_STOP;
    list->failure = add_if_in_namespace(list, service);
    return list->failure < 0 ? WALK_STOP : WALK_CONTINUE;
}

int render_list_services_by_namespace(struct render *render)
{
    const Ecs__ListServicesByNamespaceRequest *request = render->request;
    Ecs__ListServicesByNamespaceResponse *response = render->response;
    scope(namespace_record_free) State__Namespace *namespace_record = NULL;
    struct services list = {.response = response};
    int r = find_namespace(render, request->namespace_, &namespace_record);

    if (r == 0)
        r = ecs_page_open(&list.page, render, "ListServicesByNamespace", namespace_record->seq,
                          request->next_token, PAGE_SIZE_OR(request, SERVICES_PER_PAGE));
    if (r != 0)
        return render_up(r);
    list.namespace_seq = namespace_record->seq;
    r = table_services(render->txn, 0, page_after_number(&list.page), list_service, &list);
    if (r == 0)
        r = list.failure;
    return r != 0 ? render_up(r) : page_end(&list.page, &response->next_token);
}
