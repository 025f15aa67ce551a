#include "server/services/events/api/targets/http_call.h"

#include <string.h>
#include <strings.h>

#include "server/api/render.h"
#include "server/base/base64.h"
#include "server/base/url.h"
#include "server/services/events/api/json/document.h"
#include "server/services/events/api/names.h"

#define UNRESERVED "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-._~"

enum { VALUE_CHARS = 2048 }; /* Event values in a URL or header are truncated to this. */

/* Return a parameter's value: what it selects in the event if it is a JSON path, or else the
 * parameter itself. The caller frees the result. */
static char *value_of(const json_t *event, const char *parameter)
{
    scope(buffer_fini) struct buffer text = {0};
    scope(document_free) json_t *found = json_path_find(event, parameter);

    if (!json_path_is_valid(parameter))
        return mem_string(text_or(parameter, ""));
    if (json_is_string(found))
        buffer_append_text(&text, json_string_value(found));
    else if (found)
        document_print(found, &text);
    return mem_format("%.*s", VALUE_CHARS, buffer_text(&text));
}

/* ---- the URL */

static void put_encoded(const char *text, struct buffer *url)
{
    for (const char *at = text_or(text, ""); *at; at++)
        if (strchr(UNRESERVED, *at))
            buffer_append(url, at, 1);
        else
            buffer_append_format(url, "%%%02X", (unsigned char)*at);
}

/* Count the "." and ".." segments, which servers resolve however they are encoded. */
static size_t count_dot_segments(const char *url)
{
    size_t count = 0;

    for (const char *at = url + strcspn(url, "/?#"); *at == '/';) {
        size_t len = strcspn(++at, "/?#");

        count += (len == 1 || len == 2) && strspn(at, ".") == len;
        at += len;
    }
    return count;
}

/* Replace each * after the host with the target's next path parameter value. */
static void put_endpoint(const char *endpoint, const Events__HttpParameters *http,
                         const json_t *event, struct buffer *url)
{
    const char *path = url_path(endpoint);
    size_t used = 0;

    for (const char *at = endpoint; *at; at++) {
        if (*at == '*' && path && at > path && used < http->n_path_parameter_values) {
            scope(text_free) char *value = value_of(event, http->path_parameter_values[used++]);

            put_encoded(value, url);
        } else {
            buffer_append(url, at, 1);
        }
    }
}

static void put_query(const char *name, const char *value, struct buffer *url)
{
    buffer_append_text(url, strchr(buffer_text(url), '?') ? "&" : "?");
    put_encoded(name, url);
    buffer_append_text(url, "=");
    put_encoded(value, url);
}

static bool has_parameter(Events__ConnectionParameter *const *list, size_t count, const char *name)
{
    for (size_t i = 0; i < count; i++)
        if (text_same(list[i]->key, name))
            return true;
    return false;
}

static void put_queries(const Events__ConnectionHttpParameters *shared,
                        const Events__HttpParameters *http, const json_t *event, struct buffer *url)
{
    Events__ConnectionParameter *const *list = shared->query_string_parameters;

    for (size_t i = 0; i < shared->n_query_string_parameters; i++)
        put_query(list[i]->key, list[i]->value, url);
    for (size_t i = 0; i < http->n_query_string_parameters; i++) {
        const Ecs__MapEntry *entry = http->query_string_parameters[i];
        scope(text_free) char *value = value_of(event, entry->value);

        if (!has_parameter(list, shared->n_query_string_parameters, entry->key))
            put_query(entry->key, value, url);
    }
}

/* ---- headers */

/* Add a header unless one with that name exists. Control characters are replaced, so a value cannot
 * end its line. */
static void add_header(struct http_call *call, const char *name, const char *value)
{
    size_t len = strlen(text_or(name, ""));
    char *line;

    for (size_t i = 0; len > 0 && i < call->n_headers; i++)
        if (strncasecmp(call->headers[i], name, len) == 0 && call->headers[i][len] == ':')
            return;
    if (len == 0)
        return;
    line = mem_format("%s: %s", name, text_or(value, ""));
    for (char *at = line; *at; at++)
        if ((unsigned char)*at < ' ' || *at == '\x7f')
            *at = ' ';
    ADD(call, headers, line);
}

static void add_authorization(struct http_call *call, const Events__AuthParameters *auth)
{
    const Events__BasicAuthParameters *basic = auth->basic_auth_parameters;
    const Events__ApiKeyAuthParameters *key = auth->api_key_auth_parameters;
    scope(buffer_fini) struct buffer value = {0};
    scope(text_free) char *login = NULL;

    if (key)
        add_header(call, key->api_key_name, key->api_key_value);
    if (!basic)
        return;
    login = mem_format("%s:%s", text_or(basic->username, ""), text_or(basic->password, ""));
    buffer_append_text(&value, "Basic ");
    base64_append((struct bytes){login, strlen(login)}, &value);
    add_header(call, "Authorization", buffer_text(&value));
}

/* The connection's parameters take precedence over the target's. */
bool http_call_build(const State__ApiDestination *destination,
                     const State__EventConnection *connection, const Events__Target *target,
                     const char *event_text, struct http_call *out)
{
    static const Events__HttpParameters no_own = EVENTS__HTTP_PARAMETERS__INIT;
    static const Events__ConnectionHttpParameters no_shared =
        EVENTS__CONNECTION_HTTP_PARAMETERS__INIT;
    const Events__AuthParameters *auth = connection->spec->auth_parameters;
    const Events__HttpParameters *own = target->http_parameters ? target->http_parameters : &no_own;
    const Events__ConnectionHttpParameters *shared =
        auth->invocation_http_parameters ? auth->invocation_http_parameters : &no_shared;
    const char *endpoint = text_or(destination->spec->invocation_endpoint, "");
    scope(document_free) json_t *event = own != &no_own ? document_parse(event_text) : NULL;

    *out = (struct http_call){0};
    put_endpoint(endpoint, own, event, &out->url);
    if (count_dot_segments(buffer_text(&out->url)) > count_dot_segments(endpoint))
        return false;
    put_queries(shared, own, event, &out->url);
    add_authorization(out, auth);
    for (size_t i = 0; i < shared->n_header_parameters; i++)
        add_header(out, shared->header_parameters[i]->key, shared->header_parameters[i]->value);
    for (size_t i = 0; i < own->n_header_parameters; i++) {
        scope(text_free) char *value = value_of(event, own->header_parameters[i]->value);

        add_header(out, own->header_parameters[i]->key, value);
    }
    add_header(out, "Content-Type", "application/json; charset=utf-8");
    add_header(out, "User-Agent", "Amazon/EventBridge/ApiDestinations");
    return true;
}

void http_call_fini(struct http_call *call)
{
    for (size_t i = 0; i < call->n_headers; i++)
        free(call->headers[i]);
    free(call->headers);
    buffer_fini(&call->url);
}
