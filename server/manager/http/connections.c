#include "server/manager/http/connections.h"

#include <errno.h>
#include <netinet/in.h>
#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <sys/sysinfo.h>
#include <time.h>
#include <unistd.h>

#include "proto/limits/addresses.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/net/address.h"
#include "server/net/occupancy.h"
#include "server/net/tls/pem.h"
#include "server/system/clock.h"
#include "server/system/log.h"
#include "storage/files/file.h"

enum {
    TLS_HANDSHAKE = 22,
    /* With this many clients all threads are used, since a thread polls each of its clients. */
    SPREAD_CLIENTS = 1024,
    NO_FD_RETRY_MS = 100,  /* Retry delay after running out of file descriptors. */
    START_RETRY_MS = 5000, /* Retry delay after a daemon pool failed to start. */
    /* Accepting pauses after this many, so that a flood delays nothing else. */
    ACCEPTS_PER_POLL = 64,
    /* Accepting also pauses while this many are closing. Adopted connections may use the rest. */
    CLOSING_MAX = API_LISTENER_CLOSING_MAX / 2,
    SOCKET_COUNT = 1 + LIMIT_FLOATING_ADDRESSES,
};

/* A libmicrohttpd thread. It must never get more clients than its daemon's limit, or 0.9.75 leaks a
 * lock. So clients are counted here before they are handed over. */
struct server_thread {
    struct api_listener *api_listener;
    struct MHD_Daemon *daemon;
    atomic_uint clients;
};

/* The daemons that serve the same certificate, or plain HTTP. */
struct daemon_pool {
    struct server_thread threads[API_LISTENER_THREADS];
};

/* A connection that has sent nothing yet: it may be HTTP or HTTPS. */
struct new_connection {
    int fd;
    uint64_t until_ms; /* Deadline after which it is closed. */
    struct sockaddr_storage from;
    socklen_t from_len;
};

/* An open connection, from its admission until just before its descriptor is closed. */
struct open_connection {
    struct occupant occupant;
    int fd;
};

struct api_listener {
    struct api_listener_config config;
    pthread_t thread;
    bool has_thread;
    atomic_bool is_shut_down;
    size_t cpu_count;
    int wake; /* An eventfd, signalled on shutdown and when a slot becomes free. */
    atomic_uint connection_count; /* Includes new connections, and displaced ones. */
    pthread_mutex_t lock;
    /* Descriptors from api_listener_adopt(), queued for the thread. Guarded by `lock`. */
    int *adopted;
    size_t adopted_count;
    int sockets[SOCKET_COUNT]; /* That of `config`, then the extra ones or -1. Guarded by `lock`. */
    struct occupancy occupancy; /* Guarded by `lock`, like the next two. */
    struct open_connection **by_fd;
    size_t by_fd_count;

    /* Private to the accept thread. */
    struct log_quota full_warnings;
    struct new_connection *new_connections; /* In order of arrival. */
    size_t new_connection_count;
    struct pollfd *poll_fds; /* WAKE, then one for each socket and each new connection. */
    struct daemon_pool *http;
    struct daemon_pool *https; /* Serves the current certificate; NULL if there is none yet. */
    struct daemon_pool **old_pools;
    size_t old_pool_count;
    uint64_t retry_ms;          /* No pool is started before this time. */
    bool logged_no_certificate; /* The missing certificate has been logged. */
};

enum { WAKE, SOCKETS, NEW_CONNECTIONS = SOCKETS + SOCKET_COUNT };

/* ---- daemon pools */

static void pool_stop(struct daemon_pool *daemon_pool)
{
    if (!daemon_pool)
        return;
    for (size_t i = 0; i < API_LISTENER_THREADS; i++)
        if (daemon_pool->threads[i].daemon)
            MHD_stop_daemon(daemon_pool->threads[i].daemon);
    free(daemon_pool);
}

/* `certificate` and `key` are PEM strings, or NULL for HTTP. Return NULL if libmicrohttpd fails.
 * The caller frees the result. */
