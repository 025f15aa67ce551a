#include "server/manager/features/prometheus/receiver.h"

#include <ctype.h>
#include <dlfcn.h>
#include <errno.h>
#include <snappy-c.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "server/base/base64.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/base/url.h"
#include "server/manager/core_loop.h"
#include "server/net/web/curl_library.h"
#include "server/net/web/proxy.h"
#include "server/system/disk_secret.h"
#include "server/system/key_file.h"

#define SNAPPY "libsnappy.so.1"

enum {
    CONNECT_MS = 5000,
    TIMEOUT_MS = 30000,
    RESPONSE_CHARS = 200, /* How much of a response body is logged. */
    TOO_MANY_REQUESTS = 429,
};

struct receiver {
    struct receiver_config config;
    struct curl_library *curl;
    __typeof__(&snappy_compress) compress;
    __typeof__(&snappy_max_compressed_length) max_compressed_length;
    CURLM *multi; /* Keeps the connection open. */
    atomic_bool is_stopped;
    char response[RESPONSE_CHARS + 1];
    char error[CURL_ERROR_SIZE];
};

/* ---- credentials */

static bool is_token(const char *text, size_t len)
{
    for (size_t i = 0; i < len; i++)
        if (!isgraph((unsigned char)text[i]))
            return false;
    return len > 0;
}

/* Append the Authorization header, if there is one. Return NULL, or an error message that the
 * caller frees. */
static char *read_authorization(const struct receiver_config *config, struct buffer *out)
{
    scope(disk_secret_fini) struct buffer secret = {0};
    char *error = config->token   ? key_file_read_token(config->token, &secret)
                  : config->login ? key_file_read_login(config->login, &secret)
                                  : NULL;

    if (error || secret.len == 0)
        return error;
    buffer_append_text(out, config->token ? "Authorization: Bearer " : "Authorization: Basic ");
    if (config->token)
        buffer_append(out, secret.base, secret.len);
    else
        base64_append(buffer_bytes(&secret), out);
    return NULL;
}

/* ---- lifecycle */

static char *check(const struct receiver_config *config)
{
    scope(disk_secret_fini) struct buffer header = {0};
    const char *url = config->url, *host = url_after_http(url);
    size_t host_len = strcspn(host, "/?#");

    if (host_len == 0 || !is_token(url, strlen(url)))
        return mem_string("it must be a URL, such as http://10.0.0.7:9090/api/v1/write");
    if (memchr(host, '@', host_len))
        return mem_string("a password belongs in a file: --prometheus-login");
    if (config->authority && access(config->authority, R_OK) < 0)
        return mem_format("%s: %s", config->authority, strerror(errno));
    return read_authorization(config, &header);
}

/* libsnappy is not linked, since every task supervisor would then load it, along with the C++
 * library. */
static bool load_snappy(struct receiver *receiver)
{
    void *handle = dlopen(SNAPPY, RTLD_NOW); /* Never closed. */

    if (!handle)
        return false;
    *(void **)&receiver->compress = dlsym(handle, "snappy_compress");
    *(void **)&receiver->max_compressed_length = dlsym(handle, "snappy_max_compressed_length");
    return receiver->compress && receiver->max_compressed_length;
}

char *receiver_open(const struct receiver_config *config, struct receiver **out)
{
    char *error = check(config);
    struct receiver *receiver;

    if (error)
        return error;
    receiver = mem_new(struct receiver);
    receiver->config = *config;
    receiver->curl = load_snappy(receiver) ? curl_library_load() : NULL;
    if (!receiver->curl) {
        free(receiver);
        return mem_string("a library is missing: install Debian's libcurl4 and libsnappy1v5");
    }
    receiver->multi = receiver->curl->multi_init();
    mem_must_have(receiver->multi);
    *out = receiver;
    return NULL;
}

void receiver_free(struct receiver *receiver)
{
    if (!receiver)
        return;
    receiver->curl->multi_cleanup(receiver->multi);
    free(receiver->curl);
    free(receiver);
}

bool receiver_sleep(struct receiver *receiver, unsigned ms)
{
    uint64_t now_ms = core_loop_now_ms(), until_ms = now_ms + ms;

    for (; now_ms < until_ms && !atomic_load(&receiver->is_stopped); now_ms = core_loop_now_ms())
        receiver->curl->multi_poll(receiver->multi, NULL, 0, (int)(until_ms - now_ms), NULL);
    return !atomic_load(&receiver->is_stopped);
}

void receiver_stop(struct receiver *receiver)
{
    atomic_store(&receiver->is_stopped, true);
    receiver->curl->multi_wakeup(receiver->multi);
}

/* ---- a request */

static void compress(const struct receiver *receiver, struct bytes plain, struct buffer *out)
{
    size_t len = receiver->max_compressed_length(plain.len);
    snappy_status status = receiver->compress(plain.base ? plain.base : "", plain.len,
                                              (char *)buffer_extend(out, len), &len);

    must(status == SNAPPY_OK); /* It only fails if the buffer is too small. */
    out->len = len;
}

/* Store the start of the response body. */
static size_t store_response(char *data, size_t size, size_t count, void *context)
{
    struct receiver *receiver = context;
    size_t used = strlen(receiver->response);
    size_t len = size * count < RESPONSE_CHARS - used ? size * count : RESPONSE_CHARS - used;

    memcpy(receiver->response + used, data, len);
    receiver->response[used + len] = '\0';
    return size * count;
}

