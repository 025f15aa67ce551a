/*
 * The table of log groups, keyed by name.
 */
#pragma once

#include "server/api/kit/resource.h"

RECORD(LogGroup, log_group);

extern const struct record_table log_group_table;
extern const struct api_resource log_group_kind; /* Found by name; see log_group_of() for ARNs. */
