/*
 * RunTask: places the tasks using the current view, before the command is proposed.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/codec/message.h"
#include "proto/codec/problem.h"
#include "scheduler/placement/place.h"
#include "server/api/command_build.h"
#include "server/api/state/tables.h"
#include "server/api/volumes/policy.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/manager/planning/capacity.h"
#include "server/manager/planning/planning.h"
#include "server/manager/planning/task_needs.h"
#include "server/model/arn/arn.h"
#include "server/model/task/task_override.h"

/* Find the revision that a RunTask names. *out stays NULL if there is none; apply reports that. */
static int find_definition(struct planning *planning, const char *text, State__TaskDefinition **out)
{
    char *family = NULL;
    uint32_t revision = 0;
    int r;

    if (!text || arn_parse_task_definition(text, &family, &revision) != 0)
        return 0;
    r = revision ? table_task_definition(planning->turn->txn, family, revision, out)
                 : table_task_definition_newest(planning->turn->txn, family, out);
    free(family);
    return r == TABLE_ABSENT ? 0 : err_up(r);
}

static int find_cluster(struct planning *planning, const char *text, State__Cluster **out)
{
    char *name = NULL;
    int r;

    if (arn_parse_cluster(text, &name) != 0)
        return 0;
    r = table_cluster_by_name(planning->turn->txn, name, out);
    free(name);
    return r == TABLE_ABSENT ? 0 : err_up(r);
}

static int add_failures(struct planning *planning, const State__Cluster *cluster,
                        const struct place_result *placed, Command__RunTask *body)
{
    State__Settings *settings = NULL;
    int r = placed->unplaced > 0 ? table_settings(planning->turn->txn, &settings) : TABLE_ABSENT;

    if (r < 0)
        return err_up(r);
    body->failures = mem_new_array(Ecs__Failure *, placed->unplaced);
    for (size_t i = 0; i < placed->unplaced; i++) {
        Ecs__Failure *failure = mem_new(Ecs__Failure);

        ecs__failure__init(failure);
        failure->reason = place_reason_text(placed->reason, placed->missing);
        failure->detail = place_hint_text(placed->reason, placed->missing);
        if (settings && placed->closest_seq != 0)
            failure->arn = arn_container_instance(settings, cluster->name, placed->closest_id);
        body->failures[body->n_failures++] = failure;
    }
    if (settings)
        state__settings__free_unpacked(settings, NULL);
    return 0;
}

static int run_capacity(struct txn *txn, const Ecs__RunTaskRequest *request,
                        const State__Cluster *cluster, struct capacity *out)
{
    struct strategy requested = {request->n_capacity_provider_strategy,
                                 request->capacity_provider_strategy};
    bool is_fargate =
        request->has_launch_type && request->launch_type == ECS__LAUNCH_TYPE__VALUE__FARGATE;

    return err_up(capacity_init(txn, strategy_choose(requested, request->has_launch_type, cluster),
                                is_fargate, out));
}

/* The request's tag takes precedence over one that it copies from the definition. */
static int read_policy(struct txn *txn, const Ecs__RunTaskRequest *request,
                       const State__TaskDefinition *definition, enum service_volumes *out)
{
    scope(settings_record_free) State__Settings *settings = NULL;
    struct service_tags tags = service_tags_of_task(request->n_tags, request->tags);
    int r = table_settings(txn, &settings);

    if (tags.volumes == VOLUMES_DEFAULT && request->has_propagate_tags &&
        request->propagate_tags == ECS__PROPAGATE_TAGS__VALUE__TASK_DEFINITION)
        tags = service_tags_of_task(definition->spec->n_tags, definition->spec->tags);
    if (r == 0)
        *out = policy_of_standalone(settings, tags);
    return r < 0 ? err_up(r) : 0;
}

/* Check whether a RunTask with this client token was already answered. If so, apply repeats the
 * response, regardless of the current capacity. */
static int is_answered(struct planning *planning, const Ecs__RunTaskRequest *request,
                       const State__Cluster *cluster, bool *out)
{
    const char *token = request->client_token;
    State__ClientToken *known = NULL;
    int r = token && *token
                ? table_token(planning->turn->txn, cluster->seq, TOKEN_RUN_TASK, token, &known)
                : TABLE_ABSENT;

    *out = r == 0;
    if (known)
        state__client_token__free_unpacked(known, NULL);
    return r < 0 ? err_up(r) : 0;
}

