/*
 * Shared by the files that implement apply: the running command, its cached records, and its
 * result.
 *
 * A command reads and checks first, and only then writes. Records that many of its steps change
 * (counts, usage, services, deployments) are cached: read once, changed in memory, and written once
 * at the end, or discarded if the command is refused. So a refused command leaves no trace.
 */
#pragma once

#include <stdlib.h>

#include "proto/base/err.h"
#include "proto/base/mem.h"
#include "proto/base/scope.h"
#include "proto/codec/arena.h"
#include "proto/codec/message.h"
#include "proto/command.pb-c.h"
#include "proto/task/provider.h"
#include "server/api/ecs/task/task_tags.h"
#include "server/api/state/apply.h"
#include "server/api/state/state_changes.h"
#include "server/api/state/tables_write.h"

/* Early exits from a step that are not failures. out_up() passes them up to apply(). */
enum apply_outcome {
    APPLY_REFUSED = 1,  /* result->problem has the reason. */
    APPLY_ANSWERED = 2, /* The result is complete, and nothing changes. */
};

enum loaded_kind {
    LOADED_CLUSTER_COUNT,
    LOADED_SERVICE,
    LOADED_DEPLOYMENT,
    LOADED_WORKER,
    LOADED_USAGE,
    LOADED_SERVICE_DEPLOYMENT,
};

/* A record cached for the duration of a command. After modifying it, set `changed`, or `counted` if
 * only counts that no planner uses have changed: a deployment's counts or a worker's usage. */
struct loaded {
    enum loaded_kind kind;
    uint64_t seq; /* seq of the cluster, service, (service) deployment or worker. */
    bool changed;
    bool counted;
    union {
        ProtobufCMessage *message;
        State__ClusterCount *count;
        State__Service *service;
        State__Deployment *deployment;
        State__Worker *worker;
        State__WorkerUsage *usage;
        State__ServiceDeployment *service_deployment;
    };
};

struct record_cache {
    struct loaded **items; /* In order of first use, which is also the write order. */
    size_t count;
    size_t cap;
    size_t *slots; /* Open addressing. Each slot is 1 + an index into `items`, or 0 if free. */
    size_t slot_count;
};

/* What a command does to the targets of a service's tasks (elbv2/task_targets.h). */
enum target_event { TARGETS_REGISTERED, TARGETS_DEREGISTERED, TASKS_DRAIN };

struct target_update {
    uint64_t service_seq;
    uint64_t about_seq; /* The target group, or for TASKS_DRAIN the task set or 0. */
    enum target_event event;
    uint32_t count;
};

struct apply {
    struct arena arena; /* Holds the unpacked command and read-only records. */
    ProtobufCAllocator memory;
    struct txn *txn;
    uint64_t index;
    uint64_t now_ms;
    Command__CommandResult *result;
    struct record_cache loaded;
    struct changes changes;    /* In the order of the command's steps, with duplicates. */
    State__Settings *settings; /* Loaded on first use. */
    /* Last sequence number allocated from each counter; 0 if this command has allocated none. */
    uint64_t last[COUNTER_COUNT];
    struct target_update *target_updates; /* Reported in this order when the command ends. */
    size_t target_update_count;
    struct buffer state_changes; /* Entries for the state change log. */
    struct held_bus *bus;        /* See events/flow/bus_write.h. NULL until the command uses it. */
    size_t deletion_work; /* Deletion work that this command has done so far (deletions.h). */
};

/* Pass an outcome or an error up to the caller. */
static inline int out_up_at(int r, const char *file, int line, const char *func)
{
    return r > 0 ? r : err_up_at(r, file, line, func);
}

#define out_up(r) out_up_at((r), __FILE__, __LINE__, __func__)

/* ---- command results (apply.c) */

/* Refuse the command with a problem. apply_refuse() evaluates to APPLY_REFUSED, so that `return
 * apply_refuse(...)` is one line and static analysis sees the return value. */
