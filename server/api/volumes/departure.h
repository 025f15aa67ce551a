/*
 * Keeps a worker from leaving its cluster with a volume's data, unless the request accepts that.
 * Copies are not kept in sync, so each usable one is the last of its data.
 *
 * The leader checks a request before it enters the log.
 */
#pragma once

#include "proto/command.pb-c.h"
#include "storage/env/env.h"

/* Set *out_problem, which the caller frees, if a valid RemoveWorker or DeregisterContainerInstance
 * request must be refused. Accepts any other request. */
int departure_check(struct txn *txn, const ProtobufCMessage *request,
                    Command__Problem **out_problem);
