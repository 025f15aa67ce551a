/*
 * IAM requirements of ECS operations: the resource that a request names, with condition keys such
 * as ecs:cluster. Task definitions and task roles are in access_tasks.c.
 *
 * Requests identify resources by name, id or ARN, but policies are always evaluated against the
 * canonical ARN, so that no spelling can bypass them. Where AWS defines no resource for an action,
 * policies written for AWS use "*", which matches any ARN.
 */
#include <string.h>

#include "proto/codec/message.h"
#include "server/api/application_autoscaling/names.h"
#include "server/api/ecs/access_internal.h"
#include "server/api/ecs/api.h"
#include "server/api/ecs/cluster/tagged.h"
#include "server/api/ecs/tables.h"
#include "server/api/elbv2/api.h"
#include "server/api/hooks.h"
#include "server/api/iam/service_role.h"
#include "server/api/state/tables.h"
#include "server/api/text.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/migrations/state/levels.h"
#include "server/model/arn/arn.h"
#include "server/model/task/provider.h"

/* Request members that name an operation's resource. The first that a request has is used. */
static const struct resource_member {
    const char *one, *many;
    const char *kind; /* The part of the ARN before CLUSTER/NAME. */
} resource_members[] = {
    {"task", "tasks", "task"},
    {"container_instance", "container_instances", "container-instance"},
    {"service", "services", "service"},
    {"service_name", NULL, "service"},
};

static bool has_member(const struct access *access, const char *name)
{
    return protobuf_c_message_descriptor_get_field_by_name(access->request->descriptor, name);
}

const char *access_ecs_cluster_name(struct access *access)
{
    const char *service = access_member(access, "service_arn");
    scope(text_free) char *name = NULL;
    struct scaling_resource names;

    if (service && scaling_resource_parse(arn_resource_part(service, "ecs"), &names))
        return access_text(access, "%s", names.cluster);
    if (!has_member(access, "cluster") ||
        arn_parse_cluster(access_member(access, "cluster"), &name) != 0)
        return NULL;
    return access_text(access, "%s", name);
}

static const char *cluster_or_default(struct access *access)
{
    return text_or(access_ecs_cluster_name(access), "default");
}

/* ---- condition keys */

static int put_tags(struct access *access, struct access_need *need, const char *arn)
{
    scope(arn_resource_fini) struct arn_resource resource = {0};
    scope(tagged_fini) struct tagged tagged = {0};
    int r;

    if (!access_wants_tags(access))
        return 0;
    r = arn_parse_resource(arn, &resource);
    if (r == 0)
        r = tagged_find(access->txn, &resource, &tagged);
    if (r == 0)
        access_tags(access, need, *tagged.tag_count, *tagged.tags);
    return r < 0 ? err_up(r) : 0;
}

static void put_cluster(struct access *access, struct access_need *need, const char *cluster)
{
    if (cluster && access_wants(access, "ecs:cluster"))
        access_key(access, need, "ecs:cluster", access_arn(access, "ecs", "cluster/%s", cluster));
}

int access_ecs_keys(struct access *access, struct access_need *need, const char *cluster)
{
    put_cluster(access, need, cluster);
    return err_up(put_tags(access, need, need->resource));
}

int access_ecs_resource(struct access *access, const char *arn)
{
    return err_up(
        access_ecs_keys(access, access_need(access, arn), access_ecs_cluster_name(access)));
}

/* ---- resources named in requests */

static const char *member_arn(struct access *access, const char *kind, const char *text)
{
    scope(text_free) char *name = NULL;

    if (arn_parse_member(text, kind, &name) != 0)
        name = mem_string(text);
    return access_arn(access, "ecs", "%s/%s/%s", kind, cluster_or_default(access), name);
}

