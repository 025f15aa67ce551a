/*
 * Reads a service's load balancers from the API, and chooses among their listeners.
 */
#include <stdio.h>
#include <string.h>
#include <uv.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/cli/client.h"
#include "server/cli/reply.h"
#include "server/lab/load/discovery.h"
#include "server/lab/load/listener_rules.h"
#include "server/model/balancing/node_addresses.h"

#define ELB "ElasticLoadBalancing_v10."

enum { PORT_OF_HTTPS = 443 };

struct entry_search {
    const struct service_api *api;
    const struct layout *layout;
    struct rules_query query;
    json_t *balancers; /* All of the lab's, each with its "Listeners". */
    struct service_entry best;
    bool is_incomplete; /* A call got no response. */
};

/* Do a stale read, and return a member of the response or NULL. Takes ownership of `request`. The
 * caller frees the result. */
static json_t *read_api(struct entry_search *search, const char *target, json_t *request,
                        const char *member)
{
    struct client_response response = {0};
    json_t *found;

    if (!search->is_incomplete)
        search->is_incomplete = client_call(search->api->endpoint, target, true, request,
                                            search->api->timeout_ms, &response) < 0 ||
                                client_is_transient(&response);
    found = json_incref(json_object_get(response.body, member));
    json_decref(response.body);
    json_decref(request);
    return found;
}

/* ---- the service's target groups */

static void add_target_groups(json_t *groups, const json_t *owner)
{
    const json_t *each;
    size_t i;

    json_array_foreach(json_object_get(owner, "loadBalancers"), i, each)
    {
        const char *arn = reply_text(each, "targetGroupArn");
        const char *alternate =
            reply_text(json_object_get(each, "advancedConfiguration"), "alternateTargetGroupArn");

        if (arn)
            json_object_set_new(groups, arn, json_true());
        if (alternate)
            json_object_set_new(groups, alternate, json_true());
    }
}

/* Return an object whose keys are their ARNs. The caller frees it. */
static json_t *target_groups_of(const json_t *service)
{
    const json_t *task_sets = json_object_get(service, "taskSets");
    json_t *groups = json_object();

    add_target_groups(groups, service);
    for (size_t i = 0; i < json_array_size(task_sets); i++)
        add_target_groups(groups, json_array_get(task_sets, i));
    return groups;
}

/* CodeDeploy and external controllers move a service to groups that it does not list before. */
static void list_own_groups(const json_t *service, json_t *groups, struct service_entry *out)
{
    const char *controller = reply_text(json_object_get(service, "deploymentController"), "type");
    const char *arn;
    const json_t *unused;

    if (controller && strcmp(controller, "ECS") != 0)
        return;
    json_object_foreach(groups, arn, unused)
    {
        rules_add_group(out->groups, arn);
    }
}

/* ---- listeners */

static json_t *read_balancers(struct entry_search *search)
{
    json_t *balancers =
        read_api(search, ELB "DescribeLoadBalancers", json_object(), "LoadBalancers");
    json_t *balancer;
    size_t i;

    json_array_foreach(balancers, i, balancer)
    {
        json_t *request =
            json_pack("{s:s?}", "LoadBalancerArn", reply_text(balancer, "LoadBalancerArn"));

        json_object_set_new(balancer, "Listeners",
                            read_api(search, ELB "DescribeListeners", request, "Listeners"));
    }
    return balancers;
}

static bool is_protocol(const json_t *listener, const char *protocol)
{
    return reply_has_text(listener, "Protocol", protocol);
}

static bool speaks_http(const json_t *listener)
{
    return is_protocol(listener, "HTTP") || is_protocol(listener, "HTTPS");
}

static bool speaks_tls(const json_t *listener)
{
    return is_protocol(listener, "HTTPS") || is_protocol(listener, "TLS");
}

/* A guess, made only in labs that imitate AWS, because other scenarios rely on plain HTTP. */
static bool passes_tls_on(const struct layout *layout, const json_t *listener)
{
    return layout->options.aws_speed > 0 && is_protocol(listener, "TCP") &&
           reply_number(listener, "Port") == PORT_OF_HTTPS;
}

static bool has_rival(const json_t *balancers, const json_t *listener)
{
    for (size_t i = 0; i < json_array_size(balancers); i++) {
        const json_t *other, *all = json_object_get(json_array_get(balancers, i), "Listeners");
        size_t k;

        json_array_foreach(all, k, other)
        {
            if (other != listener &&
                reply_number(other, "Port") == reply_number(listener, "Port") &&
                is_protocol(other, "UDP") == is_protocol(listener, "UDP"))
                return true;
        }
    }
    return false;
}

static json_t *read_rules(struct entry_search *search, const json_t *listener)
{
    if (!speaks_http(listener))
        return json_pack("[{s:O?}]", "Actions", json_object_get(listener, "DefaultActions"));
    return read_api(search, ELB "DescribeRules",
                    json_pack("{s:s?}", "ListenerArn", reply_text(listener, "ListenerArn")),
                    "Rules");
}

