/*
 * Networks and names.
 *
 * A security group's resource has its rules in `Ingress` and `Egress`, each with one peer, and is
 * `shared` if other projects may use it. A name's resource has its `type`, and a CNAME's `target`.
 */
#include <ctype.h>

#include "proto/limits/ecs.h"
#include "server/api/cloudmap/names.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/cli/compose/plan/translate.h"
#include "server/model/task/container_names.h"
#include "server/model/task/host_access.h"

#define ANY_SUBNET  "subnet-00000000" /* An id from AWS stands for every zone's default subnet. */
#define DOCKER_HOST "host.docker.internal"
#define RDS_SUFFIX  ".rds.internal"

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
               "is the cluster's setting task-encryption, which is on by default: remove it");
    take_with_note(plan, network, "driver_opts",
                   "the network is a security group, and has no such options");
    take_with_note(plan, network, "labels", "these labels are not stored");
    if (take_flag(plan, network, "enable_ipv6"))
        warn(plan, network, "enable_ipv6", "services reach each other by IPv4");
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
        note(plan, network, "external", "is the security group %s, created if it is missing", name);
    }
}

static void plan_resolver(struct compose_plan *plan, struct plan_service *service)
{
    json_t *model = service->model, *domains = ensure_array(service->container, "dnsSearchDomains");

    if (value_at(model, "networks"))
        json_array_append_new(domains, json_string(plan_domain(plan->project)));
    json_array_extend(domains, take(plan, model, "dns_search"));
    if (plan->service_count > 1 && value_at(model, "networks"))
        take_with_warning(plan, model, "dns",
                          "the worker's DNS servers are used, so that services find each other");
    else
        json_object_set(service->container, "dnsServers", take(plan, model, "dns"));
    plan_validate(plan, service, "dns");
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

static void add_host(struct plan_service *service, const char *name, const char *address)
{
    append_packed(service->container, "extraHosts", "{s:s, s:s}", "hostname", name, "ipAddress",
                  address);
}

/* Docker Desktop provides this name unasked, and Docker on a server does not. */
static void plan_docker_host(struct compose_plan *plan, struct plan_service *service)
{
    if (array_find(value_at(service->container, "extraHosts"), "hostname", DOCKER_HOST) ||
        !mentions(service->model, pool_pack(plan->project, "s", DOCKER_HOST)))
        return;
    if (plan->is_lab)
        add_host(service, DOCKER_HOST, HOST_GATEWAY);
    else
        warn(plan, service->model, NULL,
             "uses " DOCKER_HOST ", which resolves only with `extra_hosts: [" DOCKER_HOST
             ":" HOST_GATEWAY "]`");
}

static void plan_extra_hosts(struct compose_plan *plan, struct plan_service *service)
{
    foreach_item (host, take(plan, service->model, "extra_hosts")) {
        json_t *parts = pool_split(plan->project, json_string_value(host), '=');

        add_host(service, text_at(parts, "0"), text_at(parts, "1"));
        if (text_equals(text_at(parts, "1"), HOST_GATEWAY) && !plan->is_lab)
            warn(plan, service->model, "extra_hosts",
                 HOST_GATEWAY " is whichever worker runs the task: run the program on each worker, "
                              "or add a placement constraint");
    }
    plan_validate(plan, service, "extra_hosts");
    plan_docker_host(plan, service);
}

/* Return why the service cannot get calls at this address, or NULL. */
static const char *fixed_address_problem(const struct plan_service *service, const char *address)
{
    uint32_t number;

    if (service->is_job || service->database ||
        text_equals(text_at(service->model, "deploy.endpoint_mode"), "dnsrr"))
        return "a job, a replicated database or a service with dnsrr has no fixed address";
    return container_name_is_fixed_address(address, &number)
               ? NULL
               : "a fixed address must be private, and outside 10.64.0.0/10";
}

/* plan_aliases() gives the service the address. */
static void take_fixed_address(struct compose_plan *plan, const struct plan_service *service,
                               json_t *attachment)
{
    const json_t *value = take(plan, attachment, "ipv4_address");
    const char *address = json_string_value(value);
    const char *problem = address ? fixed_address_problem(service, address) : NULL;

    if (!address || service->is_one_off)
        return;
    if (!problem)
        warn(plan, attachment, "ipv4_address",
             "other services reach %s at %s, but its containers have another address: they cannot "
             "listen at this one, and their calls do not come from it",
             service->name, address);
    else if (mentions(plan->project->model, value))
        refuse(plan, attachment, "ipv4_address",
               "another key uses %s, but %s: use the service's name", address, problem);
    else
        warn(plan, attachment, "ipv4_address",
             "nothing responds at %s, which no other key uses; images and mounted files must use "
             "the name %s",
             address, service->name);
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
    else if (mode && !text_starts_with(mode, "service:"))
        refuse(plan, service->model, "network_mode", "must be host, bridge, none or service:NAME");
    foreach_item (name, sorted_keys(plan->project, networks)) {
        json_t *attachment = json_object_get(networks, json_string_value(name));

        join_network(plan, service, plan_definition(plan, "networks", json_string_value(name)));
        take_fixed_address(plan, service, attachment);
        take(plan, attachment, "aliases");
    }
    plan_resolver(plan, service);
    plan_extra_hosts(plan, service);
}

/* ---- names */

static const char *lower_case(struct project *project, const char *name)
{
    scope(text_free) char *lower = mem_string(name);

    for (char *at = lower; *at; at++)
        *at = (char)tolower((unsigned char)*at);
    return pool_format(project, "%s", lower);
}

static const char *full_name(struct project *project, const char *service)
{
    return pool_format(project, "%s.%s", lower_case(project, service), plan_domain(project));
}

/* Return false if the name is invalid, or has another target. */
static bool add_alias(struct compose_plan *plan, const char *target, const char *alias)
{
    struct project *project = plan->project;
    const char *name = lower_case(project, alias);
    const json_t *existing = json_object_get(plan->resources[KIND_NAME], name);
    json_t *record = pool_pack(project, "{s:s, s:s}", "type", "CNAME", "target", target);

    foreach_service (other, plan)
        if (strcasecmp(other->name, name) == 0)
            return strcmp(full_name(project, name), target) == 0;
    if (existing || !discovery_name_is_valid(name))
        return json_equal(existing, record);
    plan_resource(plan, KIND_NAME, name, record);
    return true;
}

/* Add an alias of the service, also to the set `names`. */
static bool add_own_alias(struct compose_plan *plan, const struct plan_service *service,
                          const char *alias, json_t *names)
{
    if (!add_alias(plan, full_name(plan->project, service->name), alias))
        return false;
    set_add(names, lower_case(plan->project, alias));
    return true;
}

static void add_fixed_addresses(struct compose_plan *plan, const struct plan_service *service,
                                json_t *names)
{
    foreach_member (network, value_at(service->model, "networks")) {
        const json_t *address = value_at(network.value, "ipv4_address");

        if (!address || fixed_address_problem(service, json_string_value(address)))
            continue;
        for (const struct plan_service *other = plan->services; other < service; other++)
            if (json_equal(address, value_at(json_object_get(value_at(other->model, "networks"),
                                                             network.key),
                                             "ipv4_address")))
                refuse(plan, network.value, "ipv4_address", "%s has this address too", other->name);
        set_add(names, json_string_value(address));
    }
}

/* Return the set of the service's names and fixed addresses. */
static json_t *plan_aliases(struct compose_plan *plan, struct plan_service *service)
{
    struct project *project = plan->project;
    json_t *model = service->model,
           *names = pool_pack(project, "{s:b}", lower_case(project, service->name), true);

    foreach_member (network, value_at(model, "networks"))
        foreach_item (alias, value_at(network.value, "aliases"))
            if (!add_own_alias(plan, service, json_string_value(alias), names))
                refuse(plan, alias, NULL, "must be a DNS name that no other service has");
    for (const char *const *key = (const char *[]){"container_name", "hostname", NULL}; *key; key++)
        if (take(plan, model, *key) && !add_own_alias(plan, service, text_at(model, *key), names))
            warn(plan, model, *key, "others reach this service only as %s", service->name);
    /* Its name in a Swarm stack. */
    add_own_alias(plan, service, pool_format(project, "%s_%s", project->name, service->name),
                  names);
    if (!value_at(model, "container_name")) /* Docker's name for its first container. */
        set_add(names, lower_case(project, pool_format(project, "%s-1", service->ecs_name)));
    add_fixed_addresses(plan, service, names);
    return names;
}

static void label_names(struct compose_plan *plan, struct plan_service *service, json_t *names)
{
    scope(buffer_fini) struct buffer list = {0};

    if (service->database)
        return;
    foreach_item (name, sorted_keys(plan->project, names))
        buffer_append_format(&list, "%s%s", list.len ? "," : "", json_string_value(name));
    set_text(ensure_object(service->container, "dockerLabels"), CONTAINER_NAMES_LABEL,
             buffer_text(&list));
}

/* The rest is in deploy/links.h. */
static void link_instance(struct compose_plan *plan, struct plan_service *service, json_t *link,
                          const char *host, const char *alias)
{
    struct project *project = plan->project;
    const char *instance =
        pool_format(project, "%.*s", (int)(strlen(host) - strlen(RDS_SUFFIX)), host);
    json_t *group = plan_join_group(
        plan, service, pool_format(project, LINK_GROUP_PREFIX "%s:%s", project->name, instance));

    set_text(group, "instance", instance);
    project_set_origin(project, group, NULL, origin_at(plan, link, NULL));
    if (alias && !add_alias(plan, host, alias))
        refuse(plan, link, NULL, "the alias must be a DNS name that no other service has");
}

static void plan_external_links(struct compose_plan *plan, struct plan_service *service)
{
    foreach_item (link, take(plan, service->model, "external_links")) {
        json_t *parts = pool_split(plan->project, json_string_value(link), ':');
        const char *host = lower_case(plan->project, text_at(parts, "0")),
                   *alias = text_at(parts, "1");

        if (!discovery_name_is_valid(host) || json_array_size(parts) > 2)
            refuse(plan, link, NULL, "must be NAME or NAME:ALIAS");
        else if (!value_at(service->model, "networks"))
            refuse(plan, link, NULL, "needs a network: remove network_mode");
        else if (text_ends_with(host, RDS_SUFFIX))
            link_instance(plan, service, link, host, alias);
        else if (alias && strcasecmp(alias, host) != 0)
            refuse(plan, link, NULL,
                   "only a DB instance can have an alias here: add %s to the `aliases` of %s",
                   alias, host);
        else
            note(plan, link, NULL, "as in Docker, %s is reached only through a shared network",
                 host);
    }
}

void plan_names(struct compose_plan *plan, struct plan_service *service)
{
    struct project *project = plan->project;
    json_t *model = service->model;

    plan_resource(plan, KIND_NAMESPACE, plan_domain(project), pool_pack(project, "{}"));
    foreach_item (link, take(plan, model, "links")) {
        json_t *parts = pool_split(project, json_string_value(link), ':');

        if (text_at(parts, "1") &&
            !add_alias(plan, full_name(project, text_at(parts, "0")), text_at(parts, "1")))
            refuse(plan, link, NULL, "the alias must be a DNS name that no other service has");
    }
    plan_external_links(plan, service);
    if (service->is_job && value_at(model, "networks")) /* It resolves the names of others. */
        label_names(plan, service, pool_pack(project, "{s:b}", service->ecs_name, true));
    if (service->is_job || !value_at(model, "networks")) {
        take_with_warning(plan, model, "container_name",
                          "others cannot reach this service by name");
        foreach_member (network, value_at(model, "networks"))
            take_with_warning(plan, network.value, "aliases",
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
    label_names(plan, service, plan_aliases(plan, service));
}
