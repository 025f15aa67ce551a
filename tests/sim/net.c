/*
 * A packet is an event that fires on arrival. To keep order, no packet of a pipe is due before the
 * one sent before it. A packet sent across a cut waits at its destination end until the cut heals,
 * since a real sender retransmits until it gets a response.
 *
 * A connection is two ends in one allocation. It is freed when neither end has an owner and no
 * packet is in flight.
 */
#include "tests/sim/net.h"

#include <stdlib.h>
#include <string.h>

#include "server/base/mem.h"
#include "server/base/must.h"

enum { CUTS = 64 };

/* Kinds of control packets. The owners' own kinds count from 0. */
enum { KIND_OPEN = 250, KIND_OPENED, KIND_END, KIND_REFUSED };

struct pipe {
    struct connection *connection;
    size_t host;
    bool held;  /* This end has an owner. */
    bool known; /* Its host knows the connection: it dialled, or the open packet arrived. */
    uint64_t arrives_us;   /* Arrival time of the last packet to this end. */
    struct list in_flight; /* Packets to this end. */
    struct list waiting;   /* Packets to this end that are blocked by a cut. */
    struct event timeout;  /* Timeout, scheduled while data sent from this end is unacknowledged. */
    struct pipe_owner owner;
};

struct connection {
    struct net *net;
    struct list link;
    enum net_port port;
    bool busy;           /* A packet is being delivered. */
    struct pipe ends[2]; /* The dialling end, then the accepting end. */
};

struct host {
    const char *name, *zone;
    size_t zone_index;
    bool listens;
    bool has_power;
    net_accept *accept;
    void *context;
    uint64_t slow_us;
    enum net_firewall firewall;
    struct rng delay, loss, duplicate, reorder;
};

struct cut {
    bool set;
    struct net_group from, to;
};

struct net {
    struct sim *sim;
    struct net_quality quality;
    struct host hosts[NET_HOSTS];
    size_t host_count;
    struct cut cuts[CUTS];
    size_t cut_count; /* Number of active cuts. */
    struct list connections;
    /* By sender and receiver: when all ICMP errors so far have been paid for. */
    uint64_t (*icmp_paid_us)[NET_HOSTS];
};

static struct net *net_of(const struct pipe *pipe)
{
    return pipe->connection->net;
}

static struct pipe *other(struct pipe *pipe)
{
    return &pipe->connection->ends[pipe == &pipe->connection->ends[0]];
}

static void packet_free(struct net *net, struct packet *packet)
{
    sim_unset(net->sim, &packet->event);
    list_remove(&packet->link);
    if (packet->message)
        packet->message_free(packet->message);
    free(packet);
}

static void drop_all(struct net *net, struct list *packets)
{
    list_each (link, packets)
        packet_free(net, list_entry(link, struct packet, link));
}

static bool is_idle(const struct pipe *pipe)
{
    return !pipe->held && list_is_empty(&pipe->in_flight) && list_is_empty(&pipe->waiting);
}

static void connection_free(struct connection *connection)
{
    for (size_t i = 0; i < 2; i++) {
        drop_all(connection->net, &connection->ends[i].in_flight);
        drop_all(connection->net, &connection->ends[i].waiting);
        sim_unset(connection->net->sim, &connection->ends[i].timeout);
    }
    list_remove(&connection->link);
    free(connection);
}

static void free_if_idle(struct connection *connection)
{
    if (!connection->busy && is_idle(&connection->ends[0]) && is_idle(&connection->ends[1]))
        connection_free(connection);
}

/* ---- faults */

bool net_is_cut(const struct net *net, size_t from, size_t to)
{
    if (net->cut_count == 0)
        return false;
    for (size_t i = 0; i < CUTS; i++)
        if (net->cuts[i].set && net->cuts[i].from.has[from] && net->cuts[i].to.has[to])
            return true;
    return false;
}

size_t net_cut(struct net *net, const struct net_group *from, const struct net_group *to)
{
    size_t i = 0;

    while (i < CUTS && net->cuts[i].set)
        i++;
    must(i < CUTS);
    net->cuts[i] = (struct cut){.set = true, .from = *from, .to = *to};
    net->cut_count++;
    return i;
}

