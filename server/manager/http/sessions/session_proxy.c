#include "server/manager/http/sessions/session_proxy.h"

#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "proto/base/err.h"
#include "proto/base/list.h"
#include "proto/base/mem.h"
#include "proto/base/must.h"
#include "server/manager/remote/remote_sessions.h"
#include "server/net/local.h"
#include "server/net/tcp.h"

enum {
    LINGER_MS = 1000, /* Time for a client to read the last bytes and disconnect. */
    KEEPALIVE_S = 60, /* Time after which a client on a dead machine is detected. */
};

struct session_proxies {
    pthread_mutex_t lock; /* Guards the fields below. */
    pthread_cond_t ended;
    struct list running;
    size_t count; /* Proxies that have not been freed. */
    bool is_stopped;
};

struct session_proxy {
    struct list link;
    struct session_proxies *session_proxies;
    struct MHD_UpgradeResponseHandle *upgrade;
    /* Owned by libmicrohttpd: the connection, or with TLS a socket for its plaintext. */
    int client;
    int network;        /* Owned by libmicrohttpd: the TCP connection itself. */
    int manager;        /* -1 after the manager has sent everything. */
    struct buffer up;   /* Bytes for the manager. */
    struct buffer down; /* Bytes for the client. */
};

/* ---- forwarding */

/* Return false if that end has disconnected. */
static bool receive(int fd, struct buffer *out)
{
    uint8_t piece[ASK_PIECE_BYTES];
    ssize_t n = recv(fd, piece, sizeof piece, MSG_DONTWAIT);

    if (n > 0)
        buffer_append(out, piece, (size_t)n);
    return n > 0 || (n < 0 && (errno == EAGAIN || errno == EINTR));
}

static bool send_some(int fd, struct buffer *bytes)
{
    ssize_t n = send(fd, bytes->base, bytes->len, MSG_DONTWAIT | MSG_NOSIGNAL);

    if (n > 0)
        buffer_consume(bytes, (size_t)n);
    return n >= 0 || errno == EAGAIN || errno == EINTR;
}

/* Read an end once its previous data has been forwarded, and write to it when data is waiting. */
static struct pollfd interest(int fd, const struct buffer *from, const struct buffer *to)
{
    short events = (short)((from->len == 0 ? POLLIN : 0) | (to->len > 0 ? POLLOUT : 0));

    return (struct pollfd){.fd = events ? fd : -1, .events = events};
}

/* Output from a manager that has stopped reading is still forwarded. */
static void serve_manager(struct session_proxy *session_proxy)
{
    if (session_proxy->up.len > 0 && !send_some(session_proxy->manager, &session_proxy->up))
        buffer_clear(&session_proxy->up);
    if (session_proxy->down.len > 0 || receive(session_proxy->manager, &session_proxy->down))
        return;
    close(session_proxy->manager);
    session_proxy->manager = -1;
}

static bool serve_client(struct session_proxy *session_proxy)
{
    return (session_proxy->down.len == 0 ||
            send_some(session_proxy->client, &session_proxy->down)) &&
           (session_proxy->up.len > 0 || receive(session_proxy->client, &session_proxy->up));
}

/* Poll and forward what is ready. Return false if the client disconnected or the timeout expired.
 * With TLS, libmicrohttpd 0.9.75 does not pass on a client's disconnect, so the TCP connection is
 * watched too. */
static bool step(struct session_proxy *session_proxy, int timeout_ms)
{
    struct pollfd ends[] = {
        {.fd = session_proxy->network, .events = POLLRDHUP},
        interest(session_proxy->client, &session_proxy->up, &session_proxy->down),
        interest(session_proxy->manager, &session_proxy->down, &session_proxy->up),
    };
    int n = poll(ends, sizeof ends / sizeof *ends, timeout_ms);

    if (n <= 0 || ends[0].revents)
        return n < 0 && errno == EINTR;
    if (ends[2].revents)
        serve_manager(session_proxy);
    return !ends[1].revents || serve_client(session_proxy);
}

/* Let the client disconnect first if it can: closing with unread input would reset the connection
 * and lose the end of the response. */
static void forward(struct session_proxy *session_proxy)
{
    bool is_open = true;

    while (is_open) {
        bool is_drained = session_proxy->manager < 0 && session_proxy->down.len == 0;

        if (session_proxy->manager < 0)
            buffer_clear(&session_proxy->up);
        is_open = step(session_proxy, is_drained ? LINGER_MS : -1);
    }
}

/* ---- session lifecycle */

/* In 0.9.75, MHD_upgrade_action() still uses the connection after the daemon's thread may have
 * started to free it. The lock blocks that thread in session_proxies_await_closing(). */
