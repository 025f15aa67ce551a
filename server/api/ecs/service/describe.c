/*
 * Renders one service as ECS does: the requested settings with ECS's defaults filled in, its
 * deployments with their counts, and its events.
 */
#include <stdlib.h>
#include <string.h>

#include "proto/codec/message.h"
#include "server/api/cloudmap/names.h"
#include "server/api/ecs/connect/connect.h"
#include "server/api/ecs/express/express.h"
#include "server/api/ecs/render_shared.h"
#include "server/api/ecs/service/service.h"
#include "server/api/ecs/service/zone_balance.h"
#include "server/api/ecs/tables.h"
#include "server/api/render.h"
#include "server/model/arn/arn.h"
#include "server/model/task/provider.h"

/* State while building a service's response. Deployments are visited oldest first and reordered at
 * the end. */
struct builder {
    struct render *render;
    const State__Service *record;
    const char *cluster_name;
    Ecs__Service *service;
    bool tags;
    Ecs__Deployment **others; /* Deployments other than the primary. */
    size_t n_others;
    Ecs__ServiceCurrentRevisionSummary **other_revisions;
    size_t n_other_revisions;
    uint32_t running;
    uint32_t pending;
    uint64_t main_seq; /* The primary task set. */
};

/* ---- deployments */

static Ecs__DeploymentRolloutState__Value rollout_state(State__RolloutState state)
{
    switch (state) {
    case STATE__ROLLOUT_STATE__ROLLOUT_COMPLETED:
        return ECS__DEPLOYMENT_ROLLOUT_STATE__VALUE__COMPLETED;
    case STATE__ROLLOUT_STATE__ROLLOUT_FAILED:
        return ECS__DEPLOYMENT_ROLLOUT_STATE__VALUE__FAILED;
    default:
        return ECS__DEPLOYMENT_ROLLOUT_STATE__VALUE__IN_PROGRESS;
    }
}

static const char *rollout_words(State__RolloutState state)
{
    switch (state) {
    case STATE__ROLLOUT_STATE__ROLLOUT_COMPLETED:
        return "completed";
    case STATE__ROLLOUT_STATE__ROLLOUT_FAILED:
        return "failed";
    default:
        return "in progress";
    }
}

/* Add the deployment's capacity provider strategy, or else its launch type. */
static void add_capacity(Ecs__Deployment *deployment, const Ecs__CreateServiceRequest *spec)
{
    size_t count = spec ? spec->n_capacity_provider_strategy : 0;

    for (size_t i = 0; i < count; i++) {
        const Ecs__CapacityProviderStrategyItem *from = spec->capacity_provider_strategy[i];
        Ecs__CapacityProviderStrategyItem *item = mem_new(Ecs__CapacityProviderStrategyItem);

        ecs__capacity_provider_strategy_item__init(item);
        item->capacity_provider = mem_string(from->capacity_provider);
        if (from->has_base_count)
            SET(item, base_count, from->base_count);
        if (from->has_weight)
            SET(item, weight, from->weight);
        ADD(deployment, capacity_provider_strategy, item);
    }
    if (count == 0)
        SET(deployment, launch_type,
            spec && spec->has_launch_type ? spec->launch_type : ECS__LAUNCH_TYPE__VALUE__EC2);
}

/* desiredCount is the service's for the primary deployment; for an older one it is the number of
 * tasks that remain. */
static Ecs__Deployment *deployment_message(const struct builder *builder,
                                           const State__Deployment *record, bool primary)
{
    const State__Settings *settings = builder->render->settings;
    uint32_t task_count = record->running_count + record->pending_count;
    Ecs__Deployment *deployment = mem_new(Ecs__Deployment);

    ecs__deployment__init(deployment);
    deployment->id = mem_string(record->id);
    deployment->status = mem_string(primary ? "PRIMARY" : "ACTIVE");
    deployment->task_definition = arn_task_definition(settings, record->family, record->revision);
    SET(deployment, desired_count, as_count(primary ? builder->record->desired_count : task_count));
    SET(deployment, running_count,
        as_count(
            deployment_running_count(builder->record, record, builder->record->desired_count)));
    SET(deployment, pending_count, as_count(record->pending_count));
    SET(deployment, failed_tasks, as_count(record->failed_tasks));
    add_capacity(deployment, builder->record->spec);
    SET(deployment, rollout_state, rollout_state(record->rollout_state));
    deployment->rollout_state_reason =
        record->rollout_reason[0]
            ? mem_string(record->rollout_reason)
            : mem_format("ECS deployment %s %s.", record->id, rollout_words(record->rollout_state));
    SET_TIME(deployment, created_at, record->created_ms);
    SET_TIME(deployment, updated_at, record->updated_ms);
    return deployment;
}

