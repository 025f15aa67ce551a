/*
 * Writes the files in a container's /etc that describe its network.
 */
#include <arpa/inet.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "server/base/bytes.h"
#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/model/network/cidr.h"
#include "server/model/task/host_access.h"
#include "server/model/task/short_id.h"
#include "server/model/task/task_network.h"
#include "server/worker/network/network.h"
#include "server/worker/network/network_subnet.h"
#include "storage/files/file.h"

enum {
    SHORT_ID_BYTES = 12, /* The length of Docker's hostnames. */
};

const Supervise__ContainerNetwork *network_of(const Supervise__Network *network, const char *name)
{
    for (size_t i = 0; i < network->n_containers; i++)
        if (strcmp(network->containers[i]->name, name) == 0)
            return network->containers[i];
    return NULL;
}

static bool is_host_mode(const Supervise__Network *network)
{
    return network->mode == ECS__NETWORK_MODE__VALUE__host;
}

/* Return the container's address, or NULL. */
static const char *address_of(const Supervise__Network *network,
                              const Ecs__ContainerDefinition *container)
{
    const Supervise__ContainerNetwork *own = network_of(network, container->name);

    return own && own->interface ? own->interface->address : NULL;
}

static char *machine_name(void)
{
    char name[HOST_NAME_MAX + 1] = "localhost";

    gethostname(name, sizeof name - 1);
    return mem_string(name);
}

char *network_hostname(const Supervise__Network *network, const Ecs__ContainerDefinition *container)
{
    const char *address = address_of(network, container);
    char *name;

    if (!is_host_mode(network) && container->hostname && *container->hostname)
        return mem_string(container->hostname);
    if (*network->member_name)
        return mem_string(network->member_name);
    if (is_host_mode(network))
        return machine_name();
    if (network->mode != ECS__NETWORK_MODE__VALUE__awsvpc || !address)
        return mem_string(id_suffix(network->task_id, SHORT_ID_BYTES));
    name = mem_format("ip-%s", address); /* As in EC2. */
    for (char *dot = name; (dot = strchr(dot, '.'));)
        *dot = '-';
    return name;
}

static void append_links(const Supervise__Network *network,
                         const Ecs__ContainerDefinition *container, struct buffer *out)
{
    for (size_t i = 0; i < container->n_links; i++) {
        scope(text_free) char *name = link_container(container->links[i]);
        const Supervise__ContainerNetwork *other = network_of(network, name);

        if (other && other->interface)
            buffer_append_format(out, "%s %s %s\n", other->interface->address,
                                 link_alias(container->links[i]), name);
    }
}

/* Write the gateway of a task's address to `out`, and return that, or NULL if there is none. */
static const char *gateway_of(const char *address, char out[CIDR_TEXT_BYTES])
{
    uint32_t number;

    return address && ipv4_parse(address, &number)
               ? ipv4_print(worker_net_bridge_address(number), out)
               : NULL;
}

/* In the machine's own network, its loopback address leads to it. */
static void append_extra_hosts(const Ecs__ContainerDefinition *container, const char *address,
                               struct buffer *out)
{
    char text[CIDR_TEXT_BYTES];
    const char *gateway = gateway_of(address, text);

    for (size_t i = 0; i < container->n_extra_hosts; i++) {
        const Ecs__HostEntry *entry = container->extra_hosts[i];
        const char *target = entry->ip_address;

        if (text_equals(target, HOST_GATEWAY))
            target = gateway ? gateway : "127.0.0.1";
        if (target && entry->hostname)
            buffer_append_format(out, "%s %s\n", target, entry->hostname);
    }
}

static bool is_extra_host(const Ecs__ContainerDefinition *container, const char *name)
{
    for (size_t i = 0; i < container->n_extra_hosts; i++)
        if (text_equals(container->extra_hosts[i]->hostname, name))
            return true;
    return false;
}

/* A program cannot listen at a virtual address. A standalone task of the same definition is not the
 * service, and may be its client. */
static void append_container_names(const Supervise__Network *network,
                                   const Ecs__ContainerDefinition *container, const char *hostname,
                                   struct buffer *out)
{
    const char *address = address_of(network, container);

    for (size_t i = 0; network->is_of_service && address && i < network->n_container_names; i++) {
        const char *name = network->container_names[i];

        if (strcasecmp(name, hostname) != 0 && !is_extra_host(container, name))
            buffer_append_format(out, "%s %s\n", address, name);
    }
}

