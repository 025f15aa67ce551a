/*
 * The default contents of a new VPC, subnet or security group.
 */
#pragma once

#include "server/api/ec2/inventory/inventory.h"

#define ALL_IPV4 "0.0.0.0/0"
#define ALL_IPV6 "::/0"

/* Rule numbers of a default ACL's allow-all entries. */
enum { ENTRY_ALL_IPV4 = 100, ENTRY_ALL_IPV6 = 101 };

/* Generates ids from five fixed digits and a twelve-digit counter. */
struct id_source {
    const char *digits;
    uint64_t next;
};

/* Return an id that no resource has. `prefix` is for example "rtbassoc-". */
char *id_next(struct inventory *inventory, struct id_source *ids, const char *prefix);

/* Create a new VPC's default group, main route table and default ACL. */
void vpc_add_defaults(struct inventory *inventory, struct id_source *ids, Vpc__Resource *vpc);

/* Create a rule for all protocols, from or to a block. */
Network__Rule *rule_for_all(struct inventory *inventory, const char *cidr);

/* Add a rule to a group. */
Vpc__Resource *group_add_rule(struct inventory *inventory, struct id_source *ids,
                              const Vpc__Resource *group, bool egress, Network__Rule *rule);

/* Append entries that allow all inbound and outbound traffic for a block. */
void acl_allow_all(struct inventory *inventory, Vpc__Resource *acl, uint32_t number,
                   const char *cidr);

/* Return whether the resource is the default VPC or a zone's default subnet. */
bool resource_is_default(const Vpc__Resource *resource);

/* Return whether the default VPC's group admits everyone while it has no record. */
bool default_group_starts_open(const State__Settings *settings);
