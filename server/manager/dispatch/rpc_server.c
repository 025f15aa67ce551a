#include "server/manager/dispatch/rpc_server.h"

#include <errno.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <uv.h>

#include "proto/codec/unpacking.h"
#include "proto/lease.pb-c.h"
#include "proto/prefetch.pb-c.h"
#include "server/api/ecs/tables.h"
#include "server/api/kit/peek.h"
#include "server/api/state/tables.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/consensus/core/visibility.h"
#include "server/manager/certificates/sign.h"
#include "server/manager/dispatch/map_calls.h"
#include "server/manager/dispatch/name_calls.h"
#include "server/manager/dispatch/shutdown_calls.h"
#include "server/manager/dispatch/volume_calls.h"
#include "server/manager/features/balancing/node_calls.h"
#include "server/manager/features/logs/worker_lines.h"
#include "server/manager/impair/impair_calls.h"
#include "server/model/arn/arn.h"
#include "server/net/grpc/grpc_server.h"
#include "server/net/queue.h"
#include "server/net/stream.h"
#include "server/net/tls/pem.h"

enum { KEY_POLL_MS = 200 };

struct rpc_server {
    struct rpc_server_config config;
    uv_loop_t loop;
    uv_thread_t thread;
    uv_async_t stop;
    uv_async_t renew;
    uv_async_t changed;
    uv_prepare_t before_poll;
    uv_timer_t key_timer;     /* Polls for the authority's key until it is found. */
    struct buffer authority;  /* The authority's certificate, PEM. */
    struct authority *signer; /* The authority, once its key is found. */
    struct buffer secret;     /* The authority's key, for passes. */
    struct tls_identity *identity;
    _Atomic(struct tls_identity *) fresh; /* Pending replacement for `identity`, or NULL. */
    struct grpc_server *grpc;
    struct remote_broker *remote_broker;
    struct node_calls *node_calls; /* NULL without tables, like the next five fields. */
    struct map_calls *map_calls;
    struct name_calls *name_calls;
    struct impair_calls *impair_calls;
    struct volume_calls *volume_calls;
    struct worker_lines *lines;
    struct task_api *tasks; /* NULL if tasks have no access to the API. */
    struct queue *answers;
    uint16_t port;
};

/* A worker's call on its way between the RPC thread and the core's thread. */
struct pending {
    struct rpc rpc;
    struct rpc_server *server;
    struct grpc_call *call;
};

static const struct method {
    const char *path;
    enum rpc_kind kind;
    const ProtobufCMessageDescriptor *request;
    size_t worker_id; /* Offset in the request. */
} methods[] = {
    {"/worker.Dispatcher/Certify", RPC_CERTIFY, &worker__certify_request__descriptor,
     offsetof(Worker__CertifyRequest, worker_id)},
    {"/worker.Dispatcher/Register", RPC_REGISTER, &worker__register_request__descriptor,
     offsetof(Worker__RegisterRequest, worker_id)},
    {"/worker.Dispatcher/Pull", RPC_PULL, &worker__pull_request__descriptor,
     offsetof(Worker__PullRequest, worker_id)},
    {"/worker.Dispatcher/Report", RPC_REPORT, &worker__report_request__descriptor,
     offsetof(Worker__ReportRequest, worker_id)},
    {"/worker.Dispatcher/Renew", RPC_RENEW, &lease__renew_request__descriptor,
     offsetof(Lease__RenewRequest, worker_id)},
    {"/worker.Dispatcher/Prefetch", RPC_PREFETCH, &prefetch__prefetch_request__descriptor,
     offsetof(Prefetch__PrefetchRequest, worker_id)},
    {"/worker.Dispatcher/AwaitLeader", RPC_AWAIT_LEADER, &worker__await_leader_request__descriptor,
     offsetof(Worker__AwaitLeaderRequest, worker_id)},
};

/* ---- certificates */

/* Add a pass, with which the worker's next handshakes need no certificate (net/tls/tls_psk.h). */
static void add_pass(const struct rpc_server *server, Worker__CertifyResponse *response)
{
    const struct bytes certificate = {response->certificate.data, response->certificate.len};
    struct identity worker;
    struct tls_pass pass;

    must_succeed(identity_of_pem(certificate, &worker)); /* It was just issued here. */
    tls_pass_make((struct bytes){server->secret.base, server->secret.len}, &worker, &pass);
    response->pass.len = sizeof pass;
    response->pass.data = mem_copy(&pass, sizeof pass);
}

