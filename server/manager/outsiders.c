#include "server/manager/outsiders.h"

#include <netinet/in.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/bytes.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/base/text.h"
#include "server/manager/manager_options.h"
#include "server/manager/settings/sync.h"

enum { CLIENTS_MAX = 64, WHO_BYTES = 128 };

static const struct use {
    const char *setting, *check, *action, *alternative;
} uses[OUTSIDER_USES] = {
    [OUTSIDER_HTTP] = {"http-clients", "https", "call the API over plain HTTP",
                       "Move it to HTTPS (docs/guides/remote.md)"},
    [OUTSIDER_METRICS] = {"metrics-clients", "access", "read /metrics without a key",
                          "Give it a key (docs/guides/monitoring.md)"},
    [OUTSIDER_DNS] = {"dns-clients", "access", "resolve private names", "Stop that"},
};

struct client {
    char address[CIDR_TEXT_BYTES];
    char who[WHO_BYTES];
};

struct clients {
    struct client items[CLIENTS_MAX];
    size_t count;
    bool has_more;
};

struct outsiders {
    const struct settings_sync *settings;
    pthread_mutex_t lock; /* Guards `seen`. */
    struct clients seen[OUTSIDER_USES];
};

struct outsiders *outsiders_new(const struct settings_sync *settings)
{
    struct outsiders *outsiders = mem_new(struct outsiders);

    outsiders->settings = settings;
    must_succeed(pthread_mutex_init(&outsiders->lock, NULL));
    return outsiders;
}

void outsiders_free(struct outsiders *outsiders)
{
    if (outsiders)
        pthread_mutex_destroy(&outsiders->lock);
    free(outsiders);
}

/* ---- addresses and lists */

struct cidr outsider_address(const struct sockaddr *client)
{
    const struct in6_addr *ipv6 = &((const struct sockaddr_in6 *)client)->sin6_addr;
    struct cidr address = {.prefix = 32};

    if (client->sa_family == AF_INET) {
        memcpy(address.bytes, &((const struct sockaddr_in *)client)->sin_addr, 4);
    } else if (IN6_IS_ADDR_V4MAPPED(ipv6)) {
        memcpy(address.bytes, ipv6->s6_addr + 12, 4);
    } else {
        address = (struct cidr){.is_ipv6 = true, .prefix = 128};
        memcpy(address.bytes, ipv6, sizeof *ipv6);
    }
    return address;
}

/* Parse the first item of a list, and advance *list to the next one, or to NULL. Return false at
 * the end, and without advancing at an invalid item. */
static bool next_block(const char **list, struct cidr *out)
{
    char item[CIDR_TEXT_BYTES];
    size_t len = *list ? strcspn(*list, ",") : sizeof item;

    if (len >= sizeof item)
        return false;
    snprintf(item, sizeof item, "%.*s", (int)len, *list);
    if (!cidr_of_address(item, out) && !cidr_parse(item, out))
        return false;
    *list = (*list)[len] ? *list + len + 1 : NULL;
    return true;
}

bool outsider_list_is_valid(const char *list)
{
    struct cidr block;

    while (next_block(&list, &block))
        ;
    return !list;
}

static bool list_covers(const char *list, const struct cidr *inner)
{
    struct cidr block;

    while (next_block(&list, &block))
        if (cidr_covers(&block, inner))
            return true;
    return false;
}

static const char *list_of(const struct manager_options *options, enum outsider_use use)
{
    return use == OUTSIDER_HTTP      ? options->http_clients
           : use == OUTSIDER_METRICS ? options->metrics_clients
                                     : options->dns_clients;
}

/* ---- decisions */

bool outsiders_admit(const struct outsiders *outsiders, enum outsider_use use,
                     const struct sockaddr *client)
{
    const struct cidr address = outsider_address(client);
    const struct manager_options *options;

    if (!outsiders)
        return false;
    options = settings_sync_options(outsiders->settings);
    if (use == OUTSIDER_HTTP ? !options->https_only : options->any_key || options->awaits_level)
        return true;
    return list_covers(list_of(options, use), &address);
}

static bool will_be_refused(const struct manager_options *options, enum outsider_use use,
                            const struct cidr *address)
{
    return options->awaits_level && !options->any_key &&
           !(use == OUTSIDER_HTTP && manager_options_is_set(options, "https-only")) &&
           !list_covers(list_of(options, use), address);
}

