/*
 * Uses a service of the lab as its users do: changes it by the ECS API, and connects to its tasks.
 * Blocks.
 */
#pragma once

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>

#include "proto/base/scope.h"

/* How to call the API. */
struct service_api {
    const char *endpoint;
    unsigned timeout_ms;
    bool stale; /* Any manager may answer from its own state. */
};

/* A task that is RUNNING, according to the API. */
struct service_task {
    char *id;      /* From its ARN. */
    char *life;    /* Changes when one of its containers was restarted. */
    char *zone;    /* The full name. */
    char *address; /* HOST:PORT of its first port, or NULL. */
};

struct service_tasks {
    struct service_task *all;
    size_t count;
};

/* An error of the API. All zeroes: none. */
struct service_refusal {
    char *text;
    bool passes; /* Retrying may help, since there was no leader or no answer. */
};

/* Call an action of ECS. Takes the request. Gives the answer's body; NULL, and gives *out. */
json_t *service_ask(const struct service_api *api, const char *action, json_t *request,
                    struct service_refusal *out);

/* The service in an answer of DescribeServices, if it is ACTIVE. Borrowed; or NULL. */
json_t *service_active_in(const json_t *answer);

/* A service of the cluster `default`. Gives; NULL: no answer, or no such service. */
json_t *service_describe(const struct service_api *api, const char *name);

/* The status of its latest deployment, as ListServiceDeployments says it. Gives; or NULL. */
char *service_deployment_status(const struct service_api *api, const char *name);

/* The latest of its recent events that tells of a task that failed or has no place. Gives; or
 * NULL. */
char *service_trouble(const struct service_api *api, const char *name);

/* How many target groups it has; -1: no answer, or no such service. */
long service_group_count(const struct service_api *api, const char *name);

/* Whether its target group has as many targets as it is to have tasks, and knows their health. */
bool service_targets_are_judged(const struct service_api *api, const char *name);

/* The names of the first services of the cluster `default`, as an array. Gives; NULL: no answer. */
json_t *service_names(const struct service_api *api, unsigned most);

/* The service's desired count; -1: no answer, or no such service. */
long service_wanted(const struct service_api *api, const char *name);

/* Where clients find the service: at its load balancer, HOST:PORT. Gives; NULL: no answer, or it
 * has none. */
char *service_address(const struct service_api *api, const char *name);

/* As service_address(), for containers: with the load balancer's DNSName as HOST. */
char *service_named_address(const struct service_api *api, const char *name);

/* The service's running tasks. Returns false, with *out untouched, if there is no answer or no such
 * service. */
bool service_tasks_look(const struct service_api *api, const char *name, struct service_tasks *out);

/* NULL if it is not among them. */
const struct service_task *service_tasks_find(const struct service_tasks *tasks, const char *id);

void service_tasks_fini(struct service_tasks *tasks);
