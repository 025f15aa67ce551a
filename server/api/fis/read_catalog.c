/* Renders the operations that describe actions and resource types. */
#include <string.h>

#include "proto/codec/message.h"
#include "server/api/events/page.h"
#include "server/api/fis/api.h"
#include "server/api/fis/catalog.h"
#include "server/api/fis/names.h"

static Fis__NamedParameter *parameter_message(const struct parameter *parameter)
{
    Fis__NamedParameter *named = (void *)message_new(&fis__named_parameter__descriptor);

    named->name = mem_string(parameter->name);
    named->value = (void *)message_new(&fis__parameter__descriptor);
    named->value->description = mem_string(parameter->description);
    SET(named->value, required, !parameter->fallback);
    return named;
}

static bool is_full(size_t count, int32_t max_results)
{
    return max_results > 0 && count == (size_t)max_results;
}

/* ---- actions */

static Fis__Action *action_summary(const struct render *render, const struct action_type *type)
{
    Fis__Action *action = (void *)message_new(&fis__action__descriptor);
    Fis__NamedActionTarget *target;

    action->id = mem_string(type->id);
    action->arn = fis_arn(render->settings, "action", type->id);
    action->description = mem_string(type->description);
    if (!type->target_key)
        return action;
    target = (void *)message_new(&fis__named_action_target__descriptor);
    target->name = mem_string(type->target_key);
    target->value = (void *)message_new(&fis__action_target__descriptor);
    target->value->resource_type = mem_string(type->resource_type);
    ADD(action, targets, target);
    return action;
}

int render_get_action(struct render *render)
{
    const Fis__GetActionRequest *request = render->request;
    Fis__GetActionResponse *response = render->response;
    const struct action_type *type = action_type_named(request->id);

    if (!type || type->effect == EFFECT_FOREIGN)
        return render_refuse(render, COMMAND__ERROR_CODE__ERROR_RESOURCE_NOT_FOUND,
                             "Cais has no action " QUOTED ": see aws fis list-actions.",
                             request->id);
    response->action = action_summary(render, type);
    for (const struct parameter *at = type->parameters; at && at->name; at++)
        ADD(response->action, parameters, parameter_message(at));
    return 0;
}

int render_list_actions(struct render *render)
{
    const Fis__ListActionsRequest *request = render->request;
    Fis__ListActionsResponse *response = render->response;
    char after[NAMED_KEY_CHARS + 1];
    const struct action_type *type;
    int r = named_page_position(render, request->next_token, after);

    for (size_t i = 0; r == 0 && !response->next_token && (type = action_type_at(i)); i++) {
        if (is_full(response->n_actions, request->max_results))
            response->next_token = named_page_token(render, action_type_at(i - 1)->id);
        else if (strcmp(type->id, after) > 0)
            ADD(response, actions, action_summary(render, type));
    }
    return render_up(r);
}

/* ---- resource types */

static Fis__TargetResourceType *type_summary(const struct resource_type *type)
{
    Fis__TargetResourceType *summary = (void *)message_new(&fis__target_resource_type__descriptor);

    summary->resource_type = mem_string(type->name);
    summary->description = mem_string(type->description);
    return summary;
}

int render_get_resource_type(struct render *render)
{
    const Fis__GetTargetResourceTypeRequest *request = render->request;
    Fis__GetTargetResourceTypeResponse *response = render->response;
    const struct resource_type *type = resource_type_named(request->resource_type);

    if (!type || type->kind == RESOURCE_FOREIGN)
        return render_refuse(render, COMMAND__ERROR_CODE__ERROR_RESOURCE_NOT_FOUND,
                             "Cais has no resource type " QUOTED
                             ": see aws fis list-target-resource-types.",
                             request->resource_type);
    response->target_resource_type = type_summary(type);
    for (const struct parameter *at = type->parameters; at && at->name; at++)
        ADD(response->target_resource_type, parameters, parameter_message(at));
    return 0;
}

int render_list_resource_types(struct render *render)
{
    const Fis__ListTargetResourceTypesRequest *request = render->request;
    Fis__ListTargetResourceTypesResponse *response = render->response;
    char after[NAMED_KEY_CHARS + 1];
    const struct resource_type *type;
    int r = named_page_position(render, request->next_token, after);

    for (size_t i = 0; r == 0 && !response->next_token && (type = resource_type_at(i)); i++) {
        if (is_full(response->n_target_resource_types, request->max_results))
            response->next_token = named_page_token(render, resource_type_at(i - 1)->name);
        else if (strcmp(type->name, after) > 0)
            ADD(response, target_resource_types, type_summary(type));
    }
    return render_up(r);
}
