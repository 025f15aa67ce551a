#include <ctype.h>

#include "proto/codec/json.h"
#include "proto/codec/message.h"
#include "proto/codec/problem.h"
#include "server/api/operation.h"
#include "server/base/mem.h"
#include "server/base/number.h"
#include "server/base/text.h"
#include "server/cli/compose/plan/translate.h"

enum { LABEL_CHARS = 63 };

/* ---- names and references */

const char *plan_safe_name(struct project *project, const char *name)
{
    scope(text_free) char *safe = mem_string(name);

    for (char *at = safe; *at; at++)
        if (!isalnum((unsigned char)*at) && *at != '-')
            *at = '_';
    return pool_format(project, "%s", safe);
}

const char *plan_ecs_name(struct project *project, const char *service)
{
    return pool_format(project, "%s-%s", project->name, plan_safe_name(project, service));
}

const char *plan_domain(struct project *project)
{
    return pool_format(project, "%s.local", project->name);
}

const char *plan_balancer_name(struct project *project)
{
    return pool_format(project, "c-%.11s-%s", text_at(pool_split(project, project->name, '_'), "0"),
                       pool_digest(project, pool_pack(project, "s", project->name), 8));
}

const char *plan_http_balancer_name(struct project *project)
{
    return pool_format(project, "%s-http", plan_balancer_name(project));
}

json_t *plan_tags(struct project *project, bool for_ecs)
{
    return pool_pack(project, "[{s:s, s:s}]", for_ecs ? "key" : "Key", PROJECT_TAG,
                     for_ecs ? "value" : "Value", project->name);
}

const char *plan_key(struct project *project, enum kind kind, const char *name)
{
    return pool_format(project, "%d/%s", (int)kind, name);
}

json_t *plan_resource(struct compose_plan *plan, enum kind kind, const char *name, json_t *resource)
{
    json_object_set(plan->resources[kind], name, resource);
    if (plan->user)
        set_add(ensure_object(plan->users, plan_key(plan->project, kind, name)), plan->user);
    return pool_pack(plan->project, "{s:s}", "$ref", plan_key(plan->project, kind, name));
}

/* The caller frees the result. */
static json_t *resolve(json_t *value, const json_t *ids)
{
    static const char placeholder[] = "arn:aws:secretsmanager:us-east-1:000000000000:secret:"
                                      "compose/project/0123456789abcdef0123-AbCdEf";
    const char *key = text_at(value, "$ref"), *suffix = text_at(value, "suffix");
    const char *id = json_string_value(json_object_get(ids, key));
    json_t *copy;

    if (key)
        return json_pack("s+", ids ? id : placeholder, suffix ? suffix : "");
    copy = json_copy(value);
    foreach_member (member, value)
        json_object_set_new(copy, member.key, resolve(member.value, ids));
    foreach_item (item, value)
        json_array_set_new(copy, item_index, resolve(item, ids));
    return copy;
}

json_t *plan_resolve(struct project *project, json_t *value, const json_t *ids)
{
    return pool_keep(project, resolve(value, ids));
}

struct plan_service *plan_find(const struct compose_plan *plan, const char *name)
{
    foreach_service (service, plan)
        if (strcmp(service->name, name) == 0)
            return service;
    return NULL;
}

struct plan_service *plan_find_ecs(const struct compose_plan *plan, const char *ecs_name)
{
    foreach_service (service, plan)
        if (text_equals(ecs_name, service->ecs_name))
            return service;
    return NULL;
}

json_t *plan_definition(struct compose_plan *plan, const char *section, const char *name)
{
    return json_object_get(json_object_get(plan->project->model, section), name);
}

/* ---- taking keys */

/* Return the set of an object's keys that were taken. "*" stands for all, at any depth. */
static json_t *taken_of(struct compose_plan *plan, const json_t *object)
{
    scope(text_free) char *address = mem_format("%p", (const void *)object);

    return ensure_object(plan->taken, address);
}

json_t *take(struct compose_plan *plan, json_t *object, const char *path)
{
    const size_t len = strcspn(path, ".");
    json_t *value = json_object_getn(object, path, len);

    if (value)
        json_object_setn(taken_of(plan, object), path, len, json_true());
    return path[len] ? take(plan, value, path + len + 1) : value;
}

const char *take_text(struct compose_plan *plan, json_t *object, const char *path)
{
    return json_string_value(take(plan, object, path));
}

bool take_flag(struct compose_plan *plan, json_t *object, const char *path)
{
    return json_is_true(take(plan, object, path));
}