static Ecs__ServiceCurrentRevisionSummary *revision_of(const struct builder *builder,
                                                       const State__Deployment *record,
                                                       const Ecs__Deployment *deployment)
{
    Ecs__ServiceCurrentRevisionSummary *summary = mem_new(Ecs__ServiceCurrentRevisionSummary);

    ecs__service_current_revision_summary__init(summary);
    summary->arn = arn_service_revision(builder->render->settings, builder->cluster_name,
                                        builder->record->name, record->id);
    SET(summary, requested_task_count, deployment->desired_count);
    SET(summary, running_task_count, deployment->running_count);
    SET(summary, pending_task_count, as_count(record->pending_count));
    return summary;
}

static int add_revision_settings(const struct builder *builder, const State__Deployment *record,
                                 Ecs__Deployment *deployment)
{
    scope(service_revision_record_free) State__ServiceRevision *revision = NULL;
    const Ecs__CreateServiceRequest *spec = builder->record->spec;
    int r;

    if (!spec || (!spec->service_connect_configuration && builder->record->n_endpoint_seqs == 0 &&
                  spec->n_volume_configurations == 0))
        return 0;
    r = table_service_revision(builder->render->txn, record->service_seq, record->seq, &revision);
    if (r == 0 && revision->spec)
        MOVE_LIST(deployment, volume_configurations, revision->spec, volume_configurations);
    if (r != 0 || !connect_is_shown(revision->spec))
        return r < 0 ? err_up(r) : 0;
    deployment->service_connect_configuration =
        steal(revision->spec->service_connect_configuration);
    for (size_t i = 0; revision->connect && i < revision->connect->n_endpoints; i++) {
        const State__Endpoint *endpoint = revision->connect->endpoints[i];
        Ecs__ServiceConnectServiceResource *resource = mem_new(Ecs__ServiceConnectServiceResource);

        ecs__service_connect_service_resource__init(resource);
        resource->discovery_name = mem_string(endpoint->discovery_name);
        resource->discovery_arn =
            discovery_arn(builder->render->settings, DISCOVERY_SERVICE, endpoint->registry_seq);
        ADD(deployment, service_connect_resources, resource);
    }
    return 0;
}

static int add_deployment(void *context, const State__Deployment *record)
{
    struct builder *builder = context;
    bool primary = record->seq == builder->record->primary_deployment_seq;
    Ecs__Deployment *deployment = deployment_message(builder, record, primary);
    Ecs__ServiceCurrentRevisionSummary *revision = revision_of(builder, record, deployment);

    builder->running += (uint32_t)deployment->running_count;
    builder->pending += record->pending_count;
    if (primary) {
        builder->service->task_definition = mem_string(deployment->task_definition);
        ADD(builder->service, deployments, deployment);
        ADD(builder->service, current_service_revisions, revision);
    } else {
        ADD(builder, others, deployment);
        ADD(builder, other_revisions, revision);
    }
    return err_up(add_revision_settings(builder, record, deployment));
}

/* The service's task definition comes from its primary task set, and so does its target group if
 * CodeDeploy deploys it. */
static void copy_from_primary_set(struct builder *builder, const Ecs__TaskSet *set)
{
    Ecs__Service *service = builder->service;

    service->task_definition = mem_string(set->task_definition);
    if (!service_is_code_deploy(builder->record->spec))
        return;
    for (size_t i = 0; i < set->n_load_balancers; i++)
        ADD(service, load_balancers,
            (Ecs__LoadBalancer *)message_copy(&set->load_balancers[i]->base));
}

/* EXTERNAL services, and those that CodeDeploy deploys, show task sets instead of deployments. */
static int add_task_set(void *context, const State__Deployment *record)
{
    struct builder *builder = context;
    Ecs__TaskSet *set;
    int r = render_task_set(builder->render, builder->cluster_name, builder->record, record,
                            builder->tags, &set);

    if (r < 0)
        return err_up(r);
    builder->running += (uint32_t)set->running_count;
    builder->pending += record->pending_count;
    if (record->seq == builder->main_seq)
        copy_from_primary_set(builder, set);
    ADD(builder->service, task_sets, set);
    return WALK_CONTINUE;
}

