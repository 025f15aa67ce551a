/*
 * Makes a scenario's services, scales them, and deploys new revisions.
 */
#include <ctype.h>
#include <string.h>

#include "proto/base/mem.h"
#include "server/cli/reply.h"
#include "server/lab/rehearsal/definition.h"
#include "server/lab/rehearsal/play/play.h"

enum {
    PATIENCE_MS = 20 * 1000, /* How long to retry while there is no leader, */
    AGAIN_MS = 200,          /* and the interval. */
};

/* Call an action until it is done or refused. Takes the request. Gives the answer; NULL, after
 * telling why unless the error is the expected one. */
static json_t *insist(struct rehearsal *rehearsal, const char *action, json_t *request,
                      const char *expected)
{
    int64_t until = account_now_ms() + PATIENCE_MS;
    struct service_refusal refusal = {0};
    json_t *answer;

    do {
        free(steal(refusal.text));
        answer = service_ask(&rehearsal->api, action, json_incref(request), &refusal);
    } while (!answer && refusal.passes && account_now_ms() < until &&
             play_rest(rehearsal, AGAIN_MS));
    if (!answer && !(expected && strstr(refusal.text, expected)))
        play_fail(rehearsal, "%s", refusal.text);
    free(refusal.text);
    json_decref(request);
    return answer;
}

static bool act(struct rehearsal *rehearsal, const char *action, json_t *request)
{
    json_t *answer = insist(rehearsal, action, request, NULL);

    json_decref(answer);
    return answer != NULL;
}

static const char *name_of(const struct rehearsal *rehearsal, const struct scenario_step *step)
{
    return rehearsal->scenario->services[step->service];
}

/* Gives *out: the service, or NULL if there is none. Returns false if that is not known. */
static bool find(struct rehearsal *rehearsal, const char *name, json_t **out)
{
    size_t failures = account_count(rehearsal->account, ACCOUNT_FAILED);
    json_t *answer = insist(rehearsal, "DescribeServices", json_pack("{s:[s]}", "services", name),
                            "Cluster not found");

    *out = json_incref(service_active_in(answer));
    json_decref(answer);
    return account_count(rehearsal->account, ACCOUNT_FAILED) == failures;
}

