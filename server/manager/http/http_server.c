/*
 * Lifecycle of an exchange
 *
 *     READING ── exchange_begin ──> answered at once (refused)
 *        ├─> QUEUED (suspended) ── share_release ──> DECIDED ── exchange_continue ──> as from
 * READING └─> WAITING (suspended) ── core: on_call_done ──> RETURNED ── exchange_finish ──>
 * answered └──────────────── api_close ─────────> DETACHED ── connection closed
 *
 * The connection is suspended before the call is submitted, because a resume that came before the
 * suspension would be lost. A suspended connection cannot end, so the exchange of a disconnected
 * client lives until the core is done. It is freed exactly once, by exchange_ended().
 */
#include "server/manager/http/http_server.h"

#include <assert.h>
#include <errno.h>
#include <netinet/in.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <unistd.h>

#include "proto/codec/message.h"
#include "proto/limits/api.h"
#include "server/api/ecs/task/execute.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/base/text.h"
#include "server/base/url.h"
#include "server/manager/components/component.h"
#include "server/manager/core_loop.h"
#include "server/manager/features/backups/backups.h"
#include "server/manager/features/console/console.h"
#include "server/manager/features/prometheus/workload_counts.h"
#include "server/manager/http/audit_calls.h"
#include "server/manager/http/fanout.h"
#include "server/manager/http/principals.h"
#include "server/manager/http/protocol.h"
#include "server/manager/http/proxy/gateway.h"
#include "server/manager/http/sessions/session_proxy.h"
#include "server/manager/impair/pause_gate.h"
#include "server/net/local.h"
#include "server/system/log.h"

enum {
    CLIENTS_MAX = 464, /* Per thread, with a margin for clients that are disconnecting. */
    BACKLOG = 1024,
    OPERATOR_BACKLOG = 16,
    OPERATOR_CONNECTIONS = 32,
    LOG_CHARS = 300,
    SMALL_BODY_BYTES = 16384, /* Accepted even while large bodies fill the budget. */
    /* Read up to this multiple of LIMIT_BODY_BYTES, so that the client receives the 413. */
    DISCARD_FACTOR = 8,
};

static_assert((LIMIT_API_CONNECTIONS + API_LISTENER_CLOSING_MAX) / API_LISTENER_THREADS + 2 <
                  CLIENTS_MAX,
              "too few threads");

/* ---- the api struct, shared by its owner and the calls in the core */

static void api_free(struct api *api)
{
    must(list_is_empty(&api->pending_calls));
    pthread_cond_destroy(&api->resumed);
    pthread_cond_destroy(&api->paused);
    pthread_mutex_destroy(&api->lock);
    while (api->settings) {
        struct api_settings_list *settings = api->settings;

        api->settings = settings->older;
        free(settings);
    }
    free(api->region);
    principals_free(api->principals);
    session_proxies_free(api->session_proxies);
    workload_counts_free(api->workload_counts);
    free(api);
}

static void api_release(struct api *api)
{
    bool last;

    pthread_mutex_lock(&api->lock);
    must(api->references > 0);
    last = --api->references == 0;
    pthread_mutex_unlock(&api->lock);
    if (last)
        api_free(api);
}

/* ---- bodies */

/* The bodies of all exchanges share one budget. A client must leave a third of what it holds to the
 * others, so it alone gets three quarters. Threads that check at once may each add one piece. */
static bool fits_budget(const struct http_exchange *exchange, size_t len)
{
    return exchange->body_seen <= SMALL_BODY_BYTES ||
           exchange->api->body_bytes + len + *exchange->client_body_bytes / 3 <=
               LIMIT_API_BODIES_BYTES;
}

void exchange_store_body(struct http_exchange *exchange, const char *data, size_t len)
{
    atomic_fetch_add(&exchange->api->body_bytes, len);
    atomic_fetch_add(exchange->client_body_bytes, len);
    buffer_append(&exchange->body, data, len);
}

static void drop_body(struct http_exchange *exchange)
{
    atomic_fetch_sub(&exchange->api->body_bytes, exchange->body.len);
    atomic_fetch_sub(exchange->client_body_bytes, exchange->body.len);
    buffer_fini(&exchange->body);
}

/* ---- calls in the core */

