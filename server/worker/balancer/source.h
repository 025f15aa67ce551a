/*
 * The source address from which a node connects to targets and checks their health. Does no I/O.
 *
 * The nodes of a lab share a machine. If the lab has containers, each node connects from its
 * worker's loopback address, so that traffic faults can tell the nodes apart. That works only for
 * targets on this machine. All other connections use the address that the kernel chooses.
 */
#pragma once

#include <netinet/in.h>
#include <stdbool.h>

#include "server/model/network/cidr.h"
#include "server/model/task/task_network.h"

/* The targets reachable from a loopback address, as a list for an HAProxy condition. */
#define SOURCE_REACHES "127.0.0.0/8 " VPC_ADDRESSES

static inline bool source_reaches(const char *target)
{
    uint32_t address;

    return ipv4_parse(target, &address) &&
           (address >> IN_CLASSA_NSHIFT == IN_LOOPBACKNET || vpc_has_address(address));
}