static struct daemon_pool *pool_start(struct api_listener *api_listener, const char *certificate,
                                      const char *key)
{
    struct daemon_pool *daemon_pool = mem_new(struct daemon_pool);

    for (size_t i = 0; i < API_LISTENER_THREADS; i++) {
        struct server_thread *server_thread = &daemon_pool->threads[i];

        server_thread->api_listener = api_listener;
        server_thread->daemon = api_listener->config.start(api_listener->config.context,
                                                           certificate, key, server_thread);
        if (!server_thread->daemon) {
            pool_stop(daemon_pool);
            return NULL;
        }
    }
    return daemon_pool;
}

/* Return how many threads get clients: one per CPU, since more would only compete, or as many as
 * the number of clients requires. */
static size_t threads_in_use(const struct api_listener *api_listener)
{
    size_t capacity = api_listener->config.max_connections < SPREAD_CLIENTS
                          ? api_listener->config.max_connections
                          : SPREAD_CLIENTS;
    size_t needed =
        atomic_load(&api_listener->connection_count) * API_LISTENER_THREADS / capacity + 1;
    size_t wanted = needed > api_listener->cpu_count ? needed : api_listener->cpu_count;

    return wanted < API_LISTENER_THREADS ? wanted : API_LISTENER_THREADS;
}

static struct server_thread *least_loaded(struct daemon_pool *daemon_pool, size_t thread_count)
{
    struct server_thread *found = &daemon_pool->threads[0];

    for (size_t i = 1; i < thread_count; i++)
        if (atomic_load(&daemon_pool->threads[i].clients) < atomic_load(&found->clients))
            found = &daemon_pool->threads[i];
    return found;
}

static bool has_no_clients(const struct daemon_pool *daemon_pool)
{
    for (size_t i = 0; i < API_LISTENER_THREADS; i++)
        if (atomic_load(&daemon_pool->threads[i].clients) > 0)
            return false;
    return true;
}

/* Stop the old pools that have no clients left, unless a connection may still be in the middle of a
 * resume. */
static void stop_old_pools(struct api_listener *api_listener)
{
    size_t kept = 0;

    for (size_t i = 0; i < api_listener->old_pool_count; i++) {
        if (has_no_clients(api_listener->old_pools[i]) &&
            api_listener->config.is_quiescent(api_listener->config.context))
            pool_stop(api_listener->old_pools[i]);
        else
            api_listener->old_pools[kept++] = api_listener->old_pools[i];
    }
    api_listener->old_pool_count = kept;
}

static void replace(struct api_listener *api_listener, struct daemon_pool *fresh)
{
    if (api_listener->https) {
        api_listener->old_pools =
            mem_resize(api_listener->old_pools, api_listener->old_pool_count + 1,
                       sizeof(struct daemon_pool *));
        api_listener->old_pools[api_listener->old_pool_count++] = api_listener->https;
    }
    api_listener->https = fresh;
}

/* Start a new HTTPS pool if there is a new certificate. */
static void renew_https(struct api_listener *api_listener)
{
    scope(pem_wipe) struct buffer certificate = {0}, key = {0};
    struct daemon_pool *fresh;

    if (!api_listener->config.https || clock_steady_ms() < api_listener->retry_ms ||
        https_refresh(api_listener->config.https, time(NULL), &certificate, &key) != 0)
        return;
    fresh = pool_start(api_listener, buffer_text(&certificate), buffer_text(&key));
    if (fresh) {
        https_mark_active(api_listener->config.https);
        replace(api_listener, fresh);
    } else {
        log_error("api.https_failed error=\"%s\"", strerror(errno));
        api_listener->retry_ms = clock_steady_ms() + START_RETRY_MS;
    }
}

