/*
 * Lookups in a relay's plan and status, and the choice of a target for a new flow. Does no I/O.
 */
#pragma once

#include <stdbool.h>

#include "proto/balancer.pb-c.h"

/* Sort groups and targets by number, as the lookups require. */
void udp_plan_sort(Balancer__UdpPlan *plan);

/* Return a pointer into the plan, or NULL if not found. `group` may be NULL. */
const Balancer__UdpGroup *udp_plan_group(const Balancer__UdpPlan *plan, uint64_t seq);
const Balancer__UdpTarget *udp_plan_target(const Balancer__UdpGroup *group, uint64_t number);

struct udp_plan_choice {
    const Balancer__UdpGroup *group;
    const Balancer__UdpTarget *target; /* NULL if no target is open. */
};

/* Choose a target by a hash of the client. As long as the same targets are open, a client gets the
 * same one, on every node and even after its flow has ended. If a target closes, only that target's
 * clients move. */
struct udp_plan_choice udp_plan_choose(const Balancer__UdpPlan *plan, const Balancer__UdpPort *port,
                                       uint32_t client_address, uint16_t client_port);

/* Add a target to the set of targets that have flows, and test whether it is in the set. */
void udp_status_add_busy(Balancer__UdpStatus *status, uint64_t group_seq, uint64_t number);
bool udp_status_is_busy(const Balancer__UdpStatus *status, uint64_t group_seq, uint64_t number);
