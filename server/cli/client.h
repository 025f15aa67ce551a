/*
 * HTTP client for managers and the proxies in front of them, with one connection per call and a
 * timeout. All calls block, so this is for the CLI only. Commands that talk to a cluster use
 * connection/contact.h instead.
 */
#pragma once

#include <jansson.h>
#include <stdbool.h>

#include "server/base/bytes.h"
#include "server/net/channel.h"
#include "server/net/response_parser.h"

struct client_response {
    int status;   /* HTTP status. */
    json_t *body; /* The caller frees it. */
};

bool client_is_throttled(const struct client_response *response);
/* Return whether the manager has failed or is overloaded, so that a later request may succeed. */
bool client_is_transient(const struct client_response *response);

enum { CLIENT_HOST_CHARS = 253, CLIENT_ADDRESS_BYTES = CLIENT_HOST_CHARS + sizeof ":65535" };

/* A parsed endpoint. */
struct client_url {
    bool is_secure;
    char host[CLIENT_HOST_CHARS + 1];       /* Without brackets. */
    char host_header[CLIENT_ADDRESS_BYTES]; /* As written in the URL. */
    char address[CLIENT_ADDRESS_BYTES];     /* HOST:PORT */
};

/* Parse http://HOST[:PORT] or https://HOST[:PORT], with an optional trailing slash. Return -EINVAL
 * if it is invalid. */
int client_url_parse(const char *endpoint, struct client_url *out);

/* Connect, with TLS for https. See server/net/channel.h for the errors. */
int client_dial(const struct client_url *url, const struct channel_trust *trust,
                unsigned timeout_ms, struct channel *out);

/* Send a request and read its JSON response. Return -EPROTO if it is not JSON. */
int client_exchange(struct channel *channel, struct bytes request, unsigned timeout_ms,
                    struct client_response *out);

/* Like client_exchange(), but if the response has this status, read only its head. out->body is
 * then NULL, and any bytes received after the head are appended to `out_first`. */
int client_begin(struct channel *channel, struct bytes request, int status, unsigned timeout_ms,
                 struct buffer *out_first, struct client_response *out);

/* GET a path from an endpoint. Each of `headers` ends in CRLF. Fails like the functions above. */
int client_get(const char *endpoint, const char *path, unsigned timeout_ms,
               struct client_response *out);
int client_get_trusting(const char *endpoint, const struct channel_trust *trust, const char *path,
                        const char *headers, unsigned timeout_ms, struct client_response *out);

/* Like client_get(), through the socket of the manager in `dir`. */
int client_get_local(const char *dir, const char *path, unsigned timeout_ms,
                     struct client_response *out);

/* Call an operation by its X-Amz-Target. The signature is fake, so this is only for labs, whose
 * managers accept any key. If `stale`, any manager may respond from its own state. Borrows
 * `request`. */
int client_call(const char *endpoint, const char *target, bool stale, const json_t *request,
                unsigned timeout_ms, struct client_response *out);

/* client_call() for an ECS action. */
int client_ecs(const char *endpoint, const char *action, bool stale, const json_t *request,
               unsigned timeout_ms, struct client_response *out);

/* GET a path from any web server at HOST:PORT. The parser must be empty, and is filled even on
 * failure. */
int client_fetch(const char *host, const char *path, unsigned timeout_ms,
                 struct response_parser *parser);

/* Return whether a web server at HOST:PORT responds to `GET /` with a status below 400. */
bool client_responds(const char *host, unsigned timeout_ms);

/* Call an operator action (proto/operator.proto) through the socket of the manager in `dir`.
 * -ENOENT or -ECONNREFUSED means that no manager runs there. Borrows `request`. */
int client_operator(const char *dir, const char *action, const json_t *request, unsigned timeout_ms,
                    struct client_response *out);

/* Return a static message that describes the error to the user. */
const char *client_reason(int r);
