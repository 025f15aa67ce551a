/*
 * Creates a scenario's services, scales them, and deploys new revisions.
 */
#include <string.h>

#include "server/base/mem.h"
#include "server/cli/reply.h"
#include "server/lab/clients/client_files.h"
#include "server/lab/rehearsal/definition.h"
#include "server/lab/rehearsal/play/play.h"
#include "server/lab/rehearsal/stateful.h"
#include "server/worker/spec/aws_data.h"

enum {
    RETRY_TIMEOUT_MS = 20 * 1000, /* How long to retry while there is no leader. */
    RETRY_INTERVAL_MS = 200,
};

/* Return whether to repeat a call, after a pause. Otherwise its error, if any, is logged as a
 * failure. Frees the error. */
static bool should_retry(struct rehearsal *rehearsal, struct service_refusal *refusal,
                         int64_t until_ms)
{
    scope(text_free) char *error = steal(refusal->text);

    if (error && refusal->is_transient && timeline_now_ms() < until_ms &&
        play_sleep(rehearsal, RETRY_INTERVAL_MS))
        return true;
    if (error)
        play_fail(rehearsal, "%s", error);
    return false;
}

/* Retry an action until it succeeds or is refused. Takes ownership of `request`. Returns the
 * response, which the caller frees. On error, returns NULL and logs a failure. */
static json_t *call_with_retry(struct rehearsal *rehearsal, const char *action, json_t *request)
{
    int64_t until_ms = timeline_now_ms() + RETRY_TIMEOUT_MS;
    struct service_refusal refusal = {0};
    json_t *response;

    do
        response = service_call(&rehearsal->api, action, json_incref(request), &refusal);
    while (should_retry(rehearsal, &refusal, until_ms));
    json_decref(request);
    return response;
}

static bool call_action(struct rehearsal *rehearsal, const char *action, json_t *request)
{
    json_t *response = call_with_retry(rehearsal, action, request);

    json_decref(response);
    return response != NULL;
}

static const char *name_of(const struct rehearsal *rehearsal, const struct scenario_step *step)
{
    return rehearsal->scenario->services[step->service];
}

/* Set *out to the service, which the caller frees, or to NULL if it does not exist. Returns false
 * if that is unknown. */
static bool lookup_service(struct rehearsal *rehearsal, const char *name, json_t **out)
{
    size_t failures = timeline_count(rehearsal->timeline, TIMELINE_FAILED);
    int64_t until_ms = timeline_now_ms() + RETRY_TIMEOUT_MS;
    struct service_refusal refusal;

    do
        *out = service_lookup(&rehearsal->api, name, &refusal);
    while (should_retry(rehearsal, &refusal, until_ms));
    return timeline_count(rehearsal->timeline, TIMELINE_FAILED) == failures;
}

json_t *play_find_service(struct rehearsal *rehearsal, const struct scenario_step *step)
{
    const char *name = name_of(rehearsal, step);
    json_t *service;

    if (lookup_service(rehearsal, name, &service) && !service)
        play_fail(rehearsal, "there is no service %s; `service %s count 3` creates one", name,
                  service_bare_name(name));
    return service;
}

/* ---- definitions */

static json_t *subnets_of(const struct layout *layout)
{
    json_t *subnets = json_array();

    for (unsigned i = 0; i < layout->options.zones; i++)
        json_array_append_new(subnets, json_sprintf("subnet-%s", layout->zones[i]));
    return json_pack("{s:{s:o}}", "awsvpcConfiguration", "subnets", subnets);
}

/* Register the definition and refer to it in `request`. Takes ownership of `definition`. `service`
 * is NULL if the request creates the service. */
static bool add_definition(struct rehearsal *rehearsal, json_t *definition, const json_t *service,
                           json_t *request)
{
    json_t *response = call_with_retry(rehearsal, "RegisterTaskDefinition", definition);
    const json_t *registered = json_object_get(response, "taskDefinition");
    const char *mode = reply_text(registered, "networkMode");

    json_object_set(request, "taskDefinition", json_object_get(registered, "taskDefinitionArn"));
    if (mode && strcmp(mode, "awsvpc") == 0 && !json_object_get(service, "networkConfiguration"))
        json_object_set_new(request, "networkConfiguration",
                            subnets_of(rehearsal->scenario->layout));
    json_decref(response);
    return response != NULL;
}

/* Pass a user's program the addresses of the services that it calls. Logs a failure and returns
 * false on error. */
static bool add_addresses(struct rehearsal *rehearsal, const struct scenario_step *step,
                          json_t *definition)
{
    const struct scenario *scenario = rehearsal->scenario;
    bool by_name = definition_has_own_loopback(definition, scenario->layout->options.runtime);

    for (size_t i = 0; i < scenario->service_count; i++) {
        scope(text_free) char *name = play_variable_name(scenario->services[i], "URL");
        scope(text_free) char *url = NULL;

        if (!(scenario->uses[step->service].callees & 1U << i))
            continue;
        url = play_url(rehearsal, i, step->kind == SCENARIO_SERVICE, by_name);
        if (!url)
            return false;
        definition_set_variable(definition, name, url);
        play_log(rehearsal, "%s=%s", name, url);
    }
    return true;
}

