/*
 * Renders service deployments and revisions: ECS ListServiceDeployments,
 * DescribeServiceDeployments, DescribeServiceRevisions, StopServiceDeployment.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "server/api/ecs/api.h"
#include "server/api/ecs/connect/connect.h"
#include "server/api/ecs/deployment/alarms.h"
#include "server/api/ecs/deployment/traffic.h"
#include "server/api/ecs/render_shared.h"
#include "server/api/ecs/service/load_balancers.h"
#include "server/api/ecs/tables.h"
#include "server/api/kit/paging.h"
#include "server/api/render.h"
#include "server/model/arn/arn.h"

enum { DEPLOYMENTS_PER_PAGE = 20 }; /* Default page size; the maximum is 100. */

/* The service that a response is about. */
struct subject {
    struct render *render;
    const char *cluster;
    const char *service;
};

static char *revision_arn(const struct subject *subject, const char *deployment_id)
{
    return arn_service_revision(subject->render->settings, subject->cluster, subject->service,
                                deployment_id);
}

static char *deployment_arn(const struct subject *subject, const char *deployment_id)
{
    return arn_service_deployment(subject->render->settings, subject->cluster, subject->service,
                                  deployment_id);
}

/* State__Course uses the same numeric values as ECS. */
static Ecs__ServiceDeploymentStatus__Value status_of(State__Course course)
{
    return (Ecs__ServiceDeploymentStatus__Value)course;
}

/* ---- ECS ListServiceDeployments */

static bool status_matches(const Ecs__ListServiceDeploymentsRequest *request, State__Course course)
{
    for (size_t i = 0; i < request->n_status; i++)
        if (request->status[i] == status_of(course))
            return true;
    return request->n_status == 0;
}

static bool deployment_matches(const Ecs__ListServiceDeploymentsRequest *request,
                               const State__ServiceDeployment *record)
{
    const Ecs__CreatedAt *created = request->created_at;
    int64_t ms = (int64_t)record->created_ms;

    return status_matches(request, record->course) &&
           (!created || ((!created->has_after || ms >= created->after) &&
                         (!created->has_before || ms <= created->before)));
}

static Ecs__ServiceDeploymentBrief *brief_of(const struct subject *subject,
                                             const State__ServiceDeployment *record)
{
    const State__Settings *settings = subject->render->settings;
    Ecs__ServiceDeploymentBrief *brief = mem_new(Ecs__ServiceDeploymentBrief);

    ecs__service_deployment_brief__init(brief);
    brief->service_deployment_arn = deployment_arn(subject, record->deployment_id);
    brief->service_arn = arn_service(settings, subject->cluster, subject->service);
    brief->cluster_arn = arn_cluster(settings, subject->cluster);
    brief->target_service_revision_arn = revision_arn(subject, record->deployment_id);
    SET(brief, status, status_of(record->course));
    if (record->reason[0])
        brief->status_reason = mem_string(record->reason);
    SET_TIME(brief, created_at, record->created_ms);
    SET_TIME(brief, started_at, record->created_ms);
    SET_TIME(brief, finished_at, record->finished_ms);
    return brief;
}

static int list_deployments(const struct subject *subject, uint64_t service_seq)
{
    struct render *render = subject->render;
    const Ecs__ListServiceDeploymentsRequest *request = render->request;
    Ecs__ListServiceDeploymentsResponse *response = render->response;
    scope(scan_fini) struct scan scan =
        scan_rollouts(render->txn, &service_deployment_table, service_seq);
    State__ServiceDeployment *record;
    struct page page;

    if (ecs_page_open(&page, render, "ListServiceDeployments", service_seq, request->next_token,
                      PAGE_SIZE_OR(request, DEPLOYMENTS_PER_PAGE)) != 0)
        return RENDER_PROBLEM;
    if (page_after_number(&page) > 0)
        scan.key = key_numbers(service_seq, page_after_number(&page));
    while (!page.more && scan_next(&scan, &record))
        if (deployment_matches(request, record) &&
            page_accept(&page, key_number(record->deployment_seq)))
            ADD(response, service_deployments, brief_of(subject, record));
    return scan.error < 0 ? err_up(scan.error) : page_end(&page, &response->next_token);
}