static void pending_call_free(struct pending_call *pending)
{
    if (!pending)
        return;
    message_free(pending->request);
    session_free(pending->session);
    message_free(pending->response);
    problem_free(pending->problem);
    explicit_bzero(pending->secret, sizeof pending->secret);
    if (pending->call.result)
        command__command_result__free_unpacked(pending->call.result, NULL);
    inquiry_fini(&pending->inquiry);
    buffer_fini(&pending->packed_request);
    free(pending->origin);
    free(pending);
}

void exchanges_resume(struct api *api, struct list *exchanges)
{
    size_t count = 0;

    list_each (link, exchanges) {
        list_remove(link);
        MHD_resume_connection(list_entry(link, struct http_exchange, link)->connection);
        count++;
    }
    if (count == 0)
        return;
    pthread_mutex_lock(&api->lock);
    api->resuming -= count;
    if (api->resuming == 0 && api->closing)
        pthread_cond_signal(&api->resumed);
    pthread_mutex_unlock(&api->lock);
}

/* Leave one exchange per daemon in the list, and move the others to its `resume_batch`.
 * libmicrohttpd wakes its thread for every resumed connection; this way the core does so once per
 * turn instead of once per response. */
static void gather_by_daemon(struct list *exchanges)
{
    for (struct list *at = exchanges->next; at != exchanges; at = at->next) {
        struct http_exchange *first = list_entry(at, struct http_exchange, link);

        for (struct list *link = at->next, *next; link != exchanges; link = next) {
            next = link->next;
            if (list_entry(link, struct http_exchange, link)->daemon != first->daemon)
                continue;
            list_remove(link);
            list_append(&first->resume_batch, link);
        }
    }
}

/* Hand a completed call back to its exchange. Runs on the core's thread. */
static void on_call_done(struct call *call)
{
    struct pending_call *pending = list_entry(call, struct pending_call, call);
    struct api *api = pending->api;
    struct list ready;
    bool is_detached;

    list_init(&ready);
    pthread_mutex_lock(&api->lock);
    is_detached = !pending->exchange;
    if (!is_detached) {
        list_remove(&pending->link);
        pending->exchange->state = EXCHANGE_RETURNED;
        list_append(&api->returned, &pending->exchange->link);
        api->resuming++;
    }
    if (!call->is_followed)
        list_splice(&ready, &api->returned);
    pthread_mutex_unlock(&api->lock);
    if (is_detached)
        pending_call_free(pending);
    gather_by_daemon(&ready);
    exchanges_resume(api, &ready);
    api_release(api);
}

/* Runs on the core's thread. libmicrohttpd does not watch a suspended connection, but keeps it open
 * while its exchange waits. The lock ensures that it still does, and poll() returns immediately. */
static bool is_call_abandoned(struct call *call)
{
    struct pending_call *pending = list_entry(call, struct pending_call, call);
    struct pollfd client = {.fd = pending->socket, .events = POLLRDHUP};
    bool is_gone;

    pthread_mutex_lock(&pending->api->lock);
    is_gone = !pending->exchange || poll(&client, 1, 0) > 0;
    pthread_mutex_unlock(&pending->api->lock);
    return is_gone;
}

/* Return this manager's origin as the client named it ("http://host:4510"), or NULL if there is no
 * valid Host header. The caller frees the result. */
