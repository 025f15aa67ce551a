#include "server/cli/run/serving.h"

#include "server/base/text.h"
#include "server/cli/run/origin.h"

void serving_fini(struct serving *serving)
{
    json_decref(serving->group);
    json_decref(serving->balancer);
    json_decref(serving->listeners);
    json_decref(serving->undo);
    json_decref(serving->undo_path);
    json_decref(serving->service);
}

/* The right to tag is optional. */
json_t *serving_create(struct serving *serving, const char *target, json_t *request)
{
    bool is_elb = text_starts_with(target, ELB);
    json_auto_t *untagged = json_copy(request);
    json_t *response;

    json_object_set_new(request, is_elb ? "Tags" : "tags",
                        json_pack("[{s:s, s:s}]", is_elb ? "Key" : "key", WEB_TAG,
                                  is_elb ? "Value" : "value", serving->serve->name));
    response = web_call(&serving->calls, target, request, "AccessDenied");
    return response ? response : web_call(&serving->calls, target, json_incref(untagged), NULL);
}

void serving_created(struct serving *serving, const char *target, const char *member,
                     const char *arn)
{
    if (arn)
        json_array_insert_new(serving->undo, 0, json_pack("[s, {s:s}]", target, member, arn));
}

bool serving_undo(struct serving *serving)
{
    bool succeeded = true;
    const json_t *step;
    size_t i;

    json_array_foreach(serving->undo, i, step)
    {
        serving->calls.failed = false;
        succeeded &= web_do(&serving->calls, json_string_value(json_array_get(step, 0)),
                            json_incref(json_array_get(step, 1)));
    }
    return succeeded;
}

json_t *serving_attributes(struct serving *serving, const char *name)
{
    return web_list(
        &serving->calls, ECS "ListAttributes",
        json_pack("{s:s, s:s}", "targetType", "container-instance", "attributeName", name),
        "attributes");
}
