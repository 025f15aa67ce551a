#include "server/cli/client.h"

#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/net/local.h"
#include "server/net/response_parser.h"
#include "server/net/web/proxy.h"
#include "server/net/web/proxy_tunnel.h"

#define HTTP  "http://"
#define HTTPS "https://"

enum { PORT_DIGITS = 5, PORT_MAX = 65535 };

/* ---- endpoints */

static bool starts_with_nocase(const char *text, const char *scheme)
{
    return strncasecmp(text, scheme, strlen(scheme)) == 0;
}

/* Return the length of the leading host name, IPv4 address or bracketed IPv6 address. */
static size_t host_length(const char *text)
{
    size_t len = 0;

    if (*text == '[') {
        len = 1 + strspn(text + 1, "0123456789abcdefABCDEF:.");
        return len > 1 && text[len] == ']' ? len + 1 : 0;
    }
    while (isalnum((unsigned char)text[len]) || (text[len] && strchr("-._", text[len])))
        len++;
    return len;
}

int client_url_parse(const char *endpoint, struct client_url *out)
{
    bool is_secure = starts_with_nocase(endpoint, HTTPS), has_port;
    const char *host, *end;
    size_t len, digits, brackets;
    long port;

    if (!is_secure && !starts_with_nocase(endpoint, HTTP))
        return err_new(-EINVAL);
    host = endpoint + strlen(is_secure ? HTTPS : HTTP);
    len = host_length(host);
    has_port = host[len] == ':';
    digits = has_port ? strspn(host + len + 1, "0123456789") : 0;
    port = digits > 0 ? strtol(host + len + 1, NULL, 10) : is_secure ? 443 : 80;
    end = host + len + has_port + digits;
    if (len == 0 || len > CLIENT_HOST_CHARS || has_port != (digits > 0) || digits > PORT_DIGITS ||
        port < 1 || port > PORT_MAX || end[strspn(end, "/")])
        return err_new(-EINVAL);
    brackets = *host == '[';
    out->is_secure = is_secure;
    snprintf(out->host, sizeof out->host, "%.*s", (int)(len - 2 * brackets), host + brackets);
    snprintf(out->host_header, sizeof out->host_header, "%.*s", (int)(end - host), host);
    snprintf(out->address, sizeof out->address, "%.*s:%ld", (int)len, host, port);
    return 0;
}

/* A proxy gets only connections with TLS, so it sees no request or secret. */
static int dial(const struct client_url *url, int64_t deadline_ms, struct channel *out)
{
    const char *proxy = url->is_secure ? proxy_for(url->address) : "";

    return err_up(*proxy ? proxy_tunnel_dial(proxy, url->address, deadline_ms, out)
                         : channel_dial(url->address, deadline_ms, out));
}

int client_dial(const struct client_url *url, const struct channel_trust *trust,
                unsigned timeout_ms, struct channel *out)
{
    struct channel channel = CHANNEL_CLOSED;
    int64_t deadline_ms = channel_deadline(timeout_ms);
    int r = dial(url, deadline_ms, &channel);

    if (r == 0 && url->is_secure)
        r = channel_secure(&channel, url->host, trust, deadline_ms);
    if (r < 0) {
        channel_close(&channel);
        return err_up(r);
    }
    *out = channel;
    return 0;
}

/* ---- responses */

/* Read until the response is complete. */
static int receive_response(struct channel *channel, int64_t deadline_ms,
                            struct response_parser *parser)
{
    int r = RESPONSE_PARTIAL;

    while (r == RESPONSE_PARTIAL) {
        scope(buffer_fini) struct buffer bytes = {0};

        r = channel_await(channel, deadline_ms, &bytes);
        if (r == CHANNEL_END)
            return parser->bytes.len == 0 ? err_new(-ECONNRESET)
                                          : err_up(response_parser_end(parser));
        if (r == 0)
            r = response_parser_feed(parser, bytes.base, bytes.len);
    }
    return err_up(r);
}

static int parse_json(struct bytes body, json_t **out)
{
    json_t *json = json_loadb(body.base, body.len, JSON_REJECT_DUPLICATES, NULL);

    if (!json)
        return err_new(-EPROTO);
    *out = json;
    return 0;
}