static char *origin_of(const struct http_exchange *exchange)
{
    static const char allowed_chars[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_:[]";
    struct MHD_Connection *connection = exchange->connection;
    const char *host =
        MHD_lookup_connection_value(connection, MHD_HEADER_KIND, MHD_HTTP_HEADER_HOST);
    const char *forwarded_proto =
        MHD_lookup_connection_value(connection, MHD_HEADER_KIND, "X-Forwarded-Proto");
    bool is_secure = MHD_get_connection_info(connection, MHD_CONNECTION_INFO_PROTOCOL) ||
                     (forwarded_proto && strcasecmp(forwarded_proto, "https") == 0);

    if (!host || !*host || host[strspn(host, allowed_chars)])
        return NULL;
    return mem_format("%s://%s", is_secure ? "https" : "http", host);
}

bool exchange_submit(struct http_exchange *exchange, const struct operation *operation,
                     ProtobufCMessage *request, bool stale, const char *secret)
{
    struct api *api = exchange->api;
    struct pending_call *pending = mem_new(struct pending_call);
    bool writes = request && operation_writes(operation), closing;

    if (secret)
        memcpy(pending->secret, secret, sizeof pending->secret);

    pending->api = api;
    pending->exchange = exchange;
    pending->request = request;
    pending->operation = operation;
    pending->caller = exchange->caller;
    pending->fingerprint = exchange->fingerprint;
    pending->session = steal(exchange->session);
    pending->registry = exchange->settings->registry;
    pending->backups = backups_plan(exchange->settings->backups);
    pending->origin =
        operation->api->locate || operation->request == &ecs__execute_command_request__descriptor
            ? origin_of(exchange)
            : NULL;
    pending->socket =
        MHD_get_connection_info(exchange->connection, MHD_CONNECTION_INFO_CONNECTION_FD)
            ->connect_fd;
    pending->call =
        (struct call){.operation = operation,
                      .write = writes,
                      .stale = stale && !writes,
                      .request = request,
                      .collect = operation->renders_as_read ? NULL : pending_call_collect,
                      .done = on_call_done,
                      .is_abandoned = is_call_abandoned,
                      .wall_ms = core_loop_wall_ms(),
                      .owner = api,
                      .share = share_of(exchange, operation, writes ? request : NULL)};
    list_init(&pending->call.link);
    list_init(&pending->link);
    drop_body(exchange); /* The parsed request has everything. */

    pthread_mutex_lock(&api->lock);
    closing = api->closing;
    if (!closing) {
        list_append(&api->pending_calls, &pending->link);
        api->references++;
        pending_call_free(exchange->pending); /* From the previous step. */
        exchange->pending = pending;
        exchange->state = EXCHANGE_WAITING;
        MHD_suspend_connection(exchange->connection);
    }
    pthread_mutex_unlock(&api->lock);
    if (closing) {
        pending_call_free(pending);
        return false;
    }
    if (operation_fans_out(operation))
        fanout_start(pending);
    else if (operation->request == &operator__get_task_output_request__descriptor)
        task_output_fetch(pending);
    else
        api->config.handle.submit(api->config.handle.core, &pending->call);
    return true;
}

static void detach_all(struct api *api)
{
    pthread_mutex_lock(&api->lock);
    api->closing = true;
    list_each (link, &api->pending_calls) {
        struct pending_call *pending = list_entry(link, struct pending_call, link);
        struct http_exchange *exchange = pending->exchange;

        list_remove(link);
        pending->exchange = NULL;
        exchange->pending = NULL;
        exchange->state = EXCHANGE_DETACHED;
        MHD_resume_connection(exchange->connection);
    }
    shares_detach_waiting(api);
    while (api->resuming > 0)
        pthread_cond_wait(&api->resumed, &api->lock);
    pthread_mutex_unlock(&api->lock);
}

/* ---- exchanges */

/* A client that assumes a proxy sends "http://manager:4510/" (RFC 9112, 3.2.2). */
static const char *path_of(const char *url)
{
    if (*url == '/' || !url_has_scheme(url))
        return url;
    return url_path(url) ?: "/";
}

const char *exchange_uri(const struct http_exchange *exchange)
{
    return exchange->uri ? exchange->uri : "/";
}

const char *exchange_header(const struct http_exchange *exchange, const char *name)
{
    return MHD_lookup_connection_value(exchange->connection, MHD_HEADER_KIND, name);
}

struct header_search {
    const char *name;
    size_t index;
    const char *found;
};

static enum MHD_Result match_header(void *context, enum MHD_ValueKind kind, const char *name,
                                    const char *value)
{
    struct header_search *header_search = context;

    (void)kind;
    if (strcasecmp(name, header_search->name) != 0 || header_search->index-- > 0)
        return MHD_YES;
    header_search->found = value;
    return MHD_NO;
}

static const char *header_at(const void *context, const char *name, size_t index)
{
    const struct http_exchange *exchange = context;
    struct header_search header_search = {name, index, NULL};

    MHD_get_connection_values(exchange->connection, MHD_HEADER_KIND, match_header, &header_search);
    return header_search.found;
}

struct http_request exchange_request(const struct http_exchange *exchange, struct bytes body)
{
    return (struct http_request){.method = exchange->method,
                                 .uri = exchange_uri(exchange),
                                 .body = body,
                                 .header = header_at,
                                 .context = exchange};
}

bool exchange_is_link(const struct http_exchange *exchange)
{
    const char *query = strchr(exchange_uri(exchange), '?');

    return query && strcmp(exchange->method, MHD_HTTP_METHOD_GET) == 0 &&
           (text_starts_with(query + 1, "Action=") || strstr(query, "&Action="));
}

/* libmicrohttpd parses the query in the connection's memory, and closes the connection if 200
 * values do not fit. The exchange has its own copy, so the library is given an empty query. */
static void hide_query(const char *uri)
{
    char *query = strchr(uri, '?');

    if (query)
        query[1] = '\0';
}

static const struct sockaddr *address_of_client(struct MHD_Connection *connection)
{
    static const struct sockaddr unknown = {AF_UNSPEC, {0}};
    const union MHD_ConnectionInfo *from =
        MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CLIENT_ADDRESS);

    return from && from->client_addr ? from->client_addr : &unknown;
}