/* Sign a certificate that the core has approved. If that fails, the response becomes a refusal. */
static void sign(const struct rpc_server *server, const State__Settings *settings,
                 const Worker__CertifyRequest *request, Worker__CertifyResponse *response)
{
    const struct authority_grant grant = {
        .cluster = server->config.cluster,
        .role = IDENTITY_WORKER,
        .worker_id = request->worker_id,
        .now_s = time(NULL),
        .life_s = server->config.certificate_life_s,
    };
    const ProtobufCBinaryData *authority = &settings->ca_certificate;
    const struct bytes csr = {request->request.data, request->request.len};
    struct buffer certificate = {0};
    const char *problem = server->signer
                              ? sign_certificate_with(server->signer, &grant, csr, &certificate)
                              : sign_certificate(settings, &grant, csr, &certificate);

    if (problem) {
        response->outcome = WORKER__OUTCOME__REFUSED;
        free(response->message);
        response->message = mem_string(problem);
        return;
    }
    response->certificate = (ProtobufCBinaryData){certificate.len, certificate.base};
    response->ca.len = authority->len;
    response->ca.data = mem_copy(authority->data, authority->len);
    if (server->secret.len > 0)
        add_pass(server, response);
}

/* Every manager has the authority's key once it has the state, so all issue and accept the same
 * passes. The key of a replaced authority is not used, because it may have leaked. */
static bool find_secret(const struct rpc_server *server, State__Settings **out)
{
    scope(txn_abort) struct txn *txn = NULL;

    return read_stale(server->config.env, &txn) == 0 && table_settings(txn, out) == 0 &&
           (*out)->ca_certificate.len == server->authority.len &&
           memcmp((*out)->ca_certificate.data, server->authority.base, server->authority.len) == 0;
}

static void poll_for_secret(uv_timer_t *key_timer)
{
    struct rpc_server *server = key_timer->data;
    State__Settings *settings = NULL;

    if (find_secret(server, &settings)) {
        const struct bytes key = {settings->ca_key.data, settings->ca_key.len};

        tls_identity_accept_passes(server->identity, key);
        buffer_append(&server->secret, key.base, key.len);
        (void)authority_open((struct bytes){server->authority.base, server->authority.len}, key,
                             &server->signer);
        uv_timer_stop(key_timer);
    }
    if (settings)
        state__settings__free_unpacked(settings, NULL);
}

static void on_renewed(uv_async_t *renew)
{
    struct rpc_server *server = renew->data;
    struct tls_identity *fresh = atomic_exchange(&server->fresh, NULL);

    if (fresh)
        tls_identity_replace(server->identity, fresh);
}

void rpc_server_renew(struct rpc_server *server, const struct tls_files *files)
{
    struct tls_identity *fresh;

    must(server->identity);
    must_succeed(tls_identity_new(files, &fresh)); /* These files are already in use. */
    tls_identity_free(atomic_exchange(&server->fresh, fresh));
    uv_async_send(&server->renew);
}

/* ---- responses */

/* Runs on the core's thread. */
static void on_core_done(struct rpc *rpc)
{
    struct pending *pending = list_entry(rpc, struct pending, rpc);

    bool taken = queue_push(pending->server->answers, &rpc->link);

    must(taken); /* The queue is unbounded, and closed only after core_stop. */
}

static void reply(struct pending *pending, ProtobufCMessage *response)
{
    scope(buffer_fini) struct buffer packed = {0};
    size_t len = protobuf_c_message_get_packed_size(response);

    protobuf_c_message_pack(response, buffer_extend(&packed, len));
    grpc_reply(pending->call, (struct bytes){packed.base, packed.len});
}

static void finish(struct pending *pending)
{
    struct rpc *rpc = &pending->rpc;

    if (rpc->settings) {
        sign(pending->server, rpc->settings, (const Worker__CertifyRequest *)rpc->request,
             (Worker__CertifyResponse *)rpc->response);
        state__settings__free_unpacked(rpc->settings, NULL);
    }
    if (rpc->response) {
        reply(pending, rpc->response);
        protobuf_c_message_free_unpacked(rpc->response, NULL);
    } else {
        grpc_fail(pending->call, GRPC_UNAVAILABLE, "this manager is stopping");
    }
    protobuf_c_message_free_unpacked(rpc->request, NULL);
    free(pending);
}