/* `first` is the part of the response that was already received. */
static int receive_json(struct channel *channel, struct bytes first, int64_t deadline_ms,
                        struct client_response *out)
{
    scope(response_parser_fini) struct response_parser parser = {0};
    int r = first.len > 0 ? response_parser_feed(&parser, first.base, first.len) : RESPONSE_PARTIAL;

    if (r == RESPONSE_PARTIAL)
        r = receive_response(channel, deadline_ms, &parser);
    if (r == 0)
        r = parse_json(response_parser_body(&parser), &out->body);
    out->status = parser.status;
    return err_up(r);
}

int client_exchange(struct channel *channel, struct bytes request, unsigned timeout_ms,
                    struct client_response *out)
{
    int64_t deadline_ms = channel_deadline(timeout_ms);
    int r = channel_send(channel, request, deadline_ms);

    return r < 0 ? err_up(r) : err_up(receive_json(channel, (struct bytes){0}, deadline_ms, out));
}

/* Read the head, and possibly part of the body. */
static int receive_head(struct channel *channel, int64_t deadline_ms, struct buffer *out,
                        size_t *out_head)
{
    const uint8_t *end = NULL;

    while (!end) {
        int r = out->len > RESPONSE_PARSER_HEAD_MAX ? err_new(-EPROTO)
                                                    : channel_await(channel, deadline_ms, out);

        if (r != 0)
            return r < 0 ? err_up(r) : err_new(out->len > 0 ? -EPROTO : -ECONNRESET);
        end = memmem(out->base, out->len, "\r\n\r\n", 4);
    }
    *out_head = (size_t)(end - out->base) + 4;
    return 0;
}

int client_begin(struct channel *channel, struct bytes request, int status, unsigned timeout_ms,
                 struct buffer *out_first, struct client_response *out)
{
    scope(buffer_fini) struct buffer bytes = {0};
    int64_t deadline_ms = channel_deadline(timeout_ms);
    size_t head = 0;
    int r = channel_send(channel, request, deadline_ms);

    if (r == 0)
        r = receive_head(channel, deadline_ms, &bytes, &head);
    if (r < 0)
        return err_up(r);
    if (response_status(buffer_bytes(&bytes)) != status)
        return err_up(
            receive_json(channel, (struct bytes){bytes.base, bytes.len}, deadline_ms, out));
    buffer_append(out_first, bytes.base + head, bytes.len - head);
    *out = (struct client_response){.status = status};
    return 0;
}

/* ---- complete calls */

static int call_url(const struct client_url *url, const struct channel_trust *trust,
                    const char *request, unsigned timeout_ms, struct client_response *out)
{
    scope(channel_close) struct channel channel = CHANNEL_CLOSED;
    int r = client_dial(url, trust, timeout_ms, &channel);

    return r < 0 ? err_up(r)
                 : err_up(client_exchange(&channel, text_bytes(request), timeout_ms, out));
}

static int call_local(const char *dir, const char *request, unsigned timeout_ms,
                      struct client_response *out)
{
    scope(channel_close) struct channel channel = CHANNEL_CLOSED;
    int r = local_dial(dir, OPERATOR_SOCKET, &channel.fd);

    return r < 0 ? err_up(r)
                 : err_up(client_exchange(&channel, text_bytes(request), timeout_ms, out));
}

/* The caller frees the result of each. */
static char *format_get(const char *host, const char *path, const char *headers)
{
    return mem_format("GET %s HTTP/1.1\r\nHost: %s\r\nConnection: close\r\n%s\r\n", path, host,
                      headers);
}

static char *format_post(const char *host, const char *target, const char *headers,
                         const json_t *request)
{
    scope(text_free) char *body = json_dumps(request, JSON_COMPACT);

    return mem_format("POST / HTTP/1.1\r\nHost: %s\r\nConnection: close\r\n"
                      "Content-Type: application/x-amz-json-1.1\r\n"
                      "X-Amz-Target: %s\r\n%sContent-Length: %zu\r\n\r\n%s",
                      host, target, headers, strlen(body), body);
}

int client_get_trusting(const char *endpoint, const struct channel_trust *trust, const char *path,
                        const char *headers, unsigned timeout_ms, struct client_response *out)
{
    scope(text_free) char *request = NULL;
    struct client_url url;
    int r = client_url_parse(endpoint, &url);

    if (r < 0)
        return err_up(r);
    request = format_get(url.host_header, path, headers);
    return err_up(call_url(&url, trust, request, timeout_ms, out));
}

