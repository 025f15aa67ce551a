/*
 * Typed reads of log groups. The conventions are in state/tables.h.
 */
#pragma once

#include "server/api/render.h"

RECORD(LogGroup, log_group);

int table_log_group(struct txn *txn, const char *name, State__LogGroup **out);
/* Walk the groups after `after_name`, in ASCII order of name. */
int table_log_groups(struct txn *txn, const char *after_name,
                     int (*each)(void *context, const State__LogGroup *record), void *context);