static void on_responses(void *context, struct list *items)
{
    pause_gate_wait(((struct rpc_server *)context)->config.pause_gate);
    list_each (link, items) {
        list_remove(link);
        finish(list_entry(list_entry(link, struct rpc, link), struct pending, rpc));
    }
}

/* ---- calls */

/* Check that the owner of `peer`'s certificate (NULL if none was presented) may act for this
 * worker. Returns GRPC_OK, or an error with the reason in *out_reason. */
static enum grpc_status admit(enum rpc_kind kind, const struct identity *peer,
                              const char *worker_id, const char **out_reason)
{
    if (!peer) {
        *out_reason = "a worker's certificate is needed; Certify issues one for a token";
        return kind == RPC_CERTIFY ? GRPC_OK : GRPC_UNAUTHENTICATED;
    }
    *out_reason = peer->role == IDENTITY_WORKER ? "the certificate belongs to another worker"
                                                : "the certificate is a manager's, not a worker's";
    return peer->role == IDENTITY_WORKER && strcmp(peer->worker_id, worker_id) == 0
               ? GRPC_OK
               : GRPC_PERMISSION_DENIED;
}

/* Set rpc->key. */
static enum grpc_status fill_key(struct rpc *rpc, const struct identity *peer,
                                 const char **out_reason)
{
    const Worker__CertifyRequest *request = (const Worker__CertifyRequest *)rpc->request;

    if (rpc->kind != RPC_CERTIFY) {
        if (peer)
            memcpy(rpc->key, peer->key, sizeof rpc->key);
        return GRPC_OK;
    }
    *out_reason =
        "worker_id is not 32 hex digits, or the certificate request is not for a P-256 key";
    if (!id_is_valid(request->worker_id) || request->request.len > IDENTITY_PEM_BYTES ||
        authority_request_key((struct bytes){request->request.data, request->request.len},
                              rpc->key) != 0)
        return GRPC_INVALID_ARGUMENT;
    return GRPC_OK;
}

static enum grpc_status check(const struct rpc_server *server, struct rpc *rpc,
                              const char *worker_id, const struct identity *peer,
                              const char **out_reason)
{
    enum grpc_status status = GRPC_OK;

    if (server->identity)
        status = admit(rpc->kind, peer, worker_id, out_reason);
    rpc->is_certified = peer != NULL || !server->identity;
    return status == GRPC_OK ? fill_key(rpc, peer, out_reason) : status;
}

/* Takes ownership of `call`; borrows `message`. */
static void submit_to_core(struct rpc_server *server, struct grpc_call *call,
                           const struct method *method, struct bytes message)
{
    struct pending *pending = mem_new(struct pending);
    struct rpc *rpc = &pending->rpc;
    const char *reason = "the message is not this call's request";
    enum grpc_status status = GRPC_INVALID_ARGUMENT;

    pending->server = server;
    pending->call = call;
    rpc->kind = method->kind;
    rpc->done = on_core_done;
    rpc->request =
        protobuf_c_message_unpack(method->request, &unpacking, message.len, message.base);
    if (rpc->request)
        status = check(server, rpc, *(char **)((char *)rpc->request + method->worker_id),
                       grpc_call_peer(call), &reason);
    if (status == GRPC_OK) {
        core_rpc(server->config.core, rpc);
        return;
    }
    grpc_fail(call, status, reason);
    if (rpc->request)
        protobuf_c_message_free_unpacked(rpc->request, NULL);
    free(pending);
}

/* Return whether this manager's tables show that the worker was removed, or cannot be read. The
 * handshake admits such a worker, since Register must tell it to leave. */
static bool is_removed(const struct rpc_server *server, const struct identity *worker)
{
    scope(txn_abort) struct txn *txn = NULL;
    struct outline_member removed_ms = {0};
    uint64_t seq = 0;
    int r = server->config.env ? read_stale(server->config.env, &txn) : TABLE_ABSENT;

    if (r == 0)
        r = table_worker_seq(txn, worker->worker_id, &seq);
    if (r == 0)
        r = table_peek_field(txn, &worker_table, seq, "removed_ms", &removed_ms);
    return r < 0 || removed_ms.value != 0;
}

