/*
 * The state tables: typed reads by ID, by index and in order, within a transaction.
 *
 * Keys are big-endian, so key order is sequence number order, and records created in order fill
 * pages in order. storage/format.md lists the keys and values. Writes are in tables_write.h, which
 * only apply may include.
 *
 * ECS's tables are also rows of the resource kit (ecs/tables.h), which most scans and writes use.
 *
 * The caller owns every message that a read returns, and frees it with the generated
 * *__free_unpacked(message, NULL). TABLE_ABSENT leaves *out untouched. A record that cannot be
 * unpacked yields -EUCLEAN.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "proto/state.pb-c.h"
#include "server/base/scope.h"
#include "storage/databases.h"
#include "storage/env/env.h"

/* Define scope() cleanup for a table record type. */
#define RECORD(Type, type)                                                                         \
    static inline void type##_record_free(State__##Type *record)                                   \
    {                                                                                              \
        state__##type##__free_unpacked(record, NULL);                                              \
    }                                                                                              \
    SCOPED(State__##Type *, type##_record_free)

RECORD(Settings, settings);
RECORD(Cluster, cluster);
RECORD(ClusterCount, cluster_count);
RECORD(TaskDefinition, task_definition);
RECORD(Service, service);
RECORD(Deployment, deployment);
RECORD(ServiceDeployment, service_deployment);
RECORD(ServiceRevision, service_revision);
RECORD(Task, task);
RECORD(TaskStatus, task_status);
RECORD(Worker, worker);
RECORD(WorkerUsage, worker_usage);

int table_settings(struct txn *txn, State__Settings **out);
/* Get the number of changes to IAM's records. Data derived from them stays valid until it
 * increases. */
int table_identity_version(struct txn *txn, uint64_t *out);

int table_cluster(struct txn *txn, uint64_t cluster_seq, State__Cluster **out);
int table_cluster_by_name(struct txn *txn, const char *name, State__Cluster **out);
int table_cluster_count(struct txn *txn, uint64_t cluster_seq, State__ClusterCount **out);

/* Client tokens are separate for each cluster and each kind of request. */
enum token_kind {
    TOKEN_RUN_TASK = 1,
};

int table_token(struct txn *txn, uint64_t cluster_seq, enum token_kind kind, const char *token,
                State__ClientToken **out);

/* Read one revision. */
int table_task_definition(struct txn *txn, const char *family, uint32_t revision,
                          State__TaskDefinition **out);
/* Read the newest ACTIVE revision of a family. */
int table_task_definition_newest(struct txn *txn, const char *family, State__TaskDefinition **out);

int table_service(struct txn *txn, uint64_t service_seq, State__Service **out);
int table_service_by_name(struct txn *txn, uint64_t cluster_seq, const char *name,
                          State__Service **out);
int table_deployment(struct txn *txn, uint64_t service_seq, uint64_t deployment_seq,
                     State__Deployment **out);

int table_task(struct txn *txn, uint64_t task_seq, State__Task **out);
int table_task_status(struct txn *txn, uint64_t task_seq, State__TaskStatus **out);
int table_task_seq(struct txn *txn, const char *task_id, uint64_t *out);
/* Find the task whose ID starts with `prefix`. Return TABLE_SEVERAL if there is more than one. */
int table_task_seq_by_prefix(struct txn *txn, const char *prefix, uint64_t *out);
/* The same for either end of the ID (short_id.h). A suffix scans all IDs, so this is not for apply.
 */
int table_task_seq_by_short_id(struct txn *txn, const char *typed, uint64_t *out);

int table_worker(struct txn *txn, uint64_t worker_seq, State__Worker **out);
int table_worker_seq(struct txn *txn, const char *worker_id, uint64_t *out);
int table_worker_usage(struct txn *txn, uint64_t worker_seq, State__WorkerUsage **out);

/* Get the pool of an ACTIVE capacity provider, or of one of the two Fargate providers, which always
 * exist. *out stays NULL if there is none. The caller frees *out. */
int table_provider_pool(struct txn *txn, const char *name, char **out);

/* Walks, in ascending order. `each` borrows the record and returns 0 to continue, 1 to stop (the
 * walk then returns 0), or -errno, which is passed up. The starting point is exclusive: pass 0 to
 * start at the first record. */

int table_clusters(struct txn *txn, uint64_t after_seq,
                   int (*each)(void *context, const State__Cluster *cluster), void *context);
/* All services when cluster_seq is 0. */
int table_services(struct txn *txn, uint64_t cluster_seq, uint64_t after_seq,
                   int (*each)(void *context, const State__Service *service), void *context);
/* Oldest first. */
int table_deployments(struct txn *txn, uint64_t service_seq,
                      int (*each)(void *context, const State__Deployment *deployment),
                      void *context);
/* Read the service revision that a deployment rolls out, or the service deployment that tracks its
 * progress. Both outlive the deployment. */
int table_service_revision(struct txn *txn, uint64_t service_seq, uint64_t deployment_seq,
                           State__ServiceRevision **out);
int table_service_deployment(struct txn *txn, uint64_t service_seq, uint64_t deployment_seq,
                             State__ServiceDeployment **out);
/* Newest first. */
int table_service_events(struct txn *txn, uint64_t service_seq,
                         int (*each)(void *context, const State__ServiceEvent *event),
                         void *context);
int table_workers(struct txn *txn, uint64_t cluster_seq, uint64_t after_seq, table_each_seq each,
                  void *context);
int table_tasks_of_cluster(struct txn *txn, uint64_t cluster_seq, bool desired_stopped,
                           uint64_t after_seq, table_each_seq each, void *context);
/* Seq 0 lists the standalone tasks that have an attachment. */
int table_tasks_of_service(struct txn *txn, uint64_t service_seq, uint64_t after_seq,
                           table_each_seq each, void *context);

static inline bool task_is_listed_by_service(const State__Task *task)
{
    return task->service_seq != 0 || task->attachment;
}

/* Walk the worker's tasks that are not yet STOPPED. */
int table_tasks_of_worker(struct txn *txn, uint64_t worker_seq, uint64_t after_seq,
                          table_each_seq each, void *context);
/* Walk all tasks or all workers, to build the scheduler's view at startup. */
int table_all_tasks(struct txn *txn, uint64_t after_seq, table_each_seq each, void *context);
int table_all_workers(struct txn *txn, uint64_t after_seq, table_each_seq each, void *context);

/* Hash all state tables (excluding LOG and the Raft part of META). All managers get the same hash
 * at the same applied index. This reads everything, so it is meant for tests and `cais status
 * --hash`. */
int table_hash(struct txn *txn, uint64_t *out);
