/*
 * A node's UDP listeners, which its relay serves (udp/udp_relay_server.h).
 *
 * Their target groups have slots in HAProxy like all others. The relay receives each decision
 * before HAProxy does, so a slot that is found open or closed in HAProxy has the same state in the
 * relay.
 */
#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "proto/codec/message.h"
#include "server/base/err.h"
#include "server/base/mem.h"
#include "server/model/balancing/measurements.h"
#include "server/net/local.h"
#include "server/system/clock.h"
#include "server/worker/balancer/bind_trial.h"
#include "server/worker/balancer/haproxy/proxy_actions.h"
#include "server/worker/balancer/node_internal.h"
#include "server/worker/balancer/udp/plan.h"
#include "server/worker/balancer/udp/udp_relay_server.h"
#include "storage/files/file.h"

enum {
    POLL_MS = 1000,    /* Interval between unchanged plans, and between starts. */
    TIMEOUT_MS = 1000, /* Response timeout; changes to HAProxy have to wait meanwhile. */
    BACKLOG = 16,
};

/* ---- the plan */

static void plan_add_group(Balancer__UdpPlan *plan, const struct node *node, uint64_t seq)
{
    const Balancer__Configuration *all = node->configuration;
    size_t at = 0;

    for (size_t i = 0; i < plan->n_groups; i++)
        if (plan->groups[i]->seq == seq)
            return;
    while (all->groups[at]->seq != seq)
        at++;
    plan->groups[plan->n_groups++] = node_group_for_relay(&node->groups[at], all->groups[at]);
}

/* The relay binds whatever its plan has as soon as it can. So another program's socket is omitted
 * until it is free and the listener's groups apply to it again. */
static bool must_stay_closed(struct node *node, const Balancer__UdpPort *port)
{
    const bool is_foreign =
        node_is_reserved(node, port->address, port->port, true) ||
        (node_is_foreign(node, port->address, port->port, true) &&
         bind_udp_trial(port->address, port->port, port->is_shared) == -EADDRINUSE);

    return node_set_foreign(node, port->address, port->port, true, is_foreign);
}

static void plan_append(Balancer__UdpPlan *plan, Balancer__UdpPort *port)
{
    plan->ports = mem_grow(plan->ports, plan->n_ports, sizeof(Balancer__UdpPort *));
    plan->ports[plan->n_ports++] = port;
}

/* `shared_address` is NULL for the node's own address. */
static void plan_add_port(Balancer__UdpPlan *plan, struct node *node,
                          const Balancer__Listener *listener, const char *shared_address)
{
    const struct actions actions = {node->configuration, listener, listener->default_actions,
                                    listener->n_default_actions, 0};
    Balancer__UdpPort *port = (Balancer__UdpPort *)message_new(&balancer__udp_port__descriptor);
    struct share shares[MAX_SHARES];

    port->listener_seq = listener->seq;
    port->address = mem_string(shared_address ? shared_address : listener->address);
    port->port = listener->port;
    port->is_shared = shared_address != NULL;
    if (must_stay_closed(node, port)) {
        plan_append(node->udp.omitted, port);
        return;
    }
    port->n_shares = actions_shares(&actions, shares);
    port->shares = mem_new_array(Balancer__UdpShare *, port->n_shares + 1);
    for (size_t i = 0; i < port->n_shares; i++) {
        port->shares[i] = (Balancer__UdpShare *)message_new(&balancer__udp_share__descriptor);
        port->shares[i]->group_seq = shares[i].group->seq;
        port->shares[i]->weight = port->n_shares == 1 ? 1 : shares[i].weight; /* As with TCP. */
        plan_add_group(plan, node, shares[i].group->seq);
    }
    plan_append(plan, port);
}

static Balancer__UdpPlan *plan_new(struct node *node)
{
    const Balancer__Configuration *all = node->configuration;
    Balancer__UdpPlan *plan = (Balancer__UdpPlan *)message_new(&balancer__udp_plan__descriptor);

    message_free((ProtobufCMessage *)node->udp.omitted);
    node->udp.omitted = (Balancer__UdpPlan *)message_new(&balancer__udp_plan__descriptor);
    plan->source = mem_string(node->source ? node->source : "");
    plan->groups = mem_new_array(Balancer__UdpGroup *, all->n_groups + 1);
    for (size_t i = 0; i < all->n_udp_listeners; i++) {
        const Balancer__Listener *listener = all->udp_listeners[i];

        plan_add_port(plan, node, listener, NULL);
        if (*listener->shared_address)
            plan_add_port(plan, node, listener, listener->shared_address);
        for (size_t j = 0; j < listener->n_floating_addresses; j++)
            plan_add_port(plan, node, listener, listener->floating_addresses[j]);
    }
    return plan;
}

/* ---- the relay process */

static void on_child_closed(uv_handle_t *child)
{
    free(child);
}

