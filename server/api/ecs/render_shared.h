/*
 * Renders the resources of ECS that several operations show: clusters, tasks, services, task sets
 * and container instances.
 */
#pragma once

#include "server/api/render.h"

/* A failures[] entry. Takes arn; copies reason. */
Ecs__Failure *render_failure(char *arn, const char *reason);

/* The cluster a request names (NULL: "default"); gives *out, on failure too. An unknown one, or for
 * reads a deleted one, is a ClusterNotFoundException, one that is no name an
 * InvalidParameterException. */
int render_cluster(struct render *render, const char *asked, State__Cluster **out);

/* A task definition; *out is borrowed until the next such call, and NULL if there is none. */
int render_definition(struct render *render, const char *family, uint32_t revision,
                      const State__TaskDefinition **out);

/* A worker's status as ECS calls it: "ACTIVE", "DRAINING" or "INACTIVE". Static. */
const char *render_worker_status(State__WorkerStatus status);

/* The value of a container instance's attribute, or NULL. */
const char *render_attribute(const State__Worker *worker, const char *name);

/* Does a container instance satisfy an expression? */
int render_filter(struct txn *txn, const struct query *query, const State__Worker *worker,
                  bool *out_fits);

/* How a task was asked to run, as ECS calls it; worker: NULL if it is gone. */
Ecs__LaunchType__Value render_launch_type(const State__Task *task, const State__Worker *worker);

/* A task, and a service with its deployments and events, of the cluster of this name; with its
 * tags if asked for. *out stays NULL if there is no such task. Takes the service's record apart. */
int render_task(struct render *render, const char *cluster_name, uint64_t task_seq, bool tags,
                Ecs__Task **out);
int render_service(struct render *render, const char *cluster_name, State__Service *record,
                   bool tags, Ecs__Service **out);

/* A task and a container instance as they were when they had these records. Each takes
 * the first record apart, and gives *out. */
int render_task_as(struct render *render, const char *cluster_name, State__Task *task,
                   const State__TaskStatus *status, Ecs__Task **out);
int render_instance_as(struct render *render, const State__Cluster *cluster, State__Worker *worker,
                       const State__WorkerUsage *usage, Ecs__ContainerInstance **out);

/* A task set of this service. */
int render_task_set(struct render *render, const char *cluster_name, const State__Service *service,
                    const State__Deployment *record, bool tags, Ecs__TaskSet **out);

/* The same of a service that CodeDeploy deploys: change what is otherwise there. Takes the revision
 * apart, which may be NULL. */
int render_code_deploy_set(struct render *render, const State__Service *service,
                           const State__Deployment *record, State__ServiceRevision *revision,
                           Ecs__TaskSet *set);

/* The deployment that counts as that of a service which CodeDeploy deploys
 * (ecs/deployment/traffic.h). */
int render_main_deployment(struct render *render, const State__Service *service, uint64_t *out);
