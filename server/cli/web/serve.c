#include "server/cli/web/serve.h"

#include <errno.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "proto/balancing/node_addresses.h"
#include "proto/base/mem.h"
#include "proto/base/safe_text.h"
#include "proto/base/text.h"
#include "proto/base/utf8.h"
#include "proto/task/task_network.h"
#include "server/cli/cli_command.h"
#include "server/cli/client.h"
#include "server/cli/reply.h"
#include "server/cli/web/admission.h"

#define EC2 "AmazonEC2."
#define ECS "AmazonEC2ContainerServiceV20141113."
#define ELB "ElasticLoadBalancing_v10."

enum {
    CALL_TIMEOUT_MS = 20000,
    POLL_INTERVAL_MS = 200,
    STALL_TIMEOUT_MS = 120000, /* Time allowed without progress. */
    LISTENING_MS = 3000, /* Time allowed for the listener to open after the last task is healthy. */
    FIRST_FREE_PORT = 1024,
    NAME_CHARS = 32, /* Maximum length of a load balancer name. */
    PORT_MAX = 65535,
    DEFAULT_COUNT = 3,
    CPU = 128,
    MEMORY = 256,
    STOP_S = 5,
    DRAIN_S = 30,
    CHECK_EVERY_S = 5,
};

/* ---- calls */

struct serving {
    const struct serve *serve;
    char *group_arn, *balancer_arn, *dns_name;
    long port;
    bool ran_before; /* The service had running tasks when it was changed. */
    bool failed;     /* The error has been printed. */
};

static void serving_fini(struct serving *serving)
{
    free(serving->group_arn);
    free(serving->balancer_arn);
    free(serving->dns_name);
}

static const char *error_of(const json_t *body)
{
    const char *type = reply_text(body, "__type");
    const char *hash = type ? strchr(type, '#') : NULL;

    return hash ? hash + 1 : type ? type : "";
}

/* Call an operation. Takes ownership of `request`. Return the response, which the caller frees, or
 * NULL on failure. An error other than `expected` (may be NULL) is printed. */
static json_t *call(struct serving *serving, const char *target, json_t *request,
                    const char *expected)
{
    const struct serve *serve = serving->serve;
    struct client_response response = {0};
    int r = contact_call(serve->contact, target, request, CALL_TIMEOUT_MS, &response);

    json_decref(request);
    if (r == 0 && response.status == 200)
        return response.body;
    if (r < 0 || !expected || strcmp(error_of(response.body), expected) != 0) {
        cli_failed(serve->program, "%s: %s", strchr(target, '.') + 1,
                   contact_problem(serve->contact));
        serving->failed = true;
    }
    json_decref(response.body);
    return NULL;
}

/* Return the first element of a list in the response (borrowed). */
static json_t *first(const json_t *response, const char *list)
{
    return json_array_get(json_object_get(response, list), 0);
}

static char *copy_text(const json_t *object, const char *key)
{
    const char *text = reply_text(object, key);

    return text ? mem_string(text) : NULL;
}

/* ---- the address */

/* Find the address that all nodes share, as in a lab. Return false if there is none. */
static bool find_shared(struct serving *serving, char out[NODE_ADDRESS_CHARS + 1])
{
    json_t *response = call(serving, ECS "ListAttributes",
                            json_pack("{s:s, s:s}", "targetType", "container-instance",
                                      "attributeName", BALANCER_ATTRIBUTE),
                            NULL);
    bool is_found = node_address_shared(reply_text(first(response, "attributes"), "value"), out);

    json_decref(response);
    return is_found;
}

/* ---- creating resources */

static bool has_variable(const struct serve *serve, const char *prefix)
{
    for (size_t i = 0; i < serve->variable_count; i++)
        if (text_starts_with(serve->variables[i], prefix))
            return true;
    return false;
}

/* Pass on PATH, so that a program is found as in the caller's shell, which may have a virtual
 * environment. */
