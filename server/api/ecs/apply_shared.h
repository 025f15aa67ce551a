/*
 * What all of ECS's commands use. Tasks, services, deployments and Service Connect each have an
 * apply.h in their folder.
 */
#pragma once

#include "server/api/render.h"
#include "server/api/state/record_cache.h"

/* ---- looking up what a request names (apply_shared.c); these refuse as ECS does */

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

/* ---- results */

/* These copy their arguments. */
void apply_result_task(struct apply *a, const char *task_id);
void apply_result_failure(struct apply *a, const char *arn, const char *reason, const char *detail);

/* ---- state change log (state/state_changes_write.c) */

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

/* ---- clusters */

/* Create a cluster with this name (cluster/apply_cluster.c). The request is borrowed and may be
 * NULL. */
int cluster_create(struct apply *a, const char *name, const Ecs__CreateClusterRequest *request,
                   uint64_t *out_seq);
/* Create a cluster for an Auto Scaling group's workers, unless it exists. Stacks may wait for the
 * instances before they call CreateCluster, which then takes the cluster over. */
int cluster_create_implicit(struct apply *a, const char *name);
/* Delete such a cluster if it is empty and was not taken over. */
int cluster_delete_implicit(struct apply *a, const char *name);
