#include "server/net/stream.h"

#include <errno.h>
#include <signal.h>
#include <stdbool.h>
#include <stdlib.h>

#include "proto/limits/rpc.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/net/handshake_queue.h"
#include "server/net/occupancy.h"
#include "server/net/output_queue.h"
#include "server/net/owner.h"
#include "server/net/tcp.h"

/*
 * Written bytes wait in `out`. The first write starts an idle handle, which runs before the loop
 * polls again and sends them all in one request; further bytes wait while that is in progress. It
 * is an idle handle rather than a prepare handle because the loop does not block while one is
 * active. So bytes that another prepare callback writes, as at the end of a turn, are also sent
 * immediately.
 *
 * If one of the owner's calls finds that the connection has failed, `reason` is set, and the idle
 * handle notifies the owner.
 */

enum { READ_BYTES = 64 << 10 };

struct stream {
    struct stream_owner owner;
    struct sockaddr_storage peer;
    uv_tcp_t tcp;
    uv_idle_t idle;
    uv_timer_t timer;
    uv_connect_t connecting;
    uv_write_t writing;
    struct tls *tls; /* NULL for plaintext. */
    uint64_t handshake_ms;
    struct handshake_queue *queue; /* NULL once the handshake may start. */
    struct queued_handshake queued;
    struct buffer hello; /* What the client has sent until then. */
    struct occupant occupant;
    struct output_queue out;
    int reason;        /* Why it ended; the owner may not have been notified yet. */
    bool is_connected; /* TCP is connected. */
    bool is_open;      /* The owner's bytes can be sent. */
    bool is_sending;
    bool wants_writable;
    bool is_late;  /* Timed out, unless input has already arrived. */
    bool is_ended; /* ended() was called. */
    bool is_closing;
    unsigned handles; /* Handles that are not closed yet. */
    void (*closed)(void *context);
    void *closed_context;
    void (*on_freed)(void *context); /* For the listener; NULL after stream_connect(). */
    void *on_freed_context;
};

static void stream_free(struct stream *stream)
{
    if (stream->on_freed)
        stream->on_freed(stream->on_freed_context);
    output_queue_fini(&stream->out);
    tls_free(stream->tls);
    buffer_fini(&stream->hello);
    free(stream);
}

static void handle_closed(uv_handle_t *handle)
{
    struct stream *stream = handle->data;
    void (*closed)(void *context) = stream->closed;
    void *context = stream->closed_context;

    if (--stream->handles > 0)
        return;
    stream_free(stream);
    if (closed)
        closed(context);
}

static bool is_over(const struct stream *stream)
{
    return stream->is_ended || stream->is_closing || stream->reason < 0;
}

/* Return whether bytes can be passed to the kernel. */
static bool may_send(const struct stream *stream)
{
    return stream->is_connected && !stream->is_sending && !is_over(stream);
}

/* Return whether to call the owner's writable(). */
static bool should_call_writable(const struct stream *stream)
{
    return stream->is_open && stream->wants_writable && stream->out.waiting.count == 0;
}

static bool has_output(const struct stream *stream)
{
    return output_queue_has_data(&stream->out, stream->tls, stream->is_open);
}

static void on_idle(uv_idle_t *idle);

static void schedule(struct stream *stream)
{
    if (!stream->is_ended && !stream->is_closing)
        must_do(uv_idle_start(&stream->idle, on_idle) == 0);
}

/* Mark the connection as ended and stop reading. notify_ended() notifies the owner. */
static void stream_end(struct stream *stream, int reason)
{
    must(reason < 0);
    if (is_over(stream))
        return;
    stream->reason = reason == -EPIPE ? -ECONNRESET : reason;
    uv_read_stop((uv_stream_t *)&stream->tcp);
    uv_timer_stop(&stream->timer);
    list_remove(&stream->queued.link);
}

