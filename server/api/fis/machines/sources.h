/*
 * The parameter `sources` of the network's actions: a list of IPv4 addresses, CIDR blocks, zones,
 * or ALL.
 */
#pragma once

#include <stdbool.h>

#include "proto/impair.pb-c.h"
#include "storage/env/env.h"

enum { SOURCE_BLOCKS_MAX = 256 };

bool sources_are_valid(const char *list);

/* Add a valid list to the peers of a fault on the heap. A zone stands for the addresses that its
 * workers and their tasks have now, and a block also for the tasks of the subnets that it covers.
 * If that cannot be done, *out_problem is given a sentence. */
int sources_add(struct txn *txn, const char *list, Impair__Packets *packets, char **out_problem);
