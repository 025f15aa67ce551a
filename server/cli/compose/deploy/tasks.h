/*
 * Finds the running tasks of a project's services, jobs and DB instances. `service` is a name in
 * the file.
 */
#pragma once

#include "server/cli/compose/deploy/calls.h"

/* Return the descriptions of the tasks that are not being stopped, oldest first. */
json_t *deploy_tasks(struct deploy *deploy, const char *service);

/* Return the running task with this index, which counts from 1. For 0, return the first, or a DB
 * instance's primary. If there is none, add an error and return NULL. */
const json_t *deploy_task_find(struct deploy *deploy, const char *service, unsigned index);

/* Return the name of the service's container, or NULL for a DB instance. */
const char *deploy_container_name(struct deploy *deploy, const char *service);

bool task_is_running(const json_t *task);