/* Handle the calls that are not for the core: task logs, operator sessions, the network map, DNS,
 * faults, volumes, shutdowns and load balancer nodes. */
static void handle_other(struct rpc_server *server, struct grpc_call *call, const char *path,
                         struct bytes message)
{
    const struct identity *peer = grpc_call_peer(call);

    if (server->identity && (!peer || peer->role != IDENTITY_WORKER))
        grpc_fail(call, GRPC_UNAUTHENTICATED, "a worker's certificate is needed");
    else if (peer && is_removed(server, peer))
        grpc_fail(call, GRPC_PERMISSION_DENIED, "this worker was removed");
    else if (server->config.env && server->config.core &&
             strcmp(path, "/worker.Dispatcher/Shutdown") == 0)
        shutdown_calls_handle(&CORE_HANDLE(server->config.core), server->config.env,
                              server->config.usages, call, message);
    else if (!(server->lines && worker_lines_handle(server->lines, call, path, message,
                                                    peer ? peer->worker_id : NULL)) &&
             !(server->node_calls && node_calls_handle(server->node_calls, call, path, message)) &&
             !(server->map_calls && map_calls_handle(server->map_calls, call, path, message)) &&
             !(server->name_calls && name_calls_handle(server->name_calls, call, path, message)) &&
             !(server->impair_calls &&
               impair_calls_handle(server->impair_calls, call, path, message)) &&
             !(server->volume_calls &&
               volume_calls_handle(server->volume_calls, call, path, message)) &&
             !(server->remote_broker &&
               remote_broker_handle(server->remote_broker, call, path, message)))
        grpc_fail(call, GRPC_UNIMPLEMENTED, "unknown call");
}

static void on_call(void *context, struct grpc_call *call, const char *path, struct bytes message)
{
    pause_gate_wait(((struct rpc_server *)context)->config.pause_gate);
    for (size_t i = 0; i < sizeof methods / sizeof *methods; i++) {
        if (strcmp(methods[i].path, path) != 0)
            continue;
        submit_to_core(context, call, &methods[i], message);
        return;
    }
    handle_other(context, call, path, message);
}

static void on_tunnel(void *context, struct stream *stream)
{
    const struct rpc_server *server = context;

    if (server->tasks && !is_removed(server, stream_identity(stream)))
        task_api_accept(server->tasks, stream);
    else
        stream_close(stream, NULL, NULL);
}

static void on_backlog(void *context)
{
    const struct rpc_server *server = context;

    if (server->config.core)
        core_note_rpc_backlog(server->config.core);
}

static void on_changed(uv_async_t *changed)
{
    const struct rpc_server *server = changed->data;

    if (!server->config.env || !server->config.core)
        return;
    node_calls_notify(server->node_calls);
    map_calls_notify(server->map_calls);
    impair_calls_notify(server->impair_calls);
    volume_calls_notify(server->volume_calls);
}

void rpc_server_notify(struct rpc_server *server)
{
    uv_async_send(&server->changed);
}

/* ---- lifecycle */

static void wait_at_pause_gate(uv_prepare_t *before_poll)
{
    pause_gate_wait(((struct rpc_server *)before_poll->data)->config.pause_gate);
}

static void on_closed(void *context)
{
    (void)context;
}

static void stop_now(uv_async_t *stop)
{
    struct rpc_server *server = stop->data;

    remote_broker_close(server->remote_broker);
    node_calls_close(server->node_calls);
    map_calls_close(server->map_calls);
    impair_calls_close(server->impair_calls);
    volume_calls_close(server->volume_calls);
    worker_lines_close(server->lines);
    server->lines = NULL;
    grpc_server_close(server->grpc, on_closed, server);
    task_api_close(server->tasks);
    queue_close(server->answers, on_closed, server);
    uv_close((uv_handle_t *)&server->renew, NULL);
    uv_close((uv_handle_t *)&server->changed, NULL);
    uv_close((uv_handle_t *)&server->key_timer, NULL);
    uv_close((uv_handle_t *)&server->before_poll, NULL);
    uv_close((uv_handle_t *)stop, NULL);
}

