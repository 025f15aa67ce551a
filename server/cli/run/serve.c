#include "server/cli/run/serve.h"

#include <stdio.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/base/utf8.h"
#include "server/cli/cli_command.h"
#include "server/cli/reply.h"
#include "server/cli/run/admission.h"
#include "server/cli/run/origin.h"
#include "server/cli/run/remove.h"
#include "server/cli/run/serving.h"
#include "server/model/task/task_network.h"

enum { DEFAULT_COUNT = 3 };

/* ---- the task definition */

static bool has_variable(const struct serve *serve, const char *prefix)
{
    for (size_t i = 0; i < serve->variable_count; i++)
        if (text_starts_with(serve->variables[i], prefix))
            return true;
    return false;
}

/* Pass on PATH, so that a program is found as in the caller's shell, which may have a virtual
 * environment. Python would buffer its output, because that is a pipe. */
static json_t *variables_of(const struct serve *serve)
{
    const char *path = serve->image || has_variable(serve, "PATH=") ? NULL : getenv("PATH");
    json_t *out = json_array();

    if (path && !path[utf8_length(path)])
        json_array_append_new(out, json_pack("{s:s, s:s}", "name", "PATH", "value", path));
    if (!serve->image && !has_variable(serve, "PYTHONUNBUFFERED="))
        json_array_append_new(out,
                              json_pack("{s:s, s:s}", "name", "PYTHONUNBUFFERED", "value", "1"));
    for (size_t i = 0; i < serve->variable_count; i++) {
        const char *text = serve->variables[i];
        int len = (int)strcspn(text, "=");
        char *name = mem_format("%.*s", len, text);

        json_array_append_new(
            out, json_pack("{s:s, s:s}", "name", name, "value", text[len] ? text + len + 1 : ""));
        free(name);
    }
    return out;
}

static json_t *definition_of(const struct serve *serve)
{
    json_t *command = json_array();
    json_t *container =
        json_pack("{s:s, s:[{s:i, s:i}], s:o}", "image", serve->image ? serve->image : "none",
                  "portMappings", "containerPort", (int)serve->container_port, "hostPort", 0,
                  "environment", variables_of(serve));

    json_object_update_new(container, web_container_settings());
    for (size_t i = 0; i < serve->command_count; i++)
        json_array_append_new(command, json_string(serve->command[i]));
    if (serve->command_count > 0)
        json_object_set(container, "command", command);
    json_decref(command);
    if (!serve->image && serve->cwd)
        json_object_set_new(container, "workingDirectory", json_string(serve->cwd));
    return json_pack("{s:s, s:[o]}", "family", serve->name, "containerDefinitions", container);
}

static bool register_definition(struct serving *serving)
{
    json_auto_t *response =
        serving_create(serving, ECS "RegisterTaskDefinition", definition_of(serving->serve));

    serving_created(serving, ECS "DeregisterTaskDefinition", "taskDefinition",
                    reply_text(json_object_get(response, "taskDefinition"), "taskDefinitionArn"));
    return response != NULL;
}

/* ---- the service */

/* Create or update the service, behind the target group. Takes ownership of `request`. */
static bool put_service(struct serving *serving, const char *container, json_t *request)
{
    const struct serve *serve = serving->serve;
    json_auto_t *response = NULL;

    json_object_set_new(request, serving->is_new ? "serviceName" : "service",
                        json_string(serve->name));
    json_object_set_new(request, "loadBalancers",
                        json_pack("[{s:s, s:s, s:i}]", "targetGroupArn",
                                  reply_text(serving->group, "TargetGroupArn"), "containerName",
                                  container, "containerPort", (int)serving->container_port));
    if (serve->count >= 0 || serving->is_new)
        json_object_set_new(request, "desiredCount",
                            json_integer(serve->count >= 0 ? serve->count : DEFAULT_COUNT));
    response = web_call(&serving->calls,
                        serving->is_new ? ECS "CreateService" : ECS "UpdateService", request, NULL);
    serving->service = json_incref(json_object_get(response, "service"));
    return response != NULL;
}

