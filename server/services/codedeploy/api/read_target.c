/* Handles read operations on a deployment's only target: its service, with the old and new task
 * sets. */
#include <stdlib.h>
#include <string.h>

#include "server/api/ecs/deployment/traffic.h"
#include "server/api/ecs/render_shared.h"
#include "server/api/ecs/service/load_balancers.h"
#include "server/api/elbv2/names.h"
#include "server/model/arn/arn.h"
#include "server/services/codedeploy/api/api.h"
#include "server/services/codedeploy/api/progress.h"
#include "server/services/codedeploy/api/tables.h"

/* A deployment and its related records. */
struct subject {
    State__CodeDeployment *deployment;
    State__ServiceDeployment *rollout;
    State__Service *service;
    State__Cluster *cluster;
    char *target_id; /* "CLUSTER:SERVICE" */
};

static void subject_fini(struct subject *subject)
{
    code_deployment_record_free(subject->deployment);
    service_deployment_record_free(subject->rollout);
    service_record_free(subject->service);
    cluster_record_free(subject->cluster);
    free(subject->target_id);
}

static inline void subject_fini_scoped(struct subject *subject)
{
    subject_fini(subject);
}

static int subject_load(struct render *render, const char *id, struct subject *out)
{
    int r = table_get(render->txn, &code_deployment_table, key_text(id), &out->deployment);

    if (r == 0)
        r = table_service_deployment(render->txn, out->deployment->service_seq,
                                     out->deployment->deployment_seq, &out->rollout);
    if (r == 0)
        r = table_service(render->txn, out->deployment->service_seq, &out->service);
    if (r == 0)
        r = table_cluster(render->txn, out->service->cluster_seq, &out->cluster);
    if (r > 0)
        return render_refuse(render, COMMAND__ERROR_CODE__ERROR_DEPLOYMENT_NOT_FOUND,
                             CODE_DEPLOYMENT_ABSENT, id);
    if (r == 0)
        out->target_id = mem_format("%s:%s", out->cluster->name, out->service->name);
    return err_up(r);
}

/* ---- lifecycle events */

static const char *const events[] = {"BeforeInstall",         "Install",
                                     "AfterInstall",          "AllowTestTraffic",
                                     "AfterAllowTestTraffic", "BeforeAllowTraffic",
                                     "AllowTraffic",          "AfterAllowTraffic"};

enum { EVENTS = sizeof events / sizeof *events, ALLOW_TRAFFIC = 6 };

/* Return the number of completed lifecycle events. */
static size_t events_done(const State__Shift *shift)
{
    static const size_t done[] = {
        [STATE__SHIFT_STAGE__SHIFT_RECONCILE_SERVICE] = 0,
        [STATE__SHIFT_STAGE__SHIFT_PRE_SCALE_UP] = 0,
        [STATE__SHIFT_STAGE__SHIFT_SCALE_UP] = 1,
        [STATE__SHIFT_STAGE__SHIFT_POST_SCALE_UP] = 2,
        [STATE__SHIFT_STAGE__SHIFT_TEST_TRAFFIC_SHIFT] = 3,
        [STATE__SHIFT_STAGE__SHIFT_POST_TEST_TRAFFIC_SHIFT] = 4,
        [STATE__SHIFT_STAGE__SHIFT_PRE_PRODUCTION_TRAFFIC_SHIFT] = 5,
        [STATE__SHIFT_STAGE__SHIFT_PRODUCTION_TRAFFIC_SHIFT] = ALLOW_TRAFFIC,
        [STATE__SHIFT_STAGE__SHIFT_POST_PRODUCTION_TRAFFIC_SHIFT] = 7,
        [STATE__SHIFT_STAGE__SHIFT_BAKE_TIME] = EVENTS,
        [STATE__SHIFT_STAGE__SHIFT_CLEAN_UP] = EVENTS,
    };
    size_t stage = (size_t)shift->stage;
    size_t count = stage < sizeof done / sizeof *done ? done[stage] : EVENTS;

    return shift->production > 0 && count < ALLOW_TRAFFIC ? ALLOW_TRAFFIC : count;
}

/* A deployment that was rolled back, or is a rollback, lists no events. */
static void add_events(Codedeploy__ECSTarget *target, const struct subject *subject,
                       const struct code_progress *progress)
{
    const State__Shift *shift = subject->rollout->shift;
    size_t done = shift ? events_done(shift) : 0;

    if (!shift || shift->back || subject->deployment->rolls_back_id[0])
        return;
    for (size_t i = 0; i < EVENTS; i++) {
        Codedeploy__LifecycleEvent *event = mem_new(Codedeploy__LifecycleEvent);
        bool is_next = i == done;

        codedeploy__lifecycle_event__init(event);
        event->lifecycle_event_name = mem_string(events[i]);
        event->status = mem_string(i < done            ? "Succeeded"
                                   : progress->is_over ? (is_next ? "Failed" : "Skipped")
                                   : is_next           ? "InProgress"
                                                       : "Pending");
        ADD(target, lifecycle_events, event);
    }
}

/* ---- task sets */

