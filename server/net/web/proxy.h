/*
 * Chooses the operator's HTTP proxy for outgoing requests (docs/reference/outgoing-proxies.md).
 *
 * proxy_export() stores the settings in this process's environment, as https_proxy, no_proxy and
 * their relatives. So skopeo, restic, rclone and acme-tiny inherit them, and this module matches
 * no_proxy as the first three do. Variables that the process was started with apply only to those
 * programs, unless a caller uses proxy_of_environment().
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct proxy_options {
    const char *url;    /* --outgoing-proxy; NULL or "": none. */
    const char *direct; /* --no-proxy; may be NULL. */
};

/* The rows of a flag table (server/system/flags.h) for the member `proxy` of `options`. */
/* clang-format off */
#define PROXY_FLAGS(options)                                                                       \
    {"outgoing-proxy", "URL",                                                                      \
     "send requests to other servers through this proxy: http://[USER:PASSWORD@]HOST:PORT",        \
     FLAG_FIELD(options, proxy.url)},                                                              \
    {"no-proxy", "HOST,...",                                                                       \
     "with --outgoing-proxy: domains, addresses and networks to reach directly, besides private "  \
     "addresses; separated by commas",                                                             \
     FLAG_FIELD(options, proxy.direct)}
/* clang-format on */

/* Return what is wrong with the options, or NULL. The caller frees the result. */
char *proxy_options_check(const struct proxy_options *options);

/* Apply valid options to this process and its children. `own_hosts` are machines of the cluster, as
 * HOST, HOST:PORT or NULL, which are reached directly. Call this before any thread starts. */
void proxy_export(const struct proxy_options *options, const char *const *own_hosts,
                  size_t own_host_count);

/* Return whether this process or a parent has exported a proxy. */
bool proxy_is_exported(void);

/* Return the exported proxy's URL, or "" if a request for `url` goes directly. The result points
 * into the environment. */
const char *proxy_for(const char *url);

/* Like proxy_for(), but use the environment's variables whoever set them. */
const char *proxy_of_environment(const char *url);
