#include "server/manager/http/sessions/session_proxy.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <pthread.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "server/base/err.h"
#include "server/base/list.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/manager/http/sessions/plugin_session.h"
#include "server/manager/http/sessions/session_end.h"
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
    struct MHD_Connection *connection;
    struct session_end client;     /* libmicrohttpd owns its socket. */
    struct session_end manager;    /* Closed once the manager has sent everything. */
    struct plugin_session *plugin; /* If set, it serves the client instead. */
};

/* ---- forwarding: an end is read once its previous data has been sent on */

/* Return false if the client disconnected or the timeout expired. */
static bool step(struct session_end *client, struct session_end *manager, int timeout_ms)
{
    struct pollfd ends[] = {
        {.fd = client->fd, .events = POLLRDHUP},
        session_end_interest(client, manager->out.len == 0),
        session_end_interest(manager, client->out.len == 0),
    };
    int n = poll(ends, sizeof ends / sizeof *ends, timeout_ms);

    if (n <= 0 || ends[0].revents)
        return n < 0 && errno == EINTR;
    if (ends[1].revents && manager->out.len == 0 && !session_end_receive(client, &manager->out))
        return false;
    if (manager->fd < 0 || !session_end_flush(manager)) /* Its output is still forwarded. */
        buffer_clear(&manager->out);
    if (ends[2].revents && client->out.len == 0 && !session_end_receive(manager, &client->out))
        session_end_close(manager);
    return session_end_flush(client);
}

/* Let the client disconnect first if it can: closing with unread input would reset the connection
 * and lose the end of the response. */
static void forward(struct session_end *client, struct session_end *manager)
{
    while (step(client, manager, manager->fd < 0 && client->out.len == 0 ? LINGER_MS : -1))
        continue;
}

/* ---- session lifecycle */

/* MHD_resume_connection() still uses the daemon after its thread may have closed its last
 * connection. The lock blocks that thread in session_proxies_await_closing(). */
static void end(struct session_proxy *session_proxy)
{
    struct session_proxies *session_proxies = session_proxy->session_proxies;

    pthread_mutex_lock(&session_proxies->lock);
    MHD_resume_connection(session_proxy->connection);
    list_remove(&session_proxy->link);
    pthread_mutex_unlock(&session_proxies->lock);
    session_proxy_free(session_proxy);
}

static void *run(void *context)
{
    struct session_proxy *session_proxy = context;

    if (session_proxy->plugin)
        plugin_session_run(session_proxy->plugin, &session_proxy->client);
    else
        forward(&session_proxy->client, &session_proxy->manager);
    end(session_proxy);
    return NULL;
}

static void open_client(struct session_end *client, struct MHD_Connection *connection,
                        const char *head)
{
    const union MHD_ConnectionInfo *tls =
        MHD_get_connection_info(connection, MHD_CONNECTION_INFO_GNUTLS_SESSION);
    scope(buffer_fini) struct buffer frames = client->out;

    *client = (struct session_end){.tls = tls ? tls->tls_session : NULL};
    client->fd = MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CONNECTION_FD)->connect_fd;
    tcp_set_keepalive(client->fd, KEEPALIVE_S);
    setsockopt(client->fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
    buffer_append_text(&client->out, head);
    buffer_append(&client->out, frames.base, frames.len);
}

bool session_proxy_start(struct session_proxy *session_proxy, struct MHD_Connection *connection,
                         const char *head)
{
    struct session_proxies *session_proxies = session_proxy->session_proxies;
    pthread_t thread;
    bool is_started;

    session_proxy->connection = connection;
    open_client(&session_proxy->client, connection, head);
    pthread_mutex_lock(&session_proxies->lock);
    is_started =
        !session_proxies->is_stopped && pthread_create(&thread, NULL, run, session_proxy) == 0;
    if (is_started) {
        pthread_detach(thread);
        MHD_suspend_connection(connection);
        list_append(&session_proxies->running, &session_proxy->link);
    }
    pthread_mutex_unlock(&session_proxies->lock);
    if (!is_started)
        session_proxy_free(session_proxy);
    return is_started;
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
    session_proxy->manager.fd = -1;
    list_init(&session_proxy->link);
    buffer_append(dir ? &session_proxy->manager.out : &session_proxy->client.out, frames.base,
                  frames.len);
    r = dir ? local_dial(dir, ASK_SOCKET, &session_proxy->manager.fd) : 0;
    if (r < 0) {
        session_proxy_free(session_proxy);
        return err_up(r);
    }
    *out = session_proxy;
    return 0;
}

void session_proxy_set_plugin(struct session_proxy *session_proxy, struct plugin_session *plugin)
{
    session_proxy->plugin = plugin;
}

void session_proxy_free(struct session_proxy *session_proxy)
{
    struct session_proxies *session_proxies;

    if (!session_proxy)
        return;
    session_proxies = session_proxy->session_proxies;
    session_end_close(&session_proxy->manager);
    buffer_fini(&session_proxy->client.out);
    plugin_session_free(session_proxy->plugin);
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
        shutdown(list_entry(link, struct session_proxy, link)->client.fd, SHUT_RDWR);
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
