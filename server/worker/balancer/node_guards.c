/*
 * Withholds a listener's addresses until its security groups apply to them (filter_listeners.h).
 *
 * The node then serves the rest of the configuration, under another version. The leader therefore
 * keeps sending the configuration, and each time the node checks again.
 */
#include <string.h>

#include "proto/codec/message.h"
#include "server/base/mem.h"
#include "server/system/clock.h"
#include "server/worker/balancer/node_internal.h"
#include "server/worker/network/filter/filter.h"
#include "server/worker/network/filter/filter_listeners.h"
#include "server/worker/network/loopback.h"
#include "server/worker/network/manager_ports.h"

/* ---- sockets */

static bool listens_at(const Balancer__Listener *listener, const Network__Listener *socket)
{
    if (listener->port != socket->port)
        return false;
    for (size_t i = 0; i < listener->n_floating_addresses; i++)
        if (!strcmp(listener->floating_addresses[i], socket->address))
            return true;
    return !strcmp(listener->address, socket->address) ||
           !strcmp(listener->shared_address, socket->address) ||
           !strcmp(listener->ipv6_address, socket->address);
}

/* Return the listener that has the socket, or NULL. `all` may be NULL. */
static const Balancer__Listener *owner_of(const Balancer__Configuration *all,
                                          const Network__Listener *socket)
{
    size_t count = !all ? 0 : socket->udp ? all->n_udp_listeners : all->n_listeners;

    for (size_t i = 0; i < count; i++) {
        const Balancer__Listener *listener = (socket->udp ? all->udp_listeners : all->listeners)[i];

        if (listens_at(listener, socket))
            return listener;
    }
    return NULL;
}

static Network__Listener *find_listed(const Network__Node *sockets, const Network__Listener *socket)
{
    for (size_t i = 0; i < sockets->n_listeners; i++)
        if (listener_is_at(sockets->listeners[i], socket))
            return sockets->listeners[i];
    return NULL;
}

static void save_sockets(const struct node_guards *guards)
{
    int r = filter_write_sockets(guards->worker_dir, guards->sockets);

    if (r < 0)
        log_error("balancer.unwritten dir=\"%s\" error=\"%s\"", guards->worker_dir, strerror(-r));
}

static bool is_guarded_now(const struct node_guards *guards, const Network__Listener *socket)
{
    scope(text_free) char *problem = NULL;
    scope(buffer_fini) struct buffer rules = {0};

    (void)filter_update(guards->worker_dir, NULL, false, &problem);
    filter_read_listener_rules(guards->worker_dir, true, &rules);
    return listener_rules_guard(buffer_text(&rules), socket);
}

static Network__Listener *find_socket(const struct node *node, const char *address, uint32_t port,
                                      bool udp)
{
    Network__Listener wanted = NETWORK__LISTENER__INIT;

    wanted.address = (char *)address;
    wanted.port = port;
    wanted.udp = udp;
    return find_listed(node->guards.sockets, &wanted);
}

bool node_is_reserved(const struct node *node, const char *address, uint32_t port, bool udp)
{
    scope(manager_ports_free) Network__Node *ports = manager_ports_read(node->guards.worker_dir);

    return manager_ports_have(ports, address, port, 1, udp);
}

bool node_is_foreign(const struct node *node, const char *address, uint32_t port, bool udp)
{
    const Network__Listener *socket = find_socket(node, address, port, udp);

    return socket && socket->is_foreign;
}

bool node_set_foreign(struct node *node, const char *address, uint32_t port, bool udp,
                      bool is_foreign)
{
    Network__Listener *socket = find_socket(node, address, port, udp);

    if (!socket || socket->is_foreign == is_foreign)
        return is_foreign;
    socket->is_foreign = is_foreign;
    save_sockets(&node->guards);
    if (!is_foreign && !is_guarded_now(&node->guards, socket)) {
        socket->is_foreign = true;
        save_sockets(&node->guards);
    }
    return socket->is_foreign;
}

/* ---- withholding */

/* One pass over a new configuration. */
struct screening {
    struct node *node;
    bool is_udp; /* Of the listeners that are being screened. */
    bool can_filter, is_waived, waits, has_rules;
    struct buffer rules;
    size_t unguarded_count;
    char *problem; /* For the first address that was withheld. */
};

/* Rules are read on demand: the ruleset may be large, and most updates change only targets. */
static bool is_in_force(struct screening *screening, const Network__Listener *socket)
{
    const char *dir = screening->node->guards.worker_dir;

    if (!screening->has_rules)
        filter_read_listener_rules(dir, screening->waits, &screening->rules);
    screening->has_rules = true;
    return listener_rules_guard(buffer_text(&screening->rules), socket);
}