/* libmicrohttpd calls this with the request line, before it parses the URI. */
static void *exchange_new(void *context, const char *uri, struct MHD_Connection *connection)
{
    const struct sockaddr *from = address_of_client(connection);
    struct http_exchange *exchange = mem_new(struct http_exchange);
    struct api *api = context;
    struct rng rng;

    exchange->api = api;
    exchange->settings = &api->settings->value;
    exchange->connection = connection;
    exchange->began_ns = uv_hrtime();
    exchange->fingerprint = (struct fingerprint){.action = "HTTP", .socket = -1};
    exchange->daemon = MHD_get_connection_info(connection, MHD_CONNECTION_INFO_DAEMON)->daemon;
    list_init(&exchange->link);
    list_init(&exchange->resume_batch);
    /* On the API port, only connections from api_adopt_connection() are Unix sockets. */
    exchange->from_task = api->config.listen && from->sa_family == AF_UNIX;
    exchange->client_body_bytes = &api->client_body_bytes[occupancy_bucket(from)];
    rng_seed(&rng, api->seed + atomic_fetch_add(&api->exchanges, 1));
    rng_uuid(&rng, exchange->id);
    if (strcmp(path_of(uri), "/") != 0)
        exchange->uri = mem_string(path_of(uri));
    hide_query(uri);
    return exchange;
}

enum MHD_Result exchange_append_body(struct http_exchange *exchange, const char *data, size_t len)
{
    exchange->body_seen += len;
    if (exchange->body_seen > DISCARD_FACTOR * (size_t)LIMIT_BODY_BYTES)
        return MHD_NO;
    if (!protocol_body_fits(exchange) || exchange->throttled) {
        drop_body(exchange);
        return MHD_YES;
    }
    exchange->throttled = !fits_budget(exchange, len);
    if (exchange->throttled)
        drop_body(exchange);
    else
        exchange_store_body(exchange, data, len);
    return MHD_YES;
}

static void exchange_ended(void *context, struct MHD_Connection *connection, void **request_context,
                           enum MHD_RequestTerminationCode how)
{
    struct http_exchange *exchange = *request_context;

    (void)context;
    (void)how;
    api_listener_set_idle(connection, true);
    if (!exchange)
        return;
    must(exchange->state != EXCHANGE_WAITING && exchange->state != EXCHANGE_QUEUED);
    share_release(exchange);
    exchanges_resume(exchange->api, &exchange->resume_batch);
    gateway_end(exchange);
    if (exchange->record) /* The API closed first. */
        record_answer(exchange, "NotAnswered",
                      "The manager stopped: the request may have been executed.");
    pending_call_free(exchange->pending);
    message_free(exchange->parsed_request);
    session_free(exchange->session);
    drop_body(exchange);
    free(exchange->uri);
    presigned_fini(&exchange->presigned);
    free(exchange);
    *request_context = NULL;
}

/* ---- libmicrohttpd callbacks */

static enum MHD_Result answer_get(struct http_exchange *exchange, const char *method,
                                  enum MHD_Result (*answer)(struct http_exchange *))
{
    if (strcmp(method, MHD_HTTP_METHOD_GET) != 0 && strcmp(method, MHD_HTTP_METHOD_HEAD) != 0)
        return answer_http(exchange, MHD_HTTP_METHOD_NOT_ALLOWED, "MethodNotAllowed",
                           "Only GET is allowed here.", "GET, HEAD");
    return answer(exchange);
}

/* Clients of such an API post to a resource's URL, such as a queue's. */
static bool has_resource_urls(const struct api_definition *api)
{
    return api && api->locate;
}

