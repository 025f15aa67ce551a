/*
 * CreateDeployment, StopDeployment and ContinueDeployment. The deployment group's settings become
 * the service's deployment strategy, and the ECS rollout does the rest
 * (ecs/deployment/apply_shift.c).
 */
#include <errno.h>
#include <string.h>

#include "proto/codec/message.h"
#include "server/api/ecs/deployment/apply.h"
#include "server/api/ecs/service/apply.h"
#include "server/api/ecs/service/load_balancers.h"
#include "server/api/ecs/tables.h"
#include "server/api/elbv2/listener/forward_share.h"
#include "server/api/iam/service_role.h"
#include "server/model/arn/arn.h"
#include "server/services/codedeploy/api/api.h"
#include "server/services/codedeploy/api/apply.h"
#include "server/services/codedeploy/api/group.h"
#include "server/services/codedeploy/api/names.h"
#include "server/services/codedeploy/api/progress.h"

enum { SERVICE_DEPLOYMENT_ID_CHARS = 27 };

/* ---- the load balancer, in the form that ECS deployments use */

/* Owns the two target group ARNs. Other strings are borrowed from the AppSpec and the group. */
struct balancer {
    Ecs__LoadBalancer item;
    Ecs__AdvancedConfiguration advanced;
};

static void balancer_fini(struct balancer *balancer)
{
    free(balancer->item.target_group_arn);
    free(balancer->advanced.alternate_target_group_arn);
}

static inline void balancer_fini_scoped(struct balancer *balancer)
{
    balancer_fini(balancer);
}

static int find_group_arn(struct apply *a, const char *name, char **out)
{
    scope(target_group_record_free) State__TargetGroup *group = NULL;
    const State__Settings *settings;
    int r = apply_settings(a, &settings);

    if (r == 0)
        r = table_target_group_by_name(a->txn, name, &group);
    if (r > 0)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_LOAD_BALANCER_INFO,
                            "The deployment group's target group %.100s does not exist.", name);
    if (r < 0)
        return err_up(r);
    *out = target_group_arn(settings, group);
    return 0;
}

static int find_balancer(struct apply *a, const Codedeploy__CreateDeploymentGroupRequest *spec,
                         const Command__AppSpec *app, struct balancer *out)
{
    const Codedeploy__TargetGroupPairInfo *pair = deployment_group_pair(spec);
    int r = find_group_arn(a, pair->target_groups[0]->name, &out->item.target_group_arn);

    if (r == 0)
        r = find_group_arn(a, pair->target_groups[1]->name,
                           &out->advanced.alternate_target_group_arn);
    out->advanced.production_listener_rule =
        (char *)traffic_route_listener(pair->prod_traffic_route);
    out->advanced.test_listener_rule = (char *)traffic_route_listener(pair->test_traffic_route);
    out->item.advanced_configuration = &out->advanced;
    out->item.container_name = app->container_name;
    SET(&out->item, container_port, (int32_t)app->container_port);
    return out_up(r);
}

/* ---- checking that production traffic goes to the service */

static int refuse_listener(struct apply *a, const char *listener)
{
    return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_LOAD_BALANCER_INFO,
                        "The ELB could not be updated due to the following error: Primary taskset "
                        "target group must be behind listener %.300s",
                        listener);
}

static int check_rule(struct apply *a, const char *rule, const char *group, const char *listener)
{
    scope(forward_fini) struct forward forward = {0};
    int r = forward_find(a->txn, rule, &forward);

    if (r < 0)
        return err_up(r);
    return r == 0 && strcmp(forward_main_group(&forward), group) == 0
               ? 0
               : refuse_listener(a, listener);
}

/* Return the target group that has the revision's tasks, or NULL if neither does. */
static const char *group_of(const State__ServiceRevision *revision, const char *const groups[2])
{
    const char *current =
        load_balancers_of_revision(revision).count > 0 ? load_balancers_group(revision, 0) : NULL;

    for (size_t i = 0; current && i < 2; i++)
        if (load_balancers_same_group(groups[i], current))
            return groups[i];
    return NULL;
}

