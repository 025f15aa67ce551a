/* Resolves a serviceConnectConfiguration: fills in ECS's defaults, and finds the named ports. */
#include <string.h>

#include "server/api/ecs/connect/connect.h"
#include "server/api/render.h"
#include "server/base/fnv.h"
#include "server/base/mem.h"
#include "server/model/task/service_connect.h"

enum { HTTP_IDLE_S = 300, TCP_IDLE_S = 3600, REQUEST_S = 15 }; /* ECS's defaults. */

/* An endpoint that is removed and recreated gets the same number, so clients that knew the old one
 * find the new one. */
static uint64_t registry_seq_of(uint64_t namespace_seq, const char *discovery_name)
{
    return fnv_text_nocase(namespace_seq, discovery_name);
}

bool connect_same_alias(const State__Endpoint *one, const State__Endpoint *other)
{
    return one->port == other->port && strcasecmp(one->dns_name, other->dns_name) == 0;
}

const State__Endpoint *connect_endpoint(const State__Connect *connect, uint64_t registry_seq)
{
    for (size_t i = 0; connect && i < connect->n_endpoints; i++)
        if (connect->endpoints[i]->registry_seq == registry_seq)
            return connect->endpoints[i];
    return NULL;
}

struct named_port {
    const Ecs__ContainerDefinition *container;
    const Ecs__PortMapping *mapping;
};

/* Return how many port mappings have this name. *out receives the first. */
static size_t find_port(const Ecs__RegisterTaskDefinitionRequest *definition, const char *name,
                        struct named_port *out)
{
    size_t count = 0;

    for (size_t i = 0; name && i < definition->n_container_definitions; i++) {
        const Ecs__ContainerDefinition *container = definition->container_definitions[i];

        for (size_t j = 0; j < container->n_port_mappings; j++) {
            const Ecs__PortMapping *mapping = container->port_mappings[j];

            if (mapping->name && strcmp(mapping->name, name) == 0 && count++ == 0)
                *out = (struct named_port){container, mapping};
        }
    }
    return count;
}

static State__EndpointProtocol protocol_of(const Ecs__PortMapping *mapping)
{
    if (!mapping->has_app_protocol)
        return STATE__ENDPOINT_PROTOCOL__ENDPOINT_TCP;
    return mapping->app_protocol == ECS__APPLICATION_PROTOCOL__VALUE__http
               ? STATE__ENDPOINT_PROTOCOL__ENDPOINT_HTTP
               : STATE__ENDPOINT_PROTOCOL__ENDPOINT_HTTP2;
}

static void set_timeouts(State__Endpoint *endpoint, const Ecs__TimeoutConfiguration *config)
{
    bool is_tcp = endpoint->protocol == STATE__ENDPOINT_PROTOCOL__ENDPOINT_TCP;

    endpoint->idle_timeout_s = is_tcp ? TCP_IDLE_S : HTTP_IDLE_S;
    endpoint->request_timeout_s = is_tcp ? 0 : REQUEST_S;
    if (config && config->has_idle_timeout_seconds)
        endpoint->idle_timeout_s = (uint32_t)config->idle_timeout_seconds;
    if (config && config->has_per_request_timeout_seconds)
        endpoint->request_timeout_s = (uint32_t)config->per_request_timeout_seconds;
}

static State__Endpoint *endpoint_new(const Ecs__ServiceConnectService *config,
                                     const State__Namespace *namespace_record,
                                     struct named_port port)
{
    const Ecs__ServiceConnectClientAlias *alias =
        config->n_client_aliases > 0 ? config->client_aliases[0] : NULL;
    State__Endpoint *endpoint = mem_new(State__Endpoint);

    state__endpoint__init(endpoint);
    endpoint->discovery_name = mem_string(connect_discovery_name(config));
    endpoint->registry_seq = registry_seq_of(namespace_record->seq, endpoint->discovery_name);
    endpoint->is_default_name = !alias || !alias->dns_name || !*alias->dns_name;
    endpoint->dns_name = endpoint->is_default_name
                             ? mem_format("%s.%s", endpoint->discovery_name, namespace_record->name)
                             : mem_string(alias->dns_name);
    endpoint->port = (uint32_t)(alias ? alias->port : port.mapping->container_port);
    endpoint->protocol = protocol_of(port.mapping);
    endpoint->container = mem_string(port.container->name);
    endpoint->container_port = (uint32_t)port.mapping->container_port;
    set_timeouts(endpoint, config->timeout);
    return endpoint;
}

