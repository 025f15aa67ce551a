/*
 * The steps of migrations.c, with a file for each level.
 */
#pragma once

#include "server/api/state/apply_internal.h"
#include "server/api/state/timers.h"

/* ---- level_2.c */

/* Make running tasks members of the network map. From then on the map's version is nonzero, which
 * tells workers that subnets are assigned centrally. */
int start_network_map(struct apply *a);

/* ---- level_3.c */

int index_composite_alarms(struct apply *a);
int index_references(struct apply *a);

/* Convert tasks to the compact layout (ecs/task/layout/records.h, lists.h). Each TIMER_TASKS
 * converts a few hundred, newest first. In between, every task can be read and changed in the form
 * that it has. */
int task_migration_begin(struct apply *a);
int task_migration_resume(struct apply *a, const struct state_timer *timer);

/* ---- outside_clients.c */

/* Write a setting, unless that or one of `others` has a value in the cluster or on a manager. */
int set_unless_chosen(struct apply *a, const char *name, const char *value,
                      const char *const *others);

int keep_dns_for_namespaces(struct apply *a);
int keep_dns_for_balancers(struct apply *a);
int keep_http_for_receivers(struct apply *a);
int keep_http_for_service(struct apply *a, const void *record);

/* ---- level_5_repositories.c */

int keep_repositories_encryption(struct apply *a);

/* ---- level_5.c */

int store_open_default_group(struct apply *a);
int unmark_load_balancers(struct apply *a);
int unmark_certificates(struct apply *a);
int tag_classless_db_instances(struct apply *a);
int migrate_service(struct apply *a, const void *record);
int migrate_cluster(struct apply *a, const void *record);

/* ---- level_5_overlay.c */

int encrypt_tasks_when_ready(struct apply *a);