/* Return the number of resources named, or -errno. */
static int need_all(struct access *access, const struct resource_member *resource_member)
{
    const char *one = access_member(access, resource_member->one);
    char *const *many = NULL;
    size_t count = resource_member->many ? access_members(access, resource_member->many, &many) : 0;
    int r = one ? access_ecs_resource(access, member_arn(access, resource_member->kind, one)) : 0;

    for (size_t i = 0; i < count && r == 0; i++)
        r = access_ecs_resource(access, member_arn(access, resource_member->kind, many[i]));
    return r < 0 ? err_up(r) : (int)count + (one != NULL);
}

static int need_cluster(struct access *access, const char *text)
{
    scope(text_free) char *name = NULL;

    if (arn_parse_cluster(text, &name) != 0)
        name = mem_string(text);
    return err_up(access_ecs_resource(access, access_arn(access, "ecs", "cluster/%s", name)));
}

static int need_clusters(struct access *access)
{
    const char *one =
        text_or(access_member(access, "cluster"), access_member(access, "cluster_name"));
    char *const *names = NULL;
    size_t count = access_members(access, "clusters", &names);
    int r = count == 0 ? need_cluster(access, one) : 0;

    for (size_t i = 0; i < count && r == 0; i++)
        r = need_cluster(access, names[i]);
    return err_up(r);
}

int access_ecs_cluster(struct access *access)
{
    int r = access_ecs_request_keys(access);

    return r < 0 ? err_up(r) : err_up(need_clusters(access));
}

/* A task set, deployment or revision has its service's tags, and whatever is allowed or denied on
 * the service applies to it too. */
static int need_subresource(struct access *access, const char *action, const char *kind,
                            const char *cluster, const char *service, const char *id)
{
    const char *service_arn = access_arn(access, "ecs", "service/%s/%s", cluster, service);
    struct access_need *need = access_action(
        access, action, access_arn(access, "ecs", "%s/%s/%s/%s", kind, cluster, service, id));
    int r = put_tags(access, need, service_arn);

    put_cluster(access, need, cluster);
    access_key(access, need, "ecs:service", service_arn);
    access_add_alternative(access, need, need->action, service_arn);
    return err_up(r);
}

int access_task_sets(struct access *access, const char *action, const char *cluster,
                     const char *service)
{
    return err_up(need_subresource(access, action, "task-set", cluster, service, "*"));
}

/* Tagging operations name a resource of any type by its ARN, which includes its cluster. */
static int need_tagged(struct access *access, const char *arn)
{
    scope(arn_resource_fini) struct arn_resource resource = {0};

    if (arn_parse_resource(arn, &resource) == 0 && resource.kind == ARN_TASK_SET)
        return err_up(need_subresource(access, access_own_action(access), "task-set",
                                       resource.cluster, resource.service, resource.name));
    return err_up(access_ecs_keys(access, access_need(access, access_own_arn(access, arn)),
                                  resource.cluster));
}

static int need_named(struct access *access)
{
    const char *service = access_member(access, "service_arn");
    const char *tagged = access_member(access, "resource_arn");

    for (size_t i = 0; i < sizeof resource_members / sizeof *resource_members; i++) {
        int r = need_all(access, &resource_members[i]);

        if (r != 0)
            return r < 0 ? err_up(r) : 0;
    }
    if (service)
        return err_up(access_ecs_resource(access, access_own_arn(access, service)));
    /* An Express service without a name gets a generated one. */
    if (has_member(access, "service_name"))
        return err_up(access_ecs_resource(access, member_arn(access, "service", "*")));
    if (has_member(access, "cluster") || has_member(access, "clusters"))
        return err_up(need_clusters(access));
    return tagged ? err_up(need_tagged(access, tagged)) : err_up(access_any(access));
}

int access_ecs(struct access *access)
{
    int r = access_ecs_request_keys(access);

    return r < 0 ? err_up(r) : err_up(need_named(access));
}

/* As in AWS, the resource is the cluster's container instances. */
int access_list_tasks(struct access *access)
{
    const char *text = text_or(access_member(access, "container_instance"), "*");

    return err_up(access_ecs_resource(access, member_arn(access, "container-instance", text)));
}

