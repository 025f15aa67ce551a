#include "server/cli/compose/deploy/resources.h"

#include "server/base/mem.h"
#include "server/base/text.h"

/* In the order of creation. Images and secrets belong to task definitions (definitions.h). */
static const struct resource_type *const types[KIND_COUNT] = {
    [KIND_SECURITY_GROUP] = &security_group_type,
    [KIND_NAMESPACE] = &namespace_type,
    [KIND_NAME] = &name_type,
    [KIND_CERTIFICATE] = &certificate_type,
    [KIND_BALANCER] = &balancer_type,
    [KIND_TARGET_GROUP] = &target_group_type,
    [KIND_LISTENER] = &listener_type,
    [KIND_RULE] = &rule_type,
};

void resource_found(struct deploy *deploy, enum kind kind, const char *name, json_t *described,
                    const char *id_member, bool is_owned)
{
    const char *id = text_at(described, id_member);

    if (!name || !id)
        return;
    set_text(described, "id", id);
    set_text(described, "mark", id);
    if (is_owned)
        set_add(described, "owned");
    json_object_set(deploy->found[kind], name, described);
    set_text(deploy->ids, plan_key(deploy->project, kind, name), id);
}

const char *resource_id(const struct deploy *deploy, enum kind kind, const char *name)
{
    return text_at(json_object_get(deploy->found[kind], name), "id");
}

void resources_list(struct deploy *deploy)
{
    for (enum kind kind = KIND_SECURITY_GROUP; kind < KIND_COUNT; kind++) {
        deploy->found[kind] = pool_pack(deploy->project, "{}");
        types[kind]->list(deploy);
        if (!deploy->listed[kind] && !project_failed(deploy->project))
            deploy->listed[kind] = pool_keep(deploy->project, json_copy(deploy->found[kind]));
    }
}

static void report(struct deploy *deploy, enum kind kind, const char *name, const char *text)
{
    if (types[kind]->noun)
        deploy_changed(deploy, pool_format(deploy->project, "%s %s", types[kind]->noun, name),
                       text);
}

void resource_apply(struct deploy *deploy, enum kind kind, const char *name, json_t *planned)
{
    const struct resource_type *type = types[kind];
    const bool is_new = !resource_id(deploy, kind, name);
    bool is_updated = false;
    json_t *record;

    if (is_new)
        type->create(deploy, name, plan_resolve(deploy->project, planned, deploy->ids));
    record = json_object_get(deploy->found[kind], name);
    if (type->update && record)
        is_updated =
            type->update(deploy, record, plan_resolve(deploy->project, planned, deploy->ids));
    if (is_new || is_updated)
        report(deploy, kind, name, is_new ? "created" : "updated");
}

void resources_apply(struct deploy *deploy)
{
    for (enum kind kind = KIND_SECURITY_GROUP; kind < KIND_COUNT; kind++)
        foreach_member (planned, deploy->plan->resources[kind])
            if (!value_at(planned.value, "isDeferred"))
                resource_apply(deploy, kind, planned.key, planned.value);
}

static void prune_resource(struct deploy *deploy, enum kind kind, const char *name, json_t *record)
{
    json_t *planned = json_object_get(deploy->plan->resources[kind], name);
    const struct resource_type *type = types[kind];

    if (planned) {
        if (type->trim &&
            type->trim(deploy, record, plan_resolve(deploy->project, planned, deploy->ids)))
            report(deploy, kind, name, "updated");
    } else if (type->remove(deploy, record)) {
        report(deploy, kind, name, "removed");
    } else if (!project_failed(deploy->project)) {
        project_note(deploy->project, name, "is still in use, and stays: %s",
                     contact_problem(deploy->contact));
    }
}

void resources_prune(struct deploy *deploy, const json_t *orphans)
{
    scope(text_free) char *needed = json_array_size(orphans) > 0 ? json_dumps(orphans, 0) : NULL;

    for (enum kind kind = KIND_COUNT - 1; kind >= KIND_SECURITY_GROUP; kind--)
        foreach_member (record, deploy->found[kind])
            if (value_at(record.value, "owned") &&
                (json_object_get(deploy->plan->resources[kind], record.key) || !needed ||
                 !strstr(needed, text_at(record.value, "mark"))))
                prune_resource(deploy, kind, record.key, record.value);
    ingress_prune(deploy);
}
