/* ECS ListServicesByNamespace: the services of all clusters that use a namespace of Cloud Map, by
 * Service Connect or by a registry. */
#include <stdlib.h>
#include <string.h>

#include "proto/arn/arn.h"
#include "server/api/cloudmap/tables.h"
#include "server/api/ecs/api.h"
#include "server/api/listing.h"
#include "server/api/render.h"

enum { SERVICES_A_PAGE = 10 }; /* Unless asked for up to 100. */

struct services {
    struct listing listing;
    uint64_t namespace_seq;
    int failure; /* -errno of looking up a service. */
};

static int find_namespace(struct render *render, const char *asked, State__Namespace **out)
{
    int r = table_namespace_asked(render->txn, asked, out);

    return r > 0 ? render_refuse(render, COMMAND__ERROR_CODE__ERROR_NAMESPACE_NOT_FOUND,
                                 "The specified namespace wasn't found.")
                 : err_up(r);
}

/* Give the service's ARN if it uses the namespace; else *out stays NULL. */
static int name_service(struct services *list, const State__Service *service, char **out)
{
    const struct render *render = list->listing.render;
    scope(registry_record_free) State__Registry *registry = NULL;
    scope(cluster_record_free) State__Cluster *cluster = NULL;
    int r = 0;

    if (service->status != STATE__SERVICE_STATUS__SERVICE_ACTIVE)
        return 0;
    if (service->registry_seq != 0)
        r = table_registry(render->txn, service->registry_seq, &registry);
    if (r >= 0 && (service->namespace_seq == list->namespace_seq ||
                   (registry && registry->namespace_seq == list->namespace_seq)))
        r = table_cluster(render->txn, service->cluster_seq, &cluster);
    if (r == 0 && cluster)
        *out = arn_service(render->settings, cluster->name, service->name);
    return r < 0 ? err_up(r) : 0;
}

static int list_service(void *context, const State__Service *service)
{
    struct services *list = context;
    char *arn = NULL;

    if (!listing_goes_on(&list->listing))
        return WALK_STOP;
    list->failure = name_service(list, service, &arn);
    listing_add(&list->listing, service->seq, arn);
    return list->failure < 0 ? WALK_STOP : WALK_ON;
}

int render_list_services_by_namespace(struct render *render)
{
    const Ecs__ListServicesByNamespaceRequest *request = render->request;
    Ecs__ListServicesByNamespaceResponse *response = render->response;
    scope(namespace_record_free) State__Namespace *within = NULL;
    struct services list = {.listing = {.n_arns = &response->n_service_arns}};
    int r = find_namespace(render, request->namespace_, &within);

    if (r == 0)
        r = listing_begin(&list.listing, render, "ListServicesByNamespace", within->seq,
                          request->next_token,
                          request->has_max_results ? request->max_results : SERVICES_A_PAGE);
    if (r != 0)
        return render_up(r);
    list.namespace_seq = within->seq;
    response->service_arns = list.listing.arns;
    r = table_services(render->txn, 0, list.listing.after, list_service, &list);
    if (r == 0)
        r = list.failure;
    response->next_token = listing_token(&list.listing);
    return err_up(r);
}
