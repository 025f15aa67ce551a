#include "server/manager/features/dns/listener_probes.h"

#include <string.h>

#include "server/api/elbv2/node_ports.h"
#include "server/base/mem.h"
#include "server/consensus/core/visibility.h"
#include "server/machine_checks/probe.h"
#include "server/net/address.h"
#include "server/system/log.h"

enum { INTERVAL_MS = 2000, TIMEOUT_MS = 1200, PROBES_MAX = 2 * PROBES_AT_ONCE };

struct listener_probes {
    struct controller controller;
    struct unreachable *unreachable;
    Operator__UnreachableListeners *failed; /* In the last round. May be NULL. */
};

struct probed_listener {
    char address[ADDRESS_TEXT];
    uint32_t port;
    uint64_t balancer_seq;
    bool is_local, is_guarded;
};

struct round {
    const struct ifaddrs *own;
    struct probed_listener *listeners;
    struct probe *probes; /* One for each listener. */
    size_t count;
};

/* A loopback address may be another machine's. */
static void add_port(void *context, const struct node_port *port)
{
    struct round *round = context;
    struct probe probe = {.kind = PROBE_CONNECT};

    if (port->is_udp || port->is_shared || round->count == PROBES_MAX ||
        !probe_resolve(port->address, (uint16_t)port->port, &probe.to) ||
        probe.to.ss_family != AF_INET || address_is_loopback((struct sockaddr *)&probe.to))
        return;
    round->listeners = mem_grow(round->listeners, round->count, sizeof *round->listeners);
    round->probes = mem_grow(round->probes, round->count, sizeof probe);
    round->listeners[round->count] = (struct probed_listener){
        .port = port->port,
        .balancer_seq = port->balancer->seq,
        .is_local = own_interface_of(round->own, &probe.to) != NULL,
        .is_guarded = port->is_guarded,
    };
    address_host(&probe.to, round->listeners[round->count].address);
    round->probes[round->count++] = probe;
}

static int read_listeners(struct env *env, struct round *round)
{
    scope(txn_abort) struct txn *txn = NULL;
    int r = read_stale(env, &txn);

    return err_up(r < 0 ? r : node_ports_visit(txn, add_port, round));
}

/* A security group may admit this manager only on its own machine. */
static bool passes_somewhere(const struct round *round, const struct probed_listener *listener)
{
    for (size_t i = 0; i < round->count; i++) {
        const struct probed_listener *other = &round->listeners[i];

        if (other->balancer_seq == listener->balancer_seq && other->port == listener->port &&
            round->probes[i].result == PROBE_PASSED && !(other->is_guarded && other->is_local))
            return true;
    }
    return false;
}

static Operator__UnreachableListeners *list_new(void)
{
    return (void *)message_new(&operator__unreachable_listeners__descriptor);
}

static void add_to(Operator__UnreachableListeners *list, const struct probed_listener *listener)
{
    Operator__UnreachableListener *entry = mem_new(Operator__UnreachableListener);

    operator__unreachable_listener__init(entry);
    entry->address = mem_string(listener->address);
    entry->port = listener->port;
    entry->balancer_seq = listener->balancer_seq;
    ADD(list, listeners, entry);
}

/* Return the listeners that have failed twice. The caller frees the result. */
static Operator__UnreachableListeners *confirm_failures(struct listener_probes *probes,
                                                        const struct round *round)
{
    Operator__UnreachableListeners *failed = list_new(), *confirmed = list_new();

    for (size_t i = 0; i < round->count; i++) {
        const struct probed_listener *listener = &round->listeners[i];
        enum probe_result result = round->probes[i].result;

        if (result == PROBE_PASSED || result == PROBE_IMPOSSIBLE ||
            !passes_somewhere(round, listener))
            continue;
        add_to(failed, listener);
        if (unreachable_list_has(probes->failed, listener->address, listener->port))
            add_to(confirmed, listener);
    }
    message_free((ProtobufCMessage *)probes->failed);
    probes->failed = failed;
    return confirmed;
}

/* Add what others report about this machine, and log the changes. Takes ownership of `list`. */
static void publish(struct unreachable *unreachable, const struct round *round,
                    Operator__UnreachableListeners *list)
{
    Operator__UnreachableListeners *before = unreachable_get(unreachable);

    for (size_t i = 0; i < round->count; i++) {
        const struct probed_listener *one = &round->listeners[i];
        bool was_listed = unreachable_list_has(before, one->address, one->port);
        bool is_listed = unreachable_list_has(list, one->address, one->port);

        if (!is_listed && one->is_local &&
            unreachable_is_reported(unreachable, one->address, one->port)) {
            add_to(list, one);
            is_listed = true;
        }
        if (is_listed && !was_listed)
            log_warning("dns.node_unreachable address=%s port=%u help=\"run cais doctor\"",
                        one->address, one->port);
        if (was_listed && !is_listed)
            log_info("dns.node_restored address=%s port=%u", one->address, one->port);
    }
    unreachable_set(unreachable, list);
    message_free((ProtobufCMessage *)before);
}

static uint64_t listener_probes_run(struct controller *controller)
{
    struct listener_probes *probes = list_entry(controller, struct listener_probes, controller);
    scope(freeifaddrs) struct ifaddrs *own = own_addresses_read();
    struct round round = {.own = own};
    Operator__UnreachableListeners *confirmed;
    int r = read_listeners(controller->host.env, &round);

    if (r < 0)
        log_error("dns.probes_failed error=\"%s\"", strerror(-r));
    probes_run(round.probes, round.count, TIMEOUT_MS);
    confirmed = confirm_failures(probes, &round);
    if (confirmed->n_listeners > 0)
        controller_broadcast(controller, message_copy(&confirmed->base), controller->wall_ms, NULL,
                             NULL);
    publish(probes->unreachable, &round, confirmed);
    free(round.listeners);
    free(round.probes);
    return controller->now_ms + INTERVAL_MS;
}

static void listener_probes_free(struct controller *controller)
{
    struct listener_probes *probes = list_entry(controller, struct listener_probes, controller);

    message_free((ProtobufCMessage *)probes->failed);
    free(probes);
}

struct controller *listener_probes_new(struct unreachable *unreachable)
{
    static const struct controller_type type = {
        .name = "listeners",
        .runs_on_followers = true,
        .run = listener_probes_run,
        .free = listener_probes_free,
    };
    struct listener_probes *probes = mem_new(struct listener_probes);

    probes->controller.type = &type;
    probes->unreachable = unreachable;
    return &probes->controller;
}
