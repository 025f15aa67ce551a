#include "server/cli/connection/contact_internal.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "proto/level/level.h"
#include "server/api/operation.h"
#include "server/base/bytes.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/safe_text.h"
#include "server/base/text.h"
#include "server/base/url.h"
#include "server/cli/cli_command.h"
#include "server/cli/connection/aws_profile.h"
#include "server/cli/reply.h"
#include "server/net/local.h"
#include "server/sigv4/signature.h"
#include "server/system/disk_secret.h"

enum {
    DIAL_MS = 3000, /* Connect timeout when there are other endpoints to try. */
    STATUS_UPGRADED = 101,
    STATUS_OK = 200,
    STATUS_FAILED = 500,
    STATUS_UNAVAILABLE = 503,
    DAY_CHARS = 8,
    DATE_CHARS = 16,
};

/* A call, and the result of its last attempt. */
struct call {
    const char *target;
    const json_t *request; /* NULL for a request with no members. */
    const char *headers;
    unsigned timeout_ms;
    int stream_status; /* The response is a stream if it has this status; 0 if it never is. */

    const struct operation *operation; /* NULL if this version does not know the operation. */
    bool was_sent;
    struct client_response response;
    struct contact_stream stream;
};

/* ---- problems */

const char *contact_problem(struct contact *contact)
{
    return buffer_text(&contact->problem);
}

/* `place` is NULL if the error is not specific to one endpoint or directory. */
static void add_problem(struct contact *contact, const char *place, const char *message)
{
    scope(text_free) char *masked = safe_text_masked(message);
    struct buffer *problem = &contact->problem;

    buffer_append_format(problem, "%s%s%s%s", problem->len > 0 ? "; " : "", place ? place : "",
                         place ? ": " : "", masked);
}

static bool lacks_port(const char *place)
{
    struct client_url url;

    return client_url_parse(place, &url) == 0 && strcmp(url.host_header, url.address) != 0;
}

static const char *reason(const char *place, int r)
{
    if ((r == -ECONNREFUSED || r == -EPROTO) && lacks_port(place))
        return "no manager responds there: is the port missing? The default is :4510";
    if (!url_has_scheme(place) && (r == -ENOENT || r == -ECONNREFUSED))
        return "no manager is running there (use --dir for another directory, or --endpoint for "
               "another machine)";
    if (!url_has_scheme(place) && r == -EACCES)
        return "permission denied: only the directory's owner can use it; other users need "
               "--endpoint";
    if (r == -ENOTSUP)
        return "this would send secrets unencrypted: the endpoint must be https://";
    return client_reason(r);
}

static bool finds_no_lab(const struct contact *contact, int r)
{
    return contact->no_lab && (r == -ENOENT || r == -ECONNREFUSED);
}

static void add_error(struct contact *contact, const char *place, int r)
{
    if (finds_no_lab(contact, r))
        add_problem(contact, NULL, contact->no_lab);
    else
        add_problem(contact, place, reason(place, r));
}

static const char *refusal_of(const struct call *call)
{
    const char *message = reply_text(call->response.body, "message");

    return message ? message : "the manager refused the request";
}

/* ---- connecting */

static int dial_dir(const char *dir, const char *socket, struct channel *out)
{
    *out = CHANNEL_CLOSED;
    return err_up(local_dial(dir, socket, &out->fd));
}

/* If the manager is gone, another one of the same cluster may be running on this machine. */
static int dial_local(struct contact *contact, const char *socket, struct channel *out)
{
    int r = dial_dir(contact->targets[0], socket, out);
    char *other = r < 0 ? find_manager(contact->sibling_dir, socket) : NULL;

    if (!other)
        return err_up(r);
    free(contact->targets[0]);
    contact->targets[0] = other;
    return err_up(dial_dir(other, socket, out));
}

int contact_dial_local(struct contact *contact, const char *socket, struct channel *out)
{
    int r = dial_local(contact, socket, out);

    buffer_clear(&contact->problem);
    if (r < 0)
        add_error(contact, contact->targets[0], r);
    return err_up(r);
}

static struct channel_trust trust_of(const struct contact *contact)
{
    return contact->authority ? (struct channel_trust){contact->authority, true}
                              : (struct channel_trust){contact->profile.ca_bundle, false};
}

/* ---- one attempt */

/* What is signed (AWS Signature Version 4) of a request. */
struct signing {
    const char *method, *path;
    const char *host;   /* The Host header. */
    const char *target; /* The X-Amz-Target header. */
    struct bytes body;
    time_t now;
};

#define REGION     "us-east-1" /* Managers accept any region. */
#define SERVICE    "cais"
#define GET_TARGET "Cais.Get"

struct signed_header {
    const char *name, *value;
};

static const char *header_at(const void *context, const char *name, size_t index)
{
    for (const struct signed_header *header = context; header->name && index == 0; header++)
        if (strcmp(header->name, name) == 0)
            return header->value;
    return NULL;
}