json_t *take_map(struct compose_plan *plan, json_t *object, const char *path)
{
    json_t *map = take(plan, object, path);

    foreach_member (member, map)
        set_add(taken_of(plan, map), member.key);
    return map;
}

json_t *take_all(struct compose_plan *plan, json_t *object, const char *path)
{
    json_t *value = path ? take(plan, object, path) : object;

    set_add(taken_of(plan, value), "*");
    return value;
}

void take_with_note(struct compose_plan *plan, json_t *object, const char *path,
                    const char *instead)
{
    if (take_all(plan, object, path))
        note(plan, object, path, "%s", instead);
}

void take_with_warning(struct compose_plan *plan, json_t *object, const char *path,
                       const char *instead)
{
    if (take_all(plan, object, path))
        warn(plan, object, path, "%s", instead);
}

json_t *take_mib(struct compose_plan *plan, json_t *object, const char *path)
{
    const char *bytes = take_text(plan, object, path);

    if (!bytes || *bytes == '-')
        return NULL;
    return pool_pack(plan->project, "I", (json_int_t)((number_prefix(bytes) + MIB - 1) / MIB));
}

const char *origin_at(struct compose_plan *plan, json_t *object, const char *path)
{
    const char *dot = path ? strchr(path, '.') : NULL;
    json_t *child = dot ? json_object_getn(object, path, (size_t)(dot - path)) : NULL;

    return child ? origin_at(plan, child, dot + 1) : project_origin(plan->project, object, path);
}

void refuse_untaken(struct compose_plan *plan, json_t *value)
{
    const json_t *taken = taken_of(plan, value);

    if (json_object_get(taken, "*"))
        return;
    foreach_item (item, value)
        refuse_untaken(plan, item);
    foreach_member (member, value) {
        if (json_object_get(taken, member.key))
            refuse_untaken(plan, member.value);
        else if (!json_is_object(member.value) || json_object_size(member.value) > 0)
            refuse(plan, value, member.key, "Cais has no counterpart for %s here: remove it",
                   member.key);
    }
}

/* ---- validation */

const char *plan_problem_of(struct project *project, const ProtobufCMessageDescriptor *type,
                            json_t *request)
{
    json_auto_t *resolved = resolve(request, NULL);
    scope(text_free) char *text = json_dumps(resolved, JSON_COMPACT);
    scope(problem_free) Command__Problem *problem = NULL;
    ProtobufCMessage *message = NULL;

    if (json_parse(type, text_bytes(text), &message, &problem) == 0) {
        validate_request(message, &problem);
        message_free(message);
    }
    return problem ? pool_format(project, "%s", problem->text) : NULL;
}

void plan_validate(struct compose_plan *plan, const struct plan_service *service, const char *path)
{
    struct project *project = plan->project;
    json_auto_t *request = NULL;
    const char *problem;

    if (project_failed(project) || (path && !value_at(service->model, path)))
        return;
    request = json_copy(service->request);
    set_text(request, "taskDefinition", service->ecs_name);
    json_object_del(request, "loadBalancers"); /* Their ids are not known yet. */
    json_object_del(request, "serviceRegistries");
    json_object_del(request, "networkConfiguration");
    json_object_del(request, "healthCheckGracePeriodSeconds");
    json_object_del(request, "tags");
    problem = plan_problem_of(project, &ecs__register_task_definition_request__descriptor,
                              service->definition);
    if (!problem)
        problem = plan_problem_of(project, &ecs__create_service_request__descriptor, request);
    if (problem)
        refuse(plan, service->model, path, "ECS does not accept this: %s", problem);
}

/* ---- the plan */

void plan_init(struct compose_plan *plan, struct project *project, bool is_lab)
{
    size_t count = json_object_size(value_at(project->model, "services"));

    *plan = (struct compose_plan){.project = project,
                                  .is_lab = is_lab,
                                  .services = mem_new_array(struct plan_service, count + 1),
                                  .volumes = pool_pack(project, "{}"),
                                  .external_volumes = pool_pack(project, "{}"),
                                  .external_secrets = pool_pack(project, "{}"),
                                  .hidden_volumes = pool_pack(project, "{}"),
                                  .named_volumes = pool_pack(project, "{}"),
                                  .unused_volumes = pool_pack(project, "{}"),
                                  .written = pool_pack(project, "{}"),
                                  .node_addresses = pool_pack(project, "{}"),
                                  .selected = pool_pack(project, "{}"),
                                  .omitted = pool_pack(project, "{}"),
                                  .users = pool_pack(project, "{}"),
                                  .taken = pool_pack(project, "{}")};
    for (size_t kind = 0; kind < KIND_COUNT; kind++)
        plan->resources[kind] = pool_pack(project, "{}");
}

