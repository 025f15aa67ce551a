/*
 * ECS's tables, for the resource kit. The typed reads that other APIs and the manager share are in
 * state/tables.h. A record that has indexes is added and removed through state/tables_write.h.
 */
#pragma once

#include "server/api/kit/table.h"
#include "server/api/render.h"

RECORD(CapacityProvider, capacity_provider);

/* By seq. */
extern const struct record_table cluster_table, cluster_count_table, ecs_service_table,
    worker_table, worker_usage_table, ecs_task_table, task_group_table, task_status_table;
/* By the service's seq, and then the deployment's seq or the event's number. */
extern const struct record_table ecs_deployment_table, service_revision_table,
    service_deployment_table, service_event_table;
extern const struct record_table capacity_provider_table; /* By name. */
extern const struct record_table task_definition_table;   /* By task_definition_key(). */
extern const struct record_table run_task_token_table;    /* See state/client_tokens.c. */

/* ---- task definitions */

/* Keys are ordered by family, then by revision. An invalid family gives the empty key. */
struct key task_definition_key(const char *family, uint32_t revision);

/* Walk, in name order, the task definition families that start with `prefix` and sort after
 * `after`, which must be "" or start with `prefix` too. `active` is true if the family has an
 * ACTIVE revision. */
int table_families(struct txn *txn, const char *prefix, const char *after,
                   int (*each)(void *context, const char *family, bool active), void *context);

/* Get the definition of the service's primary deployment. It may have neither. */
int table_service_definition(struct txn *txn, const State__Service *service,
                             State__TaskDefinition **out);

/* ---- rollouts; `table` is service_revision_table or service_deployment_table */

/* Scan a service's records, newest first. */
struct scan scan_rollouts(struct txn *txn, const struct record_table *table, uint64_t service_seq);
/* Like table_get(), for the service's newest record with this deployment id, or with any id if it
 * is NULL. */
int table_newest_rollout(struct txn *txn, const struct record_table *table, uint64_t service_seq,
                         const char *deployment_id, void *out);

/* ---- workers */

/* Like table_all_workers(), but only for workers whose packed record contains `text`. The others
 * are not unpacked. */
int table_workers_containing(struct txn *txn, const char *text, table_each_seq each, void *context);
/* Check whether managed scaling may remove the worker: all of its tasks that are not STOPPED belong
 * to daemon services, and none of its volumes holds a service. */
int worker_is_idle(struct txn *txn, const State__Worker *worker, bool *out);

/* Return whether the deployment may start no tasks (state.Service.withheld_definitions). */
bool deployment_is_withheld(const State__Service *service, const State__Deployment *deployment);
