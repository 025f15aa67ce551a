/*
 * Applies the overrides of RunTask and StartTask to a task definition. Pure.
 */
#pragma once

#include "proto/state.pb-c.h"

/* Replace cpu and memory of the task and its containers, and recompute the definition's totals.
 * overrides may be NULL; its values are copied. Returns 0, or TASK_DEFINITION_MALFORMED if a size
 * is malformed, after which the definition must not be used. */
int task_override_sizes(State__TaskDefinition *definition, const Ecs__TaskOverride *overrides);

/* Return the ARN of a task's execution role: the override's, or else the definition's, or NULL. The
 * result is borrowed. overrides may be NULL. */
const char *task_execution_role(const Ecs__RegisterTaskDefinitionRequest *definition,
                                const Ecs__TaskOverride *overrides);
