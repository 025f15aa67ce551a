#include "server/lab/rehearsal/service.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/bytes.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/base/text.h"
#include "server/cli/client.h"
#include "server/cli/reply.h"

#define DEFAULT_CLUSTER "default"

enum { PAGE = 100, RECENT_EVENTS = 20 };

/* ---- calling the API */

json_t *service_call(const struct service_api *api, const char *action, json_t *request,
                     struct service_refusal *out)
{
    struct client_response response = {0};
    int r;

    must(request);
    r = client_ecs(api->endpoint, action, api->stale, request, api->timeout_ms, &response);
    json_decref(request);
    if (r == 0 && response.status == 200)
        return response.body;
    out->is_transient = r < 0 || client_is_transient(&response);
    out->text = mem_format("%s: %s", action,
                           r < 0 ? client_reason(r) : reply_text(response.body, "message"));
    json_decref(response.body);
    return NULL;
}

/* Like service_call(), but discards the error. */
static json_t *try_call(const struct service_api *api, const char *action, json_t *request)
{
    struct service_refusal refusal = {0};
    json_t *response = service_call(api, action, request, &refusal);

    free(refusal.text);
    return response;
}

/* ---- finding services */

const char *service_bare_name(const char *name)
{
    return strrchr(name, '/') ? strrchr(name, '/') + 1 : name;
}

static json_t *describe_in(const struct service_api *api, const char *cluster, const char *name,
                           struct service_refusal *out)
{
    json_auto_t *response =
        service_call(api, "DescribeServices",
                     json_pack("{s:s, s:[s]}", "cluster", cluster, "services", name), out);
    json_t *service = json_array_get(json_object_get(response, "services"), 0);

    if (out->text && strstr(out->text, "Cluster not found"))
        free(steal(out->text));
    return reply_has_text(service, "status", "ACTIVE") ? json_incref(service) : NULL;
}

/* Return an array with the names of the clusters, `default` first, or NULL. The caller frees it. */
static json_t *cluster_names(const struct service_api *api, struct service_refusal *out)
{
    json_auto_t *response = service_call(api, "ListClusters", json_object(), out);
    json_t *names = response ? json_array() : NULL;
    const json_t *arn;
    size_t i;

    json_array_foreach(json_object_get(response, "clusterArns"), i, arn)
    {
        const char *name = service_bare_name(json_string_value(arn));

        json_array_insert_new(names, text_equals(name, DEFAULT_CLUSTER) ? 0 : i, json_string(name));
    }
    return names;
}

static json_t *search_clusters(const struct service_api *api, const char *name,
                               struct service_refusal *out)
{
    json_auto_t *clusters = cluster_names(api, out);
    json_auto_t *found = NULL;
    const char *home = NULL;

    for (size_t i = 0; i < json_array_size(clusters) && !out->text; i++) {
        const char *cluster = json_string_value(json_array_get(clusters, i));
        json_auto_t *service =
            text_equals(cluster, DEFAULT_CLUSTER) ? NULL : describe_in(api, cluster, name, out);

        if (service && found) {
            out->text = mem_format("several clusters have a service %1$s; write %2$s/%1$s or "
                                   "%3$s/%1$s",
                                   name, home, cluster);
        } else if (service) {
            found = steal(service);
            home = cluster;
        }
    }
    return out->text ? NULL : steal(found);
}

json_t *service_lookup(const struct service_api *api, const char *name, struct service_refusal *out)
{
    const char *bare = service_bare_name(name);
    scope(text_free) char *cluster =
        bare > name ? mem_format("%.*s", (int)(bare - 1 - name), name) : NULL;
    json_t *service;

    *out = (struct service_refusal){0};
    service = describe_in(api, cluster ? cluster : DEFAULT_CLUSTER, bare, out);
    return service || cluster || out->text ? service : search_clusters(api, name, out);
}

