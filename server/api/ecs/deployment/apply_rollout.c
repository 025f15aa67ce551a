/*
 * Rollouts: how a service's deployments start, complete, fail, and are rolled back.
 *
 * A rollback makes the last completed deployment the primary again, so those of its tasks that were
 * not yet replaced count immediately. Only if it has no tasks left and was removed is it recreated
 * from its revision, with its original sequence number and id.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "server/api/ec2/interfaces/task_attachment.h"
#include "server/api/ecs/deployment/alarms.h"
#include "server/api/ecs/deployment/apply.h"
#include "server/api/ecs/service/apply.h"
#include "server/api/ecs/tables.h"
#include "server/api/ecs/task/task_role.h"
#include "server/api/kit/tables_write.h"
#include "server/api/state/tables_write.h"
#include "server/base/mem.h"

static int load_primary(struct apply *a, const State__Service *service, struct loaded **out)
{
    int r = load_deployment(a, service->seq, service->primary_deployment_seq, out);

    return r > 0 ? err_new(-EUCLEAN) : err_up(r);
}

struct drained {
    uint64_t primary_seq;
    uint64_t before_seq; /* The deployment that the primary replaces, which is kept too. */
    uint64_t *seqs;
    size_t count;
};

static int each_deployment(void *context, const State__Deployment *deployment)
{
    struct drained *drained = context;

    if (deployment->seq == drained->primary_seq || deployment->seq == drained->before_seq ||
        deployment->running_count > 0 || deployment->pending_count > 0 ||
        deployment->stopping_count > 0)
        return 0;
    drained->seqs = mem_resize(drained->seqs, drained->count + 1, sizeof *drained->seqs);
    drained->seqs[drained->count++] = deployment->seq;
    return 0;
}

/* Remove deployments that have no tasks left, except the primary and `before_seq`. */
static int remove_drained(struct apply *a, const State__Service *service, uint64_t before_seq)
{
    struct drained drained = {.primary_seq = service->primary_deployment_seq,
                              .before_seq = before_seq};
    int r = table_deployments(a->txn, service->seq, each_deployment, &drained);

    for (size_t i = 0; i < drained.count && r == 0; i++)
        r = table_del_at(a->txn, &ecs_deployment_table, key_numbers(service->seq, drained.seqs[i]));
    if (r == 0 && drained.count > 0)
        apply_changed(a, CHANGE_SERVICE, service->seq);
    free(drained.seqs);
    return err_up(r);
}

/* ---- starting a rollout */

int rollout_leave(struct apply *a, struct loaded *service)
{
    State__Service *record = service->service;
    scope(service_revision_record_free) State__ServiceRevision *revision = NULL;
    struct loaded *primary;
    int r = shift_leave(a, service);

    if (r < 0)
        return err_up(r);
    r = load_primary(a, record, &primary);
    if (r < 0)
        return err_up(r);
    if (primary->deployment->rollout_state != STATE__ROLLOUT_STATE__ROLLOUT_COMPLETED)
        return err_up(record_stop(a, primary->deployment,
                                  "A new service deployment began before this one was complete."));
    record->completed_deployment_seq = record->primary_deployment_seq;
    service->changed = true;
    r = table_service_revision(a->txn, record->seq, record->primary_deployment_seq, &revision);
    if (r > 0) /* The deployment predates revision records. */
        r = record_revision(a, record, primary->deployment, NULL);
    return err_up(r);
}

static const char *role_of(const State__TaskDefinition *definition)
{
    return task_role_requested(NULL, definition->spec);
}

/* Add an event when a service starts using a task role that does not exist, because programs that
 * rely on it will fail without credentials. */
static int report_missing_role(struct apply *a, struct loaded *service, uint64_t before_seq,
                               const State__TaskDefinition *definition)
{
    scope(task_definition_record_free) State__TaskDefinition *previous_definition = NULL;
    scope(identity_record_free) State__Identity *role = NULL;
    scope(text_free) char *text = NULL;
    struct loaded *before;
    int r;

    if (!*role_of(definition) || apply_is_before(a, LEVEL_IDENTITIES))
        return 0;
    r = task_role(a->txn, role_of(definition), &role);
    if (r <= 0)
        return err_up(r);
    r = before_seq ? load_deployment(a, service->seq, before_seq, &before) : TABLE_ABSENT;
    if (r == 0)
        r = table_task_definition(a->txn, before->deployment->family, before->deployment->revision,
                                  &previous_definition);
    if (r < 0)
        return err_up(r);
    if (previous_definition && strcmp(role_of(previous_definition), role_of(definition)) == 0)
        return 0;
    text = mem_format("(service %s) tasks have no credentials of the taskRoleArn %s: there is no "
                      "such role. Make it, and then new tasks.",
                      service->service->name, role_of(definition));
    return err_up(service_add_event(a, service, "", text));
}

