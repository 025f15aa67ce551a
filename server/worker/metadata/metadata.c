#include "server/worker/metadata/metadata.h"

#include <microhttpd.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "server/base/err.h"
#include "server/base/list.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/base/text.h"
#include "server/model/task/provider.h"
#include "server/worker/metadata/api_proxy.h"
#include "server/worker/metadata/metadata_credentials.h"
#include "server/worker/metadata/metadata_listeners.h"
#include "server/worker/metadata/metadata_port.h"
#include "server/worker/metadata/metadata_protection.h"
#include "server/worker/metadata/metadata_response.h"

#define CREDENTIALS_PATH "/v2/credentials/"

enum {
    CONNECTIONS_MAX = 1024,
    LISTENER_CONNECTIONS_MAX = 64, /* Per task that has its own network. */
    IDLE_S = 10,
    HEAD_BYTES = 8192,
    BODY_BYTES = 4096,
};

/* A listening socket in the host network. Both fields are NULL if the service has no socket of its
 * own. */
struct host {
    char *text; /* "127.0.0.1:61234" */
    char *url;
};

struct metadata {
    char *dir;
    struct host metadata, credentials, api;
    struct metadata_urls urls;
    struct api_proxy *proxy;
    struct metadata_credentials *credential_cache;
    struct manager_link *link;
    const Worker__RegisterRequest *identity;
    bool fargate; /* Tasks have launch type FARGATE. */
    uv_loop_t *loop;
    struct MHD_Daemon *daemon;
    uv_poll_t poll;   /* The daemon's epoll descriptor. */
    uv_timer_t timer; /* The daemon's timeout. */
    struct metadata_listeners *listeners;
    struct usage_cache *usages;
    struct list requests; /* Suspended until their responses are ready. */
    double tokens;        /* Token bucket for the rate limit. */
    uint64_t tokens_ms;   /* When `tokens` was computed. */
    unsigned references;  /* Count of open handles and of responses being built. */
    bool is_closed;
};

/* One request, owned by the daemon. It is suspended while its response is built. */
struct request {
    struct list link;
    struct metadata *metadata;
    struct MHD_Connection *connection;
    struct buffer body;
    struct job *job;
    unsigned status; /* 0 until the response is ready. */
    struct buffer response_body;
};

/* The job that builds a response. It may outlive its request. */
struct job {
    uv_work_t work;
    struct metadata *metadata;
    struct request *request; /* NULL once the request is gone. */
    char *dir, *path;
    bool change; /* The request is a PUT. */
    struct buffer body;
    struct metadata_protect protect; /* A protection request for the leader, if any. */
    char *credentials_of; /* The id of a task that requests its role's credentials, or NULL. */
    unsigned status;
    struct buffer response_body;
};

/* ---- the daemon in the loop */

static void run_daemon(struct metadata *metadata);

static void on_timer(uv_timer_t *timer)
{
    run_daemon(timer->data);
}

static void run_daemon(struct metadata *metadata)
{
    MHD_UNSIGNED_LONG_LONG wait_ms;

    MHD_run(metadata->daemon);
    if (MHD_get_timeout(metadata->daemon, &wait_ms) == MHD_YES)
        uv_timer_start(&metadata->timer, on_timer, wait_ms, 0);
    else
        uv_timer_stop(&metadata->timer);
}

static void on_daemon_ready(uv_poll_t *poll, int status, int events)
{
    (void)status, (void)events;
    run_daemon(poll->data);
}

/* Handle a task's connection to one of the listeners. Takes ownership of `fd`. The daemon limits
 * connections per client address, so it is given the listener's id as the address. */
static void on_connection(void *context, enum network_service service, unsigned listener_id, int fd)
{
    struct metadata *metadata = context;
    struct sockaddr_in from = {.sin_family = AF_INET, .sin_addr.s_addr = listener_id};

    if (service == NETWORK_API) {
        api_proxy_accept(metadata->proxy, listener_id, fd);
        return;
    }
    MHD_add_connection(metadata->daemon, fd, (const struct sockaddr *)&from, sizeof from);
    run_daemon(metadata);
}

/* ---- responses */

static void host_fini(struct host *host)
{
    free(host->text);
    free(host->url);
}

static void release(struct metadata *metadata)
{
    if (--metadata->references > 0)
        return;
    usage_cache_free(metadata->usages);
    metadata_credentials_free(metadata->credential_cache);
    host_fini(&metadata->metadata);
    host_fini(&metadata->credentials);
    host_fini(&metadata->api);
    free(metadata->dir);
    free(metadata);
}

