#include "server/cli/contact/contact_internal.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/err.h"
#include "proto/base/mem.h"
#include "proto/base/safe_text.h"
#include "proto/level/level.h"
#include "server/api/operation.h"
#include "server/base/disk_secret.h"
#include "server/cli/contact/signing.h"
#include "server/cli/reply.h"
#include "server/cli/verb.h"
#include "server/net/local.h"

enum {
    DIAL_MS = 3000, /* If there are other endpoints to try. */
    STATUS_UPGRADED = 101,
    STATUS_DONE = 200,
    STATUS_FAILED = 500,
    STATUS_UNAVAILABLE = 503,
};

/* A call, and what has come of its last attempt. */
struct call {
    const char *target;
    const json_t *request; /* NULL: it has no members. */
    const char *headers;
    unsigned timeout_ms;
    int stream_status; /* With this status the answer is a stream; 0: it never is. */

    const struct operation *operation; /* NULL: this program does not know it. */
    bool was_sent;
    struct client_answer answer;
    struct contact_stream stream;
};

/* ---- problems */

const char *contact_problem(struct contact *contact)
{
    return buffer_text(&contact->problem);
}

/* place NULL: it is none of one place. */
static void add_problem(struct contact *contact, const char *place, const char *why)
{
    scope(text_free) char *masked = safe_text_masked(why);
    struct buffer *problem = &contact->problem;

    buffer_append_format(problem, "%s%s%s%s", problem->len > 0 ? "; " : "", place ? place : "",
                         place ? ": " : "", masked);
}

static bool lacks_port(const char *place)
{
    struct client_url url;

    return client_url_read(place, &url) == 0 && strcmp(url.host_header, url.address) != 0;
}

static const char *reason(const char *place, int r)
{
    if ((r == -ECONNREFUSED || r == -EPROTO) && lacks_port(place))
        return "no manager answers there: is the port missing, which usually is :4510?";
    if (!strstr(place, "://") && (r == -ENOENT || r == -ECONNREFUSED))
        return "no manager runs there (--dir names another directory, --endpoint another machine)";
    if (!strstr(place, "://") && r == -EACCES)
        return "permission denied: only its owner may ask, and others by --endpoint";
    if (r == -ENOTSUP)
        return "this would carry secrets in the clear: the endpoint has to be https://";
    return client_reason(r);
}

/* A manager of 0.1.0 has the operator's operations on its socket only. */
static bool is_too_old(const struct call *call)
{
    const char *type = reply_text(call->answer.body, "__type");

    return call->operation && type && strcmp(type, "UnknownOperationException") == 0;
}

static const char *refusal_of(const struct contact *contact, const struct call *call)
{
    const char *message = reply_text(call->answer.body, "message");

    if (!contact->is_local && is_too_old(call))
        return "this manager does not serve that over the network: is it older than this cais?";
    return message ? message : "the manager refused";
}

/* ---- connecting */

static int dial_dir(const char *dir, const char *socket, struct channel *out)
{
    *out = CHANNEL_CLOSED;
    return err_up(local_dial(dir, socket, &out->fd));
}

/* If the manager has gone, another one of its cluster may run here. */
static int dial_local(struct contact *contact, const char *socket, struct channel *out)
{
    int r = dial_dir(contact->places[0], socket, out);
    char *other = r < 0 ? find_manager(contact->home, socket) : NULL;

    if (!other)
        return err_up(r);
    free(contact->places[0]);
    contact->places[0] = other;
    return err_up(dial_dir(other, socket, out));
}

int contact_dial_local(struct contact *contact, const char *socket, struct channel *out)
{
    int r = dial_local(contact, socket, out);

    buffer_clear(&contact->problem);
    if (r < 0)
        add_problem(contact, contact->places[0], reason(contact->places[0], r));
    return err_up(r);
}

static struct channel_trust trust_of(const struct contact *contact)
{
    return contact->authority ? (struct channel_trust){contact->authority, true}
                              : (struct channel_trust){contact->profile.ca_bundle, false};
}

/* ---- one attempt */

static int send_call(const struct contact *contact, const char *host, struct call *call)
{
    scope(disk_secret_fini) struct buffer bytes = {0}; /* Its headers may hold a key. */
    scope(text_free) char *body =
        call->request ? json_dumps(call->request, JSON_COMPACT) : mem_string("{}");
    const struct signing signing = {host, call->target, {body, strlen(body)}, time(NULL)};
    struct channel *channel = &call->stream.channel;
    struct bytes request;

    /* With HTTP/1.0 an answer is never in chunks, and ends with the connection. */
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
                                     &call->stream.first, &call->answer)
                      : client_exchange(channel, request, call->timeout_ms, &call->answer));
}