static int service_named(struct render *render, const State__Cluster *cluster,
                         const char *name_or_arn, State__Service **out)
{
    char *name = NULL;
    int r = arn_parse_member(name_or_arn, "service", &name);

    if (r == 0)
        r = table_service_by_name(render->txn, cluster->seq, name, out);
    free(name);
    return r > 0 ? render_refuse(render, COMMAND__ERROR_CODE__ERROR_SERVICE_NOT_FOUND,
                                 "Service not found.")
                 : err_up(r);
}

int render_list_service_deployments(struct render *render)
{
    scope(cluster_record_free) State__Cluster *cluster = NULL;
    scope(service_record_free) State__Service *service = NULL;
    const Ecs__ListServiceDeploymentsRequest *request = render->request;
    int r = render_cluster(render, request->cluster, &cluster);

    if (r == 0)
        r = service_named(render, cluster, request->service, &service);
    if (r == 0)
        r = list_deployments(&(struct subject){render, cluster->name, service->name}, service->seq);
    return render_up(r);
}

/* ---- looking up ARNs */

/* Find the service, and its record in `table`. Return TABLE_ABSENT if either is missing. */
static int find_rollout(struct render *render, const struct arn_rollout *parts,
                        const struct record_table *table, State__Service **out_service, void *out)
{
    scope(cluster_record_free) State__Cluster *cluster = NULL;
    int r = table_cluster_by_name(render->txn, parts->cluster, &cluster);

    if (r == 0)
        r = table_service_by_name(render->txn, cluster->seq, parts->service, out_service);
    if (r == 0)
        r = table_newest_rollout(render->txn, table, (*out_service)->seq, parts->deployment_id,
                                 out);
    return r > 0 ? TABLE_ABSENT : err_up(r);
}

/* ---- ECS DescribeServiceDeployments */

static void add_traffic(Ecs__ServiceRevisionSummary *summary,
                        const State__ServiceDeployment *record, uint64_t deployment_seq)
{
    struct traffic traffic;

    if (!traffic_of(record, deployment_seq, &traffic))
        return;
    SET(summary, requested_production_traffic_weight, traffic.production / 10.0);
    SET(summary, requested_test_traffic_weight, traffic.test / 10.0);
}

/* Summarize a revision, with the task counts of its deployment while that exists. */
static int summary_of(const struct subject *subject, const State__Service *service,
                      const State__ServiceDeployment *record, uint64_t seq,
                      const char *deployment_id, Ecs__ServiceRevisionSummary **out)
{
    scope(deployment_record_free) State__Deployment *deployment = NULL;
    Ecs__ServiceRevisionSummary *summary;
    uint32_t running = 0, pending = 0;
    int r = table_deployment(subject->render->txn, service->seq, seq, &deployment);

    if (r < 0)
        return err_up(r);
    if (deployment) {
        running = deployment->running_count;
        pending = deployment->pending_count;
    }
    summary = mem_new(Ecs__ServiceRevisionSummary);
    ecs__service_revision_summary__init(summary);
    summary->arn = revision_arn(subject, deployment_id);
    SET(summary, requested_task_count,
        as_count(seq == service->primary_deployment_seq ? service->desired_count
                                                        : running + pending));
    SET(summary, running_task_count, as_count(running));
    SET(summary, pending_task_count, as_count(pending));
    add_traffic(summary, record, seq);
    *out = summary;
    return 0;
}

static Ecs__Rollback *rollback_of(const struct subject *subject,
                                  const State__RevisionRollback *record)
{
    Ecs__Rollback *rollback;

    if (!record)
        return NULL;
    rollback = mem_new(Ecs__Rollback);
    ecs__rollback__init(rollback);
    rollback->reason = mem_string(record->reason);
    rollback->service_revision_arn = revision_arn(subject, record->deployment_id);
    SET_TIME(rollback, started_at, record->started_ms);
    return rollback;
}

