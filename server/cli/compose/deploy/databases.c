/*
 * The project's DB instances.
 *
 * An instance replaces a running service in these steps: the service stops, the instance copies its
 * volume, and only when the instance is available is the service deleted and its name changed. So
 * clients never reach both, and each step can be repeated.
 */
#include "server/base/text.h"
#include "server/cli/compose/deploy/definitions.h"
#include "server/cli/compose/deploy/resources.h"
#include "server/cli/compose/deploy/sidecars.h"
#include "server/cli/compose/deploy/steps.h"
#include "server/cli/reply.h"
#include "server/cli/services/listing.h"
#include "server/model/task/database_tags.h"
#include "server/system/clock.h"

#define VOLUME_TAG  "compose:volume"  /* The volume that it has replaced. */
#define VERSION_TAG "compose:version" /* Its major version, if the image's name shows that. */
#define ID          "DBInstanceIdentifier"
#define GROUP       "DBParameterGroupName"

enum { ZONES_MIN = 3 };

static const char *tag_of(const json_t *described, const char *key)
{
    return tag_value(value_at(described, "TagList"), key);
}

static bool has_status(const json_t *described, const char *status)
{
    return text_equals(text_at(described, "DBInstanceStatus"), status);
}

json_t *database_info(const json_t *described, const char *type)
{
    return array_find(value_at(described, "StatusInfos"), "StatusType", type);
}

/* The engine's message ends with the command that prints the service's log. */
const char *deploy_running_name(struct deploy *deploy, const char *ecs_name)
{
    const char *message =
        text_at(database_info(json_object_get(deploy->databases, ecs_name), "engine"), "Message");

    if (message && strrchr(message, ' '))
        return strrchr(message, ' ') + 1;
    return json_object_get(deploy->services, ecs_name) ? ecs_name : sidecar_owner(deploy, ecs_name);
}

/* The caller frees the result. */
static json_t *describe(struct deploy *deploy, const char *id)
{
    json_auto_t *response =
        call_send(deploy, RDS "DescribeDBInstances", "*NotFound*", json_pack("{s:s}", ID, id));

    return json_incref(value_at(response, "DBInstances.0"));
}

/* A project without instances needs no right of RDS. An instance's service shows that it exists. */
static bool needs_rds(struct deploy *deploy, json_t *service_arns)
{
    foreach_service (service, deploy->plan) {
        const char *part = pool_format(deploy->project, "/rds-%s-",
                                       plan_database_name(deploy->project, service->name));

        if (service->database)
            return true;
        foreach_item (arn, service_arns)
            if (json_is_string(arn) && strstr(json_string_value(arn), part))
                return true;
    }
    return false;
}

/* One page holds as many instances as a cluster may have. */
void databases_list(struct deploy *deploy, json_t *service_arns)
{
    struct project *project = deploy->project;
    const json_t *response = call_unless(
        deploy, needs_rds(deploy, service_arns) ? NULL : "*@(Denied|Unknown|Unsupported|Invalid)*",
        RDS "DescribeDBInstances", "{}");

    deploy->databases = pool_pack(project, "{}");
    foreach_item (found, value_at(response, "DBInstances"))
        if (text_equals(tag_of(found, PROJECT_TAG), project->name) && tag_of(found, SERVICE_TAG))
            json_object_set(deploy->databases, plan_ecs_name(project, tag_of(found, SERVICE_TAG)),
                            found);
}

/* ---- checks */

static const char *origin_of(struct deploy *deploy, const struct plan_service *service)
{
    return project_origin(deploy->project, service->model, DATABASE_KEY);
}

static void check_zones(struct deploy *deploy, const struct plan_service *service)
{
    json_t *usable = call_attributes(deploy, WORKER_ATTRIBUTE),
           *zones = pool_pack(deploy->project, "{}");

    foreach_item (worker, call_attributes(deploy, "ecs.availability-zone"))
        if (array_find(usable, "targetId", text_at(worker, "targetId")))
            set_add(zones, text_at(worker, "value"));
    if (json_object_size(zones) < ZONES_MIN && !project_failed(deploy->project))
        project_error(deploy->project, origin_of(deploy, service),
                      "needs workers with containers in three zones, and %zu have one: "
                      "add workers, or remove this key",
                      json_object_size(zones));
}

