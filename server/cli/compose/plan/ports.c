/* Published ports: listeners of the project's load balancers, or ports of the tasks' workers. */
#include "proto/limits/ecs.h"
#include "server/api/elbv2/targets.h"
#include "server/base/crc32c.h"
#include "server/base/number.h"
#include "server/base/text.h"
#include "server/cli/compose/plan/translate.h"
#include "server/cli/reply.h"
#include "server/model/task/docker_labels.h"
#include "server/model/task/task_network.h"

enum {
    FIRST_CHOSEN_PORT = 20000,
    CHOSEN_PORTS = 10000,
    LISTENERS_MAX = 50,
};

static void append_once(json_t *object, const char *key, json_t *item)
{
    if (!array_contains(ensure_array(object, key), item))
        append_packed(object, key, "O", item);
}

static void add_mapping(struct project *project, struct plan_service *service, const char *protocol,
                        int port)
{
    append_once(service->container, "portMappings",
                pool_pack(project, "{s:i, s:s}", "containerPort", port, "protocol", protocol));
}

/* Admit any client, or else the load balancer nodes, which are in the default security group. */
static void admit(struct compose_plan *plan, struct plan_service *service, const char *protocol,
                  int port, bool anyone)
{
    struct project *project = plan->project;
    json_t *group = plan_join_group(plan, service,
                                    pool_format(project, "compose-ports:%s%s", service->ecs_name,
                                                service->is_one_off ? ONE_OFF_SUFFIX : ""));

    add_mapping(project, service, protocol, port);
    append_once(group, "Ingress",
                pool_pack(project, "{s:s, s:i, s:i, s:[{s:s}]}", "IpProtocol", protocol, "FromPort",
                          port, "ToPort", port, anyone ? "IpRanges" : "Groups",
                          anyone ? "CidrIp" : "GroupId", anyone ? "0.0.0.0/0" : DEFAULT_GROUP_ID));
}

json_t *plan_target_group(struct compose_plan *plan, struct plan_service *service,
                          const char *purpose, const char *protocol, int port)
{
    struct project *project = plan->project;
    const char *name = pool_format(
        project, "%s-%s", plan_balancer_name(project),
        pool_digest(project, pool_pack(project, "[s, s, s]", service->name, purpose, protocol), 8));
    json_t *group = plan_resource(plan, KIND_TARGET_GROUP, name,
                                  pool_pack(project, "{s:s, s:i, s:s}", "Protocol", protocol,
                                            "Port", port, "HealthCheckPort", CHECKED_BY_TASK));

    if (strcmp(protocol, "UDP") != 0)
        admit(plan, service, "tcp", port, false);
    if (strstr(protocol, "UDP"))
        admit(plan, service, "udp", port, false);
    append_once(service->request, "loadBalancers",
                pool_pack(project, "{s:O, s:s, s:i}", "targetGroupArn", group, "containerName",
                          text_at(service->container, "name"), "containerPort", port));
    if (json_array_size(value_at(service->request, "loadBalancers")) >
        LIMIT_UNCHECKED_LOAD_BALANCERS)
        refuse(plan, service->model, "ports",
               "a service may publish %u ports; use network_mode: host for more",
               LIMIT_UNCHECKED_LOAD_BALANCERS);
    json_object_set_new(service->request, "healthCheckGracePeriodSeconds", json_integer(0));
    return pool_pack(project, "[{s:s, s:O}]", "Type", "forward", "TargetGroupArn", group);
}

static bool is_on_host(const json_t *port)
{
    return text_equals(text_at(port, "mode"), "host");
}

/* Listeners open at all of the nodes' addresses, which only in a lab are loopback addresses. */
static bool may_publish(struct compose_plan *plan, json_t *port)
{
    const char *address = take_text(plan, port, "host_ip");

    if (!address || strcmp(address, "0.0.0.0") == 0 || strcmp(address, "::") == 0)
        return true;
    if (!text_starts_with(address, "127.") && strcmp(address, "::1") != 0) {
        if (is_on_host(port))
            refuse(plan, port, "host_ip", "mode: host publishes at the worker's address: remove %s",
                   address);
        else
            warn(plan, port, "host_ip",
                 "the port is open at the addresses of all load balancer nodes, and not only at %s",
                 address);
        set_text(plan->node_addresses, address, origin_at(plan, port, "host_ip"));
        return true;
    }
    if (plan->is_lab)
        return true;
    warn(plan, port, "host_ip",
         "port %lld is not published, because other machines could reach it; remove %s to "
         "allow that",
         reply_number(port, "target"), address);
    return false;
}

