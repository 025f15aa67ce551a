/*
 * The kinds of network resources: their id prefixes, type names in tags and ARNs, error names and
 * quotas.
 */
#pragma once

#include <stdbool.h>

#include "server/api/validate_check.h"

enum kind {
    KIND_NONE,
    KIND_VPC,
    KIND_SUBNET,
    KIND_INTERNET_GATEWAY,
    KIND_EGRESS_GATEWAY,
    KIND_VPN_GATEWAY,
    KIND_ADDRESS,
    KIND_NAT_GATEWAY,
    KIND_ROUTE_TABLE,
    KIND_GROUP,
    KIND_RULE,
    KIND_ACL,
    KIND_ENDPOINT,
    KIND_LAUNCH_TEMPLATE,
    KIND_KEY_PAIR,
    KIND_INSTANCE,
    KIND_COUNT,
};

struct kind_row {
    const char *prefix;    /* Id prefix, such as "sg-". */
    const char *type;      /* Type name, such as "security-group". */
    const char *noun;      /* Name in messages, such as "security group". */
    const char *id_member; /* Request member that holds the id, such as "group_id". */
    const char *not_found; /* Error names. */
    const char *too_many;
    unsigned quota;
    /* For kinds whose names are unique: the request member with the name, and its error. */
    const char *name_member, *name_not_found;
};

extern const struct kind_row kinds[KIND_COUNT];

/* Return KIND_NONE if `id` has no known prefix. */
enum kind kind_of(const char *id);

/* Refuse an id that names no resource of this kind. */
void check_not_found(struct check *check, enum kind kind, const char *id);
void check_name_not_found(struct check *check, enum kind kind, const char *name);

/* If DryRun is set, refuse with the error that EC2 returns for a request that would have
 * succeeded. */
void check_dry_run(struct check *check, const ProtobufCMessage *request);
