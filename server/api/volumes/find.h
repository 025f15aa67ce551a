/*
 * Finds the volume that an operator's request names. For apply and for renderers:
 *
 *     r = volume_find(a->txn, request->name, request->cluster, &volume, &a->result->problem);
 *     if (r != 0)
 *         return r > 0 ? APPLY_REFUSED : err_up(r);
 */
#pragma once

#include "proto/command.pb-c.h"
#include "server/api/volumes/tables.h"

/* Get the volume, which the caller frees. `cluster` is a name; NULL or "" selects the only cluster
 * that has such a volume. Any input is accepted.
 *
 * Otherwise set *out_problem, which the caller frees, and return TABLE_ABSENT if there is no such
 * volume, or TABLE_SEVERAL if several clusters have one. */
int volume_find(struct txn *txn, const char *name, const char *cluster, Volume__Volume **out,
                Command__Problem **out_problem);
