/*
 * HELD ──not cut──> DIALLING ──callee answers──> ANSWERED ──round trip over──> OPEN
 *
 * A wire is one relayed connection. Before it is open, it ends if the caller gives up or the callee
 * refuses. No copy of the caller's socket is held in the meantime, because that would keep the
 * socket open and in the caller's epoll sets.
 */
#include "server/lab/network/processes/switchboard.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/sockios.h>
#include <netinet/ip.h>
#include <sched.h>
#include <search.h>
#include <stdlib.h>
#include <sys/ioctl.h>

#include "server/base/err.h"
#include "server/base/list.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/lab/network/conditions/http_filter.h"
#include "server/lab/network/nodes/relay.h"
#include "server/lab/network/processes/aws_guard.h"
#include "server/lab/network/processes/sockets.h"
#include "server/system/log.h"
#include "storage/files/file.h"

enum {
    BUCKETS = 4096,
    RECHECK_US =
        1000 * 1000, /* How often a waiting wire checks that its caller is still waiting. */
};

enum phase { HELD, DIALLING, ANSWERED, OPEN };

/* All connections from one peer to another share their bandwidth. */
struct pair {
    struct traffic_peer from, to;
    uint64_t busy_us; /* See server/lab/network/nodes/flow.h. */
    size_t user_count;
};

/* A socket that listens but drops every packet, because their TTL is below its IP_MINTTL. */
struct sink {
    int fd;
    union endpoint at;
};

struct wire {
    struct list link;
    struct switchboard *board;
    enum phase phase;
    struct pair *pairs[2];
    uint16_t port;         /* As in the callee's traffic_peer. */
    union endpoint target; /* As passed by the caller. */
    union endpoint source; /* The address that the caller had bound. */
    union endpoint from;   /* Current address of the caller's socket. */
    struct foreign_socket foreign;
    unsigned counted_key; /* The highest key of a rule that has counted this wire. */

    /* Used until the wire is open. */
    int netns;        /* The caller's network namespace, or -1 if that is this process's. */
    struct sink sink; /* The board's, or with `netns` its own. */
    int callee;       /* -1 if not dialled yet. */
    uv_poll_t *poll;  /* Polls a callee that does not accept immediately. */
    uint64_t due_us;
    struct timer timer;

    struct relay *relay;
    struct http_filter filter;
    struct aws_guard guard;
};

struct switchboard {
    uv_loop_t *loop;
    struct conditions *conditions;
    struct dead_sockets *dead;
    const bool *is_off;
    struct timers *timers;
    void *pairs; /* A tsearch() tree. */
    struct rng rng;
    struct sink sink;
    int netns; /* This process's network namespace, or -1 if it may not enter that. */
    struct log_quota quota;
    struct list buckets[BUCKETS]; /* Wires, indexed by the caller's port modulo BUCKETS. */
    size_t wire_count;
    size_t *touched; /* Numbers of wires or requests, indexed by the key of a rule. */
    size_t touched_count;
};

static void advance(struct wire *wire);

/* ---- pairs */

static int pair_compare(const void *left, const void *right)
{
    const struct pair *a = left, *b = right;
    int order = traffic_peer_compare(&a->from, &b->from);

    return order ? order : traffic_peer_compare(&a->to, &b->to);
}

static struct pair *pair_acquire(struct switchboard *board, const struct traffic_peer *from,
                                 const struct traffic_peer *to)
{
    struct pair *pair = mem_new(struct pair), **found;

    *pair = (struct pair){.from = *from, .to = *to};
    found = tsearch(pair, &board->pairs, pair_compare);
    must(found);
    if (*found != pair)
        free(pair);
    (*found)->user_count++;
    return *found;
}

static void pair_release(struct switchboard *board, struct pair *pair)
{
    if (--pair->user_count > 0)
        return;
    tdelete(pair, &board->pairs, pair_compare);
    free(pair);
}

/* ---- containers' networks */

/* Create new sockets in the caller's network, until leave_network(). */
static int enter_network(const struct wire *wire)
{
    return wire->netns < 0 || setns(wire->netns, CLONE_NEWNET) == 0 ? 0 : err_new(-errno);
}

static void leave_network(const struct wire *wire)
{
    if (wire->netns >= 0)
        must_do(setns(wire->board->netns, CLONE_NEWNET) == 0);
}

