/*
 * Empties a worker before its machine goes down, and has it activated when it is back.
 *
 *   resume ──> running ──> move ──> stop ──> stop locally ──> linger ──> done
 *
 * `resume`, `move` and `stop` poll the leader (proto/shutdown.proto). Every phase of a shutdown has
 * a time limit, and those that need a leader are skipped if none responds.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>
#include <uv.h>

#include "server/worker/session/worker_core.h"

struct shutdown;

/* Borrows `link` and `core` until shutdown_close(), which accepts NULL. */
struct shutdown *shutdown_open(uv_loop_t *loop, struct manager_link *link,
                               struct worker_core *core);
void shutdown_close(struct shutdown *shutdown);

/* Call on each turn. `serves`: the worker's load balancer node, if it is one, may be named in DNS
 * again. */
void shutdown_turn(struct shutdown *shutdown, bool is_registered, bool serves);

/* Start the shutdown, and give tasks `timeout_ms` to move. Call it once. done() must close the
 * worker. */
void shutdown_start(struct shutdown *shutdown, uint64_t timeout_ms, void (*done)(void *context),
                    void *context);

/* Stop the tasks of a worker that has no leader any more, however long that takes. This replaces a
 * shutdown that has started. */
void shutdown_leave(struct shutdown *shutdown, void (*done)(void *context), void *context);
bool shutdown_has_started(const struct shutdown *shutdown);
