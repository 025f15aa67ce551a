/*
 * The security groups of a worker's machine. They are the value of an attribute, which
 * `cais worker --security-groups` sets and PutAttributes overrides.
 */
#pragma once

#include <stdbool.h>

#include "proto/limits/ecs.h"
#include "proto/state.pb-c.h"
#include "proto/task/task_network.h"

#define WORKER_GROUPS_ATTRIBUTE "security-groups"

struct worker_groups {
    char ids[LIMIT_SECURITY_GROUPS][sizeof DEFAULT_GROUP_ID]; /* Sorted, each once. */
    size_t count;
};

/* Read ids between commas, spaces or colons: ECS allows no comma in an attribute. False: there is
 * none, or too many, or something else. An id of AWS does not stand for the default group here,
 * since a mistyped id would then open the machine. */
bool worker_groups_parse(const char *text, struct worker_groups *out);

/* As the attribute's value. Gives. */
char *worker_groups_print(const struct worker_groups *groups);

/* A worker has none if the attribute does not parse: in 0.1.0 it could mean anything. */
void worker_groups_of(const State__Worker *worker, struct worker_groups *out);
