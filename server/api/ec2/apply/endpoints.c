/* Creates, changes and deletes VPC endpoints (inventory/endpoints.h). */
#include "server/api/ec2/inventory/endpoints.h"

#include <jansson.h>

#include "server/api/access.h"
#include "server/api/ec2/apply/change.h"
#include "server/api/ec2/describe/views.h"
#include "server/api/render.h"
#include "server/base/text.h"

enum { POLICY_BYTES_MAX = 2048, IDS_MAX = 50 };

/* The request members that attach resources to an endpoint, or detach them. */
static const struct id_list {
    const char *member;
    enum kind kind;
    bool detaches;
} id_lists[] = {
    {"remove_route_table_id", KIND_ROUTE_TABLE, true},
    {"remove_subnet_id", KIND_SUBNET, true},
    {"remove_security_group_id", KIND_GROUP, true},
    {"add_route_table_id", KIND_ROUTE_TABLE, false},
    {"add_subnet_id", KIND_SUBNET, false},
    {"add_security_group_id", KIND_GROUP, false},
    {"route_table_id", KIND_ROUTE_TABLE, false},
    {"subnet_id", KIND_SUBNET, false},
    {"security_group_id", KIND_GROUP, false},
};

/* ---- validation */

/* In a policy, a list of one value means that value. */
static const json_t *single(const json_t *object, const char *key)
{
    const json_t *value = json_object_get(object, key);

    return json_array_size(value) == 1 ? json_array_get(value, 0) : value;
}

static bool has(const json_t *object, const char *key, const char *value)
{
    return text_equals(json_string_value(single(object, key)), value);
}

static bool allows_everything(const char *policy)
{
    json_t *document = json_loads(policy, JSON_REJECT_DUPLICATES, NULL);
    const json_t *statement = single(document, "Statement");
    bool allows =
        json_object_size(statement) == (single(statement, "Sid") ? 5 : 4) &&
        has(statement, "Effect", "Allow") && has(statement, "Action", "*") &&
        has(statement, "Resource", "*") &&
        (has(statement, "Principal", "*") || has(single(statement, "Principal"), "AWS", "*"));

    json_decref(document);
    return allows;
}

static bool is_default_policy(const char *policy)
{
    return !*policy || allows_everything(policy);
}

#define IDS .name = "A list of ids", .max = IDS_MAX

const struct field_rule vpc_endpoint_rules[] = {
    {"vpc_endpoint_id", .only = "DeleteVpcEndpoints", REQUIRED},
    {"vpc_endpoint_id", .only = "DeleteVpcEndpoints", .name = "VpcEndpointIds", .max = IDS_MAX},
    {"service_name", REQUIRED},
    {"vpc_endpoint_type", .choices = CHOICES("Gateway", "Interface"),
     .error = "VpcEndpointType other than Gateway and Interface is not supported by Cais."},
    {"route_table_id", IDS},
    {"subnet_id", IDS},
    {"security_group_id", IDS},
    {"add_route_table_id", IDS},
    {"add_subnet_id", IDS},
    {"add_security_group_id", IDS},
    {"remove_route_table_id", IDS},
    {"remove_subnet_id", IDS},
    {"remove_security_group_id", IDS},
    {"ip_address_type", ONLY("ipv4")},
    {"dns_options",
     .rules = RULES({"dns_record_ip_type", .name = "DnsOptions.DnsRecordIpType", ONLY("ipv4")})},
    {"policy_document", .max = POLICY_BYTES_MAX, .valid = is_default_policy,
     .error = "A PolicyDocument other than full access is not supported by Cais, because calls do "
              "not pass through the endpoint. Restrict the tasks' roles instead."},
    {0},
};

/* ---- changes */

static void apply_list(struct ec2_change *c, const Vpc__Resource *resource,
                       const struct id_list *list)
{
    char **ids = NULL;
    size_t count = request_list(c->request, list->member, &ids);

    if (count > 0 && resource->endpoint->is_interface == (list->kind == KIND_ROUTE_TABLE))
        check_named(&c->check, "InvalidParameter", "An endpoint of this type cannot have a %s.",
                    kinds[list->kind].noun);
    for (size_t i = 0; i < count && change_find_in_same_vpc(c, list->kind, ids[i], resource); i++) {
        endpoint_detach(resource->endpoint, ids[i]);
        if (!list->detaches)
            APPEND(c->inventory, resource->endpoint, attached_ids, ids[i]);
    }
}