/* Return the TLS pool, or NULL. */
static struct daemon_pool *find_https(struct api_listener *api_listener)
{
    renew_https(api_listener);
    if (!api_listener->https && !api_listener->logged_no_certificate)
        log_warning("api.no_certificate help=\"HTTPS clients are rejected\"");
    api_listener->logged_no_certificate = !api_listener->https;
    return api_listener->https;
}

/* ---- clients */

static void wake(struct api_listener *api_listener)
{
    must_do(eventfd_write(api_listener->wake, 1) == 0);
}

/* Return the number of connections at which accepting pauses. */
static unsigned accept_limit(const struct api_listener *api_listener)
{
    return api_listener->config.max_connections + CLOSING_MAX;
}

static void release_slot(struct api_listener *api_listener)
{
    if (atomic_fetch_sub(&api_listener->connection_count, 1) == accept_limit(api_listener))
        wake(api_listener);
}

static void log_full(struct api_listener *api_listener, const struct sockaddr_storage *from)
{
    char peer[ADDRESS_TEXT];
    uint64_t suppressed;

    if (log_quota_admits(&api_listener->full_warnings, clock_steady_ms(), &suppressed))
        log_warning("net.full port=%u connections=%u peer=%s unsaid=%llu",
                    api_listener_port(api_listener), api_listener->config.max_connections,
                    from->ss_family == AF_UNIX ? "task" : address_format(from, peer),
                    (unsigned long long)suppressed);
}

/* Count a connection, and displace one if there are too many. That one is only shut down, and the
 * thread that serves it then closes it. */
static void admit(struct api_listener *api_listener, int fd, const struct sockaddr_storage *from)
{
    struct open_connection *connection = mem_new(struct open_connection);
    bool is_over_limit;

    connection->fd = fd;
    connection->occupant.is_idle = true;
    pthread_mutex_lock(&api_listener->lock);
    if ((size_t)fd >= api_listener->by_fd_count)
        api_listener->by_fd =
            mem_resize(api_listener->by_fd, (size_t)fd + 1, sizeof(struct open_connection *));
    while (api_listener->by_fd_count <= (size_t)fd)
        api_listener->by_fd[api_listener->by_fd_count++] = NULL;
    api_listener->by_fd[fd] = connection;
    occupancy_add(&api_listener->occupancy, &connection->occupant, from);
    is_over_limit = api_listener->occupancy.count > api_listener->config.max_connections;
    if (is_over_limit) {
        struct occupant *evicted = occupancy_evict(&api_listener->occupancy, &connection->occupant);

        shutdown(list_entry(evicted, struct open_connection, occupant)->fd, SHUT_RDWR);
    }
    pthread_mutex_unlock(&api_listener->lock);
    if (is_over_limit)
        log_full(api_listener, from);
}

static struct open_connection *find_open(struct api_listener *api_listener, int fd)
{
    struct open_connection *connection;

    pthread_mutex_lock(&api_listener->lock);
    connection = api_listener->by_fd[fd];
    pthread_mutex_unlock(&api_listener->lock);
    return connection;
}

/* Undo admit(). Call this before the descriptor can be reused for another connection. */
static void forget(struct api_listener *api_listener, int fd)
{
    struct open_connection *connection;

    pthread_mutex_lock(&api_listener->lock);
    connection = steal(api_listener->by_fd[fd]);
    if (connection)
        occupancy_remove(&connection->occupant);
    pthread_mutex_unlock(&api_listener->lock);
    free(connection);
}

/* Account for a closed connection. libmicrohttpd does not report a client for which it ran out of
 * memory, so that slot leaks; but the process is then about to exit. */
static void on_client_closed(struct server_thread *server_thread, int fd)
{
    forget(server_thread->api_listener, fd);
    atomic_fetch_sub(&server_thread->clients, 1);
    release_slot(server_thread->api_listener);
}