int client_get(const char *endpoint, const char *path, unsigned timeout_ms,
               struct client_response *out)
{
    return err_up(
        client_get_trusting(endpoint, &(struct channel_trust){0}, path, "", timeout_ms, out));
}

int client_get_local(const char *dir, const char *path, unsigned timeout_ms,
                     struct client_response *out)
{
    scope(text_free) char *request = format_get("localhost", path, "");

    return err_up(call_local(dir, request, timeout_ms, out));
}

int client_call(const char *endpoint, const char *target, bool stale, const json_t *request,
                unsigned timeout_ms, struct client_response *out)
{
    scope(text_free) char *text = NULL;
    scope(text_free) char *headers =
        mem_format("X-Amz-Date: 20260101T000000Z\r\nAuthorization: AWS4-HMAC-SHA256 "
                   "Credential=lab/20260101/us-east-1/ecs/aws4_request, "
                   "SignedHeaders=host;x-amz-date, Signature=%064d\r\n%s",
                   0, stale ? "X-Cais-Consistency: stale\r\n" : "");
    struct client_url url;
    int r = client_url_parse(endpoint, &url);

    if (r < 0)
        return err_up(r);
    text = format_post(url.host_header, target, headers, request);
    return err_up(call_url(&url, &(struct channel_trust){0}, text, timeout_ms, out));
}

int client_ecs(const char *endpoint, const char *action, bool stale, const json_t *request,
               unsigned timeout_ms, struct client_response *out)
{
    scope(text_free) char *target = mem_format("AmazonEC2ContainerServiceV20141113.%s", action);

    return err_up(client_call(endpoint, target, stale, request, timeout_ms, out));
}

int client_fetch(const char *host, const char *path, unsigned timeout_ms,
                 struct response_parser *parser)
{
    scope(text_free) char *request = format_get(host, path, "");
    scope(channel_close) struct channel channel = CHANNEL_CLOSED;
    int64_t deadline_ms = channel_deadline(timeout_ms);
    int r = channel_dial(host, deadline_ms, &channel);

    parser->accepts_chunks = true;
    if (r == 0)
        r = channel_send(&channel, text_bytes(request), deadline_ms);
    return err_up(r < 0 ? r : receive_response(&channel, deadline_ms, parser));
}

bool client_responds(const char *host, unsigned timeout_ms)
{
    scope(response_parser_fini) struct response_parser parser = {0};

    return client_fetch(host, "/", timeout_ms, &parser) == 0 && parser.status < 400;
}

int client_operator(const char *dir, const char *action, const json_t *request, unsigned timeout_ms,
                    struct client_response *out)
{
    scope(text_free) char *target = mem_format("Cais.%s", action);
    scope(text_free) char *text = format_post("localhost", target, "", request);

    return err_up(call_local(dir, text, timeout_ms, out));
}

bool client_is_throttled(const struct client_response *response)
{
    return text_equals(json_string_value(json_object_get(response->body, "__type")),
                       "ThrottlingException");
}

bool client_is_transient(const struct client_response *response)
{
    return response->status >= 500 || client_is_throttled(response);
}

const char *client_reason(int r)
{
    switch (r) {
    case -EINVAL:
        return "expected an endpoint such as https://10.0.0.1:4510";
    case -ENXIO:
        return "no such host";
    case -EPROTO:
        return "the server there is not a Cais manager";
    case -ENOKEY:
        return "the file named by --authority or AWS_CA_BUNDLE cannot be read or contains no "
               "certificate";
    case -EKEYREJECTED:
        return "its certificate is not trusted: set --authority or AWS_CA_BUNDLE to the cluster's "
               "CA certificate, DIR/identity/ca.pem on a manager";
    case -EADDRNOTAVAIL:
        return "its certificate is for another host: use the address that the other managers use, "
               "or add this name to its --api-names";
    case -EKEYEXPIRED:
        return "its certificate is expired or not yet valid: check the clock";
    case -ECOMM:
        return "the proxy in CAIS_OUTGOING_PROXY is unreachable or refused the connection";
    case -ETIMEDOUT:
        return "timed out waiting for a response";
    default:
        return strerror(-r);
    }
}
