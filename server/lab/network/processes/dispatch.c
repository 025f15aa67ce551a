#include "server/lab/network/processes/dispatch.h"

#include <errno.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <string.h>
#include <sys/pidfd.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/lab/network/conditions/traffic.h"
#include "server/lab/network/processes/callers.h"
#include "server/lab/network/processes/isolation.h"
#include "server/lab/network/processes/sockets.h"
#include "server/lab/network/processes/tap.h"
#include "server/model/task/task_network.h"
#include "server/system/log.h"
#include "storage/files/file.h"

enum {
    SWEEP_MS = 2000,
    AWS_HTTP_PORT = 80,
    AWS_HTTPS_PORT = 443,
    LINK_LOCAL_NETWORK = 169 << 8 | 254
};

struct dispatch {
    struct dispatch_options options;
    uv_poll_t poll;
    uv_timer_t sweep;
    struct callers *callers;
    uint64_t netns; /* Network namespace cookie of this process. */
    struct log_quota quota;
};

struct tap_handle {
    struct dispatch *dispatch;
    uv_poll_t poll;
    int tap;
    size_t node;
};

/* An intercepted system call and what is known about it. */
struct intercept {
    struct dispatch *dispatch;
    int tap;
    struct seccomp_notif call;
    const struct caller *caller;
    int socket;           /* Our copy of the socket in its first argument. */
    bool has_own_network; /* That socket is in another network namespace. */
    bool is_answered;     /* If set, the call returns `error`; otherwise the kernel executes it. */
    int error;
};

static void answer(struct intercept *intercept, int error)
{
    intercept->is_answered = true;
    intercept->error = error;
}

/* ---- listen() */

static int record_listener(struct intercept *intercept)
{
    struct port_entry entry = {
        .is_v6_only = socket_option(intercept->socket, IPPROTO_IPV6, IPV6_V6ONLY),
        .peer = intercept->caller->peer,
        .owner = intercept->caller->owner,
    };
    socklen_t size = sizeof entry.at;

    if (getsockname(intercept->socket, &entry.at.any, &size) < 0)
        return err_new(-errno);
    /* Bind now, or listen() would choose a port that is never recorded. */
    if (endpoint_port(&entry.at) == 0) {
        if (bind(intercept->socket, &entry.at.any, size) < 0 ||
            getsockname(intercept->socket, &entry.at.any, &size) < 0)
            return err_new(-errno);
    }
    entry.peer.port =
        callers_container_port(intercept->dispatch->callers, &entry.peer, endpoint_port(&entry.at));
    isolation_add(intercept->dispatch->options.board, &entry, intercept->socket);
    return err_up(port_table_add(intercept->dispatch->options.ports, &entry));
}

/* ---- connect() */

static bool is_unconnected(int socket)
{
    struct tcp_info info;
    socklen_t size = sizeof info;

    return getsockopt(socket, IPPROTO_TCP, TCP_INFO, &info, &size) == 0 &&
           info.tcpi_state == TCP_CLOSE;
}

/* Returns false if the kernel will refuse the address, or if it names no peer. */
static bool read_target(const struct intercept *intercept, union endpoint *out)
{
    size_t size = (socklen_t)intercept->call.data.args[2];

    *out = (union endpoint){.v6 = {0}};
    return tap_read(&intercept->call, 1, out, size < sizeof *out ? size : sizeof *out) == 0 &&
           out->any.sa_family == socket_option(intercept->socket, SOL_SOCKET, SO_DOMAIN) &&
           size >= endpoint_size(out);
}

static bool is_loopback(union endpoint target)
{
    target = endpoint_unmapped(target);
    return target.any.sa_family == AF_INET
               ? ntohl(target.v4.sin_addr.s_addr) >> 24 == IN_LOOPBACKNET
               : IN6_IS_ADDR_LOOPBACK(&target.v6.sin6_addr);
}

/* A wildcard listener only gets connections to local addresses, which are those that can be
 * bound. */