/* Both records stay NULL if there is no such task. The caller frees them. */
static int find_task(struct access *access, const char *id, State__Task **out,
                     State__TaskDefinition **out_definition)
{
    uint64_t seq;
    int r = id_is_valid(id) ? table_task_seq(access->txn, id, &seq) : TABLE_ABSENT;

    if (r == 0)
        r = table_task(access->txn, seq, out);
    if (r == 0)
        r = table_task_definition(access->txn, (*out)->family, (*out)->revision, out_definition);
    return r < 0 ? err_up(r) : 0;
}

/* As in ECS, both the task and its cluster must be allowed. A request may omit the name of a task's
 * only container, but policies still apply to it. */
int access_execute_command(struct access *access)
{
    const char *arn = member_arn(access, "task", text_or(access_member(access, "task"), "*"));
    scope(task_record_free) State__Task *task = NULL;
    scope(task_definition_record_free) State__TaskDefinition *definition = NULL;
    int r = find_task(access, strrchr(arn, '/') + 1, &task, &definition);

    if (!access_member(access, "container") && definition && definition->spec &&
        definition->spec->n_container_definitions == 1)
        access_key(access, &access->request_keys, "ecs:container-name",
                   access_text(access, "%s", definition->spec->container_definitions[0]->name));
    access_key(access, &access->request_keys, "ecs:task", arn);
    if (r == 0)
        r = access_ecs_resource(access, arn);
    if (r == 0)
        r = access_ecs_cluster(access);
    return err_up(r < 0 ? r : access_task_command(access, task, definition));
}

/* Permission on the cluster is accepted too (docs/reference/identity.md). */
int access_attributes(struct access *access)
{
    const char *cluster = access_arn(access, "ecs", "cluster/%s", cluster_or_default(access));
    const char *const *targets;
    int r = 0;

    for (access_values(access, "attributes.target_id", &targets); *targets && r == 0; targets++) {
        r = access_ecs_resource(access, member_arn(access, "container-instance", *targets));
        access_add_alternative(access, access->last, access->last->action, cluster);
    }
    return r < 0 || access->needs ? err_up(r) : err_up(access_ecs_cluster(access));
}

/* ---- capacity providers */

static int need_provider(struct access *access, const char *text)
{
    const char *slash = strrchr(text, '/'), *name = slash ? slash + 1 : text;
    struct access_need *need =
        access_need(access, access_arn(access, "ecs", "capacity-provider/%s", name));
    State__CapacityProvider *record;
    int r = table_get(access->txn, &capacity_provider_table, key_text(name), &record);

    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    if (record->active && record->spec)
        ACCESS_TAGS(access, need, record->spec);
    state__capacity_provider__free_unpacked(record, NULL);
    return 0;
}

int access_capacity_provider(struct access *access)
{
    const char *one =
        text_or(access_member(access, "name"), access_member(access, "capacity_provider"));
    char *const *names = NULL;
    size_t count = access_members(access, "capacity_providers", &names);
    int r = count == 0 ? need_provider(access, text_or(one, "*")) : 0;

    for (size_t i = 0; i < count && r == 0; i++)
        r = need_provider(access, names[i]);
    if (r == 0 && access->request->descriptor == &ecs__create_capacity_provider_request__descriptor)
        r = HOOKS_CALL(access_pool, access, provider_pool((const void *)access->request));
    return err_up(r);
}

/* ---- services and their subresources */

int access_listener_rules(struct access *access, const void *subject)
{
    const Ecs__AdvancedConfiguration *advanced = subject;
    int r = access_modify_rule(access, advanced->production_listener_rule);

    return err_up(r < 0 ? r : access_modify_rule(access, advanced->test_listener_rule));
}

/* Deployments change the listener rules of an advanced configuration as its role, so without one
 * the caller must be allowed to. */