static Ecs__ServiceDeploymentRollbackMonitorsStatus__Value
monitor_status(const State__ServiceDeployment *record, bool is_enabled, bool is_triggered)
{
    if (!is_enabled)
        return ECS__SERVICE_DEPLOYMENT_ROLLBACK_MONITORS_STATUS__VALUE__DISABLED;
    if (is_triggered)
        return ECS__SERVICE_DEPLOYMENT_ROLLBACK_MONITORS_STATUS__VALUE__TRIGGERED;
    return record->finished_ms || record->stopped_ms
               ? ECS__SERVICE_DEPLOYMENT_ROLLBACK_MONITORS_STATUS__VALUE__MONITORING_COMPLETE
               : ECS__SERVICE_DEPLOYMENT_ROLLBACK_MONITORS_STATUS__VALUE__MONITORING;
}

static Ecs__ServiceDeploymentCircuitBreaker *breaker_of(const State__ServiceDeployment *record)
{
    Ecs__ServiceDeploymentCircuitBreaker *breaker = mem_new(Ecs__ServiceDeploymentCircuitBreaker);

    ecs__service_deployment_circuit_breaker__init(breaker);
    SET(breaker, status,
        monitor_status(record, record->breaker, record->breaker && record->breaker->triggered));
    SET(breaker, failure_count, as_count(record->breaker ? record->breaker->failures : 0));
    SET(breaker, threshold, as_count(record->breaker ? record->breaker->threshold : 0));
    return breaker;
}

/* Return NULL if no alarms are configured. Moves the triggered alarms' names out of `record`. */
static Ecs__ServiceDeploymentAlarms *alarms_of(State__ServiceDeployment *record)
{
    const Ecs__DeploymentAlarms *config = deployment_alarms_of(record->configuration);
    Ecs__ServiceDeploymentAlarms *alarms;

    if (!config)
        return NULL;
    alarms = mem_new(Ecs__ServiceDeploymentAlarms);
    ecs__service_deployment_alarms__init(alarms);
    SET(alarms, status,
        monitor_status(record, record->watches_alarms, record->n_triggered_alarms > 0));
    for (size_t i = 0; i < config->n_alarm_names; i++)
        ADD(alarms, alarm_names, mem_string(config->alarm_names[i]));
    MOVE_LIST(alarms, triggered_alarm_names, record, triggered_alarms);
    return alarms;
}

static Ecs__ServiceDeploymentLifecycleStage__Value stage_of(State__ShiftStage stage)
{
    if (stage == STATE__SHIFT_STAGE__SHIFT_PRE_PRODUCTION_TRAFFIC_SHIFT)
        return ECS__SERVICE_DEPLOYMENT_LIFECYCLE_STAGE__VALUE__PRE_PRODUCTION_TRAFFIC_SHIFT;
    /* ECS's enum does not have that stage in this position; the others are in the same order. */
    return (
        Ecs__ServiceDeploymentLifecycleStage__Value)(stage < STATE__SHIFT_STAGE__SHIFT_PRE_PRODUCTION_TRAFFIC_SHIFT
                                                         ? stage
                                                         : stage - 1);
}

/* Moves the hooks out of `shift`. */
static void add_shift(Ecs__ServiceDeployment *deployment, State__Shift *shift)
{
    if (!shift)
        return;
    SET(deployment, lifecycle_stage, stage_of(shift->stage));
    MOVE_LIST(deployment, lifecycle_hook_details, shift, hooks);
}

/* Moves the configuration and hooks out of `record`. */
static Ecs__ServiceDeployment *deployment_of(const struct subject *subject,
                                             State__ServiceDeployment *record)
{
    const State__Settings *settings = subject->render->settings;
    Ecs__ServiceDeployment *deployment = mem_new(Ecs__ServiceDeployment);

    ecs__service_deployment__init(deployment);
    deployment->service_deployment_arn = deployment_arn(subject, record->deployment_id);
    deployment->service_arn = arn_service(settings, subject->cluster, subject->service);
    deployment->cluster_arn = arn_cluster(settings, subject->cluster);
    SET(deployment, status, status_of(record->course));
    if (record->reason[0])
        deployment->status_reason = mem_string(record->reason);
    SET_TIME(deployment, created_at, record->created_ms);
    SET_TIME(deployment, started_at, record->created_ms);
    SET_TIME(deployment, updated_at, record->updated_ms);
    SET_TIME(deployment, finished_at, record->finished_ms);
    SET_TIME(deployment, stopped_at, record->stopped_ms);
    deployment->alarms = alarms_of(record);
    deployment->deployment_configuration = steal(record->configuration);
    deployment->rollback = rollback_of(subject, record->rollback);
    deployment->deployment_circuit_breaker = breaker_of(record);
    add_shift(deployment, record->shift);
    return deployment;
}

