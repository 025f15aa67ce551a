/*
 * Resolves a name of a Route 53 hosted zone. The managers answer for the task's VPC. If a CNAME or
 * a delegation leads out of the cluster, the host's servers resolve the rest, since C libraries
 * expect a complete answer.
 */
#pragma once

#include <uv.h>

#include "server/worker/network/names/cluster_names.h"
#include "server/worker/network/names/name_sources.h"

/* Answer the request, now or later. Borrows the other arguments until then. */
void hosted_names_resolve(uv_loop_t *loop, struct cluster_names *cluster,
                          struct name_sources *sources, struct name_request *request);