json_t *play_find(struct rehearsal *rehearsal, const struct scenario_step *step)
{
    const char *name = name_of(rehearsal, step);
    json_t *service;

    if (find(rehearsal, name, &service) && !service)
        play_fail(rehearsal, "there is no service %s; `service %s count 3` makes one", name, name);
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

/* Register the definition, and name it in the request. Takes the definition. `service` is NULL if
 * the request makes it. */
static bool add_definition(struct rehearsal *rehearsal, json_t *definition, const json_t *service,
                           json_t *request)
{
    json_t *answer = insist(rehearsal, "RegisterTaskDefinition", definition, NULL);
    const json_t *made = json_object_get(answer, "taskDefinition");
    const char *mode = reply_text(made, "networkMode");

    json_object_set(request, "taskDefinition", json_object_get(made, "taskDefinitionArn"));
    if (mode && strcmp(mode, "awsvpc") == 0 && !json_object_get(service, "networkConfiguration"))
        json_object_set_new(request, "networkConfiguration",
                            subnets_of(rehearsal->scenario->layout));
    json_decref(answer);
    return answer != NULL;
}

/* MY_DB_URL for the service my-db. Gives. */
static char *url_variable_of(const char *service)
{
    char *name = mem_format("%s_URL", service);

    for (char *at = name; *at; at++)
        *at = (char)(*at == '-' ? '_' : toupper((unsigned char)*at));
    return name;
}

/* Tell a user's program where the services are that it calls. Returns false after telling why not.
 */
static bool add_addresses(struct rehearsal *rehearsal, const struct scenario_step *step,
                          json_t *definition)
{
    const struct scenario *scenario = rehearsal->scenario;
    bool by_name = definition_has_own_loopback(definition, scenario->layout->options.runtime);

    for (size_t i = 0; i < scenario->service_count; i++) {
        scope(text_free) char *name = url_variable_of(scenario->services[i]);
        scope(text_free) char *url = NULL;

        if (!(scenario->uses[step->service].callees & 1U << i))
            continue;
        url = play_url(rehearsal, i, step->kind == SCENARIO_SERVICE, by_name);
        if (!url)
            return false;
        definition_set_variable(definition, name, url);
        play_say(rehearsal, "%s=%s", name, url);
    }
    return true;
}

static bool add_program(struct rehearsal *rehearsal, const struct scenario_step *step,
                        const json_t *service, json_t *request)
{
    json_t *definition =
        step->program.definition
            ? json_deep_copy(step->program.definition)
            : definition_of_sample(rehearsal->scenario, step, rehearsal->options.endpoint);

    if (!definition) {
        play_fail(rehearsal, "samples run this program, whose file is gone or has no UTF-8 name");
        return false;
    }
    if (step->program.text && !add_addresses(rehearsal, step, definition)) {
        json_decref(definition);
        return false;
    }
    if (step->program.source != SCENARIO_FILE)
        definition_fit_balancer(definition, service);
    return add_definition(rehearsal, definition, service, request);
}

/* Register what the service runs once more. */
static bool add_revision(struct rehearsal *rehearsal, const json_t *service, json_t *request)
{
    json_t *answer =
        insist(rehearsal, "DescribeTaskDefinition",
               json_pack("{s:s?}", "taskDefinition", reply_text(service, "taskDefinition")), NULL);
    bool is_added =
        answer && add_definition(rehearsal, definition_request(answer), service, request);

    json_decref(answer);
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

static json_t *staying_tags(void)
{
    return json_pack("[{s:s, s:s}]", "key", "cais:lost-after", "value", "never");
}

/* A store's old task ends before the new one starts. */
static json_t *deployments_of(const struct scenario_use *use)
{
    return json_pack("{s:i, s:i, s:{s:b, s:b}}", "minimumHealthyPercent", use->is_store ? 0 : 100,
                     "maximumPercent", use->is_store ? 100 : 200, "deploymentCircuitBreaker",
                     "enable", use->rolls_back, "rollback", use->rolls_back);
}

static bool scale(struct rehearsal *rehearsal, const struct scenario_step *step, json_t *request)
{
    json_object_set_new(request, "service", json_string(name_of(rehearsal, step)));
    json_object_set_new(request, "desiredCount", json_integer(step->count));
    return act(rehearsal, "UpdateService", request);
}

/* A service that will be loaded or called gets its load balancer before its tasks, since that would
 * replace them. The token lets a call be repeated whose answer was lost. */
static bool create(struct rehearsal *rehearsal, const struct scenario_step *step)
{
    const struct scenario_use *use = &rehearsal->scenario->uses[step->service];
    bool opens = use->is_addressed || (use->is_loaded && !use->is_store);
    json_t *request =
        json_pack("{s:s, s:i, s:o, s:o}", "serviceName", name_of(rehearsal, step), "desiredCount",
                  opens ? 0 : (int)step->count, "deploymentConfiguration", deployments_of(use),
                  "clientToken", json_sprintf("rehearsal-%lld", (long long)account_now_ms()));
    bool is_made;

    add_placement(rehearsal->scenario->layout, step, request);
    if (step->program.stays)
        json_object_set_new(request, "tags", staying_tags());
    is_made = act(rehearsal, "CreateCluster", json_object()) &&
              add_program(rehearsal, step, NULL, request) &&
              act(rehearsal, "CreateService", json_incref(request));
    json_decref(request);
    if (!is_made || !opens)
        return is_made;
    play_open(rehearsal, step->service);
    return scale(rehearsal, step, json_object());
}

static bool update(struct rehearsal *rehearsal, const struct scenario_step *step,
                   const json_t *service)
{
    json_t *request = json_object();
    bool is_done =
        step->program.source == SCENARIO_AS_IT_IS || add_program(rehearsal, step, service, request);

    add_placement(rehearsal->scenario->layout, step, request);
    if (is_done && step->program.stays)
        is_done = act(rehearsal, "TagResource",
                      json_pack("{s:s?, s:o}", "resourceArn", reply_text(service, "serviceArn"),
                                "tags", staying_tags()));
    is_done = is_done && scale(rehearsal, step, json_incref(request));
    json_decref(request);
    return is_done;
}

void play_service(struct rehearsal *rehearsal, const struct scenario_step *step)
{
    json_t *service;
    bool is_done = find(rehearsal, name_of(rehearsal, step), &service) &&
                   (service ? update(rehearsal, step, service) : create(rehearsal, step));

    if (is_done && !service && strcmp(step->verb, "scale") == 0)
        play_say(rehearsal, "there was no service %s, so one is made, of small web servers",
                 name_of(rehearsal, step));
    rehearsal->services[step->service].has_seen = false;
    json_decref(service);
    if (is_done && step->program.source == SCENARIO_STORE)
        play_load(rehearsal, step);
}

void play_deploy(struct rehearsal *rehearsal, const struct scenario_step *step)
{
    json_t *service = play_find(rehearsal, step);
    json_t *request = json_pack("{s:s}", "service", name_of(rehearsal, step));
    bool is_added =
        service && (step->program.definition ? add_program(rehearsal, step, service, request)
                                             : add_revision(rehearsal, service, request));
    const char *arn = reply_text(request, "taskDefinition");

    rehearsal->services[step->service].has_seen = false;
    if (is_added && act(rehearsal, "UpdateService", json_incref(request)) && arn)
        play_say(rehearsal, "%s rolls out", strchr(arn, '/') ? strchr(arn, '/') + 1 : arn);
    json_decref(request);
    json_decref(service);
}