/* Skipped during a traffic shift: after a deployment was stopped midway, both groups may have
 * traffic. */
static int check_traffic(struct apply *a, const State__Service *service,
                         const struct balancer *balancer)
{
    const char *const groups[] = {balancer->item.target_group_arn,
                                  balancer->advanced.alternate_target_group_arn};
    const char *listener = balancer->advanced.production_listener_rule, *current;
    scope(service_revision_record_free) State__ServiceRevision *revision = NULL;
    scope(forward_rules_fini) struct forward_rules rules = {0};
    int r =
        table_service_revision(a->txn, service->seq, service->primary_deployment_seq, &revision);

    if (r != 0 || service->shifting_deployment_seq != 0)
        return r < 0 ? err_up(r) : 0;
    current = group_of(revision, groups);
    r = forward_rules_find(a, listener, groups, &rules);
    if (r == 0 && (!current || rules.count == 0))
        return refuse_listener(a, listener);
    for (size_t i = 0; i < rules.count && r == 0; i++)
        r = check_rule(a, rules.arns[i], current, listener);
    return out_up(r);
}

/* ---- CreateDeployment */

/* Return the group's settings with the request's overrides applied. The caller frees the result. */
static Codedeploy__CreateDeploymentGroupRequest *
settings_of(const State__DeploymentGroup *group, const Codedeploy__CreateDeploymentRequest *request)
{
    Codedeploy__CreateDeploymentGroupRequest *spec =
        (Codedeploy__CreateDeploymentGroupRequest *)message_copy(&group->spec->base);

    if (request->deployment_config_name)
        message_set_text(&spec->deployment_config_name,
                         mem_string(request->deployment_config_name));
    if (request->auto_rollback_configuration) {
        if (spec->auto_rollback_configuration)
            message_free(&spec->auto_rollback_configuration->base);
        spec->auto_rollback_configuration = (Codedeploy__AutoRollbackConfiguration *)message_copy(
            &request->auto_rollback_configuration->base);
    }
    message_set_text(&spec->application_name, mem_string(request->application_name));
    return spec;
}

/* Refuse a second concurrent deployment. A running rollback does not block a new one. */
static int check_idle(struct apply *a, const State__Service *service, const char *group)
{
    const State__ServiceDeployment *record;
    struct loaded *loaded;
    int r;

    if (service->shifting_deployment_seq == 0)
        return 0;
    r = load_service_deployment(a, service->seq, service->shifting_deployment_seq, &loaded);
    if (r != 0)
        return r > 0 ? 0 : err_up(r);
    record = loaded->service_deployment;
    if (!record->code_deployment_id[0] || record->course != STATE__COURSE__COURSE_IN_PROGRESS)
        return 0;
    return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_DEPLOYMENT_LIMIT,
                        "The Deployment Group '%.100s' already has an active Deployment '%s'.",
                        group, record->code_deployment_id);
}

static int check_role(struct apply *a, const Codedeploy__CreateDeploymentGroupRequest *spec)
{
    scope(text_free) char *error = NULL;
    scope(text_free) char *arn = NULL;
    const State__Settings *settings;
    int r = apply_settings(a, &settings);

    if (r == 0 && !apply_is_before(a, LEVEL_SERVICE_ROLES))
        r = service_role_evaluate(a->txn, settings, a->now_ms, group_role_use(settings, spec, &arn),
                                  &error);
    if (error)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_ACCESS_DENIED,
                            "The deployment group's service role cannot deploy: %s", error);
    return r < 0 ? err_up(r) : 0;
}

