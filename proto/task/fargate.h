/*
 * Checks whether a task definition has one of the sizes that Fargate accepts.
 */
#pragma once

#include <stdbool.h>

/* `cpu` and `memory` are the strings in the task definition, or NULL if not given. */
bool fargate_accepts(const char *cpu, const char *memory);