static json_t *variables_of(const struct serve *serve)
{
    const char *path = serve->image || has_variable(serve, "PATH=") ? NULL : getenv("PATH");
    json_t *out = json_array();

    if (path && !path[utf8_length(path)])
        json_array_append_new(out, json_pack("{s:s, s:s}", "name", "PATH", "value", path));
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
        json_pack("{s:s, s:s, s:b, s:i, s:i, s:i, s:[{s:i, s:i}], s:o}", "name", "main", "image",
                  serve->image ? serve->image : "none", "essential", 1, "cpu", CPU, "memory",
                  MEMORY, "stopTimeout", STOP_S, "portMappings", "containerPort",
                  (int)serve->container_port, "hostPort", 0, "environment", variables_of(serve));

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
    json_t *response =
        call(serving, ECS "RegisterTaskDefinition", definition_of(serving->serve), NULL);

    json_decref(response);
    return response != NULL;
}

/* Find the existing resource with the service's name, whose settings are then left as they are.
 * Return NULL if there is none. The caller frees the result. */
static json_t *find_named(struct serving *serving, const char *target, const char *list,
                          const char *absent)
{
    json_t *response =
        call(serving, target, json_pack("{s:[s]}", "Names", serving->serve->name), absent);
    json_t *found = json_incref(first(response, list));

    json_decref(response);
    return found;
}

static json_t *group_of(const struct serve *serve, const char *type)
{
    return json_pack("{s:s, s:s, s:i, s:s, s:s, s:s, s:i, s:i, s:i, s:i, s:{s:s}}", "Name",
                     serve->name, "Protocol", "HTTP", "Port", (int)serve->container_port, "VpcId",
                     VPC_ID, "TargetType", type, "HealthCheckPath", serve->path,
                     "HealthCheckIntervalSeconds", CHECK_EVERY_S, "HealthCheckTimeoutSeconds", 2,
                     "HealthyThresholdCount", 2, "UnhealthyThresholdCount", 2, "Matcher",
                     "HttpCode", "200-499");
}

static void shorten_drain(struct serving *serving)
{
    scope(text_free) char *delay = mem_format("%d", DRAIN_S);

    json_decref(
        call(serving, ELB "ModifyTargetGroupAttributes",
             json_pack("{s:s, s:[{s:s, s:s}]}", "TargetGroupArn", serving->group_arn, "Attributes",
                       "Key", "deregistration_delay.timeout_seconds", "Value", delay),
             NULL));
}

static bool ensure_group(struct serving *serving, const char *type)
{
    json_t *found =
        find_named(serving, ELB "DescribeTargetGroups", "TargetGroups", "TargetGroupNotFound");
    json_t *response = NULL;

    if (found) {
        serving->group_arn = copy_text(found, "TargetGroupArn");
    } else if (!serving->failed) {
        response = call(serving, ELB "CreateTargetGroup", group_of(serving->serve, type), NULL);
        serving->group_arn = copy_text(first(response, "TargetGroups"), "TargetGroupArn");
        if (serving->group_arn)
            shorten_drain(serving);
    }
    json_decref(found);
    json_decref(response);
    return serving->group_arn && !serving->failed;
}

static bool ensure_balancer(struct serving *serving)
{
    json_t *found =
        find_named(serving, ELB "DescribeLoadBalancers", "LoadBalancers", "LoadBalancerNotFound");
    json_t *response = NULL;

    if (!found && !serving->failed) {
        response = call(serving, ELB "CreateLoadBalancer",
                        json_pack("{s:s}", "Name", serving->serve->name), NULL);
        found = json_incref(first(response, "LoadBalancers"));
    }
    serving->balancer_arn = copy_text(found, "LoadBalancerArn");
    serving->dns_name = copy_text(found, "DNSName");
    json_decref(found);
    json_decref(response);
    return serving->balancer_arn != NULL;
}

/* Return a load balancer's listeners, or NULL if there are none or on failure. The caller frees the
 * result. */
static json_t *listeners_of(struct serving *serving, const char *balancer_arn)
{
    json_t *response = call(serving, ELB "DescribeListeners",
                            json_pack("{s:s}", "LoadBalancerArn", balancer_arn), NULL);
    json_t *listeners = json_incref(json_object_get(response, "Listeners"));

    json_decref(response);
    return listeners;
}

static bool has_port(const json_t *listeners, long port)
{
    const json_t *one;
    size_t i;

    json_array_foreach(listeners, i, one)
    {
        if (reply_number(one, "Port") == port)
            return true;
    }
    return false;
}

/* Return the name of another load balancer that uses this port, or NULL. The caller frees the
 * result. */
