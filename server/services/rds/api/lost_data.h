/*
 * Finds out whether only a backup can bring an instance's data back.
 */
#pragma once

#include "server/services/rds/api/parts.h"

/* Get whether the instance has had data, and no worker that could still return has it. */
int db_has_lost_data(struct txn *txn, const Database__Instance *instance, bool *out);
