/*
 * Networks and names.
 *
 * A security group's resource has its rules in `Ingress` and `Egress`, each with one peer, and is
 * `shared` if other projects may use it. A name's resource has its `type`, and a CNAME's `target`.
 */
#include <ctype.h>

#include "base/mem.h"
#include "base/text.h"
#include "proto/limits/ecs.h"
#include "server/api/cloudmap/names.h"
#include "server/cli/compose/plan/translate.h"

#define ANY_SUBNET "subnet-00000000" /* An id from AWS stands for every zone's default subnet. */

json_t *plan_join_group(struct compose_plan *plan, struct plan_service *service, const char *name)
{
    json_t *network = ensure_object(ensure_object(service->request, "networkConfiguration"),
                                    "awsvpcConfiguration");
    json_t *groups = ensure_array(network, "securityGroups");
    json_t *reference = plan_resource(plan, KIND_SECURITY_GROUP, name, NULL);

    json_object_set_new(network, "subnets", json_pack("[s]", ANY_SUBNET));
    if (!array_contains(groups, reference) && json_array_size(groups) == LIMIT_SECURITY_GROUPS)
        refuse(plan, service->model, "networks",
               "a service may have 5 networks, or 4 if it publishes ports");
    else if (!array_contains(groups, reference))
        json_array_append(groups, reference);
    return ensure_object(plan->resources[KIND_SECURITY_GROUP], name);
}

static void take_network_settings(struct compose_plan *plan, json_t *network)
{
    const char *driver = take_text(plan, network, "driver");

    if (driver && strcmp(driver, "bridge") != 0 && strcmp(driver, "overlay") != 0)
        refuse(plan, network, "driver", "must be bridge or overlay");
    take(plan, network, "attachable"); /* Any task can join a security group. */
    if (take(plan, network, "driver_opts.encrypted"))
        refuse(plan, network, "driver_opts.encrypted",
               "is a setting of workers: remove it, and start them with --overlay always");
    take_with_note(plan, network, "driver_opts",
                   "the network is a security group, and has no such options");
    take_with_note(plan, network, "labels", "these labels are not stored");
    if (take_flag(plan, network, "enable_ipv6"))
        note(plan, network, "enable_ipv6", "services reach each other by IPv4");
    if (json_object_size(value_at(network, "ipam")) > 0)
        take_with_note(plan, network, "ipam",
                       "tasks get their workers' addresses, from 10.64.0.0/10");
}

static void join_network(struct compose_plan *plan, struct plan_service *service, json_t *network)
{
    const char *name = pool_format(plan->project, "compose:%s",
                                   plan_safe_name(plan->project, take_text(plan, network, "name")));
    json_t *group = plan_join_group(plan, service, name);
    json_t *members = pool_pack(plan->project, "[{s:s, s:[{s:O}]}]", "IpProtocol", "-1", "Groups",
                                "GroupId", plan_resource(plan, KIND_SECURITY_GROUP, name, NULL));
    json_t *anywhere = pool_pack(plan->project, "[{s:s, s:[{s:s}]}]", "IpProtocol", "-1",
                                 "IpRanges", "CidrIp", "0.0.0.0/0");

    take_network_settings(plan, network);
    json_object_set(group, "Ingress", members);
    json_object_set(group, "Egress", take_flag(plan, network, "internal") ? members : anywhere);
    project_set_origin(plan->project, group, NULL, origin_at(plan, network, NULL));
    if (take_flag(plan, network, "external")) {
        set_add(group, "shared");
        note(plan, network, "external",
             "is the security group %s, created if it is missing; other projects' "
             "services are at SERVICE.PROJECT.local",
             name);
    }
}

static void plan_resolver(struct compose_plan *plan, struct plan_service *service)
{
    json_t *model = service->model, *domains = ensure_array(service->container, "dnsSearchDomains");

    if (value_at(model, "networks"))
        json_array_append_new(domains, json_string(plan_domain(plan->project)));
    json_array_extend(domains, take(plan, model, "dns_search"));
    if (plan->service_count > 1 && value_at(model, "networks"))
        take_with_note(plan, model, "dns",
                       "the worker's DNS servers are used, so that services find each other");
    else
        json_object_set(service->container, "dnsServers", take(plan, model, "dns"));
    plan_validate(plan, service, "dns");
    foreach_item (host, take(plan, model, "extra_hosts")) {
        json_t *parts = pool_split(plan->project, json_string_value(host), '=');

        append_packed(service->container, "extraHosts", "{s:s, s:s}", "hostname",
                      text_at(parts, "0"), "ipAddress", text_at(parts, "1"));
    }
    plan_validate(plan, service, "extra_hosts");
}

/* Return whether a string in `value`, other than `address` itself, has that address. */
static bool mentions(json_t *value, const json_t *address)
{
    const char *text = value == address ? NULL : json_string_value(value);

    for (const char *at = text; at && (at = strstr(at, json_string_value(address))); at++)
        if (!isdigit((unsigned char)at[json_string_length(address)]))
            return true;
    foreach_item (item, value)
        if (mentions(item, address))
            return true;
    foreach_member (member, value)
        if (mentions(member.value, address))
            return true;
    return false;
}