char *network_hosts(const Supervise__Network *network, const Ecs__ContainerDefinition *container)
{
    const Supervise__ContainerNetwork *own = network_of(network, container->name);
    scope(text_free) char *name = network_hostname(network, container);
    const char *address = address_of(network, container);
    scope(buffer_fini) struct buffer out = {0};

    if (is_host_mode(network))
        (void)file_read("/etc/hosts", SIZE_MAX, &out);
    else
        buffer_append_text(&out, "127.0.0.1 localhost\n"
                                 "::1 localhost ip6-localhost ip6-loopback\n");
    if (out.len > 0 && out.base[out.len - 1] != '\n')
        buffer_append_text(&out, "\n");
    if (!is_host_mode(network) || *network->member_name)
        buffer_append_format(&out, "%s %s\n", address ? address : "127.0.1.1", name);
    if (own && own->interface && *own->interface->ipv6_address)
        buffer_append_format(&out, "%s %s\n", own->interface->ipv6_address, name);
    append_links(network, container, &out);
    append_extra_hosts(container, address, &out);
    append_container_names(network, container, name, &out);
    return mem_string(buffer_text(&out));
}

/* ---- DNS servers */

static bool is_loopback_server(const char *line)
{
    char address[64];

    return sscanf(line, "nameserver %63s", address) == 1 &&
           (text_starts_with(address, "127.") || !strcmp(address, "::1"));
}

char *network_local_dns_server(void)
{
    scope(file_fclose) FILE *file = fopen("/etc/resolv.conf", "re");
    char line[1024], address[INET_ADDRSTRLEN], *found = NULL;

    while (file && !found && fgets(line, sizeof line, file))
        if (sscanf(line, "nameserver %15s", address) == 1 && text_starts_with(address, "127."))
            found = mem_string(address);
    return found;
}

/* Copy a resolv.conf. With `own_loopback`, omit servers on loopback addresses, which only the host
 * can reach. Return whether any DNS server is left. */
static bool append_servers(const char *path, bool own_loopback, struct buffer *out)
{
    scope(file_fclose) FILE *file = fopen(path, "re");
    bool found = false;
    char line[1024];

    while (file && fgets(line, sizeof line, file)) {
        if (*line == '#' || *line == ';' || (own_loopback && is_loopback_server(line)))
            continue;
        found = found || text_starts_with(line, "nameserver");
        buffer_append_text(out, line);
    }
    if (out->len > 0 && !text_ends_with(buffer_text(out), "\n"))
        buffer_append_text(out, "\n");
    return found;
}

static void append_gateway(const char *address, struct buffer *out)
{
    char text[CIDR_TEXT_BYTES];

    if (gateway_of(address, text))
        buffer_append_format(out, "nameserver %s\n", text);
}

/* Add the bridge's address, which is redirected to the host's DNS server (network_rules.c). */
static void append_bridge(const char *address, struct buffer *out)
{
    scope(text_free) char *server = network_local_dns_server();

    if (server)
        append_gateway(address, out);
}

/* Use the worker's DNS server, with the host's search domains and options. It must be the only
 * server: musl queries all at once, and would believe another server's answer that a cluster name
 * does not exist. */
static void append_worker_dns(const char *address, struct buffer *out)
{
    scope(file_fclose) FILE *file = fopen("/etc/resolv.conf", "re");
    char line[1024];

    append_gateway(address, out);
    while (file && fgets(line, sizeof line, file))
        if (*line != '#' && *line != ';' && !text_starts_with(line, "nameserver"))
            buffer_append_format(out, "%.*s\n", (int)strcspn(line, "\n"), line);
}

/* Use the host's DNS servers. systemd-resolved listens on a loopback address and answers only local
 * clients there, but its own file lists its upstream servers. */
static void append_host_dns(bool own_loopback, const char *address, struct buffer *out)
{
    scope(buffer_fini) struct buffer resolved = {0};

    if (append_servers("/etc/resolv.conf", own_loopback, out))
        return;
    if (append_servers("/run/systemd/resolve/resolv.conf", own_loopback, &resolved)) {
        buffer_clear(out);
        buffer_append(out, resolved.base, resolved.len);
    } else {
        append_bridge(address, out);
    }
}

char *network_resolv_conf(const Supervise__Network *network,
                          const Ecs__ContainerDefinition *container)
{
    scope(buffer_fini) struct buffer out = {0};
    const char *address = address_of(network, container);

    if (!container->n_dns_servers && network->resolves && address)
        append_worker_dns(address, &out);
    else if (!container->n_dns_servers)
        append_host_dns(!is_host_mode(network), address, &out);
    for (size_t i = 0; i < container->n_dns_servers; i++)
        buffer_append_format(&out, "nameserver %s\n", container->dns_servers[i]);
    if (container->n_dns_search_domains)
        buffer_append_text(&out, "search");
    for (size_t i = 0; i < container->n_dns_search_domains; i++)
        buffer_append_format(&out, " %s", container->dns_search_domains[i]);
    if (container->n_dns_search_domains)
        buffer_append_text(&out, "\n");
    return mem_string(buffer_text(&out));
}