/* List the primary first, then the others, newest first. An INACTIVE service has none. */
static int add_deployments(struct builder *builder)
{
    Ecs__Service *service = builder->service;
    bool sets =
        service_is_external(builder->record->spec) || service_is_code_deploy(builder->record->spec);
    int r = render_main_deployment(builder->render, builder->record, &builder->main_seq);

    if (r == 0 && builder->record->status != STATE__SERVICE_STATUS__SERVICE_INACTIVE)
        r = table_deployments(builder->render->txn, builder->record->seq,
                              sets ? add_task_set : add_deployment, builder);
    for (size_t i = builder->n_others; i > 0; i--) {
        ADD(service, deployments, builder->others[i - 1]);
        ADD(service, current_service_revisions, builder->other_revisions[i - 1]);
    }
    free(builder->others);
    free(builder->other_revisions);
    SET(service, running_count, as_count(builder->running));
    SET(service, pending_count, as_count(builder->pending));
    return err_up(r);
}

/* The current service deployment is the newest one; a rollback is part of the deployment that it
 * reverts. */
static int set_current(const struct builder *builder)
{
    scope(service_deployment_record_free) State__ServiceDeployment *newest = NULL;
    int r = table_newest_rollout(builder->render->txn, &service_deployment_table,
                                 builder->record->seq, NULL, &newest);

    if (r != 0)
        return r > 0 ? 0 : err_up(r);
    builder->service->current_service_deployment =
        arn_service_deployment(builder->render->settings, builder->cluster_name,
                               builder->record->name, newest->deployment_id);
    return 0;
}

/* ---- events, newest first */

static int add_event(void *context, const State__ServiceEvent *record)
{
    struct builder *builder = context;
    Ecs__ServiceEvent *event = mem_new(Ecs__ServiceEvent);

    ecs__service_event__init(event);
    event->id = mem_string(record->id);
    event->message = mem_string(record->message);
    SET_TIME(event, created_at, record->created_ms);
    ADD(builder->service, events, event);
    return WALK_CONTINUE;
}

/* ---- members of the service's spec */

static void add_deployment_configuration(Ecs__Service *service, const State__Service *record,
                                         Ecs__CreateServiceRequest *spec)
{
    Ecs__DeploymentConfiguration *configuration = steal(spec->deployment_configuration);

    if (!configuration) {
        configuration = mem_new(Ecs__DeploymentConfiguration);
        ecs__deployment_configuration__init(configuration);
    }
    if (!configuration->deployment_circuit_breaker) {
        configuration->deployment_circuit_breaker = mem_new(Ecs__DeploymentCircuitBreaker);
        ecs__deployment_circuit_breaker__init(configuration->deployment_circuit_breaker);
        SET(configuration->deployment_circuit_breaker, enable, false);
        SET(configuration->deployment_circuit_breaker, rollback, false);
    }
    SET(configuration, maximum_percent, as_count(record->maximum_percent));
    SET(configuration, minimum_healthy_percent, as_count(record->minimum_healthy_percent));
    service->deployment_configuration = configuration;
}

static void add_controller(Ecs__Service *service, Ecs__CreateServiceRequest *spec)
{
    service->deployment_controller = steal(spec->deployment_controller);
    if (!service->deployment_controller) {
        service->deployment_controller = mem_new(Ecs__DeploymentController);
        ecs__deployment_controller__init(service->deployment_controller);
    }
    if (!service->deployment_controller->has_type)
        SET(service->deployment_controller, type, ECS__DEPLOYMENT_CONTROLLER_TYPE__VALUE__ECS);
}