/* The instance must find the data where the running service has it. */
static void check_carry_over(struct deploy *deploy, const struct plan_service *service,
                             const json_t *single)
{
    const json_t *old =
        value_at(definition_find(deploy, text_at(single, "taskDefinition")), "taskDefinition");
    bool is_kept = false;

    foreach_item (mount, value_at(service->container, "mountPoints"))
        is_kept |= json_is_false(value_at(mount, "readOnly")) &&
                   !text_starts_with(text_at(mount, "containerPath"), POSTGRES_SCRIPTS) &&
                   array_contains(value_at(old, "containerDefinitions.0.mountPoints"), mount);
    if (!is_kept && !project_failed(deploy->project))
        project_error(deploy->project, origin_of(deploy, service),
                      "%s runs, and its data is carried over only from a volume that it has now: "
                      "keep that in `volumes`, or run `down` first to start empty",
                      service->name);
}

static void check_planned(struct deploy *deploy, const struct plan_service *service)
{
    const json_t *described = json_object_get(deploy->databases, service->ecs_name),
                 *single = json_object_get(deploy->services, service->ecs_name);
    const char *old = tag_of(described, VERSION_TAG),
               *wanted = text_at(service->database, "version");

    if (!described)
        check_zones(deploy, service);
    if (!described && text_equals(text_at(single, "status"), "ACTIVE"))
        check_carry_over(deploy, service, single);
    if (!described || has_status(described, "deleting"))
        return;
    if (reply_number(single, "desiredCount") > 0)
        project_error(deploy->project, origin_of(deploy, service),
                      "both the service %s and the DB instance %s have data: remove one of them",
                      service->ecs_name, text_at(described, ID));
    if (old && wanted && strcmp(old, wanted) != 0)
        project_error(
            deploy->project, project_origin(deploy->project, service->model, "image"),
            "the data is of PostgreSQL %s: keep that version, or load a dump into another "
            "service",
            old);
}

/* Such a service would start with old data, or with none. */
static void check_not_hidden(struct deploy *deploy, const struct plan_service *service,
                             const char *ecs_name, const json_t *described)
{
    if (text_equals(service->ecs_name, ecs_name)
            ? service->database != NULL
            : !json_object_get(service->shared_volumes, tag_of(described, VOLUME_TAG)))
        return;
    project_error(deploy->project, origin_of(deploy, service),
                  "the current data is in the DB instance %s, not in a volume: keep the service %s "
                  "with `" DATABASE_KEY ": true`, or save a dump and delete that instance",
                  text_at(described, ID), tag_of(described, SERVICE_TAG));
}

void databases_check(struct deploy *deploy)
{
    foreach_service (service, deploy->plan) {
        if (service->database)
            check_planned(deploy, service);
        foreach_member (database, deploy->databases)
            if (!has_status(database.value, "deleting"))
                check_not_hidden(deploy, service, database.key, database.value);
    }
}

/* ---- removal */

static const char *group_of(struct deploy *deploy, const char *service)
{
    return pool_format(deploy->project, "compose.%s", plan_database_name(deploy->project, service));
}

static void remove_group(struct deploy *deploy, const char *service)
{
    call_unless(deploy, "*@(NotFound|State)*", RDS "DeleteDBParameterGroup", "{s:s}", GROUP,
                group_of(deploy, service));
}

static void remove_instance(struct deploy *deploy, const json_t *described)
{
    const char *id = text_at(described, ID), *service = tag_of(described, SERVICE_TAG);
    const char *subject = pool_format(deploy->project, "DB instance %s", id);
    const char *awaited = pool_format(deploy->project, "the deletion of the %s", subject);

    if (!has_status(described, "deleting"))
        call(deploy, RDS "DeleteDBInstance", "{s:s, s:b}", ID, id, "SkipFinalSnapshot", true);
    for (const uint64_t start_ms = clock_steady_ms();;) {
        json_auto_t *left = describe(deploy, id);

        if (!left || !deploy_pause(deploy, start_ms, awaited))
            break;
    }
    remove_group(deploy, service);
    deploy_changed(deploy, subject, "removed");
    json_object_del(deploy->databases, plan_ecs_name(deploy->project, service));
}

