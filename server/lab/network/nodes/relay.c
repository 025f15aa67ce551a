/*
 * Callbacks only record what happened and call advance(), which makes the decisions. It connects
 * when the connection is due, delivers the bytes that are due, closes what has ended, and polls for
 * exactly the events that can change anything.
 *
 *     WAITING ──due, no line cut──> CONNECTING ──connected──> OPEN ──both ends, or reset──> CLOSED
 *        └──caller gone─────────────────┴──refused─────────────────────────────────────────────┘
 */
#include "server/lab/network/nodes/relay.h"

#include <errno.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/must.h"

enum { READ_BYTES = 64 << 10 };

struct side {
    struct relay *relay;
    int fd;
    uv_poll_t poll;
    int events; /* The events currently polled for. */
    bool gone;  /* The side closed or failed while it was not being read. */
};

enum phase { WAITING, CONNECTING, OPEN, CLOSED };

struct relay {
    uv_loop_t *loop;
    enum phase phase;
    struct side sides[2];
    struct flow flows[2];
    struct timer timer;
    uint64_t connect_us;
    unsigned handles;   /* Open handles. Closing the last one frees the relay. */
    int last_direction; /* Direction of the most recent bytes. */
    bool has_responded; /* With RELAY_RESPOND. */
    struct relay_options options;
};

static void advance(struct relay *relay);

static void release_handle(struct relay *relay)
{
    must(relay->handles > 0);
    if (--relay->handles > 0)
        return;
    relay->options.ended(relay->options.owner);
    free(relay);
}

static void side_closed(uv_handle_t *handle)
{
    struct side *side = handle->data;

    release_handle(side->relay);
}

static void side_close(struct side *side, bool reset)
{
    struct linger now = {.l_onoff = 1, .l_linger = 0};

    if (side->fd < 0)
        return;
    uv_close((uv_handle_t *)&side->poll, side_closed);
    if (reset)
        setsockopt(side->fd, SOL_SOCKET, SO_LINGER, &now, sizeof now);
    close(side->fd);
    side->fd = -1;
}

static void finish(struct relay *relay, bool reset)
{
    if (relay->phase == CLOSED)
        return;
    relay->phase = CLOSED;
    for (int direction = 0; direction < 2; direction++) {
        flow_fini(&relay->flows[direction]);
        side_close(&relay->sides[direction], reset);
    }
    timer_set(relay->options.timers, &relay->timer, UINT64_MAX);
}

static struct flow_moment moment(const struct relay *relay)
{
    return (struct flow_moment){timers_now_us(), relay->options.rng};
}

/* The receiver has reset the connection. The sender is notified through the other line, subject to
 * its faults. */
static void receiver_broke(struct relay *relay, int direction)
{
    flow_abort(&relay->flows[direction]);
    relay->sides[!direction].gone = true;
    if (relay->flows[!direction].end != END_RESET)
        flow_finish(&relay->flows[!direction], END_RESET, moment(relay));
}

/* Send as many bytes as the receiver accepts now, and return the count. If the connection broke,
 * the flow has ended. */
static size_t send_some(struct relay *relay, int direction, struct bytes bytes)
{
    struct flow *flow = &relay->flows[direction];
    ssize_t n =
        send(relay->sides[!direction].fd, bytes.base, bytes.len, MSG_NOSIGNAL | MSG_DONTWAIT);

    if (n < 0 && errno != EAGAIN && errno != EINTR) {
        receiver_broke(relay, direction);
        return 0;
    }
    if (n < 0)
        n = 0;
    flow->blocked = (size_t)n < bytes.len;
    return (size_t)n;
}

static void forward(struct relay *relay, int direction, struct bytes bytes)
{
    struct flow *flow = &relay->flows[direction];
    size_t sent = 0;

    if (direction == RELAY_OUT && relay->last_direction == RELAY_BACK && relay->options.requested)
        relay->options.requested(relay->options.owner);
    relay->last_direction = direction;
    if (flow_is_passthrough(flow))
        sent = send_some(relay, direction, bytes);
    if (!flow->ended && sent < bytes.len)
        flow_queue(flow, (struct bytes){(const uint8_t *)bytes.base + sent, bytes.len - sent},
                   moment(relay));
}

/* After a response, the rest of the request is still read, because closing a socket with unread
 * bytes could destroy the response. */
static void inspect_and_forward(struct relay *relay, int direction, struct bytes bytes)
{
    struct flow *back = &relay->flows[RELAY_BACK];
    enum relay_action action = RELAY_FORWARD;

    if (relay->has_responded)
        return;
    if (relay->options.inspect)
        action = relay->options.inspect(relay->options.owner, direction, &bytes);
    if (action == RELAY_FORWARD && bytes.len > 0)
        forward(relay, direction, bytes);
    if (action == RELAY_RESET)
        flow_finish(&relay->flows[direction], END_RESET, moment(relay));
    if (action == RELAY_RESPOND && back->end == END_NONE) {
        flow_queue(back, bytes, moment(relay));
        flow_finish(back, END_EOF, moment(relay));
    }
    relay->has_responded = action == RELAY_RESPOND;
}