static void print_leftovers(const struct serving *serving)
{
    fprintf(stderr, "repeat the command, or remove everything with `cais services remove %s%s`\n",
            serving->serve->name, contact_flags_text(serving->serve->contact));
}

/* If a call got no response, the service may be using what was created. */
static void revert_refused(struct serving *serving)
{
    if (json_array_size(serving->undo) > 0 &&
        (serving->calls.is_unanswered || !serving_undo(serving)))
        print_leftovers(serving);
}

static void revert_new_service(struct serving *serving)
{
    const char *name = serving->serve->name;

    if (web_do(&serving->calls, ECS "DeleteService",
               json_pack("{s:s, s:b}", "service", name, "force", 1)) &&
        web_wait_until_gone(&serving->calls, NULL, name) && serving_undo(serving))
        fprintf(stderr, "%s was removed again\n", name);
    else
        print_leftovers(serving);
}

static int finish(struct serving *serving, bool is_accepted)
{
    enum rollout_outcome outcome = ROLLOUT_OTHER;

    if (!is_accepted)
        revert_refused(serving);
    else if (address_drop_others(serving))
        outcome = rollout_await(serving);
    if (outcome == ROLLOUT_FAILED && serving->is_new)
        revert_new_service(serving);
    else if (outcome == ROLLOUT_FAILED && serving->undo_path)
        web_do(&serving->calls, ELB "ModifyTargetGroup", json_incref(serving->undo_path));
    serving_fini(serving);
    return outcome == ROLLOUT_DONE ? EXIT_DONE : EXIT_FAILED;
}

/* ---- checks */

/* JSON strings must be UTF-8. */
static bool is_utf8(const char *text)
{
    return !text || text[utf8_length(text)] == '\0';
}

static bool are_utf8(const char *const *texts, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (!is_utf8(texts[i]))
            return false;
    return true;
}

static const char *problem_of(const struct serve *serve)
{
    if (!is_utf8(serve->image) || !is_utf8(serve->path) ||
        !are_utf8(serve->command, serve->command_count) ||
        !are_utf8(serve->variables, serve->variable_count))
        return "images, paths, arguments and variables must be UTF-8";
    if (!is_utf8(serve->cwd))
        return "the current directory's name is not UTF-8: run this from another directory";
    if (!web_name_is_valid(serve->name))
        return "a name must have 1 to 32 letters, digits and hyphens, and must not start or end "
               "with a hyphen";
    if (serve->port < 0 || serve->port > SERVING_PORT_MAX || serve->container_port < 1 ||
        serve->container_port > SERVING_PORT_MAX)
        return "a port must be a number from 1 to 65535";
    if (serve->path && serve->path[0] != '/')
        return "a path must start with /";
    for (size_t i = 0; i < serve->variable_count; i++)
        if (serve->variables[i][0] == '=' || !strchr(serve->variables[i], '='))
            return "a variable must have the form NAME=VALUE";
    return NULL;
}

static bool runs_only_processes(struct serving *serving)
{
    json_auto_t *runtimes = serving_attributes(serving, "cais.runtime");

    for (size_t i = 0; i < json_array_size(runtimes); i++)
        if (!text_equals(reply_text(json_array_get(runtimes, i), "value"), "process"))
            return false;
    return json_array_size(runtimes) > 0;
}

/* Such workers ignore the image, and run the command if there is one. */
static bool check_runtime(struct serving *serving)
{
    const struct serve *serve = serving->serve;

    if (!serve->image || serve->count == 0 || !runs_only_processes(serving))
        return !serving->calls.failed;
    if (serve->command_count > 0) {
        cli_failed(serve->program, "warning: no worker runs images, so %s runs outside of %s",
                   serve->command[0], serve->image);
        return true;
    }
    return web_fail(&serving->calls, "%s",
                    contact_is_lab(serve->contact)
                        ? "this lab runs no images: use `cais lab serve` for a local program, or "
                          "remove the lab (`cais lab down --purge`) and start a new one as root or "
                          "inside /usr/share/cais/rootless"
                        : "no worker runs images: `cais workers check NAME` shows what one lacks");
}