/* Call ended() if the connection has ended. Call this only from the loop. */
static void notify_ended(struct stream *stream)
{
    if (stream->reason == 0 || stream->is_ended || stream->is_closing)
        return;
    stream->is_ended = true;
    uv_idle_stop(&stream->idle);
    stream->owner.ended(stream->owner.context, stream->reason);
}

static void on_written(uv_write_t *request, int status)
{
    struct stream *stream = request->data;

    stream->is_sending = false;
    output_queue_sent(&stream->out);
    if (status < 0 && !stream->is_closing)
        stream_end(stream, status);
    if (has_output(stream) || stream->wants_writable)
        schedule(stream);
    notify_ended(stream);
}

/* Write what the kernel accepts immediately. Return how many buffers were written completely, and
 * advance the next one past its written part. A negative result means that the connection
 * failed. */
static int try_write(struct stream *stream, uv_buf_t *bufs, unsigned count)
{
    int r = uv_try_write((uv_stream_t *)&stream->tcp, bufs, count);
    size_t written_bytes = r > 0 ? (size_t)r : 0;
    int whole = 0;

    if (r < 0 && r != UV_EAGAIN)
        return r;
    while (written_bytes > 0 && written_bytes >= bufs[whole].len)
        written_bytes -= bufs[whole++].len;
    if (written_bytes > 0) {
        bufs[whole].base += written_bytes;
        bufs[whole].len -= written_bytes;
    }
    return whole;
}

/* Send one batch. Return true if it was sent and the next may follow. */
static bool send_batch(struct stream *stream)
{
    uv_buf_t *bufs;
    unsigned count;
    int r = output_queue_begin(&stream->out, stream->tls, stream->is_open), taken;

    bufs = chunks_to_bufs(&stream->out.sending);
    count = (unsigned)stream->out.sending.count;
    taken = try_write(stream, bufs, count);
    if (taken >= 0 && (unsigned)taken < count) {
        stream->is_sending = true;
        taken = uv_write(&stream->writing, (uv_stream_t *)&stream->tcp, bufs + taken,
                         count - (unsigned)taken, on_written);
        if (taken < 0)
            stream->is_sending = false;
    }
    free(bufs);
    if (taken < 0 || r < 0)
        stream_end(stream, r < 0 ? r : taken);
    if (!stream->is_sending)
        output_queue_sent(&stream->out);
    return may_send(stream);
}

/* Send everything that is waiting. All output goes through here, as all input goes through
 * stream_read(). */
static void stream_flush(struct stream *stream)
{
    while (has_output(stream) && send_batch(stream))
        ;
}

void stream_push(struct stream *stream)
{
    if (may_send(stream))
        stream_flush(stream);
}

static void on_idle(uv_idle_t *idle)
{
    struct stream *stream = idle->data;

    if (may_send(stream) && should_call_writable(stream)) {
        stream->wants_writable = false;
        stream->owner.writable(stream->owner.context);
    }
    uv_idle_stop(idle);
    if (may_send(stream)) {
        stream_flush(stream);
        if (stream->is_open && stream->wants_writable && !stream->is_sending)
            schedule(stream);
    }
    notify_ended(stream);
}

static void on_alloc(uv_handle_t *handle, size_t suggested, uv_buf_t *out)
{
    (void)handle;
    (void)suggested;
    *out = uv_buf_init(mem_resize(NULL, READ_BYTES, 1), READ_BYTES);
}

/* From now on the owner's bytes can be sent. */
static void stream_opened(struct stream *stream)
{
    stream->is_open = true;
    uv_timer_stop(&stream->timer);
    if (stream_identity(stream))
        occupancy_remove(&stream->occupant);
    if (stream->out.waiting.count > 0 || stream->wants_writable)
        schedule(stream);
    if (stream->owner.opened)
        stream->owner.opened(stream->owner.context);
}

/* Pass decrypted input to the owner. A negative result means that TLS failed or the peer closed. */
static int deliver_decrypted(struct stream *stream)
{
    uint8_t *buf = mem_resize(NULL, READ_BYTES, 1);
    int got = 1;

    while (got > 0 && !is_over(stream)) {
        got = tls_read(stream->tls, buf, READ_BYTES);
        if (got > 0)
            stream->owner.received(stream->owner.context, (struct bytes){buf, (size_t)got});
    }
    free(buf);
    return got < 0 ? got : 0;
}

