/*
 * Refuses targets at loopback and link-local addresses, as AWS does.
 *
 * A node would forward anyone's requests to the programs of its machine that trust local callers,
 * or to a cloud's instance metadata. Only a lab's tasks have such addresses.
 */
#pragma once

#include "proto/command.pb-c.h"
#include "server/model/doctor/findings.h"
#include "storage/env/env.h"

/* Return NULL if the request registers no such target, or else a problem that the caller frees. */
Command__Problem *local_target_problem(const ProtobufCMessage *request);

/* Report such targets that an earlier release has registered. */
int inspect_local_targets(struct txn *txn, Operator__Inspection *inspection);
