/*
 * The attributes of a container instance: names, with or without values.
 *
 * The worker registers some, and users add others with PutAttributes; if both use the same name,
 * the user's value wins. Only Cais sets names that start with ecs. or cais.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "proto/state.pb-c.h"
#include "server/model/cluster_query/query.h"

/* Return all attributes of a worker, sorted by name (strcmp) and without duplicates, as
 * query_subject needs them. The caller frees the array; names and values belong to the worker. */
struct query_attribute *attributes_of(const State__Worker *worker, size_t *out_count);
/* Like attributes_of(), with one extra attribute whose strings are borrowed from the caller. */
struct query_attribute *attributes_with(const State__Worker *worker,
                                        const struct query_attribute *more, size_t *out_count);

/* Return the effective attribute with this name, borrowed from the worker, or NULL. */
const Ecs__Attribute *attribute_find(const State__Worker *worker, const char *name);

/* Whether ECS accepts this name, or value. */
bool attribute_name_is_valid(const char *name);
bool attribute_value_is_valid(const char *value);

bool attribute_is_built_in(const char *name);
