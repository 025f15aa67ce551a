/*
 * The gRPC link. A closed connection stays in memory until its last call has ended, which may be
 * after the link is freed.
 *
 * Without a valid certificate, a connection can only be used for Certify. A Register then waits for
 * the certificate, and is sent on a second connection to the same manager. If the Certify fails,
 * its error becomes the reply to the Register.
 */
#include <arpa/inet.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "proto/codec/unpacking.h"
#include "proto/lease.pb-c.h"
#include "server/base/bytes.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/net/address.h"
#include "server/net/grpc/grpc_client.h"
#include "server/system/clock.h"
#include "server/system/log.h"
#include "server/worker/session/enrolment.h"
#include "server/worker/session/manager_link.h"

enum { RENEW_MS = 5000 };

struct known {
    char *text;
    struct sockaddr_storage address;
};

struct connection {
    struct grpc *link; /* NULL: closed, so replies to its calls are ignored. */
    struct grpc_client *client;
    unsigned calls;
    bool is_certify_only; /* The worker has no valid certificate yet. */
    bool is_certifying;   /* A Certify is in flight. */
};

struct grpc {
    struct manager_link link;
    uv_loop_t *loop;
    struct manager_link_owner owner;
    struct sockaddr_storage source;
    uint64_t connect_timeout_ms;
    struct enrolment *enrolment;
    struct log_quota refused, unanswered;
    struct sockaddr_storage to;  /* Current or last manager. */
    struct buffer waiting;       /* A packed Register request that is waiting for a certificate. */
    uint64_t waiting_timeout_ms; /* Timeout of that request. */
    struct known *known;
    size_t known_count;
    struct connection *connection;
};

static struct grpc *self(struct manager_link *link)
{
    return (struct grpc *)link;
}

/* ---- addresses */

/* Return whether the host is an IP address, as in "1.2.3.4:5" or "[::1]:5". Resolving a name could
 * block. */
static bool is_numeric(const char *text)
{
    scope(text_free) char *host = mem_string(text);
    char *colon = strrchr(host, ':');
    uint8_t address[16];

    if (!colon)
        return false;
    *colon = '\0';
    if (*host == '[' && colon > host && colon[-1] == ']') {
        colon[-1] = '\0';
        return inet_pton(AF_INET6, host + 1, address) == 1;
    }
    return inet_pton(AF_INET, host, address) == 1;
}

static bool find_address(const struct grpc *grpc, const char *manager, struct sockaddr_storage *out)
{
    for (size_t i = 0; i < grpc->known_count; i++)
        if (!strcmp(grpc->known[i].text, manager))
            return *out = grpc->known[i].address, true;
    return is_numeric(manager) && address_parse(manager, out, NULL) == 0;
}

static bool grpc_can_dial(struct manager_link *link, const char *manager)
{
    struct sockaddr_storage address;

    return find_address(self(link), manager, &address);
}

/* ---- connections */

static void connection_free_if_done(struct connection *connection)
{
    if (!connection->link && connection->calls == 0)
        free(connection);
}

static void grpc_hang_up(struct manager_link *link)
{
    struct connection *connection = self(link)->connection;

    self(link)->connection = NULL;
    if (!connection)
        return;
    connection->link = NULL;
    connection->calls++; /* Keeps the connection alive while the close ends its calls. */
    grpc_client_close(connection->client);
    connection->calls--;
    connection_free_if_done(connection);
}

/* A worker that has never joined may have a wrong manager address, and the session only logs that
 * there is no leader. */
static void log_unanswered(struct grpc *grpc, const char *text)
{
    char manager[ADDRESS_TEXT];
    uint64_t suppressed;

    if (log_quota_admits(&grpc->unanswered, clock_steady_ms(), &suppressed))
        log_warning("worker.unanswered manager=%s reason=\"%s\" unsaid=%llu",
                    address_format(&grpc->to, manager), text, (unsigned long long)suppressed);
}

static void connection_closed(void *context, int reason, const char *text)
{
    struct connection *connection = context;
    struct grpc *grpc = connection->link;

    if (grpc && connection->is_certify_only)
        log_unanswered(grpc, text);
    if (grpc && grpc->owner.on_lost)
        grpc->owner.on_lost(grpc->owner.context, text, reason == -ETIMEDOUT);
}

static int64_t wall_s(void)
{
    return (int64_t)(clock_wall_ms() / 1000);
}

static int open_client(struct grpc *grpc, struct connection *connection)
{
    struct tls_dial tls;
    struct grpc_client_config config = {
        .to = grpc->to,
        .source = &grpc->source,
        .connect_timeout_ms = grpc->connect_timeout_ms,
        .handshake_ms = TLS_HANDSHAKE_MS,
        .closed = connection_closed,
        .context = connection,
    };
    int r = 0;

    if (grpc->enrolment) {
        r = enrolment_dial(grpc->enrolment, wall_s(), &tls, &connection->is_certify_only);
        config.tls = &tls;
    }
    return r < 0 ? err_up(r) : err_up(grpc_client_open(grpc->loop, &config, &connection->client));
}

