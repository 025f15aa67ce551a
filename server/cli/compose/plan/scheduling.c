/* How many tasks run, where, and how they are replaced. */
#include <math.h>

#include "server/base/text.h"
#include "server/cli/compose/plan/translate.h"
#include "server/cli/compose/read/scalars.h"
#include "server/model/task/restart_rule.h"
#include "server/model/task/service_tags.h"

#define WORD_CHARS   "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-/:@"
#define FAILOVER_KEY "x-cais-failover"
#define COMPLETED    "service_completed_successfully"

/* Take a key that must be one of `choices`. Return its value, or else `fallback`. */
static const char *take_choice(struct compose_plan *plan, json_t *object, const char *path,
                               const char *choices, const char *fallback)
{
    json_t *value = take(plan, object, path);

    if (value && !array_contains(pool_split(plan->project, choices, '|'), value))
        refuse(plan, object, path, "must be one of %s", choices);
    return value ? json_string_value(value) : fallback;
}

/* ---- services and jobs */

static bool is_awaited_to_complete(const struct compose_plan *plan,
                                   const struct plan_service *service)
{
    foreach_service (other, plan) {
        const json_t *dependency =
            json_object_get(value_at(other->model, "depends_on"), service->name);

        if (text_equals(text_at(dependency, "condition"), COMPLETED))
            return true;
    }
    return false;
}

/* Return the value for RESTART_LABEL, or NULL if the file has no policy. As in Docker,
 * deploy.restart_policy overrides `restart`. */
static const char *take_restart_rule(struct compose_plan *plan, json_t *model)
{
    json_t *swarm = take(plan, model, "deploy.restart_policy");
    const char *rule = take_text(plan, model, "restart");
    const char *condition =
        take_choice(plan, swarm, "condition", "none|no|on-failure|any|always|unless-stopped", NULL);
    const json_int_t attempts = json_integer_value(take(plan, swarm, "max_attempts"));

    take_with_note(plan, swarm, "delay", "restarts wait from 0.1 s up to a minute, as in Docker");
    take_with_note(plan, swarm, "window", "has no effect, as in Docker Compose");
    if (condition || (swarm && !rule))
        rule = condition ? condition : "any";
    if (text_equals(rule, "none") || text_equals(rule, "no"))
        return "no";
    if (text_equals(rule, "any") || text_equals(rule, "unless-stopped"))
        rule = "always";
    if (rule && attempts > 0)
        rule = pool_format(plan->project, "%.*s:%lld", (int)strcspn(rule, ":"), rule, attempts);
    if (!rule || restart_rule_parse(rule).when != RESTART_UNSET)
        return rule;
    if (!text_starts_with(rule, "on-failure"))
        return refuse(plan, model, "restart", "must be no, always, unless-stopped or on-failure");
    warn(plan, model, "restart", "has no valid count, as in on-failure:3, so there is no limit");
    return "on-failure";
}

static void plan_restarts(struct compose_plan *plan, struct plan_service *service)
{
    enum { JOB_RESTARTS = 10 }; /* About 100 seconds of attempts. */
    json_t *model = service->model;
    const char *key =
        value_at(model, "deploy.restart_policy") ? "deploy.restart_policy" : "restart";
    const char *text = take_restart_rule(plan, model);
    const struct restart_rule rule = restart_rule_parse(text);

    if (service->is_job && rule.when > RESTART_NEVER) {
        const uint32_t count = rule.max_restarts ? rule.max_restarts : JOB_RESTARTS;

        text = pool_format(plan->project, "on-failure:%u", count);
        if (rule.when == RESTART_ALWAYS || !rule.max_restarts)
            note(plan, model, key, "a job is restarted only if it fails, and at most %u times",
                 count);
    } else if (service->is_daemon) {
        if (text && !text_equals(text, "always"))
            warn(plan, model, key, "a global service is restarted whenever it ends");
        text = "always";
    } else if (!service->is_job && !text) {
        text = "on-failure";
    } else if (!service->is_job && rule.when == RESTART_NEVER && !value_at(model, FAILOVER_KEY)) {
        append_packed(service->request, "tags", "{s:s, s:s}", "key", LOST_AFTER_TAG, "value",
                      "never");
    }
    set_text(ensure_object(service->container, "dockerLabels"), RESTART_LABEL, text);
}