/* A listener that gets its first groups stays open, as it would if their rules changed. */
static bool may_open_guarded(struct screening *screening, const Balancer__Listener *listener,
                             char *address)
{
    struct node_guards *guards = &screening->node->guards;
    Network__Node *sockets = guards->sockets;
    Network__Listener socket = NETWORK__LISTENER__INIT;
    const Balancer__Listener *owner;
    bool is_served, was_listed;

    socket.address = address;
    socket.port = listener->port;
    socket.udp = screening->is_udp;
    owner = owner_of(screening->node->configuration, &socket);
    is_served = owner && owner->seq == listener->seq;
    was_listed = find_listed(sockets, &socket) != NULL;
    if (!(is_served && was_listed) && !is_in_force(screening, &socket)) {
        screening->unguarded_count++;
        if (!is_served && !screening->problem) {
            guards->listener_seq = listener->seq;
            screening->problem = mem_format(
                "the security groups of %s do not apply to %s port %u yet, so it stays closed",
                listener->load_balancer, address, listener->port);
        }
        return is_served;
    }
    if (!was_listed) {
        sockets->listeners =
            mem_resize(sockets->listeners, sockets->n_listeners + 1, sizeof(Network__Listener *));
        sockets->listeners[sockets->n_listeners++] =
            (Network__Listener *)message_copy(&socket.base);
    }
    return true;
}

/* Without a filter, serve only what no other machine can reach, as in a lab. */
static bool may_open_unfiltered(struct screening *screening, const Balancer__Listener *listener,
                                char *address)
{
    if (loopback_contains(address) || strcmp(address, "::1") == 0)
        return true;
    screening->unguarded_count++;
    if (!screening->problem) {
        screening->node->guards.listener_seq = listener->seq;
        screening->problem =
            mem_format("this node has no packet filter to enforce the security groups of %s, so "
                       "port %u stays closed: `cais worker --check` shows why",
                       listener->load_balancer, listener->port);
    }
    return false;
}

static bool may_open(struct screening *screening, const Balancer__Listener *listener, char *address)
{
    if (screening->can_filter)
        return !listener->is_guarded || may_open_guarded(screening, listener, address);
    return screening->is_waived || may_open_unfiltered(screening, listener, address);
}

static void screen_extra_addresses(struct screening *screening, Balancer__Listener *listener)
{
    size_t kept = 0;

    if (*listener->shared_address && !may_open(screening, listener, listener->shared_address))
        message_set_text(&listener->shared_address, mem_string(""));
    if (*listener->ipv6_address && !may_open(screening, listener, listener->ipv6_address))
        message_set_text(&listener->ipv6_address, mem_string(""));
    for (size_t i = 0; i < listener->n_floating_addresses; i++) {
        if (may_open(screening, listener, listener->floating_addresses[i]))
            listener->floating_addresses[kept++] = listener->floating_addresses[i];
        else
            free(listener->floating_addresses[i]);
    }
    listener->n_floating_addresses = kept;
}

/* Return how many listeners remain. */
static size_t screen(struct screening *screening, Balancer__Listener **listeners, size_t count)
{
    size_t kept = 0;

    for (size_t i = 0; i < count; i++) {
        Balancer__Listener *listener = listeners[i];

        if (!may_open(screening, listener, listener->address)) {
            message_free(&listener->base);
            continue;
        }
        screen_extra_addresses(screening, listener);
        listeners[kept++] = listener;
    }
    return kept;
}

/* Takes ownership of `problem`, which may be NULL. A short wait is normal, and is not reported. */
static void set_withheld(struct node_guards *guards, char *problem)
{
    bool was_overdue = guards->is_overdue;

    if (!guards->withheld)
        guards->since_ms = clock_steady_ms();
    free(guards->withheld);
    guards->withheld = problem;
    guards->is_overdue = problem && clock_steady_ms() >= guards->since_ms + FILTER_WAIT_MS;
    if (guards->is_overdue && !was_overdue)
        log_warning("balancer.withheld reason=\"%s\"", problem);
}

size_t node_withhold(struct node *node, Balancer__Configuration *next, bool waits)
{
    struct screening screening = {.node = node,
                                  .can_filter = filter_has_listeners(node->guards.worker_dir),
                                  .is_waived = filter_is_waived(node->guards.worker_dir),
                                  .waits = waits};
    size_t listed_count = node->guards.sockets->n_listeners;

    next->n_listeners = screen(&screening, next->listeners, next->n_listeners);
    screening.is_udp = true;
    next->n_udp_listeners = screen(&screening, next->udp_listeners, next->n_udp_listeners);
    if (node->guards.sockets->n_listeners != listed_count)
        save_sockets(&node->guards);
    set_withheld(&node->guards, screening.problem);
    buffer_fini(&screening.rules);
    return screening.unguarded_count;
}

void node_release_sockets(struct node *node)
{
    Network__Node *sockets = node->guards.sockets;
    size_t count = sockets->n_listeners;

    sockets->n_listeners = 0;
    for (size_t i = 0; i < count; i++) {
        const Balancer__Listener *owner = owner_of(node->configuration, sockets->listeners[i]);

        if (owner && owner->is_guarded)
            sockets->listeners[sockets->n_listeners++] = sockets->listeners[i];
        else
            message_free(&sockets->listeners[i]->base);
    }
    if (sockets->n_listeners != count)
        save_sockets(&node->guards);
}

/* ---- lifecycle */

void node_guards_init(struct node_guards *guards, const char *worker_dir)
{
    *guards = (struct node_guards){.worker_dir = mem_string(worker_dir),
                                   .sockets = filter_read_sockets(worker_dir)};
}

void node_guards_fini(struct node_guards *guards)
{
    filter_sockets_free(guards->sockets);
    free(guards->withheld);
    free(guards->worker_dir);
}
