/*
 * Tracks whether workers are able to start tasks. Each reports that in every Pull. Only changes are
 * proposed, so that every manager, including the next leader, knows.
 */
#pragma once

#include "server/manager/consensus/core/core_internal.h"

/* Record what prevents this worker from starting tasks, or "" if nothing does. Proposed at most
 * once every few seconds per worker. */
void health_record(struct core *core, struct session *session, const char *impairment);