static int roll_out(struct apply *a, struct loaded *service, const Command__ChangeCodeDeploy *body,
                    const Codedeploy__CreateDeploymentGroupRequest *spec)
{
    scope(balancer_fini) struct balancer balancer = {ECS__LOAD_BALANCER__INIT,
                                                     ECS__ADVANCED_CONFIGURATION__INIT};
    scope(message_free) ProtobufCMessage *strategy = NULL;
    Ecs__UpdateServiceRequest request = ECS__UPDATE_SERVICE_REQUEST__INIT;
    Ecs__LoadBalancer *balancers[] = {&balancer.item};
    const Command__AppSpec *app = body->app_spec;
    int r = find_balancer(a, spec, app, &balancer);

    if (r == 0)
        r = check_traffic(a, service->service, &balancer);
    if (r != 0)
        return out_up(r);
    strategy = &deployment_group_strategy(spec)->base;
    request.deployment_configuration = (Ecs__DeploymentConfiguration *)strategy;
    request.task_definition = app->task_definition;
    request.platform_version = app->platform_version[0] ? app->platform_version : NULL;
    request.network_configuration = app->network_configuration;
    request.capacity_provider_strategy = app->capacity_provider_strategy;
    request.n_capacity_provider_strategy = app->n_capacity_provider_strategy;
    request.load_balancers = balancers;
    request.n_load_balancers = 1;
    return out_up(service_deploy(a, service, body->service_deployment_id, &request));
}

/* Store the CodeDeploy deployment and link it to the service's newest deployment. */
static int store_deployment(struct apply *a, const State__Service *service,
                            const Command__ChangeCodeDeploy *body,
                            const State__DeploymentGroup *group,
                            Codedeploy__CreateDeploymentGroupRequest *spec)
{
    const Codedeploy__CreateDeploymentRequest *request = body->create_deployment;
    State__CodeDeployment record = STATE__CODE_DEPLOYMENT__INIT;
    struct loaded *rollout;
    int r = load_service_deployment(a, service->seq, service->primary_deployment_seq, &rollout);

    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    text_set(&rollout->service_deployment->code_deployment_id, body->id);
    rollout->changed = true;
    record.id = body->id;
    record.service_seq = service->seq;
    record.deployment_seq = service->primary_deployment_seq;
    record.application_id = group->application_id;
    record.group_id = group->id;
    record.created_ms = a->now_ms;
    record.group = spec;
    record.revision = request->revision;
    record.description = request->description ? request->description : record.description;
    return err_up(table_put(a->txn, &code_deployment_table, &record));
}

static int check_body(struct apply *a, const Command__ChangeCodeDeploy *body,
                      const Codedeploy__CreateDeploymentGroupRequest *spec)
{
    struct check check = {0};

    if (!body->app_spec || !code_deployment_id_is_valid(body->id) ||
        strlen(body->service_deployment_id) != SERVICE_DEPLOYMENT_ID_CHARS)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_INVALID_REVISION,
                            "The deployment request is incomplete.");
    deployment_group_check(&check, spec);
    if (!check.problem)
        return 0;
    apply_problem(a, check.problem->code, "%s", check.problem->text);
    problem_free(check.problem);
    return APPLY_REFUSED;
}

int create_code_deployment(struct apply *a, const Command__ChangeCodeDeploy *body)
{
    const Codedeploy__CreateDeploymentRequest *request = body->create_deployment;
    Codedeploy__CreateDeploymentResponse response = CODEDEPLOY__CREATE_DEPLOYMENT_RESPONSE__INIT;
    scope(code_application_record_free) State__CodeApplication *application = NULL;
    scope(deployment_group_record_free) State__DeploymentGroup *group = NULL;
    scope(message_free) ProtobufCMessage *spec = NULL;
    struct loaded *service;
    int r = apply_find(a, &code_application_kind, request->application_name, &application);

    if (r == 0)
        r = find_deployment_group(a, application, request->deployment_group_name, &group);
    if (r != 0)
        return out_up(r);
    spec = &settings_of(group, request)->base;
    r = check_body(a, body, (const Codedeploy__CreateDeploymentGroupRequest *)spec);
    if (r == 0)
        r = find_group_service(a, group->spec, &service);
    if (r == 0)
        r = check_role(a, group->spec);
    if (r == 0)
        r = check_idle(a, service->service, group->spec->deployment_group_name);
    if (r == 0)
        r = roll_out(a, service, body, (const Codedeploy__CreateDeploymentGroupRequest *)spec);
    if (r != 0)
        return out_up(r);
    response.deployment_id = body->id;
    apply_answer(a, &response.base);
    return err_up(store_deployment(a, service->service, body, group,
                                   (Codedeploy__CreateDeploymentGroupRequest *)spec));
}