json_t *service_describe(const struct service_api *api, const char *name)
{
    struct service_refusal refusal;
    json_t *service = service_lookup(api, name, &refusal);

    free(refusal.text);
    return service;
}

/* Append CLUSTER/NAME for each of a cluster's services. */
static bool add_names(const struct service_api *api, const char *cluster, json_t *out)
{
    json_auto_t *response = try_call(
        api, "ListServices", json_pack("{s:s, s:i}", "cluster", cluster, "maxResults", PAGE));
    const json_t *arn;
    size_t i;

    json_array_foreach(json_object_get(response, "serviceArns"), i, arn)
    {
        json_array_append_new(
            out, json_sprintf("%s/%s", cluster, service_bare_name(json_string_value(arn))));
    }
    return response != NULL;
}

static const char *shortest_name(const json_t *all, size_t index)
{
    const char *name = json_string_value(json_array_get(all, index));

    for (size_t i = 0; i < json_array_size(all) && !text_starts_with(name, DEFAULT_CLUSTER "/");
         i++)
        if (i != index && text_equals(service_bare_name(json_string_value(json_array_get(all, i))),
                                      service_bare_name(name)))
            return name;
    return service_bare_name(name);
}

json_t *service_names(const struct service_api *api, unsigned max_count)
{
    struct service_refusal refusal = {0};
    json_auto_t *clusters = cluster_names(api, &refusal);
    json_auto_t *all = json_array();
    json_t *names;

    free(refusal.text);
    for (size_t i = 0; i < json_array_size(clusters); i++)
        if (!add_names(api, json_string_value(json_array_get(clusters, i)), all))
            return NULL;
    names = clusters ? json_array() : NULL;
    for (size_t i = 0; i < json_array_size(all) && i < max_count; i++)
        json_array_append_new(names, json_string(shortest_name(all, i)));
    return names;
}

const char *service_names_scope(const struct service_api *api)
{
    struct service_refusal refusal = {0};
    json_auto_t *clusters = cluster_names(api, &refusal);

    free(refusal.text);
    for (size_t i = 0; i < json_array_size(clusters); i++)
        if (!text_equals(json_string_value(json_array_get(clusters, i)), DEFAULT_CLUSTER))
            return "the lab";
    return "the cluster default";
}

/* ---- a service's state */

long service_desired_count(const struct service_api *api, const char *name)
{
    json_t *service = service_describe(api, name);
    long count = service ? (long)reply_number(service, "desiredCount") : -1;

    json_decref(service);
    return count;
}

char *service_deployment_status(const struct service_api *api, const char *name)
{
    json_auto_t *service = service_describe(api, name);
    json_t *response =
        service
            ? try_call(api, "ListServiceDeployments",
                       json_pack("{s:s*, s:s, s:i}", "cluster", reply_text(service, "clusterArn"),
                                 "service", service_bare_name(name), "maxResults", 1))
            : NULL;
    char *status = mem_string(
        reply_text(json_array_get(json_object_get(response, "serviceDeployments"), 0), "status"));

    json_decref(response);
    return status;
}

char *service_failure_event(const struct service_api *api, const char *name)
{
    json_t *service = service_describe(api, name);
    char *event = NULL;

    for (size_t i = 0; i < RECENT_EVENTS && !event; i++) {
        const char *text =
            reply_text(json_array_get(json_object_get(service, "events"), i), "message");

        if (text && (strstr(text, "failed to start: ") || strstr(text, ") stopped: ") ||
                     strstr(text, "unable to place")))
            event = mem_string(text);
    }
    json_decref(service);
    return event;
}

/* ---- target groups */

#define ELB "ElasticLoadBalancing_v10."

/* Do a stale read and return the first element of `list` in the response, or NULL. Takes ownership
 * of `request`. The caller frees the result. */
