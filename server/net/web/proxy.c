#include "server/net/web/proxy.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/base/text.h"
#include "server/base/url.h"
#include "server/model/network/cidr.h"

#define NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._"
#define MARKER_VARIABLE "CAIS_PROXY_IS_EXPORTED"
#define SEPARATORS      ", "

/* Go's programs use no proxy for these, whatever no_proxy has. */
#define THIS_MACHINE "localhost,127.0.0.0/8,::1"

/* Tasks, load balancers and most clusters' machines have such addresses and names. */
#define PRIVATE                                                                                    \
    "0.0.0.0/8,10.0.0.0/8,100.64.0.0/10,169.254.0.0/16,172.16.0.0/12,192.168.0.0/16,fc00::/7,"     \
    "fe80::/10,.internal,.local"

/* ---- URLs */

/* Accept every form in which a resolver takes a host for an address, such as "127.1". */
static bool parse_address(const char *host, struct cidr *out)
{
    char text[INET_ADDRSTRLEN];
    struct in6_addr ipv6;
    struct in_addr ipv4;

    if (inet_pton(AF_INET6, host, &ipv6) == 1 && IN6_IS_ADDR_V4MAPPED(&ipv6))
        host = inet_ntop(AF_INET, &ipv6.s6_addr[sizeof ipv6 - sizeof ipv4], text, sizeof text);
    else if (inet_aton(host, &ipv4))
        host = inet_ntop(AF_INET, &ipv4, text, sizeof text);
    return cidr_of_address(host, out);
}

/* ---- lists of hosts */

static bool parse_network(const char *entry, struct cidr *out)
{
    return cidr_parse(entry, out) || cidr_of_address(entry, out);
}

/* "example.com" matches itself and its subdomains; ".example.com" and "*.example.com" only the
 * latter. */
static bool is_in_domain(const char *host, const char *domain)
{
    size_t host_len = strlen(host), len;

    domain += text_starts_with(domain, "*.");
    len = strlen(domain);
    return len > 0 && host_len >= len && strcasecmp(host + host_len - len, domain) == 0 &&
           (*domain == '.' || host_len == len || host[host_len - len - 1] == '.');
}

static bool entry_matches(const char *entry, const struct url_target *target)
{
    struct url_target listed = url_target_of(entry);
    struct cidr address, network;
    bool is_address = parse_address(target->host, &address);

    if (text_equals(entry, "*"))
        return true;
    if (parse_network(entry, &network))
        return is_address && cidr_covers(&network, &address);
    if (listed.port && listed.port != target->port)
        return false;
    if (is_address)
        return cidr_of_address(listed.host, &network) && cidr_covers(&network, &address);
    return is_in_domain(target->host, listed.host);
}

/* Return the next entry of a list and advance *list, or return NULL. The caller frees it. */
static char *next_entry(const char **list)
{
    const char *entry = *list + strspn(*list, SEPARATORS);
    size_t len = strcspn(entry, SEPARATORS);

    *list = entry + len;
    return len > 0 ? mem_format("%.*s", (int)len, entry) : NULL;
}

static bool is_listed(const char *list, const struct url_target *target)
{
    for (;;) {
        scope(text_free) char *entry = next_entry(&list);

        if (!entry || entry_matches(entry, target))
            return entry != NULL;
    }
}

/* ---- choosing */

/* Return the first of two variables that is not empty, or "". */
static const char *either_variable(const char *first, const char *second)
{
    const char *value = getenv(first);

    if (!value || !*value)
        value = getenv(second);
    return value ? value : "";
}

const char *proxy_of_environment(const char *url)
{
    struct url_target target = url_target_of(url);

    if (text_ends_with(target.host, "."))
        target.host[strlen(target.host) - 1] = '\0';
    if (is_listed(THIS_MACHINE, &target) ||
        is_listed(either_variable("NO_PROXY", "no_proxy"), &target))
        return "";
    return text_starts_with(url, "http:") ? either_variable("HTTP_PROXY", "http_proxy")
                                          : either_variable("HTTPS_PROXY", "https_proxy");
}

