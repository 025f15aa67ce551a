/*
 * Renders the ECS resources that several operations return: clusters, tasks, services, task sets
 * and container instances.
 */
#pragma once

#include "server/api/kit/paging.h"
#include "server/api/render.h"
#include "server/model/cluster_query/query.h"

/* Create a failures[] entry. Takes ownership of `arn` and copies `reason`. */
Ecs__Failure *render_failure(char *arn, const char *reason);

/* Load the cluster that a request names; NULL means "default". The caller frees *out, even on
 * failure. An unknown cluster, or for reads a deleted one, is a ClusterNotFoundException; an
 * invalid name is an InvalidParameterException. */
int render_cluster(struct render *render, const char *name_or_arn, State__Cluster **out);

/* Load a task definition. *out is valid until the next call, and NULL if there is no such
 * definition. */
int render_definition(struct render *render, const char *family, uint32_t revision,
                      const State__TaskDefinition **out);

/* Return ECS's static name for a worker's status: "ACTIVE", "DRAINING" or "INACTIVE". */
const char *render_worker_status(State__WorkerStatus status);

/* Return the value of a container instance's attribute, or NULL. */
const char *render_attribute(const State__Worker *worker, const char *name);

/* Check whether a container instance satisfies an expression. */
int render_filter(struct txn *txn, const struct query *query, const State__Worker *worker,
                  bool *out_matches);

/* Return the launch type that a task was requested with. `worker` is NULL if it no longer
 * exists. */
Ecs__LaunchType__Value render_launch_type(const State__Task *task, const State__Worker *worker);

/* Render a task, or a service with its deployments and events, in the named cluster, with tags if
 * requested. *out stays NULL if there is no such task. Moves members out of the service's
 * record. */
int render_task(struct render *render, const char *cluster_name, uint64_t task_seq, bool tags,
                Ecs__Task **out);
/* Render the task with this id if it is in the cluster; otherwise *out stays NULL. */
int render_task_by_id(struct render *render, const State__Cluster *cluster, const char *id,
                      bool tags, Ecs__Task **out);
int render_service(struct render *render, const char *cluster_name, State__Service *record,
                   bool tags, Ecs__Service **out);

/* Render a task or container instance from the given records instead of the current ones. Both move
 * members out of `task` or `worker`. The caller frees *out. */
int render_task_as(struct render *render, const char *cluster_name, State__Task *task,
                   const State__TaskStatus *status, Ecs__Task **out);
int render_instance_as(struct render *render, const State__Cluster *cluster, State__Worker *worker,
                       const State__WorkerUsage *usage, Ecs__ContainerInstance **out);

/* Render a task set of this service. */
int render_task_set(struct render *render, const char *cluster_name, const State__Service *service,
                    const State__Deployment *record, bool tags, Ecs__TaskSet **out);

/* Adjust a rendered task set for a service that CodeDeploy deploys. Moves members out of
 * `revision`, which may be NULL. */
int render_code_deploy_set(struct render *render, const State__Service *service,
                           const State__Deployment *record, State__ServiceRevision *revision,
                           Ecs__TaskSet *set);

/* Find the deployment that is shown as primary for a service that CodeDeploy deploys
 * (ecs/deployment/traffic.h). */
int render_main_deployment(struct render *render, const State__Service *service, uint64_t *out);

enum { ECS_PAGE_VISITS = 10000 }; /* The records that one page may scan. */

/* page_open() for a listing by sequence number. Its tokens are valid only for `action` on the
 * cluster, service or namespace `owner_seq`. */
int ecs_page_open(struct page *page, struct render *render, const char *action, uint64_t owner_seq,
                  const char *token, size_t size);
