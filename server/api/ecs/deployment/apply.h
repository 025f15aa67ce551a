/*
 * Starts, advances and ends the deployments of services during apply.
 */
#pragma once

#include "server/api/ecs/apply_shared.h"

/* ---- rollouts (apply_rollout.c) */

/* Prepare to replace the primary deployment: if it completed, record it as the rollback target.
 * Call this before the service's spec changes. */
int rollout_leave(struct apply *a, struct loaded *service);
/* Create a new primary deployment from this definition and the service's spec. */
int rollout_begin(struct apply *a, struct loaded *service, const char *id,
                  const State__TaskDefinition *definition);
/* Complete the rollout: the primary has replaced all other deployments. Those without tasks are
 * deleted. */
int rollout_complete(struct apply *a, struct loaded *service);

/* Stop the rollout because the service is deleted before the primary has completed. */
int rollout_stop(struct apply *a, struct loaded *service, const char *reason);

struct rollout_failure {
    const char *cause; /* "ECS deployment circuit breaker" */
    const char *what;  /* "tasks failed to start" */
    bool roll_back;    /* Roll back to the last completed deployment, if there is one. */
};

/* Mark the primary's rollout as failed. It starts no more tasks. */
int rollout_fail(struct apply *a, struct loaded *service, const struct rollout_failure *failure);
/* Like rollout_fail(), but also during a traffic shift, which would otherwise have to roll back
 * first. */
int rollout_fail_now(struct apply *a, struct loaded *service,
                     const struct rollout_failure *failure);

/* Find the service deployment with this ARN, and its service. */
int find_service_deployment(struct apply *a, const char *arn, struct loaded **out_service,
                            struct loaded **out);

/* Rollout records (rollout_record.c): the revision that a deployment rolls out, and a
 * state.ServiceDeployment that tracks its progress. The latter continues through a rollback and
 * ends only once. Services that predate these records have none. */
/* `task_set` is the request that created this task set, or NULL. */
int record_revision(struct apply *a, const State__Service *service,
                    const State__Deployment *deployment, Ecs__CreateTaskSetRequest *task_set);
int record_begin(struct apply *a, const State__Service *service,
                 const State__Deployment *deployment);
int record_complete(struct apply *a, const State__Deployment *primary);
int record_rollback(struct apply *a, const State__Deployment *failed,
                    const State__Deployment *back);
int record_stop(struct apply *a, const State__Deployment *primary, const char *reason);
int record_breaker(struct apply *a, const State__Deployment *primary, uint32_t threshold,
                   bool triggered);
/* Keep the newest LIMIT_SERVICE_REVISIONS, and revisions that are in use. */
int record_prune_old(struct apply *a, const State__Service *service);

/* ---- task failures in a deployment (circuit_breaker.c) */

enum task_failure {
    FAILURE_START, /* The task never reached RUNNING. */
    /* It reached RUNNING, but exited too soon for the start to count as successful. */
    FAILURE_SOON,
    FAILURE_LATE,   /* It exited by itself after a successful start. */
    FAILURE_HEALTH, /* Its health checks fail. */
};

/* Handle a task failure: delay further starts, and possibly fail the deployment's rollout. */
int deployment_failure(struct apply *a, const State__Task *task, enum task_failure failure);
/* Record that a task of the deployment is exiting by itself and will count as a failure. No
 * replacement starts until then, or until a timeout passes. */
int deployment_failing(struct apply *a, const State__Task *task);
/* Record that a task of the deployment became healthy. */
int deployment_healthy(struct apply *a, const struct loaded *service, uint64_t deployment_seq);
/* Stop delaying the deployment's starts. */
void deployment_reset_backoff(State__Deployment *deployment);

/* ---- images (apply_images.c) */

/* Give a new revision the digests of an earlier one with the same task definition, if that has
 * IMAGE_DIGEST_LABEL. The caller frees them. */
int images_inherit(struct apply *a, State__ServiceRevision *revision);

/* ---- workers on which tasks keep failing (avoid_worker.c) */

/* Handle a service task that failed to start or exited too soon. Its deployment may avoid that
 * worker for a while. */
int deployment_avoid(struct apply *a, const State__Task *task);
/* Clear the deployment's list of avoided workers. */
void deployment_clear_avoided(State__Deployment *deployment);

/* ---- deployments that shift traffic (apply_shift.c) */

/* Start shifting traffic to this new primary deployment, if the service's strategy requires it. */
int shift_begin(struct apply *a, struct loaded *service, const State__Deployment *target);
/* Perform the shift's next step, or finish it. */
int shift_advance(struct apply *a, struct loaded *service, const Command__ShiftStep *step);
/* Request a rollback of the shift. *out_asked stays false if no shift is in progress. */
int shift_request_rollback(struct apply *a, struct loaded *service,
                           const struct rollout_failure *failure, bool *out_rollback_requested);
/* End the shift because the service is moving on to something else. A shift that is only cleaning
 * up counts as successful. */
int shift_leave(struct apply *a, struct loaded *service);
/* Leave both revisions running with their current traffic until the next deployment. */
int shift_halt(struct apply *a, struct loaded *service, const char *reason);
/* Skip the bake time after the last step. *out_done is set if all traffic has moved, so that only
 * the bake time remained. */
int shift_skip_bake(struct apply *a, struct loaded *service, bool *out_done);
/* End the pauses of the current stage. *out_done is set if there was one. */
int shift_resume(struct apply *a, struct loaded *service, bool *out_done);

/* ---- CodeDeploy deployments (codedeploy/api/rollback.c) */

/* Record that the service deployment is rolling back, which CodeDeploy treats as another
 * deployment. */
int code_deployment_roll_back(struct apply *a, const State__ServiceDeployment *record);
/* Delete CodeDeploy's records of a service deployment that is being deleted. */
int code_deployment_delete(struct apply *a, const State__ServiceDeployment *record);
