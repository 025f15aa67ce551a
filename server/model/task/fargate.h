/*
 * Checks whether a task definition is for Fargate, and has one of the sizes that it accepts.
 */
#pragma once

#include <stdbool.h>

#include "proto/ecs.pb-c.h"

/* Return whether requiresCompatibilities has FARGATE. */
bool fargate_is_required(const Ecs__RegisterTaskDefinitionRequest *spec);

/* `cpu` and `memory` are the strings in the task definition, or NULL if not given. */
bool fargate_accepts(const char *cpu, const char *memory);
