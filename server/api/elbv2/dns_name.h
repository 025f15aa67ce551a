/*
 * Finds a load balancer by its DNS name.
 */
#pragma once

#include "server/api/elbv2/tables.h"

/* Like table_get(). `name` has no trailing dot, and its case is ignored. */
int balancer_by_dns_name(struct txn *txn, const char *name, State__LoadBalancer **out);