static void close_child(struct node *node)
{
    if (node->udp.child)
        uv_close((uv_handle_t *)steal(node->udp.child), on_child_closed);
}

static void on_child_exit(uv_process_t *child, int64_t status, int signal)
{
    struct node *node = child->data;

    (void)status, (void)signal;
    close_child(node);
    node->udp.is_stale = true;
    node_wake(node);
}

static int spawn(struct node *node, int listener)
{
    scope(text_free) char *path = mem_format("%s/" RELAY_SOCKET, node->dir);
    char *arguments[] = {"cais", "relay", path, NULL}, *environment[] = {NULL};
    uv_stdio_container_t streams[] = {
        [RELAY_LISTENER] = {.flags = UV_INHERIT_FD, .data.fd = listener}};
    const uv_process_options_t options = {
        .exit_cb = on_child_exit,
        .file = "/proc/self/exe",
        .args = arguments,
        .env = environment,
        .cwd = "/",
        .flags = UV_PROCESS_DETACHED,
        .stdio_count = sizeof streams / sizeof *streams,
        .stdio = streams,
    };
    int r;

    close_child(node);
    node->udp.child = mem_new(uv_process_t);
    r = uv_spawn(node->loop, node->udp.child, &options);
    node->udp.child->data = node;
    if (r < 0)
        close_child(node);
    return r < 0 ? err_new(r) : 0;
}

/* Start the relay. The socket is listening before the relay runs, so the plan can be sent at
 * once. */
static int start(struct node *node)
{
    scope(file_close) int listener = -1;
    int r = local_listen(node->dir, RELAY_SOCKET, BACKLOG, &listener);

    node->udp.start_ms = clock_steady_ms() + POLL_MS;
    if (r == 0)
        r = spawn(node, listener);
    if (r < 0)
        return err_up(r);
    log_info("balancer.relay_started dir=\"%s\"", node->dir);
    node->udp.is_gone = false;
    node->udp.is_stale = true;
    return 0;
}

/* ---- responses */

static bool had_error(const struct node_udp *udp, const Balancer__UdpPort *port)
{
    for (size_t i = 0; udp->plan && i < udp->plan->n_ports; i++)
        if (udp->status->errors[i] != 0 &&
            udp->plan->ports[i]->listener_seq == port->listener_seq &&
            udp->plan->ports[i]->is_shared == port->is_shared)
            return true;
    return false;
}

static char *port_problem(const Balancer__UdpPort *port, uint32_t error)
{
    scope(text_free) char *problem = bind_problem(port->address, port->port, -(int)error);

    return mem_format("UDP: %s", problem);
}

static void log_port(const struct node *node, const Balancer__UdpPort *port, uint32_t error)
{
    scope(text_free) char *problem = port_problem(port, error);

    for (size_t i = 0; i < node->configuration->n_udp_listeners; i++)
        if (node->configuration->udp_listeners[i]->seq == port->listener_seq)
            log_warning("balancer.unheard load_balancer=%s port=%u reason=\"%s\"",
                        node->configuration->udp_listeners[i]->load_balancer, port->port, problem);
}

static void log_evictions(struct node_udp *udp, uint64_t count)
{
    uint64_t suppressed;

    udp->evicted_flows += count;
    if (udp->evicted_flows == 0 ||
        !log_quota_admits(&udp->evicted_quota, clock_steady_ms(), &suppressed))
        return;
    log_warning("balancer.flows_evicted flows=%" PRIu64, udp->evicted_flows);
    udp->evicted_flows = 0;
}

/* Takes ownership of `plan` and `status`. If no relay is running, `plan` is NULL and `status` is
 * empty. */
static void set_status(struct node_udp *udp, Balancer__UdpPlan *plan, Balancer__UdpStatus *status)
{
    message_free((ProtobufCMessage *)udp->plan);
    message_free((ProtobufCMessage *)udp->status);
    udp->plan = plan;
    udp->status = status;
}

/* Takes ownership of `status`. */
static void handle_status(struct node *node, Balancer__UdpStatus *status)
{
    struct node_udp *udp = &node->udp;

    for (size_t i = 0; i < status->n_errors; i++) {
        const Balancer__UdpPort *port = udp->sent->ports[i];

        if (status->errors[i] != 0 && !had_error(udp, port))
            log_port(node, port, status->errors[i]);
        if (status->errors[i] == EADDRINUSE)
            (void)node_set_foreign(node, port->address, port->port, true, true);
    }
    udp->is_gone = false;
    log_evictions(udp, status->evicted_flows);
    if (!udp->counts)
        udp->counts = measurements_new();
    measurements_add_counts(udp->counts, status->measurements);
    set_status(udp, steal(udp->sent), status);
}