static void add_client(struct clients *clients, const struct client *client)
{
    for (size_t i = 0; i < clients->count; i++)
        if (text_equals(clients->items[i].address, client->address) &&
            text_equals(clients->items[i].who, client->who))
            return;
    if (clients->count < CLIENTS_MAX)
        clients->items[clients->count++] = *client;
    else
        clients->has_more = true;
}

void outsiders_record(struct outsiders *outsiders, enum outsider_use use,
                      const struct sockaddr *client, const char *who)
{
    const struct cidr address = outsider_address(client);
    struct client seen;

    if (!will_be_refused(settings_sync_options(outsiders->settings), use, &address))
        return;
    cidr_print(&address, seen.address);
    seen.address[strcspn(seen.address, "/")] = '\0';
    snprintf(seen.who, sizeof seen.who, "%s", who);
    pthread_mutex_lock(&outsiders->lock);
    add_client(&outsiders->seen[use], &seen);
    pthread_mutex_unlock(&outsiders->lock);
}

/* ---- the doctor */

/* Remove the clients that a setting has admitted since. */
static void drop_admitted(struct clients *clients, const struct manager_options *options,
                          enum outsider_use use)
{
    size_t kept = 0;
    struct cidr address;

    for (size_t i = 0; i < clients->count; i++)
        if (cidr_of_address(clients->items[i].address, &address) &&
            will_be_refused(options, use, &address))
            clients->items[kept++] = clients->items[i];
    clients->count = kept;
    clients->has_more &= kept == CLIENTS_MAX;
}

/* Return `list`, which may be NULL, with the clients added. The caller frees the result. */
static char *list_with(const char *list, const struct clients *clients)
{
    scope(buffer_fini) struct buffer all = {0};
    struct cidr address;

    buffer_append_text(&all, list ?: "");
    for (const struct client *at = clients->items; at < clients->items + clients->count; at++)
        if (cidr_of_address(at->address, &address) && !list_covers(buffer_text(&all), &address))
            buffer_append_format(&all, "%s%s", all.len ? "," : "", at->address);
    return mem_string(buffer_text(&all));
}

static void report_clients(const struct use *use, const char *list, const struct clients *clients,
                           Operator__Inspection *inspection)
{
    scope(text_free) char *all = list_with(list, clients);
    scope(text_free) char *fix = mem_format("%s, or keep it with `cais settings set %s=%s`.",
                                            use->alternative, use->setting, all);
    const struct finding_kind kind = {SEVERITY_RISK, "upgrade", fix};

    for (const struct client *at = clients->items; at < clients->items + clients->count; at++)
        inspection_add(inspection, &kind, NULL,
                       "after the upgrade, its client %s%s needs the setting %s to %s", at->address,
                       at->who, use->setting, use->action);
    if (clients->has_more)
        inspection_add(inspection, &kind, NULL, "more than %d clients %s", CLIENTS_MAX,
                       use->action);
}

static void report_open_list(const struct use *use, const char *list,
                             Operator__Inspection *inspection)
{
    scope(text_free) char *fix = mem_format(
        "List only the clients that need that, or run `cais settings unset %s`.", use->setting);

    if (list_covers(list, &(struct cidr){0}) || list_covers(list, &(struct cidr){.is_ipv6 = true}))
        inspection_add(inspection, &(struct finding_kind){SEVERITY_PROBLEM, use->check, fix}, NULL,
                       "the setting %s lets anyone %s", use->setting, use->action);
}

void outsiders_inspect(struct outsiders *outsiders, Operator__Inspection *inspection)
{
    const struct manager_options *options = settings_sync_options(outsiders->settings);

    for (enum outsider_use use = 0; use < OUTSIDER_USES; use++) {
        struct clients clients;

        pthread_mutex_lock(&outsiders->lock);
        drop_admitted(&outsiders->seen[use], options, use);
        clients = outsiders->seen[use];
        pthread_mutex_unlock(&outsiders->lock);
        report_clients(&uses[use], list_of(options, use), &clients, inspection);
        report_open_list(&uses[use], list_of(options, use), inspection);
    }
}