/* Pass input to TLS. Its output, even an alert, is sent immediately. */
static void stream_feed(struct stream *stream, struct bytes bytes)
{
    int r = tls_feed(stream->tls, bytes);

    if (r == 0 && tls_is_open(stream->tls) && !stream->is_open)
        stream_opened(stream);
    if (r == 0)
        r = deliver_decrypted(stream);
    if (may_send(stream) && tls_has_output(stream->tls))
        stream_flush(stream);
    if (r < 0)
        stream_end(stream, r);
}

static void on_handshake_turn(struct queued_handshake *handshake, bool is_admitted)
{
    struct stream *stream = list_entry(handshake, struct stream, queued);
    scope(buffer_fini) struct buffer hello = stream->hello;

    stream->hello = (struct buffer){0};
    stream->queue = NULL;
    if (is_admitted) {
        stream_feed(stream, (struct bytes){hello.base, hello.len});
    } else {
        uv_buf_t alert = uv_buf_init((char *)tls_busy().base, (unsigned)tls_busy().len);

        uv_try_write((uv_stream_t *)&stream->tcp, &alert, 1);
        stream_end(stream, -EBUSY);
    }
    notify_ended(stream);
}

/* The stream keeps reading while it is queued, to notice a client that gives up. */
static void queue_handshake(struct stream *stream, struct bytes bytes)
{
    if (stream->hello.len == 0)
        handshake_queue_add(stream->queue, &stream->queued);
    if (stream->hello.len + bytes.len > READ_BYTES)
        stream_end(stream, -EPROTO);
    else
        buffer_append(&stream->hello, bytes.base, bytes.len);
}

static void stream_read(uv_stream_t *tcp, ssize_t got, const uv_buf_t *buf)
{
    struct stream *stream = tcp->data;

    if (got < 0)
        stream_end(stream, (int)got);
    if (got > 0 && !is_over(stream)) {
        struct bytes bytes = {buf->base, (size_t)got};

        if (stream->queue)
            queue_handshake(stream, bytes);
        else if (stream->tls)
            stream_feed(stream, bytes);
        else
            stream->owner.received(stream->owner.context, bytes);
    }
    free(buf->base);
    notify_ended(stream);
}

void stream_pause(struct stream *stream)
{
    if (stream->is_connected && !is_over(stream))
        uv_read_stop((uv_stream_t *)&stream->tcp);
}

void stream_resume(struct stream *stream)
{
    if (stream->is_connected && !is_over(stream))
        (void)uv_read_start((uv_stream_t *)&stream->tcp, on_alloc, stream_read);
}

void stream_set_owner(struct stream *stream, const struct stream_owner *owner)
{
    must(!stream->is_closing);
    must(owner->received);
    must(owner->ended);
    stream->owner = *owner;
}

/* TCP is connected: start reading, and start the TLS handshake if there is one. */
static void stream_start(struct stream *stream)
{
    int r = uv_read_start((uv_stream_t *)&stream->tcp, on_alloc, stream_read);

    stream->is_connected = true;
    stream->is_open = !stream->tls;
    if (r < 0)
        stream_end(stream, r);
    if (r < 0 || has_output(stream) || stream->wants_writable)
        schedule(stream);
}

/* The loop runs timers before it reads, so wait one more iteration: input that arrived while the
 * loop was busy is then read before the timeout counts. */
static void stream_expired(uv_timer_t *timer)
{
    struct stream *stream = timer->data;

    if (!stream->is_late) {
        stream->is_late = true;
        uv_timer_start(timer, stream_expired, 1, 0);
        return;
    }
    stream_end(stream, -ETIMEDOUT);
    notify_ended(stream);
}

