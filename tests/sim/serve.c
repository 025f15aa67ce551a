#include "tests/sim/serve.h"

#include <stdlib.h>

#include "server/api/operation.h"
#include "server/base/mem.h"
#include "server/base/must.h"

/* An incoming connection. Its calls may outlive it. */
struct connection {
    struct list link;
    struct serve *serve;
    struct pipe *pipe; /* NULL once disconnected. */
    enum net_port port;
    size_t calls;
};

struct served_call {
    struct call call;
    struct connection *connection;
    struct sim_request *request;
    uint64_t number;
    uint64_t seen;
};

struct served_rpc {
    struct rpc rpc;
    struct connection *connection;
    uint64_t number;
};

struct serve {
    struct serve_config config;
    struct list connections;
    bool stopped;
};

/* ---- messages */

void sim_request_free(void *context)
{
    struct sim_request *request = context;

    if (!request)
        return;
    if (request->request)
        protobuf_c_message_free_unpacked(request->request, NULL);
    free(request);
}

void sim_response_free(void *context)
{
    struct sim_response *response = context;

    if (!response)
        return;
    if (response->result)
        command__command_result__free_unpacked(response->result, NULL);
    free(response);
}

static void parcel_message_free(void *message)
{
    protobuf_c_message_free_unpacked(message, NULL);
}

/* ---- connections */

static void connection_free_if_done(struct connection *connection)
{
    if (connection->pipe || connection->calls > 0)
        return;
    list_remove(&connection->link);
    free(connection);
}

static void send_response(struct connection *connection, struct parcel *parcel)
{
    struct serve *serve = connection->serve;

    connection->calls--;
    parcel->after_us = *serve->config.after_us;
    if (connection->pipe && !serve->stopped)
        pipe_send(connection->pipe, parcel);
    else if (parcel->message)
        parcel->message_free(parcel->message);
    connection_free_if_done(connection);
}

static void connection_ended(void *context, enum net_reason reason)
{
    struct connection *connection = context;

    (void)reason;
    connection->pipe = NULL;
    connection_free_if_done(connection);
}

/* ---- the API */

static void collect(struct call *call, const Command__CommandResult *result, struct txn *txn)
{
    struct served_call *served = list_entry(call, struct served_call, call);

    served->seen = served->request->extract(served->request, result, txn);
}

static void extract_read_value(struct served_call *served)
{
    scope(txn_abort) struct txn *txn = NULL;

    if (env_read(served->connection->serve->config.env, &txn) == 0)
        served->seen = served->request->extract(served->request, NULL, txn);
}

static void call_done(struct call *call)
{
    struct served_call *served = list_entry(call, struct served_call, call);
    struct sim_response *response = mem_new(struct sim_response);
    bool is_read = !call->write && (call->outcome == CALL_DONE || call->outcome == CALL_STALE);

    if (is_read && served->request->extract && !served->connection->serve->stopped)
        extract_read_value(served);
    *response = (struct sim_response){.outcome = call->outcome,
                                      .result = call->result,
                                      .index = call->index,
                                      .seen = served->seen};
    send_response(served->connection, &(struct parcel){.number = served->number,
                                                       .message = response,
                                                       .message_free = sim_response_free});
    sim_request_free(served->request);
    free(served);
}

static void handle_call(struct connection *connection, struct packet *packet)
{
    struct served_call *served = mem_new(struct served_call);
    struct sim_request *request = steal(packet->message);

    served->connection = connection;
    served->number = packet->number;
    served->request = request;
    served->call.operation =
        request->operation ? request->operation : operation_named(request->action);
    served->call.write = request->write;
    served->call.stale = request->stale;
    served->call.request = request->request;
    served->call.done = call_done;
    if (request->write && request->extract)
        served->call.collect = collect;
    connection->calls++;
    core_submit(connection->serve->config.core, &served->call);
}

/* ---- workers */

static void rpc_done(struct rpc *rpc)
{
    struct served_rpc *served = list_entry(rpc, struct served_rpc, rpc);
    struct parcel parcel = {.kind = (uint8_t)rpc->kind,
                            .number = served->number,
                            .message = rpc->response,
                            .message_free = parcel_message_free};

    send_response(served->connection, &parcel);
    protobuf_c_message_free_unpacked(rpc->request, NULL);
    free(served);
}

static void handle_rpc(struct connection *connection, struct packet *packet)
{
    struct served_rpc *served = mem_new(struct served_rpc);

    served->connection = connection;
    served->number = packet->number;
    served->rpc.kind = (enum rpc_kind)packet->kind;
    served->rpc.request = steal(packet->message);
    served->rpc.done = rpc_done;
    connection->calls++;
    core_rpc(connection->serve->config.core, &served->rpc);
}

static void connection_received(void *context, struct packet *packet)
{
    struct connection *connection = context;

    must(packet->message);
    if (connection->port == NET_API)
        handle_call(connection, packet);
    else
        handle_rpc(connection, packet);
}

/* ---- lifecycle */

void serve_accept(struct serve *serve, struct pipe *pipe, enum net_port port)
{
    struct connection *connection = mem_new(struct connection);
    struct pipe_owner owner = {
        .received = connection_received, .ended = connection_ended, .context = connection};

    connection->serve = serve;
    connection->pipe = pipe;
    connection->port = port;
    list_append(&serve->connections, &connection->link);
    pipe_own(pipe, &owner);
}

struct serve *serve_new(const struct serve_config *config)
{
    struct serve *serve = mem_new(struct serve);

    serve->config = *config;
    list_init(&serve->connections);
    return serve;
}

void serve_stop(struct serve *serve)
{
    serve->stopped = true;
    list_each (link, &serve->connections) {
        struct connection *connection = list_entry(link, struct connection, link);

        connection->pipe = NULL;
        connection_free_if_done(connection);
    }
}

void serve_free(struct serve *serve)
{
    if (!serve)
        return;
    must(list_is_empty(&serve->connections));
    free(serve);
}