/* A command has no role, so it calls the lab's endpoint with a dummy key, as the user's shell does.
 */
static void add_aws_settings(const struct rehearsal *rehearsal, json_t *definition)
{
    scope(text_free) char *data = mem_format("%s" CLIENT_TASK_DATA_DIR, rehearsal->options.dir);

    definition_set_variable(definition, "AWS_ENDPOINT_URL", rehearsal->options.endpoint);
    definition_set_variable(definition, "AWS_ACCESS_KEY_ID", "cais");
    definition_set_variable(definition, "AWS_SECRET_ACCESS_KEY", "cais");
    definition_set_variable(definition, "AWS_DATA_PATH", data);
    definition_set_variable(definition, AWS_DATA_STS_NAME, AWS_DATA_STS_VALUE);
}

static bool add_program(struct rehearsal *rehearsal, const struct scenario_step *step,
                        const json_t *service, json_t *request)
{
    json_t *definition =
        step->program.definition
            ? json_deep_copy(step->program.definition)
            : definition_of_sample(rehearsal->scenario, step, rehearsal->options.endpoint);

    if (!definition) {
        play_fail(
            rehearsal,
            "samples run the cais executable, but its file is missing or its path is not UTF-8");
        return false;
    }
    if (step->program.text && !add_addresses(rehearsal, step, definition)) {
        json_decref(definition);
        return false;
    }
    if (step->program.text)
        stateful_adapt(rehearsal->scenario, step, definition);
    if (step->program.source == SCENARIO_COMMAND)
        add_aws_settings(rehearsal, definition);
    if (step->program.source != SCENARIO_FILE)
        definition_match_balancer(definition, service);
    return add_definition(rehearsal, definition, service, request);
}

/* Register the service's current definition again, as a new revision. */
static bool add_revision(struct rehearsal *rehearsal, const json_t *service, json_t *request)
{
    json_t *response = call_with_retry(
        rehearsal, "DescribeTaskDefinition",
        json_pack("{s:s?}", "taskDefinition", reply_text(service, "taskDefinition")));
    bool is_added =
        response && add_definition(rehearsal, definition_request(response), service, request);

    json_decref(response);
    return is_added;
}

/* ---- services */

static void add_placement(const struct layout *layout, const struct scenario_step *step,
                          json_t *request)
{
    json_t *expression = NULL;

    if (*step->program.worker)
        expression = json_sprintf("ec2InstanceId == %s", step->program.worker);
    else if (step->zone >= 0)
        expression =
            json_sprintf("attribute:ecs.availability-zone == %s", layout->zones[step->zone]);
    if (expression)
        json_object_set_new(
            request, "placementConstraints",
            json_pack("[{s:s, s:o}]", "type", "memberOf", "expression", expression));
}

static void add_tag(json_t *tags, const char *key, const char *value)
{
    json_array_append_new(tags, json_pack("{s:s, s:s}", "key", key, "value", value));
}

static json_t *tags_of(const struct scenario *scenario, const struct scenario_step *step)
{
    json_t *tags = json_array();

    if (step->program.stays)
        add_tag(tags, "cais:lost-after", "never");
    if (scenario->uses[step->service].member_count > 0)
        add_tag(tags, "cais:members", "on");
    if (scenario->uses[step->service].has_volume)
        add_tag(tags, "cais:volumes", "hold");
    return tags;
}

static json_t *deployment_config(const struct scenario_use *use)
{
    bool stops_first = use->is_store || use->has_volume;

    return json_pack("{s:i, s:i, s:{s:b, s:b}}", "minimumHealthyPercent", stops_first ? 0 : 100,
                     "maximumPercent", stops_first ? 100 : 200, "deploymentCircuitBreaker",
                     "enable", use->rolls_back, "rollback", use->rolls_back);
}

/* Return a request for UpdateService. `service` is NULL for one of the cluster `default`. */
static json_t *update_request(const struct rehearsal *rehearsal, const struct scenario_step *step,
                              const json_t *service)
{
    return json_pack("{s:s*, s:s}", "cluster", reply_text(service, "clusterArn"), "service",
                     service_bare_name(name_of(rehearsal, step)));
}

static bool scale(struct rehearsal *rehearsal, const struct scenario_step *step, json_t *request)
{
    json_object_set_new(request, "desiredCount", json_integer(step->count));
    return call_action(rehearsal, "UpdateService", request);
}

/* A service that will get load or calls gets its load balancer before it has tasks, because adding
 * one replaces them. The client token makes it safe to retry a call whose response was lost. */