/* `policy` and `private_dns` are NULL to leave them unchanged. */
static int configure(struct ec2_change *c, const Vpc__Resource *resource, char *policy,
                     const protobuf_c_boolean *private_dns)
{
    Vpc__Endpoint *endpoint = resource->endpoint;

    for (size_t i = 0; i < sizeof id_lists / sizeof *id_lists; i++)
        apply_list(c, resource, &id_lists[i]);
    check_count(&c->check, "An endpoint's route tables, subnets and groups",
                endpoint->n_attached_ids, IDS_MAX);
    if (policy)
        endpoint->policy = policy;
    if (private_dns)
        endpoint->private_dns = *private_dns;
    if (endpoint->private_dns && !endpoint->is_interface)
        check_named(&c->check, "InvalidParameter",
                    "PrivateDnsEnabled needs an Interface endpoint.");
    return c->check.problem ? APPLY_REFUSED : 0;
}

static bool is_offered(struct inventory *inventory, const Vpc__Endpoint *endpoint)
{
    for (const char *const *service = endpoint_services(inventory); *service; service++)
        if (same(endpoint_service_name(inventory, *service), endpoint->service_name))
            return endpoint->is_interface || endpoint_has_gateway(*service);
    return false;
}

static int create(struct ec2_change *c, const Ec2__CreateVpcEndpointRequest *request,
                  Vpc__Resource **out)
{
    const Vpc__Resource *vpc = change_find(c, KIND_VPC, request->vpc_id);
    Vpc__Endpoint *endpoint = inventory_message(c->inventory, &vpc__endpoint__descriptor);

    if (!vpc)
        return APPLY_REFUSED;
    endpoint->service_name = request->service_name;
    endpoint->private_dns = endpoint->is_interface =
        text_equals(request->vpc_endpoint_type, "Interface");
    if (!is_offered(c->inventory, endpoint))
        return change_refuse(c, "InvalidServiceName",
                             "The Vpc Endpoint Service '" QUOTED
                             "' does not exist with this type. DescribeVpcEndpointServices lists "
                             "those that Cais serves.",
                             request->service_name);
    if (endpoint->is_interface && request->n_security_group_id == 0)
        APPEND(c->inventory, endpoint, attached_ids, vpc->group_id);
    *out = change_create_resource(c, KIND_ENDPOINT, vpc->id);
    (*out)->endpoint = endpoint;
    (*out)->created_ms = c->a->now_ms;
    return configure(c, *out, request->policy_document, OPTIONAL(request, private_dns_enabled));
}

int change_create_vpc_endpoint(struct ec2_change *c, const void *message)
{
    const Ec2__CreateVpcEndpointRequest *request = message;
    Ec2__CreateVpcEndpointResponse *response = c->response;
    Vpc__Resource *resource;
    int r = change_find_by_client_token(c, KIND_ENDPOINT, &resource);

    if (r == 0 && !resource)
        r = create(c, request, &resource);
    if (r != 0)
        return out_up(r);
    response->vpc_endpoint = view_of(c->inventory, resource);
    response->client_token = request->client_token;
    return 0;
}

int change_modify_vpc_endpoint(struct ec2_change *c, const void *message)
{
    const Ec2__ModifyVpcEndpointRequest *request = message;
    Ec2__ModifyVpcEndpointResponse *response = c->response;
    const Vpc__Resource *resource = change_find(c, KIND_ENDPOINT, request->vpc_endpoint_id);

    if (!resource)
        return APPLY_REFUSED;
    SET(response, return_, true);
    return configure(c, resource, request->reset_policy ? UNCONST("") : request->policy_document,
                     OPTIONAL(request, private_dns_enabled));
}

static Ec2__UnsuccessfulItem *not_found(struct inventory *inventory, char *id)
{
    Ec2__UnsuccessfulItem *item = VIEW(inventory, unsuccessful_item);

    item->resource_id = id;
    item->error = VIEW(inventory, unsuccessful_item_error);
    item->error->code = UNCONST("InvalidVpcEndpoint.NotFound");
    item->error->message = UNCONST("The VPC endpoint does not exist.");
    return item;
}

int change_delete_vpc_endpoints(struct ec2_change *c, const void *message)
{
    const Ec2__DeleteVpcEndpointsRequest *request = message;
    Ec2__DeleteVpcEndpointsResponse *response = c->response;

    for (size_t i = 0; i < request->n_vpc_endpoint_id; i++) {
        char *id = request->vpc_endpoint_id[i];
        const Vpc__Resource *resource = inventory_find(c->inventory, id);

        if (resource && resource->endpoint)
            inventory_remove(c->inventory, resource);
        else
            APPEND(c->inventory, response, unsuccessful, not_found(c->inventory, id));
    }
    return 0;
}