/* A relay that merely fails to respond still has its flows, so its last status is kept. */
static void handle_failure(struct node *node, int r)
{
    struct node_udp *udp = &node->udp;
    uint64_t suppressed;

    if (r == -ENOENT || r == -ECONNREFUSED) {
        udp->is_gone = true;
        set_status(udp, NULL,
                   (Balancer__UdpStatus *)message_new(&balancer__udp_status__descriptor));
        if (udp->sent->n_ports == 0)
            return;
        r = clock_steady_ms() >= udp->start_ms ? start(node) : r;
    }
    if (r < 0 && log_quota_admits(&udp->failed_quota, clock_steady_ms(), &suppressed))
        log_error("balancer.relay_failed error=\"%s\"", strerror(-r));
}

static void on_response(void *context, int r, const char *text)
{
    struct node *node = context;
    Balancer__UdpStatus *status =
        (Balancer__UdpStatus *)udp_relay_line_read(&balancer__udp_status__descriptor, text);

    node->request = NULL;
    if (status && status->measurements && status->n_errors == node->udp.sent->n_ports)
        handle_status(node, steal(status));
    else
        handle_failure(node, r < 0 ? r : -EPROTO);
    message_free((ProtobufCMessage *)status);
    message_free((ProtobufCMessage *)steal(node->udp.sent));
    node->udp.poll_ms = clock_steady_ms() + POLL_MS;
    node->changed(node->context);
    node_turn(node);
}

/* ---- interface to the node */

/* After a power loss, the saved configuration does not start a relay, just as it does not start
 * HAProxy. A routine poll of the relay skips the turn right after an HAProxy poll, because a reload
 * can only happen in that turn. */
bool node_udp_send(struct node *node, uint64_t now_ms)
{
    struct node_udp *udp = &node->udp;
    bool is_unused = udp->is_gone && node->configuration->n_udp_listeners == 0;
    bool is_start_held = now_ms < node->hold_start_ms && !node->processes.worker;
    bool is_due = udp->is_stale || (now_ms >= udp->poll_ms && !node->is_fresh);
    scope(text_free) char *line = NULL;

    if (is_unused || is_start_held || !is_due)
        return false;
    udp->is_stale = false;
    udp->sent = plan_new(node);
    line = udp_relay_line_new(&udp->sent->base);
    node->request = master_request_at(node->loop, node->dir, RELAY_SOCKET, line, on_response, node);
    master_request_set_timeout(node->request, TIMEOUT_MS);
    return true;
}

/* Until the first response, a previous agent's relay may have flows to any target. */
static bool may_have_flows(const struct node *node, const Balancer__TargetReport *target)
{
    if (!node->udp.status)
        return node->configuration->n_udp_listeners > 0;
    return udp_status_is_busy(node->udp.status, target->group_seq, target->number);
}

void node_udp_report(const struct node *node, Balancer__BalanceRequest *request)
{
    const struct node_udp *udp = &node->udp;

    for (size_t i = 0; i < request->n_targets; i++)
        request->targets[i]->idle &= !may_have_flows(node, request->targets[i]);
    for (size_t i = 0; udp->status && i < udp->status->n_errors; i++) {
        uint32_t error = udp->status->errors[i];
        scope(text_free) char *problem = error ? port_problem(udp->plan->ports[i], error) : NULL;

        node_report_problem(request, udp->plan->ports[i]->listener_seq, problem);
    }
    for (size_t i = 0; udp->omitted && i < udp->omitted->n_ports; i++) {
        const Balancer__UdpPort *port = udp->omitted->ports[i];
        scope(text_free) char *problem = port_problem(
            port, node_is_reserved(node, port->address, port->port, true) ? EBUSY : EADDRINUSE);

        node_report_problem(request, port->listener_seq, problem);
    }
}

bool node_udp_has_errors(const struct node *node)
{
    for (size_t i = 0; node->udp.status && i < node->udp.status->n_errors; i++)
        if (node->udp.status->errors[i] != 0)
            return true;
    return node->udp.omitted && node->udp.omitted->n_ports > 0;
}

void node_udp_measure(struct node *node, Balancer__Measurements *all)
{
    scope(measurements_free) Balancer__Measurements *counts = steal(node->udp.counts);

    if (counts)
        measurements_add_counts(all, counts);
    if (node->udp.plan)
        measurements_add_open(all, node->udp.status->measurements);
}

void node_udp_list(const struct node *node, struct buffer *out)
{
    const struct node_udp *udp = &node->udp;

    for (size_t i = 0; udp->plan && i < udp->plan->n_ports; i++)
        if (udp->status->errors[i] == 0)
            buffer_append_format(out, "udp %s:%u\n", udp->plan->ports[i]->address,
                                 udp->plan->ports[i]->port);
}

void node_udp_fini(struct node *node)
{
    close_child(node);
    set_status(&node->udp, NULL, NULL);
    message_free((ProtobufCMessage *)node->udp.sent);
    message_free((ProtobufCMessage *)node->udp.omitted);
    measurements_free(node->udp.counts);
}
