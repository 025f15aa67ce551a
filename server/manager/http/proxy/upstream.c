/* The libcurl thread, which starts transfers, moves their bytes and finishes them. */
#include "server/manager/http/proxy/upstream.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/base/url.h"
#include "server/manager/core_loop.h"
#include "server/manager/http/proxy/upstream_internal.h"
#include "server/net/web/proxy.h"
#include "server/system/log.h"

enum {
    CONNECT_MS = 10000,
    STALL_CHECK_MS = 250,    /* Interval for checking for stalled servers. */
    IDLE_POLL_MS = 60000,    /* Poll timeout when there are no requests. */
    HEADER_BYTES = 64 << 10, /* Max size of the response headers. */
    PIECE_BYTES = 64 << 10,  /* Size of libcurl's buffers. */
    IDLE_CONNECTIONS_MAX = 32,
    /* Max idle time. Servers close idle connections, and a body cannot be sent twice. */
    IDLE_CONNECTION_S = 20,
};

static const char stalled[] = "the server has stalled";
static const char stopped[] = "this manager is stopping";

/* ---- libcurl callbacks */

/* A cancelled request is aborted in the middle of its body. SeaweedFS 4 treats headers without any
 * body as an empty object, whatever the declared length, so the first piece is always sent. */
static size_t send_piece(char *out, size_t size, size_t count, void *context)
{
    struct relay *relay = context;
    size_t len = 0;

    pthread_mutex_lock(&relay->lock);
    if (!relay->is_dropped || !relay->has_sent)
        len = ring_take(&relay->up, out, size * count);
    relay->has_sent = relay->has_sent || len > 0;
    relay->up_paused = len == 0 && !relay->up_ended && !relay->is_dropped;
    if (relay->up_paused)
        len = CURL_READFUNC_PAUSE;
    else if (relay->is_dropped && len == 0)
        len = CURL_READFUNC_ABORT;
    relay_wake(relay);
    pthread_mutex_unlock(&relay->lock);
    relay->progress_ms = core_loop_now_ms();
    return len;
}

static size_t receive_piece(char *data, size_t size, size_t count, void *context)
{
    struct relay *relay = context;
    size_t len = size * count;

    pthread_mutex_lock(&relay->lock);
    relay->down_paused = len > ring_space(&relay->down);
    if (relay->down_paused)
        len = CURL_WRITEFUNC_PAUSE;
    else
        ring_put(&relay->down, data, len);
    relay_wake(relay);
    pthread_mutex_unlock(&relay->lock);
    relay->progress_ms = core_loop_now_ms();
    return len;
}

/* Handle the end of the headers, unless they belong to an interim response such as 100 Continue. */
static void end_headers(struct relay *relay)
{
    const char *length = relay_header(relay, "Content-Length");
    long status = 0;

    relay->upstream->curl->easy_getinfo(relay->easy, CURLINFO_RESPONSE_CODE, &status);
    if (status < 200)
        return;
    relay->status = (unsigned)status;
    relay->response_length =
        length && !relay_header(relay, "Transfer-Encoding") ? strtoll(length, NULL, 10) : -1;
    pthread_mutex_lock(&relay->lock);
    relay->is_answered = true;
    relay_wake(relay);
    pthread_mutex_unlock(&relay->lock);
}

/* libcurl delivers each header line. Trailers may follow a chunked body. */
static size_t receive_header(char *line, size_t size, size_t count, void *context)
{
    struct relay *relay = context;
    size_t len = size * count;
    size_t end = len;

    relay->progress_ms = core_loop_now_ms();
    if (relay->is_answered)
        return len;
    while (end > 0 && (line[end - 1] == '\r' || line[end - 1] == '\n'))
        end--;
    if (relay->response_headers.len + end > HEADER_BYTES)
        return 0;
    if (end >= 5 && memcmp(line, "HTTP/", 5) == 0)
        buffer_clear(&relay->response_headers);
    else if (end == 0)
        end_headers(relay);
    else
        relay_store_header(relay, line, end);
    return len;
}

