#include "server/worker/balancer/floating/witnesses.h"

#include <errno.h>
#include <net/if.h>
#include <netinet/ip.h>
#include <netinet/ip_icmp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/list.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/base/text.h"
#include "server/model/network/cidr.h"
#include "server/system/log.h"
#include "server/worker/balancer/floating/cut_off.h"
#include "storage/files/file.h"

enum {
    NODES_MAX = 8,
    UNUSED_ROUNDS = 50, /* An interface that is not polled for this long is no longer watched. */
    BLIND_ROUNDS = 50,  /* Interval between pings that are not expected to be answered. */
    REPLIES_MAX = 256,  /* In one round. */
    ECHO_ID = 4514,
    RAW_ICMP_FILTER = 1, /* ICMP_FILTER, whose header conflicts with the C library's. */
};

/* Addresses are in network byte order in this file. */
struct watched {
    struct list link;
    char interface[IF_NAMESIZE];
    int fd; /* -1 if it could not be opened. */
    struct cut_off cut_off;
    uint32_t answering; /* The witness that answered in the last round, or 0. */
    unsigned round, polled_round;
};

struct witnesses {
    struct witnesses_config config;
    uv_timer_t timer;
    struct list watched;
    uint32_t nodes[NODES_MAX];
    size_t node_count;
};

/* ---- pings */

static int open_socket(void)
{
    const uint32_t ignored_types = ~(1U << ICMP_ECHOREPLY);
    int fd = socket(AF_INET, SOCK_RAW | SOCK_NONBLOCK | SOCK_CLOEXEC, IPPROTO_ICMP);

    if (fd >= 0) /* Without the filter, there is only more to read. */
        (void)setsockopt(fd, SOL_RAW, RAW_ICMP_FILTER, &ignored_types, sizeof ignored_types);
    return fd;
}

/* A ping that cannot be sent is one that is not answered. */
static void ping(const struct watched *watched, uint32_t address)
{
    const struct icmphdr request = {.type = ICMP_ECHO,
                                    .checksum = htons((uint16_t) ~((ICMP_ECHO << 8) + ECHO_ID)),
                                    .un.echo.id = htons(ECHO_ID)};
    const struct sockaddr_in to = {.sin_family = AF_INET, .sin_addr.s_addr = address};

    if (address != 0 && ntohl(address) >> IN_CLASSA_NSHIFT != IN_LOOPBACKNET)
        (void)sendto(watched->fd, &request, sizeof request, 0, (const struct sockaddr *)&to,
                     sizeof to);
}

/* Return the first witness that has answered, or 0. This machine's own answers do not count. */
static uint32_t receive(const struct watched *watched)
{
    struct {
        struct iphdr ip;
        struct icmphdr icmp;
    } reply;
    uint32_t first = 0;
    ssize_t len;

    for (int i = 0; i < REPLIES_MAX && (len = recv(watched->fd, &reply, sizeof reply, 0)) >= 0; i++)
        if (first == 0 && len == sizeof reply && reply.icmp.type == ICMP_ECHOREPLY &&
            reply.icmp.un.echo.id == htons(ECHO_ID) && reply.ip.saddr != reply.ip.daddr)
            first = reply.ip.saddr;
    return first;
}

/* ---- witnesses */

/* Parse an IPv4 address, which a port may follow. Returns 0 for anything else. */
static uint32_t address_of(const char *text)
{
    scope(text_free) char *host = mem_format("%.*s", (int)strcspn(text, ":"), text);
    uint32_t address;

    return ipv4_parse(host, &address) ? htonl(address) : 0;
}

/* Return the gateway of the interface's default route, or 0. */
static uint32_t gateway_of(const char *interface)
{
    scope(file_fclose) FILE *routes = fopen("/proc/net/route", "re");
    char line[256], name[IF_NAMESIZE];
    uint32_t to, gateway;

    while (routes && fgets(line, sizeof line, routes))
        if (sscanf(line, "%15s %8x %8x", name, &to, &gateway) == 3 && to == 0 &&
            strcmp(name, interface) == 0)
            return gateway;
    return 0;
}

