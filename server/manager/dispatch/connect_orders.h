/*
 * Adds what a task's Service Connect proxy needs to the order that starts the task.
 */
#pragma once

#include "proto/state.pb-c.h"
#include "proto/worker.pb-c.h"
#include "storage/env/env.h"

/* Add the current endpoints of the namespace of the task's revision, if it has a namespace. */
int connect_orders_add(struct txn *txn, const State__ServiceRevision *revision,
                       Worker__Assignment *assignment);