static bool is_call(const struct http_exchange *exchange, const char *url)
{
    if (exchange_is_link(exchange) ||
        (protocol_is_rest(exchange->protocol) && protocol_operation(exchange)))
        return true;
    return strcmp(exchange->method, MHD_HTTP_METHOD_POST) == 0 &&
           (strcmp(url, "/") == 0 || exchange->protocol == API_CBOR ||
            protocol_is_form(exchange->protocol) ||
            has_resource_urls(protocol_signed_api(exchange)));
}

static enum MHD_Result route(struct http_exchange *exchange, const char *url, const char *method)
{
    const struct component *component = component_of_path(url);
    bool is_own = strcmp(url, "/cais/status") == 0 || strcmp(url, "/cais/endpoints") == 0 ||
                  strcmp(url, "/metrics") == 0 || is_console_path(url);

    if (is_own && exchange->from_task)
        return answer_http(exchange, MHD_HTTP_FORBIDDEN, "AccessDeniedException",
                           "Tasks may only use the API, not this path.", NULL);
    if (strcmp(url, "/cais/status") == 0)
        return answer_get(exchange, method, answer_status);
    if (strcmp(url, "/cais/endpoints") == 0)
        return answer_get(exchange, method, answer_endpoints);
    if (strcmp(url, "/metrics") == 0)
        return answer_get(exchange, method, answer_metrics);
    if (is_console_path(url))
        return answer_get(exchange, method, answer_console_file);
    if (strcmp(url, EXECUTE_PATH) == 0)
        return answer_get(exchange, method, answer_websocket);
    if (component)
        return answer_get(exchange, method, component->answer);
    exchange->protocol = protocol_detect(exchange);
    if (is_call(exchange, url))
        return exchange_begin(exchange);
    if (is_for_other_service(exchange))
        return answer_unserved(exchange);
    if (strcmp(url, "/") != 0)
        return answer_http(exchange, MHD_HTTP_NOT_FOUND, "NotFound",
                           "Not found: the API is at POST /, and the console at /console.", NULL);
    if (!exchange->from_task && is_browser_visit(exchange))
        return answer_get(exchange, method, answer_console_redirect);
    return answer_http(exchange, MHD_HTTP_METHOD_NOT_ALLOWED, "MethodNotAllowed",
                       "The ECS API is POST / with X-Amz-Target. The console is at /console.",
                       "POST");
}

static enum MHD_Result begin(struct http_exchange *exchange, const char *method)
{
    const char *query = strchr(exchange_uri(exchange), '?');
    const char *refusal = lab_refusal(exchange);
    enum MHD_Result result = MHD_YES;

    exchange->method = method;
    api_listener_set_idle(exchange->connection, false);
    if (refusal)
        return answer_http(exchange, MHD_HTTP_FORBIDDEN, "AccessDeniedException", refusal, NULL);
    if (!exchange_admit_headers(exchange))
        return answer_quarantined(exchange);
    if (query)
        presigned_read(text_bytes(query + 1), &exchange->presigned);
    if (exchange->api->config.listen)
        gateway_begin(exchange, &result);
    exchange->state = EXCHANGE_READING;
    return result;
}

static enum MHD_Result advance(struct http_exchange *exchange, const char *url, const char *method,
                               const char *data, size_t *data_len)
{
    if (exchange->service)
        return gateway_continue(exchange, data, data_len);
    if (*data_len > 0) {
        size_t len = *data_len;

        *data_len = 0;
        return exchange_append_body(exchange, data, len);
    }
    switch (exchange->state) {
    case EXCHANGE_NEW:
        return begin(exchange, method);
    case EXCHANGE_READING:
        return route(exchange, path_of(url), method);
    case EXCHANGE_QUEUED:
    case EXCHANGE_WAITING:
        return MHD_YES;
    case EXCHANGE_DECIDED:
        return exchange_continue(exchange);
    case EXCHANGE_RETURNED:
        return exchange_finish(exchange);
    case EXCHANGE_DETACHED:
        break;
    }
    return MHD_NO;
}

/* libmicrohttpd calls this with the request headers, then with each piece of the body, then with
 * *data_len == 0, and with 0 once more after a suspension. */
