/*
 * Tries to place the plan's tasks, so that what no worker can run is refused at once. The managers
 * evaluate each need (plan/demand.h) as their scheduler does.
 */
#include <ctype.h>
#include <sys/param.h>

#include "server/base/text.h"
#include "server/cli/compose/deploy/definitions.h"
#include "server/cli/compose/deploy/steps.h"
#include "server/cli/compose/plan/demand.h"
#include "server/cli/reply.h"

#define ARN  "containerInstanceArn"
#define NAME "ec2InstanceId"

enum { DESCRIBED_MAX = 100, SMALL_TASK_MIB = 16 };

struct trial {
    struct deploy *deploy;
    json_t *workers; /* Described, each with what is `free`. NULL until a service needs them. */
    json_t *volumes;
    json_t *matches;  /* Query -> the set of the ARNs that it selects. */
    json_t *problems; /* Pairs of an origin and a message. */
    json_t *fixes;    /* A worker's name -> setting -> the set of items that it is to get. */
    bool may_grow;    /* Capacity providers may add workers. */
};

static bool is_distinct(const struct plan_service *service)
{
    return json_array_size(service->host_ports) > 0 ||
           array_find(value_at(service->request, "placementConstraints"), "type",
                      "distinctInstance");
}

/* Return whether check_workers() has already shown that some worker can run it. */
static bool is_ordinary(const struct plan_service *service, const json_t *demand)
{
    const json_t *amounts = value_at(demand, "amounts");

    foreach_item (need, value_at(demand, "needs"))
        if (value_at(need, "key"))
            return false;
    return !is_distinct(service) && reply_number(amounts, "CPU") == 0 &&
           reply_number(amounts, "GPU") == 0 && reply_number(amounts, "MEMORY") <= SMALL_TASK_MIB;
}

/* ---- the workers */

static void add_workers(struct trial *trial, json_t *arns)
{
    struct deploy *deploy = trial->deploy;
    /* A project that runs already reserves some of what is not free. */
    const char *resources =
        json_object_size(deploy->services) > 0 ? "registeredResources" : "remainingResources";
    const json_t *response = call_unless(deploy, "*AccessDenied*", ECS "DescribeContainerInstances",
                                         "{s:O}", "containerInstances", arns);

    foreach_item (worker, value_at(response, "containerInstances")) {
        foreach_item (resource, value_at(worker, resources))
            json_object_set(ensure_object(worker, "free"), text_at(resource, "name"),
                            value_at(resource, "integerValue"));
        json_array_append(trial->workers, worker);
    }
}

/* The list stays empty for a caller who may not read it. */
static void read_workers(struct trial *trial)
{
    struct deploy *deploy = trial->deploy;
    const json_t *clusters = call_unless(deploy, "*AccessDenied*", ECS "DescribeClusters", "{}");
    json_t *token = NULL;

    trial->may_grow = value_at(clusters, "clusters.0.defaultCapacityProviderStrategy.0");
    trial->volumes = volumes_list(deploy);
    trial->workers = pool_pack(deploy->project, "[]");
    do {
        const json_t *page =
            call_unless(deploy, "*AccessDenied*", ECS "ListContainerInstances", "{s:s, s:i, s:O*}",
                        "status", "ACTIVE", "maxResults", DESCRIBED_MAX, "nextToken", token);

        if (value_at(page, "containerInstanceArns.0"))
            add_workers(trial, value_at(page, "containerInstanceArns"));
        token = value_at(page, "nextToken");
    } while (token);
}

static bool meets(struct trial *trial, const json_t *worker, const json_t *need)
{
    const char *query = text_at(need, "query");

    if (!json_object_get(trial->matches, query)) {
        json_t *selected = ensure_object(trial->matches, query);

        foreach_item (arn, call_list(trial->deploy, ECS "ListContainerInstances",
                                     "containerInstanceArns", "{s:s}", "filter", query))
            set_add(selected, json_string_value(arn));
    }
    return json_object_get(json_object_get(trial->matches, query), text_at(worker, ARN));
}

/* ---- the command that allows it */

/* A setting replaces the worker's list, so the command repeats what that has. */
static json_t *allowed_items(struct project *project, const json_t *worker, const char *setting)
{
    const char *prefix = pool_format(project, "cais.%s.", setting);
    json_t *items = pool_pack(project, "{}");

    foreach_item (attribute, value_at(worker, "attributes"))
        if (text_starts_with(text_at(attribute, "name"), prefix))
            set_add(items,
                    pool_format(project, "%s%s", text_at(attribute, "name") + strlen(prefix),
                                text_equals(text_at(attribute, "value"), "ro") ? ":ro" : ""));
    return items;
}

static void add_fix(struct trial *trial, const json_t *worker, const json_t *need)
{
    json_t *settings = ensure_object(trial->fixes, text_at(worker, NAME));
    const char *setting = text_at(need, "setting");

    if (!json_object_get(settings, setting))
        json_object_set(settings, setting, allowed_items(trial->deploy->project, worker, setting));
    if (text_at(need, "item"))
        set_add(json_object_get(settings, setting), text_at(need, "item"));
}

