#include "server/base/url.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "server/base/number.h"
#include "server/base/text.h"

const char *url_after_scheme(const char *url)
{
    const char *separator = strstr(url, "://");

    return separator ? separator + strlen("://") : NULL;
}

const char *url_after_http(const char *url)
{
    bool is_http = text_starts_with(url, "http://") || text_starts_with(url, "https://");

    return is_http ? url_after_scheme(url) : "";
}

const char *url_path(const char *url)
{
    const char *host = url_after_scheme(url);

    return host ? strchr(host, '/') : NULL;
}

struct url_target url_target_of(const char *url)
{
    const char *host = url_after_scheme(url) ?: url;
    const char *login_end = memrchr(host, '@', strcspn(host, "/?#")), *rest;
    struct url_target target = {.port = strncasecmp(url, "https:", strlen("https:")) == 0 ? 443
                                        : strncasecmp(url, "http:", strlen("http:")) == 0 ? 80
                                                                                          : 0};
    uint64_t port = 0;
    bool has_brackets;
    size_t len;

    host = login_end ? login_end + 1 : host;
    has_brackets = *host == '[';
    host += has_brackets;
    len = strcspn(host, has_brackets ? "]" : ":/?#");
    snprintf(target.host, sizeof target.host, "%.*s",
             len > URL_HOST_CHARS ? URL_HOST_CHARS : (int)len, host);
    rest = host + len + (host[len] == ']');
    if (*rest == ':')
        target.port = number_scan(rest + 1, 1, UINT16_MAX, &port) ? (uint16_t)port : 0;
    return target;
}
