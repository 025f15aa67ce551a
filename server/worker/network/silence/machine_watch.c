#include "server/worker/network/silence/machine_watch.h"

#include <errno.h>
#include <netinet/ip.h>
#include <netinet/ip_icmp.h>
#include <stdlib.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/model/network/cidr.h"
#include "server/system/log.h"
#include "server/worker/network/network_subnet.h"
#include "server/worker/network/silence/silence.h"
#include "storage/files/file.h"

enum {
    ROUTINE_PINGS = 20, /* Per round. With more machines, each is pinged less often. */
    MAX_REPLIES = 2 * WORKER_SUBNETS, /* Per round. */
    ECHO_ID = 4515,
};

struct machine {
    uint32_t subnet, address;
    struct silence silence;
    enum silence_verdict verdict;
};

struct machine_watch {
    uv_timer_t timer;
    uint32_t own_subnet;      /* 0 while nothing is watched. */
    int fd;                   /* -1 if there is no socket. */
    struct machine *machines; /* Sorted by subnet. */
    size_t count;
    size_t round;
    bool has_changed;
};

static int compare_machines(const void *a, const void *b)
{
    const struct machine *first = a, *second = b;

    return (first->subnet > second->subnet) - (first->subnet < second->subnet);
}

static struct machine *find_machine(const struct machine_watch *watch, uint32_t subnet)
{
    const struct machine key = {.subnet = subnet};

    return watch->count ? bsearch(&key, watch->machines, watch->count, sizeof key, compare_machines)
                        : NULL;
}

/* ---- pings */

static struct sockaddr_in gateway_of(uint32_t subnet)
{
    return (struct sockaddr_in){.sin_family = AF_INET,
                                .sin_addr = {htonl(worker_net_bridge_address(subnet))}};
}

/* The gateway's bridge may not exist yet. Return -1 on failure. */
static int open_socket(uint32_t own_subnet)
{
    const struct sockaddr_in own = gateway_of(own_subnet);
    int fd = socket(AF_INET, SOCK_RAW | SOCK_NONBLOCK | SOCK_CLOEXEC, IPPROTO_ICMP);

    if (fd >= 0 && setsockopt(fd, IPPROTO_IP, IP_FREEBIND, &(int){1}, sizeof(int)) == 0 &&
        bind(fd, (const struct sockaddr *)&own, sizeof own) == 0)
        return fd;
    log_warning("network.no_pings error=\"%s\"", strerror(errno));
    file_close(fd);
    return -1;
}

/* A full socket says nothing about the machine: pings to others wait there for ARP. */
static void ping(int fd, struct machine *machine)
{
    const struct icmphdr request = {.type = ICMP_ECHO,
                                    .checksum = htons((uint16_t) ~((ICMP_ECHO << 8) + ECHO_ID)),
                                    .un.echo.id = htons(ECHO_ID)};
    const struct sockaddr_in to = gateway_of(machine->subnet);

    if (sendto(fd, &request, sizeof request, 0, (const struct sockaddr *)&to, sizeof to) >= 0 ||
        (errno != EAGAIN && errno != ENOBUFS))
        silence_pinged(&machine->silence);
}

static void receive_answers(struct machine_watch *watch)
{
    struct {
        struct iphdr ip;
        struct icmphdr icmp;
    } reply;
    ssize_t len;

    for (int i = 0; i < MAX_REPLIES && (len = recv(watch->fd, &reply, sizeof reply, 0)) >= 0; i++) {
        struct machine *machine = len == sizeof reply && reply.icmp.type == ICMP_ECHOREPLY
                                      ? find_machine(watch, ntohl(reply.ip.saddr) - 1)
                                      : NULL;

        if (!machine)
            continue;
        watch->has_changed |= !machine->silence.has_answered;
        silence_answered(&machine->silence);
    }
}

/* ---- rounds */

