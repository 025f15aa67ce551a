#include "server/net/web/fetch.h"

#include <stdlib.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/net/web/curl_library.h"
#include "server/net/web/proxy.h"

enum { POLL_MS = 100 };

struct fetch_sink {
    struct buffer *body;
    size_t max_bytes;
};

static size_t append_body(char *data, size_t size, size_t count, void *context)
{
    const struct fetch_sink *sink = context;

    if (sink->body->len + size * count > sink->max_bytes)
        return 0;
    buffer_append(sink->body, data, size * count);
    return size * count;
}

static void configure(const struct curl_library *curl, CURL *easy, const struct fetch *fetch)
{
    curl->easy_setopt(easy, CURLOPT_URL, fetch->url);
    curl->easy_setopt(easy, CURLOPT_CUSTOMREQUEST, fetch->method);
    curl->easy_setopt(easy, CURLOPT_PROTOCOLS_STR, "http,https");
    curl->easy_setopt(easy, CURLOPT_USERAGENT, "cais");
    curl->easy_setopt(easy, CURLOPT_WRITEFUNCTION, append_body);
    curl_library_set_proxy(curl, easy, fetch->proxy ? fetch->proxy : proxy_for(fetch->url));
    curl->easy_setopt(easy, CURLOPT_HTTPPROXYTUNNEL, (long)fetch->is_tunnelled);
    curl->easy_setopt(easy, CURLOPT_NOSIGNAL, 1L);
    curl->easy_setopt(easy, CURLOPT_TIMEOUT_MS, (long)FETCH_TIMEOUT_MS);
    if (strcmp(fetch->method, "HEAD") == 0) {
        curl->easy_setopt(easy, CURLOPT_NOBODY, 1L);
        curl->easy_setopt(easy, CURLOPT_HEADER, 1L);
    }
    if (fetch->is_insecure) {
        curl->easy_setopt(easy, CURLOPT_SSL_VERIFYPEER, 0L);
        curl->easy_setopt(easy, CURLOPT_SSL_VERIFYHOST, 0L);
    } else if (fetch->authority) {
        curl->easy_setopt(easy, CURLOPT_CAINFO, fetch->authority);
        curl->easy_setopt(easy, CURLOPT_CAPATH, NULL);
    }
}

static CURLcode transfer(const struct curl_library *curl, CURL *easy, const struct fetch *fetch)
{
    CURLM *multi = curl->multi_init();
    const CURLMsg *message;
    CURLcode code;
    int count;

    mem_must_have(multi);
    curl->multi_add_handle(multi, easy);
    while (!(fetch->is_cancelled && atomic_load(fetch->is_cancelled)) &&
           curl->multi_perform(multi, &count) == CURLM_OK && count > 0)
        curl->multi_poll(multi, NULL, 0, POLL_MS, NULL);
    message = curl->multi_info_read(multi, &count);
    code = message ? message->data.result : CURLE_ABORTED_BY_CALLBACK;
    curl->multi_remove_handle(multi, easy);
    curl->multi_cleanup(multi);
    return code == CURLE_WRITE_ERROR ? CURLE_FILESIZE_EXCEEDED : code;
}

const char *fetch_perform(const struct fetch *fetch, long *out_status, struct buffer *out_body)
{
    struct fetch_sink sink = {out_body, fetch->max_bytes ? fetch->max_bytes : FETCH_BYTES_MAX};
    struct curl_library *curl = curl_library_load();
    struct curl_slist *headers = NULL;
    const char *error;
    CURLcode code;
    CURL *easy;

    if (!curl)
        return "libcurl is not installed";
    easy = curl->easy_init();
    mem_must_have(easy);
    for (size_t i = 0; i < fetch->header_count; i++)
        headers = curl->slist_append(headers, fetch->headers[i].base);
    configure(curl, easy, fetch);
    curl->easy_setopt(easy, CURLOPT_HTTPHEADER, headers);
    curl->easy_setopt(easy, CURLOPT_WRITEDATA, &sink);
    code = transfer(curl, easy, fetch);
    error = code == CURLE_OK ? NULL : curl->easy_strerror(code);
    curl->easy_getinfo(easy, CURLINFO_RESPONSE_CODE, out_status);
    curl->easy_cleanup(easy);
    curl->slist_free_all(headers);
    free(curl);
    return error;
}
