/*
 * A *sidecar* is a service with `network_mode: service:OWNER`. It is planned like any other, but
 * gets no ECS service: its container runs in its owner's task (deploy/sidecars.h).
 */
#include "proto/limits/ecs.h"
#include "server/base/text.h"
#include "server/cli/compose/plan/translate.h"
#include "server/model/task/docker_labels.h"

#define PREFIX "service:"

bool plan_is_sidecar_of(const struct plan_service *service, const struct plan_service *owner)
{
    return text_equals(service->owner, owner->name);
}

size_t plan_count_sidecars(const struct compose_plan *plan, const struct plan_service *owner)
{
    size_t count = 0;

    foreach_service (service, plan)
        count += plan_is_sidecar_of(service, owner);
    return count;
}

/* ---- before the services are planned */

static const char *named_service(const struct plan_service *service)
{
    const char *mode = text_at(service->model, "network_mode");

    return mode && text_starts_with(mode, PREFIX) ? mode + strlen(PREFIX) : NULL;
}

/* Return whether a service depends on the owner or its sidecars. The reader has refused cycles. */
static bool needs_task_of(const struct compose_plan *plan, const struct plan_service *service,
                          const struct plan_service *owner, json_t *seen)
{
    if (!service || json_object_get(seen, service->name))
        return false;
    set_add(seen, service->name);
    foreach_member (dependency, value_at(service->model, "depends_on"))
        if (needs_task_of(plan, plan_find(plan, dependency.key), owner, seen))
            return true;
    return service == owner;
}

/* The task can start only when the dependencies of all its containers have. */
static void pass_dependencies(struct compose_plan *plan, const struct plan_service *service,
                              const struct plan_service *owner)
{
    foreach_member (dependency, value_at(service->model, "depends_on")) {
        const struct plan_service *other = plan_find(plan, dependency.key);
        const json_t *own = json_object_get(value_at(owner->model, "depends_on"), dependency.key);

        if (!other)
            continue;
        if (other == owner || plan_is_sidecar_of(other, owner)) {
            if (text_equals(text_at(dependency.value, "condition"), "service_healthy") &&
                !value_at(other->model, "healthcheck.test"))
                warn(plan, dependency.object, dependency.key,
                     "only its start is awaited: within a task, service_healthy needs "
                     "healthcheck.test");
        } else if (needs_task_of(plan, other, owner, pool_pack(plan->project, "{}"))) {
            warn(plan, dependency.object, dependency.key,
                 "is not awaited, because it depends on %s, in whose task this service runs",
                 owner->name);
        } else if (!own || text_equals(text_at(own, "condition"), "service_started")) {
            json_object_set(ensure_object(owner->model, "depends_on"), dependency.key,
                            dependency.value);
        }
    }
}

/* Docker refuses the first keys too. The others are settings of a whole task. */
static void refuse_task_keys(struct compose_plan *plan, const struct plan_service *service)
{
    static const char *const keys[] = {"ports",
                                       "expose",
                                       "hostname",
                                       "dns",
                                       "dns_search",
                                       "extra_hosts",
                                       "links",
                                       "external_links",
                                       "pid",
                                       "ipc",
                                       "cpus",
                                       "deploy.resources.limits.cpus",
                                       "deploy.placement",
                                       "deploy.update_config",
                                       NULL};

    for (const char *const *key = keys; *key; key++)
        if (value_at(service->model, *key))
            refuse(plan, service->model, *key, "%s runs in the task of %s: move this key there",
                   service->name, service->owner);
}

void plan_find_sidecars(struct compose_plan *plan)
{
    foreach_service (service, plan) {
        const struct plan_service *owner = service;

        for (size_t i = 0; owner && named_service(owner) && i < plan->service_count; i++)
            owner = plan_find(plan, named_service(owner));
        if (!owner || named_service(owner))
            refuse(plan, service->model, "network_mode", "must name a service that is enabled");
        else if (owner != service)
            service->owner = owner->name;
    }
    foreach_service (service, plan) {
        if (!service->owner)
            continue;
        refuse_task_keys(plan, service);
        pass_dependencies(plan, service, plan_find(plan, service->owner));
    }
}

/* ---- afterwards */

static bool is_single(const struct plan_service *service, json_int_t min_count)
{
    const json_int_t count = json_integer_value(value_at(service->request, "desiredCount"));

    return !service->is_job && !service->is_daemon && !service->database && count >= min_count &&
           count <= 1;
}

static const char *obstacle_to(const struct compose_plan *plan, const struct plan_service *service,
                               const struct plan_service *owner)
{
    if (!is_single(service, 1) || !is_single(owner, 0))
        return "joins two services with one replica each. Neither can be a job, a replicated "
               "database, or started by `run`";
    if (text_equals(text_at(owner->model, "network_mode"), "none"))
        return "cannot join a service whose network_mode is none";
    if (json_is_true(value_at(owner->model, STATELESS_KEY)) &&
        !json_is_true(value_at(service->model, STATELESS_KEY)))
        return "needs " STATELESS_KEY " if the other service has it";
    if (plan_count_sidecars(plan, owner) >= LIMIT_CONTAINERS)
        return "can join at most 10 services";
    return NULL;
}

/* As in Docker, both have the same host name, /etc/hosts and /etc/resolv.conf. */
static void share_names(struct plan_service *service, const struct plan_service *owner)
{
    static const char *const members[] = {"hostname", "extraHosts", "dnsServers",
                                          "dnsSearchDomains", NULL};
    json_t *labels = ensure_object(service->container, "dockerLabels");

    for (const char *const *member = members; *member; member++)
        json_object_set(service->container, *member, value_at(owner->container, *member));
    json_object_del(labels, SOLE_HOSTNAME_LABEL);
    json_object_set(
        labels, SOLE_HOSTNAME_LABEL,
        json_object_get(value_at(owner->container, "dockerLabels"), SOLE_HOSTNAME_LABEL));
    set_text(labels, OWNER_LABEL, owner->ecs_name);
}

void plan_join_sidecars(struct compose_plan *plan)
{
    foreach_service (service, plan) {
        struct plan_service *owner = service->owner ? plan_find(plan, service->owner) : NULL;
        const char *obstacle = owner ? obstacle_to(plan, service, owner) : NULL;

        if (obstacle)
            refuse(plan, service->model, "network_mode", "service:NAME %s", obstacle);
        if (obstacle || !owner)
            continue;
        share_names(service, owner);
        json_object_update(owner->volumes, service->volumes);
        json_object_set(owner->definition, "runtimePlatform",
                        value_at(service->definition, "runtimePlatform"));
        note(plan, service->model, "network_mode",
             "runs in the task of %s: a change of either replaces both", owner->name);
        if (value_at(owner->definition, "cpu"))
            warn(plan, service->model, "network_mode", "shares the CPU limit of %s", owner->name);
    }
}
