/*
 * Typed reads of scalable targets and their policies, one record per scaled service. See
 * state/tables.h for the conventions.
 */
#pragma once

#include "server/api/state/tables.h"

/* Get the scalable target of a service. */
int table_scaling(struct txn *txn, uint64_t service_seq, State__Scaling **out);
/* Iterate in order of service sequence number. */
int table_scalings(struct txn *txn, uint64_t after_service_seq,
                   int (*each)(void *context, const State__Scaling *scaling), void *context);