static int place_run_task(struct planning *planning, const Ecs__RunTaskRequest *request,
                          const State__Cluster *cluster, const State__TaskDefinition *definition,
                          Command__RunTask *body, uint64_t *out_token,
                          Command__Problem **out_problem)
{
    scope(place_result_fini) struct place_result placed = {0};
    scope(vpc_choice_fini) struct vpc_choice network = {0};
    struct task_rules requested = {request->n_placement_constraints,
                                   request->placement_constraints,
                                   request->n_placement_strategy,
                                   request->placement_strategy,
                                   &network,
                                   false,
                                   false};
    char *group = request->group && *request->group ? mem_string(request->group)
                                                    : mem_format("family:%s", definition->family);
    struct capacity capacity;
    struct task_needs needs;
    struct mounted mounted;
    enum service_volumes policy = VOLUMES_ANY;
    bool answered = false;
    int r = run_capacity(planning->turn->txn, request, cluster, &capacity);

    if (r == 0 && request->network_configuration)
        r = vpc_choice_read(planning->turn->txn, vpc_names_of(request->network_configuration),
                            &network);
    mounted_of(definition, &mounted);
    if (r == 0 && mounted.count > 0)
        r = read_policy(planning->turn->txn, request, definition, &policy);
    task_needs_init(&needs, definition, &requested);
    if (r == 0)
        place(planning->turn->view,
              &(struct place_request){
                  .cluster_seq = cluster->seq,
                  .shared = capacity_is_shared(&capacity),
                  .cpu = definition->cpu,
                  .memory = definition->memory,
                  .ports = needs.ports,
                  .port_count = needs.port_count,
                  .resources = needs.resources,
                  .resource_count = needs.resource_count,
                  .rules = needs.rules,
                  .volumes = {cluster->seq, mounted.names, mounted.count, mounted.written_count},
                  .policy = policy,
                  .shares = capacity.shares,
                  .share_count = capacity.count,
                  .group = group,
                  .seed = rng_next(planning->rng),
                  .count = request->has_count ? (size_t)request->count : 1,
              },
              &placed);
    task_needs_fini(&needs);
    capacity_fini(&capacity);
    free(group);
    if (r == 0 && placed.reason == PLACE_NO_WORKERS)
        r = is_answered(planning, request, cluster, &answered);
    if (r < 0)
        return err_up(r);
    *out_token = placed.token;
    if (placed.reason == PLACE_NO_WORKERS && !answered) {
        scope(text_free) char *advice = place_hint_text(placed.reason, NULL);

        *out_problem = problem_new(COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                                   "No Container Instances were found in your cluster. %s", advice);
        return 0;
    }
    body->family = mem_string(definition->family);
    body->revision = definition->revision;
    body->n_placements = placed.placed;
    body->placements = planning_placements(planning, placed.workers, placed.placed);
    return err_up(add_failures(planning, cluster, &placed, body));
}

int planning_run_task(struct planning *planning, const Ecs__RunTaskRequest *request,
                      Command__Command *command, uint64_t *out_token,
                      Command__Problem **out_problem)
{
    Command__RunTask *body = mem_new(Command__RunTask);
    State__TaskDefinition *definition = NULL;
    State__Cluster *cluster = NULL;
    int r;

    command__run_task__init(body);
    command->body_case = COMMAND__COMMAND__BODY_RUN_TASK;
    command->run_task = body;
    body->request = (Ecs__RunTaskRequest *)message_copy(&request->base);
    command_digest(&request->base, &body->digest);
    r = find_cluster(planning, request->cluster, &cluster);
    if (r == 0)
        r = find_definition(planning, request->task_definition, &definition);
    /* Apply reports an invalid size. */
    if (r == 0 && cluster && definition && definition->active &&
        task_override_sizes(definition, request->overrides) == 0 &&
        cluster->status == STATE__CLUSTER_STATUS__CLUSTER_ACTIVE)
        r = place_run_task(planning, request, cluster, definition, body, out_token, out_problem);
    if (definition)
        state__task_definition__free_unpacked(definition, NULL);
    if (cluster)
        state__cluster__free_unpacked(cluster, NULL);
    return err_up(r);
}