int rollout_begin(struct apply *a, struct loaded *service, const char *id,
                  const State__TaskDefinition *definition)
{
    State__Deployment deployment = STATE__DEPLOYMENT__INIT;
    State__Service *record = service->service;
    uint64_t before_seq = record->primary_deployment_seq;
    int r = apply_next_seq(a, COUNTER_DEPLOYMENT, &deployment.seq);

    if (r < 0)
        return err_up(r);
    deployment.service_seq = record->seq;
    deployment.id = (char *)id;
    deployment.family = definition->family;
    deployment.revision = definition->revision;
    deployment.created_ms = a->now_ms;
    deployment.updated_ms = a->now_ms;
    deployment.rollout_state = STATE__ROLLOUT_STATE__ROLLOUT_IN_PROGRESS;
    state_changes_add_service(a, record, STATE_CHANGE_DEPLOYMENT_IN_PROGRESS, &deployment);
    r = record_begin(a, record, &deployment);
    if (r == 0)
        r = deployment_alarms_begin(a, service, &deployment);
    if (r == 0)
        r = table_put_deployment(a->txn, &deployment);
    if (r == 0)
        r = record_revision(a, record, &deployment, NULL);
    if (r == 0)
        r = shift_begin(a, service, &deployment);
    if (r == 0)
        r = report_missing_role(a, service, before_seq, definition);
    if (r == 0)
        r = attachment_report_revision(a, service, deployment.seq);
    record->primary_deployment_seq = deployment.seq;
    service->changed = true;
    if (r == 0)
        r = remove_drained(a, record, before_seq);
    return r < 0 ? err_up(r) : err_up(record_prune_old(a, record));
}

/* ---- completing a rollout */

int rollout_complete(struct apply *a, struct loaded *service)
{
    struct loaded *loaded;
    int r = load_primary(a, service->service, &loaded);

    if (r < 0)
        return err_up(r);
    if (loaded->deployment->rollout_state != STATE__ROLLOUT_STATE__ROLLOUT_COMPLETED) {
        loaded->deployment->rollout_state = STATE__ROLLOUT_STATE__ROLLOUT_COMPLETED;
        loaded->deployment->updated_ms = a->now_ms;
        text_set(&loaded->deployment->rollout_reason, NULL);
        loaded->changed = true;
        state_changes_add_service(a, service->service, STATE_CHANGE_DEPLOYMENT_COMPLETED,
                                  loaded->deployment);
        r = record_complete(a, loaded->deployment);
        if (r == 0)
            r = deployment_alarms_complete(a, service, loaded->deployment);
    }
    /* Endpoints may be removed along with a deployment. */
    service->changed |= service->service->n_endpoint_seqs > 0;
    return r < 0 ? err_up(r) : err_up(remove_drained(a, service->service, 0));
}

/* ---- stopping or failing a rollout */

int rollout_stop(struct apply *a, struct loaded *service, const char *reason)
{
    struct loaded *primary;
    int r = shift_leave(a, service);

    if (r < 0)
        return err_up(r);
    r = load_primary(a, service->service, &primary);
    return r < 0 ? err_up(r) : err_up(record_stop(a, primary->deployment, reason));
}

static int report_failure(struct apply *a, struct loaded *service, const State__Deployment *failed,
                          const struct rollout_failure *failure)
{
    scope(text_free) char *text = mem_format("(service %s) (deployment %s) deployment failed: %s.",
                                             service->service->name, failed->id, failure->what);

    return err_up(service_add_event(a, service, "", text));
}

static int report_rollback(struct apply *a, struct loaded *service, const State__Deployment *back)
{
    scope(text_free) char *text =
        mem_format("(service %s) rolling back to deployment %s.", service->service->name, back->id);

    return err_up(service_add_event(a, service, "", text));
}

/* Load a revision's deployment, recreating it if it has been removed. */
static int load_or_recreate(struct apply *a, const State__ServiceRevision *revision,
                            struct loaded **out)
{
    State__Deployment deployment = STATE__DEPLOYMENT__INIT;
    int r = load_deployment(a, revision->service_seq, revision->deployment_seq, out);

