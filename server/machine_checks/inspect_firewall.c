/* Checks this machine's ports against its own input chains. */
#include <stdio.h>

#include "server/base/mem.h"
#include "server/base/text.h"
#include "server/machine_checks/input_rules.h"
#include "server/machine_checks/inspect.h"
#include "server/machine_checks/probe.h"
#include "server/net/address.h"
#include "server/system/program.h"
#include "storage/files/file.h"

enum { LIST_TIMEOUT_MS = 20000 };

struct firewall {
    struct input_rules *ruleset;
    const struct ifaddrs *own;
    bool has_ufw;
};

/* The worst verdict for a port. */
struct judgement {
    enum input_rules_verdict verdict;
    const char *chain;
    const char *source; /* NULL: any. */
};

/* Of a range, both ends are tried. A source on this machine needs no rule. */
static void judge_from(const struct firewall *firewall, const Operator__InspectedPort *port,
                       struct inbound_packet packet, const char *source, struct judgement *worst)
{
    struct sockaddr_storage from;
    char address[ADDRESS_TEXT], number[sizeof "-2147483648"];

    if (source && probe_resolve(source, 0, &from)) {
        if (own_interface_of(firewall->own, &from))
            return;
        packet.source = address_host(&from, address);
    }
    packet.port = number;
    for (int is_last = 0; is_last <= (port->first != port->last); is_last++) {
        struct judgement one = {.source = source};

        snprintf(number, sizeof number, "%d", is_last ? port->last : port->first);
        one.verdict = input_rules_judge(firewall->ruleset, &packet, &one.chain);
        if (one.verdict > worst->verdict)
            *worst = one;
    }
}

static struct judgement judge(const struct firewall *firewall, const Operator__InspectedPort *port)
{
    struct inbound_packet packet = {.protocol = port->protocol};
    struct judgement worst = {.verdict = INPUT_ACCEPTS};
    scope(text_free) char *interface = NULL;
    struct sockaddr_storage to;
    bool blocks_all;
    char address[ADDRESS_TEXT];

    if (probe_resolve(port->host, 0, &to) && !address_is_any(&to)) {
        const char *label = own_interface_of(firewall->own, &to); /* "eth0" or "eth0:1". */

        packet.destination = address_host(&to, address);
        if (label && !text_starts_with(label, "lo"))
            packet.interface = interface = mem_format("%.*s", (int)strcspn(label, ":"), label);
    }
    judge_from(firewall, port, packet, NULL, &worst);
    if (worst.verdict == INPUT_ACCEPTS || port->n_sources == 0)
        return worst;
    blocks_all = worst.verdict == INPUT_BLOCKS;
    worst.verdict = INPUT_ACCEPTS;
    for (size_t i = 0; i < port->n_sources; i++)
        judge_from(firewall, port, packet, port->sources[i], &worst);
    if (blocks_all)
        worst.source = NULL;
    return worst;
}

/* Return the command that opens the port, for the tool that owns the chain. The caller frees it. */
static char *opening_command(const struct firewall *firewall, const Operator__InspectedPort *port,
                             const char *chain)
{
    bool is_iptables = text_ends_with(chain, " filter INPUT") && text_starts_with(chain, "ip");
    scope(text_free) char *range =
        port->first == port->last
            ? mem_format("%d", port->first)
            : mem_format("%d%c%d", port->first, is_iptables ? ':' : '-', port->last);

    if (strstr(chain, " firewalld "))
        return port->first ? mem_format("firewall-cmd --add-port=%s/%s", range, port->protocol)
                           : mem_string("firewall-cmd --add-protocol=vrrp");
    if (is_iptables && firewall->has_ufw)
        return port->first ? mem_format("ufw allow %s/%s", range, port->protocol)
                           : mem_string("ufw allow to 224.0.0.18");
    if (is_iptables)
        return port->first ? mem_format("%.*stables -I INPUT -p %s --dport %s -j ACCEPT",
                                        (int)strcspn(chain, " "), chain, port->protocol, range)
                           : mem_string("iptables -I INPUT -p 112 -j ACCEPT");
    return port->first
               ? mem_format("nft insert rule %s %s dport %s accept", chain, port->protocol, range)
               : mem_format("nft insert rule %s meta l4proto 112 accept", chain);
}

