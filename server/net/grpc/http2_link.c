#include "server/net/grpc/http2_link.h"

#include <errno.h>
#include <stdlib.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/must.h"

/*
 * Silence is counted in timer ticks of half the keepalive time, instead of being measured. A
 * process that was stopped or busy for a long time finds one tick due, not many, and reads what has
 * arrived before the next. So it never mistakes its own stall for the peer's. The ticks start with
 * the PING, and input postpones that, so a connection in regular use causes no wake-up.
 */

enum {
    PUMP_BYTES = 256 << 10, /* Max output produced ahead of what the kernel accepts. */
    TICKS_TO_TIMEOUT = 2,
    HANDLES = 2,
};

struct http2_link {
    struct http2 *session;
    struct http2_link_owner owner;
    struct stream *stream;
    uint64_t keepalive_ms;
    uv_timer_t tick;
    uv_timer_t wake;
    uint64_t wake_at;      /* UINT64_MAX if the timer is not set. */
    uint64_t read_ms;      /* When the timer last fired and input was read. */
    unsigned silent_ticks; /* Since the last input. The first sends the PING. */
    bool is_ended;
    bool is_closing;
    unsigned open; /* Handles and stream that are not closed yet. */
    void (*closed)(void *context);
    void *closed_context;
};

static void link_end(struct http2_link *link, int reason)
{
    if (link->is_ended || link->is_closing)
        return;
    link->is_ended = true;
    uv_timer_stop(&link->tick);
    if (reason == STREAM_EOF && http2_is_goaway(link->session))
        reason = -ESHUTDOWN;
    link->owner.ended(link->owner.context, reason);
}

/* Queue the session's output until enough is waiting or there is no more. */
static int pump(struct http2_link *link)
{
    struct bytes bytes;
    int r = 0;

    while (r == 0 && stream_queued(link->stream) < PUMP_BYTES) {
        if (!http2_next(link->session, &bytes))
            return 0;
        r = stream_write(link->stream, bytes);
    }
    if (r == 0)
        stream_request_writable(link->stream); /* Continue once these bytes are sent. */
    return err_up(r);
}

/* Notify the owner, and end the connection if the session has ended. `r` is the session's error, or
 * 0. */
static void report_progress(struct http2_link *link, int r)
{
    link->owner.on_progress(link->owner.context);
    if (link->is_closing || link->is_ended)
        return;
    if (r == 0 && http2_is_over(link->session))
        r = http2_is_goaway(link->session) ? -ESHUTDOWN : -EPROTO;
    if (r < 0)
        link_end(link, r);
}

static void link_ticked(uv_timer_t *timer)
{
    struct http2_link *link = timer->data;

    if (link->silent_ticks == TICKS_TO_TIMEOUT) {
        link_end(link, -ETIMEDOUT);
    } else if (link->silent_ticks++ == 0) {
        http2_ping(link->session);
        stream_request_writable(link->stream);
    }
}

static void start_ticks(struct http2_link *link)
{
    uint64_t tick_ms = link->keepalive_ms / TICKS_TO_TIMEOUT;

    link->silent_ticks = 0;
    uv_timer_start(&link->tick, link_ticked, link->keepalive_ms, tick_ms > 0 ? tick_ms : 1);
}

static void link_received(void *context, struct bytes bytes)
{
    struct http2_link *link = context;

    if (link->is_ended)
        return;
    start_ticks(link);
    report_progress(link, http2_receive(link->session, bytes));
    if (!link->is_closing && !link->is_ended && http2_has_next(link->session))
        stream_request_writable(link->stream);
}

static void link_writable(void *context)
{
    struct http2_link *link = context;

    if (!link->is_ended)
        report_progress(link, pump(link));
}

static void link_stream_ended(void *context, int reason)
{
    link_end(context, reason);
}

static void link_opened(void *context)
{
    struct http2_link *link = context;

    if (stream_protocol(link->stream) == TLS_API) {
        link->open--;
        link->is_ended = true;
        link->owner.on_other_protocol(link->owner.context, steal(link->stream));
        return;
    }
    start_ticks(link);
    stream_request_writable(link->stream); /* Send the session's settings. */
}

static void link_is_due(uv_timer_t *timer)
{
    struct http2_link *link = timer->data;

    link->wake_at = UINT64_MAX;
    link->read_ms = uv_now(timer->loop);
    link->owner.on_progress(link->owner.context);
}