static char *holder_of(struct serving *serving, long port)
{
    json_t *response = call(serving, ELB "DescribeLoadBalancers", json_object(), NULL), *one;
    char *holder = NULL;
    size_t i;

    json_array_foreach(json_object_get(response, "LoadBalancers"), i, one)
    {
        const char *arn = reply_text(one, "LoadBalancerArn");
        json_t *listeners;

        if (holder || strcmp(arn, serving->balancer_arn) == 0)
            continue;
        listeners = listeners_of(serving, arn);
        if (has_port(listeners, port))
            holder = copy_text(one, "LoadBalancerName");
        json_decref(listeners);
    }
    json_decref(response);
    return holder;
}

/* When all nodes share an address, only one load balancer can use a given port. */
static bool choose_port(struct serving *serving, const json_t *listeners)
{
    const struct serve *serve = serving->serve;
    long current = (long)reply_number(json_array_get(listeners, 0), "Port");
    char shared[NODE_ADDRESS_CHARS + 1];
    char *holder = NULL;

    serving->port = serve->port ? serve->port : current ? current : serve->default_port;
    if (serving->port == current || !find_shared(serving, shared))
        return !serving->failed;
    holder = holder_of(serving, serving->port);
    while (holder && !serve->port && serving->port < PORT_MAX) {
        free(holder);
        holder = holder_of(serving, ++serving->port);
    }
    if (holder) {
        cli_failed(serve->program, "port %ld is already used by %s: choose another --port",
                   serving->port, holder);
        serving->failed = true;
    }
    free(holder);
    return !serving->failed;
}

/* A new port means a new listener, so delete the old ones. */
static bool drop_other_listeners(struct serving *serving, const json_t *listeners)
{
    const json_t *one;
    size_t i;

    json_array_foreach(listeners, i, one)
    {
        if (reply_number(one, "Port") != serving->port)
            json_decref(call(serving, ELB "DeleteListener",
                             json_pack("{s:s}", "ListenerArn", reply_text(one, "ListenerArn")),
                             NULL));
    }
    return !serving->failed;
}

static bool ensure_listener(struct serving *serving)
{
    json_t *listeners = listeners_of(serving, serving->balancer_arn);
    bool succeeded = choose_port(serving, listeners);

    if (succeeded && !has_port(listeners, serving->port)) {
        json_t *response = call(serving, ELB "CreateListener",
                                json_pack("{s:s, s:s, s:i, s:[{s:s, s:s}]}", "LoadBalancerArn",
                                          serving->balancer_arn, "Protocol", "HTTP", "Port",
                                          (int)serving->port, "DefaultActions", "Type", "forward",
                                          "TargetGroupArn", serving->group_arn),
                                NULL);

        succeeded = response != NULL;
        json_decref(response);
    }
    succeeded = succeeded && drop_other_listeners(serving, listeners);
    json_decref(listeners);
    return succeeded;
}

/* ---- the service */

static json_t *describe_service(struct serving *serving)
{
    json_t *response = call(serving, ECS "DescribeServices",
                            json_pack("{s:[s]}", "services", serving->serve->name), NULL);
    json_t *service = json_incref(first(response, "services"));
    const char *status = reply_text(service, "status");

    json_decref(response);
    if (status && strcmp(status, "ACTIVE") == 0)
        return service;
    json_decref(service);
    return NULL;
}

static json_t *balancers_of(const struct serving *serving, const char *container, long port)
{
    return json_pack("[{s:s, s:s, s:i}]", "targetGroupArn", serving->group_arn, "containerName",
                     container, "containerPort", (int)port);
}

static bool ensure_service(struct serving *serving)
{
    const struct serve *serve = serving->serve;
    json_t *service = describe_service(serving);
    json_t *request =
        json_pack("{s:s, s:o, s:{s:{s:b, s:b}}}", "taskDefinition", serve->name, "loadBalancers",
                  balancers_of(serving, "main", serve->container_port), "deploymentConfiguration",
                  "deploymentCircuitBreaker", "enable", 1, "rollback", 1);
    json_t *response = NULL;

    serving->ran_before = reply_number(service, "runningCount") > 0;
    if (serve->count >= 0 || !service)
        json_object_set_new(request, "desiredCount",
                            json_integer(serve->count >= 0 ? serve->count : DEFAULT_COUNT));
    json_object_set_new(request, service ? "service" : "serviceName", json_string(serve->name));
    if (serving->failed)
        json_decref(request);
    else
        response =
            call(serving, service ? ECS "UpdateService" : ECS "CreateService", request, NULL);
    json_decref(service);
    json_decref(response);
    return response != NULL;
}

