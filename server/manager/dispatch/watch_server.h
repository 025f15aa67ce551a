/*
 * The manager's side of a worker's long poll; the other side is worker/session/watch_client.h.
 *
 * A watch server parks calls in the order of their deadlines, and runs a timer on which its owner
 * polls for changes. The owner decides what to answer, also to the calls that have expired. The
 * server ends the calls whose caller has gone away, and those that are parked when it closes.
 *
 * Everything runs on the loop's thread.
 */
#pragma once

#include <protobuf-c/protobuf-c.h>
#include <stdint.h>
#include <uv.h>

#include "server/base/bytes.h"
#include "server/base/list.h"
#include "server/net/grpc/grpc_server.h"

enum {
    WATCH_SLEEP = 0,       /* For poll(): stop polling until the next call is parked. */
    WATCH_SWEEP_MS = 1000, /* Interval between checks for callers that have gone away. */
};

/* The owner embeds this in what it remembers about a call or a caller. */
struct parked_call {
    struct list link;
    struct watch_server *server;
    struct grpc_call *call; /* NULL unless a call is parked here. */
    uint64_t deadline_ms;   /* By the owner's clock. */
};

struct watch_server_config {
    uint64_t first_poll_ms; /* Delay between waking up and the first poll(). */

    /* Answers the calls that are due. Returns the delay until the next poll(), or WATCH_SLEEP. */
    uint64_t (*poll)(void *context);

    /* Called after a call has ended in any way, and may free `parked`. May be NULL. */
    void (*release)(struct parked_call *parked);
    void *context;
};

struct watch_server {
    /* Earliest deadline first. The owner may move a call to a list of its own, and must then end
     * that call itself. */
    struct list parked;
    size_t count; /* Calls that have not ended, on any list. */

    /* Private. */
    struct watch_server_config config;
    uv_timer_t timer;
    uint64_t sweep_ms;
    uint64_t resume_ms; /* While it rests, the earliest time of the next poll(); otherwise 0. */
    bool is_notified;   /* watch_server_notify() has been called at least once. */
};

/* Open a server, which sleeps. Close it with watch_server_close(). */
struct watch_server *watch_server_open(uv_loop_t *loop, const struct watch_server_config *config);

/* Fail the parked calls. There are no callbacks after this returns; the loop must keep running
 * until the server is freed. */
void watch_server_close(struct watch_server *server);

/* Start polling, if the server sleeps or rests. */
void watch_server_wake(struct watch_server *server);

/* Return the delay for a poll() that has nothing to do until a call expires or is parked, or until
 * watch_server_notify(). A server that has never been notified cannot rely on that, and keeps
 * polling. In both cases polls are at least `poll_ms` apart, so frequent changes are batched. */
uint64_t watch_server_rest(struct watch_server *server, uint64_t now_ms, uint64_t poll_ms);

/* End a rest, because what the owner watches may have changed. */
void watch_server_notify(struct watch_server *server);

/* Park `call` in `parked`, which must hold none, and wake the server. Takes ownership of `call`. */
void watch_server_park(struct watch_server *server, struct parked_call *parked,
                       struct grpc_call *call, uint64_t deadline_ms);

/* Return the first call whose deadline has passed, or NULL. It stays parked until it is ended. */
struct parked_call *watch_server_expired(const struct watch_server *server, uint64_t now_ms);

/* End a call. These copy the response or text. */
void parked_call_reply(struct parked_call *parked, const ProtobufCMessage *response);
void parked_call_reply_packed(struct parked_call *parked, struct bytes response);
void parked_call_fail(struct parked_call *parked, enum grpc_status status, const char *text);

/* Fail every call on a list. */
void parked_calls_fail(struct list *calls, enum grpc_status status, const char *text);
