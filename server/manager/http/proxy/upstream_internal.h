/*
 * State shared by the two sides of a relay: relay.c runs on the client's thread, upstream.c on
 * libcurl's.
 *
 * A relay's lock guards the link between them. Connections are suspended and resumed with it held,
 * so relay_free() returns only after any resume has completed, and libmicrohttpd's daemon may then
 * be stopped.
 */
#pragma once

#include <pthread.h>
#include <stdatomic.h>

#include "server/base/list.h"
#include "server/manager/http/proxy/ring.h"
#include "server/manager/http/proxy/upstream.h"
#include "server/net/web/curl_library.h"

struct upstream {
    struct upstream_config config;
    struct curl_library *curl;
    pthread_t thread;
    CURLM *multi;

    pthread_mutex_t lock; /* Guards the fields below. Acquire after a relay's lock. */
    struct list pending;  /* Relays that libcurl's thread must check. */
    size_t relay_count;
    bool stopping;

    struct list active;   /* Relays that libcurl is transferring. Private to its thread. */
    uint64_t checked_ms;  /* Time of the last check for stalled servers. */
    char *logged_failure; /* The failure logged since the last response, or NULL. */
};

enum client_wait {
    CLIENT_NOT_WAITING,
    CLIENT_WAITS_FOR_SPACE,
    CLIENT_WAITS_FOR_HEADERS,
    CLIENT_WAITS_FOR_BODY
};

struct relay {
    struct upstream *upstream;
    struct MHD_Connection *connection;
    atomic_uint references; /* Held by the client, the thread and the response. */

    /* Private to libcurl's thread once the relay has been queued. */
    struct list link; /* In upstream.active. */
    CURL *easy;
    struct curl_slist *headers;
    char *method, *url;
    int64_t length;
    bool is_serial; /* While it waits for its turn it is in upstream.active, without `easy`. */
    char error[CURL_ERROR_SIZE];
    bool has_sent;        /* Part of the body has been sent. */
    uint64_t progress_ms; /* When the server last made progress, or was not being waited for. */

    struct list pending_link; /* In upstream.pending; guarded by the upstream's lock. */

    pthread_mutex_t lock; /* Guards the fields below. */
    enum client_wait wait;
    struct ring up, down;
    bool up_ended;    /* The request body is complete. */
    bool up_paused;   /* libcurl is waiting for more of the request body. */
    bool down_paused; /* libcurl is waiting for buffer space for the response. */
    bool is_dropped;  /* Nobody wants the response, or the body is invalid. */
    bool is_answered; /* The response headers are complete and no longer change. */
    bool is_finished; /* libcurl has finished the transfer. */
    char *failure;    /* Error message of a finished transfer, or NULL. */
    size_t discarded;

    struct buffer response_headers; /* Response header names and values, each NUL-terminated. */
    unsigned status;
    int64_t response_length; /* -1 if unknown. */
    uint64_t delivered;      /* Response bytes delivered to the client. */
};

/* Queue the relay for libcurl's thread to check. */
void upstream_notify(struct relay *relay);

/* Add a line, without its line ending, to the response's headers. An invalid line is ignored. */
void relay_store_header(struct relay *relay, const char *line, size_t len);

/* Resume the client if what it waits for is now available. Call with the relay's lock held. */
void relay_wake(struct relay *relay);
void relay_release(struct relay *relay);