/* ---- waiting */

static const json_t *primary_of(const json_t *service)
{
    const json_t *one;
    size_t i;

    json_array_foreach(json_object_get(service, "deployments"), i, one)
    {
        if (strcmp(reply_text(one, "status"), "PRIMARY") == 0)
            return one;
    }
    return NULL;
}

/* Return the newest event that explains why a task stopped, or else the newest event. */
static const char *reason_of(const json_t *service)
{
    const json_t *events = json_object_get(service, "events"), *one;
    size_t i;

    json_array_foreach(events, i, one)
    {
        const char *message = reply_text(one, "message");

        if (message && (strstr(message, ") stopped: ") || strstr(message, ") failed to start: ") ||
                        strstr(message, ") is unhealthy in ")))
            return message;
    }
    one = json_array_get(events, 0);
    return reply_text(one, "message");
}

static double created_at(const json_t *object)
{
    return json_number_value(json_object_get(object, "createdAt"));
}

/* Return the newest event since `since` that contains `piece`, or NULL. */
static const char *event_with(const json_t *service, const char *piece, double since)
{
    const json_t *one;
    size_t i;

    json_array_foreach(json_object_get(service, "events"), i, one)
    {
        const char *message = reply_text(one, "message");

        if (message && created_at(one) >= since && strstr(message, piece))
            return message;
    }
    return NULL;
}

/* Print an event that explains why the deployment is stuck. Return false if there is none. */
static bool print_stall_reason(const struct serve *serve, const json_t *service)
{
    static const char *const pieces[] = {") was unable to place ", ") is unhealthy in ",
                                         ") the load balancer does not reach "};
    double since = created_at(primary_of(service));
    scope(text_free) char *masked = NULL;
    const char *message = NULL;

    for (size_t i = 0; !message && i < sizeof pieces / sizeof *pieces; i++)
        message = event_with(service, pieces[i], since);
    if (!message)
        return false;
    masked = safe_text_masked(message);
    fprintf(stderr, "%s: still waiting: %s\n", serve->program, masked);
    if (serve->cwd && strstr(message, "Connection refused"))
        fprintf(stderr, "the program must listen on the port in the PORT variable\n");
    return true;
}

static int print_failure(const struct serve *serve, const json_t *service, const char *what)
{
    const char *reason = reason_of(service);
    scope(text_free) char *masked = safe_text_masked(reason ? reason : "no reason");

    cli_failed(serve->program, "%s %s: %s", serve->name, what, masked);
    fprintf(stderr, "`cais logs %s%s` shows its output\n", serve->name,
            contact_is_local(serve->contact) ? "" : contact_flags_text(serve->contact));
    return EXIT_FAILED;
}

/* `runs` is false if the command did not wait for the tasks. */
static void print_address(struct serving *serving, bool runs, long long count)
{
    const struct serve *serve = serving->serve;
    char host[NODE_ADDRESS_CHARS + 1];
    scope(text_free) char *url = mem_format(
        "http://%s:%ld", find_shared(serving, host) ? host : serving->dns_name, serving->port);

    if (serve->json)
        reply_print_and_free(json_pack("{s:s, s:b, s:I, s:s}", "service", serve->name, "runs", runs,
                                       "count", count, "url", url));
    else
        printf("%s %s %lld times: %s\n", serve->name, runs ? "runs" : "should run", count, url);
}

/* Return whether connections are refused. Retries briefly, because the nodes may be about to
 * listen. */
static bool is_refused(const char *address)
{
    const struct timespec pause = {0, POLL_INTERVAL_MS * 1000000L};
    int r = -ECONNREFUSED;

    for (unsigned ms = 0; r == -ECONNREFUSED && ms < LISTENING_MS; ms += POLL_INTERVAL_MS) {
        struct client_response response = {0};

        if (ms > 0)
            nanosleep(&pause, NULL);
        r = client_get(address, "/", CALL_TIMEOUT_MS, &response);
        json_decref(response.body);
    }
    return r == -ECONNREFUSED;
}

