/*
 * What a service's tasks demand of a worker.
 *
 * A *need* is one condition: a cluster `query`, and a `text` that completes "no worker ...". If the
 * file asks for it, it has that `key`. If a setting of a worker meets it, it has the `setting`, and
 * perhaps an `item` of its list.
 */
#pragma once

#include "server/cli/compose/project.h"

/* Return the `needs` of a task definition and its ECS service, planned or described, and the
 * `amounts` that each task reserves, by the names of a worker's resources. Return NULL if the
 * definition is invalid. */
json_t *demand_of(struct project *project, json_t *definition, const json_t *service);
