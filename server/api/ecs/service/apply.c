/* CreateService, UpdateService, DeleteService. */
#include <errno.h>
#include <string.h>

#include "proto/limits/ecs.h"
#include "server/api/ec2/map/map_virtual.h"
#include "server/api/ecs/api.h"
#include "server/api/ecs/cluster/capacity_strategy.h"
#include "server/api/ecs/connect/apply.h"
#include "server/api/ecs/connect/connect.h"
#include "server/api/ecs/deployment/alarms.h"
#include "server/api/ecs/deployment/apply.h"
#include "server/api/ecs/service/apply.h"
#include "server/api/ecs/service/cleared_fields.h"
#include "server/api/ecs/service/ebs.h"
#include "server/api/ecs/service/load_balancers.h"
#include "server/api/ecs/service/service.h"
#include "server/api/ecs/service/tag_rules.h"
#include "server/api/ecs/service/writers.h"
#include "server/api/ecs/tables.h"
#include "server/api/hooks.h"
#include "server/api/state/quota.h"
#include "server/api/state/tables_write.h"
#include "server/model/arn/arn.h"
#include "server/model/network/cidr.h"
#include "server/model/task/service_tags.h"

/* ECS's defaults for a REPLICA service. */
enum {
    MINIMUM_HEALTHY_PERCENT = 100,
    MAXIMUM_PERCENT = 200,
    DEPLOYMENT_ID_BYTES_MAX = 64,
};

static int invalid(struct apply *a, const char *text)
{
    return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER, "%s", text);
}

static int check_desired(struct apply *a, int32_t desired)
{
    if (desired < 0 || desired > LIMIT_DESIRED_COUNT)
        return invalid(a, "Invalid desired count.");
    return 0;
}

static int check_percents(struct apply *a, const Ecs__DeploymentConfiguration *configuration)
{
    if (configuration && configuration->has_minimum_healthy_percent &&
        configuration->minimum_healthy_percent < 0)
        return invalid(a, "Invalid minimum healthy percent.");
    if (configuration && configuration->has_maximum_percent && configuration->maximum_percent < 0)
        return invalid(a, "Invalid maximum percent.");
    return 0;
}

static void set_percents(State__Service *service, const Ecs__DeploymentConfiguration *configuration)
{
    if (configuration && configuration->has_minimum_healthy_percent)
        service->minimum_healthy_percent = (uint32_t)configuration->minimum_healthy_percent;
    if (configuration && configuration->has_maximum_percent)
        service->maximum_percent = (uint32_t)configuration->maximum_percent;
}

static int check_deployment_id(struct apply *a, const char *id)
{
    size_t len = strnlen(id, DEPLOYMENT_ID_BYTES_MAX + 1);

    if (len == 0 || len > DEPLOYMENT_ID_BYTES_MAX)
        return invalid(a, "Invalid deployment id.");
    return 0;
}

static int result_service(struct apply *a, const State__Service *service)
{
    a->result->seq = service->seq;
    a->result->cluster_seq = service->cluster_seq;
    apply_result_name(a, service->name);
    return 0;
}

/* ---- CreateService */

/* Check that the name is unused. If an identical request created the existing service, respond with
 * that service. */
static int check_free_name(struct apply *a, uint64_t cluster_seq,
                           const Command__CreateService *body)
{
    State__Service *existing;
    int r = table_service_by_name(a->txn, cluster_seq, body->request->service_name, &existing);

    if (r != 0)
        return r > 0 ? 0 : err_up(r);
    if (existing->status == STATE__SERVICE_STATUS__SERVICE_DRAINING)
        r = invalid(a, "Unable to Start a service that is still Draining.");
    else if (existing->status != STATE__SERVICE_STATUS__SERVICE_ACTIVE)
        r = 0;
    else if (!digest_equal(existing->digest, body->digest))
        r = invalid(a, "Creation of service was not idempotent.");
    else {
        result_service(a, existing);
        r = APPLY_ANSWERED;
    }
    state__service__free_unpacked(existing, NULL);
    return out_up(r);
}