/* Report that all tasks are running. If the address is local, also try to connect to it. */
static int report_running(struct serving *serving, const json_t *service)
{
    char host[NODE_ADDRESS_CHARS + 1];
    scope(text_free) char *address = NULL;

    if (contact_is_local(serving->serve->contact) && find_shared(serving, host))
        address = mem_format("http://%s:%ld", host, serving->port);
    if (address && is_refused(address))
        return cli_failed(
            serving->serve->program,
            "%s runs, but nothing is listening at %s%s; see balancer.unheard in the workers' logs",
            serving->serve->name, address,
            serving->port < FIRST_FREE_PORT && geteuid() != 0 ? ": ports below 1024 require root"
                                                              : "");
    print_address(serving, true, reply_number(service, "runningCount"));
    return EXIT_DONE;
}

/* Return the deployment's rollout state. */
static const char *rollout_state_of(const json_t *service, const char *deployment_id)
{
    const json_t *primary = primary_of(service);
    const char *state = reply_text(primary, "rolloutState");

    if (deployment_id && strcmp(reply_text(primary, "id"), deployment_id) != 0)
        return "FAILED"; /* It was rolled back. */
    return state ? state : "COMPLETED";
}

static int wait_for(struct serving *serving)
{
    const struct timespec pause = {0, POLL_INTERVAL_MS * 1000000L};
    const struct serve *serve = serving->serve;
    char *deployment_id = NULL;
    long long running = -1;
    bool is_explained = false;
    int code = -1;

    for (unsigned quiet_ms = 0; code < 0 && !serving->failed; quiet_ms += POLL_INTERVAL_MS) {
        json_t *service = describe_service(serving);
        const char *state;

        if (!service) {
            code = serving->failed ? EXIT_FAILED : cli_failed(serve->program, "it was deleted");
            break;
        }
        if (!deployment_id)
            deployment_id = copy_text(primary_of(service), "id");
        state = rollout_state_of(service, deployment_id);
        if (strcmp(state, "COMPLETED") == 0) {
            code = report_running(serving, service);
        } else if (strcmp(state, "FAILED") == 0) {
            code = print_failure(serve, service,
                                 serving->ran_before
                                     ? "did not start, and the previous version keeps running"
                                     : "did not start");
        } else if (quiet_ms >= STALL_TIMEOUT_MS) {
            code = print_failure(serve, service, "is not complete yet");
        } else {
            long long now = reply_number(service, "runningCount");

            is_explained = is_explained || print_stall_reason(serve, service);
            quiet_ms = now == running ? quiet_ms : 0;
            running = now;
            nanosleep(&pause, NULL);
        }
        json_decref(service);
    }
    free(deployment_id);
    return code < 0 ? EXIT_FAILED : code;
}

/* ---- serve_run() */

static bool is_name(const char *name)
{
    size_t len = strlen(name);

    return len > 0 && len <= NAME_CHARS && name[0] != '-' && name[len - 1] != '-' &&
           strspn(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-") == len;
}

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
    if (!is_name(serve->name))
        return "a name must have 1 to 32 letters, digits and hyphens, and must not start or end "
               "with a hyphen";
    if (serve->port < 0 || serve->port > PORT_MAX || serve->container_port < 1 ||
        serve->container_port > PORT_MAX)
        return "a port must be a number from 1 to 65535";
    if (serve->path[0] != '/')
        return "a path must start with /";
    for (size_t i = 0; i < serve->variable_count; i++)
        if (serve->variables[i][0] == '=' || !strchr(serve->variables[i], '='))
            return "a variable must have the form NAME=VALUE";
    return NULL;
}

static int report_started(struct serving *serving)
{
    json_t *service = describe_service(serving);

    if (service)
        print_address(serving, false, reply_number(service, "desiredCount"));
    json_decref(service);
    return serving->failed ? EXIT_FAILED : EXIT_DONE;
}

static int finish(struct serving *serving, bool succeeded)
{
    int code = EXIT_FAILED;

    if (succeeded && serving->serve->no_wait)
        code = report_started(serving);
    else if (succeeded)
        code = wait_for(serving);
    serving_fini(serving);
    return code;
}

