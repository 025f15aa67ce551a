/*
 * HAProxy's request log lines: the configuration that produces them, and their parser. Does no I/O.
 *
 * A short line records how a request was answered. HAProxy writes one for each of its own
 * responses, and for each target response while the group gets fewer than SAMPLED_FROM requests per
 * second. Above that rate it samples at random, so that it writes about as many lines, and each
 * line carries the number of responses that it represents. A load balancer with an access log gets
 * a long line for every request.
 *
 * Data sent by clients is truncated and base64-encoded, so it cannot escape its field, and a line
 * is short enough for an atomic write to a pipe.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "proto/balancer.pb-c.h"
#include "server/base/bytes.h"

/* HAProxy variable that is set once a target has responded. Its value is the number of responses
 * that this one represents. */
#define ANSWERED      "txn.answered"
/* HAProxy variable with the client's address and port. A frontend with an access log must set it.
 */
#define LOGGED_CLIENT "sess.peer"

enum { SAMPLED_FROM = 100 };

bool listener_has_access_log(const Balancer__Listener *listener);

/* Append the logging lines for an HTTP frontend. They go after the lines that change a request's
 * headers, and before those that respond to it. */
void proxy_log_append_frontend(struct buffer *out, const Balancer__Listener *listener);

/* Append the logging lines for an HTTP backend. `listener` is one that forwards to it, or NULL. */
void proxy_log_append_backend(struct buffer *out, const Balancer__Listener *listener);

enum request_field {
    FIELD_FRONTEND,
    FIELD_BACKEND,
    FIELD_STATUS,
    FIELD_TERMINATION, /* HAProxy's termination state. */
    FIELD_TARGET_MS,
    FIELD_ANSWERED,
    SHORT_FIELDS,

    FIELD_END_US = SHORT_FIELDS,
    FIELD_CLIENT,
    FIELD_TARGET,
    FIELD_HEAD_MS,
    FIELD_QUEUE_MS,
    FIELD_CONNECT_MS,
    FIELD_TOTAL_MS,
    FIELD_RECEIVED,
    FIELD_SENT,
    FIELD_CIPHER,
    FIELD_TLS_VERSION,
    FIELD_RESUMED,
    FIELD_PRIORITY,
    FIELD_ACTION,

    FIELD_METHOD, /* This and the following fields are in base64. */
    FIELD_HOST,
    FIELD_PATH,
    FIELD_VERSION,
    FIELD_USER_AGENT,
    FIELD_TRACE,
    FIELD_SERVER_NAME,
    FIELD_LOCATION,
    LONG_FIELDS,
};

struct request_line {
    uint64_t listener;
    uint64_t group;  /* 0 if the request went to no group. */
    unsigned status; /* The status that an ALB would log; 0 if there was no response. */
    /* Number of target responses that the line represents; 0 if no target responded. */
    uint32_t weight;
    int64_t target_ms; /* Time until the target's headers arrived; negative if they never did. */
    bool is_long;
    const char *fields[LONG_FIELDS]; /* "-" means no value. */
};

/* Parse a line without its newline. Modifies `text`, and *out points into it. Return false if it is
 * not a request line. */
bool request_line_read(char *text, struct request_line *out);

/* Return a numeric field, or -1 if it has no value. */
int64_t request_line_number(const struct request_line *line, enum request_field field);