    if (r <= 0)
        return err_up(r);
    deployment.seq = revision->deployment_seq;
    deployment.service_seq = revision->service_seq;
    deployment.id = revision->deployment_id;
    deployment.family = revision->family;
    deployment.revision = revision->revision;
    deployment.created_ms = revision->created_ms;
    r = table_put_deployment(a->txn, &deployment);
    if (r == 0)
        r = load_deployment(a, revision->service_seq, revision->deployment_seq, out);
    return r > 0 ? err_new(-EUCLEAN) : err_up(r);
}

static void restart_deployment(struct apply *a, struct loaded *back,
                               const State__Deployment *failed,
                               const struct rollout_failure *failure)
{
    State__Deployment *deployment = back->deployment;
    scope(text_free) char *reason =
        mem_format("%s: rolling back to deploymentId %s.", failure->cause, deployment->id);

    deployment->rollout_state = STATE__ROLLOUT_STATE__ROLLOUT_IN_PROGRESS;
    deployment->rolls_back_seq = failed->seq;
    deployment->updated_ms = a->now_ms;
    deployment->consecutive_failures = 0;
    deployment->start_after_ms = 0;
    deployment->breaker_failures = 0;
    deployment->proven = false;
    deployment->bake_ms = 0;
    text_set(&deployment->rollout_reason, reason);
    back->changed = true;
}

static int start_rollback(struct apply *a, struct loaded *service, const State__Deployment *failed,
                          const State__ServiceRevision *revision,
                          const struct rollout_failure *failure)
{
    struct loaded *back;
    int r = load_or_recreate(a, revision, &back);

    if (r == 0)
        r = record_rollback(a, failed, back->deployment);
    if (r < 0)
        return err_up(r);
    restart_deployment(a, back, failed, failure);
    state_changes_add_service(a, service->service, STATE_CHANGE_DEPLOYMENT_IN_PROGRESS,
                              back->deployment);
    spec_restore(service->service, revision);
    service->service->primary_deployment_seq = back->seq;
    return err_up(report_rollback(a, service, back->deployment));
}

/* Find the revision to roll back to. *out stays NULL if there is none, or if the failed deployment
 * was itself a rollback. */
static int find_rollback_revision(struct apply *a, const State__Service *service,
                                  const State__Deployment *failed, State__ServiceRevision **out)
{
    int r = 0;

    if (failed->rolls_back_seq == 0 && service->completed_deployment_seq != 0)
        r = table_service_revision(a->txn, service->seq, service->completed_deployment_seq, out);
    return r < 0 ? err_up(r) : 0;
}

static int set_failed(struct apply *a, struct loaded *service, struct loaded *primary,
                      const struct rollout_failure *failure)
{
    scope(text_free) char *reason = mem_format("%s: %s.", failure->cause, failure->what);
    State__Deployment *deployment = primary->deployment;

    deployment->rollout_state = STATE__ROLLOUT_STATE__ROLLOUT_FAILED;
    deployment->updated_ms = a->now_ms;
    text_set(&deployment->rollout_reason, reason);
    primary->changed = true;
    service->service->steady = false;
    service->changed = true;
    state_changes_add_service(a, service->service, STATE_CHANGE_DEPLOYMENT_FAILED, deployment);
    return err_up(report_failure(a, service, deployment, failure));
}

int rollout_fail_now(struct apply *a, struct loaded *service, const struct rollout_failure *failure)
{
    scope(service_revision_record_free) State__ServiceRevision *revision = NULL;
    const State__Deployment *failed;
    struct loaded *primary;
    int r = load_primary(a, service->service, &primary);

    if (r == 0)
        r = set_failed(a, service, primary, failure);
    if (r < 0)
        return err_up(r);
    failed = primary->deployment;
    if (failure->roll_back)
        r = find_rollback_revision(a, service->service, failed, &revision);
    if (r < 0)
        return err_up(r);
    if (!revision)
        return err_up(record_stop(a, failed, failed->rollout_reason));
    return err_up(start_rollback(a, service, failed, revision, failure));
}

int rollout_fail(struct apply *a, struct loaded *service, const struct rollout_failure *failure)
{
    bool rolls_back = false;
    int r = shift_request_rollback(a, service, failure, &rolls_back);

    if (r < 0)
        return err_up(r);
    return rolls_back ? 0 : err_up(rollout_fail_now(a, service, failure));
}
