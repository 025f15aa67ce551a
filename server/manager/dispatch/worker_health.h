/*
 * Tracks whether workers are able to start tasks. Each reports that in every Pull. Only changes are
 * proposed, so that every manager, including the next leader, knows.
 */
#pragma once

#include "server/manager/dispatch/dispatch.h"

/* Record what prevents this worker from starting tasks, or "" if nothing does. Proposed at most
 * once every few seconds per worker. */
void health_record(struct dispatch *dispatch, struct session *session, const char *impairment);

/* Mark the worker as impaired, because its machine answers and its agent does not. Operators then
 * see that, and new tasks avoid it. The agent's next Pull replaces the mark. */
void health_record_agent_silent(struct dispatch *dispatch, struct session *session);
bool health_is_agent_silent(const struct session *session);