static void free_job(struct job *job)
{
    struct metadata *metadata = job->metadata;

    metadata_protect_fini(&job->protect);
    buffer_fini(&job->body);
    buffer_fini(&job->response_body);
    free(job->dir);
    free(job->path);
    free(job->credentials_of);
    free(job);
    release(metadata);
}

static void finish_job(struct job *job)
{
    struct request *request = job->request;

    if (request) {
        request->job = NULL;
        request->status = job->status;
        request->response_body = job->response_body;
        job->response_body = (struct buffer){0};
        list_remove(&request->link);
        MHD_resume_connection(request->connection);
        run_daemon(request->metadata);
    }
    free_job(job);
}

static void on_leader_response(void *context, unsigned status)
{
    struct job *job = context;

    job->status = status;
    finish_job(job);
}

static unsigned refuse(struct buffer *out, unsigned status, const char *text)
{
    buffer_append_format(out, "\"%s\"", text);
    return status;
}

/* Handle /v2/credentials/CALLER. Runs in the thread pool. */
static void prepare_credentials(struct job *job)
{
    const char *caller = job->path + strlen(CREDENTIALS_PATH);
    struct metadata_caller found;

    if (!metadata_caller_find(job->dir, caller, strlen(caller), &found)) {
        job->status = metadata_credentials_refuse(&job->response_body, 400, "InvalidIdInRequest",
                                                  "ID not found");
        return;
    }
    if (*found.spec->assignment->role)
        job->credentials_of = mem_string(found.spec->task_id);
    else
        job->status = metadata_credentials_refuse(
            &job->response_body, 400, "NoCredentialsAssociated",
            "this task has no role, or its taskRoleArn did not exist when it started");
    metadata_caller_fini(&found);
}

/* Handle /v4/CALLER..., /v3/CALLER... (which gets the same response) or
 * /api/CALLER/task-protection/v1/state. Runs in the thread pool. */
static void build_response(uv_work_t *work)
{
    struct job *job = work->data;
    bool api = text_starts_with(job->path, "/api/");
    const char *caller = strchr(job->path + 1, '/') + 1;
    size_t len = strcspn(caller, "/");
    struct metadata_caller found;

    if (text_starts_with(job->path, CREDENTIALS_PATH)) {
        prepare_credentials(job);
        return;
    }
    if (!metadata_caller_find(job->dir, caller, len, &found)) {
        job->status = refuse(&job->response_body, 404, "no such task on this worker");
        return;
    }
    found.fargate = job->metadata->fargate;
    if (api && strcmp(caller + len, "/task-protection/v1/state") == 0)
        job->status = metadata_protect_read(&found, job->change, &job->body, &job->protect,
                                            &job->response_body);
    else if (api || job->change)
        job->status = refuse(&job->response_body, api ? 404 : 405,
                             api ? "not found: the only path here is /task-protection/v1/state"
                                 : "only GET is allowed here");
    else
        job->status =
            metadata_respond(&found, caller + len, job->metadata->usages, &job->response_body);
    metadata_caller_fini(&found);
}

/* A status of 0 means that the request must be forwarded to the leader. */
static void on_response_built(uv_work_t *work, int status)
{
    struct job *job = work->data;
    const struct metadata *metadata = job->metadata;

    (void)status;
    if (job->status > 0 || metadata->is_closed)
        finish_job(job);
    else if (job->credentials_of)
        metadata_credentials_get(metadata->credential_cache, job->credentials_of, metadata->link,
                                 metadata->identity, &job->response_body, on_leader_response, job);
    else
        metadata_protect_send(&job->protect, metadata->link, metadata->identity,
                              &job->response_body, on_leader_response, job);
}

static enum MHD_Result start_job(struct request *request, const char *path, bool change)
{
    struct metadata *metadata = request->metadata;
    struct job *job = mem_new(struct job);

    job->work.data = job;
    job->metadata = metadata;
    job->request = request;
    job->dir = mem_string(metadata->dir);
    job->path = mem_string(path);
    job->change = change;
    job->body = request->body;
    request->body = (struct buffer){0};
    request->job = job;
    list_append(&metadata->requests, &request->link);
    metadata->references++;
    MHD_suspend_connection(request->connection);
    must_succeed(uv_queue_work(metadata->loop, &job->work, build_response, on_response_built));
    return MHD_YES;
}

/* ---- requests */

static enum MHD_Result reply(struct request *request, unsigned status, struct buffer *body)
{
    struct MHD_Response *response =
        MHD_create_response_from_buffer(body->len, body->base, MHD_RESPMEM_MUST_COPY);
    enum MHD_Result r;

