#include "server/worker/session/watch_client.h"

#include <stdlib.h>

#include "proto/codec/message.h"
#include "proto/codec/unpacking.h"
#include "server/base/mem.h"
#include "server/base/must.h"

struct watch_client {
    struct watch_client_config config;
    uv_timer_t pause_timer; /* Runs while the client is paused. */
    uv_timer_t wake_timer;
    struct call *pending; /* The last call, until it ends or is replaced. */
    uint64_t retry_ms;    /* The pause after the next failure. */
    unsigned references;  /* Held by each timer and each call. */
    bool is_registered;
    bool is_closed;
};

struct call {
    struct watch_client *client;
};

static void release(struct watch_client *client)
{
    if (--client->references == 0)
        free(client);
}

/* ---- timers */

static void on_timer(uv_timer_t *timer)
{
    struct watch_client *client = timer->data;

    if (client->config.on_wake)
        client->config.on_wake(client->config.context);
}

void watch_client_wake(struct watch_client *client, uint64_t delay_ms)
{
    must_succeed(uv_timer_start(&client->wake_timer, on_timer, delay_ms, 0));
}

void watch_client_pause(struct watch_client *client, uint64_t pause_ms)
{
    uv_update_time(client->pause_timer.loop); /* This iteration may have taken a long time. */
    must_succeed(uv_timer_start(&client->pause_timer, on_timer, pause_ms, 0));
}

static void back_off(struct watch_client *client)
{
    const struct watch_client_config *config = &client->config;

    watch_client_pause(client, client->retry_ms);
    client->retry_ms *= 2;
    if (client->retry_ms > config->max_retry_ms)
        client->retry_ms = config->max_retry_ms;
}

/* ---- state */

void watch_client_set_registered(struct watch_client *client, bool is_registered)
{
    bool resumes = is_registered && !client->is_registered;

    client->is_registered = is_registered;
    if (!resumes || client->config.resume == WATCH_KEEP_BACKOFF)
        return;
    client->retry_ms = client->config.first_retry_ms;
    uv_timer_stop(&client->pause_timer);
    if (client->config.resume == WATCH_REPLACE_CALL)
        client->pending = NULL;
}

enum watch_state watch_client_state(const struct watch_client *client)
{
    if (!client->is_registered)
        return WATCH_OFFLINE;
    if (client->pending)
        return WATCH_PENDING;
    return uv_is_active((const uv_handle_t *)&client->pause_timer) ? WATCH_PAUSED : WATCH_DUE;
}

/* ---- calls */

static struct call *begin_call(struct watch_client *client)
{
    uv_timer_stop(&client->pause_timer);
    client->references++;
    client->pending = mem_new(struct call);
    client->pending->client = client;
    return client->pending;
}

static void deliver(struct watch_client *client, struct watch_result *result, struct bytes reply)
{
    if (result->status == GRPC_OK)
        result->response =
            protobuf_c_message_unpack(client->config.response, &unpacking, reply.len, reply.base);
    if (client->config.on_result(client->config.context, result))
        client->retry_ms = client->config.first_retry_ms;
    else if (!result->is_replaced && !client->is_closed)
        back_off(client);
    message_free(result->response);
}

static void on_call_ended(void *context, enum grpc_status status, const char *text,
                          struct bytes reply)
{
    struct call *call = context;
    struct watch_client *client = call->client;
    struct watch_result result = {.status = status, .is_replaced = call != client->pending};

    (void)text;
    if (!result.is_replaced)
        client->pending = NULL;
    free(call);
    if (!client->is_closed)
        deliver(client, &result, reply);
    release(client);
}

void watch_client_call(struct watch_client *client, const ProtobufCMessage *request,
                       uint64_t timeout_ms)
{
    if (manager_link_grpc_call(client->config.link, client->config.path, request, timeout_ms,
                               on_call_ended, begin_call(client)))
        return;
    free(steal(client->pending));
    client->references--;
    back_off(client);
}

void watch_client_call_on(struct watch_client *client, struct grpc_client *connection,
                          const ProtobufCMessage *request, uint64_t timeout_ms)
{
    scope(buffer_fini) struct buffer packed = {0};
    size_t len = protobuf_c_message_get_packed_size(request);

    protobuf_c_message_pack(request, buffer_extend(&packed, len));
    grpc_client_call(connection, client->config.path, (struct bytes){packed.base, len}, timeout_ms,
                     on_call_ended, begin_call(client));
}

/* ---- lifecycle */

struct watch_client *watch_client_open(uv_loop_t *loop, const struct watch_client_config *config)
{
    struct watch_client *client = mem_new(struct watch_client);

    client->config = *config;
    client->retry_ms = config->first_retry_ms;
    must_succeed(uv_timer_init(loop, &client->pause_timer));
    must_succeed(uv_timer_init(loop, &client->wake_timer));
    client->pause_timer.data = client->wake_timer.data = client;
    client->references = 2;
    return client;
}

static void on_timer_closed(uv_handle_t *handle)
{
    release(handle->data);
}

void watch_client_close(struct watch_client *client)
{
    client->is_closed = true;
    uv_close((uv_handle_t *)&client->pause_timer, on_timer_closed);
    uv_close((uv_handle_t *)&client->wake_timer, on_timer_closed);
}
