#include "server/manager/dispatch/watch_server.h"

#include <stdlib.h>
#include <sys/param.h>

#include "server/base/mem.h"
#include "server/base/must.h"

static struct parked_call *parked_of(struct list *link)
{
    return list_entry(link, struct parked_call, link);
}

/* ---- ending calls */

static void unpark(struct parked_call *parked)
{
    struct watch_server *server = parked->server;

    list_remove(&parked->link);
    parked->call = NULL;
    server->count--;
    if (server->config.release)
        server->config.release(parked);
}

void parked_call_reply_packed(struct parked_call *parked, struct bytes response)
{
    grpc_reply(parked->call, response);
    unpark(parked);
}

void parked_call_reply(struct parked_call *parked, const ProtobufCMessage *response)
{
    scope(buffer_fini) struct buffer packed = {0};
    size_t len = protobuf_c_message_get_packed_size(response);

    protobuf_c_message_pack(response, buffer_extend(&packed, len));
    parked_call_reply_packed(parked, (struct bytes){packed.base, len});
}

void parked_call_fail(struct parked_call *parked, enum grpc_status status, const char *text)
{
    grpc_fail(parked->call, status, text);
    unpark(parked);
}

void parked_calls_fail(struct list *calls, enum grpc_status status, const char *text)
{
    list_each (link, calls)
        parked_call_fail(parked_of(link), status, text);
}

/* ---- polling */

/* Thousands of calls may be parked, so they are not all visited on every poll. */
static void sweep_if_due(struct watch_server *server, uint64_t now_ms)
{
    if (now_ms < server->sweep_ms)
        return;
    server->sweep_ms = now_ms + WATCH_SWEEP_MS;
    list_each (link, &server->parked)
        if (grpc_call_is_gone(parked_of(link)->call))
            parked_call_fail(parked_of(link), GRPC_CANCELLED, "");
}

static void on_timer(uv_timer_t *timer)
{
    struct watch_server *server = timer->data;
    uint64_t delay_ms;

    server->resume_ms = 0;
    sweep_if_due(server, uv_now(timer->loop));
    delay_ms = server->config.poll(server->config.context);
    if (delay_ms != WATCH_SLEEP)
        must_succeed(uv_timer_start(timer, on_timer, delay_ms, 0));
}

uint64_t watch_server_rest(struct watch_server *server, uint64_t now_ms, uint64_t poll_ms)
{
    uint64_t until_ms = now_ms + WATCH_SWEEP_MS;

    if (!server->is_notified)
        return poll_ms;
    if (!list_is_empty(&server->parked))
        until_ms = MIN(until_ms, parked_of(server->parked.next)->deadline_ms);
    server->resume_ms = uv_now(server->timer.loop) + poll_ms;
    return MAX(until_ms, now_ms + poll_ms) - now_ms;
}

static void end_rest(struct watch_server *server)
{
    uint64_t now_ms = uv_now(server->timer.loop);

    if (server->resume_ms == 0)
        return;
    must_succeed(
        uv_timer_start(&server->timer, on_timer, MAX(server->resume_ms, now_ms) - now_ms, 0));
    server->resume_ms = 0;
}

void watch_server_notify(struct watch_server *server)
{
    server->is_notified = true;
    end_rest(server);
}

void watch_server_wake(struct watch_server *server)
{
    end_rest(server);
    if (!uv_is_active((uv_handle_t *)&server->timer))
        must_succeed(uv_timer_start(&server->timer, on_timer, server->config.first_poll_ms, 0));
}

/* ---- parking */

void watch_server_park(struct watch_server *server, struct parked_call *parked,
                       struct grpc_call *call, uint64_t deadline_ms)
{
    struct list *next = &server->parked;

    must(!parked->call);
    *parked = (struct parked_call){.server = server, .call = call, .deadline_ms = deadline_ms};
    while (next->prev != &server->parked && parked_of(next->prev)->deadline_ms > deadline_ms)
        next = next->prev;
    list_append(next, &parked->link); /* Inserts the call before `next`. */
    server->count++;
    watch_server_wake(server);
}

struct parked_call *watch_server_expired(const struct watch_server *server, uint64_t now_ms)
{
    struct list *first = server->parked.next;

    if (list_is_empty(&server->parked) || now_ms < parked_of(first)->deadline_ms)
        return NULL;
    return parked_of(first);
}

/* ---- lifecycle */

struct watch_server *watch_server_open(uv_loop_t *loop, const struct watch_server_config *config)
{
    struct watch_server *server = mem_new(struct watch_server);

    server->config = *config;
    list_init(&server->parked);
    must_succeed(uv_timer_init(loop, &server->timer));
    server->timer.data = server;
    return server;
}

static void on_closed(uv_handle_t *handle)
{
    free(handle->data);
}

void watch_server_close(struct watch_server *server)
{
    parked_calls_fail(&server->parked, GRPC_UNAVAILABLE, "this manager is stopping");
    must(server->count == 0);
    uv_close((uv_handle_t *)&server->timer, on_closed);
}
