/*
 * CIDR blocks, protocols and ports: parsing them from requests into the form that group and ACL
 * rules store.
 */
#pragma once

#include "proto/ec2.pb-c.h"
#include "server/api/ec2/inventory/inventory.h"
#include "server/model/network/cidr.h"

enum { PROTOCOL_ALL = -1, PORT_ANY = -1 };

/* Parse a protocol name or number. Return false if it is invalid. */
bool protocol_parse(const char *text, int32_t *out);
/* Format a protocol as security groups do: "tcp", "-1", "47". */
char *protocol_name(struct inventory *inventory, int32_t protocol);
bool protocol_has_ports(int32_t protocol); /* True for TCP and UDP. */
bool protocol_has_types(int32_t protocol); /* True for ICMP and ICMPv6. */

/* Return a block in its stored form, without host bits. `text` must be a valid block. */
char *block_text(struct inventory *inventory, const char *text);

/* Return whether the first block is IPv6, covers the second, or overlaps it. All return false for
 * an invalid block. */
bool block_is_ipv6(const char *text);
bool block_covers(const char *outer, const char *inner);
bool blocks_overlap(const char *one, const char *other);

/* Return whether an ACL allows all traffic in both directions, in the address family of the block
 * `all`. */
bool acl_is_open(const Vpc__Resource *acl, const char *all);

/* Recompute open_in and open_out for the groups whose rules are unpacked. */
void groups_update_openness(struct inventory *inventory);

/* Create a rule without its source or destination, from a validated request. Ports are stored only
 * for protocols that have ports or ICMP types; NULL means any. */
Network__Rule *rule_new(struct inventory *inventory, const char *protocol, const int32_t *from_port,
                        const int32_t *to_port);

/* The description of the rules with which an upgrade keeps traffic flowing. `cais doctor` reports
 * them. */
#define KEPT_RULE "Kept open by an upgrade"
