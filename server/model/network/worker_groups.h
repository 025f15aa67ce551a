/*
 * The security groups of a worker's machine. They are the value of an attribute, which
 * `cais worker --security-groups` sets and PutAttributes overrides.
 */
#pragma once

#include <stdbool.h>

#include "proto/limits/ecs.h"
#include "proto/state.pb-c.h"
#include "server/model/task/task_network.h"

#define WORKER_GROUPS_ATTRIBUTE "security-groups"

struct worker_groups {
    char ids[LIMIT_SECURITY_GROUPS][sizeof DEFAULT_GROUP_ID]; /* Sorted, without duplicates. */
    size_t count;
};

/* Parse ids separated by commas, spaces or colons (ECS allows no comma in an attribute). Returns
 * false if there are no ids, too many, or an invalid one. An AWS id does not mean the default group
 * here, because a mistyped id would then expose the machine. */
bool worker_groups_parse(const char *text, struct worker_groups *out);

/* Format the groups as the attribute's value. The caller frees the result. */
char *worker_groups_print(const struct worker_groups *groups);

/* Get a worker's groups. It has none if the attribute does not parse, because in 0.1.0 the
 * attribute could mean anything. */
void worker_groups_of(const State__Worker *worker, struct worker_groups *out);
