/*
 * The operator of a simulated cluster. It sends one request about managers at a time to the leader,
 * and never retries.
 */
#pragma once

#include "server/base/scope.h"
#include "tests/sim/net.h"

struct operate;

struct operate *operate_new(struct sim *sim, struct net *net, const char *zone);
void operate_free(struct operate *operate); /* Accepts NULL. */

/* Send an action of operator.proto about the manager called `name` to `host`. Only
 * DemoteManager can be forced. */
void operate_request(struct operate *operate, const char *action, const char *name, bool force,
                     size_t host);