static bool wants_input(const struct relay *relay, int direction)
{
    return relay->phase == OPEN && flow_accepts(&relay->flows[direction]);
}

static void read_some(struct relay *relay, int direction)
{
    struct flow *flow = &relay->flows[direction];
    size_t portion = flow_max_chunk(flow);
    uint8_t bytes[READ_BYTES];
    ssize_t n;

    if (!wants_input(relay, direction))
        return;
    n = recv(relay->sides[direction].fd, bytes, portion < sizeof bytes ? portion : sizeof bytes,
             MSG_DONTWAIT);
    if (n > 0)
        inspect_and_forward(relay, direction, (struct bytes){bytes, (size_t)n});
    else if (n == 0)
        flow_finish(flow, END_EOF, moment(relay));
    else if (errno != EAGAIN && errno != EINTR)
        flow_finish(flow, END_RESET, moment(relay));
}

static void deliver_bytes(struct relay *relay, int direction, uint64_t now)
{
    struct flow *flow = &relay->flows[direction];
    struct bytes head = flow_head(flow, now);

    while (head.len > 0 && !flow->blocked) {
        size_t sent = send_some(relay, direction, head);

        if (sent > 0)
            flow_advance(flow, sent);
        head = flow_head(flow, now);
    }
}

static void deliver(struct relay *relay, int direction)
{
    struct flow *flow = &relay->flows[direction];
    uint64_t now = timers_now_us();

    if (flow_end_due(flow, now) == END_RESET) {
        finish(relay, true);
        return;
    }
    deliver_bytes(relay, direction, now);
    if (flow_end_due(flow, now) == END_EOF) {
        shutdown(relay->sides[!direction].fd, SHUT_WR);
        flow->ended = true;
    }
}

static bool is_cut(const struct relay *relay)
{
    return relay->flows[RELAY_OUT].line.cut || relay->flows[RELAY_BACK].line.cut;
}

/* A side has reset the connection. Bytes that it sent earlier are still read, unless the other side
 * does not accept them. */
static void side_broke(struct relay *relay, int direction)
{
    struct flow *flow = &relay->flows[direction];

    relay->sides[direction].events = 0; /* libuv stops polling after an error. */
    relay->sides[direction].gone = true;
    if (direction == RELAY_OUT && relay->phase != OPEN)
        finish(relay, true);
    if (relay->phase == OPEN && !wants_input(relay, direction) && !flow->line.cut &&
        flow->end == END_NONE)
        flow_finish(flow, END_RESET, moment(relay));
}

static void connected(struct relay *relay)
{
    int error = 0;
    socklen_t size = sizeof error;

    getsockopt(relay->sides[RELAY_BACK].fd, SOL_SOCKET, SO_ERROR, &error, &size);
    if (error)
        finish(relay, true);
    else
        relay->phase = OPEN;
}

static void on_side_event(uv_poll_t *poll, int status, int events)
{
    struct side *side = poll->data;
    struct relay *relay = side->relay;
    int direction = side == &relay->sides[RELAY_BACK];

    if (status < 0) {
        side_broke(relay, direction);
        events |= UV_READABLE | UV_WRITABLE;
    }
    if (events & UV_DISCONNECT)
        side->gone = true;
    if (events & UV_WRITABLE)
        relay->flows[!direction].blocked = false;
    if (relay->phase == CONNECTING && direction == RELAY_BACK && (events & UV_WRITABLE))
        connected(relay);
    else if (events & UV_READABLE)
        read_some(relay, direction);
    advance(relay);
}

static int side_open(struct relay *relay, int direction, int fd)
{
    struct side *side = &relay->sides[direction];
    int on = 1;
    int r;

    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    r = uv_poll_init_socket(relay->loop, &side->poll, fd);
    if (r < 0)
        return err_new(r);
    side->poll.data = side;
    side->relay = relay;
    side->fd = fd;
    relay->handles++;
    return 0;
}

static int bind_source(int fd, struct sockaddr_in source)
{
    int on = 1;

    if (source.sin_family == 0)
        return 0;
    setsockopt(fd, IPPROTO_IP, IP_BIND_ADDRESS_NO_PORT, &on, sizeof on);
    if (bind(fd, (const struct sockaddr *)&source, sizeof source) < 0)
        return err_new(-errno);
    return 0;
}

static int dial(struct relay *relay)
{
    const struct sockaddr_in *target = &relay->options.target;
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    int r;

    if (fd < 0)
        return err_new(-errno);
    r = bind_source(fd, relay->options.source);
    if (r == 0 && connect(fd, (const struct sockaddr *)target, sizeof *target) < 0 &&
        errno != EINPROGRESS)
        r = err_new(-errno);
    if (r == 0)
        r = side_open(relay, RELAY_BACK, fd);
    if (r < 0)
        close(fd);
    return err_up(r);
}