/* Like socket_dial(), so that the caller's routes and packet filters apply. */
static int dial_as_caller(const struct wire *wire, const union endpoint *from,
                          const union endpoint *to)
{
    int r = enter_network(wire);

    if (r < 0)
        return r;
    r = socket_dial(from, to);
    leave_network(wire);
    return r;
}

/* ---- the sink */

/* The caller closes out->fd, also after a failure. */
static int sink_open(struct sink *out)
{
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    int fd = out->fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

    if (fd < 0 || bind(fd, (struct sockaddr *)&at, sizeof at) < 0)
        return err_new(-errno);
    /* Set only after bind(), so that no other socket has the port. */
    socket_set_option(fd, SOL_SOCKET, SO_REUSEPORT, 1);
    if (setsockopt(fd, IPPROTO_IP, IP_MINTTL, &(int){MAXTTL}, sizeof(int)) < 0 || listen(fd, 1) < 0)
        return err_new(-errno);
    out->at = socket_name(fd);
    return 0;
}

/* Give a wire the network namespace of this socket, and a sink there. */
static int join_network(struct wire *wire, int socket)
{
    int r;

    if (wire->board->netns < 0)
        return err_new(-EPERM);
    wire->netns = ioctl(socket, SIOCGSKNS);
    if (wire->netns < 0)
        return err_new(-errno);
    wire->sink.fd = -1;
    r = enter_network(wire);
    if (r < 0)
        return err_up(r);
    r = sink_open(&wire->sink);
    leave_network(wire);
    return err_up(r);
}

static void release_network(struct wire *wire)
{
    if (wire->netns >= 0)
        file_close(wire->sink.fd);
    file_close(wire->netns);
    wire->netns = -1;
}

/* The caller is suspended, so it cannot notice that its socket is briefly non-blocking. */
static int connect_to_sink(const struct sink *sink, int socket, sa_family_t family)
{
    union endpoint to = family == AF_INET ? sink->at : endpoint_mapped(sink->at.v4);
    int flags = fcntl(socket, F_GETFL);
    int error;

    if (family == AF_INET6)
        socket_set_option(socket, IPPROTO_IPV6, IPV6_V6ONLY, 0);
    socket_set_option(socket, IPPROTO_IP, IP_TTL, IPDEFTTL);
    fcntl(socket, F_SETFL, flags | O_NONBLOCK);
    error = connect(socket, &to.any, endpoint_size(&to)) < 0 ? errno : 0;
    fcntl(socket, F_SETFL, flags);
    return error == EINPROGRESS ? 0 : error;
}

/* A socket bound to an IPv6 address, or to IPv6 only, cannot reach the sink. */
static bool can_reach_sink(int socket)
{
    union endpoint name = socket_name(socket);

    if (name.any.sa_family == AF_INET)
        return true;
    return endpoint_is_wildcard(&name) &&
           !(endpoint_port(&name) && socket_option(socket, IPPROTO_IPV6, IPV6_V6ONLY));
}

/* ---- closing a wire */

static void on_poll_closed(uv_handle_t *poll)
{
    free(poll);
}

static void stop_polling(struct wire *wire)
{
    if (wire->poll)
        uv_close((uv_handle_t *)steal(wire->poll), on_poll_closed);
}

static void wire_free(void *owner)
{
    struct wire *wire = owner;
    struct switchboard *board = wire->board;

    stop_polling(wire);
    file_close(wire->callee);
    timer_set(board->timers, &wire->timer, UINT64_MAX);
    for (int direction = 0; direction < 2; direction++)
        pair_release(board, wire->pairs[direction]);
    list_remove(&wire->link);
    http_filter_fini(&wire->filter);
    aws_guard_fini(&wire->guard);
    release_network(wire);
    free(wire);
    board->wire_count--;
}

/* The caller's connect() fails with ECONNRESET, the only error that can be set on a socket this
 * late. */
static void wire_fail(struct wire *wire)
{
    scope(file_close) int socket = socket_copy(wire->foreign);

    if (socket >= 0)
        shutdown(socket, SHUT_RDWR);
    wire_free(wire);
}

/* ---- opening a wire */