/* Return the names in the listener's default certificate, or NULL. The caller frees the result. */
static json_t *read_names(struct entry_search *search, const json_t *listener)
{
    const char *arn =
        reply_text(json_array_get(json_object_get(listener, "Certificates"), 0), "CertificateArn");
    json_auto_t *certificate =
        arn ? read_api(search, "CertificateManager.DescribeCertificate",
                       json_pack("{s:s}", "CertificateArn", arn), "Certificate")
            : NULL;

    return json_incref(json_object_get(certificate, "SubjectAlternativeNames"));
}

static void describe_listener(const json_t *balancer, const json_t *listener,
                              struct service_entry *out)
{
    const char *name = reply_text(balancer, "DNSName");
    const json_t *each;
    size_t i, count = 0;

    out->address.sin_port = htons((uint16_t)reply_number(listener, "Port"));
    snprintf(out->dns_name, sizeof out->dns_name, "%s", name ? name : "");
    out->is_public = !reply_has_text(balancer, "Scheme", "internal");
    out->is_http = speaks_http(listener);
    out->is_tls = speaks_tls(listener);
    out->is_udp = is_protocol(listener, "UDP");
    json_array_foreach(json_object_get(balancer, "Listeners"), i, each)
    {
        if (speaks_http(each) && count < ENTRY_LISTENERS_MAX)
            out->listeners[count++] =
                (struct entry_listener){(uint16_t)reply_number(each, "Port"), speaks_tls(each)};
    }
}

/* Each property outweighs all later ones. */
static unsigned merit_of(const struct service_entry *entry)
{
    const bool properties[] = {entry_exists(entry),
                               !entry->is_udp,
                               entry->is_routed,
                               entry->is_public,
                               !entry->is_tls,
                               !*entry->host,
                               strcmp(entry->path, "/") == 0};
    unsigned merit = 0;

    for (size_t i = 0; i < sizeof properties / sizeof *properties; i++)
        merit = 2 * merit + properties[i];
    return merit;
}

static void try_listener(struct entry_search *search, const json_t *balancer,
                         const json_t *listener)
{
    json_auto_t *rules = read_rules(search, listener);
    json_auto_t *names = read_names(search, listener);
    struct rules_query query = search->query;
    struct service_entry entry = {.is_contested = has_rival(search->balancers, listener)};

    query.rules = rules;
    query.names = names;
    describe_listener(balancer, listener, &entry);
    entry.is_tls |= passes_tls_on(search->layout, listener);
    if (rules_find_request(&query, &entry) && merit_of(&entry) > merit_of(&search->best))
        search->best = entry;
}

static void try_group(struct entry_search *search, const char *arn)
{
    json_auto_t *found = read_api(search, ELB "DescribeTargetGroups",
                                  json_pack("{s:[s]}", "TargetGroupArns", arn), "TargetGroups");
    const json_t *group = json_array_get(found, 0), *balancer;
    const json_t *balancer_arn = json_array_get(json_object_get(group, "LoadBalancerArns"), 0);
    size_t i;

    search->query.health_path = reply_text(group, "HealthCheckPath");
    json_array_foreach(search->balancers, i, balancer)
    {
        const json_t *listeners = json_object_get(balancer, "Listeners");

        if (!json_equal(json_object_get(balancer, "LoadBalancerArn"), balancer_arn))
            continue;
        for (size_t k = 0; k < json_array_size(listeners); k++)
            try_listener(search, balancer, json_array_get(listeners, k));
    }
}

/* ---- the entry */

static bool read_shared_address(struct entry_search *search, struct sockaddr_in *out)
{
    json_auto_t *nodes = read_api(search, "AmazonEC2ContainerServiceV20141113.ListAttributes",
                                  json_pack("{s:s, s:s}", "targetType", "container-instance",
                                            "attributeName", BALANCER_ATTRIBUTE),
                                  "attributes");
    char host[NODE_ADDRESS_CHARS + 1];

    return node_address_shared(reply_text(json_array_get(nodes, 0), "value"), host) &&
           uv_ip4_addr(host, ntohs(out->sin_port), out) == 0;
}

char *discovery_find_entry(const struct service_api *api, const struct layout *layout,
                           const char *service, const char *host, const char *path,
                           struct service_entry *out)
{
    json_auto_t *described = service_describe(api, service);
    json_auto_t *groups = target_groups_of(described);
    struct entry_search search = {
        .api = api, .layout = layout, .query = {.groups = groups, .host = host, .path = path}};
    const json_t *unused;
    const char *arn;

    if (json_object_size(groups) == 0)
        return mem_string(described ? "it has no target group" : "no manager reports the service");
    search.balancers = read_balancers(&search);
    json_object_foreach(groups, arn, unused)
    {
        try_group(&search, arn);
    }
    json_decref(search.balancers);
    if (!search.is_incomplete && !entry_exists(&search.best))
        return mem_string("no listener forwards to its target group");
    if (!read_shared_address(&search, &search.best.address))
        return mem_string("no manager reports a node that serves one");
    list_own_groups(described, groups, &search.best);
    *out = search.best;
    return NULL;
}