void api_listener_notify(void *server_thread, struct MHD_Connection *connection,
                         void **socket_context, enum MHD_ConnectionNotificationCode what)
{
    struct api_listener *api_listener = ((struct server_thread *)server_thread)->api_listener;
    int fd = MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CONNECTION_FD)->connect_fd;

    if (what == MHD_CONNECTION_NOTIFY_STARTED) {
        *socket_context = find_open(api_listener, fd);
        return;
    }
    if (api_listener->config.closing)
        api_listener->config.closing(api_listener->config.context);
    *socket_context = NULL;
    on_client_closed(server_thread, fd);
}

void api_listener_set_idle(struct MHD_Connection *connection, bool is_idle)
{
    struct open_connection *open_connection =
        MHD_get_connection_info(connection, MHD_CONNECTION_INFO_SOCKET_CONTEXT)->socket_context;

    if (open_connection)
        open_connection->occupant.is_idle = is_idle;
}

static void reject(struct api_listener *api_listener, int fd)
{
    forget(api_listener, fd);
    close(fd);
    release_slot(api_listener);
}

static void hand_over(struct api_listener *api_listener,
                      const struct new_connection *new_connection, uint8_t first)
{
    struct daemon_pool *daemon_pool =
        first == TLS_HANDSHAKE ? find_https(api_listener) : api_listener->http;
    struct server_thread *server_thread;

    if (!daemon_pool) {
        reject(api_listener, new_connection->fd);
        return;
    }
    server_thread = least_loaded(daemon_pool, threads_in_use(api_listener));
    atomic_fetch_add(&server_thread->clients, 1);
    if (MHD_add_connection(server_thread->daemon, new_connection->fd,
                           (const struct sockaddr *)&new_connection->from,
                           new_connection->from_len) != MHD_YES)
        on_client_closed(server_thread, new_connection->fd); /* The library has closed it. */
}

/* Return false if the client has still sent nothing. */
static bool try_dispatch(struct api_listener *api_listener,
                         const struct new_connection *new_connection)
{
    uint8_t first;
    ssize_t n = recv(new_connection->fd, &first, 1, MSG_PEEK | MSG_DONTWAIT);

    if (n == 1)
        hand_over(api_listener, new_connection, first);
    else if (n == 0 || (errno != EAGAIN && errno != EINTR) ||
             clock_steady_ms() >= new_connection->until_ms)
        reject(api_listener, new_connection->fd);
    else
        return false;
    return true;
}

static void dispatch_new_connections(struct api_listener *api_listener)
{
    uint64_t now = clock_steady_ms();
    size_t kept = 0;

    for (size_t i = 0; i < api_listener->new_connection_count; i++) {
        const struct new_connection *new_connection = &api_listener->new_connections[i];
        bool is_ready =
            api_listener->poll_fds[NEW_CONNECTIONS + i].revents || now >= new_connection->until_ms;

        if (!is_ready || !try_dispatch(api_listener, new_connection))
            api_listener->new_connections[kept++] = *new_connection;
    }
    api_listener->new_connection_count = kept;
}

/* Hold a connection until its first byte arrives, unless it already has. Its slot is already
 * reserved. */
static void add_connection(struct api_listener *api_listener, struct new_connection *new_connection)
{
    new_connection->until_ms = clock_steady_ms() + api_listener->config.first_byte_timeout_ms;
    admit(api_listener, new_connection->fd, &new_connection->from);
    if (try_dispatch(api_listener, new_connection))
        return;
    api_listener->new_connections =
        mem_resize(api_listener->new_connections, api_listener->new_connection_count + 1,
                   sizeof *new_connection);
    api_listener->new_connections[api_listener->new_connection_count++] = *new_connection;
}

static void add_adopted(struct api_listener *api_listener)
{
    int *adopted;
    size_t count;

    pthread_mutex_lock(&api_listener->lock);
    adopted = steal(api_listener->adopted);
    count = api_listener->adopted_count;
    api_listener->adopted_count = 0;
    pthread_mutex_unlock(&api_listener->lock);
    for (size_t i = 0; i < count; i++)
        add_connection(api_listener,
                       &(struct new_connection){.fd = adopted[i],
                                                .from = {.ss_family = AF_UNIX},
                                                .from_len = sizeof(struct sockaddr_storage)});
    free(adopted);
}

