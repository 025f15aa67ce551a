/*
 * The tables of hosted zones, their records and health checks. Names are canonical (names.h).
 */
#pragma once

#include "proto/route53_state.pb-c.h"
#include "server/api/kit/resource.h"

#define HOSTED_RECORD(Type, type)                                                                  \
    static inline void hosted_##type##_free(Hosted__##Type *record)                                \
    {                                                                                              \
        hosted__##type##__free_unpacked(record, NULL);                                             \
    }                                                                                              \
    SCOPED(Hosted__##Type *, hosted_##type##_free)

HOSTED_RECORD(Zone, zone);
HOSTED_RECORD(Node, node);
HOSTED_RECORD(Check, check);

extern const struct record_table hosted_zone_table, hosted_node_table, hosted_check_table;
/* A copy of each zone without its tags, in the order of reversed names. */
extern const struct record_table hosted_zone_name_table;
extern const struct api_resource hosted_zone_kind, hosted_check_kind;

/* Return the kind that a tag operation's ResourceType names. */
const struct api_resource *hosted_kind_of(const char *resource_type);

/* Return the prefix of the zones with this name in hosted_zone_name_table. */
struct key hosted_zone_name_prefix(const char *name);
/* Return a node's key, which is also the prefix of the nodes below it. */
struct key hosted_node_key(const char *zone_id, const char *name);

/* Return the VPC's position in the zone's list, or the length of that list. */
size_t hosted_zone_vpc_index(const Hosted__Zone *zone, const char *vpc_id);

/* Find the zone that answers for a name, like table_get(). `view` is as in dns_view.h, or NULL. A
 * private zone hides all public ones; otherwise the longest name wins, and then the oldest zone. A
 * zone with `needs_delegation` yields to the zone that answers above it, unless that has an NS
 * record with one of its servers. */
int hosted_zone_for(struct txn *txn, const char *name, const char *view, Hosted__Zone **out);

/* Check whether a new public zone of this name gets `needs_delegation`: another zone answers for
 * the name, and has no NS record for it yet. */
int hosted_zone_would_wait(struct txn *txn, const char *name, bool *out);

/* Return the node's first record set of this type, or NULL. `node` may be NULL. */
const Route53__ResourceRecordSet *hosted_node_set(const Hosted__Node *node, const char *type);

/* Check whether the public zone that answers for a name has a record of this type whose first value
 * is the name `target`. Neither name needs to be canonical. */
int hosted_name_points_to(struct txn *txn, const char *name, const char *type, const char *target,
                          bool *out);

/* Compare a record set with a position in a node, like strcmp(). NULL sorts first. */
int record_set_compare(const Route53__ResourceRecordSet *set, const char *type,
                       const char *identifier);

/* Return the name of the load balancer that an alias in this zone points to, or NULL if it points
 * to a record of the zone. The result points into `alias`. */
const char *alias_balancer_name(const Route53__AliasTarget *alias, const char *zone_id);