static json_t *first_of(const struct service_api *api, const char *target, json_t *request,
                        const char *list)
{
    struct client_response response = {0};
    int r = client_call(api->endpoint, target, true, request, api->timeout_ms, &response);
    json_t *found = r == 0 && response.status == 200
                        ? json_incref(json_array_get(json_object_get(response.body, list), 0))
                        : NULL;

    json_decref(request);
    json_decref(response.body);
    return found;
}

static const char *group_of(const json_t *service)
{
    return reply_text(json_array_get(json_object_get(service, "loadBalancers"), 0),
                      "targetGroupArn");
}

char *service_health_path(const struct service_api *api, const json_t *service)
{
    json_t *request = json_pack("{s:[s]}", "TargetGroupArns", group_of(service));
    json_t *group =
        request ? first_of(api, ELB "DescribeTargetGroups", request, "TargetGroups") : NULL;
    char *path = text_equals(reply_text(group, "HealthCheckPort"), "traffic-port")
                     ? mem_string(reply_text(group, "HealthCheckPath"))
                     : NULL;

    json_decref(group);
    return path;
}

long service_group_count(const struct service_api *api, const char *name)
{
    json_t *service = service_describe(api, name);
    long count = service ? (long)json_array_size(json_object_get(service, "loadBalancers")) : -1;

    json_decref(service);
    return count;
}

bool service_targets_are_checked(const struct service_api *api, const char *name)
{
    json_t *service = service_describe(api, name);
    json_t *request = json_pack("{s:s}", "TargetGroupArn", group_of(service));
    json_int_t missing = reply_number(service, "desiredCount");
    struct client_response response = {0};
    const json_t *target;
    size_t i;

    if (request)
        (void)client_call(api->endpoint, ELB "DescribeTargetHealth", api->stale, request,
                          api->timeout_ms, &response);
    json_array_foreach(json_object_get(response.body, "TargetHealthDescriptions"), i, target)
    {
        const char *state = reply_text(json_object_get(target, "TargetHealth"), "State");

        missing -= state && (strcmp(state, "healthy") == 0 || strcmp(state, "unhealthy") == 0);
    }
    json_decref(response.body);
    json_decref(request);
    json_decref(service);
    return response.status == 200 && missing <= 0;
}

/* ---- reading tasks */

static void append_runtime_ids(struct buffer *out, const json_t *task)
{
    const json_t *container;
    size_t i;

    json_array_foreach(json_object_get(task, "containers"), i, container)
    {
        const char *id = reply_text(container, "runtimeId");

        buffer_append_format(out, "%s ", id ? id : "-");
    }
}

/* Return the address of the first container that has a port. */
static char *address_of(const json_t *task)
{
    const json_t *container;
    size_t i;

    json_array_foreach(json_object_get(task, "containers"), i, container)
    {
        const json_t *binding = json_array_get(json_object_get(container, "networkBindings"), 0);
        const char *host = reply_text(binding, "bindIP");

        if (host)
            return mem_format("%s:%lld", host, (long long)reply_number(binding, "hostPort"));
    }
    return NULL;
}

/* The first port of a task definition, cached across consecutive tasks with the same definition. */
struct defined_port {
    const char *arn;
    long port; /* 0 if there is none. */
};

static long first_port(const struct service_api *api, const char *arn)
{
    json_t *response =
        try_call(api, "DescribeTaskDefinition", json_pack("{s:s}", "taskDefinition", arn));
    const json_t *definition = json_object_get(response, "taskDefinition"), *container;
    long port = 0;
    size_t i;

    json_array_foreach(json_object_get(definition, "containerDefinitions"), i, container)
    {
        if (port == 0)
            port = (long)reply_number(json_array_get(json_object_get(container, "portMappings"), 0),
                                      "containerPort");
    }
    json_decref(response);
    return port;
}

/* Return the address of a task in network mode awsvpc, which has no bindings. */
static char *awsvpc_address_of(const struct service_api *api, const json_t *task,
                               struct defined_port *cache)
{
    const json_t *container = json_array_get(json_object_get(task, "containers"), 0);
    const char *host = reply_text(
        json_array_get(json_object_get(container, "networkInterfaces"), 0), "privateIpv4Address");
    const char *arn = reply_text(task, "taskDefinitionArn");

