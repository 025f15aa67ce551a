/*
 * The steps of deploy_up() and deploy_down() that concern services.
 */
#pragma once

#include "server/cli/compose/deploy/calls.h"

/* checks.c: refuse a plan that this cluster cannot run, before anything is changed. */
void deploy_check(struct deploy *deploy);

/* placement.c: the last of those checks, which refuses what no worker can run. */
void placement_check(struct deploy *deploy);

/* rollout.c: start the services in the order of their dependencies, and wait for all. */
void deploy_roll_out(struct deploy *deploy);

/* Return whether the files give the service a health check with a test. */
bool has_own_check(const struct plan_service *service);

/* ---- services.c. `definition` is an ARN. */

#define NOWHERE     "attribute:compose.nowhere exists" /* The constraint of a daemon without tasks. */
#define STOPPED_TAG "compose:stopped" /* The number of tasks that a service had before `stop`. */

void services_list(struct deploy *deploy);

/* Return the descriptions of the service's running tasks, or NULL. */
json_t *service_tasks(struct deploy *deploy, const struct plan_service *service);

/* Create a missing service without tasks, so that its name resolves before any task starts. */
void service_prepare(struct deploy *deploy, const struct plan_service *service,
                     const char *definition);

/* Change the service if it differs from the plan. Return its primary deployment. */
const json_t *service_apply(struct deploy *deploy, const struct plan_service *service,
                            const char *definition);

/* Remove STOPPED_TAG, if the service has it. */
void service_forget_stop(struct deploy *deploy, const json_t *described);

/* Delete a list of described services, and wait until their tasks have stopped. */
void services_remove(struct deploy *deploy, json_t *services);

/* ---- jobs.c: services that run once. `definition` is a result of definition_ensure(). */

/* Return the ARN of the job's task, after starting one if needed, or NULL if it has completed. */
const char *job_start(struct deploy *deploy, const struct plan_service *service,
                      const json_t *definition);

/* Start a task of the definition with this ARN, whatever has run before. Return its ARN. */
const char *job_run(struct deploy *deploy, const struct plan_service *service,
                    const char *definition);

/* Return whether the task has succeeded, and record that. Its failure is an error. */
bool job_poll(struct deploy *deploy, const struct plan_service *service, const char *task);

/* Stop the project's running jobs, and wait for them. */
void jobs_stop(struct deploy *deploy);

/* Wait until the task has stopped, and return its description, or NULL if it is gone. */
const json_t *task_await_end(struct deploy *deploy, const char *arn);

/* Wait until the service's tasks have stopped. */
void tasks_await_end(struct deploy *deploy, const char *service);

/* ---- databases.c: services that are DB instances */

#define SERVICE_TAG "compose:service" /* Of an instance: its service's name in the file. */

/* `service_arns` lists all services of the cluster. */
void databases_list(struct deploy *deploy, json_t *service_arns);

/* Refuse a plan that would lose or hide an instance's data, or that needs more zones. */
void databases_check(struct deploy *deploy);

/* Create or change the instance. `definition` is an ARN. */
void database_apply(struct deploy *deploy, const struct plan_service *service,
                    const char *definition);

/* Return NULL if the instance is available, after giving it the service's name, or else what it
 * does. Its failure is an error. */
const char *database_poll(struct deploy *deploy, const struct plan_service *service);

/* Restart the members of a described instance, and wait until it is available again. */
void database_restart(struct deploy *deploy, const json_t *described);

/* Finish the deletions that have begun. `with_named` also deletes the instances that the files
 * name. Return the others that the plan lacks. */
json_t *databases_remove(struct deploy *deploy, bool with_named);

/* Return a described instance's first StatusInfo of this type, or NULL. */
json_t *database_info(const json_t *described, const char *type);

/* ---- kept_volumes.c: the volumes for images' VOLUME paths */

/* Add those that the services had before to the plan. */
void kept_volumes_recall(struct deploy *deploy);

/* After that, refuse to replace them with empty ones because a service gets several replicas, and
 * warn of any other path that loses its volume. */
void kept_volumes_check(struct deploy *deploy);

/* If a task of this definition waits for other ones, change the plan, and return true. */
bool kept_volumes_discover(struct deploy *deploy, struct plan_service *service,
                           const char *definition);

/* Stop the named services that have anonymous volumes, and delete those. */
void kept_volumes_renew(struct deploy *deploy);

/* Add all of the project's anonymous volumes to a set. */
void kept_volumes_list(struct deploy *deploy, json_t *names);

/* ---- volume_owners.c */

/* Refuse to mount somebody else's volume under a name that the files do not spell out. `volumes` is
 * from volumes_list(). */
void volumes_check_owners(struct deploy *deploy, json_t *volumes);

/* Remove the volumes that may be somebody else's from a set, with a warning. Call it while the
 * project still has its task definitions. */
void volumes_spare_others(struct deploy *deploy, json_t *names);

/* ---- volumes.c */

json_t *volumes_list(struct deploy *deploy);

/* `described` is an item of that list, or NULL. */
bool volume_is_in_pool(const json_t *described);

/* Create or move the volumes that have POOL_KEY, and wait until they are where it says. */
void volumes_place(struct deploy *deploy);

/* Return the copy of a volume that holds the service, or NULL if there is none yet. */
const json_t *volumes_home(struct project *project, json_t *volumes,
                           const struct plan_service *service);

/* Refuse volumes on different workers that services link, since one of those could not start. */
void volumes_check_together(struct deploy *deploy, json_t *volumes);

void volumes_remove(struct deploy *deploy, json_t *names);

/* Warn of each volume that is not among `volumes`, but that can be brought back. */
void volumes_note_deleted(struct deploy *deploy, json_t *volumes);
