/* `cais services scale`, `restart`, `rollback` and `remove`. */
#include <stdio.h>

#include "server/base/mem.h"
#include "server/base/safe_text.h"
#include "server/base/text.h"
#include "server/cli/advice.h"
#include "server/cli/cli_command.h"
#include "server/cli/reply.h"
#include "server/cli/run/remove.h"
#include "server/cli/services/named.h"

/* Return the first object of a list in which `key` has this value (borrowed), or NULL. */
static const json_t *find_with(const json_t *object, const char *list, const char *key,
                               const char *value)
{
    const json_t *one;
    size_t i;

    json_array_foreach(json_object_get(object, list), i, one)
    {
        if (text_equals(reply_text(one, key), value))
            return one;
    }
    return NULL;
}

/* Call UpdateService with one member. Takes ownership of `value`. The caller frees the result. */
static json_t *update(const struct named_service *named, const char *member, json_t *value)
{
    return named_request(named, ECS "UpdateService",
                         json_pack("{s:s, s:s, s:o}", "cluster", named->cluster, "service",
                                   named->name, member, value));
}

/* Like update(), and wait for the deployment that results. */
static int deploy(const struct named_service *named, const char *member, json_t *value)
{
    json_auto_t *response = update(named, member, value);
    const json_t *primary =
        find_with(json_object_get(response, "service"), "deployments", "status", "PRIMARY");
    const struct goal goal = {.count = -1, .deployment_id = reply_text(primary, "id")};

    if (response && !primary)
        return cli_failed(named->program, "%s is deployed by another controller, not by ECS",
                          named->name);
    return response ? service_wait_for_goal(named, &goal) : EXIT_FAILED;
}

int service_scale(const struct named_service *named, json_int_t count)
{
    json_auto_t *service = named_read(named);
    json_auto_t *response = service ? update(named, "desiredCount", json_integer(count)) : NULL;
    const struct goal goal = {
        .count = count, .only_stops = count == 0 || count < reply_number(service, "runningCount")};

    return response ? service_wait_for_goal(named, &goal) : EXIT_FAILED;
}

int service_restart(const struct named_service *named)
{
    json_auto_t *service = named_read(named);

    return service ? deploy(named, "forceNewDeployment", json_true()) : EXIT_FAILED;
}

/* ---- rolling back */

/* Return a listed deployment's FAMILY:REVISION, which the caller frees, or NULL after printing an
 * error. */
static char *definition_of(const struct named_service *named, const json_t *deployment)
{
    json_auto_t *response =
        named_request(named, ECS "DescribeServiceRevisions",
                      json_pack("{s:[s*]}", "serviceRevisionArns",
                                reply_text(deployment, "targetServiceRevisionArn")));
    const char *arn = reply_text(json_array_get(json_object_get(response, "serviceRevisions"), 0),
                                 "taskDefinition");
    const char *slash = arn ? strrchr(arn, '/') : NULL;

    if (response && !slash)
        cli_failed(named->program,
                   "the earlier revision is no longer on record: name it with --to");
    return slash ? mem_string(slash + 1) : NULL;
}

/* Like definition_of(), for the newest successful deployment whose task definition is not `except`
 * (may be NULL). */
static char *last_successful(const struct named_service *named, const json_t *history,
                             const char *except)
{
    const json_t *one;
    size_t i;

    json_array_foreach(history, i, one)
    {
        scope(text_free) char *definition = NULL;

        if (!text_equals(reply_text(one, "status"), "SUCCESSFUL"))
            continue;
        definition = definition_of(named, one);
        if (!definition || !text_equals(except, definition))
            return steal(definition);
    }
    cli_failed(named->program,
               "%s has no earlier task definition that was deployed successfully; "
               "--to names a revision",
               named->name);
    return NULL;
}

static bool stop_deployment(const struct named_service *named, const json_t *deployment)
{
    json_auto_t *response = named_request(named, ECS "StopServiceDeployment",
                                          json_pack("{s:s*, s:s}", "serviceDeploymentArn",
                                                    reply_text(deployment, "serviceDeploymentArn"),
                                                    "stopType", "ROLLBACK"));

    return response != NULL;
}

static int roll_back_by_history(const struct named_service *named, const char *current)
{
    json_auto_t *response =
        named_request(named, ECS "ListServiceDeployments",
                      json_pack("{s:s, s:s}", "cluster", named->cluster, "service", named->name));
    const json_t *history = json_object_get(response, "serviceDeployments");
    const json_t *newest = json_array_get(history, 0);
    const char *status = reply_text(newest, "status");
    bool is_deploying = text_equals(status, "IN_PROGRESS");
    bool is_returning =
        text_equals(status, "ROLLBACK_IN_PROGRESS") || text_equals(status, "ROLLBACK_REQUESTED");
    scope(text_free) char *target = NULL;

    if (text_equals(status, "ROLLBACK_SUCCESSFUL"))
        return cli_failed(named->program,
                          "%s was already rolled back to %s; --to names another revision",
                          named->name, current);
    if (response)
        target = last_successful(named, history, is_deploying || is_returning ? NULL : current);
    if (!target)
        return EXIT_FAILED;
    fprintf(stderr, "rolling %s back to %s\n", named->name, target);
    if (!is_deploying && !is_returning)
        return deploy(named, "taskDefinition", json_string(target));
    if (is_deploying && !stop_deployment(named, newest))
        return EXIT_FAILED;
    return service_wait_for_goal(named, &(struct goal){.count = -1, .task_definition = target});
}

int service_roll_back(const struct named_service *named, uint32_t revision)
{
    json_auto_t *service = named_read(named);
    const char *current = reply_text(service, "taskDefinition");

    if (!current)
        return service ? cli_failed(named->program, "%s has no deployment", named->name)
                       : EXIT_FAILED;
    if (revision == 0)
        return roll_back_by_history(named, current);
    return deploy(named, "taskDefinition",
                  json_sprintf("%.*s:%u", (int)strcspn(current, ":"), current, revision));
}

/* ---- removing */

/* Return the service's compose project, which the caller frees, or NULL. */
static char *project_of(const struct named_service *named)
{
    const struct named_service quiet = {.contact = named->contact};
    json_auto_t *response =
        named_request(&quiet, ECS "DescribeServices",
                      json_pack("{s:s, s:[s], s:[s]}", "cluster", named->cluster, "services",
                                named->name, "include", "TAGS"));
    const json_t *service = find_with(response, "services", "status", "ACTIVE");
    const char *project = reply_text(find_with(service, "tags", "key", "compose:project"), "value");

    return project ? safe_text_masked(project) : NULL;
}

int service_remove(const struct named_service *named)
{
    scope(text_free) char *project = project_of(named);
    const char *cluster = text_equals(named->cluster, "default") ? NULL : named->cluster;
    json_auto_t *result = NULL;
    bool is_done = web_remove(named->program, named->contact, cluster, named->name, &result);

    if (is_done && json_array_size(json_object_get(result, "removed")) == 0)
        return named_is_missing(named);
    if (named->json)
        reply_print(result);
    else
        web_remove_print(result);
    fflush(stdout);
    if (is_done && project)
        advice_print(
            stderr,
            "%s was part of a compose project: `cais compose down -p %s` removes the rest\n",
            named->name, project);
    return is_done ? EXIT_DONE : EXIT_FAILED;
}