/* The loop runs timers before it reads, so wait one more iteration: input that arrived while the
 * process was busy is then read before the deadline counts. */
static void link_woken(uv_timer_t *timer)
{
    uv_timer_start(timer, link_is_due, 1, 0);
}

uint64_t http2_link_time(const struct http2_link *link)
{
    return link->read_ms;
}

static struct http2_link *link_new(uv_loop_t *loop, const struct http2_link_config *config)
{
    struct http2_link *link = mem_new(struct http2_link);

    must(config->keepalive_ms > 0);
    link->session = config->session;
    link->owner = config->owner;
    link->keepalive_ms = config->keepalive_ms;
    link->wake_at = UINT64_MAX;
    must_do(uv_timer_init(loop, &link->tick) == 0);
    must_do(uv_timer_init(loop, &link->wake) == 0);
    link->tick.data = link->wake.data = link;
    link->open = HANDLES;
    return link;
}

static struct stream_owner stream_owner_of(struct http2_link *link)
{
    return (struct stream_owner){.opened = link_opened,
                                 .received = link_received,
                                 .writable = link_writable,
                                 .ended = link_stream_ended,
                                 .context = link};
}

int http2_link_connect(uv_loop_t *loop, const struct http2_link_config *config,
                       const struct stream_connect_config *stream, struct http2_link **out)
{
    struct http2_link *link = link_new(loop, config);
    struct stream_connect_config connect = *stream;
    int r;

    connect.owner = stream_owner_of(link);
    r = stream_connect(loop, &connect, &link->stream);
    if (r < 0) {
        http2_link_close(link, NULL, NULL);
        return err_up(r);
    }
    link->open++;
    *out = link;
    return 0;
}

struct http2_link *http2_link_accept(uv_loop_t *loop, const struct http2_link_config *config,
                                     struct stream *stream)
{
    struct http2_link *link = link_new(loop, config);
    struct stream_owner owner = stream_owner_of(link);

    link->stream = stream;
    link->open++;
    stream_own(stream, &owner);
    if (stream_is_open(stream))
        link_opened(link);
    return link;
}

void http2_link_set_keepalive(struct http2_link *link, uint64_t keepalive_ms)
{
    must(keepalive_ms > 0);
    if (keepalive_ms == link->keepalive_ms)
        return;
    link->keepalive_ms = keepalive_ms;
    if (uv_is_active((uv_handle_t *)&link->tick))
        start_ticks(link);
}

void http2_link_send(struct http2_link *link)
{
    must(!link->is_closing);
    if (!link->is_ended)
        stream_request_writable(link->stream);
}

void http2_link_wake(struct http2_link *link, uint64_t at_ms)
{
    uint64_t now_ms = uv_now(link->wake.loop);

    must(!link->is_closing);
    if (at_ms == link->wake_at)
        return;
    link->wake_at = at_ms;
    if (at_ms == UINT64_MAX)
        uv_timer_stop(&link->wake);
    else
        uv_timer_start(&link->wake, link_woken, at_ms > now_ms ? at_ms - now_ms : 0, 0);
}

const struct identity *http2_link_identity(const struct http2_link *link)
{
    return stream_identity(link->stream);
}

const char *http2_link_error(const struct http2_link *link, int reason)
{
    return stream_error(link->stream, reason);
}

static void part_closed(void *context)
{
    struct http2_link *link = context;
    void (*closed)(void *context) = link->closed;
    void *closed_context = link->closed_context;

    if (--link->open > 0)
        return;
    free(link);
    if (closed)
        closed(closed_context);
}

static void handle_closed(uv_handle_t *handle)
{
    part_closed(handle->data);
}

void http2_link_close(struct http2_link *link, void (*closed)(void *context), void *context)
{
    must(!link->is_closing);
    if (link->stream && !link->is_ended && pump(link) < 0)
        link->is_ended = true; /* Suppresses ended(). */
    link->is_closing = true;
    link->closed = closed;
    link->closed_context = context;
    uv_close((uv_handle_t *)&link->tick, handle_closed);
    uv_close((uv_handle_t *)&link->wake, handle_closed);
    if (link->stream)
        stream_close(link->stream, part_closed, link);
}
