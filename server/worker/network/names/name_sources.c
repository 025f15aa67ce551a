#include "server/worker/network/names/name_sources.h"
#include "server/worker/network/virtual/virtual_rules.h"

#include <arpa/nameser.h>
#include <netdb.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "proto/codec/message.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/worker/network/names/member_names.h"
#include "server/worker/supervisor/message_file.h"
#include "storage/files/file.h"

enum { LINE_BYTES = 1024 };

static const char domains_name[] = "domains";

struct watched_file {
    char *path;
    struct stat last_stat; /* Zeroed if the file did not exist. */
};

struct name_sources {
    char *dir;
    struct watched_file domains_file, resolv_conf;
    Network__Layout *layout; /* Only its domains and names are set. NULL if there are none. */
    struct upstreams upstreams;
    char search[LINE_BYTES]; /* The host's search domains, separated by white space. */
};

static bool has_changed(struct watched_file *file)
{
    const struct stat before = file->last_stat, *now = &file->last_stat;

    if (stat(file->path, &file->last_stat) < 0)
        file->last_stat = (struct stat){0};
    return now->st_dev != before.st_dev || now->st_ino != before.st_ino ||
           now->st_size != before.st_size || now->st_ctim.tv_sec != before.st_ctim.tv_sec ||
           now->st_ctim.tv_nsec != before.st_ctim.tv_nsec;
}

/* ---- the cluster's domains */

/* The caller frees *out, which is NULL if there are no domains. */
static int read_domains(const char *dir, Network__Layout **out)
{
    ProtobufCMessage *message = NULL;
    int r = message_file_read(dir, domains_name, &network__layout__descriptor, &message);

    if (r >= 0)
        *out = (Network__Layout *)message;
    return r < 0 ? err_up(r) : 0;
}

static void reload_domains(struct name_sources *sources)
{
    Network__Layout *before = sources->layout;

    if (!has_changed(&sources->domains_file))
        return;
    if (read_domains(sources->dir, &sources->layout) == 0)
        message_free((ProtobufCMessage *)before);
    else
        sources->domains_file.last_stat = (struct stat){0}; /* The next query tries again. */
}

static bool has_domain_of(const Network__Layout *layout, const struct dns_query *query,
                          const char *vpc_id)
{
    for (size_t i = 0; i < layout->n_domains; i++)
        if (dns_query_is_in(query, layout->domains[i]))
            return true;
    for (size_t i = 0; i < layout->n_vpc_domains; i++)
        if ((!vpc_id || strcmp(vpc_id, layout->vpc_domains[i]->vpc_id) == 0) &&
            dns_query_is_in(query, layout->vpc_domains[i]->name))
            return true;
    return false;
}

bool name_sources_is_ours(struct name_sources *sources, const struct dns_query *query,
                          const char *vpc_id)
{
    reload_domains(sources);
    return sources->layout && has_domain_of(sources->layout, query, vpc_id);
}

/* Return the greater of `len` and the length of the domain, if that has the name. */
static size_t longer_match(size_t len, const struct dns_query *query, const char *domain)
{
    return strlen(domain) > len && dns_query_is_in(query, domain) ? strlen(domain) : len;
}

bool name_sources_is_foreign(const struct name_sources *sources, const struct dns_query *query,
                             const char *vpc_id)
{
    const Network__Layout *layout = sources->layout;
    size_t own_len = 0, foreign_len = 0;

    for (size_t i = 0; i < layout->n_domains; i++)
        own_len = longer_match(own_len, query, layout->domains[i]);
    for (size_t i = 0; vpc_id && i < layout->n_vpc_domains; i++) {
        size_t *len = text_equals(vpc_id, layout->vpc_domains[i]->vpc_id) ? &own_len : &foreign_len;

        *len = longer_match(*len, query, layout->vpc_domains[i]->name);
    }
    return foreign_len > own_len;
}

bool name_sources_is_hosted(const struct name_sources *sources, const struct dns_query *query,
                            const char *vpc_id)
{
    for (size_t i = 0; sources->layout && i < sources->layout->n_hosted_zones; i++) {
        const Network__HostedZone *zone = sources->layout->hosted_zones[i];

        if (dns_query_is_in(query, zone->name) &&
            (!vpc_id || zone->n_vpc_ids == 0 ||
             text_in_array(vpc_id, zone->vpc_ids, zone->n_vpc_ids)))
            return true;
    }
    return false;
}

uint32_t name_sources_find_virtual(const struct name_sources *sources,
                                   const struct dns_query *query)
{
    const Network__Layout *layout = sources->layout;

    if (query->type != ns_t_a && query->type != ns_t_aaaa)
        return 0;
    for (size_t i = 0; i < layout->n_virtual_services; i++)
        if (dns_query_is_for(query, layout->virtual_services[i]->name))
            return layout->virtual_services[i]->address;
    return 0;
}

static bool has_container_name(const Network__VirtualService *service,
                               const struct dns_query *query)
{
    for (size_t i = 0; i < service->n_container_names; i++)
        if (dns_query_is_for(query, service->container_names[i]))
            return true;
    return false;
}