static uint64_t delay(struct net *net, size_t from, size_t to)
{
    const struct net_quality *quality = &net->quality;
    struct host *host = &net->hosts[from];
    bool near = host->zone_index == net->hosts[to].zone_index;

    return (near ? quality->near_us : quality->far_us) + host->slow_us + net->hosts[to].slow_us +
           sim_around(&host->delay, quality->jitter_us);
}

void net_set_firewall(struct net *net, size_t host, enum net_firewall firewall)
{
    if (!net->icmp_paid_us)
        net->icmp_paid_us = mem_zeroed(NET_HOSTS, sizeof *net->icmp_paid_us);
    net->hosts[host].firewall = firewall;
}

/* As in Linux: a burst of six for each peer, and then one a second. */
static bool may_send_icmp(struct net *net, size_t from, size_t to)
{
    uint64_t *paid_us = &net->icmp_paid_us[from][to], now_us = net->sim->now_us;

    if (*paid_us > now_us + 5 * SIM_S)
        return false;
    *paid_us = (*paid_us > now_us ? *paid_us : now_us) + SIM_S;
    return true;
}

uint64_t net_probe_us(struct net *net, size_t from, const char *name, bool *out_is_rejected)
{
    uint64_t lost_ppm = 2 * ((uint64_t)net->quality.resent_ppm + net->quality.lost_ppm), there_us;
    size_t to = 0;

    while (to < net->host_count && strcmp(net->hosts[to].name, name) != 0)
        to++;
    if (to == net->host_count || !net->hosts[to].has_power || net_is_cut(net, from, to) ||
        net_is_cut(net, to, from) || rng_below(&net->hosts[from].loss, 1000000) < lost_ppm)
        return UINT64_MAX;
    *out_is_rejected = net->hosts[to].firewall == NET_REJECTS;
    if (net->hosts[to].firewall == NET_DROPS || (*out_is_rejected && !may_send_icmp(net, to, from)))
        return UINT64_MAX;
    there_us = delay(net, from, to);
    return there_us + delay(net, to, from);
}

static void schedule_arrival(struct packet *packet, uint64_t after_us)
{
    struct pipe *to = packet->to;
    struct net *net = net_of(to);
    uint64_t at_us = net->sim->now_us + after_us + delay(net, other(to)->host, to->host);

    if (at_us < to->arrives_us)
        at_us = to->arrives_us;
    to->arrives_us = at_us;
    list_remove(&packet->link);
    list_append(&to->in_flight, &packet->link);
    sim_set(net->sim, &packet->event, at_us);
}

/* Return whether packets from this end, or responses to them, would be blocked. */
static bool is_blocked(const struct net *net, struct pipe *pipe)
{
    size_t from = pipe->host, to = other(pipe)->host;

    return !net->hosts[to].has_power || net_is_cut(net, from, to) || net_is_cut(net, to, from);
}

/* Retransmit the waiting packets, some time after the link has healed. */
static void resend_waiting(struct net *net, struct pipe *pipe)
{
    struct pipe *sender = other(pipe);
    uint64_t after_us;

    if (pipe->held && !is_blocked(net, sender))
        sim_unset(net->sim, &sender->timeout);
    if (list_is_empty(&pipe->waiting) || !net->hosts[pipe->host].has_power ||
        net_is_cut(net, sender->host, pipe->host))
        return;
    after_us = sim_around(&net->hosts[sender->host].loss, net->quality.resend_us);
    list_each (link, &pipe->waiting)
        schedule_arrival(list_entry(link, struct packet, link), after_us);
}

static void resend_all_waiting(struct net *net)
{
    list_each (link, &net->connections) {
        struct connection *connection = list_entry(link, struct connection, link);

        resend_waiting(net, &connection->ends[0]);
        resend_waiting(net, &connection->ends[1]);
    }
}

void net_heal(struct net *net, size_t cut)
{
    must(cut < CUTS);
    if (!net->cuts[cut].set)
        return;
    net->cuts[cut].set = false;
    net->cut_count--;
    resend_all_waiting(net);
}

void net_heal_all(struct net *net)
{
    for (size_t i = 0; i < CUTS; i++)
        net->cuts[i].set = false;
    net->cut_count = 0;
    for (size_t i = 0; i < net->host_count; i++)
        net->hosts[i].slow_us = 0;
    resend_all_waiting(net);
}