static void run(void *context)
{
    struct rpc_server *server = context;

    uv_run(&server->loop, UV_RUN_DEFAULT);
}

static void release(struct rpc_server *server)
{
    queue_free(server->answers);
    name_calls_free(server->name_calls);
    must_succeed(uv_loop_close(&server->loop));
    tls_identity_free(server->identity);
    tls_identity_free(atomic_load(&server->fresh));
    buffer_fini(&server->authority);
    authority_free(server->signer);
    pem_wipe(&server->secret);
    free(server);
}

static int open_grpc(struct rpc_server *server)
{
    const struct rpc_server_config *config = &server->config;
    struct grpc_server_config grpc = {.listen = config->listen,
                                      .socket = config->socket,
                                      .is_for_owner = config->is_for_owner,
                                      .called = on_call,
                                      .tunnelled = on_tunnel,
                                      .on_backlog = on_backlog,
                                      .context = server};

    if (config->files && tls_identity_new(config->files, &server->identity) != 0)
        return err_new(-EUCLEAN);
    if (config->files)
        buffer_append(&server->authority, config->files->authority.base,
                      config->files->authority.len);
    grpc.tls = server->identity;
    return err_up(grpc_server_open(&server->loop, &grpc, &server->grpc));
}

int rpc_server_open(const struct rpc_server_config *config, struct rpc_server **out)
{
    struct rpc_server *server = mem_new(struct rpc_server);
    struct queue_config answers = {.max = SIZE_MAX, .on_items = on_responses, .context = server};
    int r;

    server->config = *config;
    must_succeed(uv_loop_init(&server->loop));
    r = open_grpc(server);
    if (r < 0) {
        release(server);
        return err_up(r);
    }
    server->port = grpc_server_port(server->grpc);
    must_succeed(queue_open(&server->loop, &answers, &server->answers));
    must_succeed(uv_async_init(&server->loop, &server->stop, stop_now));
    must_succeed(uv_async_init(&server->loop, &server->renew, on_renewed));
    must_succeed(uv_async_init(&server->loop, &server->changed, on_changed));
    must_succeed(uv_timer_init(&server->loop, &server->key_timer));
    must_succeed(uv_prepare_init(&server->loop, &server->before_poll));
    server->stop.data = server->changed.data = server->renew.data = server->key_timer.data =
        server->before_poll.data = server;
    uv_prepare_start(&server->before_poll, wait_at_pause_gate);
    if (server->identity && config->env)
        uv_timer_start(&server->key_timer, poll_for_secret, 0, KEY_POLL_MS);
    if (config->env && config->core)
        r = node_calls_open(&server->loop,
                            &(struct node_calls_config){config->core, config->env, config->traffic,
                                                        config->addresses},
                            &server->node_calls);
    if (config->env && config->core)
        server->map_calls = map_calls_open(&server->loop, config->core, config->env);
    if (config->env && config->core)
        server->lines = worker_lines_open(
            &server->loop,
            &(struct worker_lines_config){config->logs, config->env, config->core, config->zone});
    if (config->env && config->core)
        server->impair_calls = impair_calls_open(&server->loop, config->core, config->env);
    if (config->env && config->core)
        server->volume_calls = volume_calls_open(&server->loop, config->core, config->env);
    if (config->env)
        server->name_calls =
            name_calls_new(&server->loop, config->env, config->managers, config->unreachable);
    if (config->api)
        server->tasks = task_api_new(&server->loop, config->api);
    if (r == 0 && config->remote_broker)
        r = remote_broker_open(&server->loop, config->remote_broker, &server->remote_broker);
    if (r == 0)
        r = uv_thread_create(&server->thread, run, server);
    if (r < 0) {
        stop_now(&server->stop);
        run(server);
        release(server);
        return err_new(r);
    }
    *out = server;
    return 0;
}

void rpc_server_close(struct rpc_server *server)
{
    if (!server)
        return;
    uv_async_send(&server->stop);
    uv_thread_join(&server->thread);
    release(server);
}

struct remote_broker *rpc_server_broker(const struct rpc_server *server)
{
    return server->remote_broker;
}

uint16_t rpc_server_port(const struct rpc_server *server)
{
    return server->port;
}
