#include "server/model/doctor/ports.h"

#include "proto/codec/unpacking.h"
#include "proto/limits/ports.h"
#include "server/base/mem.h"
#include "server/base/text.h"

static const struct {
    const char *protocol, *purpose;
    int32_t first, last;
} uses[] = {
    [USE_API] = {"tcp", "the API", 0, 0},
    [USE_RPC] = {"tcp", "workers' calls", 0, 0},
    [USE_PEERS] = {"tcp", "Raft", 0, 0},
    [USE_PROBES] = {"tcp", "failure detection", 0, 0},
    [USE_LISTENER] = {"tcp", "a listener", 0, 0},
    [USE_UDP_LISTENER] = {"udp", "a listener", 0, 0},
    [USE_OVERLAY] = {"udp", "WireGuard", 0, 0},
    [USE_GATEWAY] = {"icmp", "the route to its tasks", 0, 0},
    [USE_VOLUME_MOVES] = {"tcp", "moving volumes", LINK_FIRST_PORT, LINK_LAST_PORT},
    [USE_TASK_PORTS] = {"tcp", "tasks' published ports", PORT_DYNAMIC_FIRST, PORT_DYNAMIC_LAST},
    [USE_VRRP] = {"vrrp", "floating addresses", 0, 0},
};

static Operator__InspectedPort *port_new(const char *owner, const char *host, enum port_use use,
                                         uint32_t number)
{
    Operator__InspectedPort *port = mem_new(Operator__InspectedPort);

    operator__inspected_port__init(port);
    port->owner = mem_string(owner);
    port->host = mem_string(host);
    port->protocol = mem_string(uses[use].protocol);
    port->purpose = mem_string(uses[use].purpose);
    port->has_first = port->has_last = port->has_idle = true;
    port->idle = uses[use].first != 0 || use == USE_PROBES;
    port->first = uses[use].first ? uses[use].first : (int32_t)number;
    port->last = uses[use].last ? uses[use].last : (int32_t)number;
    return port;
}

static Operator__InspectedPort *append(Operator__InspectedPort ***ports, size_t *count,
                                       Operator__InspectedPort *port)
{
    *ports = mem_resize(*ports, *count + 1, sizeof **ports);
    return (*ports)[(*count)++] = port;
}

Operator__InspectedPort *inspection_add_inbound(Operator__Inspection *inspection, const char *host,
                                                enum port_use use, uint32_t number)
{
    return append(&inspection->inbound, &inspection->n_inbound,
                  port_new(inspection->subject, host, use, number));
}

Operator__InspectedPort *inspection_add_outbound(Operator__Inspection *inspection,
                                                 const char *owner, const char *host,
                                                 enum port_use use, uint32_t number)
{
    return append(&inspection->outbound, &inspection->n_outbound,
                  port_new(owner, host, use, number));
}

const char *inspected_port_cost(const Operator__InspectedPort *port)
{
    return text_equals(port->purpose, uses[USE_PROBES].purpose)
               ? "Until then, a power cut there is noticed only after about 3 s, and if probes "
                 "are dropped, a stalled agent is taken for one."
               : NULL;
}

char *inspected_port_text(const Operator__InspectedPort *port)
{
    if (port->first != port->last)
        return mem_format("%d-%d/%s", port->first, port->last, port->protocol);
    return port->first ? mem_format("%d/%s", port->first, port->protocol)
                       : mem_string(port->protocol);
}

static bool are_complete(Operator__InspectedPort *const *ports, size_t count)
{
    for (size_t i = 0; i < count; i++)
        if (!ports[i]->owner || !ports[i]->host || !ports[i]->protocol || !ports[i]->purpose)
            return false;
    return true;
}

Operator__Inspection *inspection_unpack_plan(ProtobufCBinaryData packed)
{
    scope(inspection_free) Operator__Inspection *plan =
        operator__inspection__unpack(&unpacking, packed.len, packed.data);

    if (!plan || !plan->subject || !are_complete(plan->inbound, plan->n_inbound) ||
        !are_complete(plan->outbound, plan->n_outbound))
        return NULL;
    return steal(plan);
}
