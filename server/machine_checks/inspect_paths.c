/* Probes the ports of other machines, and the MTU on the way there. */
#include <netinet/in.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/machine_checks/inspect.h"
#include "server/machine_checks/probe.h"
#include "server/machine_checks/tunnels.h"
#include "server/model/task/task_network.h"
#include "storage/files/file.h"

/* Allows for a lost SYN, and is well below the time that a manager has to respond. */
enum { TIMEOUT_MS = 2100 };

struct paths {
    struct probe *probes;
    const Operator__InspectedPort **ports; /* One for each probe. */
    size_t count;
};

static void add_probe(struct paths *paths, enum probe_kind kind, const struct sockaddr_storage *to,
                      const Operator__InspectedPort *port)
{
    paths->probes[paths->count] = (struct probe){.kind = kind, .to = *to};
    paths->ports[paths->count++] = port;
}

static bool has_host(const struct paths *paths, const char *host)
{
    for (size_t i = 0; i < paths->count; i++)
        if (text_equals(paths->ports[i]->host, host))
            return true;
    return false;
}

/* Workers of one machine, as in a lab, need no routes to each other. Their gateways exist only
 * while they have containers. */
static bool is_local_gateway(const Operator__Inspection *inspection, const struct ifaddrs *own,
                             const Operator__InspectedPort *gateway)
{
    if (!text_equals(gateway->protocol, "icmp"))
        return false;
    for (size_t i = 0; i < inspection->n_outbound; i++) {
        const Operator__InspectedPort *port = inspection->outbound[i];
        struct sockaddr_storage to;

        if (port != gateway && text_equals(port->owner, gateway->owner))
            return probe_resolve(port->host, 0, &to) && own_interface_of(own, &to);
    }
    return false;
}

static void report_port(Operator__Inspection *inspection, const struct probe *probe,
                        const Operator__InspectedPort *port)
{
    static const struct finding_kind closed = {
        SEVERITY_PROBLEM, "port", "Check that it runs at this address, and read its log."};
    static const struct finding_kind guarded = {
        SEVERITY_UNCHECKED, "port",
        "Its security groups may intend that. Try it from a client that they allow."};
    static const struct finding_kind impossible = {SEVERITY_UNCHECKED, "port",
                                                   "Try it from another machine."};
    const struct finding_kind blocked = {
        SEVERITY_PROBLEM, "port",
        port->shared
            ? "Check that a node holds the address, and that its firewall accepts the port."
            : "If the machine is up, open the port in its firewall and in any on the way."};
    scope(text_free) char *name = inspected_port_text(port);
    scope(text_free) char *what = mem_format("%s (%s) at %s", name, port->purpose, port->host);

    if (probe->result == PROBE_CLOSED && !port->idle)
        inspection_add(inspection, &closed, port->owner, "nothing listens on %s", what);
    else if (probe->result == PROBE_SILENT)
        inspection_add(inspection, port->guarded ? &guarded : &blocked, port->owner,
                       "%s does not respond", what);
    else if (probe->result == PROBE_REJECTED || probe->result == PROBE_IMPOSSIBLE)
        inspection_add(inspection, probe->result == PROBE_REJECTED ? &blocked : &impossible,
                       port->owner, "%s cannot be reached: %s", what, strerror(probe->error));
}

static void report_optional_port(Operator__Inspection *inspection, const struct probe *probe,
                                 const Operator__InspectedPort *port)
{
    if (probe->result != PROBE_SILENT && probe->result != PROBE_REJECTED)
        return;
    scope(text_free) char *name = inspected_port_text(port);
    scope(text_free) char *fix =
        mem_format("Open the port in its firewall and in any on the way, although nothing listens "
                   "there. %s",
                   inspected_port_cost(port));

    inspection_add(inspection, &(struct finding_kind){SEVERITY_RISK, "port", fix}, port->owner,
                   "%s (%s) at %s is blocked", name, port->purpose, port->host);
}

static void report_mtu(Operator__Inspection *inspection, const struct probe *probe,
                       const char *host)
{
    static const struct finding_kind lossy = {
        SEVERITY_PROBLEM, "mtu",
        "Give all interfaces and switches of a segment the same MTU, and let ICMP's "
        "\"fragmentation needed\" pass."};
    static const struct finding_kind silent = {SEVERITY_UNCHECKED, "mtu",
                                               "Allow ICMP echo between the machines."};
    static const struct finding_kind forbidden = {
        SEVERITY_UNCHECKED, "mtu", "Add its group to the sysctl net.ipv4.ping_group_range."};
    scope(text_free) char *subject = mem_format("address %s", host);

    if (probe->result == PROBE_ONLY_SMALL)
        inspection_add(inspection, &lossy, subject,
                       "small packets arrive, but those of %d bytes are lost", probe->mtu);
    else if (probe->result == PROBE_IMPOSSIBLE)
        inspection_add(inspection, &forbidden, NULL, "it cannot ping: %s", strerror(probe->error));
    else if (probe->result != PROBE_PASSED)
        inspection_add(inspection, &silent, subject, "it does not respond to ping");
}

static bool is_answered(const struct probe *probe)
{
    return probe->result == PROBE_PASSED || probe->result == PROBE_ONLY_SMALL;
}

