/*
 * Accesses a lab's service as a user would: changes it through the ECS API and connects to its
 * tasks. All calls block.
 *
 * A `name` is CLUSTER/NAME, or NAME for the service of the cluster `default` or else the only one
 * with that name.
 */
#pragma once

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>

#include "server/base/scope.h"

/* How to call the API. */
struct service_api {
    const char *endpoint;
    unsigned timeout_ms;
    bool stale; /* Any manager may answer from its own state. */
};

/* A task that is RUNNING, according to the API. */
struct service_task {
    char *id;              /* From its ARN. */
    char *runtime_ids;     /* Changes whenever one of its containers is restarted. */
    char *zone;            /* The full name. */
    char *address;         /* HOST:PORT of its first port, or NULL. */
    bool has_health_check; /* Its container health check has a result. */
    bool is_healthy;
};

struct service_tasks {
    struct service_task *all;
    size_t count;
};

/* An API error. All zeroes means no error. */
struct service_refusal {
    char *text;
    bool is_transient; /* Retrying may help: a manager failed, throttled or did not respond. */
};

/* Call an ECS action. Takes ownership of `request`. Returns the response body, or NULL with the
 * error in *out. The caller frees either. */
json_t *service_call(const struct service_api *api, const char *action, json_t *request,
                     struct service_refusal *out);

/* Return the name without its cluster. The result points into `name`. */
const char *service_bare_name(const char *name);

/* Describe a service. Returns NULL if there is none, and then sets *out if that is not certain or
 * the name is ambiguous. The caller frees either. */
json_t *service_lookup(const struct service_api *api, const char *name,
                       struct service_refusal *out);

/* Like service_lookup(), but discards the error. */
json_t *service_describe(const struct service_api *api, const char *name);

/* Return the status of the service's latest deployment, from ListServiceDeployments, or NULL. The
 * caller frees the result. */
char *service_deployment_status(const struct service_api *api, const char *name);

/* Return the latest recent event about a task that failed or could not be placed, or NULL. The
 * caller frees the result. */
char *service_failure_event(const struct service_api *api, const char *name);

/* Return the service's number of target groups, or -1 if there is no response or no such
 * service. */
long service_group_count(const struct service_api *api, const char *name);

/* Return the path that a described service's target group checks, or NULL. The caller frees the
 * result. */
char *service_health_path(const struct service_api *api, const json_t *service);

/* Return whether the target group knows the health of as many targets as the service's desired
 * count. */
bool service_targets_are_checked(const struct service_api *api, const char *name);

/* Return an array with the shortest names of up to `max_count` services, those of the cluster
 * `default` first, or NULL if there is no response. The caller frees the result. */
json_t *service_names(const struct service_api *api, unsigned max_count);

/* Return what those names cover, for messages: "the cluster default", or "the lab" if it has other
 * clusters. */
const char *service_names_scope(const struct service_api *api);

/* Return the service's desired count, or -1 if there is no response or no such service. */
long service_desired_count(const struct service_api *api, const char *name);

/* List the service's running tasks. Returns false, leaving *out untouched, if there is no response
 * or no such service. */
bool service_tasks_list(const struct service_api *api, const char *name, struct service_tasks *out);

/* Return NULL if there is no task with this id. */
const struct service_task *service_tasks_find(const struct service_tasks *tasks, const char *id);

void service_tasks_fini(struct service_tasks *tasks);
