#include "server/manager/outgoing/sender.h"

#include <arpa/inet.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "server/base/err.h"
#include "server/base/list.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/base/text.h"
#include "server/base/url.h"
#include "server/net/web/curl_library.h"
#include "server/net/web/proxy.h"

enum { CONNECT_MS = 5000, IDLE_CONNECTION_S = 20, SUCCESS = 200, AFTER_SUCCESS = 300 };

struct sender {
    struct sender_config config;
    struct curl_library *curl;
    CURLM *multi;
    struct list transfers;
    size_t count;
};

struct transfer {
    struct list link;
    struct sender *sender;
    void *context;
    struct bytes mail;
    CURL *easy;
    struct curl_slist *headers, *recipients, *endpoints;
    struct buffer *response;  /* NULL: the body is discarded. */
    struct url_target target; /* Unset for an email to the operator's relay. */
    const char *proxy;        /* "" for none. */
    char error[CURL_ERROR_SIZE];
    size_t sent_bytes, response_bytes;
    bool is_refused;
};

/* ---- libcurl callbacks */

/* Check the address that libcurl is actually about to connect to. */
static curl_socket_t open_socket(void *context, curlsocktype purpose, struct curl_sockaddr *address)
{
    struct transfer *transfer = context;

    if (purpose != CURLSOCKTYPE_IPCXN)
        return CURL_SOCKET_BAD;
    if (!transfer->recipients && !*transfer->proxy &&
        !allowed_permits(transfer->sender->config.allowed, transfer->target.host, &address->addr)) {
        transfer->is_refused = true;
        return CURL_SOCKET_BAD;
    }
    return socket(address->family, address->socktype | SOCK_CLOEXEC, address->protocol);
}

static size_t receive_response(char *data, size_t size, size_t count, void *context)
{
    struct transfer *transfer = context;

    if (transfer->response)
        buffer_append(transfer->response, data, size * count);
    transfer->response_bytes += size * count;
    return transfer->response_bytes > SENDER_RESPONSE_BYTES ? 0 : size * count;
}

static size_t read_mail(char *out, size_t size, size_t count, void *context)
{
    struct transfer *transfer = context;
    size_t left = transfer->mail.len - transfer->sent_bytes, len = size * count;

    if (len > left)
        len = left;
    if (len > 0)
        memcpy(out, (const char *)transfer->mail.base + transfer->sent_bytes, len);
    transfer->sent_bytes += len;
    return len;
}

/* ---- lifecycle */

int sender_open(const struct sender_config *config, struct sender **out)
{
    struct curl_library *curl = curl_library_load();
    struct sender *sender;

    if (!curl)
        return err_new(-ELIBACC);
    sender = mem_new(struct sender);
    sender->config = *config;
    sender->curl = curl;
    sender->multi = curl->multi_init();
    mem_must_have(sender->multi);
    list_init(&sender->transfers);
    *out = sender;
    return 0;
}

static void transfer_free(struct transfer *transfer)
{
    struct sender *sender = transfer->sender;

    sender->curl->multi_remove_handle(sender->multi, transfer->easy);
    sender->curl->easy_cleanup(transfer->easy);
    sender->curl->slist_free_all(transfer->headers);
    sender->curl->slist_free_all(transfer->recipients);
    sender->curl->slist_free_all(transfer->endpoints);
    list_remove(&transfer->link);
    sender->count--;
    free(transfer);
}

void sender_free(struct sender *sender)
{
    if (!sender)
        return;
    while (!list_is_empty(&sender->transfers))
        transfer_free(list_entry(sender->transfers.next, struct transfer, link));
    sender->curl->multi_cleanup(sender->multi);
    free(sender->curl);
    free(sender);
}

size_t sender_count(const struct sender *sender)
{
    return sender->count;
}

/* ---- starting a request */

/* A proxy resolves names itself, so the allowlist must permit the target as it is written. Any
 * other request goes directly, where open_socket() checks its address. */
static void set_target(struct transfer *transfer, const char *url)
{
    const struct url_target *target = &transfer->target;

    transfer->target = url_target_of(url);
    transfer->proxy = proxy_for(url);
    if (*transfer->proxy &&
        !allowed_permits_unresolved(transfer->sender->config.allowed, target->host, target->port))
        transfer->proxy = "";
}

