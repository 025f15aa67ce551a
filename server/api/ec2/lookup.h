/*
 * Lookups of subnets and security groups for other APIs. Each reads only a few records, however
 * many exist.
 *
 * An id that users did not create (see vpc_id_is_user_created) is never absent: it stands for a
 * default subnet, or for the default VPC's default group.
 */
#pragma once

#include <stdbool.h>

#include "proto/limits/names.h"
#include "proto/state.pb-c.h"
#include "storage/databases.h"

enum { VPC_ID_BYTES = 32 }; /* Buffer size for a VPC, subnet or group id, including the NUL. */

struct vpc_subnet {
    char vpc_id[VPC_ID_BYTES];
    char zone[LIMIT_NAME_CHARS + 1]; /* May be "" for a default subnet. */
    bool has_ipv6;
    bool is_public; /* The subnet has a route to an internet gateway. */
};

struct vpc_group {
    char vpc_id[VPC_ID_BYTES];
};

/* Return TABLE_ABSENT if there is no such resource. */
int vpc_subnet_read(struct txn *txn, const char *id, struct vpc_subnet *out);
int vpc_group_read(struct txn *txn, const char *id, struct vpc_group *out);

struct vpc_openness {
    bool inbound, outbound;
};

/* Check whether an attachment's groups together allow all IPv4 traffic, and whether its subnet's
 * ACL does. Both are the case in an upgraded cluster where nobody has changed them. */
int vpc_groups_are_open(struct txn *txn, const State__Settings *settings,
                        const Network__Attachment *attachment, struct vpc_openness *out);
int vpc_acl_is_open(struct txn *txn, const Network__Attachment *attachment, bool *out);

/* Get the id of a VPC's default group. Return TABLE_ABSENT if there is no such VPC. */
int vpc_default_group(struct txn *txn, const char *vpc_id, char out[VPC_ID_BYTES]);
