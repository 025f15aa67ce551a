#include "server/lab/network/processes/dead_sockets.h"

#include <signal.h>
#include <stdlib.h>
#include <unistd.h>

#include "server/base/list.h"
#include "server/base/mem.h"
#include "server/lab/network/processes/sockets.h"
#include "server/lab/proc.h"
#include "storage/files/file.h"

enum { POLL_MS = 100 };

struct dead_socket {
    struct list link;
    size_t node;
    int fd, protocol;
    ino_t inode;
    union endpoint at, peer; /* The peer's port is 0 unless the socket is connected. */
    bool is_relayed;         /* From dead_sockets_add(). */
    union endpoint called;   /* Likewise; its port is 0 if there is none. */
    bool is_accepted;
    bool has_power;
    uint32_t drops; /* Packets that it had dropped before the cut. */
};

struct dead_sockets {
    struct list sockets;
    uv_timer_t timer; /* Runs while there are sockets. */
    uint64_t netns;
};

/* The state of dead_sockets_seize(). */
struct seizure {
    struct dead_sockets *dead;
    size_t node;
};

/* A listener is shut down, because its stopped process may still have it open. */
static void release(struct dead_socket *socket)
{
    if (endpoint_port(&socket->peer) == 0)
        shutdown(socket->fd, SHUT_RDWR);
    setsockopt(socket->fd, SOL_SOCKET, SO_LINGER, &(struct linger){1, 0}, sizeof(struct linger));
    close(socket->fd);
    list_remove(&socket->link);
    free(socket);
}

/* A client on this host has given up once its port is free. Its connection must then go, or it
 * would swallow the packets of the next one from that port. */
static bool is_abandoned(const struct dead_socket *dead)
{
    scope(file_close) int fd = socket(dead->peer.any.sa_family, SOCK_STREAM | SOCK_CLOEXEC, 0);

    return bind(fd, &dead->peer.any, endpoint_size(&dead->peer)) == 0;
}

static void poll_sockets(uv_timer_t *timer)
{
    struct dead_sockets *dead = timer->data;

    list_each (link, &dead->sockets) {
        struct dead_socket *socket = list_entry(link, struct dead_socket, link);

        if (socket->has_power ? socket_drops(socket->fd) != socket->drops
                              : socket->is_accepted && is_abandoned(socket))
            release(socket);
    }
    if (list_is_empty(&dead->sockets))
        uv_timer_stop(timer);
}

/* Takes ownership of `fd`. */
static struct dead_socket *hold(struct dead_sockets *dead, size_t node, int fd)
{
    struct dead_socket *socket = mem_new(struct dead_socket);

    *socket = (struct dead_socket){
        .node = node,
        .fd = fd,
        .protocol = socket_option(fd, SOL_SOCKET, SO_PROTOCOL),
        .inode = socket_inode(fd),
        .at = socket_name(fd),
        .peer = socket_peer(fd),
        .drops = socket_drops(fd),
    };
    socket_set_deaf(fd, true);
    socket_set_option(fd, SOL_SOCKET, SO_KEEPALIVE, 0);
    if (endpoint_port(&socket->peer) != 0)
        socket_set_option(fd, SOL_SOCKET, SO_REUSEADDR, 1);
    if (list_is_empty(&dead->sockets))
        uv_timer_start(&dead->timer, poll_sockets, POLL_MS, POLL_MS);
    list_append(&dead->sockets, &socket->link);
    return socket;
}

void dead_sockets_add(struct dead_sockets *dead, size_t node, int fd, const union endpoint *called)
{
    struct dead_socket *socket = hold(dead, node, fd);

    socket->is_relayed = true;
    if (called)
        socket->called = *called;
}

bool dead_sockets_called(const struct dead_sockets *dead, int caller, union endpoint *out)
{
    const union endpoint from = socket_name(caller), to = socket_peer(caller);

    list_each (link, &dead->sockets) {
        const struct dead_socket *socket = list_entry(link, struct dead_socket, link);

        if (endpoint_port(&socket->called) != 0 && endpoint_equals(&socket->peer, &from) &&
            endpoint_equals(&socket->at, &to)) {
            *out = socket->called;
            return true;
        }
    }
    return false;
}

static bool is_held(const struct dead_sockets *dead, ino_t inode)
{
    list_each (link, &dead->sockets)
        if (list_entry(link, struct dead_socket, link)->inode == inode)
            return true;
    return false;
}

static void seize_socket(void *context, struct foreign_socket foreign)
{
    const struct seizure *seizure = context;
    scope(file_close) int fd = is_held(seizure->dead, foreign.inode) ? -1 : socket_copy(foreign);
    const union endpoint at = socket_name(fd);

    if (endpoint_size(&at) > 0 && endpoint_port(&at) != 0 &&
        socket_netns(fd) == seizure->dead->netns)
        hold(seizure->dead, seizure->node, dup(fd));
}

static void stop_process(void *context, pid_t pid)
{
    (void)context;
    kill(pid, SIGSTOP);
}

static bool overlap(const union endpoint *a, const union endpoint *b)
{
    return endpoint_port(a) == endpoint_port(b) &&
           (endpoint_is_wildcard(a) || endpoint_is_wildcard(b) || endpoint_equals(a, b));
}

static void mark_accepted(struct dead_sockets *dead, const struct dead_socket *listener)
{
    list_each (link, &dead->sockets) {
        struct dead_socket *socket = list_entry(link, struct dead_socket, link);

        socket->is_accepted |= socket->protocol == IPPROTO_TCP &&
                               endpoint_port(&socket->peer) != 0 &&
                               overlap(&socket->at, &listener->at);
    }
}

void dead_sockets_seize(struct dead_sockets *dead, size_t node, pid_t root)
{
    proc_each_in_tree(root, stop_process, NULL);
    socket_each_in_tree(root, seize_socket, &(struct seizure){dead, node});
    list_each (link, &dead->sockets) {
        const struct dead_socket *socket = list_entry(link, struct dead_socket, link);

        if (socket->node == node && socket_option(socket->fd, SOL_SOCKET, SO_ACCEPTCONN))
            mark_accepted(dead, socket);
    }
}

void dead_sockets_revive(struct dead_sockets *dead, size_t node)
{
    list_each (link, &dead->sockets) {
        struct dead_socket *socket = list_entry(link, struct dead_socket, link);

        if (socket->node == node && socket->is_relayed)
            socket->has_power = true;
        else if (socket->node == node)
            release(socket);
    }
}

void dead_sockets_yield(struct dead_sockets *dead, int protocol, union endpoint at, bool may_reuse)
{
    at = endpoint_unmapped(at);
    list_each (link, &dead->sockets) {
        struct dead_socket *socket = list_entry(link, struct dead_socket, link);

        if (socket->protocol == protocol && overlap(&socket->at, &at) &&
            !(may_reuse && endpoint_port(&socket->peer) != 0))
            release(socket);
    }
}

void dead_sockets_forget_peer(struct dead_sockets *dead, union endpoint peer)
{
    list_each (link, &dead->sockets) {
        struct dead_socket *socket = list_entry(link, struct dead_socket, link);

        if (socket->is_relayed && endpoint_equals(&socket->peer, &peer))
            release(socket);
    }
}

struct dead_sockets *dead_sockets_new(uv_loop_t *loop)
{
    struct dead_sockets *dead = mem_new(struct dead_sockets);
    scope(file_close) int own = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

    list_init(&dead->sockets);
    dead->netns = socket_netns(own);
    uv_timer_init(loop, &dead->timer);
    dead->timer.data = dead;
    return dead;
}