static void set_http(struct transfer *transfer, const char *url, char *const *headers, size_t count)
{
    const struct curl_library *curl = transfer->sender->curl;
    CURL *easy = transfer->easy;

    set_target(transfer, url);
    for (size_t i = 0; i < count; i++)
        transfer->headers = curl->slist_append(transfer->headers, headers[i]);
    transfer->headers = curl->slist_append(transfer->headers, "Expect:");
    curl->easy_setopt(easy, CURLOPT_URL, url);
    curl->easy_setopt(easy, CURLOPT_PROTOCOLS_STR, "http,https");
    curl->easy_setopt(easy, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
    curl->easy_setopt(easy, CURLOPT_HTTPHEADER, transfer->headers);
}

static void set_body(struct transfer *transfer, const void *base, size_t len)
{
    const struct curl_library *curl = transfer->sender->curl;

    curl->easy_setopt(transfer->easy, CURLOPT_POSTFIELDSIZE_LARGE, (curl_off_t)len);
    curl->easy_setopt(transfer->easy, CURLOPT_POSTFIELDS, base);
}

/* The allowlist judges the endpoint: the URL's host is only what the request calls it. */
static void set_probe(struct transfer *transfer, const struct sender_probe *probe)
{
    const struct curl_library *curl = transfer->sender->curl;
    scope(text_free) char *host =
        mem_format(strchr(probe->endpoint, ':') ? "[%s]" : "%s", probe->endpoint);
    scope(text_free) char *rule = mem_format("::%s:", host);
    scope(text_free) char *endpoint = mem_format("%s:%u", host, transfer->target.port);

    set_target(transfer, endpoint);
    transfer->response = probe->response;
    transfer->endpoints = curl->slist_append(NULL, rule);
    curl->easy_setopt(transfer->easy, CURLOPT_CONNECT_TO, transfer->endpoints);
    curl->easy_setopt(transfer->easy, CURLOPT_CONNECT_ONLY, (long)probe->only_connects);
    curl->easy_setopt(transfer->easy, CURLOPT_HTTPPROXYTUNNEL, 1L);
    curl->easy_setopt(transfer->easy, CURLOPT_FORBID_REUSE, 1L);
    curl->easy_setopt(transfer->easy, CURLOPT_SSL_VERIFYPEER, 0L);
    curl->easy_setopt(transfer->easy, CURLOPT_SSL_VERIFYHOST, 0L);
}

static bool is_loopback(const char *host)
{
    struct in_addr address;

    if (inet_pton(AF_INET, host, &address) == 1)
        return ntohl(address.s_addr) >> IN_CLASSA_NSHIFT == IN_LOOPBACKNET;
    return text_equals(host, "localhost") || text_equals(host, "::1");
}

/* Whoever could forge a certificate could also hide the offer of STARTTLS. So only a server on this
 * machine may go without TLS, and none gets a login that way. */
static void secure_mail(struct transfer *transfer, const char *url)
{
    const struct sender_config *config = &transfer->sender->config;
    const struct curl_library *curl = transfer->sender->curl;
    const struct url_target server = url_target_of(url);
    bool is_local = !*transfer->proxy && is_loopback(server.host);
    bool has_login = config->smtp_login || strchr(url, '@');
    bool needs_tls = has_login || !(config->smtp_insecure || is_local);
    CURL *easy = transfer->easy;

    curl->easy_setopt(easy, CURLOPT_USE_SSL, (long)(needs_tls ? CURLUSESSL_ALL : CURLUSESSL_TRY));
    if (config->smtp_authority) {
        curl->easy_setopt(easy, CURLOPT_CAINFO, config->smtp_authority);
        curl->easy_setopt(easy, CURLOPT_CAPATH, NULL);
    }
    if (config->smtp_login)
        curl->easy_setopt(easy, CURLOPT_USERPWD, config->smtp_login);
    if (config->smtp_insecure && !has_login) {
        curl->easy_setopt(easy, CURLOPT_SSL_VERIFYPEER, 0L);
        curl->easy_setopt(easy, CURLOPT_SSL_VERIFYHOST, 0L);
    }
}

static void set_mail(struct transfer *transfer, const struct sender_message *message)
{
    const struct sender_config *config = &transfer->sender->config;
    const struct curl_library *curl = transfer->sender->curl;
    const char *url = config->smtp ? config->smtp : "smtp://";
    CURL *easy = transfer->easy;

    transfer->proxy = proxy_for(url);
    transfer->mail = message->body;
    transfer->recipients = curl->slist_append(NULL, message->to);
    curl->easy_setopt(easy, CURLOPT_URL, url);
    curl->easy_setopt(easy, CURLOPT_PROTOCOLS_STR, "smtp,smtps");
    curl->easy_setopt(easy, CURLOPT_MAIL_FROM, config->smtp_from);
    curl->easy_setopt(easy, CURLOPT_MAIL_RCPT, transfer->recipients);
    curl->easy_setopt(easy, CURLOPT_UPLOAD, 1L);
    curl->easy_setopt(easy, CURLOPT_READFUNCTION, read_mail);
    curl->easy_setopt(easy, CURLOPT_READDATA, transfer);
    secure_mail(transfer, url);
}

static struct transfer *transfer_new(struct sender *sender)
{
    struct transfer *transfer = mem_new(struct transfer);

    transfer->sender = sender;
    transfer->easy = sender->curl->easy_init();
    mem_must_have(transfer->easy);
    return transfer;
}

static void begin(struct transfer *transfer, long timeout_ms)
{
    struct sender *sender = transfer->sender;
    const struct curl_library *curl = sender->curl;

    curl->easy_setopt(transfer->easy, CURLOPT_PRIVATE, transfer);
    curl->easy_setopt(transfer->easy, CURLOPT_ERRORBUFFER, transfer->error);
    curl->easy_setopt(transfer->easy, CURLOPT_OPENSOCKETFUNCTION, open_socket);
    curl->easy_setopt(transfer->easy, CURLOPT_OPENSOCKETDATA, transfer);
    curl->easy_setopt(transfer->easy, CURLOPT_WRITEFUNCTION, receive_response);
    curl->easy_setopt(transfer->easy, CURLOPT_WRITEDATA, transfer);
    curl_library_set_proxy(curl, transfer->easy, transfer->proxy);
    curl->easy_setopt(transfer->easy, CURLOPT_FOLLOWLOCATION, 0L);
    curl->easy_setopt(transfer->easy, CURLOPT_NOSIGNAL, 1L);
    curl->easy_setopt(transfer->easy, CURLOPT_CONNECTTIMEOUT_MS, (long)CONNECT_MS);
    curl->easy_setopt(transfer->easy, CURLOPT_TIMEOUT_MS, timeout_ms);
    /* On timeout, do not wait for a stalled DNS server. */
    curl->easy_setopt(transfer->easy, CURLOPT_QUICK_EXIT, 1L);
    /* A pooled connection is only reused for the host for which it was allowed. */
    curl->easy_setopt(transfer->easy, CURLOPT_MAXAGE_CONN, (long)IDLE_CONNECTION_S);
    list_append(&sender->transfers, &transfer->link);
    sender->count++;
    must(curl->multi_add_handle(sender->multi, transfer->easy) == CURLM_OK);
}

void sender_send(struct sender *sender, const struct sender_message *message)
{
    struct transfer *transfer = transfer_new(sender);

    transfer->context = message->context;
    if (message->is_mail) {
        set_mail(transfer, message);
    } else {
        set_http(transfer, message->to, message->headers, message->header_count);
        set_body(transfer, message->body.base, message->body.len);
    }
    begin(transfer, SENDER_TIMEOUT_MS);
}

void sender_request(struct sender *sender, const struct sender_request *request)
{
    struct transfer *transfer = transfer_new(sender);

    transfer->context = request->context;
    set_http(transfer, request->url, request->headers, request->header_count);
    if (strcmp(request->method, "HEAD") == 0) {
        sender->curl->easy_setopt(transfer->easy, CURLOPT_NOBODY, 1L);
    } else if (strcmp(request->method, "GET") != 0) {
        set_body(transfer, request->body, strlen(request->body));
        sender->curl->easy_setopt(transfer->easy, CURLOPT_CUSTOMREQUEST, request->method);
    }
    if (request->probe)
        set_probe(transfer, request->probe);
    begin(transfer, request->timeout_ms);
}

/* ---- results */

static void classify_result(const struct transfer *transfer, CURLcode code, struct sent *out)
{
    const struct curl_library *curl = transfer->sender->curl;
    bool is_mail = transfer->recipients != NULL;
    curl_off_t retry_after_s = 0;
    long status = 0;

    out->end = SENT_FAILED;
    if (transfer->is_refused) {
        out->end = SENT_REFUSED;
        snprintf(out->error, sizeof out->error, "--notify does not allow this address");
        return;
    }
    curl->easy_getinfo(transfer->easy, CURLINFO_RESPONSE_CODE, &status);
    if (code == CURLE_WRITE_ERROR && transfer->response_bytes > SENDER_RESPONSE_BYTES)
        code = CURLE_OK; /* The status is known. */
    curl->easy_getinfo(transfer->easy, CURLINFO_RETRY_AFTER, &retry_after_s);
    out->is_complete = code == CURLE_OK;
    out->status = code == CURLE_OK ? status : 0;
    if (retry_after_s > 0 && retry_after_s < INT32_MAX)
        out->retry_after_ms = (uint64_t)retry_after_s * 1000;
    if (code == CURLE_OK && (is_mail || (status >= SUCCESS && status < AFTER_SUCCESS)))
        out->end = SENT_DONE;
    else if (code == CURLE_OK)
        snprintf(out->error, sizeof out->error, "the response status is %ld", status);
    else
        snprintf(out->error, sizeof out->error, "%s",
                 *transfer->error ? transfer->error : curl->easy_strerror(code));
}

bool sender_ended(struct sender *sender, struct sent *out)
{
    struct transfer *transfer = NULL;
    CURLMsg *message;
    int left;

    do
        message = sender->curl->multi_info_read(sender->multi, &left);
    while (message && message->msg != CURLMSG_DONE);
    if (!message)
        return false;
    sender->curl->easy_getinfo(message->easy_handle, CURLINFO_PRIVATE, &transfer);
    *out = (struct sent){.context = transfer->context};
    classify_result(transfer, message->data.result, out);
    transfer_free(transfer);
    return true;
}

void sender_wait(struct sender *sender, int fd, int max_ms)
{
    struct curl_waitfd other = {.fd = fd, .events = CURL_WAIT_POLLIN};
    int running;

    sender->curl->multi_perform(sender->multi, &running);
    if ((size_t)running < sender->count)
        return;
    sender->curl->multi_poll(sender->multi, &other, 1, max_ms, NULL);
    sender->curl->multi_perform(sender->multi, &running);
}