static int need_listener_rules(struct access *access)
{
    const ProtobufCMessage *request = access->request;
    const ProtobufCFieldDescriptor *field =
        protobuf_c_message_descriptor_get_field_by_name(request->descriptor, "load_balancers");
    size_t count = field ? message_const_member(request, size_t, field->quantifier_offset) : 0;
    int r = 0;

    for (size_t i = 0; i < count && r == 0; i++) {
        const Ecs__AdvancedConfiguration *advanced =
            message_const_member(request, Ecs__LoadBalancer **, field->offset)[i]
                ->advanced_configuration;

        if (advanced && !(text_or(advanced->role_arn, NULL) &&
                          settings_are_before(access->settings, LEVEL_SERVICE_ROLES)))
            r = access_without_role(
                access,
                (struct role_use){advanced->role_arn, access_listener_rules, .subject = advanced});
    }
    return err_up(r);
}

/* Require what the tasks of `definition` need, which may be NULL, and iam:PassRole for the roles
 * that the request passes to ECS. */
static int pass_service_roles(struct access *access, const char *definition)
{
    static const char *const paths[] = {"load_balancers.advanced_configuration.role_arn",
                                        "deployment_configuration.lifecycle_hooks.role_arn",
                                        "volume_configurations.managed_ebs_volume.role_arn",
                                        "infrastructure_role_arn"};
    const char *const *roles;
    int r = access_definition_tasks(access, definition);

    for (size_t i = 0; i < sizeof paths / sizeof *paths; i++)
        for (access_values(access, paths[i], &roles); *roles && r == 0; roles++)
            r = access_pass_role(access, *roles, ECS_PRINCIPAL);
    return err_up(r < 0 ? r : need_listener_rules(access));
}

int access_service(struct access *access)
{
    const char *definition = text_or(access_member(access, "task_definition"),
                                     access_member(access, "task_definition_arn"));
    int r = access_ecs_definition_keys(access, definition);

    if (r == 0)
        r = access_ecs(access);
    if (r >= 0)
        r = access_enabling_commands(access);
    return r < 0 ? err_up(r) : err_up(pass_service_roles(access, definition));
}

static int need_task_set(struct access *access, const char *text)
{
    const char *service =
        member_arn(access, "service", text_or(access_member(access, "service"), "*"));
    scope(text_free) char *id = NULL;

    if (!text || arn_parse_task_set(text, &id) != 0)
        id = mem_string("*");
    return err_up(need_subresource(access, access_own_action(access), "task-set",
                                   cluster_or_default(access), strrchr(service, '/') + 1, id));
}

int access_task_set(struct access *access)
{
    const char *definition = access_member(access, "task_definition");
    char *const *sets = NULL;
    size_t count = access_members(access, "task_sets", &sets);
    int r = access_ecs_request_keys(access);

    if (r == 0)
        r = access_ecs_definition_keys(access, definition);
    if (count == 0 && r == 0)
        r = need_task_set(access, access_member(access, "task_set"));
    for (size_t i = 0; i < count && r == 0; i++)
        r = need_task_set(access, sets[i]);
    return r < 0 ? err_up(r) : err_up(pass_service_roles(access, definition));
}

static int need_rollouts(struct access *access, const char *path, const char *kind)
{
    const char *const *arns;
    int r = 0;

    for (access_values(access, path, &arns); *arns && r == 0; arns++) {
        scope(arn_rollout_fini) struct arn_rollout parts = {0};

        if (arn_parse_rollout(*arns, kind, &parts) == 0)
            r = need_subresource(access, access_own_action(access), kind, parts.cluster,
                                 parts.service, strrchr(*arns, '/') + 1);
        else
            access_need(access, access_own_arn(access, *arns));
    }
    return err_up(r);
}

int access_rollout(struct access *access)
{
    int r = need_rollouts(access, "service_deployment_arn", "service-deployment");

    if (r == 0)
        r = need_rollouts(access, "service_deployment_arns", "service-deployment");
    if (r == 0)
        r = need_rollouts(access, "service_revision_arns", "service-revision");
    return r < 0 || access->needs ? err_up(r) : err_up(access_any(access));
}
