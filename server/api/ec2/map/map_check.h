/*
 * Checks the network map's tables (map.h) against the tables that they are derived from.
 */
#pragma once

#include "server/api/state/tables_check_internal.h"

int check_map(struct tables_check *c);
