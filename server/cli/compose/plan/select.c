/*
 * Reduces a plan to some of its services. All are planned first, because what one service becomes
 * depends on the others, and must be the same as in an `up` of the whole project.
 */
#include "server/base/text.h"
#include "server/cli/compose/plan/translate.h"

void plan_select(struct compose_plan *plan, const char *name, bool with_dependencies)
{
    json_t *model = json_object_get(value_at(plan->project->model, "services"), name);
    const char *mode = text_at(model, "network_mode");

    if (!model || json_object_get(plan->selected, name))
        return;
    set_add(plan->selected, name);
    if (mode && text_starts_with(mode, "service:"))
        plan_select(plan, strchr(mode, ':') + 1, with_dependencies);
    foreach_member (dependency, with_dependencies ? value_at(model, "depends_on") : NULL)
        plan_select(plan, dependency.key, true);
}

/* Forget the messages whose origin is in this service. */
static void drop_messages(struct compose_plan *plan, json_t *messages, const char *service)
{
    const char *origin = pool_format(plan->project, ": services.%s", service);

    foreach_member (name,
                    plan->selected) /* The origins of `a.b` cannot be told from those of `a`. */
        if (text_starts_with(name.key, pool_format(plan->project, "%s.", service)))
            return;
    foreach_member (message, messages) {
        const char *at = strstr(message.key, origin);

        if (at && at[strlen(origin)] && strchr(".:", at[strlen(origin)]))
            json_object_del(messages, message.key);
    }
}

static void drop_resources(struct compose_plan *plan, enum kind kind)
{
    foreach_member (resource, plan->resources[kind]) {
        json_t *users = json_object_get(plan->users, plan_key(plan->project, kind, resource.key));
        bool is_used = !users;

        foreach_member (user, users)
            is_used |= !json_object_get(plan->omitted, user.key);
        if (!is_used)
            json_object_del(plan->resources[kind], resource.key);
    }
}

static void drop_volumes(const struct compose_plan *plan, json_t *volumes)
{
    foreach_member (volume, volumes) {
        bool is_used = false;

        foreach_service (service, plan)
            is_used |= json_object_get(service->shared_volumes, volume.key) ||
                       text_equals(text_at(service->database, "volume"), volume.key);
        if (!is_used)
            json_object_del(volumes, volume.key);
    }
}

void plan_omit_unselected(struct compose_plan *plan)
{
    struct project *project = plan->project;
    size_t count = 0;

    if (json_object_size(plan->selected) == 0)
        return;
    foreach_service (service, plan) /* A task has its sidecars, unless `run` starts it. */
        if (json_object_get(plan->selected, service->owner) &&
            !plan_find(plan, service->owner)->is_job)
            set_add(plan->selected, service->name);
    foreach_service (service, plan) {
        if (json_object_get(plan->selected, service->name)) {
            plan->services[count++] = *service;
            continue;
        }
        set_add(plan->omitted, service->ecs_name);
        drop_messages(plan, project->errors, service->name);
        drop_messages(plan, project->notes, service->name);
        drop_messages(plan, project->warnings, service->name);
    }
    plan->service_count = count;
    for (enum kind kind = 0; kind < KIND_COUNT; kind++)
        drop_resources(plan, kind);
    drop_volumes(plan, plan->named_volumes);
    drop_volumes(plan, plan->external_volumes);
}