static void stream_connected(uv_connect_t *request, int status)
{
    struct stream *stream = request->data;

    if (is_over(stream))
        return;
    if (status < 0) {
        stream_end(stream, status);
        notify_ended(stream);
        return;
    }
    if (stream->tls && stream->handshake_ms > 0) {
        stream->is_late = false;
        uv_timer_start(&stream->timer, stream_expired, stream->handshake_ms, 0);
    }
    stream_start(stream);
    if (!stream->tls)
        stream_opened(stream);
}

/* Create a stream with a new socket of this family, or with none yet for AF_UNSPEC. */
static int stream_new(uv_loop_t *loop, unsigned family, struct stream **out)
{
    struct stream *stream = mem_new(struct stream);
    int r = uv_tcp_init_ex(loop, &stream->tcp, family);

    signal(SIGPIPE, SIG_IGN); /* libuv uses writev(), which has no MSG_NOSIGNAL. */
    if (r < 0) {
        free(stream);
        return err_new(r);
    }
    must_do(uv_idle_init(loop, &stream->idle) == 0);
    must_do(uv_timer_init(loop, &stream->timer) == 0);
    stream->handles = 3;
    list_init(&stream->queued.link);
    stream->queued.on_turn = on_handshake_turn;
    stream->tcp.data = stream->idle.data = stream->timer.data = stream;
    stream->connecting.data = stream->writing.data = stream;
    *out = stream;
    return 0;
}

int stream_connect(uv_loop_t *loop, const struct stream_connect_config *config, struct stream **out)
{
    struct stream *stream = NULL;
    int r = stream_new(loop, config->to->ss_family, &stream);

    if (r < 0)
        return err_up(r);
    must(config->owner.received);
    must(config->owner.ended);
    stream->owner = config->owner;
    stream->peer = *config->to;
    r = tcp_set_options(&stream->tcp, STREAM_DEAD_MS);
    if (r == 0 && config->source)
        r = tcp_bind_source(&stream->tcp, config->source);
    if (r < 0) {
        stream_close(stream, NULL, NULL);
        return err_up(r);
    }
    r = uv_tcp_connect(&stream->connecting, &stream->tcp, (const struct sockaddr *)&stream->peer,
                       stream_connected);
    if (r < 0) {
        stream_end(stream, r);
        schedule(stream);
    } else if (config->timeout_ms > 0 || config->tls) {
        uint64_t timeout_ms = config->timeout_ms > 0 ? config->timeout_ms : STREAM_DEAD_MS;

        uv_timer_start(&stream->timer, stream_expired, timeout_ms, 0);
    }
    if (config->tls)
        stream->tls = tls_dial(config->tls);
    stream->handshake_ms = config->handshake_ms;
    *out = stream;
    return 0;
}

int stream_accept(uv_tcp_t *listening, const struct listener_config *config,
                  struct handshake_queue *queue, void (*on_freed)(void *context), void *context,
                  struct stream **out)
{
    struct stream *stream = NULL;
    int len = sizeof stream->peer, fd;
    int r = stream_new(listening->loop, AF_UNSPEC, &stream);

    if (r < 0)
        return err_up(r);
    r = uv_accept((uv_stream_t *)listening, (uv_stream_t *)&stream->tcp);
    if (r == 0)
        r = tcp_set_options(&stream->tcp, STREAM_DEAD_MS);
    if (r == 0)
        r = uv_tcp_getpeername(&stream->tcp, (struct sockaddr *)&stream->peer, &len);
    if (r == 0 && config->is_for_owner &&
        (uv_fileno((uv_handle_t *)&stream->tcp, &fd) < 0 || !owner_is_peer(fd)))
        r = -EACCES;
    if (r < 0) {
        stream_close(stream, NULL, NULL);
        return err_new(r);
    }
    stream->on_freed = on_freed;
    stream->on_freed_context = context;
    stream->tls = config->tls ? tls_accept(config->tls, config->is_rpc) : NULL;
    stream->queue = config->tls && config->is_rpc ? queue : NULL;
    stream->handshake_ms = config->handshake_ms ? config->handshake_ms : TLS_HANDSHAKE_MS;
    *out = stream;
    return 0;
}