/* Return the number at which a port is published, or 0 after an error. */
static int published_of(struct compose_plan *plan, const struct plan_service *service, json_t *port)
{
    const char *text = text_at(port, "published"), *rest;
    const json_int_t target = reply_number(port, "target");
    uint64_t number = 0;

    rest = text ? number_scan(text, 0, UINT16_MAX, &number) : "";
    if (!rest || (*rest && *rest != '-') || target < 1 || target > UINT16_MAX) {
        refuse(plan, port, NULL, "a port must be a number from 1 to 65535");
        return 0;
    }
    if (number > 0 && *rest)
        note(plan, port, "published", "the first port of the range serves all tasks");
    if (number > 0)
        return (int)number;
    text = pool_format(plan->project, "%s %lld", service->ecs_name, target);
    return FIRST_CHOSEN_PORT + (int)(crc32c(0, text, strlen(text)) % CHOSEN_PORTS);
}

/* Return the protocol of a port's listener. */
static const char *take_protocol(struct compose_plan *plan, json_t *port)
{
    const char *transport = take_text(plan, port, "protocol"),
               *application = take_text(plan, port, "app_protocol");
    const char *protocol = strcmp(transport, "udp") == 0 ? "UDP" : "TCP";

    if (strcasecmp(transport, protocol) != 0)
        refuse(plan, port, "protocol", "must be tcp or udp");
    if (application && strcasecmp(application, "http") == 0 && strcmp(protocol, "TCP") == 0 &&
        !is_on_host(port)) {
        warn(plan, port, "app_protocol", "tasks must respond to any request within 60 s");
        return "HTTP";
    }
    take_with_note(plan, port, "app_protocol",
                   "the traffic is forwarded unchanged; only http selects another listener");
    return protocol;
}

static void add_host_port(struct compose_plan *plan, struct plan_service *service, json_t *port,
                          bool is_udp, int published)
{
    struct project *project = plan->project;
    const char *transport = is_udp ? "udp" : "tcp";
    const char *others = json_string_value(
        json_object_get(value_at(service->container, "dockerLabels"), HOST_PORTS_LABEL));
    const int target = (int)reply_number(port, "target");
    json_t *address = pool_pack(project, "{s:i, s:s}", "port", published, "protocol", transport);

    if (array_contains(service->host_ports, address))
        refuse(plan, port, NULL, "port %d is published twice", published);
    else if (json_array_size(service->host_ports) == LIMIT_PORT_MAPPINGS)
        refuse(plan, service->model, "ports",
               "a service may publish %u ports with mode: host; use network_mode: host for more",
               LIMIT_PORT_MAPPINGS);
    if (project_failed(project))
        return;
    project_set_origin(project, address, NULL, origin_at(plan, port, NULL));
    json_array_append(service->host_ports, address);
    admit(plan, service, transport, target, true);
    plan_label(service, HOST_PORTS_LABEL,
               pool_format(project, "%s%s%d:%d/%s", others ? others : "", others ? "," : "",
                           published, target, transport));
}

/* Add a port to a map from published numbers to listeners. TCP and UDP share one. */
static void collect_port(struct compose_plan *plan, struct plan_service *service, json_t *port,
                         json_t *listeners)
{
    const char *protocol = take_protocol(plan, port);
    const int published = may_publish(plan, port) ? published_of(plan, service, port) : 0;
    const char *name = pool_format(plan->project, "%d", published);
    json_t *listener = json_object_get(listeners, name);

    take(plan, port, "target");
    take(plan, port, "published");
    take(plan, port, "mode");
    if (is_on_host(port)) {
        if (published > 0)
            add_host_port(plan, service, port, strcmp(protocol, "UDP") == 0, published);
        return;
    }
    if (!text_equals(text_at(port, "mode"), "ingress"))
        warn(plan, port, "mode",
             "the port is published by the load balancer, which hides the clients' addresses");
    if (json_object_get(plan->resources[KIND_LISTENER], name) ||
        (listener && !json_equal(value_at(listener, "port.target"), value_at(port, "target"))))
        refuse(plan, port, NULL, "port %d is published twice", published);
    else if (listener &&
             (strcmp(protocol, "HTTP") == 0) != text_equals(text_at(listener, "protocol"), "HTTP"))
        refuse(plan, port, NULL, "port %d is published both with and without app_protocol: http",
               published);
    else if (listener && !text_equals(text_at(listener, "protocol"), protocol))
        set_text(listener, "protocol", "TCP_UDP");
    else if (published > 0)
        json_object_set_new(listeners, name,
                            json_pack("{s:s, s:O}", "protocol", protocol, "port", port));
}

