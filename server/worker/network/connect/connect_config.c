#include "server/worker/network/connect/connect_config.h"

#include <arpa/inet.h>
#include <inttypes.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/model/task/cluster_policies.h"
#include "server/model/task/service_connect.h"
#include "server/worker/balancer/haproxy/proxy_fallback.h"
#include "server/worker/balancer/haproxy/proxy_file.h"

#define NET      "127.0.255."
#define NET_BITS 0x7f00ff00u

/* An abstract socket, which belongs to the task's network namespace. */
#define FALLBACK_ADDRESS "abns@cais-connect-"

enum {
    SLOTS = CONNECT_TARGETS_MAX + 8, /* HAProxy adds new targets before it removes old ones. */
    FOREVER_S = 2000000,             /* HAProxy counts milliseconds in 31 bits. */
    DESCRIPTORS = 32768,
};

_Static_assert(CONNECT_ENDPOINTS_MAX < 254, "endpoints have the addresses before .254");

bool connect_is_wanted(const Worker__Assignment *assignment)
{
    return assignment && assignment->connect && assignment->connect->n_endpoints > 0;
}

static bool is_name(const char *text)
{
    static const char allowed[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.";

    return *text && strspn(text, allowed) == strlen(text);
}

bool connect_is_valid(const Worker__Connect *connect)
{
    bool is_valid = connect->n_endpoints <= CONNECT_ENDPOINTS_MAX;

    for (size_t i = 0; i < connect->n_endpoints && is_valid; i++) {
        const State__Endpoint *endpoint = connect->endpoints[i];

        is_valid = is_name(endpoint->dns_name) && is_name(endpoint->discovery_name) &&
                   endpoint->port > 0 && endpoint->port <= UINT16_MAX;
    }
    return is_valid;
}

struct sockaddr_in connect_listener(size_t endpoint_index)
{
    return (struct sockaddr_in){.sin_family = AF_INET,
                                .sin_port = htons(CONNECT_PORT),
                                .sin_addr = {htonl(NET_BITS + (uint32_t)endpoint_index + 1)}};
}

/* ---- names and rules */

/* Return the index of the first endpoint with this name, and with this port unless that is 0.
 * Return the endpoint count if there is none. */
static size_t find(const Worker__Connect *connect, const char *name, uint32_t port)
{
    size_t at = 0;

    while (at < connect->n_endpoints && (strcasecmp(connect->endpoints[at]->dns_name, name) != 0 ||
                                         (port && connect->endpoints[at]->port != port)))
        at++;
    return at;
}

void connect_write_hosts(const Worker__Connect *connect, struct buffer *out)
{
    for (size_t i = 0; i < connect->n_endpoints; i++) {
        const State__Endpoint *endpoint = connect->endpoints[i];
        size_t first = find(connect, endpoint->dns_name, 0);

        if (first == i)
            buffer_append_format(out, NET "%zu %s\n", first + 1, endpoint->dns_name);
        if (endpoint->is_default_name &&
            find(connect, endpoint->discovery_name, 0) == connect->n_endpoints)
            buffer_append_format(out, NET "%zu %s\n", first + 1, endpoint->discovery_name);
    }
}

/* Other ports on these addresses are refused, because they would reach the task's own listeners. */
void connect_write_rules(const Worker__Connect *connect, struct buffer *out)
{
    buffer_append_format(
        out,
        "table ip " CONNECT_TABLE " {\n"
        "  map aliases { type ipv4_addr . inet_service : ipv4_addr . inet_service; }\n"
        "  chain aliases {\n"
        "    type nat hook output priority -100\n"
        "    dnat ip to ip daddr . tcp dport map @aliases\n"
        "  }\n"
        "  chain others {\n"
        "    type filter hook output priority 0\n"
        "    ip daddr " NET "0/24 tcp dport != %d ct state new reject with tcp reset\n"
        "  }\n"
        "}\n",
        CONNECT_PORT);
    for (size_t i = 0; i < connect->n_endpoints; i++) {
        const State__Endpoint *endpoint = connect->endpoints[i];

        if (find(connect, endpoint->dns_name, endpoint->port) == i)
            buffer_append_format(
                out,
                "add element ip " CONNECT_TABLE " aliases { " NET "%zu . %u : " NET "%zu . %d }\n",
                find(connect, endpoint->dns_name, 0) + 1, endpoint->port, i + 1, CONNECT_PORT);
    }
}

/* ---- HAProxy */

/* Targets are resolved every second, which is within the 1.5 s that a task keeps serving after it
 * has been removed from the DNS answers. Only an answer changes the targets, so they stay while no
 * server responds. Only failed connections are retried: a request that crashes its task would crash
 * the next. */
static void write_common(const struct connect_config *config, struct buffer *out)
{
    buffer_append_format(out,
                         "global\n"
                         "    nbthread 1\n"
                         "    fd-hard-limit %1$d\n"
                         "    stats socket fd@%2$d level user\n" PROXY_HEADER_LIMITS
                         "\nresolvers cais\n"
                         "    nameserver gateway %3$s:53\n"
                         "    accepted_payload_size 4096\n"
                         "    resolve_retries 1\n"
                         "    timeout resolve 1s\n"
                         "    timeout retry 500ms\n"
                         "    hold nx 1ms\n"
                         "    hold timeout %4$ds\n"
                         "    hold refused %4$ds\n"
                         "    hold other %4$ds\n"
                         "\ndefaults\n"
                         "    timeout connect 2s\n"
                         "    retries 3\n"
                         "    option redispatch 1\n"
                         "    option contstats\n"
                         "    balance roundrobin\n",
                         DESCRIPTORS, config->stats_fd, config->dns_server, FOREVER_S);
}

static uint32_t bounded_s(uint32_t timeout_s)
{
    return timeout_s == 0 || timeout_s > FOREVER_S ? FOREVER_S : timeout_s;
}

static void write_protocol(const State__Endpoint *endpoint, struct buffer *out)
{
    uint32_t idle_s = bounded_s(endpoint->idle_timeout_s);
    uint32_t request_s = bounded_s(endpoint->request_timeout_s);

    buffer_append_format(out,
                         "    timeout client %1$us\n"
                         "    timeout tunnel %1$us\n"
                         "    timeout server %2$us\n",
                         idle_s, request_s < idle_s ? request_s : idle_s);
    buffer_append_format(out, "    mode %s\n",
                         endpoint->protocol == STATE__ENDPOINT_PROTOCOL__ENDPOINT_TCP ? "tcp"
                                                                                      : "http");
}

static const char *proto_of(const State__Endpoint *endpoint)
{
    return endpoint->protocol == STATE__ENDPOINT_PROTOCOL__ENDPOINT_HTTP2 ? " proto h2" : "";
}

static void write_targets(const State__Endpoint *endpoint, uint8_t share, struct buffer *out)
{
    scope(text_free) char *name = connect_targets_name(endpoint->registry_seq, share);

    buffer_append_format(out,
                         "    server-template task %d %s resolvers cais init-addr none"
                         " resolve-prefer ipv4 resolve-opts allow-dup-ip%s\n",
                         SLOTS, name, proto_of(endpoint));
}

/* The managers decide on health, so a target is checked only after connections to it have failed,
 * until it accepts them again. The backup server refuses everything: HAProxy then retries every
 * second, so that a request waits for a target, for example when the proxy has just started. */
static void write_fallback(const State__Endpoint *endpoint, uint8_t share, struct buffer *out)
{
    buffer_append_format(out,
                         "\nlisten fallback-%1$" PRIx64 "\n"
                         "    bind " FALLBACK_ADDRESS "%1$" PRIx64 "\n"
                         "    server none " NET "254:1 backup\n"
                         "    default-server check inter 1d fastinter 1s downinter 1s rise 1 fall 1"
                         " observe layer4 error-limit 3 on-error mark-down\n",
                         endpoint->registry_seq);
    write_protocol(endpoint, out);
    write_targets(endpoint, share, out);
}

/* A task's id starts with a timestamp; only its end is random. */
static uint8_t share_of(const char *task_id)
{
    return (uint8_t)strtoul(task_id + strlen(task_id) - 2, NULL, 16);
}

void connect_write_config(const struct connect_config *config, struct buffer *out)
{
    const uint32_t timeout_ms = cluster_policies_of(config->connect).proxy_connect_timeout_ms;

    write_common(config, out);
    for (size_t i = 0; i < config->connect->n_endpoints; i++) {
        const State__Endpoint *endpoint = config->connect->endpoints[i];

        buffer_append_format(out, "\nlisten %s:%" PRIx64 "\n", endpoint->discovery_name,
                             endpoint->registry_seq);
        for (size_t j = 0; j < config->netns_count; j++)
            buffer_append_format(out, "    bind fd@%d\n",
                                 config->listeners[i * config->netns_count + j]);
        write_protocol(endpoint, out);
        buffer_append_format(out,
                             "    server " FALLBACK_SERVER " " FALLBACK_ADDRESS "%" PRIx64
                             " backup pool-max-conn 0%s\n",
                             endpoint->registry_seq, proto_of(endpoint));
        fallback_append_timeouts(out, timeout_ms ? timeout_ms : CONNECT_TIMEOUT_MS, 1);
        write_targets(endpoint, share_of(config->task_id), out);
        write_fallback(endpoint, share_of(config->task_id), out);
    }
}