static int open_connection(struct grpc *grpc)
{
    struct connection *connection = mem_new(struct connection);
    int r;

    must(!grpc->connection);
    r = open_client(grpc, connection);
    if (r < 0) {
        free(connection);
        return err_up(r);
    }
    connection->link = grpc;
    grpc->connection = connection;
    return 0;
}

static int grpc_dial(struct manager_link *link, const char *manager)
{
    struct grpc *grpc = self(link);

    must_do(find_address(grpc, manager, &grpc->to));
    return err_up(open_connection(grpc));
}

static void grpc_extend_keepalive(struct manager_link *link, uint64_t extra_ms)
{
    grpc_client_set_keepalive(self(link)->connection->client, GRPC_CLIENT_KEEPALIVE_MS + extra_ms);
}

/* ---- calls */

static grpc_called_fn register_ended, report_ended, pull_ended, leases_ended, await_ended;
static void renew(struct connection *connection);

static const struct {
    const char *path;
    const ProtobufCMessageDescriptor *response;
    grpc_called_fn *ended;
} methods[] = {
    [LINK_REGISTER] = {"/worker.Dispatcher/Register", &worker__register_response__descriptor,
                       register_ended},
    [LINK_REPORT] = {"/worker.Dispatcher/Report", &worker__report_response__descriptor,
                     report_ended},
    [LINK_PULL] = {"/worker.Dispatcher/Pull", &worker__pull_response__descriptor, pull_ended},
    [LINK_RENEW] = {"/worker.Dispatcher/Renew", &lease__renew_response__descriptor, leases_ended},
    [LINK_AWAIT_LEADER] = {"/worker.Dispatcher/AwaitLeader",
                           &worker__await_leader_response__descriptor, await_ended},
};

/* Count a call as ended. Returns NULL if the link has closed the connection, which may now be
 * freed. */
static struct grpc *end_call(struct connection *connection)
{
    struct grpc *grpc = connection->link;

    connection->calls--;
    connection_free_if_done(connection);
    return grpc;
}

static const char *help_for(const char *text)
{
    return strstr(text, TLS_OTHER_PORT)
               ? "--managers must use the managers' port for workers (their --rpc-port), 4511 by "
                 "default"
               : "if the cluster has a new authority, start this worker with a new --token";
}

/* Log a TLS refusal, because no other event reports it. */
static void log_refused(struct grpc *grpc, enum grpc_status status, const char *text)
{
    uint64_t suppressed;

    if ((status == GRPC_UNAUTHENTICATED || status == GRPC_PERMISSION_DENIED) &&
        log_quota_admits(&grpc->refused, clock_steady_ms(), &suppressed))
        log_warning("worker.untrusted reason=\"%s\" unsaid=%llu help=\"%s\"", text,
                    (unsigned long long)suppressed, help_for(text));
}

static void call_ended(struct connection *connection, struct manager_reply *answer,
                       struct bytes reply)
{
    struct grpc *grpc = end_call(connection);
    ProtobufCMessage *response = NULL;

    if (!grpc)
        return;
    log_refused(grpc, answer->status, answer->text);
    if (answer->status == GRPC_OK && answer->call == LINK_PULL)
        renew(connection);
    if (answer->status == GRPC_OK)
        response = protobuf_c_message_unpack(methods[answer->call].response, &unpacking, reply.len,
                                             reply.base);
    answer->response = response;
    grpc->owner.on_reply(grpc->owner.context, answer);
    if (response)
        protobuf_c_message_free_unpacked(response, NULL);
}

static void register_ended(void *context, enum grpc_status status, const char *text,
                           struct bytes reply)
{
    struct manager_reply answer = {.call = LINK_REGISTER, .status = status, .text = text};

    call_ended(context, &answer, reply);
}

static void report_ended(void *context, enum grpc_status status, const char *text,
                         struct bytes reply)
{
    struct manager_reply answer = {.call = LINK_REPORT, .status = status, .text = text};

    call_ended(context, &answer, reply);
}

static void pull_ended(void *context, enum grpc_status status, const char *text, struct bytes reply)
{
    struct manager_reply answer = {.call = LINK_PULL, .status = status, .text = text};

    call_ended(context, &answer, reply);
}

static void leases_ended(void *context, enum grpc_status status, const char *text,
                         struct bytes reply)
{
    struct manager_reply answer = {.call = LINK_RENEW, .status = status, .text = text};

    call_ended(context, &answer, reply);
}