/* Check the arguments. Return the service if it is active, for the caller to free, or NULL. */
static json_t *start(struct serving *serving, const struct serve *serve)
{
    const char *problem = problem_of(serve);
    json_auto_t *service = NULL;

    *serving = (struct serving){.serve = serve,
                                .calls = {.program = serve->program, .contact = serve->contact},
                                .container_port = serve->container_port,
                                .undo = json_array()};
    if (problem)
        web_fail(&serving->calls, "%s", problem);
    service = web_find_service(&serving->calls, NULL, serve->name);
    serving->is_new = !text_equals(reply_text(service, "status"), "ACTIVE");
    serving->ran_before = !serving->is_new && reply_number(service, "runningCount") > 0;
    if (service && serving->is_new)
        web_wait_until_gone(&serving->calls, NULL, serve->name);
    return serving->is_new ? NULL : steal(service);
}

/* Return whether this command has registered the definition. One that may not be read passes. */
static bool is_own_definition(struct serving *serving, const json_t *arn, bool may_lack_tag)
{
    json_auto_t *response = web_call(
        &serving->calls, ECS "DescribeTaskDefinition",
        json_pack("{s:O?, s:[s]}", "taskDefinition", arn, "include", "TAGS"), "AccessDenied");

    return web_has_tag(json_object_get(response, "tags"), serving->serve->name) ||
           (may_lack_tag && (!response || web_definition_has_settings(
                                              json_object_get(response, "taskDefinition"))));
}

static bool has_own_revision(struct serving *serving, const char *status)
{
    json_auto_t *arns =
        web_list(&serving->calls, ECS "ListTaskDefinitions",
                 json_pack("{s:s, s:s}", "familyPrefix", serving->serve->name, "status", status),
                 "taskDefinitionArns");

    for (size_t i = 0; i < json_array_size(arns); i++)
        if (is_own_definition(serving, json_array_get(arns, i), true))
            return true;
    return false;
}

static bool is_own_group(const struct serving *serving, const json_t *group)
{
    struct web_calls quiet = {.contact = serving->calls.contact};

    return web_group_has_settings(group) ||
           web_is_tagged(&quiet, reply_text(group, "TargetGroupArn"), serving->serve->name);
}

static bool is_behind(const json_t *service, const json_t *group)
{
    const json_t *balancers = json_object_get(service, "loadBalancers");

    for (size_t i = 0; i < json_array_size(balancers); i++)
        if (json_equal(json_object_get(json_array_get(balancers, i), "targetGroupArn"),
                       json_object_get(group, "TargetGroupArn")))
            return true;
    return false;
}

/* The user may have given the service another definition since. The group alone proves nothing,
 * because serve_expose() creates one for any service. */
static bool is_own_service(struct serving *serving, const json_t *service, const json_t *group)
{
    const bool has_address = is_behind(service, group);

    return is_own_definition(serving, json_object_get(service, "taskDefinition"), has_address) ||
           (has_address && is_own_group(serving, group) &&
            (has_own_revision(serving, "ACTIVE") || has_own_revision(serving, "INACTIVE")));
}

/* `service` is NULL if it is new. Its tasks would then get the requests of an existing group. */
static bool check_owner(struct serving *serving, const json_t *service)
{
    const struct serve *serve = serving->serve;
    json_auto_t *group = web_find_group(&serving->calls, serve->name);
    const char *other = serve->image ? "--name" : "name";

    if (service && !is_own_service(serving, service, group))
        web_fail(&serving->calls,
                 "the service %s exists, and this command did not create it: choose another %s, or "
                 "first delete it with `cais services remove %s`",
                 serve->name, other, serve->name);
    else if (!service && group && !is_own_group(serving, group))
        web_fail(
            &serving->calls,
            "the target group %s exists, and this command did not create it: choose another %s",
            serve->name, other);
    return !serving->calls.failed;
}