/* Append the signature headers, each ending in CRLF. The profile must have a key. Every operation
 * is signed for the service `cais`, so that AWS would never accept the request. */
static void signing_append(const struct signing *call, const struct aws_profile *profile,
                           struct buffer *out)
{
    char date[DATE_CHARS + 1], signature[SIGNATURE_CHARS + 1];
    const char *names = profile->token ? "host;x-amz-date;x-amz-security-token;x-amz-target"
                                       : "host;x-amz-date;x-amz-target";
    const struct signed_header headers[] = {{"host", call->host},
                                            {"x-amz-date", date},
                                            {"x-amz-security-token", profile->token},
                                            {"x-amz-target", call->target},
                                            {NULL, NULL}};
    const struct http_request request = {call->method, call->path, call->body, header_at, headers};
    const struct sigv4 parts = {.date = {date, DAY_CHARS},
                                .region = text_bytes(REGION),
                                .service = text_bytes(SERVICE),
                                .signed_headers = text_bytes(names)};
    struct tm tm;

    strftime(date, sizeof date, "%Y%m%dT%H%M%SZ", gmtime_r(&call->now, &tm));
    signature_make(&parts, &request, date, profile->secret, signature);
    buffer_append_format(out,
                         "X-Amz-Date: %s\r\nAuthorization: AWS4-HMAC-SHA256 "
                         "Credential=%s/%.8s/" REGION "/" SERVICE "/aws4_request, "
                         "SignedHeaders=%s, Signature=%s\r\n",
                         date, profile->key, date, names, signature);
    if (profile->token)
        buffer_append_format(out, "X-Amz-Security-Token: %s\r\n", profile->token);
}

static int send_call(const struct contact *contact, const char *host, struct call *call)
{
    scope(disk_secret_fini) struct buffer bytes = {0}; /* The headers may contain a key. */
    scope(text_free) char *body =
        call->request ? json_dumps(call->request, JSON_COMPACT) : mem_string("{}");
    const struct signing signing = {"POST",    "/", host, call->target, {body, strlen(body)},
                                    time(NULL)};
    struct channel *channel = &call->stream.channel;
    struct bytes request;

    /* With HTTP/1.0 the response is never chunked, and ends when the connection closes. */
    buffer_append_format(&bytes,
                         "POST / HTTP/1.%d\r\nHost: %s\r\nUser-Agent: cais/%s\r\n"
                         "Content-Type: application/x-amz-json-1.1\r\nX-Amz-Target: %s\r\n%s",
                         call->stream_status == STATUS_UPGRADED, host, levels_known.release,
                         call->target, call->headers);
    if (!contact->is_local)
        signing_append(&signing, &contact->profile, &bytes);
    buffer_append_format(&bytes, "Content-Length: %zu\r\n\r\n%s", signing.body.len, body);
    request = (struct bytes){bytes.base, bytes.len};
    call->was_sent = true;
    return err_up(call->stream_status
                      ? client_begin(channel, request, call->stream_status, call->timeout_ms,
                                     &call->stream.first, &call->response)
                      : client_exchange(channel, request, call->timeout_ms, &call->response));
}

static int call_endpoint(const struct contact *contact, const char *endpoint, struct call *call)
{
    const struct channel_trust trust = trust_of(contact);
    struct client_url url;
    int r = client_url_parse(endpoint, &url);

    if (r == 0)
        r = client_dial(&url, &trust, contact->target_count > 1 ? DIAL_MS : call->timeout_ms,
                        &call->stream.channel);
    if (r < 0)
        return err_up(r);
    if (call->operation && call->operation->reach == REACH_PRIVATE &&
        !channel_is_private(&call->stream.channel))
        return err_new(-ENOTSUP);
    return err_up(send_call(contact, url.host_header, call));
}

static int attempt(struct contact *contact, struct call *call)
{
    int r;

    call->was_sent = false;
    if (!contact->is_local)
        return err_up(call_endpoint(contact, contact->targets[contact->current], call));
    r = dial_local(contact, OPERATOR_SOCKET, &call->stream.channel);
    return r < 0 ? err_up(r) : err_up(send_call(contact, "localhost", call));
}

static void drop_stream(struct call *call)
{
    channel_close(&call->stream.channel);
    buffer_fini(&call->stream.first);
}

/* ---- failover */

/* Return whether another manager might succeed where this one failed. */
static bool is_manager_failure(const struct contact *contact, const struct call *call)
{
    return !contact->is_local && call->response.status >= STATUS_FAILED;
}

static bool may_send_again(const struct call *call)
{
    const char *message = reply_text(call->response.body, "message");

    return !call->was_sent || (call->operation && !operation_is_recorded(call->operation)) ||
           call->response.status == STATUS_UNAVAILABLE || client_is_throttled(&call->response) ||
           (message && strstr(message, NOTHING_DONE));
}