/* A task's calls to its agent are relayed only for the sake of HTTP faults, and a container's only
 * to keep it from AWS. */
static bool ignores_conditions(const struct wire *wire)
{
    const struct pair *pair = wire->pairs[RELAY_OUT];

    return pair->to.kind == TRAFFIC_PEER_NODE || pair->from.is_container;
}

static struct impairment impairment_of(const struct wire *wire, const struct conditions *conditions,
                                       int direction)
{
    const struct pair *pair = wire->pairs[direction];

    return ignores_conditions(wire)
               ? (struct impairment){0}
               : conditions_impairment_at(conditions, &pair->from, &pair->to, wire->port);
}

static bool is_cut(const struct wire *wire, const struct conditions *conditions)
{
    return impairment_blocks_all(impairment_of(wire, conditions, RELAY_OUT)) ||
           impairment_blocks_all(impairment_of(wire, conditions, RELAY_BACK));
}

static bool is_off(const struct switchboard *board, const struct traffic_peer *peer)
{
    return peer->kind != TRAFFIC_PEER_OUTSIDE && board->is_off[peer->node];
}

static bool must_wait(const struct wire *wire)
{
    const struct pair *pair = wire->pairs[RELAY_OUT];

    return is_off(wire->board, &pair->from) || is_off(wire->board, &pair->to) ||
           is_cut(wire, wire->board->conditions);
}

static void on_callee_ready(uv_poll_t *poll, int status, int events)
{
    (void)status, (void)events;
    advance(poll->data);
}

static void on_timer(void *wire)
{
    advance(wire);
}

/* Returns 0, or the errno for an unreachable callee. */
static int dial(struct wire *wire)
{
    struct switchboard *board = wire->board;
    union endpoint to = endpoint_unmapped(wire->target);
    int fd = dial_as_caller(wire, endpoint_is_wildcard(&wire->source) ? NULL : &wire->source, &to);

    if (fd < 0)
        return -fd;
    wire->callee = fd;
    wire->phase = DIALLING;
    wire->due_us = timers_now_us();
    for (int direction = 0; direction < 2; direction++)
        wire->due_us +=
            flow_latency_us(impairment_of(wire, board->conditions, direction), &board->rng);
    return 0;
}

/* Make as much progress as the conditions and the callee allow. Returns the same as dial(). */
static int reach_callee(struct wire *wire)
{
    int error = wire->phase == HELD && !must_wait(wire) ? dial(wire) : 0;

    if (error || wire->phase != DIALLING)
        return error;
    if (!socket_is_connecting(wire->callee)) {
        stop_polling(wire);
        wire->phase = ANSWERED;
        return socket_option(wire->callee, SOL_SOCKET, SO_ERROR);
    }
    if (!wire->poll) {
        wire->poll = mem_new(uv_poll_t);
        must_do(uv_poll_init(wire->board->loop, wire->poll, wire->callee) == 0);
        wire->poll->data = wire;
        uv_poll_start(wire->poll, UV_WRITABLE, on_callee_ready);
    }
    return 0;
}

static void count_for_board(void *board, unsigned key)
{
    switchboard_count(board, key);
}

static enum relay_action refuse_aws(struct wire *wire)
{
    uint64_t suppressed;

    if (log_quota_admits(&wire->board->quota, uv_now(wire->board->loop), &suppressed))
        log_warning("relay.aws_refused task=%s unsaid=%llu help=\"give its SDK the endpoint in "
                    "AWS_ENDPOINT_URL\"",
                    wire->pairs[RELAY_OUT]->from.id, (unsigned long long)suppressed);
    return RELAY_RESET;
}

static enum relay_action inspect_wire(void *owner, int direction, struct bytes *bytes)
{
    struct wire *wire = owner;
    struct switchboard *board = wire->board;
    struct traffic_peer callee = wire->pairs[RELAY_OUT]->to;
    const struct http_filter_call call = {board->conditions, &wire->pairs[RELAY_OUT]->from,
                                          &callee,           &board->rng,
                                          count_for_board,   board};

    if (direction == RELAY_OUT && aws_guard_inspect(&wire->guard, *bytes))
        return refuse_aws(wire);
    if (call.caller->is_container)
        return RELAY_FORWARD;
    callee.port = wire->port; /* A pair is shared by all ports. */
    return http_filter_inspect(&wire->filter, &call, direction, bytes);
}