    if (!host || !arn)
        return NULL;
    if (!cache->arn || strcmp(cache->arn, arn) != 0)
        *cache = (struct defined_port){arn, first_port(api, arn)};
    return cache->port ? mem_format("%s:%ld", host, cache->port) : NULL;
}

static void add_task(const struct service_api *api, const json_t *task, struct defined_port *cache,
                     struct service_tasks *tasks)
{
    const char *arn = reply_text(task, "taskArn"), *status = reply_text(task, "lastStatus");
    const char *zone = reply_text(task, "availabilityZone"),
               *health = reply_text(task, "healthStatus");
    struct buffer runtime_ids = {0};
    char *address;

    if (!arn || !status || strcmp(status, "RUNNING") != 0)
        return;
    append_runtime_ids(&runtime_ids, task);
    address = address_of(task);
    tasks->all = mem_resize(tasks->all, tasks->count + 1, sizeof *tasks->all);
    tasks->all[tasks->count++] = (struct service_task){
        .id = mem_string(strrchr(arn, '/') ? strrchr(arn, '/') + 1 : arn),
        .runtime_ids = mem_string(buffer_text(&runtime_ids)),
        .zone = mem_string(zone ? zone : ""),
        .address = address ? address : awsvpc_address_of(api, task, cache),
        .has_health_check = health && strcmp(health, "UNKNOWN") != 0,
        .is_healthy = text_equals(health, "HEALTHY"),
    };
    buffer_fini(&runtime_ids);
}

/* Describe a page of tasks and add them. */
static bool add_page(const struct service_api *api, const char *cluster, json_t *arns,
                     struct service_tasks *tasks)
{
    struct defined_port cache = {0};
    json_t *response;
    const json_t *task;
    size_t i;

    if (json_array_size(arns) == 0)
        return true;
    response =
        try_call(api, "DescribeTasks", json_pack("{s:s, s:O}", "cluster", cluster, "tasks", arns));
    json_array_foreach(json_object_get(response, "tasks"), i, task)
        add_task(api, task, &cache, tasks);
    json_decref(response);
    return response != NULL;
}

static bool add_all(const struct service_api *api, const char *name, struct service_tasks *tasks)
{
    json_auto_t *service = service_describe(api, name);
    const char *cluster = reply_text(service, "clusterArn");
    char *next = NULL;
    bool ok;

    if (!cluster)
        return false;
    do {
        json_t *page =
            try_call(api, "ListTasks",
                     json_pack("{s:s, s:s, s:i, s:s*}", "cluster", cluster, "serviceName",
                               service_bare_name(name), "maxResults", PAGE, "nextToken", next));

        free(next);
        next = mem_string(reply_text(page, "nextToken"));
        ok = page && add_page(api, cluster, json_object_get(page, "taskArns"), tasks);
        json_decref(page);
    } while (ok && next);
    free(next);
    return ok;
}

bool service_tasks_list(const struct service_api *api, const char *name, struct service_tasks *out)
{
    struct service_tasks tasks = {0};

    if (!add_all(api, name, &tasks)) {
        service_tasks_fini(&tasks);
        return false;
    }
    *out = tasks;
    return true;
}

const struct service_task *service_tasks_find(const struct service_tasks *tasks, const char *id)
{
    for (size_t i = 0; i < tasks->count; i++)
        if (strcmp(tasks->all[i].id, id) == 0)
            return &tasks->all[i];
    return NULL;
}

void service_tasks_fini(struct service_tasks *tasks)
{
    for (size_t i = 0; i < tasks->count; i++) {
        free(tasks->all[i].id);
        free(tasks->all[i].runtime_ids);
        free(tasks->all[i].zone);
        free(tasks->all[i].address);
    }
    free(tasks->all);
    *tasks = (struct service_tasks){0};
}