static int check_create(struct apply *a, const Command__CreateService *body)
{
    const Ecs__CreateServiceRequest *request = body->request;
    int r;

    if (!request)
        return invalid(a, "The request is missing.");
    if (!request->service_name || !name_is_valid(request->service_name))
        return invalid(a, "Invalid service name.");
    r = check_desired(a, request->has_desired_count ? request->desired_count : 0);
    if (r == 0 && daemon_requested(request))
        r = daemon_check(a, request->has_desired_count, request->n_placement_strategy,
                         request->deployment_configuration);
    if (r == 0)
        r = check_percents(a, request->deployment_configuration);
    if (r == 0)
        r = check_deployment_id(a, body->deployment_id);
    return out_up(r);
}

static int check_quota(struct apply *a, uint64_t cluster_seq)
{
    struct loaded *count;
    int r = load_cluster_count(a, cluster_seq, &count);

    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    return out_up(quota_check_count(a, &ecs_service_table, count->count->active_services));
}

static int count_active(struct apply *a, uint64_t cluster_seq)
{
    struct loaded *count;
    int r = load_cluster_count(a, cluster_seq, &count);

    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    count->count->active_services++;
    count->changed = true;
    return 0;
}

static int add_service(struct apply *a, uint64_t cluster_seq, const Command__CreateService *body,
                       struct loaded **out)
{
    Ecs__CreateServiceRequest *request = body->request;
    State__Service service = STATE__SERVICE__INIT;
    int r = apply_next_seq(a, COUNTER_SERVICE, &service.seq);

    if (r < 0)
        return err_up(r);
    service.cluster_seq = cluster_seq;
    service.name = request->service_name;
    service.status = STATE__SERVICE_STATUS__SERVICE_ACTIVE;
    service.desired_count = request->has_desired_count ? (uint32_t)request->desired_count : 0;
    service.created_ms = a->now_ms;
    service.minimum_healthy_percent = MINIMUM_HEALTHY_PERCENT;
    service.maximum_percent = MAXIMUM_PERCENT;
    if (daemon_requested(request))
        r = daemon_defaults(a, &service);
    if (r < 0)
        return err_up(r);
    set_percents(&service, request->deployment_configuration);
    service.spec = request;
    service.digest = body->digest;
    r = table_add_service(a->txn, &service);
    if (r == 0)
        r = load_service(a, service.seq, out);
    return r > 0 ? err_new(-EUCLEAN) : err_up(r);
}

/* `definition` is NULL for an EXTERNAL service, which starts without a task set. */
static int add_virtual_address(struct apply *a, struct loaded *service)
{
    scope(text_free) char *event = NULL;
    char text[CIDR_TEXT_BYTES];
    uint32_t address;
    int r = map_add_virtual(a, service->seq, service->service->channel != NULL, &address);

    if (r < 0)
        return err_up(r);
    event = mem_format("(service %s) has the virtual address %s.", service->service->name,
                       ipv4_print(address, text));
    return err_up(service_add_event(a, service, "", event));
}

static int create_service(struct apply *a, uint64_t cluster_seq, const Command__CreateService *body,
                          const State__TaskDefinition *definition)
{
    struct loaded *service;
    int r = add_service(a, cluster_seq, body, &service);

    if (r == 0)
        r = HOOKS_CALL(service_creating, a, service->service);
    if (r == 0 && service->service->channel)
        service->changed = true;
    if (r == 0 && service_tags_of(service->service->spec).virtual_address)
        r = add_virtual_address(a, service);
    if (r == 0 && definition)
        r = rollout_begin(a, service, body->deployment_id, definition);
    if (r == 0)
        r = count_active(a, cluster_seq);
    return r < 0 ? err_up(r) : result_service(a, service->service);
}

/* Refuse a definition that cannot run with the service's capacity, network and load balancers. */
static int check_can_run(struct apply *a, const Ecs__CreateServiceRequest *spec,
                         const State__TaskDefinition *definition)
{
    const struct strategy strategy = {spec->n_capacity_provider_strategy,
                                      spec->capacity_provider_strategy};

    int r = capacity_check_definition(a, strategy, spec->has_launch_type, spec->launch_type,
                                      definition);

    if (r == 0)
        r = network_check_definition(a, spec->network_configuration, definition);
    if (r == 0)
        r = ebs_check_definition(a, spec, definition);
    if (r == 0)
        r = load_balancers_check(
            a, (struct load_balancers){spec->n_load_balancers, spec->load_balancers}, definition);
    return out_up(r);
}