static void connect_when_due(struct relay *relay)
{
    if (relay->phase != WAITING || is_cut(relay) || relay->connect_us > timers_now_us())
        return;
    relay->phase = CONNECTING;
    if (dial(relay) < 0)
        finish(relay, true); /* The callee refused immediately, so the caller is refused too. */
}

static int side_events(const struct relay *relay, int direction)
{
    const struct side *side = &relay->sides[direction];
    const struct flow *in = &relay->flows[!direction];
    int events = 0;

    if (relay->phase == CONNECTING && direction == RELAY_BACK)
        return UV_WRITABLE;
    if (wants_input(relay, direction))
        events |= UV_READABLE;
    else if (!side->gone && relay->flows[direction].end == END_NONE)
        events |= UV_DISCONNECT;
    if (in->blocked && !in->line.cut && !in->ended)
        events |= UV_WRITABLE;
    return events;
}

static void side_arm(struct relay *relay, int direction)
{
    struct side *side = &relay->sides[direction];
    int events = side->fd < 0 ? 0 : side_events(relay, direction);

    if (events == side->events)
        return;
    side->events = events;
    if (events)
        uv_poll_start(&side->poll, events, on_side_event);
    else
        uv_poll_stop(&side->poll);
}

static void on_timer(void *relay)
{
    advance(relay);
}

static void timer_arm(struct relay *relay)
{
    uint64_t out = flow_next_us(&relay->flows[RELAY_OUT]);
    uint64_t back = flow_next_us(&relay->flows[RELAY_BACK]);
    uint64_t next = out < back ? out : back;

    if (relay->phase != OPEN)
        next = relay->phase == WAITING && !is_cut(relay) ? relay->connect_us : UINT64_MAX;
    if (relay->options.timers)
        timer_set(relay->options.timers, &relay->timer, next);
}

/* Return whether both sides left while the line was cut, so that there is nobody to notify when it
 * is healed. */
static bool is_abandoned(const struct relay *relay)
{
    if (!is_cut(relay) || !relay->sides[RELAY_OUT].gone)
        return false;
    return relay->phase == WAITING || (relay->phase == OPEN && relay->sides[RELAY_BACK].gone);
}

static void advance(struct relay *relay)
{
    connect_when_due(relay);
    for (int direction = 0; direction < 2 && relay->phase == OPEN; direction++)
        deliver(relay, direction);
    if (relay->phase == OPEN && relay->flows[0].ended && relay->flows[1].ended)
        finish(relay, false);
    if (is_abandoned(relay))
        finish(relay, true);
    if (relay->phase == CLOSED)
        return;
    side_arm(relay, RELAY_OUT);
    side_arm(relay, RELAY_BACK);
    timer_arm(relay);
}

/* Takes ownership of the caller's socket, even on failure. */
static int relay_new(uv_loop_t *loop, const struct relay_options *options, struct relay **out)
{
    struct relay *relay = mem_new(struct relay);
    int r;

    relay->loop = loop;
    relay->options = *options;
    relay->timer = (struct timer){.fire = on_timer, .owner = relay};
    relay->sides[RELAY_BACK].fd = -1;
    for (int direction = 0; direction < 2; direction++)
        flow_init(&relay->flows[direction], options->lines[direction], options->busy_us[direction]);
    r = side_open(relay, RELAY_OUT, options->caller);
    if (r < 0) {
        close(options->caller);
        free(relay);
        return err_up(r);
    }
    *out = relay;
    return 0;
}

int relay_open(uv_loop_t *loop, const struct relay_options *options, struct relay **out)
{
    int r = relay_new(loop, options, out);

    if (r < 0)
        return err_up(r);
    (*out)->connect_us = timers_now_us() + options->lines[RELAY_OUT].delay_us;
    advance(*out);
    return 0;
}

int relay_join(uv_loop_t *loop, const struct relay_options *options, int callee, struct relay **out)
{
    int r = relay_new(loop, options, out);

    if (r < 0) {
        close(callee);
        return err_up(r);
    }
    (*out)->phase = OPEN;
    if (side_open(*out, RELAY_BACK, callee) < 0) {
        close(callee);
        finish(*out, true);
    }
    advance(*out);
    return 0;
}

void relay_set_line(struct relay *relay, int direction, struct impairment line)
{
    must(direction == RELAY_OUT || direction == RELAY_BACK);
    flow_set_line(&relay->flows[direction], line, timers_now_us());
    if (relay->phase != CLOSED)
        advance(relay);
}

void relay_reset(struct relay *relay)
{
    finish(relay, true);
}

int relay_detach(struct relay *relay, int direction)
{
    int fd = dup(relay->sides[direction].fd);

    finish(relay, true);
    return fd;
}

bool relay_is_idle(const struct relay *relay)
{
    return relay->phase == OPEN && relay->last_direction == RELAY_BACK &&
           relay->flows[RELAY_OUT].queued == 0 && relay->flows[RELAY_BACK].queued == 0;
}