static void await_ended(void *context, enum grpc_status status, const char *text,
                        struct bytes reply)
{
    struct manager_reply answer = {.call = LINK_AWAIT_LEADER, .status = status, .text = text};

    call_ended(context, &answer, reply);
}

static void pack(const ProtobufCMessage *message, struct buffer *out)
{
    size_t len = protobuf_c_message_get_packed_size(message);

    protobuf_c_message_pack(message, buffer_extend(out, len));
}

static void send_call(struct connection *connection, const char *path, const struct buffer *packed,
                      uint64_t timeout_ms, grpc_called_fn *ended)
{
    connection->calls++;
    grpc_client_call(connection->client, path, (struct bytes){packed->base, packed->len},
                     timeout_ms, ended, connection);
}

/* ---- certificates */

static void certify(struct connection *connection, uint64_t timeout_ms, grpc_called_fn *ended)
{
    scope(buffer_fini) struct buffer packed = {0};
    Worker__CertifyRequest request;

    enrolment_build_request(connection->link->enrolment, clock_steady_ms(), &request);
    pack(&request.base, &packed);
    connection->is_certifying = true;
    send_call(connection, "/worker.Dispatcher/Certify", &packed, timeout_ms, ended);
}

/* Return the response, or NULL if it is missing or invalid. The caller frees the result. */
static Worker__CertifyResponse *unpack_certify_response(enum grpc_status status, struct bytes reply)
{
    return status == GRPC_OK ? worker__certify_response__unpack(&unpacking, reply.len, reply.base)
                             : NULL;
}

/* Answer the waiting Register after a Certify that gave no certificate. Only the cluster that the
 * worker belongs to can remove it, and not another one that a token names. */
static void answer_waiting(struct grpc *grpc, const Worker__CertifyResponse *certified,
                           const char *problem)
{
    Worker__RegisterResponse response = WORKER__REGISTER_RESPONSE__INIT;
    struct manager_reply answer = {.call = LINK_REGISTER, .text = "", .response = &response.base};

    response.outcome = certified->outcome == WORKER__OUTCOME__NOT_LEADER
                           ? WORKER__OUTCOME__NOT_LEADER
                           : WORKER__OUTCOME__REFUSED;
    response.leader = certified->leader;
    response.message = (char *)problem;
    response.term = certified->term;
    response.is_removed = certified->is_removed && enrolment_dials_own_cluster(grpc->enrolment);
    grpc->owner.on_reply(grpc->owner.context, &answer);
}

static void register_certified(struct grpc *grpc)
{
    int r;

    grpc_hang_up(&grpc->link);
    r = open_connection(grpc);
    if (r < 0)
        grpc->owner.on_lost(grpc->owner.context, strerror(-r), false);
    else
        send_call(grpc->connection, methods[LINK_REGISTER].path, &grpc->waiting,
                  grpc->waiting_timeout_ms, register_ended);
}

static void first_certify_ended(void *context, enum grpc_status status, const char *text,
                                struct bytes reply)
{
    struct grpc *grpc = end_call(context);
    struct manager_reply answer = {.call = LINK_REGISTER, .status = status, .text = text};
    Worker__CertifyResponse *response;
    const char *problem;

    if (!grpc)
        return;
    log_refused(grpc, status, text);
    if (status == GRPC_UNAVAILABLE || status == GRPC_DEADLINE_EXCEEDED)
        log_unanswered(grpc, text);
    response = unpack_certify_response(status, reply);
    if (!response) {
        grpc->owner.on_reply(grpc->owner.context, &answer);
        return;
    }
    problem = response->message;
    if (response->outcome == WORKER__OUTCOME__OK)
        problem = enrolment_handle_response(grpc->enrolment, response, wall_s());
    if (!problem)
        register_certified(grpc);
    else
        answer_waiting(grpc, response, problem);
    worker__certify_response__free_unpacked(response, NULL);
}

static void renewal_ended(void *context, enum grpc_status status, const char *text,
                          struct bytes reply)
{
    struct connection *connection = context;
    struct grpc *grpc = connection->link;
    Worker__CertifyResponse *response;
    const char *problem = text;

    connection->is_certifying = false;
    if (!end_call(connection))
        return;
    response = unpack_certify_response(status, reply);
    if (response)
        problem = response->outcome == WORKER__OUTCOME__OK
                      ? enrolment_handle_response(grpc->enrolment, response, wall_s())
                      : response->message;
    if (problem)
        log_warning("certificate.unrenewed reason=\"%s\"", problem);
    else
        log_info("certificate.renewed by=leader");
    if (response)
        worker__certify_response__free_unpacked(response, NULL);
}

/* If the certificate is due for renewal, request a new one from the leader, which has just
 * replied. */
static void renew(struct connection *connection)
{
    struct enrolment *enrolment = connection->link->enrolment;

    if (enrolment && !connection->is_certifying &&
        enrolment_is_due(enrolment, clock_steady_ms(), wall_s()))
        certify(connection, RENEW_MS, renewal_ended);
}