/* Return the strategy that the update specifies; empty if it omits or clears it. */
static struct strategy requested_strategy(const Ecs__UpdateServiceRequest *request)
{
    size_t count = request->n_capacity_provider_strategy;

    if (count == 0 || cleared_fields_is(count, &request->capacity_provider_strategy[0]->base))
        return (struct strategy){0};
    return (struct strategy){count, request->capacity_provider_strategy};
}

static int check_can_run_after_update(struct apply *a, const Ecs__CreateServiceRequest *spec,
                                      const Ecs__UpdateServiceRequest *request,
                                      const State__TaskDefinition *definition)
{
    Ecs__CreateServiceRequest after = ECS__CREATE_SERVICE_REQUEST__INIT;
    int r;

    if (spec)
        after = *spec;
    if (request->n_capacity_provider_strategy > 0) {
        const struct strategy strategy = requested_strategy(request);

        after.n_capacity_provider_strategy = strategy.count;
        after.capacity_provider_strategy = request->capacity_provider_strategy;
    }
    if (request->network_configuration)
        after.network_configuration = request->network_configuration;
    if (request->n_volume_configurations > 0) {
        after.n_volume_configurations = cleared_fields_unmarked(request).n_volume_configurations;
        after.volume_configurations = request->volume_configurations;
    }
    after.n_load_balancers = load_balancers_after(spec, request).count;
    after.load_balancers = (Ecs__LoadBalancer **)load_balancers_after(spec, request).items;
    r = check_can_run(a, &after, definition);
    return out_up(r != 0 ? r : tag_rules_check_capacity(a, &after, definition));
}

static int check_new_writer(struct apply *a, uint64_t cluster_seq, Ecs__CreateServiceRequest *spec,
                            const State__TaskDefinition *definition)
{
    State__Service service = STATE__SERVICE__INIT;

    service.cluster_seq = cluster_seq;
    service.name = spec->service_name;
    service.desired_count = spec->has_desired_count ? (uint32_t)spec->desired_count : 0;
    service.spec = spec;
    return out_up(writers_check_service(a, &service, definition));
}

int apply_create_service(struct apply *a, const void *message)
{
    const Command__CreateService *body = message;
    scope(cluster_record_free) State__Cluster *cluster = NULL;
    scope(task_definition_record_free) State__TaskDefinition *definition = NULL;
    int r = check_create(a, body);

    if (r == 0)
        r = find_cluster(a, body->request->cluster, &cluster);
    if (r == 0)
        r = check_free_name(a, cluster->seq, body);
    if (r == 0)
        r = check_quota(a, cluster->seq);
    if (r == 0)
        r = tag_rules_check_new(a, body->request);
    if (r == 0 && !service_is_external(body->request))
        r = find_definition(a, body->request->task_definition, &definition);
    if (r == 0)
        r = service_choose_capacity(a, cluster, body->request);
    if (r == 0)
        r = tag_rules_check_capacity(a, body->request, definition);
    if (r == 0)
        r = registry_check(a, 0, body->request, body->request->n_service_registries,
                           body->request->service_registries);
    if (r == 0)
        r = connect_choose_namespace(a, cluster, body->request->service_connect_configuration);
    if (r == 0)
        r = connect_check_rollouts(a, body->request);
    if (r == 0 && definition)
        r = connect_check(a, 0, body->request, definition);
    if (r == 0 && definition)
        r = check_can_run(a, body->request, definition);
    if (r == 0 && definition)
        r = check_new_writer(a, cluster->seq, body->request, definition);
    if (r == 0)
        r = load_balancers_check_strategy(
            a,
            (struct load_balancers){body->request->n_load_balancers, body->request->load_balancers},
            body->request->deployment_configuration);
    if (r == 0)
        r = create_service(a, cluster->seq, body, definition);
    return out_up(r);
}

/* ---- UpdateService */

/* Refuse changes to settings that only task sets control in an EXTERNAL service. */
static int check_external(struct apply *a, const State__Service *service,
                          const Ecs__UpdateServiceRequest *request)
{
    const char *what = NULL;

    if (request->task_definition)
        what = "task definition";
    else if (request->has_force_new_deployment && request->force_new_deployment)
        what = "deployments";
    else if (spec_update_rolls_out(service, request))
        what = "network parameters, platform version or load balancers";
    if (!what)
        return 0;
    return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                        "Unable to update %s on services with an EXTERNAL deployment controller.",
                        what);
}