void net_slow(struct net *net, size_t host, uint64_t us)
{
    net->hosts[host].slow_us = us;
}

/* ---- ending one side of a connection */

static void end(struct pipe *pipe, enum net_reason reason)
{
    struct pipe_owner owner = pipe->owner;

    must(pipe->held);
    pipe->held = false;
    sim_unset(net_of(pipe)->sim, &pipe->timeout);
    drop_all(net_of(pipe), &pipe->in_flight);
    drop_all(net_of(pipe), &pipe->waiting);
    if (reason == NET_SILENT)
        drop_all(net_of(pipe), &other(pipe)->waiting); /* They are no longer retransmitted. */
    free_if_idle(pipe->connection);
    owner.ended(owner.context, reason);
}

static void on_timeout(struct event *event)
{
    end(list_entry(event, struct pipe, timeout), NET_SILENT);
}

static void arm_timeout(struct pipe *pipe, uint64_t wait_us)
{
    if (pipe->held && !sim_is_set(&pipe->timeout))
        sim_set(net_of(pipe)->sim, &pipe->timeout, net_of(pipe)->sim->now_us + wait_us);
}

/* ---- packets */

static void arrived(struct event *event);

static struct packet *packet_new(struct pipe *to, const struct parcel *parcel)
{
    struct packet *packet = mem_zeroed(1, sizeof *packet + parcel->len);

    packet->event.due = arrived;
    packet->to = to;
    packet->kind = parcel->kind;
    packet->number = parcel->number;
    packet->message = parcel->message;
    packet->message_free = parcel->message_free;
    packet->len = parcel->len;
    if (parcel->len > 0)
        memcpy(packet->bytes, parcel->bytes, parcel->len);
    list_init(&packet->link);
    return packet;
}

/* Put the packet in flight, or queue it if the link is blocked. */
static void dispatch(struct packet *packet, uint64_t after_us)
{
    struct pipe *to = packet->to;
    struct net *net = net_of(to);
    const struct host *host = &net->hosts[to->host];

    if (is_blocked(net, other(to)))
        arm_timeout(other(to), (uint64_t)NET_DEAD_MS * SIM_MS);
    if (net_is_cut(net, other(to)->host, to->host) || !host->has_power ||
        !list_is_empty(&to->waiting))
        list_append(&to->waiting, &packet->link);
    else
        schedule_arrival(packet, after_us);
}

/* Send a control packet to the other end, after everything sent before. */
static void send_control(struct pipe *pipe, uint8_t kind)
{
    dispatch(packet_new(other(pipe), &(struct parcel){.kind = kind}), 0);
}

/* Accept the connection if a process is listening; otherwise refuse it as the kernel would. */
static void on_dialled(struct pipe *pipe)
{
    struct net *net = net_of(pipe);
    const struct host *host = &net->hosts[pipe->host];

    pipe->known = true;
    if (!host->listens) {
        send_control(pipe, KIND_REFUSED);
        return;
    }
    pipe->held = true;
    send_control(pipe, KIND_OPENED);
    host->accept(host->context, pipe, pipe->connection->port);
}

static void on_opened(struct pipe *pipe)
{
    sim_unset(net_of(pipe)->sim, &pipe->timeout);
    if (pipe->owner.opened)
        pipe->owner.opened(pipe->owner.context);
}

/* Reset the sender of data that arrives at an end without an owner. */
static void reset_sender(struct pipe *pipe, uint8_t kind)
{
    if (kind < KIND_OPEN && other(pipe)->held && pipe->known)
        send_control(pipe, KIND_REFUSED);
}

static void deliver(struct pipe *pipe, struct packet *packet)
{
    switch (packet->kind) {
    case KIND_OPEN:
        on_dialled(pipe);
        break;
    case KIND_OPENED:
        on_opened(pipe);
        break;
    case KIND_END:
        end(pipe, NET_CLOSED);
        break;
    case KIND_REFUSED:
        end(pipe, NET_REFUSED);
        break;
    default:
        pipe->owner.received(pipe->owner.context, packet);
    }
}

