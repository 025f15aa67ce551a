/*
 * The parts of GetOverview. Each reads every service or worker once, and only the tasks that it
 * lists.
 */
#pragma once

#include <string.h>

#include "proto/operator.pb-c.h"
#include "server/api/render.h"

int summarize_zones(struct txn *txn, const Operator__GetOverviewRequest *request,
                    Operator__GetOverviewResponse *response);

/* Return whether a name contains a request's `match`, ignoring case. A NULL `match` matches
 * everything. */
static inline bool summary_matches(const char *name, const char *match)
{
    return !match || strcasestr(name, match);
}

/* Get a cluster's name. *cached is the last cluster read, or NULL. The caller frees *cached and
 * *out. */
int summary_cluster(struct txn *txn, uint64_t cluster_seq, State__Cluster **cached, char **out);