uint32_t name_sources_find_container(const struct name_sources *sources,
                                     const struct name_request *request)
{
    const struct dns_query *query = &request->query;
    uint32_t found = 0;

    if (!sources->layout || !request->attachment ||
        (query->type != ns_t_a && query->type != ns_t_aaaa))
        return 0;
    for (size_t i = 0; i < sources->layout->n_virtual_services; i++) {
        const Network__VirtualService *service = sources->layout->virtual_services[i];
        const char *dot = strchr(service->name, '.');

        if (!has_container_name(service, query) ||
            !virtual_service_shares_group(service, request->attachment))
            continue;
        if (dot && text_equals(request->search_domain, dot + 1))
            return service->address;
        found = found ? found : service->address;
    }
    return found;
}

int name_sources_save(const char *dir, const Network__Layout *layout)
{
    Network__Layout domains = NETWORK__LAYOUT__INIT, *saved = NULL;
    bool is_saved;

    domains.domains = layout->domains;
    domains.n_domains = layout->n_domains;
    domains.vpc_domains = layout->vpc_domains;
    domains.n_vpc_domains = layout->n_vpc_domains;
    domains.hosted_zones = layout->hosted_zones;
    domains.n_hosted_zones = layout->n_hosted_zones;
    domains.member_names = layout->member_names;
    domains.n_member_names = layout->n_member_names;
    domains.virtual_services = layout->virtual_services;
    domains.n_virtual_services = layout->n_virtual_services;
    is_saved =
        read_domains(dir, &saved) == 0 && saved && message_equals(&saved->base, &domains.base);
    message_free((ProtobufCMessage *)saved);
    return is_saved ? 0 : err_up(message_file_write(dir, domains_name, &domains.base));
}

/* ---- the host's servers */

static void add_upstream(struct upstreams *upstreams, const char *host)
{
    const struct addrinfo hints = {.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV,
                                   .ai_socktype = SOCK_DGRAM};
    struct addrinfo *found;

    if (upstreams->count == MAX_UPSTREAMS || getaddrinfo(host, "53", &hints, &found) != 0)
        return;
    memcpy(&upstreams->list[upstreams->count++].address, found->ai_addr, found->ai_addrlen);
    freeaddrinfo(found);
}

/* As resolv.conf(5) specifies, the last `search` or `domain` line counts, and the local server is
 * used if none is listed. */
static void reload_resolv_conf(struct name_sources *sources)
{
    scope(file_fclose) FILE *file = NULL;
    char line[LINE_BYTES], host[64];

    if (!has_changed(&sources->resolv_conf) && sources->upstreams.count > 0)
        return;
    file = fopen(sources->resolv_conf.path, "re");
    sources->upstreams = (struct upstreams){0};
    sources->search[0] = '\0';
    while (file && fgets(line, sizeof line, file))
        if (sscanf(line, "nameserver %63[^ \t\r\n#;]", host) == 1)
            add_upstream(&sources->upstreams, host);
        else if (text_starts_with(line, "search") || text_starts_with(line, "domain"))
            snprintf(sources->search, sizeof sources->search, "%s", line + strcspn(line, " \t"));
    if (!file) /* If the file exists, the next query tries again. */
        sources->resolv_conf.last_stat = (struct stat){0};
    if (sources->upstreams.count == 0)
        add_upstream(&sources->upstreams, "127.0.0.1");
}

struct upstreams *name_sources_upstreams(struct name_sources *sources)
{
    reload_resolv_conf(sources);
    return &sources->upstreams;
}

/* ---- members */

static bool is_short_name(struct name_sources *sources, const struct dns_query *query)
{
    char search[LINE_BYTES], *rest = search;

    reload_resolv_conf(sources);
    memcpy(search, sources->search, sizeof search);
    for (const char *domain; (domain = strsep(&rest, " \t\r\n"));)
        if (dns_query_is_host_in(query, domain))
            return true;
    return dns_query_is_host_in(query, "");
}

const char *name_sources_find_member(struct name_sources *sources, const struct dns_query *query,
                                     const char *cluster)
{
    const char *address;

    reload_domains(sources);
    address = sources->layout ? member_names_find(sources->layout, query, cluster) : NULL;
    return address && is_short_name(sources, query) ? address : NULL;
}

/* ---- life */

struct name_sources *name_sources_new(const char *dir, const char *resolv_conf)
{
    struct name_sources *sources = mem_new(struct name_sources);

    sources->dir = mem_string(dir);
    sources->domains_file.path = mem_format("%s/%s", dir, domains_name);
    sources->resolv_conf.path = mem_string(resolv_conf);
    return sources;
}

void name_sources_free(struct name_sources *sources)
{
    if (!sources)
        return;
    message_free((ProtobufCMessage *)sources->layout);
    free(sources->domains_file.path);
    free(sources->resolv_conf.path);
    free(sources->dir);
    free(sources);
}