/* ---- StopDeployment, ContinueDeployment */

/* Load a deployment that is in progress, and its service. */
static int find_active(struct apply *a, const char *id, State__CodeDeployment **out,
                       struct loaded **out_service)
{
    struct loaded *rollout;
    int r = table_get(a->txn, &code_deployment_table, key_text(id), out);

    if (r > 0)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_DEPLOYMENT_NOT_FOUND,
                            CODE_DEPLOYMENT_ABSENT, id ? id : "");
    if (r == 0)
        r = load_service_deployment(a, (*out)->service_seq, (*out)->deployment_seq, &rollout);
    if (r == 0)
        r = load_service(a, (*out)->service_seq, out_service);
    if (r != 0)
        return r > 0 ? err_new(-EUCLEAN) : err_up(r);
    if (code_progress_of(*out, rollout->service_deployment).is_over ||
        (*out_service)->service->shifting_deployment_seq != (*out)->deployment_seq)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_DEPLOYMENT_COMPLETED,
                            "The deployment %s is already complete.", id);
    return (*out)->rolls_back_id[0]
               ? apply_refuse(a, COMMAND__ERROR_CODE__ERROR_UNSUPPORTED_FEATURE,
                              "The deployment %s is a rollback, which cannot be changed.", id)
               : 0;
}

int stop_code_deployment(struct apply *a, const Codedeploy__StopDeploymentRequest *request)
{
    const struct rollout_failure failure = {
        .cause = "CodeDeploy", .what = "stopped by a user", .roll_back = true};
    Codedeploy__StopDeploymentResponse response = CODEDEPLOY__STOP_DEPLOYMENT_RESPONSE__INIT;
    scope(code_deployment_record_free) State__CodeDeployment *record = NULL;
    struct loaded *service;
    bool roll_back;
    int r = find_active(a, request->deployment_id, &record, &service);

    if (r != 0)
        return out_up(r);
    roll_back =
        request->has_auto_rollback_enabled
            ? request->auto_rollback_enabled
            : rollback_is_wanted(record->group->auto_rollback_configuration, ROLLBACK_AFTER_STOP);
    record->stopped_ms = a->now_ms;
    r = table_put(a->txn, &code_deployment_table, record);
    if (r == 0)
        r = roll_back ? rollout_fail(a, service, &failure)
                      : shift_halt(a, service, "CodeDeploy: stopped by a user.");
    response.status = "Succeeded";
    response.status_message =
        roll_back ? "All traffic is routed back to the old tasks."
                  : "The old and new tasks keep running with their current share of traffic.";
    apply_answer(a, &response.base);
    return err_up(r);
}

int continue_code_deployment(struct apply *a, const Codedeploy__ContinueDeploymentRequest *request)
{
    scope(code_deployment_record_free) State__CodeDeployment *record = NULL;
    bool is_termination_wait = request->deployment_wait_type &&
                               strcmp(request->deployment_wait_type, "TERMINATION_WAIT") == 0;
    struct loaded *service;
    bool done = false;
    int r = find_active(a, request->deployment_id, &record, &service);

    if (r == 0)
        r = is_termination_wait ? shift_skip_bake(a, service, &done)
                                : shift_resume(a, service, &done);
    if (r != 0)
        return out_up(r);
    if (!done)
        return apply_refuse(a, COMMAND__ERROR_CODE__ERROR_DEPLOYMENT_NOT_READY,
                            "The deployment %s is not in that wait state.", record->id);
    return 0;
}

/* ---- the deployments of a deleted group */

/* Read the group's service, whatever its status. The caller frees *out. */
static int read_group_service(struct txn *txn, const State__DeploymentGroup *group,
                              State__Service **out)
{
    const Codedeploy__ECSService *names = group->spec->ecs_services[0];
    scope(cluster_record_free) State__Cluster *cluster = NULL;
    scope(text_free) char *cluster_name = NULL, *service_name = NULL;
    int r;

    if (!names->service_name || arn_parse_cluster(names->cluster_name, &cluster_name) != 0 ||
        arn_parse_member(names->service_name, "service", &service_name) != 0)
        return TABLE_ABSENT;
    r = table_cluster_by_name(txn, cluster_name, &cluster);
    if (r == 0)
        r = table_service_by_name(txn, cluster->seq, service_name, out);
    return r > 0 ? TABLE_ABSENT : err_up(r);
}