/* What `run` starts is an ordinary task, whatever its service has. */
static void plan_failover(struct compose_plan *plan, struct plan_service *service)
{
    const char *text = take_text(plan, service->model, FAILOVER_KEY);
    const double seconds = text ? scalar_seconds(text) : 0;

    if (!text || service->is_one_off)
        return;
    if (service->is_job || service->is_daemon || service->database || service->owner)
        refuse(plan, service->model, FAILOVER_KEY,
               "is not for a job, a global service, a replicated database, or a service that runs "
               "in another's task");
    else if (seconds < SERVICE_FAILOVER_MIN_SECONDS || seconds > SERVICE_LEASE_MAX_SECONDS)
        refuse(plan, service->model, FAILOVER_KEY, "must be from 5s to 1h");
    else
        append_packed(service->request, "tags", "{s:s, s:o}", "key", FAILOVER_TAG, "value",
                      json_sprintf("%.0f", ceil(seconds)));
}

static void plan_dependencies(struct compose_plan *plan, struct plan_service *service)
{
    foreach_member (dependency, take_map(plan, service->model, "depends_on")) {
        const struct plan_service *other = plan_find(plan, dependency.key);

        take_choice(plan, dependency.value, "condition",
                    "service_started|service_healthy|" COMPLETED, NULL);
        if (!take_flag(plan, dependency.value, "required") && other)
            warn(plan, dependency.value, "required",
                 "%s is enabled, so `up` waits for it, and fails if it does", other->name);
        if (take(plan, dependency.value, "restart"))
            note(plan, dependency.value, "restart",
                 "%s keeps running when %s is replaced, whose address stays the same",
                 service->name, dependency.key);
    }
}

void plan_lifecycle(struct compose_plan *plan, struct plan_service *service)
{
    json_t *model = service->model, *scale = take(plan, model, "scale");
    const char *mode =
        take_choice(plan, model, "deploy.mode", "replicated|global|replicated-job", NULL);
    json_t *replicas = take(plan, model, "deploy.replicas"), *count = replicas ? replicas : scale;

    take(plan, model, "profiles");
    take_choice(plan, model, "deploy.endpoint_mode", "vip|dnsrr", NULL);
    service->is_daemon = text_equals(mode, "global");
    service->is_job = text_equals(mode, "replicated-job") || is_awaited_to_complete(plan, service);
    service->is_server = value_at(model, "ports") || value_at(model, "expose") ||
                         value_at(model, "healthcheck.test");
    if (!service->database)
        plan_restarts(plan, service);
    plan_failover(plan, service);
    plan_dependencies(plan, service);
    if (service->is_daemon && (count || service->is_job))
        refuse(plan, model, "deploy.mode",
               "a global service cannot be scaled, and does not complete");
    if (service->is_job && json_integer_value(count) > 1)
        refuse(plan, model, "deploy.replicas", "%s runs once, so it cannot be scaled",
               service->name);
    set_text(service->request, "schedulingStrategy", service->is_daemon ? "DAEMON" : "REPLICA");
    if (!service->is_daemon)
        json_object_set(service->request, "desiredCount",
                        count ? count : pool_pack(plan->project, "i", 1));
}

/* ---- deployments */

void plan_rollout(struct compose_plan *plan, struct plan_service *service)
{
    json_t *update = take(plan, service->model, "deploy.update_config");
    const bool is_alone =
        service->writes_data || json_array_size(service->host_ports) > 0 ||
        plan_count_sidecars(plan, service) > 0 ||
        text_equals(text_at(service->model, "network_mode"), "host") ||
        array_find(value_at(service->request, "placementConstraints"), "type", "distinctInstance");
    const char *order = take_choice(plan, update, "order", "start-first|stop-first",
                                    is_alone ? "stop-first" : NULL);
    const char *action =
        take_choice(plan, update, "failure_action", "rollback|pause|continue", "rollback");
    const bool stops_first = service->is_daemon || text_equals(order, "stop-first");
    const bool has_several = json_integer_value(value_at(service->request, "desiredCount")) > 1;

    if (service->is_daemon && text_equals(order, "start-first"))
        note(plan, update, "order", "a global service stops its old tasks first");
    else if (service->writes_data && (!stops_first || has_several))
        warn(plan, service->model, "volumes",
             "several tasks write to the same data at once%s, which would corrupt a database",
             has_several ? "" : " during an update");
    take_with_note(
        plan, update, "parallelism",
        !stops_first
            ? "all new tasks start at once, and each replaces an old one when it is healthy"
        : has_several ? "half of the tasks are replaced at a time"
                      : "all tasks are replaced at once");
    take_with_note(plan, update, "delay",
                   "the deployment continues as soon as new tasks are healthy");
    take_with_note(plan, update, "monitor", "new tasks are monitored until they are healthy");
    take_with_note(plan, update, "max_failure_ratio",
                   "the deployment fails after half of its tasks, and at least 3, have failed");
    take_with_note(plan, service->model, "deploy.rollback_config",
                   "a rollback follows update_config");
    json_object_set_new(
        service->request, "deploymentConfiguration",
        json_pack("{s:i, s:i, s:{s:b, s:b}}", "minimumHealthyPercent",
                  !stops_first  ? 100
                  : has_several ? 50
                                : 0,
                  "maximumPercent", stops_first ? 100 : 200, "deploymentCircuitBreaker", "enable",
                  !text_equals(action, "continue"), "rollback", text_equals(action, "rollback")));
    /* It changes by itself with other settings, unless it is given. */
    if (!service->is_daemon)
        set_text(service->request, "availabilityZoneRebalancing",
                 stops_first || json_object_size(value_at(service->model, "deploy.placement")) > 0
                     ? "DISABLED"
                     : "ENABLED");
}

