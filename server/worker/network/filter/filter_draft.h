/*
 * A ruleset under construction, shared by the files that implement filter_rules.h.
 *
 * Sets and chains are added when a rule first refers to them, so a worker holds only what its own
 * tasks need.
 */
#pragma once

#include "server/model/network/cidr.h"
#include "server/model/network/subnet_set.h"
#include "server/worker/network/filter/filter_rules.h"
#include "server/worker/network/filter/ruleset.h"

/* A bit in the packet mark: the packet comes from this machine, or from a bridge container of any
 * of its workers. Source addresses cannot show that. */
#define MARK_HERE "0x20000000"
#define SET_HERE  "meta mark set meta mark | " MARK_HERE
#define IS_HERE   "meta mark & " MARK_HERE " != 0"

/* Match a TCP segment that opens a connection, and any other segment. */
#define IS_FIRST_SYN  "tcp flags & (syn | ack) == syn"
#define NOT_FIRST_SYN "tcp flags & (syn | ack) != syn"

/* A network namespace on the worker's bridge. */
struct endpoint {
    uint32_t address;
    bool has_ipv6;
    const char *mac, *port;
    const Network__Attachment *attachment; /* NULL for a container of a bridge task. */
};

struct draft {
    const struct filter_input *input;
    const Network__Layout *layout;
    struct endpoint *endpoints;
    size_t endpoint_count;
    const Network__Peer **local_peers; /* The workers of this machine. */
    size_t local_peer_count;
    Supervise__Ruleset *ruleset;
};

/* The name of a set or a chain. */
struct name {
    char text[96];
};

/* Return ID-SUFFIX. An id that is not a valid nft name is replaced by its hash. */
struct name name_of(const char *id, const char *suffix);

/* Return KIND-HASH, for objects that have no id. */
struct name name_by_hash(const char *kind, const char *text);

/* ---- members (filter_members.c) */

enum members_kind {
    OF_GROUP,
    OF_SUBNET,
    OF_VPC,
    OF_BLOCK,    /* The members of those subnets of a VPC that a block covers entirely. */
    OF_MACHINES, /* All workers' machines. */
};

/* The tasks and machines that a rule can refer to. */
struct members {
    enum members_kind kind;
    const char *id; /* The id of the group, subnet or VPC. */
    const struct cidr *block;
};

enum direction {
    INGRESS, /* The other side is the packet's source. */
    EGRESS,  /* The other side is the packet's destination. */
};

/* Return "saddr" or "daddr". */
const char *other_side(enum direction direction);

/* Append rules that continue with `rest` if the other side of a packet of this family is one of the
 * members. */
void members_match(struct draft *draft, const struct members *members, enum direction direction,
                   bool is_ipv6, const char *rest, struct buffer *out);

/* Return whether the block entirely covers any subnet of the VPC. */
bool block_has_subnets(const Network__Layout *layout, const char *vpc_id, const struct cidr *block);

/* Append rules that continue with `rest` if the other side is in one of these workers' subnets.
 * They become the sets NAME-ipv4 and NAME-ipv6. */
void subnets_match(struct draft *draft, const char *name, const struct subnet_set *subnets,
                   enum direction direction, const char *rest, struct buffer *out);

/* ---- policy chains (filter_policy.c) */

/* Return the chain for all packets of the tasks with this attachment. */
struct name tasks_chain(struct draft *draft, const Network__Attachment *attachment,
                        enum direction direction);

/* Return the chain for traffic that only these groups protect: a machine's ports or containers, or
 * a listener. */
struct name groups_chain(struct draft *draft, char *const *group_ids, size_t count,
                         enum direction direction);

/* Likewise for inbound traffic that only the addresses of CIDR blocks match. */
struct name groups_public_chain(struct draft *draft, char *const *group_ids, size_t count);

/* Return the chain that drops new connections from user-created VPCs, and else returns. It protects
 * the default VPC's tasks and bridge containers if map_isolates_inbound(). */
struct name isolation_chain(struct draft *draft);

/* ---- the bridge's table (filter_bridge.c) */

void draft_bridge_table(struct draft *draft);