/* Refuse changes that only CodeDeploy may roll out, using ECS's messages. */
static int check_code_deploy(struct apply *a, const State__Service *service,
                             const Ecs__UpdateServiceRequest *request)
{
    const Ecs__DeploymentConfiguration *configuration = request->deployment_configuration;
    const char *what = NULL;

    if (request->task_definition)
        what = "Unable to update task definition";
    else if (request->n_load_balancers > 0)
        what = "Unable to update load balancers";
    else if (request->has_force_new_deployment && request->force_new_deployment)
        what = "Cannot force a new deployment";
    else if (spec_update_rolls_out(service, request))
        what = "Unable to update network parameters";
    else if (configuration && configuration->has_strategy &&
             configuration->strategy != ECS__DEPLOYMENT_STRATEGY__VALUE__ROLLING)
        what = "Unable to update the deployment strategy";
    if (!what)
        return 0;
    return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_PARAMETER,
                        "%s on services with a CODE_DEPLOY deployment controller. Use AWS "
                        "CodeDeploy to trigger a new deployment.",
                        what);
}

/* Find the definition to roll out: the requested one, or the primary's if a deployment is forced or
 * another part of the revision changes. *out stays NULL if no rollout is needed. */
static int find_rollout(struct apply *a, const State__Service *service,
                        const Ecs__UpdateServiceRequest *request, State__TaskDefinition **out)
{
    struct loaded *primary;
    bool force = (request->has_force_new_deployment && request->force_new_deployment) ||
                 spec_update_rolls_out(service, request);
    int r;

    if (service_is_external(service->spec))
        return out_up(check_external(a, service, request));
    if (service_is_code_deploy(service->spec))
        return 0;
    r = load_deployment(a, service->seq, service->primary_deployment_seq, &primary);
    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    if (request->task_definition) {
        r = find_definition(a, request->task_definition, out);
        if (r != 0)
            return out_up(r);
        if (!force && (*out)->revision == primary->deployment->revision &&
            strcmp((*out)->family, primary->deployment->family) == 0) {
            task_definition_record_free(*out);
            *out = NULL;
        }
    } else if (force) {
        r = table_task_definition(a->txn, primary->deployment->family,
                                  primary->deployment->revision, out);
        if (r != 0)
            return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    }
    return 0;
}

/* An update may have fixed whatever kept tasks from starting, so reset the failure state. */
static int reset_failures(struct apply *a, const State__Service *service)
{
    struct loaded *primary;
    int r;

    if (service->primary_deployment_seq == 0) /* An EXTERNAL service. */
        return 0;
    r = load_deployment(a, service->seq, service->primary_deployment_seq, &primary);
    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    if (primary->deployment->start_after_ms == 0 && primary->deployment->n_failing_workers == 0)
        return 0;
    deployment_reset_backoff(primary->deployment);
    deployment_clear_avoided(primary->deployment);
    primary->changed = true;
    return 0;
}

static Ecs__DeploymentControllerType__Value
controller_of(const Ecs__DeploymentController *controller)
{
    return controller && controller->has_type ? controller->type
                                              : ECS__DEPLOYMENT_CONTROLLER_TYPE__VALUE__ECS;
}

/* Check the service as it would be after the update. */
static int check_merged(struct apply *a, const State__Service *service,
                        const Ecs__UpdateServiceRequest *request)
{
    State__Service after = *service;
    int r = 0;

    if (apply_is_before(a, LEVEL_CHECKED_UPDATES))
        return 0;
    if (service_is_code_deploy(service->spec))
        r = check_code_deploy(a, service, request);
    if (r != 0)
        return out_up(r);
    if (request->deployment_controller && service->spec &&
        controller_of(request->deployment_controller) !=
            controller_of(service->spec->deployment_controller))
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_UNSUPPORTED_FEATURE,
                            "Changing deploymentController is not supported by Cais: delete the "
                            "service and create it with the other controller.");
    if (deployment_alarms_of(request->deployment_configuration) &&
        (service_is_external(service->spec) || service_is_code_deploy(service->spec)))
        return invalid(a, DEPLOYMENT_ALARMS_NEED_ECS);
    set_percents(&after, request->deployment_configuration);
    if (request->deployment_configuration && after.maximum_percent == 100 &&
        after.minimum_healthy_percent == 100)
        return invalid(a, "Both maximumPercent and minimumHealthyPercent cannot be 100 as this "
                          "will block deployments.");
    return out_up(load_balancers_check_update(a, service, request));
}