static int call_endpoint(const struct contact *contact, const char *endpoint, struct call *call)
{
    const struct channel_trust trust = trust_of(contact);
    struct client_url url;
    int r = client_url_read(endpoint, &url);

    if (r == 0)
        r = client_dial(&url, &trust, contact->place_count > 1 ? DIAL_MS : call->timeout_ms,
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
        return err_up(call_endpoint(contact, contact->places[contact->current], call));
    r = dial_local(contact, OPERATOR_SOCKET, &call->stream.channel);
    return r < 0 ? err_up(r) : err_up(send_call(contact, "localhost", call));
}

static void drop_stream(struct call *call)
{
    channel_close(&call->stream.channel);
    buffer_fini(&call->stream.first);
}

/* ---- in turn */

static const struct operation *operation_of(const char *target)
{
    struct operation_targets targets;

    operation_targets_init(&targets);
    return operation_of_target(&targets, target, true);
}

/* Might another manager do what this one did not? */
static bool is_its_fault(const struct contact *contact, const struct call *call)
{
    return !contact->is_local && (call->answer.status >= STATUS_FAILED || is_too_old(call));
}

static bool may_send_again(const struct call *call)
{
    const char *message = reply_text(call->answer.body, "message");

    return !call->was_sent || (call->operation && !operation_is_recorded(call->operation)) ||
           call->answer.status == STATUS_UNAVAILABLE || is_too_old(call) ||
           (message && strstr(message, NOTHING_DONE));
}

/* Returns whether the next endpoint may be tried. */
static bool note_failure(struct contact *contact, struct call *call, int r)
{
    const char *place = contact->places[contact->current];
    bool may_go_on = may_send_again(call);

    add_problem(contact, place, r < 0 ? reason(place, r) : refusal_of(contact, call));
    if (r < 0 && !may_go_on && call->stream_status != STATUS_DONE)
        add_problem(contact, NULL, "it may have been done all the same");
    json_decref(call->answer.body);
    call->answer = (struct client_answer){0};
    drop_stream(call);
    contact->current = (contact->current + 1) % contact->place_count;
    return may_go_on;
}

/* Returns 0 with call->answer, CONTACT_REFUSED with it too, or -errno. */
static int make_call(struct contact *contact, struct call *call)
{
    int r = 0;

    buffer_clear(&contact->problem);
    call->operation = operation_of(call->target);
    call->stream.channel = CHANNEL_CLOSED;
    if (contact->profile.problem) {
        add_problem(contact, NULL, contact->profile.problem);
        return err_new(-EPERM);
    }
    for (size_t i = 0; i < contact->place_count; i++) {
        r = attempt(contact, call);
        if (r == 0 && !is_its_fault(contact, call))
            break;
        if (!note_failure(contact, call, r) || i + 1 == contact->place_count)
            return r < 0 ? err_up(r) : err_new(-EREMOTEIO);
    }
    buffer_clear(&contact->problem);
    if (call->answer.status == (call->stream_status ? call->stream_status : STATUS_DONE))
        return 0;
    add_problem(contact, NULL, refusal_of(contact, call));
    return CONTACT_REFUSED;
}

int contact_call(struct contact *contact, const char *target, const json_t *request,
                 unsigned timeout_ms, struct client_answer *out)
{
    struct call call = {
        .target = target, .request = request, .headers = "", .timeout_ms = timeout_ms};
    int r = make_call(contact, &call);

    drop_stream(&call);
    if (r < 0)
        return err_up(r);
    *out = call.answer;
    return 0;
}

json_t *contact_ask(const char *program, struct contact *contact, const char *target,
                    json_t *request, unsigned timeout_ms)
{
    struct client_answer answer = {0};
    int r = contact_call(contact, target, request, timeout_ms, &answer);

    json_decref(request);
    if (r == 0 && answer.status == STATUS_DONE)
        return answer.body;
    if (program)
        verb_failed(program, "%s", contact_problem(contact));
    json_decref(answer.body);
    return NULL;
}

/* Outcomes: enum contact_outcome. */
static int open_stream(struct contact *contact, struct call *call, struct contact_stream *out)
{
    int r = make_call(contact, call);

    json_decref(call->answer.body);
    if (r == 0)
        *out = call->stream;
    else
        drop_stream(call);
    return r < 0 ? err_up(r) : r;
}

int contact_download(struct contact *contact, const char *target, const char *headers,
                     unsigned timeout_ms, struct contact_stream *out)
{
    struct call call = {.target = target,
                        .headers = headers,
                        .timeout_ms = timeout_ms,
                        .stream_status = STATUS_DONE};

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

int contact_get(struct contact *contact, size_t index, const char *path, unsigned timeout_ms,
                struct client_answer *out)
{
    const struct channel_trust trust = trust_of(contact);
    const char *place = contact->places[index];
    int r = contact->is_local || *place == '/'
                ? client_get_local(place, path, timeout_ms, out)
                : client_get_trusting(place, &trust, path, timeout_ms, out);

    buffer_clear(&contact->problem);
    if (r < 0)
        add_problem(contact, NULL, reason(place, r));
    return err_up(r);
}