static void end(struct session_proxy *session_proxy)
{
    struct session_proxies *session_proxies = session_proxy->session_proxies;

    pthread_mutex_lock(&session_proxies->lock);
    MHD_upgrade_action(session_proxy->upgrade, MHD_UPGRADE_ACTION_CLOSE);
    list_remove(&session_proxy->link);
    pthread_mutex_unlock(&session_proxies->lock);
    session_proxy_free(session_proxy);
}

static void *run(void *context)
{
    forward(context);
    end(context);
    return NULL;
}

void session_proxy_start(struct session_proxy *session_proxy, struct MHD_Connection *connection,
                         MHD_socket client, struct MHD_UpgradeResponseHandle *upgrade)
{
    struct session_proxies *session_proxies = session_proxy->session_proxies;
    pthread_t thread;
    bool is_stopped;

    session_proxy->upgrade = upgrade;
    session_proxy->client = client;
    session_proxy->network =
        MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CONNECTION_FD)->connect_fd;
    tcp_set_keepalive(session_proxy->network, KEEPALIVE_S);
    pthread_mutex_lock(&session_proxies->lock);
    is_stopped = session_proxies->is_stopped;
    list_append(&session_proxies->running, &session_proxy->link);
    pthread_mutex_unlock(&session_proxies->lock);
    if (is_stopped || pthread_create(&thread, NULL, run, session_proxy) != 0)
        end(session_proxy);
    else
        pthread_detach(thread);
}

static bool reserve_slot(struct session_proxies *session_proxies)
{
    bool has_slot;

    pthread_mutex_lock(&session_proxies->lock);
    has_slot = session_proxies->count < REMOTE_SESSIONS_MAX;
    session_proxies->count += has_slot;
    pthread_mutex_unlock(&session_proxies->lock);
    return has_slot;
}

int session_proxy_new(struct session_proxies *session_proxies, const char *dir, struct bytes frames,
                      struct session_proxy **out)
{
    struct session_proxy *session_proxy;
    int r;

    if (!reserve_slot(session_proxies))
        return err_new(-EAGAIN);
    session_proxy = mem_new(struct session_proxy);
    session_proxy->session_proxies = session_proxies;
    session_proxy->manager = -1;
    list_init(&session_proxy->link);
    buffer_append(dir ? &session_proxy->up : &session_proxy->down, frames.base, frames.len);
    r = dir ? local_dial(dir, ASK_SOCKET, &session_proxy->manager) : 0;
    if (r < 0) {
        session_proxy_free(session_proxy);
        return err_up(r);
    }
    *out = session_proxy;
    return 0;
}

void session_proxy_free(struct session_proxy *session_proxy)
{
    struct session_proxies *session_proxies;

    if (!session_proxy)
        return;
    session_proxies = session_proxy->session_proxies;
    if (session_proxy->manager >= 0)
        close(session_proxy->manager);
    buffer_fini(&session_proxy->up);
    buffer_fini(&session_proxy->down);
    free(session_proxy);
    pthread_mutex_lock(&session_proxies->lock);
    session_proxies->count--;
    pthread_cond_broadcast(&session_proxies->ended);
    pthread_mutex_unlock(&session_proxies->lock);
}

/* ---- the set of proxies */

struct session_proxies *session_proxies_new(void)
{
    struct session_proxies *session_proxies = mem_new(struct session_proxies);

    must_succeed(pthread_mutex_init(&session_proxies->lock, NULL));
    must_succeed(pthread_cond_init(&session_proxies->ended, NULL));
    list_init(&session_proxies->running);
    return session_proxies;
}

void session_proxies_await_closing(struct session_proxies *session_proxies)
{
    pthread_mutex_lock(&session_proxies->lock);
    pthread_mutex_unlock(&session_proxies->lock);
}

void session_proxies_stop(struct session_proxies *session_proxies)
{
    pthread_mutex_lock(&session_proxies->lock);
    session_proxies->is_stopped = true;
    list_each (link, &session_proxies->running)
        shutdown(list_entry(link, struct session_proxy, link)->network, SHUT_RDWR);
    while (!list_is_empty(&session_proxies->running))
        pthread_cond_wait(&session_proxies->ended, &session_proxies->lock);
    pthread_mutex_unlock(&session_proxies->lock);
}

void session_proxies_free(struct session_proxies *session_proxies)
{
    if (!session_proxies)
        return;
    pthread_mutex_lock(&session_proxies->lock);
    while (session_proxies->count > 0)
        pthread_cond_wait(&session_proxies->ended, &session_proxies->lock);
    pthread_mutex_unlock(&session_proxies->lock);
    pthread_cond_destroy(&session_proxies->ended);
    pthread_mutex_destroy(&session_proxies->lock);
    free(session_proxies);
}