bool stream_occupy(struct stream *stream, struct occupancy *occupancy, bool is_full)
{
    struct stream *evicted;

    occupancy_add(occupancy, &stream->occupant, &stream->peer);
    if (!is_full)
        return true;
    evicted = list_entry(occupancy_evict(occupancy, &stream->occupant), struct stream, occupant);
    if (evicted == stream)
        return false;
    stream_end(evicted, -EBUSY);
    schedule(evicted);
    return true;
}

void stream_own(struct stream *stream, const struct stream_owner *owner)
{
    must(stream->on_freed);
    must(!stream->is_connected);
    must(owner->received);
    must(owner->ended);
    stream->owner = *owner;
    if (stream->tls)
        uv_timer_start(&stream->timer, stream_expired, stream->handshake_ms, 0);
    stream_start(stream);
}

/* Send all queued bytes and TLS's close_notify, as far as the kernel accepts them now. */
static void flush_before_close(struct stream *stream)
{
    if (may_send(stream))
        stream_flush(stream);
    if (!may_send(stream) || !stream->tls)
        return;
    tls_finish(stream->tls);
    stream_flush(stream);
}

void stream_close(struct stream *stream, void (*closed)(void *context), void *context)
{
    must(!stream->is_closing);
    flush_before_close(stream);
    stream->is_closing = true;
    stream->closed = closed;
    stream->closed_context = context;
    list_remove(&stream->queued.link);
    occupancy_remove(&stream->occupant);
    uv_close((uv_handle_t *)&stream->tcp, handle_closed);
    uv_close((uv_handle_t *)&stream->idle, handle_closed);
    uv_close((uv_handle_t *)&stream->timer, handle_closed);
}

/* Check that `len` more bytes may be queued. Return 0 or -ENOBUFS. */
static int stream_admit(struct stream *stream, size_t len)
{
    must(!stream->is_closing);
    if (len > LIMIT_STREAM_QUEUED_BYTES - stream_queued(stream))
        return err_new(-ENOBUFS);
    if (stream->is_open && !stream->is_sending)
        schedule(stream);
    return 0;
}

int stream_write(struct stream *stream, struct bytes bytes)
{
    int r;

    if (is_over(stream) || bytes.len == 0)
        return 0;
    r = stream_admit(stream, bytes.len);
    if (r < 0)
        return err_up(r);
    chunks_append(&stream->out.waiting, bytes);
    return 0;
}

int stream_write_buffer(struct stream *stream, struct buffer *buffer)
{
    int r = is_over(stream) || buffer->len == 0 ? 0 : stream_admit(stream, buffer->len);

    if (r < 0 || is_over(stream) || buffer->len == 0) {
        buffer_fini(buffer);
        return err_up(r);
    }
    chunks_take(&stream->out.waiting, buffer);
    return 0;
}

size_t stream_queued(const struct stream *stream)
{
    return output_queue_bytes(&stream->out);
}

void stream_request_writable(struct stream *stream)
{
    must(stream->owner.writable);
    must(!stream->is_closing);
    stream->wants_writable = true;
    if (stream->is_open && !stream->is_sending)
        schedule(stream);
}

bool stream_is_open(const struct stream *stream)
{
    return stream->is_open;
}

const struct sockaddr_storage *stream_peer(const struct stream *stream)
{
    return &stream->peer;
}

enum tls_protocol stream_protocol(const struct stream *stream)
{
    return stream->tls && stream->is_open ? tls_protocol(stream->tls) : TLS_NONE;
}

const struct identity *stream_identity(const struct stream *stream)
{
    return stream->tls && stream->is_open ? tls_peer(stream->tls) : NULL;
}

const char *stream_error(const struct stream *stream, int reason)
{
    const char *text = stream->tls ? tls_reason(stream->tls) : "";

    return text[0] ? text : uv_strerror(reason);
}
