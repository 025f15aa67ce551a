/*
 * The attachments of a worker's tasks, from their orders until they are forgotten. They determine
 * the worker's part of the network map.
 */
#pragma once

#include "proto/worker.pb-c.h"
#include "server/model/network/map_needs.h"

/* Initialize to all zeroes. */
struct map_tasks {
    char **ids;
    Network__Attachment **attachments; /* NULL for a bridge task. */
    size_t count;
    bool uses_connect;           /* A task has been a client of Service Connect. */
    bool has_added, has_removed; /* The reader clears these. */
};

void map_tasks_fini(struct map_tasks *tasks);

/* Add a task if it has a network of its own. Copies what it needs. Both accept NULL `tasks`. */
void map_tasks_add(struct map_tasks *tasks, const Worker__Assignment *assignment,
                   const Ecs__RegisterTaskDefinitionRequest *definition);
void map_tasks_remove(struct map_tasks *tasks, const char *task_id);