static int add_summaries(const struct subject *subject, const State__Service *service,
                         const State__ServiceDeployment *record, Ecs__ServiceDeployment *deployment)
{
    int r = summary_of(subject, service, record, record->deployment_seq, record->deployment_id,
                       &deployment->target_service_revision);

    for (size_t i = 0; i < record->n_sources && r == 0; i++) {
        Ecs__ServiceRevisionSummary *source = NULL;

        r = summary_of(subject, service, record, record->sources[i]->deployment_seq,
                       record->sources[i]->deployment_id, &source);
        if (r == 0)
            ADD(deployment, source_service_revisions, source);
    }
    return err_up(r);
}

static int describe_record(const struct subject *subject, const State__Service *service,
                           State__ServiceDeployment *record)
{
    Ecs__DescribeServiceDeploymentsResponse *response = subject->render->response;
    Ecs__ServiceDeployment *deployment = deployment_of(subject, record);

    ADD(response, service_deployments, deployment);
    return err_up(add_summaries(subject, service, record, deployment));
}

static int describe_deployment(struct render *render, const char *arn)
{
    Ecs__DescribeServiceDeploymentsResponse *response = render->response;
    scope(arn_rollout_fini) struct arn_rollout parts = {0};
    scope(service_record_free) State__Service *service = NULL;
    scope(service_deployment_record_free) State__ServiceDeployment *record = NULL;
    int r;

    if (arn_parse_rollout(arn, "service-deployment", &parts) == ARN_MALFORMED)
        return render_refuse(render, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                             "Invalid service deployment: '%s'.", arn);
    r = find_rollout(render, &parts, &service_deployment_table, &service, &record);
    if (r > 0)
        ADD(response, failures, render_failure(mem_string(arn), "MISSING"));
    else if (r == 0)
        r = describe_record(&(struct subject){render, parts.cluster, parts.service}, service,
                            record);
    return r < 0 ? err_up(r) : 0;
}

int render_describe_service_deployments(struct render *render)
{
    const Ecs__DescribeServiceDeploymentsRequest *request = render->request;
    int r = 0;

    for (size_t i = 0; r == 0 && i < request->n_service_deployment_arns; i++)
        r = describe_deployment(render, request->service_deployment_arns[i]);
    return render_up(r);
}

/* ---- ECS DescribeServiceRevisions */

/* Return the container's image digest, or NULL if no task has started yet or the tag is resolved at
 * each start. */
static const char *digest_of(const State__ServiceRevision *record,
                             const Ecs__ContainerDefinition *container)
{
    if (container->version_consistency == ECS__VERSION_CONSISTENCY__VALUE__disabled)
        return NULL;
    for (size_t i = 0; i < record->n_images; i++)
        if (strcmp(record->images[i]->container, container->name) == 0)
            return record->images[i]->digest;
    return NULL;
}

static int add_images(struct render *render, const State__ServiceRevision *record,
                      Ecs__ServiceRevision *revision)
{
    const State__TaskDefinition *definition = NULL;
    int r = render_definition(render, record->family, record->revision, &definition);

    for (size_t i = 0; r == 0 && definition && i < definition->spec->n_container_definitions; i++) {
        const Ecs__ContainerDefinition *container = definition->spec->container_definitions[i];
        Ecs__ContainerImage *image = mem_new(Ecs__ContainerImage);

        ecs__container_image__init(image);
        image->container_name = mem_string(container->name);
        image->image = mem_string(container->image);
        image->image_digest = mem_string(digest_of(record, container));
        ADD(revision, container_images, image);
    }
    return err_up(r);
}

static void resolve_groups(Ecs__ResolvedConfiguration *resolved,
                           const State__ServiceRevision *record)
{
    const Ecs__CreateServiceRequest *spec = record->spec;

    for (size_t i = 0; spec && i < spec->n_load_balancers; i++) {
        const Ecs__AdvancedConfiguration *advanced =
            spec->load_balancers[i]->advanced_configuration;
        Ecs__ServiceRevisionLoadBalancer *group = mem_new(Ecs__ServiceRevisionLoadBalancer);

        ecs__service_revision_load_balancer__init(group);
        group->target_group_arn = mem_string(load_balancers_group(record, i));
        if (advanced && advanced->production_listener_rule)
            group->production_listener_rule = mem_string(advanced->production_listener_rule);
        ADD(resolved, load_balancers, group);
    }
}