/* ---- checks. Each returns NULL, or an error message that the caller frees. */

static char *check_endpoint(const State__Connect *earlier, const State__Endpoint *endpoint)
{
    if (!connect_is_discovery_name(endpoint->discovery_name) ||
        !connect_is_dns_name(endpoint->dns_name))
        return mem_format(
            "%.200s is not a DNS name: give the endpoint a clientAlias with a dnsName.",
            endpoint->dns_name);
    if (endpoint->protocol == STATE__ENDPOINT_PROTOCOL__ENDPOINT_TCP &&
        endpoint->request_timeout_s != 0)
        return mem_format("perRequestTimeoutSeconds can not be set for %s: its port mapping has no "
                          "appProtocol.",
                          endpoint->discovery_name);
    if (connect_endpoint(earlier, endpoint->registry_seq))
        return mem_format("The discoveryName %s is used twice.", endpoint->discovery_name);
    for (size_t i = 0; i < earlier->n_endpoints; i++)
        if (connect_same_alias(earlier->endpoints[i], endpoint))
            return mem_format("The clientAlias %s:%u is used twice.", endpoint->dns_name,
                              endpoint->port);
    return NULL;
}

static char *add_endpoint(State__Connect *connect, const Ecs__ServiceConnectService *config,
                          const State__Namespace *namespace_record,
                          const Ecs__RegisterTaskDefinitionRequest *definition)
{
    const char *name = config->port_name ? config->port_name : "";
    struct named_port port = {0};
    size_t count = find_port(definition, config->port_name, &port);
    State__Endpoint *endpoint;
    char *problem;

    if (count == 0)
        return mem_format("portName(%.64s) does not refer to any named PortMapping in the "
                          "container definitions.",
                          name);
    if (count > 1)
        return mem_format("portName(%.64s) refers to several port mappings.", name);
    if (port.mapping->container_port <= 0 || port.container->disable_networking ||
        (port.mapping->has_protocol &&
         port.mapping->protocol == ECS__TRANSPORT_PROTOCOL__VALUE__udp))
        return mem_format("portName(%.64s) must refer to a single TCP port of a container with a "
                          "network.",
                          name);
    endpoint = endpoint_new(config, namespace_record, port);
    problem = check_endpoint(connect, endpoint);
    ADD(connect, endpoints, endpoint);
    return problem;
}

static char *check_definition(const Ecs__RegisterTaskDefinitionRequest *definition)
{
    if (definition->has_network_mode &&
        definition->network_mode != ECS__NETWORK_MODE__VALUE__awsvpc &&
        definition->network_mode != ECS__NETWORK_MODE__VALUE__bridge)
        return mem_string("Service Connect needs the networkMode awsvpc or bridge.");
    for (size_t i = 0; i < definition->n_container_definitions; i++) {
        const char *name = definition->container_definitions[i]->name;

        if (name && strcmp(name, CONNECT_PROXY) == 0)
            return mem_string("The container name " CONNECT_PROXY
                              " is reserved for Service Connect's proxy.");
    }
    return NULL;
}

char *connect_resolve(const Ecs__ServiceConnectConfiguration *config,
                      const State__Namespace *namespace_record,
                      const Ecs__RegisterTaskDefinitionRequest *definition, State__Connect **out)
{
    scope(connect_free) State__Connect *connect = mem_new(State__Connect);
    char *problem = check_definition(definition);

    state__connect__init(connect);
    connect->namespace_seq = namespace_record->seq;
    for (size_t i = 0; i < config->n_services && !problem; i++)
        problem = add_endpoint(connect, config->services[i], namespace_record, definition);
    if (!problem)
        *out = steal(connect);
    return problem;
}