static void open_wire(struct wire *wire)
{
    struct switchboard *board = wire->board;
    struct relay_options options = {
        .caller = dial_as_caller(wire, &wire->sink.at, &wire->from),
        .timers = board->timers,
        .rng = &board->rng,
        .ended = wire_free,
        .owner = wire,
        .inspect = inspect_wire,
    };
    int callee = wire->callee;

    if (options.caller < 0) {
        wire_fail(wire);
        return;
    }
    for (int direction = 0; direction < 2; direction++) {
        options.lines[direction] = impairment_of(wire, board->conditions, direction);
        options.busy_us[direction] = &wire->pairs[direction]->busy_us;
    }
    timer_set(board->timers, &wire->timer, UINT64_MAX);
    release_network(wire);
    wire->phase = OPEN;
    wire->callee = -1;
    if (relay_join(board->loop, &options, callee, &wire->relay) < 0)
        wire_free(wire);
}

static void open_wire_when_due(struct wire *wire)
{
    bool is_ready = wire->phase == ANSWERED && !must_wait(wire);
    uint64_t now_us = timers_now_us();

    if (is_ready && wire->due_us <= now_us)
        open_wire(wire);
    else
        timer_set(wire->board->timers, &wire->timer, is_ready ? wire->due_us : now_us + RECHECK_US);
}

static bool caller_waits(const struct wire *wire)
{
    scope(file_close) int socket = socket_copy(wire->foreign);

    return socket >= 0 && socket_is_connecting(socket);
}

static void advance(struct wire *wire)
{
    if (!caller_waits(wire))
        wire_free(wire);
    else if (reach_callee(wire) != 0)
        wire_fail(wire);
    else
        open_wire_when_due(wire);
}

/* ---- counting */

void switchboard_count(struct switchboard *board, unsigned key)
{
    if (key >= board->touched_count)
        board->touched = mem_resize(board->touched, (size_t)key + 1, sizeof *board->touched);
    while (key >= board->touched_count)
        board->touched[board->touched_count++] = 0;
    board->touched[key]++;
}

/* Keys increase, except that a flapping link returns with its old one. It then counts the wire only
 * if it has no other. */
static void count_for_key(void *context, unsigned key)
{
    struct wire *wire = context;

    if (key > wire->counted_key || switchboard_touched(wire->board, key) == 0)
        switchboard_count(wire->board, key);
    if (key > wire->counted_key)
        wire->counted_key = key;
}

static void count_wire(struct wire *wire, const struct conditions *conditions)
{
    const struct pair *pair = wire->pairs[RELAY_OUT];

    if (!ignores_conditions(wire))
        conditions_each(conditions, &pair->from, &pair->to, wire->port, true, count_for_key, wire);
}

size_t switchboard_touched(const struct switchboard *board, unsigned key)
{
    return key < board->touched_count ? board->touched[key] : 0;
}

/* ---- calls */

static struct wire *wire_new(struct switchboard *board, const struct switchboard_call *call)
{
    struct wire *wire = mem_new(struct wire);

    *wire = (struct wire){
        .board = board,
        .pairs[RELAY_OUT] = pair_acquire(board, call->caller, call->callee),
        .pairs[RELAY_BACK] = pair_acquire(board, call->callee, call->caller),
        .port = call->callee->port,
        .target = call->target,
        .source = socket_name(call->socket),
        .foreign = {call->process, call->number, socket_inode(call->socket)},
        .netns = -1,
        .sink = board->sink,
        .guard.is_decided = !call->refuses_aws,
        .callee = -1,
        .timer = {.fire = on_timer, .owner = wire},
    };
    wire->source.v4.sin_port = 0; /* The port is in use by the caller's socket. */
    list_init(&wire->link);
    board->wire_count++;
    return wire;
}

