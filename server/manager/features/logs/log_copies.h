/*
 * Gives each log line a second copy if it lacks one (proto/log_copies.proto).
 *
 * Every manager goes through its finished files once. It sends the ids of their lines to the other
 * managers, and then the lines that none of them has to one of them, in another zone if it can. It
 * starts again from its first file when a store that it has relied on is lost.
 */
#pragma once

#include "server/manager/controllers/controller.h"
#include "server/manager/features/logs/log_service.h"

enum { LOG_COPIES_LEVEL = 5 }; /* Below it, some managers may not report the lines they have. */

/* Let the copier run, or pause it. Callable from any thread. Accepts NULL. */
void log_copies_enable(struct log_service *service, bool has_peers);

/* Return the controller, which borrows `service`. The caller frees it. */
struct controller *log_copier_new(struct log_service *service);

/* Handles another manager's copier. The context is the log service, or NULL. */
peer_query_handler log_copies_answer;
