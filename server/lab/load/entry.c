#include "server/lab/load/entry.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "server/base/mem.h"
#include "server/base/number.h"
#include "server/base/text.h"
#include "server/base/url.h"
#include "server/worker/balancer/haproxy/proxy_file.h"

enum { HTTP_PORT = 80, HTTPS_PORT = 443 };

static unsigned entry_port(const struct service_entry *entry)
{
    return ntohs(entry->address.sin_port);
}

static const char *entry_host(const struct service_entry *entry, char scratch[INET_ADDRSTRLEN])
{
    return *entry->host ? entry->host
                        : inet_ntop(AF_INET, &entry->address.sin_addr, scratch, INET_ADDRSTRLEN);
}

char *entry_address(const struct service_entry *entry)
{
    char text[INET_ADDRSTRLEN];

    return mem_format("%s:%u", inet_ntop(AF_INET, &entry->address.sin_addr, text, sizeof text),
                      entry_port(entry));
}

char *entry_url(const struct service_entry *entry)
{
    char scratch[INET_ADDRSTRLEN];

    return mem_format("%s://%s:%u%s", entry->is_tls ? "https" : "http", entry_host(entry, scratch),
                      entry_port(entry), entry->path);
}

void entry_append_headers(const struct service_entry *entry, bool with_host, struct buffer *out)
{
    char scratch[INET_ADDRSTRLEN];

    if (with_host && entry_port(entry) == (entry->is_tls ? HTTPS_PORT : HTTP_PORT))
        buffer_append_format(out, "Host: %s\r\n", entry_host(entry, scratch));
    else if (with_host)
        buffer_append_format(out, "Host: %s:%u\r\n", entry_host(entry, scratch), entry_port(entry));
    buffer_append_format(out, "%sConnection: close\r\n" PROXY_RETRIES ": ?\r\n", entry->headers);
}

/* ---- responses */

/* Return a header's value, or NULL. The caller frees the result. */
static char *copy_header(const struct response_parser *response, const char *name, const char *end)
{
    const char *value = response_parser_header(response, name);

    return value ? mem_format("%.*s%s", (int)strcspn(value, "\r"), value, end) : NULL;
}

enum entry_source entry_source_of(const struct service_entry *entry,
                                  const struct response_parser *response)
{
    scope(text_free) char *group = entry->is_http ? copy_header(response, PROXY_GROUP, " ") : NULL;

    if (group && *entry->groups && !strstr(entry->groups, group))
        return strstr(entry->siblings, group) ? ENTRY_FROM_SIBLING : ENTRY_FROM_ELSEWHERE;
    return !entry->is_http || response_parser_header(response, PROXY_RETRIES)
               ? ENTRY_FROM_SERVICE
               : ENTRY_FROM_ELSEWHERE;
}

/* ---- redirects */

static bool has_listener(const struct service_entry *entry, uint64_t port, bool is_tls)
{
    bool has = port == entry_port(entry) && is_tls == entry->is_tls;

    for (size_t i = 0; i < ENTRY_LISTENERS_MAX; i++)
        has |= entry->listeners[i].port == port && entry->listeners[i].is_tls == is_tls;
    return has;
}

/* Move to HOST[:PORT] at the start of `text`. Returns the rest, or NULL if that is elsewhere. */
static const char *follow_authority(struct service_entry *entry, const char *text, bool is_tls)
{
    char scratch[INET_ADDRSTRLEN];
    const char *host = entry_host(entry, scratch), *rest = text + strcspn(text, ":/?");
    uint64_t port = is_tls ? HTTPS_PORT : HTTP_PORT;

    if ((size_t)(rest - text) != strlen(host) || strncasecmp(text, host, strlen(host)) != 0)
        return NULL;
    if (*rest == ':')
        rest = number_scan(rest + 1, 1, UINT16_MAX, &port);
    if (!rest || (*rest && !strchr("/?", *rest)) || !has_listener(entry, port, is_tls))
        return NULL;
    entry->address.sin_port = htons((uint16_t)port);
    entry->is_tls = is_tls;
    memcpy(entry->path, "/", sizeof "/");
    return rest;
}

/* Returns the location's path, which may be relative, or NULL if it is elsewhere. */
static const char *follow_origin(struct service_entry *entry, const char *location)
{
    const char *authority = url_after_http(location);

    if (*authority)
        return follow_authority(entry, authority, text_starts_with(location, "https:"));
    if (text_starts_with(location, "//"))
        return follow_authority(entry, location + strlen("//"), entry->is_tls);
    return location[strcspn(location, ":/?")] == ':' ? NULL : location;
}

/* Dot segments are not resolved, so such a path is not followed. */
static bool follow_path(struct service_entry *entry, const char *path)
{
    size_t kept = *path == '/' ? 0 : strcspn(entry->path, "?");

    while (*path && *path != '?' && kept > 0 && entry->path[kept - 1] != '/')
        kept--;
    for (const char *at = path; *at; at++)
        if (*at <= ' ' || *at >= 0x7f)
            return false;
    return *path != '.' && (size_t)snprintf(entry->path + kept, sizeof entry->path - kept, "%s",
                                            path) < sizeof entry->path - kept;
}

bool entry_follow(struct service_entry *entry, const struct response_parser *response)
{
    scope(text_free) char *location = copy_header(response, "Location", "");
    struct service_entry next;
    const char *path;

    if (response->status / 100 != 3 || !location)
        return false;
    next = *entry;
    location[strcspn(location, "#")] = '\0';
    path = follow_origin(&next, location);
    if (!path || !follow_path(&next, path))
        return false;
    *entry = next;
    return true;
}
