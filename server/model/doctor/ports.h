/*
 * The ports that a cluster needs (docs/guides/requirements.md), as entries of an inspection.
 */
#pragma once

#include <stdint.h>

#include "server/model/doctor/findings.h"

enum port_use {
    USE_API,
    USE_RPC,
    USE_PEERS,
    USE_PROBES,
    USE_LISTENER,
    USE_UDP_LISTENER,
    USE_OVERLAY,
    USE_GATEWAY, /* A worker's address among its tasks. The number is WireGuard's port, or 0. */
    USE_VOLUME_MOVES, /* This and the next two have fixed numbers. */
    USE_TASK_PORTS,
    USE_VRRP,
};

/* Add a port of the inspected machine, or of another one. The result belongs to `inspection`. */
Operator__InspectedPort *inspection_add_inbound(Operator__Inspection *inspection, const char *host,
                                                enum port_use use, uint32_t number);
Operator__InspectedPort *inspection_add_outbound(Operator__Inspection *inspection,
                                                 const char *owner, const char *host,
                                                 enum port_use use, uint32_t number);

/* Return what it costs if an optional port is closed, or NULL if the port is required. */
const char *inspected_port_cost(const Operator__InspectedPort *port);

/* Return "4512/tcp", "4530-4561/tcp" or "vrrp". The caller frees the result. */
char *inspected_port_text(const Operator__InspectedPort *port);

/* Unpack an inspection that is yet to be run. Return NULL if it is malformed or incomplete. */
Operator__Inspection *inspection_unpack_plan(ProtobufCBinaryData packed);