/* Reserve a connection slot, unless `limit` are in use. */
static bool reserve_slot(struct api_listener *api_listener, unsigned limit)
{
    unsigned connection_count = atomic_load(&api_listener->connection_count);

    while (connection_count < limit)
        if (atomic_compare_exchange_weak(&api_listener->connection_count, &connection_count,
                                         connection_count + 1))
            return true;
    return false;
}

bool api_listener_adopt(struct api_listener *api_listener, int fd)
{
    if (!reserve_slot(api_listener,
                      api_listener->config.max_connections + API_LISTENER_CLOSING_MAX)) {
        close(fd);
        return false;
    }
    pthread_mutex_lock(&api_listener->lock);
    api_listener->adopted = mem_resize(api_listener->adopted, api_listener->adopted_count + 1,
                                       sizeof *api_listener->adopted);
    api_listener->adopted[api_listener->adopted_count++] = fd;
    pthread_mutex_unlock(&api_listener->lock);
    wake(api_listener);
    return true;
}

void api_listener_set_extra(struct api_listener *api_listener, size_t index, int fd)
{
    must(1 + index < SOCKET_COUNT);
    pthread_mutex_lock(&api_listener->lock);
    file_close(api_listener->sockets[1 + index]);
    api_listener->sockets[1 + index] = fd;
    pthread_mutex_unlock(&api_listener->lock);
    wake(api_listener);
}

/* Accept a connection. Return -errno if none is waiting or accepting fails. */
static int accept_one(struct api_listener *api_listener, size_t index)
{
    struct new_connection new_connection = {.from_len = sizeof new_connection.from};
    int r;

    if (!reserve_slot(api_listener, accept_limit(api_listener)))
        return -EAGAIN;
    pthread_mutex_lock(&api_listener->lock);
    new_connection.fd =
        accept4(api_listener->sockets[index], (struct sockaddr *)&new_connection.from,
                &new_connection.from_len, SOCK_NONBLOCK | SOCK_CLOEXEC);
    r = new_connection.fd < 0 ? -errno : 0;
    pthread_mutex_unlock(&api_listener->lock);
    if (r < 0) {
        release_slot(api_listener);
        return r;
    }
    add_connection(api_listener, &new_connection);
    return 0;
}

static bool is_full(struct api_listener *api_listener)
{
    return atomic_load(&api_listener->connection_count) >= accept_limit(api_listener);
}

static void accept_some(struct api_listener *api_listener, size_t index)
{
    int r = 0;

    for (int i = 0; r == 0 && i < ACCEPTS_PER_POLL; i++)
        r = accept_one(api_listener, index);
    if (r == -EMFILE || r == -ENFILE)
        poll(api_listener->poll_fds, 1, NO_FD_RETRY_MS);
}

static void poll_events(struct api_listener *api_listener)
{
    size_t count = api_listener->new_connection_count;
    uint64_t now = clock_steady_ms();
    eventfd_t ignored;
    int timeout_ms = -1;

    if (count > 0)
        timeout_ms = api_listener->new_connections[0].until_ms > now
                         ? (int)(api_listener->new_connections[0].until_ms - now)
                         : 0;
    api_listener->poll_fds =
        mem_resize(api_listener->poll_fds, NEW_CONNECTIONS + count, sizeof(struct pollfd));
    api_listener->poll_fds[WAKE] = (struct pollfd){.fd = api_listener->wake, .events = POLLIN};
    pthread_mutex_lock(&api_listener->lock);
    for (size_t i = 0; i < SOCKET_COUNT; i++)
        api_listener->poll_fds[SOCKETS + i] = (struct pollfd){
            .fd = is_full(api_listener) ? -1 : api_listener->sockets[i], .events = POLLIN};
    pthread_mutex_unlock(&api_listener->lock);
    for (size_t i = 0; i < count; i++)
        api_listener->poll_fds[NEW_CONNECTIONS + i] =
            (struct pollfd){.fd = api_listener->new_connections[i].fd, .events = POLLIN};
    poll(api_listener->poll_fds, NEW_CONNECTIONS + count, timeout_ms);
    (void)eventfd_read(api_listener->wake, &ignored);
}