void apply_problem(struct apply *a, Command__ErrorCode code, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
#define apply_refuse(a, ...) (apply_problem((a), __VA_ARGS__), APPLY_REFUSED)

void apply_changed(struct apply *a, enum change_kind kind, uint64_t seq);
void apply_changed_task(struct apply *a, const State__Task *task, const State__TaskStatus *status);

/* Set the complete API response, for operations that need nothing added to it later. */
void apply_answer(struct apply *a, const ProtobufCMessage *response);

/* Format a string that lives until the command ends. */
const char *apply_text(struct apply *a, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* These copy their arguments. */
void apply_result_name(struct apply *a, const char *name);
void apply_result_task(struct apply *a, const char *task_id);
void apply_result_failure(struct apply *a, const char *arn, const char *reason, const char *detail);

/* Get the settings, which hold the region and account for ARNs (empty before Bootstrap). *out is
 * valid until the command ends. */
int apply_settings(struct apply *a, const State__Settings **out);

/* Get the cluster's level (proto/level/level.h). Apply may behave differently from a released
 * version only at a new level. */
int apply_level(struct apply *a, uint32_t *out);

/* ---- state change log (state_changes_write.c) */

/* Record the current state of a task or a container instance. */
void state_changes_add_task(struct apply *a, const State__Task *task,
                            const State__TaskStatus *status);
void state_changes_add_instance(struct apply *a, const State__Worker *worker, bool connected);
/* Record a service action (`deployment` is NULL) or a change to one of its deployments. */
void state_changes_add_service(struct apply *a, const State__Service *service,
                               enum state_change_type type, const State__Deployment *deployment);
/* Record that no task could be placed. `message` is the service event that gives the reason. */
void state_changes_add_unplaced(struct apply *a, const State__Service *service,
                                const char *message);
/* Append the entries that the command has recorded, and drop expired ones. */
int state_changes_write(struct apply *a);

/* ---- cached records (record_cache.c); TABLE_ABSENT if the record does not exist */

int load_cluster_count(struct apply *a, uint64_t cluster_seq, struct loaded **out);
int load_service(struct apply *a, uint64_t service_seq, struct loaded **out);
int load_deployment(struct apply *a, uint64_t service_seq, uint64_t deployment_seq,
                    struct loaded **out);
int load_worker(struct apply *a, uint64_t worker_seq, struct loaded **out);
int load_usage(struct apply *a, uint64_t worker_seq, struct loaded **out);
int load_service_deployment(struct apply *a, uint64_t service_seq, uint64_t deployment_seq,
                            struct loaded **out);

/* Read a worker's record as it was before the command. *out is read-only and valid until the
 * command ends. */
int read_worker(struct apply *a, uint64_t worker_seq, const State__Worker **out);

/* Write the records that have changed, and add them to the command's changes. */
int record_cache_write(struct apply *a);
void record_cache_fini(struct record_cache *set);

/* ---- looking up what a request names (find.c); these refuse as ECS does */

/* Find an ACTIVE cluster. The caller frees *out. */
int find_cluster(struct apply *a, const char *text, State__Cluster **out);
/* Find a service of the cluster, in any status. */
int find_service(struct apply *a, uint64_t cluster_seq, const char *text, struct loaded **out);
/* Find a container instance of the cluster by ID or ARN, in any status. Return TABLE_ABSENT,
 * without refusing, if there is none. */
int find_instance(struct apply *a, uint64_t cluster_seq, const char *text, struct loaded **out);
/* Find the ACTIVE revision named by FAMILY, FAMILY:REVISION or an ARN. The caller frees *out. */
int find_definition(struct apply *a, const char *text, State__TaskDefinition **out);
int find_revision(struct apply *a, const char *family, uint32_t revision,
                  State__TaskDefinition **out);

/* ---- strings (text.c) */

enum {
    TEXT_REASON_BYTES = 1024, /* Maximum length of a stop reason, as in ECS's StopTask. */
};

/* Replace a string field of a cached record or a result with a copy of `text`. NULL stores "". */
void text_set(char **field, const char *text);
/* Truncate a string in place to max_len bytes without splitting a UTF-8 sequence. Accepts NULL. */
void text_cut(char *text, size_t max_len);
bool digest_equal(ProtobufCBinaryData a, ProtobufCBinaryData b);

/* ---- tasks and their counts (task/apply_change.c) */

struct task_pair {
    State__Task *task;
    State__TaskStatus *status;
};

/* Return TABLE_ABSENT if there is no such task. Both records are valid until the command ends. */
int task_load(struct apply *a, uint64_t seq, struct task_pair *out);

/* Store a new task with its status, and count it. */
int task_add(struct apply *a, const State__Task *task, State__TaskStatus *status);

/* Store `after` (a modified copy of pair->status, which may share its pointers) and update the
 * counts. Sets its version, and its changed_index if the worker must be notified. */
int task_change(struct apply *a, const struct task_pair *pair, State__TaskStatus *after,
                bool notify_worker);

/* Handle the start of a service's task (apply_images.c). The first task pins the images that its
 * deployment's image names resolve to. A task that runs other images must be replaced, which is
 * marked in `after`. Call this before storing the status. */
int images_pin(struct apply *a, const struct task_pair *pair, State__TaskStatus *after);

/* Add a service event saying that the task's container health checks fail (apply_report.c).
 * `report` has the cause and may be NULL. */
int task_report_failed_checks(struct apply *a, const State__Task *task,
                              const Command__TaskReport *report);

/* Ask a task to stop, unless it was already asked or is stopping by itself. Load balancer targets
 * drain first (elbv2/task_targets.h). *out_asked (optional) is set if this call made the
 * request. */
int task_ask_to_stop(struct apply *a, const struct task_pair *pair, State__StopCode code,
                     const char *reason, bool *out_asked);

/* ---- placement (apply_place.c) */

/* What all tasks placed by one command have in common. All pointers are borrowed. */
struct placing {
    uint64_t cluster_seq;
    uint64_t service_seq;    /* 0 for standalone tasks. */
    uint64_t deployment_seq; /* 0 for standalone tasks. */
    const State__TaskDefinition *definition;
    const char *group;
    const char *started_by;
    Ecs__TaskOverride *overrides; /* May be NULL. */
    Ecs__Tag **tags;
    size_t tag_count;
    struct strategy strategy;          /* The capacity provider strategy used for placement. */
    const struct attaching *attaching; /* ec2/attach/task_attachment.h */
    bool enable_execute_command;
    bool external; /* The launch type is EXTERNAL. */
};

/* The tags requested by RunTask or StartTask. */
struct requested_tags {
    size_t count;
    Ecs__Tag *const *tags;
    bool propagate; /* Copy the task definition's tags. */
    bool manage;    /* Add ECS managed tags. */
};

#define REQUESTED_TAGS(request)                                                                    \
    ((struct requested_tags){                                                                      \
        .count = (request)->n_tags,                                                                \
        .tags = (request)->tags,                                                                   \
        .propagate = (request)->has_propagate_tags &&                                              \
                     (request)->propagate_tags == ECS__PROPAGATE_TAGS__VALUE__TASK_DEFINITION,     \
        .manage = (request)->enable_ecs_managed_tags,                                              \
    })

/* Choose the tags of standalone tasks. Refuses more than 50. */
int placing_choose_tags(struct apply *a, const State__Cluster *cluster,
                        const State__TaskDefinition *definition, struct requested_tags asked,
                        struct task_tags *out);

/* Apply the size overrides of RunTask or StartTask to the definition. Refuses invalid sizes, and
 * containers that the definition does not have. */
int placing_override(struct apply *a, const Ecs__TaskOverride *overrides,
                     State__TaskDefinition *definition);

/* Create the task where it was placed, if there is still capacity, and add it to the result.
 * *out_refusal is ECS's reason ("RESOURCE:CPU", ...) if it was not created, otherwise NULL. */
int place_task(struct apply *a, const struct placing *placing, const Command__Placement *placement,
               const char **out_refusal);

/* ---- join tokens (apply_join_token.c) */

/* Delete at most `limit` tokens that expired or were revoked before `before_ms`. */
int join_tokens_expire(struct apply *a, uint64_t before_ms, uint32_t limit);
int join_tokens_revoke(struct apply *a); /* Revokes all tokens. */

/* Delete all access keys (apply_access_key.c). */
int access_keys_delete_all(struct apply *a);

/* ---- users, roles and policies (iam/changes/apply.c) */

/* Increment COUNTER_IDENTITY after a user, role, policy or access key has changed. Does nothing at
 * the first level, which has no such counter. */
int identities_changed(struct apply *a);

/* ---- secrets (secretsmanager/apply.c) */

/* Remove at most `limit` deleted secrets that can no longer be restored. */
int secrets_expire(struct apply *a, size_t limit);

/* ---- Service Connect (ecs/connect) */

/* Create an HTTP namespace; `name` must be unused. The caller frees *out (cloudmap/apply.c). */
int namespace_create(struct apply *a, const char *name, State__Namespace **out);
/* Replace the name of a cluster's default namespace with its ARN, creating the namespace if needed.
 * Here and in the next function, the last argument may be NULL. */
int connect_resolve_default(struct apply *a, Ecs__ClusterServiceConnectDefaultsRequest *defaults);
/* Fill in the cluster's default namespace, unless one is named. */
int connect_choose_namespace(struct apply *a, const State__Cluster *cluster,
                             Ecs__ServiceConnectConfiguration *config);
/* Refuse deployment controllers and strategies that do not work with Service Connect. */
int connect_check_rollouts(struct apply *a, const Ecs__CreateServiceRequest *spec);
/* Refuse endpoints that are missing from the definition or belong to another service. `service_seq`
 * is 0 for a new service. */
int connect_check(struct apply *a, uint64_t service_seq, const Ecs__CreateServiceRequest *spec,
                  const State__TaskDefinition *definition);
/* The caller frees *out, which stays NULL if the revision does not use Service Connect. */
int connect_of_revision(struct apply *a, const State__ServiceRevision *revision,
                        State__Connect **out);
/* Create and remove the registries for the service's endpoints. Called by record_cache_write(). */
int service_sync_endpoints(struct apply *a, struct loaded *service);

/* ---- services (service/apply_change.c) */

/* Add a user-visible event to the service. If `id` is "", one is generated. */
int service_add_event(struct apply *a, struct loaded *service, const char *id, const char *message);
/* Remove the scalable target of a service that is being deleted (autoscaling/apply.c). */
int service_remove_scalable_target(struct apply *a, uint64_t service_seq);
/* Make the tasks of an ACTIVE service discoverable through the Cloud Map registry in its spec
 * (apply_registry.c). Called by record_cache_write(), so that other code need not. */
int service_register(struct apply *a, struct loaded *service);
/* Update each target group's list of the services whose tasks are its targets
 * (service/load_balancers.c). Also called by record_cache_write(). */
int service_join_groups(struct apply *a, struct loaded *service);
/* Refuse registries that do not exist. */
int registry_check(struct apply *a, size_t count, Ecs__ServiceRegistry *const *registries);
/* Generate an ID from this command and `number`. The caller frees the result. */
char *service_uuid(const struct apply *a, uint64_t service_seq, uint64_t number);
/* Record that the service has left the steady state that an event reported. */
int service_leave_steady_state(struct apply *a, uint64_t service_seq);
/* Count the service's tasks that are not STOPPED. */
int service_live_tasks(struct apply *a, uint64_t service_seq, uint64_t *out);
/* Set the status to DRAINING or INACTIVE, and update the cluster's count of ACTIVE services. */
int service_set_status(struct apply *a, struct loaded *service, State__ServiceStatus status);

/* Roll out a CodeDeploy deployment (service/apply.c): the request's task definition, network,
 * capacity and load balancers, using its strategy. */
int service_deploy(struct apply *a, struct loaded *service, const char *deployment_id,
                   const Ecs__UpdateServiceRequest *request);

/* ---- CodeDeploy deployments (codedeploy/rollback.c) */

/* Record that the service deployment is rolling back, which CodeDeploy treats as another
 * deployment. */
int code_deployment_roll_back(struct apply *a, const State__ServiceDeployment *record);
/* Delete CodeDeploy's records of a service deployment that is being deleted. */
int code_deployment_delete(struct apply *a, const State__ServiceDeployment *record);

/* ---- DAEMON services (apply_daemon.c) */

bool daemon_requested(const Ecs__CreateServiceRequest *spec);
/* Refuse settings that are invalid for a DAEMON service. */
int daemon_check(struct apply *a, bool has_desired_count, size_t strategies,
                 const Ecs__DeploymentConfiguration *configuration);
/* Set the default percentages. The desired count is the number of all workers until the scheduler
 * knows which ones match. */
int daemon_defaults(struct apply *a, State__Service *service);
/* ---- a service's spec (apply_fields.c) */

/* Return whether the update changes any field of a revision other than the task definition. */
bool spec_update_rolls_out(const State__Service *service, const Ecs__UpdateServiceRequest *request);
/* Copy the fields present in the update into the spec. */
void spec_update(State__Service *service, const Ecs__UpdateServiceRequest *request);
/* The same for a CodeDeploy deployment, whose strategy replaces the previous one. */
void spec_deploy(State__Service *service, const Ecs__UpdateServiceRequest *request);
/* Restore the spec's fields from this revision. */
void spec_restore(State__Service *service, const State__ServiceRevision *revision);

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

/* ---- task sets (apply_task_set.c) */

/* Remove the task set if it was deleted and has no tasks left. Otherwise do nothing. */
int task_set_remove_if_drained(struct apply *a, const State__Service *service, uint64_t seq);

/* Disconnect the worker, and declare all its tasks lost, even if their services would still wait.
 */
int worker_lose_all(struct apply *a, struct loaded *worker, const char *reason);

/* Create a cluster with this name (apply_cluster.c). The request is borrowed and may be NULL. */
int cluster_create(struct apply *a, const char *name, const Ecs__CreateClusterRequest *request,
                   uint64_t *out_seq);

/* Allocate the next sequence number from `counter`, which is an enum counter (apply.c). */
int apply_next_seq(struct apply *a, int counter, uint64_t *out);

/* For unpacked records that are local to one function. */
static inline void cluster_free(State__Cluster *record)
{
    state__cluster__free_unpacked(record, NULL);
}
static inline void definition_free(State__TaskDefinition *record)
{
    state__task_definition__free_unpacked(record, NULL);
}

static inline void revision_free(State__ServiceRevision *record)
{
    state__service_revision__free_unpacked(record, NULL);
}

SCOPED(State__Cluster *, cluster_free);
SCOPED(State__TaskDefinition *, definition_free);
SCOPED(State__ServiceRevision *, revision_free);