/* Return the settings as flags or, for a lab, as variables. */
static const char *settings_text(struct project *project, json_t *settings, bool as_variables)
{
    scope(buffer_fini) struct buffer text = {0};

    foreach_member (setting, settings) {
        const char *separator = "=";

        buffer_append_text(&text, as_variables ? " CAIS_" : " --");
        for (const char *at = setting.key; *at; at++)
            buffer_append_format(&text, "%c",
                                 !as_variables ? *at
                                 : *at == '-'  ? '_'
                                               : toupper(*at));
        foreach_member (item, setting.value) {
            buffer_append_format(&text, "%s%s", separator, item.key);
            separator = ",";
        }
        if (as_variables && json_object_size(setting.value) == 0)
            buffer_append_text(&text, "=true");
    }
    return pool_format(project, "%s", buffer_text(&text));
}

static const char *fix_text(const struct deploy *deploy, const char *worker, json_t *settings)
{
    const char *text = settings_text(deploy->project, settings, deploy->plan->is_lab);

    if (deploy->plan->is_lab)
        return pool_format(deploy->project,
                           "to allow that, run `cais lab down`, and then `cais lab up` with%s",
                           text);
    return pool_format(deploy->project,
                       "to allow that, run `cais setup worker --force%s` on the worker %s. Any "
                       "task there may then use it, which can amount to root on that machine",
                       text, worker);
}

/* Return how a worker gets the label that a constraint asks for, or "". */
static const char *label_advice(struct project *project, const json_t *need, const json_t *worker)
{
    json_t *words = pool_split(project, text_at(need, "query"), ' ');
    const char *subject = text_at(words, "0");

    if (!value_at(need, "key") || !text_equals(text_at(words, "1"), "==") ||
        !text_starts_with(subject, "attribute:") || text_starts_with(subject, "attribute:ecs."))
        return "";
    return pool_format(project,
                       "; `aws ecs put-attributes --attributes name=%s,value=%s,targetId=%s` "
                       "gives that label to the worker %s",
                       strchr(subject, ':') + 1, text_at(words, "2"), text_at(worker, ARN),
                       text_at(worker, NAME));
}

/* ---- placing */

/* A service that runs with the same demand keeps its tasks, wherever new ones could go. */
static bool already_runs(struct deploy *deploy, const struct plan_service *service,
                         const json_t *demand)
{
    const json_t *actual = json_object_get(deploy->services, service->ecs_name);
    json_t *definition =
        value_at(definition_find(deploy, text_at(actual, "taskDefinition")), "taskDefinition");

    return reply_number(actual, "runningCount") >=
               MAX(1, reply_number(service->request, "desiredCount")) &&
           json_equal(demand, demand_of(deploy->project, definition, actual));
}

/* `key` may be NULL. */
static void add_problem(struct trial *trial, const struct plan_service *service, const char *key,
                        const char *text)
{
    json_array_append_new(
        trial->problems,
        json_pack("[s?, s]", project_origin(trial->deploy->project, service->model, key), text));
}

/* Return the workers that meet the needs which no setting can meet, or else add a problem. */
static json_t *find_candidates(struct trial *trial, const struct plan_service *service,
                               json_t *needs)
{
    struct project *project = trial->deploy->project;
    const char *home = text_at(volumes_home(project, trial->volumes, service), "worker");
    json_t *held = array_find(trial->workers, NAME, home);
    json_t *candidates = held ? pool_pack(project, "[O]", held) : trial->workers;
    const char *which = held ? pool_format(project, " with its volume (%s)", home) : "";

    foreach_item (need, needs) {
        json_t *left = pool_pack(project, "[]");

        foreach_item (worker, candidates)
            if (value_at(need, "setting") || meets(trial, worker, need))
                json_array_append(left, worker);
        if (json_array_size(left) == 0) {
            add_problem(trial, service, text_at(need, "key"),
                        pool_format(project, "no worker%s %s%s", which, text_at(need, "text"),
                                    label_advice(project, need, value_at(candidates, "0"))));
            return NULL;
        }
        if (json_array_size(left) < json_array_size(candidates))
            which = " that meets its other conditions";
        candidates = left;
    }
    return candidates;
}

static json_t *unmet_needs(struct trial *trial, const json_t *worker, json_t *needs)
{
    json_t *unmet = pool_pack(trial->deploy->project, "[]");

    foreach_item (need, needs)
        if (!meets(trial, worker, need))
            json_array_append(unmet, need);
    return unmet;
}

/* Return the candidates whose settings allow the service. If there are none, add problems, and a
 * fix for one of them: if possible, for one that gets a fix anyway. */
