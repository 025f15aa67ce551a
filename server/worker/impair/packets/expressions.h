/*
 * Builds the expressions of an nftables rule in netlink format (linux/netfilter/nf_tables.h). Each
 * function appends to the list that is open in a message. Does no I/O.
 */
#pragma once

#include <libmnl/libmnl.h>

#include "server/worker/impair/packets/packets.h"

/* Describes the packets that a chain sees. */
struct chain_view {
    uint8_t family; /* AF_INET or AF_INET6. */
    enum packets_direction direction;
};

/* Matches: the rule continues only for matching packets. match->protocol must be set if the match
 * has ports. */
void expressions_match(struct nlmsghdr *rule, struct chain_view view,
                       const struct packets_match *match);
void expressions_protocol(struct nlmsghdr *rule, uint8_t protocol, bool is_equal);
void expressions_neighbour_discovery(struct nlmsghdr *rule);

/* Verdicts. If no process has bound the queue, packets pass. */
void expressions_accept(struct nlmsghdr *rule);
void expressions_goto(struct nlmsghdr *rule, const char *chain);
void expressions_queue(struct nlmsghdr *rule, uint16_t queue);