/* The socket is bound each time, in case the interface has been created again. */
static void ping_all(const struct witnesses *witnesses, const struct watched *watched)
{
    const struct manager_list *managers = witnesses->config.managers;

    if (setsockopt(watched->fd, SOL_SOCKET, SO_BINDTODEVICE, watched->interface,
                   sizeof watched->interface) < 0)
        return;
    for (size_t i = 0; i < witnesses->node_count; i++)
        ping(watched, witnesses->nodes[i]);
    for (size_t i = 0; i < managers->count; i++)
        ping(watched, address_of(managers->entries[i].text));
    ping(watched, gateway_of(watched->interface));
}

/* ---- rounds */

static void next_round(const struct witnesses *witnesses, struct watched *watched)
{
    const bool was_cut_off = cut_off_is_recent(&watched->cut_off);

    watched->answering = receive(watched);
    cut_off_end_round(&watched->cut_off, watched->answering != 0);
    if (watched->answering)
        ping(watched, watched->answering);
    else if (!watched->cut_off.is_blind || watched->round % BLIND_ROUNDS == 0)
        ping_all(witnesses, watched);
    if (was_cut_off || !cut_off_is_recent(&watched->cut_off))
        return;
    log_info("address.cut_off interface=%s", watched->interface);
    witnesses->config.cut_off(witnesses->config.context);
}

static void watched_free(struct watched *watched)
{
    list_remove(&watched->link);
    file_close(watched->fd);
    free(watched);
}

static void on_timer(uv_timer_t *timer)
{
    struct witnesses *witnesses = timer->data;

    list_each (link, &witnesses->watched) {
        struct watched *watched = list_entry(link, struct watched, link);

        if (++watched->round - watched->polled_round > UNUSED_ROUNDS)
            watched_free(watched);
        else if (watched->fd >= 0)
            next_round(witnesses, watched);
    }
    if (list_is_empty(&witnesses->watched))
        uv_timer_stop(timer);
}

static struct watched *watch(struct witnesses *witnesses, const char *interface)
{
    struct watched *watched;

    list_each (link, &witnesses->watched)
        if (strcmp(list_entry(link, struct watched, link)->interface, interface) == 0)
            return list_entry(link, struct watched, link);
    watched = mem_new(struct watched);
    snprintf(watched->interface, sizeof watched->interface, "%s", interface);
    watched->fd = open_socket();
    if (watched->fd < 0)
        log_warning("address.no_pings interface=%s error=\"%s\"", interface, strerror(errno));
    else
        ping_all(witnesses, watched);
    list_append(&witnesses->watched, &watched->link);
    uv_timer_start(&witnesses->timer, on_timer, CUT_OFF_ROUND_MS, CUT_OFF_ROUND_MS);
    return watched;
}

bool witnesses_poll(struct witnesses *witnesses, const Balancer__Configuration *configuration,
                    const char *interface)
{
    struct watched *watched;

    witnesses->node_count = 0;
    for (size_t i = 0; i < configuration->n_other_nodes && i < NODES_MAX; i++)
        witnesses->nodes[witnesses->node_count++] = address_of(configuration->other_nodes[i]);
    watched = watch(witnesses, interface);
    watched->polled_round = watched->round;
    return cut_off_is_recent(&watched->cut_off);
}

void witnesses_on_leader_response(struct witnesses *witnesses)
{
    list_each (link, &witnesses->watched)
        cut_off_on_leader_response(&list_entry(link, struct watched, link)->cut_off);
}

/* ---- lifecycle */

struct witnesses *witnesses_open(uv_loop_t *loop, const struct witnesses_config *config)
{
    struct witnesses *witnesses = mem_new(struct witnesses);

    witnesses->config = *config;
    list_init(&witnesses->watched);
    must_succeed(uv_timer_init(loop, &witnesses->timer));
    witnesses->timer.data = witnesses;
    return witnesses;
}

static void on_closed(uv_handle_t *timer)
{
    free(timer->data);
}

void witnesses_close(struct witnesses *witnesses)
{
    list_each (link, &witnesses->watched)
        watched_free(list_entry(link, struct watched, link));
    uv_close((uv_handle_t *)&witnesses->timer, on_closed);
}