/* ---- placement */

/* Translate one of Swarm's node attributes, or return NULL. */
static const char *subject_of(struct project *project, const char *name)
{
    static const char *const names[][2] = {
        {"node.hostname", "ec2InstanceId"},
        {"node.platform.os", "attribute:ecs.os-type"},
        {"node.platform.arch", "attribute:ecs.cpu-architecture"}};

    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        if (strcmp(name, names[i][0]) == 0)
            return names[i][1];
    if (!text_starts_with(name, "node.labels."))
        return NULL;
    return pool_format(project, "attribute:%s", name + strlen("node.labels."));
}

static const char *next_token(struct project *project, const char **at, const char *chars)
{
    const char *start = *at + strspn(*at, " ");

    *at = start + strspn(start, chars);
    return pool_format(project, "%.*s", (int)(*at - start), start);
}

static void plan_constraint(struct compose_plan *plan, struct plan_service *service,
                            json_t *constraint)
{
    struct project *project = plan->project;
    const char *at = json_string_value(constraint);
    const char *name = next_token(project, &at, WORD_CHARS);
    const char *sign = next_token(project, &at, "!=");
    const char *value = next_token(project, &at, WORD_CHARS);
    const char *subject = subject_of(project, name);

    if (strcmp(name, "node.platform.arch") == 0 && strcmp(value, "aarch64") == 0)
        value = "arm64";
    if (strcmp(name, "node.role") == 0)
        note(plan, constraint, NULL, "managers run no tasks, so node.role allows any worker");
    else if (!subject || !*value || at[strspn(at, " ")] ||
             (strcmp(sign, "==") != 0 && strcmp(sign, "!=") != 0))
        refuse(plan, constraint, NULL,
               "must compare node.hostname, node.platform.* or node.labels.* with == or !=");
    else
        append_packed(service->request, "placementConstraints", "{s:s, s:s}", "type", "memberOf",
                      "expression", pool_format(project, "%s %s %s", subject, sign, value));
}

void plan_placement(struct compose_plan *plan, struct plan_service *service)
{
    json_t *placement = take(plan, service->model, "deploy.placement");
    const json_t *per_node = take(plan, placement, "max_replicas_per_node");

    append_packed(service->definition, "placementConstraints", "{s:s, s:s}", "type", "memberOf",
                  "expression", "attribute:" WORKER_ATTRIBUTE " exists");
    foreach_item (constraint, take(plan, placement, "constraints"))
        plan_constraint(plan, service, constraint);
    foreach_item (preference, take(plan, placement, "preferences")) {
        const char *subject = subject_of(plan->project, take_text(plan, preference, "spread"));

        if (subject)
            append_packed(service->request, "placementStrategy", "{s:s, s:s}", "type", "spread",
                          "field", subject);
        else
            refuse(plan, preference, "spread", "must be node.labels.NAME");
    }
    if (service->is_daemon && !value_at(placement, "preferences"))
        json_object_del(service->request, "placementStrategy");
    if (per_node && json_integer_value(per_node) != 1)
        refuse(plan, placement, "max_replicas_per_node", "must be 1");
    else if (per_node && !service->is_daemon)
        append_packed(service->request, "placementConstraints", "{s:s}", "type",
                      "distinctInstance");
}
