#include "server/worker/balancer/udp/udp_relay_server.h"

#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>

#include "proto/codec/message.h"
#include "proto/codec/unpacking.h"
#include "server/base/base64.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/system/descriptors.h"
#include "storage/files/file.h"

enum {
    /* Each flow uses one of the machine's ephemeral ports, of which there are 28,232 by default. */
    MAX_FLOWS = 16384,
    IDLE_MS = 120000, /* As in AWS. */
    MAX_LINE_BYTES = 64 << 20,
    BACKLOG = 16,
};

struct server {
    uv_pipe_t listener;
    struct udp_relay *relay;
    struct call *call; /* The current call, or NULL. */
};

/* A connection from the agent. */
struct call {
    uv_pipe_t pipe;
    uv_write_t write_request;
    struct server *server;
    struct buffer line;
    char *response;
    char read_buffer[1 << 14];
};

/* ---- lines */

char *udp_relay_line_new(const ProtobufCMessage *message)
{
    scope(buffer_fini) struct buffer packed = {0}, line = {0};

    protobuf_c_message_pack(message,
                            buffer_extend(&packed, protobuf_c_message_get_packed_size(message)));
    base64_append((struct bytes){packed.base, packed.len}, &line);
    return mem_string(buffer_text(&line));
}

ProtobufCMessage *udp_relay_line_read(const ProtobufCMessageDescriptor *type, const char *line)
{
    scope(text_free) char *text = mem_string(line);
    scope(buffer_fini) struct buffer packed = {0};
    char *end = strchr(text, '\n');

    if (!end)
        return NULL;
    *end = '\0';
    return base64_read(text, &packed)
               ? protobuf_c_message_unpack(type, &unpacking, packed.len, packed.base)
               : NULL;
}

/* ---- calls */

static void on_call_closed(uv_handle_t *pipe)
{
    struct call *call = pipe->data;

    buffer_fini(&call->line);
    free(call->response);
    free(call);
}

static void call_close(struct call *call)
{
    if (!call || uv_is_closing((uv_handle_t *)&call->pipe))
        return;
    if (call->server)
        call->server->call = NULL;
    uv_close((uv_handle_t *)&call->pipe, on_call_closed);
}

static void on_server_closed(uv_handle_t *listener)
{
    free(listener->data);
}

/* The last call still gets its response. */
static void server_close(struct server *server)
{
    server->call->server = NULL;
    udp_relay_close(server->relay);
    uv_close((uv_handle_t *)&server->listener, on_server_closed);
}

static void on_write_done(uv_write_t *write_request, int status)
{
    (void)status;
    call_close(write_request->handle->data);
}

/* Takes ownership of `plan`. */
static void respond(struct call *call, Balancer__UdpPlan *plan)
{
    bool is_last = plan->n_ports == 0;
    scope(message_free) ProtobufCMessage *status = &udp_relay_use(call->server->relay, plan)->base;
    scope(text_free) char *line = udp_relay_line_new(status);
    uv_buf_t bytes;

    if (is_last)
        server_close(call->server);
    call->response = mem_format("%s\n", line);
    bytes = uv_buf_init(call->response, (unsigned)strlen(call->response));
    if (uv_write(&call->write_request, (uv_stream_t *)&call->pipe, &bytes, 1, on_write_done) < 0)
        call_close(call);
}

static void on_alloc(uv_handle_t *pipe, size_t hint, uv_buf_t *out)
{
    struct call *call = pipe->data;

    (void)hint;
    *out = uv_buf_init(call->read_buffer, sizeof call->read_buffer);
}

static void on_read(uv_stream_t *pipe, ssize_t len, const uv_buf_t *bytes)
{
    struct call *call = pipe->data;
    ProtobufCMessage *plan = NULL;

    if (len >= 0 && call->line.len < MAX_LINE_BYTES) {
        buffer_append(&call->line, bytes->base, (size_t)len);
        return;
    }
    if (len == UV_EOF)
        plan = udp_relay_line_read(&balancer__udp_plan__descriptor, buffer_text(&call->line));
    if (plan)
        respond(call, (Balancer__UdpPlan *)plan);
    else
        call_close(call);
}

/* Close any earlier call: the agent has abandoned it, and its plan must not be applied after this
 * one's. */
static void on_connection(uv_stream_t *listener, int status)
{
    struct server *server = listener->data;
    struct call *call;

    if (status < 0)
        return;
    call_close(server->call);
    server->call = call = mem_new(struct call);
    call->server = server;
    must_succeed(uv_pipe_init(listener->loop, &call->pipe, 0));
    call->pipe.data = call;
    if (uv_accept(listener, (uv_stream_t *)&call->pipe) < 0 ||
        uv_read_start((uv_stream_t *)&call->pipe, on_alloc, on_read) < 0)
        call_close(call);
}

/* ---- lifecycle */

void udp_relay_server_start(uv_loop_t *loop, int fd, struct udp_relay_limits limits)
{
    struct server *server = mem_new(struct server);

    server->relay = udp_relay_open(loop, limits);
    must_succeed(uv_pipe_init(loop, &server->listener, 0));
    must_succeed(uv_pipe_open(&server->listener, fd));
    must_succeed(uv_listen((uv_stream_t *)&server->listener, BACKLOG, on_connection));
    server->listener.data = server;
}

/* Half of the descriptors are reserved for ports and calls. */
static size_t max_flows(void)
{
    struct rlimit files;

    descriptors_raise();
    must_do(getrlimit(RLIMIT_NOFILE, &files) == 0);
    return files.rlim_cur / 2 < MAX_FLOWS ? files.rlim_cur / 2 : MAX_FLOWS;
}

int udp_relay_main(int argc, char **argv)
{
    uv_loop_t loop;

    (void)argv; /* The socket's path is an argument only to identify the relay's node. */
    if (argc != 2 || uv_guess_handle(RELAY_LISTENER) != UV_NAMED_PIPE) {
        fprintf(stderr, "usage: cais relay SOCKET (started by the worker)\n");
        return 2;
    }
    close_range(RELAY_LISTENER + 1, ~0U, 0); /* LMDB's descriptor is not closed on exec. */
    prctl(PR_SET_NAME, "cais-relay");
    signal(SIGPIPE, SIG_IGN);
    if (uv_loop_init(&loop) < 0)
        return 1;
    udp_relay_server_start(&loop, RELAY_LISTENER, (struct udp_relay_limits){max_flows(), IDLE_MS});
    uv_run(&loop, UV_RUN_DEFAULT);
    must_succeed(uv_loop_close(&loop));
    return 0;
}
