/* Describes VPC endpoints, the services that they can name, and the prefix list of S3. */
#include "server/api/ec2/inventory/endpoints.h"

#include "proto/codec/message.h"
#include "server/api/ec2/api.h"
#include "server/api/ec2/describe/describe.h"
#include "server/api/ec2/describe/views.h"
#include "server/base/text.h"

enum { NAMES_MAX = 1000 };

/* ---- endpoints */

static void show_attached(struct inventory *inventory, char *id, Ec2__VpcEndpoint *view)
{
    if (kind_of(id) == KIND_ROUTE_TABLE) {
        APPEND(inventory, view, route_table_id_set, id);
    } else if (kind_of(id) == KIND_SUBNET) {
        APPEND(inventory, view, subnet_id_set, id);
    } else {
        Ec2__EndpointGroup *group = VIEW(inventory, endpoint_group);

        group->group_id = id;
        group->group_name = inventory_find(inventory, id)->name;
        APPEND(inventory, view, group_set, group);
    }
}

void *endpoint_view(struct inventory *inventory, const Vpc__Resource *resource)
{
    const Vpc__Endpoint *endpoint = resource->endpoint;
    Ec2__VpcEndpoint *view = VIEW(inventory, vpc_endpoint);

    view->vpc_endpoint_id = resource->id;
    view->vpc_endpoint_type = UNCONST(endpoint->is_interface ? "Interface" : "Gateway");
    view->vpc_id = resource->vpc_id;
    view->owner_id = inventory->settings->account;
    view->service_name = endpoint->service_name;
    view->service_region = inventory->settings->region;
    view->state = UNCONST("available");
    view->policy_document = *endpoint->policy ? endpoint->policy : NULL;
    view->dns_options = VIEW(inventory, dns_options);
    view->ip_address_type = view->dns_options->dns_record_ip_type = UNCONST("ipv4");
    SET(view, private_dns_enabled, endpoint->private_dns);
    SET(view, requester_managed, false);
    SET_TIME(view, creation_timestamp, resource->created_ms);
    for (size_t i = 0; i < endpoint->n_attached_ids; i++)
        show_attached(inventory, endpoint->attached_ids[i], view);
    SHOW_TAGS(view, resource);
    return view;
}

/* ---- DescribeVpcEndpointServices */

static const struct filter_path service_filters[] = {
    {"service-name", "service_name"},
    {"service-type", "service_type.service_type"},
    {"service-region", "service_region"},
    {"owner", "owner"},
    {NULL, NULL},
};
static const struct listing_row services = {.filters = service_filters};

static void check_service_filters(struct check *check, size_t count, const void *filters)
{
    check_listing_filters(check, &services, count, filters);
}

const struct field_rule endpoint_service_rules[] = {
    {"service_name", .name = "ServiceNames", .max = NAMES_MAX},
    {"filter", .list = check_service_filters},
    {0},
};

static Ec2__ServiceDetail *service_view(struct inventory *inventory, const char *service,
                                        const char *type)
{
    Ec2__ServiceDetail *view = VIEW(inventory, service_detail);

    view->service_name = endpoint_service_name(inventory, service);
    view->service_id = inventory_text(inventory, "vpce-svc-%s", service);
    view->service_region = inventory->settings->region;
    view->owner = UNCONST("amazon");
    view->availability_zone_set = inventory->zones.names;
    view->n_availability_zone_set = inventory->zones.count;
    SET(view, vpc_endpoint_policy_supported, false);
    SET(view, acceptance_required, false);
    APPEND(inventory, view, service_type, VIEW(inventory, service_type_detail));
    view->service_type[0]->service_type = UNCONST(type);
    return view;
}

static void add_service(struct render *render, const Ec2__ServiceDetail *view)
{
    const Ec2__DescribeVpcEndpointServicesRequest *request = render->request;
    Ec2__DescribeVpcEndpointServicesResponse *response = render->response;

    if ((request->n_service_name > 0 &&
         !text_in_array(view->service_name, request->service_name, request->n_service_name)) ||
        !listing_passes(&services, request->n_filter, request->filter, &view->base))
        return;
    ADD(response, service_detail_set, (Ec2__ServiceDetail *)message_copy(&view->base));
    if (!text_in_array(view->service_name, response->service_name_set,
                       response->n_service_name_set))
        ADD(response, service_name_set, mem_string(view->service_name));
}

int render_describe_vpc_endpoint_services(struct render *render)
{
    scope(inventory_fini) struct inventory inventory = {.settings = render->settings};
    int r = zones_read(render->txn, &inventory.zones, NULL);

    if (r < 0)
        return err_up(r);
    for (const char *const *service = endpoint_services(&inventory); *service; service++)
        if (endpoint_has_gateway(*service))
            add_service(render, service_view(&inventory, *service, "Gateway"));
    for (const char *const *service = endpoint_services(&inventory); *service; service++)
        add_service(render, service_view(&inventory, *service, "Interface"));
    return ec2_finish_read(render, &(struct check){0});
}

/* ---- DescribePrefixLists */

static const struct filter_path prefix_list_filters[] = {
    {"prefix-list-id", "prefix_list_id"},
    {"prefix-list-name", "prefix_list_name"},
    {NULL, NULL},
};
static const struct listing_row prefix_lists = {.filters = prefix_list_filters};

static void check_list_filters(struct check *check, size_t count, const void *filters)
{
    check_listing_filters(check, &prefix_lists, count, filters);
}

const struct field_rule prefix_list_rules[] = {
    {"prefix_list_id", .text = check_prefix_list},
    {"filter", .list = check_list_filters},
    {0},
};

int render_describe_prefix_lists(struct render *render)
{
    const Ec2__DescribePrefixListsRequest *request = render->request;
    Ec2__DescribePrefixListsResponse *response = render->response;
    scope(inventory_fini) struct inventory inventory = {.settings = render->settings};
    Ec2__PrefixList *view = VIEW(&inventory, prefix_list);

    view->prefix_list_id = UNCONST(PREFIX_LIST_ID);
    view->prefix_list_name = endpoint_service_name(&inventory, PREFIX_LIST_SERVICE);
    APPEND(&inventory, view, cidr_set, UNCONST(PREFIX_LIST_CIDR));
    if (listing_passes(&prefix_lists, request->n_filter, request->filter, &view->base))
        ADD(response, prefix_list_set, (Ec2__PrefixList *)message_copy(&view->base));
    return ec2_finish_read(render, &(struct check){0});
}