json_t *databases_remove(struct deploy *deploy, bool with_named)
{
    struct project *project = deploy->project;
    json_t *kept = pool_pack(project, "[]");

    foreach_member (database, pool_keep(project, json_copy(deploy->databases))) {
        const char *id = text_at(database.value, ID),
                   *service = tag_of(database.value, SERVICE_TAG);
        const bool is_named = json_object_get(value_at(project->model, "services"), service);

        if (has_status(database.value, "deleting") ||
            (with_named && is_named &&
             !json_is_true(value_at(database.value, "DeletionProtection")))) {
            remove_instance(deploy, database.value);
        } else if (!plan_find(deploy->plan, service)) {
            json_array_append(kept, database.value);
            if (!json_object_get(deploy->plan->omitted, database.key))
                project_warn(project, service,
                             "keeps running as the DB instance %s, with its data; `down --volumes` "
                             "deletes it if the file has this service, unless it has "
                             "DeletionProtection",
                             id);
        }
    }
    return kept;
}

/* ---- changes */

static bool scale_single(struct deploy *deploy, const struct plan_service *service, int count)
{
    return json_object_get(deploy->services, service->ecs_name) &&
           call(deploy, ECS "UpdateService", "{s:s, s:i}", "service", service->ecs_name,
                "desiredCount", count);
}

/* Remove an instance that never had clients, if there is one, and start the service that it was to
 * replace. Calls are sent only while the project has no errors, so those are set aside. */
static void undo_creation(struct deploy *deploy, const struct plan_service *service,
                          const json_t *described)
{
    struct project *project = deploy->project;
    json_t *errors = project->errors;

    project->errors = pool_pack(project, "{}");
    if (json_is_true(value_at(described, "DeletionProtection")))
        call(deploy, RDS "ModifyDBInstance", "{s:s, s:b}", ID, text_at(described, ID),
             "DeletionProtection", false);
    if (described)
        remove_instance(deploy, described);
    else
        remove_group(deploy, service->name);
    if (scale_single(deploy, service, 1))
        deploy_changed(deploy, service->name, "starting again on its volume, which is unchanged");
    json_object_update(errors, project->errors);
    project->errors = errors;
}

static void add_change(json_t *changes, const char *name, const char *value)
{
    json_array_append_new(changes,
                          json_pack("{s:s, s:s*, s:s}", "ParameterName", name, "ParameterValue",
                                    value, "ApplyMethod", "pending-reboot"));
}

static void apply_parameters(struct deploy *deploy, const struct plan_service *service)
{
    const char *group = group_of(deploy, service->name);
    json_t *wanted = value_at(service->database, "parameters"),
           *added = pool_pack(deploy->project, "[]"), *dropped = pool_pack(deploy->project, "[]");
    json_t *actual = value_at(
        call_unless(deploy, "*NotFound*", RDS "DescribeDBParameters", "{s:s}", GROUP, group),
        "Parameters");

    foreach_member (parameter, wanted)
        if (!json_equal(
                parameter.value,
                value_at(array_find(actual, "ParameterName", parameter.key), "ParameterValue")))
            add_change(added, parameter.key, json_string_value(parameter.value));
    foreach_item (parameter, actual)
        if (!json_object_get(wanted, text_at(parameter, "ParameterName")))
            add_change(dropped, text_at(parameter, "ParameterName"), NULL);
    if (json_array_size(added) > 0)
        call(deploy, RDS "ModifyDBParameterGroup", "{s:s, s:O}", GROUP, group, "Parameters", added);
    if (json_array_size(dropped) > 0)
        call(deploy, RDS "ResetDBParameterGroup", "{s:s, s:O}", GROUP, group, "Parameters",
             dropped);
}

