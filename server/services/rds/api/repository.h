/*
 * Where new snapshots and archives go: to the setting rds-backups, or else to the off-site place,
 * or else to the vault (docs/dev/rds.md#the-vault).
 */
#pragma once

#include "storage/env/env.h"

/* *out stays NULL if the cluster's level has no vault, and no repository is set. The caller frees
 * it. */
int db_repository_find(struct txn *txn, char **out);