static void arrived(struct event *event)
{
    struct packet *packet = list_entry(event, struct packet, event);
    struct pipe *pipe = packet->to;
    struct connection *connection = pipe->connection;
    struct net *net = connection->net;

    list_remove(&packet->link);
    connection->busy = true;
    if (net->hosts[pipe->host].has_power && (pipe->held || packet->kind == KIND_OPEN))
        deliver(pipe, packet);
    else if (net->hosts[pipe->host].has_power)
        reset_sender(pipe, packet->kind);
    connection->busy = false;
    if (packet->message)
        packet->message_free(packet->message);
    free(packet);
    free_if_idle(connection);
}

/* Send a copy of the packet that arrives after after_us, regardless of order. */
static void send_unordered(struct pipe *to, const struct parcel *parcel, uint64_t after_us)
{
    struct parcel copy = *parcel;
    struct packet *packet;

    must(!parcel->message);
    packet = packet_new(to, &copy);
    list_append(&to->in_flight, &packet->link);
    sim_set(net_of(to)->sim, &packet->event, net_of(to)->sim->now_us + after_us);
}

/* Apply random loss, duplication and reordering. Return true if the packet was lost or sent out of
 * order, so the caller must not send it. */
static bool apply_packet_faults(struct pipe *pipe, const struct parcel *parcel)
{
    struct net *net = net_of(pipe);
    const struct net_quality *quality = &net->quality;
    struct host *host = &net->hosts[pipe->host];
    uint64_t usual_us = parcel->after_us + quality->far_us;

    if (parcel->delivery == NET_RELIABLE || is_blocked(net, pipe))
        return false;
    if (quality->lost_ppm && sim_chance(&host->loss, quality->lost_ppm)) {
        if (parcel->message)
            parcel->message_free(parcel->message);
        return true;
    }
    if (parcel->delivery != NET_LOSSY_UNORDERED)
        return false;
    if (quality->duplicated_ppm && sim_chance(&host->duplicate, quality->duplicated_ppm))
        send_unordered(other(pipe), parcel,
                       usual_us + sim_around(&host->duplicate, quality->reorder_us));
    if (!quality->reordered_ppm || !sim_chance(&host->reorder, quality->reordered_ppm))
        return false;
    send_unordered(other(pipe), parcel, usual_us + sim_around(&host->reorder, quality->reorder_us));
    return true;
}

static uint64_t resent_after_us(struct net *net, struct host *host)
{
    if (!net->quality.resent_ppm || !sim_chance(&host->loss, net->quality.resent_ppm))
        return 0;
    return net->quality.resend_us << rng_below(&host->loss, 3);
}

void pipe_send(struct pipe *pipe, const struct parcel *parcel)
{
    struct net *net = net_of(pipe);

    must(pipe->held);
    must(parcel->kind < KIND_OPEN);
    if (!apply_packet_faults(pipe, parcel))
        dispatch(packet_new(other(pipe), parcel),
                 parcel->after_us + resent_after_us(net, &net->hosts[pipe->host]));
}

/* ---- connections */

static void no_owner_received(void *context, struct packet *packet)
{
    (void)context;
    (void)packet;
}

static void no_owner_ended(void *context, enum net_reason reason)
{
    (void)context;
    (void)reason;
}

static void pipe_init(struct connection *connection, size_t end, size_t host)
{
    struct pipe *pipe = &connection->ends[end];

    pipe->connection = connection;
    pipe->host = host;
    pipe->timeout.due = on_timeout;
    pipe->owner = (struct pipe_owner){.received = no_owner_received, .ended = no_owner_ended};
    list_init(&pipe->in_flight);
    list_init(&pipe->waiting);
}

struct pipe *net_dial(struct net *net, size_t from, size_t to, enum net_port port,
                      uint64_t timeout_us, const struct pipe_owner *owner)
{
    struct connection *connection = mem_new(struct connection);
    struct pipe *pipe = &connection->ends[0];

    connection->net = net;
    connection->port = port;
    pipe_init(connection, 0, from);
    pipe_init(connection, 1, to);
    list_append(&net->connections, &connection->link);
    pipe->held = true;
    pipe->known = true;
    pipe->owner = *owner;
    arm_timeout(pipe, timeout_us);
    send_control(pipe, KIND_OPEN);
    return pipe;
}