static json_t *deployment_of(const struct serve *serve)
{
    return json_pack("{s:s, s:{s:{s:b, s:b}}}", "taskDefinition", serve->name,
                     "deploymentConfiguration", "deploymentCircuitBreaker", "enable", 1, "rollback",
                     1);
}

int serve_run(const struct serve *serve)
{
    struct serving serving;
    json_auto_t *service = start(&serving, serve);

    return finish(&serving, check_owner(&serving, service) && check_runtime(&serving) &&
                                address_plan(&serving) && register_definition(&serving) &&
                                address_create(&serving, "instance") &&
                                put_service(&serving, WEB_CONTAINER, deployment_of(serve)));
}

/* ---- existing services */

/* Find the first container that has a port, and that port. */
static bool find_port(const json_t *definition, const char **out_container, long *out_port)
{
    const json_t *one;
    size_t i;

    json_array_foreach(json_object_get(definition, "containerDefinitions"), i, one)
    {
        const json_t *port = web_first(one, "portMappings");

        if (!port)
            continue;
        *out_container = reply_text(one, "name");
        *out_port = (long)reply_number(port, "containerPort");
        return true;
    }
    return false;
}

/* Return the IDs of the service's security groups (borrowed) if they were all created by users,
 * otherwise NULL. */
static json_t *user_groups_of(const json_t *service)
{
    const json_t *network = json_object_get(service, "networkConfiguration"), *one;
    json_t *ids =
        json_object_get(json_object_get(network, "awsvpcConfiguration"), "securityGroups");
    size_t i;

    json_array_foreach(ids, i, one)
    {
        if (!vpc_id_is_user_created(json_string_value(one)))
            return NULL;
    }
    return json_array_size(ids) > 0 ? ids : NULL;
}

/* Plain processes are not filtered, even on a worker that filters containers. */
static bool is_filtered(struct serving *serving, const json_t *service)
{
    static const char *const plain[] = {": it is a plain process.", NULL};
    json_auto_t *filtering = serving_attributes(serving, SECURITY_GROUPS_ATTRIBUTE);

    return json_array_size(filtering) > 0 && !rollout_find_event(service, plain, 0);
}

/* Tasks that block their load balancer would be replaced over and over. */
static bool check_admission(struct serving *serving, const json_t *service)
{
    json_t *ids = user_groups_of(service);
    scope(text_free) char *error = NULL;
    json_auto_t *response = NULL;

    if (!ids || !is_filtered(serving, service))
        return !serving->calls.failed;
    response = web_call(&serving->calls, EC2 "DescribeSecurityGroups",
                        json_pack("{s:O}", "GroupId", ids), NULL);
    if (web_first(response, "SecurityGroupInfo"))
        error = admission_error(json_object_get(response, "SecurityGroupInfo"), serving->balancer,
                                serving->container_port);
    if (error)
        web_fail(&serving->calls, "%s was not opened: %s", serving->serve->name, error);
    return !serving->calls.failed;
}

static bool open_to(struct serving *serving, const json_t *service)
{
    json_auto_t *response =
        web_call(&serving->calls, ECS "DescribeTaskDefinition",
                 json_pack("{s:s}", "taskDefinition", reply_text(service, "taskDefinition")), NULL);
    const json_t *definition = json_object_get(response, "taskDefinition");
    const char *mode = reply_text(definition, "networkMode"), *container;

    if (!find_port(definition, &container, &serving->container_port))
        return web_fail(&serving->calls,
                        "%s has no container with a port: declare one in `portMappings`",
                        serving->serve->name);
    return address_plan(serving) && check_admission(serving, service) &&
           address_create(serving, text_equals(mode, "awsvpc") ? "ip" : "instance") &&
           put_service(serving, container, json_object());
}

int serve_expose(const struct serve *serve)
{
    struct serving serving;
    json_auto_t *service = start(&serving, serve);

    if (!service)
        web_fail(&serving.calls, "service %s does not exist", serve->name);
    return finish(&serving, service && open_to(&serving, service));
}