/* Moves members out of `spec`. */
static void add_workload(Ecs__ServiceRevision *revision, Ecs__CreateServiceRequest *spec)
{
    if (!spec)
        return;
    if (spec->n_capacity_provider_strategy == 0)
        SET(revision, launch_type,
            spec->has_launch_type ? spec->launch_type : ECS__LAUNCH_TYPE__VALUE__EC2);
    MOVE_LIST(revision, capacity_provider_strategy, spec, capacity_provider_strategy);
    MOVE_LIST(revision, load_balancers, spec, load_balancers);
    MOVE_LIST(revision, service_registries, spec, service_registries);
    revision->platform_version = steal(spec->platform_version);
    revision->network_configuration = steal(spec->network_configuration);
    MOVE_LIST(revision, volume_configurations, spec, volume_configurations);
    if (connect_is_shown(spec))
        revision->service_connect_configuration = steal(spec->service_connect_configuration);
}

static int describe_revision_of(const struct subject *subject, State__ServiceRevision *record)
{
    Ecs__DescribeServiceRevisionsResponse *response = subject->render->response;
    const State__Settings *settings = subject->render->settings;
    Ecs__ServiceRevision *revision = mem_new(Ecs__ServiceRevision);

    ecs__service_revision__init(revision);
    revision->resolved_configuration = mem_new(Ecs__ResolvedConfiguration);
    ecs__resolved_configuration__init(revision->resolved_configuration);
    revision->service_revision_arn = revision_arn(subject, record->deployment_id);
    revision->service_arn = arn_service(settings, subject->cluster, subject->service);
    revision->cluster_arn = arn_cluster(settings, subject->cluster);
    revision->task_definition = arn_task_definition(settings, record->family, record->revision);
    SET_TIME(revision, created_at, record->created_ms);
    resolve_groups(revision->resolved_configuration, record);
    add_workload(revision, record->spec);
    ADD(response, service_revisions, revision);
    return err_up(add_images(subject->render, record, revision));
}

static int describe_revision(struct render *render, const char *arn)
{
    Ecs__DescribeServiceRevisionsResponse *response = render->response;
    scope(arn_rollout_fini) struct arn_rollout parts = {0};
    scope(service_record_free) State__Service *service = NULL;
    scope(service_revision_record_free) State__ServiceRevision *record = NULL;
    int r;

    if (arn_parse_rollout(arn, "service-revision", &parts) == ARN_MALFORMED)
        return render_refuse(render, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                             "Invalid service revision: '%s'.", arn);
    r = find_rollout(render, &parts, &service_revision_table, &service, &record);
    if (r > 0)
        ADD(response, failures, render_failure(mem_string(arn), "MISSING"));
    else if (r == 0)
        r = describe_revision_of(&(struct subject){render, parts.cluster, parts.service}, record);
    return r < 0 ? err_up(r) : 0;
}

int render_describe_service_revisions(struct render *render)
{
    const Ecs__DescribeServiceRevisionsRequest *request = render->request;
    int r = 0;

    for (size_t i = 0; r == 0 && i < request->n_service_revision_arns; i++)
        r = describe_revision(render, request->service_revision_arns[i]);
    return render_up(r);
}

/* ---- ECS StopServiceDeployment */

int render_stop_service_deployment(struct render *render)
{
    const Ecs__StopServiceDeploymentRequest *request = render->request;
    Ecs__StopServiceDeploymentResponse *response = render->response;

    response->service_deployment_arn = mem_string(request->service_deployment_arn);
    return 0;
}

/* ---- ECS ContinueServiceDeployment */

int render_continue_service_deployment(struct render *render)
{
    const Ecs__ContinueServiceDeploymentRequest *request = render->request;
    Ecs__ContinueServiceDeploymentResponse *response = render->response;

    response->service_deployment_arn = mem_string(request->service_deployment_arn);
    return 0;
}
