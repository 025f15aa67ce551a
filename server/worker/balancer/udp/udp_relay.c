#include "server/worker/balancer/udp/udp_relay.h"

#include <errno.h>
#include <string.h>

#include "proto/codec/message.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/base/must.h"
#include "server/worker/balancer/udp/plan.h"
#include "server/worker/balancer/udp/udp_relay_internal.h"
#include "storage/files/file.h"

enum {
    /* Absorbs bursts at a port. The kernel caps it at net.core.rmem_max. */
    RECEIVE_BYTES = 4 << 20,
    SWEEPS = 32, /* Sweeps for idle flows per idle timeout. */
};

/* ---- ports */

static int bind_port(const Balancer__UdpPort *plan, int *out)
{
    static const int yes = 1, receive_bytes = RECEIVE_BYTES;
    scope(file_close) int fd = socket(AF_INET, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    struct sockaddr_in at;

    if (fd < 0 || setsockopt(fd, IPPROTO_IP, IP_PKTINFO, &yes, sizeof yes) < 0 ||
        setsockopt(fd, SOL_SOCKET, SO_RCVBUF, &receive_bytes, sizeof receive_bytes) < 0 ||
        (plan->is_shared && (setsockopt(fd, SOL_SOCKET, SO_REUSEPORT, &yes, sizeof yes) < 0 ||
                             setsockopt(fd, IPPROTO_IP, IP_FREEBIND, &yes, sizeof yes) < 0)))
        return err_new(-errno);
    if (uv_ip4_addr(plan->address, (int)plan->port, &at) < 0)
        return err_new(-EINVAL);
    if (bind(fd, (const struct sockaddr *)&at, sizeof at) < 0)
        return err_new(-errno);
    *out = fd;
    fd = -1;
    return 0;
}

static int port_open(struct udp_relay *relay, const Balancer__UdpPort *plan)
{
    struct port *port;
    int fd, r = bind_port(plan, &fd);

    if (r < 0)
        return err_up(r);
    port = mem_new(struct port);
    port->relay = relay;
    port->plan = plan;
    port->fd = fd;
    list_init(&port->flows);
    must_succeed(uv_poll_init(relay->timer.loop, &port->poll, fd));
    must_succeed(uv_poll_start(&port->poll, UV_READABLE, udp_port_readable));
    port->poll.data = port;
    list_append(&relay->ports, &port->link);
    return 0;
}

static void free_owner(uv_handle_t *handle)
{
    free(handle->data);
}

static void close_ports(struct list *ports)
{
    list_each (link, ports) {
        struct port *port = list_entry(link, struct port, link);

        list_each (flow, &port->flows)
            udp_flow_close(list_entry(flow, struct flow, link));
        list_remove(&port->link);
        uv_close((uv_handle_t *)&port->poll, free_owner);
        close(port->fd);
    }
}

/* Move the port that matches `plan`, if any, from `previous` to the relay. */
static bool reuse_port(struct udp_relay *relay, struct list *previous,
                       const Balancer__UdpPort *plan)
{
    list_each (link, previous) {
        struct port *port = list_entry(link, struct port, link);

        if (port->plan->listener_seq != plan->listener_seq || port->plan->port != plan->port ||
            strcmp(port->plan->address, plan->address) != 0)
            continue;
        port->plan = plan;
        list_remove(link);
        list_append(&relay->ports, link);
        return true;
    }
    return false;
}

/* Old ports are closed first, because another listener may now have their address. */
static void use_ports(struct udp_relay *relay, const Balancer__UdpPlan *plan,
                      Balancer__UdpStatus *status)
{
    bool *is_open = mem_new_array(bool, plan->n_ports + 1);
    struct list previous;

    list_init(&previous);
    list_splice(&previous, &relay->ports);
    for (size_t i = 0; i < plan->n_ports; i++)
        is_open[i] = reuse_port(relay, &previous, plan->ports[i]);
    close_ports(&previous);
    status->errors = mem_new_array(uint32_t, plan->n_ports + 1);
    status->n_errors = plan->n_ports;
    for (size_t i = 0; i < plan->n_ports; i++)
        status->errors[i] = is_open[i] ? 0 : (uint32_t)-port_open(relay, plan->ports[i]);
    free(is_open);
}

/* ---- flows */

static void apply_to_flow(const Balancer__UdpPlan *plan, struct flow *flow)
{
    const Balancer__UdpGroup *group = udp_plan_group(plan, flow->group_seq);
    const Balancer__UdpTarget *target = udp_plan_target(group, flow->target_number);

    flow->is_orphan = !target;
    if (target ? target->ends_flows : group && group->ends_flows_at_gone)
        udp_flow_close(flow);
}

static void end_idle_flows(uv_timer_t *timer)
{
    struct udp_relay *relay = timer->data;

    list_each (link, &relay->ports) {
        list_each (oldest, &list_entry(link, struct port, link)->flows) {
            struct flow *flow = list_entry(oldest, struct flow, link);

            if (uv_now(timer->loop) < flow->used_ms + relay->limits.idle_ms)
                break;
            udp_flow_close(flow);
        }
    }
}

/* ---- the status */

static void report_port(struct port *port, Balancer__UdpStatus *status)
{
    Balancer__Measurement *listener =
        measurements_listener(status->measurements, port->plan->listener_seq);

    listener->open_connections += port->flow_count;
    listener->new_connections += port->new_flows;
    listener->bytes += port->bytes;
    port->new_flows = port->bytes = 0;
    list_each (link, &port->flows) {
        const struct flow *flow = list_entry(link, struct flow, link);

        udp_status_add_busy(status, flow->group_seq, flow->target_number);
    }
}

Balancer__UdpStatus *udp_relay_use(struct udp_relay *relay, Balancer__UdpPlan *plan)
{
    Balancer__UdpStatus *status =
        (Balancer__UdpStatus *)message_new(&balancer__udp_status__descriptor);

    udp_plan_sort(plan);
    use_ports(relay, plan, status);
    message_free((ProtobufCMessage *)relay->plan);
    relay->plan = plan;
    status->measurements = measurements_new();
    status->evicted_flows = relay->evicted_flows;
    relay->evicted_flows = 0;
    list_each (link, &relay->ports) {
        struct port *port = list_entry(link, struct port, link);

        list_each (flow, &port->flows)
            apply_to_flow(plan, list_entry(flow, struct flow, link));
        report_port(port, status);
    }
    return status;
}

/* ---- lifecycle */

struct udp_relay *udp_relay_open(uv_loop_t *loop, struct udp_relay_limits limits)
{
    struct udp_relay *relay = mem_new(struct udp_relay);
    uint64_t sweep_ms = limits.idle_ms / SWEEPS + 1;

    must(limits.flows > 0);
    relay->limits = limits;
    list_init(&relay->ports);
    must_succeed(uv_timer_init(loop, &relay->timer));
    must_succeed(uv_timer_start(&relay->timer, end_idle_flows, sweep_ms, sweep_ms));
    relay->timer.data = relay;
    return relay;
}

void udp_relay_close(struct udp_relay *relay)
{
    close_ports(&relay->ports);
    message_free((ProtobufCMessage *)relay->plan);
    uv_close((uv_handle_t *)&relay->timer, free_owner);
}