int serve_run(const struct serve *serve)
{
    struct serving serving = {.serve = serve};
    const char *problem = problem_of(serve);

    if (problem)
        return cli_failed(serve->program, "%s", problem);
    return finish(&serving, register_definition(&serving) && ensure_group(&serving, "instance") &&
                                ensure_balancer(&serving) && ensure_listener(&serving) &&
                                ensure_service(&serving));
}

/* ---- existing services */

/* Find the first container that has a port, and that port. */
static bool find_port(const json_t *definition, const char **out_container, long *out_port)
{
    const json_t *one;
    size_t i;

    json_array_foreach(json_object_get(definition, "containerDefinitions"), i, one)
    {
        const json_t *port = first(one, "portMappings");

        if (!port)
            continue;
        *out_container = reply_text(one, "name");
        *out_port = (long)reply_number(port, "containerPort");
        return true;
    }
    return false;
}

static bool attach_to_group(struct serving *serving, const char *container, long port)
{
    json_t *response = call(serving, ECS "UpdateService",
                            json_pack("{s:s, s:o}", "service", serving->serve->name,
                                      "loadBalancers", balancers_of(serving, container, port)),
                            NULL);

    json_decref(response);
    return response != NULL;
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
    json_t *response = call(serving, ECS "ListAttributes",
                            json_pack("{s:s, s:s}", "targetType", "container-instance",
                                      "attributeName", SECURITY_GROUPS_ATTRIBUTE),
                            NULL);
    bool can_filter = first(response, "attributes") != NULL;

    json_decref(response);
    return can_filter && !event_with(service, ": it is a plain process.", 0);
}

/* Tasks that block their load balancer would be replaced over and over. */
static bool check_admission(struct serving *serving, const json_t *service, long port)
{
    const struct serve *serve = serving->serve;
    json_t *ids = user_groups_of(service), *response, *balancer;
    scope(text_free) char *error = NULL;

    if (!ids || !is_filtered(serving, service))
        return !serving->failed;
    response =
        call(serving, EC2 "DescribeSecurityGroups", json_pack("{s:O}", "GroupId", ids), NULL);
    balancer =
        find_named(serving, ELB "DescribeLoadBalancers", "LoadBalancers", "LoadBalancerNotFound");
    if (!serving->failed && first(response, "SecurityGroupInfo"))
        error = admission_error(json_object_get(response, "SecurityGroupInfo"), balancer, port);
    if (error) {
        cli_failed(serve->program, "%s was not opened: %s", serve->name, error);
        serving->failed = true;
    }
    json_decref(balancer);
    json_decref(response);
    return !serving->failed;
}

static bool open_to(struct serving *serving, const json_t *service, const json_t *definition)
{
    const char *mode = reply_text(definition, "networkMode"), *container;
    const struct serve *original = serving->serve;
    struct serve serve = *original;
    bool succeeded;

    if (!find_port(definition, &container, &serve.container_port)) {
        cli_failed(serve.program, "%s has no container with a port: declare one in `portMappings`",
                   serve.name);
        return false;
    }
    if (!check_admission(serving, service, serve.container_port))
        return false;
    serving->ran_before = reply_number(service, "runningCount") > 0;
    serving->serve = &serve;
    succeeded = ensure_group(serving, mode && strcmp(mode, "awsvpc") == 0 ? "ip" : "instance") &&
                ensure_balancer(serving) && ensure_listener(serving) &&
                attach_to_group(serving, container, serve.container_port);
    serving->serve = original;
    return succeeded;
}

int serve_expose(const struct serve *serve)
{
    struct serving serving = {.serve = serve};
    json_t *service = describe_service(&serving), *response = NULL;
    bool succeeded = false;

    if (service)
        response =
            call(&serving, ECS "DescribeTaskDefinition",
                 json_pack("{s:s}", "taskDefinition", reply_text(service, "taskDefinition")), NULL);
    else if (!serving.failed)
        cli_failed(serve->program, "service %s does not exist", serve->name);
    if (response)
        succeeded = open_to(&serving, service, json_object_get(response, "taskDefinition"));
    json_decref(response);
    json_decref(service);
    return finish(&serving, succeeded);
}