static void add_service(struct compose_plan *plan, const char *name, json_t *model)
{
    enum { DEFAULT_RESERVATION_MIB = 16 };
    struct project *project = plan->project;
    const char *ecs_name = plan_ecs_name(project, name);
    json_t *container = pool_pack(project, "{s:s, s:s, s:i}", "name", plan_safe_name(project, name),
                                  "image", "none", "memoryReservation", DEFAULT_RESERVATION_MIB);

    foreach_service (other, plan)
        if (strcasecmp(other->ecs_name, ecs_name) == 0)
            refuse(plan, model, NULL, "would get the same name as %s: rename one", other->name);
    plan->services[plan->service_count++] = (struct plan_service){
        .name = name,
        .ecs_name = ecs_name,
        .model = model,
        .container = container,
        .definition = pool_pack(project, "{s:s, s:s, s:[O]}", "family", ecs_name, "networkMode",
                                "awsvpc", "containerDefinitions", container),
        .request = pool_pack(project, "{s:s, s:O, s:b, s:[], s:[], s:[], s:[]}", "serviceName",
                             ecs_name, "tags", plan_tags(project, true), "enableExecuteCommand",
                             true, "loadBalancers", "serviceRegistries", "placementConstraints",
                             "placementStrategy"),
        .volumes = pool_pack(project, "{}"),
        .shared_volumes = pool_pack(project, "{}"),
        .addresses = pool_pack(project, "[]"),
        .host_ports = pool_pack(project, "[]"),
        .scratch_paths = pool_pack(project, "{}"),
        .copies = pool_pack(project, "[]"),
        .is_one_off = text_equals(plan->one_off, name),
        .database = take_flag(plan, model, DATABASE_KEY) ? pool_pack(project, "{}") : NULL,
    };
}

static void apply_scales(struct compose_plan *plan, json_t *scales)
{
    foreach_member (scale, scales) {
        const struct plan_service *service = plan_find(plan, scale.key);

        if (service)
            json_object_set(ensure_object(service->model, "deploy"), "replicas", scale.value);
        else
            project_error(plan->project, "--scale", "there is no service %s", scale.key);
    }
}

void plan_build(struct compose_plan *plan, json_t *scales)
{
    static const struct {
        plan_step *run;
        const char *key; /* Blamed if the result is invalid; NULL: the service. */
    } steps[] = {
        {plan_lifecycle, NULL},
        {plan_image, "image"},
        {plan_networks, "network_mode"},
        {plan_names, NULL},
        {plan_container, NULL},
        {plan_lasting, NULL},
        {plan_mounts, "volumes"},
        {plan_files, NULL},
        {plan_ports, "ports"},
        {plan_routes, NULL},
        {plan_placement, "deploy.placement"},
        {plan_rollout, NULL},
    };
    struct project *project = plan->project;

    foreach_member (service, value_at(project->model, "services"))
        add_service(plan, service.key, service.value);
    if (plan->service_count == 0)
        project_error(project, NULL, "no service is defined or enabled: is --profile missing?");
    if (strlen(project->name) > LABEL_CHARS)
        project_error(project, NULL, "a project's name may have %d characters: set it with -p",
                      LABEL_CHARS);
    apply_scales(plan, scales);
    plan_find_sidecars(plan);
    foreach_service (service, plan)
        plan_database_keys(plan, service);
    plan_find_written(plan);
    foreach_service (service, plan)
        for (size_t i = 0; i < sizeof steps / sizeof *steps; i++) {
            plan->user = service->ecs_name;
            steps[i].run(plan, service);
            plan_validate(plan, service, steps[i].key);
        }
    plan->user = NULL;
    plan_join_sidecars(plan);
    plan_anchor(plan);
    foreach_item (mount, plan->one_off_mounts)
        plan_late_mount(plan, plan_find(plan, plan->one_off), mount);
    foreach_service (service, plan) {
        plan_database(plan, service);
        plan_validate(plan, service, NULL);
    }
    foreach_member (section, project->model)
        if (!text_starts_with(section.key, "x-"))
            foreach_member (entry, section.value)
                refuse_untaken(plan, entry.value);
    plan_omit_unselected(plan);
}
