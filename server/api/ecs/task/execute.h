/*
 * ECS ExecuteCommand. It stores nothing: the session's token is an encrypted ask.Ticket with the
 * authorized command, which any manager can open. The stream's URL has a ticket without a command,
 * so that strangers cannot occupy sessions, and a logged URL runs nothing.
 */
#pragma once

#include <stdbool.h>

#include "proto/ask.pb-c.h"
#include "proto/state.pb-c.h"

#define EXECUTE_PATH "/cais/session"
#define EXECUTE_URI  EXECUTE_PATH "?ticket="

/* Return whether a ticket is valid now. Unless `out` is NULL, *out is then its command or NULL,
 * which the caller frees. */
bool execute_ticket_open(const State__Settings *settings, const char *text, uint64_t now_ms,
                         Ask__Question **out);
