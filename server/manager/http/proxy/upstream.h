/*
 * Proxies requests to one of the operator's servers (an object store or an image registry), and
 * returns the responses.
 *
 * Bodies of any length are streamed in both directions. Each request buffers at most 2 *
 * RELAY_FLOW_BYTES, besides libcurl's own buffers; a sender that is faster than the receiver is
 * paused. If one side disconnects, the other's connection is closed. The same happens if the server
 * stalls for silence_ms while it is expected to act (libmicrohttpd's timeout covers clients).
 *
 * The request is sent exactly as given, over HTTP/1.1 or HTTPS: no redirects, no cookies and no
 * path normalization. Connections are reused. The operator's proxy is used only as a tunnel, so it
 * cannot change a request, serve it from a cache, or have its errors taken for the server's.
 *
 * Call these functions on the thread of a libmicrohttpd connection. Some are documented to suspend
 * the connection when there is nothing to do yet: return MHD_YES then, and call them again when
 * libmicrohttpd calls back.
 *
 *     request headers        relay_begin()
 *     a piece of the body    relay_write(), or relay_space() and relay_put() for decoded data
 *     the body is complete   relay_end_body(); relay_await(); relay_response(), and queue that
 *     MHD_OPTION_NOTIFY_COMPLETED    relay_free()
 */
#pragma once

#include <microhttpd.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "server/base/bytes.h"
#include "server/base/scope.h"

enum {
    RELAY_FLOW_BYTES = 128 << 10,
    RELAY_SILENCE_MS = 60000,
    UPSTREAM_RELAYS_MAX = 256, /* Per upstream. */
    /* Max bytes discarded of a body that the server no longer wants. */
    RELAY_DISCARD_BYTES = 16 << 20,
};

#define RELAY_LENGTH_UNKNOWN (-1) /* The body arrives chunked and is forwarded chunked. */

/* A thread that forwards requests to servers. */
struct upstream;

struct upstream_config {
    /* Name in the log, such as "s3". All strings here are borrowed until upstream_free(). */
    const char *name;
    /* PEM file with the CA certificates for HTTPS servers; NULL for the system's trust store. */
    const char *authority;
    unsigned silence_ms; /* Stall timeout; 0 means RELAY_SILENCE_MS. */
};

/* The caller frees *out. Return -ELIBACC if libcurl is not installed. */
int upstream_open(const struct upstream_config *config, struct upstream **out);
/* Abort all relays and refuse new ones. No connection is suspended after this returns, so the
 * daemon can be stopped. This function and upstream_free() accept NULL. */
void upstream_stop(struct upstream *upstream);
/* Stop and free the upstream. Its relays must have been freed. */
void upstream_free(struct upstream *upstream);

/* ---- one request */

struct relay;

struct relay_request {
    const char *method;
    const char *url; /* "http://10.0.0.7:8333/bucket/key?list-type=2", encoded. */
    /* Each is "Name: value". Host and Content-Length are added automatically. */
    struct bytes *headers;
    size_t header_count;
    int64_t length; /* Body length, or RELAY_LENGTH_UNKNOWN. */
    bool is_serial; /* Such requests are sent one at a time, in the order of their arrival. */
};

/* Copies `request`. Return NULL if there are too many relays or the upstream was stopped. The
 * caller frees the result. */
struct relay *relay_begin(struct upstream *upstream, struct MHD_Connection *connection,
                          const struct relay_request *request);

/* Forward a piece of the body from libmicrohttpd, and set *len to the number of bytes not consumed.
 * May suspend. MHD_NO means that the connection must be closed. */
enum MHD_Result relay_write(struct relay *relay, const char *data, size_t *len);
/* Set *out to the number of bytes that relay_put() accepts now; 0 means that the connection was
 * suspended. Keep calling until then, or until the whole piece is written: libmicrohttpd delivers
 * the remainder only after a suspension. Return false if the connection must be closed because the
 * server responded before the end of a long body. */
bool relay_space(struct relay *relay, size_t *out);
void relay_put(struct relay *relay, const void *data, size_t len);

/* Signal that the body is complete. */
void relay_end_body(struct relay *relay);
/* Close the connection to the server because the body is invalid. The server then sees it as
 * incomplete. */
void relay_abort(struct relay *relay);

enum relay_state {
    RELAY_WAITING,  /* The connection is suspended. */
    RELAY_ANSWERED, /* relay_status() and relay_response() can be called. */
    RELAY_FAILED,   /* There is no response; relay_failure() returns the error message. */
};

enum relay_state relay_await(struct relay *relay);
/* Like relay_await(), but also wait for the response's body, and append it to `out`. It fails if
 * that grows beyond `max_bytes`. */
enum relay_state relay_await_body(struct relay *relay, size_t max_bytes, struct buffer *out);
/* Stream the body of one relay's response into the request of another on the same connection.
 * RELAY_ANSWERED means that all of it was passed on, or that `to` accepts no more. RELAY_FAILED
 * refers to `from`. */
enum relay_state relay_pipe(struct relay *from, struct relay *to);
unsigned relay_status(const struct relay *relay);
/* Return the length of the response's body, or RELAY_LENGTH_UNKNOWN. */
int64_t relay_response_length(const struct relay *relay);
const char *relay_failure(const struct relay *relay);

/* Return a response header (borrowed), or NULL. */
const char *relay_header(const struct relay *relay, const char *name);

/* Filter a response header: return false to omit it. Anything appended to `replacement` replaces
 * its value. */
typedef bool relay_filter(void *context, const char *name, const char *value,
                          struct buffer *replacement);

/* Return the response's body and headers, except hop-by-hop headers. `filter` may be NULL. The
 * caller frees the result. */
struct MHD_Response *relay_response(struct relay *relay, relay_filter *filter, void *context);

/* Call this when the client has its response or has disconnected. Accepts NULL. */
void relay_free(struct relay *relay);

SCOPED(struct relay *, relay_free);
