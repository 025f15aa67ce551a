/*
 * Operators' sessions on the leader, between the operators' streams (byte_stream.h) and the
 * workers. A follower handles only requests about its own machine.
 *
 *   READING_REQUEST ──request read──> WAITING ──worker listens──> CONNECTED ──> closed
 *
 * A session buffers only one piece in each direction. Runs on the worker RPC thread.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "server/base/scope.h"
#include "server/manager/remote/byte_stream.h"
#include "server/manager/remote/session_relay.h"
#include "server/manager/remote/usage.h"
#include "server/net/grpc/grpc_server.h"
#include "storage/env/env.h"

struct remote_sessions;

enum remote_sessions_limit {
    REMOTE_SESSIONS_MAX = 64,       /* Concurrent sessions. */
    REMOTE_SESSIONS_PER_WORKER = 5, /* Each uses two of the LIMIT_RPC_STREAMS calls. */
    ASK_LISTEN_MS = 5000,           /* How long to wait for a worker's Listen. */
    /* A worker with a session counts as gone after this long without a call. */
    ASK_SILENT_MS = 10000,
    REMOTE_SESSIONS_TICK_MS = 1000,
    ASK_SWEEP_MS = 60000, /* Interval for dropping workers that are gone. */

    /* Workers report their tasks' usage every ten seconds, or every two while someone is watching;
     * but no more than a thousand workers report per second. */
    ASK_MEASURE_MS = 10000,
    ASK_MEASURE_WATCHED_MS = 2000,
    ASK_WATCHED_MS = 30000, /* Someone counts as watching for this long after their last request. */
};

struct remote_sessions_config {
    uv_loop_t *loop;                /* All are borrowed until remote_sessions_free(). */
    struct env *env;                /* The tables. */
    struct usages *usages;          /* Receives workers' measurements. */
    struct live_managers *managers; /* For the ports that workers check. May be NULL. */
    struct relays *relays;          /* To the other `managers`. */
    uint64_t self;                  /* This manager's id. */
    const char *reboot_command;     /* May be NULL. */
    uint16_t probe_port; /* For the ports that workers check; 0 if there are no probes. */
    bool (*is_leader)(void *context);
    /* Return the time by which workers judge their clocks, or 0 if it is in doubt. */
    uint64_t (*cluster_time_ms)(void *context);
    void *context;
};

struct remote_sessions *remote_sessions_new(const struct remote_sessions_config *config);

/* End every session and answer every call. */
void remote_sessions_free(struct remote_sessions *sessions);

/* Start an operator's session. Takes ownership of `stream`. */
void remote_sessions_begin(struct remote_sessions *sessions, struct byte_stream *stream,
                           uint64_t now_ms);

/* Handle a worker's call and take ownership of it, or return false if `path` belongs to another
 * handler. */
bool remote_sessions_handle(struct remote_sessions *sessions, struct grpc_call *call,
                            const char *path, struct bytes message, uint64_t now_ms);

/* End the sessions whose worker is gone. Call this every REMOTE_SESSIONS_TICK_MS. */
void remote_sessions_tick(struct remote_sessions *sessions, uint64_t now_ms);

/* Send the operator this error instead of a response, and close. Takes ownership of `stream`. */
void remote_refuse(struct byte_stream *stream, const char *problem);

SCOPED(struct remote_sessions *, remote_sessions_free);