/* Record the failure. Return whether the next endpoint may be tried. */
static bool note_failure(struct contact *contact, struct call *call, int r)
{
    const char *place = contact->targets[contact->current];
    bool may_retry = may_send_again(call);

    if (r < 0)
        add_error(contact, place, r);
    else
        add_problem(contact, place, refusal_of(call));
    if (r < 0 && !may_retry && call->stream_status != STATUS_OK)
        add_problem(contact, NULL, "the request may have been executed anyway");
    json_decref(call->response.body);
    call->response = (struct client_response){0};
    drop_stream(call);
    contact->current = (contact->current + 1) % contact->target_count;
    return may_retry;
}

/* Return 0 or CONTACT_REFUSED, both with call->response set, or -errno. */
static int perform_call(struct contact *contact, struct call *call)
{
    int r = 0;

    buffer_clear(&contact->problem);
    call->operation = operation_search_target(call->target);
    call->stream.channel = CHANNEL_CLOSED;
    if (contact->profile.problem) {
        add_problem(contact, NULL, contact->profile.problem);
        return err_new(-EPERM);
    }
    for (size_t i = 0; i < contact->target_count; i++) {
        bool is_last = i + 1 == contact->target_count;

        r = attempt(contact, call);
        if (r == 0 && !is_manager_failure(contact, call) &&
            (is_last || !client_is_throttled(&call->response)))
            break;
        if (!note_failure(contact, call, r) || is_last)
            return r < 0 ? err_up(r) : err_new(-EREMOTEIO);
    }
    buffer_clear(&contact->problem);
    if (call->response.status == (call->stream_status ? call->stream_status : STATUS_OK))
        return 0;
    add_problem(contact, NULL, refusal_of(call));
    return CONTACT_REFUSED;
}

int contact_call(struct contact *contact, const char *target, const json_t *request,
                 unsigned timeout_ms, struct client_response *out)
{
    struct call call = {
        .target = target, .request = request, .headers = "", .timeout_ms = timeout_ms};
    int r = perform_call(contact, &call);

    drop_stream(&call);
    if (r < 0)
        return err_up(r);
    *out = call.response;
    return 0;
}

json_t *contact_request(const char *program, struct contact *contact, const char *target,
                        json_t *request, unsigned timeout_ms)
{
    struct client_response response = {0};
    int r = contact_call(contact, target, request, timeout_ms, &response);

    json_decref(request);
    if (r == 0 && response.status == STATUS_OK)
        return response.body;
    if (program)
        cli_failed(program, "%s", contact_problem(contact));
    json_decref(response.body);
    return NULL;
}

/* May return an enum contact_outcome. */
static int open_stream(struct contact *contact, struct call *call, struct contact_stream *out)
{
    int r = perform_call(contact, call);

    json_decref(call->response.body);
    if (r == 0)
        *out = call->stream;
    else
        drop_stream(call);
    return r < 0 ? err_up(r) : r;
}

int contact_download(struct contact *contact, const char *target, const char *headers,
                     unsigned timeout_ms, struct contact_stream *out)
{
    struct call call = {
        .target = target, .headers = headers, .timeout_ms = timeout_ms, .stream_status = STATUS_OK};

    return open_stream(contact, &call, out);
}

int contact_upgrade(struct contact *contact, const char *target, const json_t *request,
                    unsigned timeout_ms, struct contact_stream *out)
{
    struct call call = {.target = target,
                        .request = request,
                        .headers = "Connection: Upgrade\r\nUpgrade: " ASK_PROTOCOL "\r\n",
                        .timeout_ms = timeout_ms,
                        .stream_status = STATUS_UPGRADED};

    return open_stream(contact, &call, out);
}

static int get_from_endpoint(const struct contact *contact, const char *endpoint, const char *path,
                             unsigned timeout_ms, struct client_response *out)
{
    const struct channel_trust trust = trust_of(contact);
    scope(disk_secret_fini) struct buffer headers = {0};
    struct client_url url;
    int r = client_url_parse(endpoint, &url);

    if (r < 0)
        return err_up(r);
    if (url.is_secure && !contact->profile.problem) {
        buffer_append_text(&headers, "X-Amz-Target: " GET_TARGET "\r\n");
        signing_append(
            &(struct signing){"GET", path, url.host_header, GET_TARGET, text_bytes(""), time(NULL)},
            &contact->profile, &headers);
    }
    return err_up(
        client_get_trusting(endpoint, &trust, path, buffer_text(&headers), timeout_ms, out));
}

size_t contact_current(const struct contact *contact)
{
    return contact->current;
}

int contact_get(struct contact *contact, size_t index, const char *path, unsigned timeout_ms,
                struct client_response *out)
{
    const char *place = contact->targets[index];
    int r = contact->is_local || *place == '/'
                ? client_get_local(place, path, timeout_ms, out)
                : get_from_endpoint(contact, place, path, timeout_ms, out);

    buffer_clear(&contact->problem);
    if (r < 0)
        add_problem(contact, NULL, finds_no_lab(contact, r) ? contact->no_lab : reason(place, r));
    return err_up(r);
}