/* Add the spec's scalar members, or ECS's defaults. */
static void add_defaults(Ecs__Service *service, const Ecs__CreateServiceRequest *spec)
{
    if (spec->n_capacity_provider_strategy == 0)
        SET(service, launch_type,
            spec->has_launch_type ? spec->launch_type : ECS__LAUNCH_TYPE__VALUE__EC2);
    SET(service, scheduling_strategy,
        spec->has_scheduling_strategy ? spec->scheduling_strategy
                                      : ECS__SCHEDULING_STRATEGY__VALUE__REPLICA);
    SET(service, enable_ecs_managed_tags,
        spec->has_enable_ecs_managed_tags && spec->enable_ecs_managed_tags);
    SET(service, enable_execute_command,
        spec->has_enable_execute_command && spec->enable_execute_command);
    SET(service, propagate_tags,
        spec->has_propagate_tags ? spec->propagate_tags : ECS__PROPAGATE_TAGS__VALUE__NONE);
    SET(service, availability_zone_rebalancing,
        balance_is_enabled(spec) ? ECS__AVAILABILITY_ZONE_REBALANCING__VALUE__ENABLED
                                 : ECS__AVAILABILITY_ZONE_REBALANCING__VALUE__DISABLED);
    if (spec->has_health_check_grace_period_seconds || spec->n_load_balancers > 0)
        SET(service, health_check_grace_period_seconds, spec->health_check_grace_period_seconds);
}

/* Hide the deployment strategy that CodeDeploy set, which clients do not regard as part of the
 * service. */
static void hide_strategy(Ecs__CreateServiceRequest *spec)
{
    Ecs__DeploymentConfiguration *configuration = mem_new(Ecs__DeploymentConfiguration);

    ecs__deployment_configuration__init(configuration);
    if (spec->deployment_configuration)
        message_free(&spec->deployment_configuration->base);
    spec->deployment_configuration = configuration;
}

static void add_spec(Ecs__Service *service, const State__Service *record,
                     Ecs__CreateServiceRequest *spec, bool tags)
{
    bool is_fargate = service_is_fargate(spec);

    if (service_is_code_deploy(spec))
        hide_strategy(spec);
    add_defaults(service, spec);
    add_deployment_configuration(service, record, spec);
    add_controller(service, spec);
    if (service->n_load_balancers == 0)
        MOVE_LIST(service, load_balancers, spec, load_balancers);
    MOVE_LIST(service, service_registries, spec, service_registries);
    MOVE_LIST(service, capacity_provider_strategy, spec, capacity_provider_strategy);
    MOVE_LIST(service, placement_constraints, spec, placement_constraints);
    MOVE_LIST(service, placement_strategy, spec, placement_strategy);
    service->network_configuration = steal(spec->network_configuration);
    service->platform_version = steal(spec->platform_version);
    if (!service->platform_version && is_fargate)
        service->platform_version = mem_string("LATEST");
    service->role_arn = steal(spec->role);
    if (!service->task_definition)
        service->task_definition = steal(spec->task_definition);
    if (tags)
        MOVE_LIST(service, tags, spec, tags);
}

static const char *status_name(State__ServiceStatus status)
{
    switch (status) {
    case STATE__SERVICE_STATUS__SERVICE_DRAINING:
        return "DRAINING";
    case STATE__SERVICE_STATUS__SERVICE_INACTIVE:
        return "INACTIVE";
    default:
        return "ACTIVE";
    }
}

static Ecs__Service *service_new(struct render *render, const char *cluster_name,
                                 const State__Service *record)
{
    Ecs__Service *service = mem_new(Ecs__Service);

    ecs__service__init(service);
    service->service_arn = arn_service(render->settings, cluster_name, record->name);
    service->service_name = mem_string(record->name);
    service->cluster_arn = arn_cluster(render->settings, cluster_name);
    service->status = mem_string(status_name(record->status));
    service->resource_management_type =
        mem_string(express_is(cluster_name, record) ? "ECS" : "CUSTOMER");
    service->created_by = mem_format("arn:aws:iam::%s:root", render->settings->account);
    SET(service, desired_count, as_count(record->desired_count));
    SET_TIME(service, created_at, record->created_ms);
    return service;
}

int render_service(struct render *render, const char *cluster_name, State__Service *record,
                   bool tags, Ecs__Service **out)
{
    Ecs__Service *service = service_new(render, cluster_name, record);
    struct builder builder = {.render = render,
                              .record = record,
                              .cluster_name = cluster_name,
                              .service = service,
                              .tags = tags};
    int r = add_deployments(&builder);

    if (r == 0)
        r = set_current(&builder);
    if (r == 0)
        r = table_service_events(render->txn, record->seq, add_event, &builder);
    if (r < 0) {
        ecs__service__free_unpacked(service, NULL);
        return err_up(r);
    }
    if (record->spec)
        add_spec(service, record, record->spec, tags);
    *out = service;
    return 0;
}