int plan_main_port(const struct plan_service *service)
{
    const json_t *first = array_find(value_at(service->model, "ports"), "protocol", "tcp");
    uint64_t number = 0;

    if (first)
        return (int)reply_number(first, "target");
    foreach_item (item, value_at(service->model, "expose"))
        if (!strstr(json_string_value(item), "udp") &&
            number_scan(json_string_value(item), 1, UINT16_MAX, &number))
            break;
    return (int)number;
}

static void add_listener(struct compose_plan *plan, struct plan_service *service, const char *name,
                         const json_t *found)
{
    struct project *project = plan->project;
    const char *protocol = text_at(found, "protocol");
    json_t *port = value_at(found, "port");
    const int published = (int)number_prefix(name), target = (int)reply_number(port, "target");
    const bool is_http = strcmp(protocol, "HTTP") == 0;
    const char *balancer = is_http ? plan_http_balancer_name(project) : plan_balancer_name(project);
    json_t *listener = pool_pack(
        project, "{s:O, s:s, s:i, s:O}", "LoadBalancerArn",
        plan_resource(plan, KIND_BALANCER, balancer,
                      pool_pack(project, "{s:s}", "Type", is_http ? "application" : "network")),
        "Protocol", protocol, "Port", published, "DefaultActions",
        plan_target_group(plan, service, name, protocol, target));

    project_set_origin(project, listener, NULL, origin_at(plan, port, NULL));
    plan_resource(plan, KIND_LISTENER, name, listener);
    if (json_object_size(plan->resources[KIND_LISTENER]) > LISTENERS_MAX)
        refuse(plan, service->model, "ports", "a project may publish %d ports", LISTENERS_MAX);
    json_array_append_new(service->addresses, json_pack("{s:s, s:i, s:s}", "scheme",
                                                        is_http                        ? "http"
                                                        : strcmp(protocol, "UDP") == 0 ? "udp"
                                                                                       : "tcp",
                                                        "port", published, "balancer", balancer));
}

/* Collect the ports that have a published number, or the others. Nobody can rely on the number of
 * the latter, so they give way at the limit. */
static void collect_ports(struct compose_plan *plan, struct plan_service *service, bool numbered,
                          json_t *listeners)
{
    foreach_item (port, take(plan, service->model, "ports")) {
        const size_t count = json_object_size(listeners);

        if ((value_at(port, "published") != NULL) != numbered)
            continue;
        take_with_note(plan, port, "name", "is not stored: ports are listed by number");
        if (count > LIMIT_UNCHECKED_LOAD_BALANCERS)
            take_all(plan, port, NULL); /* plan_target_group() refuses the service. */
        else if (count == LIMIT_UNCHECKED_LOAD_BALANCERS && !numbered)
            warn(plan, take_all(plan, port, NULL), NULL,
                 "only other services reach port %lld, because a service may publish %u ports",
                 reply_number(port, "target"), LIMIT_UNCHECKED_LOAD_BALANCERS);
        else
            collect_port(plan, service, port, listeners);
    }
}

void plan_ports(struct compose_plan *plan, struct plan_service *service)
{
    json_t *listeners = pool_pack(plan->project, "{}");
    const int main_port = plan_main_port(service);
    const bool is_closed = service->is_job && !service->is_one_off;

    take(plan, service->model, "expose"); /* As in Docker, all ports are open within a network. */
    if (is_closed || !value_at(service->request, "networkConfiguration")) {
        take_with_warning(plan, service->model, "ports",
                          is_closed ? "a service that runs once publishes no ports"
                                    : "has no effect with this network_mode, as in Docker");
        return;
    }
    if (main_port != 0 && !service->is_job) /* The virtual address waits for it. */
        add_mapping(plan->project, service, "tcp", main_port);
    collect_ports(plan, service, true, listeners);
    collect_ports(plan, service, false, listeners);
    foreach_member (listener, listeners)
        add_listener(plan, service, listener.key, listener.value);
}
