/* Lists, creates, updates and deletes the project's ECS services. */
#include "proto/limits/ecs.h"
#include "server/base/text.h"
#include "server/cli/compose/deploy/definitions.h"
#include "server/cli/compose/deploy/steps.h"
#include "server/cli/reply.h"
#include "server/cli/services/listing.h"
#include "server/model/task/restart_rule.h"
#include "server/model/task/service_tags.h"
#include "server/system/clock.h"

#define BREAKER "deploymentCircuitBreaker"

static void describe_batch(struct deploy *deploy, json_t *arns)
{
    const json_t *response =
        call(deploy, ECS "DescribeServices", "{s:O, s:[s]}", "services", arns, "include", "TAGS");

    json_array_clear(arns);
    foreach_item (found, value_at(response, "services")) {
        const char *name = text_at(found, "serviceName");

        if (text_equals(tag_value(value_at(found, "tags"), PROJECT_TAG), deploy->project->name))
            json_object_set(deploy->services, name, found);
        else if (plan_find_ecs(deploy->plan, name))
            project_error(deploy->project, NULL,
                          "the service %s exists outside this project: choose another name with -p",
                          name);
    }
}

void services_list(struct deploy *deploy)
{
    const char *prefix = pool_format(deploy->project, "/%s", plan_ecs_name(deploy->project, ""));
    json_t *batch = pool_pack(deploy->project, "[]");
    json_t *arns = call_list(deploy, ECS "ListServices", "serviceArns", "{s:i}", "maxResults", 100);

    deploy->services = pool_pack(deploy->project, "{}");
    foreach_item (arn, arns) {
        if (json_is_string(arn) && strstr(json_string_value(arn), prefix))
            json_array_append(batch, arn);
        if (json_array_size(batch) == LIMIT_DESCRIBE_SERVICES)
            describe_batch(deploy, batch);
    }
    if (json_array_size(batch) > 0)
        describe_batch(deploy, batch);
    databases_list(deploy, arns);
}

json_t *service_tasks(struct deploy *deploy, const struct plan_service *service)
{
    json_t *arns = value_at(
        call(deploy, ECS "ListTasks", "{s:s}", "serviceName", service->ecs_name), "taskArns");

    return json_array_size(arns) > 0
               ? value_at(call(deploy, ECS "DescribeTasks", "{s:O}", "tasks", arns), "tasks")
               : NULL;
}

/* ---- changes */

/* Without a version to return to, tasks keep trying: many programs exit until their database is up.
 */
static void disable_breaker(json_t *request)
{
    json_object_set_new(value_at(request, "deploymentConfiguration"), BREAKER,
                        json_pack("{s:b, s:b}", "enable", false, "rollback", false));
}

static json_t *request_of(struct deploy *deploy, const struct plan_service *service,
                          const char *definition)
{
    json_t *request = plan_resolve(deploy->project, service->request, deploy->ids);

    set_text(request, "taskDefinition", definition);
    return request;
}

static const json_t *primary_of(const json_t *described)
{
    return array_find(value_at(described, "deployments"), "status", "PRIMARY");
}

static const json_t *send_change(struct deploy *deploy, const char *target, json_t *request)
{
    json_t *described = value_at(call(deploy, target, "O", request), "service");

    json_object_set(deploy->services, text_at(described, "serviceName"), described);
    return primary_of(described);
}

void service_prepare(struct deploy *deploy, const struct plan_service *service,
                     const char *definition)
{
    json_t *request = request_of(deploy, service, definition);

    if (json_object_get(deploy->services, service->ecs_name))
        return;
    if (service->is_daemon)
        json_object_set_new(request, "placementConstraints",
                            json_pack("[{s:s, s:s}]", "type", "memberOf", "expression", NOWHERE));
    else
        json_object_set_new(request, "desiredCount", json_integer(0));
    disable_breaker(request);
    send_change(deploy, ECS "CreateService", request);
}

static void add_tag(struct deploy *deploy, const json_t *actual, const json_t *tag)
{
    call(deploy, ECS "TagResource", "{s:s, s:[O]}", "resourceArn", text_at(actual, "serviceArn"),
         "tags", tag);
}

static void remove_tag(struct deploy *deploy, const json_t *actual, const char *key)
{
    call(deploy, ECS "UntagResource", "{s:s, s:[s]}", "resourceArn", text_at(actual, "serviceArn"),
         "tagKeys", key);
}