static json_t *groups_of(struct deploy *deploy, const struct plan_service *service)
{
    return plan_resolve(
        deploy->project,
        value_at(service->request, "networkConfiguration.awsvpcConfiguration.securityGroups"),
        deploy->ids);
}

static void add_tag(json_t *tags, const char *key, const char *value)
{
    if (value)
        json_array_append_new(tags, json_pack("{s:s, s:s}", "Key", key, "Value", value));
}

static json_t *tags_of(struct deploy *deploy, const struct plan_service *service,
                       const char *definition)
{
    json_t *tags = plan_tags(deploy->project, false);

    add_tag(tags, SERVICE_TAG, service->name);
    add_tag(tags, VOLUME_TAG, text_at(service->database, "volume"));
    add_tag(tags, VERSION_TAG, text_at(service->database, "version"));
    add_tag(tags, DB_DEFINITION_TAG, definition);
    return tags;
}

static void create_instance(struct deploy *deploy, const struct plan_service *service, json_t *tags)
{
    const char *version = text_at(service->database, "version"),
               *user = text_at(service->database, "user");
    const char *id = plan_database_name(deploy->project, service->name);

    call_unless(deploy, "*AlreadyExists*", RDS "CreateDBParameterGroup", "{s:s, s:s+, s:s}", GROUP,
                group_of(deploy, service->name), "DBParameterGroupFamily", "postgres",
                version ? version : "17", "Description", "The command of a compose service");
    apply_parameters(deploy, service);
    /* The name is missing until the instance is available, and resolvers must soon forget that. */
    call(deploy, CLOUD_MAP "UpdatePrivateDnsNamespace", "{s:s, s:{s:{s:{s:{s:i}}}}}", "Id",
         resource_id(deploy, KIND_NAMESPACE, plan_domain(deploy->project)), "Namespace",
         "Properties", "DnsProperties", "SOA", "TTL", 1);
    if (scale_single(deploy, service, 0)) {
        deploy_report(service->name, "stopping; it is down until its data is in three zones");
        tasks_await_end(deploy, service->ecs_name);
    }
    json_object_set(
        deploy->databases, service->ecs_name,
        value_at(call(deploy, RDS "CreateDBInstance",
                      "{s:s, s:s, s:s*, s:b, s:s, s:s, s:s, s:O, s:O*, s:O}", ID, id, "Engine",
                      "postgres", "EngineVersion", version, "MultiAZ", true, "DBInstanceClass",
                      text_at(service->database, "class"), "MasterUsername",
                      user ? user : "postgres", GROUP, group_of(deploy, service->name),
                      "VpcSecurityGroupIds", groups_of(deploy, service), "DeletionProtection",
                      value_at(service->database, "isExternal"), "Tags", tags),
                 "DBInstance"));
    deploy_changed(deploy, service->name,
                   pool_format(deploy->project, "starting as the DB instance %s", id));
    if (project_failed(deploy->project) && !deploy->may_retry)
        undo_creation(deploy, service, NULL);
}

static bool has_groups(const json_t *described, json_t *groups)
{
    json_t *actual = value_at(described, "VpcSecurityGroups");

    foreach_item (group, groups)
        if (!array_find(actual, "VpcSecurityGroupId", json_string_value(group)))
            return false;
    return json_array_size(actual) == json_array_size(groups);
}

/* A new definition restarts the instance only if its image differs. Each restart applies the
 * parameters. */