    must(response != NULL);
    MHD_add_response_header(response, MHD_HTTP_HEADER_CONTENT_TYPE, "application/json");
    r = MHD_queue_response(request->connection, status, response);
    MHD_destroy_response(response);
    buffer_fini(body);
    return r;
}

static enum MHD_Result reply_text(struct request *request, unsigned status, const char *text)
{
    struct buffer body = {0};

    refuse(&body, status, text);
    return reply(request, status, &body);
}

static bool is_within_limit(struct metadata *metadata)
{
    uint64_t now_ms = uv_now(metadata->loop);

    metadata->tokens += (double)(now_ms - metadata->tokens_ms) * METADATA_PER_S / 1000;
    metadata->tokens_ms = now_ms;
    if (metadata->tokens > METADATA_BURST)
        metadata->tokens = METADATA_BURST;
    if (metadata->tokens < 1)
        return false;
    metadata->tokens--;
    return true;
}

static enum MHD_Result detect_forwarded(void *context, enum MHD_ValueKind kind, const char *name,
                                        const char *value)
{
    (void)kind, (void)value;
    *(bool *)context |= strncasecmp(name, "X-Forwarded-", strlen("X-Forwarded-")) == 0;
    return MHD_YES;
}

static bool is_host(const struct host *host, const char *requested)
{
    return host->text && strcmp(host->text, requested) == 0;
}

/* Return false for proxies, and for pages in a local browser that reach this address under another
 * name (DNS rebinding). */
static bool is_direct(const struct request *request)
{
    const char *host =
        MHD_lookup_connection_value(request->connection, MHD_HEADER_KIND, MHD_HTTP_HEADER_HOST);
    bool forwarded = false;

    MHD_get_connection_values(request->connection, MHD_HEADER_KIND, detect_forwarded, &forwarded);
    return !forwarded && host &&
           (is_host(&request->metadata->metadata, host) ||
            is_host(&request->metadata->credentials, host) || strcmp(host, METADATA_HOST) == 0 ||
            strcmp(host, METADATA_HOST ":80") == 0);
}

static enum MHD_Result route(struct request *request, const char *path, const char *method)
{
    bool put = strcmp(method, MHD_HTTP_METHOD_PUT) == 0;

    if (!is_within_limit(request->metadata))
        return reply_text(request, 429, "too many requests");
    if (!is_direct(request))
        return reply_text(
            request, 403,
            "only direct requests from a task, to the address that it was given, are allowed");
    if (!put && strcmp(method, MHD_HTTP_METHOD_GET) != 0)
        return reply_text(request, 405, "only GET is allowed here");
    if (text_starts_with(path, "/v4/") || text_starts_with(path, "/v3/") ||
        text_starts_with(path, "/api/") || (!put && text_starts_with(path, CREDENTIALS_PATH)))
        return start_job(request, path, put);
    return reply_text(request, 404, "not found: see ECS_CONTAINER_METADATA_URI_V4");
}

static enum MHD_Result on_request(void *context, struct MHD_Connection *connection,
                                  const char *path, const char *method, const char *version,
                                  const char *data, size_t *data_len, void **state)
{
    struct request *request = *state;

    (void)version;
    if (!request) {
        *state = request = mem_new(struct request);
        request->metadata = context;
        request->connection = connection;
        list_init(&request->link);
        return MHD_YES;
    }
    if (*data_len > 0) {
        if (request->body.len + *data_len > BODY_BYTES)
            return MHD_NO;
        buffer_append(&request->body, data, *data_len);
        *data_len = 0;
        return MHD_YES;
    }
    if (request->job)
        return MHD_YES;
    return request->status ? reply(request, request->status, &request->response_body)
                           : route(request, path, method);
}

static void on_request_ended(void *context, struct MHD_Connection *connection, void **state,
                             enum MHD_RequestTerminationCode how)
{
    struct request *request = *state;

    (void)context, (void)connection, (void)how;
    if (!request)
        return;
    if (request->job)
        request->job->request = NULL;
    list_remove(&request->link);
    buffer_fini(&request->body);
    buffer_fini(&request->response_body);
    free(request);
    *state = NULL;
}

/* ---- lifecycle */

static struct MHD_Daemon *start_daemon(struct metadata *metadata)
{
    return MHD_start_daemon(
        MHD_USE_EPOLL | MHD_USE_NO_LISTEN_SOCKET | MHD_ALLOW_SUSPEND_RESUME, 0, NULL, NULL,
        on_request, metadata, MHD_OPTION_CONNECTION_LIMIT, (unsigned)CONNECTIONS_MAX,
        MHD_OPTION_PER_IP_CONNECTION_LIMIT, (unsigned)LISTENER_CONNECTIONS_MAX,
        MHD_OPTION_CONNECTION_TIMEOUT, (unsigned)IDLE_S, MHD_OPTION_CONNECTION_MEMORY_LIMIT,
        (size_t)HEAD_BYTES, MHD_OPTION_NOTIFY_COMPLETED, on_request_ended, NULL, MHD_OPTION_END);
}

