/*
 * The standing orders with which workers keep standby copies (volume.StandbyOrder).
 */
#pragma once

#include "server/api/volumes/tables.h"

/* Add the worker's orders as a source and as a target, and set response->keeps_standbys. */
int standby_orders_of_worker(struct txn *txn, uint64_t worker_seq, Volume__SyncResponse *response);

/* Get the port on which the worker receives the volume's states, or 0 if it must not get any now.
 */
int standby_target_port(struct txn *txn, const Volume__Volume *volume, uint32_t *out);
