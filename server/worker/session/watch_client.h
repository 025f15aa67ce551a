/*
 * The worker's side of a long poll outside the session; the other side is
 * manager/dispatch/watch_server.h.
 *
 * A watch client makes the calls, unpacks their responses, backs off after a failure, and starts
 * afresh when the worker has registered again. Its owner builds the requests, and calls when the
 * state is WATCH_DUE. It may also call earlier to report something: the new call then replaces the
 * pending one. Failures are not logged, because the session reports them.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>
#include <uv.h>

#include "server/worker/session/manager_link.h"

struct watch_client;

enum watch_state {
    WATCH_OFFLINE, /* The worker is not registered. */
    WATCH_DUE,
    WATCH_PENDING, /* The last call has not ended. */
    WATCH_PAUSED,  /* By the backoff, or by watch_client_pause(). */
};

/* What happens when the worker has registered again. */
enum watch_resume {
    WATCH_RESET_BACKOFF, /* A call is due unless one is pending. */
    WATCH_REPLACE_CALL,  /* The backoff is reset, and a call is due even if one is pending. */
    WATCH_KEEP_BACKOFF,
};

struct watch_result {
    enum grpc_status status;
    ProtobufCMessage *response; /* NULL if the call failed. The callback may steal() it. */
    bool is_replaced;           /* A later call has been made, or is due. */
};

struct watch_client_config {
    struct manager_link *link; /* Borrowed until watch_client_close(), as is `path`. */
    const char *path;
    const ProtobufCMessageDescriptor *response;

    /* The pause after a failure doubles from the first of these to the second. */
    uint64_t first_retry_ms, max_retry_ms;
    enum watch_resume resume;

    /* Called when a call has ended. Returns whether it succeeded, which resets the backoff.
     * Otherwise the client backs off, unless the call was replaced. */
    bool (*on_result)(void *context, struct watch_result *result);

    /* Called when a pause has ended, and for watch_client_wake(). May be NULL if the owner acts on
     * each turn, because a turn follows. */
    void (*on_wake)(void *context);
    void *context;
};

/* Open a client, which is offline. Close it with watch_client_close(). */
struct watch_client *watch_client_open(uv_loop_t *loop, const struct watch_client_config *config);

/* Close `client`. There are no more callbacks. It is freed once its calls have ended. */
void watch_client_close(struct watch_client *client);

void watch_client_set_registered(struct watch_client *client, bool is_registered);
enum watch_state watch_client_state(const struct watch_client *client);

/* Call the leader on the session's connection, or back off if there is none. Borrows `request`. A
 * timeout of 0 means no limit. */
void watch_client_call(struct watch_client *client, const ProtobufCMessage *request,
                       uint64_t timeout_ms);

/* Like watch_client_call(), on a connection of the owner's. */
void watch_client_call_on(struct watch_client *client, struct grpc_client *connection,
                          const ProtobufCMessage *request, uint64_t timeout_ms);

/* Delay the next call. */
void watch_client_pause(struct watch_client *client, uint64_t pause_ms);

/* Wake the owner after this delay, for work of its own. Replaces the previous request. */
void watch_client_wake(struct watch_client *client, uint64_t delay_ms);
