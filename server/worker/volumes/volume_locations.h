/*
 * Finds the host locations that a task can write to through its volumes. Creates nothing.
 *
 *   host.sourcePath     what it resolves to (mounts.h)
 *   scope shared        DIR/volumes/NAME, with the name from volume_stored_name()
 *   all others          none: they are private to the task, or shared by all workers
 *
 * readOnly mount points are ignored. volumesFrom adds nothing, because the container that it names
 * is already counted. A plain process can write wherever its user may, so its definition's
 * workingDirectory is counted instead.
 */
#pragma once

#include <stdbool.h>

#include "proto/ecs.pb-c.h"
#include "server/worker/volumes/locations.h"

/* member_name is "" for a task that is not a member. `dir` is the worker's directory. */
void volume_locations(const Ecs__RegisterTaskDefinitionRequest *definition, const char *member_name,
                      const char *dir, bool as_processes, struct locations *out);
