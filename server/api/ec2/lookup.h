/*
 * What other APIs have to know of subnets and security groups. Each of these reads a few records,
 * however many there are.
 *
 * An id that users have not made (vpc_id_is_made) is never absent: it stands for a default subnet,
 * or for the default VPC's default group.
 */
#pragma once

#include <stdbool.h>

#include "proto/limits/names.h"
#include "proto/state.pb-c.h"
#include "storage/databases.h"

enum { VPC_ID_BYTES = 32 }; /* Holds the id of a VPC, subnet or group, with its NUL. */

struct vpc_subnet {
    char vpc_id[VPC_ID_BYTES];
    char zone[LIMIT_NAME_CHARS + 1]; /* That of a default subnet may be "". */
    bool has_ipv6;
    bool is_public; /* A route of it leads to an internet gateway. */
};

struct vpc_group {
    char vpc_id[VPC_ID_BYTES];
};

/* TABLE_ABSENT: there is none. */
int vpc_subnet_read(struct txn *txn, const char *id, struct vpc_subnet *out);
int vpc_group_read(struct txn *txn, const char *id, struct vpc_group *out);

struct vpc_openness {
    bool inbound, outbound;
};

/* Whether the groups of an attachment together let all of IPv4 pass, and whether its subnet's ACL
 * does: so it is in an upgraded cluster in which nobody has changed them. */
int vpc_groups_are_open(struct txn *txn, const State__Settings *settings,
                        const Network__Attachment *attachment, struct vpc_openness *out);
int vpc_acl_is_open(struct txn *txn, const Network__Attachment *attachment, bool *out);

/* The id of a VPC's default group. TABLE_ABSENT: there is no such VPC. */
int vpc_default_group(struct txn *txn, const char *vpc_id, char out[VPC_ID_BYTES]);
