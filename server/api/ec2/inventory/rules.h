/*
 * The blocks, protocols and ports that requests name, as the rules of groups and ACLs keep them.
 */
#pragma once

#include "proto/ec2.pb-c.h"
#include "proto/network/cidr.h"
#include "server/api/ec2/inventory/inventory.h"

enum { PROTOCOL_ALL = -1, PORT_ANY = -1 };

/* Reads a protocol's name or number. False: it is none. */
bool protocol_parse(const char *text, int32_t *out);
/* As security groups spell it: "tcp", "-1", "47". */
char *protocol_name(struct inventory *inventory, int32_t protocol);
bool protocol_has_ports(int32_t protocol); /* TCP and UDP */
bool protocol_has_types(int32_t protocol); /* ICMP and ICMPv6 */

/* A block as it is kept: without host bits. The text has to be one. */
char *block_text(struct inventory *inventory, const char *text);

/* Whether the first block is an IPv6 block, covers the second, or shares addresses with it. False
 * if a text is no block. */
bool block_is_ipv6(const char *text);
bool block_covers(const char *outer, const char *inner);
bool blocks_overlap(const char *one, const char *other);

/* Whether an ACL lets everything pass, both ways, in the family of the block `all`. */
bool acl_is_open(const Vpc__Resource *acl, const char *all);

/* Brings open_in and open_out in line with the rules, in the groups whose rules are unpacked. */
void groups_note_openness(const struct inventory *before, struct inventory *inventory);

/* A rule without its other side, from members of a request that was validated. Ports are kept only
 * for protocols that have them, or types; NULL is any. */
Network__Rule *rule_new(struct inventory *inventory, const char *protocol, const int32_t *from_port,
                        const int32_t *to_port);
