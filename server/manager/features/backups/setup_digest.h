/*
 * A digest of the part of the state that users would miss after a restore: what they have created
 * and configured, and where their data is. It stays the same while tasks, messages and backups of
 * volumes come and go.
 */
#pragma once

#include <stdint.h>

#include "storage/databases.h"

/* Continue *digest with one table. A table that this module does not know counts as a whole. */
int setup_digest_add(struct txn *txn, enum table table, uint64_t *digest);