static void judge(struct machine_watch *watch, struct machine *machine)
{
    const enum silence_verdict verdict = silence_verdict(&machine->silence);
    char address[CIDR_TEXT_BYTES];

    if (verdict == machine->verdict)
        return;
    ipv4_print(machine->address, address);
    if (verdict == SILENCE_NONE)
        log_info("network.machine_answers address=%s", address);
    else if (verdict == SILENCE_AVOIDED)
        log_warning("network.machine_silent address=%s", address);
    machine->verdict = verdict;
    watch->has_changed = true;
}

static void run_round(uv_timer_t *timer)
{
    struct machine_watch *watch = timer->data;
    const size_t period = (watch->count + ROUTINE_PINGS - 1) / ROUTINE_PINGS;

    receive_answers(watch);
    watch->round++;
    for (size_t i = 0; i < watch->count; i++) {
        struct machine *machine = &watch->machines[i];

        judge(watch, machine);
        if (silence_is_suspect(&machine->silence) || (watch->round + i) % period == 0)
            ping(watch->fd, machine);
    }
}

/* ---- the machines */

/* What is known about a machine stays. */
static void use_peers(struct machine_watch *watch, Network__Peer *const *peers, size_t peer_count)
{
    struct machine *machines = mem_new_array(struct machine, peer_count + 1);
    size_t count = 0, silent_count = 0;

    for (size_t i = 0; i < peer_count; i++) {
        const uint32_t subnet = peers[i]->host->subnet;
        const struct machine *known = find_machine(watch, subnet);

        if (!subnet || subnet == watch->own_subnet)
            continue;
        machines[count] = known ? *known : (struct machine){.subnet = subnet};
        ipv4_parse(peers[i]->address, &machines[count].address);
        silent_count += machines[count++].verdict != SILENCE_NONE;
    }
    for (size_t i = 0; i < watch->count; i++)
        silent_count -= watch->machines[i].verdict != SILENCE_NONE;
    watch->has_changed |= silent_count != 0;
    qsort(machines, count, sizeof *machines, compare_machines);
    free(watch->machines);
    watch->machines = machines;
    watch->count = count;
}

void machine_watch_use(struct machine_watch *watch, const Network__Map *map,
                       const Network__Peer *own)
{
    const uint32_t own_subnet = own ? own->host->subnet : 0;

    if (own_subnet != watch->own_subnet) {
        file_close(watch->fd);
        watch->fd = own_subnet ? open_socket(own_subnet) : -1;
        watch->own_subnet = own_subnet;
    }
    if (watch->fd >= 0)
        use_peers(watch, map->peers, map->n_peers);
    else
        use_peers(watch, NULL, 0);
    if (watch->count == 0)
        uv_timer_stop(&watch->timer);
    else if (!uv_is_active((uv_handle_t *)&watch->timer))
        uv_timer_start(&watch->timer, run_round, 0, SILENCE_ROUND_MS);
}

bool machine_watch_take(struct machine_watch *watch, struct silent_machines *silent)
{
    if (!watch->has_changed)
        return false;
    watch->has_changed = false;
    silent->list = mem_resize(silent->list, watch->count + 1, sizeof *silent->list);
    *silent = (struct silent_machines){.list = silent->list};
    for (const struct machine *at = watch->machines; at < watch->machines + watch->count; at++)
        if (at->verdict != SILENCE_NONE)
            silent->list[silent->count++] =
                (struct silent_machine){at->subnet, at->address, at->verdict == SILENCE_DEAD};
        else if (at->silence.has_answered)
            subnet_set_add(&silent->answering, at->subnet);
    return true;
}

/* ---- lifecycle */

struct machine_watch *machine_watch_open(uv_loop_t *loop)
{
    struct machine_watch *watch = mem_new(struct machine_watch);

    watch->fd = -1;
    must_succeed(uv_timer_init(loop, &watch->timer));
    watch->timer.data = watch;
    return watch;
}

static void on_closed(uv_handle_t *timer)
{
    free(timer->data);
}

void machine_watch_close(struct machine_watch *watch)
{
    file_close(watch->fd);
    free(watch->machines);
    uv_close((uv_handle_t *)&watch->timer, on_closed);
}