static bool is_local(union endpoint target)
{
    scope(file_close) int fd = -1;

    if (is_loopback(target))
        return true;
    target.v4.sin_port = 0;
    fd = socket(target.any.sa_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    return fd >= 0 && bind(fd, &target.any, endpoint_size(&target)) == 0;
}

/* Containers have their own networks, and ports at their worker's address. */
static bool may_be_container(const struct layout *layout, union endpoint target)
{
    size_t node;

    if (target.any.sa_family != AF_INET || strcmp(layout->options.runtime, "process") == 0)
        return false;
    return vpc_has_address(ntohl(target.v4.sin_addr.s_addr)) ||
           (layout_find_address(layout, target.v4.sin_addr, &node) == 0 &&
            !layout->nodes[node].manager);
}

static struct traffic_peer callee_at(const struct intercept *intercept, union endpoint target)
{
    const struct layout *layout = intercept->dispatch->options.layout;
    size_t node;
    unsigned zone = layout->nodes[intercept->caller->peer.node].zone;
    const struct traffic_peer *known =
        port_table_find(intercept->dispatch->options.ports, target, zone);

    target = endpoint_unmapped(target);
    if (known && is_local(target))
        return *known;
    if (target.any.sa_family == AF_INET &&
        layout_find_address(layout, target.v4.sin_addr, &node) == 0 &&
        intercept->dispatch->options.is_off[node])
        return (struct traffic_peer){.kind = TRAFFIC_PEER_TASK, .node = node};
    if (may_be_container(layout, target))
        return (struct traffic_peer){.kind = TRAFFIC_PEER_TASK, .is_container = true};
    return (struct traffic_peer){.kind = TRAFFIC_PEER_OUTSIDE};
}

/* An agent connects to tasks for the health checks of its load balancer. */
static struct traffic_peer caller_of(const struct intercept *intercept)
{
    struct traffic_peer peer = intercept->caller->peer;

    if (peer.kind == TRAFFIC_PEER_NODE)
        peer.kind = TRAFFIC_PEER_BALANCER;
    return peer;
}

/* A container's connections are relayed for no other reason, so only those to AWS's ports are. In
 * its own network, link-local addresses lead to its agent. */
static bool may_be_aws(const struct switchboard_call *call)
{
    const union endpoint target = endpoint_unmapped(call->target);
    const uint16_t port = endpoint_port(&target);

    if (call->callee->kind != TRAFFIC_PEER_OUTSIDE || is_loopback(target) ||
        endpoint_is_wildcard(&target))
        return false;
    if (call->has_own_network && target.any.sa_family == AF_INET &&
        ntohl(target.v4.sin_addr.s_addr) >> 16 == LINK_LOCAL_NETWORK)
        return false;
    return !call->caller->is_container || port == AWS_HTTP_PORT || port == AWS_HTTPS_PORT;
}

static int relay_connection(struct intercept *intercept)
{
    struct traffic_peer caller = caller_of(intercept), callee;
    struct switchboard_call call = {
        .socket = intercept->socket,
        .process = intercept->caller->process,
        .number = (int)intercept->call.data.args[0],
        .caller = &caller,
        .callee = &callee,
        .has_own_network = intercept->has_own_network,
    };
    int r;

    if (!is_unconnected(intercept->socket) || !read_target(intercept, &call.target))
        return 0;
    callee = callee_at(intercept, call.target);
    if (!callee.port)
        callee.port = endpoint_port(&call.target);
    call.refuses_aws = intercept->caller->is_kept_from_aws && may_be_aws(&call);
    if (caller.is_container && !call.refuses_aws)
        return 0;
    if (traffic_peer_equals(&caller, &callee)) {
        socket_pass_isolation(intercept->socket);
        return 0;
    }
    /* A task with a role calls the API through its agent. */
    if (!call.refuses_aws && traffic_path_of(&caller, &callee) != TRAFFIC_PROCESSES &&
        !(caller.kind == TRAFFIC_PEER_TASK && callee.kind == TRAFFIC_PEER_NODE))
        return 0;
    /* It would defer the SYN. */
    socket_set_option(intercept->socket, IPPROTO_TCP, TCP_FASTOPEN_CONNECT, 0);
    r = switchboard_connect(intercept->dispatch->options.board, &call);
    if (r < 0)
        return err_up(r);
    /* A blocking call continues in the kernel: on a socket that is already connecting, connect()
     * just waits. */
    if (r > 0 || (fcntl(intercept->socket, F_GETFL) & O_NONBLOCK))
        answer(intercept, r > 0 ? r : EINPROGRESS);
    return 0;
}

/* ---- bind() */

/* A task that replaces a dead one may have its address, as a member does, or listen on all. */
static void free_address(const struct intercept *intercept, int protocol)
{
    union endpoint at;

    if (read_target(intercept, &at) && endpoint_size(&at) > 0)
        dead_sockets_yield(intercept->dispatch->options.dead, protocol, at,
                           socket_option(intercept->socket, SOL_SOCKET, SO_REUSEADDR));
}

/* ---- getpeername() */

static void answer_getpeername(struct intercept *intercept)
{
    union endpoint peer;
    socklen_t size;
    int capacity;

    if (!switchboard_peer(intercept->dispatch->options.board, intercept->socket, &peer) ||
        tap_read(&intercept->call, 2, &capacity, sizeof capacity) < 0 || capacity < 0)
        return;
    size = endpoint_size(&peer);
    if (tap_write(&intercept->call, 1, &peer,
                  (socklen_t)capacity < size ? (socklen_t)capacity : size) == 0 &&
        tap_write(&intercept->call, 2, &size, sizeof size) == 0)
        answer(intercept, 0);
}

/* ---- taps */

static int handle_call(struct intercept *intercept, size_t node)
{
    struct dispatch *dispatch = intercept->dispatch;
    const int call = intercept->call.data.nr;
    const bool is_of_server = call == SYS_listen || call == SYS_bind;
    bool is_guarded;
    int protocol;
    int r = callers_find(dispatch->callers, node, (pid_t)intercept->call.pid, &intercept->caller);

    if (r < 0)
        return r == -ESRCH ? 0 : err_up(r);
    is_guarded = intercept->caller->peer.is_container && intercept->caller->is_kept_from_aws;
    if (intercept->caller->peer.is_container && !is_of_server && !is_guarded)
        return 0;
    intercept->socket = pidfd_getfd(intercept->caller->pidfd, (int)intercept->call.data.args[0], 0);
    if (intercept->socket < 0)
        return errno == EBADF || errno == ESRCH ? 0 : err_new(-errno);
    intercept->has_own_network = socket_netns(intercept->socket) != dispatch->netns;
    if ((intercept->has_own_network && (is_of_server || !is_guarded)) ||
        !tap_is_waiting(intercept->tap, &intercept->call))
        return 0;
    protocol = socket_option(intercept->socket, SOL_SOCKET, SO_PROTOCOL);
    if (call == SYS_bind)
        free_address(intercept, protocol);
    if (call == SYS_bind || protocol != IPPROTO_TCP ||
        socket_option(intercept->socket, SOL_SOCKET, SO_TYPE) != SOCK_STREAM)
        return 0;
    if (call == SYS_listen)
        return err_up(record_listener(intercept));
    if (call == SYS_connect)
        return err_up(relay_connection(intercept));
    answer_getpeername(intercept);
    return 0;
}

static void log_missed(struct dispatch *dispatch, const struct traffic_peer *peer, int r)
{
    uint64_t suppressed;

    if (log_quota_admits(&dispatch->quota, uv_now(dispatch->poll.loop), &suppressed))
        log_warning("relay.missed task=%s error=\"%s\" unsaid=%llu",
                    peer && *peer->id ? peer->id : "-", strerror(-r),
                    (unsigned long long)suppressed);
}

static void on_tap_closed(uv_handle_t *poll)
{
    struct tap_handle *tap_handle = poll->data;

    close(tap_handle->tap);
    free(tap_handle);
}

static void on_tap_readable(uv_poll_t *poll, int status, int events)
{
    struct tap_handle *tap_handle = poll->data;
    struct intercept intercept = {
        .dispatch = tap_handle->dispatch, .tap = tap_handle->tap, .socket = -1};
    int r = tap_receive(tap_handle->tap, &intercept.call);

    (void)events;
    if (status < 0) /* A signal interrupted the kernel's poll, and libuv stopped the handle. */
        uv_poll_start(poll, UV_READABLE, on_tap_readable);
    if (r == TAP_ENDED)
        uv_close((uv_handle_t *)poll, on_tap_closed);
    if (r != 0)
        return;
    r = handle_call(&intercept, tap_handle->node);
    if (r < 0)
        log_missed(intercept.dispatch, intercept.caller ? &intercept.caller->peer : NULL, r);
    /* Close our copy first, or the caller's close() might not be the last one. */
    file_close(intercept.socket);
    if (intercept.is_answered)
        tap_answer(intercept.tap, &intercept.call, intercept.error);
    else
        tap_continue(intercept.tap, &intercept.call);
}

static void on_new_tap(uv_poll_t *poll, int status, int events)
{
    struct dispatch *dispatch = poll->data;
    struct tap_handle *tap_handle;
    size_t node;
    int tap;
    int r = tap_accept(dispatch->options.socket, &node, &tap);

    (void)status, (void)events;
    if (r < 0)
        log_missed(dispatch, NULL, r);
    if (r != 0)
        return;
    tap_handle = mem_new(struct tap_handle);
    *tap_handle = (struct tap_handle){.dispatch = dispatch, .tap = tap, .node = node};
    if (node >= dispatch->options.layout->node_count ||
        uv_poll_init(poll->loop, &tap_handle->poll, tap) < 0) {
        close(tap);
        free(tap_handle);
        return;
    }
    tap_handle->poll.data = tap_handle;
    uv_poll_start(&tap_handle->poll, UV_READABLE, on_tap_readable);
}

static void sweep(uv_timer_t *timer)
{
    const struct dispatch_options *options = timer->data;

    port_table_sweep(options->ports);
    isolation_update(options->board, options->ports);
}

void dispatch_start(uv_loop_t *loop, const struct dispatch_options *options)
{
    struct dispatch *dispatch = mem_new(struct dispatch);

    dispatch->options = *options;
    dispatch->callers = callers_new(options->layout, options->dir);
    dispatch->netns = socket_netns(options->socket);
    must_do(uv_poll_init(loop, &dispatch->poll, options->socket) == 0);
    dispatch->poll.data = dispatch;
    uv_poll_start(&dispatch->poll, UV_READABLE, on_new_tap);
    uv_timer_init(loop, &dispatch->sweep);
    dispatch->sweep.data = &dispatch->options;
    uv_timer_start(&dispatch->sweep, sweep, SWEEP_MS, SWEEP_MS);
}
