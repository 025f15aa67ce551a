/*
 * Edits the log of a manager that is not running, and is the only member of its cluster.
 */
#pragma once

#include <stdbool.h>

#include "server/base/bytes.h"

struct txn;

/* Trim the log to the entries that are not applied yet, so that new members get a snapshot. Of
 * those, the commands for which is_void() returns true will not be applied. */
int raft_tail_rewrite(struct txn *txn, bool (*is_void)(struct bytes command));
