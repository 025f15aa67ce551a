/*
 * The attachments of a worker's tasks, from their orders until they are forgotten. They determine
 * the worker's part of the network map. Their fixed host ports are reported to the other workers.
 */
#pragma once

#include "proto/worker.pb-c.h"
#include "server/model/network/map_needs.h"
#include "server/model/network/port_ranges.h"

/* Initialize to all zeroes. */
struct map_tasks {
    char **ids;
    Network__Attachment **attachments; /* NULL for a bridge or host task. */
    size_t count;
    bool uses_connect;           /* A task has been a client of Service Connect. */
    bool has_added, has_removed; /* The reader clears these. */

    /* The tasks that have fixed host ports. */
    struct task_ports {
        char *id;
        struct port_ranges ports;
    } * published;
    size_t published_count;
    bool has_changed_ports; /* The reader clears this too. */
};

void map_tasks_fini(struct map_tasks *tasks);

/* Add a task. Copies what it needs. Both accept NULL `tasks`. */
void map_tasks_add(struct map_tasks *tasks, const Worker__Assignment *assignment,
                   const Ecs__RegisterTaskDefinitionRequest *definition);
void map_tasks_remove(struct map_tasks *tasks, const char *task_id);

/* Return the fixed host ports of all tasks. The caller frees the result. */
struct port_ranges map_tasks_ports(const struct map_tasks *tasks);
