#include "server/lab/rehearsal/probe.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/net/response_parser.h"

enum { READ_BYTES = 4096 };

/* A connection. It outlives being dropped by the probe, until the loop has closed it. */
struct probe_connection {
    uv_tcp_t tcp;
    uv_connect_t connect;
    uv_write_t write;
    struct probe *probe; /* NULL once dropped. */
    struct response_parser answer;
    /* It has carried a response, so closing now says nothing about the manager's health. */
    bool used;
    char bytes[READ_BYTES];
};

struct probe {
    uv_loop_t *loop;
    struct probe_options options;
    struct probe_connection *connection;
    bool in_flight;
    uint64_t sent_ms;
    struct health health;
};

static void on_closed(uv_handle_t *handle)
{
    struct probe_connection *connection = handle->data;

    response_parser_fini(&connection->answer);
    free(connection);
}

static void drop_connection(struct probe *probe)
{
    struct probe_connection *connection = probe->connection;

    probe->in_flight = false;
    probe->connection = NULL;
    if (!connection)
        return;
    connection->probe = NULL;
    uv_close((uv_handle_t *)&connection->tcp, on_closed);
}

static void update_health(struct probe *probe, const struct health *health)
{
    probe->health = *health;
    probe->options.on_update(probe->options.owner);
}

static void fail(struct probe *probe)
{
    const struct health none = {0};

    drop_connection(probe);
    update_health(probe, &none);
}

bool probe_parse(const char *body, size_t len, struct health *out)
{
    json_t *json = json_loadb(body, len, JSON_REJECT_DUPLICATES, NULL);
    const char *role = json_string_value(json_object_get(json, "role"));
    const char *member = json_string_value(json_object_get(json, "member"));
    const char *region = json_string_value(json_object_get(json, "other_region"));
    const json_t *leader = json_object_get(json, "leader");
    const json_t *term = json_object_get(json, "term");
    bool is_valid = role && strlen(role) < PROBE_ROLE_SIZE && json_is_integer(leader) &&
                    json_is_integer(term) && json_integer_value(leader) >= 0 &&
                    json_integer_value(term) >= 0;

    if (is_valid) {
        *out = (struct health){
            .answering = true,
            .ready = json_is_true(json_object_get(json, "ready")),
            .failed_over = json_is_true(json_object_get(json, "failed_over")),
            .leader = (uint64_t)json_integer_value(leader),
            .term = (uint64_t)json_integer_value(term),
            .workers_awaited = (size_t)json_integer_value(json_object_get(json, "workers_awaited")),
        };
        snprintf(out->role, sizeof out->role, "%s", role);
        snprintf(out->other_region, sizeof out->other_region, "%s", region ? region : "");
        if (member && strlen(member) < sizeof out->member)
            snprintf(out->member, sizeof out->member, "%s", member);
    }
    json_decref(json);
    return is_valid;
}

static void finish(struct probe *probe)
{
    struct probe_connection *connection = probe->connection;
    const struct response_parser *answer = &connection->answer;
    const char *body = (const char *)answer->bytes.base + answer->head_len;
    bool keep = answer->keeps_alive;
    struct health health;

    if (answer->status != 200 || !probe_parse(body, answer->body_len, &health)) {
        fail(probe);
        return;
    }
    probe->in_flight = false;
    connection->used = true;
    response_parser_fini(&connection->answer);
    if (!keep)
        drop_connection(probe);
    update_health(probe, &health);
}

static void on_alloc(uv_handle_t *handle, size_t wanted, uv_buf_t *out)
{
    struct probe_connection *connection = handle->data;

    (void)wanted;
    *out = uv_buf_init(connection->bytes, sizeof connection->bytes);
}

static void on_read(uv_stream_t *stream, ssize_t n, const uv_buf_t *buffer)
{
    struct probe_connection *connection = stream->data;
    struct probe *probe = connection->probe;
    int r;

    if (!probe || n == 0)
        return;
    if (n < 0 && connection->used) { /* The manager closes idle connections: use a new one. */
        drop_connection(probe);
        return;
    }
    r = n < 0 || !probe->in_flight
            ? -EPROTO
            : response_parser_feed(&connection->answer, buffer->base, (size_t)n);
    if (r == 0)
        finish(probe);
    else if (r < 0)
        fail(probe);
}

static void on_write_done(uv_write_t *write, int status)
{
    (void)write;
    (void)status; /* If the write failed, the read fails too. */
}

static void send_request(struct probe_connection *connection)
{
    static char request[] = "GET /cais/status HTTP/1.1\r\nHost: lab\r\n\r\n";
    uv_buf_t buffer = uv_buf_init(request, sizeof request - 1);

    if (uv_write(&connection->write, (uv_stream_t *)&connection->tcp, &buffer, 1, on_write_done) <
        0)
        fail(connection->probe);
}

static void on_connect(uv_connect_t *connect, int status)
{
    struct probe_connection *connection = connect->data;

    if (!connection->probe)
        return;
    if (status < 0 || uv_read_start((uv_stream_t *)&connection->tcp, on_alloc, on_read) < 0)
        fail(connection->probe);
    else
        send_request(connection);
}

static void open_connection(struct probe *probe)
{
    struct probe_connection *connection = mem_new(struct probe_connection);
    const struct sockaddr *at = (const struct sockaddr *)&probe->options.address;
    int r = uv_tcp_init(probe->loop, &connection->tcp);

    must(r == 0);
    connection->tcp.data = connection;
    connection->connect.data = connection;
    connection->probe = probe;
    probe->connection = connection;
    if (uv_tcp_connect(&connection->connect, &connection->tcp, at, on_connect) < 0)
        fail(probe);
}

struct probe *probe_new(uv_loop_t *loop, const struct probe_options *options)
{
    struct probe *probe = mem_new(struct probe);

    probe->loop = loop;
    probe->options = *options;
    return probe;
}

void probe_close(struct probe *probe)
{
    drop_connection(probe);
    free(probe);
}

void probe_poll(struct probe *probe)
{
    uint64_t now = uv_now(probe->loop);

    if (probe->in_flight) {
        if (now - probe->sent_ms >= PROBE_DEADLINE_MS)
            fail(probe);
        return;
    }
    probe->in_flight = true;
    probe->sent_ms = now;
    if (probe->connection)
        send_request(probe->connection);
    else
        open_connection(probe);
}

void probe_forget(struct probe *probe)
{
    fail(probe);
}

const struct health *probe_health(const struct probe *probe)
{
    return &probe->health;
}

bool probe_expects_response(const struct probe *probe, uint64_t within_ms)
{
    return probe->in_flight && uv_now(probe->loop) < probe->sent_ms + within_ms;
}
