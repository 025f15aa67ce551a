/*
 * Internals shared only by remote_sessions.c (the operators' side of sessions), worker_streams.c
 * (the workers' calls) and manager_sessions.c.
 */
#pragma once

#include "proto/ask.pb-c.h"
#include "proto/worker.pb-c.h"
#include "scheduler/view/textmap.h"
#include "server/base/list.h"
#include "server/consensus/members/member.h"
#include "server/machine_checks/machine_job.h"
#include "server/manager/dispatch/watch_server.h"
#include "server/manager/remote/reboot_lock.h"
#include "server/manager/remote/remote_sessions.h"
#include "server/net/grpc/frame.h"

enum remote_state { READING_REQUEST, WAITING, CONNECTED };

/* A worker that has called Listen. */
struct worker_listener {
    char *worker;
    uint64_t session;
    uint64_t listened_ms; /* When it last called Listen. */
    struct parked_call listen;
    bool is_listening; /* Its last Listen was not answered: it is parked, or the worker is gone. */
    struct list sessions;
    size_t count;
};

struct remote_session {
    struct list link; /* In remote_sessions.all. */
    struct list listener_link;
    struct remote_sessions *sessions;
    enum remote_state state;
    uint64_t number;
    uint64_t since_ms;          /* When it entered this state, or its worker last made a call. */
    struct byte_stream *stream; /* To the operator; NULL once the operator is gone. */
    bool is_sending;            /* `up` is being sent to the operator. */
    bool is_last;               /* The session ends once `up` is sent. */
    struct buffer up;           /* Frames for the operator. */
    size_t up_sent;             /* Bytes of `up` that have been sent. */
    bool is_broken;             /* The stream broke; the operator did not close it. */
    char *problem;              /* An error to send to the operator instead of further output. */

    struct frame_reader reader; /* Used until the request has been read. */
    Ask__Question *question;
    char *worker; /* The worker's name. */
    struct worker_listener *listener;
    uint64_t session; /* The worker's registration when it received the request. */

    struct remote_top *top;    /* Set while top.h computes the response. */
    struct machine_job *job;   /* For a request about this manager's machine. */
    struct byte_stream *relay; /* To the manager whose response is awaited, or NULL. */

    struct buffer down; /* Input that the worker has not read yet. More is received once it has. */
    struct grpc_call *read_input, *write_output;
};

struct remote_sessions {
    struct remote_sessions_config config;
    struct list all;
    size_t count;
    bool is_closing;
    uint64_t swept_ms;
    uint64_t watched_ms;      /* When task usage was last requested; 0 if never. */
    struct textmap listeners; /* By worker id. */
    struct watch_server *listen_calls;
    struct reboot_lock reboot_lock;
};

/* remote_sessions.c */

void remote_session_free(struct remote_session *remote);

/* Send `bytes` of any length to the operator, in pieces. No other send may be in progress. Copies
 * `bytes`. With `last`, the session ends afterwards. */
void remote_session_notify(struct remote_session *remote, struct bytes bytes, bool last);

/* End the session after sending the operator this error. Takes ownership of `problem`. */
void remote_session_give_up(struct remote_session *remote, char *problem);

/* Append an End frame. */
void remote_pack_end(const char *problem, bool again, struct buffer *out);

/* manager_sessions.c */

/* Find the manager that the request names instead of a worker. */
bool remote_session_find_manager(const struct remote_session *remote, struct member *out);
void remote_session_route_to_manager(struct remote_session *remote, uint64_t manager_id);

/* worker_streams.c */

void worker_listeners_open(struct remote_sessions *sessions);
void worker_listeners_close(struct remote_sessions *sessions);
struct worker_listener *worker_listener_of(struct remote_sessions *sessions, const char *worker_id);
/* Return whether the connection of the worker's pending Listen has broken. */
bool worker_listener_is_lost(const struct worker_listener *listener);
/* Drop the workers that are gone. */
void worker_listeners_sweep(struct remote_sessions *sessions, uint64_t now_ms);

/* If the worker has a pending Listen, answer it with the next request. */
void worker_listener_serve(struct worker_listener *listener, uint64_t now_ms);

/* If a Hear is pending and there is input, answer it and receive more. */
void remote_session_serve(struct remote_session *remote);

/* Answer the worker's Say once the operator has received the last piece, so that more output
 * follows. */
void remote_session_ack_output(struct remote_session *remote);

/* Answer the worker's pending calls because the session is over. */
void remote_session_answer_calls(struct remote_session *remote);