static void take_fixed_address(struct compose_plan *plan, const struct plan_service *service,
                               json_t *attachment)
{
    const json_t *address = take(plan, attachment, "ipv4_address");

    if (!address)
        return;
    if (mentions(plan->project->model, address))
        refuse(plan, attachment, "ipv4_address",
               "another key uses %s, but a task's address depends on its worker: use the service's "
               "name",
               json_string_value(address));
    else
        note(plan, attachment, "ipv4_address",
             "nothing responds at %s, which no other key uses; images and mounted files must use "
             "the name %s",
             json_string_value(address), service->name);
}

void plan_networks(struct compose_plan *plan, struct plan_service *service)
{
    const char *mode = take_text(plan, service->model, "network_mode");
    json_t *networks = take_map(plan, service->model, "networks");

    if (text_equals(mode, "host") || text_equals(mode, "none"))
        set_text(service->definition, "networkMode", mode);
    else if (text_equals(mode, "bridge"))
        join_network(
            plan, service,
            pool_pack(plan->project, "{s:s+}", "name", plan->project->name, "_cais-bridge"));
    else if (mode)
        refuse(plan, service->model, "network_mode",
               "must be host, bridge or none: services run on different machines");
    foreach_item (name, sorted_keys(plan->project, networks)) {
        json_t *attachment = json_object_get(networks, json_string_value(name));

        join_network(plan, service, plan_definition(plan, "networks", json_string_value(name)));
        take_fixed_address(plan, service, attachment);
        take(plan, attachment, "aliases");
    }
    plan_resolver(plan, service);
}

/* ---- names */

static const char *lower_case(struct project *project, const char *name)
{
    scope(text_free) char *lower = mem_string(name);

    for (char *at = lower; *at; at++)
        *at = (char)tolower((unsigned char)*at);
    return pool_format(project, "%s", lower);
}

/* Return false if the name is invalid, or is another service's. */
static bool add_alias(struct compose_plan *plan, const char *service, const char *alias)
{
    struct project *project = plan->project;
    const char *name = lower_case(project, alias);
    const json_t *existing = json_object_get(plan->resources[KIND_NAME], name);
    json_t *record = pool_pack(project, "{s:s, s:s++}", "type", "CNAME", "target",
                               lower_case(project, service), ".", plan_domain(project));

    foreach_service (other, plan)
        if (strcasecmp(other->name, name) == 0)
            return strcmp(other->name, service) == 0;
    if (existing || !discovery_name_is_valid(name))
        return json_equal(existing, record);
    plan_resource(plan, KIND_NAME, name, record);
    return true;
}

static void plan_aliases(struct compose_plan *plan, struct plan_service *service)
{
    json_t *model = service->model;

    foreach_member (network, value_at(model, "networks"))
        foreach_item (alias, value_at(network.value, "aliases"))
            if (!add_alias(plan, service->name, json_string_value(alias)))
                refuse(plan, alias, NULL, "must be a DNS name that no other service has");
    for (const char *const *key = (const char *[]){"container_name", "hostname", NULL}; *key; key++)
        if (take(plan, model, *key) && !add_alias(plan, service->name, text_at(model, *key)))
            note(plan, model, *key, "others reach this service only as %s", service->name);
    /* Its name in a Swarm stack. */
    add_alias(plan, service->name,
              pool_format(plan->project, "%s_%s", plan->project->name, service->name));
}

void plan_names(struct compose_plan *plan, struct plan_service *service)
{
    struct project *project = plan->project;
    json_t *model = service->model;

    plan_resource(plan, KIND_NAMESPACE, plan_domain(project), pool_pack(project, "{}"));
    foreach_item (link, take(plan, model, "links")) {
        json_t *parts = pool_split(project, json_string_value(link), ':');

        if (text_at(parts, "1") && !add_alias(plan, text_at(parts, "0"), text_at(parts, "1")))
            refuse(plan, link, NULL, "the alias must be a DNS name that no other service has");
    }
    if (service->is_job || !value_at(model, "networks")) {
        take_with_note(plan, model, "container_name", "others cannot reach this service by name");
        foreach_member (network, value_at(model, "networks"))
            take_with_note(plan, network.value, "aliases",
                           "others cannot reach this service by name");
        return;
    }
    if (!discovery_name_is_valid(service->name))
        refuse(plan, model, NULL, "a service's name must be a valid DNS name");
    append_packed(service->request, "serviceRegistries", "{s:O}", "registryArn",
                  plan_resource(plan, KIND_NAME, lower_case(project, service->name),
                                pool_pack(project, "{s:s}", "type", "A")));
    if (!text_equals(text_at(model, "deploy.endpoint_mode"), "dnsrr"))
        append_packed(service->request, "tags", "{s:s, s:s}", "key", "cais:virtual-address",
                      "value", "on");
    set_text(service->database, "name", lower_case(project, service->name));
    plan_aliases(plan, service);
}
