/*
 * Lists the shared volumes that a starting task must find on its worker, so that it fails instead
 * of starting on an empty directory.
 */
#pragma once

#include "proto/state.pb-c.h"
#include "proto/worker.pb-c.h"
#include "storage/env/env.h"

/* Fill in assignment->existing_volumes. Reads nothing if `definition` has no shared volume. */
int existing_volumes_add(struct txn *txn, const State__Task *task,
                         const Ecs__RegisterTaskDefinitionRequest *definition,
                         Worker__Assignment *assignment);