/* Return the tag that ends the sharing of volumes, or NULL. The managers accept it only after the
 * update that leaves one writer. */
static const json_t *late_tag(const json_t *actual, json_t *tags)
{
    const bool has_several = reply_number(actual, "desiredCount") > 1 ||
                             text_equals(tag_value(value_at(actual, "tags"), VOLUMES_TAG), "share");

    return has_several && text_equals(tag_value(tags, VOLUMES_TAG), "hold") &&
                   !text_equals(tag_value(value_at(actual, "tags"), VOLUMES_TAG), "hold")
               ? array_find(tags, "key", VOLUMES_TAG)
               : NULL;
}

/* Tags that were added by hand stay, except FAILOVER_TAG, which may lose writes. LOST_AFTER_TAG
 * comes with `restart: "no"`, and cannot be combined with a lease. */
static void update_tags(struct deploy *deploy, const struct plan_service *service,
                        const json_t *actual, json_t *tags)
{
    const bool has_lease = text_equals(tag_value(value_at(actual, "tags"), "cais:exclusive"), "on");

    if (tag_value(value_at(actual, "tags"), LOST_AFTER_TAG) && !tag_value(tags, LOST_AFTER_TAG) &&
        text_equals(definition_label(definition_in_use(deploy, service), RESTART_LABEL), "no"))
        remove_tag(deploy, actual, LOST_AFTER_TAG);
    if (tag_value(value_at(actual, "tags"), FAILOVER_TAG) && !tag_value(tags, FAILOVER_TAG)) {
        remove_tag(deploy, actual, FAILOVER_TAG);
        deploy_report(service->name, "no longer fails over, since it has no x-cais-failover");
    }
    foreach_item (tag, tags)
        if (!array_contains(value_at(actual, "tags"), tag) && tag != late_tag(actual, tags) &&
            !(has_lease && text_equals(text_at(tag, "key"), LOST_AFTER_TAG)))
            add_tag(deploy, actual, tag);
}

void service_forget_stop(struct deploy *deploy, const json_t *described)
{
    if (tag_value(value_at(described, "tags"), STOPPED_TAG))
        remove_tag(deploy, described, STOPPED_TAG);
}

/* The circuit breaker is set with each change, and so does not count as one. */
static bool differs(const json_t *actual, const json_t *request, const char *ignored)
{
    json_auto_t *compared = json_deep_copy(request);

    json_object_del(value_at(compared, "deploymentConfiguration"), BREAKER);
    json_object_del(compared, ignored);
    return !value_covers(actual, compared);
}

/* New placement rules and leases apply only to new tasks. */
static bool needs_new_tasks(const json_t *actual, const json_t *request)
{
    const char *failover = tag_value(value_at(request, "tags"), FAILOVER_TAG);

    return (failover &&
            !text_equals(tag_value(value_at(actual, "tags"), FAILOVER_TAG), failover)) ||
           !value_covers(value_at(actual, "placementConstraints"),
                         value_at(request, "placementConstraints")) ||
           text_equals(text_at(primary_of(actual), "rolloutState"), "FAILED");
}

/* Return whether the tasks that the service lacks have completed their work. */
static bool has_completed(struct deploy *deploy, const struct plan_service *service,
                          const json_t *actual, const json_t *request)
{
    const json_int_t missing =
        reply_number(request, "desiredCount") - reply_number(actual, "desiredCount");
    json_auto_t *conditions = NULL;

    if (service->is_server || missing <= 0 || !value_at(actual, "events.0") ||
        differs(actual, request, "desiredCount"))
        return false;
    conditions =
        services_read(NULL, deploy->contact, CLUSTER, (const char *[]){service->ecs_name}, 1);
    if (!conditions)
        project_error(deploy->project, service->name, "%s", contact_problem(deploy->contact));
    if (reply_number(value_at(conditions, "0"), "completedTasks") != missing)
        return false;
    deploy_report(service->name, "has exited with code 0; --force-recreate runs it again");
    return true;
}

/* The scheduler stops no old task before a new one is healthy. So the unhealthy tasks of earlier
 * attempts, which keep running, could leave no space for a new one. */