/* Doubt about a TCP port is not reported, because other machines connect to it. */
static void inspect_port(Operator__Inspection *inspection, const struct firewall *firewall,
                         const Operator__InspectedPort *port)
{
    struct judgement found = judge(firewall, port);
    bool blocks = found.verdict == INPUT_BLOCKS;
    const char *cost = inspected_port_cost(port);

    if (found.verdict == INPUT_ACCEPTS || (!blocks && text_equals(port->protocol, "tcp")))
        return;
    scope(text_free) char *name = inspected_port_text(port);
    scope(text_free) char *command = opening_command(firewall, port, found.chain);
    scope(text_free) char *fix = mem_format("Run `%s` there, and make it permanent.%s%s", command,
                                            cost ? " " : "", cost ? cost : "");
    const struct finding_kind kind = {!blocks ? SEVERITY_UNCHECKED
                                      : cost  ? SEVERITY_RISK
                                              : SEVERITY_PROBLEM,
                                      "firewall", fix};

    inspection_add(inspection, &kind, NULL, "the chain \"%s\" %s %s (%s)%s%s", found.chain,
                   blocks ? "blocks" : "has rules that may block", name, port->purpose,
                   found.source ? " from " : "", found.source ? found.source : "");
}

static bool is_exposed(const Operator__InspectedPort *port)
{
    struct sockaddr_storage at;

    return !probe_resolve(port->host, 0, &at) || !address_is_loopback((struct sockaddr *)&at);
}

static bool has_legacy_filter(void)
{
    char tables[128];

    file_read_text("/proc/net/ip_tables_names", tables, sizeof tables);
    return strstr(tables, "filter") != NULL;
}

char *inspect_list_rules(struct buffer *out)
{
    const char *argv[] = {"/usr/sbin/nft", "--terse", "list", "ruleset", NULL};
    const struct program list = {.argv = argv, .timeout_ms = LIST_TIMEOUT_MS, .is_foreign = true};
    char *problem = NULL;

    if (program_run(&list, out, &problem) == 0)
        return NULL;
    return problem ? problem : mem_string("nft cannot be started");
}

void inspect_firewall(Operator__Inspection *inspection)
{
    static const struct finding_kind unreadable = {
        SEVERITY_UNCHECKED, "firewall",
        "Compare them with the ports in docs/guides/requirements.md. Cais reads only nftables, as "
        "root."};
    scope(freeifaddrs) struct ifaddrs *own = own_addresses_read();
    scope(buffer_fini) struct buffer text = {0};
    scope(text_free) char *problem = NULL;
    struct firewall firewall = {.own = own};
    bool is_needed = false;

    for (size_t i = 0; i < inspection->n_inbound && !is_needed; i++)
        is_needed = is_exposed(inspection->inbound[i]);
    if (!is_needed)
        return;
    if (has_legacy_filter())
        inspection_add(inspection, &unreadable, NULL, "the rules of iptables-legacy are not read");
    problem = inspect_list_rules(&text);
    if (problem) {
        inspection_add(inspection, &unreadable, NULL, "its rules cannot be read: %s", problem);
        return;
    }
    firewall.ruleset = input_rules_parse(buffer_text(&text));
    firewall.has_ufw = strstr(buffer_text(&text), "\tchain ufw-user-input ") != NULL;
    for (size_t i = 0; i < inspection->n_inbound; i++)
        if (is_exposed(inspection->inbound[i]))
            inspect_port(inspection, &firewall, inspection->inbound[i]);
    input_rules_free(firewall.ruleset);
}