static enum MHD_Result on_request(void *context, struct MHD_Connection *connection, const char *url,
                                  const char *method, const char *version, const char *data,
                                  size_t *data_len, void **request_context)
{
    struct http_exchange *exchange = *request_context;
    enum MHD_Result result;

    (void)context;
    (void)connection;
    (void)version;
    pause_gate_wait(exchange->api->config.pause_gate);
    exchanges_resume(exchange->api, &exchange->resume_batch);
    quarantine_enter(&exchange->fingerprint);
    result = advance(exchange, url, method, data, data_len);
    quarantine_leave();
    return result;
}

static void on_library_message(void *context, const char *format, va_list args)
    __attribute__((format(printf, 2, 0)));

/* Task connections are Unix sockets, which have no TCP options. libmicrohttpd 0.9.75 tries to set
 * them for each response anyway, and logs the failure. */
static bool is_about_tcp(const char *format)
{
    return text_starts_with(format, "Setting %s option") ||
           text_starts_with(format, "Failed to push");
}

/* Most of the library's messages are about clients that disconnected. */
static void on_library_message(void *context, const char *format, va_list args)
{
    char text[LOG_CHARS];

    (void)context;
    if (is_about_tcp(format))
        return;
    vsnprintf(text, sizeof text, format, args);
    text[strcspn(text, "\r\n")] = '\0';
    if (!text_starts_with(text, "Application reported")) /* MHD_NO, as after each session. */
        log_info("api.http message=\"%s\"", text);
}

/* ---- open and close */

static socklen_t address_len(const struct sockaddr *address)
{
    return address->sa_family == AF_INET6 ? sizeof(struct sockaddr_in6)
                                          : sizeof(struct sockaddr_in);
}

static int listen_on(const struct sockaddr *address, int *out)
{
    int fd = socket(address->sa_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    int on = 1;
    int r;

    if (fd < 0)
        return err_new(-errno);
    if (setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) < 0 ||
        bind(fd, address, address_len(address)) < 0 || listen(fd, BACKLOG) < 0) {
        r = -errno;
        close(fd);
        return err_new(r);
    }
    *out = fd;
    return 0;
}

/* One thread is enough for the operator. */
static int start_operator(struct api *api)
{
    unsigned flags = MHD_USE_EPOLL_INTERNAL_THREAD | MHD_ALLOW_SUSPEND_RESUME | MHD_USE_ERROR_LOG;
    int fd = -1;
    int r = local_listen(api->config.operator_dir, OPERATOR_SOCKET, OPERATOR_BACKLOG, &fd);

    if (r < 0)
        return err_up(r);
    api->operator_daemon = MHD_start_daemon(
        flags, 0, NULL, NULL, on_request, api, MHD_OPTION_EXTERNAL_LOGGER, on_library_message, api,
        MHD_OPTION_LISTEN_SOCKET, fd, MHD_OPTION_CONNECTION_LIMIT, OPERATOR_CONNECTIONS,
        MHD_OPTION_CONNECTION_TIMEOUT, LIMIT_API_IDLE_S, MHD_OPTION_CONNECTION_MEMORY_LIMIT,
        (size_t)LIMIT_API_HEAD_BYTES, MHD_OPTION_URI_LOG_CALLBACK, exchange_new, api,
        MHD_OPTION_NOTIFY_COMPLETED, exchange_ended, NULL, MHD_OPTION_END);
    return api->operator_daemon ? 0 : err_new(-ENOMEM);
}

/* A thread has few connections, so poll is cheaper than epoll, which takes two more system calls
 * for each suspended call. With epoll, libmicrohttpd also spins while it waits for the rest of a
 * TLS handshake. */