static void stop_surplus_unhealthy(struct deploy *deploy, const struct plan_service *service,
                                   json_int_t running)
{
    json_int_t surplus = running - reply_number(service->request, "desiredCount");

    if (service->is_daemon || surplus <= 0)
        return;
    foreach_item (task, service_tasks(deploy, service))
        if (array_find(value_at(task, "containers"), "healthStatus", "UNHEALTHY") && surplus-- > 0)
            call(deploy, ECS "StopTask", "{s:s, s:s}", "task", text_at(task, "taskArn"), "reason",
                 "Unhealthy, and replaced by a newer version");
}

static const json_t *update_service(struct deploy *deploy, const struct plan_service *service,
                                    const json_t *actual, json_t *request)
{
    const json_int_t running = reply_number(actual, "runningCount");
    const bool was_running = running > 0;
    const bool is_forced = deploy->options.recreates || needs_new_tasks(actual, request);
    const json_t *primary;
    const char *action;

    json_object_del(request, "tags");
    json_object_del(request, "serviceName");
    json_object_del(request, "schedulingStrategy");
    if (!is_forced &&
        (!differs(actual, request, NULL) || has_completed(deploy, service, actual, request)))
        return primary_of(actual);
    action = !was_running                                            ? "starting"
             : is_forced || differs(actual, request, "desiredCount") ? "updating"
                                                                     : "scaling";
    if (!was_running || !array_find(value_at(actual, "deployments"), "rolloutState", "COMPLETED"))
        disable_breaker(request);
    set_text(request, "service", service->ecs_name);
    json_object_set(request, "forceNewDeployment", json_boolean(is_forced || !was_running));
    primary = send_change(deploy, ECS "UpdateService", request);
    stop_surplus_unhealthy(deploy, service, running);
    deploy_changed(deploy, service->name, action);
    if (primary && strcmp(action, "updating") == 0 &&
        json_integer_value(value_at(request, "deploymentConfiguration.minimumHealthyPercent")) == 0)
        deploy_report(service->name,
                      "down until its new task runs; unless it is a database, "
                      "deploy.update_config.order: start-first and a healthcheck avoid that");
    return primary;
}

const json_t *service_apply(struct deploy *deploy, const struct plan_service *service,
                            const char *definition)
{
    const json_t *actual = json_object_get(deploy->services, service->ecs_name), *primary;
    json_t *request = request_of(deploy, service, definition);
    json_auto_t *tags = json_incref(value_at(request, "tags"));
    const json_t *late = late_tag(actual, tags);

    update_tags(deploy, service, actual, tags);
    service_forget_stop(deploy, actual);
    primary = update_service(deploy, service, actual, request);
    if (late)
        add_tag(deploy, json_object_get(deploy->services, service->ecs_name), late);
    return primary;
}

/* ---- removal */

static bool is_draining(struct deploy *deploy, const char *name)
{
    json_auto_t *response =
        call_send(deploy, ECS "DescribeServices", NULL, json_pack("{s:[s]}", "services", name));

    return text_equals(text_at(response, "services.0.status"), "DRAINING");
}

/* Print what the service waits for, such as a lost worker, unless that is `printed`. Return it. */
static const char *report_wait(struct deploy *deploy, const char *name, const char *printed)
{
    json_auto_t *response = call_send(deploy, CAIS "ListWaits", "*Exception",
                                      json_pack("{s:s, s:s}", "cluster", CLUSTER, "service", name));
    const char *text = text_at(response, "waits.0.text");

    if (!text || text_equals(printed, text))
        return printed;
    deploy_report(name, text);
    return pool_format(deploy->project, "%s", text);
}

void services_remove(struct deploy *deploy, json_t *services)
{
    const uint64_t start_ms = clock_steady_ms();

    foreach_item (service, services)
        if (call(deploy, ECS "DeleteService", "{s:s, s:b}", "service",
                 text_at(service, "serviceName"), "force", true))
            deploy_report(text_at(service, "serviceName"), "stopping");
    foreach_item (service, services) {
        const char *name = text_at(service, "serviceName");
        const char *awaited = pool_format(deploy->project, "the tasks of %s to stop", name);
        const char *printed = NULL;

        while (is_draining(deploy, name) && deploy_pause(deploy, start_ms, awaited))
            printed = report_wait(deploy, name, printed);
        deploy_changed(deploy, name, "removed");
        json_object_del(deploy->services, name);
    }
}