static void open_handles(struct metadata *metadata)
{
    const union MHD_DaemonInfo *info =
        MHD_get_daemon_info(metadata->daemon, MHD_DAEMON_INFO_EPOLL_FD);

    must(info != NULL);
    must_succeed(uv_poll_init(metadata->loop, &metadata->poll, info->epoll_fd));
    must_succeed(uv_timer_init(metadata->loop, &metadata->timer));
    metadata->poll.data = metadata->timer.data = metadata;
    must_succeed(uv_poll_start(&metadata->poll, UV_READABLE, on_daemon_ready));
    metadata->references = 3; /* The two handles, and the listeners. */
}

/* Listen in the host network. `name` is the file that stores the port. */
static int host_open(struct metadata *metadata, const struct metadata_config *config,
                     enum network_service service, const char *name, const char *address,
                     struct host *out)
{
    int fd = -1;
    int r = metadata_port_open(config->dir, name, address, config->seed, &fd, &out->text);

    if (r < 0)
        return err_up(r);
    out->url = mem_format("http://%s", out->text);
    metadata_listeners_add(metadata->listeners, service, fd);
    return 0;
}

static int open_hosts(struct metadata *metadata, const struct metadata_config *config)
{
    static const char first[] = "127.0.0.1";
    const char *address = text_starts_with(config->address, "127.") ? config->address : first;
    int r = host_open(metadata, config, NETWORK_METADATA, "metadata.port", address,
                      &metadata->metadata);

    if (r == 0)
        r = host_open(metadata, config, NETWORK_API, "api.port", address, &metadata->api);
    if (r == 0 && strcmp(address, first) != 0)
        r = host_open(metadata, config, NETWORK_METADATA, "credentials.port", first,
                      &metadata->credentials);
    metadata->urls = (struct metadata_urls){metadata->metadata.url,
                                            metadata->credentials.url ? metadata->credentials.url
                                                                      : metadata->metadata.url,
                                            metadata->api.url};
    return err_up(r);
}

int metadata_open(uv_loop_t *loop, const struct metadata_config *config, struct metadata **out)
{
    struct metadata *metadata = mem_new(struct metadata);
    const struct metadata_listeners_owner owner = {on_connection, metadata};
    int r;

    metadata->loop = loop;
    metadata->dir = mem_string(config->dir);
    metadata->usages = usage_cache_new(config->dir);
    metadata->credential_cache = metadata_credentials_new();
    metadata->proxy = api_proxy_new(loop);
    metadata->tokens = METADATA_BURST;
    metadata->tokens_ms = uv_now(loop);
    list_init(&metadata->requests);
    metadata->daemon = start_daemon(metadata);
    mem_must_have(metadata->daemon);
    open_handles(metadata);
    metadata->listeners =
        metadata_listeners_open(loop, config->networks ? metadata->dir : NULL, &owner);
    r = open_hosts(metadata, config);
    if (r < 0) {
        metadata_close(metadata);
        return err_up(r);
    }
    *out = metadata;
    return 0;
}

const struct metadata_urls *metadata_urls(const struct metadata *metadata)
{
    return &metadata->urls;
}

void metadata_use(struct metadata *metadata, struct manager_link *link,
                  const struct manager_list *managers, const Worker__RegisterRequest *identity)
{
    metadata->link = link;
    metadata->identity = identity;
    metadata->fargate = provider_is_fargate(identity->capacity_provider);
    api_proxy_use(metadata->proxy, link, managers);
}

static void on_handle_closed(uv_handle_t *handle)
{
    release(handle->data);
}

static void on_listeners_closed(void *context)
{
    release(context);
}

void metadata_close(struct metadata *metadata)
{
    if (!metadata)
        return;
    metadata->is_closed = true;
    list_each (link, &metadata->requests)
        MHD_resume_connection(list_entry(link, struct request, link)->connection);
    uv_close((uv_handle_t *)&metadata->poll, on_handle_closed);
    uv_close((uv_handle_t *)&metadata->timer, on_handle_closed);
    metadata_listeners_close(metadata->listeners, on_listeners_closed, metadata);
    api_proxy_close(metadata->proxy);
    MHD_stop_daemon(metadata->daemon);
}