static void *thread_main(void *context)
{
    struct api_listener *api_listener = context;

    while (!atomic_load(&api_listener->is_shut_down)) {
        poll_events(api_listener);
        dispatch_new_connections(api_listener);
        add_adopted(api_listener);
        for (size_t i = 0; i < SOCKET_COUNT; i++)
            if (api_listener->poll_fds[SOCKETS + i].revents)
                accept_some(api_listener, i);
        stop_old_pools(api_listener);
    }
    return NULL;
}

/* ---- open and close */

static int begin(struct api_listener *api_listener)
{
    if (api_listener->wake < 0)
        return err_new(-errno);
    api_listener->http = pool_start(api_listener, NULL, NULL);
    if (!api_listener->http)
        return err_new(-ENOMEM);
    api_listener->has_thread =
        pthread_create(&api_listener->thread, NULL, thread_main, api_listener) == 0;
    return api_listener->has_thread ? 0 : err_new(-EAGAIN);
}

int api_listener_open(const struct api_listener_config *config, struct api_listener **out)
{
    struct api_listener *api_listener = mem_new(struct api_listener);
    int r;

    api_listener->config = *config;
    for (size_t i = 0; i < SOCKET_COUNT; i++)
        api_listener->sockets[i] = i == 0 ? config->socket : -1;
    must_succeed(pthread_mutex_init(&api_listener->lock, NULL));
    occupancy_init(&api_listener->occupancy);
    api_listener->cpu_count = (size_t)get_nprocs();
    api_listener->wake = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    r = begin(api_listener);
    if (r < 0) {
        api_listener_free(api_listener);
        return err_up(r);
    }
    *out = api_listener;
    return 0;
}

uint16_t api_listener_port(const struct api_listener *api_listener)
{
    union {
        struct sockaddr any;
        struct sockaddr_in four;
        struct sockaddr_in6 six;
    } at = {.six.sin6_port = 0};
    socklen_t len = sizeof at;

    must_do(getsockname(api_listener->config.socket, &at.any, &len) == 0);
    return ntohs(at.any.sa_family == AF_INET6 ? at.six.sin6_port : at.four.sin_port);
}

void api_listener_shutdown(struct api_listener *api_listener)
{
    if (!api_listener || !api_listener->has_thread)
        return;
    atomic_store(&api_listener->is_shut_down, true);
    wake(api_listener);
    pthread_join(api_listener->thread, NULL);
    api_listener->has_thread = false;
}

void api_listener_free(struct api_listener *api_listener)
{
    if (!api_listener)
        return;
    for (size_t i = 0; i < api_listener->old_pool_count; i++)
        pool_stop(api_listener->old_pools[i]);
    pool_stop(api_listener->https);
    pool_stop(api_listener->http);
    for (size_t i = 0; i < api_listener->new_connection_count; i++)
        close(api_listener->new_connections[i].fd);
    for (size_t i = 0; i < api_listener->adopted_count; i++)
        close(api_listener->adopted[i]);
    for (size_t fd = 0; fd < api_listener->by_fd_count; fd++)
        forget(api_listener, (int)fd);
    free(api_listener->by_fd);
    free(api_listener->adopted);
    pthread_mutex_destroy(&api_listener->lock);
    free(api_listener->old_pools);
    free(api_listener->new_connections);
    free(api_listener->poll_fds);
    https_free(api_listener->config.https);
    for (size_t i = 0; i < SOCKET_COUNT; i++)
        file_close(api_listener->sockets[i]);
    if (api_listener->wake >= 0)
        close(api_listener->wake);
    free(api_listener);
}