bool proxy_is_exported(void)
{
    return getenv(MARKER_VARIABLE) != NULL;
}

const char *proxy_for(const char *url)
{
    return proxy_is_exported() ? proxy_of_environment(url) : "";
}

/* ---- the settings */

static bool is_host(const char *text)
{
    struct cidr address;

    return (*text && !text[strspn(text, NAME_CHARACTERS)]) || cidr_of_address(text, &address);
}

/* Programs disagree about where a login with other characters ends, and some then quote the whole
 * URL in an error message. */
static bool is_login_encoded(const char *authority)
{
    const char *end = strrchr(authority, '@');

    return !end || authority + strspn(authority, NAME_CHARACTERS "~!$&'()*+,;=:%") == end;
}

static bool is_proxy_url(const char *url)
{
    struct url_target target = url_target_of(url);
    scope(text_free) char *port = mem_format(":%u", target.port);
    scope(text_free) char *port_and_slash = mem_format("%s/", port);

    return text_starts_with(url, "http://") && is_login_encoded(url_after_http(url)) &&
           !strpbrk(url, " \t\r\n") && is_host(target.host) && target.port > 0 &&
           (text_ends_with(url, port) || text_ends_with(url, port_and_slash));
}

static bool is_entry(const char *entry)
{
    struct url_target target = url_target_of(entry + text_starts_with(entry, "*."));
    struct cidr network;

    return parse_network(entry, &network) || (!strpbrk(entry, "/@?#") && is_host(target.host) &&
                                              (target.port > 0 || !strchr(entry, ':')));
}

char *proxy_options_check(const struct proxy_options *options)
{
    const char *list = options->direct ? options->direct : "";

    /* The message omits the value, which may have a password. */
    if (options->url && *options->url && !is_proxy_url(options->url))
        return mem_string("--outgoing-proxy must be http://[USER:PASSWORD@]HOST:PORT, with "
                          "special characters in the login percent-encoded");
    for (;;) {
        scope(text_free) char *entry = next_entry(&list);

        if (!entry)
            return NULL;
        if (!is_entry(entry))
            return mem_format("--no-proxy: \"%s\" is not a domain, an address or a network", entry);
    }
}

static void append_entries(struct buffer *out, const char *list)
{
    for (char *entry; (entry = next_entry(&list)); free(entry))
        buffer_append_format(out, ",%s", entry);
}

/* Set a variable, or remove it if `value` is NULL. */
static void set_variable(const char *name, const char *value)
{
    must_do((value ? setenv(name, value, 1) : unsetenv(name)) == 0);
}

static void set_variables(const char *url, const char *direct)
{
    set_variable("HTTP_PROXY", url);
    set_variable("http_proxy", url);
    set_variable("HTTPS_PROXY", url);
    set_variable("https_proxy", url);
    set_variable("NO_PROXY", direct);
    set_variable("no_proxy", direct);
    set_variable(MARKER_VARIABLE, url ? "1" : NULL);
}

void proxy_export(const struct proxy_options *options, const char *const *own_hosts,
                  size_t own_host_count)
{
    scope(buffer_fini) struct buffer direct = {0};
    struct cidr address;

    if (!options->url || !*options->url) {
        if (proxy_is_exported()) /* A manager that restarts itself has inherited them. */
            set_variables(NULL, NULL);
        return;
    }
    buffer_append_text(&direct, THIS_MACHINE "," PRIVATE);
    append_entries(&direct, options->direct ? options->direct : "");
    for (size_t i = 0; i < own_host_count; i++) {
        const char *host = own_hosts[i] ? own_hosts[i] : "";
        struct url_target target = url_target_of(host);

        append_entries(&direct, cidr_of_address(host, &address) ? host : target.host);
    }
    set_variables(options->url, buffer_text(&direct));
}