void pipe_own(struct pipe *pipe, const struct pipe_owner *owner)
{
    pipe->owner = *owner;
}

size_t pipe_host(const struct pipe *pipe)
{
    return pipe->host;
}

size_t pipe_peer(const struct pipe *pipe)
{
    return other((struct pipe *)pipe)->host;
}

/* Release this end without calling its owner. */
static void release_end(struct pipe *pipe)
{
    pipe->held = false;
    sim_unset(net_of(pipe)->sim, &pipe->timeout);
    drop_all(net_of(pipe), &pipe->in_flight);
    drop_all(net_of(pipe), &pipe->waiting);
}

void pipe_close(struct pipe *pipe)
{
    if (!pipe)
        return;
    must(pipe->held);
    send_control(pipe, KIND_END);
    release_end(pipe);
}

void net_break(struct net *net, size_t a, size_t b)
{
    list_each (link, &net->connections) {
        struct connection *connection = list_entry(link, struct connection, link);
        struct pipe *ends = connection->ends;

        if (!(ends[0].host == a && ends[1].host == b) && !(ends[0].host == b && ends[1].host == a))
            continue;
        for (size_t i = 0; i < 2; i++)
            if (ends[i].held)
                send_control(&ends[!i], KIND_REFUSED);
    }
}

/* ---- hosts */

size_t net_add_host(struct net *net, const char *name, const char *zone)
{
    size_t at = net->host_count++;
    struct host *host = &net->hosts[at];

    must(net->host_count <= NET_HOSTS);
    host->name = name;
    host->zone = zone;
    host->has_power = true;
    host->zone_index = at;
    for (size_t i = 0; i < at; i++)
        if (strcmp(net->hosts[i].zone, zone) == 0)
            host->zone_index = net->hosts[i].zone_index;
    sim_stream(net->sim, SIM_DELAY, at, &host->delay);
    sim_stream(net->sim, SIM_LOSS, at, &host->loss);
    sim_stream(net->sim, SIM_DUPLICATE, at, &host->duplicate);
    sim_stream(net->sim, SIM_REORDER, at, &host->reorder);
    return at;
}

const char *net_host_name(const struct net *net, size_t host)
{
    return net->hosts[host].name;
}

const char *net_host_zone(const struct net *net, size_t host)
{
    return net->hosts[host].zone;
}

void net_power(struct net *net, size_t host)
{
    net->hosts[host].has_power = true;
    resend_all_waiting(net);
}

void net_listen(struct net *net, size_t host, net_accept *accept, void *context)
{
    net->hosts[host].listens = true;
    net->hosts[host].accept = accept;
    net->hosts[host].context = context;
    net_power(net, host);
}

/* With power, the kernel tells the peer that the process is gone. Without power, the host sends
 * nothing and loses its unsent packets, and the peer times out after a while. */
static void stop_pipe(struct pipe *pipe, bool has_power)
{
    if (!pipe->held)
        return;
    if (has_power) {
        send_control(pipe, KIND_END);
    } else {
        drop_all(net_of(pipe), &other(pipe)->waiting);
        arm_timeout(other(pipe), (uint64_t)NET_DEAD_MS * SIM_MS);
    }
    release_end(pipe);
}

void net_stop(struct net *net, size_t host, bool has_power)
{
    net->hosts[host].listens = false;
    net->hosts[host].has_power = has_power;
    list_each (link, &net->connections) {
        struct connection *connection = list_entry(link, struct connection, link);

        for (size_t i = 0; i < 2; i++)
            if (connection->ends[i].host == host)
                stop_pipe(&connection->ends[i], has_power);
        free_if_idle(connection);
    }
}

/* ---- lifecycle */

struct net *net_new(struct sim *sim, const struct net_quality *quality)
{
    struct net *net = mem_new(struct net);

    net->sim = sim;
    net->quality = *quality;
    list_init(&net->connections);
    return net;
}

void net_free(struct net *net)
{
    if (!net)
        return;
    list_each (link, &net->connections)
        connection_free(list_entry(link, struct connection, link));
    free(net->icmp_paid_us);
    free(net);
}

struct net_quality *net_quality(struct net *net)
{
    return &net->quality;
}
