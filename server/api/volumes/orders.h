/*
 * A worker's part in the jobs that are in progress.
 *
 * Both workers of a job have an order in every step, so that they keep its temporary files. Each
 * has a record of a copy for as long as the job lasts, so the index of a worker's copies also finds
 * its jobs.
 */
#pragma once

#include "server/api/volumes/tables.h"

/* Append the worker's orders to response->orders, in the order of their volumes. They may contain
 * secrets. This costs one seek, and one read for each volume that the worker has. */
int volume_orders_of_worker(struct txn *txn, uint64_t worker_seq, Volume__SyncResponse *response);

/* Set the order's secret_value. A secret that was deleted leaves it empty, and the step fails. */
int volume_order_add_secret(struct txn *txn, const char *secret, Volume__Order *order);