static void grpc_call(struct manager_link *link, enum manager_call call,
                      const ProtobufCMessage *request, uint64_t timeout_ms)
{
    struct grpc *grpc = self(link);
    struct connection *connection = grpc->connection;
    scope(buffer_fini) struct buffer packed = {0};

    must(connection);
    pack(request, &packed);
    if (!connection->is_certify_only || call != LINK_REGISTER) {
        send_call(connection, methods[call].path, &packed, timeout_ms, methods[call].ended);
        return;
    }
    buffer_clear(&grpc->waiting);
    buffer_append(&grpc->waiting, packed.base, packed.len);
    grpc->waiting_timeout_ms = timeout_ms;
    certify(connection, timeout_ms, first_certify_ended);
}

bool manager_link_grpc_call(struct manager_link *link, const char *path,
                            const ProtobufCMessage *request, uint64_t timeout_ms,
                            grpc_called_fn *done, void *context)
{
    struct connection *connection = self(link)->connection;
    scope(buffer_fini) struct buffer packed = {0};

    if (!connection || connection->is_certify_only)
        return false;
    pack(request, &packed);
    grpc_client_call(connection->client, path, (struct bytes){packed.base, packed.len}, timeout_ms,
                     done, context);
    return true;
}

int manager_link_grpc_stream(struct manager_link *link, const char *manager,
                             enum tls_protocol protocol, const struct stream_owner *owner,
                             struct stream **out)
{
    struct grpc *grpc = self(link);
    struct sockaddr_storage to;
    struct tls_dial tls;
    struct stream_connect_config config = {.to = &to,
                                           .source = &grpc->source,
                                           .timeout_ms = grpc->connect_timeout_ms,
                                           .handshake_ms = TLS_HANDSHAKE_MS,
                                           .tls = &tls,
                                           .owner = *owner};
    bool is_certify_only;
    int r;

    if (!find_address(grpc, manager, &to))
        return err_new(-EHOSTUNREACH);
    if (!grpc->enrolment)
        return err_new(-ENOKEY);
    r = enrolment_dial(grpc->enrolment, wall_s(), &tls, &is_certify_only);
    if (r < 0 || is_certify_only)
        return err_new(r < 0 ? r : -ENOKEY);
    tls.protocol = protocol;
    return err_up(stream_connect(grpc->loop, &config, out));
}

int manager_link_grpc_open(struct manager_link *link, const char *manager,
                           void (*closed)(void *context, int reason, const char *text),
                           void *context, struct grpc_client **out)
{
    struct grpc *grpc = self(link);
    struct tls_dial tls;
    struct grpc_client_config config = {.source = &grpc->source,
                                        .connect_timeout_ms = grpc->connect_timeout_ms,
                                        .handshake_ms = TLS_HANDSHAKE_MS,
                                        .closed = closed,
                                        .context = context};
    bool is_certify_only = false;
    int r = 0;

    if (!find_address(grpc, manager, &config.to))
        return err_new(-EHOSTUNREACH);
    if (grpc->enrolment) {
        r = enrolment_dial(grpc->enrolment, wall_s(), &tls, &is_certify_only);
        config.tls = &tls;
    }
    if (r < 0 || is_certify_only)
        return err_new(r < 0 ? r : -ENOKEY);
    return err_up(grpc_client_open(grpc->loop, &config, out));
}

/* ---- lifecycle */

static void grpc_close(struct manager_link *link)
{
    struct grpc *grpc = self(link);

    grpc_hang_up(link);
    for (size_t i = 0; i < grpc->known_count; i++)
        free(grpc->known[i].text);
    free(grpc->known);
    buffer_fini(&grpc->waiting);
    free(grpc);
}

static const struct manager_link_ops grpc_ops = {
    .can_dial = grpc_can_dial,
    .dial = grpc_dial,
    .call = grpc_call,
    .extend_keepalive = grpc_extend_keepalive,
    .hang_up = grpc_hang_up,
    .close = grpc_close,
};

struct manager_link *manager_link_grpc_new(uv_loop_t *loop,
                                           const struct manager_link_config *config)
{
    struct grpc *grpc = mem_new(struct grpc);

    grpc->link.ops = &grpc_ops;
    grpc->loop = loop;
    grpc->owner = config->owner;
    grpc->source = config->source;
    grpc->connect_timeout_ms = config->connect_timeout_ms;
    grpc->enrolment = config->enrolment;
    grpc->known = mem_new_array(struct known, config->manager_count);
    for (size_t i = 0; i < config->manager_count; i++)
        grpc->known[grpc->known_count++] =
            (struct known){mem_string(config->managers[i]), config->addresses[i]};
    return &grpc->link;
}