static bool create(struct rehearsal *rehearsal, const struct scenario_step *step)
{
    const struct scenario_use *use = &rehearsal->scenario->uses[step->service];
    bool needs_balancer =
        use->is_addressed || (use->is_loaded && !use->is_store && !use->has_tcp_load);
    json_t *request = json_pack("{s:s, s:i, s:o, s:o}", "serviceName", name_of(rehearsal, step),
                                "desiredCount", needs_balancer ? 0 : (int)step->count,
                                "deploymentConfiguration", deployment_config(use), "clientToken",
                                json_sprintf("rehearsal-%lld", (long long)timeline_now_ms()));
    bool is_created;

    add_placement(rehearsal->scenario->layout, step, request);
    json_object_set_new(request, "tags", tags_of(rehearsal->scenario, step));
    is_created = call_action(rehearsal, "CreateCluster", json_object()) &&
                 add_program(rehearsal, step, NULL, request) &&
                 call_action(rehearsal, "CreateService", json_incref(request));
    json_decref(request);
    if (!is_created || !needs_balancer)
        return is_created;
    play_open_balancer(rehearsal, step->service);
    return scale(rehearsal, step, update_request(rehearsal, step, NULL));
}

/* Return whether `rolled back` is checked between this deployment and the service's next one. */
static bool expects_rollback(const struct scenario *scenario, const struct scenario_step *step)
{
    for (const struct scenario_step *at = step + 1; at < scenario->steps + scenario->step_count;
         at++) {
        if (at->service != step->service)
            continue;
        if (at->kind == SCENARIO_DEPLOY || at->program.source != SCENARIO_UNCHANGED)
            break;
        if (at->condition == SCENARIO_ROLLED_BACK)
            return true;
    }
    return false;
}

static void note_deployment(struct rehearsal *rehearsal, const struct scenario_step *step,
                            const char *arn)
{
    struct played_service *played = &rehearsal->services[step->service];

    free(played->deployed_arn);
    played->deployed_arn = expects_rollback(rehearsal->scenario, step) ? NULL : mem_string(arn);
    played->is_rolled_back = false;
}

static bool update(struct rehearsal *rehearsal, const struct scenario_step *step,
                   const json_t *service)
{
    json_auto_t *tags = tags_of(rehearsal->scenario, step);
    json_t *request = update_request(rehearsal, step, service);
    bool is_done = step->program.source == SCENARIO_UNCHANGED ||
                   add_program(rehearsal, step, service, request);

    add_placement(rehearsal->scenario->layout, step, request);
    if (rehearsal->scenario->uses[step->service].has_volume)
        json_object_set_new(request, "deploymentConfiguration",
                            deployment_config(&rehearsal->scenario->uses[step->service]));
    if (is_done && json_array_size(tags) > 0)
        is_done =
            call_action(rehearsal, "TagResource",
                        json_pack("{s:s?, s:o}", "resourceArn", reply_text(service, "serviceArn"),
                                  "tags", json_incref(tags)));
    is_done = is_done && scale(rehearsal, step, json_incref(request));
    if (is_done && step->program.source != SCENARIO_UNCHANGED)
        note_deployment(rehearsal, step, reply_text(request, "taskDefinition"));
    json_decref(request);
    return is_done;
}

/* `service` and `store` are always about the cluster `default`, while `scale` finds any. */
void play_service(struct rehearsal *rehearsal, const struct scenario_step *step)
{
    const char *name = name_of(rehearsal, step);
    bool is_scale = strcmp(step->command, "scale") == 0;
    scope(text_free) char *full_name = mem_format("%s%s", is_scale ? "" : "default/", name);
    json_t *service;
    bool is_done;

    if (strchr(name, '/')) {
        service = play_find_service(rehearsal, step);
        is_done = service && update(rehearsal, step, service);
    } else {
        is_done = lookup_service(rehearsal, full_name, &service) &&
                  (service ? update(rehearsal, step, service) : create(rehearsal, step));
    }
    if (is_done && !service && is_scale)
        play_log(rehearsal, "service %s did not exist, so it was created with small web servers",
                 name_of(rehearsal, step));
    rehearsal->services[step->service].has_seen = false;
    json_decref(service);
    if (is_done && step->program.is_balanced)
        free(play_url(rehearsal, step->service, step->count > 0, false));
    if (is_done && step->program.source == SCENARIO_STORE)
        play_load(rehearsal, step);
}

void play_deploy(struct rehearsal *rehearsal, const struct scenario_step *step)
{
    json_t *service = play_find_service(rehearsal, step);
    json_t *request = update_request(rehearsal, step, service);
    bool is_added =
        service && (step->program.definition ? add_program(rehearsal, step, service, request)
                                             : add_revision(rehearsal, service, request));
    const char *arn = reply_text(request, "taskDefinition");

    rehearsal->services[step->service].has_seen = false;
    if (is_added && call_action(rehearsal, "UpdateService", json_incref(request)) && arn) {
        note_deployment(rehearsal, step, arn);
        play_log(rehearsal, "rolling out %s", strchr(arn, '/') ? strchr(arn, '/') + 1 : arn);
    }
    json_decref(request);
    json_decref(service);
}