int switchboard_connect(struct switchboard *board, const struct switchboard_call *call)
{
    struct wire *wire;
    int error;

    if (!can_reach_sink(call->socket))
        return err_new(-EAFNOSUPPORT);
    if (board->wire_count == SWITCHBOARD_WIRES_MAX)
        return EADDRNOTAVAIL;
    wire = wire_new(board, call);
    count_wire(wire, board->conditions);
    error = call->has_own_network ? -join_network(wire, call->socket) : 0;
    if (!error)
        error = reach_callee(wire);
    if (!error)
        error = connect_to_sink(&wire->sink, call->socket, call->target.any.sa_family);
    if (error) {
        wire_free(wire);
        return error;
    }
    wire->from = socket_name(call->socket);
    if (!call->has_own_network)
        dead_sockets_forget_peer(board->dead, wire->from);
    list_append(&board->buckets[endpoint_port(&wire->from) % BUCKETS], &wire->link);
    open_wire_when_due(wire);
    return 0;
}

bool switchboard_peer(const struct switchboard *board, int socket, union endpoint *out)
{
    union endpoint from = socket_name(socket);
    ino_t inode = socket_inode(socket);

    if (endpoint_size(&from) == 0)
        return false;
    list_each (link, &board->buckets[endpoint_port(&from) % BUCKETS]) {
        const struct wire *wire = list_entry(link, struct wire, link);

        if (wire->phase == OPEN && wire->foreign.inode == inode) {
            *out = wire->target;
            return true;
        }
    }
    return dead_sockets_called(board->dead, socket, out);
}

/* ---- conditions */

void switchboard_set(struct switchboard *board, struct conditions *conditions)
{
    conditions_free(board->conditions);
    board->conditions = conditions;
    for (size_t i = 0; i < BUCKETS; i++) {
        list_each (link, &board->buckets[i]) {
            struct wire *wire = list_entry(link, struct wire, link);

            count_wire(wire, conditions);
            for (int direction = 0; wire->phase == OPEN && direction < 2; direction++)
                relay_set_line(wire->relay, direction, impairment_of(wire, conditions, direction));
            if (wire->phase != OPEN)
                advance(wire);
        }
    }
}

/* The surviving peer keeps its connection, but nothing acknowledges its packets any more. */
static void bury_if_off(struct wire *wire)
{
    struct switchboard *board = wire->board;

    for (int direction = 0; direction < 2; direction++) {
        const struct pair *pair = wire->pairs[direction];
        int fd = is_off(board, &pair->to) ? relay_detach(wire->relay, direction) : -1;

        if (fd >= 0)
            dead_sockets_add(board->dead, pair->to.node, fd, direction == 0 ? &wire->target : NULL);
    }
}

void switchboard_update_power(struct switchboard *board)
{
    for (size_t i = 0; i < BUCKETS; i++) {
        list_each (link, &board->buckets[i]) {
            struct wire *wire = list_entry(link, struct wire, link);

            if (wire->phase == OPEN)
                bury_if_off(wire);
            else
                advance(wire);
        }
    }
}

const struct conditions *switchboard_conditions(const struct switchboard *board)
{
    return board->conditions;
}

size_t switchboard_reset(struct switchboard *board, const struct conditions *which)
{
    size_t count = 0;

    for (size_t i = 0; i < BUCKETS; i++) {
        list_each (link, &board->buckets[i]) {
            struct wire *wire = list_entry(link, struct wire, link);

            if (wire->phase == OPEN && is_cut(wire, which)) {
                relay_reset(wire->relay);
                count++;
            }
        }
    }
    return count;
}

/* ---- lifecycle */

static int open_own_network(void)
{
    int fd = open("/proc/self/ns/net", O_RDONLY | O_CLOEXEC);

    if (fd >= 0 && setns(fd, CLONE_NEWNET) == 0)
        return fd;
    file_close(fd);
    return -1;
}

int switchboard_open(uv_loop_t *loop, struct conditions *conditions, struct dead_sockets *dead,
                     const bool *is_off, struct switchboard **out)
{
    struct switchboard *board = mem_new(struct switchboard);
    int r = sink_open(&board->sink);

    board->loop = loop;
    board->conditions = conditions;
    board->dead = dead;
    board->is_off = is_off;
    rng_seed(&board->rng, uv_hrtime());
    for (size_t i = 0; i < BUCKETS; i++)
        list_init(&board->buckets[i]);
    if (r == 0)
        r = timers_open(loop, &board->timers);
    if (r < 0) {
        file_close(board->sink.fd);
        conditions_free(conditions);
        free(board);
        return err_up(r);
    }
    board->netns = open_own_network();
    *out = board;
    return 0;
}