static int end_if_of_group(struct apply *a, const State__DeploymentGroup *group,
                           const State__Service *service, const State__ServiceDeployment *rollout)
{
    scope(code_deployment_record_free) State__CodeDeployment *record = NULL;
    struct loaded *loaded;
    int r =
        table_get(a->txn, &code_deployment_table, key_text(rollout->code_deployment_id), &record);

    if (r != 0 || strcmp(record->group_id, group->id) != 0)
        return r < 0 ? err_up(r) : 0;
    if (rollout->deployment_seq == service->shifting_deployment_seq &&
        !code_progress_of(record, rollout).is_over) {
        r = load_service(a, service->seq, &loaded);
        if (r == 0)
            r = shift_halt(a, loaded, "CodeDeploy: the deployment group was deleted.");
    }
    return r < 0 ? err_up(r) : err_up(code_deployment_delete(a, rollout));
}

enum { RECORD_DELETION_WORK = 10 }; /* For a group or a deployment (state/deletions.h). */

static int end_in_service(struct apply *a, const State__DeploymentGroup *group,
                          const State__Service *service)
{
    scope(scan_fini) struct scan scan =
        scan_rollouts(a->txn, &service_deployment_table, service->seq);
    State__ServiceDeployment *rollout;

    while (scan_next(&scan, &rollout)) {
        scan.error = end_if_of_group(a, group, service, rollout);
        a->deletion_work += RECORD_DELETION_WORK;
    }
    return err_up(scan.error);
}

static int end_in_former_service(struct apply *a, const State__DeploymentGroup *group, size_t index)
{
    scope(service_record_free) State__Service *service = NULL;
    int r = table_service(a->txn, group->former_service_seqs[index], &service);

    return r > 0 ? 0 : err_up(r < 0 ? r : end_in_service(a, group, service));
}

int end_group_deployments(struct apply *a, const State__DeploymentGroup *group)
{
    scope(service_record_free) State__Service *service = NULL;
    int r = 0;

    a->deletion_work += RECORD_DELETION_WORK;
    if (apply_is_before(a, LEVEL_ENDS_WITH_GROUP))
        return 0;
    for (size_t i = 0; i < group->n_former_service_seqs && r == 0; i++)
        r = end_in_former_service(a, group, i);
    if (r == 0)
        r = read_group_service(a->txn, group, &service);
    return r > 0 ? 0 : err_up(r < 0 ? r : end_in_service(a, group, service));
}

static void forget_former_service(State__DeploymentGroup *group, uint64_t seq)
{
    size_t count = 0;

    for (size_t i = 0; i < group->n_former_service_seqs; i++)
        if (group->former_service_seqs[i] != seq)
            group->former_service_seqs[count++] = group->former_service_seqs[i];
    group->n_former_service_seqs = count;
}

int remember_former_service(struct apply *a, const State__DeploymentGroup *before,
                            State__DeploymentGroup *group)
{
    enum { FORMER_SERVICES_MAX = 10 };
    scope(service_record_free) State__Service *former = NULL, *current = NULL;
    int r = read_group_service(a->txn, before, &former);

    if (r == 0)
        r = read_group_service(a->txn, group, &current);
    if (r != 0 || apply_is_before(a, LEVEL_ENDS_WITH_GROUP) || former->seq == current->seq)
        return r < 0 ? err_up(r) : 0;
    forget_former_service(group, current->seq);
    if (group->n_former_service_seqs == FORMER_SERVICES_MAX) {
        r = end_in_former_service(a, group, 0);
        forget_former_service(group, group->former_service_seqs[0]);
    }
    group->former_service_seqs = mem_resize(group->former_service_seqs,
                                            group->n_former_service_seqs + 1, sizeof former->seq);
    group->former_service_seqs[group->n_former_service_seqs++] = former->seq;
    return err_up(r);
}