static bool answers_ping(const struct paths *paths, const char *host)
{
    for (size_t i = 0; i < paths->count; i++)
        if (paths->probes[i].kind == PROBE_MTU && text_equals(paths->ports[i]->host, host))
            return is_answered(&paths->probes[i]);
    return false;
}

/* A silent gateway proves something only if its machine responds to ping at another address. */
static bool is_route_broken(const struct paths *paths, size_t index)
{
    const Operator__InspectedPort *gateway = paths->ports[index];

    if (!text_equals(gateway->protocol, "icmp") || is_answered(&paths->probes[index]))
        return false;
    for (size_t i = 0; i < paths->count; i++)
        if (text_equals(paths->ports[i]->owner, gateway->owner) &&
            answers_ping(paths, paths->ports[i]->host))
            return true;
    return false;
}

static void report_route(Operator__Inspection *inspection, const Operator__InspectedPort *gateway)
{
    scope(text_free) char *fix =
        gateway->first
            ? mem_format("Let WireGuard (%d/udp) pass between the machines.", gateway->first)
            : mem_string("Let 10.64.0.0/10 pass between the machines, or set "
                         "task-encryption to on.");

    inspection_add(inspection, &(struct finding_kind){SEVERITY_PROBLEM, "route", fix},
                   gateway->owner, "it responds to ping, but not at %s in its tasks' network",
                   gateway->host);
}

/* A worker's own routes have its gateway as their source. */
static void inspect_bypass(Operator__Inspection *inspection, const Operator__InspectedPort *gateway,
                           const struct sockaddr_storage *to)
{
    static const struct finding_kind kind = {
        SEVERITY_RISK, "overlay", "Remove your own routes to its subnet, on both machines."};
    scope(file_close) int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    struct sockaddr_in from = {0};

    if (fd >= 0 && connect(fd, (const struct sockaddr *)to, sizeof *to) == 0 &&
        getsockname(fd, (struct sockaddr *)&from, &(socklen_t){sizeof from}) == 0 &&
        !vpc_has_address(ntohl(from.sin_addr.s_addr)))
        inspection_add_production(inspection, &kind, gateway->owner,
                                  "the route to its tasks bypasses the overlay");
}

/* The outbound UDP ports are those of tunnels that carry no traffic yet. */
static void inspect_tunnels(Operator__Inspection *inspection, const struct ifaddrs *own)
{
    static const struct finding_kind kind = {
        SEVERITY_RISK, "overlay",
        "Let that port pass between the machines. To go without encryption, run `cais settings set "
        "task-encryption=off`."};
    scope(buffer_fini) struct buffer tunnels = {0};
    bool has_read = false;

    for (size_t i = 0; i < inspection->n_outbound; i++) {
        const Operator__InspectedPort *port = inspection->outbound[i];
        struct sockaddr_storage to;

        if (!text_equals(port->protocol, "udp") || !probe_resolve(port->host, 0, &to) ||
            own_interface_of(own, &to))
            continue;
        if (!has_read)
            tunnels_read(&tunnels);
        has_read = true;
        if (!tunnels_reach(&tunnels, port->host))
            inspection_add(
                inspection, &kind, port->owner,
                "WireGuard does not respond at %d/udp, so tasks' traffic cannot be encrypted",
                port->first);
    }
}

void inspect_paths(Operator__Inspection *inspection)
{
    static const struct finding_kind unresolved = {
        SEVERITY_PROBLEM, "port", "Add the name to DNS, or configure an address instead."};
    scope(freeifaddrs) struct ifaddrs *own = own_addresses_read();
    size_t max = 2 * inspection->n_outbound;
    struct paths paths = {mem_new_array(struct probe, max),
                          mem_new_array(const Operator__InspectedPort *, max), 0};

    for (size_t i = 0; i < inspection->n_outbound; i++) {
        const Operator__InspectedPort *port = inspection->outbound[i];
        struct sockaddr_storage to;

        if (is_local_gateway(inspection, own, port))
            continue;
        if (!probe_resolve(port->host, (uint16_t)port->last, &to)) {
            inspection_add(inspection, &unresolved, port->owner, "the name \"%s\" does not resolve",
                           port->host);
            continue;
        }
        if (!port->shared && !inspected_port_cost(port) && !has_host(&paths, port->host) &&
            !own_interface_of(own, &to))
            add_probe(&paths, PROBE_MTU, &to, port);
        if (text_equals(port->protocol, "icmp") && port->first)
            inspect_bypass(inspection, port, &to);
        if (text_equals(port->protocol, "tcp"))
            add_probe(&paths, PROBE_CONNECT, &to, port);
    }
    probes_run(paths.probes, paths.count, TIMEOUT_MS);
    for (size_t i = 0; i < paths.count; i++)
        if (is_route_broken(&paths, i))
            report_route(inspection, paths.ports[i]);
        else if (paths.probes[i].kind == PROBE_MTU)
            report_mtu(inspection, &paths.probes[i], paths.ports[i]->host);
        else if (inspected_port_cost(paths.ports[i]))
            report_optional_port(inspection, &paths.probes[i], paths.ports[i]);
        else
            report_port(inspection, &paths.probes[i], paths.ports[i]);
    inspect_tunnels(inspection, own);
    free(paths.probes);
    free(paths.ports);
}