static int add_set(struct render *render, Codedeploy__ECSTarget *target,
                   const struct subject *subject, uint64_t seq, const char *label)
{
    scope(deployment_record_free) State__Deployment *record = NULL;
    scope(service_revision_record_free) State__ServiceRevision *revision = NULL;
    uint64_t service_seq = subject->service->seq, main_seq;
    struct traffic traffic = {0};
    Codedeploy__ECSTaskSet *set;
    int r = seq ? table_deployment(render->txn, service_seq, seq, &record) : TABLE_ABSENT;

    if (r == 0)
        r = table_service_revision(render->txn, service_seq, seq, &revision);
    if (r == 0)
        r = render_main_deployment(render, subject->service, &main_seq);
    if (r != 0)
        return r < 0 ? err_up(r) : 0;
    set = mem_new(Codedeploy__ECSTaskSet);
    codedeploy__ecstask_set__init(set);
    set->identifer = mem_string(record->id);
    SET(set, running_count, record->running_count);
    SET(set, pending_count, record->pending_count);
    SET(set, desired_count, record->running_count + record->pending_count);
    if (seq == main_seq)
        SET(set, desired_count, subject->service->desired_count);
    set->status = mem_string(seq == main_seq           ? "PRIMARY"
                             : set->desired_count == 0 ? "DRAINING"
                                                       : "ACTIVE");
    set->task_set_label = mem_string(label);
    if (traffic_of(subject->rollout, seq, &traffic))
        SET(set, traffic_weight, traffic.production / 10.0);
    if (load_balancers_of_revision(revision).count > 0) {
        set->target_group = mem_new(Codedeploy__TargetGroupInfo);
        codedeploy__target_group_info__init(set->target_group);
        set->target_group->name =
            mem_string(balancing_arn_parse(load_balancers_group(revision, 0)).name);
    }
    ADD(target, task_sets_info, set);
    return 0;
}

/* ---- the target */

static int target_of(struct render *render, const struct subject *subject,
                     Codedeploy__DeploymentTarget **out)
{
    const struct code_progress progress = code_progress_of(subject->deployment, subject->rollout);
    Codedeploy__ECSTarget *target = mem_new(Codedeploy__ECSTarget);
    const State__Shift *shift = subject->rollout->shift;
    int r;

    codedeploy__ecstarget__init(target);
    *out = mem_new(Codedeploy__DeploymentTarget);
    codedeploy__deployment_target__init(*out);
    (*out)->deployment_target_type = mem_string("ECSTarget");
    (*out)->ecs_target = target;
    target->deployment_id = mem_string(subject->deployment->id);
    target->target_id = mem_string(subject->target_id);
    target->target_arn =
        arn_service(render->settings, subject->cluster->name, subject->service->name);
    target->status =
        mem_string(strcmp(progress.status, "Stopped") == 0 ? "Failed" : progress.status);
    SET_TIME(target, last_updated_at, subject->rollout->updated_ms);
    add_events(target, subject, &progress);
    r = add_set(render, target, subject, shift ? shift->source_seq : 0, "Blue");
    return r < 0 ? err_up(r)
                 : err_up(
                       add_set(render, target, subject, subject->rollout->deployment_seq, "Green"));
}

static int add_target(struct render *render, const struct subject *subject, const char *id,
                      Codedeploy__DeploymentTarget **out)
{
    return strcmp(id, subject->target_id) == 0
               ? err_up(target_of(render, subject, out))
               : render_refuse(render, COMMAND__ERROR_CODE__ERROR_TARGET_NOT_FOUND,
                               "The deployment %s has no target %.255s.", subject->deployment->id,
                               id);
}

int render_get_deployment_target(struct render *render)
{
    const Codedeploy__GetDeploymentTargetRequest *request = render->request;
    Codedeploy__GetDeploymentTargetResponse *response = render->response;
    scope(subject_fini) struct subject subject = {0};
    int r = subject_load(render, request->deployment_id, &subject);

    if (r == 0)
        r = add_target(render, &subject, request->target_id, &response->deployment_target);
    return render_up(r);
}

int render_batch_get_deployment_targets(struct render *render)
{
    const Codedeploy__BatchGetDeploymentTargetsRequest *request = render->request;
    Codedeploy__BatchGetDeploymentTargetsResponse *response = render->response;
    scope(subject_fini) struct subject subject = {0};
    int r = subject_load(render, request->deployment_id, &subject);

    for (size_t i = 0; i < request->n_target_ids && r == 0; i++) {
        Codedeploy__DeploymentTarget *target = NULL;

        r = add_target(render, &subject, request->target_ids[i], &target);
        if (target)
            ADD(response, deployment_targets, target);
    }
    return render_up(r);
}

int render_list_deployment_targets(struct render *render)
{
    const Codedeploy__ListDeploymentTargetsRequest *request = render->request;
    Codedeploy__ListDeploymentTargetsResponse *response = render->response;
    scope(subject_fini) struct subject subject = {0};
    int r = subject_load(render, request->deployment_id, &subject);

    if (r == 0)
        ADD(response, target_ids, steal(subject.target_id));
    return render_up(r);
}
