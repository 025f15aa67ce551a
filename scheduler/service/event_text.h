/*
 * The text of service events and stop reasons, as in ECS. The caller frees each result.
 */
#pragma once

#include "scheduler/placement/place.h"

char *event_unplaced(const char *service, const struct place_result *result);
char *event_stuck(const char *service);
char *event_one_writer(const char *service);
char *event_completed(const char *service, const char *deployment_id);
char *event_steady(const char *service);

/* Stop reasons. */
char *event_scaling(const char *deployment_id);
char *event_emptying(enum view_emptying why);

/* The stopped reason of a task whose volume a job has locked. */
char *event_locked(const char *volume);