/* Check Service Connect and cais:exclusive as they would be after the update. `rollout` may be
 * NULL. */
static int check_rollouts(struct apply *a, const State__Service *service,
                          const Ecs__UpdateServiceRequest *request,
                          const State__TaskDefinition *rollout)
{
    Ecs__CreateServiceRequest after = ECS__CREATE_SERVICE_REQUEST__INIT;
    int r;

    if (service->spec)
        after = *service->spec;
    if (request->service_connect_configuration)
        after.service_connect_configuration = request->service_connect_configuration;
    if (request->deployment_configuration && request->deployment_configuration->has_strategy)
        after.deployment_configuration = request->deployment_configuration;
    r = connect_check_rollouts(a, &after);
    if (r == 0)
        r = tag_rules_check(a, &after);
    if (r == 0 && rollout)
        r = connect_check(a, service->seq, &after, rollout);
    return out_up(r);
}

/* An update that cannot add a writer is not checked, so a service can always be scaled in. */
static int check_writers(struct apply *a, const State__Service *service,
                         const Ecs__UpdateServiceRequest *request,
                         const State__TaskDefinition *rollout)
{
    const Ecs__DeploymentConfiguration *configuration = request->deployment_configuration;
    const bool has_strategy = configuration && configuration->has_strategy;
    Ecs__CreateServiceRequest spec = ECS__CREATE_SERVICE_REQUEST__INIT;
    State__Service after = *service;

    if (request->has_desired_count)
        after.desired_count = (uint32_t)request->desired_count;
    if (!rollout && !has_strategy && after.desired_count <= service->desired_count)
        return 0;
    if (service->spec)
        spec = *service->spec;
    if (has_strategy)
        spec.deployment_configuration = request->deployment_configuration;
    if (request->n_capacity_provider_strategy > 0) {
        spec.n_capacity_provider_strategy = requested_strategy(request).count;
        spec.capacity_provider_strategy = request->capacity_provider_strategy;
    }
    after.spec = &spec;
    return out_up(writers_check_service(a, &after, rollout));
}

static int update(struct apply *a, struct loaded *service, const Command__UpdateService *body,
                  const State__TaskDefinition *rollout)
{
    State__Service *record = service->service;
    int r = rollout ? rollout_leave(a, service) : reset_failures(a, record);

    if (r < 0)
        return err_up(r);
    if (body->request->has_desired_count) {
        record->desired_count = (uint32_t)body->request->desired_count;
        record->completed_tasks = record->abandoned_tasks = 0;
    }
    set_percents(record, body->request->deployment_configuration);
    spec_update(record, body->request);
    record->steady = false;
    service->changed = true;
    if (rollout)
        r = rollout_begin(a, service, body->deployment_id, rollout);
    return r < 0 ? err_up(r) : result_service(a, record);
}

static int check_update(struct apply *a, const Command__UpdateService *body)
{
    const Ecs__UpdateServiceRequest *request = body->request;
    int r;

    if (!request)
        return invalid(a, "The request is missing.");
    r = check_desired(a, request->has_desired_count ? request->desired_count : 0);
    if (r == 0)
        r = check_percents(a, request->deployment_configuration);
    if (r == 0)
        r = check_deployment_id(a, body->deployment_id);
    return out_up(r);
}

