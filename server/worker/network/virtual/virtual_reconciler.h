/*
 * Keeps the translation of virtual addresses in all of a worker's tasks in sync with the map.
 */
#pragma once

#include "server/worker/network/map/map_watch.h"

/* Copies `dir`, the worker's directory. */
struct map_reconciler virtual_reconciler(const char *dir);