/* ---- requests */

static void set_method(const struct relay *relay)
{
    static const char *const with_body[] = {"PUT", "POST", "PATCH"};
    const struct curl_library *curl = relay->upstream->curl;
    bool has_body = relay->length != 0;

    for (size_t i = 0; i < sizeof with_body / sizeof *with_body; i++)
        has_body = has_body || strcmp(relay->method, with_body[i]) == 0;
    if (has_body) {
        curl->easy_setopt(relay->easy, CURLOPT_UPLOAD, 1L);
        curl->easy_setopt(relay->easy, CURLOPT_INFILESIZE_LARGE, (curl_off_t)relay->length);
    }
    if (strcmp(relay->method, "HEAD") == 0)
        curl->easy_setopt(relay->easy, CURLOPT_NOBODY, 1L);
    else
        curl->easy_setopt(relay->easy, CURLOPT_CUSTOMREQUEST, relay->method);
}

static void set_connection_options(const struct relay *relay)
{
    const struct curl_library *curl = relay->upstream->curl;
    CURL *easy = relay->easy;

    curl->easy_setopt(easy, CURLOPT_URL, relay->url);
    curl->easy_setopt(easy, CURLOPT_PATH_AS_IS, 1L);
    curl->easy_setopt(easy, CURLOPT_PROTOCOLS_STR, "http,https");
    curl->easy_setopt(easy, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
    curl_library_set_proxy(curl, easy, proxy_for(relay->url));
    curl->easy_setopt(easy, CURLOPT_HTTPPROXYTUNNEL, 1L);
    curl->easy_setopt(easy, CURLOPT_FOLLOWLOCATION, 0L);
    curl->easy_setopt(easy, CURLOPT_NOSIGNAL, 1L);
    curl->easy_setopt(easy, CURLOPT_CONNECTTIMEOUT_MS, (long)CONNECT_MS);
    curl->easy_setopt(easy, CURLOPT_MAXAGE_CONN, (long)IDLE_CONNECTION_S);
    if (relay->upstream->config.authority)
        curl->easy_setopt(easy, CURLOPT_CAINFO, relay->upstream->config.authority);
}

static void set_callbacks(struct relay *relay)
{
    const struct curl_library *curl = relay->upstream->curl;
    CURL *easy = relay->easy;

    curl->easy_setopt(easy, CURLOPT_PRIVATE, relay);
    curl->easy_setopt(easy, CURLOPT_ERRORBUFFER, relay->error);
    curl->easy_setopt(easy, CURLOPT_BUFFERSIZE, (long)PIECE_BYTES);
    curl->easy_setopt(easy, CURLOPT_UPLOAD_BUFFERSIZE, (long)PIECE_BYTES);
    curl->easy_setopt(easy, CURLOPT_READFUNCTION, send_piece);
    curl->easy_setopt(easy, CURLOPT_READDATA, relay);
    curl->easy_setopt(easy, CURLOPT_WRITEFUNCTION, receive_piece);
    curl->easy_setopt(easy, CURLOPT_WRITEDATA, relay);
    curl->easy_setopt(easy, CURLOPT_HEADERFUNCTION, receive_header);
    curl->easy_setopt(easy, CURLOPT_HEADERDATA, relay);
    curl->easy_setopt(easy, CURLOPT_HTTPHEADER, relay->headers);
}

static void start(struct relay *relay)
{
    struct upstream *upstream = relay->upstream;

    relay->easy = upstream->curl->easy_init();
    mem_must_have(relay->easy);
    set_connection_options(relay);
    set_method(relay);
    set_callbacks(relay);
    relay->progress_ms = core_loop_now_ms();
    must_do(upstream->curl->multi_add_handle(upstream->multi, relay->easy) == CURLM_OK);
}

static void activate(struct relay *relay)
{
    if (!list_is_empty(&relay->link))
        return;
    list_append(&relay->upstream->active, &relay->link);
    relay->progress_ms = core_loop_now_ms();
    if (!relay->is_serial)
        start(relay);
}

static void start_next_serial(struct upstream *upstream)
{
    list_each (link, &upstream->active) {
        struct relay *relay = list_entry(link, struct relay, link);

        if (!relay->is_serial)
            continue;
        if (!relay->easy)
            start(relay);
        return;
    }
}

/* Log a server's failure once, until it responds again. */
static void log_failure(struct upstream *upstream, const struct relay *relay, const char *failure)
{
    const char *host = url_after_scheme(relay->url) ?: relay->url;
    size_t len = (size_t)(host - relay->url) + strcspn(host, "/?");

    if (!failure) {
        free(steal(upstream->logged_failure));
        return;
    }
    if (upstream->logged_failure && strcmp(upstream->logged_failure, failure) == 0)
        return;
    free(upstream->logged_failure);
    upstream->logged_failure = mem_string(failure);
    log_warning("gateway.failed service=%s server=%.*s error=\"%s\"", upstream->config.name,
                (int)len, relay->url, failure);
}

/* `failure` is NULL if the server responded. Releases the thread's reference. */
static void finish(struct relay *relay, const char *failure)
{
    struct upstream *upstream = relay->upstream;

    if (relay->easy) {
        upstream->curl->multi_remove_handle(upstream->multi, relay->easy);
        upstream->curl->easy_cleanup(relay->easy);
        relay->easy = NULL;
    }
    list_remove(&relay->link);
    pthread_mutex_lock(&relay->lock);
    if (!relay->is_dropped && failure != stopped)
        log_failure(upstream, relay, failure);
    relay->failure = mem_string(failure);
    relay->is_finished = true;
    relay->up_paused = relay->down_paused = false; /* There is nothing left to resume. */
    relay_wake(relay);
    pthread_mutex_unlock(&relay->lock);

    pthread_mutex_lock(&upstream->lock);
    list_remove(&relay->pending_link);
    pthread_mutex_unlock(&upstream->lock);
    relay_release(relay);
}

/* ---- the thread */

void upstream_notify(struct relay *relay)
{
    struct upstream *upstream = relay->upstream;

    pthread_mutex_lock(&upstream->lock);
    if (list_is_empty(&relay->pending_link))
        list_append(&upstream->pending, &relay->pending_link);
    pthread_mutex_unlock(&upstream->lock);
    upstream->curl->multi_wakeup(upstream->multi);
}

static struct relay *next_pending(struct upstream *upstream)
{
    struct relay *relay = NULL;

    pthread_mutex_lock(&upstream->lock);
    if (!list_is_empty(&upstream->pending)) {
        relay = list_entry(upstream->pending.next, struct relay, pending_link);
        list_remove(&relay->pending_link);
    }
    pthread_mutex_unlock(&upstream->lock);
    return relay;
}

static void update_relay(struct relay *relay)
{
    bool is_dropped, is_paused;

    pthread_mutex_lock(&relay->lock);
    is_dropped = relay->is_dropped;
    is_paused = relay->up_paused || relay->down_paused;
    pthread_mutex_unlock(&relay->lock);
    if (is_dropped && (!relay->easy || relay->has_sent || relay->length == 0))
        finish(relay, "the client disconnected");
    else if (!relay->easy)
        activate(relay);
    else if (is_paused) /* This may call receive_piece() at once. */
        relay->upstream->curl->easy_pause(relay->easy, CURLPAUSE_CONT);
}

static void end_finished(struct upstream *upstream)
{
    const CURLMsg *message;
    int left;

    while ((message = upstream->curl->multi_info_read(upstream->multi, &left))) {
        CURLcode result = message->data.result;
        struct relay *relay;

        upstream->curl->easy_getinfo(message->easy_handle, CURLINFO_PRIVATE, (char **)&relay);
        finish(relay, result == CURLE_OK ? NULL
                      : *relay->error    ? relay->error
                                         : upstream->curl->easy_strerror(result));
    }
}

/* Return whether the transfer is waiting for the client. */
static bool is_waiting_for_client(struct relay *relay)
{
    bool is_paused;

    pthread_mutex_lock(&relay->lock);
    is_paused = relay->up_paused || relay->down_paused;
    pthread_mutex_unlock(&relay->lock);
    return is_paused;
}

static void abort_stalled(struct upstream *upstream)
{
    uint64_t now_ms = core_loop_now_ms();

    if (now_ms - upstream->checked_ms < STALL_CHECK_MS)
        return;
    upstream->checked_ms = now_ms;
    list_each (link, &upstream->active) {
        struct relay *relay = list_entry(link, struct relay, link);

        if (is_waiting_for_client(relay))
            relay->progress_ms = now_ms;
        else if (now_ms - relay->progress_ms >= upstream->config.silence_ms)
            finish(relay, stalled);
    }
}

static bool is_stopping(struct upstream *upstream)
{
    bool stopping;

    pthread_mutex_lock(&upstream->lock);
    stopping = upstream->stopping;
    pthread_mutex_unlock(&upstream->lock);
    return stopping;
}

static void *thread_main(void *context)
{
    struct upstream *upstream = context;
    struct relay *relay;
    int running;

    while (!is_stopping(upstream)) {
        while ((relay = next_pending(upstream)))
            update_relay(relay);
        upstream->curl->multi_perform(upstream->multi, &running);
        end_finished(upstream);
        abort_stalled(upstream);
        start_next_serial(upstream);
        upstream->curl->multi_poll(upstream->multi, NULL, 0,
                                   list_is_empty(&upstream->active) ? IDLE_POLL_MS : STALL_CHECK_MS,
                                   NULL);
    }
    while ((relay = next_pending(upstream)))
        finish(relay, stopped);
    list_each (link, &upstream->active)
        finish(list_entry(link, struct relay, link), stopped);
    return NULL;
}

/* ---- open and close */

int upstream_open(const struct upstream_config *config, struct upstream **out)
{
    struct curl_library *curl = curl_library_load();
    struct upstream *upstream;
    int r;

    if (!curl)
        return err_new(-ELIBACC);
    upstream = mem_new(struct upstream);
    upstream->curl = curl;
    upstream->config = *config;
    if (config->silence_ms == 0)
        upstream->config.silence_ms = RELAY_SILENCE_MS;
    list_init(&upstream->pending);
    list_init(&upstream->active);
    must_succeed(pthread_mutex_init(&upstream->lock, NULL));
    upstream->multi = upstream->curl->multi_init();
    mem_must_have(upstream->multi);
    upstream->curl->multi_setopt(upstream->multi, CURLMOPT_MAXCONNECTS, (long)IDLE_CONNECTIONS_MAX);
    r = -pthread_create(&upstream->thread, NULL, thread_main, upstream);
    if (r < 0) {
        upstream->stopping = true;
        upstream_free(upstream);
        return err_new(r);
    }
    *out = upstream;
    return 0;
}

void upstream_stop(struct upstream *upstream)
{
    bool is_first;

    if (!upstream)
        return;
    pthread_mutex_lock(&upstream->lock);
    is_first = !upstream->stopping;
    upstream->stopping = true;
    pthread_mutex_unlock(&upstream->lock);
    if (!is_first)
        return;
    upstream->curl->multi_wakeup(upstream->multi);
    must_succeed(pthread_join(upstream->thread, NULL));
}

void upstream_free(struct upstream *upstream)
{
    if (!upstream)
        return;
    upstream_stop(upstream);
    must(upstream->relay_count == 0);
    upstream->curl->multi_cleanup(upstream->multi);
    pthread_mutex_destroy(&upstream->lock);
    free(upstream->logged_failure);
    free(upstream->curl);
    free(upstream);
}
