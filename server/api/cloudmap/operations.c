#include "proto/discovery.pb-c.h"
#include "server/api/cloudmap/api.h"
#include "server/api/cloudmap/tables.h"

#define OPERATION(Name, name)                                                                      \
    .api = &discovery_api, "Route53AutoNaming_v20170314." #Name,                                   \
    &discovery__##name##_request__descriptor, &discovery__##name##_response__descriptor
#define READ(Name, name) .kind = OPERATION_READS, OPERATION(Name, name)
#define CHANGE(Name, name)                                                                         \
    .kind = OPERATION_CHANGES, .render = render_managed, OPERATION(Name, name)

static const struct operation operations[] = {
    {CHANGE(CreateHttpNamespace, create_http_namespace), .grows = true},
    {CHANGE(CreatePrivateDnsNamespace, create_private_dns_namespace), .grows = true},
    {CHANGE(UpdateHttpNamespace, update_http_namespace)},
    {CHANGE(UpdatePrivateDnsNamespace, update_private_dns_namespace)},
    {CHANGE(DeleteNamespace, delete_namespace)},
    {CHANGE(CreateService, create_service), .grows = true},
    {CHANGE(UpdateService, update_service)},
    {CHANGE(DeleteService, delete_service)},
    {CHANGE(RegisterInstance, register_instance), .grows = true},
    {CHANGE(DeregisterInstance, deregister_instance)},
    {CHANGE(UpdateInstanceCustomHealthStatus, update_instance_custom_health_status)},
    {CHANGE(TagResource, tag_resource)},
    {CHANGE(UntagResource, untag_resource)},
    {READ(GetNamespace, get_namespace), .render = render_get_namespace},
    {READ(ListNamespaces, list_namespaces), .render = render_list_namespaces},
    {READ(GetService, get_service), .render = render_get_registry},
    {READ(ListServices, list_services), .render = render_list_registries},
    {READ(GetInstance, get_instance), .render = render_get_instance},
    {READ(ListInstances, list_instances), .render = render_list_instances},
    {READ(GetInstancesHealthStatus, get_instances_health_status),
     .render = render_get_instances_health_status},
    {READ(DiscoverInstances, discover_instances), .render = render_discover_instances,
     .access = access_discover_instances},
    {READ(GetOperation, get_operation), .render = render_get_operation,
     .access = access_discovery_operation},
    {READ(ListTagsForResource, list_tags_for_resource), .render = render_list_discovery_tags},
};

static const struct error_row errors[] = {
    {NULL, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER, "InvalidInput"},
};

static const struct command_row commands[] = {
    {COMMAND__COMMAND__BODY_CHANGE_DISCOVERY, apply_change_discovery},
};

const struct api_definition discovery_api = {
    .service = "servicediscovery",
    .target = "Route53AutoNaming_v20170314.",
    .prefix = "Route53AutoNaming_v20170314.",
    .access = access_discovery,
    API_ROWS(operations, operation_count),
    API_ROWS(errors, error_count),
    API_ROWS(commands, command_count),
    API_TABLES(&namespace_table, &registry_table),
    .rules = discovery_rules,
    .invalid = COMMAND__ERROR_CODE__ERROR_INVALID_INPUT,
    .bad_token = "NextToken is not valid for this operation.",
    .check = check_discovery,
};
