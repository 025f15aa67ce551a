/*
 * Serves the console's files, and /console/manager.json, which tells the page how its manager is
 * configured. Browsers revalidate each file on every load, so an upgrade shows immediately.
 */
#include <stdlib.h>
#include <string.h>

#include "proto/codec/json.h"
#include "server/base/must.h"
#include "server/manager/features/console/console.h"
#include "server/manager/features/console/files.h"
#include "server/manager/http/unzip.h"

#define ROOT "/console"

/* With Trusted Types a browser refuses markup from scripts. The page defines the default policy,
 * which lets the chart library write plain labels. */
#define POLICY                                                                                     \
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; base-uri 'none'; "   \
    "form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; "             \
    "trusted-types default; connect-src 'self'"

static const char *header(const struct http_exchange *exchange, const char *name)
{
    const char *value = exchange_header(exchange, name);

    return value ? value : "";
}

bool is_console_path(const char *path)
{
    size_t len = strlen(ROOT);

    return strncmp(path, ROOT, len) == 0 && (path[len] == '\0' || path[len] == '/');
}

/* The caller frees the result. */
static char *requested_name(const struct http_exchange *exchange)
{
    const char *path = strchrnul(exchange_uri(exchange) + 1, '/');
    const char *query = strchrnul(exchange_uri(exchange), '?');

    if (path + 1 >= query)
        return mem_string("index.html");
    return mem_format("%.*s", (int)(query - path - 1), path + 1);
}

static const char *content_type(const char *name)
{
    static const struct {
        const char *suffix, *type;
    } types[] = {
        {".html", "text/html; charset=utf-8"},
        {".js", "text/javascript; charset=utf-8"},
        {".css", "text/css; charset=utf-8"},
        {".svg", "image/svg+xml"},
    };

    for (size_t i = 0; i < sizeof types / sizeof *types; i++)
        if (strcmp(strchrnul(name, '.'), types[i].suffix) == 0)
            return types[i].type;
    return "text/plain; charset=utf-8";
}

static bool accepts_gzip(const struct http_exchange *exchange)
{
    const char *at = strcasestr(header(exchange, MHD_HTTP_HEADER_ACCEPT_ENCODING), "gzip");

    if (!at)
        return false;
    at += strlen("gzip");
    at += strspn(at, "; \t");
    return strncasecmp(at, "q=", 2) != 0 || strtod(at + 2, NULL) > 0;
}

static struct MHD_Response *response_of(const struct console_file *file, bool zipped)
{
    struct MHD_Response *response;
    struct buffer plain = {0};

    if (zipped) {
        response = MHD_create_response_from_buffer(
            file->zipped.len, (void *)(uintptr_t)file->zipped.base, MHD_RESPMEM_PERSISTENT);
    } else {
        must_do(unzip(file->zipped, file->size, &plain) == 0);
        response = MHD_create_response_from_buffer(plain.len, plain.base, MHD_RESPMEM_MUST_FREE);
    }
    mem_must_have(response);
    if (zipped)
        MHD_add_response_header(response, MHD_HTTP_HEADER_CONTENT_ENCODING, "gzip");
    return response;
}

/* The ETag is weak because it covers both encodings. libmicrohttpd sends no body with a 304. */
static enum MHD_Result answer_file(struct http_exchange *exchange, const struct console_file *file)
{
    const char *panel = exchange->api->config.lab_panel;
    scope(text_free) char *policy = mem_format(POLICY "%s%s", panel ? " " : "", panel ? panel : "");
    scope(text_free) char *tag = mem_format("W/\"%s\"", file->digest);
    bool is_cached = strstr(header(exchange, MHD_HTTP_HEADER_IF_NONE_MATCH), file->digest);
    struct MHD_Response *response = response_of(file, accepts_gzip(exchange));

    MHD_add_response_header(response, MHD_HTTP_HEADER_CONTENT_TYPE, content_type(file->name));
    MHD_add_response_header(response, MHD_HTTP_HEADER_ETAG, tag);
    MHD_add_response_header(response, MHD_HTTP_HEADER_CACHE_CONTROL, "no-cache");
    MHD_add_response_header(response, MHD_HTTP_HEADER_VARY, MHD_HTTP_HEADER_ACCEPT_ENCODING);
    MHD_add_response_header(response, "Content-Security-Policy", policy);
    MHD_add_response_header(response, "X-Content-Type-Options", "nosniff");
    MHD_add_response_header(response, "Referrer-Policy", "strict-origin");
    return answer_with(exchange, is_cached ? MHD_HTTP_NOT_MODIFIED : MHD_HTTP_OK, response);
}

static enum MHD_Result answer_manager(struct http_exchange *exchange)
{
    const struct api_config *config = &exchange->api->config;
    struct buffer body = {0};

    buffer_append_format(&body, "{\"anyKey\":%s", config->any_key ? "true" : "false");
    if (config->lab_panel) {
        buffer_append_text(&body, ",\"labPanel\":");
        json_print_text(config->lab_panel, &body);
    }
    buffer_append_text(&body, "}\n");
    return answer_text(exchange, MHD_HTTP_OK, "application/json", &body);
}

static enum MHD_Result redirect(struct http_exchange *exchange, const char *location)
{
    struct MHD_Response *response =
        MHD_create_response_from_buffer(0, NULL, MHD_RESPMEM_PERSISTENT);

    mem_must_have(response);
    MHD_add_response_header(response, MHD_HTTP_HEADER_LOCATION, location);
    return answer_with(exchange, MHD_HTTP_FOUND, response);
}

/* Return whether a Host header is HOST:PORT, which then serves HTTPS too. */
static bool is_host_and_port(const char *host)
{
    static const char allowed[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_:[]";
    const char *colon = strrchr(host, ':');

    return colon && colon[1] && !strchr(colon, ']') && !host[strspn(host, allowed)];
}

/* Users type a key into the page, so it must not be served where anyone could change it. Through a
 * proxy that terminates TLS, a redirect would only lead here again. */
static enum MHD_Result answer_plain_http(struct http_exchange *exchange)
{
    const char *host = header(exchange, MHD_HTTP_HEADER_HOST);
    scope(text_free) char *location = mem_format("https://%s" ROOT, host);

    if (is_host_and_port(host) && !exchange_header(exchange, "X-Forwarded-Proto") &&
        !exchange_header(exchange, "Forwarded"))
        return redirect(exchange, location);
    return answer_http(exchange, MHD_HTTP_FORBIDDEN, "AccessDeniedException",
                       "Other machines get the console over HTTPS only. A proxy must use HTTPS "
                       "too, or be listed in the setting http-clients.",
                       NULL);
}

enum MHD_Result answer_console_file(struct http_exchange *exchange)
{
    scope(text_free) char *name = requested_name(exchange);

    if (exchange_needs_https(exchange))
        return answer_plain_http(exchange);
    if (strcmp(name, "manager.json") == 0)
        return answer_manager(exchange);
    for (const struct console_file *file = console_files; file->name; file++)
        if (strcmp(file->name, name) == 0)
            return answer_file(exchange, file);
    return answer_http(exchange, MHD_HTTP_NOT_FOUND, "NotFound",
                       "The console has no such file: its page is " ROOT ".", NULL);
}

bool is_browser_visit(const struct http_exchange *exchange)
{
    return strcmp(exchange->method, MHD_HTTP_METHOD_GET) == 0 &&
           strstr(header(exchange, MHD_HTTP_HEADER_ACCEPT), "text/html");
}

enum MHD_Result answer_console_redirect(struct http_exchange *exchange)
{
    return redirect(exchange, ROOT);
}