static struct MHD_Daemon *start_clients(void *context, const char *certificate, const char *key,
                                        void *server_thread)
{
    struct api *api = context;
    unsigned flags = MHD_USE_POLL_INTERNAL_THREAD | MHD_ALLOW_SUSPEND_RESUME | MHD_USE_ERROR_LOG |
                     MHD_USE_NO_LISTEN_SOCKET | (certificate ? MHD_USE_TLS : 0);
    struct MHD_OptionItem plain[] = {{.option = MHD_OPTION_END}};
    struct MHD_OptionItem tls[] = {
        {MHD_OPTION_HTTPS_MEM_CERT, 0, (void *)certificate},
        {MHD_OPTION_HTTPS_MEM_KEY, 0, (void *)key},
        {MHD_OPTION_HTTPS_PRIORITIES, 0, (void *)"SECURE128:-VERS-ALL:+VERS-TLS1.3:+VERS-TLS1.2"},
        {.option = MHD_OPTION_END}};

    return MHD_start_daemon(
        flags, 0, NULL, NULL, on_request, api, MHD_OPTION_EXTERNAL_LOGGER, on_library_message, api,
        MHD_OPTION_CONNECTION_LIMIT, (unsigned)CLIENTS_MAX, MHD_OPTION_CONNECTION_TIMEOUT,
        LIMIT_API_IDLE_S, MHD_OPTION_CONNECTION_MEMORY_LIMIT, (size_t)LIMIT_API_HEAD_BYTES,
        MHD_OPTION_URI_LOG_CALLBACK, exchange_new, api, MHD_OPTION_NOTIFY_COMPLETED, exchange_ended,
        NULL, MHD_OPTION_NOTIFY_CONNECTION, api_listener_notify, server_thread, MHD_OPTION_ARRAY,
        certificate ? tls : plain, MHD_OPTION_END);
}

static bool is_quiescent(void *context)
{
    struct api *api = context;
    bool quiescent;

    pthread_mutex_lock(&api->lock);
    quiescent = api->resuming == 0;
    pthread_mutex_unlock(&api->lock);
    return quiescent;
}

static void await_closing(void *context)
{
    const struct api *api = context;

    session_proxies_await_closing(api->session_proxies);
}

static int start(struct api *api)
{
    struct api_listener_config config = {.socket = api->config.socket,
                                         .max_connections = LIMIT_API_CONNECTIONS,
                                         .first_byte_timeout_ms = LIMIT_API_IDLE_S * 1000,
                                         .start = start_clients,
                                         .is_quiescent = is_quiescent,
                                         .closing = await_closing,
                                         .context = api};
    int r = config.socket ? 0 : listen_on(api->config.listen, &config.socket);

    if (r < 0)
        return err_up(r);
    if (api->config.https)
        config.https = api->https = https_new(api->config.https);
    api->config.https = NULL; /* The caller owns it. */
    return err_up(api_listener_open(&config, &api->listener));
}

/* Call this once all calls in the core are detached. */
static void stop(struct api *api)
{
    api_listener_free(api->listener);
    if (api->operator_daemon) {
        MHD_stop_daemon(api->operator_daemon);
        local_remove(api->config.operator_dir, OPERATOR_SOCKET);
    }
}

int api_open(const struct api_config *config, struct api **out)
{
    struct api *api = mem_new(struct api);
    int r;

    counted_rows_init(api);
    api->config = *config;
    api_set_settings(api, &config->settings);
    operation_targets_init(&api->targets);
    api->principals = principals_new();
    api->session_proxies = session_proxies_new();
    api->workload_counts = workload_counts_new(config->env);
    api->references = 1;
    list_init(&api->pending_calls);
    list_init(&api->returned);
    budgets_init(&api->budgets);
    must_succeed(pthread_mutex_init(&api->lock, NULL));
    must_succeed(pthread_cond_init(&api->resumed, NULL));
    must_succeed(pthread_cond_init(&api->paused, NULL));
    r = getrandom(&api->seed, sizeof api->seed, 0) == sizeof api->seed ? 0 : -EIO;
    if (r == 0)
        r = config->listen ? start(api) : start_operator(api);
    if (r < 0) {
        stop(api);
        api_free(api);
        return err_up(r);
    }
    *out = api;
    return 0;
}

void api_close(struct api *api)
{
    if (!api)
        return;
    api_listener_shutdown(api->listener);
    detach_all(api);
    shares_stop(api);
    session_proxies_stop(api->session_proxies);
    for (const struct api_settings_list *at = api->settings; at; at = at->older)
        gateway_stop(&at->value);
    stop(api);
    api_release(api);
}

bool api_adopt_connection(struct api *api, int fd)
{
    return api_listener_adopt(api->listener, fd);
}

void api_set_settings(struct api *api, const struct api_settings *settings)
{
    struct api_settings_list *newest = mem_new(struct api_settings_list);

    *newest = (struct api_settings_list){*settings, api->settings};
    api->settings = newest;
    if (api->https)
        https_set_names(api->https, settings->names);
}

void api_set_extra_socket(struct api *api, size_t index, int fd)
{
    api_listener_set_extra(api->listener, index, fd);
}

uint16_t api_port(const struct api *api)
{
    return api_listener_port(api->listener);
}
