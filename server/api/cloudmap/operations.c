#include "proto/discovery.pb-c.h"
#include "server/api/cloudmap/api.h"
#include "server/api/operation.h"

#define OPERATION(Name, name)                                                                      \
    &discovery_api, "Route53AutoNaming_v20170314." #Name,                                          \
        &discovery__##name##_request__descriptor, &discovery__##name##_response__descriptor

static const struct operation operations[] = {
    {OPERATION(CreateHttpNamespace, create_http_namespace), validate_create_http_namespace,
     render_managed, .kind = OPERATION_CHANGES, .grows = true},
    {OPERATION(CreatePrivateDnsNamespace, create_private_dns_namespace),
     validate_create_private_dns_namespace, render_managed, .kind = OPERATION_CHANGES,
     .grows = true},
    {OPERATION(UpdateHttpNamespace, update_http_namespace), validate_update_http_namespace,
     render_managed, .kind = OPERATION_CHANGES},
    {OPERATION(UpdatePrivateDnsNamespace, update_private_dns_namespace),
     validate_update_private_dns_namespace, render_managed, .kind = OPERATION_CHANGES},
    {OPERATION(DeleteNamespace, delete_namespace), validate_id_only, render_managed,
     .kind = OPERATION_CHANGES},
    {OPERATION(CreateService, create_service), validate_create_registry, render_managed,
     .kind = OPERATION_CHANGES, .grows = true},
    {OPERATION(UpdateService, update_service), validate_update_registry, render_managed,
     .kind = OPERATION_CHANGES},
    {OPERATION(DeleteService, delete_service), validate_id_only, render_managed,
     .kind = OPERATION_CHANGES},
    {OPERATION(RegisterInstance, register_instance), validate_register_instance, render_managed,
     .kind = OPERATION_CHANGES, .grows = true},
    {OPERATION(DeregisterInstance, deregister_instance), validate_one_instance, render_managed,
     .kind = OPERATION_CHANGES},
    {OPERATION(UpdateInstanceCustomHealthStatus, update_instance_custom_health_status),
     validate_custom_health, render_managed, .kind = OPERATION_CHANGES},
    {OPERATION(TagResource, tag_resource), validate_discovery_tag, render_managed,
     .kind = OPERATION_CHANGES},
    {OPERATION(UntagResource, untag_resource), validate_discovery_arn_only, render_managed,
     .kind = OPERATION_CHANGES},
    {OPERATION(GetNamespace, get_namespace), validate_id_only, render_get_namespace,
     .kind = OPERATION_READS},
    {OPERATION(ListNamespaces, list_namespaces), validate_list_namespaces, render_list_namespaces,
     .kind = OPERATION_READS},
    {OPERATION(GetService, get_service), validate_id_only, render_get_registry,
     .kind = OPERATION_READS},
    {OPERATION(ListServices, list_services), validate_list_registries, render_list_registries,
     .kind = OPERATION_READS},
    {OPERATION(GetInstance, get_instance), validate_one_instance, render_get_instance,
     .kind = OPERATION_READS},
    {OPERATION(ListInstances, list_instances), validate_list_instances, render_list_instances,
     .kind = OPERATION_READS},
    {OPERATION(GetInstancesHealthStatus, get_instances_health_status),
     validate_get_instances_health_status, render_get_instances_health_status,
     .kind = OPERATION_READS},
    {OPERATION(DiscoverInstances, discover_instances), validate_discover_instances,
     render_discover_instances, .kind = OPERATION_READS, .access = access_discover_instances},
    {OPERATION(GetOperation, get_operation), validate_get_operation, render_get_operation,
     .kind = OPERATION_READS, .access = access_discovery_operation},
    {OPERATION(ListTagsForResource, list_tags_for_resource), validate_discovery_arn_only,
     render_list_discovery_tags, .kind = OPERATION_READS},
};

static const struct error_row errors[] = {
    {NULL, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER, "InvalidInput"},
};

static const struct command_row commands[] = {
    {COMMAND__COMMAND__BODY_CHANGE_DISCOVERY, apply_change_discovery},
};

static const struct record_row records[] = {
    {TABLE_NAMESPACE, &state__namespace__descriptor},
    {TABLE_REGISTRY, &state__registry__descriptor},
};

const struct api_definition discovery_api = {
    .service = "servicediscovery",
    .target = "Route53AutoNaming_v20170314.",
    .prefix = "Route53AutoNaming_v20170314.",
    .access = access_discovery,
    API_ROWS(operations, operation_count),
    API_ROWS(errors, error_count),
    API_ROWS(commands, command_count),
    API_ROWS(records, record_count),
    .check = check_discovery,
};
