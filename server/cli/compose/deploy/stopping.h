/*
 * Stops and starts a project's ECS services, and changes nothing else of them. `service` is a name
 * in the file, and must have an ECS service.
 *
 * A stopped service has no tasks, and remembers their number in a tag. A stopped daemon has a
 * constraint that no worker meets.
 */
#pragma once

#include "server/cli/compose/deploy/calls.h"

/* Refuse to stop a service whose only task has data that Docker would keep and that ends with it.
 */
void service_check_stop(struct deploy *deploy, const char *service);

/* Refuse the same loss for the planned services whose definition has no RULES_TAG. Such a one keeps
 * anonymous volumes in its task, which `up` is about to replace. */
void services_check_upgrade(struct deploy *deploy);

/* Begin to stop the service. Return false if it was stopped already. */
bool service_stop(struct deploy *deploy, const char *service);

/* Begin to start a service that was stopped, and return whether it was. With `even_if_ended`, that
 * includes one whose programs have ended. */
bool service_start(struct deploy *deploy, const char *service, bool even_if_ended);

/* Wait until the service's tasks run, and perhaps until they are healthy. */
void service_await_start(struct deploy *deploy, const char *service, bool until_healthy);