/* The caller frees the result. */
static struct curl_slist *headers_of(const struct curl_library *curl, struct buffer *authorization)
{
    static const char *const fixed[] = {"Content-Encoding: snappy",
                                        "Content-Type: application/x-protobuf",
                                        "X-Prometheus-Remote-Write-Version: 0.1.0", "Expect:"};
    struct curl_slist *headers = NULL;

    for (size_t i = 0; i < sizeof fixed / sizeof *fixed; i++) {
        headers = curl->slist_append(headers, fixed[i]);
        mem_must_have(headers);
    }
    if (authorization->len > 0)
        mem_must_have(curl->slist_append(headers, buffer_text(authorization)));
    return headers;
}

static void set_request(struct receiver *receiver, CURL *easy, struct curl_slist *headers,
                        const struct buffer *body)
{
    const struct curl_library *curl = receiver->curl;

    curl->easy_setopt(easy, CURLOPT_URL, receiver->config.url);
    curl->easy_setopt(easy, CURLOPT_PROTOCOLS_STR, "http,https");
    curl->easy_setopt(easy, CURLOPT_USERAGENT, "cais/" CAIS_VERSION);
    curl->easy_setopt(easy, CURLOPT_HTTPHEADER, headers);
    curl->easy_setopt(easy, CURLOPT_POSTFIELDSIZE_LARGE, (curl_off_t)body->len);
    curl->easy_setopt(easy, CURLOPT_POSTFIELDS, body->base);
    curl->easy_setopt(easy, CURLOPT_WRITEFUNCTION, store_response);
    curl->easy_setopt(easy, CURLOPT_WRITEDATA, receiver);
    curl->easy_setopt(easy, CURLOPT_ERRORBUFFER, receiver->error);
    curl_library_set_proxy(curl, easy, proxy_for(receiver->config.url));
    curl->easy_setopt(easy, CURLOPT_NOSIGNAL, 1L);
    curl->easy_setopt(easy, CURLOPT_CONNECTTIMEOUT_MS, (long)CONNECT_MS);
    curl->easy_setopt(easy, CURLOPT_TIMEOUT_MS, (long)TIMEOUT_MS);
    if (receiver->config.authority) {
        curl->easy_setopt(easy, CURLOPT_CAINFO, receiver->config.authority);
        curl->easy_setopt(easy, CURLOPT_CAPATH, NULL);
    }
}

static CURLcode perform(struct receiver *receiver, CURL *easy)
{
    const struct curl_library *curl = receiver->curl;
    CURLcode code = CURLE_ABORTED_BY_CALLBACK;
    const CURLMsg *message;
    int count;

    must(curl->multi_add_handle(receiver->multi, easy) == CURLM_OK);
    while (!atomic_load(&receiver->is_stopped) &&
           curl->multi_perform(receiver->multi, &count) == CURLM_OK && count > 0)
        curl->multi_poll(receiver->multi, NULL, 0, TIMEOUT_MS, NULL);
    message = curl->multi_info_read(receiver->multi, &count);
    if (message && message->msg == CURLMSG_DONE)
        code = message->data.result;
    curl->multi_remove_handle(receiver->multi, easy);
    return code;
}

/* A redirect is retried like a failure: nobody has refused the samples, and the operator can fix
 * the URL while they wait. */
static enum receiver_outcome classify_result(struct receiver *receiver, CURL *easy, CURLcode code)
{
    long status = 0;

    if (code != CURLE_OK) {
        if (!*receiver->error)
            snprintf(receiver->error, sizeof receiver->error, "%s",
                     receiver->curl->easy_strerror(code));
        return RECEIVER_FAILED;
    }
    receiver->curl->easy_getinfo(easy, CURLINFO_RESPONSE_CODE, &status);
    snprintf(receiver->error, sizeof receiver->error, "the response is %ld %s", status,
             receiver->response);
    if (status / 100 == 2)
        return RECEIVER_ACCEPTED;
    return status / 100 == 4 && status != TOO_MANY_REQUESTS ? RECEIVER_REFUSED : RECEIVER_FAILED;
}

static enum receiver_outcome post(struct receiver *receiver, struct buffer *authorization,
                                  const struct buffer *body)
{
    const struct curl_library *curl = receiver->curl;
    struct curl_slist *headers = headers_of(curl, authorization);
    CURL *easy = curl->easy_init();
    enum receiver_outcome outcome;

    mem_must_have(easy);
    set_request(receiver, easy, headers, body);
    outcome = classify_result(receiver, easy, perform(receiver, easy));
    curl->easy_cleanup(easy);
    curl->slist_free_all(headers);
    return outcome;
}

enum receiver_outcome receiver_write(struct receiver *receiver, struct bytes request)
{
    scope(disk_secret_fini) struct buffer authorization = {0};
    scope(buffer_fini) struct buffer body = {0};
    scope(text_free) char *problem = read_authorization(&receiver->config, &authorization);
    enum receiver_outcome outcome = RECEIVER_FAILED;

    *receiver->response = '\0';
    snprintf(receiver->error, sizeof receiver->error, "%s", problem ? problem : "");
    if (!problem) {
        compress(receiver, request, &body);
        outcome = post(receiver, &authorization, &body);
    }
    for (char *at = receiver->error; *at; at++)
        if (!isprint((unsigned char)*at) || *at == '"' || *at == '\\')
            *at = ' ';
    return outcome;
}

const char *receiver_error(const struct receiver *receiver)
{
    return receiver->error;
}