static json_t *find_allowing(struct trial *trial, const struct plan_service *service, json_t *needs,
                             json_t *candidates)
{
    struct project *project = trial->deploy->project;
    json_t *allowing = pool_pack(project, "[]");
    const json_t *closest = NULL;
    size_t min_cost = SIZE_MAX;

    foreach_item (worker, candidates) {
        const size_t count = json_array_size(unmet_needs(trial, worker, needs));
        const size_t cost = json_object_get(trial->fixes, text_at(worker, NAME)) ? 0 : count;

        if (count == 0)
            json_array_append(allowing, worker);
        if (cost < min_cost) {
            min_cost = cost;
            closest = worker;
        }
    }
    if (json_array_size(allowing) > 0 || !closest)
        return allowing;
    foreach_item (need, unmet_needs(trial, closest, needs)) {
        add_fix(trial, closest, need);
        add_problem(trial, service, text_at(need, "key"),
                    pool_format(project, "no worker that could run %s %s", service->name,
                                text_at(need, "text")));
    }
    return candidates;
}

/* Return how many more tasks the worker's resources allow. */
static json_int_t fitting_count(const json_t *worker, json_t *amounts)
{
    json_int_t count = INT32_MAX;

    foreach_member (amount, amounts)
        if (json_integer_value(amount.value) > 0)
            count = MIN(count, reply_number(value_at(worker, "free"), amount.key) /
                                   json_integer_value(amount.value));
    return count;
}

/* Reserve resources on the workers with the most of them. Return how many tasks fit. */
static json_int_t reserve(const struct plan_service *service, json_t *workers, json_t *amounts,
                          json_int_t count)
{
    json_auto_t *open = json_copy(workers);

    for (json_int_t placed = 0; placed < count; placed++) {
        json_t *best = NULL;
        size_t best_index = 0;

        foreach_item (worker, open)
            if (fitting_count(worker, amounts) > (best ? fitting_count(best, amounts) : 0)) {
                best = worker;
                best_index = worker_index;
            }
        if (!best)
            return placed;
        foreach_member (amount, service->is_job ? NULL : amounts)
            json_object_set_new(value_at(best, "free"), amount.key,
                                json_integer(reply_number(value_at(best, "free"), amount.key) -
                                             json_integer_value(amount.value)));
        if (is_distinct(service))
            json_array_remove(open, best_index);
    }
    return count;
}

static const char *shortage_text(struct project *project, const struct plan_service *service,
                                 const json_t *amounts, json_int_t placed, json_int_t count)
{
    const json_int_t cpu = reply_number(amounts, "CPU"), gpus = reply_number(amounts, "GPU");
    const char *spread = value_at(service->host_ports, "0")
                             ? ", one on each because of its port with mode: host"
                         : is_distinct(service) ? ", one on each"
                                                : "";

    return pool_format(
        project, "the workers have space for %lld of its %lld tasks%s. Each reserves %lld MiB%s%s",
        placed, count, spread, reply_number(amounts, "MEMORY"),
        cpu ? pool_format(project, ", %.3g CPUs", (double)cpu / 1024) : "",
        gpus ? pool_format(project, ", %lld GPUs", gpus) : "");
}

static void try_service(struct trial *trial, const struct plan_service *service, json_t *demand,
                        json_int_t count)
{
    struct project *project = trial->deploy->project;
    json_t *needs = value_at(demand, "needs"), *amounts = value_at(demand, "amounts");
    json_t *problems = pool_keep(project, json_copy(trial->problems)),
           *fixes = pool_keep(project, json_deep_copy(trial->fixes));
    json_t *workers = find_allowing(trial, service, needs, find_candidates(trial, service, needs));
    const json_int_t placed = reserve(service, workers, amounts, count);

    if (placed < count && json_array_size(workers) > 0)
        add_problem(trial, service, NULL, shortage_text(project, service, amounts, placed, count));
    if (!json_equal(problems, trial->problems) && already_runs(trial->deploy, service, demand)) {
        trial->problems = problems;
        trial->fixes = fixes;
    }
}

static void report(const struct trial *trial)
{
    const struct deploy *deploy = trial->deploy;

    foreach_member (worker, trial->fixes)
        json_array_append_new(trial->problems,
                              json_pack("[n, s]", fix_text(deploy, worker.key, worker.value)));
    foreach_item (problem, trial->problems) {
        if (trial->may_grow)
            project_warn(deploy->project, text_at(problem, "0"), "%s", text_at(problem, "1"));
        else
            project_error(deploy->project, text_at(problem, "0"), "%s", text_at(problem, "1"));
    }
}

void placement_check(struct deploy *deploy)
{
    struct project *project = deploy->project;
    struct trial trial = {.deploy = deploy,
                          .matches = pool_pack(project, "{}"),
                          .problems = pool_pack(project, "[]"),
                          .fixes = pool_pack(project, "{}")};

    foreach_service (service, deploy->plan) {
        json_t *demand = demand_of(project, service->definition, service->request);
        const json_int_t count =
            service->is_daemon ? 1 : reply_number(service->request, "desiredCount");

        if (!demand || service->database || count == 0 ||
            (!deploy->options.is_dry_run && is_ordinary(service, demand)))
            continue;
        if (!trial.workers)
            read_workers(&trial);
        if (json_array_size(trial.workers) > 0)
            try_service(&trial, service, demand, count);
    }
    if (project_failed(project)) /* A call has failed, so the problems may not be real. */
        return;
    if (trial.workers && json_array_size(trial.workers) == 0)
        project_warn(project, NULL,
                     "placement was not tried: no worker is active, or you may not list them");
    report(&trial);
}