static void update_instance(struct deploy *deploy, const struct plan_service *service,
                            const json_t *described, json_t *tags)
{
    const char *id = text_at(described, ID), *size = text_at(service->database, "class");
    json_t *groups = groups_of(deploy, service), *missing = pool_pack(deploy->project, "[]");
    json_auto_t *changed = NULL;
    bool is_changed = false;

    apply_parameters(deploy, service);
    foreach_item (tag, tags)
        if (!array_contains(value_at(described, "TagList"), tag))
            json_array_append(missing, tag);
    if (json_array_size(missing) > 0)
        is_changed |= call(deploy, RDS "AddTagsToResource", "{s:s, s:O}", "ResourceName",
                           text_at(described, "DBInstanceArn"), "Tags", missing) != NULL;
    if (!has_groups(described, groups) || !text_equals(text_at(described, "DBInstanceClass"), size))
        is_changed |=
            call(deploy, RDS "ModifyDBInstance", "{s:s, s:s, s:O, s:b}", ID, id, "DBInstanceClass",
                 size, "VpcSecurityGroupIds", groups, "ApplyImmediately", true) != NULL;
    changed = describe(deploy, id);
    if (deploy->options.recreates ||
        text_equals(text_at(changed, "DBParameterGroups.0.ParameterApplyStatus"), "pending-reboot"))
        is_changed |= call(deploy, RDS "RebootDBInstance", "{s:s}", ID, id) != NULL;
    if (is_changed)
        deploy_changed(deploy, service->name, "updating");
}

void database_apply(struct deploy *deploy, const struct plan_service *service,
                    const char *definition)
{
    const json_t *described = json_object_get(deploy->databases, service->ecs_name);

    if (described)
        update_instance(deploy, service, described, tags_of(deploy, service, definition));
    else
        create_instance(deploy, service, tags_of(deploy, service, definition));
}

void database_restart(struct deploy *deploy, const json_t *described)
{
    const char *id = text_at(described, ID);
    const char *awaited = pool_format(deploy->project, "the DB instance %s to be available", id);

    call(deploy, RDS "RebootDBInstance", "{s:s}", ID, id);
    for (const uint64_t start_ms = clock_steady_ms(); deploy_pause(deploy, start_ms, awaited);) {
        json_auto_t *current = describe(deploy, id);

        if (has_status(current, "available"))
            return;
        if (!current || has_status(current, "failed"))
            project_error(deploy->project, NULL, "the DB instance %s has failed, or is gone", id);
    }
}

/* ---- watching */

static void take_over(struct deploy *deploy, const struct plan_service *service)
{
    const char *name = text_at(service->database, "name");

    services_remove(deploy, pool_pack(deploy->project, "[O*]",
                                      json_object_get(deploy->services, service->ecs_name)));
    resource_apply(deploy, KIND_NAME, name,
                   json_object_get(deploy->plan->resources[KIND_NAME], name));
}

static const char *problem_of(const json_t *described)
{
    for (const char *const *type = (const char *[]){"step", "task", NULL}; *type; type++)
        if (database_info(described, *type))
            return text_at(database_info(described, *type), "Message");
    return NULL;
}

/* Only its service's error has the last line that the container printed. */
static void add_failure(struct deploy *deploy, const struct plan_service *service,
                        const char *problem)
{
    const char *name = deploy_running_name(deploy, service->ecs_name);
    json_auto_t *conditions = services_read(NULL, deploy->contact, CLUSTER, &name, 1);
    const char *error = text_at(conditions, "0.lastError");

    project_error(deploy->project, NULL, "%s failed: %s", service->name, error ? error : problem);
}

/* A failed instance is removed only if it says that it has had no clients. */
const char *database_poll(struct deploy *deploy, const struct plan_service *service)
{
    struct project *project = deploy->project;
    const char *id = text_at(json_object_get(deploy->databases, service->ecs_name), ID);
    json_t *described = pool_keep(project, describe(deploy, id));
    const char *problem = problem_of(described), *status = text_at(described, "DBInstanceStatus");

    if (!described || project_failed(project))
        return project_failed(project)
                   ? NULL
                   : project_error(project, service->name, "was deleted by someone else");
    json_object_set(deploy->databases, service->ecs_name, described);
    if (has_status(described, "available")) {
        take_over(deploy, service);
        return NULL;
    }
    if (!has_status(described, "failed"))
        return problem ? pool_format(project, "%s: %s", status, problem) : status;
    add_failure(deploy, service, problem ? problem : status);
    if (!database_info(described, "adoption"))
        return project_error(project, NULL, "`cais logs %s%s` shows its output",
                             deploy_running_name(deploy, service->ecs_name),
                             contact_flags_text(deploy->contact));
    undo_creation(deploy, service, described);
    return NULL;
}