int apply_update_service(struct apply *a, const void *message)
{
    const Command__UpdateService *body = message;
    scope(cluster_record_free) State__Cluster *cluster = NULL;
    scope(task_definition_record_free) State__TaskDefinition *rollout = NULL;
    struct loaded *service;
    int r = check_update(a, body);

    if (r == 0)
        r = find_cluster(a, body->request->cluster, &cluster);
    if (r == 0)
        r = find_service(a, cluster->seq, body->request->service, &service);
    if (r == 0 && service->service->status != STATE__SERVICE_STATUS__SERVICE_ACTIVE)
        r = apply_refuse(a, COMMAND__ERROR_CODE__ERROR_SERVICE_NOT_ACTIVE,
                         "Service was not ACTIVE.");
    if (r == 0)
        r = connect_choose_namespace(a, cluster, body->request->service_connect_configuration);
    if (r == 0)
        connect_normalize_removal(a, service->service->spec,
                                  body->request->service_connect_configuration);
    if (r == 0)
        r = check_merged(a, service->service, body->request);
    if (r == 0)
        r = find_rollout(a, service->service, body->request, &rollout);
    if (r == 0 && rollout)
        ebs_clear_unused(a, service->service->spec, rollout, body->request);
    if (r == 0)
        r = strategy_check(a, cluster, requested_strategy(body->request));
    if (r == 0 && daemon_requested(service->service->spec))
        r = daemon_check(a, body->request->has_desired_count, body->request->n_placement_strategy,
                         body->request->deployment_configuration);
    if (r == 0)
        r = registry_check(a, service->seq, service->service->spec,
                           body->request->n_service_registries, body->request->service_registries);
    if (r == 0 && rollout)
        r = check_can_run_after_update(a, service->service->spec, body->request, rollout);
    if (r == 0)
        r = check_rollouts(a, service->service, body->request, rollout);
    if (r == 0)
        r = check_writers(a, service->service, body->request, rollout);
    if (r == 0)
        r = update(a, service, body, rollout);
    return out_up(r);
}

/* ---- CodeDeploy */

int service_deploy(struct apply *a, struct loaded *service, const char *deployment_id,
                   const Ecs__UpdateServiceRequest *request)
{
    scope(cluster_record_free) State__Cluster *cluster = NULL;
    scope(task_definition_record_free) State__TaskDefinition *definition = NULL;
    int r = table_cluster(a->txn, service->service->cluster_seq, &cluster);

    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    r = find_definition(a, request->task_definition, &definition);
    if (r == 0)
        r = strategy_check(a, cluster, requested_strategy(request));
    if (r == 0)
        r = check_can_run_after_update(a, service->service->spec, request, definition);
    if (r == 0)
        r = check_writers(a, service->service, request, definition);
    if (r != 0)
        return out_up(r);
    r = rollout_leave(a, service);
    if (r < 0)
        return err_up(r);
    spec_deploy(service->service, request);
    service->service->steady = false;
    service->changed = true;
    return err_up(rollout_begin(a, service, deployment_id, definition));
}

/* ---- DeleteService */

static int drain(struct apply *a, struct loaded *service)
{
    uint64_t live;
    int r = service_live_tasks(a, service->seq, &live);

    if (r == 0 && !service_is_external(service->service->spec))
        r = rollout_stop(a, service, "The service was deleted.");
    if (r == 0)
        r = service_remove_scalable_target(a, service->seq);
    if (r < 0)
        return err_up(r);
    service->service->desired_count = 0;
    service->service->steady = false;
    return err_up(service_set_status(a, service,
                                     live > 0 ? STATE__SERVICE_STATUS__SERVICE_DRAINING
                                              : STATE__SERVICE_STATUS__SERVICE_INACTIVE));
}

/* Delete the service. A DRAINING service is already being deleted and gets the same response. */
static int delete_found(struct apply *a, struct loaded *service, bool force)
{
    const State__Service *record = service->service;
    int r;

    if (record->status == STATE__SERVICE_STATUS__SERVICE_INACTIVE)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_SERVICE_NOT_ACTIVE,
                            "Service was not ACTIVE.");
    if (record->desired_count > 0 && !force && !daemon_requested(record->spec))
        return invalid(a, "The service cannot be stopped while it is scaled above 0.");
    r = record->status == STATE__SERVICE_STATUS__SERVICE_ACTIVE ? drain(a, service) : 0;
    return r < 0 ? err_up(r) : result_service(a, record);
}

int apply_delete_service(struct apply *a, const void *message)
{
    const Command__DeleteService *body = message;
    const Ecs__DeleteServiceRequest *request = body->request;
    scope(cluster_record_free) State__Cluster *cluster = NULL;
    struct loaded *service;
    int r;

    if (!request)
        return invalid(a, "The request is missing.");
    r = find_cluster(a, request->cluster, &cluster);
    if (r == 0)
        r = find_service(a, cluster->seq, request->service, &service);
    if (r == 0)
        r = delete_found(a, service, request->has_force && request->force);
    return out_up(r);
}
