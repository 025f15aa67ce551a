#include "server/cli/compose/deploy/sidecars.h"

#include "server/base/text.h"
#include "server/cli/compose/deploy/definitions.h"
#include "server/cli/compose/deploy/steps.h"
#include "server/cli/reply.h"

/* Only a shared volume's name matters outside its definition. */
static void add_volumes(struct project *project, json_t *volumes, json_t *container,
                        json_t *request)
{
    foreach_item (volume, volumes) {
        const char *name = pool_format(project, "%s", text_at(volume, "name"));

        if (!text_equals(text_at(volume, "dockerVolumeConfiguration.scope"), "shared"))
            set_text(volume, "name",
                     pool_format(project, "%s-%s", name, text_at(container, "name")));
        foreach_item (point, value_at(container, "mountPoints"))
            if (text_equals(text_at(point, "sourceVolume"), name))
                set_text(point, "sourceVolume", text_at(volume, "name"));
        if (!array_find(value_at(request, "volumes"), "name", text_at(volume, "name")))
            json_array_append(ensure_array(request, "volumes"), volume);
    }
}

static void add_order(const struct compose_plan *plan, const struct plan_service *service,
                      json_t *container)
{
    foreach_member (dependency, value_at(service->model, "depends_on")) {
        const struct plan_service *other = plan_find(plan, dependency.key);

        if (!other || !text_equals(other->owner ? other->owner : other->name, service->owner))
            continue;
        json_array_append_new(
            ensure_array(container, "dependsOn"),
            json_pack("{s:s, s:s}", "containerName", text_at(other->container, "name"), "condition",
                      text_equals(text_at(dependency.value, "condition"), "service_healthy") &&
                              has_own_check(other)
                          ? "HEALTHY"
                          : "START"));
    }
}

/* A sidecar is not essential: as in Docker, it ends and is restarted by itself. */
void sidecars_attach(struct deploy *deploy, const struct plan_service *owner, json_t *request)
{
    struct project *project = deploy->project;

    foreach_item (name, sorted_keys(project, value_at(project->model, "services"))) {
        const struct plan_service *service = plan_find(deploy->plan, json_string_value(name));
        json_t *definition, *container;

        if (!service || !plan_is_sidecar_of(service, owner))
            continue;
        definition = pool_keep(project, json_deep_copy(value_at(definition_ensure(deploy, service),
                                                                "taskDefinition")));
        container = value_at(definition, "containerDefinitions.0");
        json_object_set_new(container, "essential", json_false());
        add_order(deploy->plan, service, container);
        add_volumes(project, value_at(definition, "volumes"), container, request);
        json_array_append(value_at(request, "containerDefinitions"), container);
    }
}

const char *sidecar_owner(struct deploy *deploy, const char *ecs_name)
{
    const char *owner = definition_label(definition_find(deploy, ecs_name), OWNER_LABEL);

    return json_object_get(deploy->services, owner) ? owner : NULL;
}

/* The caller frees the result. */
static json_t *find_container(struct deploy *deploy, const json_t *owner, const char *name)
{
    json_auto_t *listed =
        call_send(deploy, ECS "ListTasks", NULL,
                  json_pack("{s:s?}", "serviceName", text_at(owner, "serviceName")));
    json_auto_t *described =
        value_at(listed, "taskArns.0")
            ? call_send(deploy, ECS "DescribeTasks", NULL,
                        json_pack("{s:O}", "tasks", value_at(listed, "taskArns")))
            : NULL;
    const json_t *task = array_find(value_at(described, "tasks"), "taskDefinitionArn",
                                    text_at(owner, "taskDefinition"));

    return json_incref(array_find(value_at(task, "containers"), "name", name));
}

const char *sidecar_poll(struct deploy *deploy, const struct plan_service *service,
                         enum sidecar_state *out_state)
{
    const json_t *owner =
        json_object_get(deploy->services, plan_ecs_name(deploy->project, service->owner));
    json_auto_t *container = find_container(deploy, owner, text_at(service->container, "name"));
    const char *state = text_at(container, "lastStatus"), *reason = text_at(container, "reason");
    const json_t *code = value_at(container, "exitCode");

    *out_state = SIDECAR_READY;
    if (reply_number(owner, "desiredCount") == 0)
        return "stopped";
    if (text_equals(state, "STOPPED") && code && json_integer_value(code) == 0)
        return "completed";
    if (text_equals(state, "RUNNING") && text_equals(text_at(container, "healthStatus"), "HEALTHY"))
        return "ready";
    if (text_equals(state, "RUNNING")) {
        *out_state = has_own_check(service) ? SIDECAR_STARTING : SIDECAR_UNCHECKED;
        return has_own_check(service)
                   ? "waiting for its healthcheck"
                   : "running; without a healthcheck, nothing shows that it works";
    }
    *out_state =
        reason && text_starts_with(reason, "Restarting") ? SIDECAR_RESTARTING : SIDECAR_STARTING;
    if (code && text_equals(state, "STOPPED"))
        reason = pool_format(deploy->project, "exit code %lld", json_integer_value(code));
    if (text_equals(state, "STOPPED"))
        project_error(deploy->project, NULL, "%s failed: %s", service->name,
                      reason ? reason : "it has not started");
    return reason && *reason ? pool_format(deploy->project, "%s", reason) : "starting";
}
